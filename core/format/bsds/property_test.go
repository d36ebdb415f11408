package bsds_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// A written report parses back unchanged, even after any combination of the reformattings
// in distortions. The comparison ignores the line numbers that the parser records.
func TestWriteParseRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := drawReport(t)
		text := want.String()
		for _, distortion := range distortions {
			if !rapid.Bool().Draw(t, distortion.name) {
				continue
			}
			// Wrapping moves data set names to lines of their own. An unused log, which has
			// no addresses, would then be ambiguous, so leave such logs out.
			if distortion.name == "wrapped" {
				want.Active[0] = slices.DeleteFunc(want.Active[0], func(log bsds.Log) bool { return !log.Start.Known() })
				text = want.String()
			}
			text = distortion.change(t, text)
		}
		got, err := bsds.Parse([]byte(text))
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if diff := cmp.Diff(want, got, ignoreLineNumbers); diff != "" {
			t.Fatalf("%s in\n%s", diff, text)
		}
	})
}

// distortions lists the ways in which a report may be reformatted before mqhk reads it.
var distortions = []struct {
	name   string
	change func(t *rapid.T, text string) string
}{
	{"wrapped", func(_ *rapid.T, text string) string {
		var b strings.Builder
		for line := range strings.Lines(text) {
			// Break a long line before its last word, if it has a data set name.
			if cut := strings.LastIndexByte(line, ' '); len(line) > 72 && cut > 40 && strings.Contains(line, "DSN=") {
				line = line[:cut] + "\n      " + line[cut:]
			}
			b.WriteString(line)
		}
		return b.String()
	}},
	{"page headings", func(t *rapid.T, text string) string {
		lines := strings.SplitAfter(text, "\n")
		index := rapid.IntRange(0, len(lines)-1).Draw(t, "line")
		return strings.Join(lines[:index], "") + "1CSQJU004 PRINT LOG MAP UTILITY       2026.028 10:17   PAGE     2\n0\n" + strings.Join(lines[index:], "")
	}},
	// The first character of each line is a printer control character.
	{"without control characters", func(_ *rapid.T, text string) string {
		var b strings.Builder
		for line := range strings.Lines(text) {
			b.WriteString(line[min(1, len(strings.TrimRight(line, "\n"))):])
		}
		return b.String()
	}},
	{"mixed case", func(_ *rapid.T, text string) string { return strings.ToLower(text) }},
	{"CRLF", func(_ *rapid.T, text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }},
	{"indented", func(_ *rapid.T, text string) string {
		return "       " + strings.ReplaceAll(strings.ReplaceAll(text, "\n1", "\n "), "\n", "\n    ")
	}},
	{"surrounded by job messages", func(_ *rapid.T, text string) string {
		return " 10.16.57 JOB00123  IEF403I MQJU004 - STARTED\n" + text + "IEF404I MQJU004 - ENDED\n"
	}},
}

// ignoreTimes excludes the times of a log from a comparison. They do not always survive a
// round trip: an end time without a start time is read back as a start time.
var ignoreTimes = cmpopts.IgnoreFields(bsds.Log{}, "StartTime", "EndTime", "Created")

// Any report that parses must round-trip with the same log data sets, and an error must
// come with an empty report.
func FuzzParse(f *testing.F) {
	files, err := filepath.Glob(filepath.Join("testdata", "*.txt"))
	if err != nil || len(files) == 0 {
		f.Fatal("no samples", err)
	}
	for _, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		report, err := bsds.Parse(body)
		if err != nil {
			if diff := cmp.Diff(bsds.Report{}, report, ignoreLineNumbers); diff != "" {
				t.Fatal(diff)
			}
			return
		}
		for _, logs := range [][]bsds.Log{report.Active[0], report.Active[1], report.Archive[0], report.Archive[1]} {
			for _, log := range logs {
				if log.DataSet == "" || log.Start.Known() != log.End.Known() || log.End.Before(log.Start) || log.Line == 0 {
					t.Fatalf("Parse returned an invalid log: %+v", log)
				}
			}
		}
		// These methods must not panic.
		report.Newest()
		report.Find(report.HighestWritten)
		report.Inventory(1)
		text := report.String()
		again, err := bsds.Parse([]byte(text))
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if diff := cmp.Diff([2][2][]bsds.Log{report.Active, report.Archive}, [2][2][]bsds.Log{again.Active, again.Archive}, ignoreLineNumbers, ignoreTimes); diff != "" {
			t.Fatalf("%s in\n%s", diff, text)
		}
	})
}

// An LRSN (log record sequence number) that parses must format to the same digits.
func FuzzParseLRSN(f *testing.F) {
	for _, text := range []string{"", "000000529193", "B713 3C72 22C5", "00de3f00a0000000", "FFFFFFFFFFFF"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		lrsn, err := bsds.ParseLRSN(text)
		if err != nil {
			return
		}
		if got, want := lrsn.String(), strings.ToUpper(strings.ReplaceAll(strings.TrimSpace(text), " ", "")); got != want && "0000"+got != want {
			t.Fatalf("ParseLRSN(%q) = %s, want %s", text, got, want)
		}
	})
}

