package extents

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// When a log is opened, the extent list in its control file may not match the files in
// the directory active/: older extents may have been restored, or the control file may be
// out of date. This file corrects the list by reading the headers of the files.
//
// "The list" is l.state.extents, oldest extent first. Both a list entry and a header have
// a start, which is the log position of the extent's first record. A start of 0 means
// that the extent holds no records, or none that the control file knows of.

// checkLogID checks that the newest extent belongs to the same log as the control file. A
// missing or unreadable extent is not an error here, because restart reports it.
func (l *Log) checkLogID() error {
	for i := len(l.state.extents) - 1; i >= 0; i-- {
		e := l.state.extents[i]
		if e.start == 0 {
			continue
		}
		if header, err := l.readHeader(e.name()); err == nil && header.Start != 0 && header.ID != l.state.id {
			return fmt.Errorf("%w: extent %s has log ID %s, the control file has %s", ErrForeign, e.name(), header.ID, l.state.id)
		}
		return nil
	}
	return nil
}

// rescan adds to the list the extents in active/ that directly precede or follow it,
// according to their headers. Older extents exist if they were restored, and newer ones
// if the control file is out of date.
func (l *Log) rescan() error {
	if l.state.kind == Circular {
		return l.rescanCircular()
	}
	if err := l.rescanOlder(); err != nil {
		return err
	}
	if err := l.rescanNewer(); err != nil {
		return err
	}
	return l.checkNoNewerExtents()
}

// checkNoNewerExtents checks that no extent with records is newer than the last extent in
// the list. The records of such an extent were confirmed to applications, so starting
// without it would silently lose messages.
func (l *Log) checkNoNewerExtents() error {
	// next is the first extent number that must not hold records of this log.
	next := l.state.first
	if n := len(l.state.extents); n > 0 {
		next = l.state.extents[n-1].number
		if last, err := l.headerOrZero(next); err != nil {
			return err
		} else if last.Start != 0 {
			next = mq.WrapExtentNumber(next + 1)
		}
	}
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return err
	}
	for _, number := range existing {
		if mq.ExtentDistance(next, number) < 0 {
			continue
		}
		header, err := l.headerOrZero(number)
		if err != nil {
			return err
		}
		if header.Start == 0 || header.ID != l.state.id {
			continue
		}
		if number == next {
			return l.gapError("newer extent %s does not continue its predecessor", mq.ExtentName(number))
		}
		return l.gapError("newer extent %s exists, but %s is missing", mq.ExtentName(number), mq.ExtentName(next))
	}
	return nil
}

// gapError returns the error for an out-of-date control file whose extent list cannot be
// connected to the newer extents on the disk.
func (l *Log) gapError(format string, args ...any) error {
	return &ControlError{Name: l.file.name, Err: fmt.Errorf("%w: the file is older than the log: "+format, append([]any{ErrGap}, args...)...)}
}

// rescanOlder walks back from the oldest extent in the list, and prepends each extent on
// disk that is the direct predecessor of the one after it.
func (l *Log) rescanOlder() error {
	if len(l.state.extents) == 0 {
		return nil
	}
	successor, err := l.headerOrZero(l.state.extents[0].number)
	var older []entry
	for err == nil && successor.Start != 0 && successor.ID == l.state.id {
		number := mq.WrapExtentNumber(l.state.extents[0].number - 1 - len(older))
		header, headErr := l.headerOrZero(number)
		if headErr != nil || !successor.Follows(header) {
			err = headErr
			break
		}
		older = append(older, entry{number: number, start: header.Start, archived: l.wasArchived(number, header.Start)})
		successor = header
	}
	slices.Reverse(older)
	l.state.extents = append(older, l.state.extents...)
	return err
}

// rescanNewer walks on from the newest extent in the list, and appends each extent on
// disk that is the direct successor of the one before it.
func (l *Log) rescanNewer() error {
	for {
		n := len(l.state.extents)
		if n == 0 {
			return nil
		}
		last, err := l.headerOrZero(l.state.extents[n-1].number)
		if err != nil || last.Start == 0 || last.ID != l.state.id {
			return err
		}
		number := mq.WrapExtentNumber(l.state.extents[n-1].number + 1)
		header, err := l.headerOrZero(number)
		if err != nil || !header.Follows(last) {
			return err
		}
		if l.state.extents[n-1].start == 0 {
			l.state.extents[n-1].start = last.Start
		}
		l.state.extents = append(l.state.extents, entry{number: number, start: header.Start})
	}
}

