package extents

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// Status holds the values of DISPLAY QMSTATUS LOG. Empty names, and sizes that do not
// apply to the log type or management, are displayed as blanks.
type Status struct {
	Kind       Kind       // LOGTYPE
	Management Management // empty for a circular log
	Path       string     // LOGPATH: the directory of the extents, which ends in "active"
	Primary    int        // LOGPRIM
	Secondary  int        // LOGSEC
	FilePages  int        // LOGEXTSZ, in 4 KiB pages

	Current  string // CURRLOG: the extent being written; empty for a circular log
	Restart  string // RECLOG: the oldest extent that restart needs; empty for a circular log
	Media    string // MEDIALOG: the oldest that media recovery needs; empty for a circular log
	Archived string // ARCHLOG: the oldest extent that has not been archived yet, if any

	// Sizes in MB, rounded up.
	ArchiveSize int64 // ARCHSZ: extents that no recovery needs but that are not archived
	MediaSize   int64 // MEDIASZ: extents that media recovery needs
	RestartSize int64 // RECSZ: extents that restart needs
	ReuseSize   int64 // REUSESZ: files waiting for reuse

	InUse    int // LOGINUSE: percent of the primary space that a restart needs
	Utilised int // LOGUTIL: the highest such percentage at recent checkpoints

	Started    time.Time // when the log was created
	StartedLSN wal.LSN   // log position of the first record

	SystemSize, SystemUsed int64 // size and used bytes of the file system (LOGFSSZ, LOGFSUSE); 0 if unlimited
}

// spaceReporter is a disk of limited size.
type spaceReporter interface {
	Space(name string) (size, used int64, limited bool)
}

// Status returns the status of the log, given the LSN of the next record.
func (l *Log) Status(end wal.LSN) Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Status{
		Kind: l.settings.Kind, Management: l.settings.Management, Path: l.ActiveDir(),
		Primary: l.settings.Primary, Secondary: l.settings.Secondary, FilePages: l.settings.FilePages,
		Started: l.state.created, StartedLSN: wal.First,
	}
	s.SystemSize, s.SystemUsed, _ = l.space()
	if len(l.state.extents) == 0 {
		return s
	}
	primaryBytes := int64(l.settings.Primary) * l.settings.extentCapacity()
	s.InUse = int(100 * int64(end-min(end, l.state.restart)) / primaryBytes)
	// recentDemand holds the number of extents that restart needed before each recent
	// checkpoint.
	s.Utilised = max(s.InUse, 100*slices.Max(append([]int{l.extentsFrom(l.state.restart)}, l.recentDemand...))/l.settings.Primary)
	s.RestartSize = l.megabytes(l.extentsFrom(l.state.restart))
	if l.settings.Kind == Linear {
		l.addLinearStatus(&s)
	}
	return s
}

// addLinearStatus fills in the fields that apply only to a linear log.
func (l *Log) addLinearStatus(s *Status) {
	s.Current = l.state.extents[l.currentIndex()].name()
	s.Restart = l.state.extents[l.indexOf(l.state.restart)].name()
	s.Media = l.state.extents[l.indexOf(l.state.media)].name()
	s.MediaSize = l.megabytes(l.extentsFrom(l.state.media))
	if waiting, err := l.listReusable(); err == nil {
		s.ReuseSize = l.megabytes(len(waiting))
	}
	if l.settings.Management != Archive {
		return
	}
	isUnarchived := func(e entry) bool { return !e.archived }
	if i := slices.IndexFunc(l.state.extents[:l.currentIndex()], isUnarchived); i >= 0 {
		s.Archived = l.state.extents[i].name()
	}
	unarchived := 0
	// Count among the oldest extents, which no recovery needs.
	for _, e := range l.state.extents[:l.superfluousCount()] {
		if isUnarchived(e) {
			unarchived++
		}
	}
	s.ArchiveSize = l.megabytes(unarchived)
}

// megabytes returns the size of a number of extents in MB, rounded up.
func (l *Log) megabytes(extents int) int64 {
	return (int64(extents)*l.settings.extentCapacity() + 1<<20 - 1) >> 20
}

func (l *Log) space() (size, used int64, limited bool) {
	if s, ok := l.disk.(spaceReporter); ok {
		return s.Space(l.ActiveDir())
	}
	return 0, 0, false
}

// Extent returns the name of the extent that contains the log position lsn, or false if
// the oldest extent starts after that position.
func (l *Log) Extent(lsn wal.LSN) (string, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.state.extents) == 0 || l.state.extents[0].start > lsn {
		return "", false
	}
	return l.state.extents[l.indexOf(lsn)].name(), true
}

// Current returns the name of the extent being written, or "".
func (l *Log) Current() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := l.currentIndex(); i >= 0 {
		return l.state.extents[i].name()
	}
	return ""
}

// Oldest returns the name of the oldest extent in the log's extent list, or "" if the
// list is empty.
func (l *Log) Oldest() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.state.extents) == 0 {
		return ""
	}
	return l.state.extents[0].name()
}

// RecoveryPoints returns the restart and media recovery LSNs of the last checkpoint.
func (l *Log) RecoveryPoints() (restart, media wal.LSN) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.restart, l.state.media
}
