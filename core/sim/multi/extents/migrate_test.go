package extents

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests cover the migration of a log to other settings, such as from circular to
// linear. The last argument of Migrate and MigrateInPlace, commit, stands for the update
// of qm.ini.
//
// See fixture_test.go for the helpers. The numbers passed to linearSettings and
// circularSettings are the counts of primary and secondary files. In the loops, failAt is
// the number of disk operations after which the power fails.

// newClosedLog returns a log that was filled by runWorkload (see crash_test.go) and then
// closed.
func newClosedLog(t *testing.T, settings Settings) (*fixture, *crashtest.Disk) {
	t.Helper()
	d := crashtest.New()
	fx, err := createFixture(d, settings)
	must(t, err)
	must(t, runWorkload(fx))
	must(t, fx.writer.Close())
	return fx, d
}

// migrations lists the changes of settings that the tests try.
var migrations = map[string]struct{ from, to Settings }{
	"circular to linear": {circularSettings(2, 4), linearSettings(Automatic, 2, 4)},
	"linear to circular": {linearSettings(Manual, 2, 4), circularSettings(2, 4)},
	"manual to archive":  {linearSettings(Manual, 2, 4), linearSettings(Archive, 2, 4)},
	"circular, resized":  {circularSettings(2, 4), circularSettings(3, 6)},
}

// A power failure at any step of an in-place migration leaves the old log, the new log,
// or one that cannot be opened. Repeating the call completes the migration with all
// records.
func TestMigrationInPlaceInterrupted(t *testing.T) {
	for name, migration := range migrations {
		t.Run(name, func(t *testing.T) {
			for failAt := 0; ; failAt++ {
				fx, d := newClosedLog(t, migration.from)
				configured := migration.from // the settings in qm.ini, which commit updates
				commit := func() error { configured = migration.to; return nil }
				d.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
				err := MigrateInPlace(d, logDir, migration.from, migration.to, commit)
				if err == nil {
					return
				}
				if !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", failAt, err)
				}
				crash(d, failAt)
				var controlErr *ControlError
				l, err := Open(d, logDir, configured)
				switch {
				case errors.As(err, &controlErr): // the queue manager does not start
				case err != nil:
					t.Fatalf("operation %d: %v", failAt, err)
				case l.state.kind != configured.Kind:
					t.Fatalf("operation %d: log is %s, but qm.ini says %s", failAt, l.state.kind, configured.Kind)
				default:
					fx.log = l
					if _, err := fx.read(fx.restart); err != nil {
						t.Fatalf("operation %d: %v", failAt, err)
					}
				}
				if err := MigrateInPlace(d, logDir, configured, migration.to, commit); err != nil {
					t.Fatalf("operation %d: repeating the migration: %v", failAt, err)
				}
				checkMigrated(t, fx, migration.to, failAt)
			}
		})
	}
}

// checkMigrated checks that a migrated log has all records and can be extended.
func checkMigrated(t *testing.T, fx *fixture, settings Settings, failAt int) {
	t.Helper()
	fx.settings = settings
	if err := fx.reopen(); err != nil {
		t.Fatalf("operation %d: starting: %v", failAt, err)
	}
	if fx.log.state.kind != settings.Kind {
		t.Fatalf("operation %d: log type is %s", failAt, fx.log.state.kind)
	}
	checkListedExtents(t, fx.log)
	if _, err := fx.checkpoint(recordsBack{restart: 1, media: 2}); err != nil {
		t.Fatalf("operation %d: %v", failAt, err)
	}
	if err := runWorkload(fx); err != nil {
		t.Fatalf("operation %d: workload after migration: %v", failAt, err)
	}
	must(t, fx.writer.Close())
	if err := fx.reopen(); err != nil {
		t.Fatalf("operation %d: starting again: %v", failAt, err)
	}
	checkListedExtents(t, fx.log)
}

