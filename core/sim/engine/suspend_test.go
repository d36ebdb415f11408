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
	Marks   Marks
	Records uint64
	Units   []UnitInfo
	Objects []Object
	Queues  map[string][]Message // including uncommitted messages
}

func (s *fixture) snapshot() snapshot {
	s.t.Helper()
	status := s.e.Status()
	snap := snapshot{Marks: status.Marks, Records: status.Records, Units: s.e.Units(), Objects: s.e.Objects(), Queues: map[string][]Message{}}
	for i := range snap.Objects {
		snap.Objects[i].Hardened = 0 // a recovered queue may be read from its file
	}
	s.e.mu.Lock()
	defer s.e.mu.Unlock()
	for _, o := range s.e.objects {
		for m := range o.all {
			seen := m.Message
			seen.Body = append([]byte(nil), m.Body...) // an empty one may be nil or not
			snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], seen)
		}
		snap.Queues[o.ref.Name] = append(snap.Queues[o.ref.Name], Message{Sequence: o.next})
	}
	return snap
}

func (s *fixture) resume() error {
	e, err := Resume(s.t.Context(), s.platform, s.opts)
	if err == nil {
		s.e = e
	}
	return err
}

func (s *fixture) putNonPersistent(u *Unit, queue, body string) {
	s.t.Helper()
	put := s.e.Put
	if u != nil {
		put = u.Put
	}
	_, err := put(s.t.Context(), queue, Message{Body: []byte(body)})
	s.must(err)
}

// newBusyFixture returns a queue manager with persistent and non-persistent messages in
// all states, fully, partly and not logged units of work, an image and a damaged queue.
func newBusyFixture(t *testing.T) *fixture {
	t.Helper()
	s := newFixture(t, 16<<10)
	s.define("A", "B", "D")
	s.put("A", "1", "2", "3")
	s.put("D", "x")
	old := s.begin()
	s.unitGet(old, "A", "1")
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(s.e.Image(t.Context(), Ref{Queue, "A"}))
	s.putNonPersistent(nil, "A", "m1")
	s.put("A", "4")
	s.putNonPersistent(nil, "B", "m2")
	s.putNonPersistent(nil, "D", "m3")
	mixed, nonPersistent := s.begin(), s.begin()
	s.unitGet(mixed, "B", "m2")
	s.unitPut(mixed, "B", "5")
	s.putNonPersistent(mixed, "B", "m4")
	s.putNonPersistent(nonPersistent, "A", "m5")
	s.putNonPersistent(nonPersistent, "A", "m6")
	s.unitGet(nonPersistent, "A", "2")
	s.must(nonPersistent.Backout(t.Context()))
	hidden := s.begin()
	s.putNonPersistent(hidden, "B", "m7")
	s.unitGet(hidden, "B", "m7")
	s.putNonPersistent(hidden, "D", "m8")
	prepared := s.begin()
	s.unitPut(prepared, "B", "6")
	s.putNonPersistent(prepared, "B", "m9")
	s.must(prepared.Prepare(t.Context(), []byte("xid")))
	s.begin() // without any change
	s.must(s.e.Damage(t.Context(), Ref{Queue, "D"}))
	s.unitPut(s.begin(), "B", "7") // not forced
	return s
}

func TestSuspendPreservesState(t *testing.T) {
	s := newBusyFixture(t)
	before, end := s.snapshot(), s.e.Status().End
	for range 3 {
		s.must(s.e.Suspend(t.Context()))
		if _, err := s.e.Put(t.Context(), "A", Message{}); !errors.Is(err, ErrStopped) {
			t.Fatalf("put to a suspended queue manager: %v", err)
		}
		s.disk.Crash() // everything is durable
		published := s.platform.published
		s.must(s.resume())
		if diff := cmp.Diff(before, s.snapshot()); diff != "" {
			t.Fatal(diff)
		}
		if now := s.e.Status().End; now != end || s.platform.published != published {
			t.Errorf("the log went on from %s to %s, marks %+v were %+v", end, now, s.platform.published, published)
		}
		names, err := s.disk.List("qm")
		s.must(err)
		if want := []string{"control", "queue-A.obj", "queue-B.obj", "queue-D.obj"}; !slices.Equal(names, want) {
			t.Errorf("files %q", names)
		}
	}
	ids := s.e.Units()
	commit := func(i int) {
		u, err := s.e.Unit(ids[i].ID)
		s.must(err)
		s.must(u.Commit(t.Context()))
	}
	commit(1) // the mixed unit of work
	s.wantMessages("B", "5", "m4")
	commit(0)
	s.wantMessages("A", "2", "3", "m1", "4")
	u := s.begin()
	if u.ID() <= ids[len(ids)-1].ID {
		t.Errorf("unit of work %d follows %d", u.ID(), ids[len(ids)-1].ID)
	}
	s.restart()
	s.wantMessages("A", "2", "3", "4")
	s.wantMessages("B", "5")
}

func TestNotSuspended(t *testing.T) {
	s := newBusyFixture(t)
	s.crash()
	if err := s.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed after a crash: %v", err)
	}
	_, err := s.start()
	s.must(err)
	s.putNonPersistent(nil, "A", "m")
	s.must(s.e.Suspend(t.Context()))
	staleFile, err := s.disk.Contents("qm/suspended")
	s.must(err)
	_, err = s.start()
	s.must(err)
	s.wantMessages("A", "1", "2", "3", "4")
	names, err := s.disk.List("qm")
	s.must(err)
	if want := []string{"control", "queue-A.obj", "queue-B.obj", "queue-D.obj"}; !slices.Equal(names, want) {
		t.Errorf("files %q", names)
	}
	s.crash()
	s.disk.Put("qm/suspended", staleFile) // as if its removal had been lost
	if err := s.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed after a start: %v", err)
	}
	_, err = s.start()
	s.must(err)
}

