package errlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var genManagerName = rapid.StringMatching(`[A-Za-z0-9._/%]{1,48}`)

// genWords generates the words of a message text. Some are not ASCII or not valid UTF-8.
// Others resemble the start or end of a record, but never form a real one.
var genWords = rapid.SliceOfN(rapid.OneOf(
	rapid.StringMatching(`[a-zäöüßéñ0-9]{1,14}`),
	rapid.StringMatching(`[日志文件队列管理器のです]{1,10}`),
	rapid.SampledFrom([]string{"(a)", "'b'", "100%", "[c],", "{d}", "- Process", "-----", "AMQ9999E:", "S0000001.LOG", "\xe4\xf6\xfc", "\x84\x94", "Z", "2026-05-01"}),
), 1, 30)

// drawMessage generates a random message; see testMessage in helpers_test.go.
func drawMessage(t *rapid.T) testMessage {
	m := testMessage{
		id:          "AMQ" + rapid.StringMatching(`[0-9]{4}`).Draw(t, "id"),
		severity:    rapid.SampledFrom([]string{"I", "W", "E", "S", "T"}).Draw(t, "severity"),
		at:          time.UnixMilli(rapid.Int64Range(1.5e12, 2e12).Draw(t, "at")).UTC(),
		manager:     genManagerName.Draw(t, "manager"),
		text:        strings.Join(genWords.Draw(t, "words"), " "),
		explanation: strings.Join(genWords.Draw(t, "explanation"), " "),
	}
	// arith and comment are the message's numeric and text inserts: the values that MQ
	// substitutes into the text and also lists separately.
	for i := range m.arith {
		m.arith[i] = rapid.SampledFrom([]string{"", "7", "-1", "14.49", "276849014"}).Draw(t, "arith")
	}
	for i := range m.comment {
		m.comment[i] = rapid.SampledFrom([]string{"", m.manager, "S0000104.LOG", "gua (10.1.1.36) (1480)", "a, b (c, [d])", "日志", "/a/b"}).Draw(t, "comment")
	}
	return m
}

// These are the numbers of blanks before the continuation lines of a text record's header.
const (
	unixIndent    = 20
	windowsIndent = 22
)

// Scan returns exactly the complete records, for any mix of layouts, line widths and torn
// (partly written) records.
func TestScanReturnsCompleteRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var log strings.Builder
		var want []Record
		sharesLineWithTorn := make(map[int]bool) // indexes in want of the records that start on the last line of a torn record
		for range rapid.IntRange(0, 12).Draw(t, "records") {
			m := drawMessage(t)
			style := textStyle{
				width:   rapid.IntRange(20, 120).Draw(t, "width"),
				indent:  rapid.SampledFrom([]int{unixIndent, windowsIndent}).Draw(t, "indent"),
				date:    rapid.SampledFrom([]string{"01/02/06 15:04:05", "02.01.2006 15:04:05", "1/2/2006 03:04:05 PM", "2006年01月02日 15時04分05秒"}).Draw(t, "date"),
				release: rapid.SampledFrom([]int{70, 75, 91}).Draw(t, "release"), // MQ 7.0, 7.5 or 9.1
				eol:     rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "eol"),
			}
			layout := rapid.SampledFrom([]Layout{Text, JSON, Console}).Draw(t, "layout")
			if layout == JSON {
				m.text, m.manager = strings.ToValidUTF8(m.text, "?"), strings.ToValidUTF8(m.manager, "?")
			}
			text := m.format(layout, style)
			if rapid.IntRange(0, 3).Draw(t, "tear") == 0 {
				// In one case out of four, write only the beginning of this record, and
				// then a complete record of the same layout, on the same or the next
				// line.
				maxLength := len(text) - 3 // cut off more than the line end
				if layout == Text {
					// A text record ends with a line of dashes. Keep fewer than
					// minTrailerWidth of them, or the record would be complete.
					maxLength = strings.LastIndex(text, "\n-----") + minTrailerWidth - 1
				}
				tornLength := rapid.IntRange(1, maxLength).Draw(t, "where")
				if layout == Console {
					// Cut before the message ID. A console message that is cut later,
					// but before its list of inserts, looks complete.
					tornLength = min(tornLength, strings.Index(text, "AMQ"))
				}
				log.WriteString(text[:tornLength])
				m = drawMessage(t)
				style.date = "01/02/06 15:04:05"
				if layout == JSON {
					m.text = strings.ToValidUTF8(m.text, "?")
				}
				text = m.format(layout, style)
				if rapid.Bool().Draw(t, "line") && layout != Console {
					log.WriteString("\n")
				} else {
					sharesLineWithTorn[len(want)] = true
				}
			}
			log.WriteString(text)
			want = append(want, m.wantRecord(layout, style))
		}
		got := scanAll(t, log.String())
		if len(got.records) != len(want) {
			t.Fatalf("got %d records, want %d; damage %v in\n%s", len(got.records), len(want), got.damage, log.String())
		}
		for i, r := range got.records {
			r = withoutPosition(r)
			if r.Layout == Text && sharesLineWithTorn[i] {
				// The record starts with its local date, which may have merged with
				// the torn text. Compare its time only if the record also has it in UTC.
				r.Date = want[i].Date
				if want[i].Clock != UTC {
					r.Time, r.Clock = want[i].Time, want[i].Clock
				}
			}
			if diff := cmp.Diff(want[i], r); diff != "" {
				t.Fatalf("%s\n%s", diff, log.String())
			}
		}
	})
}

