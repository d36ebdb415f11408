package ibmi

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file reads the recovery points from three sources:
//   - AMQJRNINF, a user space (a data object) in which MQ publishes the older of the
//     restart and media recovery points;
//   - the messages AMQ7460 (restart) and AMQ7462 (media recovery) on QMQMMSG, the queue
//     manager's message queue;
//   - RECLOG (restart) and MEDIALOG (media recovery) of DISPLAY QMSTATUS.
//
// A recovery point is a journal entry, reported by receiver name, by time or by both.
// "Listed" receivers are those on the system.

// RecoveryPointSources describes the sources of recovery points on IBM i, most trusted
// first. All available sources are read and the oldest position is used; the order
// matters only for display.
func RecoveryPointSources() []string {
	return []string{
		"AMQJRNINF, which the queue manager updates whenever it publishes recovery points: the older of the two",
		"the newest pair of AMQ7460 (restart) and AMQ7462 (media) on QMQMMSG",
		"RECLOG (restart) and MEDIALOG (media) of DISPLAY QMSTATUS",
	}
}

func (jr *journalReader) userSpaceName() string { return jr.state.Journal.Library + "/AMQJRNINF" }

// readPoints reads the recovery points from all sources, most trusted first.
func (jr *journalReader) readPoints() {
	if point, ok := jr.readUserSpace(); ok && jr.checkNotFuture(point) {
		jr.firstReading = point
		jr.points = append(jr.points, point)
		if point.name == "" && !point.deleted {
			jr.AddFinding(finding.RecoveryPointByTime, "%s has a time but no receiver, so the recovery point is located by time alone", point.source)
		}
	}
	jr.readMessages()
	jr.readStatus()
	jr.compareSources()
}

// readUserSpace reads AMQJRNINF. If it is missing, the queue manager has never run at a
// version that publishes recovery points, and deletion is blocked.
func (jr *journalReader) readUserSpace() (recoveryPoint, bool) {
	body, ok := jr.Require(mq.UsrSpc, jr.userSpaceName())
	if !ok {
		return recoveryPoint{}, false
	}
	point, err := parseUserSpace(body)
	if err != nil {
		jr.AddFinding(finding.RecoveryPointInvalid, "user space %s: %v", jr.userSpaceName(), err)
		return recoveryPoint{}, false
	}
	point.source = "AMQJRNINF in " + jr.state.Journal.Library
	return point, true
}

// checkNotFuture rejects a recovery point in the future. It allows one hour in case the
// clock has just gone back.
func (jr *journalReader) checkNotFuture(point recoveryPoint) bool {
	if jr.Now.IsZero() || point.entry.IsZero() || point.entry.Sub(jr.Now.Time) <= time.Hour {
		return true
	}
	jr.AddFinding(finding.RecoveryPointInvalid, "%s reports %s, which is in the future: the system clock shows %s", point.source, point.entry, jr.Now)
	return false
}

func (jr *journalReader) readMessages() {
	library := jr.state.Journal.Library
	t, ok := jr.queryTable("QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='"+library+"' MESSAGE_QUEUE_NAME='QMQMMSG'", optionalQuery)
	if !ok {
		return
	}
	messages, err := filterMessages(t, library, "QMQMMSG", startupMessage, mediaMessage, entryMissingMessage, objectDamageMessage)
	if err != nil {
		jr.AddFinding(finding.ResponseInvalid, "QSYS2.MESSAGE_QUEUE_INFO of %s/QMQMMSG: %v", library, err)
		return
	}
	points, err := newestPair(messages, library)
	if err != nil {
		jr.AddFinding(finding.RecoveryPointInvalid, "%s/QMQMMSG: %v", library, err)
	}
	for _, point := range points {
		if jr.checkNotFuture(point) {
			jr.points = append(jr.points, point)
		}
	}
	jr.readNotices(messages)
}

