package engine

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func TestUnitOfWork(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A", "B")
	s.put("A", "1", "2", "3")
	u := s.begin()
	s.unitGet(u, "A", "1")
	s.unitPut(u, "B", "own")
	s.wantMessages("A", "2", "3")
	s.wantMessages("B")
	s.unitGet(u, "B", "own") // its own put
	other := s.begin()
	s.unitGet(other, "A", "2")
	s.must(u.Backout(t.Context()))
	s.wantMessages("A", "1", "3")
	s.wantMessages("B")
	s.must(other.Commit(t.Context()))
	s.wantMessages("A", "1", "3")
	if err := other.Commit(t.Context()); !errors.Is(err, ErrEnded) {
		t.Errorf("committed twice: %v", err)
	}
	s.restart()
	s.wantMessages("A", "1", "3")
	s.wantMessages("B")
}

func TestOwnPutAndGetCommit(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	u := s.begin()
	s.unitPut(u, "A", "passing")
	s.unitPut(u, "A", "staying")
	s.unitGet(u, "A", "passing")
	s.must(u.Commit(t.Context()))
	s.wantMessages("A", "staying")
	s.restart()
	s.wantMessages("A", "staying")
}

func TestInDoubtAfterCrashes(t *testing.T) {
	for _, commit := range []bool{true, false} {
		s := newFixture(t, 64<<10)
		s.define("A")
		s.put("A", "1", "2")
		u := s.begin()
		s.unitGet(u, "A", "1")
		s.unitPut(u, "A", "new")
		open := s.begin()
		s.unitPut(open, "A", "lost")
		s.must(u.Prepare(t.Context(), []byte("xid")))
		if _, err := u.Get(t.Context(), "A"); !errors.Is(err, ErrEnded) {
			t.Errorf("get in a prepared unit of work: %v", err)
		}
		s.restart()
		report := s.restart() // still in doubt after a second restart
		if len(report.InDoubt) != 1 || string(report.InDoubt[0].XID) != "xid" || report.InDoubt[0].Changes != 2 {
			t.Fatalf("in doubt: %+v", report.InDoubt)
		}
		s.wantMessages("A", "2")
		if m := s.e.Status().Marks; m.Restart != report.InDoubt[0].First {
			t.Errorf("restart point %v, the prepared unit of work begins at %v", m.Restart, report.InDoubt[0].First)
		}
		u, err := s.e.Unit(report.InDoubt[0].ID)
		s.must(err)
		want := []string{"1", "2"}
		if commit {
			s.must(u.Commit(t.Context()))
			want = []string{"2", "new"}
		} else {
			s.must(u.Backout(t.Context()))
		}
		s.wantMessages("A", want...)
		s.restart()
		s.wantMessages("A", want...)
	}
}

func TestNonPersistentNotLogged(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	s.put("A", "1")
	before := s.e.Status().End
	u := s.begin()
	for _, body := range []string{"x", "y"} {
		_, err := u.Put(t.Context(), "A", Message{Body: []byte(body)})
		s.must(err)
	}
	s.must(u.Commit(t.Context()))
	if end := s.e.Status().End; end != before {
		t.Errorf("the log grew from %s to %s", before, end)
	}
	s.wantMessages("A", "1", "x", "y")
	s.must(s.e.End(t.Context()))
	_, err := s.start()
	s.must(err)
	s.wantMessages("A", "1")
}

