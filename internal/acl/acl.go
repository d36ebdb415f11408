// Package acl checks who else can change a file, and creates private files.
//
// On Unix, "others" are all users except the current one and root.
//
// On Windows, an access control list (ACL) takes the place of the file mode. Others are the
// groups whose members are added automatically, such as Users and Everyone. A file may grant
// access to named users and to groups such as mqm, because a service and the administrator
// who restores a log need the same files.
package acl

// AccessError reports that others have access to a file. Its text has the command that
// corrects that.
type AccessError struct {
	IsForeign bool // the cause is the owner, not the permissions
	message   string
}

func (e *AccessError) Error() string { return e.message }
