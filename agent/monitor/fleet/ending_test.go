package fleet_test

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// by returns the result of a task in mode apply with the plugin archive.
func by(task string, findings ...finding.Finding) record.Target {
	return record.Target{Task: task, Plugin: "archive", Mode: "apply", SettingsDigest: "settings of " + task, Findings: findings}
}

// named is like by for a policy that was named with --policy.
func named(findings ...finding.Finding) record.Target {
	result := by("named", findings...)
	result.PolicyFile = "other.hcl"
	return result
}

func warning(code finding.Code, object string) finding.Finding {
	return critical(code, object).WithSeverity(finding.Warning)
}

var (
	damaged      = critical(finding.ObjectDamaged, "ORDERS")
	failedDelete = critical(finding.ActionFailed, "S0000001.LOG")
	unreachable  = record.Target{Plugin: "archive", Error: "refused", Failure: record.FailedConnection}
)

// Queues are damaged and repaired at random, and runs of any task and mode see them or not. The
// status must show what the last run that could see has seen, whichever runs the ledger keeps.
func TestFindingFollowsLastRunThatCouldSee(t *testing.T) {
	for n := range testrun.Pick(6, 200) {
		withSite(t, logs(nightly+applies)+task("archive", "second", ""), func(s *site) {
			random := testrun.Rand(n)
			var want []string
			for step := range 30 {
				result := []record.Target{by("logs"), by("second"), named()}[random.IntN(3)]
				if n%2 == 0 { // a site that always lacks some data
					result.Unanswered = []string{"DISPLAY CONN"}
				}
				switch random.IntN(6) {
				case 0:
					result = unreachable
				case 1:
					result.Findings = append(result.Findings, warning(finding.ResponseInvalid, fmt.Sprint(step)))
				case 2:
					result.Findings = append(result.Findings, critical(finding.QueueManagerNotRunning, "").Blocking())
				default:
					want = nil
					for _, queue := range []string{"A", "B"} {
						if random.IntN(2) == 0 {
							want = append(want, queue)
							result.Findings = append(result.Findings, damaged.About(queue))
						}
					}
				}
				s.record(record.Run{Mode: []string{"plan", "apply"}[random.IntN(2)]}, result)
				for _, f := range []*fleet.Fleet{s.fleet, fleet.New(s.ledger, s.config)} {
					if got := s.damagedQueues(f); !slices.Equal(got, want) {
						s.Fatalf("case %d, step %d, new process: %t: got %v, want %v", n, step, f != s.fleet, got, want)
					}
				}
			}
		})
	}
}

func (s *site) damagedQueues(f *fleet.Fleet) []string {
	var queues []string
	for _, target := range f.Status(s.Context()).Targets {
		for _, open := range fleet.Ungroup(target.Findings...) {
			if open.Code == finding.ObjectDamaged {
				queues = append(queues, open.Object)
			}
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

func (s *site) wantRemedy(east *fleet.Target, part string) {
	s.Helper()
	if remedy := east.Findings[0].Remedy; !strings.Contains(remedy, part) {
		s.Errorf("the remedy lacks %q: %s", part, remedy)
	}
}

func TestManyDifferentGapsEndNothing(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs", damaged))
		for n := range 2 * record.MaxPartialKinds {
			s.plan(by("logs", warning(finding.NotChecked, fmt.Sprint(n))))
		}
		s.wantRemedy(s.expect("OBJECT-DAMAGED", "not-checked"), "no run has ruled it out")
		kept, err := s.ledger.LatestRuns(s.Context())
		s.must(err)
		equal(s, len(kept), record.MaxPartialKinds+1)
	})
}

func TestGapHidesOnlyWhatItIsAbout(t *testing.T) {
	lost := critical(finding.SegmentMissing, "").Blocking()
	stopped := critical(finding.QueueManagerNotRunning, "QM01")
	for _, test := range []struct {
		gap, fault finding.Finding
		hides      bool
	}{
		{critical(finding.StoreUnreadable, ""), lost, true},
		{critical(finding.StoreUnreadable, ""), damaged, false},
		{critical(finding.StoreUnreadable, "vault"), critical(finding.CopyDamaged, "vault"), true},
		{critical(finding.StoreUnreadable, "offsite"), critical(finding.CopyDamaged, "vault"), false},
		{stopped, critical(finding.DataSetFull, "APP1/QM01"), true},
		{stopped, critical(finding.DataSetFull, "APP1/QM02"), false},
		{critical(finding.ListIncomplete, ""), lost, true},
		{warning(finding.NotChecked, ""), lost, false},
	} {
		withSite(t, logs(nightly), func(s *site) {
			s.plan(by("logs", test.fault))
			s.plan(by("logs", test.gap))
			got := fmt.Sprint(s.fleet.Status(s.Context()).Targets[0].Findings)
			if strings.Contains(got, string(test.fault.Code)) != test.hides {
				s.Errorf("%+v: got %s", test, got)
			}
		})
	}
}

func TestOnlyAnApplyChecksActions(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		s.apply(by("logs", failedDelete, damaged))
		time.Sleep(8 * day)
		s.apply(unreachable)
		s.apply(by("logs", critical(finding.LogGap, "").Blocking()))
		s.apply(by("logs", finding.New(finding.StoppedOnRequest, "a hold")))
		s.apply(by("logs", finding.New(finding.OnHold, "a hold")))
		s.apply(named())
		s.record(record.Run{Mode: "restore"}, found())
		s.record(record.Run{Mode: "apply", Outcome: record.Interrupted}, record.Target{Error: "stopped", Failure: record.FailedInterrupted})
		s.plan(by("logs"))
		s.wantRemedy(s.expect("ACTION-FAILED"), "Only an apply")
		s.apply(by("logs"))
		s.expect()
	})
}

