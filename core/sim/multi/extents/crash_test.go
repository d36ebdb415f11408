package extents

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// runWorkload exercises a log with writes, archiving, checkpoints and a reduction.
func runWorkload(r *fixture) error {
	for step := range 8 {
		if err := r.put(3000); err != nil {
			return err
		}
		if r.set.Management == Archive {
			if name := r.listed()[0]; name != r.log.Current() {
				if err := r.log.Archived(name); err != nil {
					return err
				}
			}
		}
		if step%2 == 1 {
			if _, err := r.checkpoint(1, 2); err != nil {
				return err
			}
		}
		if step == 6 {
			if _, err := r.log.Reduce(ReduceOne); err != nil && !errors.Is(err, ErrNotReduced) && !errors.Is(err, ErrLogType) {
				return err
			}
		}
	}
	return nil
}

// checkListedExtents checks that every started extent exists and that its header matches
// the list.
func checkListedExtents(t *testing.T, l *Log) {
	t.Helper()
	for _, s := range l.Segments() {
		if s.Start == 0 {
			continue
		}
		head, err := l.readHeader(s.Name[len(l.ActiveDir())+1:])
		if err != nil || head.Start != s.Start || head.ID != l.state.id {
			t.Fatalf("listed extent %s, from %s: %+v, %v", s.Name, s.Start, head, err)
		}
	}
}

// After a power failure at any operation, all listed extents exist, and the log can be
// read from the restart point and extended.
func TestCrashAtEveryStep(t *testing.T) {
	sets := map[string]Settings{
		"circular":  circular(2, 4),
		"manual":    linear(Manual, 2, 4),
		"automatic": linear(Automatic, 3, 4),
		"archive":   linear(Archive, 2, 4),
	}
	wrapped := linear(Archive, 2, 4)
	wrapped.First = 9_999_998
	sets["archive with wraparound"] = wrapped
	for name, set := range sets {
		t.Run(name, func(t *testing.T) {
			for stop := 0; ; stop++ {
				d := crashtest.New()
				d.Fault(crashtest.FailAfter(stop, crashtest.ErrPower))
				r, err := createFixture(d, set)
				if err == nil {
					err = runWorkload(r)
				}
				if err == nil {
					return // every operation has been tested
				}
				if !errors.Is(err, crashtest.ErrPower) {
					t.Fatalf("operation %d: %v", stop, err)
				}
				crash(d, stop)
				recoverAndContinue(t, r, stop)
			}
		})
	}
}

// crash crashes the disk in one of three ways, chosen by n.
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
func recoverAndContinue(t *testing.T, r *fixture, stop int) {
	t.Helper()
	if len(r.acked) == 0 { // creation did not finish, so repeat it
		again, err := createFixture(resetDisk(t, r), r.set)
		if err != nil {
			t.Fatalf("operation %d: re-creating: %v", stop, err)
		}
		*r = *again
	} else if err := r.reopen(); err != nil {
		t.Fatalf("operation %d: starting: %v", stop, err)
	}
	checkListedExtents(t, r.log)
	if _, err := r.checkpoint(1, 2); err != nil {
		t.Fatalf("operation %d: the first checkpoint: %v", stop, err)
	}
	if err := runWorkload(r); err != nil {
		t.Fatalf("operation %d: workload after recovery: %v", stop, err)
	}
	must(t, r.w.Close())
	if err := r.reopen(); err != nil {
		t.Fatalf("operation %d: starting again: %v", stop, err)
	}
	checkListedExtents(t, r.log)
	for i, e := range r.log.state.list[1:] {
		if before := r.log.state.list[i]; r.set.Kind == Linear && mq.ExtentDistance(before.number, e.number) != 1 {
			t.Fatalf("operation %d: %d follows %d", stop, e.number, before.number)
		}
	}
}

// resetDisk deletes a partly created log if it has a control file, and returns the disk.
func resetDisk(t *testing.T, r *fixture) *crashtest.Disk {
	d := r.disk.(*crashtest.Disk)
	if _, _, err := openControl(d, dir); err == nil {
		for _, name := range r.activeFiles(t) {
			must(t, d.Remove(dir+"/active/"+name))
		}
		must(t, d.Remove(dir+"/"+ControlName))
	}
	return d
}
