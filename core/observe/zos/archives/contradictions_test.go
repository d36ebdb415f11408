package archives_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// archiveEntry returns an archive log as a member's bootstrap data set (BSDS), its list
// of logs, records it. MQ writes each log twice, as copy 1 and copy 2. All three numbers
// start at 0: archiveEntry(g, 1, 0, 9) is the tenth archive log in copy 1 of QMBK. Member
// 0 is QMA1.
func archiveEntry(g *zos.Group, member, copyIndex, logIndex int) *bsds.Log {
	return &g.Members[member].BSDS.Archive[copyIndex][logIndex]
}

// When two sources contradict each other, a log is kept if it is needed according to
// either of them. Each case modifies defaultGroup (see fixture_test.go).
//
// kept gives the oldest archive log that each member keeps: "QMA1 -, QMBK 5" means that
// QMA1 deletes nothing and QMBK deletes its logs before number 5. A backup is "noted" if
// an operator has recorded it, with its log position (RBA), in a note. rbaIn(7) and
// lrsnIn(7) are positions within log number 7.
func TestContradictoryData(t *testing.T) {
	twoGenerations := archives.Rules{Generations: 2}
	// secondRow gives the Db2 table the last backup and another that differs in one column.
	secondRow := func(change func(*zos.BackupRow)) func(*zos.Group) {
		return func(g *zos.Group) {
			b := g.Structures[0].Backup
			row := zos.BackupRow{Structure: "APPL1", QueueManager: b.QueueManager, Start: b.Start, End: b.End}
			g.HasRepository = true
			g.Repository = []zos.BackupRow{row, row}
			change(&g.Repository[1])
		}
	}
	shipped := func(g *zos.Group, text string) {
		g.Notes = append(g.Notes, agentstate.Note{On: "QMA1", Kind: agentstate.Shipped, Segment: "A", Position: rbaIn(8).String(), Text: text})
	}
	for _, test := range []retentionCase{
		{name: "an archive name is reused by another member", change: func(g *zos.Group) {
			archiveEntry(g, 0, 1, 0).DataSet = archiveEntry(g, 1, 1, 9).DataSet
			g.Members[0].Archives.NonVSAM = append(g.Members[0].Archives.NonVSAM, g.Members[1].Archives.NonVSAM...)
		}, kept: "QMA1 -, QMBK -", findings: string(finding.DuplicateSegmentName)},
		{name: "both copies listed as copy 1", change: func(g *zos.Group) {
			report := g.Members[0].BSDS
			report.Archive[0] = slices.Insert(slices.Clone(report.Archive[0]), 1, report.Archive[1][0])
			report.Archive[1] = report.Archive[1][1:]
		}, kept: "QMA1 -, QMBK -", findings: string(finding.DuplicateSegmentName)},
		{name: "two page set backups must be recoverable, but only one is noted", rules: twoGenerations, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "a backup noted twice counts once", rules: twoGenerations, change: func(g *zos.Group) {
			moreNotes := []agentstate.Note{pageSetNote("QMA1", 3, 11), pageSetNote("QMA1", 4, 11), pageSetNote("QMBK", 5, 9)}
			moreNotes[1].At = moreNotes[0].At.Add(time.Hour)
			g.Notes = append(g.Notes, moreNotes...)
		}, kept: "QMA1 5, QMBK 5"},
		{name: "the noted RBA was written after the note", change: func(g *zos.Group) {
			g.Notes[0].At = logStart.Add(-24 * time.Hour)
		}, kept: "QMA1 -, QMBK 5", findings: "note-position-unknown on-hold"},
		{name: "the noted RBA is not written yet", change: func(g *zos.Group) {
			g.Members[0].Log.Latest, g.Members[0].BSDS.HighestWritten = rbaIn(7), rbaIn(7)
		}, kept: "QMA1 -, QMBK 5", findings: "note-position-unknown on-hold"},
		{name: "the rules require one extra page set backup, which is not noted", rules: archives.Rules{Generations: 1, Spare: true}, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "an archive has the name of an active log", change: func(g *zos.Group) {
			g.Members[1].BSDS.Active[0][0].DataSet = archiveEntry(g, 0, 1, 0).DataSet
		}, kept: "QMA1 -, QMBK -", findings: string(finding.DuplicateSegmentName)},
		{name: "a structure backup needs the log of a non-member", change: func(g *zos.Group) {
			g.Structures[0].Backup.Logs = []string{"QMA1", "QMZ9"}
		}, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "the administration structure has failed", change: func(g *zos.Group) { g.Admin.Status = zos.Failed }, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "a backup that ends before it begins", change: func(g *zos.Group) {
			b := &g.Structures[0].Backup
			b.Start, b.End = rbaIn(10), rbaIn(9)
		}, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "the Db2 table has no backup of the structure", change: func(g *zos.Group) { g.HasRepository = true }, kept: "QMA1 -, QMBK -", findings: string(finding.BackupUnusable)},
		{name: "the Db2 table has an older start", change: secondRow(func(r *zos.BackupRow) { r.Start = rbaIn(3) }), kept: "QMA1 2, QMBK 2"},
		{name: "the Db2 table has another member", change: secondRow(func(r *zos.BackupRow) { r.QueueManager = "GONE" }), kept: "QMA1 -, QMBK -", findings: "backup-unusable"},
		{name: "the Db2 table has another end and no start", change: secondRow(func(r *zos.BackupRow) { r.Start, r.End = bsds.RBA{}, rbaIn(3) }), kept: "QMA1 -, QMBK -", findings: "backup-unusable"},
		{name: "a shipped set may have structures", change: func(g *zos.Group) {
			shipped(g, "lrsn=000000000000")
			g.Structures[0].Defined.Recover = zos.No
		}, kept: "QMA1 -, QMBK -", findings: "note-position-unknown on-hold"},
		{name: "an archive log ends before it begins", change: func(g *zos.Group) { archiveEntry(g, 0, 1, 7).End = rbaIn(1) }, kept: "QMA1 -, QMBK -", findings: "response-invalid"},
		{name: "a name is reused for an earlier range", change: func(g *zos.Group) {
			archiveEntry(g, 0, 1, 1).DataSet = archiveEntry(g, 0, 1, 7).DataSet
			slices.Reverse(g.Members[0].BSDS.Archive[1])
		}, kept: "QMA1 -, QMBK -", findings: "response-invalid"},
		{name: "an archive has the name of an active log of copy 2", change: func(g *zos.Group) {
			g.Members[0].BSDS.Active[1][2].DataSet = archiveEntry(g, 0, 1, 1).DataSet
		}, kept: "QMA1 -, QMBK -", findings: string(finding.DuplicateSegmentName)},
		{name: "the log with the backup has no LRSN, so the end of the previous one is used", change: func(g *zos.Group) {
			usePageSetBackupsInCurrentRange(g)
			for log := range g.Members[1].BSDS.Logs {
				if log.Start == rba(firstByte+10*rangeBytes) {
					log.StartLRSN = bsds.LRSN{}
				}
			}
		}, kept: "QMA1 9, QMBK 9"},
		{name: "the two copies of a log have different start LRSNs, and the lower one is used", change: func(g *zos.Group) {
			usePageSetBackupsInCurrentRange(g)
			archiveEntry(g, 1, 1, 10).StartLRSN = lrsnIn(4)
		}, kept: "QMA1 3, QMBK 3"},
	} {
		test.run(t)
	}
}