func TestFindingThatDependsOnSettings(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		s.plan(by("logs", critical(finding.RestoreRequired, ""), critical(finding.SegmentMissing, finding.RecoveryWindow), critical("site-code", "")))
		s.plan(named())
		s.expect("RESTORE-REQUIRED", "SEGMENT-MISSING", "SITE-CODE")
		alike := named()
		alike.SettingsDigest = by("logs").SettingsDigest
		s.plan(alike)
		s.expect()
		s.plan(by("logs"))

		s.plan(named(critical(finding.RestoreRequired, ""), critical(finding.GuaranteeViolated, ""), warning(finding.NotSaved, ""), critical(finding.BackupLate, "APP1")))
		s.expect("BACKUP-LATE")
		s.plan(by("logs"))
		s.expect()

		s.apply(by("logs", critical(finding.StoreUnusable, "")))
		s.plan(by("logs", warning(finding.StoreUnusable, "")))
		s.expect("STORE-UNUSABLE", "store-unusable")
		s.plan(by("logs"))
		s.expect()
	})
}

func TestNoAlarmLastsForEver(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs"))
		s.apply(by("removed", failedDelete, damaged))
		s.plan(record.Target{Task: "other", Plugin: "removed", Findings: []finding.Finding{critical(finding.LogError, "")}})
		s.expect("OBJECT-DAMAGED") // the remaining task can check it

		s.apply(by("logs", failedDelete)) // in mode plan, nothing repeats the apply
		s.apply(record.Target{Task: "named", Error: "refused"})
		s.must(s.ledger.SetAlarm(s.Context(), ledger.Alarm{Command: ledger.RestoreCommand, Target: "east"}, fs.ErrInvalid))
		s.must(s.ledger.SetAlarm(s.Context(), ledger.Alarm{Command: ledger.VerifyCommand, Code: finding.CopyDamaged, Target: "east", Store: "vault"}, fs.ErrInvalid))
		stores := []monitor.Store{{Name: "vault"}}
		s.config.Stores = func(context.Context) []monitor.Store { return stores }
		time.Sleep(7*day - time.Minute)
		s.plan(by("logs"))
		s.expect("ACTION-FAILED", "TASK-FAILED", "TASK-FAILED", "COPY-DAMAGED")
		time.Sleep(time.Minute)
		s.expect("COPY-DAMAGED")
		stores = nil
		s.config.IsLocalElsewhere = map[string]bool{"east": true} // that host may still have the store
		s.expect("COPY-DAMAGED")
		s.config.IsLocalElsewhere = nil
		s.expect()

		s.plan(by("logs", damaged))
		s.watch.Retired = &record.Retirement{At: time.Now()}
		s.expect("no-evidence") // until it has left the configuration
	})
}

// A watch ends a retirement, but the queue manager that it has found may be a new one.
func TestRunBeforeRetirementIsNoEvidence(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs"))
		time.Sleep(time.Minute)
		s.watch.WasRetired = time.Now()
		s.expect("no-evidence")
		s.plan(by("logs"))
		s.expect()
	})
}

