package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// Suspend saves the complete state of a running queue manager to disk, so that Resume can
// continue it without a restart. The saved state is called a suspension.

// snapshot is the state that Suspend and Resume must preserve.
type snapshot struct {
	RecoveryPoints RecoveryPoints
	Records        uint64
	Units          []UnitInfo
	Objects        []Object
	Queues         map[string][]Message // including uncommitted messages
}

func (f *fixture) snapshot() snapshot {
	f.t.Helper()
	status := f.engine.Status()
	snap := snapshot{RecoveryPoints: status.RecoveryPoints, Records: status.Records, Units: f.engine.Units(), Objects: f.engine.Objects(), Queues: map[string][]Message{}}
	for i := range snap.Objects {
		// Ignore the log position of the object's file, which may differ for a recovered
		// queue.
		snap.Objects[i].Hardened = 0
	}
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	for _, o := range f.engine.objects {
		for m := range o.all {
			copied := m.Message
			copied.Body = append([]byte(nil), m.Body...) // normalizes an empty body to nil
			snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], copied)
		}
		// A final empty message records the next sequence number.
		snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], Message{Sequence: o.nextSequence})
	}
	return snap
}

// newBusyFixture returns a queue manager in a complex state. Message bodies "1", "2", ...
// are persistent, and "m1", "m2", ... are non-persistent.
//
//   - Queue A has a media image and the committed messages 1, 2, 3, m1 and 4.
//   - Queue B has the committed message m2.
//   - Queue D is damaged.
//
// Six units of work are unfinished, oldest first:
//
//   - The first has got 1 from A.
//   - The second has got m2 from B, and put 5 and m4 on B.
//   - The third has put and got m7 on B, and put m8 on D.
//   - The fourth has put 6 and m9 on B, and is prepared.
//   - The fifth has no changes.
//   - The sixth has put 7 on B.
//
// After a restart, only 1 to 4 are available.
func newBusyFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t, 16<<10)
	f.define("A", "B", "D")
	f.put("A", "1", "2", "3")
	f.put("D", "x")
	oldest := f.begin()
	f.getInUnit(oldest, "A", "1")
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}))
	f.putNonPersistent(nil, "A", "m1")
	f.put("A", "4")
	f.putNonPersistent(nil, "B", "m2")
	f.putNonPersistent(nil, "D", "m3")
	mixed, backedOut := f.begin(), f.begin()
	f.getInUnit(mixed, "B", "m2")
	f.putInUnit(mixed, "B", "5")
	f.putNonPersistent(mixed, "B", "m4")
	f.putNonPersistent(backedOut, "A", "m5")
	f.putNonPersistent(backedOut, "A", "m6")
	f.getInUnit(backedOut, "A", "2")
	f.must(backedOut.Backout(t.Context()))
	neverLogged := f.begin()
	f.putNonPersistent(neverLogged, "B", "m7")
	f.getInUnit(neverLogged, "B", "m7")
	f.putNonPersistent(neverLogged, "D", "m8")
	prepared := f.begin()
	f.putInUnit(prepared, "B", "6")
	f.putNonPersistent(prepared, "B", "m9")
	f.must(prepared.Prepare(t.Context(), []byte("xid")))
	f.begin() // a unit of work without changes
	f.must(f.engine.Damage(t.Context(), Ref{Queue, "D"}))
	f.putInUnit(f.begin(), "B", "7") // this put is not yet synced to disk
	return f
}

// Repeated suspensions and resumes change neither the state nor the log, and leave no
// files behind. The units of work can then be committed.
func TestSuspendPreservesState(t *testing.T) {
	f := newBusyFixture(t)
	before, end := f.snapshot(), f.engine.Status().End
	for range 3 {
		f.must(f.engine.Suspend(t.Context()))
		if _, err := f.engine.Put(t.Context(), "A", Message{}); !errors.Is(err, ErrStopped) {
			t.Fatalf("put to a suspended queue manager: got %v, want ErrStopped", err)
		}
		f.disk.Crash()                    // loses nothing, because Suspend has synced all data
		published := f.platform.published // the recovery points last reported to the platform
		f.must(f.resume())
		f.checkUnchanged(before)
		if now := f.engine.Status().End; now != end || f.platform.published != published {
			t.Errorf("end of log moved from %s to %s; published recovery points are %+v, were %+v", end, now, f.platform.published, published)
		}
		names, err := f.disk.List("qm")
		f.must(err)
		if want := []string{"control", "queue-A.obj", "queue-B.obj", "queue-D.obj"}; !slices.Equal(names, want) {
			t.Errorf("files after Resume = %q, want %q", names, want)
		}
	}
	units := f.engine.Units()
	commit := func(i int) {
		u, err := f.engine.Unit(units[i].ID)
		f.must(err)
		f.must(u.Commit(t.Context()))
	}
	commit(1) // the unit of work that got m2 and put 5 and m4
	f.wantMessages("B", "5", "m4")
	commit(0) // the unit of work that got 1
	f.wantMessages("A", "2", "3", "m1", "4")
	u := f.begin()
	if u.ID() <= units[len(units)-1].ID {
		t.Errorf("new unit of work has ID %d, want more than %d", u.ID(), units[len(units)-1].ID)
	}
	f.restart()
	f.wantMessages("A", "2", "3", "4")
	f.wantMessages("B", "5")
}

