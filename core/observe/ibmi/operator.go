package ibmi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// readOperatorMessages looks for signs of trouble on the system operator's message queue
// (QSYSOPR) and on the journal's own message queue: damage, a failure to attach a new
// receiver, stopped journaling, and jobs that wait for the reply to an inquiry (a message
// that asks the operator a question). The message IDs are explained in messages.go.
func (jr *journalReader) readOperatorMessages() {
	// A SegmentID is used here only as a pair of library and object name.
	queues := []recovery.SegmentID{{Library: "QSYS", Name: "QSYSOPR"}}
	if queue := jr.state.Journal.MessageQueue; queue.Library != "" && queue.Name != "" && queue.Name != "QSYSOPR" {
		queues = append(queues, queue)
	}
	var waiting []inquiry
	for _, queue := range queues {
		body, ok := jr.Try(mq.SQL, fmt.Sprintf("QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='%s' MESSAGE_QUEUE_NAME='%s'", queue.Library, queue.Name))
		if !ok {
			continue
		}
		t, err := mq.ReadTable(body)
		if err != nil {
			jr.AddFinding(finding.NotChecked, "not checked: journal failure messages on %s: %v", queue, err)
			continue
		}
		messages, err := filterMessages(t, queue.Library, queue.Name, attachFailedMessage, writeFailedInquiry, writeFailedMessage, deleteUnsavedInquiry, deleteUnreplicatedInquiry,
			journalDamageMessage, receiverDamageMessage, partialDamageMessage)
		if err != nil {
			jr.AddFinding(finding.NotChecked, "not checked: journal failure messages on %s: %v", queue, err)
		}
		jr.readDamage(messages, queue)
		jr.reportNameClash(messages, queue)
		jr.operatorMessages = append(jr.operatorMessages, messages...)
		waiting = append(waiting, openInquiries(t, messages, queue)...)
	}
	jr.reportJournalingStopped(waiting)
	jr.reportWaitingJobs(waiting)
}

// reportNameClash reports a CPI70E3 message: no new receiver could be attached, usually
// because its name is taken. The attached receiver then grows without limit. A message
// from before that receiver was attached is obsolete.
func (jr *journalReader) reportNameClash(messages []message, queue recovery.SegmentID) {
	attached, ok := jr.attachedReceiver()
	if !ok || finding.Has(jr.Inventory.Findings, finding.DuplicateSegmentName) {
		return
	}
	for _, m := range slices.Backward(messages) {
		if m.id == attachFailedMessage && m.sent.MayBeAfter(attached.Attach, jr.clock.zone) && jr.mentionsJournal(m) {
			jr.Report(jr.nameClash(fmt.Sprintf("CPI70E3 on %s at %s: %s", queue, m.sent, m.row.Text("MESSAGE_TEXT"))))
			jr.remember(m, "")
			return
		}
	}
}

// nameClash returns the finding for a CPI70E3. A generated receiver is the best repair, because it
// continues the names, and has the authorities and the threshold of the attached one.
func (jr *journalReader) nameClash(text string) finding.Finding {
	f := finding.New(finding.DuplicateSegmentName, "%s", text)
	attached, _ := jr.attachedReceiver()
	next := attached.ID
	next.Name = nextReceiverName(next.Name)
	if next.Name == "" {
		return f
	}
	const byHand = "attach a receiver with the first unused number after that; see docs/reference/ibmi.md#attach-a-receiver-by-hand."
	if taken, isListed := jr.listed[next]; isListed && taken.State != recovery.Empty {
		return f.WithRemedy("Do not delete %s, which has the next name, because it is part of the journal. Instead, "+byHand, next)
	}
	journal := jr.state.Journal
	return f.WithRemedy("If `DSPJRNRCVA JRNRCV(%[1]s)` shows that this receiver was never attached, run `DLTJRNRCV JRNRCV(%[1]s)` "+
		"and then `CHGJRN JRN(%[2]s/%[3]s) JRNRCV(*GEN)`. If it does not exist, run only the CHGJRN. "+
		"If it has been attached, keep it, and "+byHand, next, journal.Library, journal.Name)
}

// mentionsJournal reports whether a message may be about this journal. The text is
// undocumented, so a message without substituted values that names no journal (it does not
// contain "JRN") counts too.
func (jr *journalReader) mentionsJournal(m message) bool {
	text := m.row.Raw("MESSAGE_TEXT") + m.row.Raw("MESSAGE_TOKENS")
	// Every queue manager's journal may be named AMQAJRN, so the library must match too
	// if the text has one.
	if qualifiedJournal.MatchString(m.row.Raw("MESSAGE_TEXT")) {
		return m.mentions(jr.state.Journal.Library, jr.state.Journal.Name)
	}
	if m.row.Raw("MESSAGE_TOKENS") != "" { // they name the library in any language
		return strings.Contains(text, jr.state.Journal.Library)
	}
	return strings.Contains(text, jr.state.Journal.Name) || !strings.Contains(text, "JRN")
}

