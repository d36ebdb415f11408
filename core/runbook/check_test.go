package runbook_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/runbook"
)

// A change edits the result of group, whose members are one and two.
type change func(in *runbook.Input, one, two *runbook.Member)

// runChanges expects exactly one problem, which contains the key.
func runChanges(t *testing.T, cases map[string]change) {
	t.Helper()
	for want, change := range cases {
		t.Run(want, func(t *testing.T) {
			in := group()
			change(&in, &in.Members[0], &in.Members[1])
			book, err := runbook.Build(in)
			var unusable *runbook.UnusableError
			if !errors.As(err, &unusable) || len(unusable.Problems) != 1 || unusable.Problems[0].Fix == "" || book.Steps != nil {
				t.Fatalf("got %d steps and the error:\n%v", len(book.Steps), err)
			}
			wantText(t, err.Error(), want)
		})
	}
}

// dropArchives removes archive logs from both copies in the print.
func dropArchives(m *runbook.Member, from, to int) {
	for c := range bsds.Copies {
		m.Print.Archive[c] = slices.Delete(m.Print.Archive[c], from, to)
	}
}

func loseArchive(m *runbook.Member, i int) {
	m.Missing = []string{m.Print.Archive[0][i].DataSet, m.Print.Archive[1][i].DataSet}
}

func TestRefusesUnusableLogs(t *testing.T) {
	runChanges(t, map[string]change{
		"QM01: QM01.txt: there is no archive log": func(_ *runbook.Input, one, _ *runbook.Member) { dropArchives(one, 0, 4) },
		"QM01: the copy of QM01.PSID00 needs RBA 000000020000 to 00000002FFFF, which is in no archive log": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.PageSets[0].Backup.Start = rba(0x10000)
			dropArchives(one, 1, 2)
		},
		"QM02: the copy of QM02.PSID00 needs archive logs that are missing: QM02.ARC1.D26028.T0830000.A0000003": func(_ *runbook.Input, _, two *runbook.Member) { loseArchive(two, 2) },
		"QM02: restart needs archive logs that are missing":                                                     func(_ *runbook.Input, _, two *runbook.Member) { loseArchive(two, 3) },
		"QM01: the BSDS that was archived with the newest archive log": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.Missing = []string{"QM01.ARC1.D26028.T0840000.B0000004", "QM01.ARC2.D26028.T0840000.B0000004"}
		},
		"QM01: QM01.txt:27: the newest log has no start or end LRSN": func(_ *runbook.Input, one, _ *runbook.Member) {
			eachLog(one, 0x40000, func(l *bsds.Log) { l.EndLRSN = bsds.LRSN{} })
		},
		"QM02: QM02.txt:27: its LRSNs have 8 bytes, but those of QM01 have 6": func(_ *runbook.Input, _, two *runbook.Member) {
			eachLog(two, 0x40000, func(l *bsds.Log) { l.EndLRSN = must(bsds.NewLRSN(l.EndLRSN.Value()<<8, bsds.Width8)) })
		},
		"MQM2: mqm2.txt:9: ENDRBA would be FFFFFFFFFFFF plus 1":                          func(in *runbook.Input, _, _ *runbook.Member) { *in = single("000000062FFF", "FFFFFFFFFFFF") },
		"mqm2.txt:9: the range 000000056000 to 000000062ABC":                             func(in *runbook.Input, _, _ *runbook.Member) { *in = single("000000062FFF", "000000062ABC") },
		"the data set name of the newest archive log (RBA 000000040000 to 00000004FFFF)": func(_ *runbook.Input, one, _ *runbook.Member) { archived(one) },
		"the volume and unit of the newest archive log":                                  func(in *runbook.Input, _, _ *runbook.Member) { *in = single("CATALOGUED", "") },
	})
}

