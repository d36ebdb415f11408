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

// This file holds the preflight checks of the user's authorities to IBM i objects. An
// authority is a permission such as *READ or *OBJEXIST (delete or save the object).
// CHKOBJ tests it, and GRTOBJAUT grants it. A receiver is one log file of a journal.
//
// A use is a purpose for which mqhk needs an authority, such as planning or deleting; see
// [platform.Use]. It is unrelated to *USE, IBM's name for a predefined set of
// authorities. [platform.Needs] says which uses are to be checked.

// objectCheck lists the authorities that each use requires on one object.
type objectCheck struct {
	description string
	object      object
	required    map[platform.Use][]string
	optional    bool // mqhk works without the authorities, but observes less
	// instances are the objects to test if the name of object is generic, that is, has a
	// wildcard, as in AMQA*.
	instances []object
	// grant is the command to suggest for a failure that GRTOBJAUT cannot fix: it creates
	// a missing library, or adds the user to the group that may run a command.
	grant string
}

// authoritiesFor returns the authorities on the object that the uses in needs require,
// and which of those uses require any.
func (check objectCheck) authoritiesFor(needs platform.Needs) (authorities []string, uses []platform.Use) {
	for _, use := range platform.SegmentUses() {
		if list := check.required[use]; len(list) > 0 && needs.Includes(use) {
			authorities, uses = unionAuthorities(authorities, list), append(uses, use)
		}
	}
	return authorities, uses
}

// managerObjects names the IBM i objects that belong to a queue manager.
type managerObjects struct {
	library, journal string
	receiverPrefix   string
	// receivers are the receivers to test.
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
		library:         cmp.Or(journal.Library, target.Library, "QM"+target.Name),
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

// objectChecks returns one check for each object to which mqhk needs authorities. A user
// with the special (system-wide) authority *SAVSYS needs fewer object authorities for
// saving and restoring.
//
// Sources: the IBM i Security Reference (tables "Journal commands", "Journal receiver
// commands", "Common commands for most objects" and "File commands"), the QSYS2 services,
// and "Access authorities for IBM MQ objects on IBM i".
func (l managerObjects) objectChecks(stores []connect.Store, user profile) []objectCheck {
	saveReceiver := []string{"*OBJEXIST"}
	addToLibrary := []string{"*READ", "*ADD", "*EXECUTE"}
	restoreToLibrary := addToLibrary
	if user.hasSpecial("*SAVSYS") {
		saveReceiver, restoreToLibrary = nil, []string{"*EXECUTE"}
	}
	checks := []objectCheck{
		{description: "queue manager library", object: object{"QSYS", l.library, "*LIB"}, required: map[platform.Use][]string{
			platform.ForPlan: {"*EXECUTE"}, platform.ForDelete: {"*EXECUTE"}, platform.ForSave: {"*EXECUTE"}, platform.ForImages: {"*EXECUTE"}, platform.ForRestore: restoreToLibrary,
		}},
		{description: "journal", object: object{l.library, l.journal, "*JRN"}, required: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR"}, platform.ForImages: {"*OBJOPR", "*OBJMGT", "*UPD"}, platform.ForRestore: {"*OBJOPR", "*OBJMGT"},
		}},
		{description: "receivers", object: object{l.library, l.receiverPrefix + "*", "*JRNRCV"}, instances: l.receiverObjects(), required: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR", "*OBJEXIST", "*READ"}, platform.ForSave: saveReceiver, platform.ForImages: {"*OBJMGT", "*USE"},
		}},
		{description: "user space", object: object{l.library, "AMQJRNINF", "*USRSPC"}, required: map[platform.Use][]string{platform.ForPlan: {"*USE"}}},
	}
	for _, q := range l.messageQueues {
		checks = append(checks, objectCheck{description: "message queue", object: q, optional: true, required: map[platform.Use][]string{platform.ForPlan: {"*USE"}}})
	}
	checks = append(checks, commandChecks(user)...)
	for _, store := range stores {
		if store.Library != "" {
			checks = append(checks, objectCheck{
				description: "save file library", object: object{"QSYS", store.Library, "*LIB"},
				required: map[platform.Use][]string{platform.ForSave: addToLibrary, platform.ForRestore: addToLibrary}, grant: "CRTLIB LIB(" + store.Library + ") AUT(*EXCLUDE)",
			})
		}
	}
	if !user.hasSpecial("*SAVSYS") { // RSTOBJ restores the receiver's original owner
		checks = append(checks, objectCheck{description: "owner of the receivers", object: object{"QSYS", "QMQM", "*USRPRF"}, required: map[platform.Use][]string{platform.ForRestore: {"*ADD"}}})
	}
	return mergeChecks(checks)
}

func (l managerObjects) receiverObjects() []object {
	objects := make([]object, len(l.receivers))
	for i, id := range l.receivers {
		objects[i] = object{id.Library, id.Name, "*JRNRCV"}
	}
	return objects
}

// commandChecks returns the checks for the commands that mqhk runs. RCDMQMIMG (record
// media images) requires membership of the group QMQMADM, regardless of other grants.
func commandChecks(user profile) []objectCheck {
	var checks []objectCheck
	for _, c := range []struct {
		name string
		uses []platform.Use
	}{
		{"DLTJRNRCV", []platform.Use{platform.ForDelete}}, {"CHGJRN", []platform.Use{platform.ForImages}}, {"CRTSAVF", []platform.Use{platform.ForSave, platform.ForRestore}},
		{"SAVOBJ", []platform.Use{platform.ForSave}}, {"RSTOBJ", []platform.Use{platform.ForRestore}}, {"DLTF", []platform.Use{platform.ForSave, platform.ForRestore}},
	} {
		check := objectCheck{description: "command", object: object{"QSYS", c.name, "*CMD"}, required: map[platform.Use][]string{}}
		for _, use := range c.uses {
			check.required[use] = []string{"*USE"}
		}
		checks = append(checks, check)
	}
	return append(checks, objectCheck{
		description: "command", object: object{"QMQM", "RCDMQMIMG", "*CMD"}, required: map[platform.Use][]string{platform.ForImages: {"*USE"}}, grant: user.joinAdminsCommand(),
	})
}

