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

// crashScenario is a sequence of operations that a disk fault can interrupt at any point.
type crashScenario struct {
	*fixture
	entries  int // entries acknowledged
	deleted  int // entries that were or may have been deleted
	withSave bool
}

func (l *crashScenario) put() error {
	err := l.w.put("entry")
	if err == nil {
		l.entries++
	}
	return err
}

func (l *crashScenario) fillAndSwitch() error {
	err := l.put()
	if err == nil {
		err = l.put()
	}
	if err == nil {
		l.now = l.now.Add(time.Minute)
		err = l.sys.ChangeJournal(context.Background(), jrn, Change{Receiver: "*GEN"})
	}
	return err
}

func (l *crashScenario) save() error {
	_, err := l.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Clear: true, Free: false})
	return err
}

func (l *crashScenario) free() error {
	_, err := l.sys.SaveReceivers(library, []string{"AMQA000001"}, ID{"QGPL", "FREED"}, SaveOptions{Free: true})
	return err
}

func (l *crashScenario) restoreFreed() error {
	_, err := l.sys.RestoreReceivers([]string{"AMQA000001"}, library, ID{"QGPL", "FREED"}, library)
	return err
}

func (l *crashScenario) deleteOldest() error {
	l.deleted += 2
	return l.delete("AMQA000000", DeleteOptions{IgnoreInquiry: true})
}

func (l *crashScenario) restoreOldest() error {
	err := l.restore("AMQA000000")
	if err == nil {
		l.deleted -= 2
	}
	return err
}

func (l *crashScenario) deleteWithInquiry() error {
	var w *Waiting
	err := l.sys.DeleteReceiver(context.Background(), Job{Name: "J"}, rcv("AMQA000000"), DeleteOptions{})
	if !errors.As(err, &w) {
		return err
	}
	l.deleted += 2
	return l.sys.Reply(context.Background(), w.Key, "I")
}

// run performs the steps until one fails.
func (l *crashScenario) run() error {
	steps := []func() error{
		l.fillAndSwitch, l.fillAndSwitch, l.deleteWithInquiry, l.fillAndSwitch, l.put,
	}
	if l.withSave {
		steps = []func() error{
			l.fillAndSwitch, l.fillAndSwitch, l.save, l.deleteOldest, l.restoreOldest, l.free, l.put, l.restoreFreed, l.fillAndSwitch, l.put,
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

var errPower = errors.New("power failure")

// newCrashScenario returns a scenario in which the disk fails after n operations.
func newCrashScenario(t *testing.T, withSave bool, n int) *crashScenario {
	t.Helper()
	l := &crashScenario{fixture: newFixture(t, JournalSpec{}, Settings{}), withSave: withSave}
	l.must(l.sys.CreateSaveFile(savf))
	l.must(l.sys.CreateSaveFile(ID{"QGPL", "FREED"}))
	l.start()
	l.disk.Fault(func(crashtest.Op) error {
		if n--; n < 0 {
			return errPower
		}
		return nil
	})
	return l
}

// After a crash between any two disk operations, the system opens, has one attached
// receiver, and has every acknowledged entry that was not deleted.
func TestCrashAnywhere(t *testing.T) {
	crashModes := map[string]func(*crashScenario, int){
		"killed":    func(l *crashScenario, _ int) { l.disk.Kill() },
		"crashed":   func(l *crashScenario, _ int) { l.disk.Crash() },
		"scattered": func(l *crashScenario, n int) { l.disk.CrashScattered(rand.New(rand.NewPCG(1, uint64(n)))) },
	}
	stride := testrun.Pick(3, 1)
	for name, crash := range crashModes {
		for _, withSave := range []bool{false, true} {
			t.Run(fmt.Sprint(name, withSave), func(t *testing.T) {
				for n := 0; ; n += stride {
					l := newCrashScenario(t, withSave, n)
					err := l.run()
					l.disk.Fault(nil)
					crash(l, n)
					l.checkRecovery(n)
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
func (l *crashScenario) checkRecovery(n int) {
	l.t.Helper()
	_ = l.w.w.Abandon()
	l.w = nil
	sys, err := Open(l.opts)
	if err != nil {
		l.t.Fatalf("crash at %d: %v", n, err)
	}
	l.sys = sys
	for _, r := range sys.Receivers(jrn) {
		if r.Status == Freed {
			if _, err := sys.RestoreReceivers([]string{r.Name}, library, ID{"QGPL", "FREED"}, library); err != nil {
				l.t.Fatalf("crash at %d: %v", n, err)
			}
		}
	}
	l.w = &writer{sys: sys}
	if err := l.w.open(); err != nil {
		l.t.Fatalf("crash at %d: %v in %s", n, err, l.directory())
	}
	read, err := l.w.read()
	if err != nil || read < l.entries-l.deleted {
		l.t.Fatalf("crash at %d: read %d of %d entries (%d deleted), error %v, directory %s", n, read, l.entries, l.deleted, err, l.directory())
	}
	for range 2 {
		if err := l.fillAndSwitch(); err != nil {
			l.t.Fatalf("crash at %d: writing after recovery: %v, directory %s", n, err, l.directory())
		}
	}
	if err := sys.state().check(); err != nil {
		l.t.Fatalf("crash at %d: %v", n, err)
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
				return errPower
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

func TestTransientDiskFailure(t *testing.T) {
	for n := 0; ; n++ {
		l := newCrashScenario(t, false, 0)
		remaining, failed := n, false
		l.disk.Fault(func(op crashtest.Op) error {
			if remaining--; remaining == -1 && (op.Kind == crashtest.Create || op.Kind == crashtest.Rename || op.Kind == crashtest.Remove) {
				failed = true
				return errPower
			}
			return nil
		})
		err := l.run()
		l.disk.Fault(nil)
		if err == nil && !failed && remaining > 0 {
			return
		}
		if l.w.w.Err() == nil {
			if err := l.fillAndSwitch(); err != nil {
				t.Fatalf("failure at %d (%v): %v", n, err, l.directory())
			}
		}
		l.disk.Crash()
		l.checkRecovery(n)
	}
}