// headerOrZero returns the header of an extent, or a zero header if the extent is missing
// or invalid.
func (l *Log) headerOrZero(number int) (wal.SegmentInfo, error) {
	header, err := l.readHeader(mq.ExtentName(number))
	var damage *wal.DamageError
	if errors.As(err, &damage) {
		return wal.SegmentInfo{}, nil
	}
	return header, err
}

// wasArchived reports whether an extent was marked as archived before it was removed from
// the list. The control file remembers this for the extents in l.state.released, because
// a crash may have left their files in place.
func (l *Log) wasArchived(number int, start wal.LSN) bool {
	for _, e := range l.state.released {
		if e.number == number && e.start == start {
			return e.archived
		}
	}
	return false
}

// rescanCircular updates the list of a circular log whose control file is out of date. A
// circular log reuses its files, so newer extents may have overwritten extents in the
// list. The function compares the last extent in the list with the newest consecutive
// extents on disk (see newestChain):
//   - If it is one of them, the extents after it are appended. Entries whose files they
//     have overwritten are removed, along with all older entries.
//   - If it was overwritten itself, the extents on disk replace the list. The restart
//     then checks that they reach back far enough.
//   - If it is intact but the newer extents do not follow it, the result is an error: an
//     extent is missing, or the log was restored to an older state.
func (l *Log) rescanCircular() error {
	chain, err := l.newestChain()
	if err != nil || len(chain) == 0 {
		return err
	}
	list := l.state.extents
	// startedCount is the length of the list without the final entries that have no
	// records.
	startedCount := len(list)
	for startedCount > 0 && list[startedCount-1].start == 0 {
		startedCount--
	}
	if startedCount == 0 {
		l.state.extents = chain
		return nil
	}
	last, newest := list[startedCount-1], chain[len(chain)-1]
	if i := slices.Index(chain, last); i >= 0 {
		if newer := chain[i+1:]; len(newer) > 0 {
			l.state.extents = append(dropOverwritten(list[:startedCount], newer), newer...)
		}
		return nil
	}
	header, err := l.headerOrZero(last.number)
	switch {
	case err != nil:
		return err
	case newest.start <= last.start, header.Start == 0 || header.ID != l.state.id:
		return nil // restart reports the missing or damaged extent
	case header.Start == last.start:
		return l.gapError("newer extent %s exists, but its predecessor is missing", newest.name())
	}
	l.state.extents = chain
	return nil
}

// dropOverwritten returns the part of list after the last entry whose file was reused for
// an entry in newer.
func dropOverwritten(list, newer []entry) []entry {
	for i := len(list) - 1; i >= 0; i-- {
		if slices.ContainsFunc(newer, func(e entry) bool { return e.number == list[i].number }) {
			return slices.Clone(list[i+1:])
		}
	}
	return slices.Clone(list)
}

// newestChain returns the longest sequence of consecutive extents in active/ that ends
// with the newest extent of this log. The oldest extent comes first.
func (l *Log) newestChain() ([]entry, error) {
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return nil, err
	}
	headers := map[uint64]wal.SegmentInfo{} // by sequence number
	numbers := map[uint64]int{}
	newest := uint64(0)
	for _, number := range existing {
		header, err := l.headerOrZero(number)
		if err != nil {
			return nil, err
		}
		if header.Start == 0 || header.ID != l.state.id {
			continue
		}
		headers[header.Sequence], numbers[header.Sequence] = header, number
		newest = max(newest, header.Sequence)
	}
	var chain []entry
	for seq := newest; ; seq-- {
		header, ok := headers[seq]
		// Stop at a missing extent, or at one that is not the predecessor of the next.
		if !ok || seq < newest && !headers[seq+1].Follows(header) {
			break
		}
		chain = append(chain, entry{number: numbers[seq], start: header.Start})
		if seq == 0 {
			break
		}
	}
	slices.Reverse(chain)
	return chain, nil
}
