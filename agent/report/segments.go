package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// addSegments adds the table of the target's segments. It has one row per [segmentRange]
// or, at level [EverySegment], one row per segment.
func addSegments(d *document, target record.Target, isDryRun bool, options Options) {
	if len(target.Segments) == 0 {
		return
	}
	title := capitalize(humanize.Plural(segmentNoun(target.Platform)))
	library := commonLibrary(target)
	if library != "" {
		title += " in library " + library
	}
	d.addHeading(2, title+", oldest first")
	if !isDryRun {
		target.Segments = slices.Clone(target.Segments)
		replaceVerdictsWithResults(target.Segments, target.Actions)
	}
	showManager := hasSeveralQueueManagers(target)
	qualify := func(manager, segmentLibrary, text string) string {
		if library == "" && segmentLibrary != "" {
			text = segmentLibrary + "/" + text
		}
		if showManager {
			text = manager + ": " + text
		}
		return text
	}
	if options.Detail >= EverySegment {
		d.addTable(verboseSegmentTable(target, qualify))
		return
	}
	t := table{header: []string{segmentNoun(target.Platform), "count", "size", "state", "verdict", "reason"}, rightAligned: []int{1, 2}}
	for _, r := range segmentRanges(target.Segments) {
		t.rows = append(t.rows, []cell{
			plain(qualify(r.QueueManager, r.Library, r.Name())), plain(formatRangeCount(r)), plain(segmentSize(r.Bytes)),
			plain(r.States), styled(verdictTone(r.Verdict), r.Verdict), plain(formatReason(r.Reason, r.Explanation)),
		})
	}
	d.addTable(t)
}

// formatRangeCount formats the number of segments in a range. For missing segments the
// number is a lower bound, because mqhk may not know all of them.
func formatRangeCount(r segmentRange) string {
	if r.Count > 1 && (r.Verdict == recovery.Lost.String() || r.Verdict == recovery.Keep.String() && r.States == "absent") {
		return "at least " + strconv.Itoa(r.Count)
	}
	return strconv.Itoa(r.Count)
}

// verboseSegmentTable returns a table with one row per segment. qualify adds the queue
// manager and the library to a segment's name where they are needed.
func verboseSegmentTable(target record.Target, qualify func(manager, library, text string) string) table {
	t := table{header: []string{segmentNoun(target.Platform), "opened", "size", "state", "verdict", "reason"}, rightAligned: []int{2}}
	for _, s := range target.Segments {
		t.rows = append(t.rows, []cell{
			plain(qualify(s.QueueManager, s.Library, s.Name)), plain(cmp.Or(s.Opened, "-")), plain(segmentSize(s.Bytes)),
			plain(s.State), styled(verdictTone(s.Verdict), s.Verdict), plain(formatReason(s.Reason, s.Explanation)),
		})
	}
	return t
}

func hasSeveralQueueManagers(target record.Target) bool {
	for _, segment := range target.Segments {
		if segment.QueueManager != target.Segments[0].QueueManager {
			return true
		}
	}
	return false
}

// formatReason joins a searchable reason code and its explanation.
func formatReason(reason, explanation string) string {
	if reason == "" || explanation == "" {
		return reason + explanation
	}
	return reason + ": " + explanation
}

// commonLibrary returns the IBM i library that contains all of the target's segments, or
// "" if there is no such library.
func commonLibrary(target record.Target) string {
	library := ""
	for i, segment := range target.Segments {
		if i > 0 && segment.Library != library {
			return ""
		}
		library = segment.Library
	}
	return library
}

// verdictTone returns the tone in which a verdict is shown. recovery.Defer means that
// no recovery needs the segment but something else prevents its deletion, such as a minimum
// age or a lagging remote journal. It does not imply an operator's hold in the ledger.
func verdictTone(verdict string) tone {
	if verdict == notDeleted || verdict == resultUnknown {
		return toneWarning
	}
	switch recovery.ParseVerdictKind(verdict) {
	case recovery.Delete, recovery.ArchiveDelete, recovery.Defer:
		return toneWarning
	case recovery.Lost:
		return toneError
	case recovery.Archived, recovery.Archive:
		return toneDim
	default:
		return toneGood
	}
}

// segmentRange is a sequence of consecutive segments with the same queue manager,
// library, verdict and reason.
type segmentRange struct {
	QueueManager string
	Library      string
	First, Last  string // names of the oldest and newest segment
	Count        int
	Bytes        int64 // total size
	Verdict      string
	Reason       string
	Explanation  string
	States       string // "saved", or "3 online, 5 saved" in order of first appearance
}

// segmentRanges partitions segments into the fewest ranges, preserving their order.
func segmentRanges(segments []record.Segment) []segmentRange {
	var ranges []segmentRange
	for _, alike := range repeat.Split(segments, inSameRange) {
		ranges = append(ranges, makeRange(alike))
	}
	return ranges
}

func inSameRange(a, b record.Segment) bool {
	return a.QueueManager == b.QueueManager && a.Library == b.Library &&
		a.Verdict == b.Verdict && a.Reason == b.Reason && a.Explanation == b.Explanation
}

func makeRange(segments []record.Segment) segmentRange {
	oldest := segments[0]
	r := segmentRange{
		QueueManager: oldest.QueueManager, Library: oldest.Library,
		First: oldest.Name, Last: segments[len(segments)-1].Name, Count: len(segments),
		Verdict: oldest.Verdict, Reason: oldest.Reason, Explanation: oldest.Explanation,
		States: summarizeStates(segments),
	}
	for _, segment := range segments {
		r.Bytes += segment.Bytes
	}
	return r
}

// summarizeStates returns the value of segmentRange.States for the given segments.
func summarizeStates(segments []record.Segment) string {
	var states []string
	counts := map[string]int{}
	for _, segment := range segments {
		if counts[segment.State]++; !slices.Contains(states, segment.State) {
			states = append(states, segment.State)
		}
	}
	if len(states) == 1 {
		return states[0]
	}
	for i, state := range states {
		states[i] = fmt.Sprintf("%d %s", counts[state], state)
	}
	return strings.Join(states, ", ")
}

// Name returns "FIRST .. LAST", or a single name.
func (r segmentRange) Name() string { return formatRange(r.First, r.Last) }

func formatRange(first, last string) string {
	if first == last {
		return first
	}
	return first + " .. " + last
}

// segmentSize formats the size of a segment. Segments are never empty, so 0 means that
// the size is unknown or the segment is not on the system.
func segmentSize(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return humanize.Bytes(bytes)
}
