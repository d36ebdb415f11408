//go:build unix

package qmgr

import "syscall"

var otherUserStat any = &syscall.Stat_t{Uid: 54321, Gid: 54321}
