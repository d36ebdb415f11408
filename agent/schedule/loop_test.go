package schedule

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/policies"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// recorder is a Handler that logs its calls. Each line starts with the day of the month
// and the time ("01T02:00:00"), followed by the entry's name and one of these events,
// where a key is the scheduled time of a run:
//
//   - "runs KEY": a run starts. The suffix "for 2 more" means that it replaces two missed
//     runs.
//   - "ends, stopped: BOOL": a run ends; true means that the loop was cancelled
//     meanwhile.
//   - "missed KEY...": runs are skipped. A
//     final "more" means that the list is truncated.
//
// The recorder's runs ignore cancellation, like a real run in the middle of an action.
type recorder struct {
	duration time.Duration // of each run; if 0, no "ends" line is logged
	now      func() time.Time

	mu    sync.Mutex
	lines []string
}

func (r *recorder) write(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, r.now().UTC().Format("02T15:04:05 ")+fmt.Sprintf(format, args...))
}

func (r *recorder) Fire(ctx context.Context, due Due) {
	r.write("%s runs %s", due.Entry, due.Occurrence.Key)
	if r.duration > 0 {
		<-time.After(r.duration)
		r.write("%s ends, stopped: %v", due.Entry, ctx.Err() != nil)
	}
}

func (r *recorder) OnSkip(skipped Skipped) {
	var keys []string
	for _, occurrence := range skipped.Occurrences {
		keys = append(keys, occurrence.Key)
	}
	if skipped.Truncated {
		keys = append(keys, "more")
	}
	r.write("%s missed %s", skipped.Entry, strings.Join(keys, " "))
}

// adjustableClock is the synctest clock plus an adjustable offset.
type adjustableClock struct{ offset atomic.Int64 }

func (a *adjustableClock) now() time.Time {
	return time.Now().Round(0).Add(time.Duration(a.offset.Load()))
}
func (a *adjustableClock) shift(by time.Duration) {
	a.offset.Add(int64(by))
}

// runLoop runs Loop in a synctest bubble until scenario returns, and returns the recorded
// calls. The clock starts on Saturday 2000-01-01 at 00:00 UTC.
func runLoop(t *testing.T, calls *recorder, entries []Entry, scenario func(*adjustableClock)) []string {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock := &adjustableClock{}
		calls.now = clock.now
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			Loop(ctx, entries, nil, Clock{Now: clock.now, After: time.After}, calls)
			close(ended)
		}()
		scenario(clock)
		cancel()
		<-ended
	})
	return calls.lines
}

// advance lets fake time pass.
func advance(by time.Duration) { <-time.After(by) }

func newEntry(t *testing.T, expression string) Entry {
	return Entry{Name: "nightly/a", Schedule: mustParse(t, expression, "UTC")}
}

func checkLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Each entry runs at its scheduled times, delayed by its jitter if it has any. An entry
// without a schedule never runs.
func TestLoopRunsEntriesOnSchedule(t *testing.T) {
	other := Entry{Name: "nightly/b", Schedule: mustParse(t, "15 1 * * *", "UTC"), Settings: policies.Schedule{Jitter: 10 * time.Minute}}
	got := runLoop(t, &recorder{}, []Entry{newEntry(t, "0 1,2 * * *"), other, {Name: "never"}}, func(*adjustableClock) { advance(26*time.Hour + time.Second) })
	checkLines(t, got,
		"01T01:00:00 nightly/a runs 2000-01-01T01:00",
		"01T01:22:49 nightly/b runs 2000-01-01T01:15",
		"01T02:00:00 nightly/a runs 2000-01-01T02:00",
		"02T01:00:00 nightly/a runs 2000-01-02T01:00",
		"02T01:18:27 nightly/b runs 2000-01-02T01:15",
		"02T02:00:00 nightly/a runs 2000-01-02T02:00")
}

