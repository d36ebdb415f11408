package fleet_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

func TestStructureFailureEndsWithNewerEvidence(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		see := func(kind, name, status string, findings ...finding.Finding) {
			objects := []record.Object{{}, {Kind: kind, Name: name, Attributes: map[string]string{"status": status}}}
			s.plan(record.Target{Task: kind + name + status, Objects: objects, Findings: findings})
		}
		failed := critical(finding.StructureFailed, "APP1")
		see("structure", "APP1", "INBACKUP")
		s.plan(found(failed))
		see("structure", "APP2", "ACTIVE")
		see("data-set", "APP1", "ACTIVE")
		see("structure", "APP1", "ACTIVE", failed)
		for _, status := range []string{"FAILED", "INRECOVER", "UNKNOWN", ""} {
			see("structure", "APP1", status)
		}
		s.expect("STRUCTURE-FAILED")
		s.apply(found(failed))
		see("structure", "APP1", "ACTIVE")
		s.expect()
	})
}

func TestScheduledRunIsOverdue(t *testing.T) {
	withSite(t, logs(nightly+applies)+task("diagnostics", "files", nightly+applies+changeFreeze), func(s *site) {
		s.apply(found())
		time.Sleep(2 * day)
		s.expect("no-evidence") // no agent has followed the schedule
		s.scheduled("apply")
		time.Sleep(day)
		s.apply(found())
		time.Sleep(day + policies.DefaultTimeout - time.Minute)
		s.plan(found())
		s.expect()
		time.Sleep(time.Minute)
		s.expect("RUN-OVERDUE")
		s.config.MaxAge = 30 * day
		s.plan(record.Target{Task: "files"})
		s.expect("RUN-OVERDUE")
	})
	withSite(t, logs(nightly), func(s *site) {
		s.scheduled("plan")
		time.Sleep(2 * day)
		s.must(s.claim("decoy", "p/logs", "due").Release(s.Context(), "done"))
		s.expect("RUN-OVERDUE")
		s.plan(found())
		s.expect()
	})
}

func TestMaxAgeNeedsSuccess(t *testing.T) {
	withSite(t, logs(weekly+applies), func(s *site) {
		s.config.MaxAge = time.Hour
		s.plan(found())
		s.expect("RUN-OVERDUE")
		s.apply(found())
		s.expect()
		time.Sleep(time.Hour)
		s.apply(record.Target{Actions: []record.Action{{Kind: sdk.KindDelete, Outcome: sdk.Skipped}}})
		s.plan(found())
		s.expect("RUN-OVERDUE", "action-failed")
		time.Sleep(2 * time.Hour)
		equal(s, s.expect("RUN-OVERDUE", "action-failed").Recoverability, monitor.RecoverabilityUnknown)
	})
	const byCron = "task \"diagnostics\" \"cron\" {\ntargets = [\"multiplatforms/*\"]\n" + applies + "}\n"
	withSite(t, logs("")+task("diagnostics", "files", nightly)+byCron, func(s *site) {
		s.config.MaxAge = time.Hour
		s.expect("RUN-OVERDUE", "RUN-OVERDUE")
		s.plan(record.Target{Task: "files"})
		s.apply(record.Target{Task: "cron"})
		s.plan(record.Target{Error: "refused"})
		s.expect("RUN-OVERDUE", "TASK-FAILED")
	})
}

func TestEvidenceExpires(t *testing.T) {
	for schedule, validity := range map[string]time.Duration{
		"":                       monitor.DefaultMaxAge,
		"cron = \"0 * * * *\"\n": monitor.DefaultMaxAge,
		weekly:                   7*day + policies.DefaultTimeout,
		"cron = \"0 0 1 * *\"\n": 8 * day,
	} {
		withSite(t, logs(schedule)+task("diagnostics", "files", weekly), func(s *site) {
			s.plan(found())
			time.Sleep(validity - time.Minute)
			s.plan(record.Target{Task: "files"})
			s.expect()
			time.Sleep(time.Minute)
			s.expect("no-evidence")
			time.Sleep(validity + time.Minute)
			s.plan(found())
			equal(s, s.fleet.Status(s.Context()).Targets[1].Promises[0].State, monitor.Unproved) // the watch
		})
	}
}

