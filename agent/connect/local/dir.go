package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/fsys"
)

// logDir implements [connect.Dir]. It holds the directory open, so renaming a parent
// cannot redirect its operations.
type logDir struct {
	root    *os.Root
	path    string
	ext4    *os.File // the directory, if freeing is used; otherwise nil
	freeing freeingQueue
}

// freeingQueue closes unlinked files in the background, which frees their blocks. The zero value
// is ready to use. It is not safe for concurrent use.
type freeingQueue struct {
	closers chan func() error // nil if no worker runs
	workers errgroup.Group
}

// Wait returns when all files are closed.
func (q *freeingQueue) Wait() error {
	if q.closers != nil {
		close(q.closers)
		q.closers = nil
	}
	return q.workers.Wait()
}

// OpenDir opens a directory. The path may be relative and may contain symbolic links.
func (FS) OpenDir(_ context.Context, path string) (connect.Dir, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	root, err := openDirectory(absolute)
	if err != nil {
		return nil, err
	}
	return &logDir{root: root, path: absolute, ext4: openIfFreeingIsSlow(root)}, nil
}

func (d *logDir) Close() error {
	err := errors.Join(d.freeing.Wait(), d.root.Close())
	if d.ext4 != nil {
		err = errors.Join(err, d.ext4.Close())
	}
	return err
}

func (d *logDir) Names(ctx context.Context) ([]string, error) { return readDirNames(ctx, d.root) }

// Verify checks that this is a log directory. The path must still name the directory that
// was opened, and the file named marker must exist in the directory, in the parent of its
// path, or in the parent of its resolved path. The two parents differ if the path is a
// symbolic link.
func (d *logDir) Verify(_ context.Context, marker string) error {
	opened, err := d.root.Stat(".")
	if err != nil {
		return err
	}
	current, err := os.Stat(d.path)
	if err != nil || !os.SameFile(opened, current) {
		return fmt.Errorf("%w: %s now leads to a different directory", connect.ErrNotLogDir, d.path)
	}
	if info, err := lstat(d.root, marker); err == nil && info.Mode().IsRegular() {
		return nil
	}
	resolved, err := fsys.RealPath(d.path)
	if err != nil {
		return err
	}
	for _, parent := range []string{filepath.Dir(d.path), filepath.Dir(resolved)} {
		if info, err := os.Lstat(filepath.Join(parent, marker)); err == nil && info.Mode().IsRegular() {
			return nil
		}
	}
	return fmt.Errorf("%w: there is no %s in %s or its parent", connect.ErrNotLogDir, marker, d.path)
}

// maxBatchTime is how long Remove goes on deleting before its caller can repeat its checks.
const maxBatchTime = 100 * time.Millisecond

// Remove implements [connect.Dir].
func (d *logDir) Remove(ctx context.Context, files ...connect.Removal) (int, error) {
	start := time.Now()
	for i, file := range files {
		if i > 0 && (ctx.Err() != nil || time.Since(start) > maxBatchTime) {
			return i, nil //nolint:nilerr // the caller checks ctx before it goes on
		}
		if err := d.remove(file.Segment.Name, file.Fingerprint); err != nil {
			return i, err
		}
	}
	return len(files), nil
}

// remove unlinks the named file if it is a regular file with one hard link and still has
// the given fingerprint (see fingerprintOf). It does not list the directory, so its cost
// does not depend on the number of extents.
func (d *logDir) remove(name, fingerprint string) error {
	info, err := lstat(d.root, name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%w: %s is not a regular file (mode %s)", connect.ErrFileChanged, name, connect.FormatMode(info.Mode()))
	}
	links, err := linkCount(d.root, info)
	switch {
	case err != nil:
		return err
	case links != 1:
		return fmt.Errorf("%w: %s has %d hard links", connect.ErrFileChanged, name, links)
	case fingerprint != fingerprintOf(info):
		return fmt.Errorf("%w: %s is %s, expected %s", connect.ErrFileChanged, name, fingerprintOf(info), fingerprint)
	}
	return d.unlink(name)
}

// WaitUntilFreed implements [connect.BackgroundFreer].
func (d *logDir) WaitUntilFreed(context.Context) error { return d.freeing.Wait() }

// Sync syncs the directory where the operating system allows it. AIX syncs only
// descriptors that are open for writing, which a directory never is, so its error is
// ignored.
func (d *logDir) Sync(context.Context) (err error) {
	if runtime.GOOS == "windows" {
		return fsys.Dir(d.root.Name()).SyncDir(".")
	}
	dir, err := d.root.Open(".")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	err = dir.Sync()
	if runtime.GOOS == "aix" && (errors.Is(err, syscall.EBADF) || errors.Is(err, syscall.EINVAL)) {
		return nil
	}
	return err
}

