package os400

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// A journal writes its entries to one receiver at a time, the attached one. ONLINE is the
// status of a detached receiver that has not been saved. The receiver "*GEN" means a new
// one with a generated name.
//
// writeReceivers(n) creates n detached receivers with two entries each and writes one
// entry to the attached receiver. wantDirectory checks the list of the journal's
// receivers: "000001:ATTACHED" is receiver AMQA000001 and its status. wantEscape checks
// that an error is the IBM i message with the given ID.

// Receivers stay in attach order when their names wrap around to 000000.
func TestDirectoryOrderSurvivesNameWrap(t *testing.T) {
	for _, c := range []struct {
		first     string
		sixDigits bool
		want      string
	}{
		{"AMQA099998", false, "099998:ONLINE 099999:ONLINE 000000:ONLINE 000001:ATTACHED"},
		{"AMQA999998", true, "999998:ONLINE 999999:ONLINE 000000:ONLINE 000001:ATTACHED"},
	} {
		fx := newFixture(t, JournalSpec{First: receiverID(c.first)}, Settings{SixDigits: c.sixDigits})
		fx.writeReceivers(3)
		fx.wantDirectory(c.want)
		fx.reopen()
		fx.wantDirectory(c.want)
		for i, r := range fx.sys.Receivers(testJournal) {
			if r.Number != (Number{Chain: 0, Place: i + 1}) {
				t.Errorf("%s has number %v", r.Name, r.Number)
			}
		}
	}
}

// After several receiver changes, each detached receiver is linked to the next, with no
// gap in log positions, sequence numbers or times.
func TestAttachAndDetach(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(3)
	all := fx.sys.Receivers(testJournal)
	for i, r := range all {
		if r.Attach.Nanosecond() != 0 || !r.Associated || r.Start == 0 {
			t.Errorf("receiver is not associated and started, or its attach time has a fraction: %+v", r)
		}
		if i == len(all)-1 {
			break
		}
		next := all[i+1]
		if r.Entries() != 2 || r.End != next.Start || r.Last+1 != next.First || r.Next != next.ID ||
			next.Previous != r.ID || !r.Detach.Equal(next.Attach) || r.Size == 0 {
			t.Errorf("%+v\nis followed by %+v", r, next)
		}
	}
	// The three detached receivers hold the entries 1 to 6.
	if last := all[3]; last.Entries() != 1 || last.First != 7 || !last.Detach.IsZero() || last.End != 0 {
		t.Errorf("attached receiver: %+v, want one that holds only entry 7 and is not detached", last)
	}
	for _, r := range all {
		if got, ok := fx.sys.ReceiverAt(testJournal, r.Start); !ok || got.ID != r.ID {
			t.Errorf("found %s for the first entry of %s", got.ID, r.ID)
		}
		if got, ok := fx.sys.ReceiverAt(testJournal, r.End-wal.Align); r.End != 0 && (!ok || got.ID != r.ID) {
			t.Errorf("found %s for the last entry of %s", got.ID, r.ID)
		}
	}
	if _, ok := fx.sys.ReceiverAt(testJournal, 1); ok {
		t.Error("found a receiver for a position before the first entry")
	}
}

// A writer reserves the next receiver with Log.NextSegment and later starts writing to it. The
// attach time is that of the start; until then, entries go to the previous receiver.
func TestAttachTimeIsStartTime(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	w := fx.startWriter()
	fx.must(w.put("one"))
	layout, err := w.log.NextSegment(t.Context())
	fx.must(err)
	fx.now = fx.now.Add(5 * time.Minute)
	fx.must(w.put("two"))
	begin := fx.now.Truncate(time.Second)
	fx.must(w.wal.Rotate(t.Context(), layout))
	w.recordsAtAttach.Store(int64(w.wal.Counts().Records))
	seg, _ := w.wal.Current()
	fx.must(w.log.RecordStart(seg, w.wal.Counts().Records))
	old, current := fx.receiver("AMQA000000"), fx.receiver("AMQA000001")
	if current.Attach.Before(begin) || !old.Detach.Equal(current.Attach) || old.Entries() != 2 {
		t.Errorf("begun at %v: %+v\nis followed by %+v", begin, old, current)
	}
}

// A writer that crashes does not report how many entries it wrote. They are then counted
// from the receiver's file, on demand and when the next receiver is started.
func TestEntryCountsSurviveCrash(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	fx.disk.Crash()
	_ = fx.writer.wal.Abandon()
	fx.writer = nil
	fx.reopen()
	if r := fx.receiver("AMQA000001"); r.First != 3 || r.Last != 3 {
		t.Errorf("receiver after the crash: %+v, want entries 3 to 3", r)
	}
	w := fx.startWriter()
	fx.must(w.put("more"))
	fx.switchReceiver()
	if r := fx.receiver("AMQA000001"); r.First != 3 || r.Last != 4 {
		t.Errorf("detached receiver: %+v, want entries 3 to 4", r)
	}
	fx.stopWriter()
	w = fx.startWriter()
	fx.must(w.put("a"))
	fx.must(w.put("b"))
	if r := fx.receiver("AMQA000002"); r.First != 5 || r.Last != 6 {
		t.Errorf("attached receiver: %+v, want entries 5 to 6", r)
	}
}

