package run

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins"
)

// This file tests how the deletion guard checks deletes and migrations of z/OS archive
// logs. To migrate a log is to have the system move it off disk. Each member of the
// queue-sharing group (QM01 and QMBK) keeps two copies of every archive log. A page set
// is a data set in which a member stores messages; restoring it from a backup needs all
// logs since that backup.
//
// See sharinggroup_fixture_test.go for the simulated group, the policies that the tests
// run by name, and the notation of countOutcomes.

// archiveLog returns the data set name of a member's archive log, given its log copy (1
// or 2) and its number.
func (g *groupFixture) archiveLog(member string, logCopy, number int) string {
	g.t.Helper()
	for _, name := range g.cataloguedLogs() {
		if strings.HasPrefix(name, fmt.Sprintf("MQ.%s.ARC%d.", member, logCopy)) && strings.HasSuffix(name, fmt.Sprintf(".A%07d", number)) {
			return name
		}
	}
	g.t.Fatalf("%s has no archive log %d of copy %d in %v", member, number, logCopy, g.cataloguedLogs())
	return ""
}

// removeDataSet deletes a data set's file directly, as if the data set had been lost.
func (g *groupFixture) removeDataSet(name string) {
	g.t.Helper()
	g.must(filepath.WalkDir(g.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == name {
			return os.Remove(path)
		}
		return err
	}))
}

