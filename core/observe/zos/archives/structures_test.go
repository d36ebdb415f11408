package archives_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// Deletion is blocked on all members while a recoverable coupling facility structure has
// no usable backup.
//
// The cases modify defaultGroup (fixture_test.go). Its members are QMA1 (index 0) and
// QMBK (index 1). Their logs are divided into numbered ranges, one for each log data set,
// and QMBK backed up the only structure in range 10. The field kept gives the oldest
// range that each member keeps: "QMA1 5, QMBK -" means that QMA1's archive logs before
// range 5 are deleted, and none of QMBK's are.
//
// A log position is a byte address (RBA) or a timestamp (LRSN). The BSDS is a member's
// list of its log data sets.
func TestUnusableBackupBlocksDeletion(t *testing.T) {
	changeBackup := func(change func(b *zos.Backup)) func(*zos.Group) {
		return func(g *zos.Group) { change(&g.Structures[0].Backup) }
	}
	tests := []retentionCase{
		{name: "the structures are not known", change: func(g *zos.Group) { g.Structures = nil }},
		{name: "recoverability is not known", change: func(g *zos.Group) { g.Structures[0].Defined.Recover = zos.FlagUnknown }},
		{name: "CFLEVEL is not known", change: func(g *zos.Group) { g.Structures[0].Defined.Level = zos.Number{} }},
		{name: "the first backup is running", change: changeBackup(func(b *zos.Backup) { *b = zos.Backup{Known: true, Status: zos.InBackup} })},
		{name: "a running backup shows its new start", change: changeBackup(func(b *zos.Backup) { b.Status, b.Start = zos.InBackup, rbaIn(12) })},
		{name: "in use, but never backed up", change: changeBackup(func(b *zos.Backup) { *b = zos.Backup{Known: true, Status: zos.None} })},
		{name: "not allocated, but it has failed", change: withUnused(func(_ *zos.Group, s *zos.Structure) { s.FailedAt.Time = logStart })},
		{name: "not allocated, but it has been logged to", change: withUnused(func(_ *zos.Group, s *zos.Structure) { s.Backup.Logs = []string{"QMA1"} })},
		{name: "not allocated, but Db2 has a backup", change: withUnused(func(g *zos.Group, s *zos.Structure) {
			g.Repository = []zos.BackupRow{{Structure: s.Name, QueueManager: "QMBK", Start: rbaIn(1), End: rbaIn(1)}}
		})},
		{name: "the backup is not known", change: changeBackup(func(b *zos.Backup) { *b = zos.Backup{} })},
		{name: "a backup without RBAs", change: changeBackup(func(b *zos.Backup) { b.Start, b.End = bsds.RBA{}, bsds.RBA{} })},
		{name: "the backup was taken by a non-member", change: changeBackup(func(b *zos.Backup) { b.QueueManager = "QMX" })},
		{name: "the backup is before the oldest log", change: changeBackup(func(b *zos.Backup) { b.Start = rba(0x1000) })},
		{name: "the backup is after the newest log", change: changeBackup(func(b *zos.Backup) { b.Start, b.End = rbaIn(20), rbaIn(20) })},
		{name: "the backup has an 8-byte RBA, the BSDS 6-byte RBAs", change: changeBackup(func(b *zos.Backup) { b.Start = b.Start.Wide() })},
		{name: "CSQSYSAPPL has failed", change: func(g *zos.Group) {
			s := newStructure(zos.SystemStructure, "QMBK", 10)
			s.Status = zos.Failed
			g.Structures = append(g.Structures, s)
		}},
		{name: "the Db2 table has no backup of the structure", change: func(g *zos.Group) {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "OTHER", QueueManager: "QMBK", Start: rbaIn(9), End: rbaIn(9)}}
		}},
	}
	for _, status := range []zos.Status{"", zos.None, zos.Failed, zos.InRecover, zos.Unknown, "ODD"} {
		tests = append(tests,
			retentionCase{name: "structure " + string(status), change: func(g *zos.Group) { g.Structures[0].Status = status }},
			retentionCase{name: "backup " + string(status), change: changeBackup(func(b *zos.Backup) { b.Status = status })})
	}
	tests = append(tests, retentionCase{name: "backup NOTFOUND", change: changeBackup(func(b *zos.Backup) { b.Status = zos.NotFound })})
	for _, test := range tests {
		test.kept, test.findings = "QMA1 -, QMBK -", string(finding.BackupUnusable)
		if test.name == "structure FAILED" || test.name == "CSQSYSAPPL has failed" {
			test.findings = string(finding.StructureFailed)
		}
		test.run(t)
	}
}

