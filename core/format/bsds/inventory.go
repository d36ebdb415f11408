package bsds

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Entry is a log data set together with the inventory table that lists it.
type Entry struct {
	Archived bool // listed as an archive log rather than an active log
	Copy     int  // 1 or 2
	Log      Log
}

// Location classifies a log position relative to the inventory.
type Location uint8

// Locations of a log position.
const (
	UnknownLocation Location = iota // unknown, or cannot be compared with the RBAs in the inventory
	InArchive                       // in an archive log, and possibly in an active log too
	InActive                        // only in an active log; not archived yet
	Dropped                         // older than the inventory, so its archive logs can no longer be used
	Missing                         // in a gap between two log data sets
	Ahead                           // beyond the end of the inventory
)

// String returns a description for messages.
func (l Location) String() string {
	return [...]string{"unclear", "in an archive log", "in an active log", "older than the inventory",
		"missing from the inventory", "beyond the end of the log"}[min(l, Ahead)]
}

// entryRef is an [Entry] that points into the report instead of copying the log.
type entryRef struct {
	archived bool
	logCopy  int
	log      *Log
}

func (r entryRef) toEntry() Entry { return Entry{Archived: r.archived, Copy: r.logCopy, Log: *r.log} }

// entryRefs iterates over the non-empty log data sets, archive logs first.
func (r *Report) entryRefs(yield func(entryRef) bool) {
	for _, table := range []struct {
		archived bool
		copies   *[Copies][]Log
	}{{archived: true, copies: &r.Archive}, {archived: false, copies: &r.Active}} {
		for i := range table.copies {
			logs := table.copies[i]
			for j := range logs {
				log := &logs[j]
				if log.Start.Known() && !log.isEmpty() && !yield(entryRef{archived: table.archived, logCopy: i + 1, log: log}) {
					return
				}
			}
		}
	}
}

// Logs iterates over the log data sets that have been written to, archive logs first.
func (r *Report) Logs(yield func(*Log) bool) {
	r.entryRefs(func(ref entryRef) bool { return yield(ref.log) })
}

// isEmpty reports whether the data set has never been written to.
func (l *Log) isEmpty() bool { return l.Status == New || l.Start.Zero() && l.End.Zero() }

func (l *Log) contains(rba RBA) bool {
	startOrder, ok := l.Start.Compare(rba)
	endOrder, endOK := l.End.Compare(rba)
	return ok && endOK && startOrder <= 0 && endOrder >= 0
}

// Containing returns every log data set whose range contains rba: archive logs first,
// copy 1 before copy 2. It does not check rba against Report.HighestWritten (the recorded
// end of the log), because the BSDS may update that value hours late (IBM manual topic
// q022440_).
func (r *Report) Containing(rba RBA) []Entry {
	var entries []Entry
	for ref := range r.entryRefs {
		if ref.log.contains(rba) {
			entries = append(entries, ref.toEntry())
		}
	}
	return entries
}

// Find returns the location of rba.
func (r *Report) Find(rba RBA) Location {
	entries := r.Containing(rba)
	switch {
	case !rba.Known():
		return UnknownLocation
	case len(entries) > 0 && entries[0].Archived:
		return InArchive
	case len(entries) > 0:
		return InActive
	}
	hasOlderLog := false
	hasNewerLog := false
	for ref := range r.entryRefs {
		order, ok := ref.log.Start.Compare(rba)
		if !ok {
			return UnknownLocation
		}
		hasOlderLog = hasOlderLog || order < 0
		hasNewerLog = hasNewerLog || order > 0
	}
	switch {
	case hasOlderLog && hasNewerLog:
		return Missing
	case hasNewerLog:
		return Dropped
	case hasOlderLog:
		return Ahead
	}
	return UnknownLocation
}

// Newest returns the newest log data set that is no longer being written. activeOnly is
// true if the inventory has it as an active log but not yet as an archive log. ok is
// false if there is no such data set.
//
// With each archive log, the queue manager also saves a snapshot of the BSDS. For such a
// snapshot activeOnly is always true, because it shows the log being offloaded as an
// active log that has just ended (IBM topic "Alternative site recovery").
func (r *Report) Newest() (newest Entry, activeOnly, ok bool) {
	var found entryRef
	for ref := range r.entryRefs {
		if !ref.archived && !r.IsClosed(ref.logCopy, *ref.log) {
			continue
		}
		if found.log == nil || found.log.End.Before(ref.log.End) {
			found = ref
		}
	}
	if found.log == nil {
		return Entry{}, false, false
	}
	return found.toEntry(), !found.archived, true
}

