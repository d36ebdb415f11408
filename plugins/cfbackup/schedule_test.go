package cfbackup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Each case changes a healthy group at 02:00, in which APP1 has the oldest backup. It gives
// the planned backups as STRUCTURE@MEMBER, and part of a finding, or "" if there is none.
func TestSchedule(t *testing.T) {
	type change func(g *zos.Group, app1 *zos.Structure, qmbk *zos.Member)
	const all, others, onFallback = "APP1@QMBK APP2@QMBK CSQSYSAPPL@QMBK", "APP2@QMBK CSQSYSAPPL@QMBK", "APP1@QMA2 APP2@QMA2 CSQSYSAPPL@QMA2"
	fallback := map[string]any{"fallback_queue_managers": []string{"qma2", "QMBK"}}
	closed := map[string]any{"backup_window": "03:00-05:00"}
	structure := func(f func(*zos.Structure)) change {
		return func(_ *zos.Group, s *zos.Structure, _ *zos.Member) { f(s) }
	}
	member := func(f func(*zos.Member)) change { return func(_ *zos.Group, _ *zos.Structure, m *zos.Member) { f(m) } }
	age := func(d time.Duration) change {
		return func(g *zos.Group, _ *zos.Structure, _ *zos.Member) { setBackupAge(g, 0, d) }
	}
	message := func(status zos.Status, id string, age time.Duration) change {
		return func(g *zos.Group, s *zos.Structure, _ *zos.Member) {
			s.Status = status
			g.Events = []zos.Event{{Member: "QMBK", ID: id, Structure: "APP1", At: mq.Timestamp{Time: g.Now.Add(-age)}, Values: map[string]string{"REASON": "00C510AB"}}}
		}
	}
	// size makes the estimate for APP1 differ from the free log space by mb, and APP2's 2 MB.
	size := func(mb int64) change {
		return func(g *zos.Group, s *zos.Structure, m *zos.Member) {
			m.Log.ToOffload = zos.KnownNumber(2)
			s.Backup.SizeMB, s.SizeUsed = zos.KnownNumber(freeLogSpace(m).Value>>20+mb-1), zos.KnownNumber(50)
			g.Structures[1].Backup.SizeMB, g.Structures[1].SizeUsed = zos.KnownNumber(1), zos.KnownNumber(50)
		}
	}
	group := func(f func(*zos.Group)) change { return func(g *zos.Group, _ *zos.Structure, _ *zos.Member) { f(g) } }
	both := func(a, b change) change {
		return func(g *zos.Group, s *zos.Structure, m *zos.Member) {
			a(g, s, m)
			b(g, s, m)
		}
	}
	then := func(member, id, structure string) change {
		return group(func(g *zos.Group) {
			g.Events = append(g.Events, zos.Event{Member: member, ID: id, Structure: structure, At: g.Now})
		})
	}
	lost := []zos.StructureConnection{{Member: "QMA1", Status: zos.Active}, {Member: "QMBK", Status: zos.Failed}}
	hanging := message(zos.InBackup, "CSQE105I", 2*time.Hour)
	failure := message(zos.Active, "CSQE106E", time.Minute)
	retention := func(days, catalog string) change {
		return member(func(m *zos.Member) { m.Archive = zos.Parameters{"ARCRETN": days, "CATALOG": catalog} })
	}
	// Without the BSDS, the recovery may need any archive log.
	noBSDS := group(func(g *zos.Group) { g.Members[0].BSDS, g.Members[0].Archive = nil, g.Members[2].Archive })
	bySite := func(d time.Duration) change {
		return group(func(g *zos.Group) {
			for i := range g.Structures {
				setBackupAge(g, i, d-time.Duration(i)*time.Second)
			}
		})
	}
	onQMA2 := map[string]any{"backup_queue_manager": "QMA2"}
	stopped := func(i int) change { return group(func(g *zos.Group) { g.Members[i].Status = zos.MemberInactive }) }
	unallocated := structure(func(s *zos.Structure) {
		s.Status, s.Backup, s.Connections = zos.NotFound, zos.Backup{Known: true, Status: zos.None}, nil
	})
	noRows := group(func(g *zos.Group) { g.Repository = g.Repository[1:] })
	drained := structure(func(s *zos.Structure) { s.Backup.SizeMB.Value, s.OffloadUse = 1000, "SMDS" })
	disconnect := func(g *zos.Group, _ *zos.Structure, _ *zos.Member) { g.DataSets[0].Connections[2].Status = "ALLOCFAIL" }
	tests := map[string]struct {
		settings      map[string]any
		change        change
		want, finding string
	}{
		"healthy":         {nil, age(119 * time.Minute), all, ""},
		"oldest first":    {nil, age(2 * time.Minute), others + " APP1@QMBK", ""},
		"late":            {nil, age(2 * time.Hour), all, "warning backup-late APP1 {7200 seconds}"},
		"a day old":       {nil, age(day), all, "critical backup-late APP1"},
		"daily, just due": {map[string]any{"interval": day}, age(day + time.Minute), all, ""},
		"daily, late":     {map[string]any{"interval": day}, age(25 * time.Hour), all, "critical backup-late APP1"},
		"window closed":   {closed, age(time.Hour), "APP1@QMBK", ""},
		"window open, empty": {map[string]any{"backup_window": "22:00-05:00"}, func(g *zos.Group, s *zos.Structure, _ *zos.Member) {
			s.SizeUsed, g.Structures[1].SizeUsed, g.Structures[2].SizeUsed, g.DataSets = zos.KnownNumber(10), zos.KnownNumber(11), zos.Number{}, nil
		}, "APP1@QMBK", ""},
		"window closed, age unknown": {closed, structure(func(s *zos.Structure) { s.Backup.EndedAt = mq.Timestamp{} }), "APP1@QMBK", "APP1"},
		"window closed, no backup":   {closed, structure(func(s *zos.Structure) { s.Backup = zos.Backup{Known: true, Status: zos.None} }), "APP1@QMBK", "never-backed-up APP1"},

		"backup hides the last": {nil, structure(func(s *zos.Structure) { s.Backup = zos.Backup{Known: true, Status: zos.InBackup} }), others, "warning recoverability-unknown APP1"},
		"first backup hangs": {nil, func(g *zos.Group, s *zos.Structure, _ *zos.Member) {
			s.Backup = zos.Backup{Known: true, Status: zos.InBackup}
			g.Repository = g.Repository[1:]
		}, others, "critical never-backed-up APP1"},
		"CFLEVEL(2)":            {nil, structure(func(s *zos.Structure) { s.Defined.Level.Value = 2 }), others, ""},
		"RECOVER unknown":       {nil, structure(func(s *zos.Structure) { s.Defined.Recover = zos.FlagUnknown }), others, "backup-blocked APP1"},
		"backup without RBA":    {nil, structure(func(s *zos.Structure) { s.Backup.End = zos.Position{} }), others, "could not be confirmed"},
		"backup without member": {nil, structure(func(s *zos.Structure) { s.Backup.QueueManager = "" }), others, "could not be confirmed"},
		"failed":                {nil, structure(func(s *zos.Structure) { s.Status = zos.Failed }), others, "Issue `RECOVER CFSTRUCT(APP1) TYPE(NORMAL)"},
		"data set failed":       {nil, func(g *zos.Group, _ *zos.Structure, _ *zos.Member) { g.DataSets[0].Status = zos.Failed }, others, "critical structure-failed APP1"},
		"being recovered":       {nil, structure(func(s *zos.Structure) { s.Status = zos.InRecover }), others, "recover-would-fail APP1"},
		"running":               {nil, message(zos.InBackup, "CSQE120I", time.Hour), others, ""},
		"running too long":      {nil, message(zos.InBackup, "CSQE120I", time.Hour+time.Second), others, "critical backup-stuck APP1"},
		"backup failed":         {nil, message(zos.Active, "CSQE106E", 0), all, "Enlarge the region of QMBK"},
		"earlier backup failed": {nil, message(zos.Active, "CSQE106E", time.Hour), all, ""},

		"hangs after its start": {nil, both(hanging, then("QMBK", "CSQE120I", "APP1")), others, "critical backup-stuck APP1"},
		"hangs, another ends":   {nil, both(hanging, both(then("QMBK", "CSQE121I", "APP2"), then("QMA1", "CSQE106E", "APP1"))), others, "critical backup-stuck APP1"},
		"hangs after others": {nil, both(hanging, group(func(g *zos.Group) {
			g.Events = append([]zos.Event{{ID: "CSQE120I", Structure: "APP2"}, {ID: "CSQE121I", Structure: "APP1"}}, g.Events...)
		})), others, "critical backup-stuck APP1"},
		"fails, another ends":        {nil, both(failure, then("QMBK", "CSQE121I", "APP2")), all, "backup-failed APP1"},
		"fails, starts again":        {nil, both(failure, then("QMBK", "CSQE120I", "APP1")), all, "backup-failed APP1"},
		"late and blocked":           {nil, both(age(day), disconnect), others, "critical backup-late APP1"},
		"twice a day, late":          {map[string]any{"interval": 13 * time.Hour}, age(day), all, "critical backup-late APP1"},
		"full":                       {nil, structure(func(s *zos.Structure) { s.SizeUsed.Value = 96 }), all, "critical structure-error APP1"},
		"no entries":                 {nil, structure(func(s *zos.Structure) { s.EntriesUsed = s.EntriesMax }), all, "critical structure-error APP1"},
		"full, RECOVER(NO)":          {nil, structure(func(s *zos.Structure) { s.SizeUsed.Value, s.Defined.Recover = 91, zos.No }), others, "warning structure-error APP1"},
		"connectivity lost":          {fallback, structure(func(s *zos.Structure) { s.Connections = lost }), "APP1@QMA2 " + others, "critical structure-error APP1/QMBK"},
		"CSQ_ADMIN lost":             {fallback, group(func(g *zos.Group) { g.Admin.Connections, g.Members[0].Status = lost, zos.MemberInactive }), onFallback, "critical structure-error CSQ_ADMIN/QMBK"},
		"Db2 lost":                   {nil, group(func(g *zos.Group) { g.Members[0].DB2Connection = "PENDING" }), all, ""},
		"other member failed":        {nil, group(func(g *zos.Group) { g.Members[0].Status = zos.MemberFailed }), all, ""},
		"data set in recovery":       {nil, group(func(g *zos.Group) { g.DataSets[0].Status = zos.InRecover }), others, "backup-blocked APP1"},
		"data set suspended":         {nil, group(func(g *zos.Group) { g.DataSets[0].Access = "SUSPENDED" }), others, "backup-blocked APP1"},
		"just taken":                 {nil, age(119 * time.Second), others, ""},
		"site's backups are fresh":   {onQMA2, bySite(19 * time.Minute), "", ""},
		"site's backups are due":     {onQMA2, bySite(21 * time.Minute), onFallback, ""},
		"site's backups, no member":  {onQMA2, both(bySite(119*time.Minute), stopped(1)), "", ""},
		"site's backups are late":    {onQMA2, both(bySite(2*time.Hour), stopped(1)), "", "critical no-backup-member"},
		"own member stopped":         {nil, stopped(2), "", "critical no-backup-member"},
		"never allocated":            {nil, both(unallocated, noRows), others, ""},
		"unallocated, row in Db2":    {nil, unallocated, all, "critical never-backed-up APP1"},
		"ARCRETN(0), in active logs": {nil, retention("0", "NO"), all, ""},
		"short ARCRETN":              {nil, both(retention("1", "YES"), both(noBSDS, age(day-time.Minute))), all, "ARCRETN(1)"},
		"ARCRETN(0)":                 {nil, both(retention("0", "NO"), both(noBSDS, group(func(g *zos.Group) { g.Members[0].Archives.NonVSAM = nil }))), all, "ARCRETN(0)"},

		"first size, usage unknown": {nil, structure(func(s *zos.Structure) {
			s.Backup.SizeMB, s.SizeUsed, s.SizeMaxKB = zos.Number{}, zos.Number{}, zos.KnownNumber(1<<20)
		}), others, "the edit below lets the backup run anyway"},
		"first size, offloaded": {nil, group(func(g *zos.Group) {
			g.Structures[0].Backup.SizeMB, g.DataSets[0].Usage.Used = zos.Number{}, zos.KnownNumber(1<<20)
		}), others, "the edit below lets the backup run anyway"},
		"drained":                {nil, drained, all, ""},
		"drained, but Db2":       {nil, both(drained, structure(func(s *zos.Structure) { s.OffloadUse = "BOTH" })), others, "the edit below lets the backup run anyway"},
		"drained, block unknown": {nil, both(drained, structure(func(s *zos.Structure) { s.Defined.DSBlock = zos.Number{} })), others, "the edit below lets the backup run anyway"},
		"drained, usage unknown": {nil, both(drained, group(func(g *zos.Group) { g.DataSets[0].Usage = zos.SpaceUsage{} })), others, "the edit below lets the backup run anyway"},
		"drained, no data sets":  {nil, both(drained, group(func(g *zos.Group) { g.DataSets = nil })), others, "the edit below lets the backup run anyway"},

		"size unknown":            {nil, structure(func(s *zos.Structure) { s.Backup.SizeMB, s.SizeMaxKB = zos.Number{}, zos.Number{} }), others, "size of its backup is unknown"},
		"fits only alone":         {nil, size(-1), "APP1@QMBK CSQSYSAPPL@QMBK", ""},
		"too large":               {nil, both(size(1), age(2*time.Hour)), others, "the edit below lets the backup run anyway"},
		"waits for the offload":   {nil, size(1), others, ""},
		"too large, but allowed":  {map[string]any{"exceed_active_logs": true}, size(1), "APP1@QMBK", ""},
		"too large, fallback":     {fallback, size(1), "APP1@QMA2 " + others, "fallback-member-used QMA2"},
		"data set unreadable":     {nil, disconnect, others, "START SMDSCONN(*) CFSTRUCT(APP1) CMDSCOPE(QMBK)"},
		"readable for a fallback": {fallback, disconnect, "APP1@QMA2 " + others, "fallback-member-used QMA2"},

		"member failed":        {nil, member(func(m *zos.Member) { m.Status = zos.MemberFailed }), "", "critical no-backup-member QMBK"},
		"member state unknown": {fallback, member(func(m *zos.Member) { m.Status = zos.MemberUnknown }), onFallback, "status is UNKNOWN"},
		"not configured":       {fallback, member(func(m *zos.Member) { m.Unconfigured = true }), onFallback, "members"},
		"no log copies":        {fallback, member(func(m *zos.Member) { m.Log.Copies = nil }), onFallback, "log space is unknown"},
		"no command server":    {fallback, member(func(m *zos.Member) { m.CommandServer = zos.No }), onFallback, "command server"},
		"Db2 unknown":          {fallback, member(func(m *zos.Member) { m.DB2Connection = "UNKNOWN" }), onFallback, "Db2 connection is UNKNOWN"},
		"log suspended":        {fallback, member(func(m *zos.Member) { m.Log.Suspended = zos.Yes }), onFallback, "critical log-error QMBK"},
		"log unknown":          {fallback, member(func(m *zos.Member) { m.Log.Known = false }), onFallback, "state of its log is unknown"},
		"no BSDS":              {fallback, member(func(m *zos.Member) { m.BSDS = nil }), onFallback, "log space is unknown"},
		"last active log":      {fallback, member(func(m *zos.Member) { m.Log.ToOffload = zos.KnownNumber(3) }), onFallback, "3 of 8 active logs"},
		"small MAXARCH": {nil, group(func(g *zos.Group) {
			moveBackupToArchive(g)
			g.Members[1].Log.Parameters["MAXARCH"] = "1"
		}), all, "QMA2: MAXARCH(1)"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			for i := range g.Structures {
				setBackupAge(&g, i, time.Duration(50-i)*time.Minute)
			}
			test.change(&g, &g.Structures[0], &g.Members[2])
			inBothOrders(&g, func() {
				pl := plannerFor(t, &g, test.settings)
				var backups []string
				for _, a := range pl.actions() {
					backups = append(backups, a.Object+"@"+a.QueueManager)
				}
				if got := strings.Join(backups, " "); got != test.want {
					t.Errorf("backups %q, want %q", got, test.want)
				}
				got := ""
				for _, f := range pl.findings() {
					got += fmt.Sprintln(f.Severity, f.Code, f.Object, f.Measurement, f.Message, f.Remedy)
				}
				if !strings.Contains(got, test.finding) || test.finding == "" && got != "" {
					t.Errorf("findings\n%swant %q", got, test.finding)
				}
			})
		})
	}
}

