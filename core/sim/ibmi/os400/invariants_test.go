package os400

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// checkInvariants checks the receiver directory, which is the list of a journal's
// receivers (log files):
//   - The receivers are in the order in which they were attached to the journal.
//   - Neighbors are linked (they name each other as Next and Previous) exactly when their
//     numbers are in the same chain, that is, the same unbroken run of receivers.
//   - A linked receiver starts at the log position where the previous one ends. A
//     position of 0 is not set yet.
//   - Only the last receiver is attached, that is, being written.
//
// See directory.go for more on these terms.
func (fx *fixture) checkInvariants() error {
	st := fx.sys.state()
	if err := st.check(); err != nil {
		return err
	}
	all := fx.sys.Receivers(testJournal)
	attached := 0
	for i, r := range all {
		if r.Status == Attached {
			attached++
		}
		if i == 0 {
			continue
		}
		prev := all[i-1]
		if r.Attach.Before(prev.Attach) {
			return fmt.Errorf("%v was attached before %v", r.ID, prev.ID)
		}
		linked := prev.Next == r.ID && r.Previous == prev.ID && prev.Associated && r.Associated
		switch sameChain := prev.Number.Chain == r.Number.Chain; {
		case sameChain && !linked, sameChain && r.Number.Place != prev.Number.Place+1, r.Number.Chain < prev.Number.Chain:
			return fmt.Errorf("%v %v is followed by %v %v: the directory numbers do not match the links", prev.ID, prev.Number, r.ID, r.Number)
		case linked && (!sameChain || prev.End != r.Start && r.Start != 0 && prev.End != 0):
			return fmt.Errorf("%v %v..%v %v is linked to %v %v %v, but they are in different chains or their log positions do not meet", prev.ID, prev.Start, prev.End, prev.Number, r.ID, r.Start, r.Number)
		}
	}
	if j, err := fx.sys.Journal(testJournal); err != nil || attached != 1 || all[len(all)-1].ID != j.Attached {
		return fmt.Errorf("%d receivers are attached, the journal names %v, error %w", attached, j.Attached, err)
	}
	return fx.checkReceiverAt(all)
}

// checkReceiverAt checks that System.ReceiverAt finds the first entry of every receiver
// that has readable entries.
func (fx *fixture) checkReceiverAt(all []Receiver) error {
	for _, r := range all {
		got, ok := fx.sys.ReceiverAt(testJournal, r.Start)
		hasReadableEntries := r.Associated && r.Status != Freed && r.Start != 0 && r.Start != r.End
		if hasReadableEntries && (!ok || got.ID != r.ID) {
			return fmt.Errorf("first entry of %v was found in %v", r.ID, got.ID)
		}
	}
	return nil
}

