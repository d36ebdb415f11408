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
	"github.com/mqhk/mqhk/core/recovery"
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
	// receivers is set only if object stands for all receivers, with a name such as
	// AMQA*. It lists the individual receivers to test.
	receivers []object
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
	receivers        []recovery.SegmentID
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
		objects.receivers = append(objects.receivers, r.ID)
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
		{description: "receivers", object: object{m.library, m.receiverPrefix + "*", "*JRNRCV"}, receivers: m.receiverObjects(), byOperation: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR", "*OBJEXIST", "*READ"}, platform.ForSave: saveReceiver, platform.ForImages: {"*OBJMGT", "*USE"},
		}},
		{description: "user space", object: object{m.library, "AMQJRNINF", "*USRSPC"}, byOperation: map[platform.Use][]string{platform.ForPlan: {"*USE"}}},
	}
	for _, q := range m.messageQueues {
		reqs = append(reqs, requirement{description: "message queue", object: q, optional: true, byOperation: map[platform.Use][]string{platform.ForPlan: {"*USE"}}})
	}
	reqs = append(reqs, commandRequirements(user)...)
	for _, store := range stores {
		if store.Library != "" {
			reqs = append(reqs, requirement{
				description: "save file library", object: object{"QSYS", store.Library, "*LIB"},
				byOperation:          map[platform.Use][]string{platform.ForSave: addToLibrary, platform.ForRestore: addToLibrary},
				createLibraryCommand: "CRTLIB LIB(" + store.Library + ") AUT(*EXCLUDE)",
			})
		}
	}
	if !user.hasSpecial("*SAVSYS") { // RSTOBJ restores the receiver's original owner
		reqs = append(reqs, requirement{description: "owner of the receivers", object: object{"QSYS", "QMQM", "*USRPRF"}, byOperation: map[platform.Use][]string{platform.ForRestore: {"*ADD"}}})
	}
	return mergeRequirements(reqs)
}