// Resume returns ErrNotSuspended after a crash, and when a Start has made the suspension
// out of date.
func TestNotSuspended(t *testing.T) {
	f := newBusyFixture(t)
	f.crash()
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("Resume after a crash: got %v, want ErrNotSuspended", err)
	}
	_, err := f.start()
	f.must(err)
	f.putNonPersistent(nil, "A", "m")
	f.must(f.engine.Suspend(t.Context()))
	staleFile, err := f.disk.Contents("qm/suspended")
	f.must(err)
	_, err = f.start()
	f.must(err)
	f.wantMessages("A", "1", "2", "3", "4")
	names, err := f.disk.List("qm")
	f.must(err)
	if want := []string{"control", "queue-A.obj", "queue-B.obj", "queue-D.obj"}; !slices.Equal(names, want) {
		t.Errorf("files after Start = %q, want %q", names, want)
	}
	f.crash()
	f.disk.Put("qm/suspended", staleFile) // as if its removal had been lost
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("Resume after a Start: got %v, want ErrNotSuspended", err)
	}
	_, err = f.start()
	f.must(err)
}

// Suspend writes the file "suspended" and a memory file (.obj.mem) for each changed
// queue. If one of them is lost or corrupt, Resume fails and Start works.
func TestSuspensionDamaged(t *testing.T) {
	for _, name := range []string{"qm/suspended", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem"} {
		for _, damage := range []func(b []byte) []byte{
			func([]byte) []byte { return nil }, // nil means that the file is removed
			func(b []byte) []byte { return b[:len(b)-1] },
			func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
		} {
			f := newBusyFixture(t)
			f.must(f.engine.Suspend(t.Context()))
			b, err := f.disk.Contents(name)
			f.must(err)
			if b = damage(b); b == nil {
				f.must(f.disk.Remove(name))
			} else {
				f.disk.Put(name, b)
			}
			err = f.resume()
			var file *FileError
			// The error must name a corrupt file. It need not name a removed one (b == nil).
			if !errors.Is(err, ErrNotSuspended) || errors.As(err, &file) && file.Name != name || file == nil && b != nil {
				t.Fatalf("%s damaged: Resume returned %v, want ErrNotSuspended with the file's name", name, err)
			}
			_, err = f.start()
			f.must(err)
			f.wantMessages("A", "1", "2", "3", "4")
		}
	}
}

// A suspension can be resumed only once: after a later crash, only Start works.
func TestCrashAfterResume(t *testing.T) {
	f := newBusyFixture(t)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.crash()
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("second Resume: got %v, want ErrNotSuspended", err)
	}
	report, err := f.start()
	f.must(err)
	if len(report.InDoubt) != 1 || len(report.BackedOut) != 3 {
		t.Errorf("start report = %+v, want 1 unit of work in doubt and 3 backed out", report)
	}
	f.wantMessages("A", "1", "2", "3", "4")
	f.wantMessages("B")
}

// After a power failure at any step of Suspend or Resume, the queue manager is either
// fully suspended or crashed.
func TestPowerFailureDuringSuspendOrResume(t *testing.T) {
	// Each kind of crash loses a different part of the unsynced data.
	crashes := []func(f *fixture){
		func(f *fixture) { f.disk.Crash() },
		func(f *fixture) { f.disk.Kill() },
		func(f *fixture) { f.disk.CrashAfter(f.disk.Unsynced() / 2) },
	}
	for seed := range uint64(4) {
		crashes = append(crashes, func(f *fixture) { f.disk.CrashScattered(rand.New(rand.NewPCG(seed, 7))) })
	}
	for mode, crash := range crashes {
		for _, resuming := range []bool{false, true} {
			// Let one more disk operation succeed each time, until the step completes.
			for opsLeft, failed := 0, true; failed; opsLeft++ {
				f := newBusyFixture(t)
				before := f.snapshot()
				step := func() error { return f.engine.Suspend(t.Context()) }
				if resuming {
					f.must(step())
					step = f.resume
				}
				f.disk.Fault(failAfter(opsLeft))
				failed = step() != nil
				f.disk.Fault(nil)
				crash(f)
				_ = f.engine.Crash()
				name := fmt.Sprintf("crash %d, resuming %v, after %d operations", mode, resuming, opsLeft)
				// A completed Suspend must leave a suspension, and a completed Resume
				// must not.
				if suspended := f.checkSuspendedOrCrashed(name, before); !failed && suspended == resuming {
					t.Fatalf("%s: unexpected suspended = %v", name, suspended)
				}
			}
		}
	}
}

