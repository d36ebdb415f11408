package os400

import (
	"errors"
	"testing"
	"time"
)

var ignoreInquiry = DeleteOptions{IgnoreInquiry: true}

func TestDeleteReceiverRules(t *testing.T) {
	remote := ID{"RMTLIB", "AMQBJRN"}
	for _, c := range []struct {
		name    string
		prepare func(fx *fixture)
		delete  string
		options DeleteOptions
		want    string // message ID, or empty if the deletion succeeds
	}{
		{"missing", func(*fixture) {}, "NONE", ignoreInquiry, "CPF2105"},
		{"attached", func(*fixture) {}, "AMQA000003", ignoreInquiry, "CPF7022"},
		{"middle of the chain", func(*fixture) {}, "AMQA000001", ignoreInquiry, "CPF7021"},
		{"middle, damaged", func(fx *fixture) { fx.must(fx.sys.MarkDamaged(rcv("AMQA000001"))) }, "AMQA000001", ignoreInquiry, ""},
		{"oldest", func(*fixture) {}, "AMQA000000", ignoreInquiry, ""},
		{"locked", func(fx *fixture) { fx.must(fx.sys.Lock(rcv("AMQA000000"), "000001/CDC/READER")) }, "AMQA000000", ignoreInquiry, "CPF9803"},
		{"unlocked", func(fx *fixture) {
			fx.must(fx.sys.Lock(rcv("AMQA000000"), "000001/CDC/READER"))
			fx.must(fx.sys.Unlock(rcv("AMQA000000"), "000001/CDC/READER"))
		}, "AMQA000000", ignoreInquiry, ""},
		{"remote active and behind", func(fx *fixture) { fx.must(fx.sys.SetRemote(jrn, remote, true, 6)) }, "AMQA000000", ignoreInquiry, "CPF705E"},
		{"remote active, behind only on later receivers", func(fx *fixture) { fx.must(fx.sys.SetRemote(jrn, remote, true, 5)) }, "AMQA000000", ignoreInquiry, ""},
		{"remote behind, ignored", func(fx *fixture) { fx.must(fx.sys.SetRemote(jrn, remote, true, 6)) }, "AMQA000000",
			DeleteOptions{IgnoreInquiry: true, IgnoreTargets: true}, ""},
		{"remote inactive, inquiry ignored", func(fx *fixture) { fx.must(fx.sys.SetRemote(jrn, remote, false, 6)) }, "AMQA000000", ignoreInquiry, ""},
		{"exit program", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/VETO")) }, "AMQA000000", ignoreInquiry, "CPF7023"},
		{"exit program ignored", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/VETO")) }, "AMQA000000",
			DeleteOptions{IgnoreInquiry: true, IgnoreExits: true}, ""},
		{"exit program fails", func(fx *fixture) { fx.must(fx.sys.AddExit("QGPL/FAILS")) }, "AMQA000000", ignoreInquiry, "CPF7023"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.opts.Exits["QGPL/VETO"] = func(*System, Receiver) (bool, error) { return false, nil }
			fx.opts.Exits["QGPL/FAILS"] = func(*System, Receiver) (bool, error) { return true, errors.New("decimal data error") }
			fx.must(fx.sys.AddRemote(jrn, Remote{ID: remote, Active: true}))
			fx.fill(3)
			c.prepare(fx)
			err := fx.delete(c.delete, c.options)
			if c.want != "" {
				fx.wantEscape(err, c.want)
				fx.wantDirectory("000000O 000001O 000002O 000003A")
				return
			}
			fx.must(err)
			if _, err := fx.sys.Receiver(rcv(c.delete)); err == nil {
				t.Error("receiver still exists")
			}
			if _, err := fx.disk.Open(fx.sys.FileOf(rcv(c.delete))); err == nil {
				t.Error("receiver file still exists")
			}
		})
	}
}