var groupGauges = []sdk.Gauge{
	{Kind: "structure", Attribute: "backup_age_seconds", Unit: sdk.UnitAge, Metric: sdk.Metric{Name: "cf_backup", Label: "structure", StatusKey: "cf_backups", ResetBy: "BACKUP CFSTRUCT("}},
	{Kind: "data-set", Attribute: "extents_left", Metric: sdk.Metric{Name: "smds_extents_left", Label: "structure", Lowest: true}},
}

func TestEvidenceAgesByClockOfTarget(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		old := time.Now().Add(-2 * day)
		backup := record.Target{Observed: monitor.FormatTime(old), Gauges: groupGauges, Objects: []record.Object{
			{Kind: "structure", Name: "APP1", Attributes: map[string]string{"backup_age_seconds": "0"}},
		}}
		s.record(record.Run{Mode: "plan", Transcripts: []string{"east"}}, backup)
		equal(s, s.expect("no-evidence").Tasks[0].Measurements.Readings[0].Times["APP1"].Unix(), old.Unix())
		s.config.MaxAge = day
		s.expect("RUN-OVERDUE")

		s.record(record.Run{Mode: "plan", SimulatedTimes: map[string]string{"east": backup.Observed}}, found())
		s.expect("RUN-OVERDUE")
		s.config.Clocks = func() map[string]time.Time { return map[string]time.Time{"east": old} }
		s.expect()
		time.Sleep(2 * day)
		s.expect("RUN-OVERDUE")
	})
}

func TestRunThatProvesNothing(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found(finding.New(finding.Standby, "standby")))
		s.expect("no-evidence")
		s.plan(record.Target{Error: "refused", NoLog: true})
		equal(s, s.expect("TASK-FAILED").Recoverability, monitor.RecoverabilityUnknown)

		vault := monitor.Store{Name: "vault", Location: "/vault"}
		s.config.Stores = func(context.Context) []monitor.Store { return []monitor.Store{vault} }
		s.plan(record.Target{Stores: []record.Store{vault.Store}})
		s.expect()
		vault.Missing = fs.ErrNotExist
		s.config.IsLocalElsewhere = map[string]bool{"decoy": true}
		s.expect("no-evidence")
		s.config.IsLocalElsewhere["east"] = true
		s.expect()
	})
}

func TestUnsavedConfiguration(t *testing.T) {
	changed := func(outcome sdk.State) record.Target {
		return record.Target{Task: "backup", NoLog: true, Actions: []record.Action{{Kind: sdk.KindSaveDocument, Outcome: outcome}}}
	}
	for mode, neverSaved := range map[string][]string{applies: {"no-evidence"}, "": nil} {
		withSite(t, logs(nightly)+task("configbackup", "backup", nightly+mode), func(s *site) {
			for _, want := range [][]string{neverSaved, {"no-evidence"}} {
				time.Sleep(2 * day)
				s.plan(found())
				s.plan(record.Target{Task: "backup"})
				s.expect()
				s.plan(changed(sdk.Planned))
				s.expect(want...)
				s.apply(changed(sdk.Skipped))
				s.expect(append(want, "action-failed")...)
				s.apply(changed(sdk.Done))
				s.plan(changed(sdk.Planned))
				s.expect()
			}
		})
	}
}

