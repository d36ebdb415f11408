package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The two copies of a log. archiveLog("QM01", logCopy2, 3) returns the data set name of
// the second copy of QM01's log 3.
const (
	logCopy1 = 1
	logCopy2 = 2
)

// forcePlannedActions replaces the archive plugin's plan in later runs with one action of
// the given kind on each named data set. The new plan has no findings and claims that
// these data sets are not needed, so that only the agent's own checks can stop it.
func (g *groupFixture) forcePlannedActions(kind sdk.Kind, names ...string) {
	g.editPlan = func(plan *sdk.Plan) {
		plan.Actions, plan.Findings, plan.Decision.Findings = nil, nil, nil
		for _, m := range plan.Decision.Managers {
			for i, s := range m.Inventory.Segments {
				if slices.Contains(names, s.ID.Name) {
					m.Verdicts[i] = recovery.Verdict{Kind: recovery.Delete, Reason: "not-needed"}
					plan.Actions = append(plan.Actions, sdk.Action{
						ID: s.ID.Name, Kind: kind, QueueManager: s.ID.QueueManager, Object: s.ID.Name, Segment: s.ID, Fingerprint: s.Fingerprint,
					})
				}
			}
		}
	}
}

// setConstraint adds the retention constraint of another policy to later runs.
func (g *groupFixture) setConstraint(constraint Constraint) {
	g.constraints = func(mq.Target) []Constraint { return []Constraint{constraint} }
}

// takeNewerBackups backs up the coupling facility structures and the page sets again.
// Afterwards, archive logs 3 and 4 are required only by the previous page set backup.
func (g *groupFixture) takeNewerBackups() {
	g.runMQSC("BACKUP CFSTRUCT(*) CMDSCOPE(QMBK)")
	g.notePageSets()
}

// In each case the plugin plans to delete or migrate one archive log, and the deletion
// guard must permit or refuse it.
//
// A refusal calls the log position from which a recovery reads the "page-set point" for
// the backup of a member's page sets, and the "structure point" for that of a coupling
// facility structure.
func TestGuardChecksArchiveLogs(t *testing.T) {
	testrun.Integration(t)
	conservative := recovery.RetentionRule{Strategy: recovery.Conservative}
	for _, test := range []struct {
		name, policy string
		// retentionDays is the number of days until an archive log expires, counted from
		// 2026-06-01, the simulated date.
		retentionDays int
		prepare       func(*groupFixture)
		number        int    // the archive log to act on: its number in QM01's first copy
		want          string // text expected in the refusal; empty if the action is permitted
	}{
		{name: "log is not required", policy: "delete", number: 1},
		{name: "log is required", policy: "delete", number: 3, want: "needed by"},
		{name: "log is needed for a structure that another member backed up", policy: "newest-backup", number: 6, want: "structure point",
			prepare: func(fixture *groupFixture) {
				// QM01 writes three more logs and its page sets are backed up, so only the
				// structure backup, which QMBK took, still needs log 6.
				fixture.switchLogs(3)
				fixture.notePageSets()
			}},
		{name: "log is needed for an older page set backup", policy: "delete", number: 3, want: "page-set point", prepare: (*groupFixture).takeNewerBackups},
		{name: "log is needed only for an older page set backup that the policy does not keep", policy: "newest-backup", number: 3, prepare: (*groupFixture).takeNewerBackups},
		{name: "another policy keeps the older page set backup", policy: "newest-backup", number: 3, want: "policy nightly", prepare: func(fixture *groupFixture) {
			fixture.takeNewerBackups()
			// Generations is the number of page set backups to keep recoverable. The
			// conservative strategy keeps one more as a spare, so two in all.
			fixture.setConstraint(Constraint{Policy: "nightly", Rule: conservative, Generations: 1})
		}},
		{name: "another policy only migrates", policy: "delete", number: 1, want: "migrates archive logs", prepare: func(fixture *groupFixture) {
			// On z/OS, the fast-startup strategy migrates logs and never deletes them.
			fixture.setConstraint(Constraint{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.FastStartup}})
		}},
		{name: "group is on hold", policy: "delete", number: 1, want: "support case", prepare: func(fixture *groupFixture) {
			_, err := fixture.ledger.AddHold(fixture.t.Context(), ledger.Hold{Target: "QSG1", Since: fixture.readGroup().Observed, Reason: "support case", By: "a test"})
			fixture.must(err)
		}},
		{name: "log is required and its second copy is lost", policy: "delete", number: 3, want: "needed by", prepare: func(fixture *groupFixture) {
			fixture.removeDataSet(fixture.archiveLog("QM01", logCopy2, 3))
		}},
		{name: "the member has lost a needed log", policy: "delete", number: 1, want: "deletion blocked", prepare: func(fixture *groupFixture) {
			fixture.removeDataSet(fixture.archiveLog("QM01", logCopy1, 4))
			fixture.removeDataSet(fixture.archiveLog("QM01", logCopy2, 4))
		}},
		{name: "the structure APP1 has failed", policy: "delete", number: 1, want: "APP1", prepare: func(fixture *groupFixture) { fixture.injectFault("QSG1", "fail-structure", "APP1") }},
		{name: "log has not expired", policy: "delete", retentionDays: 30, number: 1, want: "retained until 2026-07-01"},
		{name: "log may be migrated before it expires", policy: "migrate", retentionDays: 30, number: 1, prepare: func(fixture *groupFixture) {
			fixture.setConstraint(Constraint{Policy: "nightly", Rule: conservative})
		}},
		{name: "required log may not be migrated", policy: "migrate", number: 3, want: "needed by"},
	} {
		t.Run(test.name, func(t *testing.T) {
			fixture := newGroupFixture(t, test.retentionDays)
			if test.prepare != nil {
				test.prepare(fixture)
			}
			kind, name, wantCatalog := sdk.KindDelete, fixture.archiveLog("QM01", logCopy1, test.number), fixture.cataloguedLogs()
			if test.policy == "migrate" {
				kind = sdk.KindArchive // on z/OS, an archive action migrates the log
			}
			if test.want == "" {
				wantCatalog = slices.DeleteFunc(wantCatalog, func(n string) bool { return n == name })
			}
			fixture.forcePlannedActions(kind, name)
			result := fixture.run(connect.Apply, test.policy).Targets[0]
			code := finding.GuardRefused
			if strings.HasPrefix(test.name, "another policy") {
				code = finding.OtherPolicyKeeps
			}
			refusal := findingText(result, code)
			mayBeCritical := test.want != "" && code == finding.GuardRefused
			if (refusal == "") != (test.want == "") || !strings.Contains(refusal, test.want) || !mayBeCritical && hasCriticalFinding(result) {
				t.Errorf("findings %v, want a refusal with %q", result.Findings, test.want)
			}
			if got := fixture.cataloguedLogs(); !slices.Equal(got, wantCatalog) {
				t.Errorf("catalog %v, want %v", got, wantCatalog)
			}
		})
	}
}

