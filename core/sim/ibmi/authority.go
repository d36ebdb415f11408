package ibmi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file checks whether a user may run a command. On IBM i an "authority" is a
// permission. A user holds authorities to individual objects, such as *USE, *ADD, *OBJOPR
// (operate), *OBJMGT (manage) and *OBJEXIST (delete or save); *EXCLUDE denies all access.
// The public authority applies to users without a grant of their own. A "special
// authority" is a system-wide privilege, such as *ALLOBJ (all objects) or *SECADM
// (security administration). A failed check returns an IBM i error message, built by
// os400.Escape or newCommandError. IDs such as CPF9802 are defined in package msgtable.

// requirement is an authority that a command needs to an object. The user also needs
// *EXECUTE authority to the library that contains the object.
type requirement struct {
	object    os400.Object
	authority os400.Authority
	needsData bool // also requires at least one of *READ, *ADD, *UPD and *DLT
	// forDelete is set for delete commands, which report missing authority with message
	// IDs of their own; see [Machine.authorize].
	forDelete bool
}

func requireAuthority(objectType string, id os400.ID, authority os400.Authority) requirement {
	return requirement{object: os400.Object{ID: id, Type: objectType}, authority: authority}
}

// requireCreateIn returns the authority needed to create an object in library (IBM
// Documentation, "Authority required for objects used by commands").
func requireCreateIn(library string) requirement {
	return requirement{object: libraryObject(library), authority: os400.Read | os400.Add | os400.Execute}
}

func (m *Machine) satisfies(user string, req requirement) bool {
	a := m.effectiveAuthority(user, req.object)
	return a.Has(req.authority) && (!req.needsData || a.HasData())
}

// canSearch reports whether user may look up objects in library, which requires *EXECUTE
// authority to the library.
func (m *Machine) canSearch(user, library string) bool {
	return m.effectiveAuthority(user, libraryObject(library)).Has(os400.Execute)
}

// authorize checks that user meets all requirements. It fails with CPF9820 if the user
// lacks authority to a library and with CPF9802 for any other object; delete commands use
// CPF2182 and CPF2189 instead. Objects that do not exist are skipped, because the command
// itself reports them.
func (m *Machine) authorize(user string, reqs ...requirement) error {
	if m.sys.HasSpecialAuthority(user, "*ALLOBJ") {
		return nil
	}
	for _, req := range reqs {
		libraryMsg, objectMsg := "CPF9820", "CPF9802"
		if req.forDelete {
			libraryMsg, objectMsg = "CPF2182", "CPF2189"
		}
		isLibrary := req.object.Type == "LIB"
		switch {
		case m.checkExists(req.object) != nil: // the command reports the missing object
		case !isLibrary && !m.canSearch(user, req.object.Library):
			return os400.Escape(libraryMsg, os400.ID{Name: req.object.Library})
		case m.satisfies(user, req): // authorized
		case isLibrary:
			return os400.Escape(libraryMsg, os400.ID{Name: req.object.Name})
		default:
			return os400.Escape(objectMsg, req.object.ID, req.object.Type)
		}
	}
	return nil
}

// checkSpecialAuthorities fails with CPF222E unless the user has all the given special
// authorities.
func (c *call) checkSpecialAuthorities(authorities ...string) error {
	for _, authority := range authorities {
		if !c.sys.HasSpecialAuthority(c.job.User, authority) {
			return newCommandError("CPF222E", os400.ID{}, authority)
		}
	}
	return nil
}

// authorizeCommand checks the user's authority to the command, and then to the objects
// that the command uses.
func (c *call) authorizeCommand(cmd *command) error {
	if _, err := c.sys.Profile(c.job.User); err != nil {
		return err
	}
	if c.sys.HasSpecialAuthority(c.job.User, "*ALLOBJ") && c.sys.HasSpecialAuthority(c.job.User, "*SECADM") {
		return nil
	}
	object := commandObject(cmd.name)
	// The simulator uses CHGJRN JRNRCV(*ASSOC) in place of the SQL service
	// ASSOCIATE_JOURNAL_RECEIVER, which needs no authority to the CHGJRN command.
	isService := c.args.has("JRNRCV", "*ASSOC")
	if !isService && !c.machine.effectiveAuthority(c.job.User, object).Has(os400.AutUse) {
		c.send(Diagnostic, "CPD0032", object.Name, object.Library)
		return newCommandError("CPF0006", os400.ID{}, cmd.name)
	}
	if slices.Contains(adminCommands, cmd.name) && !c.machine.isMQAdmin(c.job.User) {
		return newCommandError("AMQ8135", os400.ID{})
	}
	perm := permissions[cmd.name]
	if err := c.checkSpecialAuthorities(perm.special...); err != nil {
		return err
	}
	if perm.objects == nil {
		return nil
	}
	return c.machine.authorize(c.job.User, perm.objects(c)...)
}

