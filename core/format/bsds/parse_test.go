package bsds_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var ignoreLineNumbers = cmp.Options{
	cmpopts.IgnoreFields(bsds.Log{}, "Line"), cmpopts.IgnoreFields(bsds.Report{}, "NameLine"), cmpopts.EquateEmpty(),
	cmp.Comparer(func(a, b bsds.RBA) bool { return a == b }), cmp.Comparer(func(a, b bsds.LRSN) bool { return a == b }),
}

// Each key names a sample report in testdata. A report lists the contents of a BSDS
// (bootstrap data set), the inventory of a queue manager's active and archive logs.
// Active[0] and Archive[0] are the first of the two copies of the log. The samples have
// the known layouts of MQ's print log map utility (CSQJU004) and of Db2's (DSNJU004). An
// entry has a range of RBAs (byte positions in the log) and may have a range of LRSNs
// (log timestamps); newLog, below, shows the order of the expected values.
//
//   - labelled: every value is printed as NAME=value
//   - twolines: two lines per entry, with printer control characters
//   - lrsn, lrsnfirst: three lines per entry, with the LRSNs after or before the times
//   - nolrsn: LRSN columns without values
func TestParseLayouts(t *testing.T) {
	cases := map[string]bsds.Report{
		"labelled":  labelledReport(t),
		"twolines":  twoLineReport(t),
		"lrsn":      lrsnReport(t),
		"lrsnfirst": lrsnFirstReport(t),
		"nolrsn": {Active: [2][]bsds.Log{{
			newLog(t, "QMA1.LOGCOPY1.DS01", "000000049000", "000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-01 08:00", bsds.Reusable),
			newLog(t, "QMA1.LOGCOPY1.DS02", "000000056000", "000000062FFF", "2026-01-28 08:01:49.1", "2026-01-28 08:30:00.0", "2026-01-01 08:00", bsds.NotReusable),
		}}},
	}
	for name, want := range cases {
		t.Run(name, func(t *testing.T) {
			body, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			got, err := bsds.Parse(body)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got, ignoreLineNumbers); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestParseRecordsLineNumbers(t *testing.T) {
	body, err := os.ReadFile(filepath.Join("testdata", "twolines.txt"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := bsds.Parse(body)
	if err != nil || got.Archive[0][1].Line != 27 {
		t.Errorf("second archive log is on line %d, %v, want 27", got.Archive[0][1].Line, err)
	}
}

// labelledReport returns the expected result for testdata/labelled.txt. The next three
// functions do the same for the other samples.
func labelledReport(t *testing.T) bsds.Report {
	truncated := newLog(t, "MQM2.LOGCOPY1.DS02", "000000056000", "000000062FFF", "", "", "", bsds.NotReusable)
	truncated.Truncated = true
	return bsds.Report{
		DataSet: "MQM2.BSDS01", System: parseTime("2026-01-28 10:16:57.81"), Utility: parseTime("2026-01-20 17:58:27.75"),
		HighestWritten: rbas(t, "000000062ABC")[0], HighestOffloaded: rbas(t, "000000055FFF")[0],
		Active: [2][]bsds.Log{{truncated,
			newLog(t, "MQM2.LOGCOPY1.DS01", "000000063000", "00000006FFFF", "", "", "", bsds.NotReusable),
			newLog(t, "MQM2.LOGCOPY1.DS03", "", "", "", "", "", bsds.New)}},
		Archive: [2][]bsds.Log{{asArchive(newLog(t, "MQM2.ARCLOG1.A0000007", "000000049000", "000000055FFF", "", "", "", ""), "ARC001", bsds.Yes)}},
	}
}

func twoLineReport(t *testing.T) bsds.Report {
	return bsds.Report{
		DataSet: "QMA1.BSDS01", System: parseTime("2026-01-28 10:16:57.81"), Utility: parseTime("2026-01-20 17:58:27.75"),
		HighestWritten: rbas(t, "000000062ABC")[0], WrittenAt: parseTime("2026-01-28 09:16:57.4"), HighestOffloaded: rbas(t, "000000055FFF")[0],
		Active: [2][]bsds.Log{{
			newLog(t, "QMA1.LOGCOPY1.DS01", "000000049000", "000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-01 08:00", bsds.Reusable),
			newLog(t, "QMA1.LOGCOPY1.DS02", "000000056000", "000000062FFF", "2026-01-28 08:01:49.1", "", "2026-01-01 08:00", bsds.NotReusable)}},
		Archive: [2][]bsds.Log{{
			asArchive(newLog(t, "QMA1.ARCLOG1.A0000006", "00000003C000", "000000048FFF", "2026-01-28 06:00:10.0", "2026-01-28 07:01:19.4", "2026-01-28 08:02", ""), "ARC001", bsds.Yes),
			asArchive(newLog(t, "QMA1.ARCLOG1.A0000007", "000000049000", "000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-28 09:02", ""), "ARC002", bsds.No)}},
		Restarts: []bsds.Restart{{Active: bsds.No, EndRBA: rbas(t, "000000049000")[0], EndLRSN: lrsns(t, "000000000000")[0]}},
		Checkpoints: []bsds.Checkpoint{
			{Start: rbas(t, "000000061E2E")[0], End: rbas(t, "000000062878")[0], At: parseTime("2026-01-28 08:12:24")},
			{Start: rbas(t, "000000055E2E")[0], End: rbas(t, "000000055878")[0], At: parseTime("2026-01-28 07:42:24")}},
	}
}

func lrsnReport(t *testing.T) bsds.Report {
	return bsds.Report{
		DataSet: "QMA2.BSDS01", Version: 2, Raw: true, Group: "QSG1", Member: "QMA2", Number: 2, System: parseTime("2026-01-28 10:16:57.81"),
		HighestWritten: rbas(t, "0000000000062ABC")[0], WrittenAt: parseTime("2026-01-28 09:16:57.4"), HighestOffloaded: rbas(t, "0000000000055FFF")[0],
		Active: [2][]bsds.Log{{
			withLRSNRange(t, newLog(t, "QMA2.LOGCOPY1.DS01", "0000000000049000", "0000000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-01 08:00", bsds.Reusable), "00E4B1A000000000", "00E4B1B000000000"),
			withLRSNRange(t, newLog(t, "QMA2.LOGCOPY1.DS02", "0000000000056000", "0000000000062FFF", "2026-01-28 08:01:49.1", "", "2026-01-01 08:00", bsds.NotReusable), "00E4B1B000000000", "FFFFFFFFFFFFFFFF")}},
		Archive: [2][]bsds.Log{{
			withLRSNRange(t, asArchive(newLog(t, "QMA2.ARCLOG1.D2026028.T0802100.A0000006", "000000000003C000", "0000000000048FFF", "2026-01-28 06:00:10.0", "2026-01-28 07:01:19.4", "2026-01-28 08:02", ""), "ARC001", bsds.Yes), "00E4B19000000000", "00E4B1A000000000"),
			withLRSNRange(t, asArchive(newLog(t, "QMA2.ARCLOG1.D2026028.T0902100.A0000007", "0000000000049000", "0000000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-28 09:02", ""), "ARC002", bsds.No), "00E4B1A000000000", "00E4B1B000000000")}},
	}
}

func lrsnFirstReport(t *testing.T) bsds.Report {
	return bsds.Report{
		DataSet: "QMA2.BSDS01", Group: "QSG1", Member: "QMA2", HighestWritten: rbas(t, "000000062ABC")[0],
		Active: [2][]bsds.Log{{
			withLRSNRange(t, newLog(t, "QMA2.LOGCOPY1.DS02", "000000056000", "000000062FFF", "2026-01-28 08:01:49.1", "", "2026-01-01 08:00", bsds.NotReusable), "E4B1B0000000", "FFFFFFFFFFFF")}},
		Archive: [2][]bsds.Log{{
			withLRSNRange(t, asArchive(newLog(t, "QMA2.ARCLOG1.A0000006", "00000003C000", "000000048FFF", "2026-01-28 06:00:10.0", "2026-01-28 07:01:19.4", "2026-01-28 08:02", ""), "ARC001", bsds.Yes), "E4B190000000", "E4B1A0000000"),
			withLRSNRange(t, asArchive(newLog(t, "QMA2.ARCLOG1.A0000007", "000000049000", "000000055FFF", "2026-01-28 07:01:19.4", "2026-01-28 08:01:49.1", "2026-01-28 09:02", ""), "ARC002", bsds.No), "E4B1A0000000", "E4B1B0000000")}},
	}
}

// Truncated or unrecognized input yields an error with a line number and an empty report.
func TestParseErrors(t *testing.T) {
	const activeTable = "ACTIVE LOG COPY 1 DATA SETS\nSTARTRBA=000000001000 ENDRBA=000000001FFF DSN=A.DS01 STATUS=REUSABLE\n"
	const archiveHeading = "ARCHIVE LOG COPY 1 DATA SETS\n"
	const nextSection = "CHECKPOINT QUEUE\n"
	cases := []struct {
		name, text string
		// line on which the error must be reported
		line int
	}{
		{"empty input", "", 1},
		{"a job that did not run", "IEF453I MQJOB - JOB FAILED - JCL ERROR\n", 2},
		{"no archive table", activeTable + nextSection, 4},
		{"no active table", archiveHeading + nextSection, 3},
		{"truncated after a heading", activeTable + archiveHeading, 4},
		{"truncated after an entry", activeTable + archiveHeading + "STARTRBA=000000000000 ENDRBA=000000000FFF DSN=A.A0000001\n", 5},
		{"truncated inside an entry", activeTable + archiveHeading + "STARTRBA=000000000000\n" + nextSection, 4},
		{"entry without a data set name", activeTable + archiveHeading + "000000000000 000000000FFF VOL=X\n" + nextSection, 4},
		{"only one RBA", activeTable + archiveHeading + "000000000000 DSN=A.A0000001\n" + nextSection, 4},
		{"truncated address", activeTable + archiveHeading + "000000000000 000000000F DSN=A.A0000001\n" + nextSection, 4},
		{"truncated labelled address", activeTable + archiveHeading + "STARTRBA=000000 ENDRBA=000000000FFF DSN=A.A0000001\n" + nextSection, 4},
		{"data set name wrapped across two lines", activeTable + archiveHeading + "000000000000 000000000FFF DSN=A.A00\n00001\n" + nextSection, 5},
		{"invalid name", activeTable + archiveHeading + "000000000000 000000000FFF DSN=A..B\n" + nextSection, 4},
		{"a name too long", activeTable + archiveHeading + "000000000000 000000000FFF DSN=" + strings.Repeat("A.", 22) + "A\n" + nextSection, 4},
		{"end RBA below the start RBA", activeTable + archiveHeading + "000000002000 000000000FFF DSN=A.A0000001\n" + nextSection, 4},
		{"LRSNs reversed", activeTable + archiveHeading + "000000000000 000000000FFF E4B1A0000001 E4B1A0000000 DSN=A.A0000001\n" + nextSection, 4},
		{"RBAs of two widths in an entry", activeTable + archiveHeading + "000000000000 0000000000000FFF DSN=A.A0000001\n" + nextSection, 4},
		{"RBAs of two widths in a report", activeTable + archiveHeading + "0000000000000000 0000000000000FFF DSN=A.A0000001\n" + nextSection, 2},
		{"LRSNs of two widths", activeTable + archiveHeading + "000000000000 000000000FFF E4B1A0000000 E4B1B0000000 DSN=A.A1\n000000001000 000000001FFF 00E4B1A000000000 00E4B1B000000000 DSN=A.A2\n" + nextSection, 5},
		{"two reports", activeTable + archiveHeading + nextSection + activeTable, 5},
		{"two BSDSs", "LOG MAP OF BSDS DATA SET COPY 1, DSN=A.BSDS01\nLOG MAP OF BSDS DATA SET COPY 1, DSN=B.BSDS01\n", 2},
		{"an entry outside the tables", activeTable + archiveHeading + "SEE THE MANUAL FOR MORE\n000000000000 000000000FFF DSN=A.A1\n" + nextSection, 5},
		{"the utility failed", activeTable + archiveHeading + nextSection + "CSQJ201I CSQJU004 PRINT LOG MAP UTILITY PROCESSING WAS UNSUCCESSFUL\n", 5},
		{"an error of the utility", "CSQJ220E CSQJU004 A PARAMETER IS WRONG\n" + activeTable + archiveHeading + nextSection, 1},
		{"unknown status", strings.Replace(activeTable, "REUSABLE", "REUSED", 1) + archiveHeading + nextSection, 2},
		{"ten-byte Db2 RBA", "HIGHEST RBA WRITTEN 00000000000000062ABC\n" + activeTable + archiveHeading + nextSection, 1},
		{"ENDRBA appears twice in an entry", activeTable + archiveHeading + "STARTRBA=000000000000 ENDRBA=000000000FFF ENDRBA=000000000FFF DSN=A.A1\n" + nextSection, 4},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			got, err := bsds.Parse([]byte(c.text))
			var parseErr *bsds.Error
			if !errors.As(err, &parseErr) || parseErr.Line != c.line {
				t.Errorf("got %v, want an Error of line %d", err, c.line)
			}
			if diff := cmp.Diff(bsds.Report{}, got, ignoreLineNumbers); diff != "" {
				t.Errorf("non-empty report returned with the error: %s", diff)
			}
		})
	}
	complete := activeTable + archiveHeading + "STARTRBA=000000000000 ENDRBA=000000000FFF DSN=A.A0000001\n" + nextSection
	if _, err := bsds.Parse([]byte(complete)); err != nil {
		t.Errorf("complete report: %v", err)
	}
}

// A report truncated anywhere before the end of its last log table is rejected.
func TestParseTruncated(t *testing.T) {
	body, err := os.ReadFile(filepath.Join("testdata", "twolines.txt"))
	if err != nil {
		t.Fatal(err)
	}
	// The section CONDITIONAL RESTART follows the last log table. The leading "0" is a
	// printer control character.
	end := strings.Index(string(body), "0    CONDITIONAL RESTART")
	for i := 0; i < end; i += testrun.Pick(7, 1) {
		if _, err := bsds.Parse(body[:i]); err == nil {
			t.Fatalf("no error for a report truncated after %q", body[max(0, i-40):i])
		}
	}
}

// newLog builds a log data set. start and end are its RBAs. An empty string leaves a
// value unknown. The helpers rbas and lrsns are in address_test.go.
func newLog(t *testing.T, name, start, end, startTime, endTime, created string, status bsds.Status) bsds.Log {
	t.Helper()
	ends := rbas(t, start, end)
	return bsds.Log{DataSet: name, Start: ends[0], End: ends[1], StartTime: parseTime(startTime), EndTime: parseTime(endTime), Created: parseTime(created), Status: status}
}

func asArchive(log bsds.Log, volume string, catalogued bsds.YesNo) bsds.Log {
	log.Volume, log.Unit, log.Catalogued = volume, "3390", catalogued
	return log
}

func withLRSNRange(t *testing.T, log bsds.Log, start, end string) bsds.Log {
	t.Helper()
	ends := lrsns(t, start, end)
	log.StartLRSN, log.EndLRSN = ends[0], ends[1]
	return log
}

// parseTime parses a date and time. It returns the zero time for an empty text.
func parseTime(text string) time.Time {
	for _, layout := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at
		}
	}
	return time.Time{}
}

// The parser accepts the layout shown in MS15, an IBM add-on (SupportPac) that also
// parses this report: a slash after each RBA, an ISO date, and message CSQJ401E after the
// last table. The unused active log is modelled on DSNJU004. Report.String writes the
// same layout.
func TestMS15Layout(t *testing.T) {
	const notFound = " CSQJ401E CSQRJPCR RESTART CONTROL RECORD NOT FOUND\n"
	const row = "0000000000000000 / 0000000000000FFF / 2026-01-28 DSN=A.A0000001"
	const tables = `0ACTIVE LOG COPY 1 DATA SETS
 EMPTY DATA SET                        2026-01-01 DSN=A.DS02
                                       08:00      STATUS=NEW, REUSABLE
 0000000000001000 / 0000000000001FFF / 2026-01-01 DSN=A.DS01
                                       08:00      STATUS=TRUNCATED, STOPPED, NOT REUSABLE
0ARCHIVE LOG COPY 1 DATA SETS
0` + row + "\n"
	stopped := newLog(t, "A.DS01", "0000000000001000", "0000000000001FFF", "", "", "2026-01-01 08:00", bsds.Stopped)
	stopped.Truncated = true
	want := bsds.Report{
		Active:  [2][]bsds.Log{{newLog(t, "A.DS02", "", "", "", "", "2026-01-01 08:00", bsds.New), stopped}},
		Archive: [2][]bsds.Log{{newLog(t, "A.A0000001", "0000000000000000", "0000000000000FFF", "", "", "2026-01-28 00:00", "")}},
	}
	got, err := bsds.Parse([]byte(tables + notFound))
	if diff := cmp.Diff(want, got, ignoreLineNumbers); err != nil || diff != "" {
		t.Error(err, diff)
	}
	written := strings.Join(strings.Fields(want.String()), " ")
	for _, part := range []string{row, "ARCHIVE LOG COPY 2 DATA SETS NO ARCHIVE", "CSQJ401E"} {
		if !strings.Contains(written, part) {
			t.Errorf("the generated report lacks %q", part)
		}
	}
	// These are errors: CSQJ401E before the tables, an entry after CSQJ401E, and the
	// failure message CSQJ201I.
	for _, text := range []string{notFound + tables + notFound, tables + notFound + row, tables + notFound + "CSQJ201I"} {
		if _, err := bsds.Parse([]byte(text)); err == nil {
			t.Errorf("no error for:\n%s", text)
		}
	}
}
