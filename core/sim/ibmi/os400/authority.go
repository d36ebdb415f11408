package os400

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// An authority is the IBM i term for a permission on an object. A private authority is
// granted to one user or group. The public authority (*PUBLIC) applies to all other
// users.

// Authority is a set of the ten specific object authorities. The zero value is *EXCLUDE.
type Authority uint16

// The specific authorities (IBM Documentation, "Defining how information can
// be accessed").
const (
	ObjOpr   Authority = 1 << iota // view the description; use the object as the data authorities allow
	ObjMgt                         // grant and revoke authority
	ObjExist                       // delete, save and restore
	ObjAlter                       // change the attributes of a database file
	ObjRef                         // use a database file in a referential constraint
	Read                           // read entries; Read to Execute are the data authorities
	Add                            // add entries
	Upd                            // update entries
	Dlt                            // delete entries
	Execute                        // for a library: look up its objects

	authorityEnd // not an authority: the first unused bit
)

// The predefined sets (IBM Documentation, "Commonly used authorities").
const (
	AutExclude Authority = 0
	AutUse               = ObjOpr | Read | Execute
	AutChange            = AutUse | Add | Upd | Dlt
	AutAll               = authorityEnd - 1
)

// specificAuthorityNames lists the specific authorities in bit order.
var specificAuthorityNames = []string{
	"*OBJOPR", "*OBJMGT", "*OBJEXIST", "*OBJALTER", "*OBJREF", "*READ", "*ADD", "*UPD", "*DLT", "*EXECUTE",
}

var authoritySets = map[string]Authority{"*EXCLUDE": AutExclude, "*USE": AutUse, "*CHANGE": AutChange, "*ALL": AutAll}

// AuthorityNames returns the values that the AUT parameter of GRTOBJAUT accepts,
// predefined sets first.
func AuthorityNames() []string {
	return append([]string{"*USE", "*CHANGE", "*ALL", "*EXCLUDE"}, specificAuthorityNames...)
}

// ParseAuthority parses one or more of [AuthorityNames]. *EXCLUDE cannot be combined with
// other values.
func ParseAuthority(words ...string) (Authority, error) {
	var all Authority
	for _, word := range words {
		if set, ok := authoritySets[word]; ok {
			if set == AutExclude && len(words) > 1 {
				return 0, fmt.Errorf("authority *EXCLUDE must be used alone, got %s", strings.Join(words, " "))
			}
			all |= set
			continue
		}
		bit := slices.Index(specificAuthorityNames, word)
		if bit < 0 {
			return 0, fmt.Errorf("unknown authority %q", word)
		}
		all |= 1 << bit
	}
	return all, nil
}

// Has reports whether a includes every authority in wanted.
func (a Authority) Has(wanted Authority) bool { return a&wanted == wanted }

// HasData reports whether a includes a data authority other than *EXECUTE, as some
// commands require.
func (a Authority) HasData() bool { return a&(Read|Add|Upd|Dlt) != 0 }

