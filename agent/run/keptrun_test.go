package run

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
)

// savePlan plans a policy, writes the plan to a file and reads it back.
func (s *testSite) savePlan(policy string) Kept {
	s.t.Helper()
	_, saved, err := PlanToKeep(s.t.Context(), s.options(connect.Plan, policy))
	s.must(err)
	file := filepath.Join(s.t.TempDir(), "plan.json")
	s.must(WriteKept(file, saved))
	read, err := ReadKept(file)
	s.must(err)
	return read
}

func (s *testSite) runSaved(mode connect.Mode, policy string, k Kept) (record.Record, error) {
	s.t.Helper()
	order := s.options(mode, policy)
	order.Kept = &k
	return Run(s.t.Context(), order)
}

// A saved plan runs once and performs only its own actions, even if more is eligible by
// then.
func TestSavedPlanRunsOnce(t *testing.T) {
	s := newReadySite(t)
	saved := s.savePlan("unsaved")
	s.advance(12)
	s.cl(changeReceiver, recordImages) // the recovery points only move forward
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
	if _, err := s.runSaved(connect.Apply, "unsaved", saved); !errors.Is(err, ledger.ErrTaken) {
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
		reason PlanReason
		change func(s *testSite, k *Kept)
		policy string
	}{
		{"too old", TooOld, func(s *testSite, _ *Kept) { s.now = func() time.Time { return time.Now().Add(25 * time.Hour) } }, "unsaved"},
		{"from the future", TooOld, func(s *testSite, _ *Kept) { s.now = func() time.Time { return time.Now().Add(-time.Hour) } }, "unsaved"},
		{"another policy", PolicyDiffers, func(s *testSite, _ *Kept) {
			s.policyText = strings.Replace(s.policyText, `unsaved  = "delete"`, "unsaved  = \"delete\"\n    margin   = 1", 1)
		}, "unsaved"},
		{"another plugin", PluginDiffers, func(s *testSite, _ *Kept) { s.plugin = rebuiltPlugin{journalAdapter{}} }, "unsaved"},
		{"no such task", TargetUnknown, func(*testSite, *Kept) {}, "conservative"},
		{"a segment vanished", SegmentMissing, func(s *testSite, k *Kept) {
			s.cl("DLTJRNRCV JRNRCV(QMORDERS/" + k.Tasks[0].Actions[0].Segment.Name + ") DLTOPT(*IGNINQMSG)")
		}, "unsaved"},
		{"a segment changed", SegmentChanged, func(s *testSite, k *Kept) { // as if its name had been reused
			k.Tasks[0].Actions[0].Fingerprint = "attached 2026-05-01"
			changed, err := KeepPlan(k.Made, k.Host, k.Tasks)
			s.must(err)
			*k = changed
		}, "unsaved"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newReadySite(t)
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
			if taken, err := s.ledger.Taken(t.Context(), saved.ID); err != nil || taken {
				t.Errorf("a rejected plan was consumed: %v", err)
			}
		})
	}
}

type rebuiltPlugin struct{ journalAdapter }

func (rebuiltPlugin) SHA256() string { return "ff" }
