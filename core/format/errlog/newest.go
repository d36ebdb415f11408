package errlog

import (
	"slices"
	"time"
)

// This file finds the newest record of a kind, above all the newest recovery point
// ("mark"). Records can be ordered by their position in the files, by their UTC time or by
// their local date. These orders may disagree, because a clock can be set back and a local
// date such as 01/02/2018 can be read in several ways (see dateOrder). Every record that is
// the newest in one of the orders is therefore kept as a candidate.

// candidate is a record with the data needed to order it. Records can be ordered by
// position only within one series, that is, a log and its rotated copies.
type candidate struct {
	FileRecord
	series *series
	pos    position
	extent string // for recovery point messages

	afterReplay bool // afterReplay is set for a "started" message (AMQ8003) that follows the log replay messages of the same start.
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

func (t *newestTracker) add(record *candidate) {
	t.addByPosition(record)
	switch {
	case record.Clock == UTC:
		t.addByTime(record)
	case record.Date != "":
		t.addByDate(record)
	}
}

// addWithoutAlternatives is a cheaper form of add that tracks the record in only one
// order: by UTC time if it has one, and otherwise by position.
func (t *newestTracker) addWithoutAlternatives(record *candidate) {
	if record.Clock == UTC {
		t.addByTime(record)
	} else {
		t.addByPosition(record)
	}
}

func (t *newestTracker) addByPosition(record *candidate) {
	if t.byPosition.series == nil || !t.byPosition.pos.after(record.pos) {
		t.byPosition = *record
	}
}

func (t *newestTracker) addByTime(record *candidate) {
	old := &t.byTime
	if old.series == nil || record.Time.After(old.Time) || record.Time.Equal(old.Time) && record.pos.after(old.pos) {
		*old = *record
	}
}

func (t *newestTracker) addByDate(record *candidate) {
	for order, date := range parseDate(record.Date) {
		old := &t.byDate[order]
		if !date.IsZero() && (date.After(old.date) || date.Equal(old.date) && record.pos.after(old.pos)) {
			*old = datedCandidate{*record, date}
		}
	}
}

// candidates returns the tracked records without duplicates.
func (t *newestTracker) candidates() []candidate {
	var list []candidate
	add := func(record candidate) {
		same := func(o candidate) bool { return o.pos == record.pos }
		if record.series != nil && !slices.ContainsFunc(list, same) {
			list = append(list, record)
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
func resolveDate(record candidate) candidate {
	if record.Clock == Ambiguous {
		record.Time, record.Clock = record.series.resolveLocalDate(record.Date)
	}
	return record
}

// compareTimes compares the times of a and b, if they are comparable.
func compareTimes(a, b candidate) (order int, known bool) {
	if a.Clock == UTC && b.Clock == UTC {
		return a.Time.Compare(b.Time), true
	}
	aTime, aKnown := localTime(a)
	bTime, bKnown := localTime(b)
	return aTime.Compare(bTime), aKnown && bKnown
}

// localTime returns the local time of a record, if its date can be read in only one way.
func localTime(record candidate) (time.Time, bool) {
	if record.Clock == Local {
		return record.Time, true
	}
	if record.Date == "" {
		return time.Time{}, false
	}
	at, clock := record.series.resolveLocalDate(record.Date)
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

// laterLifecycleEvent returns a lifecycle event that may be newer than mark, or nil. MQ
// writes its first recovery points after log replay but before the "started" message,
// AMQ8003 (docs/evidence.md). If the replay messages were logged, they therefore count as
// the start, and AMQ8003 is ignored.
func (c *collector) laterLifecycleEvent(mark candidate) *FileRecord {
	for _, meaning := range lifecycleEvents {
		for _, event := range c.candidates(func(ser *series) *newestTracker { return &ser.newest[meaning] }) {
			if event = resolveDate(event); !event.afterReplay && !isCertainlyAfter(mark, event) {
				return &event.FileRecord
			}
		}
	}
	return nil
}

func newestOf(list []candidate) candidate {
	var found candidate
	for i, record := range list {
		if record = resolveDate(record); i == 0 || isNewer(record, found) {
			found = record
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
	for _, record := range list {
		sameExtent := func(r Alternative) bool { return r.Extent == record.extent }
		record = resolveDate(record)
		if record.extent != newest.extent && !isCertainlyOlder(record, newest) && !slices.ContainsFunc(mark.Alternatives, sameExtent) {
			mark.Alternatives = append(mark.Alternatives, Alternative{record.extent, record.FileRecord})
		}
	}
	mark.Damaged = newest.series.isDamagedAfter(newest.pos)
	mark.LaterLifecycleEvent = c.laterLifecycleEvent(newest)
	for _, record := range c.candidates(func(ser *series) *newestTracker { return &ser.rejected[meaning] }) {
		mark.NewerRejected = mark.NewerRejected || !isCertainlyOlder(resolveDate(record), newest)
	}
	return mark
}