// Whatever a plugin plans, the BSDS copy of a needed log stays, and so does an unlisted log
// without its permission.
func TestGuardChecksExtras(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	neededCopy := bsds.CopyName(fixture.archiveLog("QM01", logCopy1, 3))
	unlisted := strings.Replace(fixture.archiveLog("QM01", logCopy1, 1), "A0000001", "A0000000", 1)
	dasd := filepath.Join(fixture.dir, "systems", "SYS1", "dasd")
	fixture.must(os.WriteFile(filepath.Join(dasd, unlisted), nil, 0o600))
	for name, want := range map[string]string{neededCopy: "copy of a log that is kept", unlisted: "delete-unlisted-archive-logs"} {
		fixture.forcePlannedActions(sdk.KindDelete, name)
		refusal := findingText(fixture.run(connect.Apply, "delete").Targets[0], finding.GuardRefused)
		if _, err := os.Stat(filepath.Join(dasd, name)); err != nil || !strings.Contains(refusal, want) {
			t.Errorf("%s: %v, refusal %q", name, err, refusal)
		}
	}
}

// One run may delete from the first or from the second copies of the archive logs, but
// not from both.
func TestGuardAllowsOneCopyPerRun(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := len(fixture.cataloguedLogs())
	fixture.forcePlannedActions(sdk.KindDelete, fixture.archiveLog("QM01", logCopy1, 1), fixture.archiveLog("QMBK", logCopy2, 1))
	if text := findingText(fixture.run(connect.Apply, "delete").Targets[0], finding.GuardRefused); !strings.Contains(text, "only one copy") {
		t.Errorf("refusal %q, want one that permits only one copy", text)
	}

	// The rule also holds across the tasks of a run. Left to itself, the plugin selects the
	// copy that has more data sets eligible for deletion, or copy 2 in a tie. The first task
	// therefore deletes copy 2 of logs 1 and 2 on both members. That leaves only copy 1 for
	// the second task, whose deletes must be deferred. Each log goes with its BSDS copy.
	fixture.editPlan = nil
	rec := fixture.run(connect.Apply, "delete", "newest-backup")
	got := countOutcomes(rec.Targets[0]) + countOutcomes(rec.Targets[1])
	if removed := before - len(fixture.cataloguedLogs()); got != "[done:8][]" || rec.Run.Outcome != record.Done || removed != 4 {
		t.Errorf("outcomes %s and %d data sets removed, want the first task done, the second deferred and 4 removed", got, removed)
	}
}

