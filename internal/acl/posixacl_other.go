//go:build unix && !linux

package acl

// hasACL returns false: the ACLs of AIX and macOS are not checked.
func hasACL(string) bool { return false }
