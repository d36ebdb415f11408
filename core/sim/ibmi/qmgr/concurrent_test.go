package qmgr

import (
	"fmt"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// Applications, status queries and media images run concurrently with automatic and
// manual receiver changes. No message may be lost, even after a power failure.
func TestConcurrent(t *testing.T) {
	recordImages := func(fx *fixture) error {
		_, err := fx.manager.RecordImages(t.Context(), Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
		return err
	}
	changeReceiver := func(fx *fixture) error {
		return fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN"})
	}
	for name, test := range map[string]struct {
		// threshold is the receiver size in KB at which the system attaches a new
		// receiver. Only 64 is small enough to be reached in this test.
		threshold  int64
		background []func(*fixture) error
	}{
		"automatic receiver changes":            {64, []func(*fixture) error{recordImages, recordImages}},
		"automatic and manual receiver changes": {64, []func(*fixture) error{recordImages, changeReceiver, changeReceiver}},
		"manual receiver changes":               {defaultThreshold, []func(*fixture) error{recordImages, changeReceiver, changeReceiver}},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, t, Spec{Threshold: test.threshold})
			var wg sync.WaitGroup
			for n := range 8 {
				wg.Go(func() { fx.runApplication(n) })
			}
			for _, operation := range test.background {
				wg.Go(func() {
					for range 5 {
						if err := operation(fx); err != nil {
							t.Error(err)
						}
					}
				})
			}
			wg.Go(fx.pollStatus)
			wg.Wait()
			receivers := len(fx.receivers())
			fx.powerFail()
			fx.start()
			// Each of the 8 applications put 25 messages on queue A and 3 on queue B.
			if depthA, depthB := len(fx.bodies("A")), len(fx.bodies("B")); depthA != 200 || depthB != 24 || receivers < 5 {
				t.Errorf("%d messages on A, %d on B, %d receivers; want 200, 24 and at least 5", depthA, depthB, receivers)
			}
			fx.checkEntryCounts()
			fx.recoverAllQueues()
		})
	}
}

// runApplication puts 25 messages on queue A, each in its own unit of work. After every
// tenth message, starting with the first, it also puts one on queue B.
func (fx *fixture) runApplication(id int) {
	ctx := fx.outerT.Context()
	for i := range 25 {
		u, err := fx.manager.Begin(fmt.Sprint("APP", id))
		if err == nil {
			_, err = u.Put(ctx, "A", sizedMessage(1000))
		}
		if err == nil {
			err = u.Commit(ctx)
		}
		if err == nil && i%10 == 0 {
			_, err = fx.manager.Put(ctx, "B", sizedMessage(2000))
		}
		if err != nil {
			fx.t.Errorf("application %d: %v", id, err)
		}
	}
}

// pollStatus calls the query methods, so that the race detector can check them.
func (fx *fixture) pollStatus() {
	for range 50 {
		_, _, _, _ = fx.manager.Status(), fx.manager.Points(), fx.manager.Queues(), fx.manager.Transactions()
		_ = fx.sys.Receivers(fx.manager.Journal())
	}
}
