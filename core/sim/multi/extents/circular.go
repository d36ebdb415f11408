package extents

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
)

// A circular log overwrites a ring of files in turn; an extent is one use of such a file.
// The primary files, numbered from 0, always exist. Secondary files have the numbers
// after them, and are added when restart recovery needs all primary files. The extent
// list in the control file records the order in which the files were written. A foreign
// file is one that this log did not create.

// prepareNextCircular prepares the file for the next extent of a circular log and returns
// its number. It chooses the next primary file that restart does not need, or else a
// secondary file. Because the file is overwritten, its old entry and all older entries
// are first removed from the extent list.
func (l *Log) prepareNextCircular() (int, error) {
	required := map[int]bool{}
	for _, e := range l.state.extents[l.indexOf(l.state.restart):] {
		required[e.number] = true
	}
	number, err := l.nextUsable(required)
	if err != nil {
		return 0, err
	}
	if err := l.dropExtentsThrough(number); err != nil {
		return 0, err
	}
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return 0, err
	}
	if err := l.prepare(mq.ExtentName(number), mayHoldRecords); err != nil {
		return 0, err
	}
	if !slices.Contains(existing, number) {
		l.stats.Created++
	}
	return number, nil
}

// nextUsable returns the number of the next file that may be overwritten. It is like
// nextFree, but also skips foreign files, by adding their numbers to required. It fails
// if skipping them would exceed the configured number of files.
func (l *Log) nextUsable(required map[int]bool) (int, error) {
	var occupiedErr error
	for {
		number := l.nextFree(required)
		if occupiedErr != nil && number >= l.settings.maxActive() {
			return 0, occupiedErr
		}
		err := l.checkUsable(mq.ExtentName(number), mayHoldRecords)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return number, nil
		}
		if !errors.Is(err, ErrOccupied) {
			return 0, err
		}
		occupiedErr, required[number] = errors.Join(occupiedErr, err), true
	}
}

// nextFree returns the number of the next primary file in the ring that is not in
// required. If all primary files are required, it returns the number of the first
// secondary file that is not.
func (l *Log) nextFree(required map[int]bool) int {
	lastPrimary := -1
	for _, e := range l.state.extents {
		if e.number < l.settings.Primary {
			lastPrimary = e.number
		}
	}
	for i := range l.settings.Primary {
		if n := (lastPrimary + 1 + i) % l.settings.Primary; !required[n] {
			return n
		}
	}
	n := l.settings.Primary
	for required[n] {
		n++
	}
	return n
}

// dropExtentsThrough removes the extent with this number, and all older extents, from the
// extent list and saves the control file.
func (l *Log) dropExtentsThrough(number int) error {
	i := slices.IndexFunc(l.state.extents, func(e entry) bool { return e.number == number })
	if i < 0 {
		return nil
	}
	before := l.state.extents
	l.state.extents = slices.Clone(l.state.extents[i+1:])
	if err := l.save(); err != nil {
		l.state.extents = before
		return err
	}
	return nil
}

// deleteSecondaries deletes the secondary files that restart does not need, highest
// number first, until at most the given number of them remain. An unneeded file whose
// number is beyond the limit in qm.ini is always deleted. It returns the number of
// deleted files.
func (l *Log) deleteSecondaries(maxRemaining int) (int, error) {
	l.counts.valid = false
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return 0, err
	}
	existing = slices.DeleteFunc(existing, func(n int) bool { return n < l.settings.Primary })
	required := l.state.extents[l.indexOf(l.state.restart):]
	deleted := 0
	for _, n := range slices.Backward(existing) {
		if n < l.settings.maxActive() && len(existing)-deleted <= maxRemaining {
			break
		}
		if slices.ContainsFunc(required, func(e entry) bool { return e.number == n }) {
			continue
		}
		if l.checkUsable(mq.ExtentName(n), mayHoldRecords) != nil {
			continue // never delete a foreign file
		}
		if err := l.dropExtentsThrough(n); err != nil {
			return deleted, err
		}
		if err := l.remove(mq.ExtentName(n)); err != nil {
			return deleted, err
		}
		deleted++
	}
	l.stats.Deleted += deleted
	if deleted == 0 {
		return 0, nil
	}
	return deleted, l.disk.SyncDir(l.ActiveDir())
}

// createMissingPrimaries creates the additional primary files after LogPrimaryFiles was
// raised in qm.ini. If the file system is full, they are created later.
func (l *Log) createMissingPrimaries() error {
	l.counts.valid = false
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return err
	}
	for n := range l.settings.Primary {
		if slices.Contains(existing, n) || slices.ContainsFunc(l.state.extents, func(e entry) bool { return e.number == n }) {
			continue // the file exists, or it is listed but lost, which restart must report
		}
		if err := l.prepare(mq.ExtentName(n), mustBeEmpty); err != nil {
			return ignoreNoSpace(err)
		}
		l.stats.Created++
	}
	return nil
}
