//go:build unix

package acl

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// group is an entry of the group database. Package os/user does not list members.
type group struct {
	id      int
	name    string // empty if unknown
	members []string
	// isUnassigned is set if the group is known to have no entry, like the fsGroup of a pod.
	isUnassigned bool
}

// account is the user of this process.
type account struct {
	id     int
	name   string
	groups []int
}

func isPrivateGroup(gid int) bool {
	groups, _ := os.Getgroups() // without them, fewer groups are private
	self := account{id: os.Geteuid(), name: userName(os.Geteuid()), groups: append(groups, os.Getegid())}
	return lookupGroup(gid).isPrivateTo(self)
}

// isPrivateTo reports whether write access for the group gives nobody the authority of the
// account who does not have it already.
func (g group) isPrivateTo(a account) bool {
	hasOthers := slices.ContainsFunc(g.members, func(name string) bool { return name != a.name && name != "root" })
	switch {
	case g.id == 0:
		return !hasOthers
	case !slices.Contains(a.groups, g.id):
		return false
	case g.name == "mqm" && a.name == "mqm":
		// MQ requires that the group can write /var/mqm, the user's home directory. Its
		// members can run any program as that user anyway, with DEFINE SERVICE.
		return true
	case g.isUnassigned, g.name == a.name, g.id == a.id:
		return !hasOthers
	}
	return false // the members that a directory service knows cannot all be listed
}

// The fields of group(5) and passwd(5).
const (
	nameField       = 0
	groupIDField    = 2
	membersField    = 3
	primaryGIDField = 3
	shellField      = 6
)

// lookupGroup cannot be canceled, like the lookups of os/user.
//
//nolint:contextcheck,nolintlint // contextcheck reads this line itself, so it seems unused
func lookupGroup(gid int) group {
	groups, _ := os.ReadFile("/etc/group") // a container may have neither file
	users, _ := os.ReadFile("/etc/passwd")
	g := parseGroup(gid, string(groups), string(users))
	if g.name != "" {
		return g
	}
	// Without cgo, only getent can ask a directory service such as LDAP.
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	groups, err := exec.CommandContext(ctx, "/usr/bin/getent", "group", strconv.Itoa(gid)).Output()
	g = parseGroup(gid, string(groups), string(users))
	const exitNoEntry = 2
	exitErr, hasExited := errors.AsType[*exec.ExitError](err)
	g.isUnassigned = g.name == "" && (hasExited && exitErr.ExitCode() == exitNoEntry || isInPod())
	return g
}

// parseGroup finds a group in the contents of /etc/group and /etc/passwd.
func parseGroup(gid int, groups, users string) group {
	g := group{id: gid}
	id := strconv.Itoa(gid)
	for line := range strings.SplitSeq(groups, "\n") {
		fields := strings.Split(line, ":")
		if len(fields) > membersField && fields[groupIDField] == id {
			g.name = fields[nameField]
			g.members = append(g.members, strings.FieldsFunc(fields[membersField], func(r rune) bool { return r == ',' })...)
		}
	}
	for line := range strings.SplitSeq(users, "\n") {
		fields := strings.Split(line, ":")
		if len(fields) <= shellField || fields[primaryGIDField] != id {
			continue
		}
		// System accounts such as sync and halt share a primary group, but have no shell.
		if program := fields[shellField]; program == "" || strings.HasSuffix(program, "sh") {
			g.members = append(g.members, fields[nameField])
		}
	}
	return g
}

func groupName(gid int) string {
	if name := lookupGroup(gid).name; name != "" {
		return name
	}
	return strconv.Itoa(gid)
}
