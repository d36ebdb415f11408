package ibmi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Receiver is one journal receiver as the system lists it. A journal writes to one
// receiver at a time, from its attach time to its detach time.
type Receiver struct {
	ID             recovery.SegmentID
	Status         string // as reported by the system
	State          recovery.State
	Attach, Detach mq.Timestamp
	Saved          mq.Timestamp // time of the last save; zero if never or unknown
	SaveDoubt      string       // why the SAVED or FREED status is not trusted; usually empty
	ASP            int          // auxiliary storage pool, 1 for the system pool; 0 if unknown
	Bytes          int64
	First, Last    uint64 // sequence numbers of the first and last journal entries; 0 if unknown. A later receiver may restart at 1.
	// links: the receivers that were attached just before and after this one; empty if
	// not reported
	Previous, Next recovery.SegmentID
}

// receiverStates maps the statuses of JOURNAL_RECEIVER_INFO and the codes of the journal
// API to states. A receiver with any other status is never deleted.
var receiverStates = map[string]recovery.State{
	"ATTACHED": recovery.Current, "1": recovery.Current,
	"ONLINE": recovery.Online, "2": recovery.Online,
	"SAVED": recovery.Saved, "3": recovery.Saved,
	"FREED": recovery.Freed, "4": recovery.Freed,
	"PARTIAL": recovery.Partial, "5": recovery.Partial,
	"EMPTY": recovery.Empty, "6": recovery.Empty,
}

// readReceivers returns the receivers of one journal, in response order. t is the
// response of JOURNAL_RECEIVER_INFO, the SQL view of IBM i that lists receivers.
func readReceivers(t *mq.Table, clock wallClock, queueManager, library, journal string) ([]Receiver, error) {
	if missing := t.Missing("JOURNAL_RECEIVER_LIBRARY", "JOURNAL_RECEIVER_NAME", "STATUS", "ATTACH_TIMESTAMP"); len(missing) > 0 {
		return nil, &mq.MissingColumnsError{Columns: missing}
	}
	var receivers []Receiver
	seen := make(map[recovery.SegmentID]int)
	for _, row := range t.Rows() {
		if !row.Is("JOURNAL_LIBRARY", library) || !row.Is("JOURNAL_NAME", journal) {
			continue
		}
		r, err := readReceiver(row, clock, queueManager)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", row.Line, err)
		}
		if line, duplicate := seen[r.ID]; duplicate {
			return nil, fmt.Errorf("line %d: receiver %s is also on line %d", row.Line, r.ID, line)
		}
		seen[r.ID] = row.Line
		receivers = append(receivers, r)
	}
	return receivers, nil
}

func readReceiver(row mq.Row, clock wallClock, queueManager string) (Receiver, error) {
	library := row.Text("JOURNAL_RECEIVER_LIBRARY")
	name := row.Text("JOURNAL_RECEIVER_NAME")
	if !isObjectName(library) || !isObjectName(name) {
		return Receiver{}, fmt.Errorf("invalid receiver name %q in library %q", name, library)
	}
	r := Receiver{
		ID:       recovery.SegmentID{QueueManager: queueManager, Library: library, Name: name},
		Status:   row.Text("STATUS"),
		Previous: readLink(row, "PREVIOUS_JOURNAL_RECEIVER", queueManager, library),
		Next:     readLink(row, "NEXT_JOURNAL_RECEIVER", queueManager, library),
		ASP:      readASP(row),
	}
	r.State = receiverStates[strings.ToUpper(strings.TrimPrefix(r.Status, "*"))]
	attach, err := readTime(row, "ATTACH_TIMESTAMP")
	if err != nil {
		return r, fmt.Errorf("attach time of %s: %w", name, err)
	}
	r.Attach = attach
	detach, err := readTime(row, "DETACH_TIMESTAMP")
	if err != nil {
		return r, fmt.Errorf("detach time of %s: %w", name, err)
	}
	r.Detach = detach
	if r.Attach.IsZero() && r.State != recovery.Empty {
		return r, fmt.Errorf("%s has no attach time: the list was read during a receiver switch", name)
	}
	r.readSaveTime(row, clock)
	first, err := mq.ReadNumber(row, "FIRST_SEQUENCE_NUMBER")
	if err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	r.First = first
	last, err := mq.ReadNumber(row, "LAST_SEQUENCE_NUMBER")
	if err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	r.Last = last
	const maxKilobytes = 1 << 50 // keeps the size in bytes within an int64
	kilobytes, err := mq.ReadNumber(row, "SIZE")
	if err != nil || kilobytes > maxKilobytes {
		return r, fmt.Errorf("size of %s: %q is not a number of kilobytes", name, row.Text("SIZE"))
	}
	r.Bytes = int64(kilobytes) << 10 // SIZE is in units of 1024 bytes
	return r, nil
}

