//go:build !linux

package run

import "os"

// dieLeavingChild only exits, because orphaned child processes are tested only on Linux.
func dieLeavingChild() { os.Exit(1) }
