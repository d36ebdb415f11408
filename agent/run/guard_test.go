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
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// If Options.Constraints is not set, the retention rules of other policies are unknown.
// Every entry point must then fail before it connects, starts a plugin or records a run.
func TestMissingConstraintsFailClosed(t *testing.T) {
	s := newDeletableFixture(t)
	_, saved, err := PlanToSave(t.Context(), s.options(connect.Plan, "unsaved"))
	s.must(err)
	receivers := s.receivers()
	runs, err := s.ledger.Runs(t.Context(), ledger.Filter{})
	s.must(err)

	options := func(mode connect.Mode) Options {
		o := s.options(mode, "unsaved")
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

	if got := s.receivers(); !slices.Equal(got, receivers) {
		t.Errorf("receivers = %v, want %v", got, receivers)
	}
	if got, err := s.ledger.Runs(t.Context(), ledger.Filter{}); err != nil || len(got) != len(runs) {
		t.Errorf("the ledger has %d runs (%v), want %d", len(got), err, len(runs))
	}
}

// The other scheduled policies on a target constrain a run's deletes.
func TestOtherPoliciesConstrainDeletes(t *testing.T) {
	s := newDeletableFixture(t)
	s.run(connect.Plan, "aggressive")
	s.constraints = func(mq.Target) []Constraint {
		return []Constraint{{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.Conservative}}}
	}
	before := len(s.receivers())
	rec := s.run(connect.Apply, "aggressive")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.GuardRefused || !strings.Contains(f.Text, "policy nightly") || len(s.receivers()) != before {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), before)
	}
	if dryRun, err := Plan(t.Context(), s.options(connect.Plan, "aggressive")); err != nil || dryRun.Targets[0].Findings[0].Code != finding.OtherPolicyKeeps || dryRun.Totals.Delete != 0 || dryRun.Run.Outcome != Planned {
		t.Errorf("a dry run does not show it: %v", err)
	}
}

// The guard takes a new snapshot after an action, after a minute, and if the clock was
// set back, which makes the snapshot's age unknown.
func TestGuardRefresh(t *testing.T) {
	begin := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	tests := []struct {
		name      string
		after     time.Duration
		changed   bool
		snapshots int // including the first
	}{
		{"at once", 0, false, 1},
		{"within the minute", maxSnapshotAge - time.Second, false, 1},
		{"the minute is over", maxSnapshotAge, false, 2},
		{"after an action", 0, true, 2},
		{"the clock was set back by a second", -time.Second, false, 2},
		{"the clock was set back by an hour", -time.Hour, false, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			now, snapshots := begin, 0
			g := newDeletionGuard(testJob().target, nil, baseSnapshot(), func() time.Time { return now }, func(context.Context) (snapshot.Snapshot, error) {
				snapshots++
				return baseSnapshot(), nil
			})
			if err := g.refresh(t.Context()); err != nil || snapshots != 1 {
				t.Fatalf("%d initial snapshots: %v", snapshots, err)
			}
			now = now.Add(test.after)
			if test.changed {
				g.invalidate()
			}
			if err := g.refresh(t.Context()); err != nil || snapshots != test.snapshots {
				t.Errorf("%d snapshots, want %d: %v", snapshots, test.snapshots, err)
			}
			if err := g.refresh(t.Context()); err != nil || snapshots != test.snapshots {
				t.Errorf("%d snapshots, want no more: %v", snapshots, err)
			}
		})
	}
}

// If the guard cannot observe the target, it stops the run with a StopError. If the
// context was canceled, it returns the context's error instead.
func TestGuardRefreshFails(t *testing.T) {
	errBroken := errors.New("the connection broke")
	g := newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (snapshot.Snapshot, error) { return snapshot.Snapshot{}, errBroken })
	var stop *StopError
	if err := g.refresh(t.Context()); !errors.As(err, &stop) || stop.Code != finding.RunStopped || !strings.Contains(stop.Why, errBroken.Error()) {
		t.Errorf("error %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := g.refresh(ctx); !errors.Is(err, context.Canceled) || errors.As(err, &stop) {
		t.Errorf("with a canceled context: %v", err)
	}
	if !g.isStale || len(g.snapshot.Present) == 0 {
		t.Error("the guard adopted a failed snapshot")
	}
}

