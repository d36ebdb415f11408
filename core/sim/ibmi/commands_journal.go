package ibmi

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the commands of CL, the control language of IBM i, for journals
// (JRN) and their receivers (JRNRCV). A journal is a log, and receivers are the files
// that hold its entries. The journal writes to the "attached" receiver, and its "receiver
// directory" lists its receivers, oldest first.
//
// Words such as *SAME are predefined parameter values. A command reports success with
// c.complete, and fails with an error built by newCommandError or os400.Escape (IBM i
// calls such an error an escape message). Package msgtable has the texts for their
// message IDs.

// Unqualified object names resolve to defaultLib, a new job's default library. System
// objects are in systemLib.
const (
	defaultLib = "QGPL"
	systemLib  = "QSYS"
)

// journalCommands returns the commands that create, change, delete and show journals.
func journalCommands() []command {
	journal := parameter{keyword: "JRN", kind: kindObject, required: true}
	firstReceiver := parameter{keyword: "JRNRCV", kind: kindObject, required: true}
	// *ASSOC is a simulator extension that links restored receivers to their journal
	// again. IBM i does this with the interactive option 9 of WRKJRN, or with
	// QSYS2.ASSOCIATE_JOURNAL_RECEIVER.
	nextReceiver := parameter{keyword: "JRNRCV", kind: kindObject, specials: []string{"*SAME", "*GEN", "*ASSOC"}, defaultValue: "*SAME"}
	queue := parameter{keyword: "MSGQ", kind: kindObject, defaultValue: "QSYS/QSYSOPR"}
	changedQueue := parameter{keyword: "MSGQ", kind: kindObject, specials: []string{"*SAME"}, defaultValue: "*SAME"}
	return []command{
		{name: "CRTJRN", maxPositional: 2, run: createJournal, params: append([]parameter{
			journal, firstReceiver, queue, choiceParam("MNGRCV", "*SYSTEM", "*USER"), choiceParam("DLTRCV", "*NO", "*YES"),
			choiceParam("RCVSIZOPT", "*SYSDFT", "*NONE", "*MAXOPT1", "*MAXOPT2", "*MAXOPT3"),
		}, ignoredParams("TEXT", "ASP", "AUT")...)},
		{name: "CHGJRN", maxPositional: 2, run: changeJournal, params: []parameter{
			journal, nextReceiver, choiceParam("SEQOPT", "*CONT", "*RESET"), changedQueue,
			choiceParam("MNGRCV", "*SAME", "*SYSTEM", "*USER"), choiceParam("DLTRCV", "*SAME", "*NO", "*YES"), textParam,
		}},
		{name: "DLTJRN", maxPositional: 1, run: deleteJournal, params: []parameter{journal}},
		{
			name: "WRKJRNA", maxPositional: 1, run: showJournal,
			params: []parameter{journal, outputParam, choiceParam("DETAIL", "*CURATR", "*RCVDIR")},
		},
	}
}

// createJournal implements CRTJRN, which attaches an unused receiver created by
// CRTJRNRCV. [os400.System.CreateJournal] creates the first receiver itself, so the
// unused receiver is removed beforehand, and created again if CreateJournal fails.
func createJournal(_ context.Context, c *call) error {
	first, err := c.sys.Receiver(c.args.object("JRNRCV", defaultLib))
	if err != nil {
		return err
	}
	spec := os400.JournalSpec{
		ID: c.args.object("JRN", defaultLib), First: first.ID, Threshold: first.Threshold,
		UserManaged: c.args.has("MNGRCV", "*USER"), DeleteReceivers: c.args.has("DLTRCV", "*YES"),
		SizeOption: sizeOptions[c.args.text("RCVSIZOPT")], MessageQueue: c.args.object("MSGQ", systemLib),
	}
	if err := c.checkNewJournal(spec, first); err != nil {
		return err
	}
	if err := c.sys.Remove(first.ID); err != nil {
		return err
	}
	if err := c.sys.CreateJournal(spec); err != nil {
		return errors.Join(err, c.sys.CreateReceiver(first.ID, first.Threshold))
	}
	c.complete("CPC7011", spec.ID)
	return errors.Join(c.setOwner("JRN", spec.ID), c.setOwner("JRNRCV", first.ID))
}