// The loop starts 10 minutes after the newest missed run. It starts that run only if
// CatchUpWithin is at least 10 minutes, and reports the other runs since Entry.Last as
// missed.
func TestLoopCatchesUp(t *testing.T) {
	e := newEntry(t, "50 * * * *")
	e.Last = time.Date(1999, 12, 31, 20, 50, 0, 0, time.UTC)
	oneMinute := func(*adjustableClock) { advance(time.Minute) }
	e.Settings.CatchUpWithin = 10 * time.Minute
	checkLines(t, runLoop(t, &recorder{}, []Entry{e}, oneMinute),
		"01T00:00:00 nightly/a missed 1999-12-31T21:50:00Z 1999-12-31T22:50:00Z",
		"01T00:00:00 nightly/a runs 1999-12-31T23:50:00Z")
	e.Settings.CatchUpWithin = 10*time.Minute - time.Second
	checkLines(t, runLoop(t, &recorder{}, []Entry{e}, oneMinute),
		"01T00:00:00 nightly/a missed 1999-12-31T21:50:00Z 1999-12-31T22:50:00Z 1999-12-31T23:50:00Z")
	e.Settings.CatchUpWithin = 0
	e.Last = time.Date(1999, 12, 31, 23, 0, 0, 0, time.UTC)
	checkLines(t, runLoop(t, &recorder{}, []Entry{e}, oneMinute),
		"01T00:00:00 nightly/a missed 1999-12-31T23:50:00Z")
	e.Last = time.Time{}
	checkLines(t, runLoop(t, &recorder{}, []Entry{e}, oneMinute))
}

// A run that is scheduled before the loop starts, but whose random delay (jitter) ends
// afterwards, is not missed. This holds whether or not Entry.Last is set.
func TestLoopStartsDuringJitter(t *testing.T) {
	e := newEntry(t, "30 23 * * *")
	e.Settings.Jitter = 20 * time.Hour
	start := e.Upcoming(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), 1)[0].Start
	for _, last := range []time.Time{{}, time.Date(1999, 12, 30, 23, 30, 0, 0, time.UTC)} {
		e.Last = last
		checkLines(t, runLoop(t, &recorder{}, []Entry{e}, func(*adjustableClock) { advance(20 * time.Hour) }),
			start.Format("02T15:04:05 ")+"nightly/a runs 1999-12-31T23:30")
	}
}

// If Entry.Last is zero, runs that were due before the loop started do not count as
// missed.
func TestLoopFirstStart(t *testing.T) {
	e := newEntry(t, "0 * * * *")
	e.Settings.Jitter = time.Hour
	e.Settings.CatchUpWithin = time.Hour
	for _, name := range []string{"a", "b", "c", "d"} { // their jitters differ
		e.Name = name
		first := e.Upcoming(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), 1)[0]
		checkLines(t, runLoop(t, &recorder{}, []Entry{e}, func(*adjustableClock) { advance(time.Until(first.Start) + time.Second) }),
			first.Start.Format("02T15:04:05 ")+name+" runs "+first.Occurrence.Key)
	}
}

// A run starts on time although the previous one has not ended.
func TestLoopOverlap(t *testing.T) {
	checkLines(t, runLoop(t, &recorder{duration: 7 * time.Minute}, []Entry{newEntry(t, "*/5 * * * *")}, func(*adjustableClock) { advance(13 * time.Minute) }),
		"01T00:05:00 nightly/a runs 2000-01-01T00:05:00Z",
		"01T00:10:00 nightly/a runs 2000-01-01T00:10:00Z",
		"01T00:12:00 nightly/a ends, stopped: false",
		"01T00:17:00 nightly/a ends, stopped: true")
}

// After the clock is set back by two hours, a schedule with fixed hours does not repeat
// its runs. An interval schedule ("@every 1h") does repeat them, with "#2" appended to
// the key.
func TestLoopClockSetBack(t *testing.T) {
	entries := []Entry{newEntry(t, "30 1,2 * * *"), {Name: "watch", Schedule: mustParse(t, "@every 1h", "UTC")}}
	got := runLoop(t, &recorder{}, entries, func(clock *adjustableClock) {
		advance(2*time.Hour + 10*time.Minute)
		clock.shift(-2 * time.Hour)
		advance(3 * time.Hour)
	})
	checkLines(t, got,
		"01T01:00:00 watch runs 2000-01-01T01:00:00Z",
		"01T01:30:00 nightly/a runs 2000-01-01T01:30",
		"01T02:00:00 watch runs 2000-01-01T02:00:00Z",
		"01T01:00:00 watch runs 2000-01-01T01:00:00Z#2",
		"01T02:00:00 watch runs 2000-01-01T02:00:00Z#2",
		"01T02:30:00 nightly/a runs 2000-01-01T02:30",
		"01T03:00:00 watch runs 2000-01-01T03:00:00Z")
}

