package guard

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
	"pgregory.net/rapid"
)

// baseJournal has receivers 1 to 9. Media recovery needs those from 3, and a restart those from 6.
var baseJournal = logtest.Journal{From: 1, To: 9, Restart: 6, Media: 3}

// lax deletes all that no recovery needs.
var lax = Constraint{Policy: "lax", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}}

func testTask(constraints ...Constraint) Task {
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	if len(constraints) == 0 {
		constraints = []Constraint{lax}
	}
	return Task{
		Name: "receivers", Allow: policies.Actions(policies.AllowDelete, policies.AllowArchive, policies.AllowAlert),
		Target:      target,
		Driver:      drivers.For(target),
		Constraints: constraints,
		Declared:    []sdk.Kind{sdk.KindCommand, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindDelete, sdk.KindDeleteFile, sdk.KindAlert},
	}
}

func snapshotOf(inv recovery.Inventory) snapshot.Snapshot {
	info := func(recovery.SegmentID) platform.SegmentInfo { return platform.SegmentInfo{} }
	return snapshot.New(platform.Snapshot{Inventories: []recovery.Inventory{inv}, Info: info})
}

// deleteOldest proposes to delete the oldest segments of a log.
func deleteOldest(inv recovery.Inventory, count int) Proposal {
	p := Proposal{Snapshot: snapshotOf(inv), IsSaved: true}
	for _, s := range inv.Segments[:count] {
		p.Plan.Actions = append(p.Plan.Actions, sdk.Action{ID: s.ID.Name, Kind: sdk.KindDelete, Segment: s.ID, Fingerprint: s.Fingerprint})
	}
	return p
}

// approve returns the deletes of the oldest segments as if the check of the plan had missed
// every objection, so that only the last check is left.
func approve(task Task, inv recovery.Inventory, count int) (Approved, []Step) {
	p := deleteOldest(inv, count)
	steps := make([]Step, count)
	for i := range steps {
		steps[i].Action = i
	}
	return Approved{task: task, actions: p.Plan.Actions, present: countPresent(p.Snapshot)}, steps
}

func TestNoRemovalWithoutSnapshot(t *testing.T) {
	p := deleteOldest(baseJournal.Inventory(), 1)
	if checked := Check(testTask(), p, Tally{}); len(checked.Approved.Actions()) != 1 {
		t.Fatal(checked.Refusals)
	}
	p.Snapshot = snapshot.Snapshot{}
	if checked := Check(testTask(), p, Tally{}); !checked.IsBlocked() || len(checked.Approved.Actions()) > 0 {
		t.Errorf("got %+v", checked)
	}
}

func TestBlockWithdrawsApproval(t *testing.T) {
	checked := Check(testTask(), deleteOldest(baseJournal.Inventory(), 1), Tally{})
	if checked.Block().IsBlocked() {
		t.Error("it is blocked without a reason")
	}
	if blocked := checked.Block(finding.Finding{}); !blocked.IsBlocked() || len(blocked.Approved.Actions()) > 0 {
		t.Errorf("got %+v", blocked)
	}
}

// Under fast-startup, a receiver that media recovery needs may be deleted only if a store has a
// copy that was verified a moment ago.
func TestPermitRequiresVerifiedCopy(t *testing.T) {
	inv := baseJournal.Inventory()
	task := testTask(Constraint{Policy: "fast-startup", Rule: recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}})
	approved, steps := approve(task, inv, baseJournal.Media)
	needed := inv.Segments[baseJournal.Media-1].ID
	last := steps[len(steps)-1:]
	now := time.Now()
	verified := func(age time.Duration) Progress {
		return Progress{VerifiedAt: map[recovery.SegmentID]time.Time{needed: now.Add(-age)}, Now: now}
	}
	if _, err := approved.On(snapshotOf(inv)).Permit(last, verified(0)); !errors.As(err, new(*StopError)) {
		t.Errorf("without a copy: %v", err)
	}

	inv.Copies = []recovery.Copy{{Segment: needed, Store: "vault", Verified: true}}
	checker := approved.On(snapshotOf(inv))
	for name, progress := range map[string]Progress{"never": {Now: now}, "long ago": verified(MaxVerificationAge), "in the future": verified(-time.Second)} {
		if _, err := checker.Permit(last, progress); !errors.As(err, new(*UnverifiedError)) {
			t.Errorf("verified %s: %v", name, err)
		}
		if permit, _ := checker.Permit(steps, progress); len(permit.Removals()) != len(steps)-1 {
			t.Errorf("verified %s: the permit has %d removals, want those that need no copy", name, len(permit.Removals()))
		}
	}
	if permit, err := checker.Permit(steps, verified(MaxVerificationAge-time.Second)); len(permit.Removals()) != len(steps) {
		t.Errorf("with a verified copy: %d removals, %v", len(permit.Removals()), err)
	}

	inv.Segments[baseJournal.Media-1].Fingerprint += " and again"
	if _, err := approved.On(snapshotOf(inv)).Permit(last, verified(0)); !errors.As(err, new(*StopError)) {
		t.Errorf("with another fingerprint: %v", err)
	}
}

