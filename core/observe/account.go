package observe

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Account is the user who runs mqhk's commands on a Unix target. It is zero if that user is unknown.
type Account struct {
	UID, Name string   // Name is the UID if the user has none
	groups    []string // both GIDs and names
}

// idPattern matches an ID and its optional name, such as "=1001(mqm)" or ",1001".
var idPattern = lazyregexp.New(`(?:\b[ug]id=|groups=|, ?)([0-9]+)(?:\(([^()]*)\))?`)

// ParseAccount parses the output of id: "uid=N(name) gid=N(name) groups=N(name),...".
func ParseAccount(output string) (user Account) {
	for i, match := range idPattern.FindAllStringSubmatch(output, -1) {
		id := match[1]
		name := cmp.Or(match[2], id)
		if i == 0 {
			user.UID = id
			user.Name = name
		} else {
			user.groups = append(user.groups, id, name)
		}
	}
	return user
}

// InGroup reports whether a is a member of a group, given by name or number.
func (a Account) InGroup(group string) bool { return slices.Contains(a.groups, group) }

// Owns reports whether a is the user in owner, which has the form USER:GROUP.
func (a Account) Owns(owner string) bool {
	user, _, _ := strings.Cut(owner, ":")
	return user != "" && (user == a.Name || user == a.UID)
}

// RunsMQImage reports whether a is like the user of the MQ container image, who is in group root
// instead of mqm. logOwner is the USER:GROUP of the log directory.
func (a Account) RunsMQImage(logOwner string) bool {
	user, _, _ := strings.Cut(logOwner, ":")
	return a.UID != "0" && a.InGroup("0") && !a.InGroup("mqm") && user != "mqm"
}

// HasPodGroupOf reports whether the group in logOwner is the fsGroup of a's pod. Kubernetes gives that
// group to the files of a volume, and to the processes of the pod. It has a name only if the image
// happens to use its number. On a host, a group with a name, such as staff, has other members too.
func (a Account) HasPodGroupOf(logOwner string) bool {
	_, group, _ := strings.Cut(logOwner, ":")
	hasName := strings.Trim(group, "0123456789") != ""
	return a.InGroup(group) && (!hasName || a.RunsMQImage(logOwner))
}
