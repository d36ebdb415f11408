package fsys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// The default modes are private because log files contain message data.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

// Modes are the permissions of new files and directories, regardless of the umask.
type Modes struct {
	File, Folder /*rename:Folder:Dir*/ fs.FileMode
}

// Dir returns the operating system's files under root. It rejects names outside root, and
// creates files that only the current user can read.
func At /*rename:At:Dir*/ (root string) FS { return dirFS{root: root} }

// DirWithModes is like [Dir] but creates files and directories below root with the given
// modes.
func AtWith /*rename:AtWith:DirWithModes*/ (root string, modes Modes) FS { return dirFS{root, modes} }

type dirFS struct {
	root  string
	modes Modes // zero: fileMode and dirMode
}

func (t dirFS) path(name string) (string, error) {
	local, err := filepath.Localize(name)
	if err != nil {
		return "", &fs.PathError{Op: "name", Path: name, Err: err}
	}
	return filepath.Join(t.root, local), nil
}

func (t dirFS) Create(name string) (File, error) {
	return t.open(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (t dirFS) Open(name string) (File, error) { return t.open(name, os.O_RDONLY) }

func (t dirFS) OpenWrite(name string) (File, error) { return t.open(name, os.O_RDWR) }

func (t dirFS) open(name string, flag int) (File, error) {
	path, err := t.path(name)
	if err != nil {
		return nil, err
	}
	f, err := openRegular(path, flag)
	if err != nil {
		return nil, err
	}
	if flag&os.O_CREATE != 0 && t.modes.File != 0 {
		if err := f.Chmod(t.modes.File); err != nil {
			return nil, errors.Join(err, f.Close(), os.Remove(path))
		}
	}
	return file{f}, nil
}

func (t dirFS) Rename(from, to string) error {
	old, err := t.path(from)
	if err != nil {
		return err
	}
	path, err := t.path(to)
	if err != nil {
		return err
	}
	return os.Rename(old, path)
}

func (t dirFS) Remove(name string) error {
	path, err := t.path(name)
	if err != nil {
		return err
	}
	return os.Remove(path)
}

func (t dirFS) List(dir string) ([]string, error) {
	path, err := t.path(dir)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	slices.Sort(names)
	return names, nil
}

func (t dirFS) MkdirAll(dir string) error {
	missing, err := t.mkdirAll(dir)
	if err != nil {
		return err
	}
	for _, created := range missing {
		if err := syncDir(filepath.Dir(created)); err != nil {
			return fmt.Errorf("syncing new directory %s: %w", created, err)
		}
	}
	return nil
}

// mkdirAll returns the directories that it created, innermost first.
func (t dirFS) mkdirAll(dir string) (created []string, err error) {
	path, err := t.path(dir)
	if err != nil {
		return nil, err
	}
	for p := path; ; p = filepath.Dir(p) {
		if _, err := os.Stat(p); err == nil || p == filepath.Dir(p) {
			break
		}
		created = append(created, p)
	}
	if err := os.MkdirAll(path, dirMode); err != nil {
		return created, err
	}
	if t.modes.Folder == 0 {
		return created, nil
	}
	for _, p := range created {
		if rel, err := filepath.Rel(t.root, p); err == nil && filepath.IsLocal(rel) && rel != "." {
			if err := os.Chmod(p, t.modes.Folder); err != nil {
				return created, err
			}
		}
	}
	return created, nil
}

func (t dirFS) SyncDir(dir string) error {
	path, err := t.path(dir)
	if err != nil {
		return err
	}
	return syncDir(path)
}

type file struct{ *os.File }

func (f file) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f file) Sync() error { return syncData(f.File) }

// openRegular is os.OpenFile restricted to regular files.
func openRegular(path string, flag int) (*os.File, error) {
	if flag != os.O_RDONLY {
		flag |= noFollow
	}
	// Without O_NONBLOCK, opening a named pipe would wait for its other end.
	f, err := os.OpenFile(path, flag|nonBlock, fileMode)
	if err != nil {
		return nil, classifyOpenError(path, err)
	}
	info, err := f.Stat()
	switch {
	case err != nil:
	case info.IsDir(): // the error that a read would return
		err = notRegular(path, syscall.EISDIR)
	case !info.Mode().IsRegular():
		err = notRegular(path, nil)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// classifyOpenError wraps err in ErrNotRegular if path is not a regular file. Each
// operating system reports a different error for links, sockets and directories.
func classifyOpenError(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, statErr := os.Lstat(path); statErr == nil && !info.Mode().IsRegular() {
		return notRegular(path, err)
	}
	return err
}

func notRegular(path string, cause error) error {
	err := ErrNotRegular
	if cause != nil {
		err = fmt.Errorf("%w: %w", ErrNotRegular, cause)
	}
	return &fs.PathError{Op: "open", Path: path, Err: err}
}
