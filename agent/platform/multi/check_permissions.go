package multi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

// This file holds the preflight checks of file permissions and MQ authorities. A failed
// check suggests grants: shell commands that give the user the missing permission. An
// extent is one file of the queue manager's log.
//
// Each check fills in a result whose verdict starts as Unknown, so a check that sets only
// the detail leaves it Unknown.
//
// Before the checks run, [checker.gather] has queried and parsed the user (c.user, from
// the command "id"), the extents (c.extents) and the log directory's name, owner and mode
// (c.logDirEntry, from the listing of its parent). A result must list the queries that
// its verdict is based on. c.citeQuery adds a query to that list. c.query does too, and
// also returns the response and error. Neither sends a query a second time.

// checkPermissions runs the checks for the permissions that mqhk needs to delete, save
// and restore extents and to record media images.
func (c *checker) checkPermissions() {
	if !c.mayNeedDelete() {
		c.add(c.describeDeleteNotNeeded(), mandatory, []platform.Use{platform.ForDelete}, c.checkDeleteNotNeeded)
	} else {
		c.add("delete in "+c.logDir, mandatory, []platform.Use{platform.ForDelete}, c.checkDelete)
	}
	c.add("read the extents", mandatory, []platform.Use{platform.ForSave}, c.checkReadExtents)
	if c.isArchiveManaged() {
		c.add("SET LOG authority to mark extents as archived", mandatory, []platform.Use{platform.ForSave}, c.checkSetLog)
	}
	c.add("write into "+c.logDir, mandatory, []platform.Use{platform.ForRestore}, c.checkWrite)
	c.add("restored extents' owner matches the others", mandatory, []platform.Use{platform.ForRestore}, c.checkRestoredOwner)
	c.add("rcdmqimg", mandatory, []platform.Use{platform.ForImages}, c.checkAdministrator)
}

// describeDeleteNotNeeded returns the description of the check that replaces checkDelete
// if the log is circular, or if the queue manager deletes its extents itself.
func (c *checker) describeDeleteNotNeeded() string {
	switch kind, management, _ := c.logType(); kind {
	case mqini.Circular:
		return "mqhk need not delete extents: a circular log has none to remove"
	case mqini.Replicated:
		return "mqhk need not delete extents: the queue manager does (a REPLICATED log)"
	default:
		return "mqhk need not delete extents: the queue manager does (LogManagement=" + string(management) + ")"
	}
}

// checkDeleteNotNeeded always passes. It only lists the queries that determined the log
// type.
func (c *checker) checkDeleteNotNeeded(result *platform.CheckResult) {
	c.citeLogTypeQueries(result)
	result.Verdict = platform.Yes
}

// checkDelete checks write and search permission on the log directory. If the directory
// has the sticky bit, the user must also own the directory or the extents.
func (c *checker) checkDelete(result *platform.CheckResult) {
	c.checkWrite(result)
	if result.Verdict != platform.Yes || !c.logDirEntry.isSticky() || c.user.isRoot() || c.user.matches(c.logDirEntry.owner) {
		return
	}
	_, err := c.query(result, mq.LogDir, c.logDir)
	switch {
	case err != nil:
		result.Verdict = platform.Unknown
		_, result.Detail = classifyFailure(err)
	case len(c.extents) == 0:
		result.Verdict, result.Detail = platform.Unknown, "the directory is sticky, and there is no extent whose owner could be checked"
	case slices.ContainsFunc(c.extents, func(f dirEntry) bool { return !c.user.matches(f.owner) }):
		result.Verdict, result.Detail = platform.No, c.logDirEntry.mode+": only a file's owner can delete it from a sticky directory"
		result.Grant = c.writeGrants()
	}
}

// checkWrite checks write and search permission on the log directory. If the directory is
// missing, the check fails even for root.
func (c *checker) checkWrite(result *platform.CheckResult) {
	_, idErr := c.query(result, mq.CTL, "id")
	_, parentErr := c.query(result, mq.LogDir, parentDir(c.logDir))
	if !c.checkLogDirEntry(result, parentErr) {
		return
	}
	result.Verdict = c.logDirEntry.allows(c.user, "wx")
	switch {
	case result.Verdict == platform.No:
		result.Detail = fmt.Sprintf("mode %s, owner %s:%s", c.logDirEntry.mode, c.logDirEntry.owner, c.logDirEntry.group)
		result.Grant = c.writeGrants()
	case result.Verdict == platform.Unknown && cmp.Or(idErr, parentErr) != nil:
		_, result.Detail = classifyFailure(cmp.Or(idErr, parentErr))
	case result.Verdict == platform.Unknown:
		result.Detail = "cannot be determined from owner and mode"
	}
}

// checkLogDirEntry reports whether the log directory exists and its owner and mode can
// be evaluated; otherwise it records the reason in result. For root it is enough that the
// directory exists. parentErr is the error from listing the parent directory.
func (c *checker) checkLogDirEntry(result *platform.CheckResult, parentErr error) bool {
	_, dirErr := c.query(result, mq.LogDir, c.logDir)
	// entry.name is empty if no listing of the parent has shown the log directory.
	switch entry := c.logDirEntry; {
	case entry.name == "" && dirErr != nil && parentErr == nil:
		result.Verdict, result.Detail = platform.No, "the directory does not exist in "+parentDir(c.logDir)
	case entry.name == "" && dirErr != nil:
		c.recordFailure(result, dirErr, nil)
	case entry.name == "" && parentErr == nil:
		result.Detail = "the directory is not listed in " + parentDir(c.logDir)
		return c.user.isRoot()
	case strings.HasPrefix(entry.mode, "l"): // the mode is as ls prints it, such as "drwxrwx---"
		result.Detail = "it is a symbolic link, so its permissions are unknown"
		return c.user.isRoot() && dirErr == nil
	case entry.mode != "" && entry.mode[0] != 'd':
		result.Verdict, result.Detail = platform.No, "not a directory: "+entry.mode
	default:
		return true
	}
	return false
}

