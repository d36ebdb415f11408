//go:build !unix

package qmgr

var otherUserStat any
