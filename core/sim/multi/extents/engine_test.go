package extents_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// logOwner connects an engine to a log.
type logOwner struct {
	*extents.Log
	err error
}

func (*logOwner) Now() time.Time                        { return time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC) }
func (o *logOwner) Begun(s wal.Segment, _ uint64) error { return o.Log.Begun(s) }
func (*logOwner) Imaged(engine.Ref, engine.Marks)       {}
func (o *logOwner) Checkpointed(m engine.Marks) {
	_, err := o.Passed(m.Restart.LSN, m.Media.LSN)
	o.err = errors.Join(o.err, err)
}

const logDir = "var/mqm/log/QM1"

var queue = engine.Ref{Kind: engine.Queue, Name: "Q"}

// manager is a queue manager with one queue and its expected messages.
type manager struct {
	disk  *crashtest.Disk
	set   extents.Settings
	owner *logOwner
	e     *engine.Engine
	want  map[string]bool // bodies
	next  int
}

func (m *manager) options() engine.Options {
	return engine.Options{Disk: m.disk, Folder: "var/mqm/qmgrs/QM1"}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newManager(t *testing.T, set extents.Settings) *manager {
	t.Helper()
	m := &manager{disk: crashtest.New(), set: set, want: map[string]bool{}}
	l, err := extents.Create(m.disk, logDir, set)
	must(t, err)
	m.owner = &logOwner{Log: l}
	m.e, err = engine.Create(t.Context(), m.owner, m.options(), l.ID())
	must(t, err)
	must(t, m.e.Define(t.Context(), queue, nil))
	return m
}

// start restarts the queue manager and checks the queue.
func (m *manager) start(t *testing.T) {
	t.Helper()
	l, err := extents.Open(m.disk, logDir, m.set)
	must(t, err)
	m.owner = &logOwner{Log: l}
	m.e, _, err = engine.Start(t.Context(), m.owner, m.options())
	must(t, err)
	m.checkQueue(t)
}

func (m *manager) checkQueue(t *testing.T) {
	t.Helper()
	got := map[string]bool{}
	must(t, m.e.Browse("Q", func(msg engine.Message) bool { got[string(msg.Body)] = true; return true }))
	if !maps.Equal(got, m.want) {
		t.Fatalf("got %d messages, want %d", len(got), len(m.want))
	}
}

func (m *manager) checkpointIfNearlyFull(t *testing.T) {
	t.Helper()
	restart, _ := m.owner.Marks()
	if m.owner.Room(restart, m.e.Status().End) < 40<<10 {
		_, err := m.e.Checkpoint(t.Context())
		must(t, err)
	}
}

// work runs one unit of work with random puts and gets.
func (m *manager) work(ctx context.Context, r *rand.Rand) error {
	u, err := m.e.Begin()
	if err != nil {
		return err
	}
	after := maps.Clone(m.want)
	for range 1 + r.IntN(4) {
		if len(after) > 0 && r.IntN(2) == 0 {
			msg, err := u.Get(ctx, "Q")
			if errors.Is(err, engine.ErrNoMessage) {
				continue
			}
			if err != nil {
				return err
			}
			delete(after, string(msg.Body))
			continue
		}
		m.next++
		body := fmt.Sprintf("%06d%*s", m.next, r.IntN(3000), "")
		if _, err := u.Put(ctx, "Q", engine.Message{Persistent: true, Body: []byte(body)}); err != nil {
			return err
		}
		after[body] = true
	}
	if r.IntN(4) == 0 {
		return u.Backout(ctx)
	}
	if err := u.Commit(ctx); err != nil {
		return err
	}
	m.want = after
	return nil
}

// No message is lost through crashes, media images and media recovery while the log
// reuses and deletes extents.
func TestQueueManagerOnExtents(t *testing.T) {
	for _, set := range []extents.Settings{
		smallSettings(extents.Circular, ""), smallSettings(extents.Linear, extents.Manual),
		smallSettings(extents.Linear, extents.Automatic), smallSettings(extents.Linear, extents.Archive),
	} {
		if set.Management == extents.Automatic {
			set.First = 9_999_990
		}
		t.Run(fmt.Sprint(set.Kind, set.Management), func(t *testing.T) {
			r := rand.New(rand.NewPCG(7, 7))
			m := newManager(t, set)
			for step := range 600 {
				m.checkpointIfNearlyFull(t)
				must(t, m.work(t.Context(), r))
				m.housekeep(t, r, step)
			}
			must(t, m.e.End(t.Context()))
			m.start(t)
			must(t, m.owner.err)
			if _, media := m.owner.Marks(); set.Kind == extents.Linear && media == wal.First {
				t.Error("the media recovery point never advanced")
			}
		})
	}
}

// housekeep performs the periodic events that are due at step.
func (m *manager) housekeep(t *testing.T, r *rand.Rand, step int) {
	t.Helper()
	switch {
	case step%101 == 100:
		must(t, m.e.Crash())
		m.disk.CrashScattered(r)
		m.start(t)
	case m.set.Kind == extents.Linear && step%60 == 30:
		must(t, m.e.Image(t.Context(), queue))
		_, err := m.e.Checkpoint(t.Context())
		must(t, err)
	case m.set.Kind == extents.Linear && step%97 == 96:
		must(t, m.e.Damage(t.Context(), queue))
		if _, err := m.e.Rebuild(t.Context(), queue); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		m.checkQueue(t)
	case m.set.Management == extents.Archive && step%20 == 0:
		names := m.owner.Segments()
		if len(names) > 2 {
			name := names[r.IntN(len(names)-1)].Name
			if err := m.owner.ArchivedUpTo(name[len(name)-12:]); !errors.Is(err, extents.ErrCurrent) {
				must(t, err)
			}
		}
	case m.set.Management == extents.Manual && step%50 == 49:
		m.prune(t)
	}
}

// prune deletes the superfluous extents, as an administrator would.
func (m *manager) prune(t *testing.T) {
	t.Helper()
	s := m.owner.Status(m.e.Status().End)
	for _, segment := range m.owner.Segments() {
		name := segment.Name[len(segment.Name)-12:]
		if slices.Contains([]string{s.Restart, s.Media, s.Current}, name) {
			return
		}
		if err := m.disk.Remove(segment.Name); !errors.Is(err, fs.ErrNotExist) { // deleted extents stay listed until the next checkpoint
			must(t, err)
		}
	}
}