// drawReport generates a random report of a bootstrap data set (BSDS). Its log has no
// gaps and consists of up to 12 archive logs, in two copies, followed by 1 to 4 active
// logs.
func drawReport(t *rapid.T) bsds.Report {
	generator := logGenerator{T: t, width: rapid.SampledFrom([]bsds.Width{bsds.Width6, bsds.Width8}).Draw(t, "width"), inGroup: rapid.Bool().Draw(t, "grouped")}
	generator.nextRBA = rapid.Uint64Range(0, 1<<40).Draw(t, "first") << 2
	generator.nextLRSN = rapid.Uint64Range(0xE00000000000, 0xE10000000000).Draw(t, "clock")
	report := bsds.Report{
		DataSet: "QMA1.BSDS01", Member: "QMA1", Raw: rapid.Bool().Draw(t, "raw"), Version: rapid.IntRange(0, 2).Draw(t, "version"),
		System: baseTime.Add(time.Duration(rapid.IntRange(0, 1e9).Draw(t, "system")) * 10 * time.Millisecond),
	}
	if generator.inGroup {
		report.Group, report.Number = "QSG1", rapid.IntRange(1, 32).Draw(t, "number")
	}
	count := rapid.IntRange(0, 12).Draw(t, "archives")
	for i := range count {
		log := generator.nextLog(fmt.Sprintf("QMA1.ARCLOG1.A%07d", i+1))
		log.Volume, log.Unit = "ARC001", rapid.SampledFrom([]string{"", "3390", "TAPE"}).Draw(t, "unit")
		log.Catalogued = rapid.SampledFrom([]bsds.YesNo{bsds.Unknown, bsds.Yes, bsds.No}).Draw(t, "catalogued")
		report.Archive[0] = append(report.Archive[0], log)
		second := log
		second.DataSet = fmt.Sprintf("QMA1.ARCLOG2.A%07d", i+1)
		report.Archive[1] = append(report.Archive[1], second)
	}
	for i := range rapid.IntRange(1, 4).Draw(t, "actives") {
		log := generator.nextLog(fmt.Sprintf("QMA1.LOGCOPY1.DS%02d", i+1))
		log.Status, log.Truncated = bsds.NotReusable, rapid.Bool().Draw(t, "truncated")
		report.Active[0] = append(report.Active[0], log)
		report.HighestWritten = log.End
	}
	if rapid.Bool().Draw(t, "new") {
		report.Active[0] = append(report.Active[0], bsds.Log{DataSet: "QMA1.LOGCOPY1.DS09", Status: bsds.New})
	}
	if count > 0 {
		report.HighestOffloaded = report.Archive[0][count-1].End
	}
	report.WrittenAt = baseTime
	report.Restarts = []bsds.Restart{{Active: bsds.Yes, EndRBA: report.HighestWritten}}
	report.Checkpoints = []bsds.Checkpoint{{Start: report.Active[0][0].Start, End: report.Active[0][0].Start, At: baseTime}}
	return report
}

var baseTime = time.Date(2026, 1, 28, 7, 1, 19, 4e8, time.UTC)

// logGenerator generates consecutive log data sets.
type logGenerator struct {
	*rapid.T
	width             bsds.Width
	inGroup           bool   // the queue manager is in a group, so its logs have LRSNs
	nextRBA, nextLRSN uint64 // byte position and log timestamp at which the next log data set starts
	elapsedTenths     int    // tenths of a second since baseTime
}

// nextLog generates the next log data set.
func (g *logGenerator) nextLog(name string) bsds.Log {
	size := rapid.Uint64Range(2, 1<<20).Draw(g.T, "size")
	log := bsds.Log{DataSet: name, Start: g.rba(g.nextRBA), End: g.rba(g.nextRBA + size - 1), Created: baseTime.Truncate(time.Minute)}
	g.nextRBA += size
	log.StartTime = baseTime.Add(time.Duration(g.elapsedTenths) * 100 * time.Millisecond)
	g.elapsedTenths += rapid.IntRange(0, 36000).Draw(g.T, "tenths")
	log.EndTime = baseTime.Add(time.Duration(g.elapsedTenths) * 100 * time.Millisecond)
	if g.inGroup {
		log.StartLRSN = g.lrsn(g.nextLRSN)
		g.nextLRSN += rapid.Uint64Range(1, 1<<30).Draw(g.T, "span")
		log.EndLRSN = g.lrsn(g.nextLRSN)
		g.nextLRSN += rapid.Uint64Range(0, 1<<20).Draw(g.T, "pause")
	}
	return log
}

func (g *logGenerator) rba(value uint64) bsds.RBA {
	rba, err := bsds.NewRBA(value, g.width)
	if err != nil {
		g.Fatal(err)
	}
	return rba
}

func (g *logGenerator) lrsn(value uint64) bsds.LRSN {
	lrsn, err := bsds.NewLRSN(value<<(8*(g.width-bsds.Width6)), g.width)
	if err != nil {
		g.Fatal(err)
	}
	return lrsn
}
