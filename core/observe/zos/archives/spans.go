package archives

import (
	"cmp"
	"slices"
	"sort"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// span is an inclusive range of log positions.
type span struct{ from, to recovery.Position }

// spans is a sorted list of spans that neither touch nor overlap.
type spans []span

// union merges spans that touch or overlap. It sorts parts in place.
func union(parts []span) spans {
	slices.SortFunc(parts, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var all spans
	for _, part := range parts {
		if n := len(all); n > 0 && part.from <= nextPosition(all[n-1].to) {
			all[n-1].to = max(all[n-1].to, part.to)
			continue
		}
		all = append(all, part)
	}
	return all
}

// activeSpans returns the spans that readable active logs cover.
func activeSpans(actives []*bsds.Log) spans {
	var parts []span
	for _, log := range actives {
		if logmap.ActiveLogState(log) == logmap.Readable {
			parts = append(parts, span{position(log.Start), position(log.End)})
		}
	}
	return union(parts)
}

// readableSpans returns the spans that readable active or archive logs cover.
func readableSpans(archives []*archiveLog, active spans) spans {
	parts := make([]span, 0, len(archives)+len(active))
	for _, archive := range archives {
		if archive.state == logmap.Readable {
			parts = append(parts, span{archive.from, archive.to})
		}
	}
	return union(append(parts, active...))
}

// covers reports whether s includes all of [from, to].
func (s spans) covers(from, to recovery.Position) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].from > from }) - 1
	return i >= 0 && s[i].to >= to
}

// missing returns the parts of [from, to] that s does not cover.
func (s spans) missing(from, to recovery.Position) []span {
	var gaps []span
	for _, covered := range s {
		if covered.to < from || covered.from > to {
			continue
		}
		if covered.from > from {
			gaps = append(gaps, span{from, covered.from - 1})
		}
		if covered.to >= to {
			return gaps
		}
		from = covered.to + 1
	}
	return append(gaps, span{from, to})
}

// logRange is the span of a log data set. Data sets with the same span, such as an active
// log and its archive copies, share one logRange.
type logRange struct {
	span
	isMissing bool // all its data sets are missing
}

// logRanges returns the distinct ranges of all archive and active logs, in log order.
func logRanges(archives []*archiveLog, actives []*bsds.Log) []logRange {
	all := make([]logRange, 0, len(archives)+len(actives))
	for _, archive := range archives {
		all = append(all, logRange{span{archive.from, archive.to}, archive.state == logmap.Missing})
	}
	for _, log := range actives {
		all = append(all, logRange{span{position(log.Start), position(log.End)}, logmap.ActiveLogState(log) == logmap.Missing})
	}
	slices.SortFunc(all, func(a, b logRange) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	merged := all[:0]
	for _, r := range all {
		if n := len(merged); n > 0 && merged[n-1].span == r.span {
			merged[n-1].isMissing = merged[n-1].isMissing && r.isMissing
			continue
		}
		merged = append(merged, r)
	}
	return merged
}

// startOfEarlierLog goes back count ranges from the range that contains p, and returns
// the start of the range that it reaches. If that range is missing, the next newer one
// that exists is used. If no range contains p, it returns p.
//
// A missing range on the way does not stop the search, because its data sets may only
// have been removed from the z/OS catalog and could still be found.
func (l *memberLog) startOfEarlierLog(p recovery.Position, count int) recovery.Position {
	index := sort.Search(len(l.ranges), func(i int) bool { return l.ranges[i].from > p }) - 1
	if index < 0 || l.ranges[index].to < p {
		return p
	}
	oldest := max(index-count, 0)
	for oldest < index && l.ranges[oldest].isMissing {
		oldest++
	}
	return min(p, l.ranges[oldest].from)
}
