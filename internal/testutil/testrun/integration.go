//go:build integration

package testrun

func init() { integration = true }