func TestDiskMustLastUntilNextRun(t *testing.T) {
	filling := []string{"disk-filling"}
	for tasks, want := range map[string][]string{
		logs(weekly):           filling,
		logs(weekly + applies): nil, // its trigger starts it sooner
		logs(weekly) + task("archive", "b", nightly):                               nil,
		logs(nightly) + task("archive", "b", weekly):                               nil,
		logs(weekly) + task("archive", "b", ""):                                    filling,
		task("diagnostics", "b", nightly+applies) + logs(weekly):                   filling,
		logs(nightly) + task("archive", "b", nightly+applies+changeFreeze):         filling,
		logs(nightly+applies) + task("archive", "b", nightly+applies+changeFreeze): filling,
	} {
		withSite(t, tasks, func(s *site) {
			s.watch.Interval = time.Minute
			s.watch.Disks[0].Space = disk.Space{Size: 1000, Free: 500}
			s.watch.Growth.BytesPerDay = 100
			s.plan(found())
			s.expect(want...)
		})
	}
}

func TestLowestDiskThresholdCounts(t *testing.T) {
	withSite(t, logs(nightly)+task("archive", "b", ""), func(s *site) {
		s.plan(found(critical(finding.DiskFilling, "/log"), critical(finding.LogGap, "")))
		s.watch.Disks[0].Space = disk.Space{Size: 100, Free: 10}
		east := s.expect("disk-filling", "LOG-GAP")
		equal(s, east.LogSpace.Free, 10)
		equal(s, east.Tasks[0].Measurements.LogSpace.Free, 10)
		s.watch.Disks[0].Free = 30
		s.expect("LOG-GAP")
		for _, percent := range []map[string]int{{"logs": 70}, {"logs": 70, "b": 80}, {"logs": 80, "b": 70}} {
			s.config.DiskWarningPercent = func(task policies.Task) int { return percent[task.Name] }
			s.expect("disk-filling", "LOG-GAP")
		}
	})
}

func TestEveryPolicyAndStoreTaskCounts(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		verify := policies.Policy{Name: "p", Tasks: []policies.Task{{Name: "verify", Targets: []string{"*/east"}}}}
		s.config.Policies = append([]policies.Policy{verify}, s.config.Policies...)
		s.config.MaxAge = time.Hour
		s.plan(record.Target{Task: "verify", Findings: []finding.Finding{critical(finding.CopyDamaged, "")}})
		s.plan(found())
		equal(s, s.expect("COPY-DAMAGED").Tasks[0].State, monitor.Critical)
	})
}

func TestKilledRun(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		s.claim("west", "p/logs", "")
		for _, name := range []string{"p/logs", ledger.TriggeredName("p/logs"), "p/logs"} {
			s.scheduled("apply")
			s.claim("east", name, "")
			s.expect()
			time.Sleep(time.Minute)
			s.expect("TASK-FAILED")
		}
		time.Sleep(2 * day)
		s.expect("TASK-FAILED", "RUN-OVERDUE")
	})
}

func TestKilledRunWaitsForTakeover(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		runAgentFor := func(d time.Duration) {
			time.Sleep(d)
			s.must(s.ledger.Heartbeat(s.Context(), ledger.Agent{ID: "b", State: ledger.AgentRunning, Config: ledger.AgentConfig{Targets: []string{"east"}}}))
		}
		s.scheduled("apply")
		s.claim("east", "p/logs", "") // no agent repeats a manual run
		runAgentFor(time.Minute)
		s.expect("TASK-FAILED")
		s.claim("east", "p/logs", "due")
		runAgentFor(5 * time.Minute)
		s.expect()
		runAgentFor(2 * time.Minute)
		s.expect("task-failed")
		time.Sleep(3 * time.Minute)
		s.expect("TASK-FAILED", "AGENT-LOST", "AGENT-LOST")
	})
}

// An agent that cannot record its own heartbeat does not take the silence for lost agents.
func TestSilenceDuringOutage(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found())
		s.config.AgentID = "a"
		s.must(s.ledger.Heartbeat(s.Context(), ledger.Agent{ID: "a", State: ledger.AgentRunning}))
		s.expect()
		time.Sleep(time.Hour)
		s.expect()
	})
}

