package archivelogs

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests plan whole simulated queue-sharing groups; see fixture_test.go for the
// helpers. Each archive log exists as two data sets, copy 1 and copy 2. An entry is the
// catalog entry of such a data set. zostest.NotePageSets(g, n) records a backup of the
// page sets (the data sets that hold the queues) that was taken n archive logs ago; only
// logs older than a backup can be deleted.

// drawGroup draws a random group whose archive logs are on disk, on tape, migrated, not
// yet expired or missing from the catalog.
func drawGroup(rt *rapid.T) *zos.Group {
	g := zostest.Group(zostest.Size{Members: 3, Archives: 10})
	logsSinceNewestBackup := rapid.IntRange(0, 4).Draw(rt, "logs since newest backup")
	for older := range rapid.IntRange(1, 3).Draw(rt, "backups") {
		zostest.NotePageSets(&g, logsSinceNewestBackup+older)
	}
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	missing := map[string]bool{}
	forEachCatalogEntry(&g, func(e *idcams.NonVSAM) {
		e.Expiration = idcams.Expiration{Known: true} // no expiration date
		switch rapid.IntRange(0, 20).Draw(rt, "variant") {
		case 0: // on tape; 78048083 is the device type of a tape drive
			e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}}
		case 1: // migrated: moved to secondary storage
			e.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "78048083"}}
		case 2: // volumes unknown
			e.Volumes = nil
		case 3: // has an expiration date
			e.Expiration.Day = today.AddDate(0, 0, rapid.IntRange(-2, 40).Draw(rt, "expires"))
		case 4: // never expires
			e.Expiration = idcams.Expiration{Known: true, Never: true}
		case 5: // expiration date unknown
			e.Expiration = idcams.Expiration{}
		case 6: // may be missing from the catalog
			missing[e.Name] = rapid.IntRange(0, 3).Draw(rt, "gone") == 0
		}
	})
	uncatalogue(&g, missing)
	return &g
}

// No plan deletes both copies of an archive log, or a data set that is on tape, has not
// expired, is needed or is kept by its verdict. A critical finding blocks all actions.
func TestPlanNeverDeletesTooMuch(t *testing.T) {
	actions, rounds := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		rounds++
		g := drawGroup(rt)
		strategy := rapid.SampledFrom([]recovery.Strategy{recovery.NoStrategy, recovery.Conservative, recovery.FastStartup, recovery.Aggressive}).Draw(rt, "strategy")
		request := newGroupRequest(t, strategy, map[string]any{
			generationsSetting: int64(rapid.IntRange(0, 2).Draw(rt, "generations")), deleteCopySetting: int64(rapid.IntRange(0, 2).Draw(rt, "copy")),
		})
		request.Retention.Margin = rapid.IntRange(0, 2).Draw(rt, "margin")
		request.Retention.MaxDeletes = rapid.IntRange(0, 3).Draw(rt, "max_deletes")
		facts := archives.Build(g, backupRules(request))
		plan := buildPlan(g, facts, request)
		if slices.ContainsFunc(slices.Concat(plan.Findings, plan.Decision.Findings), func(f finding.Finding) bool { return f.Severity == finding.Critical }) && len(plan.Actions) > 0 {
			rt.Fatalf("%d actions with %v", len(plan.Actions), plan.Findings)
		}
		actions += len(plan.Actions)
		checkActions(rt, g, facts, plan, strategy)
	})
	// Require an average of at least one action per four rounds, so that the checks are
	// not vacuous.
	if actions*4 < rounds {
		t.Errorf("insufficient coverage: %d actions in %d rounds", actions, rounds)
	}
}

// checkActions checks the properties listed at TestPlanNeverDeletesTooMuch. A data set is
// "pruned" if the plan has an action for it: an archive action under FastStartup, and a
// delete action otherwise.
func checkActions(rt *rapid.T, g *zos.Group, facts archives.Facts, plan sdk.Plan, strategy recovery.Strategy) {
	type logRange struct {
		member string
		from   bsds.RBA
	}
	pruned, prunedCopyNumbers := map[logRange]bool{}, map[int]bool{}
	for _, a := range plan.Actions {
		if (a.Kind == sdk.KindArchive) != (strategy == recovery.FastStartup) || a.Kind != sdk.KindArchive && a.Kind != sdk.KindDelete {
			rt.Fatalf("%s under %s", a.Kind, strategy)
		}
		logIndex := slices.IndexFunc(facts.Logs, func(l archives.Log) bool { return l.Member == a.Segment.QueueManager })
		i := slices.IndexFunc(facts.Logs[logIndex].Inventory.Segments, func(s recovery.Segment) bool { return s.ID == a.Segment })
		d := *facts.Logs[logIndex].DataSet(i)
		isBSDSCopy := d.Log == nil
		if isBSDSCopy {
			checkBSDSCopy(rt, &g.Members[logIndex], plan, a)
			d.Log = &bsds.Log{DataSet: a.Segment.Name}
		}
		kind := plan.Decision.Managers[logIndex].Verdicts[i].Kind
		mayBeOnTape := d.Entry == nil || !d.Entry.Migrated() && d.Entry.OnTape() != idcams.No
		mayBeUnexpired := d.Entry == nil || !d.Entry.Expiration.Known || d.Entry.Expiration.Never || d.Entry.Expiration.Day.After(g.Now.Time)
		switch key := (logRange{a.Segment.QueueManager, d.Start}); {
		case pruned[key] && !isBSDSCopy:
			rt.Fatalf("both copies of %s are pruned", d.DataSet)
		case d.Needed:
			rt.Fatalf("%s is pruned but needed", d.DataSet)
		case mayBeOnTape:
			rt.Fatalf("%s is pruned but may be on tape", d.DataSet)
		case mayBeUnexpired && a.Kind == sdk.KindDelete:
			rt.Fatalf("%s is deleted but under retention", d.DataSet)
		case kind != recovery.Delete && kind != recovery.Archive:
			rt.Fatalf("%s has an action although its verdict keeps it", d.DataSet)
		default:
			pruned[key], prunedCopyNumbers[d.Copy] = true, true
		}
	}
	if len(prunedCopyNumbers) > 1 {
		rt.Fatal("the plan prunes copy 1 of one log and copy 2 of another")
	}
}

// checkBSDSCopy checks, from names alone, that a plan may prune a BSDS copy: its log does not stay
// on disk, and two newer copies do.
func checkBSDSCopy(rt *rapid.T, m *zos.Member, plan sdk.Plan, action sdk.Action) {
	name := action.Segment.Name
	isPruned := func(name string) bool {
		return slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Segment.Name == name })
	}
	prefix, _, _ := strings.Cut(name, ".D")
	number := func(name string) string { return name[len(name)-7:] }
	newer := 0
	for _, e := range m.Archives.NonVSAM {
		isLog := e.Name == name[:len(name)-8]+"A"+number(name)
		if isLog && !isPruned(e.Name) && (action.Kind == sdk.KindDelete || !e.Migrated()) {
			rt.Fatalf("%s is pruned, but its log stays", name)
		}
		if strings.HasPrefix(e.Name, prefix) && strings.Contains(e.Name, ".B0") && number(e.Name) > number(name) && !isPruned(e.Name) {
			newer++
		}
	}
	if newer < 2 {
		rt.Fatalf("%s is pruned, but only %d newer copies stay", name, newer)
	}
}
