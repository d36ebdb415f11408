package zos

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	observezos "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// Any missing or unhealthy data about the group blocks deletion on all members, and a
// critical finding names it. The cases about backups and status change one recoverable
// coupling facility structure. See fixture_test.go for healthyGroup and the other helpers.
func TestDeletionBlocked(t *testing.T) {
	recoverableStructure := func(g *observezos.Group) *observezos.Structure {
		for i := range g.Structures {
			if isRecoverable, _ := g.Structures[i].Recoverable(); isRecoverable {
				return &g.Structures[i]
			}
		}
		t.Fatal("no recoverable structure")
		return nil
	}
	setBackupStatus := func(status observezos.Status) func(*observezos.Group) {
		return func(g *observezos.Group) { recoverableStructure(g).Backup.Status = status }
	}
	setStatus := func(status observezos.Status) func(*observezos.Group) {
		return func(g *observezos.Group) { recoverableStructure(g).Status = status }
	}
	for name, c := range map[string]struct {
		change func(g *observezos.Group)
		code   finding.Code
	}{
		"a structure was never backed up":            {setBackupStatus(observezos.None), finding.ArchivesFrozen},
		"a structure backup failed":                  {setBackupStatus(observezos.Failed), finding.ArchivesFrozen},
		"a structure is being backed up":             {setBackupStatus(observezos.InBackup), finding.ArchivesFrozen},
		"a structure is being recovered":             {setBackupStatus(observezos.InRecover), finding.ArchivesFrozen},
		"backup status unknown":                      {setBackupStatus(observezos.Unknown), finding.ArchivesFrozen},
		"backup status missing":                      {setBackupStatus(""), finding.ArchivesFrozen},
		"the structure failed":                       {setStatus(observezos.Failed), finding.ArchivesFrozen},
		"structure status is INBACKUP":               {setStatus(observezos.InBackup), finding.ArchivesFrozen},
		"structure status missing":                   {setStatus(""), finding.ArchivesFrozen},
		"recoverability not known":                   {func(g *observezos.Group) { recoverableStructure(g).Defined.Recover = observezos.FlagUnknown }, finding.ArchivesFrozen},
		"a bootstrap data set (BSDS) was not read":   {func(g *observezos.Group) { g.Members[1].BSDS = nil }, finding.BSDSNotRead},
		"no page set backup recorded for one member": {func(g *observezos.Group) { g.Notes = g.Notes[1:] }, finding.PageSetBackupNotNoted},
		"no page set backup recorded":                {func(g *observezos.Group) { g.Notes = nil }, finding.PageSetBackupNotNoted},
		"no DISPLAY USAGE data for one member":       {func(g *observezos.Group) { g.Members[2].Usage = observezos.LogUsage{} }, finding.RecoveryPointMissing},
		"a response is unreadable": {func(g *observezos.Group) {
			g.Findings = append(g.Findings, finding.ForTarget("QSG1", finding.ResponseInvalid, "unreadable response"))
		}, finding.ResponseInvalid},
		"a needed range is lost": {func(g *observezos.Group) {
			uncatalogue(g, map[string]bool{dataSetName(1, 24): true, dataSetName(2, 24): true, dataSetName(1, 20): true, dataSetName(2, 20): true})
		}, finding.ArchiveNotCatalogued},
	} {
		t.Run(name, func(t *testing.T) {
			for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive, recovery.NoStrategy} {
				g := healthyGroup(t)
				c.change(g)
				plan := planGroup(t, g, newGroupRequest(t, strategy, nil))
				if len(plan.Actions) > 0 || plantest.Severity(plan, c.code) != "critical" || plan.Objects[0].Verdict != "nothing goes" {
					t.Errorf("%s: %d actions, %s is %q\n%v", strategy, len(plan.Actions), c.code, plantest.Severity(plan, c.code), plan.Findings)
				}
				for i, f := range plan.Findings {
					if slices.Contains(plan.Findings[:i], f) {
						t.Errorf("duplicate finding: %s", f.Text)
					}
				}
				for _, m := range plan.Decision.Managers {
					for i, v := range m.Verdicts {
						if v.Kind.Deletes() || v.Kind == recovery.Archive {
							t.Errorf("%s: %s %s", strategy, m.Inventory.Segments[i].ID, v.Kind)
						}
					}
				}
			}
		})
	}
}

