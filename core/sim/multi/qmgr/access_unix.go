//go:build unix

package qmgr

import (
	"io/fs"
	"syscall"
)

// newLogOwner returns the owner of a file.
func ownerOf(info fs.FileInfo) fileOwner {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fileOwner{}
	}
	return fileOwner{User: s.Uid, Group: s.Gid, Known: true}
}
