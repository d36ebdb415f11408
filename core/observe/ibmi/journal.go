package ibmi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// JournalState is the observed state of an IBM i queue manager's journal: the inventory
// for core/recovery, and details for the report.
type JournalState struct {
	// QueuesIntact is set if the queues were checked, and none is damaged.
	QueuesIntact bool

	Inventory  recovery.Inventory
	Library    string // the queue manager's library; set even if its journal was not found
	Journal    Journal
	Receivers  []Receiver          // in attach order, excluding those never attached
	Breaks     []int               // each index i marks missing receivers between Receivers[i-1] and Receivers[i]
	PastPoints []observe.PastPoint // recovery points that earlier runs observed, oldest first
	Reverted   bool                // a recovery point moved back, and no run with --apply has recorded that yet
	Messages   Notices

	places map[observe.CopyKey]recovery.Place // by receiverKey; see Locate
}

// Journal describes the local journal of a queue manager.
type Journal struct {
	Library, Name  string
	Attached       recovery.SegmentID
	MessageQueue   recovery.SegmentID // library and name of the journal's message queue
	SystemDeletes  bool               // DLTRCV(*YES): the system deletes detached receivers itself
	SizeOption     string             // RCVSIZOPT, which bounds the sequence numbers
	Receivers      int                // number of receivers according to the journal; 0 if unknown
	RemoteJournals int                // number of remote journals; -1 if unknown

	hasDeleteOption bool // the response has DELETE_RECEIVER_OPTION
}

// Notices holds relevant messages other than recovery points.
type Notices struct {
	Damaged []string // AMQ7472 (object damaged) messages since the media recovery point
}

// ReadJournal observes the journal of a queue manager.
//
// It reads the recovery points and then lists the receivers. To detect a change during
// the listing, it then reads one source of recovery points again: the user space (an IBM
// i data object) AMQJRNINF. The first reading is used; the point in the second must not
// be older.
//
// Missing data becomes a critical finding in the inventory, which blocks deletion. An
// error is returned only if ctx is done.
func ReadJournal(ctx context.Context, querier mq.Querier, target mq.Target) (JournalState, error) {
	jr := &journalReader{Observer: observe.NewObserver(ctx, querier, target)}
	jr.state.Inventory = recovery.Inventory{QueueManager: target.Name, Ordered: true}
	jr.Inventory = &jr.state.Inventory
	jr.SetZone()
	jr.clock = wallClock{jr.Zone}
	if jr.findJournal() {
		jr.readPoints()
		if jr.listReceivers() {
			jr.recheckUserSpace()
			jr.ReadManifests(receiverCopyRules, "")
			jr.ReadAgentState()
			jr.notes = jr.ReadNotes()
			jr.state.PastPoints = jr.PastPoints
			jr.buildInventory()
			jr.readOperatorMessages()
			jr.reportRemovedMessages()
			jr.markDamagedReceivers()
			jr.RememberFailedRecoveries(jr.recoveryMessages(), jr.isReplaced)
			jr.keepForRemotes()
			jr.reportUnchecked()
		} else {
			jr.readOperatorMessages() // a damaged journal may be why the list failed
		}
		jr.reportDamagedObjects()
	}
	jr.checkStandby()
	jr.state.Inventory.Observed = jr.Observed
	if err := ctx.Err(); err != nil {
		return jr.state, fmt.Errorf("reading the journal of %s: %w", target.Name, err)
	}
	return jr.state, nil
}

// checkStandby discards the observation of a standby instance, whose journal is normally
// a remote journal.
func (jr *journalReader) checkStandby() {
	if !jr.isStopped && !finding.Has(jr.Inventory.Findings, finding.LogNotIdentified) {
		return
	}
	if _, body, _ := jr.queryStatus(); jr.isStandby(body) {
		jr.state = JournalState{Inventory: recovery.Inventory{QueueManager: jr.Target.Name}}
		jr.AddFinding(finding.Standby, "this system does not have the active instance: %s", mq.UnavailableMessage(body))
	}
}

// isStandby judges the response to DISPLAY QMSTATUS, after findJournal. MQ may answer as for a
// stopped queue manager, but that has a local journal.
func (jr *journalReader) isStandby(status []byte) bool {
	isUnavailable := mq.UnavailablePattern.Match(status) && !mq.UnknownManagerPattern.Match(status)
	return bytes.Contains(status, []byte(mq.StandbyMessage)) || isUnavailable && jr.isReplica
}

