package agent

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/policies"
)

// If a run is claimed before the next one is due, its scheduled time can be recovered
// from its key, in any zone and across clock changes.
func TestHandledUntil(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		expression := rapid.SampledFrom([]string{"30 2 * * *", "0 0 * * *", "*/20 * * * *", "15 1,2,3 * * *", "0 3 * * 0", "@every 90m", "0 0 29 2 *", "* * * * *"}).Draw(t, "cron")
		zone := rapid.SampledFrom([]string{"UTC", "Europe/Berlin", "America/Santiago", "Asia/Beirut", "Australia/Lord_Howe", "Pacific/Apia", "America/Havana"}).Draw(t, "zone")
		sched, err := schedule.Parse(expression, zone)
		if err != nil {
			t.Fatal(err)
		}
		// a time from 2010 to 2030
		from := time.Unix(rapid.Int64Range(1262304000, 1893456000).Draw(t, "from"), 0)
		occurrence, ok := sched.Next(from)
		next, more := sched.Next(occurrence.At)
		if !ok || !more {
			t.Fatal("no occurrences")
		}
		claimed := occurrence.At.Add(time.Duration(rapid.Int64Range(0, int64(next.At.Sub(occurrence.At))-1).Draw(t, "late")))
		row := ledger.ScheduledRunStatus{Key: occurrence.Key, At: claimed.UTC(), State: ledger.StateDone}
		if got := handledUntil(sched, row); !got.Equal(occurrence.At) {
			t.Errorf("%s %s: run %s claimed at %s: handled until %s", expression, zone, occurrence.Key, claimed, got)
		}
		row.State = ledger.StateRunning
		if again, _ := sched.Next(handledUntil(sched, row)); again.Key != occurrence.Key {
			t.Errorf("%s %s: %s never ended, and %s is next", expression, zone, occurrence.Key, again.Key)
		}
	})
}

func TestLoadHistory(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2000, 1, day, hour, 0, 0, 0, time.UTC) }
	row := func(key string, at time.Time, state string) ledger.ScheduledRunStatus {
		return ledger.ScheduledRunStatus{Key: key, At: at, State: state}
	}
	done := row("2000-01-03T01:00", at(3, 1), ledger.StateDone)
	for name, test := range map[string]struct {
		rows       fakeLedger
		last       time.Time
		unfinished string
	}{
		"no history":                {fakeLedger{"ORDERS": {}, "STOCK": {}}, time.Time{}, ""},
		"a new target":              {fakeLedger{"ORDERS": {done}, "STOCK": {}}, at(3, 1), ""},
		"one is behind":             {fakeLedger{"ORDERS": {done}, "STOCK": {row("2000-01-02T01:00", at(2, 5), ledger.StateMissed)}}, at(2, 1), ""},
		"clock was ahead":           {fakeLedger{"ORDERS": {row("2099-01-01T01:00", time.Date(2099, 1, 1, 1, 0, 0, 0, time.UTC), ledger.StateDone), done}, "STOCK": {}}, at(3, 1), ""},
		"only rows from the future": {fakeLedger{"ORDERS": {row("2099-01-01T01:00", time.Date(2099, 1, 1, 1, 0, 0, 0, time.UTC), ledger.StateDone)}, "STOCK": {}}, time.Time{}, ""},
		"schedule has changed":      {fakeLedger{"ORDERS": {row("2000-01-03T01:17", at(3, 2), ledger.StateDone)}, "STOCK": {}}, at(3, 2), ""},
		"run never ended":           {fakeLedger{"ORDERS": {row("2000-01-03T01:00", at(3, 1), ledger.StateRunning)}, "STOCK": {}}, at(3, 1).Add(-1), "2000-01-03T01:00"},
	} {
		sched, err := schedule.Parse("0 1 * * *", "UTC")
		if err != nil {
			t.Fatal(err)
		}
		task := Task{Policy: policies.Policy{Name: "p", Tasks: []policies.Task{{Name: "t"}}}, parsed: sched}
		task.Targets = append(task.Targets, orders, orders)
		task.Targets[1].Name = "STOCK"
		history, err := task.loadHistory(t.Context(), test.rows, at(4, 0))
		unfinished := ""
		if len(history.unfinished) > 0 {
			unfinished = history.unfinished[0]
		}
		if err != nil || !history.last.Equal(test.last) || unfinished != test.unfinished || len(history.unfinished) > 1 {
			t.Errorf("%s: last %s, unfinished %q, %v", name, history.last, history.unfinished, err)
		}
	}
}
