package extents

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// newClosedLog returns a log that has run the workload and been closed.
func newClosedLog(t *testing.T, set Settings) (*fixture, *crashtest.Disk) {
	t.Helper()
	d := crashtest.New()
	r, err := createFixture(d, set)
	must(t, err)
	must(t, runWorkload(r))
	must(t, r.w.Close())
	return r, d
}

// migrations are pairs of old and new settings.
var migrations = map[string][2]Settings{
	"circular to linear": {circular(2, 4), linear(Automatic, 2, 4)},
	"linear to circular": {linear(Manual, 2, 4), circular(2, 4)},
	"manual to archive":  {linear(Manual, 2, 4), linear(Archive, 2, 4)},
	"circular, resized":  {circular(2, 4), circular(3, 6)},
}

// A power failure at any step of an in-place migration leaves the old log, the new log,
// or one that cannot be opened. Repeating the call completes the migration with all
// records.
func TestMigrationInPlaceInterrupted(t *testing.T) {
	for name, m := range migrations {
		t.Run(name, func(t *testing.T) {
			for stop := 0; ; stop++ {
				r, d := newClosedLog(t, m[0])
				configured := m[0]
				commit := func() error { configured = m[1]; return nil }
				d.Fault(crashtest.FailAfter(stop, crashtest.ErrPower))
				err := MigrateInPlace(d, dir, m[0], m[1], commit)
				if err == nil {
					return
				}
				if !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", stop, err)
				}
				crash(d, stop)
				var control *ControlError
				l, err := Open(d, dir, configured)
				switch {
				case errors.As(err, &control): // the queue manager does not start
				case err != nil:
					t.Fatalf("operation %d: %v", stop, err)
				case l.state.kind != configured.Kind:
					t.Fatalf("operation %d: log is %s, but qm.ini says %s", stop, l.state.kind, configured.Kind)
				default:
					r.log = l
					if _, err := r.read(r.restart); err != nil {
						t.Fatalf("operation %d: %v", stop, err)
					}
				}
				if err := MigrateInPlace(d, dir, configured, m[1], commit); err != nil {
					t.Fatalf("operation %d: repeating the migration: %v", stop, err)
				}
				checkMigrated(t, r, m[1], stop)
			}
		})
	}
}

// checkMigrated checks that a migrated log has all records and can be extended.
func checkMigrated(t *testing.T, r *fixture, set Settings, stop int) {
	t.Helper()
	r.set = set
	if err := r.reopen(); err != nil {
		t.Fatalf("operation %d: starting: %v", stop, err)
	}
	if r.log.state.kind != set.Kind {
		t.Fatalf("operation %d: log type is %s", stop, r.log.state.kind)
	}
	checkListedExtents(t, r.log)
	if _, err := r.checkpoint(1, 2); err != nil {
		t.Fatalf("operation %d: %v", stop, err)
	}
	if err := runWorkload(r); err != nil {
		t.Fatalf("operation %d: workload after migration: %v", stop, err)
	}
	must(t, r.w.Close())
	if err := r.reopen(); err != nil {
		t.Fatalf("operation %d: starting again: %v", stop, err)
	}
	checkListedExtents(t, r.log)
}

// Migration to another directory never changes the old log. It replaces leftovers of an
// earlier attempt but rejects any other files.
func TestMigrationToNewDirectory(t *testing.T) {
	const newDir = "new/QM1"
	commit := func() error { return nil }
	for name, m := range migrations {
		t.Run(name, func(t *testing.T) {
			for stop := 0; ; stop++ {
				r, d := newClosedLog(t, m[0])
				d.Fault(crashtest.FailAfter(stop, crashtest.ErrPower))
				err := Migrate(d, dir, newDir, m[0], m[1], commit)
				done := err == nil
				if !done && !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", stop, err)
				}
				crash(d, stop)
				if !done {
					must(t, r.reopen()) // the old log is still in use
					must(t, r.put(100))
					must(t, r.w.Close())
					must(t, Migrate(d, dir, newDir, m[0], m[1], commit))
				}
				r.log, err = Open(d, newDir, m[1])
				must(t, err)
				if _, err := r.read(r.restart); err != nil {
					t.Fatalf("operation %d: %v", stop, err)
				}
				if done {
					return
				}
			}
		})
	}
	_, d := newClosedLog(t, circular(2, 4))
	_, err := Create(d, newDir, circular(2, 4))
	must(t, err)
	if err := Migrate(d, dir, newDir, circular(2, 4), linear(Manual, 2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Error(err)
	}
	// Existing files are kept, including extents without a control file and the log from
	// before an earlier migration.
	r, d := newClosedLog(t, circular(2, 4))
	d.Put(newDir+"/active/S0000000.LOG", []byte("kept"))
	if err := Migrate(d, dir, newDir, circular(2, 4), linear(Manual, 2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Error(err)
	}
	if content, err := d.Contents(newDir + "/active/S0000000.LOG"); err != nil || string(content) != "kept" {
		t.Errorf("%q, %v", content, err)
	}
	must(t, Migrate(d, dir, "b", circular(2, 4), linear(Manual, 2, 4), commit))
	if err := Migrate(d, "b", dir, linear(Manual, 2, 4), circular(2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Error(err)
	}
	must(t, r.reopen()) // untouched
}

// A lost control file is not mistaken for an interrupted migration, and an interrupted
// migration must be finished with the same log type.
func TestMigrationWithLostControlFile(t *testing.T) {
	commit := func() error { return nil }
	_, d := newClosedLog(t, circular(2, 4))
	must(t, Migrate(d, dir, dir+"/"+stagingName, circular(2, 4), linear(Manual, 2, 4), commit)) // staged, but never moved in
	must(t, d.Remove(dir+"/"+ControlName))
	var control *ControlError
	if err := MigrateInPlace(d, dir, circular(2, 4), linear(Manual, 2, 4), func() error { return nil }); !errors.As(err, &control) {
		t.Error(err)
	}
	_, d = newClosedLog(t, circular(2, 4))
	stopped := errors.New("stopped")
	if err := MigrateInPlace(d, dir, circular(2, 4), linear(Manual, 2, 4), func() error { return stopped }); !errors.Is(err, stopped) {
		t.Error(err)
	}
	if err := MigrateInPlace(d, dir, circular(2, 4), circular(2, 4), func() error { return nil }); !errors.Is(err, ErrSettings) {
		t.Error(err)
	}
	must(t, MigrateInPlace(d, dir, circular(2, 4), linear(Manual, 2, 4), func() error { return nil }))
}