// A problem that makes any recovery of the group uncertain blocks deletion on all
// members. One such problem is a pending conditional restart, which will discard part of
// a member's log. A completed conditional restart and an unallocated structure (status
// NOTFOUND) are not such problems.
func TestGroupProblemsBlockDeletion(t *testing.T) {
	usageLRSN := func(lrsn bsds.LRSN) zos.OldestLRSN { return zos.OldestLRSN{From: lrsn, Printed: true} }
	wideLRSN, _ := bsds.NewLRSN(1<<40, bsds.Width8)
	tests := []retentionCase{
		{name: "a conditional restart is pending", change: func(g *zos.Group) {
			g.Members[1].BSDS.Restarts = []bsds.Restart{{Active: bsds.No}, {Active: bsds.Yes, EndLRSN: wideLRSN}}
		}, findings: string(finding.QueueManagerNotRunning)},
		{name: "a BSDS was not read", change: func(g *zos.Group) { g.Members[0].BSDS = nil }, findings: string(finding.ListIncomplete)},
		{name: "an invalid response", change: func(g *zos.Group) { g.Findings = append(g.Findings, finding.New(finding.ResponseInvalid, "NOTE QMA1")) }, findings: string(finding.ResponseInvalid)},
		{name: "an invalid LRSN", change: func(g *zos.Group) { g.Members[0].Usage.Structures = usageLRSN(bsds.LRSN{}) }, findings: string(finding.RecoveryPointInvalid)},
		{name: "LRSNs of two widths", change: func(g *zos.Group) { g.Members[0].Usage.Structures = usageLRSN(wideLRSN) }, findings: string(finding.RecoveryPointInvalid)},
	}
	for _, test := range tests {
		test.kept = "QMA1 -, QMBK -"
		test.run(t)
	}
	retentionCase{name: "a completed conditional restart", change: func(g *zos.Group) {
		g.Members[1].BSDS.Restarts = []bsds.Restart{{Active: bsds.No}}
	}, kept: "QMA1 5, QMBK 5"}.run(t)
	retentionCase{name: "an unallocated structure needs its backup's log", change: func(g *zos.Group) {
		usePageSetBackupsInCurrentRange(g)
		g.Structures[0].Status = zos.NotFound
	}, kept: "QMA1 9, QMBK 9"}.run(t)
	g := defaultGroup()
	g.Members[0].BSDS = nil
	if facts := archives.Build(g, archives.Rules{}); len(facts.Blocking) != 1 || len(facts.Logs) != 2 || facts.Logs[0].Member != "QMA1" {
		t.Errorf("with an unread BSDS: blocking findings = %v, want one finding and still a Log for each member", facts.Blocking)
	}
}

// An unrecoverable structure is ignored, whatever its status.
func TestUnrecoverableStructureIsIgnored(t *testing.T) {
	for name, defined := range map[string]zos.Definition{
		"RECOVER(NO)": {Known: true, Level: zos.KnownNumber(5), Recover: zos.No},
		"CFLEVEL(2)":  {Known: true, Level: zos.KnownNumber(2), Recover: zos.Yes},
	} {
		retentionCase{name: name, change: func(g *zos.Group) {
			s := newStructure("APPL2", "QMBK", 1)
			s.Defined, s.Status = defined, zos.Failed
			g.Structures = append(g.Structures, s)
		}, kept: "QMA1 5, QMBK 5"}.run(t)
	}
}

