package ibmi_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// model is the true history of a journal. It answers queries, and serves as the oracle:
// an independent calculation of what may be deleted. It stores absolute times, but its
// responses show only local wall-clock times, which can go back. Receivers are identified
// by their index in the slices, oldest first.
//
// The restart entry and the media entry are the journal entries at which a restart and a
// media recovery begin to read. They are the two recovery points.
type model struct {
	attachTimes []time.Time // real attach times, increasing; the last receiver is still attached
	states      []string    // receiver statuses; the last is ATTACHED, and the German GESICHERT stands for a status that mqhk does not know
	present     []bool      // whether the receiver is on the system
	stored      []bool      // whether a verified copy of the receiver is in the store
	restart     int         // receiver that holds the restart entry
	// receiver that holds the media recovery entry
	media      int
	entryTimes [2]time.Time // real times of the two entries, indexed by restartPoint and mediaPoint
	now        time.Time

	wallClock    func(time.Time) time.Time // converts a real time to the system's local time, expressed as if it were UTC
	zone         string                    // the target's time zone; empty if not configured
	reportsNames bool                      // MQ reports the receiver name of each recovery point
	reportsTimes bool                      // MQ's messages report the time of each recovery point
	hasLinks     bool                      // each receiver names the previous and the next one; otherwise the response is sorted by attach time
	hasMessages  bool                      // the message queue has AMQ7460 (restart point) and AMQ7462 (media recovery point)

	hasSequenceNumbers bool          // receivers and copies have sequence numbers
	forkAt             int           // last receiver shared with another history of the journal; see drawOtherIncarnation
	otherShift         time.Duration // added to that history's attach times after forkAt; 0 if there is no other history
}

// The two recovery points, as indexes into model.entryTimes.
const (
	restartPoint = 0
	mediaPoint   = 1
)

// dstEnds lists time zones, each with a time shortly before its daylight saving ends in
// 2026. The zones differ in when the clock goes back (at night or at midnight) and by how
// much (half an hour, one hour or two hours).
var dstEnds = []struct {
	zone      string
	dayBefore time.Time
}{
	{"Europe/Berlin", time.Date(2026, 10, 24, 12, 0, 0, 0, time.UTC)},
	{"America/Santiago", time.Date(2026, 4, 4, 12, 0, 0, 0, time.UTC)},
	{"Africa/Cairo", time.Date(2026, 10, 29, 6, 0, 0, 0, time.UTC)},
	{"Australia/Lord_Howe", time.Date(2026, 4, 4, 0, 0, 0, 0, time.UTC)},
	{"Antarctica/Troll", time.Date(2026, 10, 24, 12, 0, 0, 0, time.UTC)},
}

// drawModel draws a journal with one of three clocks: in a time zone that is configured
// in the target, in a zone that is not configured, or set back manually. Half of the
// journals start shortly before daylight saving ends. If no attach time reveals that the
// clock was set back, MQ reports receiver names, since nothing else could locate the
// recovery points.
func drawModel(t *rapid.T) model {
	journal := model{reportsNames: true, reportsTimes: true, hasLinks: rapid.IntRange(0, 3).Draw(t, "linked") > 0, hasMessages: rapid.Bool().Draw(t, "messages")}
	dstEnd := rapid.SampledFrom(dstEnds).Draw(t, "zone")
	location, err := time.LoadLocation(dstEnd.zone)
	if err != nil {
		t.Fatal(err)
	}
	at := dstEnd.dayBefore
	if rapid.Bool().Draw(t, "any day") {
		at = at.AddDate(0, 0, -int(uniform(rapid.Uint64().Draw(t, "day"))%365))
	}
	at = at.Add(time.Duration(uniform(rapid.Uint64().Draw(t, "start"))%1800) * time.Minute)
	inZone := func(r time.Time) time.Time { return mq.LocalTimestamp(r.In(location)).Time }
	n := rapid.IntRange(1, 24).Draw(t, "receivers")
	for range n {
		journal.attachTimes = append(journal.attachTimes, at)
		at = at.Add(30*time.Second + time.Duration(uniform(rapid.Uint64().Draw(t, "seconds attached"))%(5*3600))*time.Second)
	}
	journal.now = at
	wasSetBack := false
	switch rapid.IntRange(0, 2).Draw(t, "clock") {
	case 0: // the zone is configured
		journal.wallClock, journal.zone = inZone, dstEnd.zone
		journal.reportsNames = rapid.Bool().Draw(t, "named")
	case 1: // the zone is not configured
		journal.wallClock = inZone
		journal.reportsNames = rapid.Bool().Draw(t, "named")
	case 2: // the clock was set back manually
		wasSetBack = true
		setBackAt := journal.attachTimes[0].Add(time.Duration(rapid.IntRange(0, int(journal.now.Sub(journal.attachTimes[0])/time.Second)).Draw(t, "set back at")) * time.Second)
		setBackBy := time.Duration(rapid.IntRange(1, 5*3600).Draw(t, "set back by")) * time.Second
		journal.wallClock = func(r time.Time) time.Time {
			if r.Before(setBackAt) {
				return r
			}
			return r.Add(-setBackBy)
		}
		journal.reportsNames = !journal.attachTimesGoBack() || rapid.Bool().Draw(t, "named")
	}
	if journal.reportsNames && rapid.IntRange(0, 4).Draw(t, "untimed") == 0 {
		journal.reportsTimes = false // only in the messages; the user space AMQJRNINF always has a time
	}
	journal.drawStates(t, n)
	journal.drawOtherIncarnation(t, n)
	journal.entryTimes[restartPoint] = journal.drawEntry(t, "restart")
	journal.entryTimes[mediaPoint] = journal.drawEntry(t, "media")
	journal.restart, journal.media = journal.receiverOf(journal.entryTimes[restartPoint]), journal.receiverOf(journal.entryTimes[mediaPoint])
	if wasSetBack {
		// A deleted receiver is reported by time alone, which is unreliable if the clock
		// was set back unnoticed (docs/limits.md).
		journal.present[journal.restart], journal.present[journal.media] = true, true
	}
	return journal
}

