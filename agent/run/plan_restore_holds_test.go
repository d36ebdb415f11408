package run

import (
	"context"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/sim"
)

// A restore places a hold on the restored segments that lasts until the queue manager
// next starts (Hold.UntilStart). Only an apply lifts this hold, and only if the queue
// manager is known to have started after the restore.
func TestLiftRestoreHolds(t *testing.T) {
	restart := []string{"ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)"}
	recordedRun := func(mode connect.Mode) func(*journalFixture) error {
		return func(fixture *journalFixture) error {
			_, err := Run(fixture.t.Context(), fixture.options(mode, "unsaved"))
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
		{name: "dry run after a start", commands: restart, untilStart: true, run: recordedRun(connect.Plan), wantHeld: true},
		{name: "apply after a start", commands: restart, untilStart: true, run: recordedRun(connect.Apply), wantHeld: false},
		{name: "no start after the restore", untilStart: true, run: recordedRun(connect.Apply), wantHeld: true},
		{name: "queue manager ended but did not start again", commands: restart[:1], untilStart: true, run: recordedRun(connect.Apply), wantHeld: true},
		{name: "hold is not tied to a start", commands: restart, untilStart: false, run: recordedRun(connect.Apply), wantHeld: true},
		{name: "time zone of the target is unknown", commands: restart, untilStart: true, unknownZone: true, run: recordedRun(connect.Apply), wantHeld: true},
		{name: "unrecorded dry run after a start", commands: restart, untilStart: true, run: func(fixture *journalFixture) error {
			_, err := Plan(fixture.t.Context(), fixture.options(connect.Plan, "unsaved"))
			return err
		}, wantHeld: true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newJournalFixture(t, 12)
			fixture.run(connect.Plan, "unsaved")
			var now time.Time
			fixture.withOpenEstate(func(e *sim.Estate) { now = e.Now() })
			_, err := fixture.ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Since: now,
				UntilStart: test.untilStart, Segment: fixture.receivers()[0], Reason: "restored", By: "a test"})
			fixture.must(err)
			if len(test.commands) > 0 {
				fixture.runCommands(test.commands...)
			}
			if test.unknownZone {
				fixture.target.Zone = ""
			}
			fixture.must(test.run(fixture))
			if holds := fixture.holds(); (len(holds) == 1) != test.wantHeld {
				t.Errorf("holds %+v, want held = %v", holds, test.wantHeld)
			}
			if _, err := fixture.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// The fixture's restore places a hold. With a canceled context, liftRestoreHolds must
// fail and leave the hold in place.
func TestInterruptedRunLiftsNoHolds(t *testing.T) {
	fixture, _, _ := newStoreOnlyFixture(t)
	fixture.crashAndRestore()
	r := newRunner(fixture.options(connect.Apply, "aggressive"))
	r.isRecorded = true
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := r.Observe(t.Context(), fixture.target, func(cache *querycache.Cache) error {
		if err := r.liftRestoreHolds(ctx, fixture.target, cache); err == nil {
			t.Error("liftRestoreHolds returned no error with a canceled context")
		}
		return nil
	})
	fixture.must(err)
	if len(fixture.holds()) == 0 {
		t.Error("the hold was lifted")
	}
}