// A half-full structure may not fit only if much was logged since its last backup.
// Otherwise its new messages are nonpersistent.
func TestBackupMayNotFit(t *testing.T) {
	g := zostest.Group(zostest.Size{Archives: 8, LogSize: 512 << 10, Traffic: 400 << 10})
	g.Structures[0].SizeMaxKB, g.Structures[0].SizeUsed = zos.KnownNumber(8<<20), zos.KnownNumber(50)
	g.Members[2].ApplicationsKnown = true // QMBK is known to have none
	setBackupAge(&g, 0, time.Hour)
	warns := func() bool {
		return strings.Contains(fmt.Sprint(plannerFor(t, &g, nil).findings()), string(finding.BackupMayNotFit))
	}
	if warns() {
		t.Error("warning although little was logged")
	}
	if moveBackupToArchive(&g); !warns() {
		t.Error("no warning although six logs were written")
	}

	backsUp := func(settings map[string]any) bool {
		return slices.ContainsFunc(plannerFor(t, &g, settings).actions(), func(a sdk.Action) bool { return a.Object == "APP1" })
	}
	if !backsUp(nil) {
		t.Error("no backup on a member without applications")
	}
	g.Members[2].ApplicationsKnown = false
	if backsUp(nil) {
		t.Error("backup on a member whose applications are unknown")
	}
	if !backsUp(map[string]any{"exceed_active_logs": true}) {
		t.Error("no backup despite exceed_active_logs")
	}
}