// Every member's log must be kept from the timestamp (LRSN) of the oldest structure
// backup. In addition, the member that took a backup must keep the part of its log that
// contains the backup data.
func TestLogKeptForStructureBackups(t *testing.T) {
	// withRecentPageSets applies change to a group whose page set backups need no archive
	// logs, so that only the structure backups determine the result. Without a change,
	// that result is "QMA1 9, QMBK 9".
	withRecentPageSets := func(change func(g *zos.Group)) func(*zos.Group) {
		return func(g *zos.Group) { usePageSetBackupsInCurrentRange(g); change(g) }
	}
	// withUsageLRSN makes a member (0 is QMA1, 1 is QMBK) report lrsn as the oldest
	// structure backup in DISPLAY USAGE.
	withUsageLRSN := func(member int, lrsn bsds.LRSN) func(*zos.Group) {
		return withRecentPageSets(func(g *zos.Group) {
			g.Members[member].Usage.Structures = zos.OldestLRSN{From: lrsn, Printed: true}
		})
	}
	tests := []retentionCase{
		{name: "the log is kept from 600 seconds before the backup's range", change: usePageSetBackupsInCurrentRange, kept: "QMA1 9, QMBK 9"},
		{name: "the oldest of several backups counts", change: withRecentPageSets(func(g *zos.Group) {
			g.Structures = append(g.Structures, newStructure("APPL2", "QMA1", 4))
		}), kept: "QMA1 3, QMBK 3"},
		{name: "a member that the backup's LOGS list omits is kept too", change: withRecentPageSets(func(g *zos.Group) {
			g.Members = append(g.Members, newMember("QMC1", 12)) // its applications only got messages, so LOGS omits it
			g.Notes = append(g.Notes, pageSetNote("QMC1", 3, 12))
		}), kept: "QMA1 9, QMBK 9, QMC1 9"},
		{name: "the oldest backup LRSN that one member reports applies to all members", change: withUsageLRSN(0, lrsnIn(3)), kept: "QMA1 3, QMBK 3"},
		{name: "a reported LRSN after the backup allows no more deletions", change: withUsageLRSN(0, lrsnIn(11)), kept: "QMA1 9, QMBK 9"},
		{name: "a reported LRSN of zero is ignored", change: withUsageLRSN(0, func() bsds.LRSN { l, _ := bsds.NewLRSN(0, bsds.Width6); return l }()), kept: "QMA1 9, QMBK 9"},
		{name: "a log that ends exactly at the reported LRSN is kept", change: withUsageLRSN(1, lrsnAt(4*rangeTime)), kept: "QMA1 3, QMBK 3"},
		{name: "a log that ends just before the reported LRSN is deleted", change: withUsageLRSN(1, lrsnAt(4*rangeTime+16*time.Microsecond)), kept: "QMA1 4, QMBK 4"},
		{name: "RBAs of two members are independent", change: withRecentPageSets(func(g *zos.Group) {
			shiftRBAs(&g.Members[0], 7*rangeBytes) // QMA1 has logged more than QMBK, so it has higher RBAs for the same times
			g.Notes[0] = pageSetNote("QMA1", 1, 12+7)
		}), kept: "QMA1 9, QMBK 9"},
		{name: "an archive without an LRSN is kept with all later ones", change: withRecentPageSets(func(g *zos.Group) {
			g.Members[0].BSDS.Archive[0][6].EndLRSN = bsds.LRSN{}
		}), kept: "QMA1 6, QMBK 9"},
		{name: "an archive with a zero LRSN is kept", change: withRecentPageSets(func(g *zos.Group) {
			g.Members[0].BSDS.Archive[1][6].EndLRSN, _ = bsds.NewLRSN(0, bsds.Width6)
		}), kept: "QMA1 6, QMBK 9"},
		{name: "a BSDS without any LRSN", change: withRecentPageSets(func(g *zos.Group) { clearLRSNs(&g.Members[0]) }), kept: "QMA1 -, QMBK 9", findings: "recovery-point-invalid"},
		{name: "the BSDS begins after the start of structure recovery", change: withRecentPageSets(func(g *zos.Group) {
			for copyIndex := range bsds.Copies {
				g.Members[0].BSDS.Archive[copyIndex] = g.Members[0].BSDS.Archive[copyIndex][10:]
			}
		}), kept: "QMA1 -, QMBK 9", findings: "segment-missing"},
		{name: "the BSDS lacks the range in which structure recovery starts", change: withRecentPageSets(func(g *zos.Group) {
			editArchive(g, bothCopies, 9, removeEntry)
		}), kept: "QMA1 -, QMBK 9", findings: "backup-unusable segment-missing"},
		{name: "the BSDS lacks a range before structure recovery starts", change: withRecentPageSets(func(g *zos.Group) { editArchive(g, bothCopies, 8, removeEntry) }), kept: "QMA1 9, QMBK 9"},
		{name: "a log that begins at RBA 0 is complete", change: withRecentPageSets(func(g *zos.Group) {
			g.Members[0] = newMember("QMA1", 12)
			for copyIndex := range bsds.Copies {
				g.Members[0].BSDS.Archive[copyIndex] = g.Members[0].BSDS.Archive[copyIndex][10:]
			}
			shiftRBAs(&g.Members[0], -(firstByte + 10*rangeBytes))
			g.Notes[0].Position = g.Members[0].Usage.Restart.String()
		}), kept: "QMA1 -, QMBK 9"},
		// MQ also lists structure backups in a Db2 table, which Group.Repository holds.
		{name: "the Db2 table names an older backup", change: withRecentPageSets(func(g *zos.Group) {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "APPL1", QueueManager: "QMBK", Start: rbaIn(6), End: rbaIn(6)}}
		}), kept: "QMA1 5, QMBK 5"},
		{name: "the Db2 table agrees with DISPLAY CFSTATUS", change: withRecentPageSets(func(g *zos.Group) {
			b := g.Structures[0].Backup
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "APPL1", QueueManager: "QMBK", Start: b.Start, End: b.End}, {Structure: "DROPPED", QueueManager: "QMBK", Start: rbaIn(1), End: rbaIn(1)}}
		}), kept: "QMA1 9, QMBK 9"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// The data of a structure backup (its image) is written to the log of one member, so only