// Small NTP corrections neither repeat a run nor start it early.
func TestLoopSmallClockCorrections(t *testing.T) {
	got := runLoop(t, &recorder{}, []Entry{newEntry(t, "*/2 * * * *")}, func(clock *adjustableClock) {
		for range 10 {
			advance(30 * time.Second)
			clock.shift(-7 * time.Second)
		}
	})
	checkLines(t, got,
		"01T00:02:00 nightly/a runs 2000-01-01T00:02:00Z")
}

// After a forward jump or a suspend, the missed runs are noticed within a minute.
func TestLoopClockSetForward(t *testing.T) {
	e := newEntry(t, "30 * * * *")
	e.Settings.CatchUpWithin = time.Hour
	got := runLoop(t, &recorder{}, []Entry{e}, func(clock *adjustableClock) {
		advance(10*time.Minute + time.Second)
		clock.shift(3 * time.Hour)
		advance(time.Minute)
		clock.shift(-3 * time.Hour) // undo the jump
		advance(time.Hour)
	})
	checkLines(t, got,
		"01T03:11:00 nightly/a missed 2000-01-01T00:30:00Z 2000-01-01T01:30:00Z",
		"01T03:11:00 nightly/a runs 2000-01-01T02:30:00Z",
		"01T00:30:00 nightly/a runs 2000-01-01T00:30:00Z")
}

// An Entry.Last far in the future, recorded while the clock was wrong, does not disable
// the schedule.
func TestLoopLastInFuture(t *testing.T) {
	e := newEntry(t, "0 1 * * *")
	e.Last = time.Date(2099, 1, 1, 1, 0, 0, 0, time.UTC)
	checkLines(t, runLoop(t, &recorder{}, []Entry{e}, func(*adjustableClock) { advance(2 * time.Hour) }),
		"01T01:00:00 nightly/a runs 2000-01-01T01:00")
}

// After 30 years of missed runs, only the newest maxListed runs are considered: one is
// started, and the others are reported as missed.
func TestLoopLongGap(t *testing.T) {
	e := newEntry(t, "* * * * *")
	e.Last = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	e.Settings.CatchUpWithin = time.Hour
	got := runLoop(t, &recorder{}, []Entry{e}, func(*adjustableClock) { advance(time.Second) })
	// Each listed key contains one "Z". The started run replaces the other 999
	// (maxListed-1).
	if len(got) != 2 || strings.Count(got[0], "Z") != maxListed-1 || !strings.HasSuffix(got[0], " more") {
		t.Errorf("want %d listed skips and one catch-up run, got %.200q", maxListed-1, got)
	}
}

// Each of 90 nights has one run, and the loop does not busy-wait.
func TestLoopNinetyNights(t *testing.T) {
	var clockReads atomic.Int64
	calls := &recorder{duration: time.Minute}
	synctest.Test(t, func(t *testing.T) {
		calls.now = time.Now
		ctx, cancel := context.WithTimeout(t.Context(), 90*24*time.Hour)
		defer cancel()
		clock := Clock{Now: func() time.Time { clockReads.Add(1); return time.Now() }, After: time.After}
		Loop(ctx, []Entry{{Name: "n", Schedule: mustParse(t, "30 2 * * *", "Europe/Berlin"), Settings: policies.Schedule{Jitter: time.Hour}}}, nil, clock, calls)
	})
	if len(calls.lines) != 180 {
		t.Errorf("%d lines, want a begin and an end for each of 90 nights", len(calls.lines))
	}
	// The loop may read the clock twice a minute for 90 days, plus a margin for the runs.
	if limit := int64(2*90*24*60 + 1000); clockReads.Load() > limit {
		t.Errorf("the clock was read %d times, want at most %d", clockReads.Load(), limit)
	}
}