// If a receiver with the next generated name already exists, the system sends CPI70E3 and
// suspends automatic receiver changes until a receiver is attached by name.
func TestNextReceiverNameTaken(t *testing.T) {
	for name, queue := range map[string]ID{"operator queue is notified": {}, "journal's queue is notified": {library, "QMQMMSG"}} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{MessageQueue: queue}, Settings{})
			notified := operatorQueue
			if queue != (ID{}) {
				fx.must(fx.sys.CreateQueue(queue))
				notified = queue
			}
			w := fx.startWriter()
			fx.must(fx.sys.CreateReceiver(fx.sys.NextName(receiverID("AMQA000000")), 64))
			for range 40 {
				fx.must(w.put(string(make([]byte, 4000)))) // beyond the threshold
			}
			_, err := w.log.NextSegment(t.Context())
			if !errors.Is(err, ErrSuspended) {
				t.Fatalf("got %v, want ErrSuspended", err)
			}
			j, err := fx.sys.Journal(testJournal)
			fx.must(err)
			if !j.Suspended || fx.countMessages(notified, "CPI70E3") != 1 || !w.log.ThresholdReached() {
				t.Errorf("journal %+v, CPI70E3 sent %d times", j, fx.countMessages(notified, "CPI70E3"))
			}
			fx.wantDirectory("000000:ATTACHED")
			fx.wantEscape(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "*GEN"}), "CPF7010") // the generated name exists
			fx.must(fx.sys.CreateReceiver(receiverID("AMQA000100"), 64))
			fx.must(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "AMQA000100", Library: library}))
			fx.wantDirectory("000000:ONLINE 000100:ATTACHED")
			if j, _ := fx.sys.Journal(testJournal); j.Suspended {
				t.Error("journal is still suspended")
			}
			fx.switchReceiver()
			fx.wantDirectory("000000:ONLINE 000100:ONLINE 000101:ATTACHED")
			fx.wantEscape(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "AMQA000100"}), "CPF701A") // it was attached before
			fx.wantEscape(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "NONE"}), "CPF9801")       // it does not exist
		})
	}
}

// CPF7020 (receiver detached) is sent when the system detaches a receiver, at the size
// threshold or at an IPL (system restart), but not when a user does.
func TestDetachNotification(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	fx.stopWriter()
	fx.switchReceiver()
	if n := fx.countMessages(operatorQueue, "CPF7020"); n != 0 {
		t.Errorf("CPF7020 sent %d times after CHGJRN, want 0", n)
	}
	fx.must(fx.sys.IPL(t.Context()))
	if n := fx.countMessages(operatorQueue, "CPF7020"); n != 1 {
		t.Errorf("CPF7020 sent %d times after the IPL, want 1", n)
	}
	w := fx.startWriter()
	for before := len(fx.sys.Receivers(testJournal)); len(fx.sys.Receivers(testJournal)) < before+2; {
		fx.must(w.put(string(make([]byte, 4000))))
	}
	if n := fx.countMessages(operatorQueue, "CPF7020"); n != 3 {
		t.Errorf("CPF7020 sent %d times after reaching the threshold twice, want 3", n)
	}
}

// For a user-managed journal, the system does not change receivers at the size threshold.
// It only sends CPF7099 (threshold reached), once.
func TestUserManaged(t *testing.T) {
	fx := newFixture(t, JournalSpec{UserManaged: true}, Settings{})
	w := fx.startWriter()
	for range 40 {
		fx.must(w.put(string(make([]byte, 4000))))
	}
	fx.wantDirectory("000000:ATTACHED")
	if n := fx.countMessages(operatorQueue, "CPF7099"); n != 1 {
		t.Errorf("CPF7099 sent %d times, want 1", n)
	}
	fx.switchReceiver()
	fx.wantDirectory("000000:ONLINE 000001:ATTACHED")
	if n := fx.countMessages(operatorQueue, "CPF7020"); n != 0 {
		t.Errorf("CPF7020 sent %d times, want 0", n)
	}
}