// qualifiedJournal matches the name of an MQ journal together with a library, as in
// "QMA/AMQAJRN" or "AMQAJRN in library QMA".
var qualifiedJournal = lazyregexp.New(`/AMQ[A-Z]JRN|AMQ[A-Z]JRN in (?:library )?[A-Z$#@][A-Z0-9$#@_.]`)

// inquiry is a message that is waiting for an operator's reply, or a message about a
// failed journal write, which matters even if it needs no reply or already has one.
type inquiry struct {
	message
	queue          recovery.SegmentID
	repliesVisible bool   // the query returned the key columns that match replies to inquiries
	reply          string // reply to a failed journal write (CPA7090), unless it was R (retry)
}

// openInquiries returns the inquiries that have no reply. A reply is a separate message
// whose ASSOCIATED_MESSAGE_KEY is the MESSAGE_KEY of the inquiry.
//
// It also returns failed journal writes that were not retried, because the system may
// cancel them with an automatic reply.
func openInquiries(table *mq.Table, messages []message, queue recovery.SegmentID) []inquiry {
	replied := make(map[string]string) // reply text, by the key of the inquiry
	for _, row := range table.Rows() {
		key := strings.ToUpper(row.Text("ASSOCIATED_MESSAGE_KEY"))
		if key != "" && row.Is("MESSAGE_QUEUE_LIBRARY", queue.Library) && row.Is("MESSAGE_QUEUE_NAME", queue.Name) {
			replied[key] = specialValue(row, "MESSAGE_TEXT")
		}
	}
	repliesVisible := table.Has("ASSOCIATED_MESSAGE_KEY") && table.Has("MESSAGE_KEY")
	var waiting []inquiry
	for _, m := range messages {
		kind := specialValue(m.row, "MESSAGE_TYPE") // INQUIRY, REPLY, or SENDER: the sender's own copy
		reply, answered := replied[strings.ToUpper(m.row.Text("MESSAGE_KEY"))]
		switch {
		case m.id == writeFailedMessage:
			waiting = append(waiting, inquiry{message: m, queue: queue, repliesVisible: true})
		case m.id == attachFailedMessage || kind != "" && kind != "INQUIRY":
			// not an inquiry
		case !answered || m.id == writeFailedInquiry && reply != "R": // R means retry
			waiting = append(waiting, inquiry{message: m, queue: queue, repliesVisible: repliesVisible, reply: reply})
		}
	}
	return waiting
}

// reportJournalingStopped reports a failed journal write (CPA7090 or CPF7091), unless a
// later recovery point shows that journaling has resumed. It does not block deletion,
// because freeing space may fix the problem.
func (jr *journalReader) reportJournalingStopped(waiting []inquiry) {
	var newest inquiry
	count := 0
	for _, inq := range waiting {
		if inq.id != writeFailedInquiry && inq.id != writeFailedMessage {
			continue
		}
		// Skip messages that name another journal, or that are older than the last
		// successful write.
		if !inq.mentions(jr.state.Journal.Library, jr.state.Journal.Name) || !jr.clock.mayFollow(inq.sent, jr.lastWritten()) {
			continue
		}
		count++
		if count == 1 || inq.sent.After(newest.sent.Time) {
			newest = inq
		}
	}
	if count == 0 {
		return
	}
	jr.Report(jr.journalingStopped(newest.reasonText() + ": " + newest.describe() + moreSuffix(count)))
	jr.remember(newest.message, "")
}

// journalingStopped returns the finding for a failed journal write. details follow the journal's name.
func (jr *journalReader) journalingStopped(details string) finding.Finding {
	journal := jr.state.Journal
	f := finding.New(finding.LogFull, "no entry could be written to %s/%s%s", journal.Library, journal.Name, details)
	return f.About(journal.Name).WithSeverity(finding.Critical)
}

// lastWritten returns the latest time at which the journal is known to have accepted
// entries: when MQ last sent a message with a recovery point (the oldest journal entry
// that a restart or media recovery needs), or when the newest recovery point was written,
// whichever is later.
func (jr *journalReader) lastWritten() mq.Timestamp {
	newest := jr.pointsSentAt
	for _, point := range jr.points {
		if point.entryTime.After(newest.Time) {
			newest = point.entryTime
		}
	}
	return newest
}