// journalReader holds the working state of [ReadJournal].
type journalReader struct {
	observe.Observer
	clock            wallClock // compares the system's local times
	state            JournalState
	points           []recoveryPoint
	notes            []agentstate.Note
	managerMessages  []message                       // those of QMQMMSG that matter, oldest first
	operatorMessages []message                       // those of QSYSOPR and of the journal's queue that matter
	openMessages     []recovery.KnownSegment         // see remember
	firstReading     recoveryPoint                   // AMQJRNINF before the listing
	pointsSentAt     mq.Timestamp                    // when the newest recovery point message was sent; zero if unknown
	chain            receiverChain                   // the receivers on the system, in attach order
	listed           map[recovery.SegmentID]Receiver // the receivers in the system's listing
	archive          *archiveIndex                   // the receivers that have a copy in a store

	// contradicted has, by the source of a point, the listed receiver that its time falls in, although MQ
	// reports its receiver as not on the system; see locateDeleted.
	contradicted map[string]string

	statusAt      time.Time // of the response to DISPLAY QMSTATUS; zero if unknown
	isStopped     bool      // DISPLAY QMSTATUS found the queue manager unavailable
	statusMissing bool      // DISPLAY QMSTATUS returned no STATUS
	remotesSeen   bool      // REMOTE_JOURNAL_INFO was read

	hasUnreadRemote bool // a row of REMOTE_JOURNAL_INFO was not understood
	isReplica       bool // the library has a remote journal, and no local one
}

// queryNeed says whether a plan depends on a query.
type queryNeed bool

const (
	requiredQuery queryNeed = false
	optionalQuery queryNeed = true
)

// queryTable runs an SQL query and parses the response. A failed query adds a critical
// finding unless need is optionalQuery.
func (jr *journalReader) queryTable(text string, need queryNeed) (*mq.Table, bool) {
	send := jr.Require
	if need == optionalQuery {
		send = jr.Try
	}
	body, ok := send(mq.SQL, text)
	if !ok {
		return nil, false
	}
	t, err := mq.ReadTable(body)
	if err != nil {
		jr.AddError(mq.Query{Language: mq.SQL, QueueManager: jr.Target.Name, Text: text}, err)
		return nil, false
	}
	return t, true
}

// mqsIni records the library of each queue manager.
const mqsIni = "/QIBM/UserData/mqm/mqs.ini"

// simpleName matches the queue manager names whose library is QM plus the name (QMTEST
// for TEST). For other names, MQ generates a unique library name.
var simpleName = lazyregexp.New(`^[A-Z0-9$#@]{1,8}$`)

// findLibrary returns the queue manager library from the configuration, mqs.ini or the
// naming convention, in that order.
func (jr *journalReader) findLibrary() (string, bool) {
	if jr.Target.Library != "" {
		if !isObjectName(jr.Target.Library) {
			jr.AddFinding(finding.LogNotIdentified, "the configured library %q is not a valid name", jr.Target.Library)
			return "", false
		}
		return jr.Target.Library, jr.agreesWithIni(jr.Target.Library)
	}
	if body, ok := jr.Try(mq.File, mqsIni); ok {
		library, err := iniLibrary(body, jr.Target.Name)
		if err != nil {
			jr.AddFinding(finding.LogNotIdentified, "%s: %v", mqsIni, err)
			return "", false
		}
		return library, true
	}
	if simpleName.MatchString(jr.Target.Name) {
		return "QM" + jr.Target.Name, true
	}
	jr.AddFinding(finding.LogNotIdentified, "no library is configured, %s could not be read, and the queue manager name does not imply library QM%s",
		mqsIni, jr.Target.Name)
	return "", false
}

// agreesWithIni checks a configured library against mqs.ini, if that is readable. A
// mismatch means that one of them belongs to another queue manager.
func (jr *journalReader) agreesWithIni(configured string) bool {
	body, ok := jr.Try(mq.File, mqsIni)
	if !ok {
		return true
	}
	if library, err := iniLibrary(body, jr.Target.Name); err == nil && library != configured {
		jr.AddFinding(finding.LogNotIdentified, "library %s is configured or recorded, but %s has %s", configured, mqsIni, library)
		return false
	}
	return true
}

