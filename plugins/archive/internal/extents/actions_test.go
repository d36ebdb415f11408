package extents

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The logs in these tests come from newLog (see fixture_test.go). Its first argument is
// the extent of the media recovery point, and the others are the states of extents 100,
// 101 and so on. The state Online means on disk, and Saved means on disk and marked as
// archived. Extent 100 has log position 1.
//
// Inventory.Remover says who removes extents: mqhk (ByHousekeeper, with
// LogManagement=Manual), the queue manager (ByManager), or the queue manager after an
// extent is marked as archived (ByManagerOnceArchived).

// plannedActions formats p's actions. "delete-2 101 after delete-1" is the action with ID
// delete-2, on extent 101, which waits for delete-1.
func plannedActions(p planner) string {
	return plantest.Actions(sdk.Plan{Actions: sdk.Expand(p.actions())})
}

// Indexes of two policies in plantest.Bundled.
const conservativeIndex, fastStartupIndex = 0, 1

// The actions depend on whether mqhk or the queue manager removes extents, which
// LogManagement in qm.ini decides. The strategy matters only if mqhk removes them. Each
// case name starts with the log management mode. The three bundled policies are
// conservative (which has no store), fast-startup and aggressive.
func TestActionsByLogManagement(t *testing.T) {
	const online, saved = recovery.Online, recovery.Saved
	manual := newLog(102, online, online, online, online, recovery.Current)
	automatic := newLog(102, online, online, online, online, recovery.Current)
	automatic.Inventory.Remover, automatic.Log.Management = recovery.ByManager, multi.Automatic
	replicated := newLog(102, online, online, online, online, recovery.Current)
	replicated.Inventory.Remover, replicated.Log.Management, replicated.Log.Type = recovery.ByManager, multi.Archiving, multi.Replicated
	archiving := newLog(102, saved, online, online, online, recovery.Current)
	archiving.Inventory.Remover, archiving.Log.Management = recovery.ByManagerOnceArchived, multi.Archiving
	// withRequiredRange adds a reason to keep the log from the given position onwards.
	// Position 2 is extent 101.
	withRequiredRange := func(facts multi.ExtentFacts, kind recovery.RangeKind, from recovery.Position) multi.ExtentFacts {
		facts.Inventory.Required = append(slices.Clone(facts.Inventory.Required), recovery.RequiredRange{Kind: kind, From: from, Name: mq.ExtentName(99 + int(from)), Source: "note 17"})
		return facts
	}
	allMarked := newLog(102, saved, saved, saved, online, recovery.Current)
	allMarked.Inventory.Remover, allMarked.Log.Management = recovery.ByManagerOnceArchived, multi.Archiving
	oneCopyDamaged := withRequiredRange(allMarked, recovery.DataBackup, 2)
	oneCopyDamaged.Inventory.Copies = []recovery.Copy{{Segment: extentID(101), Store: "vault", Verified: true, Incarnation: "qmid=QM1_2"}, {Segment: extentID(102), Store: "vault", Incarnation: "qmid=QM1_2"}}
	const managerRemoves, unprotected = "deletion-skipped", "deletion-skipped segment-at-risk"
	const archiveAll = "archive-1 101; archive-2 102; archive-3 103"
	const archiveAndDelete = "archive-1 100; delete-2 100 after archive-1; archive-3 101; delete-4 101 after archive-3 delete-2; archive-5 102; delete-6 102 after archive-5 delete-4"
	const archiveAndMark = "archive-1 101; mark-archived-2 101 after archive-1; archive-3 102; mark-archived-4 102 after archive-3; archive-5 103; mark-archived-6 103 after archive-5"
	tests := []struct {
		name  string
		facts multi.ExtentFacts
		want  [3]string // actions under each bundled policy, in the notation of plantest.Actions
		codes string    // finding codes under conservative, then "/", then those under fast-startup
	}{
		{"manual", manual, [3]string{"delete-1 100; delete-2 101 after delete-1", archiveAndDelete, archiveAndDelete}, "/"},
		{"automatic", automatic, [3]string{}, "deletion-skipped/deletion-skipped"},
		{"replicated", replicated, [3]string{}, "deletion-skipped/deletion-skipped"},
		{"archive", archiving, [3]string{"", archiveAndMark, archiveAndMark}, "deletion-skipped store-unusable/deletion-skipped"},
		{"automatic, a data backup is noted", withRequiredRange(automatic, recovery.DataBackup, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managerRemoves},
		{"replicated, another queue manager replays the log", withRequiredRange(replicated, recovery.Replay, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managerRemoves},
		{"automatic, a hold keeps extents", withRequiredRange(automatic, recovery.Hold, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managerRemoves},
		{"automatic, backup needs only the current extent", withRequiredRange(automatic, recovery.DataBackup, 5), [3]string{}, managerRemoves + "/" + managerRemoves},
		{"archive, marked extents have no copy", withRequiredRange(allMarked, recovery.DataBackup, 2), [3]string{"", "archive-1 101; archive-2 102; archive-3 103; mark-archived-4 103 after archive-3",
			"archive-1 101; archive-2 102; archive-3 103; mark-archived-4 103 after archive-3"}, unprotected + " store-unusable/" + managerRemoves},
		{"archive, one copy is damaged", oneCopyDamaged, [3]string{"", "archive-1 102; archive-2 103; mark-archived-3 103 after archive-2",
			"archive-1 102; archive-2 103; mark-archived-3 103 after archive-2"}, unprotected + " store-unusable/" + managerRemoves},
	}
	for _, test := range tests {
		var gotCodes []string
		for i, request := range plantest.Bundled {
			p := newTestPlanner(test.facts, request)
			if got := plannedActions(p); got != test.want[i] {
				t.Errorf("%s, %s\n got %s\nwant %s", test.name, request.Retention.Strategy, got, test.want[i])
			}
			gotCodes = append(gotCodes, plantest.Codes(sdk.Plan{Findings: p.removerFindings()}))
			for _, a := range p.actions() {
				if a.Kind == sdk.KindDelete && test.name != "manual" {
					t.Errorf("%s: the plan deletes %s although the queue manager removes extents", test.name, a.Object)
				}
			}
		}
		if got := strings.Join(gotCodes[:2], "/"); got != test.codes {
			t.Errorf("%s: findings %s, want %s", test.name, got, test.codes)
		}
	}
}

// An extent that already has a verified copy is marked as archived without being copied
// again. The copy must come from this incarnation of the queue manager, identified by its
// QMID, and not from an earlier one of the same name. Damaged copies and copies of
// unknown incarnation do not count.
func TestArchivedExtentIsOnlyMarked(t *testing.T) {
	facts := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	facts.Inventory.Remover = recovery.ByManagerOnceArchived
	facts.Inventory.Copies = []recovery.Copy{
		{Segment: extentID(100), Store: "vault", Verified: true, Incarnation: "qmid=QM1_2"},
		{Segment: extentID(101), Store: "vault", Verified: true, Incarnation: "qmid=QM1_1"},
		{Segment: extentID(102), Store: "vault", Verified: true},
		{Segment: extentID(103), Store: "vault", Incarnation: "qmid=QM1_2"},
	}
	p := newTestPlanner(facts, plantest.Bundled[fastStartupIndex])
	want := "mark-archived-1 100; archive-2 101; mark-archived-3 101 after archive-2; archive-4 102; mark-archived-5 102 after archive-4; archive-6 103; mark-archived-7 103 after archive-6"
	if got := plannedActions(p); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	if got := p.actions()[0].Reason; got != "already in store vault; the queue manager keeps the extent until it is marked as archived" {
		t.Errorf("the reason is %q, want it to name the store", got)
	}
	facts.Inventory.Incarnation = "" // no copy can be matched to this log
	if got := plannedActions(newTestPlanner(facts, plantest.Bundled[fastStartupIndex])); !strings.HasPrefix(got, "archive-1 100; mark-archived-2 100 after archive-1; ") {
		t.Errorf("incarnation unknown: got %s, want extent 100 to be archived again", got)
	}
}

// Under automatic log management, the queue manager may remove extents that a data backup
// or a hold still needs. If there is no store to copy them to, a critical finding names
// the backup and the hold.
func TestBackupNotProtected(t *testing.T) {
	facts := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	facts.Inventory.Remover, facts.Log.Management = recovery.ByManager, multi.Automatic
	facts.Inventory.Required = append(facts.Inventory.Required,
		recovery.RequiredRange{Kind: recovery.DataBackup, From: 2, Source: "note 17 data-backup 2026-05-20T18:00:00Z"}, recovery.RequiredRange{Kind: recovery.Hold, From: 4, Source: "hold 7 case 4711"})
	p := newTestPlanner(facts, plantest.Bundled[conservativeIndex])
	found := p.removerFindings()
	want := "QM1: 3 extents, S0000101.LOG to S0000103.LOG: needed by note 17 data-backup 2026-05-20T18:00:00Z and hold 7 case 4711 and not in a store; the queue manager may remove or reuse it at any time; no copy is made because the task has no store"
	if len(found) != 2 || found[1].Code != finding.SegmentAtRisk || found[1].Severity != finding.Critical || found[1].Message != want {
		t.Errorf("%+v\nwant %s", found, want)
	}
}

// No action is planned if the log directory could not be verified or a needed extent is
// missing, in any log management mode.
func TestNoActionsWhenBlocked(t *testing.T) {
	for _, remover := range []recovery.Remover{recovery.ByHousekeeper, recovery.ByManager, recovery.ByManagerOnceArchived} {
		unverified := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
		unverified.Inventory.Remover = remover
		unverified.Inventory.Findings = []finding.Finding{finding.New(finding.LogNotIdentified, "QM1: no amqhlctl.lfh")}
		lost := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Absent, recovery.Current)
		lost.Inventory.Remover = remover
		for _, request := range plantest.Bundled {
			if got := plannedActions(newTestPlanner(unverified, request)) + plannedActions(newTestPlanner(lost, request)); got != "" {
				t.Errorf("remover %d, %s: got actions %s, want none", remover, request.Retention.Strategy, got)
			}
		}
	}
}

// For any log and policy: extents are deleted only under manual log management, oldest
// first, and after their copy if one is required. They are marked as archived only if the
// queue manager waits for that, and after their copy. No other actions are planned.
func TestActionsMatchVerdicts(t *testing.T) {
	deleted, marked, archivedForManager := 0, 0, 0 // the last counts copies of extents that the queue manager removes
	property := func(t *rapid.T) {
		p := drawPlanner(t)
		verdictKinds := make(map[recovery.SegmentID]recovery.VerdictKind)
		segmentIndex := make(map[recovery.SegmentID]int)
		for i, s := range p.manager.Inventory.Segments {
			verdictKinds[s.ID], segmentIndex[s.ID] = p.manager.Verdicts[i].Kind, i
		}
		earlierByID := make(map[string]sdk.Action)
		var lastDelete sdk.Action
		for a := range sdk.Singles(p.actions()) {
			if earlierByID[a.ID].ID != "" {
				t.Fatalf("duplicate action %s", a.ID)
			}
			waitsForCopy := false
			for _, id := range a.DependsOn {
				dependency, ok := earlierByID[id]
				if !ok {
					t.Fatalf("%s waits for %s, which is not before it", a.ID, id)
				}
				waitsForCopy = waitsForCopy || dependency.Kind == sdk.KindArchive && dependency.Segment == a.Segment
			}
			verdict, remover := verdictKinds[a.Segment], p.manager.Inventory.Remover
			switch a.Kind {
			case sdk.KindArchive:
				verdictArchives := verdict == recovery.ArchiveDelete || verdict == recovery.Archive
				wrongStore := a.Store != p.request.Store || a.Store == "" && remover != recovery.ByHousekeeper
				if len(a.DependsOn) > 0 || !verdictArchives || wrongStore {
					t.Fatalf("invalid archive action %+v for verdict %s", a, verdict)
				}
				if remover != recovery.ByHousekeeper {
					archivedForManager++
				}
			case sdk.KindDelete:
				deleted++
				inOrder := lastDelete.ID == "" || slices.Contains(a.DependsOn, lastDelete.ID) && segmentIndex[lastDelete.Segment] < segmentIndex[a.Segment]
				mayDelete := remover == recovery.ByHousekeeper && verdict.Deletes()
				needsCopy := verdict == recovery.ArchiveDelete
				if !mayDelete || !inOrder || waitsForCopy != needsCopy {
					t.Fatalf("invalid delete action %+v for verdict %s", a, verdict)
				}
				lastDelete = a
			case sdk.KindMarkArchived:
				marked++
				_, copied := p.verifiedCopies()[a.Segment]
				isUnmarked := p.manager.Inventory.Segments[segmentIndex[a.Segment]].State == recovery.Online
				mayMark := remover == recovery.ByManagerOnceArchived && verdict == recovery.Archive && isUnmarked && p.request.Store != ""
				needsCopy := !copied
				if !mayMark || waitsForCopy != needsCopy {
					t.Fatalf("invalid mark-archived action %+v for verdict %s", a, verdict)
				}
			default:
				t.Fatalf("unexpected kind of action: %+v", a)
			}
			earlierByID[a.ID] = a
		}
	}
	testrun.Checks(t, 500, 5000)
	rapid.Check(t, property)
	if deleted == 0 || marked == 0 || archivedForManager <= marked {
		t.Errorf("insufficient coverage: %d deleted, %d marked, %d archived under automatic or archive log management", deleted, marked, archivedForManager)
	}
}

// drawPlanner draws a random log, log management mode and request.
func drawPlanner(t *rapid.T) planner {
	states := rapid.SliceOfN(rapid.SampledFrom([]recovery.State{recovery.Online, recovery.Online, recovery.Online, recovery.Saved, recovery.Partial, recovery.Absent}), 2, 9).Draw(t, "states")
	facts := newLog(100+rapid.IntRange(0, len(states)-1).Draw(t, "media"), append(states, recovery.Current)...)
	facts.Inventory.Remover = rapid.SampledFrom([]recovery.Remover{recovery.ByHousekeeper, recovery.ByManager, recovery.ByManagerOnceArchived}).Draw(t, "remover")
	if rapid.Bool().Draw(t, "noted") {
		kind := rapid.SampledFrom([]recovery.RangeKind{recovery.DataBackup, recovery.Replay, recovery.Hold}).Draw(t, "kind of note")
		facts.Inventory.Required = append(facts.Inventory.Required, recovery.RequiredRange{Kind: kind, From: recovery.Position(rapid.IntRange(1, len(states)).Draw(t, "from")), Source: "note 17"})
	}
	for i := range states {
		if rapid.Bool().Draw(t, "copied") {
			facts.Inventory.Copies = append(facts.Inventory.Copies, recovery.Copy{Segment: extentID(100 + i), Store: "vault",
				Verified:    rapid.Bool().Draw(t, "verified"),
				Incarnation: rapid.SampledFrom([]string{"qmid=QM1_2", "qmid=QM1_1", ""}).Draw(t, "incarnation")})
		}
	}
	request := rapid.SampledFrom(plantest.Bundled[:]).Draw(t, "policy")
	request.Retention.MaxPercent = 0
	request.Retention.Unsaved = rapid.SampledFrom([]recovery.Unsaved{recovery.DeferUnsaved, recovery.SaveUnsaved, recovery.DeleteUnsaved}).Draw(t, "unsaved")
	return newTestPlanner(facts, request)
}