// drawStates draws, for each of n receivers, its status, whether it is on the system and
// whether the store has a copy.
func (m *model) drawStates(t *rapid.T, n int) {
	// In about half of the journals, the oldest receivers are already deleted.
	deletedCount := max(0, rapid.IntRange(-n, n-1).Draw(t, "deleted"))
	unusualStates := rapid.IntRange(0, 3).Draw(t, "unusual states") == 0
	statuses := []string{"SAVED", "SAVED", "SAVED", "ONLINE"}
	if unusualStates {
		statuses = append(statuses, "FREED", "PARTIAL", "GESICHERT")
	}
	for i := range n {
		state := "ATTACHED"
		if i < n-1 {
			state = rapid.SampledFrom(statuses).Draw(t, "state")
		}
		m.states = append(m.states, state)
		m.present = append(m.present, i >= deletedCount)
		m.stored = append(m.stored, i < n-1 && rapid.IntRange(0, 9).Draw(t, "stored") < 7)
	}
	// Occasionally, one receiver in the middle of the chain is missing too.
	if hole := rapid.IntRange(0, 9*n).Draw(t, "hole"); hole > deletedCount && hole < n-1 {
		m.present[hole] = false
	}
}

// drawOtherIncarnation may add to the store the copies of another incarnation, that is,
// another history of the journal with the same receiver names. After a restore, the two
// share the receivers up to forkAt. If the queue manager was re-created, forkAt is -1 and
// they share none.
func (m *model) drawOtherIncarnation(t *rapid.T, n int) {
	m.hasSequenceNumbers = rapid.Bool().Draw(t, "numbered")
	if !rapid.Bool().Draw(t, "other incarnation") {
		return
	}
	m.forkAt = rapid.IntRange(-1, n-1).Draw(t, "fork")
	m.otherShift = time.Duration(2+uniform(rapid.Uint64().Draw(t, "shift"))%(8*3600)) * time.Second
	if rapid.Bool().Draw(t, "earlier") {
		m.otherShift = -m.otherShift
	}
}

// writeOtherManifests writes the manifests of the other incarnation, which has the same
// names and sequence numbers.
func (m *model) writeOtherManifests(b *strings.Builder) {
	if m.otherShift == 0 {
		return
	}
	wallTime := func(i int) time.Time {
		at := m.now
		if i < len(m.attachTimes) {
			at = m.attachTimes[i]
		}
		if i > m.forkAt {
			at = at.Add(m.otherShift)
		}
		return m.wallClock(at).Truncate(time.Second)
	}
	for i := max(m.forkAt, 0); i < len(m.attachTimes); i++ {
		ownDetachTime, err := time.Parse("2006-01-02-15.04.05.000000", m.detachTime(i))
		if err == nil && wallTime(i+1).Sub(ownDetachTime).Abs() <= time.Second {
			continue // indistinguishable by wall-clock time
		}
		fmt.Fprintf(b, "vault,QMQM1,%s,%s,%s,%s,YES\n", receiverName(i), formatTime(wallTime(i)), formatTime(wallTime(i+1)), m.sequenceNumbers(i))
	}
}