func TestCommandsAndRunsEndEachOthersFindings(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		verify := func(store string, failed int) {
			s.must(s.ledger.RecordVerifications(s.Context(), []ledger.Verification{{Target: "east", Store: store, Failed: failed}}))
		}
		verify("vault", 0)
		s.apply(by("logs", critical(finding.CopyDamaged, "vault").Blocking()))
		s.plan(by("logs"))
		verify("vault", 1)
		verify("offsite", 0)
		s.expect("COPY-DAMAGED")
		verify("vault", 0)
		s.expect()

		missing := ledger.Alarm{Command: ledger.VerifyCommand, Code: finding.StoreUnreadable, Store: "vault"}
		s.must(s.ledger.SetAlarm(s.Context(), missing, fs.ErrNotExist))
		s.must(s.ledger.SetAlarm(s.Context(), ledger.Alarm{Command: ledger.RestoreCommand, Target: "east"}, fs.ErrPermission))
		result := by("logs")
		result.Totals = record.Totals{Segments: 1, Archived: 1}
		s.plan(result)
		s.expect("STORE-UNREADABLE", "TASK-FAILED")
		s.config.IsLocalElsewhere = map[string]bool{"east": true}
		result.Stores = []record.Store{{Name: "vault"}}
		s.plan(result)
		s.expect("TASK-FAILED")
		result.Totals.Archived = 0
		s.plan(result)
		result.Totals.Archived = 1
		s.plan(result)
		s.expect()
	})
}

func TestFailedWatchEndsOnlyOlderFindings(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs", critical(finding.DiskFilling, "/log")))
		s.watch.Interval = time.Hour
		s.watch.Failures = 1
		s.expect("DISK-FILLING")
		time.Sleep(time.Second)
		s.expect()
	})
}

func TestFindingStaysEndedWhenWatchSeesLess(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		full := critical(finding.LogFull, finding.ActiveLog)
		s.plan(by("logs", full))
		time.Sleep(time.Minute)
		seen := record.Watch{At: time.Now(), Checked: []finding.Subject{full.Subject()}}
		s.watch = s.watch.WithChanges(seen, time.Now())
		s.watch = s.watch.WithChanges(s.watch, time.Now())
		s.expect()
		s.plan(by("logs", full))
		s.expect("LOG-FULL")
	})
}

func TestRepeatedDryRunLeavesEventForAPerson(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs", warning(finding.EndedElsewhere, "hold 1")))
		s.record(record.Run{Mode: "plan", Trigger: "again"}, by("logs"))
		s.expect("ended-elsewhere")
		time.Sleep(day)
		s.record(record.Run{Mode: "plan", Trigger: "again"}, by("logs"))
		s.expect()
	})
}

func TestRunOfAnotherPolicyIsEvidence(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(named())
		s.plan(unreachable)
		s.expect("TASK-FAILED")
		archiving := named()
		archiving.Recovery = readiness("restore-first")
		s.plan(archiving)
		equal(s, s.expect().Recoverability, monitor.Recoverable)
		s.apply(archiving)
		equal(s, s.expect().Recoverability, monitor.RecoverableAfterRestore)
	})
}

func TestBackupAgesWithoutRun(t *testing.T) {
	backedUp := func(result record.Target, lateAfter string) record.Target {
		attributes := map[string]string{sdk.AttributeBackupAge: "600", sdk.AttributeBackupLateAfter: lateAfter}
		result.Gauges = groupGauges
		result.Objects = []record.Object{{Kind: sdk.ObjectStructure, Name: "APP1", Attributes: attributes}}
		result.Objects = append(result.Objects, record.Object{Kind: sdk.ObjectStructure, Name: "APP0", Attributes: map[string]string{sdk.AttributeBackupAge: "0"}})
		return result
	}
	withSite(t, logs(nightly+applies), func(s *site) {
		s.plan(backedUp(by("logs"), "7200"))
		time.Sleep(109 * time.Minute)
		s.expect()
		time.Sleep(time.Minute)
		s.expect("backup-late")
		s.apply(backedUp(named(), "86400"))
		s.expect()
		s.plan(backedUp(by("logs", warning(finding.BackupLate, "APP1")), "60"))
		s.expect("backup-late")
		time.Sleep(day)
		s.expect("BACKUP-LATE", "backup-late")

		s.apply(backedUp(by("logs"), "")) // the site's own job takes them
		time.Sleep(day)
		s.expect()
	})
	withSite(t, logs(nightly), func(s *site) {
		s.plan(backedUp(by("logs"), "7200"))
		time.Sleep(day)
		s.expect()
	})
}