// setOwner grants the creator of an object *ALL authority to it. Ownership is not
// otherwise modelled.
func (c *call) setOwner(objectType string, id os400.ID) error {
	if c.sys.HasSpecialAuthority(c.job.User, "*ALLOBJ") {
		return nil
	}
	return c.sys.Grant(os400.Object{ID: id, Type: objectType}, c.job.User, os400.AutAll)
}

// Predefined users and groups.
const (
	publicUser = "*PUBLIC"
	// the group profile of MQ administrators
	mqGroup   = "QMQMADM"
	mqProduct = "QMQM" // both the product library and the profile that owns MQ's objects
)

// adminCommands are the commands that only members of QMQMADM and users with *ALLOBJ may
// run, regardless of other grants. IBM calls them "group 1" (IBM MQ, "Access authorities
// for IBM MQ objects on IBM i"). MQSC commands have the same restriction, because
// STRMQMMQSC, which runs them, is in group 1.
var adminCommands = []string{"CRTMQM", "ENDMQM", "RCDMQMIMG", "RCRMQMOBJ", "RSVMQMTRN", "STRMQM", "WRKMQMTRN"}

// restrictedCommands are the system commands that IBM ships with public authority
// *EXCLUDE. IBM's documentation confirms this only for CHGJRN. The sources disagree about
// RSTOBJ: the 5.4 documentation of RVKPUBAUT says that it is public, but the newer
// documentation of RSTLIB says that it is not.
var restrictedCommands = []string{"ADDRPYLE", "CHGJRN", "PWRDWNSYS", "RMVRPYLE", "RSTOBJ"}

func isMQCommand(command string) bool { return strings.Contains(command, "MQM") }

// commandObject returns the *CMD object of the named command. MQ commands are in library
// QMQM; the proxy commands in QSYS that point to them have no authorities of their own
// (IBM MQ, "IBM MQ authorities on IBM i").
func commandObject(name string) os400.Object {
	library := systemLib
	if isMQCommand(name) {
		library = mqProduct
	}
	return os400.Object{ID: os400.ID{Library: library, Name: name}, Type: "CMD"}
}

func libraryObject(name string) os400.Object {
	return os400.Object{ID: os400.ID{Library: systemLib, Name: name}, Type: "LIB"}
}

// defaultAuthorities returns an object's authorities before any grant or revoke. The
// public authority of a queue manager's objects is undocumented, so the strictest,
// *EXCLUDE, is assumed.
func (m *Machine) defaultAuthorities(o os400.Object) map[string]os400.Authority {
	switch {
	case o.Type == "CMD" && isMQCommand(o.Name):
		return map[string]os400.Authority{mqGroup: os400.AutUse, publicUser: os400.AutExclude}
	case o.Type == "CMD" && slices.Contains(restrictedCommands, o.Name), o.Type == "USRPRF":
		return map[string]os400.Authority{publicUser: os400.AutExclude}
	case o.Type == "CMD", o == libraryObject(systemLib):
		return map[string]os400.Authority{publicUser: os400.AutUse}
	case o.Type == "FILE": // the default of CRTSAVF
		return map[string]os400.Authority{publicUser: os400.AutExclude}
	case m.isManagerLibrary(o.Library), o.Type == "LIB" && m.isManagerLibrary(o.Name):
		return map[string]os400.Authority{publicUser: os400.AutExclude}
	default: // the default of CRTLIB and of objects in such a library
		return map[string]os400.Authority{publicUser: os400.AutChange}
	}
}

func (m *Machine) isManagerLibrary(library string) bool {
	for _, manager := range m.Managers() {
		if manager.Library() == library {
			return true
		}
	}
	return false
}

// effectiveAuthority returns the authority that user has to o, taking grants and default
// authorities into account.
func (m *Machine) effectiveAuthority(user string, o os400.Object) os400.Authority {
	return m.sys.Access(user, o, m.defaultAuthorities(o))
}

// isMQAdmin reports whether user may run adminCommands.
func (m *Machine) isMQAdmin(user string) bool {
	return m.sys.InGroup(user, mqGroup) || m.sys.HasSpecialAuthority(user, "*ALLOBJ")
}

