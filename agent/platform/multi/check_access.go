package multi

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
)

const logControlFile = "amqhlctl.lfh"

// file is one line of a LOGDIR response.
type file struct {
	name, owner, group, mode string // empty if unknown
}

// parseListing parses a LOGDIR response, whose lines are "name size [mtime owner mode]"
// with a dash for an unknown value. Unlike a plan, it tolerates malformed lines.
func parseListing(body []byte) []file {
	var files []file
	for line := range strings.Lines(string(body)) {
		line = strings.TrimSpace(line)
		name, rest, _ := strings.Cut(line, " ")
		if quoted, err := strconv.QuotedPrefix(line); err == nil {
			name, _ = strconv.Unquote(quoted) // cannot fail after QuotedPrefix
			rest = line[len(quoted):]
		}
		f := file{name: name}
		if fields := strings.Fields(rest); len(fields) == 4 && fields[2] != "-" && fields[3] != "-" {
			f.owner, f.group, _ = strings.Cut(fields[2], ":")
			f.mode = fields[3]
		}
		if name != "" {
			files = append(files, f)
		}
	}
	return files
}

// parseExtents returns the log extents in a LOGDIR response, and whether it lists the log
// control file.
func parseExtents(body []byte) (extents []file, hasControlFile bool) {
	for _, f := range parseListing(body) {
		if kind, _, err := mq.ParseExtent(f.name); err == nil && kind == mq.LogExtent {
			extents = append(extents, f)
		}
		hasControlFile = hasControlFile || f.name == logControlFile
	}
	return extents, hasControlFile
}

// Offsets in a mode string such as drwxrws--T.
const (
	ownerOffset, groupOffset, otherOffset = 1, 4, 7
	modeLength                            = 10
	stickyOffset                          = 9
)

// classOffset returns the offset of the permissions that apply to user, or false if that
// cannot be determined. The owner gets only the owner's permissions, even if the group
// has more.
func (f file) classOffset(user identity) (int, bool) {
	switch {
	case !user.isKnown || f.owner == "" || len(f.mode) < modeLength:
		return 0, false
	case user.is(f.owner):
		return ownerOffset, true
	case f.group == "":
		return otherOffset, f.mode[groupOffset:otherOffset] == f.mode[otherOffset:modeLength]
	case user.inGroup(f.group):
		return groupOffset, true
	}
	return otherOffset, true
}

// allows reports whether user has the given permissions, a subset of "rwx". If the mode
// denies them but shows an access control list, the verdict is unknown.
func (f file) allows(user identity, perms string) platform.Verdict {
	if user.isRoot() {
		return platform.Yes
	}
	offset, known := f.classOffset(user)
	if !known {
		return platform.Unknown
	}
	for _, perm := range perms {
		if f.has(offset, perm) {
			continue
		}
		if len(f.mode) > modeLength {
			return platform.Unknown
		}
		return platform.No
	}
	return platform.Yes
}

// has reports whether the class at an offset has a permission. A lowercase s or t
// includes execute permission.
func (f file) has(class int, perm rune) bool {
	index := strings.IndexRune("rwx", perm)
	letter := f.mode[class+index]
	return letter == "rwx"[index] || index == 2 && (letter == 's' || letter == 't')
}

func (f file) isSticky() bool {
	return len(f.mode) >= modeLength && (f.mode[stickyOffset] == 't' || f.mode[stickyOffset] == 'T')
}

// readGrants returns the commands that let the user read f.
func (c *checker) readGrants(f file, path string) []string {
	var grants []string
	group := cmp.Or(f.group, adminGroup)
	if !c.user.inGroup(group) && !c.user.is(f.owner) {
		grants = c.joinGroup(group)
	}
	if class, letter := c.grantClass(f); !f.has(class, 'r') {
		grants = append(grants, shellLine("chmod", letter+"+r", path))
	}
	return grants
}

// grantClass returns the permission class to change for the user, as an offset and as
// chmod's letter.
func (c *checker) grantClass(f file) (class int, letter string) {
	if c.user.is(f.owner) {
		return ownerOffset, "u"
	}
	return groupOffset, "g"
}

// writeGrants returns the commands that let the user create and delete files in the log
// directory. They admit no one else but members of mqm, so they never cause an
// others-may-delete finding.
func (c *checker) writeGrants() []string {
	f := c.logDirEntry
	var grants, modes []string
	class, letter := c.grantClass(f)
	if class == groupOffset {
		group := f.group
		if group != adminGroup && !c.hasContainerLayout() && (group != f.owner || !c.user.inGroup(group)) {
			group = adminGroup
			grants = append(grants, shellLine("chgrp", adminGroup, c.logDir))
		}
		if !c.user.inGroup(group) {
			grants = append(grants, c.joinGroup(group)...)
		}
	}
	missingPerms := ""
	for _, perm := range "wx" {
		if !f.has(class, perm) {
			missingPerms += string(perm)
		}
	}
	if missingPerms != "" {
		modes = append(modes, letter+"+"+missingPerms)
	}
	if f.isSticky() && class == groupOffset {
		if f.has(otherOffset, 'w') {
			modes = append(modes, "o-w")
		}
		modes = append(modes, "-t")
	}
	if len(modes) > 0 {
		grants = append(grants, shellLine("chmod", strings.Join(modes, ","), c.logDir))
	}
	return grants
}
