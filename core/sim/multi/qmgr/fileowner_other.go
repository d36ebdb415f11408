//go:build !unix

package qmgr

import "io/fs"

// ownerOf returns an unknown owner: this platform has no Unix user IDs.
func ownerOf(fs.FileInfo) fileOwner { return fileOwner{} }
