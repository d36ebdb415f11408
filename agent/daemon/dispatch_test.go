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

func withOutcome(outcome string, targets ...record.Target) record.Record {
	return record.Record{Run: record.Run{Outcome: outcome}, Targets: targets}
}

// QM0 hangs from 01:00 until the agent stops. Both runs of both tasks on QM1 are on time.
func TestHungTargetDelaysNoOther(t *testing.T) {
	targets, _ := numberedTargets(2)
	const settings = "timezone = \"UTC\"\nmode = \"apply\"\ncron = "
	tasks := slices.Concat(nightlyTasks(t, settings+`"0,10 1 * * *"`, targets...), nightlyTasks(t, settings+`"5,15 1 * * *"`, targets...))
	tasks[1].Policy.Name = "other"
	healthy, hung := &fakeRunner{duration: time.Second}, &fakeRunner{duration: 24 * time.Hour}
	withLedger(t, healthy, func(t *testing.T, db *ledger.Ledger) {
		hung.db = db
		if err := serve(t, 2*time.Hour, &Agent{Tasks: tasks, Ledger: db, Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
			if s.Task.Targets[0].Name == "QM0" {
				return hung.run(ctx, s)
			}
			return healthy.run(ctx, s)
		}}); err != nil {
			t.Error(err)
		}
		checkLines(t, healthy.runs, "01T01:00:00 2000-01-01T01:00", "01T01:05:00 2000-01-01T01:05", "01T01:10:00 2000-01-01T01:10", "01T01:15:00 2000-01-01T01:15")
		checkLines(t, ledgerRows(t, db, "QM0"), "2000-01-01T01:00 done planned", "2000-01-01T01:10 missed overlapped")
	})
}

// Enough targets hang to fill every slot. The others start after slowRun, maxParallelRuns at
// a time, and the log has a summary instead of a line for each.
func TestParallelRunsAreBounded(t *testing.T) {
	targets, db := numberedTargets(11 * maxParallelRuns)
	tasks := nightlyTasks(t, "cron = \"0 1 * * *\"\ntimezone = \"UTC\"\ntimeout = \"10m\"", targets...)
	var starts timeline
	var logs logBuffer
	synctest.Test(t, func(t *testing.T) {
		if err := serve(t, 2*time.Hour, &Agent{Tasks: tasks, Ledger: db, Log: logs.logger(), Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
			if slices.ContainsFunc(targets[:maxParallelRuns], func(t mq.Target) bool { return t.Name == s.Task.Targets[0].Name }) {
				<-ctx.Done()
				return record.Record{}, ctx.Err()
			}
			starts.add("start")
			time.Sleep(time.Second)
			return withOutcome(run.Planned), nil
		}}); err != nil {
			t.Error(err)
		}
	})
	var want []string
	for i := range 10 * maxParallelRuns {
		want = append(want, fmt.Sprintf("01:00:%d start", 30+i/maxParallelRuns))
	}
	checkLines(t, starts.lines, want...)
	if len(logs.lines("run completed")) > 0 || len(logs.lines("run failed")) != maxParallelRuns || len(logs.lines("task finished", "and 85 more", "failed=8 planned=80")) != 1 {
		t.Errorf("want the failures and a summary, got log %q", logs.lines())
	}
}

