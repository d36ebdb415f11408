package engine

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// The changes of a unit of work are hidden from others until its commit, and a backout
// undoes them. In these tests, wantMessages takes a queue name and the message bodies
// that must be visible on it; the number passed to newFixture is the segment size.
func TestUnitOfWork(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A", "B")
	f.put("A", "1", "2", "3")
	u := f.begin()
	f.getInUnit(u, "A", "1")
	f.putInUnit(u, "B", "own")
	f.wantMessages("A", "2", "3")
	f.wantMessages("B")
	f.getInUnit(u, "B", "own") // a unit of work sees its own uncommitted put
	other := f.begin()
	f.getInUnit(other, "A", "2")
	f.must(u.Backout(t.Context()))
	f.wantMessages("A", "1", "3")
	f.wantMessages("B")
	f.must(other.Commit(t.Context()))
	f.wantMessages("A", "1", "3")
	if err := other.Commit(t.Context()); !errors.Is(err, ErrUnitEnded) {
		t.Errorf("second commit: got %v, want ErrUnitEnded", err)
	}
	f.restart()
	f.wantMessages("A", "1", "3")
	f.wantMessages("B")
}

// A message that a unit of work both puts and gets is gone after the commit.
func TestUnitGetsItsOwnPut(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	u := f.begin()
	f.putInUnit(u, "A", "passing")
	f.putInUnit(u, "A", "staying")
	f.getInUnit(u, "A", "passing")
	f.must(u.Commit(t.Context()))
	f.wantMessages("A", "staying")
	f.restart()
	f.wantMessages("A", "staying")
}

// A prepared unit of work stays in doubt (neither committed nor backed out) across
// crashes, and can then be ended either way.
func TestInDoubtAfterCrashes(t *testing.T) {
	for _, commit := range []bool{true, false} {
		f := newFixture(t, 64<<10)
		f.define("A")
		f.put("A", "1", "2")
		u := f.begin()
		f.getInUnit(u, "A", "1")
		f.putInUnit(u, "A", "new")
		open := f.begin()
		f.putInUnit(open, "A", "lost")
		f.must(u.Prepare(t.Context(), []byte("xid")))
		if _, err := u.Get(t.Context(), "A"); !errors.Is(err, ErrUnitEnded) {
			t.Errorf("get in a prepared unit of work: got %v, want ErrUnitEnded", err)
		}
		f.restart()
		report := f.restart() // still in doubt after a second restart
		if len(report.InDoubt) != 1 || string(report.InDoubt[0].XID) != "xid" || report.InDoubt[0].Changes != 2 {
			t.Fatalf("units of work in doubt = %+v, want one with its XID and 2 changes", report.InDoubt)
		}
		f.wantMessages("A", "2")
		if points := f.engine.Status().RecoveryPoints; points.Restart != report.InDoubt[0].First {
			t.Errorf("restart point = %v, want the first record of the prepared unit of work, %v", points.Restart, report.InDoubt[0].First)
		}
		u, err := f.engine.Unit(report.InDoubt[0].ID)
		f.must(err)
		want := []string{"1", "2"}
		if commit {
			f.must(u.Commit(t.Context()))
			want = []string{"2", "new"}
		} else {
			f.must(u.Backout(t.Context()))
		}
		f.wantMessages("A", want...)
		f.restart()
		f.wantMessages("A", want...)
	}
}

func TestNonPersistentNotLogged(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	f.put("A", "1")
	before := f.engine.Status().End
	u := f.begin()
	for _, body := range []string{"x", "y"} {
		_, err := u.Put(t.Context(), "A", Message{Body: []byte(body)})
		f.must(err)
	}
	f.must(u.Commit(t.Context()))
	if end := f.engine.Status().End; end != before {
		t.Errorf("the log grew from %s to %s", before, end)
	}
	f.wantMessages("A", "1", "x", "y")
	f.must(f.engine.End(t.Context()))
	_, err := f.start()
	f.must(err)
	f.wantMessages("A", "1")
}

