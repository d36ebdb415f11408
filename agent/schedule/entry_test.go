package schedule

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/policies"
)

// Jitter is a pseudo-random delay of each run. Whatever its maximum, runs stay in order
// and are delayed by no more than that maximum.
func TestJitterKeepsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, err := Parse(drawExpression(t, rapid.Bool().Draw(t, "fixed")), rapid.SampledFrom(oracleZones).Draw(t, "zone"))
		if err != nil {
			return // the random expression is not a valid schedule
		}
		e := Entry{Name: rapid.String().Draw(t, "name"), Schedule: s, Settings: policies.Schedule{Jitter: time.Duration(rapid.Int64Range(0, int64(24*time.Hour)).Draw(t, "jitter"))}}
		start := time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "start"), 0)
		list := e.Upcoming(start, 50)
		for i, due := range list {
			late := due.Start.Sub(due.Occurrence.At)
			if late < 0 || late > e.Settings.Jitter || due.Start.Before(start) {
				t.Fatalf("%s from %v: run %v starts too early or exceeds the jitter", s, start, due)
			}
			if i > 0 && !list[i-1].Start.Before(due.Occurrence.At) {
				t.Fatalf("%s: run %v does not start before the scheduled time of the next run %v", s, list[i-1], due)
			}
		}
	})
}

// Upcoming includes a run that starts exactly at the given time, but not a run that
// started a nanosecond earlier.
func TestUpcomingIncludesStart(t *testing.T) {
	e := Entry{Name: "n", Schedule: mustParse(t, "0 2 * * *", "UTC"), Settings: policies.Schedule{Jitter: time.Hour}}
	all := e.Upcoming(testStart, 5)
	for i, due := range all {
		if got := e.Upcoming(due.Start, 1)[0]; got != due {
			t.Errorf("first run from %v = %v, want %v", due.Start, got, due)
		}
		if got := e.Upcoming(due.Start.Add(time.Nanosecond), 1)[0]; i < 4 && got != all[i+1] {
			t.Errorf("first run just after %v = %v, want %v", due.Start, got, all[i+1])
		}
	}
	if list := (Entry{}).Upcoming(testStart, 3); list != nil {
		t.Errorf("an entry without a schedule has upcoming runs %v, want none", list)
	}
}

// runHistory remembers the last historySize runs, so that they are not repeated after the
// clock is set back. The test adds ten runs too many, one per second. The runs at seconds
// 0 to 9 are therefore evicted, and the run at second 10 is the oldest that is
// remembered.
func TestRunHistoryEvictsOldest(t *testing.T) {
	var history runHistory
	for i := range historySize + 10 {
		history.add(time.Unix(int64(i), 0))
	}
	if len(history.order) != historySize || len(history.counts) != historySize {
		t.Errorf("history has %d times and %d counts, want historySize of each", len(history.order), len(history.counts))
	}
	const allowRepeats = false
	if occurrence, mayRun := history.checkRepeat(Occurrence{At: time.Unix(9, 0), Key: "k"}, allowRepeats); !mayRun || occurrence.Key != "k" {
		t.Errorf("an evicted run gives %v, %v; want it to count as not yet run", occurrence, mayRun)
	}
	if _, mayRun := history.checkRepeat(Occurrence{At: time.Unix(10, 0)}, allowRepeats); mayRun {
		t.Error("a recorded run was repeated")
	}
}

// Jitter is stable across versions, is a whole number of seconds, and is evenly
// distributed.
func TestJitter(t *testing.T) {
	name := Name("nightly", "receivers")
	if got := Jitter(name, "2026-05-28T02:00", 5*time.Minute); got != 105*time.Second {
		t.Errorf("jitter changed to %v; agents of different versions would disagree", got)
	}
	if got := Jitter(name, "2026-05-28T02:00", 999*time.Millisecond); got != 0 {
		t.Errorf("jitter with a maximum below one second = %v, want 0", got)
	}
	seen := make(map[time.Duration]int)
	for day := range 3000 {
		j := Jitter(name, testStart.AddDate(0, 0, day).Format(nominalKeyLayout), 9*time.Second)
		if j < 0 || j > 9*time.Second {
			t.Fatalf("jitter = %v, want between 0s and 9s", j)
		}
		seen[j]++
	}
	for j := range 10 {
		if n := seen[time.Duration(j)*time.Second]; n < 200 || n > 400 {
			t.Errorf("%d of 3000 runs are delayed by %d s, want about 300", n, j)
		}
	}
}
