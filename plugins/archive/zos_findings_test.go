package archive

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/plugins"
)

// Nothing goes on any member while one thing of the group is not known or not
// sound, and the plan says what.
func TestGroupFrozen(t *testing.T) {
	recoverable := func(g *zos.Group) *zos.Structure {
		for i := range g.Structures {
			if can, _ := g.Structures[i].Recoverable(); can {
				return &g.Structures[i]
			}
		}
		t.Fatal("no structure can be recovered")
		return nil
	}
	backup := func(status zos.Status) func(*zos.Group) {
		return func(g *zos.Group) { recoverable(g).Backup.Status = status }
	}
	state := func(status zos.Status) func(*zos.Group) {
		return func(g *zos.Group) { recoverable(g).Status = status }
	}
	for name, c := range map[string]struct {
		change func(g *zos.Group)
		code   finding.Code
	}{
		"never backed up":          {backup(zos.None), finding.ArchivesFrozen},
		"the backup failed":        {backup(zos.Failed), finding.ArchivesFrozen},
		"being backed up":          {backup(zos.InBackup), finding.ArchivesFrozen},
		"being recovered":          {backup(zos.InRecover), finding.ArchivesFrozen},
		"not known":                {backup(zos.Unknown), finding.ArchivesFrozen},
		"not told":                 {backup(""), finding.ArchivesFrozen},
		"the structure failed":     {state(zos.Failed), finding.ArchivesFrozen},
		"the structure is in use":  {state(zos.InBackup), finding.ArchivesFrozen},
		"a structure not told of":  {state(""), finding.ArchivesFrozen},
		"recoverability not known": {func(g *zos.Group) { recoverable(g).Defined.Recover = zos.Unsaid }, finding.ArchivesFrozen},
		"a BSDS that was not read": {func(g *zos.Group) { g.Members[1].BSDS = nil }, finding.BSDSUnread},
		"no note of one member":    {func(g *zos.Group) { g.Notes = g.Notes[1:] }, finding.PageSetNotNoted},
		"no note at all":           {func(g *zos.Group) { g.Notes = nil }, finding.PageSetNotNoted},
		"no usage of one member":   {func(g *zos.Group) { g.Members[2].Usage = zos.LogUsage{} }, finding.MarkMissing},
		"an answer is missing": {func(g *zos.Group) {
			g.Open = append(g.Open, finding.About("QSG1", finding.FactsUnreadable, "an answer that nobody can read"))
		}, finding.FactsUnreadable},
		"a needed range is lost": {func(g *zos.Group) {
			uncatalogue(g, map[string]bool{dataSetName(1, 24): true, dataSetName(2, 24): true, dataSetName(1, 20): true, dataSetName(2, 20): true})
		}, finding.ArchiveNotCatalogued},
	} {
		t.Run(name, func(t *testing.T) {
			for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive, recovery.NoStrategy} {
				g := soundGroup(t)
				c.change(g)
				plan := planGroup(t, g, groupRequest(t, strategy, nil))
				if len(plan.Actions) > 0 || worst(plan, c.code) != "critical" || plan.Objects[0].Verdict != "nothing goes" {
					t.Errorf("%s: %d actions, %s is %q\n%v", strategy, len(plan.Actions), c.code, worst(plan, c.code), plan.Findings)
				}
				for i, f := range plan.Findings {
					if slices.Contains(plan.Findings[:i], f) {
						t.Errorf("twice: %s", f.Text)
					}
				}
				for _, m := range plan.Decision.Managers {
					for i, v := range m.Verdicts {
						if v.Kind.Goes() || v.Kind == recovery.Archive {
							t.Errorf("%s: %s %s", strategy, m.Inventory.Segments[i].ID, v.Kind)
						}
					}
				}
			}
		})
	}
}

// A structure that can't be recovered plays no part, whatever its state.
func TestGroupOfWhatIsNotRecoverable(t *testing.T) {
	g := soundGroup(t)
	s := g.Structures[0]
	s.Name, s.Defined.Recover, s.Status, s.Backup = "NOTREC", zos.No, zos.Failed, zos.Backup{}
	g.Structures = append(g.Structures, s)
	if plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil)); len(plan.Actions) == 0 {
		t.Errorf("%v", plan.Findings)
	}
}