// sequenceNumbers returns the first and last sequence number of a receiver as CSV.
func (m *model) sequenceNumbers(i int) string {
	if !m.hasSequenceNumbers {
		return ","
	}
	return fmt.Sprintf("%d,%d", i*10+1, i*10+10)
}

// attachTimesGoBack reports whether the attach times show that the clock went back.
func (m *model) attachTimesGoBack() bool {
	for i := 1; i < len(m.attachTimes); i++ {
		if m.wallClock(m.attachTimes[i]).Before(m.wallClock(m.attachTimes[i-1]).Truncate(time.Second)) {
			return true
		}
	}
	return false
}

// drawEntry draws the real time of a journal entry. One in ten is within a second of a
// receiver switch: just after its receiver is attached, or just before it is detached.
func (m *model) drawEntry(t *rapid.T, label string) time.Time {
	i := rapid.IntRange(0, len(m.attachTimes)-1).Draw(t, label)
	end := m.now
	if i+1 < len(m.attachTimes) {
		end = m.attachTimes[i+1]
	}
	span := int(end.Sub(m.attachTimes[i]) / time.Millisecond)
	offset := int(uniform(rapid.Uint64().Draw(t, label+" offset")) % uint64(span))
	switch uniform(rapid.Uint64().Draw(t, label+" edge")) % 20 {
	case 0:
		offset %= 1000
	case 1:
		offset = span - 1 - offset%1000
	}
	return m.attachTimes[i].Add(time.Duration(offset) * time.Millisecond)
}

// uniform makes rapid's draws, which favour small numbers, uniform (splitmix64).
func uniform(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// receiverOf returns the index of the receiver that really holds an entry.
func (m *model) receiverOf(entry time.Time) int {
	for i := len(m.attachTimes) - 1; i > 0; i-- {
		if !m.attachTimes[i].After(entry) {
			return i
		}
	}
	return 0
}

func receiverName(i int) string { return fmt.Sprintf("AMQA%06d", (99990+i)%100000) } // wraps within the chain

func formatTime(t time.Time) string { return t.Format("2006-01-02-15.04.05.000000") }

func (m *model) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	response := mq.Response{At: m.clockTime()}
	switch {
	case strings.HasPrefix(q.Text, "QSYS2.JOURNAL_INFO"):
		response.Body = m.journalInfo()
	case strings.HasPrefix(q.Text, "QSYS2.JOURNAL_RECEIVER_INFO"):
		response.Body = m.receiverInfo()
	case strings.HasSuffix(q.Text, "MESSAGE_QUEUE_NAME='QMQMMSG'") && m.hasMessages:
		response.Body = m.messages()
	case q.Language == mq.UsrSpc:
		older := restartPoint // AMQJRNINF has only the older of the two points
		if m.entryTimes[mediaPoint].Before(m.entryTimes[restartPoint]) {
			older = mediaPoint
		}
		response.Body = []byte(m.tokens(older, true /* forUserSpace */))
	case q.Language == mq.Store:
		response.Body = m.manifests()
	case q.Language.ServedByAgent(): // empty response: no holds, notes or history
	default:
		return response, &mq.NoResponseError{Query: q}
	}
	return response, nil
}

// clockTime returns the current time with the wall clock's offset.
func (m *model) clockTime() time.Time {
	offset := m.wallClock(m.now).Sub(m.now)
	return m.now.In(time.FixedZone("", int(offset/time.Second)))
}

func (m *model) journalInfo() []byte {
	count := 0
	for _, p := range m.present {
		if p {
			count++
		}
	}
	return fmt.Appendf(nil, "JOURNAL_NAME,JOURNAL_LIBRARY,JOURNAL_TYPE,ATTACHED_JOURNAL_RECEIVER_NAME,NUMBER_JOURNAL_RECEIVERS,NUMBER_REMOTE_JOURNALS\nAMQAJRN,QMQM1,LOCAL,%s,%d,0\n",
		receiverName(len(m.attachTimes)-1), count)
}

func (m *model) detachTime(i int) string {
	if i+1 == len(m.attachTimes) {
		return ""
	}
	return formatTime(m.wallClock(m.attachTimes[i+1]).Truncate(time.Second))
}

