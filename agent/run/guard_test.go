package run

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// If Config.Constraints is not set, the retention rules of other policies are unknown.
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
	if deleted := before - len(fixture.receivers()); deleted != dryRun.Totals.Delete || rec.Run.Outcome != record.Done {
		t.Errorf("outcome %s with %d deletes, want done with %d; findings: %v", rec.Run.Outcome, deleted, dryRun.Totals.Delete, result.Findings)
	}
	if !finding.Has(result.Findings, finding.OtherPolicyKeeps) {
		t.Errorf("findings = %v, want %s", result.Findings, finding.OtherPolicyKeeps)
	}
	if got := dryRun.Targets[0].Recovery.Readiness.MediaRecovery.State; got != recovery.Immediate.String() {
		t.Errorf("media recovery after the plan is %s, want immediate", got)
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
