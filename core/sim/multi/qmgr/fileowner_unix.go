//go:build unix

package qmgr

import (
	"io/fs"
	"syscall"
)

// ownerOf returns the user and group that own a file.
func ownerOf(info fs.FileInfo) fileOwner {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fileOwner{}
	}
	return fileOwner{User: stat.Uid, Group: stat.Gid, Known: true}
}
