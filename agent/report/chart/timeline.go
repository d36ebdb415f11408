package chart

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
	"github.com/mqhk/mqhk/core/recovery"
)

// A timeline shows a chain of segments from oldest to newest, under the times at
// which they were opened. Recovery points are marked below the line, and # marks the
// cutoff, before which segments are eligible for deletion:
//
//	10:16:01    11:35:52    12:46:49    14:02:04
//	AMQA0001    AMQA0002    AMQA0003    AMQA0004
//	|...........|...........#===========|=======>
//	                           ^ media 13:09:07

// slot is one position on the timeline. It shows either one segment (a "point" of the
// chart) or a gap, which stands for several consecutive segments that are omitted.
type slot struct {
	point      record.TimelinePoint
	index      int    // index in the chart's points; for omitted segments, that of the first
	omitted    int    // number of omitted segments; if not 0, only point.Verdict is set
	nextOpened string // when the next segment was opened; empty if unknown
}

// buildSlots returns a slot for each point of the chart and one for each gap where the
// chart omits segments. The size of a gap is taken from segments.
func buildSlots(ch record.Chart, segments []record.Segment) []slot {
	index := make(map[string]int, len(ch.Points)) // position in segments by name, or -1
	for _, point := range ch.Points {
		index[point.Name] = -1
	}
	for i := range segments {
		if _, shown := index[segments[i].Name]; shown {
			index[segments[i].Name] = i
		}
	}
	var result []slot
	for i, point := range ch.Points {
		if i > 0 {
			previous, current := ch.Points[i-1], point
			previousIndex, currentIndex := index[previous.Name], index[current.Name]
			// ch.Hidden is the total number of segments that the chart omits, so no gap
			// can be larger.
			if missing := currentIndex - previousIndex - 1; previousIndex >= 0 && currentIndex >= 0 && missing > 0 && missing <= ch.Hidden {
				gap := slot{point: record.TimelinePoint{Verdict: commonVerdict(segments[previousIndex+1 : currentIndex])}, index: i, omitted: missing}
				result = append(result, gap)
			} else {
				result[len(result)-1].nextOpened = current.At
			}
		}
		result = append(result, slot{point: point, index: i})
	}
	return result
}

// commonVerdict returns the verdict shared by all segments, or "".
func commonVerdict(segments []record.Segment) string {
	for _, segment := range segments {
		if segment.Verdict != segments[0].Verdict {
			return ""
		}
	}
	return segments[0].Verdict
}

// collapse replaces the middle of long runs of slots that have the same verdict with
// gaps, so that at most limit slots remain. The first and last slots, those on both sides
// of the cutoff and those with a recovery point are always kept, even if they exceed the
// limit.
func collapse(all []slot, ch record.Chart, limit int) []slot {
	if len(all) <= limit {
		return all
	}
	// ch.Cut is the index of the first point after the cutoff.
	mustKeep := map[int]bool{0: true, len(ch.Points) - 1: true, ch.Cut: true, ch.Cut - 1: true}
	for _, mark := range ch.Marks {
		mustKeep[mark.Point] = true
	}
	sameVerdict := func(i, j int) bool {
		return i >= 0 && j < len(all) && all[i].point.Verdict == all[j].point.Verdict
	}
	// First try to keep both ends of every run of equal verdicts as well.
	withRunEnds := mergeRuns(all, func(i int) bool {
		return mustKeep[all[i].index] && all[i].omitted == 0 || !sameVerdict(i-1, i) || !sameVerdict(i, i+1)
	})
	if len(withRunEnds) <= limit {
		return withRunEnds
	}
	return mergeRuns(all, func(i int) bool { return mustKeep[all[i].index] && all[i].omitted == 0 })
}

// mergeRuns replaces each run of two or more slots for which keep is false with one gap.
// keep is called with an index in all.
func mergeRuns(all []slot, keep func(int) bool) []slot {
	var result []slot
	for i := 0; i < len(all); {
		j := i
		for j < len(all) && !keep(j) {
			j++
		}
		switch {
		case j == i:
			result = append(result, all[i])
			i++
		case j == i+1:
			result = append(result, all[i])
			i = j
		default:
			result = append(result, mergeSlots(all[i:j]))
			i = j
		}
	}
	// A gap shows no time, so the slot before it has no known end.
	for i := range result {
		if i+1 < len(result) && result[i+1].omitted > 0 {
			result[i].nextOpened = ""
		}
	}
	return result
}

// mergeSlots returns the gap that stands for a run of slots. Its verdict is empty if
// their verdicts differ.
func mergeSlots(run []slot) slot {
	merged := slot{point: record.TimelinePoint{Verdict: run[0].point.Verdict}, index: run[0].index}
	for _, s := range run {
		merged.omitted += max(s.omitted, 1)
		if s.point.Verdict != merged.point.Verdict {
			merged.point.Verdict = ""
		}
	}
	return merged
}

