package fleet_test

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// recordAll adds one run with several results.
func (s *site) recordAll(id string, results ...record.Target) {
	now := monitor.FormatTime(time.Now())
	rec := record.Record{Schema: record.Schema, Run: record.Run{ID: id, Mode: "apply", Started: now, Finished: now}, Targets: results}
	s.must(s.ledger.BeginRun(s.Context(), rec))
	s.must(s.ledger.FinishRun(s.Context(), rec))
}

// onEast completes a result for recordAll.
func onEast(result record.Target, state string) record.Target {
	result.Name = "east"
	result.Policy = "p"
	result.Strategy = "conservative"
	result.Recovery = readiness(state)
	return result
}

func TestWindowNeedsUndisputedEvidence(t *testing.T) {
	alarm := func(target string) func(*site) {
		return func(s *site) {
			s.must(s.ledger.SetAlarm(s.Context(), ledger.Alarm{Command: ledger.VerifyCommand, Target: target}, fs.ErrInvalid))
		}
	}
	later := func(result record.Target) func(*site) { return func(s *site) { s.recordAll("2", result) } }
	for name, test := range map[string]struct {
		then   func(*site)
		reason string
	}{
		"a constrained task":      {later(onEast(by("second"), "restore-first")), ""},
		"another task failed":     {func(s *site) { s.plan(record.Target{Task: "second", Error: "refused"}) }, ""},
		"a task without a log":    {later(record.Target{Name: "east", Policy: "p", Task: "files"}), ""},
		"another policy":          {later(onEast(named(), "immediate")), ""},
		"a loss":                  {later(onEast(by("second", critical(finding.SegmentMissing, "")), "impossible")), "another run"},
		"a damaged extent":        {later(onEast(by("second", critical(finding.SegmentDamaged, "S1")), "immediate")), "damaged"},
		"a store task failed":     {func(s *site) { s.plan(record.Target{Task: "verify", Error: "refused"}) }, "a store"},
		"a verification failed":   {alarm("east"), "a store"},
		"one of all copies did":   {alarm(""), "a store"},
		"one of other copies did": {alarm("decoy"), ""},
	} {
		withSite(t, "recovery_window = \"2d\"\n"+logs(nightly+applies)+task("archive", "second", nightly), func(s *site) {
			s.addStoreTask()
			s.config.IsLocalElsewhere = map[string]bool{"east": true}
			result := onEast(by("logs"), "immediate")
			result.Stores = []record.Store{{Name: "vault"}}
			result.Recovery.Window = &record.Window{Seconds: 2 * 86400, UsableSince: monitor.FormatTime(time.Now())}
			s.recordAll("1", result)
			test.then(s)
			for _, target := range fleet.New(s.ledger, s.config).Status(s.Context()).Targets {
				w := target.Window
				if target.Name == "east" && (!strings.Contains(w.Reason, test.reason) || w.UsableSince.IsZero() == (test.reason == "")) {
					s.Errorf("%s: got %v", name, w)
				}
			}
		})
	}
}

// addStoreTask adds the scheduled task p/verify.
func (s *site) addStoreTask() {
	p := &s.config.Policies[0]
	p.Tasks = append([]policies.Task{{Name: "verify", Targets: []string{"*/east"}, Schedule: p.Tasks[0].Schedule}}, p.Tasks...)
	s.fleet.Configure(s.config)
}