// The run at 01:00 fails a number of times. An attempt is logged as "last" unless the Runner
// was told that it would be retried.
func TestRetries(t *testing.T) {
	const daily = `cron = "0 1 * * *"` + "\n"
	unreachable := Result{Record: withOutcome(run.Failed, record.Target{Error: "no route", Failure: run.FailedConnection})}
	afterAction := Result{Record: withOutcome(run.Failed, record.Target{Error: "no route", Failure: run.FailedConnection, Actions: []record.Action{{Outcome: "unknown"}}})}
	noPlugin := Result{Err: &run.PluginError{Plugin: "journal", Err: errors.New("no such file")}}
	noRetryReasons := map[string]string{
		"plugin never starts": "retries (3)", "disabled": "retries (0)", "timeout": "after the timeout", "blackout": "blackout window", "next run": "next scheduled run",
	}
	twoAttempts := []string{"01:00:00 attempt", "01:00:30 last", "01:00:30 failed"}
	for name, test := range map[string]struct {
		schedule string
		failure  Result
		failures int
		want     []string
	}{
		"target returns":      {daily, unreachable, 2, []string{"01:00:00 attempt", "01:00:30 attempt", "01:01:30 attempt", "01:01:30 planned"}},
		"plugin never starts": {daily, noPlugin, 9, []string{"01:00:00 attempt", "01:00:30 attempt", "01:01:30 attempt", "01:03:30 last", "01:03:30 failed"}},
		"disabled":            {daily + "retries = 0", unreachable, 9, []string{"01:00:00 last", "01:00:00 failed"}},
		"action attempted":    {daily, afterAction, 9, []string{"01:00:00 attempt", "01:00:00 failed"}},
		"other error":         {daily, Result{Err: errors.New("invalid")}, 9, []string{"01:00:00 attempt", "01:00:00 failed"}},
		"timeout":             {daily + `timeout = "1m"`, unreachable, 9, twoAttempts},
		"blackout":            {daily + "blackout {\nfrom = \"01:01\"\nto = \"02:00\"\n}", unreachable, 9, twoAttempts},
		"next run":            {`cron = "0,1 1 * * *"`, unreachable, 2, append(slices.Clone(twoAttempts), "01:01:00 attempt", "01:01:00 planned")},
	} {
		t.Run(name, func(t *testing.T) {
			tasks := nightlyTasks(t, test.schedule+"\ntimezone = \"UTC\"")
			var events timeline
			var attempts atomic.Int64
			var logs logBuffer
			a := &Agent{Tasks: tasks, Ledger: fakeLedger{"ORDERS": {}}, Log: logs.logger(), OnResult: func(r Result) { events.add(r.outcome()) }}
			a.Run = func(_ context.Context, s ScheduledRun) (record.Record, error) {
				events.add(map[bool]string{true: "attempt", false: "last"}[s.WillRetry])
				if attempts.Add(1) <= int64(test.failures) {
					return test.failure.Record, test.failure.Err
				}
				return withOutcome(run.Planned), nil
			}
			synctest.Test(t, func(t *testing.T) {
				if err := serve(t, 3*time.Hour, a); err != nil {
					t.Error(err)
				}
			})
			checkLines(t, events.lines, test.want...)
			reason, want := noRetryReasons[name]
			if got := len(logs.lines("run failed", "no_retry=", reason)) == 1; got != want {
				t.Errorf("want the reason %q in the log:\n%s", reason, logs.lines())
			}
		})
	}
}

// The ledger is unavailable from before 01:00 until 01:20. The agent reports that once, and
// then performs both runs that were due meanwhile, although retries are disabled.
func TestRunsSurviveLedgerOutage(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0,5 1 * * *\"\ntimezone = \"UTC\"\nretries = 0\ntimeout = \"1m\"")
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var results timeline
		back := time.Now().Add(80 * time.Minute)
		if err := serve(t, 2*time.Hour, &Agent{
			Tasks: tasks, Ledger: db, OnResult: func(r Result) { results.add(r.Scheduled.Key + " " + r.outcome()) },
			Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
				if time.Now().Before(back) {
					return record.Record{}, fmt.Errorf("%w: %w", run.ErrNotRecorded, ledger.ErrUnavailable)
				}
				return runner.run(ctx, s)
			},
		}); err != nil {
			t.Error(err)
		}
		checkLines(t, results.lines, "01:02:15 2000-01-01T01:00 failed", "01:20:16 2000-01-01T01:00 planned", "01:20:17 2000-01-01T01:05 planned")
	})
}

// A short ledger outage is not a failure, however long the run has waited for a lock before.
func TestShortOutageAfterLock(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 1 * * *\"\ntimezone = \"UTC\"")
	var results timeline
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		if err := serve(t, 2*time.Hour, &Agent{
			Tasks: tasks, Ledger: fakeLedger{"ORDERS": {}}, OnResult: func(r Result) { results.add(r.outcome()) },
			Run: func(context.Context, ScheduledRun) (record.Record, error) {
				switch elapsed := time.Since(start); {
				case elapsed < 90*time.Minute:
					return record.Record{Run: record.Run{Outcome: run.Skipped, Skipped: []record.Skipped{{Reason: "locked"}}}}, nil
				case elapsed < 91*time.Minute:
					return record.Record{}, run.ErrNotRecorded
				}
				return withOutcome(run.Planned), nil
			},
		}); err != nil {
			t.Error(err)
		}
	})
	checkLines(t, results.lines, "01:31:15 planned")
}

// Another agent claims the run and dies, or this agent cannot release its own lease. Either
// way the run is performed when the lease has expired.
func TestUnfinishedRunIsTakenOver(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0 1 * * *\"\ntimezone = \"UTC\"")
	for _, ownLease := range []bool{false, true} {
		runner, first := &fakeRunner{}, &fakeRunner{keepsLeases: true}
		withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
			if err := serve(t, 2*time.Hour, &Agent{Tasks: tasks, Ledger: db, Run: func(ctx context.Context, s ScheduledRun) (record.Record, error) {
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

// With overlap = "skip", the agent that waits for a long run does not perform the run that
// the other agent skips.
func TestOverlapWithTwoAgents(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0,5 1 * * *\"\ntimezone = \"UTC\"")
	runner := &fakeRunner{duration: 7 * time.Minute}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var agents sync.WaitGroup
		for range 2 {
			agents.Go(func() {
				if err := serve(t, 2*time.Hour, &Agent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
					t.Error(err)
				}
			})
		}
		agents.Wait()
		checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T01:00 done planned", "2000-01-01T01:05 missed overlapped")
	})
}
