package run

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file tests the deletion guard (guard.go), the agent's own check of each delete
// that a plugin has planned. The guard takes a snapshot (the observed state of the log)
// and applies the constraints (the retention rules of the policies on the target) and the
// delete limits. See journal_fixture_test.go for the fixture and its policies.
//
// baseJournal has receivers 1 to 9, of which media recovery needs those from 3 and a
// restart those from 6. baseSnapshot returns a snapshot of it.

// If Options.Constraints is not set, the retention rules of other policies are unknown.
// Every entry point must then fail before it connects, starts a plugin or records a run.
func TestMissingConstraintsFailClosed(t *testing.T) {
	fixture := newDeletableFixture(t)
	_, saved, err := PlanToSave(t.Context(), fixture.options(connect.Plan, "unsaved"))
	fixture.must(err)
	receivers := fixture.receivers()
	runs, err := fixture.ledger.Runs(t.Context(), ledger.Filter{})
	fixture.must(err)

	options := func(mode connect.Mode) Options {
		o := fixture.options(mode, "unsaved")
		o.Constraints = nil
		o.Plugins = nil                                                          // starting a plugin panics
		o.Gate = connect.NewGate(mode, map[string]connect.Dialer{"ORDERS": nil}) // so does connecting
		return o
	}
	applySaved := options(connect.Apply)
	applySaved.SavedPlan = &saved
	errs := make(map[string]error)
	_, errs["plan"] = Plan(t.Context(), options(connect.Plan))
	_, _, errs["save a plan"] = PlanToSave(t.Context(), options(connect.Plan))
	_, errs["recorded dry run"] = Run(t.Context(), options(connect.Plan))
	_, errs["apply"] = Run(t.Context(), options(connect.Apply))
	_, errs["apply a saved plan"] = Run(t.Context(), applySaved)
	for name, err := range errs {
		if !errors.Is(err, ErrNoConstraints) {
			t.Errorf("%s: error = %v, want ErrNoConstraints", name, err)
		}
	}

	if got := fixture.receivers(); !slices.Equal(got, receivers) {
		t.Errorf("receivers = %v, want %v", got, receivers)
	}
	if got, err := fixture.ledger.Runs(t.Context(), ledger.Filter{}); err != nil || len(got) != len(runs) {
		t.Errorf("the ledger has %d runs (%v), want %d", len(got), err, len(runs))
	}
}

// What another policy retains is deferred. Here the policy "nightly" retains receivers that
// the policy "aggressive" would delete.
func TestOtherPoliciesConstrainDeletes(t *testing.T) {
	fixture := newDeletableFixture(t)
	alone := fixture.run(connect.Plan, "aggressive")
	fixture.constraints = func(mq.Target) []Constraint {
		return []Constraint{{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, Margin: 2}}}
	}
	dryRun := fixture.run(connect.Plan, "aggressive")
	if got := dryRun.Totals; got.Delete == 0 || got.Defer == 0 || got.Delete+got.Defer != alone.Totals.Delete {
		t.Errorf("totals = %+v, want the %d deletes split into deletes and deferrals", got, alone.Totals.Delete)
	}
	before := len(fixture.receivers())
	rec := fixture.run(connect.Apply, "aggressive")
	result := rec.Targets[0]
	if deleted := before - len(fixture.receivers()); deleted != dryRun.Totals.Delete || rec.Run.Outcome != Done {
		t.Errorf("outcome %s with %d deletes, want done with %d; findings: %v", rec.Run.Outcome, deleted, dryRun.Totals.Delete, result.Findings)
	}
	if !finding.Has(result.Findings, finding.OtherPolicyKeeps) {
		t.Errorf("findings = %v, want %s", result.Findings, finding.OtherPolicyKeeps)
	}
	if got := dryRun.Targets[0].Recovery.Readiness.MediaRecovery.State; got != recovery.Immediate.String() {
		t.Errorf("media recovery after the plan is %s, want immediate", got)
	}
}

// If only another policy objects to a removal that was planned, the plan is not at fault.
func TestLateObjectionOfOtherPolicy(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.run(connect.Plan, "aggressive")
	calls := 0
	fixture.constraints = func(mq.Target) []Constraint {
		calls++
		if calls <= 2 { // for the request, and for the check of the plan
			return nil
		}
		return []Constraint{{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, KeepNewest: 1000}}}
	}
	before := len(fixture.receivers())
	f := fixture.run(connect.Apply, "aggressive").Targets[0].Findings[0]
	if f.Code != finding.RunStopped || !strings.Contains(f.Message, "policy nightly") || len(fixture.receivers()) != before {
		t.Errorf("first finding %v, %d of %d receivers remain; want a stop for policy nightly and no deletes", f, len(fixture.receivers()), before)
	}
}

