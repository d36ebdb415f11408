package archivelogs

import (
	"slices"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// healthyGroup returns a queue-sharing group of three members. Each member has 24 archive
// logs, numbered from 1. Each archive log exists as two data sets with the same content,
// log copy 1 and log copy 2. Recovery from the page set and structure backups needs only
// the newest few archive logs. No data set has an expiration date.
func healthyGroup(tb testing.TB) *zos.Group {
	tb.Helper()
	g := zostest.Group(zostest.Size{})
	const logsSinceBackup = 6
	zostest.NotePageSets(&g, logsSinceBackup) // records a backup of the page sets
	forEachCatalogEntry(&g, func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true} })
	return &g
}

// forEachCatalogEntry calls change for the catalog entry of every archive log data set in
// g.
func forEachCatalogEntry(g *zos.Group, change func(e *idcams.NonVSAM)) {
	for m := range g.Members {
		for i := range g.Members[m].Archives.NonVSAM {
			change(&g.Members[m].Archives.NonVSAM[i])
		}
	}
}

// catalogEntry returns the catalog entry of an archive log of the first member.
func catalogEntry(tb testing.TB, g *zos.Group, logCopy, number int) *idcams.NonVSAM {
	tb.Helper()
	name := dataSetName(logCopy, number)
	for i := range g.Members[0].Archives.NonVSAM {
		if e := &g.Members[0].Archives.NonVSAM[i]; e.Name == name {
			return e
		}
	}
	tb.Fatal("no ", name)
	return nil
}

// firstMemberBSDS returns the bootstrap data set (BSDS) of the first member of
// healthyGroup, which lists the member's archive logs.
var firstMemberBSDS = sync.OnceValue(func() *bsds.Report { return zostest.Group(zostest.Size{}).Members[0].BSDS })

// dataSetName returns the data set name of an archive log of the first member of
// healthyGroup. logCopy is 1 or 2, and number counts from 1.
func dataSetName(logCopy, number int) string {
	return firstMemberBSDS().Archive[logCopy-1][number-1].DataSet
}

// uncatalogue removes the named data sets from the catalog, as a delete does. They stay
// listed in the bootstrap data set (BSDS).
func uncatalogue(g *zos.Group, names map[string]bool) {
	for m := range g.Members {
		a := &g.Members[m].Archives
		a.NonVSAM = slices.DeleteFunc(slices.Clone(a.NonVSAM), func(e idcams.NonVSAM) bool {
			if names[e.Name] {
				a.Missing = append(a.Missing, e.Name)
			}
			return names[e.Name]
		})
	}
}

// newGroupRequest returns a request to plan healthyGroup with the given task settings.
func newGroupRequest(tb testing.TB, strategy recovery.Strategy, settings map[string]any) sdk.Request {
	tb.Helper()
	config, err := schema.New(schema.Schema{Fields: Fields()}, settings)
	if err != nil {
		tb.Fatal(err)
	}
	return sdk.Request{
		Target: mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}, Config: config, Round: 1,
		Retention: recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.DeleteUnsaved},
	}
}

// planGroup plans g and validates the plan's charts.
func planGroup(tb testing.TB, g *zos.Group, request sdk.Request) sdk.Plan {
	tb.Helper()
	plan := buildPlan(g, archives.Build(g, backupRules(request)), request)
	if err := sdk.ValidateCharts(plan.Charts); err != nil {
		tb.Error(err)
	}
	return plan
}

// verdictOf returns the verdict for an archive log of the first member.
func verdictOf(tb testing.TB, plan sdk.Plan, logCopy, number int) recovery.Verdict {
	tb.Helper()
	m := plan.Decision.Managers[0]
	for i, s := range m.Inventory.Segments {
		if s.ID.Name == dataSetName(logCopy, number) {
			return m.Verdicts[i]
		}
	}
	tb.Fatal("no ", dataSetName(logCopy, number))
	return recovery.Verdict{}
}
