package multi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	observemulti "github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// newLog returns a linear log of QM1 with one extent per given state, numbered from 100.
// Extent 100 has log position 1, extent 101 position 2, and so on. The restart recovery
// point is in the second-last extent, and the media recovery point in the extent numbered
// mediaExtent.
func newLog(mediaExtent int, states ...recovery.State) observemulti.ExtentFacts {
	facts := observemulti.ExtentFacts{
		Inventory: recovery.Inventory{QueueManager: "QM1", Incarnation: "qmid=QM1_2", Ordered: true, WeakestStrategy: recovery.FastStartup},
		Log: observemulti.Log{
			Directory: "/var/mqm/log/QM1/active", Type: observemulti.Linear, Management: observemulti.Manual, InUse: -1, Utilised: -1,
			Media: mq.ExtentName(mediaExtent), Restart: mq.ExtentName(100 + len(states) - 2), Current: mq.ExtentName(100 + len(states) - 1),
		},
	}
	for i, state := range states {
		position := recovery.Position(i + 1)
		facts.Inventory.Segments = append(facts.Inventory.Segments, recovery.Segment{
			ID: extentID(100 + i), From: position, To: position, State: state, Bytes: 16785408, Fingerprint: fmt.Sprintf("bytes=16785408 %d", i),
		})
		facts.Extents = append(facts.Extents, observemulti.Extent{Name: mq.ExtentName(100 + i), Number: 100 + i, Bytes: 16785408})
	}
	facts.Inventory.Required = []recovery.RequiredRange{
		{Kind: recovery.Restart, From: recovery.Position(len(states) - 1), Name: facts.Log.Restart, Source: "RECLOG of DISPLAY QMSTATUS"},
		{Kind: recovery.Media, From: recovery.Position(mediaExtent - 99), Name: facts.Log.Media, Source: "MEDIALOG of DISPLAY QMSTATUS"},
	}
	return facts
}

func extentID(number int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)}
}

// newTestPlanner makes the retention decision for a log and returns a planner for it.
func newTestPlanner(facts observemulti.ExtentFacts, request plugins.Request) planner {
	request.Target = mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	manager := recovery.Decide([]recovery.Inventory{facts.Inventory}, request.Retention).Managers[0]
	return planner{facts: facts, manager: manager, request: request}
}

// plannedActions formats p's actions. "delete-2 101 after delete-1" is the action with ID
// delete-2, on extent 101, which waits for delete-1.
func plannedActions(p planner) string { return plantest.Actions(plugins.Plan{Actions: p.actions()}) }

