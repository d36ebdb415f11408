//go:build !unix

package main

import (
	"errors"
	"io/fs"
	"runtime"
)

// linkCount always fails on this platform, so no file is removed.
func linkCount(fs.FileInfo) (uint64, error) {
	return 0, errors.New("the link count is not available on " + runtime.GOOS)
}
