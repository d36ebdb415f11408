package multidriver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// adminGroup is the group whose members administer IBM MQ.
const adminGroup = "mqm"

// checker runs the preflight checks of one queue manager.
type checker struct {
	multi.ExtentFacts
	query func(mq.Language, string) ([]byte, error)
	user  observe.Account
	acls  aclChecker // nil unless the log is on this machine, which runs Windows
}

// aclChecker replaces the checks of owners and modes.
type aclChecker interface {
	checkRead(dir string, files []observe.ListedFile) platform.CheckResult
	checkWrite(dir string, files []observe.ListedFile) platform.CheckResult
	checkAdministrator() platform.CheckResult
}

// Preflight observes the log as a plan does, and compares the user with the owners and
// modes of its files.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	facts, err := multi.ReadExtents(ctx, querier, target)
	if err != nil {
		return nil // the context has ended
	}
	c := checker{ExtentFacts: facts, query: func(language mq.Language, text string) ([]byte, error) {
		response, err := querier.Query(ctx, mq.Query{Language: language, QueueManager: target.Name, Text: text})
		return response.Body, err
	}}
	output, _ := c.query(mq.CTL, "id") // without it, the permissions are unknown
	c.user = observe.ParseAccount(string(output))
	if mq.IsWindowsPath(c.Log.Directory) && !target.IsTranscript {
		c.acls = localACLs
	}

	list := platform.Checklist{Needs: needs}
	dir := c.Log.Directory
	if c.Inventory.IsStandby() {
		list.Add("standby; check again when this host has the active instance", platform.Yes.Result(""), platform.ForPlan)
		return list.Results
	}
	list.Add("queue manager status", c.checkQuery(mq.MQSC, queries.Status), platform.ForPlan)
	listing := c.checkQuery(mq.LogDir, dir)
	if listing.Verdict == platform.Yes {
		listing.LogDir = dir
	}
	list.Add("log directory "+dir, listing, platform.ForPlan)
	list.AddObservation(c.Inventory.Findings)
	list.AddDirectories(ctx, querier, target, func(dir string, files []observe.ListedFile) {
		list.Add("delete in "+dir, c.checkWrite(dir, files...), platform.ForFiles)
		if needs.SavesFiles {
			list.Add("read the files in "+dir, c.checkRead(dir, files), platform.ForFiles)
		}
	})
	if c.Log.Type == multi.Circular {
		return list.Results
	}
	queues := c.checkQuery(mq.MQSC, queries.QueueStatus)
	space := c.checkQuery(mq.Space, dir)
	list.Add("units of work that delay the restart point", c.checkQuery(mq.MQSC, queries.Connections).AsOptional(), platform.ForPlan)
	list.Add("queues that delay the media recovery point", queues.AsOptional(), platform.ForPlan)
	list.Add("queue depths", queues, platform.ForImages)
	list.Add("free space in the log file system", space, platform.ForImages)
	list.Add("rcdmqimg", c.checkCommand("rcdmqimg"), platform.ForImages)
	if len(c.Extents) == 0 { // the observation says why
		return list.Results
	}
	var extents []observe.ListedFile
	for _, e := range c.Extents {
		if c.acls == nil || !(logStatus{current: c.Log.Current}).isBusy(e.Name) { // ACLs are checked by opening the file
			extents = append(extents, observe.ListedFile{Name: e.Name, Owner: e.Owner, Mode: e.Mode})
		}
	}
	switch {
	case c.Log.Management == multi.Archiving:
		list.Add("SET LOG authority to mark extents as archived", c.checkSetLog(target.Name), platform.ForSave)
	case c.Log.Management == multi.Manual && c.Log.Type == multi.Linear: // otherwise the queue manager deletes the extents
		list.Add("delete in "+dir, c.checkWrite(dir, extents...), platform.ForDelete)
	}
	if !target.IsTranscript {
		list.Add("write "+sidecarPath(dir), c.checkWrite(mqini.LogDir(dir), c.stat(sidecarPath(dir))), platform.ForDelete, platform.ForSave)
	}
	list.Add("read the extents", c.checkRead(dir, extents), platform.ForSave)
	list.Add("write into "+dir, c.checkWrite(dir), platform.ForRestore)
	if c.acls == nil { // the creator of a file may set its ACL
		list.Add("restored extents' owner matches the others", c.checkOwner(), platform.ForRestore)
	}
	return list.Results
}

