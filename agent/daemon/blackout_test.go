package daemon

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// blackout returns the HCL of a blackout block.
func blackout(from, to string) string {
	return "\nblackout {\nfrom = \"" + from + "\"\nto = \"" + to + "\"\n}\n"
}

// The run of 01:00 continues into the window. That of 03:00 is not started.
func TestRunInBlackoutIsSkipped(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 1,3,5 * * *\"\ntimezone = \"UTC\""+blackout("01:30", "05:00"))
	runner := &fakeRunner{duration: time.Hour}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, 7*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
			t.Error(err)
		}
		checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T01:00 done planned", "2000-01-01T05:00 done planned")
	})
}

// The run of 02:00 is due before the window, but is queued until 02:30.
func TestDelayedRunDoesNotStartInBlackout(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 1,2 * * *\"\ntimezone = \"UTC\""+blackout("02:15", "03:00"))
	runner := &fakeRunner{duration: 90 * time.Minute}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, 7*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T01:00:00 2000-01-01T01:00")
	})
}

func TestUpcomingRunsAndDeadlineSkipBlackouts(t *testing.T) {
	task := nightlyTasks(t, "cron = \"* * * * *\"\ntimezone = \"Europe/Berlin\""+blackout("2026-12-20", "2036-01-03")+blackout("23:00", "00:30"))[0]
	from := time.Date(2026, time.December, 19, 21, 59, 0, 0, time.UTC)
	var keys []string
	for _, due := range task.Upcoming(from, 2) {
		keys = append(keys, due.Occurrence.Key)
	}
	checkLines(t, keys, "2026-12-19T22:59:00+01:00", "2036-01-04T00:30:00+01:00")
	if got, want := task.Deadline(from), time.Date(2036, time.January, 4, 1, 30, 0, 0, time.UTC); !got.Equal(want) {
		t.Errorf("deadline %s, want %s", got, want)
	}
}
