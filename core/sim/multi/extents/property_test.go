package extents

import (
	"errors"
	"io/fs"
	"path"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// stateMachine applies random events to a log: writes, checkpoints, archiving, manual
// deletion, new file counts and power failures.
type stateMachine struct {
	*fixture
	disk    *crashtest.Disk
	deleted map[string][]byte // contents of manually deleted files, by name
}

// The log never reuses, overwrites or deletes an extent that restart or media recovery
// needs. After every step, all acknowledged records from the older recovery point on are
// readable.
func TestRequiredExtentsAreNeverLost(t *testing.T) {
	testrun.Checks(t, 15, 300)
	for name, settings := range map[string]Settings{
		"circular": circularSettings(3, 3), "manual": linearSettings(Manual, 3, 3), "automatic": linearSettings(Automatic, 3, 3), "archive": linearSettings(Archive, 3, 3),
	} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				runSettings := settings
				if runSettings.Kind == Linear {
					// The first extent number; the larger one makes the numbers wrap
					// around.
					runSettings.First = rapid.SampledFrom([]int{0, 9_999_995}).Draw(t, "first")
				}
				d := crashtest.New()
				fx, err := createFixture(d, runSettings)
				if err != nil {
					t.Fatal(err)
				}
				m := &stateMachine{fixture: fx, disk: d, deleted: map[string][]byte{}}
				t.Repeat(map[string]func(*rapid.T){
					"put":        func(t *rapid.T) { m.must(t, m.write(t)) },
					"rotate":     func(t *rapid.T) { m.must(t, ignoreFull(m.rotate())) },
					"checkpoint": func(t *rapid.T) { m.must(t, m.randomCheckpoint(t)) },
					"archive":    func(t *rapid.T) { m.must(t, m.archive(t)) },
					"reduce":     func(t *rapid.T) { m.must(t, m.reduce(t)) },
					"remove":     m.deleteExtent,
					"restore":    func(*rapid.T) { m.restoreDeleted() },
					"crash":      m.crash,
					"restart":    m.restartWithNewCounts,
					"":           m.check, // rapid runs this action after every step
				})
			})
		})
	}
}

func (m *stateMachine) must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ignoreFull returns nil for ErrFull, because a full log loses no data.
func ignoreFull(err error) error {
	if errors.Is(err, ErrFull) {
		return nil
	}
	return err
}

func (m *stateMachine) write(t *rapid.T) error {
	return ignoreFull(m.writeRecord(rapid.IntRange(1, 3800).Draw(t, "bytes")))
}

func (m *stateMachine) randomCheckpoint(t *rapid.T) error {
	_, err := m.checkpoint(recordsBack{
		restart: rapid.IntRange(0, 6).Draw(t, "restart"),
		media:   rapid.IntRange(0, 12).Draw(t, "media"),
	})
	return err
}

func (m *stateMachine) archive(t *rapid.T) error {
	name := rapid.SampledFrom(m.extentList()).Draw(t, "archived")
	var err error
	if rapid.Bool().Draw(t, "include older") {
		err = m.log.MarkArchivedUpTo(name)
	} else {
		err = m.log.MarkArchived(name)
	}
	if errors.Is(err, ErrCurrent) || errors.Is(err, ErrLogType) {
		return nil
	}
	return err
}

func (m *stateMachine) reduce(t *rapid.T) error {
	amount := rapid.SampledFrom([]Reduction{ReduceAuto, ReduceOne, ReduceMax, 2}).Draw(t, "amount")
	if _, err := m.log.Reduce(amount); err != nil && !errors.Is(err, ErrNotReduced) && !errors.Is(err, ErrLogType) {
		return err
	}
	return nil
}

// deleteExtent deletes the file of a random extent in the log's extent list, other than
// the newest two.
func (m *stateMachine) deleteExtent(t *rapid.T) {
	list := m.log.Segments()
	if len(list) < 3 {
		return
	}
	name := list[rapid.IntRange(0, len(list)-3).Draw(t, "removed")].Name
	content, err := m.disk.Contents(name)
	if err != nil {
		return // already deleted
	}
	m.deleted[name] = content
	m.must(t, m.disk.Remove(name))
	m.must(t, m.disk.SyncDir(m.log.ActiveDir()))
}

// restoreDeleted restores the deleted files, unless a circular log has reused their
// names.
func (m *stateMachine) restoreDeleted() {
	for name, content := range m.deleted {
		if _, err := m.disk.Contents(name); errors.Is(err, fs.ErrNotExist) {
			m.disk.Put(name, content)
		}
		delete(m.deleted, name)
	}
}

// crash cuts the power after a random number of operations.
func (m *stateMachine) crash(t *rapid.T) {
	m.restoreDeleted()
	m.disk.Fault(crashtest.FailAfter(rapid.IntRange(0, 40).Draw(t, "operations"), crashtest.ErrPower))
	var err error
	for err == nil {
		err = m.write(t)
		if err == nil {
			err = m.archive(t)
		}
		if err == nil {
			err = m.randomCheckpoint(t)
		}
	}
	if !errors.Is(err, crashtest.ErrPower) && !errors.Is(err, wal.ErrFailed) {
		t.Fatal(err)
	}
	crash(m.disk, rapid.IntRange(0, 99).Draw(t, "crash mode"))
	m.must(t, m.reopen())
}

// restartWithNewCounts restarts the queue manager with different file counts.
func (m *stateMachine) restartWithNewCounts(t *rapid.T) {
	m.restoreDeleted()
	m.settings.Primary = rapid.IntRange(2, 5).Draw(t, "primary")
	m.settings.Secondary = rapid.IntRange(1, 4).Draw(t, "secondary")
	m.must(t, m.writer.Close())
	m.must(t, m.reopen())
	m.must(t, m.randomCheckpoint(t))
}

// check reads from the older recovery point. Reading may fail only at a manually deleted
// file.
func (m *stateMachine) check(t *rapid.T) {
	from := m.restart
	if m.settings.Kind == Linear {
		from = min(from, m.media)
	}
	_, err := m.read(from)
	var damage *wal.DamageError
	if errors.As(err, &damage) && errors.Is(err, fs.ErrNotExist) && m.deleted[damage.Segment] != nil {
		return
	}
	if err != nil {
		t.Fatalf("reading from %s: %v (listed %v, deleted %v)", from, err, m.extentList(), m.deletedNames())
	}
	// Restart must never need more extents than the settings allow, unless the settings
	// were lowered and the log has not started an extent since.
	if n := m.log.extentsFrom(m.restart); n > m.settings.Primary+m.settings.Secondary && m.log.hasCheckpoint && m.hasStartedExtent() {
		t.Fatalf("restart needs %d extents, more than the primary and secondary files allow", n)
	}
}

// hasStartedExtent reports whether the log has started a new extent since the last
// checkpoint. If it has not, it may have more files than its current settings allow.
func (m *stateMachine) hasStartedExtent() bool { return m.log.startedExtents > 0 }

func (m *stateMachine) deletedNames() (names []string) {
	for name := range m.deleted {
		names = append(names, path.Base(name))
	}
	return names
}