// Any sequence of operations preserves the directory invariants, and reopening the system
// yields the same receivers.
func TestRandomOperations(t *testing.T) {
	testrun.Checks(t, 10, 300)
	rapid.Check(t, func(rt *rapid.T) {
		// The first receiver name is close to the point where names wrap around.
		fx := newFixture(t, JournalSpec{First: receiverID("AMQA099997")}, Settings{SixDigits: rapid.Bool().Draw(rt, "six digits")})
		must := func(err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		must(fx.sys.CreateSaveFile(testSaveFile))
		fx.startWriter()
		// An *Error is an escape message, with which IBM i refuses an operation. Random
		// operations are often refused, so that is not a failure.
		failUnlessEscape := func(err error) {
			var e *Error
			if err != nil && !errors.As(err, &e) {
				rt.Fatal(err)
			}
		}
		anyReceiver := func() ID {
			all := fx.sys.ReceiversIn(library)
			return all[rapid.IntRange(0, len(all)-1).Draw(rt, "receiver")].ID
		}
		rt.Repeat(map[string]func(*rapid.T){
			"put": func(*rapid.T) { must(fx.writer.put("entry")) },
			"change": func(rt *rapid.T) {
				reset := rapid.Bool().Draw(rt, "reset")
				must(fx.sys.ChangeJournal(context.Background(), testJournal, Change{Receiver: "*GEN", Reset: reset}))
			},
			"delete": func(*rapid.T) {
				failUnlessEscape(fx.sys.DeleteReceiver(context.Background(), batchJob, anyReceiver(), ignoreInquiry))
			},
			"remove": func(*rapid.T) { failUnlessEscape(fx.sys.Remove(anyReceiver())) },
			"damage": func(rt *rapid.T) {
				if r, err := fx.sys.Receiver(anyReceiver()); err == nil && r.Status != Attached {
					failUnlessEscape(fx.sys.MarkDamaged(r.ID))
				}
			},
			"save": func(rt *rapid.T) {
				free := rapid.Bool().Draw(rt, "free")
				_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{Free: free, Clear: true})
				failUnlessEscape(err)
			},
			"restore": func(rt *rapid.T) {
				names := []string{"AMQA*"}
				if f, err := fx.sys.SaveFile(testSaveFile); err == nil && len(f.Objects) > 0 {
					names[0] = rapid.SampledFrom(f.Objects).Draw(rt, "object").Name
				}
				_, err := fx.sys.RestoreReceivers(names, library, testSaveFile, library)
				failUnlessEscape(err)
			},
			"restart": func(rt *rapid.T) {
				must(fx.writer.close())
				for range rapid.IntRange(0, 2).Draw(rt, "IPLs") {
					must(fx.sys.IPL(context.Background()))
				}
				var err error
				fx.sys, err = Open(fx.opts)
				must(err)
				fx.writer = &fakeWriter{sys: fx.sys}
				must(fx.writer.open())
				must(fx.writer.put("first"))
			},
			"associate": func(*rapid.T) {
				_, err := fx.sys.Associate(testJournal)
				must(err)
			},
			// rapid runs the action with the empty name after every other action.
			"": func(rt *rapid.T) {
				must(fx.checkInvariants())
				reopened, err := Open(fx.opts)
				must(err)
				if diff := cmp.Diff(fx.sys.ReceiversIn(library), reopened.ReceiversIn(library)); diff != "" {
					rt.Fatal(diff)
				}
			},
		})
	})
}

// The receiver directory stays consistent when a writer runs concurrently with queries,
// saves, deletions and messages.
func TestConcurrentUse(t *testing.T) {
	sys, err := Create(Options{Disk: fsys.Dir(t.TempDir()), Now: time.Now, NoSync: true}, Settings{Name: "SYS1", Capacity: 1 << 30})
	fx := &fixture{t: t, sys: sys}
	fx.must(err)
	fx.must(sys.CreateLibrary(library))
	fx.must(sys.CreateJournal(JournalSpec{ID: testJournal, First: receiverID("AMQA000000"), Threshold: 64}))
	fx.must(sys.CreateSaveFile(testSaveFile))
	fx.startWriter()
	var wg sync.WaitGroup
	stop := make(chan struct{})
	loopInBackground := func(fn func() error) {
		wg.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				var e *Error
				if err := fn(); err != nil && !errors.As(err, &e) {
					t.Error(err)
					return
				}
			}
		})
	}
	loopInBackground(func() error {
		if all := sys.Receivers(testJournal); len(all) > 3 {
			return sys.DeleteReceiver(context.Background(), batchJob, all[0].ID, ignoreInquiry)
		}
		return sys.Tick(context.Background())
	})
	loopInBackground(func() error {
		_, err := sys.SaveReceivers(library, []string{"*ALL"}, testSaveFile, SaveOptions{Clear: true})
		return err
	})
	loopInBackground(func() error {
		_, err := sys.Send(operatorQueue, Message{ID: "X"})
		// The results do not matter; these queries only have to run concurrently.
		_, _ = sys.ReceiverAt(testJournal, 16)
		_ = sys.Storage()
		return err
	})
	for range 200 {
		fx.must(fx.writer.put(string(make([]byte, 4000))))
	}
	close(stop)
	wg.Wait()
	fx.must(fx.checkInvariants())
	fx.stopWriter()
	if reopened, err := Open(Options{Disk: sys.opts.Disk, Now: time.Now}); err != nil || len(reopened.Receivers(testJournal)) == 0 {
		t.Errorf("reopened system has no receivers, error %v", err)
	}
}
