package ibmi

import (
	"context"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file implements the commands of CL, the control language of IBM i, for authorities
// (permissions) and user profiles (accounts). Authorities have names such as *USE, *ALL
// and *EXCLUDE (no access); authority.go explains them.
//
// os400.Escape and newCommandError build the error with which a command fails; IBM i
// calls it an escape message. Package msgtable has the texts for message IDs such as
// CPF9801.

// objectTypes are the supported values of OBJTYPE.
var objectTypes = []string{"*CMD", "*FILE", "*JRN", "*JRNRCV", "*LIB", "*MSGQ", "*USRPRF", "*USRSPC"}

// authorityCommands returns the commands that grant, revoke, show and test authority to
// objects.
func authorityCommands() []command {
	object := parameter{keyword: "OBJ", kind: kindObject, required: true}
	objects := parameter{keyword: "OBJ", kind: kindGeneric, specials: []string{"*ALL"}, required: true}
	objectType := parameter{keyword: "OBJTYPE", kind: kindSpecial, specials: objectTypes, required: true}
	users := parameter{keyword: "USER", kind: kindName, specials: []string{publicUser}, maxValues: 50, required: true}
	authority := parameter{keyword: "AUT", kind: kindSpecial, specials: os400.AuthorityNames(), maxValues: 10, required: true}

	// The AUT parameter of CHKOBJ is optional. It accepts *NONE, but not *EXCLUDE.
	withoutExclude := slices.DeleteFunc(os400.AuthorityNames(), func(name string) bool { return name == "*EXCLUDE" })
	checkedAuthority := authority
	checkedAuthority.required = false
	checkedAuthority.defaultValue = "*NONE"
	checkedAuthority.specials = append([]string{"*NONE"}, withoutExclude...)
	return []command{
		{name: "GRTOBJAUT", maxPositional: 4, params: []parameter{objects, objectType, users, authority}, run: grantAuthority},
		{name: "RVKOBJAUT", maxPositional: 4, params: []parameter{objects, objectType, users, authority}, run: revokeAuthority},
		{name: "DSPOBJAUT", maxPositional: 2, params: []parameter{object, objectType, outputParam}, run: showAuthority},
		{name: "CHKOBJ", maxPositional: 2, params: []parameter{object, objectType, checkedAuthority}, run: checkObject},
	}
}

// selectedObjects returns the objects selected by OBJ and OBJTYPE, or an error if there
// are none. Only journal receivers can be selected by a generic name such as AMQA*. The library
// qualifier is ignored for libraries, profiles and commands.
func (c *call) selectedObjects() ([]os400.Object, error) {
	kind := c.objectType()
	id := c.args.object("OBJ", defaultLib)
	if name := c.args.text("OBJ"); name == "*ALL" || kind != "JRNRCV" {
		o := resolveObject(kind, id)
		return []os400.Object{o}, c.machine.checkExists(o)
	}
	var found []os400.Object
	for _, r := range c.sys.ReceiversIn(id.Library) {
		if os400.MatchGeneric(id.Name, r.Name) {
			found = append(found, os400.Object{ID: r.ID, Type: kind})
		}
	}
	if len(found) == 0 {
		return nil, os400.Escape("CPF9801", id, kind) // not found
	}
	return found, nil
}

// objectType returns the value of OBJTYPE without its leading asterisk: "JRN" for *JRN.
func (c *call) objectType() string { return c.args.text("OBJTYPE")[1:] }

// resolveObject returns the object with its actual library filled in.
func resolveObject(kind string, id os400.ID) os400.Object {
	switch kind {
	case "LIB", "USRPRF":
		id.Library = systemLib
	case "CMD":
		return commandObject(id.Name)
	case "MSGQ":
		if id.Library == defaultLib && id.Name == operatorQueue.Name {
			id = operatorQueue // QSYS is on every job's library list
		}
	}
	return os400.Object{ID: id, Type: kind}
}

func grantAuthority(_ context.Context, c *call) error {
	return c.changeAuthority("CPC2201", c.sys.Grant) // authority granted
}

func revokeAuthority(_ context.Context, c *call) error {
	return c.changeAuthority("CPC2202", c.sys.Revoke) // authority revoked
}

// changeAuthority calls apply for every selected object and user, and sends completion
// message msgID each time.
func (c *call) changeAuthority(msgID string, apply func(os400.Object, string, os400.Authority) error) error {
	objects, err := c.selectedObjects()
	if err != nil {
		return err
	}
	authority, err := os400.ParseAuthority(c.args.texts("AUT")...)
	if err != nil {
		// The values are invalid together: *EXCLUDE was combined with another authority.
		c.send(Diagnostic, "CPD0084", "AUT", strings.Join(c.args.texts("AUT"), " "), "*EXCLUDE alone") // invalid value
		return newCommandError("CPF0006", os400.ID{}, "*N")                                            // error in command; *N means "name not available"
	}
	users := c.args.texts("USER")
	for _, user := range users {
		if _, err := c.sys.Profile(user); err != nil && user != publicUser {
			return err
		}
	}
	for _, o := range objects {
		if !c.canGrant(o, authority) {
			return os400.Escape("CPF2207", o.ID, o.Type) // not authorized to object
		}
		for _, user := range users {
			if err := apply(o, user, authority); err != nil {
				return err
			}
			c.complete(msgID, authority, o, user)
		}
	}
	return nil
}

// canGrant reports whether the user may grant authority to o. A user with the object
// management authority *OBJMGT may grant any authority they hold except *OBJMGT (IBM
// Documentation, GRTOBJAUT). The owner, modelled as any user with *ALL, may grant
// everything.
func (c *call) canGrant(o os400.Object, authority os400.Authority) bool {
	a := c.machine.effectiveAuthority(c.job.User, o)
	return a.Has(os400.AutAll) || a.Has(os400.ObjMgt) && a.Has(authority) && authority&os400.ObjMgt == 0
}

// showAuthority implements DSPOBJAUT. A user without *OBJMGT sees only their own
// authority.
func showAuthority(_ context.Context, c *call) error {
	o := resolveObject(c.objectType(), c.args.object("OBJ", defaultLib))
	if err := c.checkReachable(o); err != nil {
		return err
	}
	own := c.machine.effectiveAuthority(c.job.User, o)
	rows := [][]string{{"User", "Authority"}}
	if !own.Has(os400.ObjMgt) {
		rows = append(rows, []string{c.job.User, own.String()})
		c.printTable("Display Object Authority - "+o.String(), "authorities", rows)
		return nil
	}
	for _, g := range c.machine.privileges(o) {
		rows = append(rows, []string{g.User, g.Authority.String()})
	}
	c.printTable("Display Object Authority - "+o.String(), "authorities", rows)
	return nil
}

// checkReachable returns an error if o or its library does not exist, or the user is not
// authorized to the library.
func (c *call) checkReachable(o os400.Object) error {
	if o.Type != "LIB" && o.Type != "CMD" && o.Type != "USRPRF" {
		library := libraryObject(o.Library)
		if err := c.machine.checkExists(library); err != nil {
			return err
		}
		if !c.machine.canSearch(c.job.User, o.Library) {
			return os400.Escape("CPF9820", os400.ID{Name: o.Library}) // not authorized to library
		}
	}
	return c.machine.checkExists(o)
}

// checkObject implements CHKOBJ, which sends no message on success. It fails with CPF9801
// or CPF9810 if the object does not exist, and with CPF9802 or CPF9820 if the user lacks
// authority.
func checkObject(_ context.Context, c *call) error {
	o := resolveObject(c.objectType(), c.args.object("OBJ", defaultLib))
	if err := c.checkReachable(o); err != nil {
		return err
	}
	if c.args.has("AUT", "*NONE") {
		return nil
	}
	wanted, err := os400.ParseAuthority(c.args.texts("AUT")...)
	if err != nil {
		return err
	}
	if !c.machine.effectiveAuthority(c.job.User, o).Has(wanted) {
		return os400.Escape("CPF9802", o.ID, o.Type)
	}
	return nil
}

// profileCommands returns the commands that create, change and show user profiles. Only
// special authorities (SPCAUT) and the group profile (GRPPRF) are modelled.
func profileCommands() []command {
	name := parameter{keyword: "USRPRF", kind: kindName, required: true}
	// In both functions, the first of extraValues is the default. *SAME leaves a value
	// unchanged.
	specialParam := func(extraValues ...string) parameter {
		return parameter{keyword: "SPCAUT", kind: kindSpecial, maxValues: 8, specials: append(extraValues, os400.SpecialAuthorities()...), defaultValue: extraValues[0]}
	}
	groupParam := func(extraValues ...string) parameter {
		return parameter{keyword: "GRPPRF", kind: kindName, specials: extraValues, defaultValue: extraValues[0]}
	}
	ignored := ignoredParams("PASSWORD", "STATUS", "USRCLS", "INLPGM", "INLMNU", "LMTCPB", "TEXT", "CCSID", "HOMEDIR", "JOBD", "MSGQ")
	return []command{
		{name: "CRTUSRPRF", maxPositional: 1, params: append([]parameter{name, specialParam("*NONE"), groupParam("*NONE")}, ignored...), run: createProfile},
		{name: "CHGUSRPRF", maxPositional: 1, params: append([]parameter{name, specialParam("*SAME", "*NONE"), groupParam("*SAME", "*NONE")}, ignored...), run: changeProfile},
		{name: "DSPUSRPRF", maxPositional: 2, params: []parameter{
			{keyword: "USRPRF", kind: kindName, required: true, specials: []string{"*CURRENT"}}, choiceParam("TYPE", "*BASIC"), outputParam,
		}, run: showProfile},
	}
}

func createProfile(_ context.Context, c *call) error {
	p := c.updatedProfile(os400.Profile{Name: c.args.text("USRPRF")})
	if err := c.sys.CreateProfile(p); err != nil {
		return err
	}
	c.complete("CPC2204", p.Name)
	return nil
}

func changeProfile(_ context.Context, c *call) error {
	before, err := c.sys.Profile(c.args.text("USRPRF"))
	if err != nil {
		return err
	}
	p := c.updatedProfile(before)
	if err := c.sys.ChangeProfile(p); err != nil {
		return err
	}
	c.complete("CPC2205", p.Name)
	return nil
}

// updatedProfile returns p with the command's parameters applied.
func (c *call) updatedProfile(p os400.Profile) os400.Profile {
	if authorities := c.args.texts("SPCAUT"); !slices.Contains(authorities, "*SAME") {
		p.Special = slices.DeleteFunc(authorities, func(value string) bool { return value == "*NONE" })
	}
	switch group := c.args.text("GRPPRF"); group {
	case "*SAME":
	case "*NONE":
		p.Group = ""
	default:
		p.Group = group
	}
	return p
}

// showProfile implements DSPUSRPRF. Showing another user's profile requires *READ
// authority to it or *SECADM; otherwise it fails with CPF2217.
func showProfile(_ context.Context, c *call) error {
	name := c.args.text("USRPRF")
	if name == "*CURRENT" {
		name = c.job.User
	}
	p, err := c.sys.Profile(name)
	if err != nil {
		return err
	}
	object := os400.Object{ID: os400.ID{Library: systemLib, Name: name}, Type: "USRPRF"}
	if name != c.job.User && !c.sys.HasSpecialAuthority(c.job.User, "*SECADM") && !c.machine.effectiveAuthority(c.job.User, object).Has(os400.Read) {
		return os400.Escape("CPF2217", os400.ID{Name: name})
	}
	c.print("Display User Profile - Basic",
		field{"User profile", p.Name},
		field{"Special authority", ifElse(len(p.Special) == 0, "*NONE", strings.Join(p.Special, " "))},
		field{"Group profile", ifElse(p.Group == "", "*NONE", p.Group)},
		field{"Supplemental groups", "*NONE"},
	)
	return nil
}
