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

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

const (
	failed   = "CRITICAL: task-failed on QM1 (task nightly/logs)"
	resolved = "RESOLVED: task-failed on QM1 (task nightly/logs)"

	awhile          = 10 * time.Minute // longer than group_interval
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

func TestWarningsAreSentUnlessLeftOut(t *testing.T) {
	for on, want := range map[string]string{"": "1 critical, 1 warning on QM1", `on = ["critical", "resolved"]`: found} {
		withDaemon(t, hook("ops", on), func(t *testing.T, d *fakeDaemon, in *inbox) {
			d.run("QM1", "", structureFailed("APP1 failed"), finding.New(finding.NotSaved, "a warning"))
			in.expect(t, awhile, want)
		})
	}
}

func TestFindingIsSentOnce(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", structureFailed("APP1 failed 59 minutes ago at E0F1A2B3C4D5, see S0000012.LOG"))
		m := in.expect(t, awhile, found)
		wantText(t, m.Text, "APP1 failed", "What to do: ", "mqhk history ")
		d.run("QM1", "", structureFailed("APP1 failed 2 hours ago at E0F1A2B3FFFF, see S0000013.LOG"))
		in.expect(t, awhile)

		d.stop()
		d = startDaemon(t, d.ledger, in, hook("ops"))
		d.run("QM1", "", structureFailed("APP1 failed 3 hours ago in CF01"))
		in.expect(t, awhile)

		d.run("QM1", "", structureFailed("APP1 failed"), structureFailed("S2 failed"))
		wantText(t, in.expect(t, awhile, found).Text, "S2 failed")
		d.run("QM1", "", structureFailed("S2 failed"))
		wantText(t, in.expect(t, awhile, findingResolved).Text, "APP1 is no longer", "First seen: 2000-01-01 00:00 UTC")
		d.run("QM1", "", structureFailed("APP1 failed again"), structureFailed("S2 failed"))
		in.expect(t, awhile, found)
		d.run("QM1", "")
		in.expect(t, awhile, "2 resolved on QM1")
		d.run("QM1", "", structureFailed("APP1 failed"))
		in.expect(t, awhile, found)
	})
}

func TestRunResolvesOnlyWhatItHasChecked(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", structureFailed("APP1 failed"))
		in.expect(t, awhile, found)
		d.run("QM1", "connection refused")
		in.expect(t, awhile, failed)

		d.run("QM1", "", finding.New(finding.NoResponse, "no response"))
		in.expect(t, awhile, "1 critical, 1 resolved on QM1") // the connection works again
		d.run("QM1", "")
		wantText(t, in.expect(t, awhile, "2 resolved on QM1").Text, "structure-failed")
	})
}

func TestTwoAgentsSendOneMessage(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, first *fakeDaemon, in *inbox) {
		in.before = func(context.Context, policies.Channel) error { time.Sleep(10 * time.Second); return nil }
		second := startDaemon(t, first.ledger, in, hook("ops"))
		first.run("QM1", "plugin did not start")
		second.run("QM1", "plugin did not start")
		in.expect(t, awhile, failed)

		second.run("QM1", "")
		in.expect(t, awhile, resolved)
		first.stop()
		second.run("QM1", "plugin did not start")
		in.expect(t, awhile, failed)

		// Another agent sends "resolved", and the problem returns before this one has looked.
		if err := second.ledger.UnlockChannel(t.Context(), "ops", "", entries{must(second.ledger.Notified(t.Context(), "ops"))[0].NotifiedKey: nil}); err != nil {
			t.Fatal(err)
		}
		in.expect(t, awhile, failed)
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

func wantAlarms(t *testing.T, d *fakeDaemon, want int) {
	t.Helper()
	if alarms := must(d.ledger.Alarms(t.Context())); len(alarms) != want {
		t.Fatalf("got alarms %v, want %d", alarms, want)
	}
}

func TestFailedDeliveryIsRetried(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.failWith(errors.New("503"))
		d.run("QM1", "connection refused")
		in.expect(t, awhile)
		if in.attempts < 5 || in.attempts > 25 {
			t.Errorf("got %d attempts in ten minutes, want 5 to 25", in.attempts)
		}
		wantAlarms(t, d, 1)
		in.failWith(nil)
		in.expect(t, awhile, failed)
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
	withDaemon(t, hook("slow", `timeout = "10m"`)+hook("fast"), func(t *testing.T, d *fakeDaemon, in *inbox) {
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
		in.before = func(_ context.Context, config policies.Channel) error {
			return map[string]error{"old": errors.New("503")}[config.Name]
		}
		d.run("QM1", "connection refused")
		in.expect(t, awhile)
		wantAlarms(t, d, 1)
		d.reload(hook("new"))
		d.run("QM1", "connection refused")
		in.expect(t, awhile, failed)
		wantAlarms(t, d, 0)
	})
}

func TestManyWarningsHideNone(t *testing.T) {
	var events []Event
	for _, code := range []string{"a", "b", "c", "d", "e", string(finding.DiskFilling)} {
		events = append(events, newEvent(fleet.Finding{Target: "QM1", Code: finding.Code(code), Severity: finding.Warning}))
	}
	events[len(events)-1].Target = "QM2" // sorts last
	wantText(t, newMessage(typeSummary, policies.Channel{}, "", events, "").Text, "WARNING: 2 more on QM1, QM2\n  Findings: e, disk-filling")
}

func TestEventsTargetsAndReminder(t *testing.T) {
	withDaemon(t, hook("ops", `on = ["critical"]`, `targets = ["*/QM1"]`, `remind = "30m"`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "connection refused")
		d.run("QM2", "connection refused")
		for _, titles := range [][]string{{failed}, nil, nil, {failed}} {
			in.expect(t, awhile, titles...)
		}
		d.run("QM1", "")
		in.expect(t, awhile)
		d.run("QM1", "connection refused")
		in.expect(t, awhile, failed)
	})
}