// checkExists fails with CPF9801, or CPF9810 for a library, if o does not exist.
func (m *Machine) checkExists(o os400.Object) error {
	var found bool
	switch o.Type {
	case "LIB":
		found = m.sys.HasLibrary(o.Name) || o.Name == mqProduct
		if !found {
			return os400.Escape("CPF9810", os400.ID{Name: o.Name})
		}
	case "CMD":
		_, found = findCommand(o.Name)
	case "USRPRF":
		_, err := m.sys.Profile(o.Name)
		found = err == nil
	case "JRN":
		_, err := m.sys.Journal(o.ID)
		found = err == nil
	case "JRNRCV":
		_, err := m.sys.Receiver(o.ID)
		found = err == nil
	case "MSGQ":
		_, err := m.sys.Messages(o.ID)
		found = err == nil
	case "USRSPC":
		_, err := m.sys.ReadUserSpace(o.ID)
		found = err == nil
	case "FILE":
		_, err := m.sys.SaveFile(o.ID)
		found = err == nil
	}
	if !found {
		return os400.Escape("CPF9801", o.ID, o.Type)
	}
	return nil
}

// permission is the authority a command requires in addition to authority to the command
// itself.
type permission struct {
	special []string // all of these special authorities are required
	objects func(c *call) []requirement
}

// permissions lists the commands that require extra authority (IBM Documentation,
// security reference: the tables "Journal commands", "Journal receiver commands", "Common
// commands for most objects", "File commands" and "Message queue commands", and each
// command's restrictions). DLTJRNRCV and SAVOBJ check each receiver separately; see
// [call.authorizeDelete] and [call.authorizeSave].
var permissions = map[string]permission{
	"ADDEXITPGM": {special: []string{"*ALLOBJ", "*SECADM"}},
	"RMVEXITPGM": {special: []string{"*ALLOBJ", "*SECADM"}},
	"CRTUSRPRF":  {special: []string{"*SECADM"}},
	"CHGUSRPRF":  {special: []string{"*SECADM"}},
	"PWRDWNSYS":  {special: []string{"*JOBCTL"}},

	"CHGJRN": {objects: changeJournalRequirements},
	"CRTJRN": {objects: func(c *call) []requirement {
		id := c.args.object("JRN", defaultLib)
		return []requirement{requireCreateIn(id.Library), requireAuthority("JRNRCV", c.args.object("JRNRCV", defaultLib), os400.ObjOpr|os400.ObjMgt|os400.Read)}
	}},
	"DLTJRN": {objects: func(c *call) []requirement {
		req := requireAuthority("JRN", c.args.object("JRN", defaultLib), os400.ObjOpr|os400.ObjExist)
		req.forDelete = true
		return []requirement{req}
	}},
	"WRKJRNA": {objects: func(c *call) []requirement {
		return []requirement{viewJournalRequirement(c.args.object("JRN", defaultLib))}
	}},

	"CRTJRNRCV": {objects: func(c *call) []requirement {
		return []requirement{requireCreateIn(c.args.object("JRNRCV", defaultLib).Library)}
	}},
	"DSPJRNRCVA": {objects: func(c *call) []requirement {
		return c.machine.viewReceiverRequirements(c.args.object("JRNRCV", defaultLib))
	}},

	"CRTSAVF": {objects: func(c *call) []requirement {
		return []requirement{requireCreateIn(c.args.object("FILE", defaultLib).Library)}
	}},
	"DLTF": {objects: func(c *call) []requirement {
		req := requireAuthority("FILE", c.args.object("FILE", defaultLib), os400.ObjOpr|os400.ObjExist)
		req.forDelete = true
		return []requirement{req}
	}},
	"SAVOBJ": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("FILE", c.args.object("SAVF", defaultLib), os400.AutUse|os400.Add)}
	}},
	"RSTOBJ": {objects: restoreRequirements},

	"DSPMSG": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("MSGQ", c.selectedMessageQueue(), os400.AutUse)}
	}},
	"CLRMSGQ": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("MSGQ", c.selectedMessageQueue(), os400.ObjOpr|os400.Dlt)}
	}},
	"SNDRPY": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("MSGQ", c.selectedMessageQueue(), os400.AutUse|os400.Add)}
	}},
	"DSPF": {objects: func(c *call) []requirement {
		id, isSpace := parseUserSpacePath(c.args.text("STMF"))
		if !isSpace {
			return nil // stream files are readable by all users
		}
		return []requirement{requireAuthority("USRSPC", id, os400.AutUse)}
	}},
}

// changeJournalRequirements returns the requirements of CHGJRN: authority to the journal,
// to the attached receiver and, if the command names a new receiver, to that receiver.
func changeJournalRequirements(c *call) []requirement {
	id := c.args.object("JRN", defaultLib)
	if c.args.has("JRNRCV", "*ASSOC") { // simulates ASSOCIATE_JOURNAL_RECEIVER
		return []requirement{requireAuthority("JRN", id, os400.ObjOpr|os400.ObjMgt)}
	}
	reqs := []requirement{requireAuthority("JRN", id, os400.ObjOpr|os400.ObjMgt|os400.Upd)}
	if j, err := c.sys.Journal(id); err == nil {
		reqs = append(reqs, requireAuthority("JRNRCV", j.Attached, os400.ObjMgt|os400.AutUse))
	}
	if named := c.args.text("JRNRCV"); !strings.HasPrefix(named, "*") {
		reqs = append(reqs, requireAuthority("JRNRCV", c.args.object("JRNRCV", id.Library), os400.ObjMgt|os400.AutUse))
	}
	return reqs
}

