package archives_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// Nothing goes on any member while a structure that can be recovered has no backup
// that is known to be good, whichever of both states says so.
func TestFrozen(t *testing.T) {
	backup := func(change func(b *zos.Backup)) func(*zos.Group) {
		return func(g *zos.Group) { change(&g.Structures[0].Backup) }
	}
	tests := []rule{
		{name: "no definitions", change: func(g *zos.Group) { g.Structures = nil }},
		{name: "recoverability is not known", change: func(g *zos.Group) { g.Structures[0].Defined.Recover = zos.Unsaid }},
		{name: "the level is not known", change: func(g *zos.Group) { g.Structures[0].Defined.Level = zos.Number{} }},
		{name: "the backup is not known", change: backup(func(b *zos.Backup) { *b = zos.Backup{} })},
		{name: "a backup without its place", change: backup(func(b *zos.Backup) { b.Start, b.End = bsds.RBA{}, bsds.RBA{} })},
		{name: "taken by one that is no member", change: backup(func(b *zos.Backup) { b.QueueManager = "QMX" })},
		{name: "a place that the BSDS does not have", change: backup(func(b *zos.Backup) { b.Start = rba(0x1000) })},
		{name: "a place behind the print of the BSDS", change: backup(func(b *zos.Backup) { b.Start, b.End = in(20), in(20) })},
		{name: "a place of another width", change: backup(func(b *zos.Backup) { b.Start = b.Start.Wide() })},
		{name: "the log of the place has no LRSN", change: func(g *zos.Group) {
			for side := range bsds.Copies {
				p := g.Members[1].BSDS
				for _, logs := range [][]bsds.Log{p.Archive[side], p.Active[side]} {
					for i := range logs {
						if logs[i].Start == rba(firstByte+10*rangeBytes) {
							logs[i].StartLRSN = bsds.LRSN{}
						}
					}
				}
			}
		}},
		{name: "CSQSYSAPPL too", change: func(g *zos.Group) {
			s := structure(zos.SystemStructure, "QMBK", 10)
			s.Status = zos.Failed
			g.Structures = append(g.Structures, s)
		}},
		{name: "the repository has no backup of it", change: func(g *zos.Group) {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "OTHER", QueueManager: "QMBK", Start: in(9), End: in(9)}}
		}},
	}
	for _, status := range []zos.Status{"", zos.None, zos.Failed, zos.InRecover, zos.InBackup, zos.Unknown, "ODD"} {
		tests = append(tests,
			rule{name: "structure " + string(status), change: func(g *zos.Group) { g.Structures[0].Status = status }},
			rule{name: "backup " + string(status), change: backup(func(b *zos.Backup) { b.Status = status })})
	}
	tests = append(tests, rule{name: "backup NOTFOUND", change: backup(func(b *zos.Backup) { b.Status = zos.NotFound })})
	for _, test := range tests {
		test.kept, test.said = "QMA1 -, QMBK -", string(finding.ArchivesFrozen)
		test.test(t)
	}
}

// What else of the group's facts keeps the logs of all members.
func TestFrozenByFacts(t *testing.T) {
	row := func(lrsn bsds.LRSN) zos.LRSNNeed { return zos.LRSNNeed{From: lrsn, Printed: true} }
	wide, _ := bsds.NewLRSN(1<<40, bsds.Eight)
	tests := []rule{
		{name: "a conditional restart waits", change: func(g *zos.Group) {
			g.Members[1].BSDS.Restarts = []bsds.Restart{{Active: bsds.No}, {Active: bsds.Yes, EndLRSN: wide}}
		}, said: string(finding.RestartPending)},
		{name: "a BSDS was not read", change: func(g *zos.Group) { g.Members[0].BSDS = nil }, said: string(finding.BSDSUnread)},
		{name: "an answer could not be read", change: func(g *zos.Group) { g.Open = append(g.Open, finding.New(finding.FactsUnreadable, "NOTE QMA1")) }, said: string(finding.FactsUnreadable)},
		{name: "an LRSN that can't be read", change: func(g *zos.Group) { g.Members[0].Usage.Structures = row(bsds.LRSN{}) }, said: string(finding.MarkUnreadable)},
		{name: "LRSNs of two widths", change: func(g *zos.Group) { g.Members[0].Usage.Structures = row(wide) }, said: string(finding.PositionsDiffer)},
	}
	for _, test := range tests {
		test.kept = "QMA1 -, QMBK -"
		test.test(t)
	}
	rule{name: "a conditional restart that is over", change: func(g *zos.Group) {
		g.Members[1].BSDS.Restarts = []bsds.Restart{{Active: bsds.No}}
	}, kept: "QMA1 5, QMBK 5"}.test(t)
	rule{name: "a structure that nobody uses needs what its backup says", change: func(g *zos.Group) {
		latePageSets(g)
		g.Structures[0].Status = zos.NotFound
	}, kept: "QMA1 9, QMBK 9"}.test(t)
	g := usual()
	g.Members[0].BSDS = nil
	if facts := archives.Of(g, archives.Rules{}); len(facts.Frozen) != 1 || len(facts.Logs) != 2 || facts.Logs[0].Member != "QMA1" {
		t.Errorf("facts %v", facts.Frozen)
	}
}

