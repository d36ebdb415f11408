package extents

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// See fixture_test.go for the helpers. The numbers passed to linearSettings and
// circularSettings are the counts of primary and secondary log files.

// runWorkload exercises a log with writes, archiving, checkpoints and a call of Reduce,
// which deletes unused files.
func runWorkload(fx *fixture) error {
	for step := range 8 {
		if err := fx.writeRecord(largeRecordSize); err != nil {
			return err
		}
		if fx.settings.Management == Archive {
			if name := fx.extentList()[0]; name != fx.log.Current() {
				if err := fx.log.MarkArchived(name); err != nil {
					return err
				}
			}
		}
		if step%2 == 1 {
			if _, err := fx.checkpoint(recordsBack{restart: 1, media: 2}); err != nil {
				return err
			}
		}
		if step == 6 {
			if _, err := fx.log.Reduce(ReduceOne); err != nil && !errors.Is(err, ErrNotReduced) && !errors.Is(err, ErrLogType) {
				return err
			}
		}
	}
	return nil
}

// checkListedExtents checks that every extent that has been written to exists, and that
// its header matches its entry in the log's extent list.
func checkListedExtents(t *testing.T, l *Log) {
	t.Helper()
	for _, s := range l.Segments() {
		if s.Start == 0 { // not written to yet
			continue
		}
		// The slice expression strips the directory and the slash from the name.
		header, err := l.readHeader(s.Name[len(l.ActiveDir())+1:])
		if err != nil || header.Start != s.Start || header.ID != l.state.id {
			t.Fatalf("extent %s is listed with start LSN %s, but its header is %+v (error %v)", s.Name, s.Start, header, err)
		}
	}
}

// After a power failure at any disk operation, every extent in the log's extent list
// exists, the log can be read from the restart point, and new records can be written.
func TestCrashAtEveryStep(t *testing.T) {
	tests := map[string]Settings{
		"circular":  circularSettings(2, 4),
		"manual":    linearSettings(Manual, 2, 4),
		"automatic": linearSettings(Automatic, 3, 4),
		"archive":   linearSettings(Archive, 2, 4),
	}
	wrapped := linearSettings(Archive, 2, 4)
	wrapped.First = 9_999_998 // extent numbers wrap after 9999999
	tests["archive with wraparound"] = wrapped
	for name, settings := range tests {
		t.Run(name, func(t *testing.T) {
			// failAt is the number of disk operations that succeed before the power
			// fails.
			for failAt := 0; ; failAt++ {
				d := crashtest.New()
				d.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
				fx, err := createFixture(d, settings)
				if err == nil {
					err = runWorkload(fx)
				}
				if err == nil {
					return // every operation has been tested
				}
				if !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", failAt, err)
				}
				crash(d, failAt)
				recoverAndContinue(t, fx, failAt)
			}
		})
	}
}

// crash simulates a power failure. n selects what happens to the writes that were not
// synced: all are lost, the first half survives, or a random part survives.
func crash(d *crashtest.Disk, n int) {
	d.Fault(nil)
	switch n % 3 {
	case 0:
		d.Crash()
	case 1:
		d.CrashAfter(d.Unsynced() / 2)
	default:
		d.CrashScattered(rand.New(rand.NewPCG(uint64(n), 1)))
	}
}

// recoverAndContinue reopens a log after a crash, runs the workload and reopens it again.
func recoverAndContinue(t *testing.T, fx *fixture, failAt int) {
	t.Helper()
	if len(fx.acked) == 0 { // no record was acknowledged: creating the log did not finish, so repeat it
		recreated, err := createFixture(resetDisk(t, fx), fx.settings)
		if err != nil {
			t.Fatalf("operation %d: re-creating: %v", failAt, err)
		}
		*fx = *recreated
	} else if err := fx.reopen(); err != nil {
		t.Fatalf("operation %d: starting: %v", failAt, err)
	}
	checkListedExtents(t, fx.log)
	if _, err := fx.checkpoint(recordsBack{restart: 1, media: 2}); err != nil {
		t.Fatalf("operation %d: the first checkpoint: %v", failAt, err)
	}
	if err := runWorkload(fx); err != nil {
		t.Fatalf("operation %d: workload after recovery: %v", failAt, err)
	}
	must(t, fx.writer.Close())
	if err := fx.reopen(); err != nil {
		t.Fatalf("operation %d: starting again: %v", failAt, err)
	}
	checkListedExtents(t, fx.log)
	for i, e := range fx.log.state.extents[1:] {
		if before := fx.log.state.extents[i]; fx.settings.Kind == Linear && mq.ExtentDistance(before.number, e.number) != 1 {
			t.Fatalf("operation %d: extent %d follows extent %d, want consecutive numbers", failAt, e.number, before.number)
		}
	}
}

// resetDisk deletes a partly created log if it has a control file, and returns the disk.
func resetDisk(t *testing.T, fx *fixture) *crashtest.Disk {
	d := fx.disk.(*crashtest.Disk)
	if _, _, err := openControl(d, logDir); err == nil {
		for _, name := range fx.activeFiles(t) {
			must(t, d.Remove(logDir+"/active/"+name))
		}
		must(t, d.Remove(logDir+"/"+ControlName))
	}
	return d
}