// Receivers can be attached while the journal has no writer. The next writer continues
// the log without a gap.
func TestChangeJournalWithoutWriter(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	fx.stopWriter()
	fx.switchReceiver()
	fx.switchReceiver()
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ONLINE 000003:ATTACHED")
	fx.reopen()
	w := fx.startWriter()
	fx.must(w.put("on"))
	if n, err := w.countReadable(); n != 4 || err != nil {
		t.Errorf("read %d entries, error %v; want 4 entries", n, err)
	}
	if r := fx.receiver("AMQA000003"); r.First != 4 || r.Last != 4 {
		t.Errorf("attached receiver: %+v, want entries 4 to 4", r)
	}
	if old := fx.receiver("AMQA000001"); old.End != fx.receiver("AMQA000003").Start {
		t.Errorf("last written receiver does not end where the attached one starts: %+v", old)
	}
}

// Sequence numbers can be reset only together with a receiver change. Once they reach
// their maximum, no entry can be written (CPA7090) until they are reset.
func TestSequenceNumbers(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	fx.must(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "*GEN", Reset: true}))
	fx.must(fx.writer.put("first"))
	if r := fx.receiver("AMQA000003"); r.First != 1 || r.Last != 1 {
		t.Errorf("receiver after the reset: %+v, want entries 1 to 1", r)
	}
	// CPF7018 says that the sequence number cannot be set.
	fx.wantEscape(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Reset: true}), "CPF7018")
	fx.wantEscape(fx.sys.SetSequence(testJournal, 1), "CPF7018")
	// Start one below the journal's maximum sequence number.
	fx.must(fx.sys.SetSequence(testJournal, 2_147_483_135))
	fx.must(fx.writer.log.CheckSequence())
	fx.must(fx.writer.put("a"))
	fx.must(fx.writer.log.CheckSequence())
	fx.must(fx.writer.put("the last"))
	fx.wantEscape(fx.writer.log.CheckSequence(), "CPA7090")
	fx.switchReceiver()
	fx.wantEscape(fx.writer.log.CheckSequence(), "CPA7090")
	// CPI70E7 warns that the sequence numbers are near their maximum.
	if fx.countMessages(operatorQueue, "CPI70E7") != 1 {
		t.Error("CPI70E7 was not sent exactly once")
	}
	fx.must(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "*GEN", Reset: true}))
	fx.must(fx.writer.log.CheckSequence())
}

// An IPL (system restart) is refused while a journal has a writer. Otherwise it releases
// all locks and gives each system-managed journal a new receiver. If the new receiver's
// name is taken, the journal is suspended instead (CPI70E3).
func TestIPL(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	other := ID{library, "OTHER"}
	fx.must(fx.sys.CreateJournal(JournalSpec{ID: other, First: receiverID("USER000000"), Threshold: 64, UserManaged: true}))
	fx.must(fx.sys.CreateJournal(JournalSpec{ID: ID{library, "BIG"}, First: receiverID("BIG0000000"), Threshold: 64, SizeOption: "MAXOPT3"}))
	fx.writeReceivers(1)
	fx.wantEscape(fx.sys.IPL(t.Context()), "SIM0101")       // the journal has a writer
	fx.must(fx.sys.Lock(receiverID("AMQA000000"), "A/B/C")) // A/B/C is a job name
	fx.stopWriter()
	fx.must(fx.sys.IPL(t.Context()))
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	if r := fx.receiver("AMQA000000"); len(r.LockedBy) != 0 {
		t.Errorf("receiver is still locked after the IPL: %+v", r)
	}
	if len(fx.sys.Receivers(other)) != 1 || len(fx.sys.Receivers(ID{library, "BIG"})) != 2 {
		t.Error("wrong number of receivers in the other journals")
	}
	w := fx.startWriter()
	fx.must(w.put("first"))
	if r := fx.receiver("AMQA000002"); r.First != 1 || r.Last != 1 {
		t.Errorf("receiver after the IPL: %+v, want entries 1 to 1", r)
	}
	fx.stopWriter()
	fx.must(fx.sys.CreateReceiver(receiverID("AMQA000003"), 64))
	fx.must(fx.sys.IPL(t.Context()))
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	if j, _ := fx.sys.Journal(testJournal); !j.Suspended || fx.countMessages(operatorQueue, "CPI70E3") != 1 {
		t.Errorf("journal is not suspended, or CPI70E3 was not sent once: %+v", j)
	}
}

