package run

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

var updateGolden = flag.Bool("update", false, "update the golden files")

// Operators review this file, so any change to its format should be deliberate.
func TestSavedPlanGolden(t *testing.T) {
	inv := logtest.Journal{From: 5, To: 9, Restart: 8, Media: 7}.Inventory()
	inv.Segments[0].State = recovery.Online
	plan := logtest.DeletePlan(inv)
	plan.Actions = append([]plugins.Action{{
		ID: "change", QueueManager: "ORDERS", Kind: plugins.KindCommand, Object: "QMORDERS/AMQAJRN", Reason: "a new receiver <first>",
		Command: plugins.Command{Language: "CL", QueueManager: "ORDERS", Text: "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"},
	}}, plan.Actions...)
	plan.Actions[1].DependsOn = []string{"change"}
	saved, err := planfile.New(logtest.ObservedAt, "host1", []planfile.Task{savedTask(testJob(), record.Plugin{Name: "journal", Version: "1.0.0", SHA256: "5f1e"}, plan)})
	if err != nil {
		t.Fatal(err)
	}
	got, err := saved.Text()
	if err != nil {
		t.Fatal(err)
	}
	golden := filepath.Join("testdata", "saved_plan.golden")
	if *updateGolden {
		if err := os.WriteFile(golden, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Error(diff)
	}
}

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

func (s *journalFixture) runSaved(mode connect.Mode, policy string, plan planfile.Plan) (record.Record, error) {
	s.t.Helper()
	opts := s.options(mode, policy)
	opts.SavedPlan = &plan
	return Run(s.t.Context(), opts)
}

// A saved plan runs once and performs only its own actions, even if more is eligible by
// then.
func TestSavedPlanRunsOnce(t *testing.T) {
	s := newDeletableFixture(t)
	saved := s.savePlan("unsaved")
	s.advanceHours(12)
	s.runCommands(changeReceiver, recordImages) // the recovery points only move forward
	before := s.receivers()
	if rec, err := s.runSaved(connect.Plan, "unsaved", saved); err != nil || !rec.DryRun || len(s.receivers()) != len(before) {
		t.Fatalf("dry run: %v", err)
	}
	rec, err := s.runSaved(connect.Apply, "unsaved", saved)
	if err != nil {
		t.Fatal(err)
	}
	target := rec.Targets[0]
	if rec.Run.Outcome != Applied || rec.Run.Plan != saved.ID || len(target.Actions) != len(saved.Tasks[0].Actions) {
		t.Errorf("%s: %d actions of %d, %v %s", rec.Run.Outcome, len(target.Actions), len(saved.Tasks[0].Actions), target.Findings, target.Error)
	}
	if after := s.receivers(); strings.Join(after, " ") != strings.Join(before[len(saved.Tasks[0].Actions):], " ") {
		t.Errorf("left %v of %v", after, before)
	}
	if _, err := s.runSaved(connect.Apply, "unsaved", saved); !errors.Is(err, ledger.ErrPlanConsumed) {
		t.Errorf("a second time: %v", err)
	}
	// A normal run deletes the rest.
	if rec := s.run(connect.Apply, "unsaved"); rec.Targets[0].ReadBack == nil || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("afterwards: %s", actionOutcomes(rec))
	}
}