func TestRechecksOfStores(t *testing.T) {
	withSite(t, logs(nightly+applies), func(s *site) {
		want := func(count int) {
			s.Helper()
			got, err := s.fleet.Rechecks(s.Context(), "east")
			s.must(err)
			equal(s, len(got), count)
		}
		raise := func(code finding.Code, store string) {
			alarm := ledger.Alarm{Command: ledger.VerifyCommand, Target: "east", Code: code, Object: store, Store: store}
			s.must(s.ledger.ReplaceAlarms(s.Context(), func(ledger.Alarm) bool { return true }, []ledger.Alarm{alarm}))
		}
		s.config.Policies[0].Tasks[0].Store = "vault"
		s.addStoreTask()
		s.must(s.ledger.UpdateWatch(s.Context(), "east", func(w *record.Watch) { w.At = time.Now() }))
		want(1) // there is no evidence yet
		s.plan(by("logs"))
		raise(finding.StoreUnreadable, "offsite")
		want(0)
		raise(finding.StoreUnreadable, "vault")
		want(1)
		s.plan(record.Target{Task: "verify", Error: "refused"})
		want(2)
		raise(finding.CopyDamaged, "vault")
		want(0)

		s.config.MaxAge = time.Hour // only an apply ends run-overdue
		s.fleet.Configure(s.config)
		want(0)
		s.claim("east", "p/logs", "") // any run ends the finding for a killed one
		time.Sleep(2 * time.Minute)
		want(1)
	})
}

func TestLastTaskOfNewerRunIsEvidence(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs"))
		s.recordAll("1", onEast(by("first"), "immediate"), onEast(by("second"), "restore-first"))
		equal(s, s.expect().Recoverability, monitor.RecoverableAfterRestore)
		moved := named()
		moved.Stores = []record.Store{{Name: "not configured"}}
		s.plan(moved)
		s.expect("no-evidence")
		s.recordAll("2", onEast(by("logs"), "impossible"))
		s.recordAll("3", onEast(named(critical(finding.NoResponse, "")), "unknown"))
		equal(s, s.expect("RECOVER-WOULD-FAIL", "NO-RESPONSE").Recoverability, monitor.NotRecoverable)
	})
}

func TestTaskThatWaitedForRoomIsNewerEvidence(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(by("logs"))
		waited := onEast(by("first"), "restore-first")
		waited.Observed = "2026-01-07T06:00:16Z"
		other := onEast(by("second"), "immediate")
		other.Observed = "2026-01-07T06:00:14Z"
		s.recordAll("1", waited, other)
		equal(s, s.expect().Recoverability, monitor.RecoverableAfterRestore)
	})
}

func TestRunsAndCountersOfTask(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		equal(s, s.expect("no-evidence").Tasks[0].State, monitor.Unknown)
		s.plan(by("logs"))
		result := onEast(by("logs", finding.New(finding.ChainLong, "long")), "immediate")
		result.ReadBack = &record.ReadBack{BytesFreed: 100, Readiness: result.Recovery.Readiness}
		result.Totals.BytesFreed = 100
		result.Actions = []record.Action{{Kind: sdk.KindDeleteFile, Outcome: sdk.Done, Files: []record.File{{Bytes: 5, Modified: time.Now()}}}}
		others := []record.Target{{Name: "decoy", Policy: "p", Task: "logs"}, {Name: "east", Policy: "q", Task: "logs"}, {Name: "east", Policy: "p", Task: "other"}}
		for _, id := range []string{"z1", "z2"} {
			s.recordAll(id, append(others, result)...)
		}
		equal(s, s.expect().Tasks[0].Counters, fleet.Counters{Runs: [len(fleet.Outcomes)]int64{1, 2}, BytesFreed: 210})

		runs, err := fleet.LatestRuns(s.Context(), s.ledger, "east", "p/logs", 1)
		s.must(err)
		equal(s, len(runs), 1)
		equal(s, runs[0].Outcome, record.Done)
		equal(s, len(runs[0].Info), 1)
	})
}

func TestCauseListsTasksAndEffects(t *testing.T) {
	of := func(task string, code finding.Code, message string) fleet.Finding {
		return fleet.Finding{Task: task, Code: code, Message: message}
	}
	cause := of("a", "cause", "x")
	cause.Related = []fleet.Finding{of("b", "cause", "x"), of("", "cause", "x"), of("c", "two", "y"), of("c", "two", "z"), of("c", "one", "y")}
	const want = "a, b [two: y (and 1 more) one: y]"
	if got := fmt.Sprint(cause.Tasks(), " ", cause.EffectSummary()); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
