package archives

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// line is the log of one member from the oldest byte that its BSDS knows to its
// end, as segments with the data sets that they stand for, and from where on it is
// needed.
type line struct {
	member *zos.Member
	logs   *logmap.Map // nil: the BSDS was not read, and there is no line
	width  bsds.Width  // of its RBAs

	segments []recovery.Segment
	sets     []DataSet
	tops     []recovery.Position // the highest To up to each segment
	extents  []extent            // of all log data sets
	oldest   recovery.Position   // the first byte of all log data sets

	needs        []recovery.Need
	open         []finding.Finding
	uncatalogued []bsds.Log
}

func (l *line) say(code finding.Code, format string, args ...any) {
	if f := finding.About(l.member.Name, code, format, args...); !slices.Contains(l.open, f) {
		l.open = append(l.open, f)
	}
}

// build puts the log data sets into the order in which they were written: the
// copies of a range beside each other, what is missing between them as holes, and
// the active logs as the end. Those are one segment, which is being written: an
// active log never goes, whether it is archived or not. An archive that is gone, or
// of which nobody knows, is no piece of the line while active logs have its range:
// it can neither go nor be missed.
func (l *line) build() {
	pieces := l.pieces()
	actives := l.actives()
	order := make([]*piece, len(pieces))
	for i := range pieces {
		order[i] = &pieces[i]
	}
	slices.SortStableFunc(order, func(a, b *piece) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.copy, b.copy))
	})
	l.segments = make([]recovery.Segment, 0, len(pieces)+2)
	l.sets = make([]DataSet, 0, len(pieces)+2)
	active := active(actives)
	readable := readable(order, active)
	l.extents = extents(order, actives)
	if len(l.extents) > 0 {
		l.oldest = l.extents[0].from
	}
	next := l.oldest // the first byte behind all so far
	for i, p := range order {
		if p.from > next {
			l.addHoles(active, next, p.from-1)
		}
		next = max(next, behind(p.to))
		if p.state == logmap.Missing && p.log.Catalogued != bsds.No {
			l.uncatalogued = append(l.uncatalogued, p.log)
		}
		if p.state == logmap.Readable || twin(order, i) || !readable.hold(p.from, p.to) {
			l.add(p)
		}
	}
	l.addEnd(actives, active, next)
	l.pair()
	l.tops = make([]recovery.Position, len(l.segments))
	var top recovery.Position
	for i := range l.segments {
		top = max(top, l.segments[i].To)
		l.tops[i] = top
	}
}

// twin tells whether another copy of the same range can be read.
func twin(order []*piece, i int) bool {
	p := order[i]
	for j := max(i-1, 0); j < len(order) && j <= i+1; j++ {
		if q := order[j]; j != i && q.from == p.from && q.to == p.to && q.state == logmap.Readable {
			return true
		}
	}
	return false
}

// behind gives the byte after one.
func behind(p recovery.Position) recovery.Position {
	if p == ^recovery.Position(0) {
		return p
	}
	return p + 1
}

// addHoles adds what of a range no log data set of the BSDS holds.
func (l *line) addHoles(active spans, from, to recovery.Position) {
	for _, hole := range active.missing(from, to) {
		log := bsds.Log{Start: l.rba(hole.from), End: l.rba(hole.to)}
		l.segments = append(l.segments, recovery.Segment{
			ID: recovery.SegmentID{QueueManager: l.member.Name, Name: "RBA " + log.Start.String() + " to " + log.End.String()}, From: hole.from, To: hole.to, State: recovery.Absent,
		})
		l.sets = append(l.sets, DataSet{Log: log, Other: -1})
	}
}

// addEnd adds the active logs behind the newest archive as the end of the line. One
// that is STOPPED in every copy can't be read: what it alone holds is a hole.
func (l *line) addEnd(actives []*bsds.Log, active spans, next recovery.Position) {
	if len(actives) == 0 {
		return
	}
	newest := slices.MaxFunc(actives, func(a, b *bsds.Log) int { return cmp.Compare(a.Start.Value(), b.Start.Value()) })
	start, end := position(newest.Start), position(newest.End)
	if next < start {
		before := len(l.segments)
		l.addHoles(active, next, start-1)
		if len(l.segments) > before {
			next = behind(l.segments[len(l.segments)-1].To)
		}
	}
	switch {
	case next > end: // archived as well, and no other is begun: nobody knows what is written
	case !active.hold(start, end):
		l.addHoles(active, max(next, start), end)
	default:
		l.segments = append(l.segments, recovery.Segment{
			ID: l.id(newest.DataSet), From: next, To: end, State: recovery.Current, Opened: opened(newest), Bytes: l.written(next, end),
		})
		l.sets = append(l.sets, DataSet{Log: *newest, Other: -1})
	}
}

// written gives how many bytes are written of what is being written; 0: not known.
func (l *line) written(from, to recovery.Position) int64 {
	end := l.logs.Print.HighestWritten
	if latest := l.member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if end.Width() != l.width || position(end) < from {
		return 0
	}
	return size(from, min(position(end), to))
}

// pair finds the other copy of each data set.
func (l *line) pair() {
	for i := range l.sets {
		if i > 0 && l.sets[i].Copy > 0 && l.sets[i].Copy == l.sets[i-1].Copy && l.segments[i].From == l.segments[i-1].From && l.segments[i].To == l.segments[i-1].To {
			l.say(finding.ArchiveNamedTwice, "%s and %s are of copy %d and hold the same log", l.segments[i-1].ID.Name, l.segments[i].ID.Name, l.sets[i].Copy)
		}
		for j := i - 1; j <= i+1; j += 2 {
			if j < 0 || j >= len(l.sets) || l.sets[j].Copy == 0 || l.sets[i].Copy == 0 {
				continue
			}
			a, b := &l.segments[i], &l.segments[j]
			if a.From == b.From && a.To == b.To && b.State.Readable() {
				l.sets[i].Other = j
			}
		}
	}
}

// firstFrom gives the index of the first segment that begins at or behind a place;
// of one before all the first.
func (l *line) firstFrom(from recovery.Position) int {
	return sort.Search(len(l.segments), func(i int) bool { return l.segments[i].From >= from })
}

func (l *line) id(name string) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: l.member.Name, Name: strings.ToUpper(name)}
}

func (l *line) rba(p recovery.Position) bsds.RBA {
	rba, _ := bsds.NewRBA(uint64(p), l.width) // it came from one of that width, or is next to it
	return rba
}

func position(rba bsds.RBA) recovery.Position { return recovery.Position(rba.Value()) }

func size(from, to recovery.Position) int64 { return int64(min(to-from, 1<<62)) + 1 } //nolint:gosec // bounded
