package recoverypoint

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// maxListed is the number of queues or units of work named in a message.
const maxListed = 5

// PinFindings reports what holds a lagging recovery point back: units of work for restart
// recovery, queues for media recovery. pointName is the platform's term, such as "startup
// recovery point".
func PinFindings(target, pointName string, kind recovery.NeedKind, need recovery.Need, pins []observe.Pin) []finding.Finding {
	matching := slices.DeleteFunc(slices.Clone(pins), func(p observe.Pin) bool { return p.Kind != kind || p.Segment != need.Name })
	if len(matching) == 0 {
		return nil
	}
	code, names := finding.PinnedByUnit, listPins(matching, "more unit", " of work")
	if kind == recovery.Media {
		code, names = finding.PinnedByQueue, listQueues(matching)
	}
	return []finding.Finding{finding.New(code, "%s: the %s is held at %s by %s", target, pointName, need.Name, strings.Join(names, ", "))}
}

// listQueues lists queues, deepest first. If there are many, empty ones are only counted,
// since their images cost nothing.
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

// listPins lists up to maxListed pins and counts the rest, as in "2 more units of work".
func listPins(pins []observe.Pin, noun, suffix string) []string {
	var names []string
	for _, p := range pins[:min(len(pins), maxListed)] {
		names = append(names, p.What)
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