func TestObjects(t *testing.T) {
	s := newFixture(t, 64<<10)
	ctx := t.Context()
	a := Ref{Queue, "A"}
	s.define("A")
	s.must(s.e.Define(ctx, Ref{"channel", "to.B"}, nil))
	s.put("A", "1")
	u := s.begin()
	s.unitPut(u, "A", "2")
	for _, c := range []struct {
		name string
		err  error
		want error
	}{
		{"define twice", s.e.Define(ctx, a, nil), ErrExists},
		{"bad name", s.e.Define(ctx, Ref{Queue, "A B"}, nil), ErrName},
		{"bad kind", s.e.Define(ctx, Ref{"Queue", "A"}, nil), ErrName},
		{"alter none", s.e.Alter(ctx, Ref{Queue, "B"}, nil), ErrNoObject},
		{"clear in use", s.e.Clear(ctx, "A"), ErrInUse},
		{"delete in use", s.e.Delete(ctx, a, true), ErrInUse},
		{"put on a channel", func() error { _, err := s.e.Put(ctx, "to.B", Message{}); return err }(), ErrNoObject},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, c.err, c.want)
		}
	}
	s.must(u.Commit(ctx))
	if err := s.e.Delete(ctx, a, false); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("deleted with messages: %v", err)
	}
	s.must(s.e.Alter(ctx, a, map[string]string{"GET": "DISABLED"}))
	s.must(s.e.Clear(ctx, "A"))
	s.restart()
	s.wantMessages("A")
	o, err := s.e.Object(a)
	s.must(err)
	if o.Attributes["GET"] != "DISABLED" || len(o.Attributes) != 1 {
		t.Errorf("attributes %v", o.Attributes)
	}
	s.must(s.e.Delete(ctx, a, false))
	s.define("A") // another object of the same name
	s.restart()
	o, err = s.e.Object(a)
	s.must(err)
	if o.Attributes["DESCR"] != "A" || len(s.e.Objects()) != 2 {
		t.Errorf("%+v of %d", o, len(s.e.Objects()))
	}
}

func TestLifecycleOnRealDisk(t *testing.T) {
	for _, noSync := range []bool{false, true} {
		ctx := t.Context()
		d := fsys.At(t.TempDir())
		s := &fixture{t: t, platform: newFakePlatform(d, 64<<10), opts: Options{Disk: d, Folder: "qm", NoSync: noSync}}
		s.must(d.MkdirAll("log"))
		var err error
		s.e, err = Create(ctx, s.platform, s.opts, testID)
		s.must(err)
		if _, err := Create(ctx, s.platform, s.opts, testID); err == nil {
			t.Error("a second Create succeeded")
		}
		s.define("A")
		s.put("A", "1", "2")
		_, err = s.e.Checkpoint(ctx)
		s.must(err)
		s.put("A", "3")
		s.must(s.e.Rotate(ctx))
		s.must(s.e.Image(ctx, Ref{Queue, "A"}))
		if !slices.Equal(s.platform.images, []Ref{{Queue, "A"}}) || s.platform.published != s.e.Status().Marks {
			t.Errorf("published %v and %+v, recovery points are %+v", s.platform.images, s.platform.published, s.e.Status().Marks)
		}
		s.must(s.e.Damage(ctx, Ref{Queue, "A"}))
		s.must(s.e.Crash())
		_, err = s.start()
		s.must(err)
		_, err = s.e.Rebuild(ctx, Ref{Queue, "A"})
		s.must(err)
		s.must(s.e.End(ctx))
		_, err = s.start()
		s.must(err)
		s.wantMessages("A", "1", "2", "3")
		s.must(s.e.End(ctx))
	}
}

func TestNonPersistentCount(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	counts := func(depth, nonPersistent int) {
		t.Helper()
		o, err := s.e.Object(Ref{Queue, "A"})
		if err != nil || o.Depth != depth || o.NonPersistent != nonPersistent {
			t.Errorf("%d messages, %d not persistent, want %d and %d; %v", o.Depth, o.NonPersistent, depth, nonPersistent, err)
		}
	}
	putNonPersistent := func(body string) {
		t.Helper()
		_, err := s.e.Put(t.Context(), "A", Message{Body: []byte(body)})
		s.must(err)
	}
	putNonPersistent("1")
	s.put("A", "2")
	counts(2, 1)
	put := s.begin()
	s.putNonPersistent(put, "A", "3")
	counts(2, 1)
	s.must(put.Commit(t.Context()))
	counts(3, 2)
	get := s.begin()
	s.unitGet(get, "A", "1")
	counts(3, 2)
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	counts(3, 2)
	get, err := s.e.Unit(get.ID())
	s.must(err)
	s.must(get.Commit(t.Context()))
	counts(2, 1)
	s.must(s.e.Clear(t.Context(), "A"))
	counts(0, 0)
	putNonPersistent("4")
	s.put("A", "5")
	s.restart()
	counts(1, 0)
	putNonPersistent("6")
	s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
	counts(0, 0)
}