// String returns the name of the matching predefined set, or else the specific
// authorities.
func (a Authority) String() string {
	for word, set := range authoritySets {
		if a == set {
			return word
		}
	}
	var words []string
	for bit, word := range specificAuthorityNames {
		if a&(1<<bit) != 0 {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// accessList holds the private authorities to an object as sorted entries, one per user,
// such as "*PUBLIC=*USE;ANN=*OBJOPR *READ". It is a string so that structs containing it
// are comparable.
type accessList string

// public is the entry that applies to users without a private authority.
const public = "*PUBLIC"

// each calls visit for every entry. words holds the user's authorities, separated by
// spaces.
func (l accessList) each(visit func(user, words string)) {
	for entry := range strings.SplitSeq(string(l), ";") {
		if user, words, ok := strings.Cut(entry, "="); ok {
			visit(user, words)
		}
	}
}

// lookup returns the private authority of user and whether the list has an entry for it.
func (l accessList) lookup(user string) (Authority, bool) {
	var found Authority
	exists := false
	l.each(func(name, words string) {
		if name == user {
			found, _ = ParseAuthority(strings.Fields(words)...) // validated when the list was read
			exists = true
		}
	})
	return found, exists
}

// with returns a copy of the list with the entry for user set to a.
func (l accessList) with(user string, a Authority) accessList {
	return l.replaceEntry(user, user+"="+a.String())
}

// without returns a copy of the list with no entry for user.
func (l accessList) without(user string) accessList { return l.replaceEntry(user, "") }

// replaceEntry returns a copy of the list in which entry replaces the entry for user. An
// empty entry removes the user.
func (l accessList) replaceEntry(user, entry string) accessList {
	var entries []string
	l.each(func(name, words string) {
		if name != user {
			entries = append(entries, name+"="+words)
		}
	})
	if entry != "" {
		entries = append(entries, entry)
	}
	slices.Sort(entries)
	return accessList(strings.Join(entries, ";"))
}

// check validates a list read from a file.
func (l accessList) check() error {
	if l == "" {
		return nil
	}
	for entry := range strings.SplitSeq(string(l), ";") {
		user, words, ok := strings.Cut(entry, "=")
		if !ok || user != public && checkName(user) != nil {
			return fmt.Errorf("invalid entry %q: want USER=authorities", entry)
		}
		if _, err := ParseAuthority(strings.Fields(words)...); err != nil {
			return fmt.Errorf("user %s: %w", user, err)
		}
	}
	return nil
}

// receiverType is the OBJTYPE of a journal receiver.
const receiverType = "JRNRCV"

func (s *System) accessListOf(o Object) accessList {
	if o.Type == receiverType {
		return s.state().receivers.get(o.ID).Granted
	}
	return s.security.Load().Granted[o.String()]
}

// Access returns the authority of user to o. The first match wins, in this order: the
// special authority *ALLOBJ (all objects), the user's private authority, the private
// authority of the user's group, and the public authority. A private authority can
// therefore be lower than the public one.
//
// defaults maps users, such as *PUBLIC and QMQMADM, to the authority that they have to a
// newly installed object. A default applies if the user has no private authority.
func (s *System) Access(user string, o Object, defaults map[string]Authority) Authority {
	if s.HasSpecialAuthority(user, "*ALLOBJ") {
		return AutAll
	}
	list := s.accessListOf(o)
	for _, name := range append(s.userAndGroup(user), public) {
		if a, ok := list.lookup(name); ok {
			return a
		}
		if a, ok := defaults[name]; ok {
			return a
		}
	}
	return AutExclude
}

// Grant implements GRTOBJAUT REPLACE(*NO) (grant object authority) for one user or
// *PUBLIC. It adds the given authority to the user's private authority. Granting *EXCLUDE
// replaces the private authority instead.
func (s *System) Grant(o Object, user string, a Authority) error {
	return s.updateAccessList(o, func(list accessList) accessList {
		if current, ok := list.lookup(user); ok && a != AutExclude {
			a |= current
		}
		return list.with(user, a)
	})
}

// Revoke implements RVKOBJAUT (revoke object authority) for one user or *PUBLIC. If no
// authority remains, a user's entry is removed and *PUBLIC becomes *EXCLUDE.
func (s *System) Revoke(o Object, user string, a Authority) error {
	return s.updateAccessList(o, func(list accessList) accessList {
		current, ok := list.lookup(user)
		switch remaining := current &^ a; {
		case user == public && (!ok || remaining == 0):
			return list.with(public, AutExclude)
		case !ok || remaining == 0:
			return list.without(user)
		default:
			return list.with(user, remaining)
		}
	})
}

// ClearGrants removes all private authorities to a deleted object, so that a new object
// of the same name does not inherit them. Receivers do not need it, because their
// authorities are deleted with them.
func (s *System) ClearGrants(o Object) error {
	return s.updateAccessList(o, func(accessList) accessList { return "" })
}

// errUnchanged aborts an update that would have no effect.
var errUnchanged = errors.New("unchanged")

func (s *System) updateAccessList(o Object, fn func(accessList) accessList) error {
	var err error
	if o.Type == receiverType {
		err = s.update(func(st *state) error {
			r, ok := st.receivers.find(o.ID)
			list := fn(r.Granted)
			switch {
			case !ok:
				return notFound(o.ID, receiverType)
			case list == r.Granted:
				return errUnchanged
			}
			r.Granted = list
			st.receivers.put(r)
			return nil
		})
	} else {
		err = s.updateSecurity(func(sec *security) error {
			list := fn(sec.Granted[o.String()])
			switch {
			case list == sec.Granted[o.String()]:
				return errUnchanged
			case list == "":
				delete(sec.Granted, o.String())
			default:
				sec.Granted[o.String()] = list
			}
			return nil
		})
	}
	if err != nil && !errors.Is(err, errUnchanged) {
		return fmt.Errorf("setting the authority to %s: %w", o, err)
	}
	return nil
}

// Grants returns the private authorities to an object, sorted by user.
func (s *System) Grants(o Object) []Grant {
	var all []Grant
	list := s.accessListOf(o)
	list.each(func(user, _ string) {
		a, _ := list.lookup(user)
		all = append(all, Grant{user, a})
	})
	slices.SortFunc(all, func(a, b Grant) int { return compareIDs(ID{Name: a.User}, ID{Name: b.User}) })
	return all
}

// Grant is the private authority of one user, or *PUBLIC, to an object.
type Grant struct {
	User      string
	Authority Authority
}