func TestFailureIsSentAfterItsRetries(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.retrying.Store(true)
		d.run("QM1", "connection refused")
		in.expect(t, awhile)
		d.retrying.Store(false)
		in.expect(t, awhile, failed)
		d.retrying.Store(true)
		d.show(nil, reported("nightly/logs", finding.TaskFailed, "nightly/logs"))
		in.expect(t, awhile) // a retry does not resolve it
	})
}

func TestLedgerDown(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "connection refused")
		in.expect(t, awhile, failed)
		d.ledger.Close()
		in.expect(t, checkInterval())
		wantText(t, in.expect(t, time.Hour, "CRITICAL: ledger-broken").Text, "database is closed")
	})
}

func TestManyFailuresAreGrouped(t *testing.T) {
	var events []Event
	for i := range 5000 {
		events = append(events, newEvent(fleet.Finding{Target: fmt.Sprintf("QM%04d", i), Finding: finding.New(finding.TaskFailed, "%s", strings.Repeat("long ", 200))}))
	}
	m := newAlert(policies.Channel{}, append(events, newEvent(fleet.Finding{Target: "ZZ", Finding: structureFailed("APP1 failed")})))
	wantText(t, m.Text, "5,001 critical on QM0000, QM0001, QM0002 and 4,998 more", "QM0001: long", "and 4,997 more", "CRITICAL: structure-failed on ZZ")
	if size := len(must(json.Marshal(m))); len(m.Text) > 4000 || size > 50_000 {
		t.Errorf("got %d bytes of text and %d of JSON", len(m.Text), size)
	}
}

func TestSummary(t *testing.T) {
	channel := hook("ops", `on = ["summary"]`, `summary_at = "01:15"`, `timezone = "Europe/Berlin"`, `targets = ["*/QM1", "*/QM2", "*/QM3"]`)
	withDaemon(t, channel, func(t *testing.T, d *fakeDaemon, in *inbox) {
		second := startDaemon(t, d.ledger, in, channel)
		d.run("QM2", "connection refused")
		for _, target := range []string{"QM1", "QM5"} {
			d.record(record.Target{
				Name: target, Findings: []finding.Finding{finding.New(finding.DiskFilling, "91%% used")},
				Totals: record.Totals{Segments: 5, Delete: 3, Keep: 2, BytesFreed: 3 << 30}, ReadBack: &record.ReadBack{Deleted: 3, BytesFreed: 3 << 30},
			})
		}
		in.expect(t, awhile)
		wantText(t, in.expect(t, awhile, "summary: 1 critical, 1 warning").Text, "to 2000-01-01 01:15 CET: 2 runs (1 unsuccessful), 3 segments deleted, 3.0 GiB freed",
			"connection refused", "WARNING: disk-filling on QM1 (task nightly/logs)\n  91% used\n  What to do: ")

		// A restart repeats no summary, and only the latest is sent after an outage.
		d.stop()
		second.stop()
		startDaemon(t, d.ledger, in, channel).stop()
		time.Sleep(48 * time.Hour)
		startDaemon(t, d.ledger, in, channel)
		wantText(t, in.expect(t, awhile, "summary: 3 critical, 1 warning").Text, "From 2000-01-02 01:15 CET to 2000-01-03 01:15 CET: 0 runs", "run-overdue on QM1, QM2")
	})
}