// checkNewJournal returns an error if the journal cannot be created with first as its
// receiver.
func (c *call) checkNewJournal(spec os400.JournalSpec, first os400.Receiver) error {
	// Messages fails if the message queue does not exist.
	if _, err := c.sys.Messages(spec.MessageQueue); err != nil {
		return err
	}
	_, err := c.sys.Journal(spec.ID)
	switch {
	case first.Status != os400.Empty:
		return os400.Escape("CPF701A", first.ID, "it was attached before") // receiver cannot be attached
	case err == nil:
		return os400.Escape("CPF7010", spec.ID, "JRN") // already exists
	default:
		return nil
	}
}

// sizeOptions maps the values of RCVSIZOPT (receiver size options) to those of
// [os400.JournalSpec]. The system default *SYSDFT has the same sequence number limit as
// *MAXOPT2.
var sizeOptions = map[string]string{"*SYSDFT": "MAXOPT2", "*NONE": "", "*MAXOPT1": "MAXOPT1", "*MAXOPT2": "MAXOPT2", "*MAXOPT3": "MAXOPT3"}

// deleteJournal implements DLTJRN. The journal's receivers are not deleted; afterwards
// they belong to no receiver directory.
func deleteJournal(_ context.Context, c *call) error {
	id := c.args.object("JRN", defaultLib)
	if err := c.sys.DeleteJournal(id); err != nil {
		return err
	}
	c.complete("CPC2191", id, "JRN")
	return c.sys.ClearGrants(os400.Object{ID: id, Type: "JRN"})
}

// changeJournal implements CHGJRN. JRNRCV(*GEN) attaches a new receiver with a generated
// name; MNGRCV and DLTRCV set whether the system replaces full receivers and deletes old
// ones.
func changeJournal(ctx context.Context, c *call) error {
	id := c.args.object("JRN", defaultLib)
	change, err := c.journalChange(id)
	if err != nil {
		return err
	}
	if c.args.has("JRNRCV", "*ASSOC") {
		if err := c.associateReceivers(id); err != nil || change == (os400.Change{}) {
			return err
		}
	}
	before, err := c.sys.Journal(id)
	if err != nil {
		return err
	}
	if err := c.sys.ChangeJournal(ctx, id, change); err != nil {
		return err
	}
	after, err := c.sys.Journal(id)
	if err != nil {
		return err
	}
	changes := describeChanges(before, after)
	if len(changes) == 0 {
		c.complete("SIM0015", id) // journal unchanged
		return nil
	}
	c.complete("CPC7013", id, strings.Join(changes, ", ")) // journal changed
	return nil
}

// journalChange returns the change that the CHGJRN parameters request.
func (c *call) journalChange(id os400.ID) (os400.Change, error) {
	change := os400.Change{Reset: c.args.has("SEQOPT", "*RESET")}
	switch receiver := c.args.text("JRNRCV"); receiver {
	case "*SAME", "*ASSOC":
	case "*GEN":
		change.Receiver = receiver
	default:
		to := c.args.object("JRNRCV", id.Library)
		change.Receiver, change.Library = to.Name, to.Library
	}
	if managed := c.args.text("MNGRCV"); managed != "*SAME" {
		byUser := managed == "*USER"
		change.UserManaged = &byUser
	}
	if deletes := c.args.text("DLTRCV"); deletes != "*SAME" {
		bySystem := deletes == "*YES"
		change.DeleteReceivers = &bySystem
	}
	if c.args.has("MSGQ", "*SAME") {
		return change, nil
	}
	queue := c.args.object("MSGQ", systemLib)
	change.MessageQueue = &queue
	// fails if the message queue does not exist
	_, err := c.sys.Messages(queue)
	return change, err
}

// describeChanges lists the journal attributes that differ between before and after.
func describeChanges(before, after os400.Journal) []string {
	var all []string
	if after.Attached != before.Attached {
		all = append(all, "receiver "+after.Attached.String()+" is attached")
	}
	if after.UserManaged != before.UserManaged {
		all = append(all, "MNGRCV("+ifElse(after.UserManaged, "*USER", "*SYSTEM")+")")
	}
	if after.DeleteReceivers != before.DeleteReceivers {
		all = append(all, "DLTRCV("+ifElse(after.DeleteReceivers, "*YES", "*NO")+")")
	}
	if queue := messageQueue(after); queue != messageQueue(before) {
		all = append(all, "MSGQ("+queue.String()+")")
	}
	return all
}

// associateReceivers adds restored receivers to the journal's receiver directory.
func (c *call) associateReceivers(journal os400.ID) error {
	n, err := c.sys.Associate(journal)
	if err != nil {
		return err
	}
	c.complete("SIM0016", humanize.Count(n, "receiver"), journal)
	return nil
}

