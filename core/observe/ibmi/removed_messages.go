package ibmi

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// remember notes that a message reports a problem which has not ended. Operators clear their message
// queues, and that repairs nothing. object is the MQ object that the message is about, if any.
//
// Some messages need no entry. To remove the inquiry of a delete is to answer it, so its job no
// longer waits. And what AMQ7432 reports stays visible as a segment that is missing or could not be read.
func (jr *journalReader) remember(m message, object string) {
	attached, _ := jr.attachedReceiver()
	k := recovery.KnownSegment{
		At: jr.Observed.UTC(), Library: attached.ID.Library, Segment: attached.ID.Name, Position: attached.Attach.String(),
		MessageID: m.id, SentAt: m.sent.String(), Object: object, LastEntry: attached.Last,
	}
	jr.openMessages = append(jr.openMessages, k)
}

// attachedReceiver returns false if the list of receivers has none.
func (jr *journalReader) attachedReceiver() (Receiver, bool) {
	for _, r := range slices.Backward(jr.chain.receivers) {
		if r.State == recovery.Current {
			return r, true
		}
	}
	return Receiver{}, false
}

// reportRemovedMessages reports the problems that earlier runs have remembered, whose messages are gone,
// and that have not ended. A message that is still on its queue has already been judged.
func (jr *journalReader) reportRemovedMessages() {
	inv := jr.Inventory
	onQueue := make(map[[2]string]bool)
	for _, m := range slices.Concat(jr.managerMessages, jr.operatorMessages) {
		onQueue[[2]string{m.id, m.sent.String()}] = true
	}
	for _, k := range inv.Known {
		if k.IsMessage() && !onQueue[[2]string{k.MessageID, k.SentAt}] && jr.reportIfOpen(k) {
			jr.openMessages = append(jr.openMessages, k)
		}
	}
	inv.Known = append(slices.DeleteFunc(inv.Known, recovery.KnownSegment.IsMessage), jr.openMessages...)
}

// reportIfOpen reports the problem of a removed message. It returns false if the problem has ended, or
// if another message has reported it.
func (jr *journalReader) reportIfOpen(k recovery.KnownSegment) bool {
	sent := mq.TimestampOrZero(k.SentAt)
	source := fmt.Sprintf("%s, sent %s, which mqhk can no longer read on its message queue", k.MessageID, k.SentAt)
	journal := jr.state.Journal
	attached, isListed := jr.attachedReceiver()
	hasNewReceiver := isListed && k.Segment != "" && (attached.ID.Name != k.Segment || attached.Attach.String() != k.Position)
	hasNewEntries := hasNewReceiver || k.LastEntry > 0 && attached.Last > k.LastEntry
	hasNewPoint := !jr.clock.mayFollow(sent, jr.lastWritten())

	var f finding.Finding
	switch k.MessageID {
	case attachFailedMessage:
		if hasNewReceiver {
			return false
		}
		f = jr.nameClash("the system could not attach a new receiver, and none has been attached since: " + source)
	case writeFailedInquiry, writeFailedMessage:
		if hasNewEntries || hasNewPoint {
			return false
		}
		f = jr.journalingStopped(", and none is known to have been written since: " + source).
			WithRemedy("If the ASP is full, free space. If the sequence numbers are used up, reset them. " +
				"Then attach a new receiver with CHGJRN, which shows that the journal works. See docs/disk-full.md.")
	case journalDamageMessage:
		if hasNewPoint {
			return false
		}
		f = journalDamage(k.MessageID, fmt.Sprintf("journal %s/%s was reported as damaged: %s", journal.Library, journal.Name, source))
	case objectDamageMessage:
		return jr.addDamagedObject(k, source)
	default:
		return false
	}
	if len(finding.Select(jr.Inventory.Findings, []finding.Subject{f.Subject()})) > 0 {
		return false
	}
	jr.Report(f)
	return true
}

// addDamagedObject is reportIfOpen for an AMQ7472. It leaves the finding to reportDamagedObjects, which
// also checks the queues.
func (jr *journalReader) addDamagedObject(k recovery.KnownSegment, source string) bool {
	isSameObject := func(text string) bool { return observe.DamagedObject(text) == k.Object }
	if !jr.clock.mayFollow(mq.TimestampOrZero(k.SentAt), jr.lastImaged()) || slices.ContainsFunc(jr.state.Messages.Damaged, isSameObject) {
		return false
	}
	if k.Object != "" {
		source = fmt.Sprintf("Object %s damaged: %s", k.Object, source)
	}
	jr.state.Messages.Damaged = append(jr.state.Messages.Damaged, source)
	return true
}
