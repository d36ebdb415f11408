package ledger

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// leaseModel holds the expected state of the leases of two processes, for two tasks on
// one target. Its exported methods are the operations from which the test library (rapid)
// builds random sequences. Each calls the ledger, compares the result with the model and
// updates the model.
//
// A lease is the time-limited right to run a task. Its epoch is a number that increases
// with each claim. An intent records an action before it is performed, and is open until
// the outcome is recorded.
type leaseModel struct {
	t       *rapid.T
	clock   *fakeClock
	ledgers []*Ledger // one per simulated process, on the same database
	target  string

	tasks       map[string]*modelTask
	completed   map[[2]string]bool // completed runs, by task and ScheduledRun.Key
	leases      []*modelLease
	openActions map[string]bool // IDs of the actions with an open intent
	actionCount int
}

// modelTask is the expected state of the lease on one task.
type modelTask struct {
	epoch int64
	held  bool
	until time.Time
}

// modelLease is a lease that was granted, with its expected state.
type modelLease struct {
	lease  *Lease
	ledger *Ledger
	task   string
	// ScheduledRun.Key; empty for a manual run, which can be repeated
	key   string
	epoch int64
	until time.Time
}

// isCurrent reports whether the lease has been neither taken over nor released.
func (m *leaseModel) isCurrent(granted *modelLease) bool {
	task := m.tasks[granted.task]
	return task.epoch == granted.epoch && task.held
}

// isValid reports whether the lease is current and has not expired.
func (m *leaseModel) isValid(granted *modelLease) bool {
	return m.isCurrent(granted) && m.clock.Now().Before(granted.until)
}

// checkResult checks that err is nil if wantSuccess is set, and ErrLeaseLost otherwise.
func (m *leaseModel) checkResult(op string, wantSuccess bool, err error) {
	if wantSuccess && err != nil || !wantSuccess && !errors.Is(err, ErrLeaseLost) {
		m.t.Fatalf("%s: want success %v, got error %v", op, wantSuccess, err)
	}
}

func (m *leaseModel) Claim(t *rapid.T) {
	name := rapid.SampledFrom([]string{"receivers", "structures"}).Draw(t, "task")
	key := rapid.SampledFrom([]string{"", "1", "2", "3", "4", "5"}).Draw(t, "key")
	l := rapid.SampledFrom(m.ledgers).Draw(t, "ledger")
	run := scheduledRun(key)
	run.Target, run.Task, run.TTL = m.target, name, time.Duration(rapid.IntRange(1, 60).Draw(t, "ttl"))*time.Second
	task := m.tasks[name]
	lease, err := l.Claim(context.Background(), run)
	switch held := new(LeaseHeldError); {
	case m.completed[[2]string{name, key}]:
		if !errors.Is(err, ErrAlreadyRun) {
			t.Fatalf("claiming the completed run %s: got %v, want ErrAlreadyRun", key, err)
		}
	case task.held && m.clock.Now().Before(task.until):
		if !errors.As(err, &held) || !held.Until.Equal(task.until) {
			t.Fatalf("claiming a lease that is held until %s: got %v, want a LeaseHeldError with that time", task.until, err)
		}
	case err != nil:
		t.Fatal(err)
	default:
		task.epoch, task.held, task.until = task.epoch+1, true, m.clock.Now().Add(run.TTL)
		if lease.Epoch() != task.epoch {
			t.Fatalf("epoch %d, want %d", lease.Epoch(), task.epoch)
		}
		m.leases = append(m.leases, &modelLease{lease: lease, ledger: l, task: name, key: key, epoch: task.epoch, until: task.until})
	}
}

// drawLease picks one of the leases granted so far, which may no longer be valid.
func (m *leaseModel) drawLease(t *rapid.T) *modelLease {
	if len(m.leases) == 0 {
		t.Skip("no lease yet")
	}
	return rapid.SampledFrom(m.leases).Draw(t, "lease")
}

