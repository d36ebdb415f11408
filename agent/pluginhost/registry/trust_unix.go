//go:build unix

package registry

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// checkTrusted returns a state and reason if another user could replace or create the
// file at path, and empty strings otherwise. Like sshd and sudo, it requires the file,
// every parent directory and every symbolic link on the way to belong to root or the
// current user, because an owner can change a mode or a link after the check. Write
// access for all users is refused; write access for a group is allowed, since the owner
// chose the group.
func checkTrusted(path string) (State, string) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return Broken, err.Error()
	}
	return (&pathChecker{lstat: os.Lstat, owner: ownerOf, self: os.Geteuid(), linksLeft: maxLinks}).check(absolute, 0)
}

// maxLinks is the number of symbolic links followed in one path, as on Linux.
const maxLinks = 40

// pathChecker checks every component of a path.
type pathChecker struct {
	lstat     func(string) (fs.FileInfo, error)
	owner     func(fs.FileInfo) (uid int, known bool)
	self      int // the current user's ID
	linksLeft int
}

// check checks path, its parents and, for a symbolic link, its target. depth is the
// distance from the final file: 0 for the file, 1 for its directory.
func (c *pathChecker) check(path string, depth int) (State, string) {
	parent := filepath.Dir(path)
	if parent != path {
		if state, reason := c.check(parent, depth+1); state != "" {
			return state, reason
		}
	}
	info, err := c.lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", "" // the file does not exist, and only users who can write to its directory can create it
	case err != nil:
		return Broken, err.Error()
	}
	if state, reason := c.checkComponent(path, info, depth); state != "" || info.Mode().Type() != fs.ModeSymlink {
		return state, reason
	}
	if c.linksLeft--; c.linksLeft < 0 {
		return Broken, path + ": too many symbolic links"
	}
	target, err := os.Readlink(path)
	if err != nil {
		return Broken, err.Error()
	}
	if !filepath.IsAbs(target) {
		// The parents have been checked. Resolve their links, so that ".." in the target
		// leads to the real parent.
		if parent, err = filepath.EvalSymlinks(parent); err != nil {
			return Broken, err.Error()
		}
		target = filepath.Join(parent, target)
	}
	return c.check(filepath.Clean(target), depth)
}

const worldWritable fs.FileMode = 0o002

// checkComponent checks one file, directory or link. A world-writable ancestor is allowed
// if it has the sticky bit, like /tmp, because users cannot then replace each other's
// entries. The file's own directory must never be world-writable, because anyone could
// add a file to it.
func (c *pathChecker) checkComponent(path string, info fs.FileInfo, depth int) (State, string) {
	owner, known := c.owner(info)
	if !known {
		return Broken, "cannot determine the owner of " + path
	}
	if owner != 0 && owner != c.self {
		return ForeignOwner, fmt.Sprintf("%s belongs to %s, not to root or the current user (%s); run chown", path, userName(owner), userName(c.self))
	}
	isStickyAncestor := info.Mode()&fs.ModeSticky != 0 && depth > 1
	if info.Mode().Type() != fs.ModeSymlink && info.Mode().Perm()&worldWritable != 0 && !isStickyAncestor {
		return WorldWritable, fmt.Sprintf("%s is world-writable; run chmod o-w", path)
	}
	return "", ""
}

func ownerOf(info fs.FileInfo) (uid int, known bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), true
}

// userName returns the name of a user, or the ID if it has no name.
func userName(uid int) string {
	number := strconv.Itoa(uid)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return "user " + number
}
