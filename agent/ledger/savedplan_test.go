package ledger

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A plan ID can be saved only once, and of several concurrent callers only one can
// consume (use) the plan. a and b stand for two processes that share a ledger.
func TestSavedPlanIsConsumedOnce(t *testing.T) {
	ctx := context.Background()
	dir := stateDir(t)
	a, b := mustOpen(t, dir, Options{}), mustOpen(t, dir, Options{})
	plan := strings.Repeat("a plan\x00", 1000)
	must(t, a.SavePlan(ctx, "friday", []byte(plan)))
	if err := b.SavePlan(ctx, "friday", []byte("another")); !errors.Is(err, ErrPlanExists) {
		t.Errorf("saving another plan with the same ID: got %v, want ErrPlanExists", err)
	}
	if _, err := a.ConsumePlan(ctx, "monday", "operator"); !errors.Is(err, ErrNoPlan) {
		t.Errorf("consuming an unknown plan: got %v, want ErrNoPlan", err)
	}
	var successes atomic.Int32
	// A run saves its plan again before consuming it, and relies on this error.
	if err := b.SavePlan(ctx, "friday", []byte(plan)); !errors.Is(err, ErrPlanExists) {
		t.Errorf("saving the same plan again: got %v, want ErrPlanExists", err)
	}
	var wg sync.WaitGroup
	for i := range 8 {
		l := []*Ledger{a, b}[i%2]
		wg.Go(func() {
			got, err := l.ConsumePlan(ctx, "friday", "operator")
			switch {
			case err == nil && string(got) == plan:
				successes.Add(1)
			case !errors.Is(err, ErrPlanConsumed) || !strings.Contains(err.Error(), "by operator at 20"):
				t.Errorf("ConsumePlan returned %d bytes, %v; want the plan, or ErrPlanConsumed with user and time", len(got), err)
			}
		})
	}
	testrun.Wait(t, &wg)
	if successes.Load() != 1 {
		t.Errorf("the plan was consumed %d times, want once", successes.Load())
	}
	if err := a.SavePlan(ctx, "friday", []byte(plan)); !errors.Is(err, ErrPlanExists) {
		t.Errorf("saving a consumed plan again: got %v, want ErrPlanExists", err)
	}
	if _, err := a.Verify(ctx); err != nil {
		t.Error(err)
	}
}