// readNotices handles the other messages on QMQMMSG. A missing entry (AMQ7432) blocks
// deletion until the queue manager publishes newer recovery points, which shows that it
// is running again.
func (jr *journalReader) readNotices(messages []message) {
	for _, id := range []string{startupMessage, mediaMessage} {
		if m := lastMessage(messages, id); m != nil && m.sent.After(jr.pointsSentAt.Time) {
			jr.pointsSentAt = m.sent
		}
	}
	for _, m := range messages {
		if m.id == objectDamageMessage && jr.clock.mayFollow(m.sent, jr.pointsSentAt) {
			jr.state.Messages.Damaged = append(jr.state.Messages.Damaged, fmt.Sprintf("%s sent %s %s", m.id, m.sent, m.row.Text("MESSAGE_TEXT")))
		}
	}
	if m := lastMessage(messages, entryMissingMessage); m != nil && jr.clock.mayFollow(m.sent, jr.pointsSentAt) {
		jr.AddFinding(finding.RecoveryFailed, "%s sent %s: %s", m.id, m.sent, m.row.Text("MESSAGE_TEXT"))
	}
}

// readStatus reads RECLOG and MEDIALOG, which are receiver names on IBM i. Other values
// are ignored.
func (jr *journalReader) readStatus() {
	q := mq.Query{Language: mq.MQSC, QueueManager: jr.Target.Name, Text: "DISPLAY QMSTATUS ALL"}
	response, err := jr.Querier.Query(jr.Context, q)
	var failed *mq.QueryError
	body := response.Body // the collector script records a failure as an ordinary response
	if errors.As(err, &failed) {
		body = failed.Body
	}
	if mq.UnavailablePattern.Match(body) {
		jr.AddFinding(finding.QueueManagerNotRunning, "DISPLAY QMSTATUS: %s", mq.UnavailableMessage(body))
		return
	}
	if jr.RecordFailure(q, err); err != nil {
		return
	}
	output, err := mqsc.ParseResponse(body)
	if err != nil {
		jr.AddFinding(finding.ResponseInvalid, "DISPLAY QMSTATUS: %v", err)
		return
	}
	if output.SyntaxError() {
		jr.statusMissing = true // this version has no DISPLAY QMSTATUS
		return
	}
	shown := 0
	for _, object := range output.Objects {
		if name, ok := object.Get("QMNAME"); ok && name != jr.Target.Name {
			continue
		}
		shown++
		status, hasStatus := object.Get("STATUS")
		switch {
		case !hasStatus:
			jr.statusMissing = true
		case status != "RUNNING":
			jr.AddFinding(finding.QueueManagerNotRunning, "DISPLAY QMSTATUS reports STATUS(%s)", status)
		}
		jr.addStatusPoint(object, "RECLOG", recovery.Restart)
		jr.addStatusPoint(object, "MEDIALOG", recovery.Media)
	}
	if shown == 0 {
		jr.AddFinding(finding.ResponseInvalid, "DISPLAY QMSTATUS does not show the queue manager: %s", mq.FirstLine(body))
	}
}

func (jr *journalReader) addStatusPoint(object mqsc.Object, attribute string, kind recovery.RangeKind) {
	value, _ := object.Get(attribute)
	value = strings.TrimSpace(value)
	if observe.ReceiverPattern.FindString(value) != value || value == "" {
		return
	}
	jr.points = append(jr.points, recoveryPoint{kind: kind, name: value, source: attribute + mq.QMStatusSuffix})
}

// compareSources warns if AMQJRNINF differs from the older of AMQ7460 and AMQ7462, which
// are written together with it. If AMQJRNINF is older than both, it could be either
// recovery point. It is then also added as a restart point, so that the fast-startup
// strategy keeps its receiver.
func (jr *journalReader) compareSources() {
	var older mq.Timestamp
	kinds := make(map[recovery.RangeKind]bool)
	for _, point := range jr.points {
		if strings.HasPrefix(point.source, "AMQ746") && !point.entry.IsZero() {
			kinds[point.kind] = true
			if older.IsZero() || point.entry.Before(older.Time) {
				older = point.entry
			}
		}
	}
	first := jr.firstReading.entry
	if len(kinds) < 2 || first.IsZero() || first.WholeSeconds().Equal(older.WholeSeconds().Time) {
		return
	}
	jr.AddFinding(finding.RecoveryPointsDisagree, "AMQJRNINF reports %s, but the older of AMQ7460 and AMQ7462 is %s; the older time is used", first, older)
	if first.Before(older.Time) {
		restart := jr.firstReading
		restart.kind = recovery.Restart
		restart.source += ", older than both messages"
		jr.points = append(jr.points, restart)
	}
}