func TestWarningIsSentAgainWhenItsSeverityChanges(t *testing.T) {
	const subject = ": disk-filling on QM1 (task nightly/logs)"
	disk := finding.New(finding.DiskFilling, "the disk is filling")
	withDaemon(t, hook("ops", `on = ["critical", "warning", "resolved"]`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", disk.WithUsage(85))
		in.expect(t, awhile, "WARNING"+subject)
		d.run("QM1", "", disk.WithUsage(86))
		in.expect(t, awhile)
		d.run("QM1", "", finding.New(finding.DiskFilling, "another message"), disk.WithUsage(99))
		in.expect(t, awhile, "CRITICAL"+subject)
		d.run("QM1", "", disk.WithUsage(85))
		in.expect(t, awhile, "WARNING"+subject)
		d.run("QM1", "")
		in.expect(t, awhile, "RESOLVED"+subject)
	})
	withDaemon(t, hook("ops", `on = ["warning", "resolved"]`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.run("QM1", "", disk.WithUsage(85))
		in.expect(t, awhile, "WARNING"+subject)
		d.run("QM1", "", disk.WithUsage(99))
		in.expect(t, awhile) // worse is not resolved
	})
}

// show makes a target with these findings the whole status.
func (d *fakeDaemon) show(change func(*fleet.Status), findings ...fleet.Finding) {
	edit := func(s *fleet.Status) {
		target := &fleet.Target{Name: "QM1", Platform: "zos", Findings: fleet.Group(findings)}
		s.Targets = []*fleet.Target{{Name: "QM0", Platform: "zos", OtherHost: true}, target}
		if change != nil {
			change(s)
		}
	}
	d.editStatus.Store(&edit)
}

func reported(task string, code finding.Code, object string) fleet.Finding {
	return fleet.Finding{Target: "QM1", Task: task, Code: code, Object: object, Severity: finding.Critical, Message: task + object}
}

func TestOnlyEvidenceResolves(t *testing.T) {
	withDaemon(t, hook("ops", `targets = ["zos/*"]`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		late := reported("a", finding.BackupLate, "APP1")
		d.show(nil, late)
		in.expect(t, awhile, "CRITICAL: backup-late on QM1 (task a)")
		for _, change := range []func(*fleet.Status){
			func(s *fleet.Status) { s.Err = errors.New("unreadable") },
			func(s *fleet.Status) { s.Time = s.Time.Add(-time.Hour) },
			func(s *fleet.Status) { s.Targets = nil },
			func(s *fleet.Status) { s.Targets[1].OtherHost = true },
		} {
			d.show(change)
			in.expect(t, 3*checkInterval())
		}
		d.show(nil, late, reported("b", finding.StructureFailed, "APP1"))
		in.expect(t, awhile, "CRITICAL: structure-failed on QM1 (task b)")
		d.show(nil, reported("b", finding.BackupLate, "APP1"))
		in.expect(t, awhile, "RESOLVED: structure-failed on QM1 (task b)")
	})
}

func TestStopDoesNotResolveProblemOfAgent(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.show(func(s *fleet.Status) { s.Add(finding.New(finding.ConfigInvalid, "syntax error")) })
		in.expect(t, awhile, "CRITICAL: config-invalid")
		d.show(nil)
		d.stop()
		in.expect(t, 0)
	})
}

func TestNoProblemHidesAnother(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.retrying.Store(true)
		findings := []fleet.Finding{reported("a", finding.TaskFailed, "a")}
		for _, f := range []fleet.Finding{
			reported("a", finding.BackupLate, "APP1"),
			reported("a", finding.LogError, "APP1"),
			reported("a", finding.LogError, ""),
			reported("b", finding.LogError, ""),
			reported("", finding.LogFull, ""),
		} {
			findings = append(findings, f)
			d.show(nil, findings...)
			in.expect(t, awhile, heading([]Event{newEvent(f)}))
		}
	})
}

