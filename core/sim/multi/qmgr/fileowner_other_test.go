//go:build !unix

package qmgr

// otherUserStat is nil: this platform has no Unix user IDs.
var otherUserStat any