func TestOverdueRemedyNamesTheCause(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		s.config.MaxAge = time.Hour
		s.plan(by("logs"))
		s.wantRemedy(s.expect("RUN-OVERDUE"), "add --apply")
		s.apply(unreachable)
		s.plan(by("logs"))
		s.wantRemedy(s.expect("RUN-OVERDUE"), "does not succeed")
		time.Sleep(2 * time.Hour)
		s.wantRemedy(s.expect("RUN-OVERDUE"), "cron job is running")
	})
}

func TestRechecks(t *testing.T) {
	withSite(t, logs(nightly+applies)+task("diagnostics", "files", nightly), func(s *site) {
		want := func(since ...time.Time) {
			s.Helper()
			got, err := s.fleet.Rechecks(s.Context(), "east")
			s.must(err)
			if len(got) != len(since) || len(since) > 0 && !got["p/logs"].Equal(since[0]) {
				s.Errorf("got %v, want p/logs since %v", got, since)
			}
		}
		changes := func(result record.Target) bool {
			result.Name = "east"
			result.Policy = "p"
			result.Recovery = readiness("immediate")
			finished := record.Run{Mode: "plan", Finished: monitor.FormatTime(time.Now())}
			return s.fleet.Changes(s.Context(), record.Record{DryRun: true, Run: finished, Targets: []record.Target{result}})
		}
		s.plan(record.Target{Task: "files"})
		s.plan(by("logs"))
		want() // only a watch can end "no-evidence watched"
		s.expect()
		want()

		s.plan(by("logs", damaged))
		since := time.Now()
		s.plan(by("logs", damaged))
		equal(s, changes(by("logs", damaged)), false)
		equal(s, changes(by("logs")), true)
		want(since)

		s.apply(by("logs", failedDelete))
		want()
		s.apply(record.Target{Recovery: readiness("unknown")})
		want(time.Now())
	})
}

func TestAgentLeavesOthersTasksToThem(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		covers := func(task string) bool { return s.fleet.Status(s.Context()).Covers("east", task) }
		s.record(record.Run{Mode: "plan", Key: "due", Host: "partner"}, by("theirs"))
		equal(s, covers("p/theirs"), true)
		s.must(s.ledger.Heartbeat(s.Context(), ledger.Agent{ID: "1", Host: "partner", State: ledger.AgentRunning}))
		equal(s, covers("p/theirs"), false)
		equal(s, covers("other/logs"), true)
		s.config.Selected = true
		s.fleet.Configure(s.config)
		equal(s, covers("other/logs"), false)
		equal(s, covers("p/removed"), true)
		equal(s, covers(""), true)
	})
}

func TestFailedActionEndsWithItsVisibleCause(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		unmounted := warning(finding.StoreUnreadable, "")
		s.apply(by("logs", failedDelete, unmounted))
		s.plan(by("logs", unmounted))
		s.expect("ACTION-FAILED", "store-unreadable")
		s.plan(by("logs"))
		s.expect()
	})
}

// A long run is recorded after the runs that have repeated one of its tasks.
func TestResultCountsAsOfItsRelease(t *testing.T) {
	failed := found(critical(finding.BackupFailed, "APP1"))
	for name, test := range map[string]struct {
		early record.Target
		later []record.Target
		want  []string
	}{
		"not repeated":          {failed, nil, []string{"BACKUP-FAILED"}},
		"fails later":           {found(), []record.Target{failed}, []string{"BACKUP-FAILED"}},
		"repaired":              {failed, []record.Target{found()}, nil},
		"fails and is repaired": {found(), []record.Target{failed, found()}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, logs(nightly+applies), func(s *site) {
				s.apply(found())
				s.must(s.claim("east", "p/logs", "").Release(s.Context(), "done"))
				seq, err := s.ledger.LastSeq(s.Context())
				s.must(err)
				end := record.Released{Target: "east", Task: "p/logs", Seq: seq, Time: monitor.FormatTime(time.Now())}
				s.expect()
				for _, result := range test.later {
					s.apply(result)
				}
				newest := time.Now()
				time.Sleep(4 * time.Hour)
				s.record(record.Run{Mode: "apply", Released: []record.Released{end}}, test.early)
				equal(s, s.expect(test.want...).Tasks[0].LastRun.Finished.Sub(newest), 0)
			})
		})
	}
}