// planOnly makes the archive plugin plan actions on exactly these data sets, with
// matching verdicts and without findings.
func (g *groupFixture) planOnly(kind plugins.Kind, names ...string) {
	g.editPlan = func(plan *plugins.Plan) {
		plan.Actions, plan.Findings, plan.Decision.Findings = nil, nil, nil
		for _, m := range plan.Decision.Managers {
			for i, s := range m.Inventory.Segments {
				if slices.Contains(names, s.ID.Name) {
					m.Verdicts[i] = recovery.Verdict{Kind: recovery.Delete, Reason: "not-needed"}
					plan.Actions = append(plan.Actions, plugins.Action{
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
// guard must permit or refuse it. See newGroupFixture for the logs and backups that
// exist.
func TestGuardChecksArchiveLogs(t *testing.T) {
	skipSequentialIfShort(t)
	conservative := recovery.RetentionRule{Strategy: recovery.Conservative}
	for _, test := range []struct {
		name, policy string
		// retentionDays is the number of days until an archive log expires.
		retentionDays int
		prepare       func(*groupFixture)
		number        int    // the archive log to act on: its number in QM01's first copy
		want          string // text expected in the refusal; empty if the action is permitted
	}{
		{name: "log is not required", policy: "delete", number: 1},
		{name: "log is required", policy: "delete", number: 3, want: "needed by"},
		{name: "log is needed for a structure that another member backed up", policy: "newest-backup", number: 6, want: "structure point",
			prepare: func(fixture *groupFixture) {
				fixture.switchLogs(3)
				fixture.notePageSets()
			}},
		{name: "log is needed for an older page set backup", policy: "delete", number: 3, want: "page-set point", prepare: (*groupFixture).takeNewerBackups},
		{name: "backup is older than the generations to keep", policy: "newest-backup", number: 3, prepare: (*groupFixture).takeNewerBackups},
		{name: "another policy keeps the older generation", policy: "newest-backup", number: 3, want: "policy nightly", prepare: func(fixture *groupFixture) {
			fixture.takeNewerBackups()
			fixture.setConstraint(Constraint{Policy: "nightly", Rule: conservative, Generations: 1})
		}},
		{name: "another policy only migrates", policy: "delete", number: 1, want: "migrates archive logs", prepare: func(fixture *groupFixture) {
			fixture.setConstraint(Constraint{Policy: "nightly", Rule: recovery.RetentionRule{Strategy: recovery.FastStartup}})
		}},
		{name: "group is on hold", policy: "delete", number: 1, want: "support case", prepare: func(fixture *groupFixture) {
			_, err := fixture.ledger.AddHold(fixture.t.Context(), ledger.Hold{Target: "QSG1", Since: fixture.readGroup().Observed, Reason: "support case", By: "a test"})
			fixture.must(err)
		}},
		{name: "log is required and its second copy is lost", policy: "delete", number: 3, want: "needed by", prepare: func(fixture *groupFixture) {
			fixture.removeDataSet(fixture.archiveLog("QM01", 2, 3))
		}},
		{name: "another member has lost a needed log", policy: "delete", number: 1, want: "QMBK", prepare: func(fixture *groupFixture) {
			fixture.removeDataSet(fixture.archiveLog("QMBK", 1, 4))
			fixture.removeDataSet(fixture.archiveLog("QMBK", 2, 4))
		}},
		{name: "a structure has failed", policy: "delete", number: 1, want: "APP1", prepare: func(fixture *groupFixture) { fixture.injectFault("QSG1", "fail-structure", "APP1") }},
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
			kind, name, wantCatalog := plugins.KindDelete, fixture.archiveLog("QM01", 1, test.number), fixture.cataloguedLogs()
			if test.policy == "migrate" {
				kind = plugins.KindArchive
			}
			if test.want == "" {
				wantCatalog = slices.DeleteFunc(wantCatalog, func(n string) bool { return n == name })
			}
			fixture.planOnly(kind, name)
			result := fixture.run(connect.Apply, test.policy).Targets[0]
			refusal := findingText(result, finding.GuardRefused)
			if (refusal == "") != (test.want == "") || !strings.Contains(refusal, test.want) || test.want == "" && hasCriticalFinding(result) {
				t.Errorf("findings %v, want a refusal with %q", result.Findings, test.want)
			}
			if got := fixture.cataloguedLogs(); !slices.Equal(got, wantCatalog) {
				t.Errorf("catalog %v, want %v", got, wantCatalog)
			}
		})
	}
}

// One run may delete from the first or from the second copies of the archive logs, but
// not from both.
func TestGuardAllowsOneCopyPerRun(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := len(fixture.cataloguedLogs())
	fixture.planOnly(plugins.KindDelete, fixture.archiveLog("QM01", 1, 1), fixture.archiveLog("QMBK", 2, 1))
	if text := findingText(fixture.run(connect.Apply, "delete").Targets[0], finding.GuardRefused); !strings.Contains(text, "only one copy") {
		t.Errorf("refusal %q, want one that permits only one copy", text)
	}
	fixture.editPlan = nil
	rec := fixture.run(connect.Apply, "delete", "newest-backup") // the second task selects the other copy
	got := countOutcomes(rec.Targets[0]) + countOutcomes(rec.Targets[1])
	if removed := before - len(fixture.cataloguedLogs()); got != "[done:4][skipped:4]" || removed != 4 {
		t.Errorf("outcomes %s and %d data sets removed, want the first task done, the second skipped and 4 removed", got, removed)
	}
}

// The policy "one-each" has max_deletes = 1. The limit applies to each of the two members
// separately.
func TestGuardLimitsEachMember(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	if result := fixture.run(connect.Apply, "one-each").Targets[0]; countOutcomes(result) != "[done:2]" || result.ReadBack.Deleted != 2 {
		t.Errorf("actions %+v, read back %+v", result.Actions, result.ReadBack)
	}
	fixture.planOnly(plugins.KindDelete, fixture.archiveLog("QM01", 1, 1), fixture.archiveLog("QM01", 1, 2))
	if got := countOutcomes(fixture.run(connect.Apply, "one-each").Targets[0]); got != "[done:1 skipped:1]" {
		t.Errorf("two deletes on one member: outcomes %s, want one done and one skipped", got)
	}
}

// Both copies of a required log (log 4 of QMBK) are lost after the plugin has read the
// group. The guard sees this in its own new snapshot and refuses all deletes.
func TestGuardObservesTheGroupAgain(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := fixture.cataloguedLogs()
	fixture.editPlan = func(*plugins.Plan) { // after the plugin has read the group
		for _, name := range before {
			if strings.Contains(name, ".QMBK.") && strings.HasSuffix(name, "4") {
				fixture.removeDataSet(name)
			}
		}
	}
	result := fixture.run(connect.Apply, "delete").Targets[0]
	if removed := len(before) - len(fixture.cataloguedLogs()); countOutcomes(result) != "[skipped:4]" || removed != 2 || findingText(result, finding.GuardRefused) == "" {
		t.Errorf("outcomes %s, %d data sets missing, findings %v", countOutcomes(result), removed, result.Findings)
	}
}

// Archive logs are deleted only if the task has allow = ["delete-archive-logs"].
func TestArchiveLogsNeedTheOptIn(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	before := fixture.cataloguedLogs()
	rec := fixture.run(connect.Apply, "report")
	result := rec.Targets[1]
	if rec.Run.Outcome != Applied || countOutcomes(result) != "[planned:4]" ||
		!strings.HasSuffix(findingText(result, finding.OptInRequired), `task report/archives: allow = ["delete-archive-logs"]`) {
		t.Errorf("run %s, outcomes %s, findings %v", rec.Run.Outcome, countOutcomes(result), result.Findings)
	}
	fixture.planOnly(plugins.KindDelete, fixture.archiveLog("QM01", 1, 1))
	if result := fixture.run(connect.Apply, "migrate").Targets[0]; findingText(result, finding.ActionRefused) == "" {
		t.Errorf("the opt-in to migration allowed a delete: %v", result.Findings)
	}
	if got := fixture.cataloguedLogs(); !slices.Equal(got, before) {
		t.Errorf("catalog %v, want %v", got, before)
	}
}

// After a crash, the outcome of a delete or migration without a recorded result is
// determined from the catalog.
func TestOpenIntentsOnArchiveLogs(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	deleted, migrated, untouched := fixture.archiveLog("QM01", 1, 1), fixture.archiveLog("QM01", 1, 2), fixture.archiveLog("QM01", 2, 1)
	r := newRunner(fixture.options(connect.Apply, "delete"))
	applier := r.newApplier(r.jobs()[0])
	before, err := applier.takeSnapshot(t.Context())
	fixture.must(err)
	fixture.removeDataSet(deleted)
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Submit(t.Context(), mq.Query{Language: mq.TSO, QueueManager: "QM01", Text: "HMIGRATE '" + migrated + "' WAIT"})
		fixture.must(err)
	})
	after, err := applier.takeSnapshot(t.Context())
	fixture.must(err)
	for _, test := range []struct {
		kind plugins.Kind
		name string
		want plugins.State
	}{
		{plugins.KindDelete, deleted, plugins.Done},
		{plugins.KindDelete, untouched, plugins.Failed},
		{plugins.KindDelete, migrated, plugins.Failed}, // its fingerprint has changed, but it exists
		{plugins.KindArchive, migrated, plugins.Done},
		{plugins.KindArchive, untouched, plugins.Failed},
	} {
		segment, _ := before.Segment(recovery.SegmentID{QueueManager: "QM01", Name: test.name})
		intent := ledger.OpenIntent{Action: plugins.Action{Kind: test.kind, Segment: segment.ID, Fingerprint: segment.Fingerprint}}
		if got, evidence := applier.intentOutcome(t.Context(), intent, after); got != test.want {
			t.Errorf("%s %s: %s (%s), want %s", test.kind, test.name, got, evidence, test.want)
		}
	}
}

// z/OS reuses its active log data sets. Only log positions (relative byte addresses), not
// data set names, therefore show whether the restart point moved back.
func TestRestartPositionOnZOS(t *testing.T) {
	withRestartAt := func(from recovery.Position, name string) snapshot.Snapshot {
		snap := snapshotOf(recovery.Inventory{
			QueueManager: "QM01",
			Segments:     []recovery.Segment{{ID: recovery.SegmentID{Name: "A9"}}, {ID: recovery.SegmentID{Name: "DS01"}}},
			Required:     []recovery.RequiredRange{{Kind: recovery.Restart, From: from, Name: name}},
		})
		snap.StablePositions = true
		return snap
	}
	if why := snapshot.Discontinuity(withRestartAt(0x1000, "DS01"), withRestartAt(0x9000, "A9")); why != "" {
		t.Errorf("discontinuity after the active log data sets were reused: %s; want none", why)
	}
	if why := snapshot.Discontinuity(withRestartAt(0x9000, "DS01"), withRestartAt(0x1000, "DS01")); !strings.Contains(why, "moved back") {
		t.Errorf("discontinuity after a cold start = %q, want that the restart point moved back", why)
	}
}