// A backout by the queue manager restores the messages. The application gets
// ErrBackedOut, even after a suspension, until it commits or backs out.
func TestBackOut(t *testing.T) {
	ctx := t.Context()
	for _, suspended := range []bool{false, true} {
		for _, end := range []string{"commit", "commit later", "backout"} {
			s := newMultiFixture(t, 1<<20)
			s.define("A")
			s.put("A", "1")
			u, other := s.begin(), s.begin()
			s.unitGet(u, "A", "1")
			s.unitPut(u, "A", "2")
			s.unitPut(other, "A", "3")
			s.must(s.e.BackOut(ctx, u.ID()))
			s.wantMessages("A", "1")
			if all := s.e.Units(); len(all) != 1 || all[0].ID != other.ID() {
				t.Errorf("units of work %+v", all)
			}
			if suspended {
				s.must(s.e.Suspend(ctx))
				s.must(s.resume())
				var err error
				u, err = s.e.Unit(u.ID())
				s.must(err)
			}
			_, put := u.Put(ctx, "A", Message{Persistent: true})
			_, get := u.Get(ctx, "A")
			for _, err := range []error{put, get, u.Prepare(ctx, nil)} {
				if !errors.Is(err, ErrBackedOut) {
					t.Errorf("work after the backout: %v", err)
				}
			}
			var err error
			switch end {
			case "commit":
				err = u.Commit(ctx)
			case "commit later":
				_, err = u.CommitLater(ctx)
			case "backout":
				s.must(u.Backout(ctx))
				err = ErrBackedOut
			}
			if !errors.Is(err, ErrBackedOut) {
				t.Errorf("%s: %v", end, err)
			}
			for _, err := range []error{u.Commit(ctx), u.Backout(ctx)} {
				if !errors.Is(err, ErrEnded) {
					t.Errorf("after %s: %v", end, err)
				}
			}
			if _, err := s.e.Unit(u.ID()); !errors.Is(err, ErrEnded) {
				t.Errorf("the ended unit of work was found: %v", err)
			}
			s.restart()
			s.wantMessages("A", "1")
		}
	}
}

// Prepared and unknown units of work cannot be backed out.
func TestBackOutRefused(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	u := s.begin()
	s.unitPut(u, "A", "1")
	s.must(u.Prepare(t.Context(), []byte("xid")))
	for _, id := range []uint64{u.ID(), 77} {
		if err := s.e.BackOut(t.Context(), id); !errors.Is(err, ErrEnded) {
			t.Errorf("%d: %v", id, err)
		}
	}
	s.must(u.Commit(t.Context()))
	s.wantMessages("A", "1")
}

func TestBackOutReleasesRestartPoint(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	u := s.begin()
	s.unitPut(u, "A", "1")
	first := s.e.Units()[0].First
	m, err := s.e.Checkpoint(t.Context())
	if s.must(err); m.Restart != first {
		t.Fatalf("%+v", m)
	}
	s.must(s.e.BackOut(t.Context(), u.ID()))
	m, err = s.e.Checkpoint(t.Context())
	if s.must(err); m.Restart != m.Checkpoint {
		t.Errorf("%+v", m)
	}
}

