package run

import (
	"context"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/sim"
)

// The hold on restored segments is lifted only by an apply, and only if the queue manager
// is known to have started after the restore.
func TestLiftRestoreHolds(t *testing.T) {
	restart := []string{"ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)"}
	recordedRun := func(mode connect.Mode) func(*journalFixture) error {
		return func(s *journalFixture) error {
			_, err := Run(s.t.Context(), s.options(mode, "unsaved"))
			return err
		}
	}
	tests := []struct {
		name        string
		commands    []string // issued after the hold is placed
		untilStart  bool
		unknownZone bool
		run         func(*journalFixture) error
		wantHeld    bool
	}{
		{"a plan after a start", restart, true, false, recordedRun(connect.Plan), true},
		{"an apply after a start", restart, true, false, recordedRun(connect.Apply), false},
		{"no start after the restore", nil, true, false, recordedRun(connect.Apply), true},
		{"ended but not started again", restart[:1], true, false, recordedRun(connect.Apply), true},
		{"a hold without UntilStart", restart, false, false, recordedRun(connect.Apply), true},
		{"the zone is not known", restart, true, true, recordedRun(connect.Apply), true},
		{"an unrecorded plan", restart, true, false, func(s *journalFixture) error {
			_, err := Plan(s.t.Context(), s.options(connect.Plan, "unsaved"))
			return err
		}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newJournalFixture(t, 12)
			s.run(connect.Plan, "unsaved")
			var now time.Time
			s.withOpenEstate(func(e *sim.Estate) { now = e.Now() })
			_, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Since: now, Until: now.Add(restore.DefaultHoldDuration),
				UntilStart: test.untilStart, Segment: s.receivers()[0], Reason: "restored", By: "a test"})
			s.must(err)
			if len(test.commands) > 0 {
				s.runCommands(test.commands...)
			}
			if test.unknownZone {
				s.target.Zone = ""
			}
			s.must(test.run(s))
			if holds := s.holds(); len(holds) == 1 != test.wantHeld {
				t.Errorf("holds: %+v", holds)
			}
			if _, err := s.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestInterruptedRunLiftsNoHolds(t *testing.T) {
	s, _, _ := newStoreOnlyFixture(t)
	s.crashAndRestore()
	r := newRunner(s.options(connect.Apply, "aggressive"))
	r.isRecorded = true
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := r.Env().Observe(t.Context(), s.target, func(cache *querycache.Cache) {
		if err := r.liftRestoreHolds(ctx, s.target, cache); err == nil {
			t.Error("liftRestoreHolds returned no error with a canceled context")
		}
	})
	s.must(err)
	if len(s.holds()) == 0 {
		t.Error("the hold was lifted")
	}
}
