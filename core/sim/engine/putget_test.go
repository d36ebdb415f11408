package engine

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newRulesFixture returns a queue manager that derives Rules from attributes.
func newRulesFixture(t *testing.T) *fixture {
	t.Helper()
	number := func(text string) int {
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
		return -1
	}
	s := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Manager = managerRef
		o.Rules = func(_ Ref, a map[string]string) Rules {
			return Rules{
				NoPut: a["put"] == "no", NoGet: a["get"] == "no", Arrival: a["order"] == "fifo", Persistent: a["persistent"] == "yes",
				Priority: max(0, number(a["priority"])), MaxDepth: number(a["depth"]), MaxLength: number(a["length"]), MaxChanges: number(a["changes"]),
			}
		}
	})
	s.must(s.e.Define(t.Context(), managerRef, map[string]string{"length": "9", "changes": "4"}))
	return s
}

// The depth limit includes uncommitted puts and excludes uncommitted gets
// (CurrentQDepth). Limits do not apply to commit or restart.
func TestRules(t *testing.T) {
	s := newRulesFixture(t)
	q := Ref{Queue, "Q"}
	s.must(s.e.Define(t.Context(), q, map[string]string{"depth": "2", "length": "4"}))
	alter := func(attributes map[string]string) { t.Helper(); s.must(s.e.Alter(t.Context(), q, attributes)) }
	put := func(u *Unit, body string, want error) {
		t.Helper()
		m := Message{Persistent: true, Body: []byte(body)}
		var err error
		if u == nil {
			_, err = s.e.Put(t.Context(), "Q", m)
		} else {
			_, err = u.Put(t.Context(), "Q", m)
		}
		if !errors.Is(err, want) {
			t.Fatalf("put %s: %v, wanted %v", body, err, want)
		}
	}
	put(nil, "12345", ErrTooLong)
	u, v := s.begin(), s.begin()
	put(u, "1", nil)
	put(nil, "2", nil)
	put(nil, "3", ErrFull)
	s.unitGet(v, "Q", "2")
	put(nil, "3", nil)
	if o, err := s.e.Object(q); err != nil || o.Current != 2 || o.Depth != 2 {
		t.Errorf("%+v, %v", o, err)
	}
	s.must(v.Backout(t.Context())) // the queue now exceeds its maximum depth
	put(nil, "4", ErrFull)
	alter(map[string]string{"put": "no", "get": "no"})
	put(nil, "5", ErrPutInhibited)
	_, err := s.e.Get(t.Context(), "Q")
	if !errors.Is(err, ErrGetInhibited) || !errors.Is(s.e.Browse("Q", nil), ErrGetInhibited) {
		t.Error(err)
	}
	s.must(u.Commit(t.Context()))
	s.restart()
	put(nil, "6", ErrPutInhibited)
	alter(nil)
	s.wantMessages("Q", "1", "2", "3")
	put(nil, "1234567890", ErrTooLongForManager)
	u = s.begin()
	for _, body := range []string{"a", "b", "c", "d"} {
		put(u, body, nil)
	}
	put(u, "e", ErrTooMany)
	if _, err := u.Get(t.Context(), "Q"); !errors.Is(err, ErrTooMany) {
		t.Error(err)
	}
	put(nil, "f", nil)
	s.must(u.Commit(t.Context()))
	s.wantMessages("Q", "1", "2", "3", "a", "b", "c", "d", "f")
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	if o, err := s.e.Object(q); err != nil || o.Current != 8 {
		t.Errorf("%+v, %v", o, err)
	}
}

// Messages can use the queue's default priority and persistence, and a FIFO queue ignores
// their priority.
func TestQueueDefaults(t *testing.T) {
	s := newRulesFixture(t)
	q := Ref{Queue, "Q"}
	s.must(s.e.Define(t.Context(), q, map[string]string{"priority": "3", "persistent": "yes"}))
	put := func(body string, priority int) {
		t.Helper()
		_, err := s.e.Put(t.Context(), "Q", Message{AsQueue: true, Priority: priority, Body: []byte(body)})
		s.must(err)
	}
	put("as queue", PriorityAsQueue)
	put("low", 1)
	put("high", 9)
	s.restart() // they were persistent
	s.wantMessages("Q", "high", "as queue", "low")
	s.must(s.e.Alter(t.Context(), q, map[string]string{"order": "fifo", "priority": "3"}))
	if s.e.Persists("Q", Message{AsQueue: true}) || !s.e.Persists("Q", Message{Persistent: true}) {
		t.Error("IsPersistent returned the wrong result")
	}
	put("first", 0)
	put("second", 9)
	// Existing messages keep their order (MsgDeliverySequence).
	s.wantMessages("Q", "high", "as queue", "first", "second", "low")
	s.restart()
	s.wantMessages("Q", "high", "as queue", "low")
	s.must(s.e.Alter(t.Context(), q, nil))
	if _, err := s.e.Put(t.Context(), "Q", Message{Priority: -2}); !errors.Is(err, ErrPriority) {
		t.Error(err)
	}
}

func (s *fixture) putPriority(u *Unit, queue string, priority int, body string, persistent bool) {
	s.t.Helper()
	put := s.e.Put
	if u != nil {
		put = u.Put
	}
	_, err := put(s.t.Context(), queue, Message{Persistent: persistent, Priority: priority, Body: []byte(body)})
	s.must(err)
}

// Delivery is by priority, then age, also after a restart, media recovery, suspension or
// backout.
func TestPriority(t *testing.T) {
	s := newFixtureWith(t, 64<<10, func(o *Options) { o.Part, o.Detail = 1000, true })
	s.define("A")
	for i, p := range []int{0, 9, 4, 9, 0, 5} {
		s.putPriority(nil, "A", p, fmt.Sprint(p, "-", i), true)
	}
	s.putPriority(nil, "A", 7, "memory", false)
	all := []string{"9-1", "9-3", "memory", "5-5", "4-2", "0-0", "0-4"}
	s.wantMessages("A", all...)
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	s.wantMessages("A", all...)
	u := s.begin()
	for _, want := range all[:4] {
		s.unitGet(u, "A", want)
	}
	s.putPriority(u, "A", 8, "uncommitted", true)
	s.wantMessages("A", all[4:]...)
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	s.wantMessages("A", all[4:]...)
	u, err := s.e.Unit(u.ID())
	s.must(err)
	s.must(u.Backout(t.Context()))
	s.wantMessages("A", all...)
	persistent := append(append([]string{}, all[:2]...), all[3:]...)
	s.restart() // replayed
	s.wantMessages("A", persistent...)
	s.restart() // from the file
	s.wantMessages("A", persistent...)
	s.must(s.e.Image(t.Context(), Ref{Queue, "A"}))
	s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
	_, err = s.e.Rebuild(t.Context(), Ref{Queue, "A"})
	s.must(err)
	s.wantMessages("A", persistent...)
	for _, p := range []int{-2, 10} {
		if _, err := s.e.Put(t.Context(), "A", Message{Priority: p}); err == nil {
			t.Errorf("priority %d was accepted", p)
		}
	}
}

// A high-priority message is delivered before a deep backlog of low priority.
func TestPriorityOnDeepQueue(t *testing.T) {
	s := newFixture(t, 64<<20)
	s.define("A")
	deep := testrun.Pick(5000, 100_000)
	for range deep {
		s.putPriority(nil, "A", 3, "low", false)
	}
	for range deep {
		s.putPriority(nil, "A", 6, "high", false)
		m, err := s.e.Get(t.Context(), "A")
		if s.must(err); string(m.Body) != "high" {
			t.Fatalf("got %q", m.Body)
		}
	}
}
