package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var monday = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

func TestMinDepth(t *testing.T) {
	p := mustProfile(t, "deep")
	m := newFakeManager(t, time.UTC)
	m.depth["ARCHIVE"] = 1234
	s := New(p, 1, monday)
	r := run(t, s, m, monday.Add(time.Second))
	if m.depth["ARCHIVE"] != 20000 || r.Units.Load != 38 || r.Persistent != 20000-1234 {
		t.Fatalf("filled to %d: %+v", m.depth["ARCHIVE"], r)
	}
	for hour := range 72 {
		run(t, s, m, monday.Add(time.Duration(hour+1)*time.Hour))
		if d := m.depth["ARCHIVE"]; d < 20000 || d > 21500 {
			t.Fatalf("hour %d: depth %d", hour, d)
		}
	}
	m.depth["ARCHIVE"] = 19000 // an operator removed some messages
	run(t, s, m, monday.AddDate(0, 0, 9))
	if d := m.depth["ARCHIVE"]; d < 20000 || d > 21500 {
		t.Errorf("in the end %d", d)
	}
}

// Despite backouts, the scheduled gets match the messages on the queues exactly.
func TestEveryPutSchedulesGet(t *testing.T) {
	p := eventfulProfile(t)
	p.Queues = p.Queues[:3]
	m := newFakeManager(t, time.UTC)
	s := New(p, 1, monday)
	r := run(t, s, m, monday.AddDate(0, 0, 3))
	if r.Backouts == 0 || r.Empty != 0 || r.Outside == 0 || r.Units.Put == 0 || r.Units.Get == 0 {
		t.Errorf("%+v", r)
	}
	waiting := 0
	for _, d := range s.saved.Due {
		waiting += d.Count
	}
	for _, n := range s.saved.Backlog {
		waiting += n
	}
	queued := 0
	for _, d := range m.depth {
		queued += d
	}
	if queued != waiting {
		t.Errorf("%d messages on queues, %d gets scheduled", queued, waiting)
	}
}

func TestLongUnits(t *testing.T) {
	p := messagesOnly(mustProfile(t, "quiet"))
	p.Long = Long{PerDay: 24, MeanDuration: Span(4 * time.Hour), InDoubt: 0.5, Prepared: Span(6 * time.Hour)}
	m := newFakeManager(t, time.UTC)
	s := New(p, 1, monday)
	var all Report
	oldest, prepared := time.Duration(0), 0
	for hour := range 96 {
		all.Add(run(t, s, m, monday.Add(time.Duration(hour+1)*time.Hour)))
		if len(m.open) != len(s.saved.Long) {
			t.Fatalf("hour %d: %d open, %d known", hour, len(m.open), len(s.saved.Long))
		}
		for _, u := range m.open {
			oldest = max(oldest, m.clock.Sub(u.began))
			if u.prepared {
				prepared++
			}
		}
	}
	if all.LongBegun < 60 || all.LongBegun > 140 || all.LongEnded != all.LongBegun-len(m.open) {
		t.Errorf("%d open: %+v", len(m.open), all)
	}
	if all.LongPrepared < all.LongBegun/4 || prepared == 0 || all.LongLost != 0 {
		t.Errorf("%+v, %d times one was seen in doubt", all, prepared)
	}
	if oldest < 8*time.Hour || oldest > 15*time.Hour {
		t.Errorf("the oldest was open for %s", oldest)
	}
}

