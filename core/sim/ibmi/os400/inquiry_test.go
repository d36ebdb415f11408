package os400

import (
	"errors"
	"testing"
)

// An inquiry is a message that needs a reply; see inquiry.go. An escape message is IBM
// i's form of an error. wantDirectory checks the journal's receivers: "000001:ONLINE"
// means that AMQA000001 has the status ONLINE.

// sendInquiry sends an inquiry that no job waits for, as a queue manager does when it
// cannot write its journal.
func sendInquiry(fx *fixture) uint64 {
	fx.t.Helper()
	e := NotJournaled(testJournal, receiverID("AMQA000000"), NoStorage, nil)
	key, err := fx.sys.Send(operatorQueue, Message{ID: e.ID, Kind: Inquiry, Text: e.Text})
	fx.must(err)
	return key
}

// An inquiry that no job waits for can be answered once, with a valid reply: R (retry) or
// C (cancel), in upper or lower case and with spaces around it.
func TestReplyWithoutWaitingJob(t *testing.T) {
	for _, reply := range []string{"R", " c"} {
		fx := newFixture(t, JournalSpec{}, Settings{})
		key := sendInquiry(fx)
		other := sendInquiry(fx)
		// invalid reply
		fx.wantEscape(fx.sys.Reply(t.Context(), key, "I"), "CPF2422")
		fx.must(fx.sys.Reply(t.Context(), key, reply))
		fx.reopen()
		// already answered
		fx.wantEscape(fx.sys.Reply(t.Context(), key, "R"), "CPF2420")
		all, err := fx.sys.Messages(operatorQueue)
		fx.must(err)
		// Expect the answered inquiry, the other inquiry and the reply.
		if len(all) != 3 || !all[0].Answered || all[1].Answered || all[1].Key != other || all[2].Kind != Reply || all[2].InquiryKey != key {
			t.Errorf("operator messages: %+v", all)
		}
		// not an inquiry
		fx.wantEscape(fx.sys.Reply(t.Context(), all[2].Key, "R"), "CPF2432")
		fx.must(fx.sys.ClearQueue(operatorQueue))
		// no such message
		fx.wantEscape(fx.sys.Reply(t.Context(), other, "R"), "CPF2410")
	}
}

// Replying I (ignore) to CPA7025, "receiver never fully saved", overrides only that
// check. If a remote journal falls behind while the job waits, the receiver is still not
// deleted: the deletion fails with CPF705E if the remote journal is active, and raises
// the inquiry CPA705E if it is not.
func TestReplyCoversOneInquiry(t *testing.T) {
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	replyWithRemoteBehind := func(t *testing.T, active bool) error {
		fx := newFixture(t, JournalSpec{}, Settings{})
		fx.must(fx.sys.AddRemote(testJournal, remote))
		fx.writeReceivers(2)
		key := deleteUntilInquiry(fx, "CPA7025")
		// The remote journal now lacks up to 1000 entries, that is, all of them.
		fx.must(fx.sys.SetRemote(testJournal, remote.ID, active, 1000))
		err := fx.sys.Reply(t.Context(), key, "I")
		fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
		return err
	}
	var escape *Error
	if err := replyWithRemoteBehind(t, true); !errors.As(err, &escape) || escape.ID != "CPF705E" {
		t.Errorf("active remote: got %v, want CPF705E", err)
	}
	var waitErr *WaitError
	if err := replyWithRemoteBehind(t, false); !errors.As(err, &waitErr) || waitErr.Message != "CPA705E" {
		t.Errorf("inactive remote: got %v, want a wait for CPA705E", err)
	}
}

// After a reply of I (ignore) to CPA7025, the same deletion does not raise CPA7025 again,
// even if another inquiry and a reopen come in between.
func TestInquiryIsNotRepeated(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(testJournal, remote))
	fx.writeReceivers(2)
	key := deleteUntilInquiry(fx, "CPA7025")
	fx.must(fx.sys.SetRemote(testJournal, remote.ID, false, 1000))
	var waitErr *WaitError
	if err := fx.sys.Reply(t.Context(), key, "I"); !errors.As(err, &waitErr) {
		t.Fatalf("got %v, want a second inquiry", err)
	}
	fx.reopen()
	fx.must(fx.sys.Reply(t.Context(), waitErr.Key, "I"))
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
}
