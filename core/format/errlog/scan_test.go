package errlog

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Every layout yields the same record. The message builders are in helpers_test.go. The
// numbers in the case names are MQ releases. A "collector" is a container's log
// collector, which puts its own timestamp before each line.
func TestScanLayouts(t *testing.T) {
	m := newMessage("AMQ9202", "QM1", "2021-03-17 06:40:30", "Remote host 'gua (10.1.1.36) (1480)' not available, retry later.",
		"gua (10.1.1.36) (1480)", "TCP/IP", "TO.GUA, [x]")
	m.severity, m.arith = "E", [2]string{"79", "80"}
	windows, v75, v70, crlf := modernStyle, modernStyle, modernStyle, modernStyle
	windows.indent, windows.date = 22, "02.01.2006 15:04:05"
	v75.release, v75.date = 75, "01/02/2006 03:04:05 PM"
	v70.release, v70.date = 70, "1/2/2006 15:04:05"
	crlf.eol = "\r\n"
	tests := map[string]struct {
		log  string
		want Record
	}{
		"9.1":                                  {m.asText(modernStyle), m.wantRecord(Text, modernStyle)},
		"9.1, Windows":                         {m.asText(windows), m.wantRecord(Text, windows)},
		"9.1, CRLF":                            {m.asText(crlf), m.wantRecord(Text, crlf)},
		"7.5":                                  {m.asText(v75), m.wantRecord(Text, v75)},
		"7.0":                                  {m.asText(v70), m.wantRecord(Text, v70)},
		"JSON":                                 {m.asJSON(actualKeys), m.wantRecord(JSON, modernStyle)},
		"JSON with the documented keys":        {m.asJSON(documentedKeys), m.wantRecord(JSON, modernStyle)},
		"console":                              {m.asConsole(withoutCollector), m.wantRecord(Console, modernStyle)},
		"console with a collector's timestamp": {m.asConsole(withCollector), m.wantRecord(Console, modernStyle)},
		"JSON with a collector's timestamp":    {"2021-03-17T06:40:31Z stdout F " + m.asJSON(actualKeys), m.wantRecord(JSON, modernStyle)},
		"line of dashes before the record":     {strings.Repeat("-", 79) + "\n" + m.asText(v70), m.wantRecord(Text, v70)},
		"byte order mark":                      {"\ufeff" + m.asText(modernStyle), m.wantRecord(Text, modernStyle)},
		"text without a final newline":         {strings.TrimSuffix(m.asText(modernStyle), "\n"), m.wantRecord(Text, modernStyle)},
		"JSON without a final newline":         {strings.TrimSuffix(m.asJSON(actualKeys), "\n"), m.wantRecord(JSON, modernStyle)},
		"console without a final newline":      {strings.TrimSuffix(m.asConsole(withCollector), "\n"), m.wantRecord(Console, modernStyle)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := scanAll(t, test.log)
			if len(got.records) != 1 || len(got.damage) > 0 {
				t.Fatalf("%d records, damage %v", len(got.records), got.damage)
			}
			if diff := cmp.Diff(test.want, withoutPosition(got.records[0])); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// A file may mix layouts. The line numbers and offsets of its records are correct even if
// it is read one byte at a time.
func TestScanMixed(t *testing.T) {
	parts := []string{
		restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle),
		mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG").asJSON(actualKeys),
		restartMessage("QM1", "2026-05-01 10:00:02", "S0000129.LOG").asConsole(withCollector),
		mediaMessage("QM1", "2026-05-01 10:00:03", "S0000105.LOG").asText(modernStyle),
	}
	log := strings.Join(parts, "")
	var got []string
	for r, err := range Scan(iotest.OneByteReader(strings.NewReader(log))) {
		if err != nil {
			t.Fatal(err)
		}
		extent, err := r.Extent()
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(r.Layout, " ", r.Line, " ", r.Offset, " ", extent))
	}
	var want []string
	offset, line := 0, 1
	for i, layout := range []Layout{Text, JSON, Console, Text} {
		want = append(want, fmt.Sprint(layout, " ", line, " ", offset, " ", []string{"S0000128.LOG", "S0000104.LOG", "S0000129.LOG", "S0000105.LOG"}[i]))
		offset, line = offset+len(parts[i]), line+strings.Count(parts[i], "\n")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Scan reports a torn (partly written) record as damage and still finds the next record,
// which starts on the same line. The input is modelled on real logs: a text log with 61
// records, of which 2 are torn, and a JSON log with 60 records, of which 2 are torn.
func TestScanTorn(t *testing.T) {
	var textLog, jsonLog strings.Builder
	at := time.Date(2023, 3, 20, 18, 53, 38, 0, time.UTC)
	for i := range 61 {
		m := newMessage("AMQ6206", "", at.Add(time.Duration(i)*time.Hour).Format(time.DateTime), "Command strmqm was issued.", "strmqm", "strmqm -x QM1")
		complete := m.asText(modernStyle)
		if i == 13 || i == 40 { // torn just before the end of the header
			header := strings.Join(m.header(modernStyle), "\n")
			textLog.WriteString(header[:len(header)-1])
			continue
		}
		textLog.WriteString(complete)
	}
	lines := 0
	for i := range 60 {
		m := newMessage("AMQ6206", "", at.Add(time.Duration(i)*time.Hour).Format(time.DateTime), "Command strmqm was issued.", "strmqm", "strmqm -x QM1")
		if i == 14 || i == 30 {
			m.id, m.severity = "AMQ6119", "S"
			jsonLog.WriteString(`{"ibm_messageId":"AMQ6119S","ibm_ar`)
			continue
		}
		jsonLog.WriteString(m.asJSON(actualKeys))
		lines++
	}
	if headers := strings.Count(textLog.String(), "- Process("); headers != 61 || strings.Count(textLog.String(), "\nAMQ") != 59 || lines != 58 {
		t.Fatalf("unexpected test input: %d headers, %d lines", headers, lines)
	}
	got := scanAll(t, textLog.String())
	if len(got.records) != 59 || len(got.damage) != 2 {
		t.Fatalf("text: %d records, damage %v", len(got.records), got.damage)
	}
	next := got.records[13]
	if first := got.damage[0]; first.Kind != Torn || next.Line != first.Line+6 || next.Clock != UTC || next.Date == "" {
		t.Errorf("first damage %v, next record %+v; want a torn header, and six lines later a record with its date and time", first, next)
	}
	got = scanAll(t, jsonLog.String())
	if len(got.records) != 58 || len(got.damage) != 2 {
		t.Fatalf("JSON: %d records, damage %v", len(got.records), got.damage)
	}
	if first := got.damage[0]; first.Kind != Torn || first.ID != "AMQ6119" || first.Line != 15 || got.records[14].Line != 15 {
		t.Errorf("first damage %v, want a torn AMQ6119 on line 15, followed by a record on that line", first)
	}
}

// Scan reports each unreadable part of a log and returns only the complete records. In
// the case names, an "object" is a JSON record, the "trailer" is the line of dashes that
// ends a text record, and "being written" means that the log ends inside the record.
func TestScanDamage(t *testing.T) {
	restart := restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle)
	media := mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG").asText(modernStyle)
	mediaUpToMessage := media[:strings.Index(media, "\n\nEXPLANATION")]
	jsonRecord := mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG").asJSON(actualKeys)
	withInserts := mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG")
	withInserts.comment = [3]string{"QM1", "S0000104.LOG"}
	console := withInserts.asConsole(withCollector)
	tests := map[string]struct {
		log string
		// message IDs of the complete records
		ids string
		// descriptions of the reported damage
		damage string
	}{
		"empty log":                          {"", "", ""},
		"only blank lines":                   {"\n\r\n   \n", "", ""},
		"only zero bytes":                    {strings.Repeat("\x00", 300_000), "", "zero bytes"},
		"trailing zeros":                     {restart + strings.Repeat("\x00", 3_000_000), "AMQ7467", "zero bytes"},
		"a block of zeros inside a record":   {restart[:len(restart)/2] + strings.Repeat("\x00", 4096) + restart[len(restart)/2:] + media, "AMQ7468", "a torn record, zero bytes"},
		"zeros inside the message text":      {restart + mediaUpToMessage[:len(mediaUpToMessage)-6] + "\x00\x00\x00" + media + restart, "AMQ7467 AMQ7468 AMQ7467", "a torn record (AMQ7468), zero bytes"},
		"zeros between records":              {restart + "\x00\x00" + media, "AMQ7467 AMQ7468", "zero bytes"},
		"zeros in an object":                 {jsonRecord[:50] + "\x00" + jsonRecord[50:], "", "a torn record (AMQ7468), zero bytes"},
		"stray text":                         {"hello\nworld\n" + restart, "AMQ7467", "text that belongs to no record"},
		"log starts inside a record":         {restart[len(restart)/2:] + media, "AMQ7468", "text that belongs to no record"},
		"record torn at a line end":          {restart[:strings.Index(restart, "EXPLANATION")] + media, "AMQ7468", "a torn record (AMQ7467)"},
		"record torn in its trailer":         {strings.TrimSuffix(restart, "--\n") + media, "AMQ7468", "a torn record (AMQ7467)"},
		"record torn in its first line":      {"04/30/26 10:00:00 - Process(2272.1) Us" + media, "AMQ7468", "a torn record"},
		"two torn records on one line":       {"04/30/26 10:00:00 - Process(2272.1) Us04/30/26 10:00:00 - Process(1.1) P" + media, "AMQ7468", "a torn record, a torn record"},
		"record torn in its date":            {"04/30/26 10:0" + media, "AMQ7468", "text that belongs to no record"},
		"message being written":              {restart + mediaUpToMessage, "AMQ7467", "an unfinished record (AMQ7468)"},
		"header being written":               {restart + media[:100], "AMQ7467", "an unfinished record"},
		"trailer being written":              {restart + media[:len(media)-10], "AMQ7467", "an unfinished record (AMQ7468)"},
		"object being written":               {jsonRecord + jsonRecord[:200], "AMQ7468", "an unfinished record (AMQ7468)"},
		"console record being written":       {console + console[:len(console)-2], "AMQ7468", "a torn record (AMQ7468)"},
		"record without a message":           {"05/01/26 10:00:00 - Process(1.1) User(mqm) Program(x)\n" + strings.Repeat("-", 79) + "\n" + restart, "AMQ7467", "a torn record"},
		"an object within a text record":     {restart[:len(restart)-90] + "\n" + jsonRecord, "AMQ7468", "a torn record (AMQ7467)"},
		"a console line in a text record":    {restart[:len(restart)-90] + "\n" + console, "AMQ7468", "a torn record (AMQ7467)"},
		"two objects on one line":            {strings.TrimSuffix(jsonRecord, "\n") + jsonRecord, "AMQ7468 AMQ7468", ""},
		"object torn after a colon":          {`{"ibm_messageId":"AMQ7467I","ibm_arithInsert1":` + jsonRecord, "AMQ7468", "a torn record (AMQ7467)"},
		"object torn after a quote":          {`{"ibm_messageId":"AMQ7467I","message":"` + jsonRecord, "AMQ7468", "a torn record (AMQ7467)"},
		"object whose text has another ID":   {strings.Replace(jsonRecord, "AMQ7468I: ", "AMQ7467I: ", 1), "", "a record that contradicts itself (AMQ7468)"},
		"object with two message IDs":        {`{"ibm_messageId":"AMQ7467I",` + jsonRecord[1:], "", "a record that contradicts itself (AMQ7468)"},
		"console record torn":                {console[:60] + console, "AMQ7468", "a torn record (AMQ7468)"},
		"console record torn in its inserts": {console[:len(console)-5] + "\n" + console, "AMQ7468", "a torn record (AMQ7468)"},
		"line too long":                      {strings.Repeat("x", 3<<20) + "\n" + restart, "AMQ7467", "a record that is too long"},
		"record too long":                    {mediaUpToMessage + strings.Repeat("\nmore of it", 100_000) + "\n" + restart, "AMQ7467", "a record that is too long (AMQ7468)"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := scanAll(t, test.log)
			var ids, damage []string
			for _, r := range got.records {
				ids = append(ids, r.ID)
			}
			for _, d := range got.damage {
				text := d.Error()
				damage = append(damage, text[strings.Index(text, ": ")+2:])
			}
			if strings.Join(ids, " ") != test.ids || strings.Join(damage, ", ") != test.damage {
				t.Errorf("got records %q and damage %q, want %q and %q", ids, damage, test.ids, test.damage)
			}
		})
	}
}

// A container's own output is not damage. Inserts, the values listed in brackets after a
// message, may contain commas and parentheses.
func TestScanConsole(t *testing.T) {
	log := `2025-10-27 14:19:41.830 | 2025-10-27T19:19:41.829Z Creating queue manager QM1
2025-10-27 14:19:42.542 | 2025-10-27T19:19:41.943Z AMQ6287I: IBM MQ V9.4.4.0 (p944). [CommentInsert1(Linux (MQ Linux (ARM 64-bit platform) 64-bit)), CommentInsert2(/opt/mqm (Installation1)), CommentInsert3(9.4.4.0 (p944, x))]
2025-10-27 14:19:42.542 | 2025-10-27T19:19:42.002Z AMQ7374I: Log replay has started at '<0:0:0:4820> 0x00000000000012d4'. [ArithInsert1(1), ArithInsert2(4820), CommentInsert1(<0:0:0:4820> 0x00000000000012d4), CommentInsert2(2025-10-27T19:19:41.951000), CommentInsert3(S0000000.LOG)]
2025-10-27 14:19:42.755 | 2025-10-27T19:19:42.336Z CWWKE0001I: The server mqweb has been launched.
a line of the web server without a stamp
2025-10-27 14:19:43.044 | 2025-10-27T19:19:42.652Z AMQ9410I: Repository manager started.
{"host":"h","level":"INFO","message":"Started web server","type":"mq_containerlog"}
`
	got := scanAll(t, log)
	if len(got.damage) > 0 || len(got.records) != 3 {
		t.Fatalf("%d records, damage %v", len(got.records), got.damage)
	}
	want := [3]string{"Linux (MQ Linux (ARM 64-bit platform) 64-bit)", "/opt/mqm (Installation1)", "9.4.4.0 (p944, x)"}
	if got.records[0].Comment != want {
		t.Errorf("comment inserts: %q", got.records[0].Comment)
	}
	if at := got.records[1].Time; !at.Equal(time.Date(2025, 10, 27, 19, 19, 42, 2e6, time.UTC)) {
		t.Errorf("time = %v, want the second timestamp", at)
	}
	if got.records[2].Text != "AMQ9410I: Repository manager started." {
		t.Errorf("message text: %q", got.records[2].Text)
	}
}

// Parsing does not depend on language or encoding: Chinese and Japanese in UTF-8, GBK and
// Shift JIS, German in code pages 850 and 1252, and text without blanks.
func TestScanLanguages(t *testing.T) {
	// Each value holds the text before and after the extent name.
	prose := map[string][2]string{
		"Chinese":            {"启动队列管理器“QM1”所需的最旧日志文件为", "。"},
		"Chinese, GBK":       {"\xc6\xf4\xb6\xaf\xb6\xd3\xc1\xd0 QM1 \xce\xaa", "\xa1\xa3"},
		"Japanese":           {"キュー・マネージャー QM1 の始動に必要な最も古いログ・ファイルは", "です。"},
		"Japanese, SJIS":     {"\x83\x4c\x83\x85\x81\x5b QM1 \x83\x4f\x83\x58", "\x82\xc5\x82\xb7"},
		"Japanese, EUC":      {"\xa5\xad\xa5\xe5 QM1 \xa5\xb0", "\xa4\xc7"},
		"German, page 850":   {"Die \x84lteste Protokolldatei f\x81r QM1 ist ", "."},
		"German, Latin":      {"Die \xe4lteste Protokolldatei f\xfcr QM1 ist ", "."},
		"no blank around it": {"QM1：", "。"},
	}
	for name, text := range prose {
		t.Run(name, func(t *testing.T) {
			m := newMessage("AMQ7467", "", "2026-05-01 10:00:00", text[0]+"S0000128.LOG"+text[1])
			m.explanation = "ERKL\x8eRUNG: \xff\xfe { } -----"
			for _, log := range []string{m.asText(modernStyle), m.asText(textStyle{width: 20, indent: 22, date: "02.01.2006 15:04:05", release: 75, eol: "\r\n"}), m.asConsole(withCollector)} {
				got := scanAll(t, log)
				if len(got.records) != 1 || len(got.damage) > 0 {
					t.Fatalf("%d records, damage %v", len(got.records), got.damage)
				}
				r := got.records[0]
				extent, err := r.Extent()
				if err != nil || extent != "S0000128.LOG" || !r.BelongsTo("QM1") || r.BelongsTo("QM2") {
					t.Errorf("%q: %q, %v", r.Text, extent, err)
				}
			}
		})
	}
}

// A read error is yielded last, after the records that precede it.
func TestScanError(t *testing.T) {
	complete := restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle)
	readErr := errors.New("the disk is gone")
	var records, damages int
	var last error
	for _, err := range Scan(io.MultiReader(strings.NewReader(complete+complete[:80]), iotest.ErrReader(readErr))) {
		var d *Damage
		switch {
		case errors.As(err, &d):
			damages++
		case err == nil:
			records++
		default:
			last = err
		}
	}
	if records != 1 || damages != 1 || !errors.Is(last, readErr) {
		t.Errorf("got %d records, %d damaged parts and error %v; want 1, 1 and the read error", records, damages, last)
	}
	for range Scan(strings.NewReader(complete + complete)) {
		break // Scan must not call yield again
	}
}
