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

// snapshot is the state that a suspension must preserve.
type snapshot struct {
	Marks   RecoveryPoints
	Records uint64
	Units   []UnitInfo
	Objects []Object
	Queues  map[string][]Message // including uncommitted messages
}

func (f *fixture) snapshot() snapshot {
	f.t.Helper()
	status := f.engine.Status()
	snap := snapshot{Marks: status.Marks, Records: status.Records, Units: f.engine.Units(), Objects: f.engine.Objects(), Queues: map[string][]Message{}}
	for i := range snap.Objects {
		snap.Objects[i].Hardened = 0 // a recovered queue may be read from its file
	}
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	for _, o := range f.engine.objects {
		for m := range o.all {
			seen := m.Message
			seen.Body = append([]byte(nil), m.Body...) // an empty one may be nil or not
			snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], seen)
		}
		// A final empty message records the next sequence number.
		snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], Message{Sequence: o.nextSequence})
	}
	return snap
}

func (f *fixture) resume() error {
	e, err := Resume(f.t.Context(), f.platform, f.opts)
	if err == nil {
		f.engine = e
	}
	return err
}

// putNonPersistent puts a non-persistent message in u, or outside a unit of work if u is
// nil.
func (f *fixture) putNonPersistent(u *Unit, queue, body string) {
	f.t.Helper()
	put := f.engine.Put
	if u != nil {
		put = u.Put
	}
	_, err := put(f.t.Context(), queue, Message{Body: []byte(body)})
	f.must(err)
}

// newBusyFixture returns a queue manager in a complex state. It has persistent and
// non-persistent ("m1", "m2", ...) messages, both committed and uncommitted; units of
// work that are fully, partly or not at all in the log; an image of queue A; and a
// damaged queue D.
func newBusyFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t, 16<<10)
	f.define("A", "B", "D")
	f.put("A", "1", "2", "3")
	f.put("D", "x")
	old := f.begin()
	f.unitGet(old, "A", "1")
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Image(t.Context(), Ref{Queue, "A"}))
	f.putNonPersistent(nil, "A", "m1")
	f.put("A", "4")
	f.putNonPersistent(nil, "B", "m2")
	f.putNonPersistent(nil, "D", "m3")
	mixed, nonPersistent := f.begin(), f.begin()
	f.unitGet(mixed, "B", "m2")
	f.unitPut(mixed, "B", "5")
	f.putNonPersistent(mixed, "B", "m4")
	f.putNonPersistent(nonPersistent, "A", "m5")
	f.putNonPersistent(nonPersistent, "A", "m6")
	f.unitGet(nonPersistent, "A", "2")
	f.must(nonPersistent.Backout(t.Context()))
	hidden := f.begin()
	f.putNonPersistent(hidden, "B", "m7")
	f.unitGet(hidden, "B", "m7")
	f.putNonPersistent(hidden, "D", "m8")
	prepared := f.begin()
	f.unitPut(prepared, "B", "6")
	f.putNonPersistent(prepared, "B", "m9")
	f.must(prepared.Prepare(t.Context(), []byte("xid")))
	f.begin() // without any change
	f.must(f.engine.Damage(t.Context(), Ref{Queue, "D"}))
	f.unitPut(f.begin(), "B", "7") // not forced
	return f
}

func TestSuspendPreservesState(t *testing.T) {
	f := newBusyFixture(t)
	before, end := f.snapshot(), f.engine.Status().End
	for range 3 {
		f.must(f.engine.Suspend(t.Context()))
		if _, err := f.engine.Put(t.Context(), "A", Message{}); !errors.Is(err, ErrStopped) {
			t.Fatalf("put to a suspended queue manager: %v", err)
		}
		f.disk.Crash() // everything is durable
		published := f.platform.published
		f.must(f.resume())
		if diff := cmp.Diff(before, f.snapshot()); diff != "" {
			t.Fatal(diff)
		}
		if now := f.engine.Status().End; now != end || f.platform.published != published {
			t.Errorf("end of log moved from %s to %s; published recovery points are %+v, were %+v", end, now, f.platform.published, published)
		}
		names, err := f.disk.List("qm")
		f.must(err)
		if want := []string{"control", "queue-A.obj", "queue-B.obj", "queue-D.obj"}; !slices.Equal(names, want) {
			t.Errorf("files %q", names)
		}
	}
	units := f.engine.Units()
	commit := func(i int) {
		u, err := f.engine.Unit(units[i].ID)
		f.must(err)
		f.must(u.Commit(t.Context()))
	}
	commit(1) // the mixed unit of work
	f.wantMessages("B", "5", "m4")
	commit(0)
	f.wantMessages("A", "2", "3", "m1", "4")
	u := f.begin()
	if u.ID() <= units[len(units)-1].ID {
		t.Errorf("unit of work %d follows %d", u.ID(), units[len(units)-1].ID)
	}
	f.restart()
	f.wantMessages("A", "2", "3", "4")
	f.wantMessages("B", "5")
}

