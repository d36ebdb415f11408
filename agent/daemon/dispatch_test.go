package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// numberedTargets returns the targets QM0, QM1 and so on, and an empty ledger for them.
func numberedTargets(count int) ([]mq.Target, fakeLedger) {
	targets, db := make([]mq.Target, count), fakeLedger{}
	for i := range targets {
		targets[i] = mq.Target{Name: fmt.Sprint("QM", i), Platform: mq.IBMi}
		db[targets[i].Name] = nil
	}
	return targets, db
}

// timeline collects events with the time of day at which they happen.
type timeline struct {
	mu    sync.Mutex
	lines []string
}

func (l *timeline) add(event string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, time.Now().UTC().Format(time.TimeOnly)+" "+event)
}

func withOutcome(outcome record.Outcome, targets ...record.Target) record.Record {
	return record.Record{Run: record.Run{Outcome: outcome}, Targets: targets}
}

// QM0 hangs from 01:00 until the agent stops. Both runs of both tasks on QM1 are on time.
func TestHungTargetDelaysNoOther(t *testing.T) {
	targets, _ := numberedTargets(2)
	const settings = "timezone = \"UTC\"\nmode = \"apply\"\ncron = "
	tasks := slices.Concat(nightlyTasks(t, settings+`"0,10 1 * * *"`, targets...), nightlyTasks(t, settings+`"5,15 1 * * *"`, targets...))
	tasks[1].Name = "other"
	healthy, hung := &fakeRunner{duration: time.Second}, &fakeRunner{duration: 24 * time.Hour}
	withLedger(t, healthy, func(t *testing.T, db *ledger.Ledger) {
		hung.db = db
		if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
			if s.Target.Name == "QM0" {
				return hung.run(ctx, s)
			}
			return healthy.run(ctx, s)
		}}); err != nil {
			t.Error(err)
		}
		checkLines(t, healthy.runs, "01T01:00:00 2000-01-01T01:00", "01T01:05:00 2000-01-01T01:05", "01T01:10:00 2000-01-01T01:10", "01T01:15:00 2000-01-01T01:15")
		checkLines(t, ledgerRows(t, db, "QM0"), "2000-01-01T01:00 done interrupted")
	})
}

// Enough targets hang to fill every slot. The others start after slowRun, maxParallelRuns at
// a time.
func TestParallelRunsAreBounded(t *testing.T) {
	targets, db := numberedTargets(11 * maxParallelRuns)
	tasks := nightlyTasks(t, "cron = \"0 1 * * *\"\ntimezone = \"UTC\"\ntimeout = \"10m\"", targets...)
	var starts timeline
	var started atomic.Int64
	var logs logBuffer
	synctest.Test(t, func(t *testing.T) {
		if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Log: logs.logger(), Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
			if started.Add(1) <= maxParallelRuns {
				<-ctx.Done()
				return record.Record{}, ctx.Err()
			}
			starts.add("start")
			time.Sleep(time.Second)
			return withOutcome(record.Planned), nil
		}}); err != nil {
			t.Error(err)
		}
	})
	var want []string
	for i := range 10 * maxParallelRuns {
		want = append(want, fmt.Sprintf("01:00:%d start", 30+i/maxParallelRuns))
	}
	checkLines(t, starts.lines, want...)
	if len(logs.lines("run failed")) != maxParallelRuns {
		t.Errorf("want the failures, got log %q", logs.lines())
	}
}

// The run at 01:00 fails a number of times. An attempt is logged as "last" unless the Runner
// was told that it would be retried.
func TestRetries(t *testing.T) {
	const daily = `cron = "0 1 * * *"` + "\n"
	unreachable := result{rec: withOutcome(record.Failed, record.Target{Error: "no route", Failure: record.FailedConnection})}
	afterAction := result{rec: withOutcome(record.Failed, record.Target{Error: "no route", Failure: record.FailedConnection, Actions: []record.Action{{Outcome: "unknown"}}})}
	noPlugin := result{err: &run.PluginError{Plugin: "journal", Err: errors.New("no such file")}}
	twoAttempts := []string{"01:00:00 attempt", "01:00:30 last", "01:00:30 failed"}
	for name, test := range map[string]struct {
		schedule string
		failure  result
		failures int
		want     []string
	}{
		"target returns":      {daily, unreachable, 2, []string{"01:00:00 attempt", "01:00:30 attempt", "01:01:30 attempt", "01:01:30 planned"}},
		"plugin never starts": {daily, noPlugin, 9, []string{"01:00:00 attempt", "01:00:30 attempt", "01:01:30 attempt", "01:03:30 last", "01:03:30 failed"}},
		"disabled":            {daily + "retries = 0", unreachable, 9, []string{"01:00:00 last", "01:00:00 failed"}},
		"action attempted":    {daily, afterAction, 9, []string{"01:00:00 attempt", "01:00:00 failed"}},
		"other error":         {daily, result{err: errors.New("invalid")}, 9, []string{"01:00:00 attempt", "01:00:00 failed"}},
		"timeout":             {daily + `timeout = "1m"`, unreachable, 9, twoAttempts},
		"blackout":            {daily + `mode = "apply"` + blackout("01:01", "02:00"), unreachable, 2, []string{"01:00:00 attempt", "01:00:30 attempt", "02:00:45 attempt", "02:00:45 planned"}},
		"next run":            {`cron = "0,1 1 * * *"`, unreachable, 2, append(slices.Clone(twoAttempts), "01:01:00 attempt", "01:01:00 planned")},
	} {
		t.Run(name, func(t *testing.T) {
			tasks := nightlyTasks(t, test.schedule+"\ntimezone = \"UTC\"")
			var events timeline
			var attempts atomic.Int64
			a := &testAgent{Tasks: tasks, Ledger: fakeLedger{"ORDERS": {}}, OnOutcome: events.add}
			a.Run = func(_ context.Context, s ScheduledRun) (record.Record, error) {
				events.add(map[bool]string{true: "attempt", false: "last"}[s.WillRetry])
				if attempts.Add(1) <= int64(test.failures) {
					return test.failure.rec, test.failure.err
				}
				return withOutcome(record.Planned), nil
			}
			synctest.Test(t, func(t *testing.T) {
				if err := serve(t, 3*time.Hour, a); err != nil {
					t.Error(err)
				}
			})
			checkLines(t, events.lines, test.want...)
		})
	}
}