// Failed operations are counted and do not affect later work.
func TestFailures(t *testing.T) {
	full := errors.New("the queue is full (2053)")
	for _, operation := range []string{"define", "begin", "put", "get", "commit", "backout", "prepare", "force"} {
		t.Run(operation, func(t *testing.T) {
			p := eventfulProfile(t)
			p.Backouts = 0.2
			m := newFakeManager(t, time.UTC)
			s := New(p, 1, monday)
			failing, n := true, 0
			m.inject = func(op, _ string) error {
				if n++; failing && op == operation && (n%3 == 0 || op == "define") {
					return fmt.Errorf("try %d: %w", n, full)
				}
				return nil
			}
			r := run(t, s, m, monday.AddDate(0, 0, 1))
			if len(r.Failures) == 0 || !strings.Contains(r.Failures[0].First, full.Error()) {
				t.Fatalf("%+v", r)
			}
			for _, f := range r.Failures {
				if f.Operation != operation || f.Count < 1 {
					t.Errorf("%+v", f)
				}
			}
			failing = false
			if r := run(t, s, m, monday.AddDate(0, 0, 3)); len(r.Failures) > 0 || r.Puts == 0 {
				t.Errorf("%+v", r)
			}
			if len(m.open) != len(s.saved.Long) {
				t.Errorf("%d units of work are open, %d known", len(m.open), len(s.saved.Long))
			}
		})
	}
}

