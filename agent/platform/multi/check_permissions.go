package multi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
)

// checkPermissions runs the checks for the permissions that mqhk needs to delete, save
// and restore extents and to record media images.
func (c *checker) checkPermissions() {
	kind, management, problem := c.logType()
	if problem != "" || kind == mqini.Linear && management == mqini.Manual {
		c.Add("delete in "+c.logDir, mandatory, c.checkDelete, platform.ForDelete)
	} else {
		why := "the queue manager does (LogManagement=" + string(management) + ")"
		if kind != mqini.Linear {
			why = "the log is " + strings.ToLower(string(kind))
		}
		c.Add("mqhk need not delete extents: "+why, mandatory, func() platform.CheckResult { return platform.Yes.Result("") }, platform.ForDelete)
	}
	c.Add("read the extents", mandatory, c.checkReadExtents, platform.ForSave)
	if problem == "" && kind == mqini.Linear && management == mqini.Archive {
		c.Add("SET LOG authority to mark extents as archived", mandatory, c.checkSetLog, platform.ForSave)
	}
	c.Add("write into "+c.logDir, mandatory, c.checkWrite, platform.ForRestore)
	c.Add("restored extents' owner matches the others", mandatory, c.checkRestoredOwner, platform.ForRestore)
	c.Add("rcdmqimg", mandatory, c.checkAdministrator, platform.ForImages)
}

// checkDelete is like checkWrite. If the directory has the sticky bit, the user must also
// own the directory or the extents.
func (c *checker) checkDelete() platform.CheckResult {
	result := c.checkWrite()
	switch {
	case result.Verdict != platform.Yes || !c.logDirEntry.isSticky() || c.user.isRoot() || c.user.matches(c.logDirEntry.owner):
	case len(c.extents) == 0:
		return platform.Unknown.Result("the directory is sticky, and no extent is listed whose owner could be checked")
	case slices.ContainsFunc(c.extents, func(f dirEntry) bool { return !c.user.matches(f.owner) }):
		return platform.No.Result(c.logDirEntry.mode+": only a file's owner can delete it from a sticky directory", c.writeGrants()...)
	}
	return result
}

// checkWrite checks write and search permission on the log directory. For root it is
// enough that the directory exists.
func (c *checker) checkWrite() platform.CheckResult {
	dir := c.logDirEntry
	parent, _ := mq.SplitPath(c.logDir)
	switch verdict := dir.allows(c.user, "wx"); {
	case dir.name == "" && c.logDirErr != nil && c.parentErr == nil:
		return platform.No.Result("the directory does not exist in " + parent)
	case dir.name == "" && c.logDirErr != nil:
		return resultOf(c.logDirErr)
	case strings.HasPrefix(dir.mode, "l") && (!c.user.isRoot() || c.logDirErr != nil):
		return platform.Unknown.Result("it is a symbolic link, so its permissions are unknown")
	case dir.mode != "" && dir.mode[0] != 'd' && dir.mode[0] != 'l':
		return platform.No.Result("not a directory: " + dir.mode)
	case verdict == platform.Yes:
		return verdict.Result("")
	case verdict == platform.No:
		return verdict.Result(fmt.Sprintf("mode %s, owner %s:%s", dir.mode, dir.owner, dir.group), c.writeGrants()...)
	case dir.name == "" && c.parentErr == nil:
		return verdict.Result("the directory is not listed in " + parent)
	}
	return undecided(cmp.Or(c.userErr, c.parentErr, errors.New("cannot be determined from owner and mode")))
}

// checkReadExtents checks read permission on every extent.
func (c *checker) checkReadExtents() platform.CheckResult {
	having := func(verdict platform.Verdict) []dirEntry {
		return slices.DeleteFunc(slices.Clone(c.extents), func(f dirEntry) bool { return f.allows(c.user, "r") != verdict })
	}
	switch denied, unknown := having(platform.No), having(platform.Unknown); {
	case c.logDirErr != nil:
		return c.fileResult(c.logDirErr)
	case len(c.extents) == 0:
		return platform.Unknown.Result("no extent is listed")
	case len(denied) > 0:
		return platform.No.Result(fmt.Sprintf("%d of %d are not readable", len(denied), len(c.extents)), c.readGrants(denied[0], c.logDir+"/"+denied[0].name)...)
	case len(unknown) > 0:
		return platform.Unknown.Result("cannot be determined from the owner and mode of " + unknown[0].name)
	}
	return platform.Yes.Result("")
}

