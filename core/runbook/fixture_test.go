package runbook_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/runbook"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func rba(n uint64) bsds.RBA { return must(bsds.NewRBA(n, bsds.Width6)) }

// minute returns a time on the day of the test prints.
func minute(n int) time.Time { return time.Date(2026, time.January, 28, 8, n, 0, 0, time.UTC) }

func lrsn(n int) bsds.LRSN {
	l, _ := bsds.LRSNAt(minute(n))
	return l
}

// single returns the queue manager of IBM's sample, from the print of an archived BSDS.
// The pairs of strings are replaced in the print.
func single(replace ...string) runbook.Input {
	text := strings.NewReplacer(replace...).Replace(string(must(os.ReadFile("testdata/mqm2.txt"))))
	return runbook.Input{Members: []runbook.Member{{Name: "MQM2", Source: "mqm2.txt", Print: must(bsds.Parse([]byte(text)))}}}
}

// member returns the print of a live BSDS with dual logging. Archive log n, from 1 to 4,
// starts at RBA n0000 and at minute 10n. The last one ends at the given minute.
func member(name string, end int) runbook.Member {
	report := bsds.Report{DataSet: name + ".BSDS01", Group: "QSG1", Member: name}
	for c := range bsds.Copies {
		var log bsds.Log
		for n := 1; n <= 4; n++ {
			log = bsds.Log{DataSet: fmt.Sprintf("%s.ARC%d.D26028.T08%d0000.A%07d", name, c+1, n, n), Start: rba(uint64(n) << 16), End: rba(uint64(n)<<16 + 0xFFFF),
				StartLRSN: lrsn(10 * n), EndLRSN: must(lrsn(10*n + 10).Sub(1)), Volume: "ARC001", Unit: "3390", Catalogued: bsds.Yes}
			if n == 4 {
				log.EndLRSN = lrsn(end)
			}
			report.Archive[c] = append(report.Archive[c], log)
		}
		report.Active[c] = []bsds.Log{
			{DataSet: fmt.Sprintf("%s.LOGCOPY%d.DS01", name, c+1), Start: log.Start, End: log.End, StartLRSN: log.StartLRSN, EndLRSN: log.EndLRSN, Status: bsds.Reusable},
			{DataSet: fmt.Sprintf("%s.LOGCOPY%d.DS02", name, c+1), Start: rba(0x50000), End: rba(0x5FFFF), StartLRSN: log.EndLRSN, Status: bsds.NotReusable}}
	}
	return runbook.Member{Name: name, Prefix: "+" + name, Source: name + ".txt", Print: must(bsds.Parse([]byte(report.String()))), BSDS: []string{name + ".BSDS01", name + ".BSDS02"},
		PageSets: []runbook.PageSet{{DataSet: name + ".PSID00", Pages: 1080, Backup: runbook.Backup{Start: rba(0x30100), At: minute(35)}}}}
}

// group returns a usable recovery set in which everything is known. The log of QM01 ends
// first, at minute 50.
func group() runbook.Input {
	return runbook.Input{
		Group: "QSG1", GroupMembers: []string{"QM01", "QM02"}, Members: []runbook.Member{member("QM01", 50), member("QM02", 53)},
		Structures: []runbook.Structure{
			{Name: "APP1", Recoverable: true, DSGroup: "QSG1.*.APP1.SMDS", SMDSBytes: 2 << 30, Backup: runbook.Backup{Member: "QM02", Start: rba(0x40100), End: rba(0x40900), At: minute(45)}},
			{Name: "APP2", Recoverable: true, Backup: runbook.Backup{Member: "QM01", Start: rba(0x40100), End: rba(0x40200), At: minute(44)}},
			{Name: "TEMP"}},
		DB2Group: "DSG1", DB2Subsystem: "DB01", TableCopied: minute(55), Disaster: minute(60),
		Pruned: minute(40),
		Site:   runbook.Site{Library: "MQ.V940", DB2Library: "DB2.V13"},
	}
}

// archived turns the print of m into that of the BSDS that was archived with its newest log.
func archived(m *runbook.Member) {
	for c := range bsds.Copies {
		m.Print.Archive[c] = m.Print.Archive[c][:3]
		m.Print.Active[c][0].Status = bsds.NotReusable
	}
}

// eachLog calls change for every entry of the log that starts at an RBA.
func eachLog(m *runbook.Member, start uint64, change func(*bsds.Log)) {
	for log := range m.Print.Logs {
		if log.Start.Value() == start {
			change(log)
		}
	}
}

func build(t *testing.T, in runbook.Input) runbook.Runbook {
	t.Helper()
	book, err := runbook.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return book
}

// bsdsJob returns the JCL that restores the BSDS of a member.
func bsdsJob(book runbook.Runbook, member string) string {
	for _, step := range book.Steps {
		if step.ID == "restore-bsds" && step.Member == member {
			return step.Job.JCL
		}
	}
	return ""
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}