func TestSkippedEntryHidesNoLaterOne(t *testing.T) {
	withDaemon(t, hook("ops", `on = ["critical", "warning", "resolved"]`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		findings := []fleet.Finding{reported("a", finding.LogError, "A"), reported("b", finding.LogError, "A"), reported("b", finding.LogError, "B")}
		findings[1].Severity = finding.Warning
		findings[2].Severity = finding.Warning
		d.show(nil, findings...)
		in.expect(t, awhile, "1 critical, 1 warning on QM1")
		d.show(nil, findings[0])
		in.expect(t, awhile, "RESOLVED: log-error on QM1 (task b)")
	})
}

func TestSameProblemOnSecondTargetAndChannel(t *testing.T) {
	withDaemon(t, hook("a")+hook("b"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		for _, target := range []string{"QM1", "QM2"} {
			d.run(target, "connection refused")
			title := strings.Replace(failed, "QM1", target, 1)
			in.expect(t, awhile, title, title)
		}
		d.reload(hook("a") + hook("b") + hook("c"))
		in.expect(t, awhile, "2 critical on QM1, QM2")
	})
}

func TestFailedChannelIsReportedOnAnother(t *testing.T) {
	channels := hook("broken") + hook("ops", `targets = ["*/QM2"]`)
	withDaemon(t, channels, func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.before = func(_ context.Context, config policies.Channel) error {
			return map[string]error{"broken": errors.New("503")}[config.Name]
		}
		d.run("QM1", "connection refused")
		in.expect(t, awhile, "CRITICAL: task-failed")
		if err := d.ledger.SetAlarm(t.Context(), ledger.Alarm{Command: "archive verify"}, errors.New("damaged")); err != nil {
			t.Fatal(err)
		}
		clearRemovedAlarms(t.Context(), d)
		wantAlarms(t, d, 2)
	})
}

func TestChannelWorksAgainAfterItsRemoval(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.reload("")
		d.run("QM1", "connection refused")
		in.expect(t, awhile)
		d.reload(hook("ops"))
		in.expect(t, 0, failed)
	})
}

// The first summary is the first that falls due after it was configured, even if that is before
// the channel's first check.
func TestFirstSummary(t *testing.T) {
	channel := hook("ops", `on = ["summary"]`, `summary_at = "00:05"`)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(5*time.Minute - time.Second)
		in := &inbox{}
		startDaemon(t, openLedger(t), in, channel).run("QM1", "connection refused")
		in.expect(t, awhile, "summary: 1 critical")
	})
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.expect(t, awhile)
		d.reload(channel)
		in.expect(t, awhile)
	})
}

func TestFailedSummaryIsRetried(t *testing.T) {
	withDaemon(t, hook("ops", `on = ["summary"]`, `summary_at = "00:05"`), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.show(func(s *fleet.Status) {
			s.Targets[0].State = "unknown"
			s.Add(finding.New(finding.ConfigInvalid, "syntax error"))
		})
		in.failWith(errors.New("503"))
		in.expect(t, 3*time.Hour)
		wantAlarms(t, d, 1)
		in.failWith(nil)
		in.expect(t, maxRetry, "summary: 2 critical, 1 warning")
	})
}

func TestTextOfTargetIsNoMarkup(t *testing.T) {
	withDaemon(t, hook("chat"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		const text = "<!channel> @ops x@here [a](https://example.com) &#64;all ``` QS1@APP1"
		const escaped = `\x3c!channel> \x40ops x\x40here [a\x5d(https://example.com) \x26#64;all \x60\x60\x60 QS1@APP1`
		d.run("QM1", "", finding.New(finding.StructureFailed, text).About(text).WithRemedy(text))
		raised := in.expect(t, awhile, found)
		d.run("QM1", "")
		ended := in.expect(t, awhile, findingResolved)
		for _, m := range []Message{raised, ended} {
			if m.Events[0].Object != escaped || !strings.Contains(m.Text, escaped) || strings.Contains(fmt.Sprint(m), "<!") {
				t.Errorf("got %+v", m)
			}
		}
	})
}

func TestMovedAlarmIsNotCalledGone(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		d.show(nil, reported("a", finding.HeldLogLost, ""))
		in.expect(t, awhile, "CRITICAL: held-log-lost on QM1 (task a)")
		d.show(func(s *fleet.Status) { s.Targets[1].Successor = "QM2" })
		wantText(t, in.expect(t, awhile, "RESOLVED: held-log-lost on QM1 (task a)").Text, "QM2 has taken over")
	})
}
