package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/store/internal/fileproxy"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/fsys"
)

// safeFS is the file tree of a store. It rejects anything but regular files and
// directories, because a symbolic link could redirect a copy elsewhere or make a restore
// read data from outside the store. The root itself may be reached through a link.
type safeFS struct {
	files fsys.FS
	root  string
}

func newSafeFS(root string) fsys.FS { return safeFS{fileproxy.For(root), root} }

// checkRoot rejects a root that other users can access. A missing root is fine: MkdirAll
// creates it with mode 0700.
func (s safeFS) checkRoot() error {
	info, err := os.Stat(s.root)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s: %w", s.root, ErrIrregularFile)
	case runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0:
		return fmt.Errorf("%s has mode %04o, change it to 0700 (on CIFS, with the mount option dir_mode=0700): %w", s.root, info.Mode().Perm(), ErrInsecureMode)
	}
	if err := acl.CheckPrivate(s.root); err != nil {
		return fmt.Errorf("%w: %w", ErrInsecureMode, err)
	}
	return nil
}

// checkPath checks the root, and that every existing element of the path name is a
// directory or a regular file.
func (s safeFS) checkPath(name string) error {
	if err := s.checkRoot(); err != nil {
		return err
	}
	local, err := filepath.Localize(name)
	if err != nil {
		return &fs.PathError{Op: "name", Path: name, Err: err}
	}
	path := s.root
	for elem := range strings.SplitSeq(local, string(filepath.Separator)) {
		path = filepath.Join(path, elem)
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.IsDir() && !info.Mode().IsRegular() {
			return fmt.Errorf("%s: %w", path, ErrIrregularFile)
		}
	}
	return nil
}

func (s safeFS) Create(name string) (fsys.File, error) {
	if err := s.checkPath(name); err != nil {
		return nil, err
	}
	return s.files.Create(name)
}

func (s safeFS) Open(name string) (fsys.File, error) {
	if err := s.checkPath(name); err != nil {
		return nil, err
	}
	return s.files.Open(name)
}

func (s safeFS) OpenWrite(name string) (fsys.File, error) {
	if err := s.checkPath(name); err != nil {
		return nil, err
	}
	return s.files.OpenWrite(name)
}

func (s safeFS) Rename(from, to string) error {
	if err := errors.Join(s.checkPath(from), s.checkPath(to)); err != nil {
		return err
	}
	return s.files.Rename(from, to)
}

func (s safeFS) Remove(name string) error {
	if err := s.checkPath(name); err != nil {
		return err
	}
	return s.files.Remove(name)
}

func (s safeFS) List(dir string) ([]string, error) { return s.listFrom(dir, "") }

// listFrom is like List, but omits the names before from, without the cost of sorting them.
func (s safeFS) listFrom(dir, from string) ([]string, error) {
	if err := s.checkPath(dir); err != nil {
		return nil, err
	}
	return readNames(filepath.Join(s.root, dir), from)
}

// readNames returns the sorted names in a directory, except those before from.
func readNames(path, from string) ([]string, error) {
	// With the dot, opening fails instead of waiting if a pipe has replaced the directory.
	f, err := os.Open(path + string(filepath.Separator) + ".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var names []string
	var counter nameCounter
	for {
		batch, err := f.Readdirnames(1024)
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return names, nil
		}
		if err != nil {
			return nil, err
		}
		for _, name := range batch {
			if name < from {
				continue
			}
			if err := counter.add(len(name)); err != nil {
				return nil, err
			}
			names = append(names, name)
		}
	}
}

func (s safeFS) MkdirAll(dir string) error {
	if err := s.checkPath(dir); err != nil {
		return err
	}
	return s.files.MkdirAll(dir)
}

func (s safeFS) SyncDir(dir string) error {
	if err := s.checkPath(dir); err != nil {
		return err
	}
	return s.files.SyncDir(dir)
}
