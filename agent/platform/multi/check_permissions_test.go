package multi

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/platform"
)

// Lines of the healthyHost transcript, and replacements for them. rootID and mqhkID are
// output of the id command; mqm is the group of MQ administrators. The headers start the
// listings of the log directory and its parent. See check_test.go for the transcript, and
// for the helpers runChecks, failures and grants.
const (
	rootID          = "uid=0(root) gid=0(root)"
	mqhkID          = "uid=1001(mqhk) gid=1001(mqhk) " + memberOfMqm
	logDirLine      = "active 4096 2026-05-28T02:00:00Z mqm:mqm drwxrws---"
	logDirHeader    = ">>> LOGDIR PAY.1: /var/mqm/log/PAY!1/active\n"
	parentDirHeader = ">>> LOGDIR PAY.1: /var/mqm/log/PAY!1\n"
)

// If the log directory is missing, is not a directory or holds no extents, the permission
// checks that depend on it do not pass, even for root.
func TestCheckMissingLogDir(t *testing.T) {
	// failListing returns the old and new text that make the directory listing with the
	// given header fail in the transcript.
	failListing := func(header string) []string {
		start := strings.Index(healthyHost, header)
		end := start + strings.Index(healthyHost[start+1:], ">>> ") + 1 // the next header
		failed := strings.Replace(header, ">>> ", ">>> ERROR ", 1)
		return []string{healthyHost[start:end], failed + "open: no such file or directory\n"}
	}
	removeExtents := []string{"S0000129.LOG 16785408 2026-05-28T01:00:00Z mqm:mqm -rw-rw----\nS0000130.LOG 16785408 2026-05-28T02:00:00Z mqm:mqm -rw-rw----\n", ""}
	// A failure summary is one of these prefixes, which names the check, followed by the
	// verdict "no" or "unknown".
	const deleteCheck, readCheck, writeCheck, ownerCheck = "delete in /var/mqm/log/PAY!1/active: ", "read the extents: ", "write into /var/mqm/log/PAY!1/active: ", "restored extents' owner: "
	for name, test := range map[string]struct {
		// output of the id command
		id string
		// pairs of old and new text in healthyHost
		changes      []string
		wantFailures []string
	}{
		"no directory and no parent":       {rootID, append(failListing(logDirHeader), failListing(parentDirHeader)...), []string{deleteCheck + "no", readCheck + "no", writeCheck + "no", ownerCheck + "no"}},
		"no directory":                     {rootID, append(failListing(logDirHeader), logDirLine+"\n", ""), []string{deleteCheck + "no", readCheck + "no", writeCheck + "no", ownerCheck + "no"}},
		"directory is a regular file":      {rootID, []string{logDirLine, "active 4096 2026-05-28T02:00:00Z mqm:mqm -rw-rw----"}, []string{deleteCheck + "no", writeCheck + "no"}},
		"directory is a symlink, as root":  {rootID, []string{logDirLine, "active 20 2026-05-28T02:00:00Z mqm:mqm lrwxrwxrwx"}, nil},
		"directory is a symlink":           {mqhkID, []string{logDirLine, "active 20 2026-05-28T02:00:00Z mqm:mqm lrwxrwxrwx"}, []string{deleteCheck + "unknown", writeCheck + "unknown", ownerCheck + "no"}},
		"no extent":                        {rootID, removeExtents, []string{readCheck + "unknown", ownerCheck + "no"}},
		"no extent in a sticky directory":  {mqhkID, append(removeExtents, logDirLine, strings.Replace(logDirLine, "s---", "s--T", 1)), []string{deleteCheck + "unknown", readCheck + "unknown", ownerCheck + "no"}},
		"parent cannot be listed, as root": {rootID, failListing(parentDirHeader), nil},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, platform.Needs{Uses: []platform.Use{platform.ForDelete, platform.ForSave, platform.ForRestore}}, append(test.changes, mqhkID, test.id)...)
			if got := failures(results); !slices.Equal(got, test.wantFailures) {
				t.Errorf("failures %q, want %q\n%+v", got, test.wantFailures, notPassed(results))
			}
		})
	}
}

// The checks fail for a queue manager that does not exist on this host, but not for one
// that has ended.
func TestCheckMissingQueueManager(t *testing.T) {
	const qmstatusHeader, dspmqHeader = ">>> MQSC PAY.1: DISPLAY QMSTATUS ALL\n", ">>> CTL PAY.1: dspmq -m PAY.1 -o status -x\n"
	// failQuery returns the old and new text that make the query with the given header
	// fail in the transcript.
	failQuery := func(header, message string) []string {
		start := strings.Index(healthyHost, header)
		end := start + strings.Index(healthyHost[start+1:], ">>> ") + 1 // the next header
		return []string{healthyHost[start:end], strings.Replace(header, ">>> ", ">>> ERROR ", 1) + message + "\n"}
	}
	notInstalled := append(failQuery(qmstatusHeader, "cannot run runmqsc: no such file or directory"), failQuery(dspmqHeader, "cannot run dspmq: no such file or directory")...)
	for name, test := range map[string]struct {
		changes      []string // pairs of old and new text in healthyHost
		wantFailures []string
	}{
		"MQ not installed":                         {notInstalled, []string{"rcdmqimg: no"}},
		"MQ not installed, archive log management": {append(notInstalled, "LogManagement=Manual", archiveMode), []string{"SET LOG authority: no", "rcdmqimg: no"}},
		"queue manager has ended":                  {failQuery(qmstatusHeader, "AMQ8146E: IBM MQ queue manager not available."), nil},
	} {
		t.Run(name, func(t *testing.T) {
			if got := failures(runChecks(t, platform.Needs{Uses: []platform.Use{platform.ForSave, platform.ForImages}}, test.changes...)); !slices.Equal(got, test.wantFailures) {
				t.Errorf("failures %q, want %q", got, test.wantFailures)
			}
		})
	}
}

