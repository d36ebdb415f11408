package engine

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newRulesFixture returns a queue manager that derives its Rules (limits and defaults)
// from attributes that exist only in these tests, such as "depth" and "length". The queue
// manager allows messages of 9 bytes and 4 changes per unit of work.
func newRulesFixture(t *testing.T) *fixture {
	t.Helper()
	parseLimit := func(text string) int {
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
		return -1 // no limit
	}
	f := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Manager = managerRef
		o.Rules = func(_ Ref, attrs map[string]string) Rules {
			return Rules{
				NoPut: attrs["put"] == "no", NoGet: attrs["get"] == "no", FIFO: attrs["order"] == "fifo", Persistent: attrs["persistent"] == "yes",
				Priority: max(0, parseLimit(attrs["priority"])), MaxDepth: parseLimit(attrs["depth"]), MaxLength: parseLimit(attrs["length"]), MaxChanges: parseLimit(attrs["changes"]),
			}
		}
	})
	f.must(f.engine.Define(t.Context(), managerRef, map[string]string{"length": "9", "changes": "4"}))
	return f
}

// Limits and inhibited puts and gets are enforced. As with MQ's CurrentQDepth attribute,
// the depth includes uncommitted puts and excludes uncommitted gets. Limits do not apply
// to commit or restart.
func TestPutAndGetLimits(t *testing.T) {
	f := newRulesFixture(t)
	q := Ref{Queue, "Q"}
	f.must(f.engine.Define(t.Context(), q, map[string]string{"depth": "2", "length": "4"}))
	alter := func(attributes map[string]string) { t.Helper(); f.must(f.engine.Alter(t.Context(), q, attributes)) }
	// put puts a message in u, or outside a unit of work if u is nil, and checks the
	// error.
	put := func(u *Unit, body string, want error) {
		t.Helper()
		m := Message{Persistent: true, Body: []byte(body)}
		var err error
		if u == nil {
			_, err = f.engine.Put(t.Context(), "Q", m)
		} else {
			_, err = u.Put(t.Context(), "Q", m)
		}
		if !errors.Is(err, want) {
			t.Fatalf("put of %s: got %v, want %v", body, err, want)
		}
	}
	put(nil, "12345", ErrTooLong)
	putter, getter := f.begin(), f.begin()
	put(putter, "1", nil)
	put(nil, "2", nil)
	put(nil, "3", ErrQueueFull)
	f.getInUnit(getter, "Q", "2")
	put(nil, "3", nil)
	// Current counts "1" (uncommitted put) and "3". Depth counts the committed puts, "2"
	// and "3".
	if o, err := f.engine.Object(q); err != nil || o.Current != 2 || o.Depth != 2 {
		t.Errorf("queue = %+v, %v; want Current and Depth to be 2", o, err)
	}
	f.must(getter.Backout(t.Context())) // the queue now exceeds its maximum depth
	put(nil, "4", ErrQueueFull)
	alter(map[string]string{"put": "no", "get": "no"})
	put(nil, "5", ErrPutInhibited)
	_, err := f.engine.Get(t.Context(), "Q")
	if !errors.Is(err, ErrGetInhibited) || !errors.Is(f.engine.Browse("Q", nil), ErrGetInhibited) {
		t.Errorf("get or browse with gets inhibited: get returned %v, want ErrGetInhibited from both", err)
	}
	f.must(putter.Commit(t.Context()))
	f.restart()
	put(nil, "6", ErrPutInhibited)
	alter(nil) // removes the queue's limits; those of the queue manager remain
	f.wantMessages("Q", "1", "2", "3")
	put(nil, "1234567890", ErrTooLongForManager)
	putter = f.begin()
	for _, body := range []string{"a", "b", "c", "d"} {
		put(putter, body, nil)
	}
	put(putter, "e", ErrTooManyUncommitted)
	if _, err := putter.Get(t.Context(), "Q"); !errors.Is(err, ErrTooManyUncommitted) {
		t.Errorf("fifth change in a unit of work: got %v, want the limit to be enforced", err)
	}
	put(nil, "f", nil)
	f.must(putter.Commit(t.Context()))
	f.wantMessages("Q", "1", "2", "3", "a", "b", "c", "d", "f")
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	if o, err := f.engine.Object(q); err != nil || o.Current != 8 {
		t.Errorf("queue after Resume = %+v, %v; want Current to be 8", o, err)
	}
}

