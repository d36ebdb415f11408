package sim

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// copyTree copies a directory tree to a path that must not exist. It preserves empty
// directories and permissions, which a queue manager backup requires. Anything other than
// a regular file or directory is an error.
func copyTree(from, to string) error {
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		if err == nil {
			err = &fs.PathError{Op: "copy to", Path: to, Err: fs.ErrExist}
		}
		return err
	}
	var chmods []func() error // run after the directories are filled
	err := filepath.WalkDir(from, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case info.IsDir():
			chmods = append(chmods, func() error { return os.Chmod(target, info.Mode().Perm()) })
			return os.MkdirAll(target, 0o700)
		case info.Mode().IsRegular():
			return copyFile(name, target, info.Mode().Perm())
		}
		return fmt.Errorf("%s is not a regular file or directory", name)
	})
	for i := len(chmods) - 1; i >= 0 && err == nil; i-- {
		err = chmods[i]()
	}
	return err
}

func copyFile(from, to string, mode fs.FileMode) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Chmod(mode)
	}
	return errors.Join(err, out.Close())
}

// replaceTree replaces the directory to with a copy of from. It removes the old content
// first, so that files from different points in time are not mixed.
func replaceTree(from, to string) error {
	if info, err := os.Stat(from); err != nil {
		return err
	} else if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", from)
	}
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	return copyTree(from, to)
}

// CopySystem creates an estate in dir that has a copy of the named queue manager's system
// and of its workloads. The copy is for temporary use: it skips all syncs. e must be open
// read-only, so that its files are complete.
func (e *Estate) CopySystem(name, dir string) error {
	s, _, err := e.find(name)
	if err != nil {
		return err
	}
	copied := &Estate{disk: fsys.Dir(dir), state: e.state, workloads: maps.Clone(e.workloads)}
	copied.state.NoSync = true
	copied.state.Systems = slices.DeleteFunc(slices.Clone(e.state.Systems), func(other systemState) bool { return other.Name != s.name })
	maps.DeleteFunc(copied.workloads, func(manager string, _ *workload.State) bool { return s.manager(manager) == nil })
	if err := copyTree(e.systemDir(s.name), filepath.Join(dir, systemsDir, s.name)); err != nil {
		return err
	}
	return errors.Join(copied.saveWorkloads(), copied.saveState())
}