// receiverCommands returns the commands that create, delete and show journal receivers.
func receiverCommands() []command {
	name := parameter{keyword: "JRNRCV", kind: kindObject, required: true}
	genericName := parameter{keyword: "JRNRCV", kind: kindGeneric, required: true}
	return []command{
		{name: "CRTJRNRCV", maxPositional: 1, run: createReceiver, params: append([]parameter{
			name, {keyword: "THRESHOLD", kind: kindNumber, minNumber: 1, maxNumber: maxThreshold, specials: []string{"*NONE"}, defaultValue: "1500000"},
		}, ignoredParams("TEXT", "ASP", "UNIT", "AUT")...)},
		{name: "DLTJRNRCV", maxPositional: 2, run: deleteReceivers, params: []parameter{
			genericName,
			{keyword: "DLTOPT", kind: kindSpecial, maxValues: 3, specials: []string{"*NONE", "*IGNINQMSG", "*IGNTGTRCV", "*IGNEXITPGM"}, defaultValue: "*NONE", silent: true},
		}},
		{name: "DSPJRNRCVA", maxPositional: 1, run: showReceiver, params: []parameter{name, outputParam}},
	}
}

// createReceiver implements CRTJRNRCV. THRESHOLD(*NONE) is stored as 0.
func createReceiver(_ context.Context, c *call) error {
	id := c.args.object("JRNRCV", defaultLib)
	if err := c.sys.CreateReceiver(id, c.args.number("THRESHOLD")); err != nil {
		return err
	}
	c.complete("CPC7012", id)
	return c.setOwner("JRNRCV", id)
}

