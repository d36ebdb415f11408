package run

import (
	"errors"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
)

func noConstraints(mq.Target) []Binding { return nil }

func constraintsOrNone(constraints func(mq.Target) []Binding) func(mq.Target) []Binding {
	if constraints == nil {
		return noConstraints
	}
	return constraints
}

// Every entry point fails before it connects, starts a plugin or records a run.
func TestMissingConstraintsFailClosed(t *testing.T) {
	s := newReadySite(t)
	_, saved, err := PlanToKeep(t.Context(), s.options(connect.Plan, "unsaved"))
	s.must(err)
	receivers := s.receivers()
	runs, err := s.ledger.Runs(t.Context(), ledger.Filter{})
	s.must(err)

	options := func(mode connect.Mode) Order {
		o := s.options(mode, "unsaved")
		o.Binds = nil
		o.Plugins = nil                                                      // starting a plugin panics
		o.Gate = connect.New(mode, map[string]connect.Dialer{"ORDERS": nil}) // so does connecting
		return o
	}
	applySaved := options(connect.Apply)
	applySaved.Kept = &saved
	errs := make(map[string]error)
	_, errs["plan"] = Plan(t.Context(), options(connect.Plan))
	_, _, errs["save a plan"] = PlanToKeep(t.Context(), options(connect.Plan))
	_, errs["recorded dry run"] = Run(t.Context(), options(connect.Plan))
	_, errs["apply"] = Run(t.Context(), options(connect.Apply))
	_, errs["apply a saved plan"] = Run(t.Context(), applySaved)
	for name, err := range errs {
		if !errors.Is(err, ErrNoConstraints) {
			t.Errorf("%s: error = %v, want ErrNoConstraints", name, err)
		}
	}

	if got := s.receivers(); !slices.Equal(got, receivers) {
		t.Errorf("receivers = %v, want %v", got, receivers)
	}
	if got, err := s.ledger.Runs(t.Context(), ledger.Filter{}); err != nil || len(got) != len(runs) {
		t.Errorf("the ledger has %d runs (%v), want %d", len(got), err, len(runs))
	}
}