// The ledger is unavailable from before 01:00 until 01:20. The agent
// then performs both runs that were due meanwhile, although retries are disabled.
func TestRunsSurviveLedgerOutage(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0,5 1 * * *\"\ntimezone = \"UTC\"\nretries = 0\ntimeout = \"1m\"")
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var results timeline
		back := time.Now().Add(80 * time.Minute)
		if err := serve(t, 2*time.Hour, &testAgent{
			Tasks: tasks, Ledger: db, OnOutcome: results.add,
			Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
				if time.Now().Before(back) {
					return record.Record{}, fmt.Errorf("%w: %w", run.ErrNotRecorded, ledger.ErrUnavailable)
				}
				return runner.run(ctx, s)
			},
		}); err != nil {
			t.Error(err)
		}
		checkLines(t, results.lines, "01:20:16 planned", "01:20:17 planned")
	})
}

// Another agent claims the run and dies, or this agent cannot release its own lease. Either
// way the run is performed when the lease has expired.
func TestUnfinishedRunIsTakenOver(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 1 * * *\"\ntimezone = \"UTC\"")
	for _, ownLease := range []bool{false, true} {
		runner, first := &fakeRunner{}, &fakeRunner{keepsLeases: true}
		withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
			if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
				if first.db == nil {
					first.db = db
					if rec, err := first.run(ctx, s); ownLease {
						return rec, err
					}
				}
				return runner.run(ctx, s)
			}}); err != nil {
				t.Error(err)
			}
			checkLines(t, runner.runs, "01T01:02:15 2000-01-01T01:00")
			checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T01:00 done planned")
		})
	}
}

// On z/OS, a clean-up from 01:00 to 02:30 delays neither of the structure backups in that time.
func TestCleanUpDelaysNoBackup(t *testing.T) {
	const settings = "timezone = \"UTC\"\nmode = \"apply\"\ncron = "
	tasks := slices.Concat(nightlyTasks(t, settings+`"0 1 * * *"`), nightlyTasks(t, settings+`"15,45 1 * * *"`))
	tasks[1].Name = "backup"
	tasks[1].Policy.Tasks = []policies.Task{{Name: "backup", Plugin: "cfbackup"}}
	for i := range tasks {
		tasks[i].Targets = []mq.Target{{Name: "QSG1", Platform: mq.ZOS, Group: true}}
	}
	var starts timeline
	synctest.Test(t, func(t *testing.T) {
		if err := serve(t, 3*time.Hour, &testAgent{Tasks: tasks, Ledger: fakeLedger{"QSG1": nil}, Run: func(_ context.Context, s ScheduledRun) (record.Record, error) {
			starts.add(s.Task.Name)
			if s.Task.Name != "backup" {
				time.Sleep(90 * time.Minute)
			}
			return withOutcome(record.Done), nil
		}}); err != nil {
			t.Error(err)
		}
	})
	checkLines(t, starts.lines, "01:00:00 nightly/receivers", "01:15:00 backup", "01:45:00 backup")
}

// A third-party plugin that hangs on more targets than there are slots delays no clean-up.
func TestCustomTaskDelaysNoCleanUp(t *testing.T) {
	var targets []mq.Target
	db := fakeLedger{}
	for i := range 2 * maxParallelRuns {
		targets = append(targets, mq.Target{Name: fmt.Sprint("QM", i), Platform: mq.IBMi})
		db[targets[i].Name] = nil
	}
	const settings = "timezone = \"UTC\"\nmode = \"apply\"\ncron = "
	tasks := slices.Concat(
		nightlyTasksOf(t, "watcher", settings+`"0 1 * * *"`, targets...),
		nightlyTasks(t, settings+`"0 1 * * *"`, targets...),
	)
	tasks[0].Name = "watcher"
	var starts timeline
	synctest.Test(t, func(t *testing.T) {
		if err := serve(t, 3*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: func(_ context.Context, s ScheduledRun) (record.Record, error) {
			if s.Task.Name == "watcher" {
				time.Sleep(10 * time.Minute)
			} else {
				starts.add("clean-up")
				time.Sleep(time.Second)
			}
			return withOutcome(record.Done), nil
		}}); err != nil {
			t.Error(err)
		}
	})
	checkLines(t, slices.Compact(starts.lines), "01:00:00 clean-up", "01:00:01 clean-up")
}