// mergeChecks combines the checks of the same object, so that one grant covers everything
// required of it.
func mergeChecks(checks []objectCheck) []objectCheck {
	var merged []objectCheck
	for _, check := range checks {
		i := slices.IndexFunc(merged, func(a objectCheck) bool { return a.object == check.object })
		if i < 0 {
			merged = append(merged, check)
			continue
		}
		for use, authorities := range check.required {
			merged[i].required[use] = unionAuthorities(merged[i].required[use], authorities)
		}
	}
	return merged
}

// checkObjects runs one check. It returns false if none of the uses in c.needs requires
// an authority on the object.
func (c *checker) checkObjects(check objectCheck, manager managerObjects) (platform.CheckResult, bool) {
	authorities, uses := check.authoritiesFor(c.needs)
	if len(uses) == 0 {
		return platform.CheckResult{}, false
	}
	result := platform.CheckResult{Description: fmt.Sprintf("%s %s %s %s", check.description, check.object, check.object.kind, strings.Join(authorities, " ")), Uses: uses, Optional: check.optional, Verdict: platform.Yes}
	objects := []object{check.object}
	if check.object.kind == "*JRNRCV" { // journal receivers
		objects = check.instances
		c.checkReceiverCount(&result, manager)
	}
	for _, o := range objects {
		c.checkInstance(&result, check, o, authorities)
	}
	// If only checkReceiverCount has failed, no grant has been suggested yet.
	if result.Verdict == platform.No && len(result.Grant) == 0 && check.object.kind == "*JRNRCV" {
		c.setGrant(&result, check, authorities)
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

// checkInstance runs CHKOBJ for one object and keeps the worst verdict in result: No is
// worse than Unknown, which is worse than Yes.
func (c *checker) checkInstance(result *platform.CheckResult, check objectCheck, o object, authorities []string) {
	if o.name == deleteCommand {
		c.checkCommand(result, check, authorities)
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
		c.setGrant(result, check, authorities)
	case causeNotFound:
		result.Verdict = platform.No
		if o.kind == "*LIB" && check.grant != "" {
			result.Grant = []string{check.grant}
			if text, err := grantCommand(check.object, c.user.name, authorities); err == nil {
				result.Grant = append(result.Grant, text)
			}
		}
	case causeLibraryDenied:
		result.Verdict, result.Detail = platform.Unknown, detailLibraryDenied
	default:
		result.Verdict = platform.Unknown
	}
}

// setGrant records the command that grants the authorities.
func (c *checker) setGrant(result *platform.CheckResult, check objectCheck, authorities []string) {
	if check.object.kind == "*CMD" && check.grant != "" {
		result.Grant = []string{check.grant}
		return
	}
	if text, err := grantCommand(check.object, c.user.name, authorities); err == nil {
		result.Grant = []string{text}
	}
}

// deleteCommand is the command that deletes receivers. The authority to it is checked
// with the SQL view OBJECT_PRIVILEGES instead of CHKOBJ, because [classify.Classify]
// rejects any CL query that contains its name.
const deleteCommand = "DLTJRNRCV"

// sufficientForCommand lists the predefined authorities that allow a command to be run.
var sufficientForCommand = []string{"*USE", "*CHANGE", "*ALL"}

// checkCommand checks the authority to run a command. An authority granted to the user
// takes precedence over that of the MQ administrators' group, QMQMADM, which takes
// precedence over the public authority.
func (c *checker) checkCommand(result *platform.CheckResult, check objectCheck, authorities []string) {
	body, err := c.query(result, mq.SQL, "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='"+check.object.name+"' AND OBJECT_TYPE='*CMD'")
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
			if holder != user || privilege.Text("SYSTEM_OBJECT_NAME") != check.object.name {
				continue
			}
			result.Detail = user + " has " + privilege.Text("OBJECT_AUTHORITY")
			if result.Verdict = commandAuthorityVerdict(privilege); result.Verdict == platform.No {
				c.setGrant(result, check, authorities)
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

// useAuthorities are the authorities that make up *USE.
var useAuthorities = []string{"*OBJOPR", "*READ", "*EXECUTE"}

// unionAuthorities returns the union of lists, in the order of authorityOrder. A union
// that equals useAuthorities is abbreviated to *USE.
func unionAuthorities(lists ...[]string) []string {
	all := slices.Concat(lists...)
	if slices.Contains(all, "*USE") {
		all = append(all, useAuthorities...)
	}
	authorities := slices.DeleteFunc(slices.Clone(authorityOrder), func(authority string) bool { return !slices.Contains(all, authority) })
	if slices.Equal(authorities, useAuthorities) {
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
	library, name string // name may be generic, such as AMQA*
	kind          string // object type, such as *JRN
}

// command formats a CL command on o, such as CHKOBJ OBJ(QSYS/SAVOBJ) OBJTYPE(*CMD)
// AUT(*USE). The extra parameters go before AUT.
func (o object) command(commandName string, extra []cl.Param, authorities []string) (string, error) {
	prefix := o.name
	if n := len(prefix); n > 1 && prefix[n-1] == '*' {
		prefix = prefix[:n-1]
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
