package bsds_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// reportWithGap returns the report of a bootstrap data set (BSDS), a z/OS queue manager's
// inventory of its logs. The entries of the oldest archive logs have been overwritten.
//
// The hexadecimal arguments of newLog (parse_test.go) are the start and end RBA, which
// are byte positions in the log; its empty arguments leave times and status unknown.
// Those of withLRSNRange are log record sequence numbers. rbas(t, text)[0] parses one
// RBA. The log consists of these ranges:
//
//	20000-2FFFF  archive log A3
//	30000-3FFFF  a gap
//	40000-4FFFF  archive log A5
//	50000-55FFF  archive log A6 in both copies, and active log DS01
//	56000-6FFFF  active log DS02, which is being written
func reportWithGap(t *testing.T) bsds.Report {
	return bsds.Report{
		HighestWritten: rbas(t, "000000062ABC")[0],
		Archive: [2][]bsds.Log{{
			withLRSNRange(t, newLog(t, "Q.ARC1.A3", "000000020000", "00000002FFFF", "", "", "", ""), "E4B170000000", "E4B180000000"),
			withLRSNRange(t, newLog(t, "Q.ARC1.A5", "000000040000", "00000004FFFF", "", "", "", ""), "E4B190000000", "E4B1A0000000"),
			withLRSNRange(t, newLog(t, "Q.ARC1.A6", "000000050000", "000000055FFF", "", "", "", ""), "E4B1A0000000", "E4B1B0000000"),
		}, {
			withLRSNRange(t, newLog(t, "Q.ARC2.A6", "000000050000", "000000055FFF", "", "", "", ""), "E4B1A0000000", "E4B1B0000000"),
		}},
		Active: [2][]bsds.Log{{
			withLRSNRange(t, newLog(t, "Q.LOG1.DS01", "000000050000", "000000055FFF", "", "", "", bsds.Reusable), "E4B1A0000000", "E4B1B0000000"),
			withLRSNRange(t, newLog(t, "Q.LOG1.DS02", "000000056000", "00000006FFFF", "", "", "", bsds.NotReusable), "E4B1B0000001", "FFFFFFFFFFFF"),
			newLog(t, "Q.LOG1.DS03", "", "", "", "", "", bsds.New),
		}},
	}
}

// Find says where an RBA is, and Containing returns the data sets that hold it. Dropped
// means older than every data set in the BSDS, and Ahead means newer.
func TestFind(t *testing.T) {
	report := reportWithGap(t)
	cases := []struct {
		rba          string
		wantLocation bsds.Location
		wantEntries  int
	}{
		{"00000001FFFF", bsds.Dropped, 0},
		{"000000020000", bsds.InArchive, 1},
		{"00000002FFFF", bsds.InArchive, 1},
		{"000000030000", bsds.Missing, 0},
		{"00000004FFFF", bsds.InArchive, 1},
		{"000000050000", bsds.InArchive, 3}, // both archive copies, and the active log that they were copied from
		{"000000055FFF", bsds.InArchive, 3},
		{"000000056000", bsds.InActive, 1},
		{"000000062ABD", bsds.InActive, 1}, // just above HighestWritten, which can lag behind the log
		{"00000006FFFF", bsds.InActive, 1},
		{"000000070000", bsds.Ahead, 0},
		// eight bytes wide, while the report has six
		{"0000000000050000", bsds.UnknownLocation, 0},
		{"", bsds.UnknownLocation, 0},
	}
	for _, c := range cases {
		rba := rbas(t, c.rba)[0]
		if location, entries := report.Find(rba), report.Containing(rba); location != c.wantLocation || len(entries) != c.wantEntries {
			t.Errorf("%s is %s, in %d data sets; want %s, in %d", c.rba, location, len(entries), c.wantLocation, c.wantEntries)
		}
	}
	var empty bsds.Report
	if location := empty.Find(rbas(t, "000000020000")[0]); location != bsds.UnknownLocation {
		t.Errorf("Find in an empty inventory = %s, want UnknownLocation", location)
	}
}