// lineStyle is the character that draws a verdict, with its legend text.
type lineStyle struct {
	char    string
	meaning string
}

// mixedStyle draws a gap whose segments have different verdicts.
var mixedStyle = lineStyle{"-", "mixed verdicts"}

func styleFor(verdict string) lineStyle {
	switch verdict {
	case recovery.Delete.String():
		return lineStyle{".", "eligible for deletion"}
	case recovery.ArchiveDelete.String():
		return lineStyle{"o", "archive, then delete"}
	case recovery.Archive.String():
		return lineStyle{"+", "archive and keep"}
	case recovery.HoldBack.String():
		return lineStyle{"~", "held"}
	case recovery.Archived.String():
		return lineStyle{":", "required, in store only"}
	case recovery.Lost.String():
		return lineStyle{"!", "required but missing"}
	case recovery.Keep.String():
		return lineStyle{"=", "keep"}
	default:
		return mixedStyle
	}
}

// legend explains the line styles that were used.
func legend(drawn []slot) string {
	var parts []string
	seen := map[string]bool{}
	current := false
	for _, s := range drawn {
		style := styleFor(s.point.Verdict)
		if !seen[style.char] {
			seen[style.char] = true
			parts = append(parts, style.char+" "+style.meaning)
		}
		current = current || isCurrent(s)
	}
	if current {
		parts = append(parts, "> being written")
	}
	return strings.Join(parts, ";  ")
}

// isCurrent reports whether the slot shows the segment that is being written.
func isCurrent(s slot) bool { return s.point.State == recovery.Current.String() }

// splitTimestamp splits a timestamp into date and time of day, without the fraction of a
// second. The separator is "-" in Db2 for i (2026-05-27-13.59.00.000000) and a space or T
// elsewhere. Any other text is returned as the time, shortened if necessary.
func splitTimestamp(at string) (date, clock string) {
	at = plaintext.ASCII(at)
	const dateLength, fullLength = len(time.DateOnly), len(time.DateTime)
	if len(at) >= fullLength && at[4] == '-' && at[7] == '-' && strings.ContainsRune(" T-", rune(at[dateLength])) {
		return at[:dateLength], at[dateLength+1 : fullLength]
	}
	return "", cmp.Or(plaintext.TruncateLeft(at, fullLength), "-")
}

// maxTimelineRows is the number of rows above which long runs are collapsed.
const maxTimelineRows = 2

// Timeline draws a timeline chart in at most width columns. segments are all segments of
// the target, including those that the chart omits.
func Timeline(ch record.Chart, segments []record.Segment, width int) []string {
	all := buildSlots(ch, segments)
	slotWidth := maxSlotWidth(all)
	perRow := max((width-1)/slotWidth, 1)
	drawn := collapse(all, ch, maxTimelineRows*perRow)
	var lines []string
	lastDate := ""
	for from := 0; from < len(drawn); from += perRow {
		row := drawn[from:min(from+perRow, len(drawn))]
		if from > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, drawLabels(row, slotWidth, &lastDate)...)
		lines = append(lines, drawAxis(row, ch, slotWidth))
		lines = append(lines, drawMarks(row, ch, slotWidth, width)...)
	}
	lines = append(lines, "")
	for _, note := range timelineNotes(ch, all, drawn) {
		lines = append(lines, strings.Split(plaintext.Wrap(note, width), "\n")...)
	}
	return trimTrailingSpaces(lines)
}

// maxSlotWidth returns the width in which every slot is drawn: the longest name or time,
// plus two spaces.
func maxSlotWidth(all []slot) int {
	widest := len("99999 more")
	for _, s := range all {
		_, clock := splitTimestamp(s.point.At)
		widest = max(widest, len(plaintext.TruncateLeft(plaintext.ASCII(s.point.Name), nameWidth)), len(clock))
	}
	return widest + 2
}

// drawLabels returns the lines above the axis: dates (where they change), times and
// names. lastDate holds the date shown most recently.
func drawLabels(row []slot, slotWidth int, lastDate *string) []string {
	var dates, clocks, names strings.Builder
	for i, s := range row {
		if s.omitted > 0 {
			fmt.Fprintf(&names, "%-*s", slotWidth, fmt.Sprintf("%d more", s.omitted))
			fmt.Fprintf(&dates, "%-*s", slotWidth, "")
			fmt.Fprintf(&clocks, "%-*s", slotWidth, "")
			continue
		}
		date, clock := splitTimestamp(s.point.At)
		shown := ""
		if i == 0 || date != *lastDate {
			shown, *lastDate = date, date
		}
		fmt.Fprintf(&dates, "%-*s", slotWidth, shown)
		fmt.Fprintf(&clocks, "%-*s", slotWidth, clock)
		fmt.Fprintf(&names, "%-*s", slotWidth, plaintext.TruncateLeft(plaintext.ASCII(s.point.Name), nameWidth))
	}
	lines := []string{clocks.String(), names.String()}
	if strings.TrimSpace(dates.String()) != "" {
		lines = append([]string{dates.String()}, lines...)
	}
	return lines
}

