package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// checkLines compares got with the wanted lines.
func checkLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Every night of a year has exactly one run, including the nights on which a daylight
// saving change skips or repeats 02:30.
func TestOneRunPerNight(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "30 2 * * *"
timezone = "Europe/Berlin"
jitter = "10m"`)
	runner := &fakeRunner{duration: time.Minute}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		days := testrun.Pick(100, 366) // includes the clock change in March
		if err := serve(t, time.Duration(days)*24*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
			t.Error(err)
		}
		var want []string
		for day := range days {
			want = append(want, time.Date(2000, 1, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)+"T02:30 done planned")
		}
		checkLines(t, ledgerRows(t, db, "ORDERS"), want...)
		if len(runner.runs) != len(want) {
			t.Errorf("%d runs, want %d", len(runner.runs), len(want))
		}
	})
}

// With two agents on one ledger, each scheduled run executes once per target.
func TestTwoAgents(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "10 * * * *"
timezone = "UTC"`, orders, mq.Target{Name: "STOCK", Platform: mq.IBMi})
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		runners := []*fakeRunner{{name: "a", db: openLedger(t, dir), duration: time.Minute}, {name: "b", db: openLedger(t, dir), duration: 90 * time.Second}}
		done := make(chan error)
		for _, runner := range runners {
			go func() { done <- serve(t, 48*time.Hour, &testAgent{Tasks: tasks, Ledger: runner.db, Run: runner.run}) }()
		}
		for range runners {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		var want []string
		for hour := range 48 {
			want = append(want, time.Date(2000, 1, 1, hour, 10, 0, 0, time.UTC).Format(time.RFC3339)+" done planned")
		}
		for _, target := range []string{"ORDERS", "STOCK"} {
			checkLines(t, ledgerRows(t, runners[0].db, target), want...)
			rows, err := runners[0].db.ScheduledRuns(t.Context(), target, "nightly/receivers", 0)
			for _, r := range rows {
				if r.Attempts != 1 {
					t.Errorf("%s on %s was started %d times, %v", r.Key, target, r.Attempts, err)
				}
			}
		}
		for _, runner := range runners {
			if err := runner.db.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// The agent is down during the runs at 02:00 and 03:00. When it starts again at 05:30, it
// catches up on the newer run if the schedule allows that.
func TestMissedRuns(t *testing.T) {
	const times = `cron = "0 1,2,3 * * *"
timezone = "UTC"
catch_up_within = `
	for name, test := range map[string]struct {
		schedule   string
		runs, rows []string
	}{
		"newest missed run is within the catch-up window": {times + `"3h"`,
			[]string{"01T01:00:00 2000-01-01T01:00", "01T05:30:00 2000-01-01T03:00 late 2h30m0s", "02T01:00:00 2000-01-02T01:00"},
			[]string{"2000-01-01T01:00 done planned", "2000-01-01T03:00 done planned", "2000-01-02T01:00 done planned"}},
		"newest missed run is too old to catch up": {times + `"2h"`,
			[]string{"01T01:00:00 2000-01-01T01:00", "02T01:00:00 2000-01-02T01:00"},
			[]string{"2000-01-01T01:00 done planned", "2000-01-02T01:00 done planned"}},
		"catch-up disabled": {`cron = "0 1,2,3 * * *"
timezone = "UTC"
catch_up_within = "0s"`,
			[]string{"01T01:00:00 2000-01-01T01:00", "02T01:00:00 2000-01-02T01:00"},
			[]string{"2000-01-01T01:00 done planned", "2000-01-02T01:00 done planned"}},
	} {
		t.Run(name, func(t *testing.T) {
			tasks := nightlyTasks(t, test.schedule)
			runner := &fakeRunner{duration: time.Minute}
			withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
				serveFor := func(d time.Duration) {
					if err := serve(t, d, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
						t.Error(err)
					}
				}
				time.Sleep(30 * time.Minute) // nothing is missed before the first start
				serveFor(time.Hour)
				time.Sleep(4 * time.Hour) // down from 01:30 to 05:30
				serveFor(time.Hour)
				serveFor(time.Hour) // a restart does not catch up again
				serveFor(18 * time.Hour)
				checkLines(t, runner.runs, test.runs...)
				checkLines(t, ledgerRows(t, db, "ORDERS"), test.rows...)
			})
		})
	}
}

// Runs are due every 5 minutes but take 12. One waits, and the next is skipped, also with two agents.
func TestOverlap(t *testing.T) {
	tasks := nightlyTasks(t, "cron = \"0,5,10 1 * * *\"\ntimezone = \"UTC\"")
	runner := &fakeRunner{duration: 12 * time.Minute}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var agents sync.WaitGroup
		for range 2 {
			agents.Go(func() {
				if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
					t.Error(err)
				}
			})
		}
		agents.Wait()
		checkLines(t, runner.runs, "01T01:00:00 2000-01-01T01:00", "01T01:12:00 2000-01-01T01:05")
	})
}

