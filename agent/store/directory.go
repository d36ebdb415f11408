package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/shell"
)

// directory is the [storage] in a local directory.
//
// While a segment is locked, an empty marker file with its stem exists in pendingDir. The
// next writer therefore finds what a crash left behind without listing all copies, and
// the cost of a write does not grow with the store.
type directory struct {
	path    string  // absolute
	files   timedFS // rooted at path
	locks   *lockManager
	measure MeasureFunc
}

func newDirectory(path string, timeout time.Duration, measure MeasureFunc) *directory {
	files := timedFS{files: newSafeFS(path), watchdog: &stall.Watchdog{Path: path, Timeout: timeout}, extra: extraTimeouts * timeout}
	return &directory{path: path, files: files, locks: newLockManager(fileLock(path, files)), measure: measure}
}

// lookUp gives one deadline to a few quick calls that change nothing.
func lookUp[T any](ctx context.Context, d *directory, calls func(fsys.FS) (T, error)) (T, error) {
	return stall.Call(ctx, d.files.watchdog, 0, func() (T, error) { return calls(d.files.files) })
}

func (d *directory) open(_ context.Context, name string) (storedFile, error) {
	return openStored(d.files, name)
}

func openStored(files fsys.FS, name string) (storedFile, error) {
	f, err := files.Open(name)
	if err != nil {
		return storedFile{}, err
	}
	size, err := f.Size()
	if err != nil {
		return storedFile{}, errors.Join(err, f.Close())
	}
	return storedFile{readCloser{io.NewSectionReader(f, 0, math.MaxInt64), f}, size, f}, nil
}

func (d *directory) readManifest(ctx context.Context, name string) ([]byte, error) {
	return lookUp(ctx, d, func(files fsys.FS) ([]byte, error) {
		f, err := openStored(files, name)
		if err != nil {
			return nil, err
		}
		return readManifestFile(f)
	})
}

func (d *directory) size(ctx context.Context, name string) (int64, error) {
	return lookUp(ctx, d, func(files fsys.FS) (int64, error) {
		f, err := openStored(files, name)
		if err != nil {
			return 0, err
		}
		return f.size, f.Close()
	})
}

func (d *directory) list(ctx context.Context, dir, from string) ([]string, listing, error) {
	names, err := lookUp(ctx, d, func(files fsys.FS) ([]string, error) {
		if from == "" {
			return files.List(dir)
		}
		return safeFS{root: d.path}.listFrom(dir, from)
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	// No name in a store begins with a dot. A file server or its client adds such files, and may name them after a copy.
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, ".") })
	return names, &directoryListing{directory: d, dir: dir}, err
}

func (d *directory) checkExists(ctx context.Context, dir string) error {
	_, err := lookUp(ctx, d, func(fsys.FS) (struct{}, error) { return struct{}{}, d.findMissing(dir) })
	return err
}

func (d *directory) findMissing(dir string) error {
	// Check the subdirectory too, because the root may be an empty mount point.
	for _, name := range []string{d.path, filepath.Join(d.path, dir)} {
		if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf(`%w: directory %s does not exist; mount it or correct "path" in the store block%s`, ErrMissing, name, d.lossAdvice(dir))
		}
	}
	if dir != "" {
		return nil
	}
	// d.files would refuse an empty mount point because of its mode.
	names, err := readNames(d.path, "")
	if err == nil && !slices.ContainsFunc(names, isQueueManagerDir) {
		return fmt.Errorf("%w or unused: directory %s has no copies; check that it is mounted", ErrMissing, d.path)
	}
	return nil
}

