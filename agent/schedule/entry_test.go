package schedule

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Jitter is a pseudo-random delay of each run. Whatever its maximum, runs stay in order
// and are delayed by no more than that maximum.
func TestJitterKeepsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, err := Parse(drawExpression(t, rapid.Bool().Draw(t, "fixed")), rapid.SampledFrom(oracleZones).Draw(t, "zone"))
		if err != nil {
			return
		}
		e := Entry{Name: rapid.String().Draw(t, "name"), Schedule: s, Jitter: time.Duration(rapid.Int64Range(0, int64(24*time.Hour)).Draw(t, "jitter"))}
		start := time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "start"), 0)
		list := e.Upcoming(start, 50)
		for i, due := range list {
			late := due.Start.Sub(due.Occurrence.At)
			if late < 0 || late > e.Jitter || due.Start.Before(start) {
				t.Fatalf("%s from %v: %v", s, start, due)
			}
			if i > 0 && !list[i-1].Start.Before(due.Occurrence.At) {
				t.Fatalf("%s: %v and then %v", s, list[i-1], due)
			}
		}
	})
}

func TestUpcomingIncludesStart(t *testing.T) {
	e := Entry{Name: "n", Schedule: mustParse(t, "0 2 * * *", "UTC"), Jitter: time.Hour}
	all := e.Upcoming(testStart, 5)
	for i, due := range all {
		if got := e.Upcoming(due.Start, 1)[0]; got != due {
			t.Errorf("from %v: %v, want %v", due.Start, got, due)
		}
		if got := e.Upcoming(due.Start.Add(1), 1)[0]; i < 4 && got != all[i+1] {
			t.Errorf("just after %v: %v, want %v", due.Start, got, all[i+1])
		}
	}
	if list := (Entry{}).Upcoming(testStart, 3); list != nil {
		t.Errorf("an entry without a schedule has %v", list)
	}
}

func TestRunHistoryEvictsOldest(t *testing.T) {
	var history runHistory
	for i := range historySize + 10 {
		history.add(time.Unix(int64(i), 0))
	}
	if len(history.order) != historySize || len(history.counts) != historySize {
		t.Errorf("history has %d times and %d counts", len(history.order), len(history.counts))
	}
	if occurrence, ok := history.resolve(Occurrence{At: time.Unix(9, 0), Key: "k"}, false); !ok || occurrence.Key != "k" {
		t.Errorf("evicted run: %v, %v", occurrence, ok)
	}
	if _, ok := history.resolve(Occurrence{At: time.Unix(10, 0)}, false); ok {
		t.Error("a recorded run was repeated")
	}
}

func TestJitter(t *testing.T) {
	name := Name("nightly", "receivers")
	if got := Jitter(name, "2026-05-28T02:00", 5*time.Minute); got != 105*time.Second {
		t.Errorf("jitter changed to %v; agents of different versions would disagree", got)
	}
	if got := Jitter(name, "2026-05-28T02:00", 999*time.Millisecond); got != 0 {
		t.Errorf("less than a second: %v", got)
	}
	seen := make(map[time.Duration]int)
	for day := range 3000 {
		j := Jitter(name, testStart.AddDate(0, 0, day).Format(nominalKeyLayout), 9*time.Second)
		if j < 0 || j > 9*time.Second {
			t.Fatalf("jitter %v", j)
		}
		seen[j]++
	}
	for j := range 10 {
		if n := seen[time.Duration(j)*time.Second]; n < 200 || n > 400 {
			t.Errorf("%d of 3000 wait %d s", n, j)
		}
	}
}
