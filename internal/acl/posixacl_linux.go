package acl

import "golang.org/x/sys/unix"

// hasACL reports whether a file has a POSIX ACL. The group bits of its mode are then the
// limit for all entries of the ACL; see acl(5).
func hasACL(path string) bool {
	size, err := unix.Lgetxattr(path, "system.posix_acl_access", nil)
	return err == nil && size > 0
}
