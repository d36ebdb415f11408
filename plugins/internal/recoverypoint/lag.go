package recoverypoint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

const day = 24 * time.Hour

// hasRecords reports whether a segment is part of the log, that is, neither unused nor
// waiting for reuse.
func hasRecords(s recovery.Segment) bool {
	return s.State != recovery.Empty && s.State != recovery.Reuse
}

// Oldest returns the oldest required range of the given kind. A required range is the
// part of the log that a recovery needs, and starts at that recovery's recovery point.
// behind is the number of segments after that point. known is false if the inventory has
// no such range.
//
// Some queue managers report only the older of their two recovery points, without saying
// which it is ([recovery.Published]). Oldest takes that as the media recovery point,
// since the restart recovery point is rarely older.
func Oldest(inventory recovery.Inventory, kind recovery.RangeKind) (required recovery.RequiredRange, behind int, known bool) {
	for _, candidate := range inventory.Required {
		if candidate.Kind == kind && (!known || candidate.From < required.From) {
			required = candidate
			known = true
		}
	}
	if !known && kind == recovery.Media {
		for _, candidate := range inventory.Required {
			if candidate.Kind == recovery.Published {
				required = candidate
				known = true
			}
		}
	}
	return required, segmentsAfter(inventory, required.From), known
}

func segmentsAfter(inventory recovery.Inventory, position recovery.Position) (count int) {
	for _, s := range inventory.Segments {
		if s.From > position && hasRecords(s) {
			count++
		}
	}
	return count
}

func findSegment(inventory recovery.Inventory, name string) (recovery.Segment, bool) {
	for _, s := range inventory.Segments {
		if s.ID.Name == name && name != "" {
			return s, true
		}
	}
	return recovery.Segment{}, false
}

func currentSegment(inventory recovery.Inventory) string {
	for _, s := range inventory.Segments {
		if s.State == recovery.Current {
			return s.ID.Name
		}
	}
	return ""
}

// UnchangedSince returns the time since which earlier runs have seen a recovery point in
// its current segment, the one named by required. seen lists their observations, oldest
// first. It returns false if there is no observation, or the latest one is of another
// segment.
func UnchangedSince(seen []observe.PastPoint, required recovery.RequiredRange) (time.Time, bool) {
	var since time.Time
	for _, s := range slices.Backward(seen) {
		if s.Kind != required.Kind {
			continue
		}
		if s.Segment != required.Name {
			break
		}
		since = s.At
	}
	return since, !since.IsZero()
}

// FormatAge formats a duration in hours and minutes, or in days if it is two days or
// more. For a duration that begins or ends now, see [FormatTimeAfter].
func FormatAge(d time.Duration) string {
	if d >= 2*day {
		return fmt.Sprintf("%d days", int(d/day))
	}
	d = d.Round(time.Minute)
	if d == 0 {
		return "less than a minute"
	}
	return strings.TrimSuffix(d.String(), "0s")
}

// FormatTimeAfter formats the time that is d after now, to the minute. A finding is stored and read
// hours later, so it gives this time and not the duration.
func FormatTimeAfter(now time.Time, d time.Duration) string {
	if now.IsZero() {
		return FormatAge(d) + " after this run"
	}
	return now.Add(d).Truncate(time.Minute).Format(time.RFC3339)
}

// AdviseOnLag returns the findings about lagging recovery points. If a warning among those of
// [Planner.Plan] says why images were left out, its remedy replaces the advice to record them:
// by hand, they would be just as useless or harmful.
func (t Terms) AdviseOnLag(lag, planned []finding.Finding) []finding.Finding {
	obstacle := slices.IndexFunc(planned, func(f finding.Finding) bool {
		return f.Code == finding.ImagesNotRecorded && f.Severity > finding.Info
	})
	if obstacle < 0 {
		return lag
	}
	advised := slices.Clone(lag)
	for i, f := range advised {
		isMediaPin := f.Code == finding.RecoveryPointPinned && f.Object != t.RestartPoint
		if isMediaPin || f.Code == finding.MediaPointNotMoving {
			advised[i].Remedy = planned[obstacle].Remedy
		}
	}
	return advised
}

// maxListed is the number of queues or units of work named in a message.
const maxListed = 5

// PinFindings returns a finding that names the pins of a recovery point, if it has any. A
// pin keeps a recovery point from advancing: a long-running unit of work for restart recovery,
// or a queue with an old media image for media recovery. Only pins in the segment where
// required starts are named. pointName is the platform's term, such as "startup recovery
// point".
func PinFindings(target, pointName string, kind recovery.RangeKind, required recovery.RequiredRange, pins []observe.Pin) []finding.Finding {
	matching := slices.DeleteFunc(slices.Clone(pins), func(p observe.Pin) bool { return p.Kind != kind || p.Segment != required.Name || p.IsShort })
	if len(matching) == 0 {
		return nil
	}
	remedy := "End or resolve the units of work. Media images do not move this point."
	names := listPins(matching, "more unit", " of work")
	if kind == recovery.Media {
		remedy = "Record images of the queues. A deep queue is written to the log in full."
		names = listQueues(matching)
	}
	return []finding.Finding{finding.New(finding.RecoveryPointPinned, "%s: the %s is kept at %s by %s",
		target, pointName, required.Name, strings.Join(names, ", ")).
		About(pointName).
		WithRemedy("%s", remedy)}
}

// listQueues lists queues, deepest first. If there are more than maxListed, the empty
// ones are only counted, since recording their images costs almost nothing.
func listQueues(pins []observe.Pin) []string {
	slices.SortStableFunc(pins, func(a, b observe.Pin) int { return cmp.Compare(b.Depth, a.Depth) })
	if len(pins) <= maxListed {
		return listPins(pins, "more queue", "")
	}
	empty := func(p observe.Pin) bool { return p.Depth == 0 }
	nonEmpty := slices.DeleteFunc(slices.Clone(pins), empty)
	names := listPins(nonEmpty, "more queue", " with messages")
	noun := "more queue"
	if len(nonEmpty) == 0 {
		noun = "queue"
	}
	return append(names, countItem(len(pins)-len(nonEmpty), noun, " without messages")...)
}

// listPins lists up to maxListed pins and counts the rest. For example, the noun "more
// unit" and the suffix " of work" give "2 more units of work".
func listPins(pins []observe.Pin, noun, suffix string) []string {
	var names []string
	for _, p := range pins[:min(len(pins), maxListed)] {
		names = append(names, p.Description)
	}
	return append(names, countItem(len(pins)-len(names), noun, suffix)...)
}

// countItem returns a list item such as "2 more queues", or no item if n is 0.
func countItem(n int, noun, suffix string) []string {
	if n == 0 {
		return nil
	}
	return []string{humanize.Count(n, noun) + suffix}
}