// The limits apply to all removals of a run, one at a time or in a batch. max_percent is a
// percentage of the segments at the start of the run.
func TestPermitStaysWithinLimits(t *testing.T) {
	for _, test := range []struct{ maxDeletes, maxPercent, segments, want int }{
		{0, 0, 10, 9}, {3, 0, 10, 3}, {0, 70, 10, 7}, {0, 50, 9, 4}, {0, 10, 9, 0}, {2, 90, 10, 2}, {8, 50, 10, 5},
	} {
		limited := Constraint{Policy: "this", Rule: lax.Rule}
		limited.Rule.MaxDeletes = test.maxDeletes
		limited.Rule.MaxPercent = test.maxPercent
		log := logtest.Journal{From: 1, To: test.segments, Restart: test.segments, Media: test.segments}
		approved, steps := approve(testTask(lax, limited, lax), log.Inventory(), test.segments-1)
		var removed Tally
		removed.Start(approved)
		for n := 0; n <= test.want && n < len(steps); n++ {
			permit, err := approved.On(snapshotOf(log.Inventory())).Permit(steps[n:], Progress{Removed: removed})
			if got := len(permit.Removals()); got != test.want-n {
				t.Fatalf("%+v: after %d deletes, %d more are permitted: %v", test, n, got, err)
			}
			if n == test.want {
				if limit, ok := errors.AsType[*LimitError](err); !ok || !strings.Contains(limit.Reason, "policy this") {
					t.Errorf("%+v: the error does not name the policy: %v", test, err)
				}
				break
			}
			removed.Count(permit.Removals()[0].Segment)
			log.From++ // later snapshots have fewer segments, which must not change the limits
			later, _ := approve(testTask(), log.Inventory(), 0)
			removed.Start(later)
		}
	}
}

func TestAnyPolicyKeepsSegments(t *testing.T) {
	inv := baseJournal.Inventory()
	margin, limit := lax, lax
	margin.Rule.Margin = 1
	limit.Rule.MaxDeletes = 1
	for _, strict := range []Constraint{margin, limit} {
		task := testTask(lax, lax, strict, lax)
		if checked := Check(task, deleteOldest(inv, 2), Tally{}); len(checked.Approved.Actions()) != 1 || len(checked.Deferred) != 1 {
			t.Errorf("%+v: got %+v", strict.Rule, checked)
		}
		approved, steps := approve(task, inv, 2)
		if permit, _ := approved.On(snapshotOf(inv)).Permit(steps, Progress{}); len(permit.Removals()) != 1 {
			t.Errorf("%+v: the permit has %d removals", strict.Rule, len(permit.Removals()))
		}
	}
}

// If only another policy objects to an approved removal, the target has changed, and the plan is
// not at fault.
func TestLateObjectionOfOtherPolicy(t *testing.T) {
	inv := baseJournal.Inventory()
	nightly := Constraint{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, KeepNewest: 1000}}
	for code, task := range map[finding.Code]Task{finding.RunStopped: testTask(lax, nightly), finding.GuardRefused: testTask(nightly, lax)} {
		approved, steps := approve(task, inv, 1)
		_, err := approved.On(snapshotOf(inv)).Permit(steps, Progress{})
		if stop, ok := errors.AsType[*StopError](err); !ok || stop.Code != code || !strings.Contains(stop.Message, "policy nightly") {
			t.Errorf("got %v, want %s", err, code)
		}
	}
}

// Even if the removal from one copy of a dual log has no known outcome, the other copy stays.
func TestPermitKeepsOtherLogCopy(t *testing.T) {
	inv := baseJournal.Inventory()
	approved, steps := approve(testTask(), inv, 2)
	snap := snapshotOf(inv)
	snap.Info = func(id recovery.SegmentID) platform.SegmentInfo {
		if id == inv.Segments[0].ID {
			return platform.SegmentInfo{LogCopy: 1}
		}
		return platform.SegmentInfo{LogCopy: 2}
	}
	checker := approved.On(snap)
	permit, err := checker.Permit(steps, Progress{})
	if len(permit.Removals()) != 1 {
		t.Fatalf("%d removals, %v", len(permit.Removals()), err)
	}
	var removed Tally
	removed.Attempt(permit.Removals()[0])
	if _, err := checker.Permit(steps[1:], Progress{Removed: removed}); !errors.As(err, new(*LimitError)) {
		t.Errorf("got %v", err)
	}
}

