package extents

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// With LogManagement=Archive, an administrator marks each extent as archived after
// copying it. Only then may the log release the extent, that is, delete or reuse its
// file. List indexes refer to the extent list in the control file, oldest extent first.

// MarkArchived implements SET LOG ARCHIVED. It accepts any extent except the current one,
// in any order, even if recovery still needs the extent or it is already marked. A marked
// extent that no recovery needs may be deleted or reused immediately, so the archive copy
// must be durable before the call.
func (l *Log) MarkArchived(name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, err := l.findArchivable(name)
	if err != nil {
		return fmt.Errorf("marking log extent %s as archived: %w", name, err)
	}
	if l.state.extents[i].archived {
		return nil
	}
	return l.markRange(i, i)
}

// MarkArchivedUpTo implements RESET QMGR TYPE(ARCHLOG): it marks an extent and all older
// ones as archived.
func (l *Log) MarkArchivedUpTo(name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, err := l.findArchivable(name)
	if err != nil {
		return fmt.Errorf("marking log extents up to %s as archived: %w", name, err)
	}
	return l.markRange(0, i)
}

// markRange marks the extents at the list indexes first to last, inclusive, as archived.
// It then releases the extents that were kept only because they had not been archived.
func (l *Log) markRange(first, last int) error {
	before := slices.Clone(l.state.extents)
	for i := first; i <= last; i++ {
		l.state.extents[i].archived = true
	}
	if err := l.save(); err != nil {
		l.state.extents = before
		return err
	}
	// The recovery points, and thus the extents that are still needed, are unknown until
	// the first checkpoint after Open.
	if !l.hasCheckpoint {
		return nil
	}
	return l.release()
}

// findArchivable returns the list index of the named extent, or an error if that extent
// may not be marked as archived.
func (l *Log) findArchivable(name string) (int, error) {
	if l.settings.Management != Archive {
		return 0, fmt.Errorf("%w: archiving requires LogManagement=%s", ErrLogType, Archive)
	}
	kind, number, err := mq.ParseExtent(strings.TrimSpace(name))
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w: %w", ErrName, err)
	case kind == mq.ReuseExtent:
		return 0, ErrReuse
	}
	for i, e := range l.state.extents {
		switch {
		case e.number != number:
		case i >= l.currentIndex():
			return 0, ErrCurrent
		default:
			return i, nil
		}
	}
	return 0, ErrNotFound
}

// currentIndex returns the list index of the extent being written, or -1 if the list is
// empty. It skips a last extent that is prepared but holds no records yet.
func (l *Log) currentIndex() int {
	i := len(l.state.extents) - 1
	if i > 0 && l.state.extents[i].start == 0 {
		i--
	}
	return i
}
