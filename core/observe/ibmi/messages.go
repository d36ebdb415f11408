package ibmi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// These are the IDs of the messages that are read from the queue manager's message queue
// (QMQMMSG), the system operator's (QSYSOPR) and the journal's. The AMQ messages come
// from MQ, the others from IBM i. An inquiry is a message that waits for an operator's
// reply.
const (
	startupMessage      = "AMQ7460" // oldest entry needed to start
	mediaMessage        = "AMQ7462" // oldest entry needed for media recovery
	entryMissingMessage = "AMQ7432" // a needed entry was not available
	objectDamageMessage = "AMQ7472" // an object is damaged
	recreatedMessage    = "AMQ7461" // a damaged object was re-created

	attachFailedMessage       = "CPI70E3" // no new receiver could be attached
	writeFailedInquiry        = "CPA7090" // an entry could not be journaled
	writeFailedMessage        = "CPF7091" // like CPA7090, but not an inquiry
	deleteUnsavedInquiry      = "CPA7025" // a receiver to be deleted was never saved
	deleteUnreplicatedInquiry = "CPA705E" // a receiver to be deleted is attached to an inactive remote journal

	journalDamageMessage  = "CPF8135"
	receiverDamageMessage = "CPF8136"
	partialDamageMessage  = "CPF8137" // a receiver is partially damaged
)

// pairWindow is the maximum time between an AMQ7460 and the AMQ7462 sent with it.
const pairWindow = time.Minute

// message is one row of a message queue.
type message struct {
	id   string // without the severity letter that MQ 9.1 and later append
	sent mq.Timestamp
	row  mq.Row
}

// filterMessages returns the messages with the given IDs, oldest first. If a row has no
// valid time it returns an error along with the other messages.
func filterMessages(table *mq.Table, library, queue string, ids ...string) ([]message, error) {
	if missing := table.Missing("MESSAGE_ID", "MESSAGE_TIMESTAMP"); len(missing) > 0 {
		return nil, &mq.MissingColumnsError{Columns: missing}
	}
	var found []message
	var firstErr error
	for _, row := range table.Rows() {
		id := row.Text("MESSAGE_ID")
		// Strip a severity letter, as in AMQ7460I, only if the ID does not match with it: the
		// E of CPA705E is part of the ID.
		if !slices.Contains(ids, id) {
			id = strings.TrimRight(id, "ISEWT")
		}
		if !slices.Contains(ids, id) || !row.Is("MESSAGE_QUEUE_LIBRARY", library) || !row.Is("MESSAGE_QUEUE_NAME", queue) {
			continue
		}
		sent, err := mq.ParseTimestamp(row.Text("MESSAGE_TIMESTAMP"))
		if err != nil || sent.IsZero() {
			if firstErr == nil {
				firstErr = fmt.Errorf("line %d: %s has no time: %q", row.Line, id, row.Text("MESSAGE_TIMESTAMP"))
			}
			continue
		}
		found = append(found, message{id, sent, row})
	}
	slices.SortStableFunc(found, func(a, b message) int { return a.sent.Compare(b.sent.Time) })
	return found, firstErr
}

// newestPair returns the recovery points of the newest AMQ7460 and AMQ7462 that were sent
// together, followed by those of any newer unpaired message. A recovery point is the
// oldest journal entry that a restart or media recovery needs. The receivers from the
// oldest of the returned points on are kept.
func newestPair(messages []message, library string) ([]recoveryPoint, error) {
	startup := lastMessage(messages, startupMessage)
	media := lastMessage(messages, mediaMessage)
	if startup == nil || media == nil {
		return parsePoints(library, startup, media)
	}
	if startup.sent.Sub(media.sent.Time).Abs() <= pairWindow {
		return parsePoints(library, startup, media)
	}
	for i := len(messages) - 1; i > 0; i-- {
		a, b := &messages[i-1], &messages[i]
		if isPair(a, b) {
			return parsePoints(library, a, b, startup, media)
		}
	}
	return nil, fmt.Errorf("the newest %s (%s) and %s (%s) were not sent together", startupMessage, startup.sent, mediaMessage, media.sent)
}

func isPair(a, b *message) bool {
	kinds := []string{a.id, b.id}
	return slices.Contains(kinds, startupMessage) && slices.Contains(kinds, mediaMessage) &&
		b.sent.Sub(a.sent.Time) <= pairWindow
}

func lastMessage(messages []message, id string) *message {
	for i := len(messages) - 1; i >= 0; i-- {
		if messages[i].id == id {
			return &messages[i]
		}
	}
	return nil
}

// parsePoints returns the recovery points of the messages, skipping nil and duplicates.
func parsePoints(library string, list ...*message) ([]recoveryPoint, error) {
	var points []recoveryPoint
	seen := make(map[*message]bool)
	for _, m := range list {
		if m == nil || seen[m] {
			continue
		}
		seen[m] = true
		parsed, err := m.point(library)
		if err != nil {
			return nil, err
		}
		points = append(points, parsed)
	}
	return points, nil
}