func (m *model) receiverInfo() []byte {
	var b strings.Builder
	b.WriteString("JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS,SIZE,ATTACH_TIMESTAMP,DETACH_TIMESTAMP,FIRST_SEQUENCE_NUMBER,LAST_SEQUENCE_NUMBER,PREVIOUS_JOURNAL_RECEIVER,NEXT_JOURNAL_RECEIVER\n")
	for _, i := range m.listing() {
		previous, next := "", ""
		if i > 0 && m.hasLinks {
			previous = receiverName(i - 1)
		}
		if i+1 < len(m.attachTimes) && m.hasLinks {
			next = receiverName(i + 1)
		}
		fmt.Fprintf(&b, "QMQM1,%s,%s,100,%s,%s,%s,%s,%s\n", receiverName(i), m.states[i], formatTime(m.wallClock(m.attachTimes[i]).Truncate(time.Second)), m.detachTime(i), m.sequenceNumbers(i), previous, next)
	}
	return []byte(b.String())
}

// listing returns the receivers in response order: newest first if they have links, since
// the order must not matter, and otherwise sorted by attach time.
func (m *model) listing() []int {
	var list []int
	for i := range slices.Backward(m.attachTimes) {
		if m.present[i] {
			list = append(list, i)
		}
	}
	if !m.hasLinks {
		slices.SortFunc(list, func(a, b int) int { return m.wallClock(m.attachTimes[a]).Compare(m.wallClock(m.attachTimes[b])) })
	}
	return list
}

// tokens returns the values (receiver, library and time) with which MQ describes a
// recovery point in a message or, if forUserSpace is set, in the user space AMQJRNINF.
// point is restartPoint or mediaPoint. Asterisks stand for a deleted receiver.
func (m *model) tokens(point int, forUserSpace bool) string {
	holder := []int{m.restart, m.media}[point]
	receiver, entryTime := "", m.wallClock(m.entryTimes[point]).Format("20060102150405.000")
	switch {
	case !m.present[holder]:
		receiver = "**********"
	case m.reportsNames:
		receiver = receiverName(holder)
	}
	if !m.reportsTimes && !forUserSpace {
		entryTime = ""
	}
	return fmt.Sprintf("%-10s%-10s%s", receiver, "QMQM1", strings.Replace(entryTime, ".", "", 1))
}

func (m *model) messages() []byte {
	sent := formatTime(m.wallClock(m.now))
	return fmt.Appendf(nil, "MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TOKENS\nAMQ7460,%s,%s\nAMQ7462,%s,%s\n", sent, m.tokens(restartPoint, false), sent, m.tokens(mediaPoint, false))
}

func (m *model) manifests() []byte {
	var b strings.Builder
	b.WriteString("STORE,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,VERIFIED\n")
	m.writeOtherManifests(&b)
	for i, stored := range m.stored {
		if stored {
			fmt.Fprintf(&b, "vault,QMQM1,%s,%s,%s,%s,YES\n", receiverName(i), formatTime(m.wallClock(m.attachTimes[i]).Truncate(time.Second)), m.detachTime(i), m.sequenceNumbers(i))
		}
	}
	return []byte(b.String())
}

// readable reports whether a recovery can read receiver i on the system.
func (m *model) readable(i int) bool {
	return m.present[i] && (m.states[i] == "ATTACHED" || m.states[i] == "ONLINE" || m.states[i] == "SAVED")
}

// recoverable reports whether a recovery that starts at the receiver with index from
// would work after the receivers before firstKept are deleted. If mayRestore is set, the
// recovery may also use copies in the store, and receivers for which saved reports that
// they are saved before their deletion.
func (m *model) recoverable(from, firstKept int, saved func(int) bool, mayRestore bool) bool {
	for i := from; i < len(m.attachTimes); i++ {
		onSystem := m.readable(i) && i >= firstKept
		if !onSystem && !(mayRestore && (m.stored[i] || saved(i))) {
			return false
		}
	}
	return true
}

// maxDeletes is the oracle. It returns how many receivers can be deleted, oldest first,
// while two things hold: the receivers that the strategy keeps on the system are all
// there, and both recoveries work once copies are restored.
func (m *model) maxDeletes(rule recovery.RetentionRule) int {
	older := min(m.restart, m.media)
	isSafe := func(firstKept int) bool {
		saved := func(i int) bool { return m.readable(i) && i < firstKept }
		firstOnSystem := map[recovery.Strategy]int{recovery.Conservative: older, recovery.FastStartup: m.restart, recovery.Aggressive: len(m.attachTimes) - 1}
		return m.recoverable(firstOnSystem[rule.Strategy], firstKept, saved, false) && m.recoverable(older, firstKept, saved, true)
	}
	count := 0
	for i := range m.attachTimes {
		if !m.present[i] {
			continue
		}
		isStatusKnown := m.states[i] != "GESICHERT"
		// DeferUnsaved keeps a receiver that no recovery needs until it has been saved.
		meetsSaveRule := m.states[i] == "SAVED" || m.states[i] == "FREED" || m.stored[i] || rule.Unsaved != recovery.DeferUnsaved || i >= older
		if i == len(m.attachTimes)-1 || !isStatusKnown || !meetsSaveRule || !isSafe(i+1) {
			return count
		}
		count++
	}
	return count
}

