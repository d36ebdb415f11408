package extents

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
)

// markerName is the name of a file that exists in the target directory for the duration
// of a migration. It contains the log's ID. If a migration finds this file with the ID of
// its own log, the other files in the directory are leftovers of an interrupted attempt
// and may be replaced.
const markerName = "migmqlog.part"

// Migrate implements the command migmqlog: it copies the log of a stopped queue manager
// from fromDir to toDir, and changes its type (circular or linear) or its management from
// the settings current to the settings target. The records and their positions (LSNs)
// stay the same. A new linear log gets all records. A new circular log gets the records
// that restart needs; if they do not fit, Migrate fails with [ErrFull].
//
// The control file is written last, so that an incomplete log cannot be opened. Then
// commit is called to update the configuration. The old log is unchanged. If toDir holds
// files other than leftovers of an earlier attempt, the error wraps fs.ErrExist.
func Migrate(d fsys.FS, fromDir, toDir string, current, target Settings, commit func() error) error {
	marker := path.Join(toDir, markerName)
	newLog, err := migrate(d, fromDir, toDir, current, target, func(l *Log) error {
		if err := l.checkTargetEmpty(); err != nil {
			return err
		}
		if err := d.MkdirAll(toDir); err != nil {
			return err
		}
		return fsys.Replace(d, marker, l.state.id[:])
	})
	if err == nil {
		err = commit()
	}
	if err == nil {
		err = errors.Join(d.Remove(marker), d.SyncDir(newLog.dir))
	}
	if err != nil {
		return fmt.Errorf("migrating the log in %s to %s: %w", fromDir, toDir, err)
	}
	return nil
}

// checkTargetEmpty checks that the new log's directory is empty or holds only leftovers
// of an earlier attempt.
func (l *Log) checkTargetEmpty() error {
	id, err := fsys.ReadAll(l.disk, path.Join(l.dir, markerName))
	switch {
	case err == nil && bytes.Equal(id, l.state.id[:]):
		return nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	for _, dir := range []string{l.dir, l.ActiveDir()} {
		names, err := l.disk.List(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// An attempt that was interrupted before it wrote the marker can leave only these
		// two names.
		if i := slices.IndexFunc(names, func(n string) bool { return n != ActiveName && n != markerName+fsys.TempSuffix }); i >= 0 {
			return fmt.Errorf("%w: %s", fs.ErrExist, path.Join(dir, names[i]))
		}
	}
	return nil
}

// migrate builds the new log in the target directory. Before it changes anything there,
// it calls claimTarget, which checks that the directory may be used and marks it as in
// use.
func migrate(d fsys.FS, fromDir, toDir string, current, target Settings, claimTarget func(*Log) error) (*Log, error) {
	old, err := Open(d, fromDir, current)
	if err != nil {
		return nil, err
	}
	newLog, toCopy, err := old.planMigration(toDir, target)
	if err != nil {
		return nil, err
	}
	if err := claimTarget(newLog); err != nil {
		return nil, err
	}
	if err := newLog.clearTarget(); err != nil {
		return nil, err
	}
	for i, e := range toCopy {
		if err := copyExtent(d, old.path(e.name()), newLog.path(newLog.state.extents[i].name())); err != nil {
			return nil, err
		}
	}
	if newLog.settings.Kind == Circular {
		if err := newLog.createMissingPrimaries(); err != nil {
			return nil, err
		}
	}
	if err := d.SyncDir(newLog.ActiveDir()); err != nil {
		return nil, err
	}
	return newLog, newLog.save()
}

// planMigration returns the new log and the old extents to copy into it. Extent numbers
// are kept if the log type stays the same.
func (l *Log) planMigration(toDir string, target Settings) (*Log, []entry, error) {
	toCopy := l.state.extents
	if n := len(toCopy); n > 0 && toCopy[n-1].start == 0 {
		toCopy = toCopy[:n-1] // the last extent holds no records yet
	}
	// The new log keeps the old log's extent size, first extent number and creation time.
	target.FilePages, target.First, target.Began = l.state.pages, l.state.first, l.state.created
	settings, err := target.normalize()
	if err != nil {
		return nil, nil, err
	}
	// A circular log needs only the extents from the restart point on.
	if settings.Kind == Circular && len(toCopy) > 0 {
		toCopy = toCopy[min(l.indexOf(l.state.restart), len(toCopy)-1):]
	}
	if settings.Kind == Circular && len(toCopy) > settings.maxActive() {
		return nil, nil, fmt.Errorf("%w: restart needs %d extents, but the limit is %d primary and %d secondary", ErrFull, len(toCopy), settings.Primary, settings.Secondary)
	}
	newLog := &Log{disk: l.disk, dir: toDir, settings: settings, state: l.state, file: &controlFile{disk: l.disk, name: path.Join(toDir, ControlName)}}
	newLog.state.kind, newLog.state.first, newLog.state.extents, newLog.state.released = settings.Kind, settings.First, nil, nil
	for i, e := range toCopy {
		if settings.Kind != l.state.kind {
			e = entry{number: mq.WrapExtentNumber(settings.First + i), start: e.start}
		}
		newLog.state.extents = append(newLog.state.extents, e)
	}
	if settings.Kind != l.state.kind && len(toCopy) > 0 {
		newLog.state.media = toCopy[0].start // the new log holds no earlier media image
	}
	return newLog, toCopy, nil
}

// clearTarget creates the new log's directory and removes leftovers of an earlier
// attempt. It removes the control file first, so that a partly cleared log cannot be
// opened.
func (l *Log) clearTarget() error {
	switch err := l.disk.Remove(l.file.name); {
	case err == nil:
		if err := l.disk.SyncDir(l.dir); err != nil {
			return err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := l.disk.MkdirAll(l.ActiveDir()); err != nil {
		return err
	}
	names, err := l.disk.List(l.ActiveDir())
	for _, name := range names {
		if err == nil {
			err = l.remove(name)
		}
	}
	return err
}

// copyExtent copies a file, durably.
func copyExtent(d fsys.FS, from, to string) error {
	source, err := d.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // read-only
	size, err := source.Size()
	if err != nil {
		return err
	}
	target, err := d.Create(to)
	if err != nil {
		return err
	}
	buf := make([]byte, min(size, 1<<20))
	for offset := int64(0); offset < size && err == nil; offset += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), size-offset)]
		if _, err = source.ReadAt(buf, offset); errors.Is(err, io.EOF) {
			err = nil
		}
		if err == nil {
			_, err = target.WriteAt(buf, offset)
		}
	}
	if err == nil {
		err = target.Sync()
	}
	return errors.Join(err, target.Close())
}

