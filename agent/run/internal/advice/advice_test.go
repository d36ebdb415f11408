package advice

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

// extentInventory returns a log of S0000100.LOG to S0000105.LOG, 100 bytes each, at the
// log positions 1 to 6. The media recovery point (MEDIALOG) is in extent 102, and the
// restart point (RECLOG) is in extent 104.
func extentInventory() recovery.Inventory {
	inv := recovery.Inventory{QueueManager: "QM1", Ordered: true, WeakestStrategy: recovery.FastStartup}
	for i := range 6 {
		inv.Segments = append(inv.Segments, recovery.Segment{
			ID:   recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(100 + i)},
			From: recovery.Position(i + 1), To: recovery.Position(i + 1), Bytes: 100, Fingerprint: "bytes=100", State: recovery.Online,
		})
	}
	inv.Segments[5].State = recovery.Current
	inv.Required = []recovery.RequiredRange{{Kind: recovery.Restart, From: 5, Source: "RECLOG"}, {Kind: recovery.Media, From: 3, Source: "MEDIALOG"}}
	return inv
}

// newRequest returns a request to free space in extentInventory, under a conservative policy.
func newRequest(bytes int64) Request {
	target := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	task := policies.Task{Name: "extents", Store: "vault"}
	task.Strategy = recovery.Conservative
	task.Unsaved = recovery.DeleteUnsaved
	task.Allow = append(task.Allow, policies.Capability{Kind: policies.AllowArchive})
	return Request{
		Gate: connect.NewGate(connect.Plan, nil), Stores: map[string]connect.Store{"vault": {Kind: "directory"}},
		Bytes:    bytes,
		Task:     guard.Task{Task: task, Target: target, Driver: drivers.For(target), Constraints: make([]guard.Constraint, 1)},
		Edit:     func([]finding.Edit, bool) (editor.Plan, error) { return editor.Plan{}, nil },
		Snapshot: snapshot.New(platform.Snapshot{Inventories: []recovery.Inventory{extentInventory()}}),
	}
}