// A structure that can't be recovered plays no part, whatever its state.
func TestNotRecoverable(t *testing.T) {
	for name, defined := range map[string]zos.Definition{
		"RECOVER(NO)": {Known: true, Level: zos.Of(5), Recover: zos.No},
		"CFLEVEL(2)":  {Known: true, Level: zos.Of(2), Recover: zos.Yes},
	} {
		rule{name: name, change: func(g *zos.Group) {
			s := structure("APPL2", "QMBK", 1)
			s.Defined, s.Status = defined, zos.Failed
			g.Structures = append(g.Structures, s)
		}, kept: "QMA1 5, QMBK 5"}.test(t)
	}
}

// The LRSN of the oldest backup keeps the log of every member, each by its own BSDS,
// and the image keeps that of the member that took it.
func TestStructures(t *testing.T) {
	late := func(change func(g *zos.Group)) func(*zos.Group) {
		return func(g *zos.Group) { latePageSets(g); change(g) }
	}
	row := func(member int, lrsn bsds.LRSN) func(*zos.Group) {
		return late(func(g *zos.Group) {
			g.Members[member].Usage.Structures = zos.LRSNNeed{From: lrsn, Printed: true}
		})
	}
	tests := []rule{
		{name: "the range of the backup, and 600 seconds before (trap 38)", change: latePageSets, kept: "QMA1 9, QMBK 9"},
		{name: "the oldest backup of all (trap 10)", change: late(func(g *zos.Group) { g.Structures = append(g.Structures, structure("APPL2", "QMA1", 4)) }), kept: "QMA1 3, QMBK 3"},
		{name: "LOGS names one, and every member's log counts (trap 37)", change: late(func(g *zos.Group) {
			g.Members = append(g.Members, member("QMC1", 12)) // only got messages
			g.Notes = append(g.Notes, pageSets("QMC1", 3, 12))
		}), kept: "QMA1 9, QMBK 9, QMC1 9"},
		{name: "an LRSN of one member keeps the logs of all", change: row(0, during(3)), kept: "QMA1 3, QMBK 3"},
		{name: "a newer LRSN lets nothing more go", change: row(0, during(11)), kept: "QMA1 9, QMBK 9"},
		{name: "an LRSN of zero needs nothing", change: row(0, func() bsds.LRSN { l, _ := bsds.NewLRSN(0, bsds.Six); return l }()), kept: "QMA1 9, QMBK 9"},
		{name: "an LRSN at which a log ends keeps it", change: row(1, at(4*rangeTime)), kept: "QMA1 3, QMBK 3"},
		{name: "one unit later it does not", change: row(1, at(4*rangeTime+16*time.Microsecond)), kept: "QMA1 4, QMBK 4"},
		{name: "RBAs of two members say nothing of each other (trap 11)", change: late(func(g *zos.Group) {
			moveLog(&g.Members[0], 7*rangeBytes) // QMA1 has logged more: its log of the same time has higher RBAs
			g.Notes[0] = pageSets("QMA1", 1, 12+7)
		}), kept: "QMA1 9, QMBK 9"},
		{name: "an archive without an LRSN stays, and all behind it", change: late(func(g *zos.Group) {
			g.Members[0].BSDS.Archive[0][6].EndLRSN = bsds.LRSN{}
		}), kept: "QMA1 6, QMBK 9"},
		{name: "so does one with an LRSN of zero", change: late(func(g *zos.Group) {
			g.Members[0].BSDS.Archive[1][6].EndLRSN, _ = bsds.NewLRSN(0, bsds.Six)
		}), kept: "QMA1 6, QMBK 9"},
		{name: "a BSDS without any LRSN", change: late(func(g *zos.Group) { silence(&g.Members[0]) }), kept: "QMA1 -, QMBK 9", said: "positions-not-comparable"},
		{name: "the BSDS begins later than that (trap 10)", change: late(func(g *zos.Group) {
			for side := range bsds.Copies {
				g.Members[0].BSDS.Archive[side] = g.Members[0].BSDS.Archive[side][10:]
			}
		}), kept: "QMA1 -, QMBK 9", said: "receiver-lost"},
		{name: "what is missing in front of that may be of that time", change: late(func(g *zos.Group) { archived(g, 0, 9, takeOut) }), kept: "QMA1 -, QMBK 9", said: "receiver-lost"},
		{name: "what is missing is older than that", change: late(func(g *zos.Group) { archived(g, 0, 8, takeOut) }), kept: "QMA1 9, QMBK 9"},
		{name: "a log that begins at zero was never longer", change: late(func(g *zos.Group) {
			g.Members[0] = member("QMA1", 12)
			for side := range bsds.Copies {
				g.Members[0].BSDS.Archive[side] = g.Members[0].BSDS.Archive[side][10:]
			}
			moveLog(&g.Members[0], -(firstByte + 10*rangeBytes))
			g.Notes[0].Position = g.Members[0].Usage.Restart.String()
		}), kept: "QMA1 -, QMBK 9"},
		{name: "the repository names an older backup (trap 14, case 59)", change: late(func(g *zos.Group) {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "APPL1", QueueManager: "QMBK", Start: in(6), End: in(6)}}
		}), kept: "QMA1 5, QMBK 5"},
		{name: "the repository says the same", change: late(func(g *zos.Group) {
			b := g.Structures[0].Backup
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: "APPL1", QueueManager: "QMBK", Start: b.Start, End: b.End}, {Structure: "DROPPED", QueueManager: "QMBK", Start: in(1), End: in(1)}}
		}), kept: "QMA1 9, QMBK 9"},
	}
	for _, test := range tests {
		test.test(t)
	}
}