// format formats the message in the given layout. The JSON and console layouts each have
// two variants. They do not use style.indent, so its random value serves to choose the
// variant.
func (m testMessage) format(layout Layout, style textStyle) string {
	switch layout {
	case JSON:
		return m.asJSON(style.indent == windowsIndent)
	case Console:
		return m.asConsole(style.indent == windowsIndent)
	default:
		return m.asText(style)
	}
}

// Watermarks returns the extents named by the newest restart recovery message and by the
// newest media recovery message. The messages are spread over three rotated error logs,
// and neither the extent numbers nor the order in which the files are passed may matter.
// formatMark is in marks_test.go.
func TestWatermarksReturnsNewest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		manager := genManagerName.Draw(t, "manager")
		at := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
		// The expected extents: index 0 for restart recovery, 1 for media recovery.
		var wantExtents [2]string
		var logs [3]strings.Builder
		// logs[0] is AMQERR01.LOG, the newest file. Writing starts in the oldest.
		file := 2
		for range rapid.IntRange(1, 30).Draw(t, "messages") {
			at = at.Add(time.Duration(rapid.IntRange(1, 1e7).Draw(t, "ms")) * time.Millisecond)
			extent := fmt.Sprintf("S%07d.LOG", rapid.IntRange(0, 9999999).Draw(t, "extent"))
			localTime := at.Format(time.DateTime)
			m, kind := restartMessage(manager, localTime, extent), 0
			if rapid.Bool().Draw(t, "media") {
				m, kind = mediaMessage(manager, localTime, extent), 1
			}
			m.at = at
			style := modernStyle
			style.release = rapid.SampledFrom([]int{75, 91}).Draw(t, "release")
			logs[file].WriteString(m.asText(style))
			if strings.Contains(manager, "S0") || strings.Contains(manager, "s0") {
				return // TestExtent covers names that look like extents
			}
			wantExtents[kind] = extent
			// In one case out of four, continue in the next newer file.
			file = max(0, file-rapid.SampledFrom([]int{0, 0, 0, 1}).Draw(t, "rotate"))
		}
		var files []File
		for _, i := range rapid.Permutation([]int{0, 1, 2}).Draw(t, "order") {
			files = append(files, File{Name: fmt.Sprintf("/q/AMQERR0%d.LOG", i+1), Log: strings.NewReader(logs[i].String())})
		}
		got, err := Watermarks(manager, files...)
		if err != nil {
			t.Fatal(err)
		}
		for i, mark := range []*Mark{got.Restart, got.Media} {
			want := wantExtents[i]
			if want == "" {
				want = "missing"
			}
			if formatMark(mark) != want {
				t.Fatalf("%s, want %s", formatMark(mark), want)
			}
		}
	})
}
