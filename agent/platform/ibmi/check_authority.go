package ibmi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
)

// This file holds the preflight checks ("mqhk target check") of the user's authorities to
// IBM i objects. An authority is a permission such as *READ or *OBJEXIST (delete or save
// the object); *USE is IBM's name for the set *OBJOPR, *READ and *EXECUTE. The command
// CHKOBJ tests authorities, and GRTOBJAUT grants them. A receiver is one log file of a
// journal.
//
// Each operation of mqhk (a [platform.Use]), such as planning or deleting, needs
// different authorities. The first part of the file lists them, as one requirement per
// object. The second part, from checkRequirement on, tests the requirements on the
// system.

// requirement lists the authorities that mqhk needs on one object.
type requirement struct {
	description string
	object      object
	byOperation map[platform.Use][]string // the authorities that each operation needs
	optional    bool                      // mqhk works without the authorities, but observes less
	// createLibraryCommand, if set, is suggested when object is a library that does not
	// exist.
	createLibraryCommand string
	// joinGroupCommand, if set, is suggested instead of GRTOBJAUT when object is a
	// command that only the members of a group may run.
	joinGroupCommand string
}

// authoritiesFor returns the union of the authorities in req.byOperation, restricted to
// the operations that are being checked (see [platform.Needs]). It also returns the
// operations that contributed an authority. For example, planning and deleting together
// need *OBJOPR and *READ on the journal.
func (req requirement) authoritiesFor(needs platform.Needs) (authorities []string, operations []platform.Use) {
	allOperations := platform.SegmentUses() // plan, delete, save, record images, restore
	for _, operation := range allOperations {
		if list := req.byOperation[operation]; len(list) > 0 && needs.Includes(operation) {
			authorities, operations = unionAuthorities(authorities, list), append(operations, operation)
		}
	}
	return authorities, operations
}

// managerObjects names the IBM i objects that belong to a queue manager.
type managerObjects struct {
	library, journal string
	receiverPrefix   string // the start of every receiver's name, such as AMQA
	// receivers are the receivers to test, at most maxTestedReceivers.
	receivers        []object
	listedReceivers  int // number of receivers that the user can list
	journalReceivers int // number of receivers that the journal reports; 0 if unknown
	messageQueues    []object
}

// maxTestedReceivers limits the receivers that are tested. Half are the oldest, which are
// deleted next; half are the newest, whose authorities new receivers inherit.
const maxTestedReceivers = 64

// newManagerObjects takes the names from the observed journal, and uses default names for
// the objects that state does not identify.
func newManagerObjects(target mq.Target, state ibmi.JournalState) managerObjects {
	journal := state.Journal
	objects := managerObjects{
		library:         cmp.Or(journal.Library, state.Library, target.Library, "QM"+target.Name),
		journal:         cmp.Or(journal.Name, "AMQAJRN"),
		listedReceivers: len(state.Receivers), journalReceivers: journal.Receivers,
	}
	objects.receiverPrefix = objects.journal[:min(4, len(objects.journal))] // the receivers of AMQAJRN are named AMQA000000 and so on
	for _, r := range state.Receivers {
		objects.receivers = append(objects.receivers, object{r.ID.Library, r.ID.Name, "*JRNRCV"})
	}
	if n := len(objects.receivers); n > maxTestedReceivers {
		objects.receivers = slices.Concat(objects.receivers[:maxTestedReceivers/2], objects.receivers[n-maxTestedReceivers/2:])
	}
	// These are the queue manager's message queue and the system operator's. The journal
	// may name a third.
	objects.messageQueues = []object{{objects.library, "QMQMMSG", "*MSGQ"}, {"QSYS", "QSYSOPR", "*MSGQ"}}
	if q := (object{journal.MessageQueue.Library, journal.MessageQueue.Name, "*MSGQ"}); q.name != "" && !slices.Contains(objects.messageQueues, q) {
		objects.messageQueues = append(objects.messageQueues, q)
	}
	return objects
}

