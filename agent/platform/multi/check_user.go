package multi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
)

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

// grantUser returns the user to name in a grant.
func (c *checker) grantUser() string {
	switch {
	case c.needs.User != "":
		return c.needs.User
	case c.user.name != "":
		return c.user.name
	}
	return userPlaceholder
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

func (c *checker) joinAdminGroupGrants() []string { return c.joinGroupGrants(adminGroup) }

// joinGroupGrants returns the command that adds the user to a group. There is none on
// Windows or in a container, where usermod does not apply.
func (c *checker) joinGroupGrants(group string) []string {
	if c.hasContainerLayout() || mq.IsWindowsPath(c.logDir) {
		return nil
	}
	return []string{shellLine("usermod", "-aG", group, c.grantUser())}
}