// The policy "one-each" has max_deletes = 1. The limit applies to each of the two members
// separately, and does not count BSDS copies.
func TestGuardLimitsEachMember(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	if result := fixture.run(connect.Apply, "one-each").Targets[0]; countOutcomes(result) != "[done:4]" || result.ReadBack.Deleted != 4 {
		t.Errorf("actions %+v, read back %+v", result.Actions, result.ReadBack)
	}
	fixture.forcePlannedActions(sdk.KindDelete, fixture.archiveLog("QM01", logCopy1, 1), fixture.archiveLog("QM01", logCopy1, 2))
	if got := countOutcomes(fixture.run(connect.Apply, "one-each").Targets[0]); got != "[done:1 skipped:1]" {
		t.Errorf("two deletes on one member: outcomes %s, want one done and one skipped", got)
	}
}

// Both copies of a required log (log 4 of QMBK) are lost after the plugin has read the
// group. The guard reads the group again, sees the loss and refuses all deletes.
func TestGuardObservesTheGroupAgain(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := fixture.cataloguedLogs()
	fixture.editPlan = func(*sdk.Plan) { // after the plugin has read the group
		for _, name := range before {
			if strings.Contains(name, ".QMBK.") && strings.HasSuffix(name, "4") {
				fixture.removeDataSet(name)
			}
		}
	}
	result := fixture.run(connect.Apply, "delete").Targets[0]
	if removed := len(before) - len(fixture.cataloguedLogs()); countOutcomes(result) != "[skipped:8]" || removed != 2 || findingText(result, finding.GuardRefused) == "" {
		t.Errorf("outcomes %s, %d data sets missing, findings %v", countOutcomes(result), removed, result.Findings)
	}
}

// Archive logs are deleted only if the task has allow = ["delete-archive-logs"]. The
// policy "report" lacks this opt-in, so its deletes are only shown as planned. The policy
// "migrate" has only the opt-in to migration.
func TestArchiveLogsNeedTheOptIn(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := fixture.cataloguedLogs()
	rec := fixture.run(connect.Apply, "report")
	result := rec.Targets[1] // the policy's second task, "archives", handles the archive logs
	if rec.Run.Outcome != record.Done || countOutcomes(result) != "[planned:8]" ||
		!strings.Contains(findingText(result, finding.OptInRequired), "task report/archives does not allow delete-archive-logs") {
		t.Errorf("run %s, outcomes %s, findings %v", rec.Run.Outcome, countOutcomes(result), result.Findings)
	}
	fixture.forcePlannedActions(sdk.KindDelete, fixture.archiveLog("QM01", logCopy1, 1))
	if result := fixture.run(connect.Apply, "migrate").Targets[0]; findingText(result, finding.ActionRefused) == "" {
		t.Errorf("the opt-in to migration allowed a delete: %v", result.Findings)
	}
	if got := fixture.cataloguedLogs(); !slices.Equal(got, before) {
		t.Errorf("catalog %v, want %v", got, before)
	}
}

// The observer overlooks the holds here, because it reads another ledger than the run does.
func TestSecondOpinionKeepsHeldArchiveLogs(t *testing.T) {
	testrun.Integration(t)
	for on, isRefused := range map[string]bool{"QSG1": true, "QM01": true, "QMBK": false} {
		fixture := newGroupFixture(t, 0)
		name := fixture.archiveLog("QM01", logCopy1, 1)
		fixture.forcePlannedActions(sdk.KindDelete, name)
		options := fixture.options(connect.Apply, "delete")
		options.Ledger = newGroupFixture(t, 0).ledger
		_, err := options.Ledger.AddHold(t.Context(), ledger.Hold{Target: on, Reason: "support case"})
		fixture.must(err)
		rec, err := Run(t.Context(), options)
		fixture.must(err)
		refusals := finding.Select(rec.Targets[0].Findings, []finding.Subject{{Code: finding.GuardRefused, Object: finding.SecondOpinion}})
		if isKept := slices.Contains(fixture.cataloguedLogs(), name); isKept != isRefused || (len(refusals) > 0) != isRefused {
			t.Errorf("with a hold on %s, %s is kept: %v; the findings are %v", on, name, isKept, rec.Targets[0].Findings)
		}
	}
}