// The guard takes a new snapshot after an action, after a minute, and if the clock was
// set back, which makes the snapshot's age unknown.
func TestGuardRefresh(t *testing.T) {
	begin := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	tests := []struct {
		name          string
		elapsed       time.Duration
		actionRan     bool
		wantSnapshots int // including the first
	}{
		{"no time has passed", 0, false, 1},
		{"less than a minute has passed", maxSnapshotAge - time.Second, false, 1},
		{"a minute has passed", maxSnapshotAge, false, 2},
		{"an action has run", 0, true, 2},
		{"the clock was set back by a second", -time.Second, false, 2},
		{"the clock was set back by an hour", -time.Hour, false, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			now, snapshots := begin, 0
			guard := newDeletionGuard(testJob().target, nil, baseSnapshot(), func() time.Time { return now }, func(context.Context) (snapshot.Snapshot, error) {
				snapshots++
				return baseSnapshot(), nil
			})
			if err := guard.refresh(t.Context()); err != nil || snapshots != 1 {
				t.Fatalf("the first refresh took %d snapshots, want 1 (error %v)", snapshots, err)
			}
			now = now.Add(test.elapsed)
			if test.actionRan {
				guard.invalidate()
			}
			if err := guard.refresh(t.Context()); err != nil || snapshots != test.wantSnapshots {
				t.Errorf("%d snapshots, want %d: %v", snapshots, test.wantSnapshots, err)
			}
			if err := guard.refresh(t.Context()); err != nil || snapshots != test.wantSnapshots {
				t.Errorf("%d snapshots, want no more: %v", snapshots, err)
			}
		})
	}
}

// The run continues after this check fails, and a guard without segments would count
// every extent as marked.
func TestFailedMarkCheckKeepsSnapshot(t *testing.T) {
	a := &applier{guard: newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (snapshot.Snapshot, error) {
		return snapshot.Snapshot{}, errors.New("the connection broke")
	})}
	id := baseSnapshot().Inventories[0].Segments[0].ID
	if a.refreshAndCheckMarked(t.Context(), id) || a.guard.snapshot.Present[id] == nil {
		t.Errorf("%s counts as marked, or the guard has lost it", id)
	}
}

// If the guard cannot observe the target, it stops the run with a StopError. If the
// context was canceled, it returns the context's error instead.
func TestGuardRefreshFails(t *testing.T) {
	errBroken := errors.New("the connection broke")
	guard := newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (snapshot.Snapshot, error) { return snapshot.Snapshot{}, errBroken })
	var stop *StopError
	if err := guard.refresh(t.Context()); !errors.As(err, &stop) || stop.Code != finding.RunStopped || !strings.Contains(stop.Message, errBroken.Error()) {
		t.Errorf("error %v, want a StopError with the cause", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := guard.refresh(ctx); !errors.Is(err, context.Canceled) || errors.As(err, &stop) {
		t.Errorf("with a canceled context: error %v, want context.Canceled", err)
	}
	if !guard.isStale || guard.snapshot.StartTime != baseSnapshot().StartTime {
		t.Error("the guard adopted a failed snapshot")
	}
}

// Under the fast-startup strategy, a receiver that media recovery requires may be deleted
// only if a store has a verified copy of it.
func TestGuardRequiresCopy(t *testing.T) {
	inv := baseJournal.Inventory()
	rule := recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved}
	guard := newDeletionGuard(testJob().target, []Constraint{{Policy: "fast-startup", Rule: rule}}, snapshotOf(inv), time.Now, nil)
	required := inv.Segments[baseJournal.Media-1] // required for media recovery
	action := sdk.Action{Kind: sdk.KindDelete, Segment: required.ID, Fingerprint: required.Fingerprint}
	if err := guard.checkAction(action); err == nil {
		t.Error("the delete is permitted without a copy")
	}
	if !guard.dependsOnCopy(action) {
		t.Error("the delete does not depend on a copy")
	}
	for _, s := range inv.Segments[:baseJournal.Media] {
		inv.Copies = append(inv.Copies, recovery.Copy{Segment: s.ID, Store: "vault", Verified: true})
	}
	guard.setSnapshot(snapshotOf(inv))
	if err := guard.checkAction(action); err != nil || !guard.dependsOnCopy(action) {
		t.Errorf("the delete is refused although there is a copy: %v", err)
	}
	action.Fingerprint += " and again"
	if err := guard.checkAction(action); err == nil {
		t.Error("the delete is permitted with another fingerprint")
	}
}