// A grant is a shell command that a failed check suggests to give mqhk a missing
// permission. Grants must not let anyone outside group mqm delete extents, which mqhk
// would then report as the finding others-may-delete. In a sticky directory (mode t or
// T), users can delete only their own files.
func TestGrantsAdmitNoOtherUsers(t *testing.T) {
	for name, test := range map[string]struct {
		id, directory string // the output of id; the log directory's owner and mode
		wantGrants    []string
	}{
		"another group": {mqhkID, "mqm:staff drwxr-s---", []string{"chgrp mqm '/var/mqm/log/PAY!1/active'", "chmod g+w '/var/mqm/log/PAY!1/active'"}},
		"root's own group": {"uid=1001(mqhk) gid=1001(mqhk) groups=1001(mqhk)", "root:root drwxrws---",
			[]string{"chgrp mqm '/var/mqm/log/PAY!1/active'", joinMqm}},
		"world-writable and sticky": {mqhkID, "mqm:mqm drwxrwxrwt", []string{"chmod o-w,-t '/var/mqm/log/PAY!1/active'"}},
		"another group, and sticky": {mqhkID, "mqm:staff drwxr-xr-t", []string{"chgrp mqm '/var/mqm/log/PAY!1/active'", "chmod g+w,-t '/var/mqm/log/PAY!1/active'"}},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, platform.Needs{Uses: []platform.Use{platform.ForDelete}}, "mqm:mqm drwxrws---", test.directory, mqhkID, test.id)
			if got := grants(results); !slices.Equal(got, test.wantGrants) {
				t.Errorf("grants %q, want %q", got, test.wantGrants)
			}
		})
	}
}

// For any owner and mode of the log directory, the suggested commands let mqhk's user
// delete extents. They give that right to no one else, except members of mqm.
func TestWriteGrantsAreSufficient(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &checker{logDir: "/log/active", user: identity{isKnown: true, uid: "1001", name: "mqhk"}}
		c.user.groups = rapid.SampledFrom([][]string{{"mqhk"}, {"mqhk", "mqm"}, {"mqhk", "staff"}, {"mqhk", "root"}}).Draw(t, "groups")
		mode := []byte("d" + rapid.StringMatching(`([r-][w-][x-]){3}`).Draw(t, "mode"))
		if rapid.Bool().Draw(t, "sticky") {
			// ls shows the sticky bit in place of the last x: as t if x is set, else as T.
			mode[stickyOffset] = map[byte]byte{'x': 't', '-': 'T'}[mode[stickyOffset]]
		}
		original := dirEntry{name: "active", owner: rapid.SampledFrom([]string{"mqm", "root", "mqhk"}).Draw(t, "owner"),
			group: rapid.SampledFrom([]string{"mqm", "root", "staff", "mqhk"}).Draw(t, "group"), mode: string(mode)}
		c.logDirEntry = original
		canDelete := func() bool {
			return c.logDirEntry.allows(c.user, "wx") == platform.Yes && (!c.logDirEntry.isSticky() || c.user.matches(c.logDirEntry.owner))
		}
		if canDelete() {
			return
		}
		before := otherDeleters(original)
		for _, grant := range c.writeGrants() {
			c.applyGrant(t, strings.Fields(grant))
		}
		if !canDelete() {
			t.Fatalf("%+v became %+v, and %q still cannot delete", original, c.logDirEntry, c.user.groups)
		}
		for _, name := range otherDeleters(c.logDirEntry) {
			if !slices.Contains(before, name) {
				t.Fatalf("%+v became %+v: %s may delete now", original, c.logDirEntry, name)
			}
		}
	})
}

// otherDeleters returns who may delete files in the directory, apart from its owner, the
// owner's own group and group mqm.
func otherDeleters(dir dirEntry) (names []string) {
	if dir.isSticky() {
		return nil
	}
	if dir.hasPermission(otherOffset, 'w') {
		names = append(names, "every user")
	}
	if dir.hasPermission(groupOffset, 'w') && dir.group != adminGroup && dir.group != dir.owner {
		names = append(names, dir.group)
	}
	return names
}

// applyGrant simulates a command such as "usermod -aG mqm mqhk", "chgrp mqm DIR" or
// "chmod g+w,-t DIR" on the checker's user and log directory.
func (c *checker) applyGrant(t *rapid.T, args []string) {
	switch args[0] {
	case "usermod":
		c.user.groups = append(slices.Clone(c.user.groups), strings.Trim(args[2], "'"))
		return
	case "chgrp":
		c.logDirEntry.group = args[1]
		return
	}
	mode := []byte(c.logDirEntry.mode)
	for change := range strings.SplitSeq(args[1], ",") {
		who, perms, isRemoval := strings.Cut(change, "-")
		if !isRemoval {
			who, perms, _ = strings.Cut(change, "+")
		}
		for _, perm := range perms {
			if perm == 't' && isRemoval {
				mode[stickyOffset] = map[byte]byte{'t': 'x', 'T': '-'}[mode[stickyOffset]]
				continue
			}
			i := map[string]int{"u": ownerOffset, "g": groupOffset, "o": otherOffset}[who] + strings.IndexRune("rwx", perm)
			if mode[i] = byte(perm); isRemoval {
				mode[i] = '-'
			}
		}
	}
	if args[0] != "chmod" {
		t.Fatalf("unexpected command %q", args)
	}
	c.logDirEntry.mode = string(mode)
}
