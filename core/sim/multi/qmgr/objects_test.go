package qmgr

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// Queue and queue manager attributes are enforced with the reason codes of MQPUT and
// MQGET.
func TestAttributeLimits(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	s.start()
	define := func(name string, attributes ...string) {
		s.must(s.m.DefineObject(s.ctx, queueRef(name), withAttributes(nil, attributes...)))
	}
	put := func(queue string, msg engine.Message) error { _, err := s.m.Put(s.ctx, queue, msg); return err }
	define("NONE", "MAXDEPTH", "0")
	s.wantReason(put("NONE", persistent("x")), QueueFull)
	define("TWO", "MAXDEPTH", "2")
	u, err := s.m.Begin("app")
	s.must(err)
	for range 2 {
		_, err = u.Put(s.ctx, "TWO", persistent("x"))
		s.must(err)
	}
	s.wantReason(put("TWO", persistent("x")), QueueFull)
	s.must(u.Commit(s.ctx))
	define("CLOSED", "PUT", "DISABLED", "GET", "DISABLED")
	s.wantReason(put("CLOSED", persistent("x")), PutInhibited)
	_, err = s.m.Get(s.ctx, "CLOSED")
	s.wantReason(err, GetInhibited)
	define("SHORT", "MAXMSGL", "10")
	s.must(put("SHORT", persistent("0123456789")))
	s.wantReason(put("SHORT", persistent("0123456789a")), TooBigForQueue)
	s.must(s.m.AlterManager(s.ctx, withAttributes(s.m.Attributes(), "MAXMSGL", "32768", "MAXUMSGS", "3")))
	define("LONG", "MAXMSGL", "104857600")
	s.wantReason(put("LONG", persistent(payload(32769))), TooBigForManager)
	s.wantReason(put("LONG", engine.Message{Priority: 10}), PriorityError)
	if u, err = s.m.Begin("app"); err == nil {
		for range 3 {
			_, err = u.Put(s.ctx, "LONG", persistent("x"))
			s.must(err)
		}
		_, err = u.Put(s.ctx, "LONG", persistent("x"))
	}
	s.wantReason(err, SyncpointLimit)
	s.must(u.Commit(s.ctx))

	define("FIFO", "MSGDLVSQ", "FIFO", "DEFPRTY", "4")
	define("PRIORITY", "DEFPRTY", "4", "DEFPSIST", "YES")
	for _, q := range []string{"FIFO", "PRIORITY"} {
		for _, p := range []int{1, engine.PriorityAsQueue, 8} {
			s.must(put(q, engine.Message{AsQueue: true, Priority: p, Body: []byte{byte('a' + p)}}))
		}
	}
	if got := strings.Join(s.bodies("FIFO"), ""); got != "b`i" {
		t.Errorf("FIFO: %s", got)
	}
	if got := strings.Join(s.bodies("PRIORITY"), ""); got != "i`b" {
		t.Errorf("PRIORITY: %s", got)
	}
	s.must(s.m.Crash())
	s.start()
	if got := strings.Join(s.bodies("PRIORITY"), "") + strings.Join(s.bodies("FIFO"), ""); got != "i`b" {
		t.Errorf("after a restart: %s", got)
	}
}
