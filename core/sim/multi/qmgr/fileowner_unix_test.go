//go:build unix

package qmgr

import "syscall"

// otherUserStat is the FileInfo.Sys value of a file that belongs to another user. It is
// used in permissions_test.go.
var otherUserStat any = &syscall.Stat_t{Uid: 54321, Gid: 54321}
