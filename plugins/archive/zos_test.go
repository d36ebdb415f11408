package archive

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/schema"
)

// soundGroup is a group of three members with 24 archived ranges each, of which page
// set copies and backups of structures need the newest few. No data set is retained.
func soundGroup(tb testing.TB) *zos.Group {
	tb.Helper()
	g := zostest.Group(zostest.Size{})
	zostest.NotePageSets(&g, 6)
	each(&g, func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true} })
	return &g
}

// each changes the catalog entries of all archive data sets.
func each(g *zos.Group, change func(e *idcams.NonVSAM)) {
	for m := range g.Members {
		for i := range g.Members[m].Archives.NonVSAM {
			change(&g.Members[m].Archives.NonVSAM[i])
		}
	}
}

// entry gives the catalog entry of a data set of the first member, of a copy and
// a number.
func entry(tb testing.TB, g *zos.Group, side, number int) *idcams.NonVSAM {
	tb.Helper()
	name := dataSetName(side, number)
	for i := range g.Members[0].Archives.NonVSAM {
		if e := &g.Members[0].Archives.NonVSAM[i]; e.Name == name {
			return e
		}
	}
	tb.Fatal("no ", name)
	return nil
}

var firstMemberBSDS = sync.OnceValue(func() *bsds.Print { return zostest.Group(zostest.Size{}).Members[0].BSDS })

// dataSetName returns the name of an archive log of the first member of soundGroup.
func dataSetName(side, number int) string {
	return firstMemberBSDS().Archive[side-1][number-1].DataSet
}

// groupRequest is a request for the group.
func groupRequest(tb testing.TB, strategy recovery.Strategy, settings map[string]any) plugins.Request {
	tb.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	return plugins.Request{
		Target: mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}, Config: config, Round: 1,
		Promise: recovery.Promise{Strategy: strategy, Unsaved: recovery.DeleteUnsaved},
	}
}

// planGroup plans a group with what the other room says of it.
func planGroup(tb testing.TB, g *zos.Group, request plugins.Request) plugins.Plan {
	tb.Helper()
	plan := planOfGroup(g, archives.Of(g, rulesOf(request)), request)
	if err := plugins.CheckPictures(plan.Pictures); err != nil {
		tb.Error(err)
	}
	return plan
}

// names lists what the actions of the first member name: copy and numbers.
func actedOn(plan plugins.Plan) string {
	var list []string
	for _, a := range plan.Actions {
		if a.QueueManager == "QMA1" {
			_, name, _ := strings.Cut(a.Segment.Name, ".ARC")
			list = append(list, name[:1]+":"+strings.TrimLeft(name[len(name)-7:], "0"))
		}
	}
	return strings.Join(list, " ")
}

// verdictOf gives what a plan says of a data set of the first member.
func verdictOf(tb testing.TB, plan plugins.Plan, side, number int) recovery.Verdict {
	tb.Helper()
	m := plan.Decision.Managers[0]
	for i, s := range m.Inventory.Segments {
		if s.ID.Name == dataSetName(side, number) {
			return m.Verdicts[i]
		}
	}
	tb.Fatal("no ", dataSetName(side, number))
	return recovery.Verdict{}
}

// worst gives the severity of the worst finding of a code; empty when there is none.
func worst(plan plugins.Plan, code finding.Code) string {
	var list []finding.Finding
	for _, f := range slices.Concat(plan.Findings, plan.Decision.Findings) {
		if f.Code == code {
			list = append(list, f)
		}
	}
	severity, ok := finding.Worst(list)
	if !ok {
		return ""
	}
	return severity.String()
}

// What no recovery needs goes, the oldest first, of one copy: then of the other.
// From range 16 on everything is needed, three ranges before the page set copy.
func TestGroupLetsGoWhatNobodyNeeds(t *testing.T) {
	g := soundGroup(t)
	plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil))
	first := actedOn(plan)
	if !strings.HasPrefix(first, "2:1 2:2 ") || strings.Contains(first, "1:") || worst(plan, finding.ArchivesStay) != "info" {
		t.Fatalf("%s\n%v", first, plan.Findings)
	}
	if v := verdictOf(t, plan, 2, 1); v.Kind != recovery.Delete || v.Reason != "not-needed" || v.Why != "no recovery needs it" {
		t.Errorf("%+v", v)
	}
	if v := verdictOf(t, plan, 1, 1); v.Kind != recovery.Keep || v.Reason != reasonOtherCopy {
		t.Errorf("%+v", v)
	}
	if v := verdictOf(t, plan, 1, 24); v.Kind != recovery.Keep || !strings.HasPrefix(v.Reason, "needed-") {
		t.Errorf("%+v", v)
	}
	gone := map[string]bool{}
	for _, a := range plan.Actions {
		if a.Kind != plugins.KindDelete || a.Fingerprint == "" || a.Store != "" || a.Command != (plugins.Command{}) || a.Object != a.Segment.Name {
			t.Errorf("%+v", a)
		}
		gone[a.Segment.Name] = true
	}
	uncatalogue(g, gone)
	next := actedOn(planGroup(t, g, groupRequest(t, recovery.Conservative, nil)))
	if want := strings.ReplaceAll(first, "2:", "1:"); next != want {
		t.Errorf("in the next run %s, want %s", next, want)
	}
}