// stat returns the directory entry of a path, or the zero value.
func (c checker) stat(path string) observe.ListedFile {
	parent, name := mq.SplitPath(path)
	body, _ := c.query(mq.LogDir, parent)
	files, _ := observe.ParseListing(body)
	if i := slices.IndexFunc(files, func(f observe.ListedFile) bool { return f.Name == name }); i >= 0 {
		return files[i]
	}
	return observe.ListedFile{}
}

// checkWrite checks that the user can create files in dir, and delete or replace the given ones.
func (c checker) checkWrite(dir string, files ...observe.ListedFile) platform.CheckResult {
	if c.acls != nil {
		return c.acls.checkWrite(dir, files)
	}
	entry := c.stat(dir)
	result := c.checkMode(entry.Owner, entry.Mode, "wx")
	switch system := c.checkQuery(connect.Writable, dir); {
	case system.Verdict == platform.No && result.Verdict != platform.No:
		return platform.No.Result("not writable; check for a read-only file system, an access control list or NFS root squashing")
	case system.Verdict == platform.Yes:
		result = system
	}
	isSticky := strings.ContainsAny(entry.Mode, "tT")
	if result.Verdict != platform.Yes || !isSticky || c.user.UID == "0" || c.user.Owns(entry.Owner) {
		return result
	}
	for _, f := range files {
		if f.Owner != "" && !c.user.Owns(f.Owner) {
			return platform.No.Result(fmt.Sprintf("the directory is sticky, and %s belongs to %s; run mqhk as the directory's owner", f.Name, f.Owner))
		}
	}
	return result
}

// checkCommand checks that the user can run an administrator's control command.
func (c checker) checkCommand(name string) platform.CheckResult {
	result := c.checkAdministrator()
	if found := c.checkQuery(connect.Executable, name); found.Verdict == platform.No && result.Verdict != platform.No {
		return found
	}
	return result
}

func (c checker) checkQuery(language mq.Language, text string) platform.CheckResult {
	switch _, err := c.query(language, text); {
	case err == nil:
		return platform.Yes.Result("")
	case isDenied(err):
		return c.denied(platform.FailureText(err))
	case errors.As(err, new(*mq.QueryError)):
		return platform.No.Result(platform.FailureText(err))
	default:
		return platform.Unknown.Result(platform.FailureText(err))
	}
}

// denied returns a failure, with the command that makes the user an administrator. mqhk needs none
// of root's other privileges, so root is told to change the user instead.
func (c checker) denied(detail string) platform.CheckResult {
	switch {
	case c.user.Name == "" || c.user.InGroup(adminGroup) || c.isContainer():
		return platform.No.Result(detail)
	case c.user.UID == "0":
		return platform.No.Result(detail + "; run mqhk as the user mqm, not as root")
	}
	return platform.No.Result(detail, shellLine("usermod", "-aG", adminGroup, c.user.Name))
}

// isContainer reports whether the log belongs to an unprivileged user and to group root or
// the group of a pod, as in the MQ container image, which has no group mqm.
func (c checker) isContainer() bool {
	user, group, _ := strings.Cut(c.Log.Owner, ":")
	return (observe.IsRootGroup(group) || c.user.HasPodGroupOf(c.Log.Owner)) && !slices.Contains([]string{"root", "0", adminGroup}, user)
}

func (c checker) checkAdministrator() platform.CheckResult {
	switch {
	case c.user.InGroup(adminGroup), c.isContainer() && c.user.Owns(c.Log.Owner):
		return platform.Yes.Result("")
	case c.acls != nil:
		return c.acls.checkAdministrator()
	case c.user.Name == "" || c.isContainer():
		return platform.Unknown.Result("the user must be in group mqm or, in a container, own the log")
	}
	return c.denied(c.user.Name + " is not a member of " + adminGroup)
}