func TestNotSuspended(t *testing.T) {
	f := newBusyFixture(t)
	f.crash()
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed after a crash: %v", err)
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
		t.Errorf("files %q", names)
	}
	f.crash()
	f.disk.Put("qm/suspended", staleFile) // as if its removal had been lost
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed after a start: %v", err)
	}
	_, err = f.start()
	f.must(err)
}

// Suspend writes the file "suspended" and a memory file (.obj.mem) for each changed
// queue. If one of them is lost or corrupt, Resume fails and Start works.
func TestSuspensionDamaged(t *testing.T) {
	for _, name := range []string{"qm/suspended", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem"} {
		for _, damage := range []func(b []byte) []byte{
			func([]byte) []byte { return nil },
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
			if !errors.Is(err, ErrNotSuspended) || errors.As(err, &file) && file.Name != name || file == nil && b != nil {
				t.Fatalf("%s damaged: %v", name, err)
			}
			_, err = f.start()
			f.must(err)
			f.wantMessages("A", "1", "2", "3", "4")
		}
	}
}

func TestCrashAfterResume(t *testing.T) {
	f := newBusyFixture(t)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.crash()
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed twice: %v", err)
	}
	report, err := f.start()
	f.must(err)
	if len(report.InDoubt) != 1 || len(report.BackedOut) != 3 {
		t.Errorf("start report: %+v", report)
	}
	f.wantMessages("A", "1", "2", "3", "4")
	f.wantMessages("B")
}

// After a power failure at any step of Suspend or Resume, the queue manager is either
// fully suspended or crashed.
func TestPowerFailureDuringSuspendOrResume(t *testing.T) {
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
				if suspended := f.checkSuspendedOrCrashed(name, before); !failed && suspended == resuming {
					t.Fatalf("%s: unexpected suspended = %v", name, suspended)
				}
			}
		}
	}
}

// checkSuspendedOrCrashed checks that the queue manager is fully suspended or crashed,
// and reports which. It then restarts it.
func (f *fixture) checkSuspendedOrCrashed(name string, before snapshot) (suspended bool) {
	f.t.Helper()
	err := f.resume()
	if err == nil {
		if diff := cmp.Diff(before, f.snapshot()); diff != "" {
			f.t.Fatalf("%s: %s", name, diff)
		}
		f.crash()
	} else if !errors.Is(err, ErrNotSuspended) {
		f.t.Fatalf("%s: %v", name, err)
	}
	if _, err := f.start(); err != nil {
		f.t.Fatalf("%s: %v", name, err)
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
		t.Error(diff)
	}
}

// After a full disk the queue manager keeps running and can be suspended later.
func TestSuspendOnFullDisk(t *testing.T) {
	f := newBusyFixture(t)
	before := f.snapshot()
	f.disk.Limit(1)
	if err := f.engine.Suspend(t.Context()); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrStopped) {
		t.Fatalf("suspended on a full disk: %v", err)
	}
	if diff := cmp.Diff(before, f.snapshot()); diff != "" {
		t.Fatal(diff)
	}
	f.disk.Limit(0)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	if diff := cmp.Diff(before, f.snapshot()); diff != "" {
		t.Fatal(diff)
	}
}

// Suspend writes message bodies only to the queues' memory files (.obj.mem), not to the
// file "suspended".
func TestSuspensionHasNoBodies(t *testing.T) {
	const secret = "the body of a message"
	f := newBusyFixture(t)
	f.putNonPersistent(nil, "A", secret)
	u := f.begin()
	f.putNonPersistent(u, "B", secret)
	f.unitPut(u, "B", secret)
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
		t.Errorf("found in %d files of %q", found, names)
	}
}
