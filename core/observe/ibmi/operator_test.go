package ibmi

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests cover the messages on the system operator's queue, QSYSOPR. They edit the
// responses of fullSystem, a fake IBM i system whose journal is LIBA/AMQAJRN. On
// 2026-05-27, its receiver AMQA000009 was attached at 15:00 and AMQA000010 at 17:12, and
// MQ last reported the recovery points (the oldest journal entries that it needs) at
// 17:30. The response "operator" lists QSYSOPR, and "journal queue" lists the journal's
// own message queue if that is another one.

// CPI70E3 means that the system could not attach a new receiver, for example because its
// name is taken. It is reported only if it is newer than the attached receiver.
func TestNameClash(t *testing.T) {
	csvHeader := "MESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TEXT\n"
	tests := []struct {
		name   string
		system *fakeSystem
		want   string // message queue and time of the reported CPI70E3; empty if none
	}{
		{"older than the attached receiver", fullSystem(), ""},
		{"newer than the attached receiver", fullSystem().edited(t, "operator", "2026-05-20-01", "2026-05-27-18"), "QSYS/QSYSOPR 2026-05-27 18:00:00"},
		{"message about another journal", fullSystem().edited(t, "operator", "2026-05-20-01", "2026-05-27-18").edited(t, "operator", "AMQAJRN", "AMQBJRN"), ""},
		{"naming no journal", fullSystem().edited(t, "operator", "2026-05-20-01", "2026-05-27-18").edited(t, "operator", "journal AMQAJRN in LIBA", "no receiver"), "QSYS/QSYSOPR 2026-05-27 18:00:00"},
		{"on the journal's own queue", fullSystem().edited(t, "journal", "AMQA000010,LIBA,QSYSOPR,QSYS", "AMQA000010,LIBA,JRNMSG,LIBA").
			with("journal queue", csvHeader+"LIBA,JRNMSG,CPI70E3,2026-05-27-19.00.00,AMQAJRN\n"), "LIBA/JRNMSG 2026-05-27 19:00:00"},
		{"a queue without times", fullSystem().with("operator", "MESSAGE_ID\nCPI70E3\n"), ""},
		{"a queue that is unreadable", fullSystem().failing("operator", "CPF9802"), ""},
	}
	for _, test := range tests {
		state := test.system.read(t)
		got := ""
		for _, f := range state.Inventory.Findings {
			if _, text, ok := strings.Cut(f.Message, "CPI70E3 on "); ok {
				source, _, _ := strings.Cut(text, ": ")
				got = strings.Replace(source, " at ", " ", 1)
			}
		}
		wantFindings := ""
		if test.want != "" {
			wantFindings = "duplicate-segment-name"
		}
		if got != test.want || findingCodes(state) != wantFindings {
			t.Errorf("%s: %q, findings %s", test.name, got, findingCodes(state))
		}
	}
}

const operatorHeader = "MESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TYPE,MESSAGE_TIMESTAMP,MESSAGE_KEY,ASSOCIATED_MESSAGE_KEY,FROM_JOB,MESSAGE_TEXT,MESSAGE_TOKENS\n"

