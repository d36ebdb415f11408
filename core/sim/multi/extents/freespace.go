package extents

import (
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// freeSpacer is a disk of limited size that can report its free space cheaply.
type freeSpacer interface {
	CachedFree(name string) (bytes int64, limited bool)
}

// fileCounts caches the counts of files in active/ until they change.
type fileCounts struct {
	valid                               bool
	extentFiles, preallocated, reusable int   // S files, preallocated S files, R files
	occupied                            int   // circular: names used by foreign files
	firstOccupied                       int   // linear: distance to the first such name, or 0
	occupiedErr                         error // the error for such a name
}

// FreeSpace returns how many bytes of records fit before the log is full, given the
// restart point and the end of the log. It counts the rest of the current extent and the
// further extents that the file limits and the file system allow. Space wasted at the end
// of an extent is not subtracted.
func (l *Log) FreeSpace(restart, end wal.LSN) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.state.extents)
	if n == 0 {
		return 0
	}
	rest := int64(0)
	if current := l.state.extents[l.currentIndex()]; current.start != 0 {
		rest = max(0, l.settings.extentCapacity()-int64(end-min(end, current.start)))
	}
	available, _ := l.availableExtents(restart)
	if n > 1 && l.state.extents[n-1].start == 0 {
		available++ // listed but still empty
	}
	return rest + int64(available)*l.settings.extentCapacity()
}

// LimitedByDisk reports whether [Log.FreeSpace] is limited by the file system rather than
// by the number of extents.
func (l *Log) LimitedByDisk(restart wal.LSN) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.state.extents) == 0 {
		return false
	}
	_, limited := l.availableExtents(restart)
	return limited
}

// OccupiedErr returns an error that wraps [ErrOccupied] if foreign files limit
// [Log.FreeSpace], or else nil.
func (l *Log) OccupiedErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.state.extents) == 0 {
		return nil
	}
	if !l.counts.valid {
		l.countFiles()
	}
	return l.counts.occupiedErr
}

// availableExtents returns how many more extents can be started, and whether the file
// system is the limit.
func (l *Log) availableExtents(restart wal.LSN) (extents int, limited bool) {
	available := max(0, l.settings.maxActive()-l.extentsFrom(restart))
	if !l.counts.valid {
		l.countFiles()
	}
	if free := l.counts.unoccupied(available); free < available {
		available, limited = free, true
	}
	if d, ok := l.disk.(freeSpacer); ok {
		if bytes, ok := d.CachedFree(l.ActiveDir()); ok {
			if possible := l.spareFiles(restart) + int(bytes/l.settings.fileSize()); possible < available {
				return possible, true
			}
		}
	}
	return available, limited
}

// unoccupied returns how many of the next n extents can be used despite foreign files.
func (f fileCounts) unoccupied(n int) int {
	if f.firstOccupied > 0 {
		n = min(n, f.firstOccupied-1)
	}
	return max(0, n-f.occupied)
}

// spareFiles returns the number of existing files that can become extents.
func (l *Log) spareFiles(restart wal.LSN) int {
	if l.settings.Kind == Circular {
		return max(0, l.counts.extentFiles-l.extentsFrom(restart))
	}
	return l.counts.preallocated + l.counts.reusable
}

// countFiles refreshes the cached counts. If active/ cannot be listed, it counts as
// empty.
func (l *Log) countFiles() {
	l.counts = fileCounts{valid: true}
	extentNumbers, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return
	}
	waiting, err := l.listReusable()
	if err != nil {
		return
	}
	l.counts.extentFiles, l.counts.reusable = len(extentNumbers), len(waiting)
	if l.settings.Kind == Circular {
		l.countOccupied(extentNumbers)
		return
	}
	last := l.state.extents[len(l.state.extents)-1].number
	for _, n := range extentNumbers {
		ahead := mq.ExtentDistance(last, n)
		switch {
		case ahead <= 0:
		default:
			switch err := l.checkUsable(mq.ExtentName(n), false); {
			case err == nil:
				l.counts.preallocated++
			case l.counts.firstOccupied == 0 || ahead < l.counts.firstOccupied:
				l.counts.firstOccupied, l.counts.occupiedErr = ahead, err
			}
		}
	}
}

// countOccupied counts the foreign files that have names of the ring.
func (l *Log) countOccupied(existing []int) {
	for _, n := range existing {
		if n >= l.settings.maxActive() || slices.ContainsFunc(l.state.extents, func(e entry) bool { return e.number == n }) {
			continue
		}
		if err := l.checkUsable(mq.ExtentName(n), true); err != nil {
			l.counts.occupied++
			l.counts.occupiedErr = err
		}
	}
	l.counts.extentFiles -= l.counts.occupied
}