// reportWaitingJobs reports jobs that wait for a reply while deleting a receiver. Their
// lock makes later deletes of that receiver fail.
func (jr *journalReader) reportWaitingJobs(waiting []inquiry) {
	newest := make(map[recovery.SegmentID]inquiry)
	counts := make(map[recovery.SegmentID]int)
	for _, inq := range waiting {
		id, ok := jr.receiverOfInquiry(inq)
		if !ok {
			continue
		}
		counts[id]++
		if counts[id] == 1 || inq.sent.After(newest[id].sent.Time) {
			newest[id] = inq
		}
	}
	for _, r := range jr.chain.receivers {
		if inq, ok := newest[r.ID]; ok {
			jr.Report(finding.New(finding.JobWaiting, "%s is waiting for a reply about %s, which %s; reply I to delete it or C to keep it: %s%s",
				cmp.Or(inq.job(), "a job"), r.ID, deleteInquiries[inq.id], inq.describe(), moreSuffix(counts[r.ID])).About(r.ID.Name))
		}
	}
}

// deleteInquiries maps the inquiries that deleting a receiver can raise to their cause.
// Each cause completes the phrase "RECEIVER, which ...".
var deleteInquiries = map[string]string{
	deleteUnsavedInquiry:      "was never saved",
	deleteUnreplicatedInquiry: "an inactive remote journal may lack",
}

// receiverOfInquiry returns the receiver that a delete inquiry is about. A receiver that
// was attached after the inquiry only reuses the name and does not match.
func (jr *journalReader) receiverOfInquiry(inq inquiry) (recovery.SegmentID, bool) {
	if deleteInquiries[inq.id] == "" {
		return recovery.SegmentID{}, false
	}
	for _, r := range jr.chain.receivers {
		if inq.mentions(r.ID.Library, r.ID.Name) && jr.clock.mayFollow(inq.sent, r.Attach) {
			return r.ID, true
		}
	}
	return recovery.SegmentID{}, false
}

// moreSuffix returns the text that follows the description of one of count similar
// messages, such as "; 2 more like it".
func moreSuffix(count int) string {
	if count == 1 {
		return ""
	}
	return fmt.Sprintf("; %d more like it", count-1)
}

// job describes the job that sent the inquiry, or returns "" if it is unknown.
func (i inquiry) job() string {
	if name := i.row.Text("FROM_JOB"); name != "" {
		return "job " + name
	}
	return ""
}

// describe identifies the message so that an operator can reply to it.
func (i inquiry) describe() string {
	text := fmt.Sprintf("%s on %s, sent %s", i.id, i.queue, i.sent)
	if job := i.job(); job != "" && i.id == writeFailedInquiry {
		text += " by " + job
	}
	if i.reply != "" {
		text += ", answered with " + i.reply
	}
	if !i.repliesVisible {
		text += " (it may have been answered: the reply columns are missing)"
	}
	return text
}

// mentions reports whether the message names both an object and its library. It looks for
// them among the words of the message text, and in MESSAGE_TOKENS: the values that were
// substituted into the text, in which each name is padded to 10 characters.
func (m message) mentions(library, name string) bool {
	// Split at every character that cannot occur in an IBM i object name.
	words := strings.FieldsFunc(m.row.Raw("MESSAGE_TEXT")+" "+m.row.Raw("MESSAGE_SECOND_LEVEL_TEXT"), func(c rune) bool {
		return c != '.' && c != '_' && !strings.ContainsRune("$#@", c) && (c < '0' || c > '9') && (c < 'A' || c > 'Z')
	})
	for i := range words {
		words[i] = strings.TrimRight(words[i], ".") // only trailing dots: a library name may contain one
	}
	for tokens := m.row.Raw("MESSAGE_TOKENS"); tokens != ""; {
		size := min(len(tokens), 10)
		words = append(words, strings.TrimSpace(tokens[:size]))
		tokens = tokens[size:]
	}
	return slices.Contains(words, name) && slices.Contains(words, library)
}

// reasonPattern finds the reason code in an English message, as in "Reason code 1" or
// "reason is 12". Other languages are not supported.
var reasonPattern = lazyregexp.New(`(?i)\breason(?: code)?(?: is)?:? (\d{1,2})\b`)

// stopReasons describes the reason codes of CPA7090.
var stopReasons = map[string]string{
	"1": "there is no space", "2": "the journal is damaged", "3": "a receiver is damaged", "4": "the sequence numbers are used up",
	"5": "internal journal failure", "7": "the attached receiver is offline", "8": "the journal is offline",
	"11": "it is a remote journal", "15": "internal error",
	"9": "a new receiver is needed", "10": "the journal is inactive", "12": "the entry is too long",
	"13": "there is no large space", "14": "the journal is in standby state",
}

// reasonText formats the reason code of a CPA7090, or returns "" if there is none.
func (i inquiry) reasonText() string {
	for _, column := range []string{"MESSAGE_TEXT", "MESSAGE_SECOND_LEVEL_TEXT"} {
		if found := reasonPattern.FindStringSubmatch(i.row.Raw(column)); found != nil {
			return fmt.Sprintf(" (reason %s: %s)", found[1], cmp.Or(stopReasons[found[1]], "unknown reason code"))
		}
	}
	return ""
}