// An inquiry is a message that waits for an operator's reply. Unanswered inquiries about
// the journal are reported: CPA7090 (an entry could not be written), and CPA7025 and
// CPA705E (a delete waits for confirmation). They do not block deletion, because deleting
// receivers may free the space that the journal needs.
func TestInquiries(t *testing.T) {
	const stopped = "Entry not journaled to journal AMQAJRN in LIBA, receiver AMQA000010 in LIBA. Reason code 1. (C R)"
	const unsaved = "Receiver AMQA000009 in LIBA never fully saved. (I C)"
	// row returns a message of 2026-05-27 as a CSV row. key identifies the message, and
	// in a reply, replyTo is the key of the inquiry.
	row := func(id, kind, clock, key, replyTo, job, text string) string {
		return "QSYS,QSYSOPR," + id + "," + kind + ",2026-05-27-" + clock + ".000000," + key + "," + replyTo + "," + job + ",\"" + text + "\",\n"
	}
	unsavedInquiry := row("CPA7025", "INQUIRY", "18.00.00", "0A", "", "1/QMQM/PRUNE", unsaved)
	tests := []struct {
		name string
		rows string
		code finding.Code // empty if none
		want string       // substring of the finding
	}{
		{"journaling has stopped", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "1/QMQM/AMQZLAA0", stopped), finding.LogFull,
			"no entry could be written to LIBA/AMQAJRN (reason 1: there is no space): CPA7090 on QSYS/QSYSOPR, sent 2026-05-27 18:00:00 by job 1/QMQM/AMQZLAA0"},
		{"sequence numbers are used up", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", strings.ReplaceAll(stopped, "code 1", "code 4")), finding.LogFull, "(reason 4: the sequence numbers are used up): CPA7090 on QSYS/QSYSOPR, sent 2026-05-27 18:00:00"},
		{"unknown reason", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", strings.ReplaceAll(stopped, "code 1", "code 77")), finding.LogFull, "(reason 77: unknown reason code)"},
		{"in another language", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", "Eintrag in AMQAJRN in LIBA nicht aufgezeichnet. Ursachencode 1."), finding.LogFull, "LIBA/AMQAJRN: CPA7090"},
		{"several jobs", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", stopped) + row("CPA7090", "INQUIRY", "18.30.00", "0B", "", "", stopped), finding.LogFull, "sent 2026-05-27 18:30:00; 1 more like it"},
		{"answered with R for retry", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", stopped) + row("", "REPLY", "18.01.00", "0B", "0a", "", "R"), "", ""},
		{"the reply is to another inquiry", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", stopped) + row("", "REPLY", "18.01.00", "0B", "09", "", "R"), finding.LogFull, ""},
		{"the reply is on another queue", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", stopped) + strings.Replace(row("", "REPLY", "18.01.00", "0B", "0A", "", "R"), "QSYSOPR", "OTHER", 1), finding.LogFull, ""},
		{"later recovery points show that journaling resumed", row("CPA7090", "INQUIRY", "17.29.59", "0A", "", "", stopped), "", ""},
		{"message about another journal", row("CPA7090", "INQUIRY", "18.00.00", "0A", "", "", strings.ReplaceAll(stopped, "LIBA", "LIBAB")), "", ""},
		{"the sender's copy", row("CPA7090", "SENDER", "18.00.00", "0A", "", "", stopped), "", ""},

		{"a delete waits", unsavedInquiry, finding.JobWaiting, "job 1/QMQM/PRUNE is waiting for a reply about LIBA/AMQA000009, which was never saved; reply I to delete it or C to keep it: CPA7025 on QSYS/QSYSOPR, sent 2026-05-27 18:00:00"},
		{"a delete waits for a remote journal", row("CPA705E", "INQUIRY", "18.00.00", "0A", "", "", "Receiver AMQA000009 in LIBA is attached to an inactive remote journal."), finding.JobWaiting, "a job is waiting for a reply about LIBA/AMQA000009, which an inactive remote journal may lack"},
		{"two inquiries about one receiver", unsavedInquiry + row("CPA7025", "INQUIRY", "18.30.00", "0B", "", "2/QMQM/PRUNE", unsaved), finding.JobWaiting, "job 2/QMQM/PRUNE is waiting for a reply about LIBA/AMQA000009"},
		{"the delete inquiry was answered", unsavedInquiry + row("", "REPLY", "18.01.00", "0B", "0A", "", "C"), "", ""},
		{"receiver already deleted", strings.ReplaceAll(unsavedInquiry, "AMQA000009", "AMQA000003"), "", ""},
		{"earlier receiver with the same name", strings.ReplaceAll(unsavedInquiry, "18.00", "14.59"), "", ""},
		{"receiver in another library", strings.ReplaceAll(unsavedInquiry, "LIBA", "LIBZ"), "", ""},
		{"only the substitution data names the receiver", "QSYS,QSYSOPR,CPA7025,INQUIRY,2026-05-27-18.00.00.000000,0A,,,nie gesichert,AMQA000009LIBA      \n", finding.JobWaiting, "LIBA/AMQA000009"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := fullSystem().with("operator", operatorHeader+test.rows)
			if got := s.formatDeletions(t, recovery.Conservative); got != defaultDeletes { // the same as without the inquiry
				t.Errorf("deletes %q", got)
			}
			// reset the fake system for a second read
			s.userSpaceReads = 0
			state := s.read(t)
			if findingCodes(state) != string(test.code) || test.code != "" && !strings.Contains(state.Inventory.Findings[0].Message, test.want) {
				t.Errorf("%v\nwant %s: %s", state.Inventory.Findings, test.code, test.want)
			}
		})
	}
}

// Without the columns that match replies to inquiries, an inquiry is reported as possibly
// answered. The journal's own message queue is checked too.
func TestInquiriesWithoutReplyColumns(t *testing.T) {
	s := fullSystem().edited(t, "journal", "AMQA000010,LIBA,QSYSOPR,QSYS", "AMQA000010,LIBA,JRNMSGQ,LIBA").
		with("journal queue", "MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TEXT\nCPA7090,2026-05-27-18.00.00,AMQAJRN in LIBA\n").failing("operator", "CPF9802")
	state := s.read(t)
	if want := "CPA7090 on LIBA/JRNMSGQ, sent 2026-05-27 18:00:00 (it may have been answered: the reply columns are missing)"; findingCodes(state) != "log-full" || !strings.HasSuffix(state.Inventory.Findings[0].Message, want) {
		t.Errorf("findings %v, want log-full ending in %q", state.Inventory.Findings, want)
	}
}

// Operator messages about failed journal writes, damage and a failure to attach a
// receiver become findings if they concern this journal.
func TestJournalFailuresAreReported(t *testing.T) {
	row := func(id, kind, text string) string {
		return "QSYS,QSYSOPR," + id + "," + kind + ",2026-05-27-19.00.00.000000,0A,,," + text + ",\n"
	}
	stopped := row("CPA7090", "INQUIRY", "Entry not journaled to journal AMQAJRN in LIBA. (C R)")
	damaged := row("CPF8136", "INFORMATIONAL", "Damage on receiver AMQA000009 in LIBA.")
	for name, test := range map[string]struct{ rows, want string }{
		"failed write answered with C for cancel": {stopped + "QSYS,QSYSOPR,,REPLY,2026-05-27-19.00.01.000000,0B,0A,,C,\n", "log-full"},
		"failed write without an inquiry":         {row("CPF7091", "INFORMATIONAL", "Journal AMQAJRN in library LIBA. Reason code 4."), "log-full"},
		"another message has an invalid time":     {strings.Replace(stopped, "2026", "x", 1) + stopped, "log-full"},
		"damaged journal":                         {row("CPF8135", "INFORMATIONAL", "Damage on journal AMQAJRN in LIBA."), "log-error"},
		"damaged receiver":                        {damaged, "segment-damaged"},
		"partial damage":                          {strings.Replace(damaged, "8136", "8137", 1), "segment-damaged"},
		"damage to a deleted receiver":            {strings.Replace(damaged, "000009", "000003", 1), ""},
		"damage in another library":               {strings.Replace(damaged, "LIBA", "LIBZ", 1), ""},
		"no receiver could be attached":           {row("CPI70E3", "INFORMATIONAL", "Journal AMQAJRN in LIBA."), string(finding.DuplicateSegmentName)},
		"attach failure in another library":       {row("CPI70E3", "INFORMATIONAL", "Journal AMQAJRN in LIBZ."), ""},
	} {
		other := row("CPA7090", "INQUIRY", "Entry not journaled to journal AMQAJRN in LIBZ.")
		messages := operatorHeader + other + test.rows + other
		twoQueues := func(operator, own string) *fakeSystem {
			s := fullSystem().edited(t, "journal", "AMQA000010,LIBA,QSYSOPR,QSYS", "AMQA000010,LIBA,JRNMSG,LIBA")
			return s.with("operator", operator).with("journal queue", strings.ReplaceAll(own, "QSYS,QSYSOPR", "LIBA,JRNMSG"))
		}
		for queue, s := range map[string]*fakeSystem{
			"the only queue":   fullSystem().with("operator", messages),
			"the first queue":  twoQueues(messages, operatorHeader),
			"the second queue": twoQueues(operatorHeader, messages),
		} {
			if got := findingCodes(s.read(t)); got != test.want {
				t.Errorf("%s on %s: findings %q, want %q", name, queue, got, test.want)
			}
		}
	}
	got := findingCodes(fullSystem().without("receivers").with("operator", operatorHeader+stopped+damaged).read(t))
	if !strings.Contains(got, "no-response log-error log-full") {
		t.Errorf("without a receiver list: findings %q", got)
	}
}