// lossAdvice says how to go on without the lost directory of a queue manager. It names all that
// the queue manager needs, so that one step is enough.
func (d *directory) lossAdvice(dir string) string {
	if dir == "" {
		return ""
	}
	base := filepath.Join(d.path, strings.TrimSuffix(dir, path.Ext(dir)))
	dirs := []string{d.path, base + dirSuffix, base + documentSuffix}
	words, isPrintable := shell.Line(dirs...)
	if runtime.GOOS == "windows" || !isPrintable {
		return "; only if it is lost for good, create the private directories " + strings.Join(dirs, ", ")
	}
	return "; only if it is lost for good, run as mqhk's user: `mkdir -p -m 0700 " + words + "`"
}

func (d *directory) space(ctx context.Context) (disk.Disk, error) {
	return lookUp(ctx, d, func(fsys.FS) (disk.Disk, error) { return d.measure(fsys.NearestExisting(d.path)) })
}

// writeContent writes a temporary file, syncs it, verifies it, renames it and syncs the
// directory.
func (d *directory) writeContent(ctx context.Context, m *Manifest, _ int64, write func(io.Writer) error, verify func(name string) error) error {
	tmp := m.copyID().filePrefix() + "content" + tempSuffix
	f, err := createTemp(d.files, tmp)
	if err != nil {
		return err
	}
	err = write(&fileWriter{file: f})
	if err == nil {
		stall.Expect(ctx, m.StoredBytes)
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = verify(tmp)
	}
	if err != nil {
		return errors.Join(err, removeIfExists(d.files, tmp))
	}
	return commitTemp(d.files, tmp, m.contentPath())
}

// lock creates the queue manager's directory and locks the segment. The goroutine that
// acquires the directory lock first cleans up after any crash.
func (d *directory) lock(ctx context.Context, id copyID) (lockedSegment, error) {
	dir := id.dir()
	if err := d.files.MkdirAll(dir); err != nil {
		return nil, err
	}
	release, err := d.locks.acquire(ctx, dir, id.stem(), func() error { return d.cleanUpAfterCrash(ctx, dir) })
	if err != nil {
		return nil, err
	}
	s := &directorySegment{directory: d, dir: dir, id: id, release: release}
	// A marker is needed only for cleaning up, and pruning must work if the disk or
	// the quota is full.
	if err := s.createMarker(ctx); err != nil && !errors.Is(err, fsys.ErrDiskFull) && !errors.Is(err, fsys.ErrQuotaFull) {
		return nil, errors.Join(err, release())
	}
	return s, nil
}