// suspendedRun begins a scheduled apply whose lease then expires. wake records its result.
func (s *site) suspendedRun() (wake func(record.Target)) {
	env := operation.Env{ID: rand.Text(), Ledger: s.ledger, Log: slog.New(slog.DiscardHandler), Now: time.Now}
	lease, err := env.AcquireLease(s.Context(), ledger.ScheduledRun{Target: "east", Task: "p/logs", Key: env.ID})
	s.must(err)
	lease.StopRenewing()
	rec := record.Record{Schema: record.Schema, Run: record.Run{ID: env.ID, Mode: "apply", Key: env.ID, Started: monitor.FormatTime(time.Now())}}
	s.must(s.ledger.BeginRun(s.Context(), rec))
	time.Sleep(operation.DefaultLeaseDuration)
	return func(result record.Target) {
		result.Name, result.Policy, result.Task = "east", "p", "logs"
		result.Observed = rec.Run.Started
		result.Recovery = readiness("immediate")
		rec.Targets = []record.Target{result}
		rec.Run.Finished = monitor.FormatTime(time.Now())
		s.must(env.FinishRun(s.Context(), &rec, lease))
		env.AbandonLease(s.Context(), lease)
	}
}

func TestSuspendedRunWakes(t *testing.T) {
	stopped := critical(finding.RunStopped, "")
	missing := critical(finding.SegmentMissing, "")
	withSite(t, logs(nightly+applies), func(s *site) {
		wake := s.suspendedRun()
		s.apply(found(missing))
		wake(found())
		s.expect("SEGMENT-MISSING")

		wake = s.suspendedRun()
		s.scheduled("apply")
		wake(found(stopped, missing))
		s.expect()

		// Without a newer result, what it has seen counts. That it has stopped is an alarm only if no agent repeats it.
		time.Sleep(day - 5*time.Minute)
		s.suspendedRun()(found(stopped))
		s.suspendedRun()(found(stopped, finding.Finding{Code: finding.StoreUnreadable, Severity: finding.Warning}))
		s.expect()
		s.suspendedRun()(record.Target{Error: "the database is down", Failure: record.FailedLedger, Findings: []finding.Finding{missing}})
		s.expect("SEGMENT-MISSING")
		time.Sleep(day / 2)
		s.expect("SEGMENT-MISSING", "RUN-OVERDUE")
	})
}

func TestLostPolicy(t *testing.T) {
	withSite(t, task("diagnostics", "files", ""), func(s *site) {
		policy := &s.config.Policies[0]
		policy.Bundled = true
		s.watch.Standby = true // needs no other evidence
		s.plan(found())
		s.expect()
		s.apply(record.Target{Mode: "apply"})
		s.expect("run-overdue")
		s.scheduled("apply")
		s.plan(found())
		s.expect("RUN-OVERDUE")
		policy.Bundled = false
		s.expect()
		policy.Extends = "conservative"
		s.expect("RUN-OVERDUE")
		policy.Tasks[0].Exclude = []string{"*/decoy"}
		s.config.Selected = true
		equal(s, s.expect().State, monitor.OK)
		s.config.Selected = false
		policy.Extends = ""
		policy.Tasks[0].Exclude = []string{"*/east"}
		s.expect("RUN-OVERDUE")
	})
}

func TestLostTarget(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		isRetired := func() bool { return s.fleet.Status(s.Context()).Covers("east", "") }
		s.config.OtherHostTargets = s.config.Targets[1:]
		s.config.Targets = s.config.Targets[:1]
		equal(s, s.expect("no-evidence").OtherHost, true)
		s.config.OtherHostTargets = nil
		s.expect()
		equal(s, isRetired(), false)
		s.config.IsMissing = func(mq.Target) bool { return true }
		s.watch.Host = "an earlier container"
		s.must(s.ledger.UpdateWatch(s.Context(), "west", func(w *record.Watch) { *w = record.Watch{Target: "west", Managed: true} }))
		s.expect("no-evidence")
		equal(s, len(s.fleet.Status(s.Context()).Targets), 3)
		s.watch.Findings = []finding.Finding{critical(finding.QueueManagerNotRunning, "")}
		s.expect("QUEUE-MANAGER-NOT-RUNNING", "no-evidence")
		s.watch.Retired = &record.Retirement{}
		s.expect()
		equal(s, isRetired(), true)
		s.must(s.ledger.Close())
		equal(s, isRetired(), false)
	})
}

