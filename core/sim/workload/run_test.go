package workload

import (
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

// The "deep" profile keeps at least 20000 messages on queue ARCHIVE. The workload fills
// the queue at the start, and again after messages are removed.
func TestMinDepth(t *testing.T) {
	profile := mustProfile(t, "deep")
	manager := newFakeManager(t, time.UTC)
	manager.depth["ARCHIVE"] = 1234
	state := New(profile, 1, monday)
	report := mustRun(t, state, manager, monday.Add(time.Second))
	// The missing 18766 messages take 38 units of work of fillBatchSize messages.
	if manager.depth["ARCHIVE"] != 20000 || report.Units.Load != 38 || report.Persistent != 20000-1234 {
		t.Fatalf("queue filled to depth %d, report %+v", manager.depth["ARCHIVE"], report)
	}
	for hour := range 72 {
		mustRun(t, state, manager, monday.Add(time.Duration(hour+1)*time.Hour))
		if d := manager.depth["ARCHIVE"]; d < 20000 || d > 21500 {
			t.Fatalf("hour %d: depth = %d, want 20000 to 21500", hour, d)
		}
	}
	manager.depth["ARCHIVE"] = 19000 // an operator removed some messages
	mustRun(t, state, manager, monday.AddDate(0, 0, 9))
	if d := manager.depth["ARCHIVE"]; d < 20000 || d > 21500 {
		t.Errorf("depth after the refill = %d, want 20000 to 21500", d)
	}
}

// The workload schedules a later get for every message that it puts. Even with backouts,
// the number of scheduled gets must equal the number of messages on the queues.
func TestEveryPutSchedulesGet(t *testing.T) {
	profile := eventfulProfile(t)
	// Drop the queue ARCHIVE, whose minimum depth keeps messages that have no scheduled
	// get.
	profile.Queues = profile.Queues[:3]
	manager := newFakeManager(t, time.UTC)
	state := New(profile, 1, monday)
	report := mustRun(t, state, manager, monday.AddDate(0, 0, 3))
	if report.Backouts == 0 || report.EmptyGets != 0 || report.NoSyncpoint == 0 || report.Units.Put == 0 || report.Units.Get == 0 {
		t.Errorf("report lacks some kind of work, or has empty gets: %+v", report)
	}
	// A get that is still to be done is either scheduled for a time (Due) or in the
	// Backlog.
	waiting := 0
	for _, d := range state.saved.Due {
		waiting += d.Count
	}
	for _, n := range state.saved.Backlog {
		waiting += n
	}
	queued := 0
	for _, d := range manager.depth {
		queued += d
	}
	if queued != waiting {
		t.Errorf("%d messages on queues, %d gets scheduled", queued, waiting)
	}
}

// Long units of work stay open for hours, and some are then left in doubt. The workload
// must track every open one and eventually end it.
func TestLongUnits(t *testing.T) {
	profile := messagesOnly(mustProfile(t, "quiet"))
	profile.Long = LongUnits{PerDay: 24, MeanDuration: Duration(4 * time.Hour), InDoubt: 0.5, MeanInDoubt: Duration(6 * time.Hour)}
	manager := newFakeManager(t, time.UTC)
	state := New(profile, 1, monday)
	var all Report
	longestOpen, timesSeenInDoubt := time.Duration(0), 0
	for hour := range 96 {
		all.Add(mustRun(t, state, manager, monday.Add(time.Duration(hour+1)*time.Hour)))
		if len(manager.open) != len(state.saved.Long) {
			t.Fatalf("hour %d: %d units of work are open, %d tracked", hour, len(manager.open), len(state.saved.Long))
		}
		for _, u := range manager.open {
			longestOpen = max(longestOpen, manager.clock.Sub(u.began))
			if u.prepared {
				timesSeenInDoubt++
			}
		}
	}
	if all.LongBegun < 60 || all.LongBegun > 140 || all.LongEnded != all.LongBegun-len(manager.open) {
		t.Errorf("%d long units of work are open, report %+v", len(manager.open), all)
	}
	if all.LongPrepared < all.LongBegun/4 || timesSeenInDoubt == 0 || all.LongLost != 0 {
		t.Errorf("report %+v; units were seen in doubt %d times", all, timesSeenInDoubt)
	}
	if longestOpen < 8*time.Hour || longestOpen > 15*time.Hour {
		t.Errorf("the oldest unit of work was open for %s, want 8 to 15 hours", longestOpen)
	}
}

// Failed operations are counted in the report and do not affect later work. Each subtest
// makes about every third call of one operation fail (for "define", every call).
func TestFailures(t *testing.T) {
	errQueueFull := errors.New("the queue is full (2053)")
	for _, operation := range []string{"define", "begin", "put", "get", "commit", "backout", "prepare", "force"} {
		t.Run(operation, func(t *testing.T) {
			profile := eventfulProfile(t)
			profile.Backouts = 0.2
			manager := newFakeManager(t, time.UTC)
			state := New(profile, 1, monday)
			failing, calls := true, 0
			manager.inject = func(op, _ string) error {
				if calls++; failing && op == operation && (calls%3 == 0 || op == "define") {
					return fmt.Errorf("try %d: %w", calls, errQueueFull)
				}
				return nil
			}
			report := mustRun(t, state, manager, monday.AddDate(0, 0, 1))
			if len(report.Failures) == 0 || !strings.Contains(report.Failures[0].FirstError, errQueueFull.Error()) {
				t.Fatalf("report lacks the injected failure: %+v", report)
			}
			for _, f := range report.Failures {
				if f.Operation != operation || f.Count < 1 {
					t.Errorf("unexpected failure: %+v", f)
				}
			}
			failing = false
			if report := mustRun(t, state, manager, monday.AddDate(0, 0, 3)); len(report.Failures) > 0 || report.Puts == 0 {
				t.Errorf("report after the failures stopped: %+v", report)
			}
			if len(manager.open) != len(state.saved.Long) {
				t.Errorf("%d units of work are open, %d known", len(manager.open), len(state.saved.Long))
			}
		})
	}
}

// If the queue manager stops during any operation, Run returns engine.ErrStopped. The
// saved state can be loaded and run again after a restart.
func TestResumeAfterQueueManagerStops(t *testing.T) {
	for _, operation := range []string{"define", "begin", "put", "get", "commit", "prepare", "force"} {
		t.Run(operation, func(t *testing.T) {
			manager := newFakeManager(t, time.UTC)
			state := New(eventfulProfile(t), 1, monday)
			down, calls := true, 0
			manager.inject = func(op, _ string) error {
				if op == operation && down {
					if calls++; calls > 5 || op == "prepare" {
						return fmt.Errorf("no more: %w", engine.ErrStopped)
					}
				}
				return nil
			}
			_, err := state.Run(t.Context(), manager, monday.AddDate(0, 0, 5), manager.setClock)
			if !errors.Is(err, engine.ErrStopped) {
				t.Fatal(err)
			}
			if state.Until().Before(monday) || state.Until().After(monday.AddDate(0, 0, 4)) {
				t.Errorf("stopped at %s, want a time within the first four days", state.Until())
			}
			content, err := state.MarshalJSON()
			if err != nil {
				t.Fatal(err)
			}
			var loaded State
			if err := loaded.UnmarshalJSON(content); err != nil {
				t.Fatal(err)
			}
			down, manager.unforced = false, false
			manager.restart()
			loaded.Pause(monday.AddDate(0, 0, 5))
			report := mustRun(t, &loaded, manager, monday.AddDate(0, 0, 6))
			if len(report.Failures) > 0 || report.Puts == 0 {
				t.Errorf("report after the restart: %+v", report)
			}
		})
	}
}

// After the context is cancelled, the workload still tracks every open unit of work, all
// commits are forced to disk, and the state can be run again.
func TestCancelled(t *testing.T) {
	for seed := range 60 {
		ctx, cancel := context.WithCancel(t.Context())
		manager := newFakeManager(t, time.UTC)
		state := New(eventfulProfile(t), uint64(seed), monday)
		calls := 0
		manager.inject = func(string, string) error {
			// Each seed cancels at a different point.
			if calls++; calls >= seed*50 {
				cancel()
			}
			return nil
		}
		_, err := state.Run(ctx, manager, monday.AddDate(0, 0, 3), manager.setClock)
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		if len(manager.open) != len(state.saved.Long) || manager.unforced {
			t.Fatalf("seed %d: %d units of work are open, %d tracked, unforced %v", seed, len(manager.open), len(state.saved.Long), manager.unforced)
		}
		if report := mustRun(t, state, manager, monday.AddDate(0, 0, 1)); len(report.Failures) > 0 {
			t.Errorf("report after resuming: %+v", report)
		}
	}
}

func TestRunReturnsClockError(t *testing.T) {
	errClock := errors.New("the clock is broken")
	state := New(mustProfile(t, "quiet"), 1, monday)
	_, err := state.Run(t.Context(), newFakeManager(t, time.UTC), monday.AddDate(0, 0, 1), func(time.Time) error { return errClock })
	if !errors.Is(err, errClock) {
		t.Error(err)
	}
}

// reload returns a copy of state made by encoding it as JSON and decoding it again.
func reload(t *rapid.T, state *State) *State {
	content, err := json.Marshal(state)
	if err != nil {
		t.Fatal(err)
	}
	var loaded State
	if err := json.Unmarshal(content, &loaded); err != nil {
		t.Fatalf("%v\n%s", err, content)
	}
	return &loaded
}

// The workload makes the same calls to the queue manager whether it covers a period in
// one run or in several, with the state saved and loaded in between. callHash is a hash
// of all calls, and forces counts the syncs of the log.
func TestSplitRunsMatchSingleRun(t *testing.T) {
	testrun.Checks(t, 15, 300)
	zone := berlin(t)
	profile := eventfulProfile(t)
	rapid.Check(t, func(rt *rapid.T) {
		from := time.Date(2026, 3, 27, 6, 59, 30, 250e6, zone).Add(time.Duration(rapid.Int64Range(0, int64(48*time.Hour)).Draw(rt, "from")))
		seed := rapid.Uint64().Draw(rt, "seed")
		until := from.Add(12 * time.Hour)

		single, split := newFakeManager(t, zone), newFakeManager(t, zone)
		want, err := New(profile, seed, from).Run(t.Context(), single, until, single.setClock)
		if err != nil {
			rt.Fatal(err)
		}
		var got Report
		state := New(profile, seed, from)
		ends := rapid.SliceOfN(rapid.Int64Range(0, int64(until.Sub(from))), 0, 30).Draw(rt, "ends")
		slices.Sort(ends)
		for _, end := range append(ends, int64(until.Sub(from))) {
			at := from.Add(time.Duration(end))
			report, err := state.Run(t.Context(), split, at, split.setClock)
			if err != nil {
				rt.Fatal(err)
			}
			got.Add(report)
			state = reload(rt, state)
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
			rt.Errorf("report of the single run has no puts, or has failures: %+v", want)
		}
	})
}

// Running ten days hour by hour makes the same calls as running them at once. The ten
// days include a daylight saving change.
func TestHourlyRunsMatchSingleRun(t *testing.T) {
	zone := berlin(t)
	from := time.Date(2026, 3, 20, 0, 0, 0, 0, zone)
	until := from.AddDate(0, 0, 10)
	single, split := newFakeManager(t, zone), newFakeManager(t, zone)
	profile := eventfulProfile(t)
	want := mustRun(t, New(profile, 1, from), single, until)
	var got Report
	state := New(profile, 1, from)
	for at := from; at.Before(until); {
		at = at.Add(time.Hour)
		got.Add(mustRun(t, state, split, at))
	}
	if diff := cmp.Diff(want, got); diff != "" || single.callHash != split.callHash {
		t.Error("calls differ", diff)
	}
}

// Running from one event to the next, as reported by State.Next, makes the same calls as
// a single run.
func TestRunsDrivenByNextMatchSingleRun(t *testing.T) {
	zone := time.UTC
	profile := eventfulProfile(t)
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, zone)
	until := from.Add(3 * time.Hour)
	single, split := newFakeManager(t, zone), newFakeManager(t, zone)
	mustRun(t, New(profile, 7, from), single, until)
	state := New(profile, 7, from)
	for state.Next().Before(until) {
		next := state.Next()
		mustRun(t, state, split, next.Truncate(time.Second).Add(time.Second))
		if !state.Next().After(next) {
			t.Fatalf("the next event is still at %s after running past it", next)
		}
	}
	if single.callHash != split.callHash {
		t.Error("calls differ")
	}
}

