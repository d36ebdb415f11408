package extents

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Log is the log of one queue manager. It consists of extents, which are fixed-size files
// in the subdirectory active/, and a control file. The control file holds the extent
// list, which names the extents in the order in which they were written.
//
// A checkpoint sets the restart point, which is the log position (LSN) from which a
// restart would read. "Restart needs" the extents from that point to the end of the log.
// See [Settings] for primary and secondary files.
//
// A Log is safe for concurrent use.
type Log struct {
	disk fsys.FS
	dir  string
	file *controlFile

	mu             sync.Mutex
	settings       Settings
	state          controlState // content of the control file
	hasCheckpoint  bool         // a checkpoint since Open has established the recovery points
	stats          FileStats    // since the last checkpoint
	startedExtents int          // extents started since the last checkpoint
	counts         fileCounts   // cached numbers of files in active/
	// recentDemand holds, for each of the last demandWindow checkpoints, the number of
	// extents that restart needed just before that checkpoint. The newest comes first.
	recentDemand []int
}

// FileStats counts the file operations between two checkpoints, as message AMQ7490
// reports them.
type FileStats struct{ Created, Reused, Deleted int }

// Create creates a log in dir, with its control file and all primary files. If a log
// exists there, the error wraps fs.ErrExist.
func Create(d fsys.FS, dir string, s Settings) (*Log, error) {
	settings, err := s.normalize()
	if err != nil {
		return nil, err
	}
	l := &Log{disk: d, dir: dir, settings: settings, file: &controlFile{disk: d, name: path.Join(dir, ControlName)}}
	l.state = controlState{kind: settings.Kind, pages: settings.FilePages, first: mq.WrapExtentNumber(settings.First), created: settings.Began}
	if _, err := rand.Read(l.state.id[:]); err != nil {
		return nil, fmt.Errorf("creating a log in %s: %w", dir, err)
	}
	if _, _, err := openControl(d, dir); !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("creating a log in %s: %w", dir, errors.Join(fs.ErrExist, err))
	}
	if err := d.MkdirAll(l.path("")); err != nil {
		return nil, fmt.Errorf("creating a log in %s: %w", dir, err)
	}
	if err := l.createPrimaryFiles(); err != nil {
		return nil, fmt.Errorf("creating a log in %s: %w", dir, err)
	}
	if err := l.save(); err != nil {
		return nil, fmt.Errorf("creating a log in %s: %w", dir, err)
	}
	return l, nil
}

// createPrimaryFiles creates the primary files. On failure it removes those it created.
func (l *Log) createPrimaryFiles() error {
	var created []string
	for i := range l.settings.Primary {
		name := mq.ExtentName(l.state.first + i)
		// If the queue manager manages a linear log, all files but the first start out as
		// spares, named Rnnnnnnn.LOG.
		if i > 0 && l.settings.Kind == Linear && l.settings.Management != Manual {
			name = reuseName(name)
		}
		err := l.checkUsable(name, mustBeEmpty)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			created = append(created, name)
			err = l.prepare(name, mustBeEmpty)
		}
		if err != nil {
			for _, name := range created {
				// A file that holds records (its Start is not 0) is never removed.
				if header, headErr := l.readHeader(name); headErr == nil && header.Start == 0 {
					err = errors.Join(err, l.remove(name))
				}
			}
			return err
		}
	}
	l.stats.Created = len(created)
	return nil
}

// Open opens an existing log without writing to it. If the control file is unusable, the
// error is a *[ControlError].
func Open(d fsys.FS, dir string, s Settings) (*Log, error) {
	file, state, err := openControl(d, dir)
	if err != nil {
		return nil, err
	}
	s.Kind, s.FilePages, s.First, s.Began = state.kind, state.pages, state.first, state.created
	settings, err := s.normalize()
	if err != nil {
		return nil, err
	}
	l := &Log{disk: d, dir: dir, file: file, settings: settings, state: *state}
	if err := l.checkLogID(); err != nil {
		return nil, &ControlError{Name: file.name, Err: err}
	}
	// A missing active directory is reported by restart, as a missing extent.
	if err := l.rescan(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return l, nil
}

// ID returns the random ID assigned when the log was created.
func (l *Log) ID() wal.ID { return l.state.id }

// Settings returns the settings in effect. Kind and FilePages are those that the log was
// created with; Primary, Secondary and Management can change at each [Open].
func (l *Log) Settings() Settings { return l.settings }

// ActiveDir returns the path of active/, the directory of the extents (LOGPATH).
func (l *Log) ActiveDir() string { return path.Join(l.dir, ActiveName) }

// path returns the path of an extent, given its file name, such as S0000007.LOG.
func (l *Log) path(name string) string { return path.Join(l.dir, ActiveName, name) }

// save writes the control file.
func (l *Log) save() error { return l.file.write(l.state.encode()) }

// Segments returns the extents in the extent list, oldest first. The name of each is its
// path.
func (l *Log) Segments() []wal.Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]wal.Segment, 0, len(l.state.extents))
	for _, e := range l.state.extents {
		list = append(list, wal.Segment{Name: l.path(e.name()), Start: e.start})
	}
	return list
}

// Open opens an extent by its path, as returned by [Log.Segments].
func (l *Log) Open(name string) (wal.Source, error) { return l.disk.Open(name) }

