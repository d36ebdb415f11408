package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

const (
	failed          = "FAILED: task nightly/logs on QM1"
	resolved        = "RESOLVED: task nightly/logs on QM1"
	found           = "CRITICAL: structure-failed on QM1 (task nightly/logs)"
	findingResolved = "RESOLVED: structure-failed on QM1 (task nightly/logs)"
)

func structureFailed(text string) finding.Finding {
	return finding.ForTarget("QM1", finding.StructureFailed, "%s", text).About(strings.Fields(text)[0])
}

// withDaemon runs test on a fake clock that starts at midnight UTC.
func withDaemon(t *testing.T, channels string, test func(*testing.T, *fakeDaemon, *inbox)) {
	synctest.Test(t, func(t *testing.T) {
		in := &inbox{}
		test(t, startDaemon(t, openLedger(t), in, channels), in)
	})
}

func TestFindingIsSentOnce(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", structureFailed("APP1 failed 59 minutes ago at E0F1A2B3C4D5, see S0000012.LOG"), finding.New(finding.NotSaved, "a warning"))
		m := in.expect(t, time.Hour, found)
		wantText(t, m.Text, "APP1 failed", "What to do: ", "mqhk history ", "2000-01-01 00:00 UTC")
		d.run("QM1", "", structureFailed("APP1 failed 2 hours ago at E0F1A2B3FFFF, see S0000013.LOG"))
		in.expect(t, time.Hour)

		d.stop()
		d = startDaemon(t, d.ledger, in, hook("ops"))
		d.run("QM1", "", structureFailed("APP1 failed 3 hours ago in CF01"))
		in.expect(t, time.Hour)

		d.run("QM1", "", structureFailed("APP1 failed"), structureFailed("S2 failed"))
		wantText(t, in.expect(t, time.Hour, found).Text, "S2 failed")
		d.run("QM1", "", structureFailed("S2 failed"))
		in.expect(t, time.Hour)
		d.run("QM1", "", structureFailed("APP1 failed again"), structureFailed("S2 failed"))
		in.expect(t, time.Hour, found)
		d.run("QM1", "")
		wantText(t, in.expect(t, time.Hour, findingResolved).Text, "first seen 2000-01-01 00:00 UTC")
		d.run("QM1", "", structureFailed("APP1 failed"))
		in.expect(t, time.Hour, found)
	})
}

func TestIncompleteRunResolvesNothing(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", structureFailed("APP1 failed"))
		in.expect(t, time.Hour, found)
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour, failed)

		suspended := newResult("QM1", "")
		suspended.Record.Targets[0].Actions = []record.Action{{Kind: "delete", Outcome: "skipped"}}
		d.onResult(suspended)
		in.expect(t, time.Hour)
		d.run("QM1", "", finding.New(finding.NoResponse, "no response"))
		in.expect(t, time.Hour, "CRITICAL: no-response on QM1 (task nightly/logs)")
		d.run("QM1", "")
		in.expect(t, time.Hour, "3 resolved on QM1")
	})
}

func TestSkippedAndStoppedRunsAreIgnored(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		skipped, stopped := newResult("QM1", ""), newResult("QM1", "interrupted")
		skipped.Record.Targets, skipped.Record.Run.Skipped = nil, []record.Skipped{{Target: "QM1", AlreadyRun: true}}
		stopped.Err, stopped.Stopped = context.Canceled, true
		for _, titles := range [][]string{{failed}, nil} {
			d.onResult(skipped)
			d.onResult(stopped)
			in.expect(t, time.Hour)
			d.run("QM1", "connection refused")
			in.expect(t, time.Hour, titles...)
		}
	})
}

func TestFailedActionAndTimeoutAreFailures(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		action, timeout := newResult("QM1", ""), newResult("QM2", "")
		action.Record.Targets[0].Actions = []record.Action{{Kind: "delete", Object: "S0000001.LOG", Outcome: "failed", Evidence: "permission denied"}}
		timeout.Err = errors.New("the run exceeded the schedule's timeout")
		d.onResult(action)
		d.onResult(timeout)
		wantText(t, in.expect(t, time.Hour, "2 failed on QM1, QM2").Text, "S0000001.LOG: permission denied", "schedule's timeout")
	})
}

func TestEventsTargetsAndReminder(t *testing.T) {
	withDaemon(t, hook("ops", `on = ["failure"]`, `targets = ["*/QM1"]`, `remind = "3h"`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		for _, titles := range [][]string{{failed}, nil, nil, {failed}, nil} {
			d.run("QM1", "connection refused", structureFailed("APP1 failed"))
			d.run("QM2", "connection refused")
			in.expect(t, time.Hour-time.Second, titles...)
		}
		d.run("QM1", "")
		in.expect(t, time.Hour)
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour, failed)
	})
}