func TestActionsThatDependOnDeferredOneAreDropped(t *testing.T) {
	segment := recovery.SegmentID{Name: "kept"}
	plan := sdk.Plan{Actions: []sdk.Action{
		{ID: "a"}, {ID: "b", Kind: sdk.KindDelete, Segment: segment}, {ID: "c"},
		{ID: "d", DependsOn: []string{"a", "b", "c"}}, {ID: "e", DependsOn: []string{"d"}},
	}}
	if rest := withoutDeferred(testTask(), plan, []deferral{{segment: segment}}); len(rest.Actions) != 2 {
		t.Errorf("%d actions remain, want a and c", len(rest.Actions))
	}
}

func TestAmbiguousNameIsNotEligible(t *testing.T) {
	constraints := []Constraint{{Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}}}
	inv := baseJournal.Inventory()
	name := inv.Segments[0].ID.Name
	for _, want := range []bool{true, false} {
		if got, why := IsEligible(snapshotOf(inv), constraints, name); got != want {
			t.Errorf("got %t: %s", got, why)
		}
		inv.Segments[7].ID.Library, inv.Segments[7].ID.Name = "OTHER", name
	}
}

// A range is checked as its single deletes are, wherever the fault is in it.
func TestRangeIsCheckedLikeSingleDeletes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := logtest.Journal{From: 1, To: 9, Restart: 8, Media: rapid.IntRange(1, 8).Draw(t, "media")}
		inv := log.Inventory()
		plan := logtest.DeletePlan(log.Inventory())
		segments := slices.Clone(inv.Segments[:rapid.IntRange(1, 9).Draw(t, "count")])
		at := rapid.IntRange(0, len(segments)-1).Draw(t, "at")
		other := Constraint{Policy: "other", Rule: lax.Rule}
		switch rapid.IntRange(0, 6).Draw(t, "fault") {
		case 1:
			segments[at].Fingerprint += " and again"
		case 2:
			segments[at] = segments[0]
		case 3:
			segments[0].ID.QueueManager = "STOCK"
		case 4:
			plan.Decision.Managers[0].Verdicts[at].Kind = recovery.Keep
		case 5:
			other.Rule.MaxDeletes = at + 1
		case 6:
			other.Rule.Margin = at
		}
		first := segments[0]
		ranged := []sdk.Action{{ID: "delete-1", Kind: sdk.KindDelete, Segment: first.ID, Fingerprint: first.Fingerprint}}
		for _, s := range segments {
			ranged[0].Range = append(ranged[0].Range, sdk.RangeMember{Name: s.ID.Name, Fingerprint: s.Fingerprint})
		}
		check := func(actions []sdk.Action) Result {
			plan.Actions = actions
			return Check(testTask(lax, other), Proposal{Plan: plan, Snapshot: snapshotOf(inv)}, Tally{})
		}
		got, want := check(ranged), check(sdk.Expand(ranged))
		if !reflect.DeepEqual(got.Refusals, want.Refusals) || !reflect.DeepEqual(got.Deferred, want.Deferred) ||
			!reflect.DeepEqual(sdk.Expand(got.Approved.Actions()), want.Approved.Actions()) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

// The task's own rule deletes without a copy, but another policy lets the segment go only because
// it has one.
func TestCopyForOtherPolicyIsVerified(t *testing.T) {
	inv := baseJournal.Inventory()
	inv.Segments[0].State = recovery.Online
	inv.Copies = []recovery.Copy{{Segment: inv.Segments[0].ID, Store: "vault", Verified: true}}
	saving := Constraint{Policy: "saving", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.SaveUnsaved}}
	for needsCopy, task := range map[bool]Task{false: testTask(lax), true: testTask(lax, saving, lax)} {
		approved, steps := approve(task, inv, 1)
		_, err := approved.On(snapshotOf(inv)).Permit(steps, Progress{})
		if errors.As(err, new(*UnverifiedError)) != needsCopy || !needsCopy && err != nil {
			t.Errorf("with %d constraints: %v", len(task.Constraints), err)
		}
	}
}

func TestDoubtBlocksAnyPlan(t *testing.T) {
	inv := baseJournal.Inventory()
	for _, isSaved := range []bool{false, true} {
		p := Proposal{Plan: logtest.DeletePlan(inv), Snapshot: snapshotOf(inv), IsSaved: isSaved}
		if checked := Check(testTask(), p, Tally{}); len(checked.Approved.Actions()) == 0 {
			t.Fatal(checked.Refusals)
		}
		p.Doubts = []finding.Finding{finding.New(finding.LedgerBroken, "a row is missing")}
		if checked := Check(testTask(), p, Tally{}); len(checked.Approved.Actions()) > 0 || !finding.Has(checked.Refusals, finding.LedgerBroken) {
			t.Errorf("saved %t: got %+v", isSaved, checked)
		}
	}
}
