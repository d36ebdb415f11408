package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// ErrAccess reports that a file has the wrong owner or insufficient permissions, as
// happens when root restores a backup without preserving them.
var ErrAccess = errors.New("the queue manager cannot access the file")

// Permissions that a queue manager requires on its files and directories.
const (
	requiredFileMode = 0o600
	requiredDirMode  = 0o700
)

// checkAccess checks the owner and permissions of every file and directory that the queue
// manager uses when it starts. It compares modes and owners instead of opening the files,
// so it also detects problems when running as root.
func (m *Manager) checkAccess() error {
	// Without Stat, owners and modes are not available.
	if m.site.Stat == nil {
		return nil
	}
	if err := m.checkTree(m.currentConfig().logDir); err != nil {
		return err
	}
	return m.checkTree(m.dataDir)
}

// checkTree checks a directory recursively. It skips directories named "errors", which
// hold the error logs, and hidden files.
func (m *Manager) checkTree(name string) error {
	if err := m.checkFile(name); err != nil {
		return err
	}
	names, err := m.disk().List(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing directory %s: %w", m.site.Path(name), err)
	}
	for _, entry := range names {
		if m.isForeignLogFile(name, entry) {
			continue
		}
		child := path.Join(name, entry)
		info, err := m.site.Stat(child)
		if errors.Is(err, fs.ErrNotExist) {
			continue // dangling link, or just deleted; reported later if the file is needed
		}
		if err != nil {
			return fmt.Errorf("checking %s: %w", m.site.Path(child), err)
		}
		switch {
		case info.IsDir() && entry != "errors":
			err = m.checkTree(child)
		case !info.IsDir() && !strings.HasPrefix(entry, "."):
			err = m.checkFile(child)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isForeignLogFile reports whether dir is a log directory and name is a file in it that
// is not part of the log. Tools that copy extents may leave such files, and the queue
// manager ignores them when it starts.
func (m *Manager) isForeignLogFile(dir, name string) bool {
	switch dir {
	case m.currentConfig().logDir:
		return name != extents.ControlName && name != extents.ActiveName
	case path.Join(m.currentConfig().logDir, extents.ActiveName):
		_, _, err := mq.ParseExtent(name)
		return err != nil
	}
	return false
}

// checkFile checks the permissions and owner of one file or directory.
func (m *Manager) checkFile(name string) error {
	info, err := m.site.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // reported later, with more context, if the file is needed
	}
	if err != nil {
		return fmt.Errorf("checking %s: %w", m.site.Path(name), err)
	}
	required := fs.FileMode(requiredFileMode)
	if info.IsDir() {
		required = requiredDirMode
	}
	if info.Mode().Perm()&required != required {
		return fmt.Errorf("%w: %s has permissions %04o", ErrAccess, m.site.Path(name), info.Mode().Perm())
	}
	owner, want := ownerOf(info), m.currentState().Owner
	if want.Known && owner.Known && owner.User != want.User {
		return fmt.Errorf("%w: %s is owned by user %d, want user %d",
			ErrAccess, m.site.Path(name), owner.User, want.User)
	}
	return nil
}

// dataDirOwner returns the owner of the data directory, if known.
func (m *Manager) dataDirOwner() fileOwner {
	if m.site.Stat == nil {
		return fileOwner{}
	}
	info, err := m.site.Stat(m.dataDir)
	if err != nil {
		return fileOwner{}
	}
	return ownerOf(info)
}