// Aggressive keeps no page set backup to spare, and nothing less that is needed.
func TestGroupSpare(t *testing.T) {
	generations := map[string]any{generationsSetting: int64(1)}
	g := soundGroup(t)
	zostest.NotePageSets(g, 2) // a newer one of each member
	count := func(s recovery.Strategy) int {
		return len(planGroup(t, g, groupRequest(t, s, generations)).Actions)
	}
	if c, a, f := count(recovery.Conservative), count(recovery.Aggressive), count(recovery.FastStartup); c >= a || f != c {
		t.Errorf("conservative %d, fast-startup %d, aggressive %d", c, f, a)
	}
	if all := len(planGroup(t, g, groupRequest(t, recovery.Aggressive, nil)).Actions); all != count(recovery.Conservative) {
		t.Errorf("of all generations %d", all)
	}
}

// One copy that is gone loses nothing; both do.
func TestGroupNotCatalogued(t *testing.T) {
	for name, c := range map[string]struct {
		gone     []string
		severity string
	}{
		"none":                 {nil, ""},
		"an unneeded one":      {[]string{dataSetName(1, 2)}, "info"},
		"both of an unneeded":  {[]string{dataSetName(1, 2), dataSetName(2, 2)}, "info"},
		"one of a needed one":  {[]string{dataSetName(2, 19)}, "warning"},
		"both of a needed one": {[]string{dataSetName(1, 19), dataSetName(2, 19)}, "critical"},
		"in an active log yet": {[]string{dataSetName(1, 24), dataSetName(2, 24)}, "warning"},
	} {
		g := soundGroup(t)
		gone := map[string]bool{}
		for _, n := range c.gone {
			gone[n] = true
		}
		uncatalogue(g, gone)
		plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil))
		if got := worst(plan, finding.ArchiveNotCatalogued); got != c.severity {
			t.Errorf("%s: %q, want %q: %s", name, got, c.severity, textOf(plan, finding.ArchiveNotCatalogued))
		}
	}
}

// What is catalogued and in no BSDS is told, and never goes.
func TestGroupNotInBSDS(t *testing.T) {
	g := soundGroup(t)
	stray := *entry(t, g, 1, 1)
	stray.Name = "MQ.QMA1.ARC1.A0009999"
	g.Members[0].Archives.NonVSAM = append(g.Members[0].Archives.NonVSAM, stray)
	plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil))
	if worst(plan, finding.ArchiveNotInBSDS) != "info" || !strings.Contains(textOf(plan, finding.ArchiveNotInBSDS), "QMA1: "+stray.Name+" is of its prefixes") {
		t.Errorf("%v", plan.Findings)
	}
	for _, a := range plan.Actions {
		if a.Segment.Name == stray.Name {
			t.Errorf("%+v", a)
		}
	}
}