// An image lies in one member's log alone. It is needed there even if nobody says
// when it was written: here by an LRSN that is newer than the image.
func TestImage(t *testing.T) {
	g := usual()
	latePageSets(g)
	facts := archives.Of(g, archives.Rules{})
	found := map[string]int{}
	for _, log := range facts.Logs {
		for _, need := range log.Inventory.Needs {
			if need.Source == "CFSTATUS(APPL1) TYPE(BACKUP) BKUPSRBA "+in(10).String()+" on QMBK" {
				found[log.Member]++
				if need.Name != archiveName("QMBK", 1, 10) {
					t.Errorf("the image begins in %s", need.Name)
				}
			}
		}
	}
	if len(found) != 1 || found["QMBK"] != 1 {
		t.Errorf("the image is needed on %v", found)
	}
}

// Case 42: an image of 30 hours ago, LOGS that names three members, and one of them
// that switches its log 60 times as fast. Each one's log is needed from that time on,
// by its own BSDS.
func TestCase42(t *testing.T) {
	g := usual()
	g.Members = []zos.Member{member("QMA1", 12), member("QMA2", 700), member("QMBK", 12)}
	fast := &g.Members[1]
	for side := range bsds.Copies {
		for _, logs := range [][]bsds.Log{fast.BSDS.Archive[side], fast.BSDS.Active[side]} {
			for i := range logs {
				k := int(logs[i].Start.Value()-firstByte) / rangeBytes
				logs[i].StartLRSN = at(time.Duration(k) * rangeTime / 60)
				if logs[i].EndLRSN.Known() {
					logs[i].EndLRSN = at(time.Duration(k+1)*rangeTime/60 - time.Millisecond)
				}
			}
		}
	}
	g.Structures[0].Backup.Logs = []string{"QMBK", "QMA1", "QMA2"}
	g.Notes = []zos.Note{pageSets("QMA1", 1, 12), pageSets("QMA2", 2, 700), pageSets("QMBK", 3, 12)}
	// 9400 s, the start of range 10 less 600 s, is in range 9 of the slow ones and in
	// range 9400/(1000/60) = 564 of the fast one.
	check(t, g, archives.Rules{}, "QMA1 9, QMA2 564, QMBK 9", "")
}

// Where a person looks each need up.
func TestSources(t *testing.T) {
	g := usual()
	g.Members[0].Usage.Unit = zos.LogNeed{From: in(11), Printed: true}
	want := []string{
		"structure: CFSTATUS(APPL1) TYPE(BACKUP) BKUPSRBA 00000010A123 on QMBK, LRSN " + at(10*rangeTime-10*time.Minute).String(),
		"restart: CSQI024I 00000010B123",
		"unit-of-work: CSQI070I oldest active unit of work 00000010B123",
		"page-set: CSQI070I page set recovery 00000010B123",
		"page-set: note 1 pageset-backup 2026-05-27T14:13:20Z RBA 000000108123",
	}
	var got []string
	for _, need := range archives.Of(g, archives.Rules{}).Logs[0].Inventory.Needs {
		got = append(got, fmt.Sprintf("%s: %s", need.Kind, need.Source))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("needs\n%q\nwant\n%q", got, want)
	}
}

// moveLog adds to every RBA of a member.
func moveLog(m *zos.Member, by int) {
	move := func(a *bsds.RBA) {
		if a.Known() {
			*a = rba(uint64(int(a.Value()) + by))
		}
	}
	for side := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[side], m.BSDS.Archive[side]} {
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

// silence takes the LRSNs out of a BSDS.
func silence(m *zos.Member) {
	for side := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[side], m.BSDS.Archive[side]} {
			for i := range logs {
				logs[i].StartLRSN, logs[i].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
			}
		}
	}
}
