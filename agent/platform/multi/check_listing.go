package multi

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
)

// This file parses directory listings for the preflight checks, and works out what the
// owner and mode of a file permit a user to do.

// logControlFile is the file that MQ keeps in, or next to, every log directory.
const logControlFile = "amqhlctl.lfh"

// dirEntry is one line of a directory listing (the response to an [mq.LogDir] query).
type dirEntry struct {
	name, owner, group, mode string // empty if unknown
}

// parseListing parses a LOGDIR response. Its lines are "name size [mtime owner:group
// mode]", with a dash for an unknown value; the name may be quoted. For example:
//
//	S0000100.LOG 16785408 2026-05-27T20:00:00Z mqm:mqm -rw-rw----
//
// Unlike the parser that is used for planning, it tolerates malformed lines.
func parseListing(body []byte) []dirEntry {
	var files []dirEntry
	for line := range strings.Lines(string(body)) {
		line = strings.TrimSpace(line)
		name, rest, _ := strings.Cut(line, " ")
		if quoted, err := strconv.QuotedPrefix(line); err == nil {
			name, _ = strconv.Unquote(quoted) // cannot fail after QuotedPrefix
			rest = line[len(quoted):]
		}
		f := dirEntry{name: name}
		if fields := strings.Fields(rest); len(fields) == 4 {
			if owner, mode := fields[2], fields[3]; owner != "-" && mode != "-" {
				f.owner, f.group, _ = strings.Cut(owner, ":")
				f.mode = mode
			}
		}
		if name != "" {
			files = append(files, f)
		}
	}
	return files
}

// parseExtents returns the log extents in a LOGDIR response, and whether it lists the log
// control file.
func parseExtents(body []byte) (extents []dirEntry, hasControlFile bool) {
	for _, f := range parseListing(body) {
		if kind, _, err := mq.ParseExtent(f.name); err == nil && kind == mq.LogExtent {
			extents = append(extents, f)
		}
		hasControlFile = hasControlFile || f.name == logControlFile
	}
	return extents, hasControlFile
}

// Offsets in a mode string as ls -l prints it, such as drwxrws--T. After the file type
// come three letters each for the owner, the group and others. The last letter also shows
// the sticky bit.
const (
	ownerOffset, groupOffset, otherOffset = 1, 4, 7
	modeLength                            = 10
	stickyOffset                          = 9
)

// classOffset returns the offset of the permission class (owner, group or other) that
// applies to user, or false if the class cannot be determined. The owner gets only the
// owner's permissions, even if the group has more.
func (e dirEntry) classOffset(user identity) (int, bool) {
	switch {
	case !user.isKnown || e.owner == "" || len(e.mode) < modeLength:
		return 0, false
	case user.matches(e.owner):
		return ownerOffset, true
	case e.group == "": // the group is unknown, which is harmless if it has the same permissions as others
		return otherOffset, e.mode[groupOffset:otherOffset] == e.mode[otherOffset:modeLength]
	case user.inGroup(e.group):
		return groupOffset, true
	}
	return otherOffset, true
}

// allows reports whether user has the given permissions, a subset of "rwx". If the mode
// denies them but has an extra character, as in "-rw-r-----+", an access control list may
// grant them, and the verdict is unknown.
func (e dirEntry) allows(user identity, perms string) platform.Verdict {
	if user.isRoot() {
		return platform.Yes
	}
	offset, known := e.classOffset(user)
	if !known {
		return platform.Unknown
	}
	for _, perm := range perms {
		if e.hasPermission(offset, perm) {
			continue
		}
		if len(e.mode) > modeLength {
			return platform.Unknown
		}
		return platform.No
	}
	return platform.Yes
}

// hasPermission reports whether the permission class at an offset (see classOffset) has
// the permission r, w or x. A lowercase s or t includes execute permission.
func (e dirEntry) hasPermission(offset int, perm rune) bool {
	index := strings.IndexRune("rwx", perm)
	letter := e.mode[offset+index]
	return letter == "rwx"[index] || perm == 'x' && (letter == 's' || letter == 't')
}

func (e dirEntry) isSticky() bool {
	return len(e.mode) >= modeLength && (e.mode[stickyOffset] == 't' || e.mode[stickyOffset] == 'T')
}
