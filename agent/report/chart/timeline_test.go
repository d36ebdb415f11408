package chart

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
)

// A timeline draws the log segments along an axis, oldest first. The cutoff (#) separates
// the segments that are deleted from those that are kept, and each recovery point is a
// mark (^) below the axis.
//
// In the sample report fixture.Figure1, the media recovery point (13:09:07) is early in
// the third journal receiver. The restart point (15:09:48) is in the fourth, shortly
// before the fifth was attached. The marks must be drawn at those positions.
func TestTimelineFigure1(t *testing.T) {
	target := fixture.Figure1().Targets[0]
	lines := Timeline(target.Charts[0], target.Segments, 78)
	axis := lines[2]
	if axis != "|...........|...........#===========|===========|===========|==========>" {
		t.Errorf("axis is %q, want the cutoff (#) after the second of six receivers", axis)
	}
	// These are the columns at which the receivers start. Each receiver is 12 columns
	// wide.
	third, fourth, fifth := 24, 36, 48
	for _, l := range lines[3:6] {
		column := strings.IndexAny(l, "^#")
		switch {
		case strings.Contains(l, "cut") && column == third:
		case strings.Contains(l, "media 13:09:07") && column > third && column < third+6:
		case strings.Contains(l, "restart 15:09:48") && column > fourth+6 && column < fifth:
		default:
			t.Errorf("unexpected marker at column %d in %q", column, l)
		}
	}
}

// For any chain of segments, all lines fit the width, and the cutoff and all recovery
// points (marks, drawn as ^) are shown.
func TestTimelineFits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 1200).Draw(t, "segments")
		width := rapid.IntRange(80, 200).Draw(t, "width")
		ch := record.Chart{Kind: "timeline", Cut: rapid.IntRange(0, n-1).Draw(t, "cut")}
		holdInterval := rapid.IntRange(1, 500).Draw(t, "hold interval")
		for i := range n {
			verdict := "keep"
			if i < ch.Cut { // Cut is the index of the oldest segment after the cutoff
				verdict = "delete"
				if i%holdInterval == 0 {
					verdict = "hold"
				}
			}
			ch.Points = append(ch.Points, record.TimelinePoint{Name: fmt.Sprintf("AMQA%06d", i), At: fmt.Sprintf("2026-05-28 %02d:%02d:00", i/60%24, i%60), Verdict: verdict})
		}
		for range rapid.IntRange(0, 3).Draw(t, "marks") {
			ch.Marks = append(ch.Marks, record.Mark{Kind: "media", Point: rapid.IntRange(0, n-1).Draw(t, "point"), At: "2026-05-28 01:00:30"})
		}
		lines := Timeline(ch, nil, width)
		if len(lines) > 60 {
			t.Fatalf("%d lines for %d segments, want at most 60", len(lines), n)
		}
		text := strings.Join(lines, "\n")
		for _, l := range lines {
			if len(l) > width {
				t.Fatalf("line has %d columns, limit is %d: %q", len(l), width, l)
			}
		}
		if got := strings.Count(text, "^"); got != len(ch.Marks) {
			t.Fatalf("%d carets for %d marks:\n%s", got, len(ch.Marks), text)
		}
		if (strings.Contains(text, "# cutoff") || strings.Contains(text, "cutoff: newer segments are kept #")) != (ch.Cut > 0) {
			t.Fatalf("Cut is %d; the cutoff must be shown if and only if Cut is positive:\n%s", ch.Cut, text)
		}
	})
}

// The chart has points for only 6 of the 1000 segments. The timeline must show how many
// segments each gap stands for, and how many are omitted in total.
func TestTimelineCountsOmittedSegments(t *testing.T) {
	target := fixture.LongChain().Targets[0]
	full := target.Charts[0]
	ch := record.Chart{Kind: "timeline", Cut: 3, Hidden: 994, Marks: []record.Mark{{Kind: "restart", Point: 3, At: "2026-04-21 15:02:11"}}}
	for _, i := range []int{0, 1, 956, 957, 998, 999} {
		ch.Points = append(ch.Points, full.Points[i])
	}
	text := strings.Join(Timeline(ch, target.Segments, 100), "\n")
	for _, want := range []string{"AMQA000001  954 more    AMQA000956", "AMQA000957  40 more     AMQA000998", "994 of 1000 segments are omitted"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestSplitTimestamp(t *testing.T) {
	for at, want := range map[string][2]string{
		"2026-05-27-13.59.00.000000": {"2026-05-27", "13.59.00"},
		"2026-05-27 13:59:00":        {"2026-05-27", "13:59:00"},
		"2026-05-27T13:59:00+02:00":  {"2026-05-27", "13:59:00"},
		"13:59:00":                   {"", "13:59:00"},
		"":                           {"", "-"},
	} {
		if date, clock := splitTimestamp(at); date != want[0] || clock != want[1] {
			t.Errorf("splitTimestamp(%q) = %q, %q; want %q, %q", at, date, clock, want[0], want[1])
		}
	}
}