// Deleting the oldest receiver shortens a chain; deleting a damaged one splits it.
func TestChains(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(5)
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	numbers := func() (all []Number) {
		for _, r := range fx.sys.Receivers(jrn) {
			all = append(all, r.Number)
		}
		return all
	}
	if got := numbers(); got[0] != (Number{0, 2}) || got[4] != (Number{0, 6}) {
		t.Errorf("%v", got)
	}
	fx.must(fx.sys.MarkDamaged(rcv("AMQA000003")))
	fx.must(fx.delete("AMQA000003", ignoreInquiry))
	fx.wantDirectory("000001O 000002O 000004O 000005A")
	if got := numbers(); got[1] != (Number{0, 3}) || got[2] != (Number{1, 1}) || got[3] != (Number{1, 2}) {
		t.Errorf("%v", got)
	}
	if r := fx.receiver("AMQA000004"); r.Previous != (ID{}) {
		t.Errorf("%+v", r)
	}
	if _, err := fx.w.read(); err == nil {
		t.Error("reading across the chain break succeeded")
	}
	fx.must(fx.delete("AMQA000004", ignoreInquiry)) // the first of its chain
	fx.wantEscape(fx.delete("AMQA000002", ignoreInquiry), "CPF7021")
	fx.reopen()
	fx.wantDirectory("000001O 000002O 000005A")
}

func TestJobInquiryReplySetting(t *testing.T) {
	for _, c := range []struct {
		name    string
		replies InquiryReply
		list    []ReplyEntry
		want    string // message ID, "wait", or empty if the deletion succeeds
	}{
		{"default", ReplyDefault, nil, ""},
		{"list entry I", ReplyList, []ReplyEntry{{10, "CPA7025", "I"}}, ""},
		{"list entry C comes first", ReplyList, []ReplyEntry{{20, "CPA7025", "I"}, {10, "CPA7025", "C"}}, "CPF7024"},
		{"list entry *DFT for any message", ReplyList, []ReplyEntry{{10, "*ANY", "*DFT"}}, ""},
		{"list entry *RQD", ReplyList, []ReplyEntry{{10, "CPA7025", "*RQD"}}, "wait"},
		{"no matching list entry", ReplyList, []ReplyEntry{{10, "CPA705E", "I"}}, "wait"},
		{"zero", "", nil, "wait"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.fill(2)
			for _, e := range c.list {
				fx.must(fx.sys.AddReplyEntry(e))
			}
			job := batchJob
			job.Inquiries = c.replies
			err := fx.sys.DeleteReceiver(t.Context(), job, rcv("AMQA000000"), DeleteOptions{})
			var w *Waiting
			switch {
			case c.want == "wait":
				if !errors.As(err, &w) || w.Message != "CPA7025" || w.Object != rcv("AMQA000000") {
					t.Fatalf("got %v", err)
				}
			case c.want != "":
				fx.wantEscape(err, c.want)
			default:
				fx.must(err)
				fx.wantDirectory("000001O 000002A")
			}
		})
	}
}

// deleteUntilInquiry starts deleting the oldest receiver and returns the key of the
// expected inquiry.
func deleteUntilInquiry(fx *fixture, message string) uint64 {
	fx.t.Helper()
	var w *Waiting
	if err := fx.delete("AMQA000000", DeleteOptions{}); !errors.As(err, &w) || w.Message != message {
		fx.t.Fatalf("got %v, want a wait for %s", err, message)
	}
	return w.Key
}

