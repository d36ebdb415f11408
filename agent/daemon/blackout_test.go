package daemon

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

const applyInUTC = "\ntimezone = \"UTC\"\nmode = \"apply\""

// blackout returns the HCL of a blackout block.
func blackout(from, to string) string {
	return "\nblackout {\nfrom = \"" + from + "\"\nto = \"" + to + "\"\n}\n"
}

func TestBlackoutPostponesApplies(t *testing.T) {
	for name, test := range map[string]struct {
		schedule string
		duration time.Duration // of a run
		want     []string
	}{
		"one apply replaces those in the window": {
			`cron = "0 1,3,4 * * *"` + applyInUTC + blackout("01:30", "05:10"), 45 * time.Minute,
			[]string{"01T01:00:00 2000-01-01T01:00", "01T03:00:00 2000-01-01T03:00 in mode plan", "01T04:00:00 2000-01-01T04:00 in mode plan", "01T05:10:00 2000-01-01T04:00"},
		},
		"a run is due when the window ends": {
			`cron = "0 3,5 * * *"` + applyInUTC + blackout("01:30", "05:00"), time.Second,
			[]string{"01T03:00:00 2000-01-01T03:00 in mode plan", "01T05:00:00 2000-01-01T05:00"},
		},
		"windows follow each other": {
			`cron = "0 2 * * *"` + applyInUTC + blackout("01:30", "03:00") + blackout("2000-01-01 03:00", "2000-01-01 06:30"), time.Second,
			[]string{"01T02:00:00 2000-01-01T02:00 in mode plan", "01T06:30:00 2000-01-01T02:00"},
		},
		"the window prevents nothing": {
			`cron = "0 1 * * *"` + applyInUTC + blackout("01:30", "03:00"), time.Second,
			[]string{"01T01:00:00 2000-01-01T01:00"},
		},
		"a run is queued until the window has begun": {
			`cron = "0 1,2 * * *"` + applyInUTC + blackout("02:15", "03:00"), 90 * time.Minute,
			[]string{"01T01:00:00 2000-01-01T01:00", "01T03:00:15 2000-01-01T02:00"},
		},
		"the agent starts in the window": {
			`cron = "0 23 * * *"` + applyInUTC + blackout("1999-12-20", "2000-01-01 04:00"), time.Second,
			[]string{"01T04:00:00 1999-12-31T23:00"},
		},
		"mode plan changes nothing anyway": {
			"cron = \"0 2 * * *\"\ntimezone = \"UTC\"" + blackout("01:30", "03:00"), time.Second,
			[]string{"01T02:00:00 2000-01-01T02:00"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			tasks := nightlyTasks(t, test.schedule)
			runner := &fakeRunner{duration: test.duration}
			withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
				var logs logBuffer
				if err := serve(t, 7*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, Log: logs.logger()}); err != nil {
					t.Error(err)
				}
				checkLines(t, runner.runs, test.want...)
				checkLines(t, logs.lines("runs missed"))
			})
		})
	}
}

func TestUpcomingRunsAndDeadlineSkipBlackouts(t *testing.T) {
	task := nightlyTasks(t, "cron = \"* * * * *\"\nmode = \"apply\"\ntimezone = \"Europe/Berlin\""+blackout("2026-12-20", "2036-01-03")+blackout("23:00", "00:30"))[0]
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