// drawAxis draws the axis, with | at the start of each segment, # at the cutoff and // in
// a gap.
func drawAxis(row []slot, ch record.Chart, slotWidth int) string {
	var axis strings.Builder
	for _, s := range row {
		axis.WriteString(slotStartChar(s, ch))
		body := strings.Repeat(styleFor(s.point.Verdict).char, slotWidth-1)
		if s.omitted > 0 {
			middle := (slotWidth - 1) / 2
			body = body[:middle-1] + "//" + body[middle+1:]
		}
		if isCurrent(s) {
			body = body[:slotWidth-2] + ">"
		}
		axis.WriteString(body)
	}
	if !isCurrent(row[len(row)-1]) {
		axis.WriteString("|")
	}
	return axis.String()
}

// slotStartChar returns the character that starts a slot on the axis: # at the cutoff and
// | elsewhere.
func slotStartChar(s slot, ch record.Chart) string {
	if ch.Cut > 0 && s.index == ch.Cut && s.omitted == 0 {
		return "#"
	}
	return "|"
}

// drawMarks returns the lines below the axis: one for the cutoff and one for each
// recovery point in the row.
func drawMarks(row []slot, ch record.Chart, slotWidth, width int) []string {
	var lines []string
	for i, s := range row {
		if s.omitted > 0 {
			continue
		}
		if slotStartChar(s, ch) == "#" {
			lines = append(lines, markerLine(i*slotWidth, "#", "cutoff: newer segments are kept", width))
		}
		for _, mark := range ch.Marks {
			if mark.Point == s.index {
				column := i*slotWidth + 1 + int(relativePosition(s, mark.At)*float64(slotWidth-2))
				lines = append(lines, markerLine(column, "^", markText(mark), width))
			}
		}
	}
	return lines
}

func markText(mark record.Mark) string {
	date, clock := splitTimestamp(mark.At)
	return plaintext.TruncateLeft(strings.TrimSpace(plaintext.ASCII(mark.Kind)+" "+date), 40) + " " + clock
}

// relativePosition returns the position of a time within a slot, from 0 to 1, or 0.5 if
// the times cannot be compared.
func relativePosition(s slot, at string) float64 {
	layout, from, ok := parseTime(s.point.At)
	layoutTo, to, okTo := parseTime(s.nextOpened)
	layoutMark, markTime, okMark := parseTime(at)
	if !ok || !okTo || !okMark || layout != layoutTo || layout != layoutMark || !to.After(from) {
		return 0.5
	}
	return min(max(float64(markTime.Sub(from))/float64(to.Sub(from)), 0), 1)
}

// parseTime parses a time of day with an optional date. The result is used only to
// position the marks of recovery points. Local timestamps can repeat, so no decision may
// depend on them.
func parseTime(at string) (layout string, t time.Time, ok bool) {
	date, clock := splitTimestamp(at)
	clock = strings.ReplaceAll(clock, ".", ":")
	layout = time.TimeOnly
	if date != "" {
		layout, clock = time.DateTime, date+" "+clock
	}
	t, err := time.Parse(layout, clock)
	return layout, t, err == nil
}

// timelineNotes returns the legend, and notes on omitted segments and on recovery points
// outside the chain. all holds the slots before [collapse], and drawn those after it.
func timelineNotes(ch record.Chart, all, drawn []slot) []string {
	result := []string{legend(drawn)}
	// ch.Hidden already includes the gaps in all, so add only the segments that collapse
	// omitted.
	if omitted := ch.Hidden - countOmitted(all) + countOmitted(drawn); omitted > 0 {
		result = append(result, fmt.Sprintf("%d of %d segments are omitted from the middle of long runs.", omitted, len(ch.Points)+ch.Hidden))
	}
	for _, mark := range ch.Marks {
		if mark.Point < 0 || mark.Point >= len(ch.Points) {
			result = append(result, "Not in this chain: "+markText(mark)+".")
		}
	}
	if ch.Cut == 0 {
		result = append(result, "No cutoff: nothing is eligible for deletion.")
	}
	return result
}

func countOmitted(slots []slot) int {
	n := 0
	for _, s := range slots {
		n += s.omitted
	}
	return n
}
