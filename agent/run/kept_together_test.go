package run

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
)

// While another agent has locked one task of a saved plan, none of it runs, and it can be
// applied later.
func TestSavedPlanNeedsAllLeases(t *testing.T) {
	s := newReadySite(t)
	both := func(mode connect.Mode) Order {
		order := s.options(mode, "unsaved")
		order.Policies = append(order.Policies, s.options(mode, "aggressive").Policies...)
		return order
	}
	_, saved, err := PlanToKeep(t.Context(), both(connect.Plan))
	if err != nil || len(saved.Tasks) != 2 {
		t.Fatalf("%d tasks: %v", len(saved.Tasks), err)
	}
	lease, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: "aggressive/receivers", By: "another", For: time.Hour})
	s.must(err)
	before := s.receivers()
	order := both(connect.Apply)
	order.Kept = &saved
	if _, err := Run(t.Context(), order); err == nil || !strings.Contains(err.Error(), "the plan was not applied: aggressive/receivers") {
		t.Errorf("%v", err)
	}
	if taken, err := s.ledger.Taken(t.Context(), saved.ID); err != nil || taken || !slices.Equal(s.receivers(), before) {
		t.Errorf("taken %v, %v are left of %v: %v", taken, s.receivers(), before, err)
	}
	s.must(lease.Release(t.Context(), "done"))
	order = both(connect.Apply)
	order.Kept = &saved
	rec, err := Run(t.Context(), order)
	if err != nil || len(s.receivers()) == len(before) || len(rec.Run.Skipped) > 0 {
		t.Errorf("later: %+v, %v", rec.Run, err)
	}
}

// A saved plan has no later rounds, because their actions would not have been approved.
func TestSavedPlanHasOneRound(t *testing.T) {
	s := newReadySite(t)
	s.advance(20)
	plugin := newCommandPlugin(recordImages)
	plugin.again = true
	s.plugin = plugin
	saved := s.savePlan("unsaved")
	*plugin.requests = nil
	rec, err := s.runSaved(connect.Apply, "unsaved", saved)
	s.must(err)
	if rec.Run.Outcome != Applied || len(*plugin.requests) != 0 || len(rec.Targets[0].Actions) != len(saved.Tasks[0].Actions) {
		t.Errorf("%s, planned %d times, %d actions of %d", rec.Run.Outcome, len(*plugin.requests), len(rec.Targets[0].Actions), len(saved.Tasks[0].Actions))
	}
}
