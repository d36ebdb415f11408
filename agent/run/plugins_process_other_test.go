//go:build !linux

package run

import "os"

// dieLeavingChild only exits the plugin process, because orphaned child processes are
// tested only on Linux. See plugins_process_linux_test.go.
func dieLeavingChild() { os.Exit(1) }