// Open opens a regular file for copying. It does not follow a symbolic link.
func (d *logDir) Open(ctx context.Context, name string) (connect.Content, error) {
	before, err := lstat(d.root, name)
	if err != nil {
		return connect.Content{}, err
	}
	if !before.Mode().IsRegular() {
		return connect.Content{}, fmt.Errorf("%w: %s is not a regular file", connect.ErrFileChanged, name)
	}
	f, err := d.root.OpenFile(name, os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return connect.Content{}, explainInUse(err)
	}
	opened, err := f.Stat()
	if err == nil && !os.SameFile(before, opened) {
		err = fmt.Errorf("%w: %s was replaced", connect.ErrFileChanged, name)
	}
	if err != nil {
		return connect.Content{}, errors.Join(err, f.Close())
	}
	reader := &unchangedReader{file: f, before: opened, root: d.root, name: name}
	content := struct {
		io.Reader
		io.Closer
	}{connect.ContextReader(ctx, reader), f}
	path := filepath.Join(d.path, name)
	return connect.Content{ReadCloser: content, Bytes: opened.Size(), Origin: path, LocalPath: path, Fingerprint: fingerprintOf(opened)}, nil
}

// unchangedReader reads a file. It returns [connect.ErrFileChanged] instead of io.EOF if
// the file changed meanwhile.
type unchangedReader struct {
	file      *os.File
	before    fs.FileInfo // the file's state when it was opened
	root      *os.Root
	name      string
	bytesRead int64
}

func (r *unchangedReader) Read(b []byte) (int, error) {
	n, err := r.file.Read(b)
	r.bytesRead += int64(n)
	if errors.Is(err, io.EOF) {
		if err := r.verify(); err != nil {
			return n, err
		}
	}
	return n, err
}

// verify checks that the file is unchanged, was read completely, and has not been renamed
// or replaced.
func (r *unchangedReader) verify() error {
	after, err := r.file.Stat()
	if err != nil {
		return err
	}
	currentFile, err := r.root.Lstat(r.name)
	switch {
	case err != nil:
		return fmt.Errorf("%w: while it was read: %w", connect.ErrFileChanged, err)
	case fingerprintOf(after) != fingerprintOf(r.before), !os.SameFile(currentFile, after), r.bytesRead != r.before.Size():
		return fmt.Errorf("%w: %s changed while it was read (%d bytes read; before: %s; after: %s)",
			connect.ErrFileChanged, r.name, r.bytesRead, fingerprintOf(r.before), fingerprintOf(after))
	}
	return nil
}

// Restore recreates the log extent name from content, an archived copy. It writes the
// file under a temporary name, and gives it its final name once it is complete and
// durable. sibling names an existing extent, whose size and permissions the restored file
// must have.
func (d *logDir) Restore(ctx context.Context, name, sibling string, size int64, content io.Reader) error {
	siblingInfo, err := lstat(d.root, sibling)
	switch {
	case err != nil:
		return err
	case !siblingInfo.Mode().IsRegular() || siblingInfo.Size() != size:
		return fmt.Errorf("the copy has %d bytes but %s has %d: it does not match the extent size of this log", size, sibling, siblingInfo.Size())
	}
	if _, err := lstat(d.root, name); err == nil {
		return fmt.Errorf("%s: %w", name, connect.ErrExists)
	}
	if err := d.Discard(ctx, name); err != nil {
		return err
	}
	if err := d.writeFile(ctx, connect.TempName(name), siblingInfo, content); err != nil {
		return errors.Join(err, d.Discard(context.WithoutCancel(ctx), name))
	}
	err = publish(d.root, connect.TempName(name), name)
	if errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%s: %w", name, connect.ErrExists)
	}
	return errors.Join(err, d.Discard(context.WithoutCancel(ctx), name), d.Sync(ctx))
}

// writeFile creates and syncs a file with the size and permissions of sibling.
func (d *logDir) writeFile(ctx context.Context, name string, sibling fs.FileInfo, content io.Reader) (err error) {
	f, err := d.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := copyAccess(f, sibling); err != nil {
		return err
	}
	written, err := io.Copy(f, connect.ContextReader(ctx, io.LimitReader(content, sibling.Size()+1)))
	switch {
	case err != nil:
		return err
	case written != sibling.Size():
		return fmt.Errorf("the content is not %d bytes long like the other extents", sibling.Size())
	}
	return f.Sync()
}

// Discard removes the temporary file that Restore uses for name, if there is one.
func (d *logDir) Discard(_ context.Context, name string) error {
	info, err := lstat(d.root, connect.TempName(name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file, so mqhk did not create it", connect.TempName(name))
	}
	return removeFile(d.root, connect.TempName(name))
}