// If a suspension file is lost or corrupt, Resume fails and Start works.
func TestSuspensionDamaged(t *testing.T) {
	for _, name := range []string{"qm/suspended", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem"} {
		for _, damage := range []func(b []byte) []byte{
			func([]byte) []byte { return nil },
			func(b []byte) []byte { return b[:len(b)-1] },
			func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
		} {
			s := newBusyFixture(t)
			s.must(s.e.Suspend(t.Context()))
			b, err := s.disk.Contents(name)
			s.must(err)
			if b = damage(b); b == nil {
				s.must(s.disk.Remove(name))
			} else {
				s.disk.Put(name, b)
			}
			err = s.resume()
			var file *FileError
			if !errors.Is(err, ErrNotSuspended) || errors.As(err, &file) && file.Name != name || file == nil && b != nil {
				t.Fatalf("%s damaged: %v", name, err)
			}
			_, err = s.start()
			s.must(err)
			s.wantMessages("A", "1", "2", "3", "4")
		}
	}
}

func TestCrashAfterResume(t *testing.T) {
	s := newBusyFixture(t)
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	s.crash()
	if err := s.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resumed twice: %v", err)
	}
	report, err := s.start()
	s.must(err)
	if len(report.InDoubt) != 1 || len(report.BackedOut) != 3 {
		t.Errorf("%+v", report)
	}
	s.wantMessages("A", "1", "2", "3", "4")
	s.wantMessages("B")
}

// After a power failure at any step of Suspend or Resume, the queue manager is either
// fully suspended or crashed.
func TestPowerFailureDuringSuspendOrResume(t *testing.T) {
	crashes := []func(s *fixture){
		func(s *fixture) { s.disk.Crash() },
		func(s *fixture) { s.disk.Kill() },
		func(s *fixture) { s.disk.CrashAfter(s.disk.Unsynced() / 2) },
	}
	for seed := range uint64(4) {
		crashes = append(crashes, func(s *fixture) { s.disk.CrashScattered(rand.New(rand.NewPCG(seed, 7))) })
	}
	for mode, crash := range crashes {
		for _, resuming := range []bool{false, true} {
			for opsLeft, failed := 0, true; failed; opsLeft++ {
				s := newBusyFixture(t)
				before := s.snapshot()
				step := func() error { return s.e.Suspend(t.Context()) }
				if resuming {
					s.must(step())
					step = s.resume
				}
				s.disk.Fault(failAfter(opsLeft))
				failed = step() != nil
				s.disk.Fault(nil)
				crash(s)
				_ = s.e.Crash()
				name := fmt.Sprintf("crash %d, resuming %v, after %d operations", mode, resuming, opsLeft)
				if suspended := s.checkSuspendedOrCrashed(name, before); !failed && suspended == resuming {
					t.Fatalf("%s: unexpected suspended = %v", name, suspended)
				}
			}
		}
	}
}

// checkSuspendedOrCrashed checks that the queue manager is fully suspended or crashed,
// and reports which. It then restarts it.
func (s *fixture) checkSuspendedOrCrashed(name string, before snapshot) (suspended bool) {
	s.t.Helper()
	err := s.resume()
	if err == nil {
		if diff := cmp.Diff(before, s.snapshot()); diff != "" {
			s.t.Fatalf("%s: %s", name, diff)
		}
		s.crash()
	} else if !errors.Is(err, ErrNotSuspended) {
		s.t.Fatalf("%s: %v", name, err)
	}
	if _, err := s.start(); err != nil {
		s.t.Fatalf("%s: %v", name, err)
	}
	s.wantMessages("A", "1", "2", "3", "4")
	s.wantMessages("B")
	return err == nil
}

// The log and the memory files are durable before "suspended" is renamed into place. The
// test checks the operations directly because the fake disk never reorders renames.
func TestSuspendOrder(t *testing.T) {
	s := newBusyFixture(t)
	var ops []string
	s.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync || op.Kind == crashtest.SyncDir || op.Kind == crashtest.Rename {
			ops = append(ops, string(op.Kind)+" "+op.Name)
		}
		return nil
	})
	s.must(s.e.Suspend(t.Context()))
	want := []string{
		"sync " + s.platform.segments[0].Name,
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
func TestSuspendOnAFullDisk(t *testing.T) {
	s := newBusyFixture(t)
	before := s.snapshot()
	s.disk.Limit(1)
	if err := s.e.Suspend(t.Context()); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrStopped) {
		t.Fatalf("suspended on a full disk: %v", err)
	}
	if diff := cmp.Diff(before, s.snapshot()); diff != "" {
		t.Fatal(diff)
	}
	s.disk.Limit(0)
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	if diff := cmp.Diff(before, s.snapshot()); diff != "" {
		t.Fatal(diff)
	}
}

// A suspension writes message bodies only to memory files.
func TestSuspensionHasNoBodies(t *testing.T) {
	const secret = "the body of a message"
	s := newBusyFixture(t)
	s.putNonPersistent(nil, "A", secret)
	u := s.begin()
	s.putNonPersistent(u, "B", secret)
	s.unitPut(u, "B", secret)
	s.must(s.e.Suspend(t.Context()))
	names, err := s.disk.List("qm")
	s.must(err)
	found := 0
	for _, name := range names {
		b, err := s.disk.Contents("qm/" + name)
		s.must(err)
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
