package ledger

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestSavedPlanIsConsumedOnce(t *testing.T) {
	ctx := context.Background()
	dir := stateDir(t)
	a, b := mustOpen(t, dir, Options{}), mustOpen(t, dir, Options{})
	plan := strings.Repeat("a plan\x00", 1000)
	must(t, a.SavePlan(ctx, "friday", []byte(plan)))
	if err := b.SavePlan(ctx, "friday", []byte("another")); !errors.Is(err, ErrPlanExists) {
		t.Errorf("saved twice: %v", err)
	}
	if _, err := a.ConsumePlan(ctx, "monday", "operator"); !errors.Is(err, ErrNoPlan) {
		t.Errorf("consumed an unknown plan: %v", err)
	}
	var won atomic.Int32
	if err := b.SavePlan(ctx, "friday", []byte(plan)); !errors.Is(err, ErrPlanExists) { // a run saves the plan before consuming it and ignores this error
		t.Errorf("saved again: %v", err)
	}
	var wg sync.WaitGroup
	for i := range 8 {
		l := []*Ledger{a, b}[i%2]
		wg.Go(func() {
			got, err := l.ConsumePlan(ctx, "friday", "operator")
			switch {
			case err == nil && string(got) == plan:
				won.Add(1)
			case !errors.Is(err, ErrPlanConsumed) || !strings.Contains(err.Error(), "by operator at 20"):
				t.Errorf("%d bytes, %v", len(got), err)
			}
		})
	}
	wg.Wait()
	if won.Load() != 1 {
		t.Errorf("consumed %d times", won.Load())
	}
	if err := a.SavePlan(ctx, "friday", []byte(plan)); !errors.Is(err, ErrPlanExists) {
		t.Errorf("saved again after use: %v", err)
	}
	if _, err := a.Verify(ctx); err != nil {
		t.Error(err)
	}
}