// readTime returns zero for an absent time, which may be shown as the first or last of a calendar.
func readTime(row mq.Row, column string) (mq.Timestamp, error) {
	t, err := mq.ParseTimestamp(row.Text(column))
	if t.Year() <= 1970 || t.Year() == 9999 {
		return mq.Timestamp{}, err
	}
	return t, err
}

// readSaveTime sets r.Saved, if there is such a column, and verifies a SAVED or FREED
// (saved, with its storage freed) status against it. Only a save after the detach covers
// the whole receiver, and a save in the same second may have started before the detach.
// If the check fails, it sets r.SaveDoubt and changes r.State, so that both the plan and
// the deletion guard treat the receiver as never saved.
func (r *Receiver) readSaveTime(row mq.Row, clock wallClock) {
	saved, err := readTime(row, "SAVE_TIMESTAMP")
	r.Saved = saved
	if !row.Has("SAVE_TIMESTAMP") || r.State != recovery.Saved && r.State != recovery.Freed {
		return
	}
	isAfterDetach := clock.isAfter(saved.WholeSeconds(), r.Detach.WholeSeconds())
	if r.State == recovery.Freed { // its storage is gone, so a doubt would be an alarm, and would keep nothing
		isAfterDetach = saved.WholeSeconds().MayBeAfter(r.Detach.WholeSeconds(), clock.zone)
	}
	switch {
	case err != nil:
		r.SaveDoubt = fmt.Sprintf("%s with the invalid save time %q", r.Status, row.Text("SAVE_TIMESTAMP"))
	case saved.IsZero():
		r.SaveDoubt = r.Status + " without a save time"
	case r.Detach.IsZero():
		r.SaveDoubt = r.Status + " at " + saved.String() + ", but its detach time is unknown"
	case !isAfterDetach:
		r.SaveDoubt = r.Status + " at " + saved.String() + ", not after it was detached at " + r.Detach.String()
	default:
		return
	}
	if r.State == recovery.Saved {
		r.State = recovery.Online
	} else {
		r.State = recovery.Partial // freed, and the save may be incomplete
	}
}

// readASP returns a receiver's pool number, or 0 if it is unknown. 1 is the system pool,
// 2 to 32 are user pools and 33 to 255 are independent pools.
func readASP(row mq.Row) int {
	number, err := mq.ReadNumber(row, "JOURNAL_RECEIVER_ASP_NUMBER")
	if err != nil || number > maxPool {
		return 0
	}
	return int(number)
}

// readLink returns the previous or next receiver that the given column names. Special
// values such as *NONE mean that there is none. If the row gives no library for it, it is
// in the given library, that of the row's own receiver.
func readLink(row mq.Row, column, queueManager, library string) recovery.SegmentID {
	name := row.Text(column)
	if name == "" || strings.HasPrefix(name, "*") {
		return recovery.SegmentID{}
	}
	if other := row.Text(column + "_LIBRARY"); other != "" {
		library = other
	}
	return recovery.SegmentID{QueueManager: queueManager, Library: library, Name: name}
}

