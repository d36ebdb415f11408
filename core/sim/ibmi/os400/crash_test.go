package os400

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// crashScenario is a sequence of journal operations that a disk fault can interrupt at
// any point. It writes journal entries to receivers, and saves, deletes and restores
// receivers.
type crashScenario struct {
	*fixture
	writtenEntries int // number of entries written successfully
	deletedEntries int // number of entries in receivers that were, or may have been, deleted
	// whether the steps include saving and restoring receivers
	withSave bool
}

func (sc *crashScenario) putEntry() error {
	err := sc.writer.put("entry")
	if err == nil {
		sc.writtenEntries++
	}
	return err
}

// fillAndSwitch writes two entries and then attaches a new receiver.
func (sc *crashScenario) fillAndSwitch() error {
	err := sc.putEntry()
	if err == nil {
		err = sc.putEntry()
	}
	if err == nil {
		sc.now = sc.now.Add(time.Minute)
		err = sc.sys.ChangeJournal(context.Background(), testJournal, Change{Receiver: "*GEN"})
	}
	return err
}

func (sc *crashScenario) save() error {
	_, err := sc.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{Clear: true, Free: false})
	return err
}

// saveAndFree saves the second receiver and frees its storage: the receiver stays in the
// chain, but its entries cannot be read until it is restored.
func (sc *crashScenario) saveAndFree() error {
	_, err := sc.sys.SaveReceivers(library, []string{"AMQA000001"}, ID{"QGPL", "FREED"}, SaveOptions{Free: true})
	return err
}

func (sc *crashScenario) restoreFreed() error {
	_, err := sc.sys.RestoreReceivers([]string{"AMQA000001"}, library, ID{"QGPL", "FREED"}, library)
	return err
}

// deleteOldest deletes the oldest receiver, which holds two entries.
func (sc *crashScenario) deleteOldest() error {
	sc.deletedEntries += 2
	return sc.delete("AMQA000000", DeleteOptions{IgnoreInquiry: true})
}

func (sc *crashScenario) restoreOldest() error {
	err := sc.restore("AMQA000000")
	if err == nil {
		sc.deletedEntries -= 2
	}
	return err
}

// deleteWithInquiry deletes the oldest receiver, which is unsaved and holds two entries.
// It replies I (ignore) to the inquiry that asks for confirmation.
func (sc *crashScenario) deleteWithInquiry() error {
	var waitErr *WaitError
	err := sc.sys.DeleteReceiver(context.Background(), Job{Name: "J"}, receiverID("AMQA000000"), DeleteOptions{})
	if !errors.As(err, &waitErr) {
		return err
	}
	sc.deletedEntries += 2
	return sc.sys.Reply(context.Background(), waitErr.Key, "I")
}

// run performs the steps until one fails.
func (sc *crashScenario) run() error {
	steps := []func() error{
		sc.fillAndSwitch, sc.fillAndSwitch, sc.deleteWithInquiry, sc.fillAndSwitch, sc.putEntry,
	}
	if sc.withSave {
		steps = []func() error{
			sc.fillAndSwitch, sc.fillAndSwitch, sc.save, sc.deleteOldest, sc.restoreOldest, sc.saveAndFree, sc.putEntry, sc.restoreFreed, sc.fillAndSwitch, sc.putEntry,
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

var errPowerFailure = errors.New("power failure")

// newCrashScenario returns a scenario in which every disk operation after the first
// opsBeforeFailure fails.
func newCrashScenario(t *testing.T, withSave bool, opsBeforeFailure int) *crashScenario {
	t.Helper()
	sc := &crashScenario{fixture: newFixture(t, JournalSpec{}, Settings{}), withSave: withSave}
	sc.must(sc.sys.CreateSaveFile(testSaveFile))
	sc.must(sc.sys.CreateSaveFile(ID{"QGPL", "FREED"}))
	sc.startWriter()
	sc.disk.Fault(func(crashtest.Op) error {
		if opsBeforeFailure--; opsBeforeFailure < 0 {
			return errPowerFailure
		}
		return nil
	})
	return sc
}

// After a crash between any two disk operations, the system opens, has one attached
// receiver, and has every acknowledged entry that was not deleted.
func TestCrashAnywhere(t *testing.T) {
	// The modes differ in the unsynced data that survives: all of it if only the process
	// is killed, none after a crash, and a random part after a scattered crash.
	crashModes := map[string]func(*crashScenario, int){
		"killed":    func(sc *crashScenario, _ int) { sc.disk.Kill() },
		"crashed":   func(sc *crashScenario, _ int) { sc.disk.Crash() },
		"scattered": func(sc *crashScenario, n int) { sc.disk.CrashScattered(rand.New(rand.NewPCG(1, uint64(n)))) },
	}
	// A normal test run tries every third crash point; the nightly run tries them all.
	stride := testrun.Pick(3, 1)
	for name, crash := range crashModes {
		for _, withSave := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, withSave=%t", name, withSave), func(t *testing.T) {
				for n := 0; ; n += stride {
					sc := newCrashScenario(t, withSave, n)
					err := sc.run()
					sc.disk.Fault(nil)
					crash(sc, n)
					sc.checkRecovery(n)
					if err == nil {
						return
					}
				}
			})
		}
	}
}