func TestSeedChangesWork(t *testing.T) {
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, time.UTC)
	a, b := newFakeManager(t, time.UTC), newFakeManager(t, time.UTC)
	mustRun(t, New(mustProfile(t, "quiet"), 1, from), a, from.Add(24*time.Hour))
	mustRun(t, New(mustProfile(t, "quiet"), 2, from), b, from.Add(24*time.Hour))
	if a.callHash == b.callHash {
		t.Error("different seeds produced the same calls")
	}
}

// Nothing is put during a pause, and overdue work is done when it ends.
func TestPause(t *testing.T) {
	zone := time.UTC
	from := time.Date(2026, 5, 28, 9, 0, 0, 0, zone)
	manager := newFakeManager(t, zone)
	profile := eventfulProfile(t)
	profile.Backouts = 0
	state := New(profile, 3, from)
	mustRun(t, state, manager, from.Add(2*time.Hour))
	lost := manager.restart()
	resumeTime := from.Add(26 * time.Hour)
	state.Pause(resumeTime)
	state.Pause(from) // in the past: no effect
	if !state.Until().Equal(resumeTime) || state.Next().Before(resumeTime) {
		t.Fatalf("until %s, next %s", state.Until(), state.Next())
	}
	report := mustRun(t, state, manager, resumeTime.Add(time.Second))
	if report.LongLost != lost || lost == 0 {
		t.Errorf("the restart backed out %d long units of work, but %d were reported lost", lost, report.LongLost)
	}
	if report.Puts > 20 || report.Gets == 0 {
		t.Errorf("%d puts and %d gets in the first second after the pause; want at most 20 puts and some gets", report.Puts, report.Gets)
	}
	if manager.clock.Before(resumeTime) {
		t.Errorf("last event was at %s, during the pause", manager.clock)
	}
}
