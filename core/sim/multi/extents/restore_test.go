package extents_test

import (
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// These tests restore the data or the log of a queue manager from a backup and then start
// it. See engine_test.go for testManager. Its start method also checks that the queue
// holds exactly the messages in wantBodies.

const dataDir = "var/mqm/qmgrs/QM1"

// snapshot returns the files in dir and in its active subdirectory.
func (m *testManager) snapshot(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for _, dir := range []string{dir, dir + "/active"} {
		names, err := m.disk.List(dir)
		must(t, err)
		for _, name := range names {
			content, err := m.disk.Contents(path.Join(dir, name))
			must(t, err)
			files[path.Join(dir, name)] = content
		}
	}
	return files
}

// restore replaces the files in dir with a snapshot.
func (m *testManager) restore(t *testing.T, dir string, files map[string][]byte) {
	t.Helper()
	for name := range m.snapshot(t, dir) {
		must(t, m.disk.Remove(name))
	}
	for name, content := range files {
		m.disk.Put(name, content)
	}
}

// smallSettings describes a log with six extents of 32 KiB, which is smaller than MQ allows.
func smallSettings(kind extents.Kind, management extents.Management) extents.Settings {
	s := extents.Settings{Kind: kind, Management: management, Primary: 3, Secondary: 3, FilePages: 8}
	s.Limits.MinPrimary, s.Limits.MaxPrimary, s.Limits.MaxSecondary, s.Limits.MaxSum, s.Limits.MaxPages = 2, 9, 9, 18, 64
	return s
}

// workAndEnd runs a workload and ends the queue manager.
func (m *testManager) workAndEnd(t *testing.T, rng *rand.Rand) {
	t.Helper()
	for range 60 {
		m.checkpointIfNearlyFull(t)
		must(t, m.runUnitOfWork(t.Context(), rng))
	}
	must(t, m.engine.End(t.Context()))
}

// tryStart starts the queue manager and returns any error.
func (m *testManager) tryStart(t *testing.T) error {
	t.Helper()
	l, err := extents.Open(m.disk, logDir, m.settings)
	if err != nil {
		return err
	}
	m.owner = &logOwner{Log: l}
	m.engine, _, err = engine.Start(t.Context(), m.owner, m.options())
	return err
}

// A queue manager whose data was restored from a backup catches up by replaying the
// current linear log, provided that no extent is missing. It does not start with current
// data and a log restored from a backup.
func TestDataAndLogOfDifferentAges(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	m := newManager(t, smallSettings(extents.Linear, extents.Manual))
	m.workAndEnd(t, rng)
	oldData, oldLogs, oldBodies := m.snapshot(t, dataDir), m.snapshot(t, logDir), maps.Clone(m.wantBodies)
	m.start(t)
	m.workAndEnd(t, rng)
	newData, newLogs := m.snapshot(t, dataDir), m.snapshot(t, logDir)

	m.restore(t, dataDir, oldData)
	m.start(t) // recovers all current messages
	must(t, m.engine.End(t.Context()))

	m.restore(t, logDir, oldLogs)
	m.restore(t, dataDir, newData)
	var logErr *engine.LogError
	if err := m.tryStart(t); !errors.As(err, &logErr) {
		t.Errorf("start with current data and an old log returned %v, want a LogError", err)
	}

	m.restore(t, dataDir, oldData)
	m.wantBodies = oldBodies
	m.start(t) // old data and old log
	must(t, m.engine.End(t.Context()))

	// A missing extent prevents the start.
	m.restore(t, dataDir, oldData)
	m.restore(t, logDir, newLogs)
	segment := m.owner.Segments()[len(m.owner.Segments())-1].Name
	must(t, m.disk.Remove(segment))
	if err := m.tryStart(t); !errors.As(err, &logErr) || !errors.Is(err, fs.ErrNotExist) && logErr.Segment != segment {
		t.Errorf("start without %s returned %v, want a LogError for that extent", segment, err)
	}
}

// Extents restored from a backup are added to the log's extent list again, so that restart
// can replay them to bring older data up to date.
func TestRollForwardOverRestoredExtents(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	m := newManager(t, smallSettings(extents.Linear, extents.Manual))
	m.workAndEnd(t, rng)
	dataBackup := m.snapshot(t, dataDir)
	for range 3 {
		m.start(t)
		must(t, m.engine.RecordImages(t.Context(), queue))
		m.workAndEnd(t, rng)
	}
	logBackup := m.snapshot(t, logDir)
	m.start(t)
	must(t, m.engine.RecordImages(t.Context(), queue))
	_, err := m.engine.Checkpoint(t.Context())
	must(t, err)
	// Delete the extents that the new image and checkpoint made unnecessary.
	m.prune(t)
	must(t, m.engine.End(t.Context()))
	restored := 0
	current := m.snapshot(t, logDir)
	m.restore(t, dataDir, dataBackup)
	if err := m.tryStart(t); err == nil {
		t.Fatal("started with old data although required extents are missing")
	}
	for name, content := range logBackup {
		if _, exists := current[name]; !exists {
			m.disk.Put(name, content)
			restored++
		}
	}
	if restored == 0 {
		t.Fatal("nothing was pruned")
	}
	m.start(t)
}

// Another queue manager's control file, extents or whole log are rejected.
func TestForeignLog(t *testing.T) {
	for _, kind := range []extents.Kind{extents.Circular, extents.Linear} {
		rng := rand.New(rand.NewPCG(9, 9))
		m, other := newManager(t, smallSettings(kind, "")), newManager(t, smallSettings(kind, ""))
		m.workAndEnd(t, rng)
		other.workAndEnd(t, rng)
		own, foreign := m.snapshot(t, logDir), other.snapshot(t, logDir)
		controlPath := path.Join(logDir, extents.ControlName)

		mixed := maps.Clone(own)
		mixed[controlPath] = foreign[controlPath]
		m.restore(t, logDir, mixed)
		if err := m.tryStart(t); !errors.Is(err, extents.ErrForeign) {
			t.Errorf("%s: start with another log's control file returned %v, want ErrForeign", kind, err)
		}
		mixed = maps.Clone(foreign)
		mixed[controlPath] = own[controlPath]
		m.restore(t, logDir, mixed)
		if err := m.tryStart(t); err == nil {
			t.Errorf("%s: started with foreign extents", kind)
		}
		m.restore(t, logDir, foreign)
		if err := m.tryStart(t); !errors.As(err, new(*engine.LogError)) {
			t.Errorf("%s: start with another queue manager's log returned %v, want a LogError", kind, err)
		}
		m.restore(t, logDir, own)
		m.start(t)
	}
}

// After log management changes from Manual to Automatic, the log reuses or deletes the
// existing extents that no recovery needs.
func TestManagementChanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	m := newManager(t, smallSettings(extents.Linear, extents.Manual))
	m.workAndEnd(t, rng)
	m.start(t)
	must(t, m.engine.RecordImages(t.Context(), queue))
	before := len(m.owner.Segments())
	must(t, m.engine.End(t.Context()))
	m.settings.Management = extents.Automatic
	m.start(t)
	if after := len(m.owner.Segments()); after >= before {
		t.Errorf("still %d extents, want fewer", after)
	}
	m.workAndEnd(t, rng)
	m.start(t)
}
