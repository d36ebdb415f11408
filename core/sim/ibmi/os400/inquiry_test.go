package os400

import (
	"errors"
	"testing"
)

// sendInquiry sends an inquiry that no job waits for, as a queue manager does when it
// cannot write its journal.
func sendInquiry(fx *fixture) uint64 {
	fx.t.Helper()
	e := NotJournaled(jrn, rcv("AMQA000000"), NoStorage, nil)
	key, err := fx.sys.Send(operatorQueue, Message{ID: e.ID, Kind: Inquiry, Text: e.Text})
	fx.must(err)
	return key
}

func TestReplyWithoutWaitingJob(t *testing.T) {
	for _, reply := range []string{"R", " c"} {
		fx := newFixture(t, JournalSpec{}, Settings{})
		key := sendInquiry(fx)
		other := sendInquiry(fx)
		fx.wantEscape(fx.sys.Reply(t.Context(), key, "I"), "CPF2422")
		fx.must(fx.sys.Reply(t.Context(), key, reply))
		fx.reopen()
		fx.wantEscape(fx.sys.Reply(t.Context(), key, "R"), "CPF2420")
		all, err := fx.sys.Messages(operatorQueue)
		fx.must(err)
		if len(all) != 3 || !all[0].Answered || all[1].Answered || all[1].Key != other || all[2].Kind != Reply || all[2].Of != key {
			t.Errorf("%+v", all)
		}
		fx.wantEscape(fx.sys.Reply(t.Context(), all[2].Key, "R"), "CPF2432")
		fx.must(fx.sys.ClearQueue(operatorQueue))
		fx.wantEscape(fx.sys.Reply(t.Context(), other, "R"), "CPF2410")
	}
}

// The reply I covers only its own inquiry: a remote journal may fall behind while the job
// waits.
func TestReplyCoversOneInquiry(t *testing.T) {
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	prepare := func(t *testing.T, active bool) error {
		fx := newFixture(t, JournalSpec{}, Settings{})
		fx.must(fx.sys.AddRemote(jrn, remote))
		fx.fill(2)
		key := deleteUntilInquiry(fx, "CPA7025")
		fx.must(fx.sys.SetRemote(jrn, remote.ID, active, 1000))
		err := fx.sys.Reply(t.Context(), key, "I")
		fx.wantDirectory("000000O 000001O 000002A")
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
	fx := newFixture(t, JournalSpec{}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(jrn, remote))
	fx.fill(2)
	key := deleteUntilInquiry(fx, "CPA7025")
	fx.must(fx.sys.SetRemote(jrn, remote.ID, false, 1000))
	var w *Waiting
	if err := fx.sys.Reply(t.Context(), key, "I"); !errors.As(err, &w) {
		t.Fatalf("got %v", err)
	}
	fx.reopen()
	fx.must(fx.sys.Reply(t.Context(), w.Key, "I"))
	fx.wantDirectory("000001O 000002A")
}