func (m *leaseModel) Check(t *rapid.T) {
	granted := m.drawLease(t)
	m.checkResult("check", m.isValid(granted), granted.lease.Check(context.Background()))
}

func (m *leaseModel) Renew(t *rapid.T) {
	granted := m.drawLease(t)
	valid := m.isValid(granted)
	m.checkResult("renew", valid, granted.lease.Renew(context.Background()))
	if valid {
		granted.until = m.clock.Now().Add(granted.lease.run.TTL)
		m.tasks[granted.task].until = granted.until
	}
}

func (m *leaseModel) Release(t *rapid.T) {
	granted := m.drawLease(t)
	current := m.isCurrent(granted)
	m.checkResult("release", current, granted.lease.Release(context.Background(), "done"))
	if current {
		m.tasks[granted.task].held = false
		if granted.key != "" {
			m.completed[[2]string{granted.task, granted.key}] = true
		}
	}
}

func (m *leaseModel) RecordIntent(t *rapid.T) {
	granted := m.drawLease(t)
	m.actionCount++
	// any unique name will do
	action := deleteAction(time.Duration(m.actionCount).String())
	valid := m.isValid(granted)
	m.checkResult("RecordIntent", valid, granted.ledger.RecordIntent(context.Background(), granted.lease, []sdk.Action{action}))
	if valid {
		m.openActions[action.ID] = true
	}
}

func (m *leaseModel) RecordOutcome(t *rapid.T) {
	granted := m.drawLease(t)
	open, err := granted.ledger.OpenIntents(context.Background(), m.target)
	must(t, err)
	for _, o := range open {
		if o.Task == granted.task && o.Epoch == granted.epoch {
			current := m.isCurrent(granted)
			m.checkResult("RecordOutcomes", current, granted.ledger.RecordOutcomes(context.Background(), granted.lease, []sdk.Result{{Action: o.Action.ID, State: sdk.Done}}))
			if current {
				delete(m.openActions, o.Action.ID)
			}
			return
		}
	}
}

func (m *leaseModel) Advance(t *rapid.T) {
	m.clock.Advance(time.Duration(rapid.IntRange(1, 40).Draw(t, "seconds")) * time.Second)
}

// Invariant checks that each task has at most one valid lease and that the ledger has as
// many open intents as the model.
func (m *leaseModel) Invariant(t *rapid.T) {
	valid := map[string]int{}
	for _, granted := range m.leases {
		if granted.lease.Check(context.Background()) == nil {
			valid[granted.task]++
		}
	}
	for task, n := range valid {
		if n > 1 {
			t.Fatalf("%d leases of %s are valid", n, task)
		}
	}
	open, err := m.ledgers[0].OpenIntents(context.Background(), m.target)
	must(t, err)
	if len(open) != len(m.openActions) {
		t.Fatalf("%d intents are open, want %d", len(open), len(m.openActions))
	}
}

func TestLeasesAgainstModel(t *testing.T) {
	testrun.Checks(t, 10, 300)
	dir := stateDir(t)
	clock := newClock()
	ledgers := []*Ledger{mustOpen(t, dir, Options{Clock: clock.Now}), mustOpen(t, dir, Options{Clock: clock.Now})}
	n := 0
	rapid.Check(t, func(t *rapid.T) {
		n++
		m := &leaseModel{
			t: t, clock: clock, ledgers: ledgers, target: fmt.Sprint("QM", n),
			completed: map[[2]string]bool{}, openActions: map[string]bool{},
			tasks: map[string]*modelTask{"receivers": {}, "structures": {}},
		}
		// rapid calls the function with the empty name after every operation.
		t.Repeat(map[string]func(*rapid.T){
			"claim": m.Claim, "check": m.Check, "renew": m.Renew, "release": m.Release,
			"record intent": m.RecordIntent, "record outcome": m.RecordOutcome, "advance": m.Advance, "": m.Invariant,
		})
	})
	if _, err := ledgers[1].Verify(context.Background()); err != nil {
		t.Error(err)
	}
}