// deleteReceivers implements DLTJRNRCV. With a generic name such as AMQA*, it deletes the
// matching receivers in directory order and stops at the first failure: receivers must be
// deleted in the order in which they were detached, so the rest would fail too.
func deleteReceivers(ctx context.Context, c *call) error {
	options := os400.DeleteOptions{
		IgnoreInquiry: c.args.has("DLTOPT", "*IGNINQMSG"),
		IgnoreTargets: c.args.has("DLTOPT", "*IGNTGTRCV"),
		IgnoreExits:   c.args.has("DLTOPT", "*IGNEXITPGM"),
	}
	pattern := c.args.object("JRNRCV", defaultLib)
	if !strings.HasSuffix(pattern.Name, "*") {
		return c.deleteReceiver(ctx, pattern, options)
	}
	names := c.matchingReceivers(pattern)
	if len(names) == 0 {
		return os400.Escape("CPF9801", pattern, "JRNRCV") // not found
	}
	for i, id := range names {
		err := c.deleteReceiver(ctx, id, options)
		var commandErr *os400.Error
		if errors.As(err, &commandErr) {
			c.sendDiagnostic(commandErr)
			return newCommandError("CPF2117", pattern, humanize.Count(i, "object"), len(names)-i) // some receivers not deleted
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteReceiver deletes one receiver without forcing the deletion to disk; see
// [Machine.RunUnsynced].
func (c *call) deleteReceiver(ctx context.Context, id os400.ID, options os400.DeleteOptions) error {
	if err := c.authorizeDelete(id, options); err != nil {
		return err
	}
	if err := c.sys.DeleteReceiverNoSync(ctx, *c.job, id, options); err != nil {
		return err
	}
	c.complete("CPC2191", id, "JRNRCV")
	return nil
}

// matchingReceivers returns the receivers that match a generic name: first those of each
// journal in directory order, then those that belong to no receiver directory.
func (c *call) matchingReceivers(pattern os400.ID) []os400.ID {
	var found []os400.ID
	seen := map[os400.ID]bool{}
	add := func(r os400.Receiver) {
		if r.Library == pattern.Library && matchName(pattern.Name, r.Name) && !seen[r.ID] {
			found, seen[r.ID] = append(found, r.ID), true
		}
	}
	for _, journal := range c.sys.Journals("") {
		for _, r := range c.sys.Receivers(journal.ID) {
			add(r)
		}
	}
	for _, r := range c.sys.ReceiversIn(pattern.Library) {
		add(r)
	}
	return found
}

// remoteCommands returns the commands that add, remove and list the remote journals of a
// queue manager. A remote journal is a replica of the journal on another system, which is
// identified by the name of its relational database (RMTJRNRDB).
func remoteCommands() []command {
	database := parameter{keyword: "RMTJRNRDB", kind: kindName, required: true}
	journal := parameter{keyword: "JRN", kind: kindName, specials: []string{"*DFT"}, defaultValue: "*DFT"}
	return []command{
		{name: "ADDMQMJRN", maxPositional: 2, run: addRemote, params: []parameter{
			required(managerParam), journal, database,
			choiceParam("RMTJRNSTS", "*ACTIVE", "*INACTIVE"),
			choiceParam("RMTJRNDLV", "*ASYNC", "*SYNC"),
			{keyword: "RMTJRNTIMO", kind: kindNumber, minNumber: 1, maxNumber: 3600, specials: []string{"*DFT"}, defaultValue: "*DFT"},
		}},
		{name: "RMVMQMJRN", maxPositional: 2, run: removeRemote, params: []parameter{required(managerParam), journal, database}},
		{name: "WRKMQMJRN", maxPositional: 1, run: listJournals, params: []parameter{managerParam, outputParam}},
	}
}

// addRemote implements ADDMQMJRN. The parameter RMTJRNRDB is required because only remote
// journals can be added: a queue manager library holds only one local journal. The
// default name is the first AMQxJRN (x is a letter) that is not used in the library,
// which is also how MQ names the journal of another queue manager instance.
func addRemote(_ context.Context, c *call) error {
	manager, err := c.manager()
	if err != nil {
		return err
	}
	remote := os400.ID{Library: manager.Library(), Name: c.args.text("JRN")}
	if remote.Name == "*DFT" {
		remote.Name = c.unusedJournalName(manager.Library())
	}
	r := os400.Remote{
		ID: remote, Database: c.args.text("RMTJRNRDB"), Active: c.args.has("RMTJRNSTS", "*ACTIVE"), Sync: c.args.has("RMTJRNDLV", "*SYNC"),
	}
	if err := c.sys.AddRemote(manager.Journal(), r); err != nil {
		return err
	}
	c.complete("SIM0003", remote, r.Database)
	return nil
}

// unusedJournalName returns the first name AMQxJRN not used in library, or AMQZJRN if all
// are used.
func (c *call) unusedJournalName(library string) string {
	taken := map[string]bool{}
	for _, j := range c.sys.Journals(library) {
		taken[j.Name] = true
		for _, r := range j.Remotes {
			taken[r.Name] = true
		}
	}
	letter := 'A'
	for letter < 'Z' && taken["AMQ"+string(letter)+"JRN"] {
		letter++
	}
	return "AMQ" + string(letter) + "JRN"
}

// removeRemote implements RMVMQMJRN. JRN(*DFT) matches any remote journal on the
// database.
func removeRemote(_ context.Context, c *call) error {
	manager, err := c.manager()
	if err != nil {
		return err
	}
	journal, err := c.sys.Journal(manager.Journal())
	if err != nil {
		return err
	}
	name, database := c.args.text("JRN"), c.args.text("RMTJRNRDB")
	i := slices.IndexFunc(journal.Remotes, func(r os400.Remote) bool {
		return r.Database == database && (name == "*DFT" || name == r.Name)
	})
	if i < 0 {
		return newCommandError("SIM0005", os400.ID{Name: name}, manager.Name(), name, database) // no such remote journal
	}
	remote := journal.Remotes[i].ID
	if err := c.sys.RemoveRemote(journal.ID, remote); err != nil {
		return err
	}
	c.complete("SIM0004", remote, database)
	return nil
}

// listJournals implements WRKMQMJRN. It lists the local journal first, then its remote
// journals.
func listJournals(_ context.Context, c *call) error {
	manager, err := c.manager()
	if err != nil {
		return err
	}
	journal, err := c.sys.Journal(manager.Journal())
	if err != nil {
		return err
	}
	rows := [][]string{{"Journal", "Library", "Type", "Database", "Status", "Delivery", "Entries behind"}}
	rows = append(rows, []string{journal.Name, journal.Library, "*LOCAL"})
	for _, r := range journal.Remotes {
		rows = append(rows, []string{
			r.Name, r.Library, "*REMOTE", r.Database, "*" + remoteState(r), deliveryMode(r), strconv.FormatUint(r.Behind, 10),
		})
	}
	c.printTable("Work with Queue Manager Journals", "journals", rows)
	return nil
}

func remoteState(r os400.Remote) string {
	if r.Active {
		return "ACTIVE"
	}
	return "INACTIVE"
}

func deliveryMode(r os400.Remote) string {
	if r.Sync {
		return "*SYNC"
	}
	return "*ASYNC"
}