// checkSuspendedOrCrashed checks that the queue manager either resumes with the state
// before or is not suspended at all, and reports which. In both cases it then checks that
// a restart finds the committed messages.
func (f *fixture) checkSuspendedOrCrashed(name string, before snapshot) (suspended bool) {
	f.t.Helper()
	err := f.resume()
	if err == nil {
		if diff := cmp.Diff(before, f.snapshot()); diff != "" {
			f.t.Fatalf("%s: %s", name, diff)
		}
		f.crash()
	} else if !errors.Is(err, ErrNotSuspended) {
		f.t.Fatalf("%s: Resume returned %v, want success or ErrNotSuspended", name, err)
	}
	if _, err := f.start(); err != nil {
		f.t.Fatalf("%s: start failed: %v", name, err)
	}
	f.wantMessages("A", "1", "2", "3", "4")
	f.wantMessages("B")
	return err == nil
}

// Suspend makes the log and the queues' memory files (.obj.mem) durable before it renames
// the file "suspended" into place, which completes the suspension. The test checks the
// operations directly because the fake disk never reorders renames.
func TestSuspendOrder(t *testing.T) {
	f := newBusyFixture(t)
	var ops []string
	f.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync || op.Kind == crashtest.SyncDir || op.Kind == crashtest.Rename {
			ops = append(ops, string(op.Kind)+" "+op.Name)
		}
		return nil
	})
	f.must(f.engine.Suspend(t.Context()))
	want := []string{
		"sync " + f.platform.segments[0].Name,
		"sync qm/queue-A.obj.mem.new", "rename qm/queue-A.obj.mem.new",
		"sync qm/queue-B.obj.mem.new", "rename qm/queue-B.obj.mem.new",
		"sync-dir qm",
		"sync qm/suspended.new", "rename qm/suspended.new",
		"sync-dir qm",
	}
	if diff := cmp.Diff(want, ops); diff != "" {
		t.Errorf("disk operations of Suspend (-want +got):\n%s", diff)
	}
}

// If Suspend fails on a full disk, the queue manager keeps running and can be suspended
// later.
func TestSuspendOnFullDisk(t *testing.T) {
	f := newBusyFixture(t)
	before := f.snapshot()
	f.disk.Limit(1) // a capacity of one byte: the disk is full
	if err := f.engine.Suspend(t.Context()); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrStopped) {
		t.Fatalf("Suspend on a full disk: got %v, want ENOSPC with the engine still running", err)
	}
	f.checkUnchanged(before)
	f.disk.Limit(0) // no limit
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.checkUnchanged(before)
}

// Suspend writes message bodies only to the queues' memory files (.obj.mem), not to the
// file "suspended".
func TestSuspensionHasNoBodies(t *testing.T) {
	const secret = "the body of a message"
	f := newBusyFixture(t)
	f.putNonPersistent(nil, "A", secret)
	u := f.begin()
	f.putNonPersistent(u, "B", secret)
	f.putInUnit(u, "B", secret)
	f.must(f.engine.Suspend(t.Context()))
	names, err := f.disk.List("qm")
	f.must(err)
	found := 0
	for _, name := range names {
		b, err := f.disk.Contents("qm/" + name)
		f.must(err)
		if strings.Contains(string(b), secret) {
			if found++; !strings.HasSuffix(name, ".obj.mem") {
				t.Errorf("%s has a message body", name)
			}
		}
	}
	if found != 2 {
		t.Errorf("message body found in %d files of %q, want 2", found, names)
	}
}

// checkUnchanged checks that the queue manager's state equals an earlier snapshot.
func (f *fixture) checkUnchanged(before snapshot) {
	f.t.Helper()
	if diff := cmp.Diff(before, f.snapshot()); diff != "" {
		f.t.Fatalf("state changed (-before +after):\n%s", diff)
	}
}