// A failed structure without a backup does not block deletion if it is defined with
// RECOVER(NO).
func TestUnrecoverableStructureIsIgnored(t *testing.T) {
	g := healthyGroup(t)
	s := g.Structures[0]
	s.Name, s.Defined.Recover, s.Status, s.Backup = "NOTREC", observezos.No, observezos.Failed, observezos.Backup{}
	g.Structures = append(g.Structures, s)
	if plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil)); len(plan.Actions) == 0 {
		t.Errorf("deletion is blocked: %v", plan.Findings)
	}
}

// Conservative and fast-startup keep the log for one more page set backup than the
// generations setting asks for. Aggressive does not, so it deletes more.
func TestSparePageSetBackup(t *testing.T) {
	generations := map[string]any{generationsSetting: int64(1)}
	g := healthyGroup(t)
	zostest.NotePageSets(g, 2) // adds a newer page set backup of each member
	count := func(s recovery.Strategy) int {
		return len(planGroup(t, g, newGroupRequest(t, s, generations)).Actions)
	}
	if conservative, aggressive, fastStartup := count(recovery.Conservative), count(recovery.Aggressive), count(recovery.FastStartup); conservative >= aggressive || fastStartup != conservative {
		t.Errorf("got %d actions for conservative, %d for fast-startup and %d for "+
			"aggressive; want the first two equal and less than the third", conservative, fastStartup, aggressive)
	}
	if all := len(planGroup(t, g, newGroupRequest(t, recovery.Aggressive, nil)).Actions); all != count(recovery.Conservative) {
		t.Errorf("aggressive without a generations limit: got %d actions, want as many as conservative", all)
	}
}

// The severity of the finding about data sets missing from the catalog depends on whether
// recovery needs them. It is critical only if both copies of a needed archive log are
// missing. In healthyGroup, archive log 2 is not needed, 19 is needed, and the records of
// 24 are still in an active log.
func TestUncataloguedDataSets(t *testing.T) {
	for name, c := range map[string]struct {
		missing  []string
		severity string
	}{
		"none":                   {nil, ""},
		"one copy, unneeded":     {[]string{dataSetName(1, 2)}, "info"},
		"both copies, unneeded":  {[]string{dataSetName(1, 2), dataSetName(2, 2)}, "info"},
		"one copy, needed":       {[]string{dataSetName(2, 19)}, "warning"},
		"both copies, needed":    {[]string{dataSetName(1, 19), dataSetName(2, 19)}, "critical"},
		"still in an active log": {[]string{dataSetName(1, 24), dataSetName(2, 24)}, "warning"},
	} {
		g := healthyGroup(t)
		missing := map[string]bool{}
		for _, n := range c.missing {
			missing[n] = true
		}
		uncatalogue(g, missing)
		plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
		if got := plantest.Severity(plan, finding.ArchiveNotCatalogued); got != c.severity {
			t.Errorf("%s: %q, want %q: %s", name, got, c.severity, plantest.Text(plan, finding.ArchiveNotCatalogued))
		}
	}
}

// A catalogued data set that is in no BSDS is reported and never deleted.
func TestDataSetNotInBSDS(t *testing.T) {
	g := healthyGroup(t)
	stray := *catalogEntry(t, g, 1, 1)
	stray.Name = "MQ.QMA1.ARC1.A0009999"
	g.Members[0].Archives.NonVSAM = append(g.Members[0].Archives.NonVSAM, stray)
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
	if plantest.Severity(plan, finding.ArchiveNotInBSDS) != "info" || !strings.Contains(plantest.Text(plan, finding.ArchiveNotInBSDS), "QMA1: "+stray.Name+" is catalogued under its archive prefixes") {
		t.Errorf("findings: %v", plan.Findings)
	}
	for _, a := range plan.Actions {
		if a.Segment.Name == stray.Name {
			t.Errorf("action on a data set that is in no BSDS: %+v", a)
		}
	}
}

