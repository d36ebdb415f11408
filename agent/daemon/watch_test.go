package daemon

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
)

const triggerSettings = applyInUTC + "\ntrigger {\nused_percent = 85\nmin_interval = \"1h\"\n}"

// fullFrom returns an Agent.UsedPercent that reaches the threshold at the given time of day,
// and then grows by two points an hour.
func fullFrom(timeOfDay string) func(context.Context, mq.Target) (int, error) {
	return func(context.Context, mq.Target) (int, error) {
		if time.Now().UTC().Format(time.TimeOnly) < timeOfDay {
			return 84, nil
		}
		return 85 + 2*time.Now().UTC().Hour(), nil
	}
}

// The disk keeps filling. Scheduled runs count for min_interval, and the blackout applies.
func TestSeveralAgentsRunATriggerOncePerInterval(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 2 * * *"`+triggerSettings+blackout("03:30", "04:20"))
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var agents sync.WaitGroup
		for _, delay := range []time.Duration{0, 0, 37 * time.Minute} { // the third learns of earlier runs from the ledger
			agents.Go(func() {
				time.Sleep(delay)
				if err := serve(t, 5*time.Hour-delay, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, UsedPercent: fullFrom("00:22")}); err != nil {
					t.Error(err)
				}
			})
		}
		agents.Wait() // no deadline: under synctest
		checkLines(t, runner.runs, "01T00:25:00 2000-01-01T00:25:00Z", "01T01:25:00 2000-01-01T01:25:00Z", "01T02:00:00 2000-01-01T02:00",
			"01T03:00:00 2000-01-01T03:00:00Z", "01T04:20:00 2000-01-01T04:20:00Z")
		checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T02:00 done planned") // catching up reads only these
	})
}

func TestSuppressedTriggerIsLoggedOncePerWindow(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 12 * * *"`+triggerSettings+blackout("00:10", "01:00")+blackout("01:30", "03:00"))
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var logs logBuffer
		if err := serve(t, 170*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Log: logs.logger(), Run: runner.run, UsedPercent: fullFrom("00:22")}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T01:00:00 2000-01-01T01:00:00Z")
		if lines := logs.lines("trigger cannot start", "% full"); len(lines) != 2 {
			t.Errorf("want one line for each window, got %q", lines)
		}
	})
}

func TestScheduledRunWaitsForTriggeredRun(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 2 * * *"`+triggerSettings)
	runner := &fakeRunner{duration: 6 * time.Minute}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, 150*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, UsedPercent: fullFrom("01:54")}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T01:55:00 2000-01-01T01:55:00Z", "01T02:01:00 2000-01-01T02:00")
	})
}

// The check of QM0 times out, QM1 has space, and the run on QM2 fails without a ledger row.
func TestTriggerTreatsTargetsSeparately(t *testing.T) {
	targets, _ := numberedTargets(3)
	tasks := nightlyTasks(t, `cron = "0 12 * * *"`+triggerSettings, targets...)
	withLedger(t, &fakeRunner{}, func(t *testing.T, db *ledger.Ledger) {
		var logs logBuffer
		var runs timeline
		if err := serve(t, 92*time.Minute, &testAgent{
			Tasks: tasks, Ledger: db, Log: logs.logger(),
			UsedPercent: func(_ context.Context, target mq.Target) (int, error) {
				if target.Name == "QM0" {
					time.Sleep(time.Minute)
					return 0, errors.New("timeout")
				}
				return map[string]int{"QM2": 97}[target.Name], nil
			},
			Run: func(_ context.Context, s ScheduledRun) (record.Record, error) {
				runs.add(s.Target.Name)
				return record.Record{}, errors.New("broken")
			},
		}); err != nil {
			t.Error(err)
		}
		checkLines(t, runs.lines, "00:00:00 QM2", "01:00:00 QM2") // it is too full to wait for growth
		for _, parts := range [][]string{{"the watch found a problem", "target=QM0"}, {"run failed", "T00:00:00Z", `trigger="the ASP is 97% full (threshold 85%)"`}} {
			if lines := logs.lines(parts...); len(lines) != 1 {
				t.Errorf("want one log line with %q, got %q", parts, lines)
			}
		}
	})
}

func TestTriggerOnZOSTargetsIsReported(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 12 * * *"`+triggerSettings)
	tasks[0].Targets = []mq.Target{{Name: "QSG1", Platform: mq.ZOS}} // as if the pattern were */*
	withLedger(t, &fakeRunner{}, func(t *testing.T, db *ledger.Ledger) {
		var logs logBuffer
		if err := serve(t, time.Hour, &testAgent{Tasks: tasks, Ledger: db, Log: logs.logger()}); err != nil {
			t.Error(err)
		}
		if len(logs.lines("trigger has no effect")) != 1 || len(logs.lines("level=ERROR")) > 0 {
			t.Errorf("want one warning and no error, got %q", logs.lines())
		}
	})
}

func TestDefaultTriggerRunsOnlyWhenUsageGrows(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 23 * * *\"\ntimezone = \"UTC\"")
	byHour := []int{79, 80, 81, 80, 81, 82, 82, 40, 80, 80}
	used := func(context.Context, mq.Target) (int, error) { return byHour[time.Now().UTC().Hour()], nil }
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, 599*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, UsedPercent: used}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T01:00:00 2000-01-01T01:00:00Z", "01T05:00:00 2000-01-01T05:00:00Z", "01T08:00:00 2000-01-01T08:00:00Z")
	})
}

// Neither a run that takes hours nor a blackout interrupts the watch.
func TestWatchContinues(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "10 0 * * *"`+applyInUTC+blackout("01:00", "03:00"))
	runner := &fakeRunner{duration: 2 * time.Hour}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var watches timeline
		if err := serve(t, 179*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, UsedPercent: func(context.Context, mq.Target) (int, error) {
			watches.add("watch")
			return 10, nil
		}}); err != nil {
			t.Error(err)
		}
		if len(watches.lines) != 36 {
			t.Errorf("want a watch every five minutes, got %q", watches.lines)
		}
	})
}

func TestOnlyOwnMeasuredLogTriggersItsTask(t *testing.T) {
	task := nightlyTasks(t, `cron = "0 2 * * *"`+triggerSettings)[0]
	full := usedDisk(disk.Log, 98)
	replica := full
	replica.Replica = true
	stale := full
	stale.Error = "df failed"
	for i, d := range []disk.Disk{full, replica, stale, full.As(disk.Errors), full.As(disk.Data)} {
		if used := triggerUsage(record.Watch{Disks: disk.List{d}}, &task); (used > 0) != (i == 0) {
			t.Errorf("%+v counts as %d%%", d, used)
		}
	}
}