func TestRefusesUnusableBackups(t *testing.T) {
	runChanges(t, map[string]change{
		"QM01: the copy of QM01.PSID00 (RBA 000000050000) is newer than the end": func(_ *runbook.Input, one, _ *runbook.Member) { one.PageSets[0].Backup.End = rba(0x50000) },
		"QM02: the copy of QM02.PSID00 (2026-01-28 08:51:00 UTC) is not before": func(_ *runbook.Input, _, two *runbook.Member) {
			two.PageSets[0].Backup.End, two.PageSets[0].Backup.At = rba(0x4F000), minute(51)
		},
		"QM02: the copy of QM02.PSID00 (LRSN " + lrsn(50).String(): func(_ *runbook.Input, _, two *runbook.Member) { two.PageSets[0].Backup.EndLRSN = lrsn(50) },
		"QM01: the copy of QM01.PSID00 needs log from before RBA 10000": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.PageSets[0].Backup.Start = rba(0xFFFF).Wide()
		},
		"the LRSN of the copy of QM01.PSID00 has 8 bytes": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.PageSets[0].Backup.EndLRSN = must(bsds.NewLRSN(1, bsds.Width8))
		},
		"structure APP2 has no backup":                                               func(in *runbook.Input, _, _ *runbook.Member) { in.Structures[1].NeverBackedUp = true },
		"QM02: the backup of structure APP1 (RBA 000000050100) is newer":             func(in *runbook.Input, _, _ *runbook.Member) { in.Structures[0].Backup.End = rba(0x50100) },
		"QM02: the backup of structure APP1 (2026-01-28 08:52:00 UTC) is not before": func(in *runbook.Input, _, _ *runbook.Member) { in.Structures[0].Backup.At = minute(52) },
		"QM02: the backup of structure APP1 (LRSN " + lrsn(40).String() + ") is not before": func(in *runbook.Input, one, _ *runbook.Member) {
			dropArchives(one, 3, 4)
			in.Structures = in.Structures[:1]
			in.Structures[0].Backup.At = minute(39) // the log position takes precedence
			one.PageSets = nil
		},
		"QM01: the backup of structure APP1 needs archive logs that are missing": func(in *runbook.Input, one, _ *runbook.Member) {
			in.Structures[0].Backup = runbook.Backup{Member: "QM02", Start: rba(0x20100), At: minute(25)}
			loseArchive(one, 1)
		},
		"QM01: the backup of structure APP1 needs log from before RBA 30000": func(in *runbook.Input, one, _ *runbook.Member) {
			in.Structures[0].Backup.StartLRSN = lrsn(29)
			dropArchives(one, 0, 2)
		},
		"is older than the backup of structure APP1": func(in *runbook.Input, _, _ *runbook.Member) { in.TableCopied = minute(44) },
		"deleted by the prune of 2026-01-29":         func(in *runbook.Input, _, _ *runbook.Member) { in.Pruned = minute(24 * 60) },
	})
}

