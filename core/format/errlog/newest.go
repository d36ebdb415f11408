package errlog

import (
	"slices"
	"time"
)

// candidate is a record with the data needed to order it.
type candidate struct {
	FileRecord
	series *series
	pos    position
	extent string // for recovery point messages

	afterReplay bool // an AMQ8003 that follows the log replay messages of the same start
}

// newestTracker keeps the records of one series that could be the newest: by position, by
// UTC time, and by local date in each date order.
type newestTracker struct {
	byPosition, byTime candidate // unset while series is nil
	byDate             [numDateOrders]datedCandidate
}

type datedCandidate struct {
	candidate
	date time.Time
}

func (t *newestTracker) add(s *candidate) {
	t.addByPosition(s)
	switch {
	case s.Clock == UTC:
		t.addByTime(s)
	case s.Date != "":
		t.addByDate(s)
	}
}

// addSimple is a cheaper add for callers that do not need alternatives.
func (t *newestTracker) addSimple(s *candidate) {
	if s.Clock == UTC {
		t.addByTime(s)
	} else {
		t.addByPosition(s)
	}
}

func (t *newestTracker) addByPosition(s *candidate) {
	if t.byPosition.series == nil || !t.byPosition.pos.after(s.pos) {
		t.byPosition = *s
	}
}

func (t *newestTracker) addByTime(s *candidate) {
	old := &t.byTime
	if old.series == nil || s.Time.After(old.Time) || s.Time.Equal(old.Time) && s.pos.after(old.pos) {
		*old = *s
	}
}

func (t *newestTracker) addByDate(s *candidate) {
	for o, date := range parseDate(s.Date) {
		old := &t.byDate[o]
		if !date.IsZero() && (date.After(old.date) || date.Equal(old.date) && s.pos.after(old.pos)) {
			*old = datedCandidate{*s, date}
		}
	}
}

// candidates returns the tracked records without duplicates.
func (t *newestTracker) candidates() []candidate {
	var list []candidate
	add := func(s candidate) {
		same := func(o candidate) bool { return o.pos == s.pos }
		if s.series != nil && !slices.ContainsFunc(list, same) {
			list = append(list, s)
		}
	}
	add(t.byPosition)
	add(t.byTime)
	for _, dated := range &t.byDate {
		add(dated.candidate)
	}
	return list
}

// candidates returns the candidates of all series.
func (c *collector) candidates(trackerOf func(*series) *newestTracker) []candidate {
	var list []candidate
	for _, ser := range c.series {
		list = append(list, trackerOf(ser).candidates()...)
	}
	return list
}

// resolveDate resolves an ambiguous local date using the other dates in its series.
func resolveDate(s candidate) candidate {
	if s.Clock == Ambiguous {
		s.Time, s.Clock = s.series.resolve(s.Date)
	}
	return s
}

// compareTimes compares the times of a and b, if they are comparable.
func compareTimes(a, b candidate) (order int, known bool) {
	if a.Clock == UTC && b.Clock == UTC {
		return a.Time.Compare(b.Time), true
	}
	at, known := localTime(a)
	bt, bKnown := localTime(b)
	return at.Compare(bt), known && bKnown
}

func localTime(s candidate) (time.Time, bool) {
	if s.Clock == Local {
		return s.Time, true
	}
	if s.Date == "" {
		return time.Time{}, false
	}
	at, clock := s.series.resolve(s.Date)
	return at, clock == Local
}

// isNewer reports whether a is newer than b, by time and then by position.
func isNewer(a, b candidate) bool {
	if order, known := compareTimes(a, b); known && order != 0 {
		return order > 0
	}
	return a.series == b.series && a.pos.after(b.pos)
}

// isCertainlyOlder reports whether a is unambiguously older than b. Within a series it
// must be earlier by position and not later by time; across series it must be earlier by
// time.
func isCertainlyOlder(a, b candidate) bool {
	order, known := compareTimes(a, b)
	if a.series != b.series {
		return known && order < 0
	}
	return b.pos.after(a.pos) && (!known || order <= 0)
}

// isCertainlyAfter reports whether a was unambiguously written after b. Within a series
// it must be later by position and not earlier by time; across series it must be later by
// time. It returns false if the clocks differ or a time is unknown.
func isCertainlyAfter(a, b candidate) bool {
	order := a.Time.Compare(b.Time)
	switch {
	case a.Clock != b.Clock || a.Clock != UTC && a.Clock != Local:
		return false
	case a.series != b.series:
		return order > 0
	}
	return order >= 0 && a.pos.after(b.pos)
}

// lifecycleEvents separate one run of a queue manager from the next.
var lifecycleEvents = []Meaning{Created, Starting, Started, Ended}

// laterLifecycleEvent returns a lifecycle event that mark does not certainly follow, or
// nil. MQ writes its first recovery points between log replay and AMQ8003
// (docs/evidence.md), so the replay messages, if logged, mark the start instead.
func (c *collector) laterLifecycleEvent(mark candidate) *FileRecord {
	for _, meaning := range lifecycleEvents {
		for _, s := range c.candidates(func(ser *series) *newestTracker { return &ser.newest[meaning] }) {
			if s = resolveDate(s); !s.afterReplay && !isCertainlyAfter(mark, s) {
				return &s.FileRecord
			}
		}
	}
	return nil
}

func newestOf(list []candidate) candidate {
	var found candidate
	for i, s := range list {
		if s = resolveDate(s); i == 0 || isNewer(s, found) {
			found = s
		}
	}
	return found
}

// newest returns the newest record with the given meaning, or nil.
func (c *collector) newest(meaning Meaning) *FileRecord {
	list := c.candidates(func(ser *series) *newestTracker { return &ser.newest[meaning] })
	if len(list) == 0 {
		return nil
	}
	newest := newestOf(list).FileRecord
	return &newest
}

// newestMark returns the newest recovery point with the given meaning, or nil.
func (c *collector) newestMark(meaning Meaning) *Mark {
	list := c.candidates(func(ser *series) *newestTracker { return &ser.newest[meaning] })
	if len(list) == 0 {
		return nil
	}
	newest := newestOf(list)
	mark := &Mark{Extent: newest.extent, Source: newest.FileRecord}
	for _, s := range list {
		sameExtent := func(r Alternative) bool { return r.Extent == s.extent }
		s = resolveDate(s)
		if s.extent != newest.extent && !isCertainlyOlder(s, newest) && !slices.ContainsFunc(mark.Alternatives, sameExtent) {
			mark.Alternatives = append(mark.Alternatives, Alternative{s.extent, s.FileRecord})
		}
	}
	mark.Damaged = newest.series.isDamagedAfter(newest.pos)
	mark.LaterLifecycleEvent = c.laterLifecycleEvent(newest)
	for _, s := range c.candidates(func(ser *series) *newestTracker { return &ser.rejected[meaning] }) {
		mark.NewerRejected = mark.NewerRejected || !isCertainlyOlder(resolveDate(s), newest)
	}
	return mark
}