// Each expected step is written COST:FIRST-LAST, where FIRST and LAST are the extents
// that it deletes. COST is what the step gives up:
//
//   - "nothing": the policy already permits the deletion;
//   - "limits": the policy's delete limits must be lifted;
//   - "media-recovery": media recovery will need a restore first.
//
// A "+" is appended if a precondition of the step, such as a usable store, is missing.
func TestFreeSpaceSteps(t *testing.T) {
	tests := []struct {
		name        string
		bytesToFree int64
		change      func(*Request)
		steps       string // expected steps
		missing     string // part of the text that describes the missing precondition
		// blocked is a prefix of the reason why nothing can be freed.
		blocked string
		// met is whether the steps should free the requested space.
		met bool
	}{
		{name: "the current policy frees enough", bytesToFree: 200, steps: "nothing:100-101 media-recovery:102-103", met: true},
		{name: "more is requested than can be freed", bytesToFree: 401, steps: "nothing:100-101 media-recovery:102-103"},
		{name: "a declared store is offered", bytesToFree: 300, change: func(r *Request) { r.Task.Store = "" },
			steps: "nothing:100-101 media-recovery:102-103", met: true},
		{name: "no store is declared", bytesToFree: 300, change: func(r *Request) {
			r.Task.Store = ""
			r.Stores = nil
		}, steps: "nothing:100-101 media-recovery:102-103+", missing: "no store is declared", met: true},
		{name: "the task may not archive", bytesToFree: 300, change: func(r *Request) { r.Task.Allow = nil },
			steps: "nothing:100-101 media-recovery:102-103+", missing: `lacks "archive"`, met: true},
		{name: "store not configured", bytesToFree: 300, change: func(r *Request) { r.Stores = nil },
			steps: "nothing:100-101 media-recovery:102-103+", missing: "not configured", met: true},
		{name: "the store is external", bytesToFree: 300, change: func(r *Request) { r.Stores["vault"] = connect.Store{Kind: "external"} },
			steps: "nothing:100-101 media-recovery:102-103+", missing: "the site must save them first", met: true},
		{name: "the step also changes another policy", bytesToFree: 300, change: func(r *Request) {
			r.Task.Constraints = append(r.Task.Constraints, guard.Constraint{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}})
		}, steps: "nothing:100-101 media-recovery:102-103", met: true},
		{name: "an exceeded limit does not block", bytesToFree: 100, change: func(r *Request) {
			r.Task.Limits.MaxPercent = 10
			r.Findings = []finding.Finding{finding.New(finding.PercentLimitExceeded, "QM1: 2 of 6")}
		}, steps: "limits:100-101 media-recovery:102-103", met: true},
		{name: "the plan has a critical finding", bytesToFree: 100, change: func(r *Request) {
			r.Findings = []finding.Finding{finding.New(finding.RecoveryPointPinned, "QM1: Q1"), finding.New(finding.LogNotIdentified, "QM1: no amqhlctl.lfh")}
		}, blocked: "QM1: no amqhlctl.lfh"},
		{name: "blocked by the guard", bytesToFree: 100, change: func(r *Request) {
			r.IsBlocked = true
			r.Findings = []finding.Finding{finding.New(finding.OtherPolicyKeeps, "policy nightly keeps S0000100.LOG")}
		}, blocked: "policy nightly keeps"},
		{name: "the snapshot lacks data", bytesToFree: 100, change: func(r *Request) {
			r.Snapshot.Inventories[0].Findings = []finding.Finding{finding.New(finding.NoResponse, "QM1: no response")}
		}, blocked: "QM1: no response"},
		{name: "z/OS is not supported", bytesToFree: 100, change: func(r *Request) {
			r.Task.Target.Platform = mq.ZOS
			r.Task.Driver = drivers.For(r.Task.Target)
		}, blocked: "on z/OS the log alone does not show"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			request := newRequest(test.bytesToFree)
			if test.change != nil {
				test.change(&request)
			}
			request.Rule = request.Task.RetentionRule()
			got, findings := FreeSpace(t.Context(), request)
			if steps := formatSteps(*got); steps != test.steps {
				t.Errorf("steps %s, want %s", steps, test.steps)
			}
			if !strings.HasPrefix(got.Blocked, test.blocked) || (got.Blocked == "") != (test.blocked == "") || got.Met != test.met {
				t.Errorf("blocked %q, met %t", got.Blocked, got.Met)
			}
			for _, s := range got.Steps {
				if s.SegmentsToArchive > 0 && len(s.Prerequisites) == 0 && s.Store != "vault" {
					t.Errorf("step %s names store %q, want vault", s.Cost, s.Store)
				}
				if len(s.Prerequisites) > 0 && !strings.Contains(strings.Join(s.Prerequisites, "; "), test.missing) {
					t.Errorf("missing %q, want %q", s.Prerequisites, test.missing)
				}
			}
			warned := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.SpaceGoalNotMet })
			if warned == test.met {
				t.Errorf("findings %+v, want SpaceGoalNotMet only if the goal is not met", findings)
			}
		})
	}
}

// formatSteps formats the steps in the notation described at TestFreeSpaceSteps, such as
// "nothing:100-101 media-recovery:102-103+".
func formatSteps(reclaim record.Reclaim) string {
	var results []string
	for _, s := range reclaim.Steps {
		text := s.Cost + ":" + strings.Trim(s.First, "S0.LOG") + "-" + strings.Trim(s.Last, "S0.LOG")
		if len(s.Prerequisites) > 0 {
			text += "+"
		}
		// Trim has shortened S0000100.LOG to "1", so put its zeros back.
		results = append(results, strings.ReplaceAll(text, ":1-", ":100-"))
	}
	return strings.Join(results, " ")
}