// NextSegment prepares the next extent, adds it to the extent list in the control file
// and returns it. The error wraps [ErrFull] if restart needs all allowed extents, or
// syscall.ENOSPC if the file system is full (AMQ6708). In both cases the log's records
// are unchanged.
func (l *Log) NextSegment(ctx context.Context) (wal.Layout, error) {
	if err := ctx.Err(); err != nil {
		return wal.Layout{}, context.Cause(ctx)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// If the last extent has no records yet, hand it out again instead of adding another.
	if n := len(l.state.extents); n > 0 && l.state.extents[n-1].start == 0 {
		return l.layout(l.state.extents[n-1].name(), mustBeEmpty), nil
	}
	number, err := l.prepareNext()
	if err != nil {
		return wal.Layout{}, fmt.Errorf("starting the next log extent: %w", err)
	}
	l.state.extents = append(l.state.extents, entry{number: number})
	if err := l.save(); err != nil {
		l.state.extents = l.state.extents[:len(l.state.extents)-1]
		return wal.Layout{}, fmt.Errorf("starting the next log extent: %w", err)
	}
	return l.layout(mq.ExtentName(number), mustBeEmpty), nil
}

// prepareNext chooses the next extent, prepares its file and returns its number.
func (l *Log) prepareNext() (int, error) {
	l.counts.valid = false
	if l.hasCheckpoint && l.extentsFrom(l.state.restart) >= l.settings.maxActive() {
		return 0, fmt.Errorf("%w: restart needs %d extents, but the limit is %d primary and %d secondary",
			ErrFull, l.extentsFrom(l.state.restart), l.settings.Primary, l.settings.Secondary)
	}
	if l.settings.Kind == Circular {
		return l.prepareNextCircular()
	}
	return l.prepareNextLinear()
}

// RecordStart saves the LSN (log position) of the first record of the last extent in the
// list. The caller calls it when it starts to write that extent.
func (l *Log) RecordStart(s wal.Segment) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.state.extents)
	if n == 0 || l.path(l.state.extents[n-1].name()) != s.Name {
		return fmt.Errorf("recording the start of log extent %s: not the last listed extent", s.Name)
	}
	l.state.extents[n-1].start = s.Start
	l.startedExtents++
	l.counts.valid = false
	return l.save()
}

// Values of the reuse argument of layout, prepare and checkUsable. They say what an
// existing file may contain.
const (
	mustBeEmpty    = false // the file must not contain records
	mayHoldRecords = true  // the file may contain old records of this log
)

// layout describes the file of an extent for package wal.
func (l *Log) layout(name string, reuse bool) wal.Layout {
	return wal.Layout{Name: l.path(name), Size: l.settings.extentCapacity(), Reuse: reuse}
}

// prepare allocates the file of an extent. With reuse set, it may clear a file that holds
// old records.
func (l *Log) prepare(name string, reuse bool) error {
	return wal.Prepare(l.disk, l.layout(name, reuse))
}

// checkUsable checks that an existing file may be used as an extent. With reuse set, it
// may hold old records of this log. Other programs can write to active/ too; if the file
// is one of theirs, the error wraps [ErrOccupied].
func (l *Log) checkUsable(name string, reuse bool) error {
	err := wal.CheckUsable(l.openNoFollow, l.layout(name, reuse), l.state.id)
	if errors.Is(err, ErrOccupied) {
		return &OccupiedError{Name: l.path(name), Err: err}
	}
	return err
}

// openNoFollow opens a file without following a symbolic link. It opens the file for
// writing, because only OpenWrite rejects links. On a read-only disk it opens the file
// normally.
func (l *Log) openNoFollow(name string) (wal.Source, error) {
	f, err := l.disk.OpenWrite(name)
	if errors.Is(err, fsys.ErrReadOnly) {
		return l.disk.Open(name)
	}
	return f, err
}

// readHeader reads the header of a file in active/.
func (l *Log) readHeader(name string) (wal.SegmentInfo, error) {
	return wal.ReadSegmentInfo(l.Open, l.path(name))
}

// remove deletes a file. A missing file is not an error.
func (l *Log) remove(name string) error {
	if err := l.disk.Remove(l.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// indexOf returns the index in the extent list of the last extent that starts at or
// before lsn, or 0 if there is no such extent. It skips an extent that has no records yet
// (its start is 0).
func (l *Log) indexOf(lsn wal.LSN) int {
	i := len(l.state.extents) - 1
	for i > 0 && (l.state.extents[i].start == 0 || l.state.extents[i].start > lsn) {
		i--
	}
	return max(0, i)
}

// extentsFrom returns the number of extents from the one that contains lsn to the end of
// the log.
func (l *Log) extentsFrom(lsn wal.LSN) int { return len(l.state.extents) - l.indexOf(lsn) }

// listNumbers returns the sorted numbers of one kind of file in active/: extents
// (Snnnnnnn.LOG) or files waiting for reuse (Rnnnnnnn.LOG).
func (l *Log) listNumbers(kind mq.ExtentKind) ([]int, error) {
	names, err := l.disk.List(l.ActiveDir())
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", l.ActiveDir(), err)
	}
	var found []int
	for _, name := range names {
		if fileKind, number, err := mq.ParseExtent(name); err == nil && fileKind == kind {
			found = append(found, number)
		}
	}
	slices.Sort(found)
	return found, nil
}

// listReusable returns the numbers of the files that are waiting for reuse. Circular and
// manually managed logs have none, even if files named Rnnnnnnn.LOG exist.
func (l *Log) listReusable() ([]int, error) {
	if l.settings.Management == Manual || l.settings.Kind == Circular {
		return nil, nil
	}
	existing, err := l.listNumbers(mq.ReuseExtent)
	return slices.DeleteFunc(existing, func(n int) bool {
		return l.checkUsable(reuseName(mq.ExtentName(n)), mayHoldRecords) != nil
	}), err
}

// reuseName returns the name of an extent while it waits for reuse: S0000007.LOG becomes
// R0000007.LOG.
func reuseName(name string) string { return string(mq.ReuseExtent) + name[1:] }