// checkSetLog checks the authority for SET LOG, the command that marks extents as
// archived. It requires chg (change) on the queue manager, which alladm and all include
// (IBM Documentation, "SET LOG on Multiplatforms").
func (c *checker) checkSetLog() platform.CheckResult {
	if c.userErr != nil || c.isAdministrator() || c.missingQueueManager() != "" {
		return c.checkAdministrator()
	}
	body, err := c.query(mq.CTL, "dspmqaut -m "+c.name+" -t qmgr -p "+c.user.name)
	switch {
	case err != nil:
		return undecided(err)
	case slices.ContainsFunc(strings.Fields(string(body)), func(a string) bool { return a == "chg" || a == "alladm" || a == "all" }):
		return platform.Yes.Result("")
	}
	return platform.No.Result(c.user.name+" lacks chg on the queue manager", shellLine("setmqaut", "-m", c.name, "-t", "qmgr", "-g", c.user.privateGroup(), "+chg"))
}

// checkRestoredOwner checks that a restored extent would have the same owner as the other
// extents, so that the queue manager can open it.
func (c *checker) checkRestoredOwner() platform.CheckResult {
	switch i := slices.IndexFunc(c.extents, func(f dirEntry) bool { return f.owner != "" }); {
	case c.logDirErr != nil:
		return resultOf(c.logDirErr)
	case len(c.extents) == 0:
		return platform.No.Result("there is no extent to take the owner from")
	case c.user.isRoot() || i >= 0 && c.user.matches(c.extents[i].owner):
		return platform.Yes.Result("")
	case i < 0 || !c.user.isKnown:
		return platform.Unknown.Result("the user or the owner of the extents is unknown")
	default:
		return platform.No.Result(fmt.Sprintf("the extents belong to %s, and only that user or root can create such files: run mqhk archive restore as %[1]s", c.extents[i].owner))
	}
}

// missingQueueManager returns the message of dspmq if both it and runmqsc report that the
// queue manager does not exist, and otherwise "". dspmq lists one that has merely ended.
func (c *checker) missingQueueManager() string {
	if _, err := c.dspmq(); err != nil && c.statusErr != nil {
		statusCause, _ := classifyFailure(c.statusErr)
		if cause, message := classifyFailure(err); statusCause == causeNotFound && cause == causeNotFound {
			return message
		}
	}
	return ""
}

// checkAdministrator checks that the user is in the group mqm, as rcdmqimg requires.
func (c *checker) checkAdministrator() platform.CheckResult {
	switch missing := c.missingQueueManager(); {
	case c.userErr != nil:
		return undecided(c.userErr)
	case missing != "":
		return platform.No.Result("there is no such queue manager: " + missing)
	case c.isAdministrator():
		return platform.Yes.Result("")
	case c.hasContainerLayout():
		return platform.Unknown.Result("the log belongs to group root, as in the MQ container image: run mqhk as user " + c.logDirEntry.owner)
	}
	return platform.No.Result(c.user.name+" is not a member of "+adminGroup, c.joinGroupGrants(adminGroup)...)
}

// readGrants returns the commands that let the user read f.
func (c *checker) readGrants(f dirEntry, path string) []string {
	var grants []string
	group := cmp.Or(f.group, adminGroup)
	if !c.user.inGroup(group) && !c.user.matches(f.owner) {
		grants = c.joinGroupGrants(group)
	}
	if class, letter := c.grantClass(f); !f.hasPermission(class, 'r') {
		grants = append(grants, shellLine("chmod", letter+"+r", path))
	}
	return grants
}

// grantClass returns which permissions of f a grant must change: the owner's if the user
// owns f, otherwise the group's. class is their offset in the mode string (ownerOffset or
// groupOffset), and letter is their name for chmod, "u" or "g".
func (c *checker) grantClass(f dirEntry) (class int, letter string) {
	if c.user.matches(f.owner) {
		return ownerOffset, "u"
	}
	return groupOffset, "g"
}

