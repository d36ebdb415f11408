package ibmi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// requirement is an authority that a command needs to an object. It implies *EXECUTE
// authority to the object's library.
type requirement struct {
	object    os400.Object
	authority os400.Authority
	needsData bool // also requires a data authority other than *EXECUTE
	// forDelete selects the error messages of delete commands.
	forDelete bool
}

func requireAuthority(kind string, id os400.ID, authority os400.Authority) requirement {
	return requirement{object: os400.Object{ID: id, Type: kind}, authority: authority}
}

// requireCreateIn returns the authority needed to create an object in library (IBM
// Documentation, "Authority required for objects used by commands").
func requireCreateIn(library string) requirement {
	return requirement{object: libraryObject(library), authority: os400.Read | os400.Add | os400.Execute}
}

func (m *Machine) satisfies(user string, req requirement) bool {
	a := m.access(user, req.object)
	return a.Has(req.authority) && (!req.needsData || a.HasData())
}

// canSearch reports whether user may look up objects in library.
func (m *Machine) canSearch(user, library string) bool {
	return m.access(user, libraryObject(library)).Has(os400.Execute)
}

// authorize checks that user meets all requirements. It fails with CPF9820 or CPF9802, or
// for a delete with CPF2182 or CPF2189. Missing objects are left for the command to
// report.
func (m *Machine) authorize(user string, reqs ...requirement) error {
	if m.sys.HasSpecial(user, "*ALLOBJ") {
		return nil
	}
	for _, req := range reqs {
		libraryMsg, objectMsg := "CPF9820", "CPF9802"
		if req.forDelete {
			libraryMsg, objectMsg = "CPF2182", "CPF2189"
		}
		isLibrary := req.object.Type == "LIB"
		switch {
		case m.checkExists(req.object) != nil:
		case !isLibrary && !m.canSearch(user, req.object.Library):
			return os400.Escape(libraryMsg, os400.ID{Name: req.object.Library})
		case m.satisfies(user, req):
		case isLibrary:
			return os400.Escape(libraryMsg, os400.ID{Name: req.object.Name})
		default:
			return os400.Escape(objectMsg, req.object.ID, req.object.Type)
		}
	}
	return nil
}

// checkSpecial fails with CPF222E unless the user has all the special authorities.
func (c *call) checkSpecial(authorities ...string) error {
	for _, authority := range authorities {
		if !c.sys.HasSpecial(c.job.User, authority) {
			return escape("CPF222E", os400.ID{}, authority)
		}
	}
	return nil
}

// authorizeCommand checks the user's authority to the command, then to the objects it
// uses.
func (c *call) authorizeCommand(cmd *command) error {
	if _, err := c.sys.Profile(c.job.User); err != nil {
		return err
	}
	if c.sys.HasSpecial(c.job.User, "*ALLOBJ") && c.sys.HasSpecial(c.job.User, "*SECADM") {
		return nil
	}
	object := commandObject(cmd.name)
	isService := c.args.has("JRNRCV", "*ASSOC") // simulates a QSYS2 service, so authority to CHGJRN is not needed
	if !isService && !c.machine.access(c.job.User, object).Has(os400.AutUse) {
		c.send(Diagnostic, "CPD0032", object.Name, object.Library)
		return escape("CPF0006", os400.ID{}, cmd.name)
	}
	if slices.Contains(adminCommands, cmd.name) && !c.machine.isMQAdmin(c.job.User) {
		return escape("AMQ8135", os400.ID{})
	}
	perm := permissions[cmd.name]
	if err := c.checkSpecial(perm.special...); err != nil {
		return err
	}
	if perm.objects == nil {
		return nil
	}
	return c.machine.authorize(c.job.User, perm.objects(c)...)
}

// setOwner grants the creator of an object *ALL authority to it. Ownership is not
// otherwise modelled.
func (c *call) setOwner(kind string, id os400.ID) error {
	if c.sys.HasSpecial(c.job.User, "*ALLOBJ") {
		return nil
	}
	return c.sys.Grant(os400.Object{ID: id, Type: kind}, c.job.User, os400.AutAll)
}

// Predefined users and groups.
const (
	publicUser = "*PUBLIC"
	mqGroup    = "QMQMADM"
	mqProduct  = "QMQM" // both the product library and the profile that owns MQ's objects
)

// adminCommands (IBM's "group 1") require membership of QMQMADM or *ALLOBJ, regardless of
// other grants (IBM MQ, "Access authorities for IBM MQ objects on IBM i"). So does MQSC,
// because STRMQMMQSC is in this group.
var adminCommands = []string{"CRTMQM", "ENDMQM", "RCDMQMIMG", "RCRMQMOBJ", "RSVMQMTRN", "STRMQM", "WRKMQMTRN"}

// restrictedCommands are the system commands shipped with public authority *EXCLUDE. Only
// CHGJRN is confirmed by IBM. For RSTOBJ, the 5.4 documentation of RVKPUBAUT says it is
// public, but the newer documentation of RSTLIB says it is not.
var restrictedCommands = []string{"ADDRPYLE", "CHGJRN", "PWRDWNSYS", "RMVRPYLE", "RSTOBJ"}

func isMQCommand(command string) bool { return strings.Contains(command, "MQM") }

// commandObject returns the object for a command. MQ commands are in QMQM; their QSYS
// proxies have no authority of their own (IBM MQ, "IBM MQ authorities on IBM i").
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

// access returns the user's effective authority to o.
func (m *Machine) access(user string, o os400.Object) os400.Authority {
	return m.sys.Access(user, o, m.defaultAuthorities(o))
}

