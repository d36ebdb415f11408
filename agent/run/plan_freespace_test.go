package run

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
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

type freeSpaceInput struct {
	checkedPlan
	record record.Target
}

// freeSpaceReport returns the record of a request to free space in extentInventory, under
// a conservative policy. If change is not nil, it can modify the inputs first.
func freeSpaceReport(bytesToFree int64, change func(*runner, *job, *freeSpaceInput)) record.Target {
	r := newRunner(Options{
		Env:     operation.Env{Gate: connect.NewGate(connect.Plan, nil)},
		Config:  Config{Constraints: noConstraints},
		Request: Request{BytesToFree: bytesToFree},
	})
	j := job{target: mq.Target{Name: "QM1", Platform: mq.Multiplatforms}, policy: policies.Policy{Name: "site"},
		task: policies.Task{Name: "extents", Store: "vault", Allow: policies.Actions(policies.AllowDelete)}}
	j.task.Strategy = recovery.Conservative
	j.task.Unsaved = recovery.DeleteUnsaved
	j.constraints = make([]Constraint, 1)
	var p freeSpaceInput
	p.snapshot = snapshotOf(extentInventory())
	r.Stores = map[string]connect.Store{"vault": {Kind: "directory"}}
	if change != nil {
		change(r, &j, &p)
	}
	spaceAdviser{r.Options}.reportFreeSpace(context.Background(), j, &p.record, p.checkedPlan)
	return p.record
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
		change      func(*runner, *job, *freeSpaceInput)
		steps       string // expected steps
		missing     string // part of the text that describes the missing precondition
		// blocked is a prefix of the reason why nothing can be freed.
		blocked string
		// met is whether the steps should free the requested space.
		met bool
	}{
		{name: "the current policy frees enough", bytesToFree: 200, steps: "nothing:100-101 media-recovery:102-103", met: true},
		{name: "no space requested"},
		{name: "more is requested than can be freed", bytesToFree: 401, steps: "nothing:100-101 media-recovery:102-103"},
		{name: "the task names no store", bytesToFree: 300, change: func(_ *runner, j *job, _ *freeSpaceInput) { j.task.Store = "" },
			steps: "nothing:100-101 media-recovery:102-103+", missing: "names no store", met: true},
		{name: "store not configured", bytesToFree: 300, change: func(r *runner, _ *job, _ *freeSpaceInput) { r.Stores = nil },
			steps: "nothing:100-101 media-recovery:102-103+", missing: "not configured", met: true},
		{name: "the store is on the log's disk", bytesToFree: 300, change: func(r *runner, _ *job, _ *freeSpaceInput) {
			r.Stores["vault"] = connect.Store{Kind: "directory", OnDisk: true}
		}, steps: "nothing:100-101 media-recovery:102-103", met: true},
		{name: "the store is external", bytesToFree: 300, change: func(r *runner, _ *job, _ *freeSpaceInput) { r.Stores["vault"] = connect.Store{Kind: externalStore} },
			steps: "nothing:100-101 media-recovery:102-103+", missing: "the site must save them first", met: true},
		{name: "another policy applies", bytesToFree: 300, change: func(_ *runner, j *job, _ *freeSpaceInput) {
			j.constraints = append(j.constraints, Constraint{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}})
		}, steps: "nothing:100-101 media-recovery:102-103+", missing: "policy nightly, which also applies to this target, retains some of them", met: true},
		{name: "an exceeded limit does not block", bytesToFree: 100, change: func(_ *runner, j *job, p *freeSpaceInput) {
			j.task.Limits.MaxPercent = 10
			p.record.Findings = []finding.Finding{finding.New(finding.PercentLimitExceeded, "QM1: 2 of 6")}
		}, steps: "limits:100-101 media-recovery:102-103", met: true},
		{name: "the plan has a critical finding", bytesToFree: 100, change: func(_ *runner, _ *job, p *freeSpaceInput) {
			p.record.Findings = []finding.Finding{finding.New(finding.RecoveryPointPinned, "QM1: Q1"), finding.New(finding.LogNotIdentified, "QM1: no amqhlctl.lfh")}
		}, blocked: "QM1: no amqhlctl.lfh"},
		{name: "blocked by the guard", bytesToFree: 100, change: func(_ *runner, _ *job, p *freeSpaceInput) {
			p.isBlocked = true
			p.record.Findings = []finding.Finding{finding.New(finding.OtherPolicyKeeps, "policy nightly keeps S0000100.LOG")}
		}, blocked: "policy nightly keeps"},
		{name: "the snapshot lacks data", bytesToFree: 100, change: func(_ *runner, _ *job, p *freeSpaceInput) {
			p.snapshot.Inventories[0].Findings = []finding.Finding{finding.New(finding.NoResponse, "QM1: no response")}
		}, blocked: "QM1: no response"},
		{name: "z/OS is not supported", bytesToFree: 100, change: func(_ *runner, j *job, p *freeSpaceInput) {
			j.target.Platform, p.snapshot.Inventories = mq.ZOS, nil
		}, blocked: "on z/OS the log alone does not show"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			rec := freeSpaceReport(test.bytesToFree, test.change)
			if test.bytesToFree == 0 {
				if rec.Reclaim != nil || len(rec.Findings) > 0 {
					t.Errorf("record %+v, want no report and no findings", rec)
				}
				return
			}
			got := rec.Reclaim
			if steps := formatSteps(*got); steps != test.steps {
				t.Errorf("steps %s, want %s", steps, test.steps)
			}
			if !strings.HasPrefix(got.Blocked, test.blocked) || (got.Blocked == "") != (test.blocked == "") || got.Met != test.met {
				t.Errorf("blocked %q, met %t", got.Blocked, got.Met)
			}
			for _, s := range got.Steps {
				if len(s.Prerequisites) > 0 && !strings.Contains(strings.Join(s.Prerequisites, "; "), test.missing) {
					t.Errorf("missing %q, want %q", s.Prerequisites, test.missing)
				}
			}
			warned := slices.ContainsFunc(rec.Findings, func(f finding.Finding) bool { return f.Code == finding.SpaceGoalNotMet })
			if warned == test.met {
				t.Errorf("findings %+v, want SpaceGoalNotMet only if the goal is not met", rec.Findings)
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

// The record of a queue-sharing group has the outlook of its worst member, wherever that
// member is listed and whether or not the plan is blocked.
func TestGroupRecoverabilityIsTheWorst(t *testing.T) {
	healthy, damaged, unknown := extentInventory(), extentInventory(), extentInventory()
	damaged.Segments[2].State = recovery.Absent // holds the media recovery point
	unknown.Required = unknown.Required[:1]     // has no media recovery point
	r := newRunner(Options{
		Env:    operation.Env{Gate: connect.NewGate(connect.Plan, nil)},
		Config: Config{Constraints: noConstraints},
	})
	j := job{target: mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}}
	for i, test := range []struct {
		members []recovery.Inventory
		want    recovery.Readiness
	}{
		{[]recovery.Inventory{healthy, healthy}, recovery.Immediate},
		{[]recovery.Inventory{damaged, healthy}, recovery.Impossible},
		{[]recovery.Inventory{unknown, healthy}, recovery.ReadinessUnknown},
		{[]recovery.Inventory{unknown, damaged, unknown, healthy}, recovery.Impossible},
	} {
		plan := sdk.Plan{Decision: recovery.Decide(test.members, recovery.RetentionRule{Strategy: recovery.Conservative})}
		rec := r.planRecord(t.Context(), j, plan, nil)
		if got := rec.Recovery.Readiness.MediaRecovery.State; got != test.want.String() {
			t.Errorf("case %d: media recovery is %q, want %q", i, got, test.want)
		}
		reportBlocked(&rec, []finding.Finding{finding.New(finding.FirstRun, "first run")}, test.members)
		if got := rec.Recovery.Readiness.MediaRecovery.State; got != test.want.String() {
			t.Errorf("case %d, blocked: media recovery is %q, want %q", i, got, test.want)
		}
	}
}
