package ibmi

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// readDamage handles the damage messages of one message queue. The list of receivers does not show
// damage, and operators clear their messages, so a damaged receiver becomes a [recovery.KnownSegment].
func (jr *journalReader) readDamage(messages []message, queue recovery.SegmentID) {
	for _, m := range slices.Backward(messages) {
		if jr.isJournalDamage(m) {
			jr.Report(journalDamage(m.id, fmt.Sprintf("%s on %s, sent %s: %s", m.id, queue, m.sent, m.row.Text("MESSAGE_TEXT"))))
			jr.remember(m, "")
			break
		}
	}
	for _, m := range messages {
		if !m.isReceiverDamage() {
			continue
		}
		for _, r := range jr.chain.receivers {
			// A receiver that was attached after the message only reuses the name.
			if m.mentions(r.ID.Library, r.ID.Name) && jr.clock.mayFollow(m.sent, r.Attach) {
				jr.rememberDamage(r, m.sent)
			}
		}
	}
}

func journalDamage(messageID, text string) finding.Finding {
	return finding.New(finding.LogError, "%s", text).About(messageID).WithSeverity(finding.Critical)
}

// newestFailure returns the time of the last message on QSYSOPR that a journal or receiver in a
// library is damaged, or could not be written or attached, or "".
func newestFailure(table *mq.Table, library string) string {
	messages, _ := filterMessages(table, "QSYS", "QSYSOPR", attachFailedMessage, writeFailedInquiry, writeFailedMessage,
		journalDamageMessage, receiverDamageMessage, partialDamageMessage) // each run reports an error
	for _, m := range slices.Backward(messages) {
		if m.mentions(library, library) {
			return m.sent.String()
		}
	}
	return ""
}

func (m message) isReceiverDamage() bool {
	return m.id == receiverDamageMessage || m.id == partialDamageMessage
}

// isJournalDamage reports whether m is about damage to this journal, after which no entry is known
// to have been written. If the receivers could not be listed, damage to any of them counts too.
func (jr *journalReader) isJournalDamage(m message) bool {
	journal := jr.state.Journal
	if m.isReceiverDamage() {
		return len(jr.chain.receivers) == 0 && m.mentions(journal.Library, journal.Library)
	}
	return m.id == journalDamageMessage && m.mentions(journal.Library, journal.Name) && jr.clock.mayFollow(m.sent, jr.lastWritten())
}

func (jr *journalReader) rememberDamage(r Receiver, reported mq.Timestamp) {
	inv := jr.Inventory
	i := slices.IndexFunc(inv.Known, r.hasDamage)
	if i < 0 {
		inv.Known = append(inv.Known, recovery.KnownSegment{
			At: jr.Observed.UTC(), Library: r.ID.Library, Segment: r.ID.Name, Position: r.Attach.String(), DamagedAt: reported.String(),
		})
	} else if reported.After(mq.TimestampOrZero(inv.Known[i].DamagedAt).Time) {
		inv.Known[i].DamagedAt = reported.String()
	}
}

// hasDamage reports whether k is about damage to r, and not to an earlier receiver of its name.
func (r Receiver) hasDamage(k recovery.KnownSegment) bool {
	return k.DamagedAt != "" && k.Library == r.ID.Library && k.Segment == r.ID.Name && k.Position == r.Attach.String()
}

// markDamagedReceivers sets the state of the damaged receivers, and reports those that a recovery
// needs. Package recovery reports those that only a recovery window or a hold needs.
func (jr *journalReader) markDamagedReceivers() {
	inv := jr.Inventory
	inv.Known = slices.DeleteFunc(inv.Known, jr.hasDamageEnded)
	var needed []string
	for i := range inv.Segments {
		s := &inv.Segments[i]
		known := slices.IndexFunc(inv.Known, jr.listed[s.ID].hasDamage)
		if known < 0 {
			continue
		}
		if s.State != recovery.Current {
			s.State = recovery.Damaged
		}
		if slices.ContainsFunc(inv.Required, func(r recovery.RequiredRange) bool { return r.Kind != recovery.Hold && r.From <= s.To }) {
			needed = append(needed, fmt.Sprintf("%s at %s", s.ID, inv.Known[known].DamagedAt))
		}
	}
	if len(needed) == 0 {
		return
	}
	f := finding.New(finding.SegmentDamaged, "a recovery would fail, because the system reported damage (CPF8136 or CPF8137) to receiver %s", strings.Join(needed, " and "))
	jr.Report(f.WithRemedy("Do not end the queue manager. Attach a new receiver with CHGJRN and run `{images}`, as the next apply does if it may record images. " +
		"If the alarm stays, resolve the oldest unit of work (WRKMQMTRN). " +
		"Then take a new backup, and end the notes of older ones (see `mqhk note list {target}`). " +
		"If you have a complete save or copy of the receiver, you can instead delete the receiver and restore it; see docs/reference/ibmi.md#a-damaged-receiver."))
}