// The queue manager can back out a unit of work itself, which restores the messages. The
// application then gets ErrBackedOut until it commits or backs out. This also holds after
// the engine was saved to disk with Suspend and resumed.
func TestBackoutByManager(t *testing.T) {
	ctx := t.Context()
	for _, suspended := range []bool{false, true} {
		for _, end := range []string{"commit", "async commit", "backout"} {
			f := newMultiplatformsFixture(t, 1<<20)
			f.define("A")
			f.put("A", "1")
			u, other := f.begin(), f.begin()
			f.getInUnit(u, "A", "1")
			f.putInUnit(u, "A", "2")
			f.putInUnit(other, "A", "3")
			f.must(f.engine.BackoutByManager(ctx, u.ID()))
			f.wantMessages("A", "1")
			if all := f.engine.Units(); len(all) != 1 || all[0].ID != other.ID() {
				t.Errorf("active units of work = %+v, want only the one that was not backed out", all)
			}
			if suspended {
				f.must(f.engine.Suspend(ctx))
				f.must(f.resume())
				var err error
				u, err = f.engine.Unit(u.ID())
				f.must(err)
			}
			_, putErr := u.Put(ctx, "A", Message{Persistent: true})
			_, getErr := u.Get(ctx, "A")
			for _, err := range []error{putErr, getErr, u.Prepare(ctx, nil)} {
				if !errors.Is(err, ErrBackedOut) {
					t.Errorf("put, get or prepare after the backout: got %v, want ErrBackedOut", err)
				}
			}
			var err error
			switch end {
			case "commit":
				err = u.Commit(ctx)
			case "async commit":
				_, err = u.CommitAsync(ctx)
			case "backout":
				f.must(u.Backout(ctx))
				err = ErrBackedOut // Backout succeeds; only a commit reports the error
			}
			if !errors.Is(err, ErrBackedOut) {
				t.Errorf("%s: got %v, want ErrBackedOut", end, err)
			}
			for _, err := range []error{u.Commit(ctx), u.Backout(ctx)} {
				if !errors.Is(err, ErrUnitEnded) {
					t.Errorf("ending the unit of work again after %s: got %v, want ErrUnitEnded", end, err)
				}
			}
			if _, err := f.engine.Unit(u.ID()); !errors.Is(err, ErrUnitEnded) {
				t.Errorf("looking up the ended unit of work: got %v, want ErrUnitEnded", err)
			}
			f.restart()
			f.wantMessages("A", "1")
		}
	}
}

// The queue manager cannot back out a prepared unit of work or an unknown one (ID 77).
func TestBackoutByManagerRefused(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	u := f.begin()
	f.putInUnit(u, "A", "1")
	f.must(u.Prepare(t.Context(), []byte("xid")))
	for _, id := range []uint64{u.ID(), 77} {
		if err := f.engine.BackoutByManager(t.Context(), id); !errors.Is(err, ErrUnitEnded) {
			t.Errorf("backing out unit of work %d: got %v, want ErrUnitEnded", id, err)
		}
	}
	f.must(u.Commit(t.Context()))
	f.wantMessages("A", "1")
}

// An open unit of work holds the restart point, where a restart begins to read the log,
// at its first record. Once the queue manager has backed it out, the point can advance.
func TestBackoutByManagerAdvancesRestartPoint(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	u := f.begin()
	f.putInUnit(u, "A", "1")
	first := f.engine.Units()[0].First
	points, err := f.engine.Checkpoint(t.Context())
	if f.must(err); points.Restart != first {
		t.Fatalf("recovery points with an open unit of work = %+v, want Restart at its first record", points)
	}
	f.must(f.engine.BackoutByManager(t.Context(), u.ID()))
	points, err = f.engine.Checkpoint(t.Context())
	if f.must(err); points.Restart != points.Checkpoint {
		t.Errorf("recovery points after the backout = %+v, want Restart at the checkpoint", points)
	}
}

// When a backout by the queue manager races with the application, the unit of work is
// either fully committed or fully backed out, and the application learns which.
func TestBackoutByManagerRacesWithCommit(t *testing.T) {
	ctx := t.Context()
	f := newFixtureWith(t, 1<<20, func(o *Options) { o.Detail, o.PartSize = true, 1000 }) // so that each put takes several log records
	f.define("A")
	const puts = 10
	commits := 0
	for range 100 {
		u := f.begin()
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
		backOutErr := f.engine.BackoutByManager(ctx, u.ID())
		switch err := <-committed; {
		case err == nil && errors.Is(backOutErr, ErrUnitEnded):
			commits++
		case errors.Is(err, ErrBackedOut) && backOutErr == nil:
		default:
			t.Fatalf("the application got %v and the queue manager got %v, want exactly one to succeed", err, backOutErr)
		}
	}
	f.restart()
	if n := len(f.bodies("A")); n != puts*commits {
		t.Errorf("%d messages, want 10 for each of %d committed units of work", n, commits)
	}
}

