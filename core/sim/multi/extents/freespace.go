package extents

import (
	"io/fs"
	"slices"
	"syscall"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// This file calculates how much can still be written to the log. There are three limits:
// the number of extents that qm.ini allows, the free disk space, and foreign files. A
// foreign file is one that this log did not create. If it has the name of a future
// extent, that name is occupied and the log cannot use it.
//
// The parameter restart is the log position (LSN) from which a restart would read. The
// extents from there to the end of the log are in use and count towards the limit in
// qm.ini.

// freeSpacer is a disk of limited size that can report its free space cheaply.
type freeSpacer interface {
	CachedFree(name string) (bytes int64, limited bool)
}

// fileCounts caches the numbers of files in the log's directory, active/.
type fileCounts struct {
	valid bool // false once the files have changed

	extentFiles  int // files named Snnnnnnn.LOG
	preallocated int // linear log: empty Snnnnnnn.LOG files after the last extent
	reusable     int // linear log: Rnnnnnnn.LOG files, which are waiting for reuse

	// occupiedNames is the number of a circular log's file names that foreign files occupy.
	occupiedNames int
	// occupiedDistance is the distance from the last extent of a linear log to the first
	// occupied name: 1 if the very next name is occupied, and 0 if no name is.
	occupiedDistance int
	// occupiedErr describes an occupied name, if there is one.
	occupiedErr error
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
	freeInCurrent := int64(0)
	if current := l.state.extents[l.currentIndex()]; current.start != 0 { // start is 0 until an extent has a record
		freeInCurrent = max(0, l.settings.extentCapacity()-int64(end-min(end, current.start)))
	}
	available, _ := l.availableExtents(restart)
	if n > 1 && l.state.extents[n-1].start == 0 {
		available++ // the last extent is in the list but still empty
	}
	return freeInCurrent + int64(available)*l.settings.extentCapacity()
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

// availableExtents returns how many more extents can be started. limited reports whether
// free disk space or foreign files allow fewer extents than qm.ini does.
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

// checkSpaceFor returns an error that wraps [syscall.ENOSPC] if a new extent would not
// fit. It is much cheaper than a failed write, which an overdue checkpoint would
// otherwise repeat after every operation.
func (l *Log) checkSpaceFor(name string) error {
	if d, ok := l.disk.(freeSpacer); ok {
		if free, limited := d.CachedFree(l.ActiveDir()); limited && free < l.settings.fileSize() {
			return &fs.PathError{Op: "create", Path: l.path(name), Err: syscall.ENOSPC}
		}
	}
	return nil
}

// unoccupied returns how many of the next n extents can be used despite foreign files.
func (f fileCounts) unoccupied(n int) int {
	if f.occupiedDistance > 0 {
		n = min(n, f.occupiedDistance-1)
	}
	return max(0, n-f.occupiedNames)
}

// spareFiles returns the number of existing files that can be used for new extents, and
// so need no further disk space.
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
	reusable, err := l.listReusable()
	if err != nil {
		return
	}
	l.counts.extentFiles, l.counts.reusable = len(extentNumbers), len(reusable)
	if l.settings.Kind == Circular {
		l.countOccupied(extentNumbers)
		return
	}
	last := l.state.extents[len(l.state.extents)-1].number
	for _, n := range extentNumbers {
		distance := mq.ExtentDistance(last, n)
		if distance <= 0 {
			continue
		}
		switch err := l.checkUsable(mq.ExtentName(n), mustBeEmpty); {
		case err == nil:
			l.counts.preallocated++
		case l.counts.occupiedDistance == 0 || distance < l.counts.occupiedDistance:
			l.counts.occupiedDistance, l.counts.occupiedErr = distance, err
		}
	}
}

// countOccupied counts the foreign files that occupy file names of a circular log.
func (l *Log) countOccupied(existing []int) {
	for _, n := range existing {
		// Skip numbers that the circular log never uses, and the log's own extents.
		if n >= l.settings.maxActive() || slices.ContainsFunc(l.state.extents, func(e entry) bool { return e.number == n }) {
			continue
		}
		if err := l.checkUsable(mq.ExtentName(n), mayHoldRecords); err != nil {
			l.counts.occupiedNames++
			l.counts.occupiedErr = err
		}
	}
	l.counts.extentFiles -= l.counts.occupiedNames
}