// Messages can use the queue's default priority and persistence, and a FIFO queue ignores
// their priority.
func TestQueueDefaults(t *testing.T) {
	f := newRulesFixture(t)
	q := Ref{Queue, "Q"}
	f.must(f.engine.Define(t.Context(), q, map[string]string{"priority": "3", "persistent": "yes"}))
	put := func(body string, priority int) {
		t.Helper()
		_, err := f.engine.Put(t.Context(), "Q", Message{PersistenceAsQueue: true, Priority: priority, Body: []byte(body)})
		f.must(err)
	}
	put("as queue", PriorityAsQueue)
	put("low", 1)
	put("high", 9)
	f.restart() // the messages survive, because the queue's default is persistent
	f.wantMessages("Q", "high", "as queue", "low")
	f.must(f.engine.Alter(t.Context(), q, map[string]string{"order": "fifo", "priority": "3"}))
	if f.engine.IsPersistent("Q", Message{PersistenceAsQueue: true}) || !f.engine.IsPersistent("Q", Message{Persistent: true}) {
		t.Error("IsPersistent ignores the queue's default (now non-persistent) or the message's own setting")
	}
	put("first", 0)
	put("second", 9)
	// Existing messages keep their order, as IBM documents for the MsgDeliverySequence
	// attribute.
	f.wantMessages("Q", "high", "as queue", "first", "second", "low")
	f.restart() // "first" and "second" are lost: the Alter removed the persistent default
	f.wantMessages("Q", "high", "as queue", "low")
	f.must(f.engine.Alter(t.Context(), q, nil))
	if _, err := f.engine.Put(t.Context(), "Q", Message{Priority: -2}); !errors.Is(err, ErrInvalidPriority) {
		t.Errorf("put with priority -2: got %v, want an invalid priority error", err)
	}
}

// putPriority puts a message with a priority in u, or outside a unit of work if u is nil.
func (f *fixture) putPriority(u *Unit, queue string, priority int, body string, persistent bool) {
	f.t.Helper()
	put := f.engine.Put
	if u != nil {
		put = u.Put
	}
	_, err := put(f.t.Context(), queue, Message{Persistent: persistent, Priority: priority, Body: []byte(body)})
	f.must(err)
}

// Delivery is by priority, then age, also after a restart, media recovery, suspension or
// backout.
func TestPriority(t *testing.T) {
	// PartSize and Detail only change how puts are recorded in the log.
	f := newFixtureWith(t, 64<<10, func(o *Options) { o.PartSize, o.Detail = 1000, true })
	f.define("A")
	// Each body is the priority followed by the index of the put.
	for i, p := range []int{0, 9, 4, 9, 0, 5} {
		f.putPriority(nil, "A", p, fmt.Sprint(p, "-", i), true /* persistent */)
	}
	f.putPriority(nil, "A", 7, "memory", false /* persistent */)
	all := []string{"9-1", "9-3", "memory", "5-5", "4-2", "0-0", "0-4"}
	f.wantMessages("A", all...)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.wantMessages("A", all...)
	u := f.begin()
	for _, want := range all[:4] {
		f.getInUnit(u, "A", want)
	}
	f.putPriority(u, "A", 8, "uncommitted", true /* persistent */)
	f.wantMessages("A", all[4:]...)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	f.wantMessages("A", all[4:]...)
	u, err := f.engine.Unit(u.ID())
	f.must(err)
	f.must(u.Backout(t.Context()))
	f.wantMessages("A", all...)
	persistent := append(append([]string{}, all[:2]...), all[3:]...) // all but the non-persistent message "memory"
	f.restart()                                                      // replays the messages from the log
	f.wantMessages("A", persistent...)
	f.restart() // reads the messages from the queue file
	f.wantMessages("A", persistent...)
	f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}))
	f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
	_, err = f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
	f.must(err)
	f.wantMessages("A", persistent...)
	for _, p := range []int{-2, 10} {
		if _, err := f.engine.Put(t.Context(), "A", Message{Priority: p}); err == nil {
			t.Errorf("priority %d was accepted", p)
		}
	}
}

// A high-priority message is delivered before a deep backlog of low priority.
func TestPriorityOnDeepQueue(t *testing.T) {
	f := newFixture(t, 64<<20)
	f.define("A")
	depth := testrun.Pick(5000, 100_000)
	for range depth {
		f.putPriority(nil, "A", 3, "low", false /* persistent */)
	}
	for range depth {
		f.putPriority(nil, "A", 6, "high", false /* persistent */)
		m, err := f.engine.Get(t.Context(), "A")
		if f.must(err); string(m.Body) != "high" {
			t.Fatalf("Get returned %q, want the high-priority message", m.Body)
		}
	}
}