func TestGuardRequiresCopy(t *testing.T) {
	inv := baseJournal.Inventory()
	rule := recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved}
	g := newDeletionGuard(testJob().target, []Constraint{{Policy: "fast-startup", Rule: rule}}, snapshotOf(inv), time.Now, nil)
	required := inv.Segments[baseJournal.Media-1] // required for media recovery
	action := plugins.Action{Kind: plugins.KindDelete, Segment: required.ID, Fingerprint: required.Fingerprint}
	if err := g.checkAction(action); err == nil {
		t.Error("the delete is permitted without a copy")
	}
	if !g.dependsOnCopy(action) {
		t.Error("the delete does not depend on a copy")
	}
	for _, s := range inv.Segments[:baseJournal.Media] {
		inv.Copies = append(inv.Copies, recovery.Copy{Segment: s.ID, Store: "vault", Verified: true})
	}
	g.setSnapshot(snapshotOf(inv))
	if err := g.checkAction(action); err != nil || !g.dependsOnCopy(action) {
		t.Errorf("the delete is refused although there is a copy: %v", err)
	}
	action.Fingerprint += " and again"
	if err := g.checkAction(action); err == nil {
		t.Error("the delete is permitted with another fingerprint")
	}
}

// Limits count the deletes of all rounds against the segments at the start of the run.
func TestGuardLimits(t *testing.T) {
	tests := []struct {
		name     string
		rule     recovery.RetentionRule
		segments int
		want     int // -1: no limit
	}{
		{"none", recovery.RetentionRule{}, 10, -1},
		{"count", recovery.RetentionRule{MaxDeletes: 3}, 10, 3},
		{"percentage", recovery.RetentionRule{MaxPercent: 70}, 10, 7},
		{"percentage rounds down", recovery.RetentionRule{MaxPercent: 50}, 9, 4},
		{"percentage of few segments", recovery.RetentionRule{MaxPercent: 10}, 9, 0},
		{"both, count is lower", recovery.RetentionRule{MaxDeletes: 2, MaxPercent: 90}, 10, 2},
		{"both, percentage is lower", recovery.RetentionRule{MaxDeletes: 8, MaxPercent: 50}, 10, 5},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := logtest.Journal{From: 1, To: test.segments, Restart: test.segments, Media: test.segments}
			g := newDeletionGuard(testJob().target, []Constraint{{Policy: "other", Rule: recovery.RetentionRule{}}, {Policy: "this", Rule: test.rule}}, snapshotOf(log.Inventory()), time.Now, nil)
			deleted := 0
			for deleted < test.segments && g.limitReached(log.Inventory().QueueManager) == "" {
				g.countDeleted(log.Inventory().QueueManager)
				log.From++ // later snapshots have fewer segments, which must not change the limits
				if log.From <= log.To {
					g.setSnapshot(snapshotOf(log.Inventory()))
				}
				deleted++
			}
			switch want := test.want; {
			case want < 0 && deleted != test.segments, want >= 0 && deleted != want:
				t.Errorf("%d of %d deletes permitted, want %d", deleted, test.segments, want)
			case want >= 0 && !strings.Contains(g.limitReached(log.Inventory().QueueManager), "policy this"):
				t.Errorf("the reason does not name the policy: %q", g.limitReached(log.Inventory().QueueManager))
			}
		})
	}
}

func snapshotOf(inventories ...recovery.Inventory) snapshot.Snapshot {
	return snapshot.New(platform.Snapshot{Inventories: inventories})
}

// baseJournal is the journal that later snapshots are compared with.
var baseJournal = logtest.Journal{From: 1, To: 9, Restart: 6, Media: 3}

// laterSnapshots returns snapshots that might be taken after baseSnapshot. want is part
// of the reason why the snapshot cannot be a continuation of the same log, or empty if it
// can.
func laterSnapshots() map[string]struct {
	later snapshot.Snapshot
	want  string
} {
	snapshotWith := func(journal logtest.Journal, edit func(*recovery.Inventory)) snapshot.Snapshot {
		inv := journal.Inventory()
		edit(&inv)
		return snapshotOf(inv)
	}
	noEdit := func(*recovery.Inventory) {}
	restarted := snapshotOf(baseJournal.Inventory())
	restarted.StartTime = "2026-05-28 01.00.00"
	return map[string]struct {
		later snapshot.Snapshot
		want  string
	}{
		"nothing changed":              {snapshotWith(baseJournal, noEdit), ""},
		"all moved forward":            {snapshotWith(logtest.Journal{From: 2, To: 11, Restart: 8, Media: 5}, noEdit), ""},
		"the restart point moved back": {snapshotWith(logtest.Journal{From: 1, To: 9, Restart: 5, Media: 3}, noEdit), "the restart point moved back"},
		"the media point moved back":   {snapshotWith(logtest.Journal{From: 1, To: 9, Restart: 6, Media: 2}, noEdit), "the media point moved back"},
		"another journal":              {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "QMORDERS/OTHER" }), "the identity of ORDERS has changed"},
		"no journal":                   {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "" }), "the identity of ORDERS has changed"},
		"another queue manager":        {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.QueueManager = "STOCK" }), "STOCK responded instead of ORDERS"},
		"one more queue manager":       {snapshotOf(baseJournal.Inventory(), baseJournal.Inventory()), "number of queue managers"},
		"no queue manager":             {snapshotOf(), "number of queue managers"},
		"restarted":                    {restarted, "was restarted"},
	}
}