// If the catalog says that a data set was created long after the offload that the BSDS records
// under that name, the data set may hold a different log. It must not be deleted. A late offload
// alone is no such sign.
func TestRecreatedDataSetIsKept(t *testing.T) {
	const notShown = -1
	for _, offloadDays := range []int{notShown, 0, 1, 3, 7, 30} {
		for _, laterDays := range []int{0, 1, 3, 30} {
			g := defaultGroup()
			log := archiveEntry(g, 0, 0, 2)
			offloaded := log.EndTime
			log.Created = time.Time{}
			if offloadDays != notShown {
				offloaded = offloaded.AddDate(0, 0, offloadDays)
				log.Created = offloaded
			}
			for i := range g.Members[0].Archives.NonVSAM {
				if e := &g.Members[0].Archives.NonVSAM[i]; e.Name == log.DataSet {
					e.Creation = offloaded.AddDate(0, 0, laterDays)
				}
			}
			isDeleted := false
			for _, set := range deletedDataSets(archives.Build(g, archives.Rules{}))["QMA1"] {
				isDeleted = isDeleted || set.DataSet == log.DataSet
			}
			if want := laterDays <= 1; isDeleted != want {
				t.Errorf("offloaded after %d days, catalogued %d days later: deleted is %t, want %t", offloadDays, laterDays, isDeleted, want)
			}
		}
	}
}

// A doubt about one member's needs keeps that member's log. One about the group keeps all.
func TestDecideBlocksWhatTheDoubtIsAbout(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*zos.Group)
		cleaned string
	}{
		"healthy":                {func(*zos.Group) {}, "QMA1 QMBK"},
		"not configured":         {func(g *zos.Group) { g.Members[0].Unconfigured = true }, "QMBK"},
		"no note":                {func(g *zos.Group) { g.Notes = g.Notes[:1] }, "QMA1"},
		"a needed log is lost":   {func(g *zos.Group) { uncatalogueBoth(g, "QMBK", 8) }, "QMA1"},
		"no restart RBA":         {func(g *zos.Group) { g.Members[0].Usage.Restart = bsds.RBA{} }, "QMBK"},
		"a BSDS is inconsistent": {func(g *zos.Group) { archiveEntry(g, 1, 1, 7).End = rbaIn(1) }, ""},
		"a structure has failed": {func(g *zos.Group) {
			g.Events = []zos.Event{{ID: "CSQE035E", Structure: "APPL1", At: mq.LocalTimestamp(g.Observed.Add(time.Second))}}
		}, ""},
	} {
		g := defaultGroup()
		test.change(g)
		var cleaned []string
		for _, m := range archives.Build(g, archives.Rules{}).Decide(g, recovery.RetentionRule{Strategy: recovery.Aggressive}, archives.Delete).Managers {
			if m.Verdicts[0].Kind.Deletes() {
				cleaned = append(cleaned, m.Inventory.QueueManager)
			}
		}
		if got := strings.Join(cleaned, " "); got != test.cleaned {
			t.Errorf("%s: deletes on %q, want %q", name, got, test.cleaned)
		}
	}
}

// An archive log that was never catalogued counts as readable, and is never deleted.
func TestUncataloguedArchivesStay(t *testing.T) {
	g := defaultGroup()
	setCatalogNo(g, 1)
	setCatalogNo(g, 2)
	decision := archives.Build(g, archives.Rules{}).Decide(g, recovery.RetentionRule{Strategy: recovery.Conservative}, archives.Delete)
	m := decision.Managers[0]
	if slices.ContainsFunc(m.Verdicts, func(v recovery.Verdict) bool { return v.Kind.Deletes() }) || m.Verdicts[0].Reason != archives.ReasonNotCatalogued {
		t.Errorf("verdicts: %v", m.Verdicts)
	}
	if len(decision.Findings) > 0 || m.Recoverability.Media.Readiness != recovery.Immediate {
		t.Errorf("media recovery is %s; findings: %v", m.Recoverability.Media.Readiness, decision.Findings)
	}
}