// isMQAdmin reports whether user may run adminCommands.
func (m *Machine) isMQAdmin(user string) bool {
	return m.sys.InGroup(user, mqGroup) || m.sys.HasSpecial(user, "*ALLOBJ")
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
		_, err := m.sys.Space(o.ID)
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
// command's restrictions). DLTJRNRCV and SAVOBJ check each receiver separately.
var permissions = map[string]permission{
	"ADDEXITPGM": {special: []string{"*ALLOBJ", "*SECADM"}},
	"RMVEXITPGM": {special: []string{"*ALLOBJ", "*SECADM"}},
	"CRTUSRPRF":  {special: []string{"*SECADM"}},
	"CHGUSRPRF":  {special: []string{"*SECADM"}},
	"PWRDWNSYS":  {special: []string{"*JOBCTL"}},

	"CHGJRN": {objects: changeJournalAuthority},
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
		return []requirement{viewJournalAuthority(c.args.object("JRN", defaultLib))}
	}},

	"CRTJRNRCV": {objects: func(c *call) []requirement {
		return []requirement{requireCreateIn(c.args.object("JRNRCV", defaultLib).Library)}
	}},
	"DSPJRNRCVA": {objects: func(c *call) []requirement {
		return c.machine.viewReceiverAuthority(c.args.object("JRNRCV", defaultLib))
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
	"RSTOBJ": {objects: restoreAuthority},

	"DSPMSG": {objects: func(c *call) []requirement { return []requirement{requireAuthority("MSGQ", c.queue(), os400.AutUse)} }},
	"CLRMSGQ": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("MSGQ", c.queue(), os400.ObjOpr|os400.Dlt)}
	}},
	"SNDRPY": {objects: func(c *call) []requirement {
		return []requirement{requireAuthority("MSGQ", c.queue(), os400.AutUse|os400.Add)}
	}},
	"DSPF": {objects: func(c *call) []requirement {
		id, isSpace := parseUserSpacePath(c.args.text("STMF"))
		if !isSpace {
			return nil // stream files are readable by all users
		}
		return []requirement{requireAuthority("USRSPC", id, os400.AutUse)}
	}},
}

// changeJournalAuthority returns the requirements of CHGJRN: the journal, the attached
// receiver, and the new receiver if one is named.
func changeJournalAuthority(c *call) []requirement {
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

// restoreAuthority returns the requirements of RSTOBJ: use of the save file, the right to
// create objects in the library, and *ADD to the profile that owns MQ's objects. *SAVSYS
// replaces the last two.
func restoreAuthority(c *call) []requirement {
	reqs := []requirement{requireAuthority("FILE", c.args.object("SAVF", defaultLib), os400.AutUse)}
	if c.sys.HasSpecial(c.job.User, "*SAVSYS") {
		return reqs
	}
	library := c.args.text("RSTLIB")
	if library == "*SAVLIB" {
		library = c.args.text("SAVLIB")
	}
	return append(reqs, requireCreateIn(library), requireAuthority("USRPRF", os400.ID{Library: systemLib, Name: mqProduct}, os400.Add))
}

// viewJournalAuthority returns the requirement for displaying a journal.
func viewJournalAuthority(id os400.ID) requirement {
	req := requireAuthority("JRN", id, os400.ObjOpr)
	req.needsData = true
	return req
}

// viewReceiverAuthority returns the requirements for displaying a receiver, including
// *OBJOPR to its journal if it has one.
func (m *Machine) viewReceiverAuthority(id os400.ID) []requirement {
	req := requireAuthority("JRNRCV", id, os400.ObjOpr)
	req.needsData = true
	reqs := []requirement{req}
	if r, err := m.sys.Receiver(id); err == nil && r.Journal != (os400.ID{}) {
		reqs = append(reqs, requireAuthority("JRN", r.Journal, os400.ObjOpr))
	}
	return reqs
}

// authorizeDelete checks the user's authority to delete a receiver: to the receiver, to
// its journal, and for DLTOPT(*IGNEXITPGM) *ALLOBJ and *SECADM (IBM Documentation,
// DLTJRNRCV).
func (c *call) authorizeDelete(id os400.ID, opts os400.DeleteOptions) error {
	if opts.IgnoreExits {
		if err := c.checkSpecial("*ALLOBJ", "*SECADM"); err != nil {
			return err
		}
	}
	if c.sys.HasSpecial(c.job.User, "*ALLOBJ") {
		return nil
	}
	reqs := c.machine.viewReceiverAuthority(id)
	reqs[0].authority |= os400.ObjExist
	for i := range reqs {
		reqs[i].forDelete = true
	}
	return c.machine.authorize(c.job.User, reqs...)
}

// authorizeSave splits the named objects into those the user may and may not save. SAVOBJ
// requires *OBJEXIST to each object and *EXECUTE to the library, or *SAVSYS. For a user
// who may save everything, names is returned unexpanded.
func (c *call) authorizeSave(library string, names []string) (allowed []string, denied []string, err error) {
	if c.sys.HasSpecial(c.job.User, "*ALLOBJ") || c.sys.HasSpecial(c.job.User, "*SAVSYS") {
		return names, nil, nil
	}
	if err := c.machine.authorize(c.job.User, requirement{object: libraryObject(library), authority: os400.Execute}); err != nil {
		return nil, nil, err
	}
	for _, o := range c.machine.objectsIn(library, c.selectedTypes()) {
		if !slices.ContainsFunc(names, func(pattern string) bool { return os400.MatchGeneric(pattern, o.Name) }) {
			continue
		}
		if c.machine.access(c.job.User, o).Has(os400.ObjExist) {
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
