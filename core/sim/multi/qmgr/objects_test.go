package qmgr

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// The limits that queue and queue manager attributes set are enforced, with the reason
// codes of MQPUT and MQGET. Each queue in the test is named after its limit.
func TestAttributeLimits(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	// define creates a queue. The attributes are alternating names and values.
	define := func(name string, attributes ...string) {
		fx.must(fx.manager.DefineObject(fx.ctx, queueRef(name), withAttributes(nil, attributes...)))
	}
	put := func(queue string, msg engine.Message) error { _, err := fx.manager.Put(fx.ctx, queue, msg); return err }
	define("NONE", "MAXDEPTH", "0")
	fx.wantReason(put("NONE", persistent("x")), QueueFull)
	define("TWO", "MAXDEPTH", "2") // uncommitted messages count towards the depth
	u, err := fx.manager.Begin("app")
	fx.must(err)
	for range 2 {
		_, err = u.Put(fx.ctx, "TWO", persistent("x"))
		fx.must(err)
	}
	fx.wantReason(put("TWO", persistent("x")), QueueFull)
	fx.must(u.Commit(fx.ctx))
	define("CLOSED", "PUT", "DISABLED", "GET", "DISABLED")
	fx.wantReason(put("CLOSED", persistent("x")), PutInhibited)
	_, err = fx.manager.Get(fx.ctx, "CLOSED")
	fx.wantReason(err, GetInhibited)
	define("SHORT", "MAXMSGL", "10")
	fx.must(put("SHORT", persistent("0123456789")))
	fx.wantReason(put("SHORT", persistent("0123456789a")), TooBigForQueue)
	// MAXUMSGS limits the number of uncommitted messages in a unit of work.
	fx.must(fx.manager.AlterManager(fx.ctx, withAttributes(fx.manager.Attributes(), "MAXMSGL", "32768", "MAXUMSGS", "3")))
	define("LONG", "MAXMSGL", "104857600")
	fx.wantReason(put("LONG", persistent(payload(32769))), TooBigForManager)
	fx.wantReason(put("LONG", engine.Message{Priority: 10}), PriorityError)
	if u, err = fx.manager.Begin("app"); err == nil {
		for range 3 {
			_, err = u.Put(fx.ctx, "LONG", persistent("x"))
			fx.must(err)
		}
		_, err = u.Put(fx.ctx, "LONG", persistent("x"))
	}
	fx.wantReason(err, SyncpointLimit)
	fx.must(u.Commit(fx.ctx))

	// Queue FIFO delivers in the order of the puts. Queue PRIORITY delivers the highest
	// priority first, and its messages are persistent by default.
	define("FIFO", "MSGDLVSQ", "FIFO", "DEFPRTY", "4")
	define("PRIORITY", "DEFPRTY", "4", "DEFPSIST", "YES")
	for _, q := range []string{"FIFO", "PRIORITY"} {
		// Each body is the byte 'a'+priority: "b" for 1, "`" for the queue's default
		// (-1), and "i" for 8.
		for _, p := range []int{1, engine.PriorityAsQueue, 8} {
			fx.must(put(q, engine.Message{PersistenceAsQueue: true, Priority: p, Body: []byte{byte('a' + p)}}))
		}
	}
	if got := strings.Join(fx.bodies("FIFO"), ""); got != "b`i" {
		t.Errorf("queue FIFO delivers %q, want the order of the puts", got)
	}
	if got := strings.Join(fx.bodies("PRIORITY"), ""); got != "i`b" {
		t.Errorf("queue PRIORITY delivers %q, want the highest priority first", got)
	}
	fx.must(fx.manager.Crash())
	fx.start()
	if got := strings.Join(fx.bodies("PRIORITY"), "") + strings.Join(fx.bodies("FIFO"), ""); got != "i`b" {
		t.Errorf("after a restart the queues hold %q, want only the persistent messages of PRIORITY", got)
	}
}
