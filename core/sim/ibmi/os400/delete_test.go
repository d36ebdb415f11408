package os400

import (
	"errors"
	"testing"
	"time"
)

// These tests cover the deletion of journal receivers. CPF messages are errors. CPA
// messages are inquiries: questions that must be answered before the job continues. The
// comment on System.DeleteReceiver explains each ID. wantDirectory("000001:ONLINE
// 000002:ATTACHED") expects the journal to have exactly the receivers AMQA000001 and
// AMQA000002, in those states.

var ignoreInquiry = DeleteOptions{IgnoreInquiry: true}

// DeleteReceiver refuses a deletion with the message that IBM i uses for the reason (see
// its doc comment), and otherwise removes the receiver and its file. The journal has the
// receivers AMQA000000 to AMQA000003, of which the last is attached.
func TestDeleteReceiverRules(t *testing.T) {
	remote := ID{"RMTLIB", "AMQBJRN"}
	for _, test := range []struct {
		name     string
		prepare  func(fx *fixture)
		receiver string
		options  DeleteOptions
		want     string // message ID, or empty if the deletion succeeds
	}{
		{"receiver does not exist", func(*fixture) {}, "NONE", ignoreInquiry, "CPF2105"},
		{"receiver is attached", func(*fixture) {}, "AMQA000003", ignoreInquiry, "CPF7022"},
		{"receiver is in the middle of the chain", func(*fixture) {}, "AMQA000001", ignoreInquiry, "CPF7021"},
		{"damaged receiver in the middle of the chain", func(fx *fixture) { fx.must(fx.sys.MarkDamaged(receiverID("AMQA000001"))) }, "AMQA000001", ignoreInquiry, ""},
		{"oldest receiver", func(*fixture) {}, "AMQA000000", ignoreInquiry, ""},
		{"receiver is locked", func(fx *fixture) { fx.must(fx.sys.Lock(receiverID("AMQA000000"), "000001/CDC/READER")) }, "AMQA000000", ignoreInquiry, "CPF9803"},
		{"receiver was unlocked", func(fx *fixture) {
			fx.must(fx.sys.Lock(receiverID("AMQA000000"), "000001/CDC/READER"))
			fx.must(fx.sys.Unlock(receiverID("AMQA000000"), "000001/CDC/READER"))
		}, "AMQA000000", ignoreInquiry, ""},
		// SetRemote takes whether the remote journal is active and how many entries it
		// lacks. The journal has 7 entries, and the oldest receiver holds the first 2.
		{"active remote journal lacks an entry of the receiver", func(fx *fixture) { fx.must(fx.sys.SetRemote(testJournal, remote, true, 6)) }, "AMQA000000", ignoreInquiry, "CPF705E"},
		{"active remote journal lacks only entries of later receivers", func(fx *fixture) { fx.must(fx.sys.SetRemote(testJournal, remote, true, 5)) }, "AMQA000000", ignoreInquiry, ""},
		{"remote journal lacks an entry, but IgnoreTargets is set", func(fx *fixture) { fx.must(fx.sys.SetRemote(testJournal, remote, true, 6)) }, "AMQA000000",
			DeleteOptions{IgnoreInquiry: true, IgnoreTargets: true}, ""},
		{"remote inactive, inquiry ignored", func(fx *fixture) { fx.must(fx.sys.SetRemote(testJournal, remote, false, 6)) }, "AMQA000000", ignoreInquiry, ""},
		{"exit program vetoes", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/VETO")) }, "AMQA000000", ignoreInquiry, "CPF7023"},
		{"exit program ignored", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/VETO")) }, "AMQA000000",
			DeleteOptions{IgnoreInquiry: true, IgnoreExits: true}, ""},
		{"exit program fails", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/FAILS")) }, "AMQA000000", ignoreInquiry, "CPF7023"},
	} {
		t.Run(test.name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.opts.Exits["QGPL/VETO"] = func(*System, Receiver) (bool, error) { return false, nil }
			fx.opts.Exits["QGPL/FAILS"] = func(*System, Receiver) (bool, error) { return true, errors.New("decimal data error") }
			fx.must(fx.sys.AddRemote(testJournal, Remote{ID: remote, Active: true}))
			fx.writeReceivers(3)
			test.prepare(fx)
			err := fx.delete(test.receiver, test.options)
			if test.want != "" {
				fx.wantEscape(err, test.want)
				fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ONLINE 000003:ATTACHED")
				return
			}
			fx.must(err)
			if _, err := fx.sys.Receiver(receiverID(test.receiver)); err == nil {
				t.Error("receiver still exists")
			}
			if _, err := fx.disk.Open(fx.sys.FileOf(receiverID(test.receiver))); err == nil {
				t.Error("receiver file still exists")
			}
		})
	}
}

// A chain is an unbroken run of receivers. Deleting the oldest receiver shortens a chain;
// deleting a damaged one from the middle splits it in two. Number{c, p} is a receiver's
// number in the journal's directory: place p in chain c.
func TestDeleteAndChainNumbers(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(5)
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	numbers := func() (all []Number) {
		for _, r := range fx.sys.Receivers(testJournal) {
			all = append(all, r.Number)
		}
		return all
	}
	if got := numbers(); got[0] != (Number{0, 2}) || got[4] != (Number{0, 6}) {
		t.Errorf("directory numbers after deleting the oldest receiver: %v", got)
	}
	fx.must(fx.sys.MarkDamaged(receiverID("AMQA000003")))
	fx.must(fx.delete("AMQA000003", ignoreInquiry))
	fx.wantDirectory("000001:ONLINE 000002:ONLINE 000004:ONLINE 000005:ATTACHED")
	if got := numbers(); got[1] != (Number{0, 3}) || got[2] != (Number{1, 1}) || got[3] != (Number{1, 2}) {
		t.Errorf("directory numbers after deleting the damaged receiver: %v", got)
	}
	if r := fx.receiver("AMQA000004"); r.Previous != (ID{}) {
		t.Errorf("receiver after the break still has a predecessor: %+v", r)
	}
	if _, err := fx.writer.countReadable(); err == nil {
		t.Error("reading across the chain break succeeded")
	}
	fx.must(fx.delete("AMQA000004", ignoreInquiry)) // allowed, because it is now the oldest of its chain
	fx.wantEscape(fx.delete("AMQA000002", ignoreInquiry), "CPF7021")
	fx.reopen()
	fx.wantDirectory("000001:ONLINE 000002:ONLINE 000005:ATTACHED")
}

// Deleting an unsaved receiver raises the inquiry CPA7025. The job's INQMSGRPY setting
// and the system reply list decide whether it is answered automatically, with I (ignore)
// or C (cancel), or whether the job waits. A ReplyEntry is a sequence number, a message
// ID and a reply. The reply *DFT selects the message's default reply, and *RQD requires
// one from the operator.
func TestJobInquiryReplySetting(t *testing.T) {
	for _, test := range []struct {
		name    string
		replies InquiryReply
		list    []ReplyEntry
		want    string // message ID, "wait", or empty if the deletion succeeds
	}{
		{"default reply", ReplyDefault, nil, ""},
		{"list entry I", ReplyList, []ReplyEntry{{10, "CPA7025", "I"}}, ""},
		{"list entry C comes first", ReplyList, []ReplyEntry{{20, "CPA7025", "I"}, {10, "CPA7025", "C"}}, "CPF7024"},
		{"list entry *DFT for any message", ReplyList, []ReplyEntry{{10, "*ANY", "*DFT"}}, ""},
		{"list entry *RQD", ReplyList, []ReplyEntry{{10, "CPA7025", "*RQD"}}, "wait"},
		{"no matching list entry", ReplyList, []ReplyEntry{{10, "CPA705E", "I"}}, "wait"},
		{"INQMSGRPY not set", "", nil, "wait"},
	} {
		t.Run(test.name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.writeReceivers(2)
			for _, e := range test.list {
				fx.must(fx.sys.AddReplyEntry(e))
			}
			job := batchJob
			job.Inquiries = test.replies
			err := fx.sys.DeleteReceiver(t.Context(), job, receiverID("AMQA000000"), DeleteOptions{})
			var waitErr *WaitError
			switch {
			case test.want == "wait":
				if !errors.As(err, &waitErr) || waitErr.Message != "CPA7025" || waitErr.Object != receiverID("AMQA000000") {
					t.Fatalf("got %v, want a wait for CPA7025", err)
				}
			case test.want != "":
				fx.wantEscape(err, test.want)
			default:
				fx.must(err)
				fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
			}
		})
	}
}

