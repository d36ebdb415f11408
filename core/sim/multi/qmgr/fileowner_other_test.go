//go:build !unix

package qmgr

// otherUserStat is nil, because this platform has no Unix user IDs. See
// fileowner_unix_test.go and permissions_test.go.
var otherUserStat any