// Concurrent commits share syncs of the log: twenty commits need at most two.
func TestGroupCommit(t *testing.T) {
	const committers = 20
	f := newFixture(t, 64<<10)
	f.define("A")
	f.crash()
	synctest.Test(t, func(t *testing.T) {
		// Block the first sync until all other commits wait for the next.
		release, arrived := make(chan struct{}), make(chan struct{}, 1)
		slow := &blockingDisk{Disk: f.disk}
		f.opts.Disk = slow
		_, err := f.start()
		f.must(err)
		slow.arrived = arrived
		slow.release.Store(&release)
		before := f.engine.Status().Log.Syncs
		var group sync.WaitGroup
		for i := range committers {
			u := f.begin()
			f.putInUnit(u, "A", fmt.Sprint(i))
			group.Go(func() {
				if err := u.Commit(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		<-arrived
		synctest.Wait()
		close(release)
		group.Wait()
		if syncs := f.engine.Status().Log.Syncs - before; syncs > 2 {
			t.Errorf("%d syncs for %d commits, want at most 2", syncs, committers)
		}
		f.crash()
	})
	_, err := f.start()
	f.must(err)
	if n := len(f.bodies("A")); n != committers {
		t.Errorf("%d messages after the restart, want %d", n, committers)
	}
}

// Concurrent units of work neither lose nor duplicate messages. Each moves one message
// from queue IN to queue OUT, and every fourth is backed out.
func TestConcurrentUnits(t *testing.T) {
	const workers, unitsPerWorker = 8, 40
	f := newFixture(t, 32<<10)
	f.define("IN", "OUT")
	for i := range workers * unitsPerWorker {
		f.put("IN", fmt.Sprint(i))
	}
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := range unitsPerWorker {
				u, err := f.engine.Begin()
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
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "OUT"}))
	}
	group.Wait()
	f.restart()
	in, out := f.bodies("IN"), f.bodies("OUT")
	seen := map[string]bool{}
	for _, body := range append(in, out...) {
		seen[body] = true
	}
	if len(seen) != workers*unitsPerWorker || len(in)+len(out) != workers*unitsPerWorker || len(out) != workers*unitsPerWorker*3/4 {
		t.Errorf("%d messages on IN, %d on OUT, %d distinct; want 80, 240 and 320", len(in), len(out), len(seen))
	}
}

// moveMessage moves one message from queue IN to queue OUT in u, and then commits or, if
// backOut is set, backs out.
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

	release atomic.Pointer[chan struct{}] // if set, the next sync waits for this channel
	// arrived receives a value when a sync starts to wait.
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
	if release := f.disk.release.Swap(nil); release != nil {
		f.disk.arrived <- struct{}{}
		<-*release
	}
	return f.File.Sync()
}

// A commit made with CommitAsync is visible at once, but survives a crash only after
// Force has synced it to disk. CommitAsync returns the log position (LSN) of the commit.
// Force syncs up to such a position, or the whole log if it is 0.
func TestCommitAsync(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	f.must(f.engine.Force(t.Context(), 0))
	syncs := f.engine.Status().Log.Syncs
	commitAsync := func(body string) wal.LSN {
		u := f.begin()
		f.putInUnit(u, "A", body)
		lsn, err := u.CommitAsync(t.Context())
		f.must(err)
		if _, err := u.CommitAsync(t.Context()); !errors.Is(err, ErrUnitEnded) {
			t.Errorf("second commit: got %v, want ErrUnitEnded", err)
		}
		return lsn
	}
	commitAsync("1")
	secondLSN := commitAsync("2")
	f.wantMessages("A", "1", "2")
	if now := f.engine.Status(); now.Log.Syncs != syncs || now.Durable > secondLSN {
		t.Errorf("CommitAsync caused %d syncs and the log is durable up to %s, want no sync", now.Log.Syncs-syncs, now.Durable)
	}
	f.must(f.engine.Force(t.Context(), secondLSN))
	commitAsync("3")
	f.restart()
	f.wantMessages("A", "1", "2")
	commitAsync("3")
	f.must(f.engine.Force(t.Context(), 0))
	nonPersistent := f.begin()
	f.putNonPersistent(nonPersistent, "A", "m")
	if at, err := nonPersistent.CommitAsync(t.Context()); at != 0 || err != nil {
		t.Errorf("commit of a non-persistent put = LSN %s, %v; want 0, nil", at, err)
	}
	f.restart()
	f.wantMessages("A", "1", "2", "3")
	f.must(f.engine.Crash())
	if err := f.engine.Force(t.Context(), f.engine.Status().End); !errors.Is(err, ErrStopped) {
		t.Errorf("Force after a crash: got %v, want ErrStopped", err)
	}
}