// deleteUntilInquiry starts deleting the oldest receiver, checks that the job waits for a
// reply to the inquiry with the given message ID, and returns that inquiry's message key.
func deleteUntilInquiry(fx *fixture, message string) uint64 {
	fx.t.Helper()
	var waitErr *WaitError
	if err := fx.delete("AMQA000000", DeleteOptions{}); !errors.As(err, &waitErr) || waitErr.Message != message {
		fx.t.Fatalf("got %v, want a wait for %s", err, message)
	}
	return waitErr.Key
}

// A job that waits for the reply to an inquiry keeps its lock on the receiver, also after
// the system is reopened. It stops waiting when it gets a valid reply or is ended.
func TestWaitingJob(t *testing.T) {
	// I (ignore) lets the deletion proceed and C cancels it. "end" stands for ending the
	// job instead of replying.
	for _, reply := range []string{"I", " c ", "end"} {
		t.Run(reply, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.writeReceivers(2)
			key := deleteUntilInquiry(fx, "CPA7025")
			fx.reopen()
			if all := fx.sys.WaitingJobs(); len(all) != 1 || all[0].Key != key || all[0].Job != batchJob || all[0].Receiver != receiverID("AMQA000000") {
				t.Fatalf("waiting jobs: %+v", all)
			}
			if r := fx.receiver("AMQA000000"); len(r.LockedBy) != 1 || r.LockedBy[0] != batchJob.Name {
				t.Errorf("receiver is not locked by the waiting job: %+v", r)
			}
			err := fx.sys.DeleteReceiver(t.Context(), Job{Name: "OTHER"}, receiverID("AMQA000000"), ignoreInquiry)
			fx.wantEscape(err, "CPF9803")                                     // locked by the waiting job
			fx.wantEscape(fx.sys.Reply(t.Context(), key, "X"), "CPF2422")     // invalid reply
			fx.wantEscape(fx.sys.Reply(t.Context(), key+100, "I"), "CPF2410") // unknown message key
			fx.must(fx.sys.ClearQueue(operatorQueue))                         // Clearing the queue keeps the unanswered inquiry.
			if reply == "end" {
				fx.must(fx.sys.EndJob(batchJob.Name))
			} else {
				fx.must(fx.sys.Reply(t.Context(), key, reply))
			}
			if len(fx.sys.WaitingJobs()) != 0 {
				t.Error("job is still waiting")
			}
			fx.wantEscape(fx.sys.Reply(t.Context(), key, "I"), "CPF2420") // already answered
			all, err := fx.sys.Messages(operatorQueue)
			fx.must(err)
			if last := all[len(all)-1]; !all[0].Answered || all[0].Key != key || last.Kind != Reply || last.InquiryKey != key {
				t.Errorf("operator messages: %+v", all)
			}
			if reply == "I" {
				fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
				return
			}
			fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
			if r := fx.receiver("AMQA000000"); len(r.LockedBy) != 0 {
				t.Errorf("receiver is still locked: %+v", r)
			}
		})
	}
}

