package extents

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
)

// An in-place migration builds the new log in the stagingName directory and moves the old
// control file there as retiredName.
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
	if err := d.Remove(path.Join(dir, markerName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("migrating the log in %s: %w", dir, err)
	}
	_, _, err := openControl(d, dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = checkInterrupted(d, dir, staging, target.Kind)
	case err == nil:
		err = retire(d, dir, staging, current, target)
	}
	if err == nil {
		err = commit()
	}
	if err == nil {
		err = moveIn(d, staging, dir)
	}
	if err != nil {
		return fmt.Errorf("migrating the log in %s: %w", dir, err)
	}
	return nil
}

// checkInterrupted checks that the control file is missing because a migration to this
// log type was interrupted.
func checkInterrupted(d fsys.FS, dir, staging string, kind Kind) error {
	_, retired, err := readControl(d, path.Join(staging, retiredName))
	if err != nil {
		return &ControlError{Name: path.Join(dir, ControlName), Err: fs.ErrNotExist}
	}
	_, c, err := openControl(d, staging)
	switch {
	case err != nil:
		return err
	case c.id != retired.id:
		return &ControlError{Name: path.Join(dir, ControlName), Err: fs.ErrNotExist}
	case c.kind != kind:
		return fmt.Errorf("%w: finish the interrupted migration to %s first", ErrSettings, c.kind)
	}
	return nil
}

// retire builds the new log in staging and moves the old control file there.
func retire(d fsys.FS, dir, staging string, current, target Settings) error {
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

// moveIn replaces the retired log with the staged one. It can be repeated after an
// interruption, because the control file moves last.
func moveIn(d fsys.FS, staging, dir string) error {
	_, c, err := openControl(d, staging)
	if err != nil {
		return err
	}
	keep := map[string]bool{}
	for _, e := range c.list {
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