func TestRefusesMismatchedPrints(t *testing.T) {
	runChanges(t, map[string]change{
		"QM02: QM02.txt:2: the print is of a member of queue-sharing group QSG2": func(_ *runbook.Input, _, two *runbook.Member) { two.Print.Group = "QSG2" },
		"QM02: QM02.txt:2: the print is of queue manager QM03":                   func(_ *runbook.Input, _, two *runbook.Member) { two.Print.Member = "QM03" },
		"recover the whole group":                                                func(in *runbook.Input, _, _ *runbook.Member) { *in = runbook.Input{Members: in.Members[:1]} },
		"QM01: old.txt:2: the queue manager appears twice (also in QM01.txt)": func(in *runbook.Input, one, _ *runbook.Member) {
			in.Members = append(in.Members, runbook.Member{Source: "old.txt", Print: one.Print})
		},
		"QM02.txt:9: active log QM01.LOGCOPY1.DS01 is also in the print of QM01": func(_ *runbook.Input, one, two *runbook.Member) {
			two.Print = one.Print
			two.Print.Member = ""
		},
		"QM03: the member is missing":             func(in *runbook.Input, _, _ *runbook.Member) { in.GroupMembers = append(in.GroupMembers, "QM03") },
		"QM02: the member is missing":             func(in *runbook.Input, _, _ *runbook.Member) { in.GroupMembers, in.Members = nil, in.Members[:1] },
		"QM02: QM02.txt: there is no print":       func(_ *runbook.Input, _, two *runbook.Member) { two.Print = bsds.Report{} },
		"QM01.txt:51: copy 1 and copy 2 disagree": func(_ *runbook.Input, one, _ *runbook.Member) { one.Print.Archive[1][3].EndLRSN = lrsn(51) },
		"mqm2.txt:24: copy 1 and copy 2 disagree": func(in *runbook.Input, _, _ *runbook.Member) {
			*in = single("62FFF /         2026-01-01 DSN=MQM2.LOGCOPY2", "61FFF / 2026-01-01 DSN=MQM2.LOGCOPY2")
		},
		"has the archive number 0000004, so it is not QM01.A0000005": func(_ *runbook.Input, one, _ *runbook.Member) {
			archived(one)
			one.NewestArchive = []runbook.Archive{{DataSet: "QM01.A0000005"}}
		},
		"does not show the log that was archived as QM01.A0000005": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.NewestArchive = []runbook.Archive{{DataSet: "QM01.A0000005"}}
		},
		"the names of its BSDSs": func(in *runbook.Input, _, _ *runbook.Member) { *in = single("BSDS01", "BOOT", "LOGCOPY", "LOG") },
		"0 queue managers":       func(in *runbook.Input, _, _ *runbook.Member) { *in = runbook.Input{} },
	})
}

func TestRefusesInvalidNames(t *testing.T) {
	runChanges(t, map[string]change{
		"queue manager name": func(in *runbook.Input, _, _ *runbook.Member) {
			*in = single()
			in.Members[0].Name = "MQM2 JOB"
		},
		"command prefix": func(_ *runbook.Input, one, _ *runbook.Member) { one.Prefix = "+A\nB" },
		"QM01: BSDS":     func(_ *runbook.Input, one, _ *runbook.Member) { one.BSDS[1] = "A.B\n" },
		"page set copy": func(_ *runbook.Input, one, _ *runbook.Member) {
			one.PageSets[0].DataSet = strings.Repeat("A.", 20) + "A"
		},
		"active log":     func(_ *runbook.Input, one, _ *runbook.Member) { one.Print.Active[1][0].DataSet = "A) DELETE(B" },
		"volume of":      func(_ *runbook.Input, one, _ *runbook.Member) { one.Print.Archive[1][3].Volume = "A,B" },
		"unit of":        func(_ *runbook.Input, one, _ *runbook.Member) { one.Print.Archive[1][3].Unit = "" },
		"structure name": func(in *runbook.Input, _, _ *runbook.Member) { in.Structures[2].Name = "*" },
		"Db2 subsystem":  func(in *runbook.Input, _, _ *runbook.Member) { in.DB2Subsystem = "DB'" },
		"IBM MQ library": func(in *runbook.Input, _, _ *runbook.Member) { in.Site.Library = "mqm" },
		"job card":       func(in *runbook.Input, _, _ *runbook.Member) { in.Site.JobCard = "CLASS=A,RESTART=CHANGE" },
		`volume "A B"`:   func(in *runbook.Input, _, _ *runbook.Member) { in.Site.Volume = "A B" },
		"method":         func(in *runbook.Input, _, _ *runbook.Member) { in.Method = "tape" },
	})
}

func TestReportsAllProblems(t *testing.T) {
	in := group()
	dropArchives(&in.Members[0], 0, 4)
	loseArchive(&in.Members[1], 2)
	in.Structures[0].NeverBackedUp = true
	if _, err := runbook.Build(in); err == nil || strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("want three problems, got:\n%v", err)
	}
}

func TestIgnoresLogsThatAreNotNeeded(t *testing.T) {
	in := group()
	loseArchive(&in.Members[0], 1)
	dropArchives(&in.Members[1], 1, 2)
	if got := format(build(t, in)); got != format(build(t, group())) {
		t.Errorf("the runbook changed:\n%s", got)
	}
}
