//go:build unix

package main

import (
	"errors"
	"io/fs"
	"syscall"
)

// linkCount returns the number of hard links to a file.
func linkCount(info fs.FileInfo) (uint64, error) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, errors.New("the link count is not available")
	}
	return uint64(stat.Nlink), nil //nolint:unconvert // its type differs between systems
}