func TestAlarms(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		raise := func(alarm ledger.Alarm) { s.must(s.ledger.SetAlarm(s.Context(), alarm, fs.ErrInvalid)) }
		raise(ledger.Alarm{Command: "archive restore", Target: "decoy"})
		equal(s, s.fleet.Status(s.Context()).State, monitor.Critical) // before any run or watch
		s.plan(record.Target{Recovery: readiness("restore-first")})
		raise(ledger.Alarm{Command: "archive restore", Target: "QM1"})
		raise(ledger.Alarm{Command: "archive verify", Target: "QM2", Store: "vault"})
		s.expect()
		raise(ledger.Alarm{Command: "archive verify", Target: "QM1", Store: "vault"})
		east := s.expect("TASK-FAILED")
		equal(s, east.Recoverability, monitor.RecoverabilityUnknown)
		equal(s, east.Promises[3].State, monitor.Unproved)
		raise(ledger.Alarm{Command: "archive restore", Target: "east"})
		raise(ledger.Alarm{Command: "archive prune", Store: "vault"})
		s.plan(record.Target{Recovery: readiness("impossible")})
		equal(s, s.expect("RECOVER-WOULD-FAIL", "TASK-FAILED", "TASK-FAILED", "TASK-FAILED").Recoverability, monitor.NotRecoverable)
	})
}

func TestAgents(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		beat := func(host, state, configError string) {
			s.must(s.ledger.Heartbeat(s.Context(), ledger.Agent{ID: host, Host: host, State: state, ConfigError: configError}))
		}
		equal(s, s.fleet.Status(s.Context()).State, monitor.Unknown)
		s.plan(found())
		beat("a", ledger.AgentStopped, "")
		beat("b", ledger.AgentRunning, "syntax error")
		s.expect("CONFIG-INVALID")
		time.Sleep(time.Hour)
		s.expect("AGENT-LOST")
		beat("c", ledger.AgentRunning, "")
		s.expect()
	})
}

func TestIncompleteRunKeepsMeasurements(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		measured := found(critical(finding.NoResponse, ""))
		measured.Gauges = groupGauges
		for _, left := range []string{"9", "7", "8", ""} {
			measured.Objects = append(measured.Objects, record.Object{Kind: "data-set", Name: "APP1", Attributes: map[string]string{"extents_left": left}})
		}
		measured.Objects = append(measured.Objects, record.Object{Kind: "structure", Name: "APP1"})
		measured.Actions = []record.Action{
			{Command: "BACKUP CFSTRUCT(APP1)", Object: "APP1", Outcome: sdk.Planned},
			{Command: "BACKUP CFSTRUCT(APP1)", Object: "APP1", Outcome: sdk.Unknown},
			{Command: "ALTER CFSTRUCT(APP1)", Object: "APP1", Outcome: sdk.Done},
			{Command: "BACKUP CFSTRUCT(APP2)", Object: "APP2", Outcome: sdk.Done},
		}
		for _, result := range []record.Target{
			measured,
			{Error: "refused", Totals: record.Totals{Segments: 1}},
			found(critical(finding.LogGap, "").Blocking()),
			found(critical(finding.ResponseInvalid, "").WithSeverity(finding.Warning)),
			found(critical(finding.NoResponse, "")),
		} {
			s.plan(result)
			for _, target := range s.fleet.Status(s.Context()).Targets {
				if task := target.Tasks[0]; target.Name == "east" {
					text, err := json.Marshal(task.Measurements)
					s.must(err)
					equal(s, string(text), `{"log_bytes":0,"log_segments":0,"cf_backups":{"APP2":"2000-01-01T00:00:01Z"},"smds_extents_left":{"APP1":7}}`)
				}
			}
		}
	})
}