// checkReadExtents checks read permission on every extent and keeps the worst verdict.
func (c *checker) checkReadExtents(result *platform.CheckResult) {
	_, err := c.query(result, mq.LogDir, c.logDir)
	if err != nil {
		c.recordFailure(result, err, c.joinAdminGroupGrants)
		return
	}
	c.citeQuery(result, mq.CTL, "id")
	if len(c.extents) == 0 {
		result.Detail = "no extent is listed"
		return
	}
	result.Verdict = platform.Yes
	unreadable := 0
	for _, f := range c.extents {
		switch f.allows(c.user, "r") {
		case platform.No:
			if unreadable++; unreadable == 1 {
				result.Verdict, result.Grant = platform.No, c.readGrants(f, c.logDir+"/"+f.name)
			}
		case platform.Unknown:
			if result.Verdict == platform.Yes {
				result.Verdict, result.Detail = platform.Unknown, "cannot be determined from the owner and mode of "+f.name
			}
		}
	}
	if unreadable > 0 {
		result.Detail = fmt.Sprintf("%d of %d are not readable", unreadable, len(c.extents))
	}
}

// checkSetLog checks the authority for SET LOG, the command that marks extents as
// archived. It requires chg (change) on the queue manager, which alladm and all include
// (IBM Documentation, "SET LOG on Multiplatforms").
func (c *checker) checkSetLog(result *platform.CheckResult) {
	_, err := c.query(result, mq.CTL, "id")
	if err != nil || !c.user.isKnown {
		result.Detail = "the user is unknown"
		return
	}
	if c.failIfNoQueueManager(result) {
		return
	}
	if c.isAdministrator() {
		result.Verdict = platform.Yes
		return
	}
	body, err := c.query(result, mq.CTL, "dspmqaut -m "+c.target.Name+" -t qmgr -p "+c.user.name)
	if err != nil {
		_, result.Detail = classifyFailure(err)
		return
	}
	authorities := strings.Fields(string(body))
	result.Verdict = verdictOf(slices.Contains(authorities, "chg") || slices.Contains(authorities, "alladm") || slices.Contains(authorities, "all"))
	if result.Verdict == platform.No {
		result.Detail = c.user.name + " lacks chg on the queue manager"
		result.Grant = []string{shellLine("setmqaut", "-m", c.target.Name, "-t", "qmgr", "-g", c.user.privateGroup(), "+chg")}
	}
}

// checkRestoredOwner checks that a restored extent would have the same owner as the other
// extents, so that the queue manager can open it. Only that owner and root can create
// such a file.
func (c *checker) checkRestoredOwner(result *platform.CheckResult) {
	c.citeQuery(result, mq.CTL, "id")
	_, err := c.query(result, mq.LogDir, c.logDir)
	firstWithOwner := slices.IndexFunc(c.extents, func(f dirEntry) bool { return f.owner != "" })
	switch {
	case err != nil:
		c.recordFailure(result, err, nil)
	case len(c.extents) == 0:
		result.Verdict, result.Detail = platform.No, "there is no extent to take the owner from"
	case c.user.isRoot():
		result.Verdict = platform.Yes
	case firstWithOwner < 0 || !c.user.isKnown:
		result.Detail = "the user or the owner of the extents is unknown"
	case c.user.matches(c.extents[firstWithOwner].owner):
		result.Verdict = platform.Yes
	default:
		result.Verdict = platform.No
		result.Detail = fmt.Sprintf("the extents belong to %s, and only that user or root can create such files: run mqhk archive restore as %[1]s", c.extents[firstWithOwner].owner)
	}
}

// failIfNoQueueManager fails the check and returns true if both runmqsc and dspmq report
// that the queue manager does not exist. A queue manager that has merely ended is still
// listed by dspmq.
func (c *checker) failIfNoQueueManager(result *platform.CheckResult) bool {
	_, statusErr := c.readStatus(result)
	_, err := c.query(result, mq.CTL, c.dspmqCommand())
	if statusErr == nil || err == nil {
		return false
	}
	statusCause, _ := classifyFailure(statusErr)
	cause, message := classifyFailure(err)
	if statusCause != causeNotFound || cause != causeNotFound {
		return false
	}
	result.Verdict, result.Detail = platform.No, "there is no such queue manager: "+message
	return true
}

// checkAdministrator checks that the user is in the MQ administrators' group, mqm. The
// command rcdmqimg, which records media images, requires that.
func (c *checker) checkAdministrator(result *platform.CheckResult) {
	_, err := c.query(result, mq.CTL, "id")
	switch {
	case err != nil:
		_, result.Detail = classifyFailure(err)
	case !c.user.isKnown:
		result.Detail = "the user is unknown"
	case c.failIfNoQueueManager(result): // it has set the verdict
	case c.isAdministrator():
		result.Verdict = platform.Yes
	case c.hasContainerLayout():
		result.Detail = "the log belongs to group root, as in the MQ container image: run mqhk as user " + c.logDirEntry.owner
	default:
		result.Verdict, result.Detail, result.Grant = platform.No, c.user.name+" is not a member of "+adminGroup, c.joinAdminGroupGrants()
	}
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
