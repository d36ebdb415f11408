package amqerr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

const errorDir = "var/mqm/qmgrs/QM1/errors"

var testTime = time.Date(2026, 5, 28, 2, 0, 0, 123_000_000, time.FixedZone("CEST", 7200))

func testSettings(release string) Settings {
	level, err := mqversion.Parse(release)
	if err != nil {
		panic(err)
	}
	return Settings{
		Release: level, Host: "h1", Installation: "Installation1", InstallationPath: "/opt/mqm",
		QueueManager: "QM1", QMID: "QM1_2026-05-01_08.00.00", NoSync: true,
	}
}

func mustOpen(tb testing.TB, d fsys.FS, s Settings) *Writer {
	tb.Helper()
	w, err := Open(d, errorDir, s)
	if err != nil {
		tb.Fatal(err)
	}
	return w
}

func mustWrite(tb testing.TB, w *Writer, m Message) {
	tb.Helper()
	if err := w.Write(m); err != nil {
		tb.Fatal(err)
	}
}

func readLog(tb testing.TB, d fsys.FS, name string) string {
	tb.Helper()
	body, err := fsys.ReadAll(d, errorDir+"/"+name)
	if err != nil {
		tb.Fatal(err)
	}
	return string(body)
}

// extentMessage returns a message of QM1 that names a log extent, such as AMQ7467 (oldest
// extent needed for restart) or AMQ7468 (oldest extent needed for media recovery).
func extentMessage(id, extent string, at time.Time) Message {
	return Message{ID: id, At: at, Inserts: Inserts{C1: "QM1", C2: extent}}
}

// A record matches the error log layout of MQ 9.1 byte for byte.
func TestLayout91(t *testing.T) {
	d := fsys.Dir(t.TempDir())
	w := mustOpen(t, d, testSettings("9.1.0.0"))
	m := extentMessage("AMQ7467", "S0000112.LOG", testTime)
	m.origin, m.Process = origin{program: "amqzmuc0", line: 439}, 14223
	mustWrite(t, w, m)
	got := readLog(t, d, "AMQERR01.LOG")
	want := strings.Join([]string{
		"05/28/2026 02:00:00 AM - Process(14223.1) User(mqm) Program(amqzmuc0)",
		"                    Host(h1) Installation(Installation1)",
		"                    VRMF(9.1.0.0) QMgr(QM1)",
		"                    Time(2026-05-28T00:00:00.123Z)",
		"                    CommentInsert1(QM1)",
		"                    CommentInsert2(S0000112.LOG)",
		"                   ",
		"AMQ7467I: The oldest log file required to start queue manager QM1 is",
		"S0000112.LOG.",
		"",
		"EXPLANATION:", "",
	}, "\n")
	if head := got[:min(len(got), len(want))]; head != want {
		t.Error(cmp.Diff(want, head))
	}
	lines := strings.Split(strings.TrimSuffix(got, "\n"), "\n")
	if last := lines[len(lines)-1]; last != "----- amqzmuc0.c : 439 "+strings.Repeat("-", 56) || len(last) != 79 {
		t.Errorf("separator line is %q, want the source location padded to 79 characters", last)
	}
}

// Line wrapping changes the position of the extent name, which is in the second line of
// the message. In AMQ7467 it is the first word of that line if the queue manager name is
// short, and the third if it is long. In AMQ7468 it is always the fourth.
func TestWrapping(t *testing.T) {
	level := mqversion.Level{Version: 9, Release: 4}
	for _, test := range []struct {
		id, manager string
		wordNumber  int
	}{{"AMQ7467", "QM1", 1}, {"AMQ7467", "PROD.PAYMENTS.QM01", 3}, {"AMQ7468", "QM1", 4}, {"AMQ7468", "PROD.PAYMENTS.QM01", 4}} {
		lines := wrap(Format(level, test.id, Inserts{C1: test.manager, C2: "S0000112.LOG"}))
		if len(lines) != 2 {
			t.Errorf("%s %s: wrapped as %q, want two lines", test.id, test.manager, lines)
			continue
		}
		if tokens := strings.Fields(lines[1]); len(tokens) < test.wordNumber || tokens[test.wordNumber-1] != "S0000112.LOG." {
			t.Errorf("%s %s: wrapped as %q, want the extent as word %d of line 2", test.id, test.manager, lines, test.wordNumber)
		}
	}
}