// checkSetLog checks for the authority chg on the queue manager (IBM Documentation, "SET
// LOG on Multiplatforms").
func (c checker) checkSetLog(queueManager string) platform.CheckResult {
	if result := c.checkAdministrator(); result.Verdict != platform.No || c.acls != nil {
		return result
	}
	switch body, err := c.query(mq.CTL, "dspmqaut -m "+queueManager+" -t qmgr -p "+c.user.Name); {
	case err != nil:
		return platform.Unknown.Result(platform.FailureText(err))
	case slices.ContainsFunc(strings.Fields(string(body)), func(a string) bool { return a == "chg" || a == "alladm" || a == "all" }):
		return platform.Yes.Result("")
	}
	return c.denied(c.user.Name + " lacks chg on the queue manager")
}

func (c checker) checkRead(dir string, files []observe.ListedFile) platform.CheckResult {
	if c.acls != nil {
		return c.acls.checkRead(dir, files)
	}
	for _, e := range files {
		if result := c.checkMode(e.Owner, e.Mode, "r"); result.Verdict != platform.Yes {
			result.Detail = e.Name + ": " + result.Detail
			return result
		}
	}
	return platform.Yes.Result("")
}

// checkOwner checks that the user can give a new file the owner and group of the extents.
func (c checker) checkOwner() platform.CheckResult {
	owner := c.Extents[0].Owner
	_, group, hasGroup := strings.Cut(owner, ":")
	inheritsGroup := strings.ContainsAny(c.Log.Mode, "sS") && strings.HasSuffix(c.Log.Owner, ":"+group)
	switch {
	case c.user.UID == "0", c.user.Owns(owner) && (!hasGroup || inheritsGroup || c.user.InGroup(group)):
		return platform.Yes.Result("")
	case c.user.Owns(owner):
		return platform.No.Result("the extents belong to "+owner+", and the user is not in that group", shellLine("usermod", "-aG", group, c.user.Name))
	case owner == "" || c.user.Name == "":
		return platform.Unknown.Result("the user or the owner of the extents is unknown")
	default:
		return platform.No.Result("the extents belong to " + owner + "; run mqhk as that user")
	}
}

// checkMode checks for permissions, such as "wx", on a file with the given USER:GROUP and
// mode, as ls prints them.
func (c checker) checkMode(owner, mode, permissions string) platform.CheckResult {
	const modeLength = len("drwxrwx---")
	if c.user.UID == "0" {
		return platform.Yes.Result("")
	}
	if c.user.Name == "" || owner == "" || len(mode) < modeLength || mode[0] == 'l' {
		return platform.Unknown.Result("cannot be determined from the user, owner and mode")
	}
	granted := mode[7:10]
	if _, group, _ := strings.Cut(owner, ":"); c.user.Owns(owner) {
		granted = mode[1:4]
	} else if c.user.InGroup(group) {
		granted = mode[4:7]
	}
	switch {
	case strings.Contains(impliedExecute.Replace(granted), permissions):
		return platform.Yes.Result("")
	case len(mode) > modeLength:
		return platform.Unknown.Result("it has an access control list")
	}
	return c.denied(fmt.Sprintf("%s lacks permission %s: mode %s, owner %s", c.user.Name, permissions, mode, owner))
}

var impliedExecute = strings.NewReplacer("s", "x", "t", "x")

// deniedPattern matches the messages of MQ and of the system about a missing authority.
var deniedPattern = lazyregexp.New(`(?i)\bAMQ(7077|8135)|\b2035\b|permission denied|not permitted|access is denied`)

func isDenied(err error) bool {
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		return deniedPattern.Match(failed.Body)
	}
	exited, ok := errors.AsType[*connect.ExitError](err)
	return ok && deniedPattern.Match(exited.Output) || errors.Is(err, fs.ErrPermission)
}