// recheckUserSpace reads AMQJRNINF again after the receivers were listed. A recovery
// point that moved forward is harmless, since the first reading is used. A point that
// moved back means that the queue manager was restored or re-created, and blocks
// deletion. A needed receiver that has disappeared blocks deletion too.
func (jr *journalReader) recheckUserSpace() {
	if jr.firstReading.source == "" {
		return
	}
	observed, now := jr.Observed, jr.Now
	second, ok := jr.readUserSpace()
	jr.Observed, jr.Now = observed, now
	switch {
	case !ok:
	case second.deleted && !jr.firstReading.deleted:
		jr.AddFinding(finding.RecoveryPointWentBack, "AMQJRNINF changed from %s to %s while the receivers were being listed: a needed receiver was deleted", jr.firstReading, second)
	case second.entry.Before(jr.firstReading.entry.Time):
		jr.AddFinding(finding.RecoveryPointWentBack, "AMQJRNINF moved back from %s to %s while the receivers were being listed", jr.firstReading, second)
	case second.entry.After(jr.firstReading.entry.Time):
		jr.AddFinding(finding.RecoveryPointMoved, "AMQJRNINF moved from %s to %s while the receivers were being listed", jr.firstReading, second)
	case second.name != jr.firstReading.name || second.library != jr.firstReading.library || second.deleted != jr.firstReading.deleted:
		jr.AddFinding(finding.RecoveryPointWentBack, "AMQJRNINF changed from %s to %s while the receivers were being listed", jr.firstReading, second)
	}
}

// recoveryPoint is a recovery point as one source reports it: by receiver name, entry
// time, or both.
type recoveryPoint struct {
	kind    recovery.RangeKind
	library string       // empty if not reported
	name    string       // receiver name; empty if not reported
	deleted bool         // the name was all asterisks: the receiver is not on the system
	entry   mq.Timestamp // zero if not reported
	source  string       // where an operator can verify it
}

// deletedName is the name that MQ reports for a receiver that is no longer on the system.
const deletedName = "**********"

// parseUserSpace parses the 37 characters of AMQJRNINF: receiver, library and
// YYYYMMDDHHMMSSmmm, in ASCII or EBCDIC. Trailing data is an error, since it could be a
// second entry.
func parseUserSpace(body []byte) (recoveryPoint, error) {
	text := decodeUserSpace(body)
	if len(text) != userSpaceLength {
		return recoveryPoint{}, fmt.Errorf("it has %d characters instead of %d", len(text), userSpaceLength)
	}
	point := recoveryPoint{kind: recovery.Published}
	name, library, entry := strings.TrimSpace(text[:10]), strings.TrimSpace(text[10:20]), text[20:]
	switch {
	case name == deletedName:
		point.deleted = true
	case name != "" && !isObjectName(name):
		return recoveryPoint{}, fmt.Errorf("invalid receiver name %q", name)
	default:
		point.name = name
	}
	if library != "" && !isObjectName(library) {
		return recoveryPoint{}, fmt.Errorf("invalid library name %q", library)
	}
	point.library = library
	stamp, err := mq.ParseTimestamp(entry)
	if err != nil || stamp.IsZero() {
		return recoveryPoint{}, fmt.Errorf("invalid entry time %q", entry)
	}
	point.entry = stamp
	return point, nil
}

const userSpaceLength = 37

// decodeUserSpace converts an EBCDIC or ASCII user space to a string and trims trailing
// blanks, NULs and line ends.
func decodeUserSpace(body []byte) string {
	if len(body) < userSpaceLength || !isEBCDICDigits(body[20:userSpaceLength]) {
		return strings.TrimRight(string(body), " \r\n\x00")
	}
	// EBCDIC blank, LF, NL and CR, and ASCII LF and NUL
	body = bytes.TrimRight(body, "\x40\x25\x15\x0d\x0a\x00")
	decoded := make([]rune, len(body))
	for i, b := range body {
		decoded[i] = charmap.CodePage037.DecodeByte(b)
	}
	return string(decoded)
}

func isEBCDICDigits(body []byte) bool {
	for _, b := range body {
		if b < 0xF0 || b > 0xF9 {
			return false
		}
	}
	return true
}

// isObjectName reports whether name is a valid IBM i object name.
func isObjectName(name string) bool {
	if name == "" || len(name) > 10 {
		return false
	}
	for i, c := range name {
		letter := c >= 'A' && c <= 'Z' || strings.ContainsRune("$#@", c)
		digitOrPunct := c >= '0' && c <= '9' || c == '_' || c == '.'
		if !letter && (i == 0 || !digitOrPunct) {
			return false
		}
	}
	return true
}