func TestOutdatedSavedPlanIsRejected(t *testing.T) {
	tests := []struct {
		name   string
		reason planfile.Reason
		change func(s *journalFixture, plan *planfile.Plan)
		policy string
	}{
		{"too old", planfile.TooOld, func(s *journalFixture, _ *planfile.Plan) {
			s.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
		}, "unsaved"},
		{"from the future", planfile.TooOld, func(s *journalFixture, _ *planfile.Plan) {
			s.now = func() time.Time { return time.Now().Add(-time.Hour) }
		}, "unsaved"},
		{"another policy", planfile.PolicyDiffers, func(s *journalFixture, _ *planfile.Plan) {
			s.policyText = strings.Replace(s.policyText, `unsaved  = "delete"`, "unsaved  = \"delete\"\n    margin   = 1", 1)
		}, "unsaved"},
		{"another plugin", planfile.PluginDiffers, func(s *journalFixture, _ *planfile.Plan) { s.plugin = rebuiltPlugin{journalAdapter{}} }, "unsaved"},
		{"no such task", planfile.TargetUnknown, func(*journalFixture, *planfile.Plan) {}, "conservative"},
		{"a segment vanished", planfile.SegmentMissing, func(s *journalFixture, plan *planfile.Plan) {
			s.runCommands("DLTJRNRCV JRNRCV(QMORDERS/" + plan.Tasks[0].Actions[0].Segment.Name + ") DLTOPT(*IGNINQMSG)")
		}, "unsaved"},
		{"a segment changed", planfile.SegmentChanged, func(s *journalFixture, plan *planfile.Plan) { // as if its name had been reused
			plan.Tasks[0].Actions[0].Fingerprint = "attached 2026-05-01"
			changed, err := planfile.New(plan.Created, plan.Host, plan.Tasks)
			s.must(err)
			*plan = changed
		}, "unsaved"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newDeletableFixture(t)
			saved := s.savePlan("unsaved")
			test.change(s, &saved)
			before := s.receivers()
			rec, err := s.runSaved(connect.Apply, test.policy, saved)
			got := err
			if err == nil {
				got = errors.New(rec.Targets[0].Error)
			}
			if !errors.Is(err, test.reason) && !strings.Contains(got.Error(), string(test.reason)) {
				t.Errorf("got %v, want %s", got, test.reason)
			}
			if len(s.receivers()) != len(before) {
				t.Error("something was deleted")
			}
			if consumed, err := s.ledger.PlanConsumed(t.Context(), saved.ID); err != nil || consumed {
				t.Errorf("a rejected plan was consumed: %v", err)
			}
		})
	}
}

type rebuiltPlugin struct{ journalAdapter }

func (rebuiltPlugin) SHA256() string { return "ff" }

// While another agent has locked one task of a saved plan, none of it runs, and it can be
// applied later.
func TestSavedPlanNeedsAllLeases(t *testing.T) {
	s := newDeletableFixture(t)
	twoPolicyOptions := func(mode connect.Mode) Options {
		opts := s.options(mode, "unsaved")
		opts.Policies = append(opts.Policies, s.options(mode, "aggressive").Policies...)
		return opts
	}
	_, saved, err := PlanToSave(t.Context(), twoPolicyOptions(connect.Plan))
	if err != nil || len(saved.Tasks) != 2 {
		t.Fatalf("%d tasks: %v", len(saved.Tasks), err)
	}
	lease, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: "aggressive/receivers", Holder: "another", TTL: time.Hour})
	s.must(err)
	before := s.receivers()
	opts := twoPolicyOptions(connect.Apply)
	opts.SavedPlan = &saved
	if _, err := Run(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "the plan was not applied: aggressive/receivers") {
		t.Errorf("error %v", err)
	}
	if consumed, err := s.ledger.PlanConsumed(t.Context(), saved.ID); err != nil || consumed || !slices.Equal(s.receivers(), before) {
		t.Errorf("plan consumed: %v, receivers %v, before %v, error %v", consumed, s.receivers(), before, err)
	}
	s.must(lease.Release(t.Context(), "done"))
	opts = twoPolicyOptions(connect.Apply)
	opts.SavedPlan = &saved
	rec, err := Run(t.Context(), opts)
	if err != nil || len(s.receivers()) == len(before) || len(rec.Run.Skipped) > 0 {
		t.Errorf("later: %+v, %v", rec.Run, err)
	}
}

// A saved plan has no later rounds, because their actions would not have been approved.
func TestSavedPlanHasOneRound(t *testing.T) {
	s := newDeletableFixture(t)
	s.advanceHours(20)
	plugin := newCommandPlugin(recordImages)
	plugin.replan = true
	s.plugin = plugin
	saved := s.savePlan("unsaved")
	*plugin.requests = nil
	rec, err := s.runSaved(connect.Apply, "unsaved", saved)
	s.must(err)
	if rec.Run.Outcome != Applied || len(*plugin.requests) != 0 || len(rec.Targets[0].Actions) != len(saved.Tasks[0].Actions) {
		t.Errorf("%s, planned %d times, %d actions of %d", rec.Run.Outcome, len(*plugin.requests), len(rec.Targets[0].Actions), len(saved.Tasks[0].Actions))
	}
}