func TestResumeAfterQueueManagerStops(t *testing.T) {
	for _, operation := range []string{"define", "begin", "put", "get", "commit", "prepare", "force"} {
		t.Run(operation, func(t *testing.T) {
			m := newFakeManager(t, time.UTC)
			s := New(eventfulProfile(t), 1, monday)
			down, n := true, 0
			m.inject = func(op, _ string) error {
				if op == operation && down {
					if n++; n > 5 || op == "prepare" {
						return fmt.Errorf("no more: %w", engine.ErrStopped)
					}
				}
				return nil
			}
			_, err := s.Run(t.Context(), m, monday.AddDate(0, 0, 5), m.setClock)
			if !errors.Is(err, engine.ErrStopped) {
				t.Fatal(err)
			}
			if s.Until().Before(monday) || s.Until().After(monday.AddDate(0, 0, 4)) {
				t.Errorf("until %s", s.Until())
			}
			content, err := s.MarshalJSON()
			if err != nil {
				t.Fatal(err)
			}
			var loaded State
			if err := loaded.UnmarshalJSON(content); err != nil {
				t.Fatal(err)
			}
			down, m.unforced = false, false
			m.restart()
			loaded.Pause(monday.AddDate(0, 0, 5))
			r := run(t, &loaded, m, monday.AddDate(0, 0, 6))
			if len(r.Failures) > 0 || r.Puts == 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}

// Cancellation leaves no untracked unit of work and no unforced commit.
func TestCancelled(t *testing.T) {
	for after := range 60 {
		ctx, cancel := context.WithCancel(t.Context())
		m := newFakeManager(t, time.UTC)
		s := New(eventfulProfile(t), uint64(after), monday)
		n := 0
		m.inject = func(string, string) error {
			if n++; n >= after*50 {
				cancel()
			}
			return nil
		}
		_, err := s.Run(ctx, m, monday.AddDate(0, 0, 3), m.setClock)
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		if len(m.open) != len(s.saved.Long) || m.unforced {
			t.Fatalf("%d: %d units of work are open, %d known, unforced %v", after, len(m.open), len(s.saved.Long), m.unforced)
		}
		if r := run(t, s, m, monday.AddDate(0, 0, 1)); len(r.Failures) > 0 {
			t.Errorf("%+v", r)
		}
	}
}

func TestClockFails(t *testing.T) {
	broken := errors.New("the clock is broken")
	s := New(mustProfile(t, "quiet"), 1, monday)
	_, err := s.Run(t.Context(), newFakeManager(t, time.UTC), monday.AddDate(0, 0, 1), func(time.Time) error { return broken })
	if !errors.Is(err, broken) {
		t.Error(err)
	}
}

func TestBodyGenerator(t *testing.T) {
	var b bodyGenerator
	for _, size := range []int{len(Marker), 20, 30, 5000, 100, 1 << 20} {
		body := b.generate(123, size)
		if len(body) != size || !bytes.HasPrefix(body, []byte(Marker)) {
			t.Errorf("size %d: %q", size, body[:min(size, 100)])
		}
	}
	if got, want := string(b.generate(98765, 60)), "mqhk-sim-message 000000098765 plication had to say, and nobo"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if n := bytes.Count(b.generate(1, 10000), []byte(Marker)); n < 100 {
		t.Errorf("%d markers in a long body", n)
	}
}

// eventfulProfile returns a small profile in which every kind of event is frequent.
func eventfulProfile(tb testing.TB) Profile {
	tb.Helper()
	p := mustProfile(tb, "office")
	p.Messages = Messages{Persistent: 3000, NonPersistent: 1000}
	p.NoSyncpoint, p.Backouts = 0.1, 0.1
	p.Queues = append(p.Queues, Queue{Name: "ARCHIVE", Share: 1, Stays: Span(time.Hour), Keep: 700})
	p.Long = Long{PerDay: 40, MeanDuration: Span(30 * time.Minute), InDoubt: 0.5, Prepared: Span(2 * time.Hour)}
	p.Bursts = Bursts{PerDay: 10, Factor: 5, MeanDuration: Span(10 * time.Minute)}
	return p
}

// reload returns s after a round trip through JSON.
func reload(t *rapid.T, s *State) *State {
	content, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	var loaded State
	if err := json.Unmarshal(content, &loaded); err != nil {
		t.Fatalf("%v\n%s", err, content)
	}
	return &loaded
}

// The work is the same however it is split into runs and processes.
func TestSplitRunsMatchSingleRun(t *testing.T) {
	testrun.Checks(t, 15, 300)
	zone := berlin(t)
	p := eventfulProfile(t)
	rapid.Check(t, func(rt *rapid.T) {
		from := time.Date(2026, 3, 27, 6, 59, 30, 250e6, zone).Add(time.Duration(rapid.Int64Range(0, int64(48*time.Hour)).Draw(rt, "from")))
		seed := rapid.Uint64().Draw(rt, "seed")
		until := from.Add(12 * time.Hour)

		single, split := newFakeManager(t, zone), newFakeManager(t, zone)
		want, err := New(p, seed, from).Run(t.Context(), single, until, single.setClock)
		if err != nil {
			rt.Fatal(err)
		}
		var got Report
		s := New(p, seed, from)
		ends := rapid.SliceOfN(rapid.Int64Range(0, int64(until.Sub(from))), 0, 30).Draw(rt, "ends")
		slices.Sort(ends)
		for _, end := range append(ends, int64(until.Sub(from))) {
			at := from.Add(time.Duration(end))
			r, err := s.Run(t.Context(), split, at, split.setClock)
			if err != nil {
				rt.Fatal(err)
			}
			got.Add(r)
			s = reload(rt, s)
		}
		if single.callHash != split.callHash {
			rt.Error("calls differ")
		}
		if diff := cmp.Diff(want, got); diff != "" {
			rt.Error(diff)
		}
		if split.forces < single.forces || single.unforced || split.unforced {
			rt.Errorf("%d forces in one run, %d in many, or unforced commits remain", single.forces, split.forces)
		}
		if want.Puts == 0 || len(want.Failures) > 0 {
			rt.Errorf("%+v", want)
		}
	})
}

// The ten days include a daylight saving change.
func TestHourlyRunsMatchSingleRun(t *testing.T) {
	zone := berlin(t)
	from := time.Date(2026, 3, 20, 0, 0, 0, 0, zone)
	until := from.AddDate(0, 0, 10)
	single, split := newFakeManager(t, zone), newFakeManager(t, zone)
	p := eventfulProfile(t)
	want := run(t, New(p, 1, from), single, until)
	var got Report
	s := New(p, 1, from)
	for at := from; at.Before(until); {
		at = at.Add(time.Hour)
		got.Add(run(t, s, split, at))
	}
	if diff := cmp.Diff(want, got); diff != "" || single.callHash != split.callHash {
		t.Error("calls differ", diff)
	}
}

func TestRunsDrivenByNextMatchSingleRun(t *testing.T) {
	zone := time.UTC
	p := eventfulProfile(t)
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, zone)
	until := from.Add(3 * time.Hour)
	single, split := newFakeManager(t, zone), newFakeManager(t, zone)
	run(t, New(p, 7, from), single, until)
	s := New(p, 7, from)
	for s.Next().Before(until) {
		next := s.Next()
		run(t, s, split, next.Truncate(time.Second).Add(time.Second))
		if !s.Next().After(next) {
			t.Fatalf("%s is still next", next)
		}
	}
	if single.callHash != split.callHash {
		t.Error("calls differ")
	}
}

func TestSeedChangesWork(t *testing.T) {
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, time.UTC)
	a, b := newFakeManager(t, time.UTC), newFakeManager(t, time.UTC)
	run(t, New(mustProfile(t, "quiet"), 1, from), a, from.Add(24*time.Hour))
	run(t, New(mustProfile(t, "quiet"), 2, from), b, from.Add(24*time.Hour))
	if a.callHash == b.callHash {
		t.Error("different seeds produced the same calls")
	}
}

// Nothing is put during a pause, and overdue work is done when it ends.
func TestPause(t *testing.T) {
	zone := time.UTC
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, zone)
	m := newFakeManager(t, zone)
	p := eventfulProfile(t)
	p.Backouts = 0
	s := New(p, 3, from)
	run(t, s, m, from.Add(2*time.Hour))
	lost := m.restart()
	up := from.Add(26 * time.Hour)
	s.Pause(up)
	s.Pause(from) // in the past: no effect
	if !s.Until().Equal(up) || s.Next().Before(up) {
		t.Fatalf("until %s, next %s", s.Until(), s.Next())
	}
	r := run(t, s, m, up.Add(time.Second))
	if r.LongLost != lost || lost == 0 {
		t.Errorf("the restart backed out %d long units of work, but %d were reported lost", lost, r.LongLost)
	}
	if r.Puts > 20 || r.Gets == 0 {
		t.Errorf("in the first second %d puts and %d gets", r.Puts, r.Gets)
	}
	if m.clock.Before(up) {
		t.Errorf("last event was at %s, during the pause", m.clock)
	}
}

