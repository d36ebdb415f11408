package run

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/planfile"
)

// savePlan plans a policy, writes the plan to a file and reads it back.
func (s *journalFixture) savePlan(policy string) planfile.Plan {
	s.t.Helper()
	_, saved, err := PlanToSave(s.t.Context(), s.options(connect.Plan, policy))
	s.must(err)
	file := filepath.Join(s.t.TempDir(), "plan.json")
	s.must(planfile.Write(file, saved))
	read, err := planfile.Read(file)
	s.must(err)
	return read
}

// runSaved runs a saved plan, with the named policy as the current configuration.
func (s *journalFixture) runSaved(mode connect.Mode, policy string, plan planfile.Plan) (record.Record, error) {
	s.t.Helper()
	opts := s.options(mode, policy)
	opts.SavedPlan = &plan
	return Run(s.t.Context(), opts)
}

// A saved plan runs once and performs only its own actions, even if more is eligible by
// then.
func TestSavedPlanRunsOnce(t *testing.T) {
	fixture := newDeletableFixture(t)
	saved := fixture.savePlan("unsaved")
	fixture.advanceHours(12)
	fixture.runCommands(changeReceiver, recordImages) // the recovery points only move forward
	before := fixture.receivers()
	if rec, err := fixture.runSaved(connect.Plan, "unsaved", saved); err != nil || !rec.DryRun || len(fixture.receivers()) != len(before) {
		t.Fatalf("dry run: %v", err)
	}
	rec, err := fixture.runSaved(connect.Apply, "unsaved", saved)
	if err != nil {
		t.Fatal(err)
	}
	target := rec.Targets[0]
	if rec.Run.Outcome != record.Done || rec.Run.Plan != saved.ID || len(target.Actions) != len(saved.Tasks[0].Actions) {
		t.Errorf("%s: %d actions of %d, %v %s", rec.Run.Outcome, len(target.Actions), len(saved.Tasks[0].Actions), target.Findings, target.Error)
	}
	if after := fixture.receivers(); strings.Join(after, " ") != strings.Join(before[len(saved.Tasks[0].Actions):], " ") {
		t.Errorf("receivers %v remain of %v, want only the planned ones deleted", after, before)
	}
	if _, err := fixture.runSaved(connect.Apply, "unsaved", saved); !errors.Is(err, ledger.ErrPlanConsumed) {
		t.Errorf("applying the plan a second time: error %v, want ErrPlanConsumed", err)
	}
	// A normal run deletes the rest.
	if rec := fixture.run(connect.Apply, "unsaved"); rec.Targets[0].ReadBack == nil || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("the normal run deleted nothing; outcomes %s", actionOutcomes(rec))
	}
}

func TestOutdatedSavedPlanIsRejected(t *testing.T) {
	tests := []struct {
		name   string
		reason planfile.Reason
		change func(fixture *journalFixture, plan *planfile.Plan)
		policy string // the policy that is configured when the plan is applied
	}{
		{"the plan is too old", planfile.TooOld, func(fixture *journalFixture, _ *planfile.Plan) {
			fixture.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
		}, "unsaved"},
		{"the plan is dated in the future", planfile.TooOld, func(fixture *journalFixture, _ *planfile.Plan) {
			fixture.now = func() time.Time { return time.Now().Add(-time.Hour) }
		}, "unsaved"},
		{"the policy changed", planfile.PolicyDiffers, func(fixture *journalFixture, _ *planfile.Plan) {
			fixture.policyText = strings.Replace(fixture.policyText, `unsaved  = "delete"`, "unsaved  = \"delete\"\n    margin   = 1", 1)
		}, "unsaved"},
		{"the plugin binary changed", planfile.PluginDiffers, func(fixture *journalFixture, _ *planfile.Plan) { fixture.plugin = rebuiltPlugin{journalAdapter{}} }, "unsaved"},
		{"the task is no longer configured", planfile.TargetUnknown, func(*journalFixture, *planfile.Plan) {}, "conservative"},
		{"a segment vanished", planfile.SegmentMissing, func(fixture *journalFixture, plan *planfile.Plan) {
			fixture.runCommands("DLTJRNRCV JRNRCV(QMORDERS/" + plan.Tasks[0].Actions[0].Segment.Name + ") DLTOPT(*IGNINQMSG)")
		}, "unsaved"},
		{"a segment changed", planfile.SegmentChanged, func(fixture *journalFixture, plan *planfile.Plan) { // as if its name had been reused
			plan.Tasks[0].Actions[0].Fingerprint = "attached 2026-05-01"
			changed, err := planfile.New(plan.Created, planfile.MaxAge, plan.Host, plan.Tasks)
			fixture.must(err)
			*plan = changed
		}, "unsaved"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			saved := fixture.savePlan("unsaved")
			test.change(fixture, &saved)
			before := fixture.receivers()
			rec, err := fixture.runSaved(connect.Apply, test.policy, saved)
			got := err
			if err == nil {
				got = errors.New(rec.Targets[0].Error)
			}
			if !strings.Contains(got.Error(), string(test.reason)) {
				t.Errorf("got %v, want %s", got, test.reason)
			}
			if len(fixture.receivers()) != len(before) {
				t.Error("something was deleted")
			}
			if consumed, err := fixture.ledger.PlanConsumed(t.Context(), saved.ID); err != nil || consumed {
				t.Errorf("a rejected plan was consumed: %v", err)
			}
		})
	}
}

