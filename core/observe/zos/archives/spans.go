package archives

import (
	"cmp"
	"slices"
	"sort"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// span is a part of the log, both ends included.
type span struct{ from, to recovery.Position }

// spans are parts of the log, by rising position, that neither meet nor overlap.
type spans []span

// union gives what some parts hold together.
func union(parts []span) spans {
	slices.SortFunc(parts, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var all spans
	for _, part := range parts {
		if n := len(all); n > 0 && part.from <= behind(all[n-1].to) {
			all[n-1].to = max(all[n-1].to, part.to)
			continue
		}
		all = append(all, part)
	}
	return all
}

// active gives what the active logs hold that can be read.
func active(actives []*bsds.Log) spans {
	var parts []span
	for _, log := range actives {
		if logmap.Active(log) == logmap.Readable {
			parts = append(parts, span{position(log.Start), position(log.End)})
		}
	}
	return union(parts)
}

// readable gives what active logs and archives hold that can be read.
func readable(pieces []*piece, active spans) spans {
	parts := make([]span, 0, len(pieces)+len(active))
	for _, p := range pieces {
		if p.state == logmap.Readable {
			parts = append(parts, span{p.from, p.to})
		}
	}
	return union(append(parts, active...))
}

// hold tells whether every byte of a range is held.
func (s spans) hold(from, to recovery.Position) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].from > from }) - 1
	return i >= 0 && s[i].to >= to
}

// missing gives what of a range is not held.
func (s spans) missing(from, to recovery.Position) []span {
	var holes []span
	for _, held := range s {
		if held.to < from || held.from > to {
			continue
		}
		if held.from > from {
			holes = append(holes, span{from, held.from - 1})
		}
		if held.to >= to {
			return holes
		}
		from = held.to + 1
	}
	return append(holes, span{from, to})
}

// extent is a range of the log as its data sets have it: archives, active logs, and
// copies of either.
type extent struct {
	span
	gone bool // no data set of it is there
}

// extents gives the ranges of all log data sets, by rising position.
func extents(order []*piece, actives []*bsds.Log) []extent {
	all := make([]extent, 0, len(order)+len(actives))
	for _, p := range order {
		all = append(all, extent{span{p.from, p.to}, p.state == logmap.Missing})
	}
	for _, log := range actives {
		all = append(all, extent{span{position(log.Start), position(log.End)}, logmap.Active(log) == logmap.Missing})
	}
	slices.SortFunc(all, func(a, b extent) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	merged := all[:0]
	for _, e := range all {
		if n := len(merged); n > 0 && merged[n-1].span == e.span {
			merged[n-1].gone = merged[n-1].gone && e.gone
			continue
		}
		merged = append(merged, e)
	}
	return merged
}

// back gives where the log data set begins that is so many older than the one that
// holds a place, or the oldest of them that is still there. One that is gone in between
// frees none before it: it may be uncatalogued only, and is to be looked for.
func (l *line) back(p recovery.Position, count int) recovery.Position {
	at := sort.Search(len(l.extents), func(i int) bool { return l.extents[i].from > p }) - 1
	if at < 0 || l.extents[at].to < p {
		return p
	}
	oldest := max(at-count, 0)
	for oldest < at && l.extents[oldest].gone {
		oldest++
	}
	return min(p, l.extents[oldest].from)
}