func TestWaitingJob(t *testing.T) {
	for _, reply := range []string{"I", " c ", "end"} {
		t.Run(reply, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.fill(2)
			key := deleteUntilInquiry(fx, "CPA7025")
			fx.reopen()
			if all := fx.sys.Waiting(); len(all) != 1 || all[0].Key != key || all[0].Job != batchJob || all[0].Receiver != rcv("AMQA000000") {
				t.Fatalf("%+v", all)
			}
			if r := fx.receiver("AMQA000000"); len(r.LockedBy) != 1 || r.LockedBy[0] != batchJob.Name {
				t.Errorf("%+v", r)
			}
			err := fx.sys.DeleteReceiver(t.Context(), Job{Name: "OTHER"}, rcv("AMQA000000"), ignoreInquiry)
			fx.wantEscape(err, "CPF9803")
			fx.wantEscape(fx.sys.Reply(t.Context(), key, "X"), "CPF2422")
			fx.wantEscape(fx.sys.Reply(t.Context(), key+100, "I"), "CPF2410")
			fx.must(fx.sys.ClearQueue(operatorQueue)) // the inquiry stays
			if reply == "end" {
				fx.must(fx.sys.EndJob(batchJob.Name))
			} else {
				fx.must(fx.sys.Reply(t.Context(), key, reply))
			}
			if len(fx.sys.Waiting()) != 0 {
				t.Error("job is still waiting")
			}
			fx.wantEscape(fx.sys.Reply(t.Context(), key, "I"), "CPF2420")
			all, err := fx.sys.Messages(operatorQueue)
			fx.must(err)
			if last := all[len(all)-1]; !all[0].Answered || all[0].Key != key || last.Kind != Reply || last.Of != key {
				t.Errorf("%+v", all)
			}
			if reply == "I" {
				fx.wantDirectory("000001O 000002A")
				return
			}
			fx.wantDirectory("000000O 000001O 000002A")
			if r := fx.receiver("AMQA000000"); len(r.LockedBy) != 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}

// CPA705E and CPA7025 are raised one after the other.
func TestInactiveRemote(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(jrn, remote))
	if j, err := fx.sys.Journal(remote.ID); err != nil || !j.Remote {
		t.Errorf("%+v, %v", j, err)
	}
	fx.fill(2)
	if r := fx.receiver("AMQA000002"); r.Behind {
		t.Errorf("active remote is behind: %+v", r)
	}
	fx.must(fx.sys.SetRemote(jrn, remote.ID, false, 4))
	fx.must(fx.w.put("one more"))
	if j, _ := fx.sys.Journal(jrn); j.Remotes[0].Behind != 5 {
		t.Errorf("%+v", j.Remotes)
	}
	if !fx.receiver("AMQA000000").Behind {
		t.Error("oldest receiver is reported as fully replicated")
	}
	key := deleteUntilInquiry(fx, "CPA705E")
	var w *Waiting
	if err := fx.sys.Reply(t.Context(), key, "I"); !errors.As(err, &w) || w.Message != "CPA7025" {
		t.Fatalf("got %v", err)
	}
	fx.must(fx.sys.Reply(t.Context(), w.Key, "I"))
	fx.wantDirectory("000001O 000002A")
	fx.must(fx.sys.SetRemote(jrn, remote.ID, true, 4))
	fx.wantEscape(fx.delete("AMQA000001", ignoreInquiry), "CPF705E")
	fx.must(fx.sys.Tick(t.Context()))
	if j, _ := fx.sys.Journal(jrn); j.Remotes[0].Behind != 0 {
		t.Errorf("%+v", j.Remotes)
	}
	fx.must(fx.delete("AMQA000001", ignoreInquiry))
	fx.must(fx.sys.RemoveRemote(jrn, remote.ID))
	if _, err := fx.sys.Journal(remote.ID); err == nil {
		t.Error("remote journal still exists")
	}
}

func TestRemove(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(3)
	fx.must(fx.sys.Remove(rcv("AMQA000001")))
	fx.wantDirectory("000000O 000002O 000003A")
	fx.wantEscape(fx.sys.Remove(rcv("AMQA000003")), "CPF7022")
	fx.wantEscape(fx.sys.Remove(rcv("AMQA000001")), "CPF9801")
	if _, ok := fx.sys.Holding(jrn, fx.receiver("AMQA000000").End); ok {
		t.Error("found a receiver for a removed position")
	}
}

// A remote journal that is behind blocks automatic deletion, whether it is active or not.
func TestAutomaticDeletionAndRemotes(t *testing.T) {
	fx := newFixture(t, JournalSpec{DeleteReceivers: true}, Settings{})
	remote := Remote{ID: ID{library, "AMQBJRN"}, Database: "BACKUP", Active: true}
	fx.must(fx.sys.AddRemote(jrn, remote))
	fx.fill(2)
	tick := func() {
		fx.now = fx.now.Add(11 * time.Minute)
		fx.must(fx.sys.Tick(t.Context()))
	}
	fx.must(fx.sys.SetRemote(jrn, remote.ID, false, 3)) // all but the last three entries
	tick()
	fx.wantDirectory("000001O 000002A") // the remote has all of 000000 but lacks one entry of 000001
	if n := fx.countMessages(operatorQueue, "CPI70E6"); n != 1 {
		t.Errorf("CPI70E6 sent %d times", n)
	}
	tick()
	fx.wantDirectory("000001O 000002A")
	if n := fx.countMessages(operatorQueue, "CPI70E6"); n != 2 {
		t.Errorf("CPI70E6 sent %d times", n)
	}
	fx.must(fx.sys.SetRemote(jrn, remote.ID, true, 3))
	tick() // the remote catches up
	fx.wantDirectory("000002A")
	if len(fx.sys.Waiting()) != 0 {
		t.Error("a job is waiting")
	}
}
