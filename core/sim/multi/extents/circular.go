package extents

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
)

// prepareNextCircular prepares the next file of a circular log and returns its number:
// the next primary file that restart does not need, or else a secondary file. The file's
// old entry and all older ones are dropped from the list first.
func (l *Log) prepareNextCircular() (int, error) {
	required := map[int]bool{}
	for _, e := range l.state.extents[l.indexOf(l.state.restart):] {
		required[e.number] = true
	}
	number, err := l.nextUsable(required)
	if err != nil {
		return 0, err
	}
	if err := l.unlistThrough(number); err != nil {
		return 0, err
	}
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return 0, err
	}
	if err := l.prepare(mq.ExtentName(number), true); err != nil {
		return 0, err
	}
	if !slices.Contains(existing, number) {
		l.stats.Created++
	}
	return number, nil
}

// nextUsable returns the next file that is not needed, skipping names occupied by foreign
// files.
func (l *Log) nextUsable(required map[int]bool) (int, error) {
	var occupiedErr error
	for {
		number := l.nextFree(required)
		if occupiedErr != nil && number >= l.settings.maxActive() {
			return 0, occupiedErr
		}
		err := l.checkUsable(mq.ExtentName(number), true)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return number, nil
		}
		if !errors.Is(err, ErrOccupied) {
			return 0, err
		}
		occupiedErr, required[number] = errors.Join(occupiedErr, err), true
	}
}

// nextFree returns the next primary file that is not needed, or else the first such
// secondary file.
func (l *Log) nextFree(required map[int]bool) int {
	last := -1
	for _, e := range l.state.extents {
		if e.number < l.settings.Primary {
			last = e.number
		}
	}
	for i := range l.settings.Primary {
		if n := (last + 1 + i) % l.settings.Primary; !required[n] {
			return n
		}
	}
	n := l.settings.Primary
	for required[n] {
		n++
	}
	return n
}

// unlistThrough durably drops an extent and all older ones from the list.
func (l *Log) unlistThrough(number int) error {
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

// dropSecondaries deletes all but keep of the secondary files that restart does not need,
// highest number first. Files beyond the limit in qm.ini are deleted regardless of keep.
func (l *Log) dropSecondaries(keep int) (int, error) {
	l.counts.valid = false
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return 0, err
	}
	existing = slices.DeleteFunc(existing, func(n int) bool { return n < l.settings.Primary })
	required := l.state.extents[l.indexOf(l.state.restart):]
	dropped := 0
	for _, n := range slices.Backward(existing) {
		if n < l.settings.maxActive() && len(existing)-dropped <= keep {
			break
		}
		if slices.ContainsFunc(required, func(e entry) bool { return e.number == n }) {
			continue
		}
		if l.checkUsable(mq.ExtentName(n), true) != nil {
			continue // a foreign file
		}
		if err := l.unlistThrough(n); err != nil {
			return dropped, err
		}
		if err := l.remove(mq.ExtentName(n)); err != nil {
			return dropped, err
		}
		dropped++
	}
	l.stats.Deleted += dropped
	if dropped == 0 {
		return 0, nil
	}
	return dropped, l.disk.SyncDir(l.ActiveDir())
}

// createMissingPrimaries creates primary files after their count was raised in qm.ini. If
// the file system is full, they are created later.
func (l *Log) createMissingPrimaries() error {
	l.counts.valid = false
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return err
	}
	for n := range l.settings.Primary {
		if slices.Contains(existing, n) || slices.ContainsFunc(l.state.extents, func(e entry) bool { return e.number == n }) {
			continue // present, or lost, which restart reports
		}
		if err := l.prepare(mq.ExtentName(n), false); err != nil {
			return ignoreNoSpace(err)
		}
		l.stats.Created++
	}
	return nil
}