// Migration to another directory never changes the old log. It replaces leftovers of an
// earlier attempt but rejects any other files.
func TestMigrationToNewDirectory(t *testing.T) {
	const newDir = "new/QM1"
	commit := func() error { return nil }
	for name, migration := range migrations {
		t.Run(name, func(t *testing.T) {
			for failAt := 0; ; failAt++ {
				fx, d := newClosedLog(t, migration.from)
				d.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
				err := Migrate(d, logDir, newDir, migration.from, migration.to, commit)
				done := err == nil
				if !done && !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", failAt, err)
				}
				crash(d, failAt)
				if !done {
					must(t, fx.reopen()) // the old log is still in use
					must(t, fx.writeRecord(100))
					must(t, fx.writer.Close())
					must(t, Migrate(d, logDir, newDir, migration.from, migration.to, commit))
				}
				fx.log, err = Open(d, newDir, migration.to)
				must(t, err)
				if _, err := fx.read(fx.restart); err != nil {
					t.Fatalf("operation %d: %v", failAt, err)
				}
				if done {
					return
				}
			}
		})
	}
	// The new directory already holds a log.
	_, d := newClosedLog(t, circularSettings(2, 4))
	_, err := Create(d, newDir, circularSettings(2, 4))
	must(t, err)
	if err := Migrate(d, logDir, newDir, circularSettings(2, 4), linearSettings(Manual, 2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got error %v, want fs.ErrExist", err)
	}
	// Migration fails instead of overwriting existing files, such as extents without a
	// control file or the log from before an earlier migration.
	fx, d := newClosedLog(t, circularSettings(2, 4))
	d.Put(newDir+"/active/S0000000.LOG", []byte("kept"))
	if err := Migrate(d, logDir, newDir, circularSettings(2, 4), linearSettings(Manual, 2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got error %v, want fs.ErrExist", err)
	}
	if content, err := d.Contents(newDir + "/active/S0000000.LOG"); err != nil || string(content) != "kept" {
		t.Errorf("the existing file holds %q (error %v), want it unchanged", content, err)
	}
	must(t, Migrate(d, logDir, "b", circularSettings(2, 4), linearSettings(Manual, 2, 4), commit))
	if err := Migrate(d, "b", logDir, linearSettings(Manual, 2, 4), circularSettings(2, 4), commit); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got error %v, want fs.ErrExist", err)
	}
	must(t, fx.reopen()) // the original log is unchanged
}

// A lost control file is not mistaken for an interrupted migration, and an interrupted
// migration must be finished with the same log type.
func TestMigrationWithLostControlFile(t *testing.T) {
	commit := func() error { return nil }
	_, d := newClosedLog(t, circularSettings(2, 4))
	// Build a new log in the directory that MigrateInPlace uses for staging, and leave the
	// old log in place.
	must(t, Migrate(d, logDir, logDir+"/"+stagingName, circularSettings(2, 4), linearSettings(Manual, 2, 4), commit))
	must(t, d.Remove(logDir+"/"+ControlName))
	var controlErr *ControlError
	if err := MigrateInPlace(d, logDir, circularSettings(2, 4), linearSettings(Manual, 2, 4), func() error { return nil }); !errors.As(err, &controlErr) {
		t.Errorf("MigrateInPlace without a control file returned %v, want a ControlError", err)
	}
	_, d = newClosedLog(t, circularSettings(2, 4))
	stopped := errors.New("stopped")
	if err := MigrateInPlace(d, logDir, circularSettings(2, 4), linearSettings(Manual, 2, 4), func() error { return stopped }); !errors.Is(err, stopped) {
		t.Errorf("got error %v, want stopped", err)
	}
	if err := MigrateInPlace(d, logDir, circularSettings(2, 4), circularSettings(2, 4), func() error { return nil }); !errors.Is(err, ErrSettings) {
		t.Errorf("got error %v, want ErrSettings", err)
	}
	must(t, MigrateInPlace(d, logDir, circularSettings(2, 4), linearSettings(Manual, 2, 4), func() error { return nil }))
}
