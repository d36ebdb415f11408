//go:build !linux

package fileproxy

func isOnNetwork(string) bool { return false }