// Deleting an unsaved receiver that an inactive remote journal has not received raises
// two inquiries in turn: CPA705E (not replicated), then CPA7025 (not saved). The last two
// arguments of SetRemote are whether the remote journal is active and how many entries it
// lacks.
func TestInactiveRemote(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(testJournal, remote))
	if j, err := fx.sys.Journal(remote.ID); err != nil || !j.Remote {
		t.Errorf("remote journal: %+v, %v", j, err)
	}
	fx.writeReceivers(2)
	if r := fx.receiver("AMQA000002"); r.Behind {
		t.Errorf("active remote is behind: %+v", r)
	}
	fx.must(fx.sys.SetRemote(testJournal, remote.ID, false, 4))
	fx.must(fx.writer.put("one more"))
	if j, _ := fx.sys.Journal(testJournal); j.Remotes[0].Behind != 5 {
		t.Errorf("remote journals: %+v, want one that is 5 entries behind", j.Remotes)
	}
	if !fx.receiver("AMQA000000").Behind {
		t.Error("oldest receiver is reported as fully replicated")
	}
	key := deleteUntilInquiry(fx, "CPA705E")
	var waitErr *WaitError
	if err := fx.sys.Reply(t.Context(), key, "I"); !errors.As(err, &waitErr) || waitErr.Message != "CPA7025" {
		t.Fatalf("got %v, want a wait for CPA7025", err)
	}
	fx.must(fx.sys.Reply(t.Context(), waitErr.Key, "I"))
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
	fx.must(fx.sys.SetRemote(testJournal, remote.ID, true, 4))
	fx.wantEscape(fx.delete("AMQA000001", ignoreInquiry), "CPF705E")
	fx.must(fx.sys.Tick(t.Context()))
	if j, _ := fx.sys.Journal(testJournal); j.Remotes[0].Behind != 0 {
		t.Errorf("remote journals after Tick: %+v, want none behind", j.Remotes)
	}
	fx.must(fx.delete("AMQA000001", ignoreInquiry))
	fx.must(fx.sys.RemoveRemote(testJournal, remote.ID))
	if _, err := fx.sys.Journal(remote.ID); err == nil {
		t.Error("remote journal still exists")
	}
}