func (p recoveryPoint) String() string {
	var parts []string
	switch {
	case p.deleted:
		parts = append(parts, deletedName)
	case p.name != "":
		parts = append(parts, p.name)
	}
	if !p.entry.IsZero() {
		parts = append(parts, p.entry.String())
	}
	return strings.Join(parts, " ")
}

// compareWithEarlierRuns checks that no recovery point has moved back since the last run,
// which would indicate a failover or restore. It compares the receivers that MQ named,
// not the older ones that are kept when an entry's time fits several receivers. A point
// has not moved if its entry time is the same and only its receiver name has turned into
// asterisks (see [deletedName]).
func (jr *journalReader) compareWithEarlierRuns() {
	inv := &jr.state.Inventory
	if jr.ReportPendingRevert() {
		jr.state.Reverted = true
		return
	}
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		var last observe.PastPoint
		for _, past := range jr.state.PastPoints {
			if past.Kind == kind {
				last = past
			}
		}
		index := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.ID.Name == last.Segment })
		if last.Segment == "" {
			continue
		}
		if index < 0 {
			jr.compareUnlisted(kind, last)
			continue
		}
		jr.compareListed(kind, last, inv.Segments[index].From)
	}
}

// compareListed reports a recovery point that is now before the position where an earlier
// run saw it. DISPLAY QMSTATUS is preferred if available, because after a clock change an
// old message can appear to be the newest.
func (jr *journalReader) compareListed(kind recovery.RangeKind, last observe.PastPoint, previousStart recovery.Position) {
	inv := &jr.state.Inventory
	fromStatus := func(r recovery.RequiredRange) bool {
		return r.Kind == kind && strings.HasSuffix(r.Source, mq.QMStatusSuffix)
	}
	hasStatus := slices.ContainsFunc(inv.Required, fromStatus)
	for i, required := range inv.Required {
		if required.Kind != kind || hasStatus && !fromStatus(required) || i < len(jr.points) && jr.points[i].name == "" && jr.earlierRunSawEntry(last, required.Entry) {
			continue
		}
		if max(required.From, segmentStart(inv.Segments, required.Name)) < previousStart {
			jr.state.Reverted = true
			jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s and is now in %s (%s)", kind, last.Segment, last.At.Format(time.RFC3339), required.Name, required.Source)
			return
		}
	}
}

// compareUnlisted handles an earlier recovery point whose receiver is not listed. That is
// normal if the receiver was deleted. If it has not been attached yet, the queue manager
// was restored to an older state or re-created. Names decide; times are used only if the
// names are not comparable.
func (jr *journalReader) compareUnlisted(kind recovery.RangeKind, last observe.PastPoint) {
	if len(jr.chain.receivers) == 0 {
		return // already reported
	}
	newest := jr.chain.receivers[len(jr.chain.receivers)-1]
	ahead, known := isAhead(last.Segment, newest.ID.Name)
	switch {
	case known && !ahead:
		return
	case known:
		jr.state.Reverted = true
		jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s, but the newest receiver is now %s", kind, last.Segment, last.At.Format(time.RFC3339), newest.ID.Name)
	case !jr.Observed.IsZero() && jr.Observed.Before(last.At):
		jr.state.Reverted = true
		jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s, which is in the future: the clock of %s shows %s", kind, last.Segment, last.At.Format(time.RFC3339), jr.Target.Name, jr.Observed.Format(time.RFC3339))
	}
}

// earlierRunSawEntry reports whether the run that observed last also saw a recovery point
// of that kind with this entry time.
func (jr *journalReader) earlierRunSawEntry(last observe.PastPoint, entry string) bool {
	return entry != "" && slices.ContainsFunc(jr.state.PastPoints, func(past observe.PastPoint) bool {
		return past.Kind == last.Kind && past.At.Equal(last.At) && past.Position == entry
	})
}

// segmentStart returns the first position of the named segment, or 0 if there is none.
func segmentStart(segments []recovery.Segment, name string) recovery.Position {
	if i := slices.IndexFunc(segments, func(s recovery.Segment) bool { return s.ID.Name == name }); i >= 0 {
		return segments[i].From
	}
	return 0
}
