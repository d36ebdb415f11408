package workload

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// fakeManager is an in-memory queue manager that tracks depths, hashes the calls it
// receives and can inject failures.
type fakeManager struct {
	t        testing.TB
	zone     *time.Location
	clock    time.Time
	depth    map[string]int
	open     map[uint64]*fakeUnit
	lastUnit uint64
	// callHash is a hash of every call and its time.
	callHash uint64
	// inject, if set, returns the error for an operation.
	inject func(operation, queue string) error
	// onPut, if set, is called for each message put.
	onPut  func(queue string, m engine.Message)
	forces int
	// unforced is set while a commit has not been made durable by Force.
	unforced bool
}

type fakeUnit struct {
	manager *fakeManager
	number  uint64
	// put and got count the messages that this unit has put and got, by queue.
	put, got map[string]int
	prepared bool
	began    time.Time
}

func newFakeManager(tb testing.TB, zone *time.Location) *fakeManager {
	return &fakeManager{t: tb, zone: zone, depth: map[string]int{}, open: map[uint64]*fakeUnit{}}
}

// setClock is the callback for State.Run. It fails the test if the clock goes back, or if
// a commit from an earlier minute has not been forced.
func (m *fakeManager) setClock(now time.Time) error {
	if now.Before(m.clock) {
		m.t.Errorf("the clock went back from %s to %s", m.clock, now)
	}
	if !now.Truncate(time.Minute).Equal(m.clock.Truncate(time.Minute)) && m.unforced {
		m.t.Errorf("at %s, a commit from %s is still not forced", now, m.clock)
	}
	m.clock = now
	return nil
}

// record returns the injected error for an operation, or adds the operation to the hash.
func (m *fakeManager) record(operation, queue string, arg uint64) error {
	if m.inject != nil {
		if err := m.inject(operation, queue); err != nil {
			return err
		}
	}
	const prime = 1099511628211 // FNV-1a
	for _, n := range []uint64{uint64(m.clock.UnixNano()), arg} {
		m.callHash = (m.callHash ^ n) * prime
	}
	for _, s := range []string{operation, queue} {
		for i := range len(s) {
			m.callHash = (m.callHash ^ uint64(s[i])) * prime
		}
	}
	return nil
}

func (m *fakeManager) Now() time.Time { return m.clock.In(m.zone) }

func (m *fakeManager) Define(_ context.Context, queue string) error {
	return m.record("define", queue, 0)
}

func (m *fakeManager) Depth(queue string) (int, error) { return m.depth[queue], nil }

func (m *fakeManager) Put(_ context.Context, queue string, msg engine.Message) error {
	if err := m.recordPut("put", queue, msg); err != nil {
		return err
	}
	m.depth[queue]++
	return nil
}

func (m *fakeManager) recordPut(operation, queue string, msg engine.Message) error {
	if err := m.record(operation, queue, uint64(len(msg.Body))); err != nil {
		return err
	}
	if m.onPut != nil {
		m.onPut(queue, msg)
	}
	return nil
}

func (m *fakeManager) Get(_ context.Context, queue string) (engine.Message, error) {
	if m.depth[queue] == 0 {
		return engine.Message{}, engine.ErrNoMessage
	}
	if err := m.record("get", queue, 0); err != nil {
		return engine.Message{}, err
	}
	m.depth[queue]--
	return engine.Message{}, nil
}

func (m *fakeManager) Begin(string) (Unit, error) {
	if err := m.record("begin", "", m.lastUnit); err != nil {
		return nil, err
	}
	m.lastUnit++
	u := &fakeUnit{manager: m, number: m.lastUnit, put: map[string]int{}, got: map[string]int{}, began: m.clock}
	m.open[u.number] = u
	return u, nil
}

func (m *fakeManager) Unit(number uint64) (Unit, error) {
	if u := m.open[number]; u != nil {
		return u, nil
	}
	return nil, fmt.Errorf("unit %d: %w", number, engine.ErrUnitEnded)
}

func (m *fakeManager) Force(context.Context) error {
	m.forces++
	m.unforced = false
	if m.inject != nil { // Force is not hashed: each run ends with an extra force, so split runs would hash differently
		return m.inject("force", "")
	}
	return nil
}

// restart backs out the unprepared units of work, like a real restart.
func (m *fakeManager) restart() (backedOut int) {
	for n, u := range m.open {
		if !u.prepared {
			u.finish(false)
			delete(m.open, n)
			backedOut++
		}
	}
	return backedOut
}

func (u *fakeUnit) Number() uint64 { return u.number }

func (u *fakeUnit) Put(_ context.Context, queue string, msg engine.Message) error {
	if err := u.manager.recordPut("put", queue, msg); err != nil {
		return err
	}
	u.put[queue]++
	return nil
}

func (u *fakeUnit) Get(_ context.Context, queue string) (engine.Message, error) {
	if u.manager.depth[queue] == 0 {
		return engine.Message{}, engine.ErrNoMessage
	}
	if err := u.manager.record("get", queue, u.number); err != nil {
		return engine.Message{}, err
	}
	u.manager.depth[queue]--
	u.got[queue]++
	return engine.Message{}, nil
}

func (u *fakeUnit) Commit(context.Context) error { return u.end("commit", true) }

func (u *fakeUnit) CommitAsync(context.Context) error {
	if err := u.end("commit", true); err != nil {
		return err
	}
	u.manager.unforced = true
	return nil
}

func (u *fakeUnit) Backout(context.Context) error { return u.end("backout", false) }

func (u *fakeUnit) Prepare(_ context.Context, xid []byte) error {
	if err := u.manager.record("prepare", string(xid), u.number); err != nil {
		return err
	}
	u.prepared = true
	return nil
}

func (u *fakeUnit) end(operation string, commit bool) error {
	if u.manager.open[u.number] == nil {
		return engine.ErrUnitEnded
	}
	if err := u.manager.record(operation, "", u.number); err != nil {
		return err
	}
	u.finish(commit)
	return nil
}

// finish ends the unit. A commit adds its puts to the queue depths; a backout returns the
// messages that it got.
func (u *fakeUnit) finish(commit bool) {
	counts := u.got
	if commit {
		counts = u.put
	}
	for queue, n := range counts {
		u.manager.depth[queue] += n
	}
	delete(u.manager.open, u.number)
}