// listReceivers queries the journal's receivers and stores them in jr in chain order,
// that is, in the order in which they were attached. It returns false if the list could
// not be read.
func (jr *journalReader) listReceivers() bool {
	journal := jr.state.Journal
	query := fmt.Sprintf("QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='%s' JOURNAL_NAME='%s'", journal.Library, journal.Name)
	t, ok := jr.queryTable(query, requiredQuery)
	if !ok {
		return false
	}
	receivers, err := readReceivers(t, jr.clock, jr.Target.Name, journal.Library, journal.Name)
	if err != nil {
		jr.AddError(mq.Query{Language: mq.SQL, QueueManager: jr.Target.Name, Text: query}, err)
		return false
	}
	jr.chain, err = orderChain(receivers, jr.clock)
	if err != nil {
		code := finding.ResponseInvalid
		if errors.As(err, new(*orderError)) {
			code = finding.SegmentOrderUnknown
		}
		jr.AddFinding(code, "%v", err)
		jr.chain = receiverChain{receivers: receivers} // for display only; deletion is blocked
	}
	jr.checkComplete(t)
	jr.checkAttached()
	for _, r := range receivers {
		if r.SaveDoubt != "" {
			jr.Report(finding.New(finding.NotSaved, "%s is %s; it is treated as never saved", r.ID, r.SaveDoubt).
				About(r.ID.Name).WithSeverity(finding.Info).WithRemedy("No action needed. The plan says so if it waits for another save."))
		}
	}
	jr.state.Receivers = jr.chain.receivers
	jr.state.Breaks = jr.chain.breaks
	jr.listed = make(map[recovery.SegmentID]Receiver, len(receivers))
	for _, r := range receivers {
		jr.listed[r.ID] = r
	}
	return true
}

// checkComplete compares the receiver list with the journal's own information. A user
// with authority to only some receivers gets a list that looks like a short chain, and a
// list without journal columns may include another journal's receivers. Receivers that
// were never attached are not counted.
func (jr *journalReader) checkComplete(t *mq.Table) {
	journal := jr.state.Journal
	listed := len(jr.chain.receivers)
	attached := slices.ContainsFunc(jr.chain.receivers, func(r Receiver) bool {
		return r.ID.Name == journal.Attached.Name && (journal.Attached.Library == "" || r.ID.Library == journal.Attached.Library)
	})
	switch {
	case listed == 0:
		jr.AddFinding(finding.ListIncomplete, "no receiver of %s/%s is listed", journal.Library, journal.Name)
	case listed < journal.Receivers:
		jr.AddFinding(finding.ListIncomplete, "%d receivers are listed, but %s/%s has %d", listed, journal.Library, journal.Name, journal.Receivers)
	case journal.Attached.Name != "" && !attached:
		jr.AddFinding(finding.ListIncomplete, "%s is attached to %s/%s but not listed", journal.Attached, journal.Library, journal.Name)
	case journal.Receivers == 0 && !jr.chain.fullyLinked():
		jr.AddFinding(finding.ListIncomplete, "the receiver list may be incomplete: %s/%s does not report how many receivers it has, and they have no links", journal.Library, journal.Name)
	case listed > journal.Receivers && journal.Receivers > 0 && len(t.Missing("JOURNAL_LIBRARY", "JOURNAL_NAME")) > 0:
		jr.AddFinding(finding.ResponseInvalid, "%d receivers are listed without their journal, but %s/%s has %d",
			listed, journal.Library, journal.Name, journal.Receivers)
	}
}

// checkAttached verifies that the journal and the list agree on the attached receiver.
// The journal was queried before the list, so it may have switched receivers in between:
// the receiver that it reported may also be the second newest, if the newest is attached.
func (jr *journalReader) checkAttached() {
	attached := jr.state.Journal.Attached
	listed := jr.chain.receivers
	for i, r := range listed {
		same := r.ID.Name == attached.Name && (attached.Library == "" || r.ID.Library == attached.Library)
		if !same || r.State == recovery.Current {
			continue
		}
		if switchedMeanwhile := i+2 == len(listed) && listed[i+1].State == recovery.Current; !switchedMeanwhile {
			jr.AddFinding(finding.SegmentOrderUnknown, "%s/%s reports %s as attached, but it is listed as %s",
				jr.state.Journal.Library, jr.state.Journal.Name, r.ID, r.State)
		}
	}
}