func TestTwoAgentsSendOneMessage(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, first *fakeDaemon, in *inbox) {
		in.before = func(context.Context, policies.Channel) error { time.Sleep(10 * time.Second); return nil }
		second := startDaemon(t, first.ledger, in, hook("ops"))
		first.run("QM1", "plugin did not start")
		second.run("QM1", "plugin did not start")
		in.expect(t, time.Hour, failed)

		// The first agent's success is older than the second agent's failure.
		second.run("QM3", "")
		time.Sleep(10 * time.Second)
		first.run("QM2", "")
		time.Sleep(time.Second)
		second.run("QM2", "connection refused")
		in.expect(t, time.Hour, "FAILED: task nightly/logs on QM2")

		second.run("QM1", "")
		in.expect(t, time.Hour, resolved)
	})
}

func TestLockOfKilledAgentExpires(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		must(d.ledger.LockChannel(t.Context(), "ops", "killed", 5*time.Minute))
		d.run("QM1", "connection refused")
		in.expect(t, 4*time.Minute)
		in.expect(t, 2*time.Minute, failed)
	})
}

func TestLedgerDown(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		working, closed := d.ledger, openLedger(t)
		closed.Close()
		d.setLedger(closed)
		unrecorded := newResult("QM1", "")
		unrecorded.Record, unrecorded.Err = record.Record{}, errors.New("claiming: database is closed")
		d.onResult(unrecorded)
		wantText(t, in.expect(t, time.Hour, failed).Text, "database is closed")
		d.onResult(unrecorded)
		in.expect(t, time.Hour)

		// Once the ledger is back, another agent can send the recovery.
		d.setLedger(working)
		in.expect(t, time.Hour)
		startDaemon(t, working, in, hook("ops")).run("QM1", "")
		in.expect(t, time.Hour, resolved)
	})
}

func wantAlarms(t *testing.T, d *fakeDaemon, want int) {
	t.Helper()
	if alarms := must(d.ledger.Alarms(t.Context())); len(alarms) != want {
		t.Fatalf("got alarms %v, want %d", alarms, want)
	}
}

func TestTemporaryErrorIsRetried(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.failWith(errors.New("503"))
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour)
		if in.attempts < 5 || in.attempts > 25 {
			t.Errorf("got %d attempts in an hour, want 5 to 25", in.attempts)
		}
		wantAlarms(t, d, 1)
		in.failWith(nil)
		in.expect(t, time.Hour, failed)
		wantAlarms(t, d, 0)
	})
}

func TestPermanentErrorWaitsForRunOrReload(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.failWith(backoff.Permanent(errors.New("404")))
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour)
		d.run("QM2", "")
		in.expect(t, time.Hour)
		if in.attempts != 2 {
			t.Errorf("got %d attempts, want one for each run", in.attempts)
		}
		wantAlarms(t, d, 1)
		in.failWith(nil)
		d.reload(hook("ops"))
		in.expect(t, time.Second, failed)
		wantAlarms(t, d, 0)
	})
}

func TestUndeliveredProblemIsSentAfterRestart(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.before = func(ctx context.Context, _ policies.Channel) error { <-ctx.Done(); return ctx.Err() }
		d.run("QM1", "connection refused")
		stopped := time.Now()
		d.stop()
		if waited := time.Since(stopped); waited != StopTimeout {
			t.Errorf("stop took %s of fake time, want %s", waited, StopTimeout)
		}
		wantAlarms(t, d, 1)
		in.failWith(nil)
		d = startDaemon(t, d.ledger, in, hook("ops"))
		d.run("QM1", "connection refused")
		d.stop()
		in.expect(t, 0, failed)
	})
}