func baseSnapshot() snapshot.Snapshot {
	snap := snapshotOf(baseJournal.Inventory())
	snap.StartTime = "2026-05-01 06.00.00"
	return snap
}

func TestDiscontinuity(t *testing.T) {
	for name, test := range laterSnapshots() {
		t.Run(name, func(t *testing.T) {
			why := snapshot.Discontinuity(baseSnapshot(), test.later)
			if (why == "") != (test.want == "") || !strings.Contains(why, test.want) {
				t.Errorf("%q, want %q", why, test.want)
			}
		})
	}
	noStartTime := snapshotOf(baseJournal.Inventory())
	if why := snapshot.Discontinuity(noStartTime, baseSnapshot()); why != "" {
		t.Errorf("the earlier start time is unknown: %s", why)
	}
}

// If a new snapshot is not a continuation of the same log, the guard stops the run and
// keeps its previous snapshot.
func TestGuardStopsOnDiscontinuity(t *testing.T) {
	for name, test := range laterSnapshots() {
		t.Run(name, func(t *testing.T) {
			g := newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (snapshot.Snapshot, error) { return test.later, nil })
			err := g.refresh(t.Context())
			var stop *StopError
			switch {
			case test.want == "" && (err != nil || len(g.snapshot.Present) != len(test.later.Present)):
				t.Errorf("%v, %d segments seen", err, len(g.snapshot.Present))
			case test.want != "" && (!errors.As(err, &stop) || stop.Code != finding.RunStopped || !strings.Contains(stop.Why, test.want)):
				t.Errorf("error %v, want one containing %q", err, test.want)
			case test.want != "" && (!g.isStale || g.snapshot.StartTime != baseSnapshot().StartTime):
				t.Error("the guard adopted the snapshot of another log")
			}
		})
	}
}

// ebcdicDigits encodes digits in EBCDIC, as they are stored in an IBM i user space.
func ebcdicDigits(digits string) []byte {
	text := []byte(digits)
	for i := range text {
		text[i] += 0xf0 - '0'
	}
	return text
}

// A change between planning and the first action stops the run before any action,
// including commands.
func TestSnapshotIsTakenBeforeFirstAction(t *testing.T) {
	tests := []struct {
		name    string
		code    finding.Code
		trigger func(s *journalFixture, d *faultyDialer) // called when the writer is opened
	}{
		{"a hold", finding.GuardRefused, func(s *journalFixture, _ *faultyDialer) {
			_, err := s.ledger.AddHold(s.t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a migration", By: "ann"})
			s.must(err)
		}},
		{"the queue manager ended", finding.GuardRefused, func(_ *journalFixture, d *faultyDialer) {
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
			d.editResponse = func(q mq.Query, a mq.Response) mq.Response {
				if q.Language == mq.UsrSpc { // the user space AMQJRNINF holds the restart point; set it to receiver AMQA000000 and an early time
					a.Body = slices.Concat(a.Body[:4], ebcdicDigits("000000"), a.Body[10:20], ebcdicDigits("20260601080000000"))
				}
				return a
			}
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newDeletableFixture(t)
			s.plugin = newCommandPlugin(changeReceiver)
			var d *faultyDialer
			s.wrapDialer = func(next connect.Dialer) connect.Dialer {
				d = newFaultyDialer(next)
				return d
			}
			writerSpy := s.spyOnWriter()
			writerSpy.opened = func() { test.trigger(s, d) }
			before := s.receivers()
			rec := s.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			if f := target.Findings[0]; f.Code != test.code {
				t.Errorf("%v, want %s", f, test.code)
			}
			if len(writerSpy.sent) > 0 || !slices.Equal(s.receivers(), before) {
				t.Errorf("%v was sent, %v are left of %v", writerSpy.sent, s.receivers(), before)
			}
			for _, a := range target.Actions {
				if a.Outcome != "skipped" || !strings.Contains(a.Evidence, "not attempted") {
					t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
				}
			}
			if open, err := s.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("open intents: %v, %v", open, err)
			}
		})
	}
}
