package archivelogs

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// If any data about the queue-sharing group is missing or shows a problem, deletion is
// blocked on all members, and a critical finding names the cause. The cases about backups
// and status change one recoverable coupling facility structure. See fixture_test.go for
// healthyGroup and the other helpers. dataSetName(c, n) is the name of copy c (1 or 2) of
// the first member's archive log number n.
//
// "keep" is the verdict that a report shows when no data set is eligible.
func TestDeletionBlocked(t *testing.T) {
	recoverableStructure := func(g *zos.Group) *zos.Structure {
		for i := range g.Structures {
			if isRecoverable, _ := g.Structures[i].Recoverable(); isRecoverable {
				return &g.Structures[i]
			}
		}
		t.Fatal("no recoverable structure")
		return nil
	}
	setBackupStatus := func(status zos.Status) func(*zos.Group) {
		return func(g *zos.Group) { recoverableStructure(g).Backup.Status = status }
	}
	setStatus := func(status zos.Status) func(*zos.Group) {
		return func(g *zos.Group) { recoverableStructure(g).Status = status }
	}
	for name, c := range map[string]struct {
		change func(g *zos.Group)
		code   finding.Code
	}{
		"a structure was never backed up":          {setBackupStatus(zos.None), finding.BackupUnusable},
		"a structure backup failed":                {setBackupStatus(zos.Failed), finding.BackupUnusable},
		"a structure has its first backup":         {func(g *zos.Group) { recoverableStructure(g).Backup = zos.Backup{Known: true, Status: zos.InBackup} }, finding.BackupUnusable},
		"a structure is being recovered":           {setBackupStatus(zos.InRecover), finding.BackupUnusable},
		"backup status unknown":                    {setBackupStatus(zos.Unknown), finding.BackupUnusable},
		"backup status missing":                    {setBackupStatus(""), finding.BackupUnusable},
		"the structure failed":                     {setStatus(zos.Failed), finding.StructureFailed},
		"structure status missing":                 {setStatus(""), finding.BackupUnusable},
		"recoverability not known":                 {func(g *zos.Group) { recoverableStructure(g).Defined.Recover = zos.FlagUnknown }, finding.BackupUnusable},
		"a bootstrap data set (BSDS) was not read": {func(g *zos.Group) { g.Members[1].BSDS = nil }, finding.ListIncomplete},
		"no page set backup recorded":              {func(g *zos.Group) { g.Notes = nil }, finding.BackupUnusable},
		"a response is unreadable": {func(g *zos.Group) {
			g.Findings = append(g.Findings, finding.ForTarget("QSG1", finding.ResponseInvalid, "unreadable response"))
		}, finding.ResponseInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive, recovery.NoStrategy} {
				g := healthyGroup(t)
				c.change(g)
				plan := planGroup(t, g, newGroupRequest(t, strategy, nil))
				severity := "critical"
				if strings.Contains(plantest.Text(plan, c.code), "STATUS(INBACKUP)") { // it ends without help
					severity = "warning"
				}
				if len(plan.Actions) > 0 || plantest.Severity(plan, c.code) != severity || plan.Objects[0].Verdict != "keep" {
					t.Errorf("%s: %d actions, %s is %q\n%v", strategy, len(plan.Actions), c.code, plantest.Severity(plan, c.code), plan.Findings)
				}
				for i, f := range plan.Findings {
					if slices.Contains(plan.Findings[:i], f) {
						t.Errorf("duplicate finding: %s", f.Message)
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

// The setting "generations" is the number of page set backups for which the log is kept.
// The conservative and fast-startup strategies keep it for one spare backup more.
// Aggressive does not, so it deletes more.
func TestSparePageSetBackup(t *testing.T) {
	generations := map[string]any{generationsSetting: int64(1)}
	g := healthyGroup(t)
	zostest.NotePageSets(g, 2) // adds a newer page set backup of each member
	countActions := func(s recovery.Strategy) int {
		return len(planGroup(t, g, newGroupRequest(t, s, generations)).Actions)
	}
	if conservative, aggressive, fastStartup := countActions(recovery.Conservative), countActions(recovery.Aggressive), countActions(recovery.FastStartup); conservative >= aggressive || fastStartup != conservative {
		t.Errorf("got %d actions for conservative, %d for fast-startup and %d for "+
			"aggressive; want the first two equal and less than the third", conservative, fastStartup, aggressive)
	}
	if withoutLimit := len(planGroup(t, g, newGroupRequest(t, recovery.Aggressive, nil)).Actions); withoutLimit != countActions(recovery.Conservative) {
		t.Errorf("aggressive without a generations limit: got %d actions, want as many as conservative", withoutLimit)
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
		"one copy, needed":       {[]string{dataSetName(2, 21)}, "warning"},
		"both copies, needed":    {[]string{dataSetName(1, 19), dataSetName(2, 19)}, "critical"},
		"still in an active log": {[]string{dataSetName(1, 24), dataSetName(2, 24)}, "warning"}, // it is reused within hours
	} {
		g := healthyGroup(t)
		missing := map[string]bool{}
		for _, n := range c.missing {
			missing[n] = true
		}
		uncatalogue(g, missing)
		plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
		if got := plantest.Severity(plan, finding.SegmentAtRisk); got != c.severity {
			t.Errorf("%s: %q, want %q: %s", name, got, c.severity, plantest.Text(plan, finding.SegmentAtRisk))
		}
		for _, f := range plan.Findings {
			// mqhk's own deletions leave such entries.
			if f.Code == finding.SegmentAtRisk && strings.HasPrefix(f.Remedy, "No action needed") != (c.severity == "info") {
				t.Errorf("%s: the remedy is %q", name, f.Remedy)
			}
		}
	}
}

// A catalogued data set that is in no BSDS is reported and never deleted.
func TestDataSetNotInBSDS(t *testing.T) {
	g := healthyGroup(t)
	stray := *catalogEntry(t, g, 1, 1)
	stray.Name = "MQ.QMA1.ARC1.A0009999"
	stray.Creation = stray.Creation.AddDate(0, 0, 1)
	g.Members[0].Archives.NonVSAM = append(g.Members[0].Archives.NonVSAM, stray)
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
	if plantest.Severity(plan, finding.ForeignFiles) != "info" || !strings.Contains(plantest.Text(plan, finding.ForeignFiles), stray.Name+", is catalogued under the archive prefixes of QMA1") {
		t.Errorf("findings: %v", plan.Findings)
	}
	for _, a := range plan.Actions {
		if a.Segment.Name == stray.Name {
			t.Errorf("action on a data set that is in no BSDS: %+v", a)
		}
	}
}

// newRequiredLog returns a member's log that consists of one archive log, which covers
// positions 100 to 199. expires holds the expiration dates of its two copies.
func newRequiredLog(expires [2]idcams.Expiration, needs ...recovery.RequiredRange) archives.Log {
	member := &zos.Member{BSDS: &bsds.Report{}}
	log := archives.Log{Member: "QMA1", Needs: needs}
	for logCopy, e := range expires {
		entry := &bsds.Log{DataSet: dataSetName(logCopy+1, 1), Start: rbaOf(100), End: rbaOf(199)}
		member.Archives.NonVSAM = append(member.Archives.NonVSAM, idcams.NonVSAM{Name: entry.DataSet, Expiration: e})
		// Copy counts from 1, while OtherCopy is an index in log.DataSets.
		log.DataSets = append(log.DataSets, archives.DataSet{Log: entry, Copy: logCopy + 1, OtherCopy: 1 - logCopy, Needed: true})
	}
	log.Map = logmap.New(member)
	return log
}

func rbaOf(position int) bsds.RBA {
	rba, _ := bsds.NewRBA(uint64(position), bsds.Width6)
	return rba
}

// An archive log is reported if it expires while the site relies on it. The later expiration
// date of its two copies counts. The current time is 02:00 on 28 May; page sets are backed up
// daily and structures hourly. The spare backup does not count.
func TestEarlyExpiration(t *testing.T) {
	type ranges = []recovery.RequiredRange
	backup := recovery.RequiredRange{Kind: recovery.PageSet, From: 100, Origin: recovery.OriginNote, Source: "note 7"}
	newerBackup := recovery.RequiredRange{Kind: recovery.PageSet, From: 150, Origin: recovery.OriginNote, Source: "note 8"}
	laterBackup := recovery.RequiredRange{Kind: recovery.PageSet, From: 200, Origin: recovery.OriginNote, Source: "note 9"}
	structure := recovery.RequiredRange{Kind: recovery.Structure, From: 100, Source: "CFSTATUS(APPL1) TYPE(BACKUP)"}
	restart := recovery.RequiredRange{Kind: recovery.Restart, From: 100, Source: "CSQI024I"}
	inDays := func(days int) idcams.Expiration {
		return idcams.Expiration{Known: true, Day: time.Date(2026, time.May, 28+days, 0, 0, 0, 0, time.UTC)}
	}
	both := func(days int) [2]idcams.Expiration { return [2]idcams.Expiration{inDays(days), inDays(days)} }
	never, none, unknown := idcams.Expiration{Known: true, Never: true}, idcams.Expiration{Known: true}, idcams.Expiration{}
	for name, c := range map[string]struct {
		expires     [2]idcams.Expiration // of copies 1 and 2
		needs       ranges
		generations int64
		severity    string // of the expected finding; empty if none is expected
		text        string // part of the finding's text
	}{
		"one copy never expires":                  {[2]idcams.Expiration{never, inDays(-1)}, ranges{backup}, 2, "", ""},
		"one copy has no expiration date":         {[2]idcams.Expiration{inDays(-1), none}, ranges{backup}, 2, "", ""},
		"one copy's date is unknown":              {[2]idcams.Expiration{inDays(-1), unknown}, ranges{backup}, 2, "", ""},
		"both copies have expired":                {[2]idcams.Expiration{inDays(-9), inDays(-8)}, ranges{backup}, 2, "critical", "expires on 2026-05-20;"},
		"expires today, needed by a structure":    {both(0), ranges{structure}, 2, "critical", "until the next structure backup, about 2026-05-28T03:00:00+02:00"},
		"expires tomorrow, needed by a structure": {both(1), ranges{structure}, 2, "", ""},
		"expires before the next page set backup": {both(1), ranges{backup}, 2, "critical", "until 2 more page set backups are noted, about 2026-05-30T02:00:00+02:00"},
		"expires before the backup after next":    {[2]idcams.Expiration{inDays(2), inDays(1)}, ranges{backup}, 2, "warning", "expires on 2026-05-30;"},
		"expires when it is the spare":            {[2]idcams.Expiration{inDays(3), inDays(1)}, ranges{backup}, 2, "", ""},
		"a newer backup needs it too":             {both(2), ranges{backup, newerBackup}, 2, "warning", "note 8"},
		"a newer backup begins after it":          {both(2), ranges{backup, laterBackup}, 2, "", ""},
		"only a margin before the backup":         {both(0), ranges{laterBackup}, 2, "", ""},
		"as many are kept as are noted":           {both(2), ranges{backup, newerBackup}, 0, "warning", "until 2 more"},
		"the only noted backup is replaced":       {both(2), ranges{backup}, 0, "", ""},
		"the range that is needed longer counts":  {both(1), ranges{structure, backup}, 2, "critical", "page set backup (note 7)"},
		"needed by a restart":                     {both(2), ranges{restart, structure}, 2, "warning", "restart (CSQI024I) for an unknown time"},
	} {
		p := newPlanner(&zos.Group{Name: "QSG1", Now: mq.LocalTimestamp(zostest.Now), Observed: zostest.Now}, archives.Facts{},
			newGroupRequest(t, recovery.Conservative, map[string]any{generationsSetting: c.generations}))
		log := newRequiredLog(c.expires, c.needs...)
		plan := sdk.Plan{Findings: p.expirationFindings(&log, p.estimateNeeds(&log))}
		if got := plantest.Severity(plan, finding.SegmentAtRisk); got != c.severity || !strings.Contains(plantest.Text(plan, finding.SegmentAtRisk), c.text) {
			t.Errorf("%s: %q, want %q: %v", name, got, c.severity, plan.Findings)
		}

		log.Map.BSDS.Active[0] = []bsds.Log{*log.DataSets[0].Log}
		if found := p.expirationFindings(&log, p.estimateNeeds(&log)); len(found) > 0 {
			t.Errorf("%s, still in an active log: %v", name, found)
		}
	}
}

// A BSDS of 500 entries is reported if it overwrites one before the backup that needs it is
// replaced. A burst counts as the entries that it used.
func TestBSDSRoom(t *testing.T) {
	type phase struct {
		logs int
		each time.Duration // to fill one log
	}
	quiet := phase{4, 10 * day}
	for name, c := range map[string]struct {
		phases              []phase // oldest first; the last ends now
		backupAge, interval time.Duration
		switchesPerDay      int64
		want                string
	}{
		"three logs in ten minutes":          {[]phase{quiet, {1, 5 * day}, {2, 5 * time.Minute}}, 5 * day, 7 * day, 1, ""},
		"a batch job, monthly backups":       {[]phase{quiet, {60, time.Minute}}, 20 * day, 30 * day, 1, ""},
		"a young member's first three logs":  {[]phase{{3, 3 * time.Minute}}, 10 * time.Minute, day, 1, ""},
		"a young member at a moderate rate":  {[]phase{{60, 10 * time.Minute}}, 10 * time.Hour, day, 1, ""},
		"a young and busy member":            {[]phase{{60, time.Minute}}, time.Hour, day, 1, "critical"},
		"a full BSDS that covers 17 hours":   {[]phase{{500, 2 * time.Minute}}, time.Hour, day, 1, "critical"},
		"the same, with backups twice a day": {[]phase{{500, 2 * time.Minute}}, time.Hour, 12 * time.Hour, 1, ""},
		"a quiet member that became busy":    {[]phase{quiet, {260, time.Minute}}, 5 * day, 7 * day, 1, "critical"},
		"half are needed, for three days":    {[]phase{{500, time.Hour}}, 11 * day, 14 * day, 1, ""},
		"half are needed, for three weeks":   {[]phase{{500, time.Hour}}, 11 * day, 30 * day, 1, "warning"},
		"less than a day's entries are left": {[]phase{{500, time.Hour}}, 20 * day, 30 * day, 1, "critical"},
		"the next backup is overdue":         {[]phase{{500, time.Hour}}, 20 * day, 7 * day, 1, "critical"},
		"a full BSDS with a recent backup":   {[]phase{{500, time.Hour}}, 2 * day, 7 * day, 1, ""},
		"an idle member":                     {[]phase{quiet}, 15 * day, 60 * day, 1, ""},
		"an idle member, hourly switches":    {[]phase{quiet}, 15 * day, 60 * day, 24, "warning"},
	} {
		report := &bsds.Report{}
		log := archives.Log{Member: "QMA1"}
		at := zostest.Now
		for _, phase := range c.phases {
			at = at.Add(-time.Duration(phase.logs) * phase.each)
		}
		for _, phase := range c.phases {
			for range phase.logs {
				start := (len(report.Archive[0]) + 1) * 0x1000
				report.Archive[0] = append(report.Archive[0], bsds.Log{Start: rbaOf(start), End: rbaOf(start + 0xFFF), StartTime: at, EndTime: at.Add(phase.each)})
				at = at.Add(phase.each)
				if log.Needs == nil && zostest.Now.Sub(at) < c.backupAge {
					log.Needs = []recovery.RequiredRange{{Kind: recovery.PageSet, Origin: recovery.OriginNote, From: recovery.Position(start)}}
				}
			}
		}
		member := zos.Member{Name: "QMA1", Status: zos.MemberActive, BSDS: report}
		member.Log.Parameters = zos.Parameters{"MAXARCH": "500"}
		log.Map = logmap.New(&member)
		g := &zos.Group{Name: "QSG1", Observed: zostest.Now, Members: []zos.Member{member}}
		noteOldBackup(g, "QMA1", c.backupAge)
		settings := map[string]any{pageSetIntervalSetting: c.interval, switchesPerDaySetting: c.switchesPerDay}
		p := newPlanner(g, archives.Facts{}, newGroupRequest(t, recovery.Conservative, settings))
		found := p.bsdsFindings(&log, p.estimateNeeds(&log), p.estimateBSDSLifetime("QMA1"))
		if got := plantest.Severity(sdk.Plan{Findings: found}, finding.SegmentAtRisk); got != c.want || len(found) > 1 || got != "" && found[0].BlocksDeletion {
			t.Errorf("%s: %q, want %q without a block: %v", name, got, c.want, found)
		}
	}

	g := healthyGroup(t)
	delete(g.Members[0].Log.Parameters, "MAXARCH")
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
	if text := plantest.Text(plan, finding.NotChecked); !strings.Contains(text, "QMA1: cannot estimate how long") || !strings.Contains(text, "MAXARCH") {
		t.Errorf("without MAXARCH: %v", plan.Findings)
	}
}

// A task that is allowed to delete warns if the archive parameters never let it.
func TestNeverPruned(t *testing.T) {
	retain := func(days int) func(*idcams.NonVSAM) {
		return func(e *idcams.NonVSAM) { e.Expiration.Day = e.Creation.AddDate(0, 0, days) }
	}
	for name, c := range map[string]struct {
		change  func(*idcams.NonVSAM)
		maxArch string
		warns   bool
	}{
		"no retention":                    {func(*idcams.NonVSAM) {}, "1000", false},
		"a month":                         {retain(30), "1000", false},
		"a month, longer than the BSDS":   {retain(30), "24", true},
		"9999 days":                       {retain(9999), "1000", true},
		"for ever":                        {func(e *idcams.NonVSAM) { e.Expiration.Never = true }, "1000", true},
		"only the second copy for ever":   {func(e *idcams.NonVSAM) { e.Expiration.Never = strings.Contains(e.Name, "ARC2") }, "1000", false},
		"for ever, but not the newer one": {func(e *idcams.NonVSAM) { e.Expiration.Never = !strings.HasSuffix(e.Name, "24") }, "1000", false},
	} {
		for _, optedIn := range [][]sdk.Kind{nil, {sdk.KindDelete}} {
			g := healthyGroup(t)
			forEachCatalogEntry(g, c.change)
			g.Members[0].Log.Parameters["MAXARCH"] = c.maxArch
			request := newGroupRequest(t, recovery.Conservative, nil)
			request.OptedIn = optedIn
			plan := planGroup(t, g, request)
			warns := slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool {
				return f.Code == finding.DeletionSkipped && f.Severity == finding.Warning && strings.Contains(f.Message, "ARCRETN(")
			})
			if warns != (c.warns && optedIn != nil) {
				t.Errorf("%s, opted in to %v: %v", name, optedIn, plan.Findings)
			}
		}
	}
}

// A retention of years is no obstacle if the logs can still be deleted when it ends.
func TestLongRetention(t *testing.T) {
	for name, c := range map[string]struct {
		days                                          int
		isQuiet, deletesUnlisted, sharesPrefix, warns bool
	}{
		"a busy member":                  {days: 555, warns: true},
		"a quiet member":                 {days: 555, isQuiet: true},
		"the task deletes unlisted logs": {days: 555, deletesUnlisted: true},
		"but the prefix is shared":       {days: 555, deletesUnlisted: true, sharesPrefix: true, warns: true},
		"IBM's default":                  {days: 9999, isQuiet: true, deletesUnlisted: true, warns: true},
	} {
		g := healthyGroup(t)
		forEachCatalogEntry(g, func(e *idcams.NonVSAM) { e.Expiration.Day = e.Creation.AddDate(0, 0, c.days) })
		if c.sharesPrefix {
			g.Members[1].Archive = zos.Parameters{"ARCPFX1": "MQ.QMA1.ARC1", "ARCPFX2": "MQ.QMA1.ARC2"}
		}
		if c.isQuiet {
			g.Observed = g.Observed.Add(60 * day) // without a new archive log
		}
		request := newGroupRequest(t, recovery.Conservative, nil)
		request.OptedIn = []sdk.Kind{sdk.KindDelete}
		request.Retention.DeletesUnlisted = c.deletesUnlisted
		plan := planGroup(t, g, request)
		if strings.Contains(plantest.Text(plan, finding.DeletionSkipped), "can never delete") != c.warns {
			t.Errorf("%s: %v", name, plan.Findings)
		}
	}
}

func TestLatePageSetBackups(t *testing.T) {
	for name, c := range map[string]struct {
		daysAgo  []float64
		interval time.Duration
		status   zos.MemberStatus
		late     bool
	}{
		"daily, after a weekend":      {daysAgo: []float64{3, 4, 5}},
		"daily, stopped":              {daysAgo: []float64{5, 6, 7}, late: true},
		"four a day, stopped":         {daysAgo: []float64{5, 5.25, 5.5, 5.75}, late: true},
		"daily, stopped again":        {daysAgo: []float64{5, 6, 7, 40, 41}, late: true},
		"weekly":                      {daysAgo: []float64{8, 15}},
		"weekly, with an extra one":   {daysAgo: []float64{6, 7, 14, 21}},
		"weekly, stopped":             {daysAgo: []float64{15, 22, 29}, late: true},
		"first week":                  {daysAgo: []float64{7}},
		"first week, with a rerun":    {daysAgo: []float64{7, 7.1}},
		"only one, long ago":          {daysAgo: []float64{9}, late: true},
		"monthly":                     {daysAgo: []float64{31, 62}},
		"90 days, whatever the notes": {daysAgo: []float64{90, 200, 310}, late: true},
		"a note from the future":      {daysAgo: []float64{-30, 90}, late: true},
		"set to a day":                {daysAgo: []float64{2.1}, interval: day, late: true},
		"set to a month":              {daysAgo: []float64{40, 41}, interval: 30 * day},
		"a stopped member":            {daysAgo: []float64{90}, status: zos.MemberInactive},
		"no note":                     {},
	} {
		g := &zos.Group{Name: "QSG1", Observed: zostest.Now}
		// These must hide nothing.
		g.Members = []zos.Member{{Name: "DOWN", Status: zos.MemberFailed}, {Name: "GOOD"}}
		noteOldBackup(g, "GOOD", 0)
		for i := range 2 {
			member := "QMA" + strconv.Itoa(i+1)
			g.Members = append(g.Members, zos.Member{Name: member, Status: c.status})
			g.Notes = append(g.Notes, agentstate.Note{On: member, Kind: agentstate.Shipped, At: g.Observed})
			for _, days := range c.daysAgo {
				noteOldBackup(g, member, time.Duration(days*float64(day)))
			}
		}
		settings := map[string]any{}
		if c.interval > 0 {
			settings[pageSetIntervalSetting] = c.interval
		}
		found := newPlanner(g, archives.Facts{}, newGroupRequest(t, recovery.Conservative, settings)).latePageSetFindings()
		if len(found) > 1 || (len(found) == 1) != c.late {
			t.Errorf("%s: %v, want late = %t", name, found, c.late)
		}
	}
}

// noteOldBackup records that member's page sets were backed up the given time ago.
func noteOldBackup(g *zos.Group, member string, ago time.Duration) {
	g.Notes = append(g.Notes, agentstate.Note{On: member, ID: "99", Kind: agentstate.PageSetBackup, At: g.Observed.Add(-ago)})
}

// Each check must reach the plan, also for the last member.
func TestRisksOfLastMember(t *testing.T) {
	for want, change := range map[string]func(*zos.Group, *zos.Member){
		"a unit of work needs the archive logs": func(_ *zos.Group, m *zos.Member) {
			m.Usage.Unit = zos.OldestRBA{From: m.BSDS.Archive[0][5].Start, Printed: true}
		},
		"may expire too early": func(g *zos.Group, m *zos.Member) {
			for i, entry := range m.Archives.NonVSAM {
				if strings.HasSuffix(entry.Name, "A0000020") {
					m.Archives.NonVSAM[i].Expiration.Day = g.Now.Truncate(day)
				}
			}
		},
		"a needed entry is overwritten": func(_ *zos.Group, m *zos.Member) { m.Log.Parameters["MAXARCH"] = "10" },
		"full and not offloaded":        func(_ *zos.Group, m *zos.Member) { m.Log.ToOffload = m.Log.Total },
	} {
		g := healthyGroup(t)
		change(g, &g.Members[2])
		findings := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil)).Findings
		if !slices.ContainsFunc(findings, func(f finding.Finding) bool {
			return f.Object == "QMBK" && f.Severity > finding.Info && strings.Contains(f.Message, want)
		}) {
			t.Errorf("no %q in %v", want, findings)
		}
	}
}
