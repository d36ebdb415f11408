package qmgr

import (
	"fmt"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// Applications and queries run concurrently with automatic and manual receiver changes.
func TestConcurrent(t *testing.T) {
	images := func(s *fixture) error {
		_, err := s.m.RecordImages(t.Context(), Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
		return err
	}
	change := func(s *fixture) error {
		return s.sys.ChangeJournal(t.Context(), s.m.Journal(), os400.Change{Receiver: "*GEN"})
	}
	for name, c := range map[string]struct {
		threshold  int64
		background []func(*fixture) error
	}{
		"automatic":            {64, []func(*fixture) error{images, images}},
		"automatic and manual": {64, []func(*fixture) error{images, change, change}},
		"manual":               {defaultThreshold, []func(*fixture) error{images, change, change}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, t, Spec{Threshold: c.threshold})
			var wg sync.WaitGroup
			for n := range 8 {
				wg.Go(func() { s.runApplication(n) })
			}
			for _, fn := range c.background {
				wg.Go(func() {
					for range 5 {
						if err := fn(s); err != nil {
							t.Error(err)
						}
					}
				})
			}
			wg.Go(s.pollStatus)
			wg.Wait()
			before := len(s.receivers())
			s.powerFail()
			s.start()
			if a, b := len(s.bodies("A")), len(s.bodies("B")); a != 200 || b != 24 || before < 5 {
				t.Errorf("%d and %d messages, %d receivers", a, b, before)
			}
			s.checkEntryCounts()
			s.recoverAllQueues()
		})
	}
}

func (s *fixture) runApplication(n int) {
	ctx := s.testT.Context()
	for i := range 25 {
		u, err := s.m.Begin(fmt.Sprint("APP", n))
		if err == nil {
			_, err = u.Put(ctx, "A", sizedMessage(1000))
		}
		if err == nil {
			err = u.Commit(ctx)
		}
		if err == nil && i%10 == 0 {
			_, err = s.m.Put(ctx, "B", sizedMessage(2000))
		}
		if err != nil {
			s.t.Errorf("application %d: %v", n, err)
		}
	}
}

func (s *fixture) pollStatus() {
	for range 50 {
		_, _, _, _ = s.m.Status(), s.m.Points(), s.m.Queues(), s.m.Transactions()
		_ = s.sys.Receivers(s.m.Journal())
	}
}