func (m managerObjects) receiverObjects() []object {
	objects := make([]object, len(m.receivers))
	for i, id := range m.receivers {
		objects[i] = object{id.Library, id.Name, "*JRNRCV"}
	}
	return objects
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

// mergeRequirements combines the requirements for the same object, so that one GRTOBJAUT
// command can grant all its authorities.
func mergeRequirements(reqs []requirement) []requirement {
	var merged []requirement
	for _, req := range reqs {
		i := slices.IndexFunc(merged, func(a requirement) bool { return a.object == req.object })
		if i < 0 {
			merged = append(merged, req)
			continue
		}
		for operation, authorities := range req.byOperation {
			merged[i].byOperation[operation] = unionAuthorities(merged[i].byOperation[operation], authorities)
		}
	}
	return merged
}

// checkRequirement tests whether the user has the authorities in req. It returns false,
// and tests nothing, if the operations that c.needs selects need no authority on the
// object.
func (c *checker) checkRequirement(req requirement, manager managerObjects) (platform.CheckResult, bool) {
	authorities, operations := req.authoritiesFor(c.needs)
	if len(operations) == 0 {
		return platform.CheckResult{}, false
	}
	result := platform.CheckResult{Description: fmt.Sprintf("%s %s %s %s", req.description, req.object, req.object.kind, strings.Join(authorities, " ")), Uses: operations, Optional: req.optional, Verdict: platform.Yes}
	objects := []object{req.object}
	if req.object.kind == "*JRNRCV" { // journal receivers
		objects = req.receivers
		c.checkReceiverCount(&result, manager)
	}
	for _, o := range objects {
		c.testObject(&result, req, o, authorities)
	}
	// If the only failure came from checkReceiverCount, no fix has been suggested yet.
	if result.Verdict == platform.No && len(result.Grant) == 0 && req.object.kind == "*JRNRCV" {
		c.suggestFix(&result, req, authorities)
	}
	return result, true
}

// checkReceiverCount detects receivers to which the user has no authority. The SQL view
// JOURNAL_RECEIVER_INFO silently omits them, so it lists fewer than the journal reports.
func (c *checker) checkReceiverCount(result *platform.CheckResult, manager managerObjects) {
	switch {
	case manager.listedReceivers == 0:
		result.Verdict, result.Detail = platform.Unknown, "no receiver was listed, so none could be tested"
		if manager.journalReceivers > 0 {
			result.Verdict, result.Detail = platform.No, fmt.Sprintf("none of %d receivers is listed", manager.journalReceivers)
		}
	case manager.journalReceivers > manager.listedReceivers:
		result.Verdict, result.Detail = platform.No, fmt.Sprintf("%d of %d receivers are listed", manager.listedReceivers, manager.journalReceivers)
	case manager.listedReceivers > len(manager.receivers):
		result.Detail = fmt.Sprintf("%d of %d were tested", len(manager.receivers), manager.listedReceivers)
	}
}

// testObject tests the authorities on o, which is req.object or one of req.receivers.
// Several receivers share one result, so it keeps the worst verdict: No is worse than
// Unknown, which is worse than Yes.
func (c *checker) testObject(result *platform.CheckResult, req requirement, o object, authorities []string) {
	if o.name == deleteCommand {
		c.lookUpCommandAuthority(result, req, authorities)
		return
	}
	text, err := chkobjCommand(o, authorities)
	if err == nil {
		_, err = c.query(result, mq.CL, text)
	}
	if err == nil || result.Verdict == platform.No {
		return
	}
	cause, message := classifyFailure(err)
	result.Detail = message
	switch cause {
	case causeDenied:
		result.Verdict = platform.No
		c.suggestFix(result, req, authorities)
	case causeNotFound:
		result.Verdict = platform.No
		if o.kind == "*LIB" && req.createLibraryCommand != "" {
			result.Grant = []string{req.createLibraryCommand}
			if text, err := grantCommand(req.object, c.user.name, authorities); err == nil {
				result.Grant = append(result.Grant, text)
			}
		}
	case causeLibraryDenied:
		result.Verdict, result.Detail = platform.Unknown, detailLibraryDenied
	default:
		result.Verdict = platform.Unknown
	}
}

// suggestFix sets result.Grant to the command with which an administrator can give the
// user the authorities.
func (c *checker) suggestFix(result *platform.CheckResult, req requirement, authorities []string) {
	if req.object.kind == "*CMD" && req.joinGroupCommand != "" {
		result.Grant = []string{req.joinGroupCommand}
		return
	}
	if text, err := grantCommand(req.object, c.user.name, authorities); err == nil {
		result.Grant = []string{text}
	}
}

// deleteCommand is the command that deletes receivers. The authority to it is read from
// the SQL view OBJECT_PRIVILEGES. CHKOBJ cannot be sent for it, because the filter that
// keeps queries read-only, [classify.Classify], rejects any CL query that contains this
// name.
const deleteCommand = "DLTJRNRCV"

// sufficientForCommand lists the predefined authorities that allow a command to be run.
var sufficientForCommand = []string{"*USE", "*CHANGE", "*ALL"}

// lookUpCommandAuthority sets the verdict for a command from the SQL view
// OBJECT_PRIVILEGES. An authority granted to the user takes precedence over that of the
// MQ administrators' group, QMQMADM, which takes precedence over the public authority.
func (c *checker) lookUpCommandAuthority(result *platform.CheckResult, req requirement, authorities []string) {
	body, err := c.query(result, mq.SQL, "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='"+req.object.name+"' AND OBJECT_TYPE='*CMD'")
	if err != nil {
		result.Verdict = platform.Unknown
		_, result.Detail = classifyFailure(err)
		return
	}
	table, err := mq.ReadTable(body)
	if err != nil {
		result.Verdict, result.Detail = platform.Unknown, err.Error()
		return
	}
	for _, user := range []string{c.user.name, mqAdministrators, "*PUBLIC"} {
		for _, privilege := range table.Rows() {
			// The holder's name is in one of these two columns.
			holder := privilege.Text("AUTHORIZATION_NAME") + privilege.Text("AUTHORIZATION_USER")
			if holder != user || privilege.Text("SYSTEM_OBJECT_NAME") != req.object.name {
				continue
			}
			result.Detail = user + " has " + privilege.Text("OBJECT_AUTHORITY")
			if result.Verdict = commandAuthorityVerdict(privilege); result.Verdict == platform.No {
				c.suggestFix(result, req, authorities)
			}
			return
		}
	}
	result.Verdict, result.Detail = platform.Unknown, "the user cannot see the command's authorities"
	if slices.Contains(c.user.specialAuthorities, "*ALLOBJ") { // gives access to all objects
		result.Verdict, result.Detail = platform.Yes, "*ALLOBJ"
	}
}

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
