package ibmisim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// DefaultUser is the user profile that has all authorities. On a real system, QMQM only
// owns the objects of MQ.
const DefaultUser = "QMQM"

const (
	public  = "*PUBLIC" // stands for all users without an authority of their own
	mqGroup = "QMQMADM" // its members may run the commands of MQ
)

// authority is a set of permissions on an object. The empty set is *EXCLUDE.
type authority uint16

const (
	autOperate authority = 1 << iota
	autManage
	autExist
	autRead
	autAdd
	autUpdate
	autDelete
	autExecute

	autUse    = autOperate | autRead | autExecute
	autChange = autUse | autAdd | autUpdate | autDelete
	autAll    = autChange | autManage | autExist
)

var authorities = map[string]authority{
	"*OBJOPR": autOperate, "*OBJMGT": autManage, "*OBJEXIST": autExist,
	"*READ": autRead, "*ADD": autAdd, "*UPD": autUpdate, "*DLT": autDelete, "*EXECUTE": autExecute,
	"*EXCLUDE": 0, "*USE": autUse, "*CHANGE": autChange, "*ALL": autAll,
}

func authorityNames() []string { return slices.Sorted(maps.Keys(authorities)) }

func parseAuthority(names ...string) authority {
	var all authority
	for _, name := range names {
		all |= authorities[name]
	}
	return all
}

// commandObject returns the object of a command. Those of MQ are in library QMQM.
func commandObject(name string) object {
	return object{ifElse(strings.Contains(name, "MQM"), "QMQM", "QSYS"), name, "CMD"}
}

// grantKey returns the key of an object in state.Grants. All receivers in a library share
// their authorities.
func grantKey(o object) string {
	return o.library + "/" + ifElse(o.kind == "JRNRCV", "*ALL", o.name) + " *" + o.kind
}

// holders returns the authorities to an object by user.
func (s *System) holders(o object) map[string]authority {
	all := map[string]authority{public: autChange}
	switch {
	case o.kind == "CMD" && o.library == "QMQM":
		all = map[string]authority{public: 0, mqGroup: autUse}
	case o.kind == "CMD":
		all[public] = autUse
		// IBM confirms this restriction for CHGJRN; its manuals disagree about RSTOBJ.
		if o.name == "CHGJRN" || o.name == "RSTOBJ" {
			all[public] = 0
		}
	case o.kind == "USRPRF", o.kind == "FILE", s.managerIn(ifElse(o.kind == "LIB", o.name, o.library)) != nil:
		all[public] = 0 // for a queue manager's objects, the strictest is assumed
	}
	maps.Copy(all, s.Grants[grantKey(o)])
	return all
}

// may reports whether a user has an authority to an object. The user's own authority takes
// precedence over that of the group, and that over the public one.
func (s *System) may(user string, o object, wanted authority) bool {
	if user == DefaultUser {
		return true
	}
	holders := s.holders(o)
	for _, name := range []string{user, s.Groups[user]} {
		if held, ok := holders[name]; ok {
			return held&wanted == wanted
		}
	}
	return holders[public]&wanted == wanted
}

// authorize checks a user's authority to an object and to its library.
func (s *System) authorize(user string, o object, wanted authority) error {
	switch {
	case o.kind != "CMD" && !s.may(user, libraryObject(o.library), autExecute):
		return escape("CPF9820", o.library)
	case !s.may(user, o, wanted):
		return escape("CPF9802", o.name, o.library, o.kind)
	}
	return nil
}

// access is like authorize, and also checks that the object exists.
func (s *System) access(user string, o object, wanted authority) error {
	if library := ifElse(o.kind == "LIB", o.name, o.library); o.kind != "CMD" && !s.exists(libraryObject(library)) {
		return escape("CPF9810", library)
	}
	if !s.exists(o) {
		if err := s.authorize(user, o, 0); err != nil {
			return err
		}
		return escape("CPF9801", o.name, o.library, o.kind)
	}
	return s.authorize(user, o, wanted)
}