// iniLibrary returns the Library of the QueueManager stanza with the given Name. It
// tolerates uneven indentation and blanks around "=". A missing, invalid or conflicting
// value is an error.
func iniLibrary(body []byte, queueManager string) (string, error) {
	var stanza, name, library string
	var found []string
	// A stanza is evaluated when the next one begins, so add a dummy after the last.
	for line := range strings.Lines(string(body) + "\n\nend:\n") {
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, "=")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case !isSetting && strings.HasSuffix(line, ":"):
			if stanza == "QueueManager:" && name == queueManager {
				found = append(found, library)
			}
			stanza = line
			name = ""
			library = ""
		case strings.TrimSpace(key) == "Name":
			name = strings.TrimSpace(value)
		case strings.TrimSpace(key) == "Library":
			library = strings.TrimSpace(value)
		}
	}
	found = slices.Compact(found)
	switch {
	case len(found) == 0:
		return "", fmt.Errorf("no QueueManager stanza with Name=%s", queueManager)
	case len(found) > 1:
		return "", fmt.Errorf("the stanzas with Name=%s have different libraries: %s", queueManager, strings.Join(found, " and "))
	case !isObjectName(found[0]):
		return "", fmt.Errorf("the stanza with Name=%s has an invalid library %q", queueManager, found[0])
	}
	return found[0], nil
}

var journalName = lazyregexp.New(`^AMQ[A-Z]JRN$`)

// findJournal finds the queue manager's local journal, AMQxJRN. The letter x is not
// always A, and the library may also hold a remote journal.
func (jr *journalReader) findJournal() bool {
	library, ok := jr.findLibrary()
	if !ok {
		return false
	}
	jr.state.Library = library
	query := "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='" + library + "'"
	t, ok := jr.queryTable(query, requiredQuery)
	if !ok {
		return false
	}
	if missing := t.Missing("JOURNAL_NAME", "JOURNAL_LIBRARY"); len(missing) > 0 {
		jr.AddError(mq.Query{Language: mq.SQL, QueueManager: jr.Target.Name, Text: query}, &mq.MissingColumnsError{Columns: missing})
		return false
	}
	var local []mq.Row
	for _, row := range t.Rows() {
		isLocal := specialValue(row, "JOURNAL_TYPE") == "LOCAL" || !t.Has("JOURNAL_TYPE")
		if row.Text("JOURNAL_LIBRARY") == library && journalName.MatchString(row.Text("JOURNAL_NAME")) && isLocal {
			local = append(local, row)
		}
	}
	if len(local) == 0 { // IBM i omits the journals to which the user is not authorized
		jr.isReplica = slices.ContainsFunc(t.Rows(), func(row mq.Row) bool {
			return row.Text("JOURNAL_LIBRARY") == library && specialValue(row, "JOURNAL_TYPE") == "REMOTE"
		})
		jr.AddFinding(finding.LogNotIdentified, "library %s has no local AMQxJRN journal, or the user has no authority to it; run mqhk target check", library)
		return false
	}
	if len(local) > 1 {
		jr.AddFinding(finding.LogNotIdentified, "library %s has %d local AMQxJRN journals; expected one", library, len(local))
		return false
	}
	return jr.readJournalRow(local[0], library)
}

// specialValue returns a cell in upper case and without a leading asterisk. IBM i's SQL
// services report a special value such as *LOCAL with or without it.
func specialValue(row mq.Row, column string) string {
	return strings.TrimPrefix(strings.ToUpper(row.Text(column)), "*")
}

// nonNullColumns always have a value in JOURNAL_INFO for a local journal with an attached
// receiver. An older release may lack a column, but an empty cell indicates a truncated
// row.
var nonNullColumns = []string{
	"ATTACHED_JOURNAL_RECEIVER_NAME", "ATTACHED_JOURNAL_RECEIVER_LIBRARY",
	"NUMBER_JOURNAL_RECEIVERS", "NUMBER_REMOTE_JOURNALS",
}

