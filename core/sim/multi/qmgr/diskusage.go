package qmgr

import (
	"errors"
)

// spaceReporter is a disk that can report the size and usage of the file system that
// holds a file. limited is false if that file system has no size limit.
type spaceReporter interface {
	Space(name string) (size, used int64, limited bool)
	CachedSpace(name string) (size, used int64, limited bool)
}

// The reserve file occupies a little disk space in the data directory. When the file
// system is full, saveEndState deletes it to make space for recording how the queue
// manager ended.
const (
	reserveFile  = "sim-reserve"
	reserveBytes = 16 << 10
)

func (m *Manager) ensureReserveFile() error {
	if f, err := m.disk().Open(m.path(reserveFile)); err == nil {
		return f.Close()
	}
	return m.replaceFile(m.path(reserveFile), make([]byte, reserveBytes))
}

// diskUsage returns the total and used bytes of the file system that holds name, or zeros
// if unknown.
func (m *Manager) diskUsage(name string) (size, used int64) {
	if d, ok := m.disk().(spaceReporter); ok {
		if size, used, ok := d.Space(name); ok {
			return size, used
		}
	}
	return 0, 0
}

// Values for the parameter "always" of logDiskUsage.
const (
	evenIfUnchanged = true
	onlyIfChanged   = false
)

// logDiskUsage writes AMQ5782 (file system usage) to the error log for the data and log
// file systems. Unless always is set, it skips a file system whose usage has changed by
// less than five percentage points since the last message.
func (m *Manager) logDiskUsage(always bool) error {
	disk, ok := m.disk().(spaceReporter)
	if !ok {
		return nil
	}
	var errs error
	for _, dir := range []string{m.dataDir, m.currentConfig().logDir} {
		size, used, _ := disk.CachedSpace(dir) // recounting the files on every tick would be slow
		if size == 0 {
			continue
		}
		percent := int(used * 100 / size)
		if last, ok := m.currentState().LoggedUsage[dir]; ok && !always && max(last-percent, percent-last) < 5 {
			continue
		}
		errs = errors.Join(errs,
			// A1 is the percentage used, A2 the free space in MiB, and C1 the directory.
			m.logMessage("AMQ5782", Inserts{
				A1: int64(percent), Percent: float64(used) * 100 / float64(size),
				A2: max(0, size-used) >> 20, C1: m.site.Path(dir),
			}),
			ignoreDiskFull(m.updateState(func(state *savedState) { state.LoggedUsage = withEntry(state.LoggedUsage, dir, percent) })))
	}
	return errs
}

// withEntry returns a copy of a map with one entry set.
func withEntry(entries map[string]int, name string, value int) map[string]int {
	next := map[string]int{name: value}
	for n, v := range entries {
		if n != name {
			next[n] = v
		}
	}
	return next
}