// cleanUpAfterCrash removes the leftovers of the segments that have a marker. The caller
// must have exclusive access to dir.
func (d *directory) cleanUpAfterCrash(ctx context.Context, dir string) error {
	stems, err := d.files.List(dir + "/" + pendingDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	stems = slices.DeleteFunc(stems, func(name string) bool { return !isStem(name) })
	for _, stem := range stems[:min(len(stems), maxMarkers)] {
		if err := d.removeLeftovers(ctx, dir, stem); err != nil {
			return err
		}
		if err := removeIfExists(d.files, markerPath(dir, stem)); err != nil {
			return err
		}
	}
	return nil
}

// removeLeftovers durably removes the files of one segment other than its manifest and
// the content that the manifest describes. If the manifest is unreadable, it removes only
// temporary files. It lists dir, so it must not be part of an ordinary write.
func (d *directory) removeLeftovers(ctx context.Context, dir, stem string) error {
	// An interrupted writer may have changed the manifest without making that durable.
	if err := d.files.SyncDir(dir); err != nil {
		return err
	}
	names, err := d.files.List(dir)
	if err != nil {
		return err
	}
	manifestPath := dir + "/" + stem + manifestSuffix
	m, _, err := loadManifest(ctx, d, manifestPath, nil)
	intact := err == nil
	absent := errors.Is(err, fs.ErrNotExist)
	for _, name := range names {
		name = dir + "/" + name
		if !strings.HasPrefix(name, dir+"/"+stem+".") {
			continue
		}
		if absent || strings.HasSuffix(name, tempSuffix) || intact && name != manifestPath && name != m.contentPath() {
			if err := removeIfExists(d.files, name); err != nil {
				return err
			}
		}
	}
	return d.files.SyncDir(dir)
}

// directorySegment is the [lockedSegment] of a directory.
type directorySegment struct {
	*directory
	dir      string
	id       copyID
	release  func() error
	replaced bool // writeManifest replaced an earlier manifest
}

func (s *directorySegment) createMarker(ctx context.Context) error {
	marker := markerPath(s.dir, s.id.stem())
	if err := s.files.MkdirAll(path.Dir(marker)); err != nil {
		return err
	}
	f, err := s.files.Create(marker)
	switch {
	case errors.Is(err, fs.ErrExist): // a write has failed since the directory was locked
		err = s.removeLeftovers(ctx, s.dir, s.id.stem())
	case err == nil:
		err = f.Close()
	}
	if err != nil {
		return err
	}
	return s.files.SyncDir(path.Dir(marker))
}

func (s *directorySegment) writeManifest(ctx context.Context, text []byte) error {
	_, err := s.size(ctx, s.id.manifestPath())
	s.replaced = !errors.Is(err, fs.ErrNotExist)
	if err := writeAtomic(s.files, s.id.manifestPath(), text); err != nil {
		return fmt.Errorf("writing the manifest: %w", err)
	}
	return nil
}

func (s *directorySegment) removeStale(ctx context.Context, _ Manifest) error {
	if !s.replaced {
		return nil
	}
	return s.removeLeftovers(ctx, s.dir, s.id.stem())
}

func (s *directorySegment) remove(_ context.Context, m Manifest) error {
	for _, name := range []string{s.id.manifestPath(), m.contentPath()} {
		if err := removeIfExists(s.files, name); err != nil {
			return err
		}
		if err := s.files.SyncDir(s.dir); err != nil {
			return err
		}
	}
	return nil
}

// unlock keeps the marker after a failure, so that the next writer cleans up.
func (s *directorySegment) unlock(err error) error {
	if err == nil {
		err = removeIfExists(s.files, markerPath(s.dir, s.id.stem()))
	}
	return errors.Join(err, s.release())
}

// writeAtomic replaces a small file, such as a manifest: it writes a temporary file,
// syncs it, reads it back, renames it and syncs the directory. Unlike fsys.Replace it
// verifies the written data, because mqhk deletes a log segment once the manifest of its
// copy exists.
func writeAtomic(files fsys.FS, name string, content []byte) error {
	tmp := name + tempSuffix
	f, err := createTemp(files, tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = verifyWritten(files, tmp, content)
	}
	if err != nil {
		return errors.Join(err, removeIfExists(files, tmp))
	}
	return commitTemp(files, tmp, name)
}

// verifyWritten reads the named file and returns ErrDamaged if its content is not want.
func verifyWritten(files fsys.FS, name string, want []byte) error {
	f, err := files.Open(name)
	if err != nil {
		return err
	}
	got, err := io.ReadAll(io.NewSectionReader(f, 0, int64(len(want))+1))
	err = errors.Join(err, f.Close())
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("reading %s back: %w", name, ErrDamaged)
	}
	return err
}

// commitTemp durably renames tmp to name.
func commitTemp(files fsys.FS, tmp, name string) error {
	if err := files.Rename(tmp, name); err != nil {
		return errors.Join(err, removeIfExists(files, tmp))
	}
	return files.SyncDir(path.Dir(name))
}

// createTemp creates tmp, replacing any leftover file.
func createTemp(files fsys.FS, tmp string) (fsys.File, error) {
	if err := removeIfExists(files, tmp); err != nil {
		return nil, err
	}
	return files.Create(tmp)
}

func removeIfExists(files fsys.FS, name string) error {
	if err := files.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// fileWriter appends to a file.
type fileWriter struct {
	file fsys.File
	off  int64
}

func (w *fileWriter) Write(b []byte) (int, error) {
	n, err := w.file.WriteAt(b, w.off)
	w.off += int64(n)
	return n, err
}