func TestSlowChannelDelaysNoOther(t *testing.T) {
	withDaemon(t, hook("slow", `timeout = "10m"`, `group_wait = "0s"`)+hook("fast"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.before = func(ctx context.Context, config policies.Channel) error {
			if config.Name == "slow" {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		d.run("QM1", "connection refused")
		in.expect(t, 30*time.Second, failed)
		d.run("QM1", "")
		in.expect(t, 5*time.Minute, resolved)
	})
}

func TestReload(t *testing.T) {
	withDaemon(t, hook("old", `targets = ["*/QM1"]`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.onReload(daemon.ConfigStatus{Err: errors.New("site.hcl:3:1: unknown block")})
		wantText(t, in.expect(t, time.Hour, "FAILED: configuration reload on "+hostname()).Text, "site.hcl:3:1", "nothing is deleted")
		d.reload(hook("old"))
		in.expect(t, time.Hour, "RESOLVED: configuration reload on "+hostname())

		in.before = func(_ context.Context, config policies.Channel) error {
			return map[string]error{"old": errors.New("503")}[config.Name]
		}
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour)
		wantAlarms(t, d, 1)
		d.reload(hook("new"))
		d.run("QM1", "connection refused")
		in.expect(t, time.Hour, failed)
		wantAlarms(t, d, 0)
	})
}

func TestManyFailuresAreGrouped(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		for i := range 5000 {
			name, reason := fmt.Sprintf("QM%04d", i), "connection refused"
			if i%2 == 1 {
				reason = fmt.Sprint(i, strings.Repeat(" long", 200))
			}
			d.run(name, name+": "+reason)
			time.Sleep(61 * time.Millisecond)
		}
		d.run("ZZ", "", structureFailed("APP1 failed"))
		m := in.expect(t, time.Hour, "492 failed on QM0000, QM0001, QM0002 and 489 more", "4,508 failed, 1 critical on QM0492, QM0493, QM0494 and 4,506 more")
		wantText(t, m.Text, "and 2,249 more\n  On QM0492: connection refused", "FAILED: 2,251 more on ", "CRITICAL: structure-failed on ZZ")
		if size := len(must(json.Marshal(m))); len(m.Text) > 4000 || size > 50_000 || m.Counts[policies.OnFailure] != 4508 {
			t.Errorf("got %d bytes of text, %d of JSON and counts %v", len(m.Text), size, m.Counts)
		}
	})
}

func TestManyWarningsHideNone(t *testing.T) {
	var events []Event
	for _, code := range []string{"a", "b", "c", "d", "e", string(finding.DiskFilling)} {
		events = append(events, Event{Type: eventWarning, Target: "QM1", Code: code})
	}
	events[len(events)-1].Target = "QM2" // sorts last
	wantText(t, newMessage(typeSummary, policies.Channel{}, "", events, "").Text, "WARNING: 2 more on QM1, QM2\n  Findings: e, disk-filling")
}

func TestSummary(t *testing.T) {
	channel := hook("ops", `on = ["summary"]`, `summary_at = "07:30"`, `timezone = "Europe/Berlin"`, `targets = ["*/QM1", "*/QM2", "*/QM3", "*/QM4"]`)
	withDaemon(t, channel, func(t *testing.T, d *fakeDaemon, in *inbox) {
		l := d.ledger
		second := startDaemon(t, l, in, channel)
		in.expect(t, 2*time.Hour)
		recordRun(t, l, newResult("QM1", "disk error").Record)
		recordRun(t, l, newResult("QM3", "", finding.New(finding.NoResponse, "no response")).Record)
		recordRun(t, l, newResult("QM2", "connection refused").Record)
		restore := newResult("QM4", "no such copy").Record
		restore.Targets[0].Policy = operation.ManualPolicy
		recordRun(t, l, restore)
		for _, target := range []string{"QM1", "QM5"} {
			rec := newResult(target, "", finding.New(finding.NotSaved, "not saved"), finding.New(finding.DiskFilling, "91%% used")).Record
			rec.Targets[0].Totals = record.Totals{Delete: 5, BytesFreed: 5 << 30}
			rec.Targets[0].ReadBack = &record.ReadBack{Deleted: 3, BytesFreed: 3 << 30}
			recordRun(t, l, rec)
		}
		in.expect(t, 4*time.Hour+29*time.Minute)
		m := in.expect(t, time.Hour, "summary: 1 failed, 1 critical, 1 not run, 2 warnings")
		wantText(t, m.Text, "to 2000-01-01 07:30 CET: 4 runs (3 unsuccessful), 3 segments deleted, 3.0 GiB freed",
			"on QM2\n  connection refused", "CRITICAL: no-response on QM3", "on QM4\n  No run in mode plan has succeeded",
			"WARNING: disk-filling on QM1 (task nightly/logs)\n  91% used\n  What to do: ")

		// A restart repeats no summary, and only the latest is sent after an outage.
		d.stop()
		second.stop()
		d = startDaemon(t, l, in, channel)
		in.expect(t, time.Hour)
		d.stop()
		time.Sleep(48 * time.Hour)
		startDaemon(t, l, in, channel)
		wantText(t, in.expect(t, time.Hour, "summary: 1 failed, 1 critical, 2 not run, 2 warnings").Text,
			"From 2000-01-02 07:30 CET to 2000-01-03 07:30 CET: 0 runs", "on QM1\n  The last scheduled run was missed")

		l.Close()
		in.expect(t, 24*time.Hour, "summary: the ledger cannot be read")
	})
}