// checkRecovery reopens the system after a crash at operation n and checks that it still
// works.
func (sc *crashScenario) checkRecovery(n int) {
	sc.t.Helper()
	_ = sc.writer.wal.Abandon()
	sc.writer = nil
	sys, err := Open(sc.opts)
	if err != nil {
		sc.t.Fatalf("crash at %d: %v", n, err)
	}
	sc.sys = sys
	for _, r := range sys.Receivers(testJournal) {
		if r.Status == Freed {
			if _, err := sys.RestoreReceivers([]string{r.Name}, library, ID{"QGPL", "FREED"}, library); err != nil {
				sc.t.Fatalf("crash at %d: %v", n, err)
			}
		}
	}
	sc.writer = &fakeWriter{sys: sys}
	if err := sc.writer.open(); err != nil {
		sc.t.Fatalf("crash at %d: %v in %s", n, err, sc.directory())
	}
	read, err := sc.writer.countReadable()
	if err != nil || read < sc.writtenEntries-sc.deletedEntries {
		sc.t.Fatalf("crash at %d: read %d of %d entries (%d deleted), error %v, directory %s", n, read, sc.writtenEntries, sc.deletedEntries, err, sc.directory())
	}
	for range 2 {
		if err := sc.fillAndSwitch(); err != nil {
			sc.t.Fatalf("crash at %d: writing after recovery: %v, directory %s", n, err, sc.directory())
		}
	}
	if err := sys.state().check(); err != nil {
		sc.t.Fatalf("crash at %d: %v", n, err)
	}
}

// After a crash in Create, either Open or a second Create succeeds.
func TestCrashInCreate(t *testing.T) {
	for n := 0; ; n++ {
		d := crashtest.New()
		opts := Options{Disk: d, Now: time.Now}
		remaining := n
		d.Fault(func(crashtest.Op) error {
			if remaining--; remaining < 0 {
				return errPowerFailure
			}
			return nil
		})
		_, err := Create(opts, Settings{Name: "SYS1"})
		d.Fault(nil)
		d.CrashScattered(rand.New(rand.NewPCG(2, uint64(n))))
		if _, openErr := Open(opts); openErr != nil {
			if _, err := Create(opts, Settings{Name: "SYS1"}); err != nil {
				t.Fatalf("crash at %d: %v", n, err)
			}
		}
		if err == nil {
			return
		}
	}
}

// A single create, rename or remove fails, at each point of the scenario in turn. Unless
// the log writer has stopped, writing must still work, and so must recovery from a later
// crash.
func TestTransientDiskFailure(t *testing.T) {
	for n := 0; ; n++ {
		sc := newCrashScenario(t, false /* withSave */, 0) // the fault is replaced below
		remaining, failed := n, false
		sc.disk.Fault(func(op crashtest.Op) error {
			if remaining--; remaining == -1 && (op.Kind == crashtest.Create || op.Kind == crashtest.Rename || op.Kind == crashtest.Remove) {
				failed = true
				return errPowerFailure
			}
			return nil
		})
		err := sc.run()
		sc.disk.Fault(nil)
		if err == nil && !failed && remaining > 0 {
			return // n is past the last disk operation of the scenario
		}
		if sc.writer.wal.Err() == nil {
			if err := sc.fillAndSwitch(); err != nil {
				t.Fatalf("failure at %d (%v): %v", n, err, sc.directory())
			}
		}
		sc.disk.Crash()
		sc.checkRecovery(n)
	}
}
