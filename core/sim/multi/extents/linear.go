package extents

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/mqhk/mqhk/core/mq"
)

// ignoreNoSpace drops ENOSPC, for files that can be created later.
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
	switch err := l.checkUsable(name, false); {
	case err == nil:
		return number, l.prepare(name, false)
	case !errors.Is(err, fs.ErrNotExist):
		return 0, err
	}
	reused, err := l.reuse(name)
	if err != nil || reused {
		return number, err
	}
	if err := l.prepare(name, false); err != nil {
		return 0, err
	}
	l.stats.Created++
	return number, nil
}

// reuse renames a file that is waiting for reuse to name, and reports whether there was
// one. The file is cleared first, so that a crash cannot leave old records under the new
// name.
func (l *Log) reuse(name string) (bool, error) {
	waiting, err := l.listReusable()
	if err != nil || len(waiting) == 0 {
		return false, err
	}
	from := reuseName(mq.ExtentName(waiting[0]))
	if err := l.prepare(from, true); err != nil {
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
	keep, n := min(l.state.restart, l.state.media), 0
	for n+1 < len(l.state.extents) && l.state.extents[n+1].start != 0 && l.state.extents[n+1].start <= keep {
		n++
	}
	return n
}

// release removes the superfluous extents that the log management allows. The list is
// saved without them before their files are touched.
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
	n := 0
	var released []entry
	for ; n < superfluous; n++ {
		e := l.state.extents[n]
		switch {
		case !present[e.number]: // deleted by the administrator
			continue
		case l.settings.Management == Automatic, l.settings.Management == Archive && e.archived:
			released = append(released, e)
			continue
		}
		break
	}
	before := l.state
	l.state.extents, l.state.released = l.state.extents[n:], released
	if err := l.save(); err != nil {
		l.state.extents, l.state.released = before.extents, before.released
		return err
	}
	return l.recycle(released)
}

// recycle renames up to Primary-1 extents for reuse and deletes the rest.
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