// A watch adds no row to the audit log.
func TestNewWatchIsSeenWithoutRun(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found())
		s.expect()
		s.watch.Findings = []finding.Finding{critical(finding.LogFull, "")}
		s.must(s.ledger.UpdateWatch(s.Context(), s.watch.Target, func(w *record.Watch) { *w = s.watch }))
		time.Sleep(30 * time.Second)
		equal(s, s.fleet.Status(s.Context()).State, monitor.Critical)
	})
}

func (s *site) ledgerFile() string { return filepath.Join(s.ledger.Location(), "ledger.db") }

func (s *site) exec(statement string) {
	s.Helper()
	db, err := sql.Open(sqlitedriver.Name, s.ledgerFile())
	s.must(err)
	defer db.Close()
	_, err = db.ExecContext(s.Context(), statement)
	s.must(err)
}

func TestFailedReadIsReportedAndLosesNothing(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found(critical(finding.LogGap, "")))
		for _, column := range [][2]string{{"agent", "pid"}, {"lease", "holder"}, {"scheduled_run", "state"}, {"latest_run", "finish_seq"}, {"watch", "body"}, {"audit_log", "ref_seq"}} {
			s.exec("ALTER TABLE " + column[0] + " RENAME " + column[1] + " TO hidden")
			s.fleet = fleet.New(s.ledger, s.config)
			if got := s.fleet.Status(s.Context()); got.Err == nil || got.State != monitor.Critical {
				s.Errorf("without %s: got %+v", column, got)
			}
			s.exec("ALTER TABLE " + column[0] + " RENAME hidden TO " + column[1])
			s.expect("LOG-GAP")
		}
	})
}

// expiringContext reports each use, so that a test can end it at any step.
type expiringContext struct {
	context.Context
	use func()
}

func (c expiringContext) Done() <-chan struct{} {
	c.use()
	return c.Context.Done()
}

func TestInterruptedReadLosesNoRun(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found())
		s.expect()
		for n := int64(1); ; n++ {
			object := strconv.FormatInt(n, 10)
			s.plan(found(critical(finding.LogGap, object)))
			ctx, cancel := context.WithCancel(s.Context())
			var uses atomic.Int64
			status := s.fleet.Status(expiringContext{ctx, func() {
				if uses.Add(1) == n {
					cancel()
				}
			}})
			cancel()
			if status.Err != nil {
				time.Sleep(30 * time.Second) // no deadline: the clock is fake, and this outlasts the cache of the targets
				status = s.fleet.Status(s.Context())
			}
			equal(s, status.Targets[0].Findings[0].Object, object)
			if uses.Load() < n {
				return
			}
		}
	})
}

func TestLedgerRestoredFromBackup(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		s.plan(found(critical(finding.LogGap, "")))
		s.apply(found(critical(finding.LogError, "")))
		s.expect("LOG-ERROR")
		s.exec(`DELETE FROM latest_run WHERE state LIKE 'apply%'; DELETE FROM audit_log WHERE seq > (SELECT max(finish_seq) FROM latest_run)`)
		findings := s.fleet.Status(s.Context()).Targets[0].Findings
		equal(s, len(findings), 1)
		equal(s, findings[0].Code, finding.LogGap)
	})
}

func TestDamagedRecordHidesNoLaterRun(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(record.Target{Task: "other"})
		s.plan(found(critical(finding.LogGap, "")))
		s.exec("DELETE FROM audit_log WHERE seq = (SELECT min(finish_seq) FROM latest_run)")
		s.expect("LOG-GAP")
	})
}

func TestRemovedLedger(t *testing.T) {
	testrun.Unix(t) // Windows cannot remove an open file
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found())
		s.must(os.Remove(s.ledgerFile()))
		equal(s, s.fleet.Status(s.Context()).State, monitor.Critical)
	})
}
