package ibmi

import (
	"errors"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// A unit of work that was open at Suspend can be committed after Resume in another
// process. A running queue manager that is reopened without having been suspended counts
// as crashed.
func TestSuspendAndResume(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	unit, err := m.Begin("order.exe")
	fx.must(err)
	_, err = unit.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: []byte("order")})
	fx.must(err)
	fx.must(fx.machine.Suspend(fx.ctx))
	fx.must(fx.machine.Suspend(fx.ctx)) // idempotent
	fx.reopen()
	fx.must(fx.machine.Tick(fx.ctx))
	if _, err := fx.machine.Run(fx.ctx, fx.job, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL)"); !isEscape(err, "AMQ8146") {
		t.Errorf("command to a suspended queue manager: got %v, want AMQ8146 (not available)", err)
	}
	fx.must(fx.machine.Resume(fx.ctx))
	fx.must(fx.machine.Resume(fx.ctx))
	m, err = fx.machine.Manager("TEST")
	fx.must(err)
	unit, err = m.Unit(unit.Number())
	fx.must(err)
	fx.must(unit.Commit(fx.ctx))
	if _, err := m.Get(fx.ctx, "DEEP"); err != nil {
		t.Errorf("getting the committed message: %v", err)
	}
	fx.reopen()
	m, err = fx.machine.Manager("TEST")
	fx.must(err)
	if got := m.Status().State; got != string(qmgr.Crashed) {
		t.Errorf("state after reopening without Suspend = %s, want %s", got, qmgr.Crashed)
	}
}

// isEscape reports whether err is the escape message (IBM i error) with the given ID.
func isEscape(err error, id string) bool {
	var escaped *os400.Error
	return errors.As(err, &escaped) && escaped.ID == id
}

func TestManagerNameErrors(t *testing.T) {
	fx := newFixture(t)
	fx.startManager("TEST")
	if _, err := fx.machine.Manager("OTHER"); !isEscape(err, "AMQ8118") {
		t.Errorf("unknown queue manager: got %v, want AMQ8118", err)
	}
	if _, err := fx.machine.Create(fx.ctx, qmgr.Spec{Name: "TEST"}); !isEscape(err, "AMQ8110") {
		t.Errorf("duplicate queue manager: got %v, want AMQ8110", err)
	}
	if _, err := fx.machine.Create(fx.ctx, qmgr.Spec{Name: "a b"}); !isEscape(err, "AMQ7048") {
		t.Errorf("invalid name: got %v, want AMQ7048", err)
	}
	if all := fx.machine.Managers(); len(all) != 1 {
		t.Errorf("%d queue managers, want 1", len(all))
	}
}

// Tick does not fail while the auxiliary storage pool (ASP, the disk space) is full, and
// puts succeed again once space is available.
func TestTickWithFullASP(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	fx.must(fx.machine.System().SetCapacity(fx.machine.System().Storage().Used + 64<<10))
	isFull := false
	for range 100 {
		if _, err := m.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: make([]byte, 6000)}); err != nil {
			isFull = isEscape(err, "CPA7090") // "Entry not journaled"
			break
		}
	}
	if !isFull {
		t.Fatal("the ASP did not fill")
	}
	fx.runFor(time.Hour)
	// A capacity of 0 removes the limit.
	fx.must(fx.machine.System().SetCapacity(0))
	fx.runFor(time.Hour)
	if _, err := m.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: []byte("order")}); err != nil {
		t.Errorf("put after freeing space: %v", err)
	}
}