// rebuiltPlugin is the journal plugin with a different checksum of its binary.
type rebuiltPlugin struct{ journalAdapter }

func (rebuiltPlugin) SHA256() string { return "ff" }

// While another agent holds the lease on one task of a saved plan, no part of the plan
// runs. The plan can still be applied later.
func TestSavedPlanNeedsAllLeases(t *testing.T) {
	fixture := newDeletableFixture(t)
	twoTaskOptions := func(mode connect.Mode) Options {
		opts := fixture.options(mode, "unsaved")
		second := opts.Policies[0].Tasks[0]
		second.Name = "second"
		opts.Policies[0].Tasks = append(opts.Policies[0].Tasks, second)
		return opts
	}
	_, saved, err := PlanToSave(t.Context(), twoTaskOptions(connect.Plan))
	if err != nil || len(saved.Tasks) != 2 {
		t.Fatalf("%d tasks: %v", len(saved.Tasks), err)
	}
	lease, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: "unsaved/second", Holder: "another", TTL: time.Hour})
	fixture.must(err)
	before := fixture.receivers()
	opts := twoTaskOptions(connect.Apply)
	opts.SavedPlan = &saved
	if _, err := Run(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "the plan was not applied: unsaved/second") {
		t.Errorf("error %v, want one that names the locked task", err)
	}
	if consumed, err := fixture.ledger.PlanConsumed(t.Context(), saved.ID); err != nil || consumed || !slices.Equal(fixture.receivers(), before) {
		t.Errorf("plan consumed: %v, receivers %v, before %v, error %v", consumed, fixture.receivers(), before, err)
	}
	fixture.must(lease.Release(t.Context(), "done"))
	opts = twoTaskOptions(connect.Apply)
	opts.SavedPlan = &saved
	rec, err := Run(t.Context(), opts)
	if err != nil || len(fixture.receivers()) == len(before) || len(rec.Run.Skipped) > 0 {
		t.Errorf("after the lease was released: run %+v, error %v; want the plan applied", rec.Run, err)
	}
}

// A plugin can ask to plan again after its actions have run, which starts another round.
// For a saved plan without marks this request is ignored, because the new actions would not
// have been approved.
func TestSavedPlanHasOneRound(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.advanceHours(20)
	plugin := newCommandPlugin("CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
	plugin.replan = true
	fixture.plugin = plugin
	saved := fixture.savePlan("unsaved")
	*plugin.requests = nil
	rec, err := fixture.runSaved(connect.Apply, "unsaved", saved)
	fixture.must(err)
	// One request checks that the command still fits, and one shows its effect.
	if rec.Run.Outcome != record.Done || len(*plugin.requests) != 2 || len(rec.Targets[0].Actions) != len(saved.Tasks[0].Actions) {
		t.Errorf("%s, planned %d times, %d actions of %d", rec.Run.Outcome, len(*plugin.requests), len(rec.Targets[0].Actions), len(saved.Tasks[0].Actions))
	}
}