// A journal's attributes can be changed, but automatic deletion cannot be enabled for a
// journal that is user-managed or has detached receivers (CPF70E3). A journal that has a
// writer cannot be opened again or deleted (SIM0101).
func TestJournalAttributes(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	yes, no := true, false
	changeJournal := func(c Change) error { return fx.sys.ChangeJournal(context.Background(), testJournal, c) }
	fx.must(changeJournal(Change{UserManaged: &yes}))
	fx.wantEscape(changeJournal(Change{DeleteReceivers: &yes}), "CPF70E3")
	fx.must(changeJournal(Change{UserManaged: &no, DeleteReceivers: &yes, MessageQueue: &ID{library, "Q"}}))
	j, err := fx.sys.Journal(testJournal)
	fx.must(err)
	if !j.DeleteReceivers || j.UserManaged || j.MessageQueue != (ID{library, "Q"}) {
		t.Errorf("journal attributes: %+v", j)
	}
	fx.must(changeJournal(Change{DeleteReceivers: &no}))
	fx.writeReceivers(1)
	fx.wantEscape(changeJournal(Change{DeleteReceivers: &yes}), "CPF70E3")
	_, err = fx.sys.OpenJournal(testJournal, fx.writer)
	fx.wantEscape(err, "SIM0101")
	fx.wantEscape(fx.sys.DeleteJournal(testJournal), "SIM0101")
	if got := fx.sys.Journals(library); len(got) != 1 || len(fx.sys.Journals("QGPL")) != 0 {
		t.Errorf("journals in the library: %v", got)
	}
}

// With DLTRCV(*YES), the system deletes detached receivers after a delay. If an exit
// program vetoes a deletion, it sends CPI70E6 and tries again ten minutes later.
func TestAutomaticDeletion(t *testing.T) {
	fx := newFixture(t, JournalSpec{DeleteReceivers: true}, Settings{})
	allowed := map[string]bool{}
	fx.opts.Exits["QGPL/VETO"] = func(s *System, r Receiver) (bool, error) {
		if _, err := s.Journal(r.Journal); err != nil {
			return false, err
		}
		return allowed[r.Name], nil
	}
	fx.writeReceivers(2)
	tick := func(after time.Duration) {
		fx.now = fx.now.Add(after)
		fx.must(fx.sys.Tick(t.Context()))
	}
	tick(7 * time.Minute)
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	fx.must(fx.sys.AddExit("QGPL/VETO"))
	fx.wantEscape(fx.sys.AddExit("QGPL/NONE"), "CPF9801")
	tick(5 * time.Minute)
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	allowed["AMQA000000"] = true
	tick(9 * time.Minute)
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	if n := fx.countMessages(operatorQueue, "CPI70E6"); n != 1 {
		t.Errorf("CPI70E6 sent %d times, want 1", n)
	}
	tick(2 * time.Minute)
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
	fx.must(fx.sys.RemoveExit("QGPL/VETO"))
	tick(11 * time.Minute)
	fx.wantDirectory("000002:ATTACHED") // deleted unsaved, without an inquiry
}

// As sequence numbers near their maximum, the system first advises a reset (CPF7019) and
// later warns (CPI70E7). Each message has its own limit, which depends on the journal's
// size option and is compared with the first sequence number of a new receiver.
func TestSequenceAdvice(t *testing.T) {
	for _, c := range []struct {
		option                   string
		first                    uint64
		wantAdvice, wantWarnings int
	}{
		{"", 2_000_000_000, 0, 0},
		{"", 2_000_000_001, 1, 0},
		{"", 2_147_483_136 - sequenceWarningMargin, 1, 0},
		{"", 2_147_483_136 - sequenceWarningMargin + 1, 1, 1},
		{"MAXOPT1", 9_500_000_000, 0, 0},
		{"MAXOPT2", 9_500_000_001, 1, 0},
		{"MAXOPT2", 9_999_999_999, 1, 1},
		{"MAXOPT3", 18_446_600_000_000_000_000, 0, 0},
		{"MAXOPT3", 18_446_600_000_000_000_001, 1, 0},
		{"MAXOPT3", 18_446_744_073_709_551_600, 1, 1},
	} {
		for _, writerStopped := range []bool{false, true} {
			fx := newFixture(t, JournalSpec{SizeOption: c.option}, Settings{})
			fx.startWriter()
			fx.must(fx.writer.put("one"))
			fx.must(fx.sys.SetSequence(testJournal, c.first))
			if writerStopped {
				fx.stopWriter()
			}
			fx.switchReceiver()
			if writerStopped {
				fx.startWriter()
			}
			fx.must(fx.writer.put("next"))
			if got := fx.receiver("AMQA000001").First; got != c.first {
				t.Errorf("first sequence number %d, want %d", got, c.first)
			}
			if n := fx.countMessages(operatorQueue, "CPF7019"); n != c.wantAdvice {
				t.Errorf("%s %d: CPF7019 sent %d times, want %d", c.option, c.first, n, c.wantAdvice)
			}
			if n := fx.countMessages(operatorQueue, "CPI70E7"); n != c.wantWarnings {
				t.Errorf("%s %d: CPI70E7 sent %d times, want %d", c.option, c.first, n, c.wantWarnings)
			}
		}
	}
}