// point parses an AMQ7460 or AMQ7462. Older MQ releases give only the time of the
// oldest journal entry that is needed; newer ones also name its receiver.
//
// A message has three texts: the values inserted into it (MESSAGE_TOKENS), the text
// itself and its help text (MESSAGE_SECOND_LEVEL_TEXT). The layout of the first is
// undocumented and the others are translated, so names and times are recognized by
// pattern. A library has no pattern, so it is not read. Texts that contradict each other are an
// error. If none is understood, the point is empty.
func (m message) point(library string) (recoveryPoint, error) {
	point := recoveryPoint{kind: recovery.Restart, origin: m.id, source: m.source(library), sent: m.sent}
	if m.id == mediaMessage {
		point.kind = recovery.Media
	}
	var names []string
	for _, column := range []string{"MESSAGE_TOKENS", "MESSAGE_TEXT", "MESSAGE_SECOND_LEVEL_TEXT"} {
		if err := point.merge(m.row.Raw(column)); err != nil {
			return recoveryPoint{}, fmt.Errorf("line %d: %s: %w", m.row.Line, m.id, err)
		}
		names = append(names, receiversIn(m.row.Raw(column))...)
	}
	if point.isEmpty() {
		point.deleted = strings.Contains(m.row.Raw("MESSAGE_TOKENS"), deletedName)
		if len(names) > 0 && !point.deleted { // any of them may have the entry
			point.name = slices.Min(names)
		}
	}
	return point, nil
}

// merge adds the receiver name and the entry time found in one text of the message.
//
// MQ writes "**********" (deletedName) in place of the name if the receiver is no
// longer on the system. The help text may quote these asterisks in a general
// explanation, so they are ignored if an earlier text has given the point.
func (p *recoveryPoint) merge(text string) error {
	names := receiversIn(text)
	if p.isEmpty() && strings.Contains(text, deletedName) {
		names = append(names, deletedName)
	}
	if len(names) > 1 {
		return nil // it is unknown which of them has the entry
	}
	if len(names) == 1 {
		if err := p.setName(names[0]); err != nil {
			return err
		}
	}
	times := timesIn(observe.ReceiverPattern.ReplaceAllString(text, " ")) // a name ends in digits
	if len(times) != 1 {
		return nil // none, or ambiguous
	}
	if p.entryTime.IsZero() {
		p.entryTime = times[0]
	} else if !p.entryTime.WholeSeconds().Equal(times[0].WholeSeconds().Time) {
		return fmt.Errorf("conflicting times %s and %s", p.entryTime, times[0])
	}
	return nil
}

// setName records a receiver name, or the asterisks.
func (p *recoveryPoint) setName(name string) error {
	known := p.name
	if p.deleted {
		known = deletedName
	}
	switch {
	case known != "" && known != name:
		return fmt.Errorf("ambiguous receiver: %s and %s", known, name)
	case name == deletedName:
		p.deleted = true
	case known == "":
		p.name = name
	}
	return nil
}

func (m message) source(library string) string {
	return fmt.Sprintf("%s in %s/QMQMMSG, sent %s", m.id, library, m.sent.Format("2006-01-02 15.04.05"))
}

// receiversIn returns the distinct receiver names in text.
func receiversIn(text string) []string {
	names := observe.ReceiverPattern.FindAllString(text, -1)
	slices.Sort(names)
	return slices.Compact(names)
}

// These patterns match times in formats that have only one reading. Dates in the job's
// locale-dependent format (03/12/24) are excluded, because day and month cannot be told
// apart.
var (
	// separatedTime matches 2024-03-12-10.15.00.123 and 2024-03-12 10:15:00.
	separatedTime = lazyregexp.New(`\d{4}-\d{2}-\d{2}[- T]\d{2}[.:]\d{2}[.:]\d{2}(?:[.,]\d{1,9})?`)
	digits        = lazyregexp.New(`\d+`)
	// digitsOnlyTime matches a whole run of digits: YYYYMMDDHHMMSS or IBM i's
	// CYYMMDDHHMMSS, where C is 0 for 19xx and 1 for 20xx. Milliseconds may follow.
	digitsOnlyTime = lazyregexp.New(`^(?:(?:19|20)\d{12}|[01]\d{12})(?:\d{3})?$`)
)

// timesIn returns the distinct times in text.
func timesIn(text string) []mq.Timestamp {
	matches := separatedTime.FindAllString(text, -1)
	for _, run := range digits.FindAllString(text, -1) {
		if digitsOnlyTime.MatchString(run) {
			matches = append(matches, run)
		}
	}
	var times []mq.Timestamp
	for _, match := range matches {
		if stamp, err := mq.ParseTimestamp(match); err == nil && !stamp.IsZero() {
			times = append(times, stamp)
		}
	}
	slices.SortFunc(times, func(a, b mq.Timestamp) int { return cmp.Compare(a.UnixNano(), b.UnixNano()) })
	return slices.CompactFunc(times, func(a, b mq.Timestamp) bool { return a.Equal(b.Time) })
}