// newRequiredLog returns a log with one archive log, which covers positions 100 to 199
// and is needed for recovery. expires holds the expiration dates of its two copies.
func newRequiredLog(expires [2]idcams.Expiration, required ...recovery.RequiredRange) archives.Log {
	log := archives.Log{Member: "QMA1", Inventory: recovery.Inventory{QueueManager: "QMA1", Required: required}}
	for logCopy, e := range expires {
		d := archives.DataSet{Copy: logCopy + 1, OtherCopy: 1 - logCopy, Entry: &idcams.NonVSAM{Expiration: e}, Expires: e, Needed: true}
		d.DataSet = dataSetName(logCopy+1, 1)
		log.DataSets = append(log.DataSets, d)
		log.Inventory.Segments = append(log.Inventory.Segments, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QMA1", Name: d.DataSet}, From: 100, To: 199, State: recovery.Saved})
	}
	return log
}

// An archive log is reported if it expires while recovery still needs it. The later
// expiration date of its two copies counts. The current time is 02:00 on 28 May; page
// sets are backed up daily and structures hourly. With generations = 1, a page set backup
// is needed until two newer backups exist. With generations = 0, it is needed for an
// unknown time, and expirations within the next 7 days are reported.
func TestEarlyExpiration(t *testing.T) {
	// pageSetBackup returns the range needed by the page set backup recorded in note n.
	pageSetBackup := func(n string) recovery.RequiredRange {
		return recovery.RequiredRange{Kind: recovery.PageSet, From: 100, Source: "note " + n}
	}
	structure := recovery.RequiredRange{Kind: recovery.Structure, From: 100, Source: "CFSTATUS(APPL1) TYPE(BACKUP)"}
	restart := recovery.RequiredRange{Kind: recovery.Restart, From: 100, Source: "CSQI024I"}
	newer := recovery.RequiredRange{Kind: recovery.PageSet, From: 150, Source: "note 8"}
	inDays := func(days int) idcams.Expiration {
		return idcams.Expiration{Known: true, Day: time.Date(2026, time.May, 28+days, 0, 0, 0, 0, time.UTC)}
	}
	never, none, unknown := idcams.Expiration{Known: true, Never: true}, idcams.Expiration{Known: true}, idcams.Expiration{}
	for name, c := range map[string]struct {
		// expiration dates of copies 1 and 2
		expires     [2]idcams.Expiration
		required    []recovery.RequiredRange
		generations int64
		severity    string
		text        string
	}{
		"one copy never expires":                  {[2]idcams.Expiration{never, inDays(-1)}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "", ""},
		"one copy has no expiration date":         {[2]idcams.Expiration{inDays(-1), none}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "", ""},
		"one copy's date is unknown":              {[2]idcams.Expiration{inDays(-1), unknown}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "", ""},
		"both copies have expired":                {[2]idcams.Expiration{inDays(-9), inDays(-8)}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "critical", "expires on 2026-05-20;"},
		"expires today, needed by a structure":    {[2]idcams.Expiration{inDays(0), inDays(0)}, []recovery.RequiredRange{structure}, 1, "critical", "until the next structure backup, about 2026-05-28 03:00"},
		"expires tomorrow, needed by a structure": {[2]idcams.Expiration{inDays(1), inDays(1)}, []recovery.RequiredRange{structure}, 1, "", ""},
		"expires before the next page set backup": {[2]idcams.Expiration{inDays(1), inDays(1)}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "critical", "until 2 more page set backups are noted, about 2026-05-30 02:00"},
		"expires before the backup after next":    {[2]idcams.Expiration{inDays(2), inDays(1)}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "warning", "expires on 2026-05-30;"},
		"expires after the backup after next":     {[2]idcams.Expiration{inDays(3), inDays(1)}, []recovery.RequiredRange{pageSetBackup("7")}, 1, "", ""},
		"one newer backup exists":                 {[2]idcams.Expiration{inDays(2), inDays(2)}, []recovery.RequiredRange{pageSetBackup("7"), newer}, 1, "warning", "note 8"},
		"the range that is needed longer counts":  {[2]idcams.Expiration{inDays(1), inDays(1)}, []recovery.RequiredRange{structure, pageSetBackup("7")}, 1, "critical", "page set backup (note 7)"},
		"needed indefinitely, expires in 7 days":  {[2]idcams.Expiration{inDays(7), inDays(7)}, []recovery.RequiredRange{pageSetBackup("7")}, 0, "warning", "for an unknown time"},
		"needed indefinitely, expires in 8 days":  {[2]idcams.Expiration{inDays(8), inDays(8)}, []recovery.RequiredRange{pageSetBackup("7")}, 0, "", ""},
		"needed by a restart":                     {[2]idcams.Expiration{inDays(1), inDays(1)}, []recovery.RequiredRange{restart, structure}, 1, "critical", "restart (CSQI024I) for an unknown time"},
	} {
		p := newPlanner(&observezos.Group{Name: "QSG1", Now: mq.LocalTimestamp(zostest.Now), Observed: zostest.Now}, archives.Facts{},
			newGroupRequest(t, recovery.Conservative, map[string]any{generationsSetting: c.generations}))
		log := newRequiredLog(c.expires, c.required...)
		found := p.expirationFindings(&log, p.estimateRangeEnds(&log))
		plan := plugins.Plan{Findings: found}
		if got := plantest.Severity(plan, finding.ArchiveExpiresEarly); got != c.severity || !strings.Contains(plantest.Text(plan, finding.ArchiveExpiresEarly), c.text) {
			t.Errorf("%s: %q, want %q: %v", name, got, c.severity, found)
		}
	}
}

// The BSDS lists at most MAXARCH archive logs and then overwrites the oldest entry. A
// finding must name each member whose entries are overwritten too soon for its oldest
// backup. Each case changes the member that writes the fewest archive logs.
func TestBSDSLifetimeTooShort(t *testing.T) {
	quietest := func(g *observezos.Group) *observezos.Member {
		quiet := &g.Members[0]
		for i := range g.Members {
			if rate, _ := g.Members[i].BSDS.ArchivesPerHour(1, day); rate < ignoreOK(quiet.BSDS.ArchivesPerHour(1, day)) {
				quiet = &g.Members[i]
			}
		}
		return quiet
	}
	for name, c := range map[string]struct {
		change func(m *observezos.Member, g *observezos.Group)
		// own_switches_per_day: the number of ARCHIVE LOG commands per day, each of which
		// creates an archive log
		switches int64
		severity string
	}{
		"MAXARCH(1000)":              {func(*observezos.Member, *observezos.Group) {}, 1, ""},
		"MAXARCH(10)":                {func(m *observezos.Member, _ *observezos.Group) { m.Log.Parameters["MAXARCH"] = "10" }, 1, "warning"},
		"MAXARCH(10), many switches": {func(m *observezos.Member, _ *observezos.Group) { m.Log.Parameters["MAXARCH"] = "10" }, 48, "critical"},
		"MAXARCH(10), an old backup": {func(m *observezos.Member, g *observezos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			noteOldBackup(g, m.Name, 2*day)
		}, 1, "critical"},
		"MAXARCH above the BSDS capacity": {func(m *observezos.Member, g *observezos.Group) {
			m.Log.Parameters["MAXARCH"] = "5000"
			noteOldBackup(g, m.Name, 60*day)
		}, 1, "critical"},
		"idle member, one switch a day": {func(m *observezos.Member, g *observezos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			makeIdle(m)
			noteOldBackup(g, m.Name, 6*day)
		}, 1, "warning"},
		"idle member, two switches a day": {func(m *observezos.Member, g *observezos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			makeIdle(m)
			noteOldBackup(g, m.Name, 6*day)
		}, 2, "critical"},
		"idle member, no switches": {func(m *observezos.Member, g *observezos.Group) {
			m.Log.Parameters["MAXARCH"] = "10"
			makeIdle(m)
			noteOldBackup(g, m.Name, 6*day)
		}, 0, ""},
	} {
		g := healthyGroup(t)
		quiet := quietest(g)
		c.change(quiet, g)
		p := newPlanner(g, archives.Facts{}, newGroupRequest(t, recovery.Conservative, map[string]any{switchesPerDaySetting: c.switches}))
		var plan plugins.Plan
		for _, m := range g.Members {
			plan.Findings = append(plan.Findings, p.bsdsLifetimeFindings(m.Name, p.estimateBSDSLifetime(m.Name))...)
		}
		got, text := plantest.Severity(plan, finding.BSDSCapacityLow), plantest.Text(plan, finding.BSDSCapacityLow)
		if got != c.severity || strings.Count(text, "the BSDS holds") != min(len(got), 1) || got != "" && !strings.Contains(text, "QSG1: "+quiet.Name+": the BSDS holds ") {
			t.Errorf("%s: %q, want %q: %s", name, got, c.severity, text)
		}
	}
	g := healthyGroup(t)
	delete(g.Members[0].Log.Parameters, "MAXARCH")
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
	if text := plantest.Text(plan, finding.NotChecked); !strings.Contains(text, "QMA1: cannot estimate how long") || !strings.Contains(text, "MAXARCH") {
		t.Errorf("without MAXARCH: %v", plan.Findings)
	}
}

// ignoreOK drops the second result of ArchivesPerHour.
func ignoreOK(rate float64, _ bool) float64 { return rate }

// noteOldBackup records that member's page sets were backed up the given time ago.
func noteOldBackup(g *observezos.Group, member string, ago time.Duration) {
	g.Notes = append(g.Notes, observezos.Note{On: member, ID: "99", Kind: observezos.NotePageSets, At: g.Observed.Add(-ago)})
}

// makeIdle moves a member's archive logs two days into the past.
func makeIdle(m *observezos.Member) {
	for logCopy := range m.BSDS.Archive {
		for i := range m.BSDS.Archive[logCopy] {
			log := &m.BSDS.Archive[logCopy][i]
			log.StartTime, log.EndTime = log.StartTime.Add(-2*day), log.EndTime.Add(-2*day)
		}
	}
}