// requirements returns one entry for each object to which mqhk needs authorities. A user
// with the special (system-wide) authority *SAVSYS needs fewer object authorities for
// saving and restoring.
//
// Sources: the IBM i Security Reference (tables "Journal commands", "Journal receiver
// commands", "Common commands for most objects" and "File commands"), the QSYS2 services,
// and "Access authorities for IBM MQ objects on IBM i".
func (m managerObjects) requirements(stores []connect.Store, user profile) []requirement {
	saveReceiver := []string{"*OBJEXIST"}
	addToLibrary := []string{"*READ", "*ADD", "*EXECUTE"}
	restoreToLibrary := addToLibrary
	if user.hasSpecial("*SAVSYS") {
		saveReceiver, restoreToLibrary = nil, []string{"*EXECUTE"}
	}
	reqs := []requirement{
		{description: "queue manager library", object: object{"QSYS", m.library, "*LIB"}, byOperation: map[platform.Use][]string{
			platform.ForPlan: {"*EXECUTE"}, platform.ForDelete: {"*EXECUTE"}, platform.ForSave: {"*EXECUTE"}, platform.ForImages: {"*EXECUTE"}, platform.ForRestore: restoreToLibrary,
		}},
		{description: "journal", object: object{m.library, m.journal, "*JRN"}, byOperation: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR"}, platform.ForImages: {"*OBJOPR", "*OBJMGT", "*UPD"}, platform.ForRestore: {"*OBJOPR", "*OBJMGT"},
		}},
		{description: "receivers", object: object{m.library, m.receiverPrefix + "*", "*JRNRCV"}, byOperation: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR", "*OBJEXIST", "*READ"}, platform.ForSave: saveReceiver, platform.ForImages: {"*OBJMGT", "*USE"},
		}},
		{description: "user space", object: object{m.library, "AMQJRNINF", "*USRSPC"}, byOperation: map[platform.Use][]string{platform.ForPlan: {"*USE"}}},
	}
	for _, q := range m.messageQueues {
		reqs = append(reqs, requirement{description: "message queue", object: q, optional: true, byOperation: map[platform.Use][]string{platform.ForPlan: {"*USE"}}})
	}
	reqs = append(reqs, commandRequirements(user)...)
	for _, store := range stores {
		library := object{"QSYS", store.Library, "*LIB"}
		// One GRTOBJAUT must grant all authorities to an object, so it has only one requirement.
		if i := slices.IndexFunc(reqs, func(r requirement) bool { return r.object == library }); i >= 0 {
			reqs[i].byOperation[platform.ForSave], reqs[i].byOperation[platform.ForRestore] = addToLibrary, addToLibrary
		} else if store.Library != "" {
			reqs = append(reqs, requirement{
				description: "save file library", object: library,
				byOperation:          map[platform.Use][]string{platform.ForSave: addToLibrary, platform.ForRestore: addToLibrary},
				createLibraryCommand: "CRTLIB LIB(" + store.Library + ") AUT(*EXCLUDE)",
			})
		}
	}
	if !user.hasSpecial("*SAVSYS") { // RSTOBJ restores the receiver's original owner
		reqs = append(reqs, requirement{description: "owner of the receivers", object: object{"QSYS", "QMQM", "*USRPRF"}, byOperation: map[platform.Use][]string{platform.ForRestore: {"*ADD"}}})
	}
	return reqs
}

// commandRequirements returns the requirements for the commands that mqhk runs. A command
// is an object too, and running it needs *USE. RCDMQMIMG (record media images) requires
// membership of the group QMQMADM, regardless of other authorities.
func commandRequirements(user profile) []requirement {
	var reqs []requirement
	for _, c := range []struct {
		name       string
		operations []platform.Use
	}{
		{"DLTJRNRCV", []platform.Use{platform.ForDelete}}, {"CHGJRN", []platform.Use{platform.ForImages}}, {"CRTSAVF", []platform.Use{platform.ForSave, platform.ForRestore}},
		{"SAVOBJ", []platform.Use{platform.ForSave}}, {"RSTOBJ", []platform.Use{platform.ForRestore}}, {"DLTF", []platform.Use{platform.ForSave, platform.ForRestore}},
	} {
		req := requirement{description: "command", object: object{"QSYS", c.name, "*CMD"}, byOperation: map[platform.Use][]string{}}
		for _, operation := range c.operations {
			req.byOperation[operation] = []string{"*USE"}
		}
		reqs = append(reqs, req)
	}
	return append(reqs, requirement{
		description: "command", object: object{"QMQM", "RCDMQMIMG", "*CMD"}, byOperation: map[platform.Use][]string{platform.ForImages: {"*USE"}},
		joinGroupCommand: user.joinAdminsCommand(),
	})
}