// authorizeDelete is like authorize, with the messages of commands that delete.
func (c *call) authorizeDelete(o object, wanted authority) error {
	switch {
	case c.authorize(c.job.User, o, 0) != nil:
		return escape("CPF2182", o.library)
	case !c.may(c.job.User, o, wanted):
		return escape("CPF2189", o.name, o.library, o.kind)
	}
	return nil
}

func (s *System) checkUser(user string) error {
	if !s.exists(object{"QSYS", user, "USRPRF"}) {
		return escape("CPF2204", user)
	}
	return nil
}

// authorizeCommand checks that the user may run the command. Only [DefaultUser] administers
// profiles, authorities and exit programs.
func (c *call) authorizeCommand() error {
	if err := c.checkUser(c.job.User); err != nil || c.job.User == DefaultUser {
		return err
	}
	if c.name == "CHGJRN" && c.has("JRNRCV", "*ASSOC") {
		return nil // it stands for an SQL function
	}
	o := commandObject(c.name)
	restricted := []string{"ADDEXITPGM", "RMVEXITPGM", "CRTUSRPRF", "CHGUSRPRF", "GRTOBJAUT", "RVKOBJAUT"}
	if !c.may(c.job.User, o, autUse) || slices.Contains(restricted, c.name) || c.has("DLTOPT", "*IGNEXITPGM") {
		c.tell("CPD0032", o.name, o.library)
		return escape("CPF0006", c.name)
	}
	return nil
}

func (s *System) setAuthority(o object, user string, a authority) {
	if s.Grants[grantKey(o)] == nil {
		s.Grants[grantKey(o)] = map[string]authority{}
	}
	s.Grants[grantKey(o)][user] = a
	s.changed = true
}

// changeAuthority implements GRTOBJAUT and RVKOBJAUT.
func changeAuthority(c *call) error {
	o := c.object("OBJ", c.arg("OBJTYPE")[1:])
	if err := c.access(c.job.User, o, autAll); err != nil {
		return err
	}
	given := parseAuthority(c.list("AUT")...)
	for _, user := range c.list("USER") {
		if err := c.checkUser(user); err != nil && user != public {
			return err
		}
		held := c.Grants[grantKey(o)][user]
		switch {
		case c.name == "RVKOBJAUT":
			held &^= given
		case given == 0:
			held = 0
		default:
			held |= given
		}
		c.setAuthority(o, user, held)
		c.tell(ifElse(c.name == "RVKOBJAUT", "CPC2202", "CPC2201"), strings.Join(c.list("AUT"), " "), o.String()+" *"+o.kind, user)
	}
	return nil
}

func checkObject(c *call) error {
	return c.access(c.job.User, c.object("OBJ", c.arg("OBJTYPE")[1:]), parseAuthority(c.list("AUT")...))
}

// setProfile implements CRTUSRPRF and CHGUSRPRF.
func setProfile(c *call) error {
	user := c.arg("USRPRF")
	isNew := c.name == "CRTUSRPRF"
	switch err := c.checkUser(user); {
	case isNew && err == nil:
		return escape("CPF2214", user)
	case !isNew && err != nil:
		return err
	}
	group := c.arg("GRPPRF")
	if group == "*SAME" {
		group = cmp.Or(c.Groups[user], "*NONE")
	}
	c.Groups[user] = group
	c.changed = true
	c.tell(ifElse(isNew, "CPC2204", "CPC2205"), user)
	return nil
}

func showProfile(c *call) error {
	user := ifElse(c.has("USRPRF", "*CURRENT"), c.job.User, c.arg("USRPRF"))
	if err := c.checkUser(user); err != nil {
		return err
	}
	c.printTitle("Display User Profile - Basic")
	c.printField("User profile", user)
	c.printField("Special authority", ifElse(user == DefaultUser, "*ALLOBJ *JOBCTL *SAVSYS *SECADM", "*NONE"))
	c.printField("Group profile", c.Groups[user])
	c.printField("Supplemental groups", "*NONE")
	return nil
}