// In a log without gaps, every position is in at least one data set, and Containing
// returns all of them. drawReport is in property_test.go.
func TestContaining(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		report := drawReport(t)
		var all []bsds.Log
		for i := range bsds.Copies {
			all = append(append(all, report.Archive[i]...), report.Active[i]...)
		}
		first, last := all[0].Start, report.HighestWritten
		rba, err := first.Add(rapid.Uint64Range(0, last.Value()-first.Value()).Draw(t, "place"))
		if err != nil {
			t.Fatal(err)
		}
		want := 0
		for _, log := range all {
			if log.Start.Known() && log.Start.Value() <= rba.Value() && rba.Value() <= log.End.Value() {
				want++
			}
		}
		if got := report.Containing(rba); len(got) != want || want == 0 {
			t.Fatalf("%s is in %d data sets, want %d", rba, len(got), want)
		}
		cover, ok := report.Cover(first, last)
		if !ok || len(cover.Gaps) > 0 {
			t.Fatalf("the log from %s to %s has gaps: %v", first, last, cover.Gaps)
		}
	})
}

// Cover returns the archive logs that overlap a range and the parts that no data set
// holds. It rejects a range that is reversed, unknown or of another width.
func TestCover(t *testing.T) {
	report := reportWithGap(t)
	cases := []struct {
		from, to string
		archives int
		gaps     []string
	}{
		{"000000040000", "000000062ABC", 3, nil},
		{"000000020000", "00000004FFFF", 2, []string{"000000030000-00000003FFFF"}},
		{"000000010000", "000000020000", 1, []string{"000000010000-00000001FFFF"}},
		{"00000006FFFF", "000000070001", 0, []string{"000000070000-000000070001"}},
		{"000000031000", "000000032000", 0, []string{"000000031000-000000032000"}},
	}
	for _, c := range cases {
		cover, ok := report.Cover(rbas(t, c.from)[0], rbas(t, c.to)[0])
		var gaps []string
		for _, gap := range cover.Gaps {
			gaps = append(gaps, gap.From.String()+"-"+gap.To.String())
		}
		if !ok || len(cover.Archives) != c.archives {
			t.Errorf("%s to %s: got %d archives, %v, want %d", c.from, c.to, len(cover.Archives), ok, c.archives)
		}
		if !slices.Equal(gaps, c.gaps) {
			t.Errorf("%s to %s: got gaps %v, want %v", c.from, c.to, gaps, c.gaps)
		}
	}
	for _, invalid := range [][2]string{{"000000050000", "000000040000"}, {"", "000000040000"}, {"0000000000040000", "0000000000050000"}} {
		if _, ok := report.Cover(rbas(t, invalid[0])[0], rbas(t, invalid[1])[0]); ok {
			t.Errorf("Cover accepted the invalid range %v", invalid)
		}
	}
}

// Newest returns the newest log that is no longer being written, whether it has been
// archived (reportWithGap) or not (labelledReport in parse_test.go).
func TestNewest(t *testing.T) {
	report := labelledReport(t)
	newest, activeOnly, ok := report.Newest()
	if !ok || !activeOnly || newest.Log.DataSet != "MQM2.LOGCOPY1.DS02" || newest.Log.Start.String() != "000000056000" {
		t.Errorf("Newest() = %+v, %v, %v; want DS02, listed only as an active log", newest, activeOnly, ok)
	}
	running := reportWithGap(t)
	if newest, activeOnly, ok := running.Newest(); !ok || activeOnly || newest.Log.DataSet != "Q.ARC1.A6" {
		t.Errorf("Newest() of a running queue manager = %+v, %v, %v; want archive log A6", newest, activeOnly, ok)
	}
	if _, _, ok := new(bsds.Report).Newest(); ok {
		t.Error("an empty inventory has a newest log")
	}
}