// checkRequirement tests whether the user has the authorities to the object of req.
func (c *checker) checkRequirement(req requirement, authorities []string, m managerObjects) (result platform.CheckResult) {
	grant, err := grantCommand(req.object, c.user.name, authorities)
	if err != nil {
		grant = "" // platform.Check explains that it is not printed
	}
	grant = cmp.Or(req.joinGroupCommand, grant)
	objects := []object{req.object}
	result.Verdict = platform.Yes
	switch {
	case req.object.name == deleteCommand:
		return c.lookUpCommandAuthority(grant)
	case req.object.kind != "*JRNRCV":
	// JOURNAL_RECEIVER_INFO silently omits the receivers to which the user has no authority.
	case m.journalReceivers > 0 && m.listedReceivers == 0:
		return platform.No.Result(fmt.Sprintf("none of %d receivers is listed", m.journalReceivers), grant)
	case m.journalReceivers > m.listedReceivers:
		return platform.No.Result(fmt.Sprintf("%d of %d receivers are listed", m.listedReceivers, m.journalReceivers), grant)
	case m.listedReceivers == 0:
		return platform.Unknown.Result("no receiver was listed, so none could be tested")
	default:
		if objects = m.receivers; m.listedReceivers > len(objects) {
			result.Detail = fmt.Sprintf("%d of %d were tested", len(objects), m.listedReceivers)
		}
	}
	for _, o := range objects {
		text, err := chkobjCommand(o, authorities)
		if err == nil {
			_, err = c.query(mq.CL, text)
		}
		if err == nil {
			continue
		}
		switch cause, message := classifyFailure(err); {
		case cause == causeDenied:
			return platform.No.Result(message, grant)
		case cause == causeNotFound && req.createLibraryCommand != "":
			return platform.No.Result(message, req.createLibraryCommand, grant)
		case cause == causeNotFound:
			return platform.No.Result(message)
		case cause == causeLibraryDenied:
			result = platform.Unknown.Result("the user is not authorized to its library")
		default:
			result = platform.Unknown.Result(message)
		}
	}
	return result
}

// lookUpCommandAuthority checks the authority to deleteCommand. An authority granted to the
// user takes precedence over that of QMQMADM, which takes precedence over the public one.
func (c *checker) lookUpCommandAuthority(grant string) platform.CheckResult {
	body, err := c.query(mq.SQL, "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='"+deleteCommand+"' AND OBJECT_TYPE='*CMD'")
	table, tableErr := mq.ReadTable(body)
	if err := cmp.Or(err, tableErr); err != nil {
		return platform.Unknown.Result(platform.FailureText(err))
	}
	for _, user := range []string{c.user.name, mqAdministrators, "*PUBLIC"} {
		for _, privilege := range table.Rows() {
			// The holder's name is in one of two columns.
			if privilege.Text("AUTHORIZATION_NAME")+privilege.Text("AUTHORIZATION_USER") != user || privilege.Text("SYSTEM_OBJECT_NAME") != deleteCommand {
				continue
			}
			result := commandAuthorityVerdict(privilege).Result(user + " has " + privilege.Text("OBJECT_AUTHORITY"))
			if result.Verdict == platform.No {
				result.Grant = []string{grant}
			}
			return result
		}
	}
	if c.user.hasSpecial("*ALLOBJ") { // gives access to all objects
		return platform.Yes.Result("*ALLOBJ")
	}
	return platform.Unknown.Result("the user cannot see the command's authorities")
}