// needing is a log of one range of which both copies are catalogued, and which
// needs cover.
func needing(expires [2]idcams.Expiration, needs ...recovery.Need) archives.Log {
	log := archives.Log{Member: "QMA1", Inventory: recovery.Inventory{QueueManager: "QMA1", Needs: needs}}
	for side, e := range expires {
		d := archives.DataSet{Copy: side + 1, Other: 1 - side, Entry: &idcams.NonVSAM{Expiration: e}, Expires: e, Needed: true}
		d.DataSet = dataSetName(side+1, 1)
		log.DataSets = append(log.DataSets, d)
		log.Inventory.Segments = append(log.Inventory.Segments, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QMA1", Name: d.DataSet}, From: 100, To: 199, State: recovery.Saved})
	}
	return log
}

// A needed piece that may be deleted before its need ends: when that is, by what
// needs it. It is two in the morning of 28 May.
func TestGroupExpiresEarly(t *testing.T) {
	noted := func(n string) recovery.Need {
		return recovery.Need{Kind: recovery.PageSet, From: 100, Source: "note " + n}
	}
	structure := recovery.Need{Kind: recovery.Structure, From: 100, Source: "CFSTATUS(APPL1) TYPE(BACKUP)"}
	restart := recovery.Need{Kind: recovery.Restart, From: 100, Source: "CSQI024I"}
	newer := recovery.Need{Kind: recovery.PageSet, From: 150, Source: "note 8"}
	on := func(days int) idcams.Expiration {
		return idcams.Expiration{Known: true, Day: time.Date(2026, time.May, 28+days, 0, 0, 0, 0, time.UTC)}
	}
	never, none, unknown := idcams.Expiration{Known: true, Never: true}, idcams.Expiration{Known: true}, idcams.Expiration{}
	for name, c := range map[string]struct {
		expires     [2]idcams.Expiration
		needs       []recovery.Need
		generations int64
		severity    string
		says        string
	}{
		"never":                         {[2]idcams.Expiration{never, on(-1)}, []recovery.Need{noted("7")}, 1, "", ""},
		"no date":                       {[2]idcams.Expiration{on(-1), none}, []recovery.Need{noted("7")}, 1, "", ""},
		"not told":                      {[2]idcams.Expiration{on(-1), unknown}, []recovery.Need{noted("7")}, 1, "", ""},
		"has expired":                   {[2]idcams.Expiration{on(-9), on(-8)}, []recovery.Need{noted("7")}, 1, "critical", "from 2026-05-20 on"},
		"today, for a structure":        {[2]idcams.Expiration{on(0), on(0)}, []recovery.Need{structure}, 1, "critical", "until the next backup of the structures, about 2026-05-28 03:00"},
		"tomorrow, for a structure":     {[2]idcams.Expiration{on(1), on(1)}, []recovery.Need{structure}, 1, "", ""},
		"before the next page set copy": {[2]idcams.Expiration{on(1), on(1)}, []recovery.Need{noted("7")}, 1, "critical", "until 2 more page set backups are noted, about 2026-05-30 02:00"},
		"before the second next one":    {[2]idcams.Expiration{on(2), on(1)}, []recovery.Need{noted("7")}, 1, "warning", "from 2026-05-30 on"},
		"behind the second next one":    {[2]idcams.Expiration{on(3), on(1)}, []recovery.Need{noted("7")}, 1, "", ""},
		"one more of two kept is there": {[2]idcams.Expiration{on(2), on(2)}, []recovery.Need{noted("7"), newer}, 1, "warning", "note 8"},
		"the longer of two needs":       {[2]idcams.Expiration{on(1), on(1)}, []recovery.Need{structure, noted("7")}, 1, "critical", "page set backup (note 7)"},
		"nobody can say, this week":     {[2]idcams.Expiration{on(7), on(7)}, []recovery.Need{noted("7")}, 0, "warning", "nobody can say when it ends"},
		"nobody can say, later":         {[2]idcams.Expiration{on(8), on(8)}, []recovery.Need{noted("7")}, 0, "", ""},
		"a restart needs it":            {[2]idcams.Expiration{on(1), on(1)}, []recovery.Need{restart, structure}, 1, "critical", "restart (CSQI024I), of which"},
	} {
		v := newGroupView(&zos.Group{Name: "QSG1", Now: mq.LocalStamp(zostest.Now), Observed: zostest.Now}, archives.Facts{},
			groupRequest(t, recovery.Conservative, map[string]any{generationsSetting: c.generations}))
		log := needing(c.expires, c.needs...)
		found := v.expiryFindings(&log, v.termOf(&log))
		plan := plugins.Plan{Findings: found}
		if got := worst(plan, finding.ArchiveExpiresEarly); got != c.severity || !strings.Contains(textOf(plan, finding.ArchiveExpiresEarly), c.says) {
			t.Errorf("%s: %q, want %q: %v", name, got, c.severity, found)
		}
	}
}

// The inventory of a member against the age of the oldest backup, our own switches
// included. The quietest member with MAXARCH(10) is the risk, and is named.
func TestGroupInventoryShort(t *testing.T) {
	quietest := func(g *zos.Group) *zos.Member {
		quiet := &g.Members[0]
		for i := range g.Members {
			if rate, _ := g.Members[i].BSDS.PerHour(1, day); rate < must(quiet.BSDS.PerHour(1, day)) {
				quiet = &g.Members[i]
			}
		}
		return quiet
	}
	for name, c := range map[string]struct {
		change   func(m *zos.Member, g *zos.Group)
		switches int64
		severity string
	}{
		"room for 1000":               {func(*zos.Member, *zos.Group) {}, 1, ""},
		"MAXARCH(10)":                 {func(m *zos.Member, _ *zos.Group) { m.Log.Parameters["MAXARCH"] = "10" }, 1, "warning"},
		"MAXARCH(10), many switches":  {func(m *zos.Member, _ *zos.Group) { m.Log.Parameters["MAXARCH"] = "10" }, 48, "critical"},
		"MAXARCH(10), an old backup":  {func(m *zos.Member, g *zos.Group) { m.Log.Parameters["MAXARCH"] = "10"; older(g, m.Name, 2*day) }, 1, "critical"},
		"more than the BSDS ever has": {func(m *zos.Member, g *zos.Group) { m.Log.Parameters["MAXARCH"] = "5000"; older(g, m.Name, 60*day) }, 1, "critical"},
		"nothing archived in the day": {func(m *zos.Member, g *zos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			asleep(m)
			older(g, m.Name, 6*day)
		}, 1, "warning"},
		"nothing archived, own switches": {func(m *zos.Member, g *zos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			asleep(m)
			older(g, m.Name, 6*day)
		}, 2, "critical"},
		"nothing archived, no switches": {func(m *zos.Member, g *zos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			asleep(m)
			older(g, m.Name, 6*day)
		}, 0, ""},
	} {
		g := soundGroup(t)
		quiet := quietest(g)
		c.change(quiet, g)
		v := newGroupView(g, archives.Facts{}, groupRequest(t, recovery.Conservative, map[string]any{switchesSetting: c.switches}))
		var plan plugins.Plan
		for _, m := range g.Members {
			plan.Findings = append(plan.Findings, v.supplyFindings(m.Name, v.supplyOf(m.Name))...)
		}
		got, text := worst(plan, finding.InventoryShort), textOf(plan, finding.InventoryShort)
		if got != c.severity || strings.Count(text, "BSDS has room") != min(len(got), 1) || got != "" && !strings.Contains(text, "QSG1: "+quiet.Name+": its BSDS has room for ") {
			t.Errorf("%s: %q, want %q: %s", name, got, c.severity, text)
		}
	}
	g := soundGroup(t)
	delete(g.Members[0].Log.Parameters, "MAXARCH")
	plan := planGroup(t, g, groupRequest(t, recovery.Conservative, nil))
	if text := textOf(plan, finding.NotChecked); !strings.Contains(text, "QMA1: how long its inventory") || !strings.Contains(text, "MAXARCH") {
		t.Errorf("%v", plan.Findings)
	}
}

func must(rate float64, _ bool) float64 { return rate }

// older notes a page set backup of a member from long ago.
func older(g *zos.Group, member string, ago time.Duration) {
	g.Notes = append(g.Notes, zos.Note{On: member, ID: "99", Kind: zos.NotePageSets, At: g.Observed.Add(-ago)})
}

// asleep has a member archive nothing for two days.
func asleep(m *zos.Member) {
	for side := range m.BSDS.Archive {
		for i := range m.BSDS.Archive[side] {
			log := &m.BSDS.Archive[side][i]
			log.StartTime, log.EndTime = log.StartTime.Add(-2*day), log.EndTime.Add(-2*day)
		}
	}
}

func TestMemberFailureIsReported(t *testing.T) {
	const header = ">>> SYSLOG QMA2\n"
	plan := planText(t, groupText(t, header, header+"CSQJ111A !QMA2 OUT OF SPACE\n", "0 of 4", "1 of 4"), recovery.Conservative)
	for _, f := range plan.Findings {
		if f.Code == finding.LoggingError && f.Severity == finding.Critical {
			return
		}
	}
	t.Errorf("no critical logging-error in %v", plan.Findings)
}