// With each archive log, the queue manager saves a snapshot of its BSDS. archivedBSDS is
// the report of such a snapshot. It shows the log that was being archived, DS02, only as
// an active log with status TRUNCATED. archivedReport replaces the placeholders MEMBER,
// STARTLRSN000, ENDLRSN00000 and ARCHLRSN0000.
const archivedBSDS = `     LOG MAP OF BSDS DATA SET COPY 1, DSN=MQP.MEMBER.BSDS01
     BSDS VERSION 1
       SYSTEM TIMESTAMP  - DATE=2002.022 LTIME=13:39:00.00
       HIGHEST RBA WRITTEN     000000062FFF  2002.022 12:39:00.0
       HIGHEST RBA OFFLOADED   000000055FFF
0    ACTIVE LOG COPY 1 DATA SETS
 START RBA/TIME/LRSN    END RBA/TIME/LRSN      DATE/LTIME      DATA SET INFORMATION
 ---------------------  ---------------------  --------------  --------------------
 000000056000           000000062FFF           2002.022 13:39  DSN=MQP.MEMBER.LOGCOPY1.DS02
 2002.022 12:00:00.0    2002.022 12:39:00.0                    STATUS=TRUNCATED, NOT REUSABLE
 STARTLRSN000           ENDLRSN00000
 000000063000           00000006FFFF           2002.022 13:39  DSN=MQP.MEMBER.LOGCOPY1.DS01
 2002.022 12:39:00.0                                           STATUS=NOT REUSABLE
 ENDLRSN00000
0    ARCHIVE LOG COPY 1 DATA SETS
 START RBA/TIME/LRSN    END RBA/TIME/LRSN      DATE/LTIME      DATA SET INFORMATION
 ---------------------  ---------------------  --------------  --------------------
 000000049000           000000055FFF           2002.022 13:00  DSN=MQP.MEMBER.ARC1.A0000001
 2002.022 11:00:00.0    2002.022 12:00:00.0                    VOL=MQA001 UNIT=DASD CATALOGUED=YES
 ARCHLRSN0000           STARTLRSN000
CSQJ200I CSQJU004 UTILITY PROCESSING COMPLETED SUCCESSFULLY
`

// archivedReport parses archivedBSDS for a group member whose newest log runs from start
// to end. Both are log record sequence numbers (LRSNs).
func archivedReport(t *testing.T, member, start, end string) bsds.Report {
	t.Helper()
	startLRSN := lrsns(t, start)[0]
	earlier, err := startLRSN.Sub(0x1000000)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("MEMBER", member, "STARTLRSN000", startLRSN.String(), "ENDLRSN00000", lrsns(t, end)[0].String(), "ARCHLRSN0000", earlier.String()).Replace(archivedBSDS)
	report, err := bsds.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestNewestInArchivedBSDS(t *testing.T) {
	report := archivedReport(t, "QM01", "B7133C000000", "B7133C7222C5")
	newest, activeOnly, ok := report.Newest()
	if !ok || !activeOnly || newest.Archived || newest.Log.Start.String() != "000000056000" || newest.Log.End.String() != "000000062FFF" || !newest.Log.Truncated {
		t.Fatalf("Newest() = %+v, %v, %v; want the truncated active log DS02", newest, activeOnly, ok)
	}
}

// A BSDS holds a fixed number of archive log entries and then overwrites the oldest.
// EntryLifetime returns how long an entry lasts, capped at the largest Duration.
func TestEntryLifetime(t *testing.T) {
	cases := []struct {
		// number of archive log entries that the BSDS holds
		capacity int
		// archive logs written per hour
		perHour float64
		want    time.Duration
		ok      bool
	}{
		{1000, 60, 16*time.Hour + 40*time.Minute, true},
		{500, 1, 500 * time.Hour, true},
		{10, 24, 25 * time.Minute, true},
		{0, 24, 0, true},
		{1000, 0, 0, false},
		{1000, -1, 0, false},
		{-1, 1, 0, false},
		{1000, 1e-300, 1<<63 - 1, true},
	}
	for _, c := range cases {
		if got, ok := bsds.EntryLifetime(c.capacity, c.perHour); got != c.want || ok != c.ok {
			t.Errorf("EntryLifetime(%d, %g) = %s, %v, want %s, %v", c.capacity, c.perHour, got, ok, c.want, c.ok)
		}
	}
}

// The report has 1000 archive logs, one per minute.
func TestInventoryAndArchivesSince(t *testing.T) {
	var report bsds.Report
	for i := range 1000 {
		start, _ := bsds.NewRBA(uint64(i+1)*0x1000, bsds.Width6)
		end, _ := start.Add(0xFFF)
		report.Archive[0] = append(report.Archive[0], bsds.Log{DataSet: "A", Start: start, End: end,
			EndTime: time.Date(2026, 1, 28, 0, 0, 0, 0, time.UTC).Add(time.Duration(i) * time.Minute)})
	}
	// The first argument of ArchivesSince and Inventory selects log copy 1.
	if got := report.ArchivesSince(1, report.Archive[0][939].EndTime); got != 60 {
		t.Errorf("ArchivesSince = %d, want 60", got)
	}
	if inventory := report.Inventory(1); inventory.Entries != 1000 || inventory.Oldest.Start.String() != "000000001000" || inventory.Newest.End.String() != "0000003E8FFF" {
		t.Errorf("Inventory(1) = %+v, want 1000 entries from RBA 1000 to 3E8FFF", inventory)
	}
}
