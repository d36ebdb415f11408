package errlog

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// addScanSeeds adds complete and partly written records in every layout, zero bytes and
// byte order marks. The message builders are in helpers_test.go.
func addScanSeeds(f *testing.F) {
	f.Helper()
	restart, media := restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG"), mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG")
	restart.comment, restart.arith = [3]string{"QM1", "a (b, c)", "S0000128.LOG"}, [2]string{"7", "14.49"}
	for _, layout := range []Layout{Text, JSON, Console} {
		text := restart.format(layout, modernStyle)
		f.Add([]byte(text))
		f.Add([]byte(text[:len(text)/3] + media.format(layout, modernStyle)))
		f.Add([]byte(text[:len(text)/2] + "\x00\x00" + text))
	}
	f.Add([]byte(restart.asText(textStyle{width: 30, indent: 22, date: "02.01.2006 15:04:05", release: 70, eol: "\r\n"})))
	f.Add([]byte("\ufeff{\"ibm_messageId\":\"AMQ7467I\",\"message\":\"\\u00e4\\\\\"}"))
	f.Add([]byte("\xff\xfea\x00\n\x00\x00\xd8"))
	f.Add([]byte(strings.Repeat(`{"host":`, 50)))
}

// For any input, scanning terminates, records are well formed and in order, and the same
// records are found when the input is surrounded by valid ones.
func FuzzScan(f *testing.F) {
	addScanSeeds(f)
	valid := restartMessage("QM9", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle)
	f.Fuzz(func(t *testing.T, log []byte) {
		lastOffset := int64(-1)
		var ids []string
		for r, err := range Scan(bytes.NewReader(log)) {
			if d, ok := errors.AsType[*Damage](err); ok {
				if d.Error() == "" || d.Line < 1 || d.Offset < 0 {
					t.Errorf("invalid damage report: %+v", d)
				}
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			if r.Offset < lastOffset || r.Line < 1 || r.ID == "" || !strings.Contains(r.Text+r.ID, "AMQ") || len(r.Text) > maxLine {
				t.Errorf("invalid record %+v after offset %d", r, lastOffset)
			}
			// A parsed time in the year 1 may equal the zero time, so it is exempt.
			if (r.Clock == UTC || r.Clock == Local) == r.Time.IsZero() && r.Time.Year() != 1 {
				t.Errorf("time %v does not fit clock %d: only UTC and Local have a time", r.Time, r.Clock)
			}
			lastOffset = r.Offset
			ids = append(ids, r.ID)
			_, _ = r.Extent()
		}
		if len(log) > 1 && (log[0] >= 0xfe || log[0] == 0xef) {
			return // a byte order mark affects the whole log
		}
		// A valid record before the input must not change the result, and one after it
		// must always be found.
		var surroundedIDs []string
		for r, err := range Scan(io.MultiReader(strings.NewReader(valid), bytes.NewReader(log), strings.NewReader("\n"+valid))) {
			if err == nil {
				surroundedIDs = append(surroundedIDs, r.ID)
			}
		}
		n := len(surroundedIDs)
		if n < 2 || surroundedIDs[0] != "AMQ7467" || surroundedIDs[n-1] != "AMQ7467" {
			t.Fatalf("records %q when valid ones surround the input, which alone gives %q", surroundedIDs, ids)
		}
		if len(log) > 0 && log[len(log)-1] == '\n' && !slices.Equal(surroundedIDs[1:n-1], ids) {
			t.Errorf("records %q in the input alone, but %q when valid ones surround it", ids, surroundedIDs[1:n-1])
		}
	})
}

// Watermarks finds a queue manager's restart and media recovery points in its error logs,
// and returns each as a Mark. For any input, the extent of a Mark is the one named in the
// message that the Mark cites as its source. The same holds for its alternatives, which
// must name other extents.
func FuzzWatermarks(f *testing.F) {
	f.Add([]byte(restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle)), []byte(mediaMessage("QM1", "2026-05-01 10:00:01", "S0000104.LOG").asJSON(actualKeys)))
	f.Add([]byte(restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asConsole(withCollector)), []byte("\x00"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		marks, err := Watermarks("QM1", File{Name: "AMQERR01.LOG", Log: bytes.NewReader(first)}, File{Name: "AMQERR02.LOG", Log: bytes.NewReader(second)})
		if err != nil {
			t.Fatal(err)
		}
		for id, mark := range map[string]*Mark{"AMQ7467": marks.Restart, "AMQ7468": marks.Media} {
			if mark == nil {
				continue
			}
			if extent, err := mark.Source.Extent(); err != nil || extent != mark.Extent || !mark.Source.Is(id) || !mark.Source.BelongsTo("QM1") {
				t.Errorf("%s: %+v, %v", id, mark, err)
			}
			for _, alternative := range mark.Alternatives {
				if extent, err := alternative.Source.Extent(); err != nil || extent != alternative.Extent || extent == mark.Extent {
					t.Errorf("%s: invalid alternative %+v, %v", id, alternative, err)
				}
			}
		}
		if marks.Records > 0 && marks.Newest == nil {
			t.Error("Newest is nil although there are records")
		}
	})
}