// deleteCommand is the command that deletes receivers. The authority to it is read from
// the SQL view OBJECT_PRIVILEGES. CHKOBJ cannot be sent for it, because the filter that
// keeps queries read-only, [classify.Classify], rejects any CL query that contains this
// name.
const deleteCommand = "DLTJRNRCV"

// sufficientForCommand lists the predefined authorities that allow a command to be run.
var sufficientForCommand = []string{"*USE", "*CHANGE", "*ALL"}

// commandAuthorityVerdict returns whether a row of OBJECT_PRIVILEGES includes the
// authority *USE, either as a predefined set or as individual authorities.
func commandAuthorityVerdict(privilege mq.Row) platform.Verdict {
	switch authority := strings.ToUpper(privilege.Text("OBJECT_AUTHORITY")); {
	case slices.Contains(sufficientForCommand, authority):
		return platform.Yes
	case authority == "*EXCLUDE":
		return platform.No
	}
	verdict := platform.Yes
	for _, column := range []string{"OBJECT_OPERATIONAL", "DATA_READ", "DATA_EXECUTE"} {
		switch strings.ToUpper(privilege.Text(column)) {
		case "YES":
		case "NO":
			return platform.No
		default:
			verdict = platform.Unknown
		}
	}
	return verdict
}

// authorityOrder lists the individual authorities in the order in which they are
// written in a GRTOBJAUT command.
var authorityOrder = []string{
	"*OBJOPR", "*OBJMGT", "*OBJEXIST", "*OBJALTER", "*OBJREF", "*READ", "*ADD", "*UPD", "*DLT", "*EXECUTE",
}

// starUseAuthorities are the authorities that make up *USE.
var starUseAuthorities = []string{"*OBJOPR", "*READ", "*EXECUTE"}

// unionAuthorities returns the union of lists, in the order of authorityOrder. A union
// that equals starUseAuthorities is abbreviated to *USE.
func unionAuthorities(lists ...[]string) []string {
	all := slices.Concat(lists...)
	if slices.Contains(all, "*USE") {
		all = append(all, starUseAuthorities...)
	}
	authorities := slices.DeleteFunc(slices.Clone(authorityOrder), func(authority string) bool { return !slices.Contains(all, authority) })
	if slices.Equal(authorities, starUseAuthorities) {
		return []string{"*USE"}
	}
	return authorities
}

// chkobjCommand returns the read-only command that tests authorities on o.
func chkobjCommand(o object, authorities []string) (string, error) {
	return o.command("CHKOBJ", nil, authorities)
}

// grantCommand returns the command that grants authorities on o to user.
func grantCommand(o object, user string, authorities []string) (string, error) {
	if err := cl.CheckName(user); err != nil {
		return "", err
	}
	return o.command("GRTOBJAUT", []cl.Param{param("USER", user)}, authorities)
}

// object identifies an IBM i object.
type object struct {
	library, name string // name may end in a wildcard, as in AMQA*
	kind          string // object type, such as *JRN
}

// command formats a CL command on o, such as CHKOBJ OBJ(QSYS/SAVOBJ) OBJTYPE(*CMD)
// AUT(*USE). The extra parameters go before AUT.
func (o object) command(commandName string, extra []cl.Param, authorities []string) (string, error) {
	prefix := o.name
	if n := len(prefix); n > 1 && prefix[n-1] == '*' {
		prefix = prefix[:n-1] // validate AMQA* as AMQA
	}
	for _, name := range []string{o.library, prefix} {
		if err := cl.CheckName(name); err != nil {
			return "", err
		}
	}
	params := append([]cl.Param{param("OBJ", o.String()), param("OBJTYPE", o.kind)}, extra...)
	return cl.Command{Name: commandName, Params: append(params, param("AUT", authorities...))}.String(), nil
}

// String returns LIBRARY/NAME.
func (o object) String() string { return cl.Qualified{Library: o.library, Name: o.name}.String() }

func param(keyword string, texts ...string) cl.Param {
	values := make([]cl.Value, len(texts))
	for i, text := range texts {
		values[i] = cl.Value{Text: text}
	}
	return cl.Param{Keyword: keyword, Values: values}
}
