package extents

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/mqhk/mqhk/core/mq"
)

// A linear log gives each new extent the next number, in a file named Snnnnnnn.LOG. The
// log's control file holds the "extent list" (l.state.extents): the extents in use,
// oldest first. With Automatic or Archive log management, the file of an extent that no
// recovery needs is deleted, or is renamed to Rnnnnnnn.LOG and waits to be reused for a
// later extent.

// ignoreNoSpace returns nil if err means that the file system is full. It is used for
// files that can be created later.
func ignoreNoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// prepareNextLinear prepares the next extent of a linear log and returns its number. It
// uses a preallocated file, a file waiting for reuse or a new file, in that order.
func (l *Log) prepareNextLinear() (int, error) {
	number := l.state.first
	if n := len(l.state.extents); n > 0 {
		number = mq.WrapExtentNumber(l.state.extents[n-1].number + 1)
	}
	name := mq.ExtentName(number)
	switch err := l.checkUsable(name, mustBeEmpty); {
	case err == nil: // the file was preallocated
		return number, l.prepare(name, mustBeEmpty)
	case !errors.Is(err, fs.ErrNotExist):
		return 0, err
	}
	reused, err := l.reuse(name)
	if err != nil || reused {
		return number, err
	}
	if err := l.checkSpaceFor(name); err != nil {
		return 0, err
	}
	if err := l.prepare(name, mustBeEmpty); err != nil {
		return 0, err
	}
	l.stats.Created++
	return number, nil
}

// reuse takes a file that is waiting for reuse and gives it the new name. It reports
// whether such a file existed. The file is cleared first, so that a crash cannot leave
// old records under the new name.
func (l *Log) reuse(name string) (bool, error) {
	waiting, err := l.listReusable()
	if err != nil || len(waiting) == 0 {
		return false, err
	}
	from := reuseName(mq.ExtentName(waiting[0]))
	if err := l.prepare(from, mayHoldRecords); err != nil {
		return false, err
	}
	if err := l.disk.Rename(l.path(from), l.path(name)); err != nil {
		return false, err
	}
	l.stats.Reused++
	return true, l.disk.SyncDir(l.ActiveDir())
}

// superfluousCount returns how many of the oldest extents neither restart nor media
// recovery needs ("superfluous extents" in IBM's documentation).
func (l *Log) superfluousCount() int {
	oldestRequired, n := min(l.state.restart, l.state.media), 0
	// An extent is superfluous if the next one starts at or before the oldest required
	// position. A start of 0 means that the next extent has no record yet.
	for n+1 < len(l.state.extents) && l.state.extents[n+1].start != 0 && l.state.extents[n+1].start <= oldestRequired {
		n++
	}
	return n
}

// release removes superfluous extents from the extent list, oldest first, and then
// deletes their files or keeps them for reuse. It stops at the first extent whose file
// must stay: with Manual management any existing file, and with Archive management a file
// that is not marked as archived. The shortened list is saved before any file is changed.
func (l *Log) release() error {
	l.counts.valid = false
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return err
	}
	present := make(map[int]bool, len(existing))
	for _, n := range existing {
		present[n] = true
	}
	superfluous := l.superfluousCount()
	dropCount := 0
	var released []entry
	for ; dropCount < superfluous; dropCount++ {
		e := l.state.extents[dropCount]
		switch {
		case !present[e.number]: // deleted by the administrator
			continue
		case l.settings.Management == Automatic, l.settings.Management == Archive && e.archived:
			released = append(released, e)
			continue
		}
		break // this extent stays, and so do all later ones
	}
	before := l.state
	l.state.extents, l.state.released = l.state.extents[dropCount:], released
	if err := l.save(); err != nil {
		l.state.extents, l.state.released = before.extents, before.released
		return err
	}
	return l.recycle(released)
}

// recycle renames the files of released extents for reuse, until the number of files
// waiting for reuse is one less than the number of primary log files. It deletes the
// remaining files.
func (l *Log) recycle(released []entry) error {
	if len(released) == 0 {
		return nil
	}
	waiting, err := l.listNumbers(mq.ReuseExtent)
	if err != nil {
		return err
	}
	reusable := make(map[int]bool, len(waiting))
	for _, n := range waiting {
		reusable[n] = true
	}
	for _, e := range released {
		if len(reusable) < l.settings.Primary-1 && !reusable[e.number] {
			err = l.disk.Rename(l.path(e.name()), l.path(reuseName(e.name())))
			reusable[e.number] = true
		} else {
			err = l.remove(e.name())
			l.stats.Deleted++
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("releasing log extent %s: %w", e.name(), err)
		}
	}
	return l.disk.SyncDir(l.ActiveDir())
}