// A run that calls runtime.Goexit ends like a run that returns, so the next run still
// starts.
func TestLoopGoexit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 11*time.Minute)
		defer cancel()
		var h goexitHandler
		Loop(ctx, []Entry{newEntry(t, "*/5 * * * *")}, nil, SystemClock(), &h)
		if h.runs.Load() != 2 {
			t.Errorf("%d runs, want 2", h.runs.Load())
		}
	})
}

// goexitHandler counts its runs and ends each with runtime.Goexit.
type goexitHandler struct{ runs atomic.Int64 }

func (h *goexitHandler) Fire(context.Context, Due) {
	h.runs.Add(1)
	runtime.Goexit()
}
func (h *goexitHandler) OnSkip(Skipped) {}

// Cancellation reaches the runs in progress.
func TestLoopStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("signal")
		ctx, cancel := context.WithCancelCause(t.Context())
		e := newEntry(t, "*/5 * * * *")
		h := &cancelAwareHandler{}
		time.AfterFunc(11*time.Minute, func() { cancel(cause) })
		Loop(ctx, []Entry{e}, nil, SystemClock(), h)
		if got := time.Now().UTC().Format(time.TimeOnly); got != "00:11:00" || h.runs.Load() != 2 {
			t.Errorf("Loop returned at %s after %d runs, want 00:11:00 and 2 runs", got, h.runs.Load())
		}
	})
}

// cancelAwareHandler counts its runs, each of which lasts until it is cancelled.
type cancelAwareHandler struct{ goexitHandler }

func (h *cancelAwareHandler) Fire(ctx context.Context, _ Due) {
	h.runs.Add(1)
	<-ctx.Done()
}

// A simulated clock stands still during runs, and runs that are due together
// start in the order of their entries.
func TestSimulatedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Date(2026, 1, 5, 0, 30, 0, 0, time.UTC)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		clock := Clock{Simulated: true, Now: func() time.Time { return now }, After: func(d time.Duration) <-chan time.Time {
			if now = now.Add(d); now.Hour() == 3 {
				cancel()
			}
			return time.After(0)
		}}
		a, b := newEntry(t, "0 2 * * *"), newEntry(t, "0 1,2 * * *")
		b.Name = "nightly/b"
		calls := &recorder{duration: time.Hour, now: clock.Now}
		Loop(ctx, []Entry{a, b}, nil, clock, calls)
		checkLines(t, calls.lines,
			"05T01:00:00 nightly/b runs 2026-01-05T01:00", "05T01:00:00 nightly/b ends, stopped: false",
			"05T02:00:00 nightly/a runs 2026-01-05T02:00", "05T02:00:00 nightly/a ends, stopped: false",
			"05T02:00:00 nightly/b runs 2026-01-05T02:00", "05T02:00:00 nightly/b ends, stopped: false")
	})
}

// After an update, a changed or new entry has no missed runs, and a removed entry does not
// run again.
func TestLoopUpdate(t *testing.T) {
	entry := func(name, cron string) Entry {
		return Entry{Name: name, Schedule: mustParse(t, cron, "UTC"), Settings: policies.Schedule{CatchUpWithin: time.Hour}}
	}
	calls := &recorder{now: time.Now}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		defer cancel()
		updates := make(chan []Entry)
		time.AfterFunc(12*time.Minute, func() {
			updates <- []Entry{entry("same", "1,21 * * * *"), entry("changed", "5,22 * * * *"), entry("new", "6,23 * * * *")}
		})
		Loop(ctx, []Entry{entry("same", "1,21 * * * *"), entry("changed", "15 * * * *"), entry("removed", "2,20 * * * *")}, updates, SystemClock(), calls)
	})
	checkLines(t, calls.lines,
		"01T00:01:00 same runs 2000-01-01T00:01:00Z",
		"01T00:02:00 removed runs 2000-01-01T00:02:00Z",
		"01T00:21:00 same runs 2000-01-01T00:21:00Z",
		"01T00:22:00 changed runs 2000-01-01T00:22:00Z",
		"01T00:23:00 new runs 2000-01-01T00:23:00Z")
}