// The limits apply to the total number of deletes in a run, even if the run plans several
// times. max_percent is a percentage of the segments at the start of the run.
func TestGuardLimits(t *testing.T) {
	tests := []struct {
		name     string
		rule     recovery.RetentionRule
		segments int
		want     int // the number of deletes permitted; -1 for no limit
	}{
		{"no limit is set", recovery.RetentionRule{}, 10, -1},
		{"max_deletes is set", recovery.RetentionRule{MaxDeletes: 3}, 10, 3},
		{"max_percent is set", recovery.RetentionRule{MaxPercent: 70}, 10, 7},
		{"max_percent rounds down", recovery.RetentionRule{MaxPercent: 50}, 9, 4},
		{"max_percent rounds down to zero", recovery.RetentionRule{MaxPercent: 10}, 9, 0},
		{"max_deletes is the lower limit", recovery.RetentionRule{MaxDeletes: 2, MaxPercent: 90}, 10, 2},
		{"max_percent is the lower limit", recovery.RetentionRule{MaxDeletes: 8, MaxPercent: 50}, 10, 5},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := logtest.Journal{From: 1, To: test.segments, Restart: test.segments, Media: test.segments}
			guard := newDeletionGuard(testJob().target, []Constraint{{Policy: "other", Rule: recovery.RetentionRule{}}, {Policy: "this", Rule: test.rule}}, snapshotOf(log.Inventory()), time.Now, nil)
			next := sdk.Action{Kind: sdk.KindDelete, Segment: log.Inventory().Segments[0].ID}
			deleted := 0
			for deleted < test.segments && guard.limitReached(next) == "" {
				guard.countDeleted(log.Inventory().QueueManager)
				log.From++ // later snapshots have fewer segments, which must not change the limits
				if log.From <= log.To {
					guard.setSnapshot(snapshotOf(log.Inventory()))
				}
				deleted++
			}
			switch want := test.want; {
			case want < 0 && deleted != test.segments, want >= 0 && deleted != want:
				t.Errorf("%d of %d deletes permitted, want %d", deleted, test.segments, want)
			case want >= 0 && !strings.Contains(guard.limitReached(next), "policy this"):
				t.Errorf("the reason does not name the policy: %q", guard.limitReached(next))
			}
		})
	}
}

func snapshotOf(inventories ...recovery.Inventory) snapshot.Snapshot {
	return snapshot.New(platform.Snapshot{Inventories: inventories})
}

// ebcdicDigits encodes digits in EBCDIC, as they are stored in an IBM i user space.
func ebcdicDigits(digits string) []byte {
	text := []byte(digits)
	for i := range text {
		text[i] += 0xf0 - '0'
	}
	return text
}

// A change on the target between planning and the first action stops the run before any
// action, including commands.
func TestSnapshotIsTakenBeforeFirstAction(t *testing.T) {
	tests := []struct {
		name    string
		code    finding.Code
		trigger func(fixture *journalFixture, d *faultyDialer) // called when the writer is opened
	}{
		{"a hold is added", finding.StoppedOnRequest, func(fixture *journalFixture, _ *faultyDialer) {
			_, err := fixture.ledger.AddHold(fixture.t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a migration", By: "ann"})
			fixture.must(err)
		}},
		{"the queue manager ended", finding.RunStopped, func(_ *journalFixture, d *faultyDialer) {
			d.beforeQuery = func(_ int, q mq.Query) error {
				if q.Language == mq.MQSC && strings.Contains(q.Text, "QMSTATUS") {
					return &mq.QueryError{Query: q, Body: []byte("AMQ8146: queue manager not available")}
				}
				return nil
			}
		}},
		{"the receivers can't be listed", finding.GuardRefused, func(_ *journalFixture, d *faultyDialer) {
			d.beforeQuery = func(_ int, q mq.Query) error {
				if q.Language == mq.SQL && strings.Contains(q.Text, "RECEIVER") {
					return &mq.TimeoutError{Query: q, After: time.Minute}
				}
				return nil
			}
		}},
		{"a recovery point went back", finding.RunStopped, func(_ *journalFixture, d *faultyDialer) {
			d.editResponse = func(q mq.Query, response mq.Response) mq.Response {
				// The user space AMQJRNINF holds a recovery point: a receiver name and a library
				// of ten characters each, then a time. Change the receiver to AMQA000000 and
				// set an early time.
				if q.Language == mq.UsrSpc {
					namePrefix, library := response.Body[:len("AMQA")], response.Body[10:20]
					response.Body = slices.Concat(namePrefix, ebcdicDigits("000000"), library, ebcdicDigits("20260601080000000"))
				}
				return response
			}
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			fixture.plugin = newCommandPlugin(changeReceiver)
			var d *faultyDialer
			fixture.wrapDialer = func(next connect.Dialer) connect.Dialer {
				d = newFaultyDialer(next)
				return d
			}
			writerSpy := fixture.spyOnWriter()
			writerSpy.opened = func() { test.trigger(fixture, d) }
			before := fixture.receivers()
			rec := fixture.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			if f := target.Findings[0]; f.Code != test.code {
				t.Errorf("first finding %v, want code %s", f, test.code)
			}
			if len(writerSpy.sent) > 0 || !slices.Equal(fixture.receivers(), before) {
				t.Errorf("commands %v were sent and receivers %v remain of %v; want no change", writerSpy.sent, fixture.receivers(), before)
			}
			for _, a := range target.Actions {
				if a.Outcome != "skipped" || !strings.Contains(a.Evidence, "not attempted") {
					t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
				}
			}
			if open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("open intents: %v, %v", open, err)
			}
		})
	}
}
