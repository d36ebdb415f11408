package os400

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/mqhk/mqhk/internal/fsys"
)

// This file reads and writes the two kinds of object that hold plain bytes: user spaces
// and stream files.

// WriteUserSpace durably creates or replaces a user space, which is an IBM i object that holds
// arbitrary bytes. It is stored as QSYS.LIB/LIBRARY.LIB/NAME.USRSPC.
func (s *System) WriteUserSpace(id ID, content []byte) error {
	if err := s.checkLocation(id); err != nil {
		return fmt.Errorf("writing user space %s: %w", id, err)
	}
	return s.replaceFile(objectFile(id, "USRSPC"), content)
}

// ReadUserSpace returns the content of a user space, or CPF9801 if it does not exist.
func (s *System) ReadUserSpace(id ID) ([]byte, error) {
	if id.check() != nil {
		return nil, notFound(id, "USRSPC")
	}
	content, err := fsys.ReadAll(s.opts.Disk, objectFile(id, "USRSPC"))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, notFound(id, "USRSPC")
	case err != nil:
		return nil, fmt.Errorf("reading user space %s: %w", id, err)
	}
	return content, nil
}

// Path converts an absolute path in the integrated file system (IFS), such as
// /QIBM/UserData/mqm/mqs.ini, to a name on [System.Disk].
func Path(name string) string { return path.Join("/", name)[1:] }

// WriteFile atomically and durably writes a stream file (an ordinary file in the IFS),
// creating missing directories. Only the growth in size needs free disk space.
func (s *System) WriteFile(name string, content []byte) error {
	diskPath := Path(name)
	if err := s.Disk().MkdirAll(path.Dir(diskPath)); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return s.replaceFile(diskPath, content)
}

// RenameFile renames a stream file, replacing any file with the new name.
func (s *System) RenameFile(from, to string) error {
	return s.privilegedDisk().Rename(Path(from), Path(to))
}

// ReadFile returns the content of a stream file. If the file is missing, the error wraps
// fs.ErrNotExist.
func (s *System) ReadFile(name string) ([]byte, error) {
	content, err := fsys.ReadAll(s.opts.Disk, Path(name))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", name, err)
	}
	return content, nil
}

// replaceFile creates or replaces a file. It fails if the system has too little free disk
// space.
func (s *System) replaceFile(name string, content []byte) error {
	if err := s.asp.CheckFree(name, int64(len(content))-s.asp.FileSize(name)); err != nil {
		return fmt.Errorf("replacing %s: %w", name, err)
	}
	return fsys.Replace(s.privilegedDisk(), name, content)
}