// restoreRequirements returns the requirements of RSTOBJ: use of the save file, the right
// to create objects in the library, and *ADD to the profile that owns MQ's objects. A
// user with the special authority *SAVSYS needs only the use of the save file.
func restoreRequirements(c *call) []requirement {
	reqs := []requirement{requireAuthority("FILE", c.args.object("SAVF", defaultLib), os400.AutUse)}
	if c.sys.HasSpecialAuthority(c.job.User, "*SAVSYS") {
		return reqs
	}
	library := c.args.text("RSTLIB")
	if library == "*SAVLIB" {
		library = c.args.text("SAVLIB")
	}
	return append(reqs, requireCreateIn(library), requireAuthority("USRPRF", os400.ID{Library: systemLib, Name: mqProduct}, os400.Add))
}

// viewJournalRequirement returns the requirement for displaying a journal.
func viewJournalRequirement(id os400.ID) requirement {
	req := requireAuthority("JRN", id, os400.ObjOpr)
	req.needsData = true
	return req
}

// viewReceiverRequirements returns the requirements for displaying a receiver. The first
// is for the receiver itself. If the receiver belongs to a journal, the second is *OBJOPR
// to that journal.
func (m *Machine) viewReceiverRequirements(id os400.ID) []requirement {
	req := requireAuthority("JRNRCV", id, os400.ObjOpr)
	req.needsData = true
	reqs := []requirement{req}
	if r, err := m.sys.Receiver(id); err == nil && r.Journal != (os400.ID{}) {
		reqs = append(reqs, requireAuthority("JRN", r.Journal, os400.ObjOpr))
	}
	return reqs
}

// authorizeDelete checks the user's authority to delete a receiver. The user needs
// authority to the receiver and to its journal. DLTOPT(*IGNEXITPGM), which bypasses exit
// programs, also requires *ALLOBJ and *SECADM (IBM Documentation, DLTJRNRCV).
func (c *call) authorizeDelete(id os400.ID, opts os400.DeleteOptions) error {
	if opts.IgnoreExits {
		if err := c.checkSpecialAuthorities("*ALLOBJ", "*SECADM"); err != nil {
			return err
		}
	}
	if c.sys.HasSpecialAuthority(c.job.User, "*ALLOBJ") {
		return nil
	}
	reqs := c.machine.viewReceiverRequirements(id)
	reqs[0].authority |= os400.ObjExist // to the receiver itself
	for i := range reqs {
		reqs[i].forDelete = true
	}
	return c.machine.authorize(c.job.User, reqs...)
}

// authorizeSave splits the named objects into those that the user may and may not save.
// SAVOBJ requires *OBJEXIST to each object and *EXECUTE to the library, or *SAVSYS.
// Generic names such as AMQA* are expanded, except for a user who may save everything:
// then names is returned as it is.
func (c *call) authorizeSave(library string, names []string) (allowed []string, denied []string, err error) {
	if c.sys.HasSpecialAuthority(c.job.User, "*ALLOBJ") || c.sys.HasSpecialAuthority(c.job.User, "*SAVSYS") {
		return names, nil, nil
	}
	if err := c.machine.authorize(c.job.User, requirement{object: libraryObject(library), authority: os400.Execute}); err != nil {
		return nil, nil, err
	}
	for _, o := range c.machine.objectsIn(library, c.selectedTypes()) {
		if !slices.ContainsFunc(names, func(pattern string) bool { return os400.MatchGeneric(pattern, o.Name) }) {
			continue
		}
		if c.machine.effectiveAuthority(c.job.User, o).Has(os400.ObjExist) {
			allowed = append(allowed, o.Name)
			continue
		}
		denied = append(denied, o.Name)
		c.send(Diagnostic, "CPF9802", o.Name, o.Library, o.Type)
	}
	return allowed, denied, nil
}

// objectsIn returns the journals and receivers of the given types in library.
func (m *Machine) objectsIn(library string, types os400.ObjectTypes) []os400.Object {
	var all []os400.Object
	if types.Journals {
		for _, j := range m.sys.Journals(library) {
			all = append(all, os400.Object{ID: j.ID, Type: "JRN"})
		}
	}
	if types.Receivers {
		for _, r := range m.sys.ReceiversIn(library) {
			all = append(all, os400.Object{ID: r.ID, Type: "JRNRCV"})
		}
	}
	return all
}