func TestRemoveBypassesDeletionRules(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(3)
	fx.must(fx.sys.Remove(receiverID("AMQA000001")))
	fx.wantDirectory("000000:ONLINE 000002:ONLINE 000003:ATTACHED")
	fx.wantEscape(fx.sys.Remove(receiverID("AMQA000003")), "CPF7022")
	fx.wantEscape(fx.sys.Remove(receiverID("AMQA000001")), "CPF9801")
	if _, ok := fx.sys.ReceiverAt(testJournal, fx.receiver("AMQA000000").End); ok {
		t.Error("found a receiver for a removed position")
	}
}

// A remote journal that is behind blocks automatic deletion, whether it is active or not.
// The system reports each refused attempt with CPI70E6.
func TestAutomaticDeletionAndRemotes(t *testing.T) {
	fx := newFixture(t, JournalSpec{DeleteReceivers: true}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(testJournal, remote))
	fx.writeReceivers(2)
	// tick waits for longer than deleteDelay and runs the system's background work.
	tick := func() {
		fx.now = fx.now.Add(11 * time.Minute)
		fx.must(fx.sys.Tick(t.Context()))
	}
	fx.must(fx.sys.SetRemote(testJournal, remote.ID, false, 3)) // inactive, and lacking the last three entries
	tick()
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED") // the remote has all of 000000 but lacks one entry of 000001
	if n := fx.countMessages(operatorQueue, "CPI70E6"); n != 1 {
		t.Errorf("CPI70E6 sent %d times, want 1", n)
	}
	tick()
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
	if n := fx.countMessages(operatorQueue, "CPI70E6"); n != 2 {
		t.Errorf("CPI70E6 sent %d times, want 2", n)
	}
	fx.must(fx.sys.SetRemote(testJournal, remote.ID, true, 3))
	tick() // the remote catches up
	fx.wantDirectory("000002:ATTACHED")
	if len(fx.sys.WaitingJobs()) != 0 {
		t.Error("a job is waiting")
	}
}
