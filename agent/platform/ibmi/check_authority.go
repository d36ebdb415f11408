package ibmi

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
)

// objectCheck lists the authorities that each use requires on one object.
type objectCheck struct {
	description string
	object      object
	required    map[platform.Use][]string
	optional    bool // mqhk works without it, but observes less
	// instances are tested instead of object if its name is generic.
	instances []object
	// grant is the command that fixes a failure which GRTOBJAUT cannot.
	grant string
}

// authoritiesFor returns the authorities that needs requires, and the uses that require
// them.
func (a objectCheck) authoritiesFor(needs platform.Needs) (authorities []string, uses []platform.Use) {
	for _, u := range platform.SegmentUses() {
		if list := a.required[u]; len(list) > 0 && needs.Includes(u) {
			authorities, uses = unionAuthorities(authorities, list), append(uses, u)
		}
	}
	return authorities, uses
}

// layout names the objects of a queue manager.
type layout struct {
	library, journal string
	receiverPrefix   string
	// the receivers to test
	receivers       []recovery.SegmentID
	listed, counted int // number of receivers listed, and according to the journal (0 if unknown)
	queues          []object
}

// maxTestedReceivers limits the receivers that are tested. Half are the oldest, which are
// deleted next; half are the newest, whose authorities new receivers inherit.
const maxTestedReceivers = 64

// newLayout uses default names for the objects that facts does not identify.
func newLayout(target mq.Target, facts ibmi.JournalFacts) layout {
	j := facts.Journal
	s := layout{
		library: cmp.Or(j.Library, target.Library, "QM"+target.Name),
		journal: cmp.Or(j.Name, "AMQAJRN"),
		listed:  len(facts.Receivers), counted: j.Receivers,
	}
	s.receiverPrefix = s.journal[:min(4, len(s.journal))]
	for _, r := range facts.Receivers {
		s.receivers = append(s.receivers, r.ID)
	}
	if n := len(s.receivers); n > maxTestedReceivers {
		s.receivers = slices.Concat(s.receivers[:maxTestedReceivers/2], s.receivers[n-maxTestedReceivers/2:])
	}
	s.queues = []object{{s.library, "QMQMMSG", "*MSGQ"}, {"QSYS", "QSYSOPR", "*MSGQ"}}
	if q := (object{j.MessageQueue.Library, j.MessageQueue.Name, "*MSGQ"}); q.name != "" && !slices.Contains(s.queues, q) {
		s.queues = append(s.queues, q)
	}
	return s
}

// objectChecks returns the authorities that mqhk requires. *SAVSYS replaces the object
// authorities for saving and restoring.
//
// Sources: the IBM i Security Reference (tables "Journal commands", "Journal receiver
// commands", "Common commands for most objects" and "File commands"), the QSYS2 services,
// and "Access authorities for IBM MQ objects on IBM i".
func (s layout) objectChecks(stores []connect.Store, user profile) []objectCheck {
	saveReceiver := []string{"*OBJEXIST"}
	addToLibrary := []string{"*READ", "*ADD", "*EXECUTE"}
	restoreToLibrary := addToLibrary
	if user.hasSpecial("*SAVSYS") {
		saveReceiver, restoreToLibrary = nil, []string{"*EXECUTE"}
	}
	checks := []objectCheck{
		{description: "queue manager library", object: object{"QSYS", s.library, "*LIB"}, required: map[platform.Use][]string{
			platform.ForPlan: {"*EXECUTE"}, platform.ForDelete: {"*EXECUTE"}, platform.ForSave: {"*EXECUTE"}, platform.ForImages: {"*EXECUTE"}, platform.ForRestore: restoreToLibrary,
		}},
		{description: "journal", object: object{s.library, s.journal, "*JRN"}, required: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR"}, platform.ForImages: {"*OBJOPR", "*OBJMGT", "*UPD"}, platform.ForRestore: {"*OBJOPR", "*OBJMGT"},
		}},
		{description: "receivers", object: object{s.library, s.receiverPrefix + "*", "*JRNRCV"}, instances: s.receiverObjects(), required: map[platform.Use][]string{
			platform.ForPlan: {"*OBJOPR", "*READ"}, platform.ForDelete: {"*OBJOPR", "*OBJEXIST", "*READ"}, platform.ForSave: saveReceiver, platform.ForImages: {"*OBJMGT", "*USE"},
		}},
		{description: "user space", object: object{s.library, "AMQJRNINF", "*USRSPC"}, required: map[platform.Use][]string{platform.ForPlan: {"*USE"}}},
	}
	for _, q := range s.queues {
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

func (s layout) receiverObjects() []object {
	objects := make([]object, len(s.receivers))
	for i, id := range s.receivers {
		objects[i] = object{id.Library, id.Name, "*JRNRCV"}
	}
	return objects
}

// commandChecks returns the checks for the commands that mqhk runs. RCDMQMIMG requires
// membership of QMQMADM, regardless of other grants.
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
		for _, u := range c.uses {
			check.required[u] = []string{"*USE"}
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
		for u, authorities := range check.required {
			merged[i].required[u] = unionAuthorities(merged[i].required[u], authorities)
		}
	}
	return merged
}