// A process died during the 01:00 run and left its lease. The next agent repeats the run
// when the lease expires.
func TestRunRepeatedAfterCrash(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`)
	runner := &fakeRunner{name: "old", duration: time.Minute, keepsLeases: true}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, time.Hour+time.Minute+10*time.Second, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
			t.Error(err)
		}
		checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T01:00 running ")
		restarted := &fakeRunner{name: "new", db: db, duration: time.Minute}
		if err := serve(t, time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: restarted.run}); err != nil {
			t.Error(err)
		}
		checkLines(t, restarted.runs, "01T01:02:25 2000-01-01T01:00")
		checkLines(t, ledgerRows(t, db, "ORDERS"), "2000-01-01T01:00 done planned")
	})
}

// A manual run (the holder "hand") takes the target's lease one second before the
// scheduled run. The scheduled run is delayed until the lease ends.
func TestTargetLocked(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`)
	for name, test := range map[string]struct {
		leaseTTL   time.Duration
		runs, rows []string
	}{
		"lease of a dead process expires":    {time.Minute, []string{"01T01:01:15 2000-01-01T01:00"}, []string{"2000-01-01T01:00 done planned"}},
		"lease of a live process stays held": {30 * time.Minute, []string{"01T01:30:15 2000-01-01T01:00"}, []string{"2000-01-01T01:00 done planned"}},
	} {
		t.Run(name, func(t *testing.T) {
			runner := &fakeRunner{}
			withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
				time.AfterFunc(time.Hour-time.Second, func() {
					_, err := db.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: "nightly/receivers", Holder: "hand", TTL: test.leaseTTL})
					if err != nil {
						t.Error(err)
					}
				})
				if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
					t.Error(err)
				}
				checkLines(t, runner.runs, test.runs...)
				checkLines(t, ledgerRows(t, db, "ORDERS"), test.rows...)
			})
		})
	}
}

// If one of two targets has a lease left by a dead process, the task runs on the free
// target at once and on the locked target later, exactly once on each.
func TestOneOfTwoTargetsLocked(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`, orders, mq.Target{Name: "STOCK", Platform: mq.IBMi})
	runner := &fakeRunner{duration: time.Second}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		time.AfterFunc(time.Hour-time.Second, func() {
			if _, err := db.Claim(t.Context(), ledger.ScheduledRun{Target: "STOCK", Task: "nightly/receivers", Holder: "hand", TTL: LeaseTTL}); err != nil {
				t.Error(err)
			}
		})
		if err := serve(t, 2*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T01:00:00 2000-01-01T01:00", "01T01:02:15 2000-01-01T01:00")
		for _, target := range []string{"ORDERS", "STOCK"} {
			checkLines(t, ledgerRows(t, db, target), "2000-01-01T01:00 done planned")
		}
	})
}

// The agent is stopped at 01:10, during a run that began at 01:00. Serve waits up to
// DefaultStopTimeout for the run.
func TestStop(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`)
	for name, test := range map[string]struct {
		duration      time.Duration // of the run
		ignoresCancel bool          // the run is in an action that cannot be interrupted
		endTime       string        // when Serve returns
		wantErr       string
	}{
		"stop arrives between actions":  {duration: time.Hour, endTime: "01:10:01", wantErr: "<nil>"},
		"stop arrives during an action": {duration: 10*time.Minute + 20*time.Second, ignoresCancel: true, endTime: "01:10:20", wantErr: "<nil>"},
		"action never ends": {
			duration: 2 * time.Hour, ignoresCancel: true, endTime: "01:11:10",
			wantErr: ErrStopTimeout.Error(),
		},
		"action ends just before the stop timeout": {duration: 10*time.Minute + 59*time.Second, ignoresCancel: true, endTime: "01:10:59", wantErr: "<nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			runner := &fakeRunner{duration: test.duration, ignoresCancel: test.ignoresCancel}
			withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
				var logs logBuffer
				err := serve(t, 70*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, Log: logs.logger()})
				if got := time.Now().UTC().Format(time.TimeOnly); got != test.endTime || fmt.Sprint(err) != test.wantErr {
					t.Errorf("Serve returned at %s with error %v, want %s and %s", got, err, test.endTime, test.wantErr)
				}
				if len(logs.lines("agent stopping", "reason=terminated")) != 1 {
					t.Errorf("want one \"agent stopping\" line, got log %q", logs.lines())
				}
				if !test.ignoresCancel && len(logs.lines("level=WARN", "run stopped", ": terminated")) != 1 {
					t.Errorf("want one \"run stopped\" warning, got log %q", logs.lines())
				}
				time.Sleep(3 * time.Hour) // let the stuck run end; synctest fails if goroutines remain
			})
		})
	}
}