// uncatalogue takes data sets away as their deletion would: the BSDS still has them.
func uncatalogue(g *zos.Group, gone map[string]bool) {
	for m := range g.Members {
		a := &g.Members[m].Archives
		a.NonVSAM = slices.DeleteFunc(slices.Clone(a.NonVSAM), func(e idcams.NonVSAM) bool {
			if gone[e.Name] {
				a.Missing = append(a.Missing, e.Name)
			}
			return gone[e.Name]
		})
	}
}

// What the catalog shows of an unneeded data set decides whether it is in the
// statements: tape, volumes that nobody knows, and retention keep it.
func TestGroupStays(t *testing.T) {
	disk := []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}}
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	until := func(day time.Time) idcams.Expiration { return idcams.Expiration{Known: true, Day: day} }
	cases := map[string]struct {
		change func(e *idcams.NonVSAM)
		move   bool
		kind   recovery.VerdictKind
		reason string
		why    string
	}{
		"on disk":               {func(*idcams.NonVSAM) {}, false, recovery.Delete, "not-needed", ""},
		"on tape":               {func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}} }, false, recovery.Keep, archives.ReasonTape, "tape management"},
		"a volume on tape":      {func(e *idcams.NonVSAM) { e.Volumes = append(disk, idcams.Volume{Serial: "T1", Device: "78048083"}) }, false, recovery.Keep, archives.ReasonTape, ""},
		"a device nobody knows": {func(e *idcams.NonVSAM) { e.Volumes[0].Device = "00000000" }, false, recovery.Keep, archives.ReasonVolumesUnknown, ""},
		"no volumes":            {func(e *idcams.NonVSAM) { e.Volumes = nil }, false, recovery.Keep, archives.ReasonVolumesUnknown, ""},
		"migrated":              {func(e *idcams.NonVSAM) { e.Volumes[0].Serial = "MIGRAT" }, false, recovery.Delete, "not-needed", "without recalling"},
		"migrated to tape":      {func(e *idcams.NonVSAM) { e.Volumes[0] = idcams.Volume{Serial: "MIGRAT", Device: "78048083"} }, false, recovery.Delete, "not-needed", "without recalling"},
		"expired today":         {func(e *idcams.NonVSAM) { e.Expiration = until(today) }, false, recovery.Delete, "not-needed", ""},
		"expires tomorrow":      {func(e *idcams.NonVSAM) { e.Expiration = until(today.AddDate(0, 0, 1)) }, false, recovery.Keep, archives.ReasonRetained, "from 2026-05-29 on"},
		"never expires":         {func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true, Never: true} }, false, recovery.Keep, archives.ReasonRetained, "it never expires"},
		"expiration not told":   {func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{} }, false, recovery.Keep, archives.ReasonRetentionUnknown, ""},
		"migrated and retained": {func(e *idcams.NonVSAM) { e.Volumes[0].Serial, e.Expiration = "MIGRAT", until(today.AddDate(1, 0, 0)) }, false, recovery.Keep, archives.ReasonRetained, ""},

		"moved":                    {func(*idcams.NonVSAM) {}, true, recovery.Archive, reasonMove, "moved, not deleted"},
		"moved, though retained":   {func(e *idcams.NonVSAM) { e.Expiration = until(today.AddDate(1, 0, 0)) }, true, recovery.Archive, reasonMove, ""},
		"moved before":             {func(e *idcams.NonVSAM) { e.Volumes[0].Serial = "MIGRAT" }, true, recovery.Keep, archives.ReasonMigrated, ""},
		"not moved, as it is tape": {func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}} }, true, recovery.Keep, archives.ReasonTape, ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := soundGroup(t)
			c.change(entry(t, g, 2, 3))
			strategy := recovery.Conservative
			if c.move {
				strategy = recovery.FastStartup
			}
			plan := planGroup(t, g, groupRequest(t, strategy, nil))
			if v := verdictOf(t, plan, 2, 3); v.Kind != c.kind || v.Reason != c.reason || !strings.Contains(v.Why, c.why) {
				t.Errorf("%s %s: %s, want %s %s", v.Kind, v.Reason, v.Why, c.kind, c.reason)
			}
			acts := strings.Contains(actedOn(plan)+" ", "2:3 ")
			if want := c.kind == recovery.Delete || c.kind == recovery.Archive; acts != want {
				t.Errorf("in the actions: %t, want %t: %s", acts, want, actedOn(plan))
			}
			for _, a := range plan.Actions {
				if migrated := slices.Contains(a.Items, plugins.ItemMigrated); migrated != (strings.HasPrefix(name, "migrated") && a.Segment.Name == dataSetName(2, 3)) {
					t.Errorf("%+v", a)
				}
			}
		})
	}
	t.Run("not catalogued", func(t *testing.T) {
		g := soundGroup(t)
		uncatalogue(g, map[string]bool{dataSetName(2, 3): true})
		plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil))
		if v := verdictOf(t, plan, 2, 3); v.Kind != recovery.Keep || worst(plan, finding.ArchiveNotCatalogued) != "info" {
			t.Errorf("%+v %v", v, plan.Findings)
		}
	})
	t.Run("no clock", func(t *testing.T) {
		g := soundGroup(t)
		g.Now, g.Observed = mq.Stamp{}, time.Time{}
		entry(t, g, 2, 3).Expiration = until(today)
		if v := verdictOf(t, planGroup(t, g, groupRequest(t, recovery.Conservative, nil)), 2, 3); v.Reason != archives.ReasonRetentionUnknown {
			t.Errorf("%+v", v)
		}
	})
}

