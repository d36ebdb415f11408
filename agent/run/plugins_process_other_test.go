//go:build !linux

package run

import "os"

// dieLeavingChild only exits, because orphans are tested on Linux only.
func dieLeavingChild() { os.Exit(1) }