// settingsByLayout has settings for each record layout, by the release that uses it.
var settingsByLayout = map[string]Settings{"7.0": testSettings("7.0.1"), "7.5": testSettings("7.5.0.9"), "9.1": testSettings("9.1.0.0"), "9.4, JSON": settings94WithJSON()}

func settings94WithJSON() Settings {
	s := testSettings("9.4.2.0")
	s.JSON = true
	return s
}

// Every catalog message can be parsed in every layout.
func TestReadBack(t *testing.T) {
	for name, s := range settingsByLayout {
		t.Run(name, func(t *testing.T) {
			d := crashtest.New()
			w := mustOpen(t, d, s)
			var written []Message
			for i, template := range Catalog {
				m := Message{ID: template.ID, At: testTime.Add(time.Duration(i) * time.Minute), Inserts: Inserts{
					A1: int64(i), A2: 8, C1: "QM1", C2: "S0000112.LOG", C3: "a long text (with brackets) that takes more than a line of the log, and more",
				}}
				written = append(written, m)
				mustWrite(t, w, m)
			}
			checkRecords(t, s, written, readLog(t, d, "AMQERR01.LOG"), errlog.Text)
			if s.JSON {
				checkRecords(t, s, written, readLog(t, d, "AMQERR01.json"), errlog.JSON)
			}
		})
	}
}

// checkRecords compares the parsed log with the messages that were written.
func checkRecords(t interface {
	Fatalf(string, ...any)
	Fatal(...any)
}, s Settings, written []Message, log string, layout errlog.Layout) {
	i := 0
	for r, err := range errlog.Scan(strings.NewReader(log)) {
		if err != nil {
			t.Fatal(err)
		}
		if i == len(written) {
			t.Fatalf("unexpected extra record: %+v", r)
		}
		want := expectedRecord(s, written[i], r, layout)
		if diff := cmp.Diff(want, r); diff != "" {
			t.Fatal(diff)
		}
		i++
	}
	if i != len(written) {
		t.Fatalf("parsed %d records, want %d", i, len(written))
	}
}

// expectedRecord returns the record that parsing m must yield. The line number and file
// offset are copied from got, so they are not checked.
func expectedRecord(s Settings, m Message, got errlog.Record, layout errlog.Layout) errlog.Record {
	m.normalize()
	text := strings.Join(strings.Fields(Format(s.Release, m.ID, m.Inserts)), " ")
	template := Lookup(m.ID)
	want := errlog.Record{
		ID: m.ID, Severity: errlog.Severity(template.Severity), Time: m.At.UTC().Truncate(time.Millisecond), Clock: errlog.UTC,
		QueueManager: "QM1", Host: "h1", Process: fmt.Sprint(m.Process), Program: m.origin.program, Version: s.Release.String(),
		Arith: m.arithInserts(), Comment: m.commentInserts(), Text: text, Layout: layout, Line: got.Line, Offset: got.Offset,
	}
	if layout == errlog.JSON {
		want.Module = fmt.Sprintf("%s:%d", m.origin.module(), m.origin.line)
		want.Text = template.ID + string(rune(template.Severity)) + ": " + expand(template.Text, s.Release, m.Inserts)
		return want
	}
	want.Date = m.At.Format("01/02/2006 03:04:05 PM")
	if !s.Release.HasSeveritySuffix() {
		want.Severity = 0
	}
	recordLayout := layoutOf(s.Release)
	if recordLayout < layout91 {
		// Before MQ 9.1 the inserts are not logged, and neither is the UTC time. The
		// order of day and month in the local date can be ambiguous, so the time is
		// checked only if the parser could determine it (errlog.Local).
		want.Arith, want.Comment, want.Time, want.Clock = [2]string{}, [3]string{}, got.Time, got.Clock
		if want.Clock == errlog.Local && !got.Time.Equal(wallClock(m.At)) {
			want.Time = wallClock(m.At)
		}
	}
	if recordLayout == layout70 {
		want.Host, want.Version, want.QueueManager = "", "", ""
	}
	return want
}

