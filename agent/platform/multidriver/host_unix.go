//go:build unix

package multidriver

import "github.com/mqhk/mqhk/agent/connect"

func localDataRoot() string { return connect.DefaultDataRoot }

// localACLs is nil, because only Windows needs it.
var localACLs aclChecker