// check verifies a decision against the true history and returns the number of deletions.
func (m *model) check(t *rapid.T, decision recovery.Decision, rule recovery.RetentionRule) int {
	byName := make(map[string]recovery.Verdict)
	for i, s := range decision.Managers[0].Inventory.Segments {
		byName[s.ID.Name] = decision.Managers[0].Verdicts[i]
	}
	older, deleted, olderKept := min(m.restart, m.media), 0, false
	anyMissing := false
	for i := older; i < len(m.attachTimes); i++ {
		anyMissing = anyMissing || !m.readable(i) && !m.stored[i]
	}
	for i := range m.attachTimes {
		verdict := byName[receiverName(i)]
		if !m.present[i] {
			continue
		}
		if !verdict.Kind.Deletes() {
			olderKept = true
			continue
		}
		deleted++
		archived := verdict.Kind == recovery.ArchiveDelete && m.readable(i) || m.stored[i]
		switch {
		case olderKept:
			t.Fatalf("%s is deleted, but an older receiver is kept", receiverName(i))
		case anyMissing:
			t.Fatalf("%s is deleted, but a needed receiver is missing", receiverName(i))
		case i == len(m.attachTimes)-1 || m.states[i] == "GESICHERT":
			t.Fatalf("%s is deleted, but is %s", receiverName(i), m.states[i])
		case rule.Strategy == recovery.Conservative && i >= older:
			t.Fatalf("%s is deleted, but a recovery needs it on the system", receiverName(i))
		case rule.Strategy == recovery.FastStartup && i >= m.restart:
			t.Fatalf("%s is deleted, but a restart needs it on the system", receiverName(i))
		case i >= older && !archived:
			t.Fatalf("%s is deleted without a copy, but a recovery needs it", receiverName(i))
		case rule.Unsaved == recovery.DeferUnsaved && i < older && m.states[i] != "SAVED" && m.states[i] != "FREED" && !archived:
			t.Fatalf("%s is deleted without being saved", receiverName(i))
		}
	}
	return deleted
}

// For random chains, recovery points, clocks and statuses, no needed receiver is deleted,
// and at least 95% of the deletable ones are. The oracle knows the real times and shares
// no code with the implementation. Use -rapid.checks=1000000 for a long run.
func TestAgainstOracle(t *testing.T) {
	totalDeleted, totalDeletable := 0, 0
	property := func(t *rapid.T) {
		journal := drawModel(t)
		rule := recovery.RetentionRule{
			Strategy: rapid.SampledFrom([]recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive}).Draw(t, "strategy"),
			Unsaved:  rapid.SampledFrom([]recovery.Unsaved{recovery.DeferUnsaved, recovery.SaveUnsaved, recovery.DeleteUnsaved}).Draw(t, "unsaved"),
		}
		state, err := ibmi.ReadJournal(t.Context(), &journal, mq.Target{Name: "QM1", Platform: mq.IBMi, Zone: journal.zone})
		if err != nil {
			t.Fatal(err)
		}
		decision := recovery.Decide([]recovery.Inventory{state.Inventory}, rule)
		deleted, deletable := journal.check(t, decision, rule), journal.maxDeletes(rule)
		deleted = min(deleted, deletable) // if an entry's time fits two receivers, one that the oracle keeps may be archived and deleted
		if !journal.hasLinks {
			return // check has verified safety; without links the order may be unknown, so the 95% goal does not apply
		}
		if rule.Strategy != recovery.FastStartup || journal.hasMessages {
			totalDeleted, totalDeletable = totalDeleted+deleted, totalDeletable+deletable
		} else if deleted > 0 {
			t.Fatalf("fast-startup deleted %d without a restart point", deleted)
		}
	}
	testrun.Checks(t, 2000, 20000)
	rapid.Check(t, property)
	t.Logf("deleted %d of %d", totalDeleted, totalDeletable)
	if totalDeleted*100 < totalDeletable*95 {
		t.Errorf("deleted only %d of %d deletable receivers", totalDeleted, totalDeletable)
	}
}
