package ledger

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
)

// leaseModel is an in-memory model of the leases of two processes, for two tasks on one
// target.
type leaseModel struct {
	t       *rapid.T
	clock   *fakeClock
	ledgers []*Ledger
	target  string

	tasks     map[string]*modelTask
	completed map[[2]string]bool // keyed by task and run key
	leases    []*modelLease
	open      map[string]bool // actions with an open intent
	n         int
}

type modelTask struct {
	epoch int64
	held  bool
	until time.Time
}

type modelLease struct {
	lease  *Lease
	ledger *Ledger
	task   string
	key    string
	epoch  int64
	until  time.Time
}

// isCurrent reports whether the lease has been neither taken over nor released.
func (m *leaseModel) isCurrent(s *modelLease) bool {
	task := m.tasks[s.task]
	return task.epoch == s.epoch && task.held
}

func (m *leaseModel) isValid(s *modelLease) bool {
	return m.isCurrent(s) && m.clock.Now().Before(s.until)
}

func (m *leaseModel) expect(op string, ok bool, err error) {
	if ok && err != nil || !ok && !errors.Is(err, ErrLeaseLost) {
		m.t.Fatalf("%s: expected %v, got %v", op, ok, err)
	}
}

func (m *leaseModel) Claim(t *rapid.T) {
	name := rapid.SampledFrom([]string{"receivers", "structures"}).Draw(t, "task")
	key := rapid.SampledFrom([]string{"", "1", "2", "3", "4", "5"}).Draw(t, "key")
	l := rapid.SampledFrom(m.ledgers).Draw(t, "ledger")
	f := scheduledRun(key)
	f.Target, f.Task, f.TTL = m.target, name, time.Duration(rapid.IntRange(1, 60).Draw(t, "for"))*time.Second
	task := m.tasks[name]
	lease, err := l.Claim(context.Background(), f)
	switch held := new(LeaseHeldError); {
	case m.completed[[2]string{name, key}]:
		if !errors.Is(err, ErrAlreadyRun) {
			t.Fatalf("key %s has completed, got %v", key, err)
		}
	case task.held && m.clock.Now().Before(task.until):
		if !errors.As(err, &held) || !held.Until.Equal(task.until) {
			t.Fatalf("held until %s, got %v", task.until, err)
		}
	case err != nil:
		t.Fatal(err)
	default:
		task.epoch, task.held, task.until = task.epoch+1, true, m.clock.Now().Add(f.TTL)
		if lease.Epoch() != task.epoch {
			t.Fatalf("epoch %d, want %d", lease.Epoch(), task.epoch)
		}
		m.leases = append(m.leases, &modelLease{lease, l, name, key, task.epoch, task.until})
	}
}

func (m *leaseModel) pick(t *rapid.T) *modelLease {
	if len(m.leases) == 0 {
		t.Skip("no lease yet")
	}
	return rapid.SampledFrom(m.leases).Draw(t, "lease")
}

func (m *leaseModel) Check(t *rapid.T) {
	s := m.pick(t)
	m.expect("check", m.isValid(s), s.lease.Check(context.Background()))
}

func (m *leaseModel) Renew(t *rapid.T) {
	s := m.pick(t)
	valid := m.isValid(s)
	m.expect("renew", valid, s.lease.Renew(context.Background()))
	if valid {
		s.until = m.clock.Now().Add(s.lease.run.TTL)
		m.tasks[s.task].until = s.until
	}
}

func (m *leaseModel) Release(t *rapid.T) {
	s := m.pick(t)
	current := m.isCurrent(s)
	m.expect("release", current, s.lease.Release(context.Background(), "done"))
	if current {
		m.tasks[s.task].held = false
		if s.key != "" {
			m.completed[[2]string{s.task, s.key}] = true
		}
	}
}

func (m *leaseModel) RecordIntent(t *rapid.T) {
	s := m.pick(t)
	m.n++
	action := deleteAction(time.Duration(m.n).String())
	valid := m.isValid(s)
	m.expect("intend", valid, s.ledger.RecordIntent(context.Background(), s.lease, []plugins.Action{action}))
	if valid {
		m.open[action.ID] = true
	}
}

func (m *leaseModel) RecordOutcome(t *rapid.T) {
	s := m.pick(t)
	open, err := s.ledger.OpenIntents(context.Background(), m.target)
	must(t, err)
	for _, o := range open {
		if o.Task == s.task && o.Epoch == s.epoch {
			current := m.isCurrent(s)
			m.expect("seen", current, s.ledger.RecordOutcomes(context.Background(), s.lease, []plugins.Result{{Action: o.Action.ID, State: plugins.Done}}))
			if current {
				delete(m.open, o.Action.ID)
			}
			return
		}
	}
}

func (m *leaseModel) Advance(t *rapid.T) {
	m.clock.Advance(time.Duration(rapid.IntRange(1, 40).Draw(t, "seconds")) * time.Second)
}

// Invariant checks that each task has at most one valid lease and that the open intents
// match.
func (m *leaseModel) Invariant(t *rapid.T) {
	valid := map[string]int{}
	for _, s := range m.leases {
		if s.lease.Check(context.Background()) == nil {
			valid[s.task]++
		}
	}
	for task, n := range valid {
		if n > 1 {
			t.Fatalf("%d leases of %s are valid", n, task)
		}
	}
	open, err := m.ledgers[0].OpenIntents(context.Background(), m.target)
	must(t, err)
	if len(open) != len(m.open) {
		t.Fatalf("%d intents are open, want %d", len(open), len(m.open))
	}
}

func TestLeasesAgainstModel(t *testing.T) {
	testrun.Checks(t, 25, 300)
	dir := stateDir(t)
	clock := newClock()
	ledgers := []*Ledger{mustOpen(t, dir, Options{Clock: clock.Now}), mustOpen(t, dir, Options{Clock: clock.Now})}
	n := 0
	rapid.Check(t, func(t *rapid.T) {
		n++
		m := &leaseModel{
			t: t, clock: clock, ledgers: ledgers, target: fmt.Sprint("QM", n),
			completed: map[[2]string]bool{}, open: map[string]bool{},
			tasks: map[string]*modelTask{"receivers": {}, "structures": {}},
		}
		t.Repeat(map[string]func(*rapid.T){
			"claim": m.Claim, "check": m.Check, "renew": m.Renew, "release": m.Release,
			"intend": m.RecordIntent, "seen": m.RecordOutcome, "advance": m.Advance, "": m.Invariant,
		})
	})
	if _, err := ledgers[1].Verify(context.Background()); err != nil {
		t.Error(err)
	}
}