// writeGrants returns the commands that let the user create and delete files in the log
// directory. They must not give that right to other users outside the group mqm, because
// mqhk reports a log directory in which such users can delete extents (as the finding
// "others-may-delete").
func (c *checker) writeGrants() []string {
	dir := c.logDirEntry
	var grants, modes []string
	class, letter := c.grantClass(dir)
	if class == groupOffset {
		group := dir.group
		// Write permission for the group applies to all its members, so the directory's
		// group is changed to mqm. These groups are kept:
		//   - mqm itself;
		//   - root, in the MQ container image, which has no group mqm;
		//   - a group named after the directory's owner, if the user is already in it.
		if group != adminGroup && !c.hasContainerLayout() && (group != dir.owner || !c.user.inGroup(group)) {
			group = adminGroup
			grants = append(grants, shellLine("chgrp", adminGroup, c.logDir))
		}
		if !c.user.inGroup(group) {
			grants = append(grants, c.joinGroupGrants(group)...)
		}
	}
	missingPerms := ""
	for _, perm := range "wx" {
		if !dir.hasPermission(class, perm) {
			missingPerms += string(perm)
		}
	}
	if missingPerms != "" {
		modes = append(modes, letter+"+"+missingPerms)
	}
	// The sticky bit (t) stops the user from deleting the owner's files, so it is
	// removed. All other users must then lose write permission, or they could delete
	// files too.
	if dir.isSticky() && class == groupOffset {
		if dir.hasPermission(otherOffset, 'w') {
			modes = append(modes, "o-w")
		}
		modes = append(modes, "-t")
	}
	if len(modes) > 0 {
		grants = append(grants, shellLine("chmod", strings.Join(modes, ","), c.logDir))
	}
	return grants
}

// adminGroup is the group whose members administer IBM MQ.
const adminGroup = "mqm"

// userPlaceholder stands for an unknown user in a grant, which is a command that mqhk
// suggests for giving the user a missing permission.
const userPlaceholder = "PROFILE"

// groupPlaceholder replaces the group in a grant if the user has no private group, which
// is a primary group with the user's own name. Naming a shared group would give the
// permission to all of its members.
const groupPlaceholder = "GROUP"

// identity is the user of the connection, as id(1) reports it.
type identity struct {
	isKnown      bool
	uid          string
	name         string   // the UID if the user has no name
	groups       []string // both GIDs and names
	primaryGroup string
}

// idPattern matches a numeric ID and its optional name in the output of id, such as
// "1001(mqm)" or "1001". Submatch 1 is the ID, and submatch 2 the name.
var idPattern = lazyregexp.New(`([0-9]+)(?:\(([^()]*)\))?`)

// parseIdentity parses "uid=N(name) gid=N(name) groups=N(name),...", which is never
// translated. It ignores other fields, such as context=. If the output contains
// unprintable characters, the identity is unknown.
func parseIdentity(output string) identity {
	var user identity
	if !shell.Printable(strings.Join(strings.Fields(output), " ")) {
		return user
	}
	for field := range strings.FieldsSeq(strings.ReplaceAll(output, ", ", ",")) {
		key, rest, _ := strings.Cut(field, "=")
		parts := idPattern.FindAllStringSubmatch(rest, -1)
		if len(parts) == 0 {
			continue
		}
		switch key {
		case "uid":
			user.isKnown, user.uid, user.name = true, parts[0][1], parts[0][2]
			if user.name == "" {
				user.name = user.uid
			}
		case "gid", "groups":
			for _, part := range parts {
				if user.primaryGroup == "" {
					user.primaryGroup = part[2]
				}
				user.groups = append(user.groups, part[1])
				if part[2] != "" {
					user.groups = append(user.groups, part[2])
				}
			}
		}
	}
	return user
}

func (i identity) isRoot() bool { return i.uid == "0" }

func (i identity) inGroup(group string) bool { return slices.Contains(i.groups, group) }

// matches reports whether user, a name or a UID, denotes i.
func (i identity) matches(user string) bool { return i.isKnown && (user == i.name || user == i.uid) }

// privateGroup returns the user's primary group if it has the user's name, and otherwise
// groupPlaceholder.
func (i identity) privateGroup() string {
	if i.primaryGroup != "" && i.primaryGroup == i.name {
		return i.primaryGroup
	}
	return groupPlaceholder
}

// hasContainerLayout reports whether the log directory has the ownership that the MQ
// container image gives it: an unprivileged user and group root. That image has no mqm
// user or group.
func (c *checker) hasContainerLayout() bool {
	return observe.IsRootGroup(c.logDirEntry.group) && !slices.Contains([]string{"root", "0", adminGroup}, c.logDirEntry.owner)
}

// isAdministrator reports whether the user may administer the queue manager.
func (c *checker) isAdministrator() bool {
	return c.user.inGroup(adminGroup) || c.hasContainerLayout() && c.user.matches(c.logDirEntry.owner)
}

// joinGroupGrants returns the command that adds the user to a group. There is none on
// Windows or in a container, where usermod does not apply.
func (c *checker) joinGroupGrants(group string) []string {
	if c.hasContainerLayout() || mq.IsWindowsPath(c.logDir) {
		return nil
	}
	return []string{shellLine("usermod", "-aG", group, cmp.Or(c.User, c.user.name, userPlaceholder))}
}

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