// wallClock returns the local time of at, labelled as UTC as the parser does.
func wallClock(at time.Time) time.Time {
	return time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), at.Second(), 0, time.UTC)
}

// Messages can be parsed whatever their inserts (variable parts) are.
func TestAnyInserts(t *testing.T) {
	s, _ := settings94WithJSON().withDefaults()
	ids := []string{"AMQ7467", "AMQ7472", "AMQ6767", "AMQ7490", "AMQ8003"}
	rapid.Check(t, func(t *rapid.T) {
		// Printable ASCII except parentheses, and some non-ASCII letters.
		value := rapid.StringMatching(`[!-'*-~äöü日本 ]{0,90}`)
		m := Message{ID: rapid.SampledFrom(ids).Draw(t, "id"), At: testTime, Inserts: Inserts{
			A1: rapid.Int64Range(0, 1<<40).Draw(t, "A1"), A2: rapid.Int64Range(0, 9).Draw(t, "A2"),
			C1: strings.TrimSpace(value.Draw(t, "C1")), C2: strings.TrimSpace(value.Draw(t, "C2")), C3: strings.TrimSpace(value.Draw(t, "C3")),
		}}
		m.normalize()
		checkRecords(t, s, []Message{m}, string(s.formatText(m)), errlog.Text)
		checkRecords(t, s, []Message{m}, string(s.formatJSON(m, m.At)), errlog.JSON)
	})
}

// Line breaks and invalid UTF-8 in inserts do not split a record.
func TestControlCharacters(t *testing.T) {
	s, _ := settings94WithJSON().withDefaults()
	m := Message{ID: "AMQ7472", At: testTime, Inserts: Inserts{C1: "A\n05/28/2026 - Process(1.1)\x00\xff", C2: "q\r\nlocal\u2028"}}
	m.normalize()
	checkRecords(t, s, []Message{m}, string(s.formatText(m)), errlog.Text)
	checkRecords(t, s, []Message{m}, string(s.formatJSON(m, m.At)), errlog.JSON)
}

// Records in a host-wide error log have no queue manager in their header. The parser
// attributes such a record to a queue manager only if the message text names it.
func TestSystemLog(t *testing.T) {
	d := crashtest.New()
	s := settings94WithJSON()
	s.QueueManager, s.QMID = "", ""
	w := mustOpen(t, d, s)
	mustWrite(t, w, extentMessage("AMQ7017", "", testTime))
	mustWrite(t, w, extentMessage("AMQ7467", "S0000112.LOG", testTime))
	for _, ext := range []string{".LOG", ".json"} {
		log := readLog(t, d, "AMQERR01"+ext)
		if strings.Contains(log, "QMgr(") || strings.Contains(log, "ibm_serverName") {
			t.Errorf("a header names a queue manager:\n%s", log)
		}
		// Watermarks returns the extents that the newest AMQ7467 and AMQ7468 name.
		marks, err := errlog.Watermarks("QM1", errlog.File{Name: "AMQERR01" + ext, Log: strings.NewReader(log), Shared: true})
		if err != nil || marks.Restart == nil || marks.Restart.Extent != "S0000112.LOG" {
			t.Errorf("got error %v and %+v, want restart extent S0000112.LOG", err, marks)
		}
	}
}
