package registry

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/policies"
)

// Two different things are called "lock" here. The lock file lists the approved plugins
// and their checksums, as go.sum does for modules. The edit lock is an operating system
// file lock that lets only one process at a time change the lock file. It is held
// briefly, since an edit writes one small file.
const (
	editLockTimeout = 10 * time.Second
	editLockRetry   = 20 * time.Millisecond
)

// ErrBusy is returned when another process is editing the lock file.
var ErrBusy = errors.New("another process is changing the lock file")

// editLockFile reads the lock file, passes its contents to change, and stores the plugin
// entry that change returns, unless changed is false. It holds the edit lock meanwhile,
// and replaces the file atomically.
func (r *Registry) editLockFile(ctx context.Context, change func(policies.Lock) (p policies.LockedPlugin, changed bool, err error)) error {
	path, err := r.lockFilePath()
	if err != nil {
		return err
	}
	release, err := acquireEditLock(ctx, path)
	if err != nil {
		return err
	}
	defer release()
	contents, err := r.readLock()
	if err != nil {
		return err
	}
	entry, changed, err := change(contents)
	if err != nil || !changed {
		return err
	}
	text, err := contents.With(entry)
	if err != nil {
		return err
	}
	if err := replaceFile(path, text); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// lockFilePath returns the path of the lock file with symbolic links resolved, so that
// replacing the file preserves a link to it.
func (r *Registry) lockFilePath() (string, error) {
	path := filepath.Join(r.Config, policies.LockName)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return path, nil
	}
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", fmt.Errorf("resolving %s: %w", path, err)
	}
	return resolved, nil
}

// acquireEditLock waits until no other process is editing the lock file at path. The edit
// lock is taken on a separate ".busy" file in the same directory, because each edit
// replaces the lock file itself. The ".busy" file is never removed: two processes could
// then each lock a different file of that name.
func acquireEditLock(ctx context.Context, path string) (release func(), err error) {
	busyPath := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".busy")
	info, err := os.Lstat(busyPath)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", busyPath)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, editLockTimeout, ErrBusy)
	defer cancel()
	editLock := flock.New(busyPath, flock.SetPermissions(0o644))
	if _, err := editLock.TryLockContext(ctx, editLockRetry); err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return nil, fmt.Errorf("locking %s for editing: %w", path, err)
	}
	return func() { _ = editLock.Unlock() }, nil // also released when the process exits
}

// replaceFile atomically and durably replaces the contents of path.
func replaceFile(path string, text []byte) error {
	tmp := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+rand.Text())
	err := writeTemp(tmp, path, text)
	if err == nil {
		err = os.Rename(tmp, path)
	}
	if err != nil {
		if removeErr := os.Remove(tmp); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
		return fmt.Errorf("%w; the file is unchanged", err)
	}
	return fsys.Dir(filepath.Dir(path)).SyncDir(".")
}

// writeTemp writes text to tmp with the mode and owner of path.
func writeTemp(tmp, path string, text []byte) error {
	mode := fs.FileMode(0o644)
	old, err := os.Stat(path)
	if err == nil {
		mode = old.Mode().Perm()
	}
	file, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if old != nil { // override the umask
		err = errors.Join(file.Chmod(mode), copyOwner(file, old))
	}
	if err == nil {
		_, err = file.Write(text)
	}
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}