// that member has a required range for it.
func TestBackupImageRange(t *testing.T) {
	g := defaultGroup()
	usePageSetBackupsInCurrentRange(g)
	facts := archives.Build(g, archives.Rules{})
	found := map[string]int{}
	for _, log := range facts.Logs {
		for _, required := range log.Inventory.Required {
			if required.Source == "CFSTATUS(APPL1) TYPE(BACKUP) BKUPSRBA "+rbaIn(10).String()+" on QMBK" {
				found[log.Member]++
				if required.Name != archiveName("QMBK", 1, 10) {
					t.Errorf("the image begins in %s, want copy 1 of range 10", required.Name)
				}
			}
		}
	}
	if len(found) != 1 || found["QMBK"] != 1 {
		t.Errorf("ranges for the image, by member = %v, want one on QMBK", found)
	}
}

// One member switches logs 60 times as fast as the others. Each member's BSDS determines
// which of its data sets the backup's LRSN requires.
func TestMembersWithDifferentLogRates(t *testing.T) {
	g := defaultGroup()
	g.Members = []zos.Member{newMember("QMA1", 12), newMember("QMA2", 700), newMember("QMBK", 12)}
	fast := &g.Members[1]
	for copyIndex := range bsds.Copies {
		for _, logs := range [][]bsds.Log{fast.BSDS.Archive[copyIndex], fast.BSDS.Active[copyIndex]} {
			for i := range logs {
				rangeNumber := int(logs[i].Start.Value()-firstByte) / rangeBytes
				logs[i].StartLRSN = lrsnAt(time.Duration(rangeNumber) * rangeTime / 60)
				if logs[i].EndLRSN.Known() {
					logs[i].EndLRSN = lrsnAt(time.Duration(rangeNumber+1)*rangeTime/60 - time.Millisecond)
				}
			}
		}
	}
	g.Structures[0].Backup.Logs = []string{"QMBK", "QMA1", "QMA2"}
	g.Notes = []agentstate.Note{pageSetNote("QMA1", 1, 12), pageSetNote("QMA2", 2, 700), pageSetNote("QMBK", 3, 12)}
	// The log is needed from 9400 s, which is 600 s before the start of range 10. That is
	// in range 9 of the slow members, and in range 9400/(1000/60) = 564 of the fast
	// member.
	checkRetention(t, g, archives.Rules{}, "QMA1 9, QMA2 564, QMBK 9", "")
}

// shiftRBAs adds delta to every RBA of a member.
func shiftRBAs(m *zos.Member, delta int) {
	move := func(a *bsds.RBA) {
		if a.Known() {
			*a = rba(uint64(int(a.Value()) + delta))
		}
	}
	for copyIndex := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[copyIndex], m.BSDS.Archive[copyIndex]} {
			for i := range logs {
				move(&logs[i].Start)
				move(&logs[i].End)
			}
		}
	}
	move(&m.BSDS.HighestWritten)
	move(&m.Usage.Restart)
	move(&m.Usage.PageSets.From)
}

func clearLRSNs(m *zos.Member) {
	for copyIndex := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[copyIndex], m.BSDS.Archive[copyIndex]} {
			for i := range logs {
				logs[i].StartLRSN, logs[i].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
			}
		}
	}
}

// withUnused adds a structure that was never allocated, and changes it.
func withUnused(change func(*zos.Group, *zos.Structure)) func(*zos.Group) {
	return func(g *zos.Group) {
		s := newStructure("SPARE", "QMBK", 10)
		s.Status = zos.NotFound
		s.Backup = zos.Backup{Known: true, Status: zos.None}
		change(g, &s)
		g.Structures = append(g.Structures, s)
	}
}

// An unused structure needs no log, and a running backup none but that of the previous one.
func TestStructuresThatDoNotBlock(t *testing.T) {
	for _, test := range []retentionCase{
		{name: "never allocated", change: withUnused(func(*zos.Group, *zos.Structure) {}), kept: "QMA1 5, QMBK 5"},
		{name: "a backup is running", change: func(g *zos.Group) {
			g.Structures[0] = newStructure("APPL1", "QMBK", 3)
			g.Structures[0].Status = zos.InBackup
			g.Structures[0].Backup.Status = zos.InBackup
		}, kept: "QMA1 2, QMBK 2"},
	} {
		test.run(t)
	}
}