// hasDamageEnded reports whether k is about a damaged receiver that has been deleted or restored since.
func (jr *journalReader) hasDamageEnded(k recovery.KnownSegment) bool {
	switch {
	case k.DamagedAt == "":
		return false
	case slices.ContainsFunc(jr.chain.receivers, func(r Receiver) bool { return r.hasDamage(k) }):
		return jr.clock.isAfter(jr.restoreTime(k.Library, k.Segment), mq.TimestampOrZero(k.DamagedAt))
	}
	return true
}

// restoreTime returns when a receiver was last restored, or zero if never or unknown. A restored
// receiver has the name and times of the damaged one, so the list of receivers cannot tell them apart.
func (jr *journalReader) restoreTime(library, name string) mq.Timestamp {
	text := fmt.Sprintf("QSYS2.OBJECT_STATISTICS OBJLIB='%s' OBJNAME='%s'", library, name)
	response, err := jr.Querier.Query(jr.Context, mq.Query{Language: mq.SQL, QueueManager: jr.Target.Name, Text: text})
	if err != nil {
		return mq.Timestamp{}
	}
	table, err := mq.ReadTable(response.Body)
	if err != nil || len(table.Rows()) != 1 {
		return mq.Timestamp{}
	}
	restored, _ := readTime(table.Rows()[0], "RESTORE_TIMESTAMP") // zero if it is invalid
	return restored
}

var recoveryMessageKinds = map[string]observe.RecoveryMessageKind{
	objectDamageMessage: observe.ObjectDamaged,
	recreatedMessage:    observe.ObjectRecreated,
	startupMessage:      observe.ManagerStarted, // only a queue manager that runs sends it
	entryMissingMessage: observe.SegmentNotRead,
}

// recoveryMessages returns messages with local times. It needs the finished inventory.
func (jr *journalReader) recoveryMessages() []observe.RecoveryMessage {
	var messages []observe.RecoveryMessage
	for _, m := range jr.managerMessages {
		kind, ok := recoveryMessageKinds[m.id]
		if !ok {
			continue
		}
		converted := observe.RecoveryMessage{Kind: kind, At: mq.Timestamp{Time: m.sent.Truncate(time.Millisecond)}, Text: m.row.Text("MESSAGE_TEXT")}
		if kind == observe.SegmentNotRead {
			converted.Segment, converted.IsUnnamed = jr.failedReceiver(m)
		}
		messages = append(messages, converted)
	}
	return messages
}

// failedReceiver returns the receiver with the entry that an AMQ7432 is about. It is zero if that
// receiver is long gone, or if the message is not understood and the media recovery point has moved since.
func (jr *journalReader) failedReceiver(m message) (id recovery.SegmentID, isUnnamed bool) {
	inv := jr.Inventory
	entry, _ := m.point(jr.state.Journal.Library) // empty if its texts contradict each other
	if entry.isEmpty() {
		return jr.mediaReceiverSince(m.sent), true
	}
	for _, s := range slices.Backward(inv.Segments) {
		attached := mq.TimestampOrZero(s.Opened).WholeSeconds()
		hasEntry := entry.name == "" && !attached.IsZero() && !attached.After(entry.entryTime.Time)
		if hasEntry || s.ID.Name == entry.name {
			return s.ID, false
		}
	}
	return recovery.SegmentID{}, false
}

// mediaReceiverSince returns the receiver of the media recovery point, if that point is older than a time.
func (jr *journalReader) mediaReceiverSince(since mq.Timestamp) recovery.SegmentID {
	inv := jr.Inventory
	for _, r := range inv.Required {
		entry := mq.TimestampOrZero(r.Entry)
		if (r.Kind == recovery.Media || r.Kind == recovery.Published) && !entry.IsZero() && since.MayBeAfter(entry, jr.clock.zone) {
			return inv.Segments[r.From-1].ID
		}
	}
	return recovery.SegmentID{}
}

// isReplaced reports whether a receiver was restored, or its name was reused, after MQ had failed to read it.
func (jr *journalReader) isReplaced(s recovery.Segment, k recovery.KnownSegment) bool {
	failed := mq.TimestampOrZero(k.FailedAt)
	return jr.clock.isAfter(jr.listed[s.ID].Attach, failed) || !failed.WholeSeconds().MayBeAfter(jr.restoreTime(s.ID.Library, s.ID.Name), jr.clock.zone)
}