// nopManager is a queue manager that does nothing, so that only the workload is measured.
type nopManager struct{ number uint64 }

func (n *nopManager) Now() time.Time                                    { return monday }
func (n *nopManager) Define(context.Context, string) error              { return nil }
func (n *nopManager) Depth(string) (int, error)                         { return 0, nil }
func (n *nopManager) Put(context.Context, string, engine.Message) error { return nil }
func (n *nopManager) Get(context.Context, string) (engine.Message, error) {
	return engine.Message{}, nil
}
func (n *nopManager) Begin(string) (Unit, error)            { n.number++; return n, nil }
func (n *nopManager) Unit(uint64) (Unit, error)             { return n, nil }
func (n *nopManager) Force(context.Context) error           { return nil }
func (n *nopManager) Number() uint64                        { return n.number }
func (n *nopManager) Commit(context.Context) error          { return nil }
func (n *nopManager) CommitLater(context.Context) error     { return nil }
func (n *nopManager) Backout(context.Context) error         { return nil }
func (n *nopManager) Prepare(context.Context, []byte) error { return nil }

// BenchmarkTenBusyNights puts and gets about a million persistent messages.
func BenchmarkTenBusyNights(b *testing.B) {
	p := mustProfile(b, "busy")
	b.ReportAllocs()
	for b.Loop() {
		s := New(p, 1, monday)
		qm := &nopManager{}
		r, err := s.Run(b.Context(), qm, monday.AddDate(0, 0, 10), func(time.Time) error { return nil })
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(r.Persistent), "persistent")
	}
}