// The copy that a run is of: the setting, else the one of which more may go.
func TestGroupCopy(t *testing.T) {
	for name, c := range map[string]struct {
		retained, setting int
		want              string
	}{
		"copy 2 of as many":            {0, 0, "2:1"},
		"copy 1 where copy 2 has less": {2, 0, "1:1"},
		"copy 2 where copy 1 has less": {1, 0, "2:1"},
		"copy 1 as it is set":          {0, 1, "1:1"},
		"copy 2 as it is set":          {1, 2, "2:1"},
		"none of the copy that is set": {2, 2, "2:2"},
	} {
		g := soundGroup(t)
		if c.retained > 0 {
			entry(t, g, c.retained, 1).Expiration = idcams.Expiration{Known: true, Never: true}
		}
		got := actedOn(planGroup(t, g, groupRequest(t, recovery.Conservative, map[string]any{copySetting: int64(c.setting)})))
		if !strings.HasPrefix(got, c.want+" ") {
			t.Errorf("%s: %s, want %s first", name, got, c.want)
		}
	}
}

// Limits count what goes in this run, of each member; what may not go anyway takes
// nobody's place.
func TestGroupLimits(t *testing.T) {
	g := soundGroup(t)
	entry(t, g, 2, 1).Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}}
	request := groupRequest(t, recovery.Conservative, map[string]any{copySetting: int64(2)})
	request.Promise.MaxDeletes = 2
	plan := planGroup(t, g, request)
	if got := actedOn(plan); got != "2:2 2:3" || worst(plan, finding.LimitReached) == "" {
		t.Errorf("%s %v", got, plan.Decision.Findings)
	}
	if v := verdictOf(t, plan, 2, 4); v.Kind != recovery.HoldBack || v.Reason != string(finding.LimitReached) {
		t.Errorf("%+v", v)
	}
	request.Promise.MaxDeletes, request.Promise.MaxPercent = 0, 20
	if plan := planGroup(t, g, request); len(plan.Actions) > 0 || worst(plan, finding.TooMuchAtOnce) != "critical" {
		t.Errorf("%s %v", actedOn(plan), plan.Decision.Findings)
	}
	migrated, migrate := soundGroup(t), groupRequest(t, recovery.FastStartup, nil)
	migrate.Promise.MaxPercent = 20
	each(migrated, func(e *idcams.NonVSAM) {
		if !strings.HasSuffix(e.Name, "A0000002") {
			e.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "3010200F"}}
		}
	})
	if got := actedOn(planGroup(t, migrated, migrate)); got != "2:2" {
		t.Errorf("migrated data sets count against max_percent: %q", got)
	}
	// Counts of pieces keep as many ranges, in both copies.
	whole := strings.Fields(actedOn(planGroup(t, soundGroup(t), groupRequest(t, recovery.Conservative, nil))))
	request.Promise.MaxPercent, request.Promise.Margin = 0, 2
	if got := strings.Fields(actedOn(planGroup(t, soundGroup(t), request))); !slices.Equal(got, whole[:len(whole)-2]) {
		t.Errorf("margin: %s of %s", got, whole)
	}
	request.Promise.Margin, request.Promise.KeepNewest = 0, 23
	if got := actedOn(planGroup(t, soundGroup(t), request)); got != "2:1" { // 46 data sets, the active log among them
		t.Errorf("keep_newest: %s", got)
	}
	request.Promise.KeepNewest, request.Promise.MinAge = 0, time.Hour
	if plan := planGroup(t, soundGroup(t), request); len(plan.Actions) > 0 || worst(plan, finding.NotChecked) == "" {
		t.Errorf("min_age: %s %v", actedOn(plan), plan.Findings)
	}
}
