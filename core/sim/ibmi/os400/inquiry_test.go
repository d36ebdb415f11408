package os400

import (
	"errors"
	"testing"
)

// sendInquiry sends an inquiry that no job waits for, as a queue manager does when it
// cannot write its journal.
func sendInquiry(b *fixture) uint64 {
	b.t.Helper()
	e := NotJournaled(jrn, rcv("AMQA000000"), NoStorage, nil)
	key, err := b.sys.Send(operatorQueue, Message{ID: e.ID, Kind: Inquiry, Text: e.Text})
	b.must(err)
	return key
}

func TestReplyWithoutWaitingJob(t *testing.T) {
	for _, reply := range []string{"R", " c"} {
		b := newFixture(t, JournalSpec{}, Settings{})
		key := sendInquiry(b)
		other := sendInquiry(b)
		b.wantEscape(b.sys.Reply(t.Context(), key, "I"), "CPF2422")
		b.must(b.sys.Reply(t.Context(), key, reply))
		b.reopen()
		b.wantEscape(b.sys.Reply(t.Context(), key, "R"), "CPF2420")
		all, err := b.sys.Messages(operatorQueue)
		b.must(err)
		if len(all) != 3 || !all[0].Answered || all[1].Answered || all[1].Key != other || all[2].Kind != Reply || all[2].Of != key {
			t.Errorf("%+v", all)
		}
		b.wantEscape(b.sys.Reply(t.Context(), all[2].Key, "R"), "CPF2432")
		b.must(b.sys.ClearQueue(operatorQueue))
		b.wantEscape(b.sys.Reply(t.Context(), other, "R"), "CPF2410")
	}
}

// The reply I covers only its own inquiry: a remote journal may fall behind while the job
// waits.
func TestReplyCoversOneInquiry(t *testing.T) {
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	prepare := func(t *testing.T, active bool) error {
		b := newFixture(t, JournalSpec{}, Settings{})
		b.must(b.sys.AddRemote(jrn, remote))
		b.fill(2)
		key := deleteUntilInquiry(b, "CPA7025")
		b.must(b.sys.SetRemote(jrn, remote.ID, active, 1000))
		err := b.sys.Reply(t.Context(), key, "I")
		b.wantDirectory("000000O 000001O 000002A")
		return err
	}
	var e *Error
	if err := prepare(t, true); !errors.As(err, &e) || e.ID != "CPF705E" {
		t.Errorf("got %v", err)
	}
	var w *Waiting
	if err := prepare(t, false); !errors.As(err, &w) || w.Message != "CPA705E" {
		t.Errorf("got %v", err)
	}
}

func TestInquiryIsNotRepeated(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	b.must(b.sys.AddRemote(jrn, remote))
	b.fill(2)
	key := deleteUntilInquiry(b, "CPA7025")
	b.must(b.sys.SetRemote(jrn, remote.ID, false, 1000))
	var w *Waiting
	if err := b.sys.Reply(t.Context(), key, "I"); !errors.As(err, &w) {
		t.Fatalf("got %v", err)
	}
	b.reopen()
	b.must(b.sys.Reply(t.Context(), w.Key, "I"))
	b.wantDirectory("000001O 000002A")
}