// The actions depend on whether mqhk or the queue manager removes extents, which
// LogManagement in qm.ini decides. The strategy matters only if mqhk removes them. Each
// case name starts with the log management mode. The three bundled policies are
// conservative (which has no store), fast-startup and aggressive.
func TestActionsByLogManagement(t *testing.T) {
	const online, saved = recovery.Online, recovery.Saved
	manual := newLog(102, online, online, online, online, recovery.Current)
	automatic := newLog(102, online, online, online, online, recovery.Current)
	automatic.Inventory.Remover, automatic.Log.Management = recovery.ByManager, observemulti.Automatic
	replicated := newLog(102, online, online, online, online, recovery.Current)
	replicated.Inventory.Remover, replicated.Log.Management, replicated.Log.Type = recovery.ByManager, observemulti.Archiving, observemulti.Replicated
	archiving := newLog(102, saved, online, online, online, recovery.Current)
	archiving.Inventory.Remover, archiving.Log.Management = recovery.ByManagerOnceArchived, observemulti.Archiving
	// withRange adds a reason to keep the log from the given position onwards.
	withRange := func(facts observemulti.ExtentFacts, kind recovery.RangeKind, from recovery.Position) observemulti.ExtentFacts {
		facts.Inventory.Required = append(slices.Clone(facts.Inventory.Required), recovery.RequiredRange{Kind: kind, From: from, Name: mq.ExtentName(99 + int(from)), Source: "note 17"})
		return facts
	}
	marked := newLog(102, saved, saved, saved, online, recovery.Current)
	marked.Inventory.Remover, marked.Log.Management = recovery.ByManagerOnceArchived, observemulti.Archiving
	copied := withRange(marked, recovery.DataBackup, 2)
	copied.Inventory.Copies = []recovery.Copy{{Segment: extentID(101), Store: "vault", Verified: true, Incarnation: "qmid=QM1_2"}, {Segment: extentID(102), Store: "vault", Incarnation: "qmid=QM1_2"}}
	const managed, unprotected = "queue-manager-removes", "queue-manager-removes backup-not-kept"
	const archiveAll = "archive-1 101; archive-2 102; archive-3 103"
	const archiveAndMark = "archive-1 101; mark-archived-2 101 after archive-1; archive-3 102; mark-archived-4 102 after archive-3; archive-5 103; mark-archived-6 103 after archive-5"
	tests := []struct {
		name  string
		facts observemulti.ExtentFacts
		want  [3]string // actions under each bundled policy, in the notation of plantest.Actions
		codes string    // codes of removerFindings under the first two policies, separated by "/"
	}{
		{"manual", manual, [3]string{"delete-1 100; delete-2 101 after delete-1",
			"archive-1 100; delete-2 100 after archive-1; archive-3 101; delete-4 101 after archive-3 delete-2; archive-5 102; delete-6 102 after archive-5 delete-4", ""}, "/"},
		{"automatic", automatic, [3]string{}, "queue-manager-removes/queue-manager-removes"},
		{"replicated", replicated, [3]string{}, "queue-manager-removes/queue-manager-removes"},
		{"archive", archiving, [3]string{"", archiveAndMark, archiveAndMark}, "queue-manager-removes store-not-configured/queue-manager-removes"},
		{"automatic, a data backup is noted", withRange(automatic, recovery.DataBackup, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managed},
		{"replicated, another queue manager replays the log", withRange(replicated, recovery.Replay, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managed},
		{"automatic, a hold keeps extents", withRange(automatic, recovery.Hold, 2), [3]string{"", archiveAll, archiveAll}, unprotected + "/" + managed},
		{"automatic, backup needs only the current extent", withRange(automatic, recovery.DataBackup, 5), [3]string{}, managed + "/" + managed},
		{"archive, marked extents have no copy", withRange(marked, recovery.DataBackup, 2), [3]string{"", "archive-1 101; archive-2 102; archive-3 103; mark-archived-4 103 after archive-3",
			"archive-1 101; archive-2 102; archive-3 103; mark-archived-4 103 after archive-3"}, unprotected + " store-not-configured/" + managed},
		{"archive, one copy is damaged", copied, [3]string{"", "archive-1 102; archive-2 103; mark-archived-3 103 after archive-2",
			"archive-1 102; archive-2 103; mark-archived-3 103 after archive-2"}, unprotected + " store-not-configured/" + managed},
	}
	for _, test := range tests {
		var gotCodes []string
		for i, request := range plantest.Bundled {
			p := newTestPlanner(test.facts, request)
			if got := plannedActions(p); got != test.want[i] {
				t.Errorf("%s, %s\n got %s\nwant %s", test.name, request.Retention.Strategy, got, test.want[i])
			}
			gotCodes = append(gotCodes, plantest.Codes(plugins.Plan{Findings: p.removerFindings()}))
			for _, a := range p.actions() {
				if a.Kind == plugins.KindDelete && test.name != "manual" {
					t.Errorf("%s: deletes %s", test.name, a.Object)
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
	p := newTestPlanner(facts, plantest.Bundled[1])
	want := "mark-archived-1 100; archive-2 101; mark-archived-3 101 after archive-2; archive-4 102; mark-archived-5 102 after archive-4; archive-6 103; mark-archived-7 103 after archive-6"
	if got := plannedActions(p); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	if got := p.actions()[0].Reason; got != "already in store vault; the queue manager keeps the extent until it is marked as archived" {
		t.Error(got)
	}
	facts.Inventory.Incarnation = "" // no copy can be matched to this log
	if got := plannedActions(newTestPlanner(facts, plantest.Bundled[1])); !strings.HasPrefix(got, "archive-1 100; mark-archived-2 100 after archive-1; ") {
		t.Error(got)
	}
}

// Under automatic log management, the queue manager may remove extents that a data backup
// or a hold still needs. If there is no store to copy them to, a critical finding names
// the backup and the hold.
func TestBackupNotProtected(t *testing.T) {
	facts := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	facts.Inventory.Remover, facts.Log.Management = recovery.ByManager, observemulti.Automatic
	facts.Inventory.Required = append(facts.Inventory.Required,
		recovery.RequiredRange{Kind: recovery.DataBackup, From: 2, Source: "note 17 data-backup 2026-05-20T18:00:00Z"}, recovery.RequiredRange{Kind: recovery.Hold, From: 4, Source: "hold 7 case 4711"})
	p := newTestPlanner(facts, plantest.Bundled[0])
	found := p.removerFindings()
	want := "QM1: 3 extents, S0000101.LOG to S0000103.LOG: needed by note 17 data-backup 2026-05-20T18:00:00Z and hold 7 case 4711 and not in a store; the queue manager may remove or reuse it at any time; no copy is made because the task has no store"
	if len(found) != 2 || found[1].Code != finding.BackupNotProtected || found[1].Severity != finding.Critical || found[1].Text != want {
		t.Errorf("%+v\nwant %s", found, want)
	}
}

// No action is planned if the log directory could not be verified or a needed extent is
// missing, in any log management mode.
func TestNoActionsWhenBlocked(t *testing.T) {
	for _, remover := range []recovery.Remover{recovery.ByHousekeeper, recovery.ByManager, recovery.ByManagerOnceArchived} {
		unverified := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
		unverified.Inventory.Remover = remover
		unverified.Inventory.Findings = []finding.Finding{finding.New(finding.DirectoryNotVerified, "QM1: no amqhlctl.lfh")}
		lost := newLog(102, recovery.Online, recovery.Online, recovery.Online, recovery.Absent, recovery.Current)
		lost.Inventory.Remover = remover
		for _, request := range plantest.Bundled {
			if got := plannedActions(newTestPlanner(unverified, request)) + plannedActions(newTestPlanner(lost, request)); got != "" {
				t.Errorf("remover %d, %s: %s", remover, request.Retention.Strategy, got)
			}
		}
	}
}

// For any log and policy: extents are deleted only under manual log management, oldest
// first, and after their copy if one is required. They are marked as archived only if the
// queue manager waits for that, and after their copy. No other actions are planned.
func TestActionsMatchVerdicts(t *testing.T) {
	deleted, marked, archivedOnly := 0, 0, 0
	property := func(t *rapid.T) {
		p := drawPlanner(t)
		kinds := make(map[recovery.SegmentID]recovery.VerdictKind)
		index := make(map[recovery.SegmentID]int)
		for i, s := range p.manager.Inventory.Segments {
			kinds[s.ID], index[s.ID] = p.manager.Verdicts[i].Kind, i
		}
		earlierByID := make(map[string]plugins.Action)
		var lastDelete plugins.Action
		for _, a := range p.actions() {
			if earlierByID[a.ID].ID != "" {
				t.Fatalf("duplicate action %s", a.ID)
			}
			archived := false
			for _, id := range a.DependsOn {
				dependency, ok := earlierByID[id]
				if !ok {
					t.Fatalf("%s waits for %s, which is not before it", a.ID, id)
				}
				archived = archived || dependency.Kind == plugins.KindArchive && dependency.Segment == a.Segment
			}
			kind, remover := kinds[a.Segment], p.manager.Inventory.Remover
			switch a.Kind {
			case plugins.KindArchive:
				if len(a.DependsOn) > 0 || kind != recovery.ArchiveDelete && kind != recovery.Archive || a.Store != p.request.Store || a.Store == "" && remover != recovery.ByHousekeeper {
					t.Fatalf("invalid archive action %+v for verdict %s", a, kind)
				}
				if remover != recovery.ByHousekeeper {
					archivedOnly++
				}
			case plugins.KindDelete:
				deleted++
				inOrder := lastDelete.ID == "" || slices.Contains(a.DependsOn, lastDelete.ID) && index[lastDelete.Segment] < index[a.Segment]
				if remover != recovery.ByHousekeeper || !kind.Deletes() || !inOrder || archived != (kind == recovery.ArchiveDelete) || p.request.Retention.Strategy == recovery.Aggressive {
					t.Fatalf("invalid delete action %+v for verdict %s", a, kind)
				}
				lastDelete = a
			case plugins.KindMarkArchived:
				marked++
				_, copied := p.verifiedCopies()[a.Segment]
				if remover != recovery.ByManagerOnceArchived || kind != recovery.Archive || p.manager.Inventory.Segments[index[a.Segment]].State != recovery.Online || archived == copied || p.request.Store == "" {
					t.Fatalf("invalid mark-archived action %+v for verdict %s", a, kind)
				}
			default:
				t.Fatalf("unexpected kind of action: %+v", a)
			}
			earlierByID[a.ID] = a
		}
	}
	testrun.Checks(t, 500, 5000)
	rapid.Check(t, property)
	if deleted == 0 || marked == 0 || archivedOnly <= marked {
		t.Errorf("insufficient coverage: %d deleted, %d marked, %d archived under automatic or archive log management", deleted, marked, archivedOnly)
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
	request.Retention.Unsaved = rapid.SampledFrom([]recovery.Unsaved{recovery.HoldUnsaved, recovery.SaveUnsaved, recovery.DeleteUnsaved}).Draw(t, "unsaved")
	return newTestPlanner(facts, request)
}

// Each delete waits for the previous one; archive actions wait for nothing.
func TestLongLogIsDeletedInOrder(t *testing.T) {
	states := make([]recovery.State, 1000)
	for i := range states {
		states[i] = recovery.Online
	}
	states[999] = recovery.Current
	request := plantest.Bundled[1]
	request.Retention.MaxDeletes = 0
	previous := ""
	for _, a := range newTestPlanner(newLog(1098, states...), request).actions() {
		switch {
		case a.Kind == plugins.KindArchive && len(a.DependsOn) > 0:
			t.Fatalf("archive action has dependencies: %+v", a)
		case a.Kind == plugins.KindDelete && previous != "" && (len(a.DependsOn) != 2 || a.DependsOn[1] != previous):
			t.Fatalf("delete does not wait for its copy and the previous delete: %+v", a)
		case a.Kind == plugins.KindDelete:
			previous = a.ID
		}
	}
	if previous != "delete-1996" {
		t.Errorf("the last delete is %s, want delete-1996", previous)
	}
}