// A run that waits for its action only during the grace period lets the agent stop in good order.
func TestStopEndsGracePeriod(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`)
	withLedger(t, &fakeRunner{}, func(t *testing.T, db *ledger.Ledger) {
		run := func(ctx context.Context, _ ScheduledRun) (record.Record, error) {
			<-operation.Finishing(ctx).Done()
			return withOutcome(record.Interrupted), ctx.Err()
		}
		var logs logBuffer
		err := serve(t, 70*time.Minute, &testAgent{Tasks: tasks, Ledger: db, Run: run, Log: logs.logger()})
		if got := time.Now().UTC().Format(time.TimeOnly); got != "01:11:00" || err != nil {
			t.Errorf("Serve returned at %s with error %v, want 01:11:00 and no error", got, err)
		}
	})
}

// A run that panics is logged as an error, and the next run still happens.
func TestPanicAffectsOnlyOneRun(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1,2 * * *"
timezone = "UTC"`)
	runner := &fakeRunner{}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var logs logBuffer
		a := &testAgent{Tasks: tasks, Ledger: db, Log: logs.logger(), Run: func(ctx context.Context, scheduled ScheduledRun) (record.Record, error) {
			if strings.HasSuffix(scheduled.Key, "T01:00") {
				panic("no such queue manager")
			}
			return runner.run(ctx, scheduled)
		}}
		if err := serve(t, 3*time.Hour, a); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T02:00:00 2000-01-01T02:00")
		if len(logs.lines("level=ERROR", "run panicked", "policy=nightly", "target=ORDERS", "task=receivers", "key=2000-01-01T01:00", "no such queue manager")) != 1 {
			t.Errorf("want one \"run panicked\" line, got log %q", logs.lines())
		}
	})
}

// A run that exceeds the schedule's timeout is cancelled and logged as failed.
func TestRunTimeout(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"
timeout = "20m"`)
	runner := &fakeRunner{duration: time.Hour}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		var logs logBuffer
		if err := serve(t, 3*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run, Log: logs.logger()}); err != nil {
			t.Error(err)
		}
		if len(logs.lines("level=ERROR", "run failed", "dur=20m1s", "the run exceeded the schedule's timeout of 20m0s")) != 1 {
			t.Errorf("want one \"run failed\" line that names the timeout, got log %q", logs.lines())
		}
	})
}

func TestServeFailsOnUnreadableLedger(t *testing.T) {
	tasks := nightlyTasks(t, `cron = "0 1 * * *"
timezone = "UTC"`)
	runner := &fakeRunner{db: openLedger(t, t.TempDir())}
	if err := runner.db.Close(); err != nil {
		t.Fatal(err)
	}
	err := serve(t, time.Hour, &testAgent{Tasks: tasks, Ledger: runner.db, Run: runner.run})
	if err == nil || !strings.Contains(err.Error(), "reading the run history of nightly/receivers on ibmi/ORDERS") {
		t.Errorf("Serve returned %v, want an error about reading the run history", err)
	}
}

// Three tasks in apply mode that are due on one target at the same time run one after the
// other. Dry runs do not wait. Each run takes 10 minutes, and the table lists the minute
// at which each task starts.
func TestSimultaneousTasks(t *testing.T) {
	for mode, starts := range map[string][]string{"apply": {"00", "10", "20"}, "plan": {"00", "00", "00"}} {
		var tasks []Task
		var want []string
		for i, start := range starts {
			task := nightlyTasks(t, "cron = \"0 2 * * *\"\ntimezone = \"UTC\"\nmode = \""+mode+"\"")[0]
			task.Name = fmt.Sprint("policy", i)
			tasks, want = append(tasks, task), append(want, "01T02:"+start+":00 2000-01-01T02:00")
		}
		runner := &fakeRunner{duration: 10 * time.Minute}
		withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
			if err := serve(t, 12*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: runner.run}); err != nil {
				t.Error(err)
			}
			checkLines(t, runner.runs, want...)
		})
	}
}

// A run that only has extents left to verify keeps no other task waiting, and learns when its own next run is due.
func TestVerificationDelaysNoRun(t *testing.T) {
	tasks := []Task{
		nightlyTasks(t, "cron = \"0,30 2 * * *\"\ntimezone = \"UTC\"\nmode = \"apply\"")[0],
		nightlyTasks(t, "cron = \"5 2 * * *\"\ntimezone = \"UTC\"\nmode = \"apply\"")[0],
	}
	tasks[1].Name = "other"
	runner := &fakeRunner{duration: time.Minute}
	verifyAfterwards := func(ctx context.Context, r ScheduledRun) (record.Record, error) {
		rec, err := runner.run(ctx, r)
		isAwaited := r.EndCleanUp()
		for i := 0; i < 55 && !isAwaited(); i++ {
			time.Sleep(50 * time.Second)
		}
		return rec, err
	}
	withLedger(t, runner, func(t *testing.T, db *ledger.Ledger) {
		if err := serve(t, 12*time.Hour, &testAgent{Tasks: tasks, Ledger: db, Run: verifyAfterwards}); err != nil {
			t.Error(err)
		}
		checkLines(t, runner.runs, "01T02:00:00 2000-01-01T02:00", "01T02:05:00 2000-01-01T02:05", "01T02:30:10 2000-01-01T02:30")
	})
}
