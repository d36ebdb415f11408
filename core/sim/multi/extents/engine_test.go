package extents_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests run the simulator's queue manager engine on a log from this package.

// logOwner adapts a log to the interface that the engine requires of its platform. It
// collects the errors of RecordCheckpoint in err.
type logOwner struct {
	*extents.Log
	err error
}

func (*logOwner) Now() time.Time                                  { return time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC) }
func (o *logOwner) SegmentStarted(s wal.Segment, _ uint64) error  { return o.Log.RecordStart(s) }
func (*logOwner) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}
func (o *logOwner) CheckpointCompleted(m engine.RecoveryPoints) {
	_, err := o.RecordCheckpoint(m.Restart.LSN, m.Media.LSN)
	o.err = errors.Join(o.err, err)
}

const logDir = "var/mqm/log/QM1"

var queue = engine.Ref{Kind: engine.Queue, Name: "Q"}

// testManager is a queue manager with one queue and its expected messages.
type testManager struct {
	disk         *crashtest.Disk
	settings     extents.Settings
	owner        *logOwner
	engine       *engine.Engine
	wantBodies   map[string]bool
	messageCount int
}

func (m *testManager) options() engine.Options {
	return engine.Options{Disk: m.disk, Dir: "var/mqm/qmgrs/QM1"}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newManager(t *testing.T, settings extents.Settings) *testManager {
	t.Helper()
	m := &testManager{disk: crashtest.New(), settings: settings, wantBodies: map[string]bool{}}
	l, err := extents.Create(m.disk, logDir, settings)
	must(t, err)
	m.owner = &logOwner{Log: l}
	m.engine, err = engine.Create(t.Context(), m.owner, m.options(), l.ID())
	must(t, err)
	must(t, m.engine.Define(t.Context(), queue, nil))
	return m
}

// start restarts the queue manager and checks that its queue holds the expected messages.
func (m *testManager) start(t *testing.T) {
	t.Helper()
	l, err := extents.Open(m.disk, logDir, m.settings)
	must(t, err)
	m.owner = &logOwner{Log: l}
	m.engine, _, err = engine.Start(t.Context(), m.owner, m.options())
	must(t, err)
	m.checkQueue(t)
}

func (m *testManager) checkQueue(t *testing.T) {
	t.Helper()
	got := map[string]bool{}
	must(t, m.engine.Browse("Q", func(msg engine.Message) bool { got[string(msg.Body)] = true; return true }))
	if !maps.Equal(got, m.wantBodies) {
		t.Fatalf("got %d messages, want %d", len(got), len(m.wantBodies))
	}
}

// checkpointIfNearlyFull takes a checkpoint if the log is nearly full. That frees log
// space, because it advances the restart point: the oldest record that a restart needs.
func (m *testManager) checkpointIfNearlyFull(t *testing.T) {
	t.Helper()
	restart, _ := m.owner.RecoveryPoints()
	if m.owner.FreeSpace(restart, m.engine.Status().End) < 40<<10 { // 40 KiB
		_, err := m.engine.Checkpoint(t.Context())
		must(t, err)
	}
}

// runUnitOfWork runs one unit of work with random puts and gets.
func (m *testManager) runUnitOfWork(ctx context.Context, rng *rand.Rand) error {
	u, err := m.engine.Begin()
	if err != nil {
		return err
	}
	after := maps.Clone(m.wantBodies)
	for range 1 + rng.IntN(4) {
		if len(after) > 0 && rng.IntN(2) == 0 {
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
		m.messageCount++
		body := fmt.Sprintf("%06d%*s", m.messageCount, rng.IntN(3000), "")
		if _, err := u.Put(ctx, "Q", engine.Message{Persistent: true, Body: []byte(body)}); err != nil {
			return err
		}
		after[body] = true
	}
	if rng.IntN(4) == 0 {
		return u.Backout(ctx)
	}
	if err := u.Commit(ctx); err != nil {
		return err
	}
	m.wantBodies = after
	return nil
}

// No message is lost through crashes, media images and media recovery while the log
// reuses and deletes extents.
func TestQueueManagerOnExtents(t *testing.T) {
	for _, settings := range []extents.Settings{
		smallSettings(extents.Circular, ""), smallSettings(extents.Linear, extents.Manual),
		smallSettings(extents.Linear, extents.Automatic), smallSettings(extents.Linear, extents.Archive),
	} {
		if settings.Management == extents.Automatic {
			settings.First = 9_999_990 // extent numbers wrap after 9999999
		}
		t.Run(fmt.Sprint(settings.Kind, settings.Management), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(7, 7))
			m := newManager(t, settings)
			for step := range 600 {
				m.checkpointIfNearlyFull(t)
				must(t, m.runUnitOfWork(t.Context(), rng))
				m.runPeriodicEvent(t, rng, step)
			}
			must(t, m.engine.End(t.Context()))
			m.start(t)
			must(t, m.owner.err)
			if _, media := m.owner.RecoveryPoints(); settings.Kind == extents.Linear && media == wal.First {
				t.Error("the media recovery point never advanced")
			}
		})
	}
}

// runPeriodicEvent performs the event that is due at this step, if any: a crash, a media
// image, damage followed by media recovery, archiving, or manual deletion of extents. The
// periods are arbitrary.
func (m *testManager) runPeriodicEvent(t *testing.T, rng *rand.Rand, step int) {
	t.Helper()
	switch {
	case step%101 == 100:
		must(t, m.engine.Crash())
		m.disk.CrashScattered(rng)
		m.start(t)
	case m.settings.Kind == extents.Linear && step%60 == 30:
		must(t, m.engine.RecordImages(t.Context(), queue))
		_, err := m.engine.Checkpoint(t.Context())
		must(t, err)
	case m.settings.Kind == extents.Linear && step%97 == 96:
		must(t, m.engine.Damage(t.Context(), queue))
		if _, err := m.engine.RecoverObject(t.Context(), queue); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		m.checkQueue(t)
	case m.settings.Management == extents.Archive && step%20 == 0:
		segments := m.owner.Segments()
		if len(segments) > 2 {
			name := segments[rng.IntN(len(segments)-1)].Name
			if err := m.owner.MarkArchivedUpTo(path.Base(name)); !errors.Is(err, extents.ErrCurrent) {
				must(t, err)
			}
		}
	case m.settings.Management == extents.Manual && step%50 == 49:
		m.prune(t)
	}
}

// prune deletes the extents that no recovery needs, as an administrator would.
func (m *testManager) prune(t *testing.T) {
	t.Helper()
	s := m.owner.Status(m.engine.Status().End)
	for _, segment := range m.owner.Segments() {
		name := path.Base(segment.Name)
		if slices.Contains([]string{s.Restart, s.Media, s.Current}, name) {
			return
		}
		if err := m.disk.Remove(segment.Name); !errors.Is(err, fs.ErrNotExist) { // deleted extents stay listed until the next checkpoint
			must(t, err)
		}
	}
}
