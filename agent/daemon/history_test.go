package daemon

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/policies"
)

// The ledger stores a scheduled run's key, such as "2000-01-03T01:00", and the time at
// which the run was claimed (started), but not its scheduled time. handledUntil must find
// the scheduled time from those two, in any zone and across clock changes, as long as the
// run was claimed before the next one was due. A run that never ended must be due again.
func TestHandledUntil(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		expression := rapid.SampledFrom([]string{"30 2 * * *", "0 0 * * *", "*/20 * * * *", "15 1,2,3 * * *", "0 3 * * 0", "@every 90m", "0 0 29 2 *", "* * * * *"}).Draw(t, "cron")
		zone := rapid.SampledFrom([]string{"UTC", "Europe/Berlin", "America/Santiago", "Asia/Beirut", "Australia/Lord_Howe", "Pacific/Apia", "America/Havana"}).Draw(t, "zone")
		sched, err := schedule.Parse(expression, zone)
		if err != nil {
			t.Fatal(err)
		}
		// from is a time between 2010 and 2030.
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
			t.Errorf("%s %s: run %s never ended and should be due again, but the next run is %s", expression, zone, occurrence.Key, again.Key)
		}
	})
}

// loadHistory finds the latest scheduled time up to which a task's runs were completed
// on both of its targets, ORDERS and STOCK. The task runs daily at 01:00, and the current time is 4 January
// 2000.
func TestLoadHistory(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2000, 1, day, hour, 0, 0, 0, time.UTC) }
	row := func(key string, claimed time.Time, state string) ledger.ScheduledRunStatus {
		return ledger.ScheduledRunStatus{Key: key, At: claimed, State: state}
	}
	done := row("2000-01-03T01:00", at(3, 1), ledger.StateDone)
	for name, test := range map[string]struct {
		rows     fakeLedger
		wantLast time.Time
	}{
		"no history":                                 {fakeLedger{"ORDERS": {}, "STOCK": {}}, time.Time{}},
		"a target without rows is ignored":           {fakeLedger{"ORDERS": {done}, "STOCK": {}}, at(3, 1)},
		"the target that is furthest behind decides": {fakeLedger{"ORDERS": {done}, "STOCK": {row("2000-01-02T01:00", at(2, 5), ledger.StateDone)}}, at(2, 1)},
		"a row from the future is ignored": {fakeLedger{
			"ORDERS": {row("2099-01-01T01:00", time.Date(2099, 1, 1, 1, 0, 0, 0, time.UTC), ledger.StateDone), done},
			"STOCK":  {},
		}, at(3, 1)},
		"only rows from the future": {fakeLedger{
			"ORDERS": {row("2099-01-01T01:00", time.Date(2099, 1, 1, 1, 0, 0, 0, time.UTC), ledger.StateDone)},
			"STOCK":  {},
		}, time.Time{}},
		"a key from an old schedule gives the time of the claim": {fakeLedger{"ORDERS": {row("2000-01-03T01:17", at(3, 2), ledger.StateDone)}, "STOCK": {}}, at(3, 2)},
		"run never ended": {fakeLedger{"ORDERS": {row("2000-01-03T01:00", at(3, 1), ledger.StateRunning)}, "STOCK": {}}, at(3, 1).Add(-time.Nanosecond)},
	} {
		sched, err := schedule.Parse("0 1 * * *", "UTC")
		if err != nil {
			t.Fatal(err)
		}
		task := Task{Policy: policies.Policy{Name: "p", Tasks: []policies.Task{{Name: "t"}}}, Schedule: sched}
		task.Targets = append(task.Targets, orders, orders)
		task.Targets[1].Name = "STOCK"
		if last, err := task.loadHistory(t.Context(), test.rows, at(4, 0)); err != nil || !last.Equal(test.wantLast) {
			t.Errorf("%s: got %s, error %v; want %s", name, last, err, test.wantLast)
		}
	}
}