// When a backout races with the application, the unit of work is atomic and the
// application learns the outcome.
func TestBackOutWhileWorking(t *testing.T) {
	ctx := t.Context()
	s := newFixtureWith(t, 1<<20, func(o *Options) { o.Detail, o.Part = true, 1000 })
	s.define("A")
	const puts = 10
	commits := 0
	for range 100 {
		u := s.begin()
		committed := make(chan error)
		go func() {
			var err error
			for range puts {
				if _, err = u.Put(ctx, "A", Message{Persistent: true, Body: make([]byte, 1500)}); err != nil {
					break
				}
			}
			if err != nil {
				committed <- errors.Join(err, u.Backout(ctx))
				return
			}
			committed <- u.Commit(ctx)
		}()
		backedOut := s.e.BackOut(ctx, u.ID())
		switch err := <-committed; {
		case err == nil && errors.Is(backedOut, ErrEnded):
			commits++
		case errors.Is(err, ErrBackedOut) && backedOut == nil:
		default:
			t.Fatalf("committed: %v, backed out: %v", err, backedOut)
		}
	}
	s.restart()
	if n := len(s.bodies("A")); n != puts*commits {
		t.Errorf("%d messages of %d units of work", n, commits)
	}
}

func TestGroupCommit(t *testing.T) {
	const committers = 20
	s := newFixture(t, 64<<10)
	s.define("A")
	s.crash()
	synctest.Test(t, func(t *testing.T) {
		// Block the first sync until all other commits wait for the next.
		held, arrived := make(chan struct{}), make(chan struct{}, 1)
		slow := &blockingDisk{Disk: s.disk}
		s.opts.Disk = slow
		_, err := s.start()
		s.must(err)
		slow.arrived = arrived
		slow.hold.Store(&held)
		before := s.e.Status().Log.Syncs
		var group sync.WaitGroup
		for i := range committers {
			u := s.begin()
			s.unitPut(u, "A", fmt.Sprint(i))
			group.Go(func() {
				if err := u.Commit(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		<-arrived
		synctest.Wait()
		close(held)
		group.Wait()
		if syncs := s.e.Status().Log.Syncs - before; syncs > 2 {
			t.Errorf("%d syncs for %d commits", syncs, committers)
		}
		s.crash()
	})
	_, err := s.start()
	s.must(err)
	if n := len(s.bodies("A")); n != committers {
		t.Errorf("%d messages of %d", n, committers)
	}
}

// Concurrent units of work neither lose nor duplicate messages.
func TestConcurrentUnits(t *testing.T) {
	const workers, each = 8, 40
	s := newFixture(t, 32<<10)
	s.define("IN", "OUT")
	for i := range workers * each {
		s.put("IN", fmt.Sprint(i))
	}
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := range each {
				u, err := s.e.Begin()
				if err != nil {
					t.Error(err)
					return
				}
				if err := moveMessage(t, u, i%4 == 3); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 5 {
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.must(s.e.Image(t.Context(), Ref{Queue, "OUT"}))
	}
	group.Wait()
	s.restart()
	in, out := s.bodies("IN"), s.bodies("OUT")
	seen := map[string]bool{}
	for _, body := range append(in, out...) {
		seen[body] = true
	}
	if len(seen) != workers*each || len(in)+len(out) != workers*each || len(out) != workers*each*3/4 {
		t.Errorf("%d on IN, %d on OUT, %d different", len(in), len(out), len(seen))
	}
}

func moveMessage(t *testing.T, u *Unit, backOut bool) error {
	t.Helper()
	m, err := u.Get(t.Context(), "IN")
	if err == nil {
		_, err = u.Put(t.Context(), "OUT", m)
	}
	if err != nil {
		return err
	}
	if backOut {
		return u.Backout(t.Context())
	}
	return u.Commit(t.Context())
}

// blockingDisk lets a test block a file sync.
type blockingDisk struct {
	*crashtest.Disk

	hold    atomic.Pointer[chan struct{}] // if set, the next sync waits for this channel
	arrived chan struct{}
}

func (d *blockingDisk) OpenWrite(name string) (fsys.File, error) {
	f, err := d.Disk.OpenWrite(name)
	return blockingFile{f, d}, err
}

type blockingFile struct {
	fsys.File

	disk *blockingDisk
}

func (f blockingFile) Sync() error {
	if hold := f.disk.hold.Swap(nil); hold != nil {
		f.disk.arrived <- struct{}{}
		<-*hold
	}
	return f.File.Sync()
}