// readJournalRow stores the journal's row of JOURNAL_INFO in jr.state. If the row is
// invalid, it adds a finding and returns false.
func (jr *journalReader) readJournalRow(row mq.Row, library string) bool {
	for _, column := range nonNullColumns {
		if _, hasValue := row.Get(column); !hasValue && row.Has(column) {
			jr.AddFinding(finding.ResponseInvalid, "QSYS2.JOURNAL_INFO: line %d: no %s of %s/%s", row.Line, column, library, row.Text("JOURNAL_NAME"))
			return false
		}
	}
	count, countErr := mq.ReadNumber(row, "NUMBER_JOURNAL_RECEIVERS")
	remotes, remotesErr := mq.ReadNumber(row, "NUMBER_REMOTE_JOURNALS")
	if err := errors.Join(countErr, remotesErr); err != nil || count > 1<<31 || remotes > 1<<31 {
		jr.AddFinding(finding.ResponseInvalid, "QSYS2.JOURNAL_INFO: line %d: %d receivers, %d remote journals: %v", row.Line, count, remotes, err)
		return false
	}
	id := func(libraryColumn, nameColumn string) recovery.SegmentID {
		return recovery.SegmentID{QueueManager: jr.Target.Name, Library: row.Text(libraryColumn), Name: row.Text(nameColumn)}
	}
	journal := Journal{
		Library:         library,
		Name:            row.Text("JOURNAL_NAME"),
		Attached:        id("ATTACHED_JOURNAL_RECEIVER_LIBRARY", "ATTACHED_JOURNAL_RECEIVER_NAME"),
		MessageQueue:    id("MESSAGE_QUEUE_LIBRARY", "MESSAGE_QUEUE"),
		SystemDeletes:   specialValue(row, "DELETE_RECEIVER_OPTION") == "YES",
		SizeOption:      specialValue(row, "RECEIVER_MAXIMUM_SIZE"),
		Receivers:       int(count),
		RemoteJournals:  int(remotes),
		hasDeleteOption: row.Has("DELETE_RECEIVER_OPTION"),
	}
	if !row.Has("NUMBER_REMOTE_JOURNALS") {
		journal.RemoteJournals = -1
	}
	if state := specialValue(row, "JOURNAL_STATE"); state != "" && state != "ACTIVE" {
		f := finding.New(finding.LogError, "journal %s/%s is in state *%s instead of *ACTIVE, so it may not record what a recovery needs",
			library, journal.Name, state)
		jr.Report(f.About(journal.Name).WithSeverity(finding.Critical).
			WithRemedy("Run `CHGJRN JRN(%s/%s) JRNSTATE(*ACTIVE)`, and then `{images}`.", library, journal.Name))
	}
	jr.state.Journal = journal
	jr.state.Inventory.Incarnation = library + "/" + journal.Name
	return true
}

// optionalChecks lists the optional queries, each by the start of its text, with a
// description of what goes unchecked if the query fails.
var optionalChecks = []struct{ prefix, description string }{
	{"DISPLAY QMSTATUS", "whether the queue manager is running (DISPLAY QMSTATUS)"},
	{"QSYS2.MESSAGE_QUEUE_INFO", "AMQ7460 and AMQ7462, and whether a recovery missed an entry (AMQ7432), no " +
		"receiver could be attached (CPI70E3), journaling has stopped (CPA7090) or " +
		"a job is waiting (CPA7025, CPA705E) (MESSAGE_QUEUE_INFO)"},
}

// reportUnchecked lists the skipped checks in one finding. It does not affect the
// verdicts.
func (jr *journalReader) reportUnchecked() {
	var skipped []string
	for _, check := range optionalChecks {
		for _, failure := range jr.Failures {
			if !strings.HasPrefix(failure.Text, check.prefix) {
				continue
			}
			if failure.Reason != "" {
				skipped = append(skipped, check.description+": "+failure.Reason)
			} else {
				skipped = append(skipped, check.description)
			}
			break
		}
	}
	if jr.statusMissing {
		skipped = append(skipped, "whether the queue manager is running: DISPLAY QMSTATUS returned no STATUS")
	}
	if !jr.state.Journal.hasDeleteOption {
		skipped = append(skipped, "whether the system deletes receivers itself (DELETE_RECEIVER_OPTION)")
	}
	if jr.state.Journal.RemoteJournals < 0 && !jr.remotesSeen {
		skipped = append(skipped, "whether a remote journal still needs receivers (NUMBER_REMOTE_JOURNALS, REMOTE_JOURNAL_INFO)")
	}
	if jr.state.Journal.Receivers == 0 {
		skipped = append(skipped, "how many receivers the journal has (NUMBER_JOURNAL_RECEIVERS)")
	}
	if jr.Observed.IsZero() {
		skipped = append(skipped, "whether a recovery point is in the future: the responses have no time (CLOCK)")
	}
	if len(skipped) > 0 {
		jr.AddFinding(finding.NotChecked, "not checked: %s", strings.Join(skipped, "; "))
	}
}