// A member's free active log space consists of the logs that are already archived
// (offloaded) and the unused part of the current log, less a reserve of half a log. Each
// case starts with a BSDS (log inventory) that lists three active logs of logSize bytes.
func TestFreeLogSpace(t *testing.T) {
	const (
		logSize          = 100 << 20
		reserve          = logSize / 2
		leftAt40Percent  = logSize * 60 / 100 // unused part of a log that is 40% full
		smallLogSize     = logSize / 2
		percentNotListed = -1
	)
	activeLog := func(index uint64) bsds.Log {
		start, _ := bsds.NewRBA(index*logSize, bsds.Width8)
		end, _ := bsds.NewRBA((index+1)*logSize-1, bsds.Width8)
		return bsds.Log{Start: start, End: end, Status: bsds.Reusable}
	}
	tests := map[string]struct {
		totalLogs   int64 // as reported by DISPLAY LOG
		toOffload   int64 // full logs that await offloading
		percentFull int64 // of the current log
		change      func(m *zos.Member)
		wantFree    int64
		wantUnknown bool
	}{
		"two logs are free and one is partly full": {
			totalLogs: 3, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
		},
		"DISPLAY LOG counts the logs of both copies": {
			totalLogs: 6, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
		},
		"one log awaits offloading": {
			totalLogs: 3, toOffload: 1, percentFull: 40, wantFree: logSize + leftAt40Percent - reserve,
		},
		"only the current log has free space": {
			totalLogs: 3, toOffload: 2, percentFull: 40, wantFree: leftAt40Percent - reserve,
		},
		"the remaining space is less than the reserve": {
			totalLogs: 3, toOffload: 2, percentFull: 60, wantFree: 0,
		},
		"a truncated log's size is ignored": {
			totalLogs: 3, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
			change: func(m *zos.Member) { m.BSDS.Active[0][0].Truncated = true },
		},
		"the smallest log's size is assumed for all": {
			totalLogs: 3, percentFull: 0, wantFree: 3*smallLogSize - smallLogSize/2,
			change: func(m *zos.Member) { m.BSDS.Active[0][1].End, _ = m.BSDS.Active[0][1].Start.Add(smallLogSize - 1) },
		},
		"the fuller of two log copies is used": {
			totalLogs: 3, percentFull: 10, wantFree: 2*logSize + leftAt40Percent - reserve,
			change: func(m *zos.Member) {
				m.Log.Copies = append(m.Log.Copies, zos.LogCopy{Copy: 2, Full: zos.KnownNumber(40)})
			},
		},
		"the current log's usage is unknown": {
			totalLogs: 3, percentFull: percentNotListed, wantUnknown: true,
		},
		"the BSDS was not read": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.BSDS = nil },
		},
		"the BSDS lists only unused logs, which show no size": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.BSDS.Active[0] = []bsds.Log{{Status: bsds.New}} },
		},
		"the number of logs to offload is unknown": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.Log.ToOffload = zos.Number{} },
		},
		"the log status is unknown": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.Log.Known = false },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := &zos.Member{BSDS: &bsds.Report{}}
			m.BSDS.Active[0] = []bsds.Log{activeLog(0), activeLog(1), activeLog(2)}
			m.Log = zos.Log{
				Known: true, Total: zos.KnownNumber(test.totalLogs), ToOffload: zos.KnownNumber(test.toOffload),
				Copies: []zos.LogCopy{{Copy: 1, Full: zos.KnownNumber(test.percentFull)}},
			}
			if test.percentFull == percentNotListed {
				m.Log.Copies[0].Full = zos.Number{}
			}
			if test.change != nil {
				test.change(m)
			}
			got := freeLogSpace(m)
			if got.Known == test.wantUnknown || got.Value/(1<<10) != test.wantFree/(1<<10) { // compare in KiB to allow for rounding
				t.Errorf("known %v, free %d; want known %v, free %d", got.Known, got.Value, !test.wantUnknown, test.wantFree)
			}
		})
	}
}

// The offload that follows the backups of other structures does not excuse a backup that would
// not fit after it either.
func TestOffloadExcusesOnlyBackupThatFits(t *testing.T) {
	for excess, want := range map[int64]bool{0: false, 1: true} {
		g := newGroup()
		setBackupAge(&g, 0, time.Hour)
		member := &g.Members[2]
		g.Structures[0].SizeMaxKB = zos.Number{}
		g.Structures[0].Backup.SizeMB = zos.KnownNumber(freeLogSpaceAfterOffload(*member).Value>>20 - 1 + excess)
		member.Log.ToOffload = zos.KnownNumber(1)
		found := plannerFor(t, &g, nil).findings()
		if finding.Has(found, finding.BackupBlocked) != want {
			t.Errorf("%d MiB too large: got %v, want it blocked: %t", excess, found, want)
		}
	}
}
