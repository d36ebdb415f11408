package errlog

import (
	"slices"
	"time"
)

// candidate is a record that may be the newest, with the data needed to order it.
type candidate struct {
	FileRecord
	series *series
	pos    position
	extent string // the extent that a recovery point message names

	// afterReplay is set for a "started" message (AMQ8003) if the same start has already
	// logged messages about replaying the log. See laterLifecycleEvent.
	afterReplay bool
}

// newestTracker keeps the records of one series that could be the newest: by position, by
// UTC time, and by local date in each way of reading a date (day, month or year first).
//
// Records can be ordered in three ways:
//   - by position (file and offset), but only within one series;
//   - by UTC time, which not every record has;
//   - by local date, that is, the date and time of day in the writer's locale.
//
// These orders may disagree, because a clock can be set back, and because a local date
// such as 01/02/2018 can be read day first or month first (see dateOrder). Every record
// that is the newest in one of the orders is therefore kept as a candidate. The field
// Clock of a record says which kind of time it has: UTC, Local, Ambiguous or none.
type newestTracker struct {
	byPosition, byTime candidate // an empty slot has a nil series
	byDate             [numDateOrders]datedCandidate
}

// datedCandidate is a candidate with the time that its local date means in one dateOrder.
type datedCandidate struct {
	candidate
	date time.Time
}

// add tracks a record in every order that applies to it.
func (t *newestTracker) add(record *candidate) {
	t.addByPosition(record)
	switch {
	case record.Clock == UTC:
		t.addByTime(record)
	case record.Date != "":
		t.addByDate(record)
	}
}

// addWithoutAlternatives is a cheaper form of add for callers that do not need
// Mark.Alternatives. It tracks the record in only one order: by UTC time if it has one,
// and otherwise by position.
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

// candidates returns the candidates of all series. trackerOf selects one of the trackers
// of a series.
func (c *collector) candidates(trackerOf func(*series) *newestTracker) []candidate {
	var list []candidate
	for _, ser := range c.series {
		list = append(list, trackerOf(ser).candidates()...)
	}
	return list
}

// resolveDate tries to resolve an ambiguous local date using the other dates in its
// series. For example, 29/12/2018 shows that the day comes first.
func resolveDate(record candidate) candidate {
	if record.Clock == Ambiguous {
		record.Time, record.Clock = record.series.resolveLocalDate(record.Date)
	}
	return record
}

// compareTimes compares the UTC times of a and b if both have one, and otherwise their
// local times. known is false if a local time is missing or ambiguous.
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
// time.
//
// It is stricter than isCertainlyOlder(b, a): it returns false unless both records have a
// UTC time or both have a local time.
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

// lifecycleEvents are the messages that report the creation, start or end of a queue
// manager.
var lifecycleEvents = []Meaning{Created, Starting, Started, Ended}

// laterLifecycleEvent returns a lifecycle event that may be newer than the recovery point
// message mark, or nil. After such an event, mark may be out of date.
//
// During a start, MQ replays the log, then reports its recovery points, and only then
// writes "started", AMQ8003 (docs/development/evidence.md). That AMQ8003 would make the fresh points
// look out of date. If the replay messages were logged, they therefore count as the
// start, and AMQ8003 is ignored.
func (c *collector) laterLifecycleEvent(mark candidate) *FileRecord {
	for _, meaning := range lifecycleEvents {
		for _, event := range c.candidates(func(ser *series) *newestTracker { return &ser.newest[meaning] }) {
			event = resolveDate(event)
			if !event.afterReplay && !isCertainlyAfter(mark, event) {
				return &event.FileRecord
			}
		}
	}
	return nil
}

func newestOf(list []candidate) candidate {
	var found candidate
	for i, record := range list {
		record = resolveDate(record)
		if i == 0 || isNewer(record, found) {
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

// newestMark returns the newest recovery point with the given meaning, or nil. The result
// also records every reason to doubt that it is the newest; see [Mark].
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