// IsClosed reports whether an active log of copy 1 or 2 has been used and is no longer
// being written: it was truncated, it ends at or below the highest RBA written, or another
// log continues it.
func (r *Report) IsClosed(logCopy int, log Log) bool {
	if !log.Start.Known() || log.isEmpty() {
		return false
	}
	// The log being written may have an "open end": all Fs in place of its end RBA or end
	// LRSN (the time-based log position of a queue-sharing group).
	hasEnd := !log.EndLRSN.IsOpenEnd() && !log.End.IsOpenEnd()
	writtenToEnd := hasEnd && r.HighestWritten.Known() && !r.HighestWritten.Before(log.End)
	if log.Truncated || writtenToEnd {
		return true
	}
	next, err := log.End.Add(1)
	return err == nil && slices.ContainsFunc(r.Active[logCopy-1], func(other Log) bool {
		return other.Start == next && !other.isEmpty()
	})
}

// Range is an inclusive range of log positions.
type Range struct{ From, To RBA }

// Coverage lists the log data sets that hold a range of one queue manager's log.
type Coverage struct {
	Range    Range
	Archives []Entry // all archive logs that overlap the range
	Actives  []Entry
	Gaps     []Range // parts of the range that are in no data set
}

// Cover returns the log data sets that overlap a range, and the gaps between them. A
// position counts as covered if either log copy holds it. Cover returns false if the
// range cannot be compared with the inventory.
func (r *Report) Cover(from, to RBA) (Coverage, bool) {
	if order, ok := from.Compare(to); !ok || order > 0 {
		return Coverage{}, false
	}
	cover := Coverage{Range: Range{from, to}}
	var overlapping []entryRef
	for ref := range r.entryRefs {
		startOrder, ok := ref.log.Start.Compare(to)
		endOrder, endOK := ref.log.End.Compare(from)
		switch {
		case !ok || !endOK:
			return Coverage{}, false
		case startOrder > 0 || endOrder < 0:
			continue
		case ref.archived:
			cover.Archives = append(cover.Archives, ref.toEntry())
		default:
			cover.Actives = append(cover.Actives, ref.toEntry())
		}
		overlapping = append(overlapping, ref)
	}
	cover.Gaps = gaps(cover.Range, overlapping)
	return cover, true
}

// gaps returns the parts of span that no data set covers.
func gaps(span Range, overlapping []entryRef) []Range {
	slices.SortStableFunc(overlapping, func(a, b entryRef) int { return cmp.Compare(a.log.Start.value, b.log.Start.value) })
	var gaps []Range
	firstUncovered := span.From
	end := span.To
	for _, ref := range overlapping {
		if firstUncovered.Before(ref.log.Start) {
			before, _ := ref.log.Start.Sub(1) // cannot underflow: Start is above next
			gaps = append(gaps, Range{firstUncovered, before})
		}
		if ref.log.End.Before(firstUncovered) {
			continue
		}
		if !ref.log.End.Before(end) {
			return gaps
		}
		firstUncovered, _ = ref.log.End.Add(1) // cannot overflow: End is below end
	}
	return append(gaps, Range{firstUncovered, end})
}

// MaxArchives is the maximum number of archive logs per copy that a BSDS records,
// regardless of the system parameter MAXARCH (IBM manual topic q006070_).
const MaxArchives = 1000

// Inventory summarizes the archive log table of one log copy.
type Inventory struct {
	Entries        int
	Oldest, Newest Log // by start RBA; zero if there are no entries
}

// Inventory summarizes the archive logs of copy 1 or 2.
func (r *Report) Inventory(logCopy int) Inventory {
	logs := r.archivesByAge(logCopy)
	if len(logs) == 0 {
		return Inventory{}
	}
	return Inventory{Entries: len(logs), Oldest: logs[0], Newest: logs[len(logs)-1]}
}

// archivesByAge returns the archive logs of copy 1 or 2, oldest first.
func (r *Report) archivesByAge(logCopy int) []Log {
	if logCopy < 1 || logCopy > Copies {
		return nil
	}
	logs := slices.Clone(r.Archive[logCopy-1])
	slices.SortStableFunc(logs, func(a, b Log) int { return cmp.Compare(a.Start.value, b.Start.value) })
	return logs
}

// EntryLifetime returns how long an entry stays in an inventory of the given capacity
// before newer entries overwrite it. For example, 1000 entries at 60 per hour last
// 16h40m. It returns false if the capacity or rate is invalid. The result is capped at
// the maximum Duration.
func EntryLifetime(capacity int, perHour float64) (time.Duration, bool) {
	if capacity < 0 || math.IsNaN(perHour) || perHour <= 0 {
		return 0, false
	}
	nanoseconds := float64(capacity) / perHour * float64(time.Hour)
	if nanoseconds >= math.MaxInt64 {
		return math.MaxInt64, true
	}
	return time.Duration(nanoseconds), true
}

// ArchivesSince returns the number of archive logs of copy 1 or 2 that ended after a
// time.
func (r *Report) ArchivesSince(logCopy int, since time.Time) int {
	count := 0
	for _, log := range r.archivesByAge(logCopy) {
		if log.EndTime.After(since) {
			count++
		}
	}
	return count
}