// An in-place migration builds the new log in the subdirectory stagingName. It then
// retires the old log: it moves the old control file into that subdirectory under the
// name retiredName, so that the old log can no longer be opened.
const (
	stagingName = "migmqlog"
	retiredName = "amqhlctl.old"
)

// MigrateInPlace is like [Migrate] but keeps the log's directory. It builds the new log
// in a staging directory, retires the old log, calls commit to update the configuration,
// and moves the new files in. From retirement until completion the log cannot be opened;
// after an interruption, repeat the call.
func MigrateInPlace(d fsys.FS, dir string, current, target Settings, commit func() error) error {
	staging := path.Join(dir, stagingName)
	// Remove the marker that an interrupted Migrate into this directory may have left.
	if err := d.Remove(path.Join(dir, markerName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("migrating the log in %s: %w", dir, err)
	}
	_, _, err := openControl(d, dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = checkInterrupted(d, dir, staging, target.Kind)
	case err == nil:
		err = stageAndRetire(d, dir, staging, current, target)
	}
	if err == nil {
		err = commit()
	}
	if err == nil {
		err = installStaged(d, staging, dir)
	}
	if err != nil {
		return fmt.Errorf("migrating the log in %s: %w", dir, err)
	}
	return nil
}

// checkInterrupted is called when dir has no control file. It returns nil if that is
// because an in-place migration to the log type kind was interrupted after it retired the
// old log.
func checkInterrupted(d fsys.FS, dir, staging string, kind Kind) error {
	_, retired, err := readControl(d, path.Join(staging, retiredName))
	if err != nil {
		return &ControlError{Name: path.Join(dir, ControlName), Err: fs.ErrNotExist}
	}
	_, staged, err := openControl(d, staging)
	switch {
	case err != nil:
		return err
	case staged.id != retired.id:
		return &ControlError{Name: path.Join(dir, ControlName), Err: fs.ErrNotExist}
	case staged.kind != kind:
		return fmt.Errorf("%w: finish the interrupted migration to %s first", ErrSettings, staged.kind)
	}
	return nil
}

// stageAndRetire builds the new log in staging and moves the old control file there.
func stageAndRetire(d fsys.FS, dir, staging string, current, target Settings) error {
	control, retired := path.Join(dir, ControlName), path.Join(staging, retiredName)
	// A stale retired file would make a lost control file look like an interrupted
	// migration.
	switch err := d.Remove(retired); {
	case err == nil:
		if err := d.SyncDir(staging); err != nil {
			return err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	noClaim := func(*Log) error { return nil } // only migrations use the staging directory
	if _, err := migrate(d, dir, staging, current, target, noClaim); err != nil {
		return err
	}
	if err := d.Rename(control, retired); err != nil {
		return err
	}
	return errors.Join(d.SyncDir(staging), d.SyncDir(dir))
}

// installStaged replaces the retired log with the staged one. It can be repeated after an
// interruption, because the control file moves last.
func installStaged(d fsys.FS, staging, dir string) error {
	_, state, err := openControl(d, staging)
	if err != nil {
		return err
	}
	keep := map[string]bool{}
	for _, e := range state.extents {
		keep[e.name()] = true
	}
	l := Log{disk: d, dir: dir}
	existing, err := d.List(l.ActiveDir())
	if err != nil {
		return err
	}
	staged, err := d.List(path.Join(staging, ActiveName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range existing {
		if _, _, err := mq.ParseExtent(name); err != nil || keep[name] {
			continue
		}
		if err := l.remove(name); err != nil {
			return err
		}
	}
	for _, name := range staged {
		if err := d.Rename(path.Join(staging, ActiveName, name), l.path(name)); err != nil {
			return err
		}
	}
	if err := d.SyncDir(l.ActiveDir()); err != nil {
		return err
	}
	if err := d.Rename(path.Join(staging, ControlName), path.Join(dir, ControlName)); err != nil {
		return err
	}
	if err := d.SyncDir(dir); err != nil {
		return err
	}
	// Leftovers are harmless, so errors are ignored.
	for _, name := range []string{retiredName, ActiveName, ""} {
		_ = d.Remove(path.Join(staging, name))
	}
	return nil
}
