package store

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// DocumentID identifies a document of a queue manager. Only versions with the same ID are
// compared with each other or expire each other, and none without a QMID.
type DocumentID struct {
	Name   string `json:"name"`
	Target string `json:"target"`         // the label
	QMID   string `json:"qmid,omitempty"` // empty if the queue manager did not report it
}

// Document is the part of a [Manifest] that describes a version of a document.
type Document struct {
	DocumentID
	Version int      `json:"version"` // counts from 1, so that the order depends on no clock
	Files   []string `json:"files"`
}

// String returns NAME@VERSION.
func (d Document) String() string { return fmt.Sprintf("%s@%d", d.Name, d.Version) }

func (d Document) segmentName() string {
	return fmt.Sprintf("%s_%06d", strings.ToUpper(d.Name), d.Version) // encodeName escapes lower case
}

func (id DocumentID) incarnation() string {
	return fmt.Sprintf("document=%s; target=%s; qmid=%s", id.Name, id.Target, id.QMID)
}

// maxVersion keeps a planted version from making the next number overflow.
const maxVersion = 1 << 30

// Documents is the documents of a store. They have their own directories, and Documents is
// not a [Store], so that nothing can take one for a segment.
type Documents struct {
	view  Repository
	after int // see After
}

// Documents implements [Catalog].
func (r *Repository) Documents() *Documents {
	view := *r
	view.hasDocuments = true
	view.from = ""
	view.gracePeriod = max(r.gracePeriod, DefaultGracePeriod) // the only protection from a wrong clock
	return &Documents{view: view}
}

// After returns a view whose new versions have higher numbers than the given one.
func (d *Documents) After(version int) *Documents { return &Documents{view: d.view, after: version} }

// Name returns the name of the store.
func (d *Documents) Name() string { return d.view.name }

// Entries is like [Catalog.Entries].
func (d *Documents) Entries(ctx context.Context, queueManager string) iter.Seq2[Entry, error] {
	return d.view.Entries(ctx, queueManager)
}

// CheckExists is like [Catalog.CheckExists].
func (d *Documents) CheckExists(ctx context.Context, queueManager string) error {
	return d.view.CheckExists(ctx, queueManager)
}

// Verify is like [Store.Verify].
func (d *Documents) Verify(ctx context.Context, c recovery.Copy) error { return d.view.Verify(ctx, c) }

// Pruner is like [Store.Pruner].
func (d *Documents) Pruner() (Pruner, bool) { return d.view.Pruner() }

// Adopt is like [Catalog.Adopt].
func (d *Documents) Adopt(ctx context.Context, c recovery.Copy) error { return d.view.Adopt(ctx, c) }

// Open is like [Store.Open].
func (d *Documents) Open(ctx context.Context, c recovery.Copy) (io.ReadCloser, error) {
	return d.view.Open(ctx, c)
}

// maxReadBytes limits a version that is read into memory.
const maxReadBytes = 32 << 20

// Read returns the verified content of a version, which is a tar file.
func (d *Documents) Read(ctx context.Context, c recovery.Copy) ([]byte, error) {
	content, err := d.Open(ctx, c)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	data, err := io.ReadAll(io.LimitReader(content, maxReadBytes+1))
	if len(data) > maxReadBytes {
		return nil, fmt.Errorf("store %s: %s is too large to compare", d.Name(), c.Segment)
	}
	return data, err
}

// Versions returns the versions of a document, oldest first, and the highest number that the
// target has used for it with any QMID. It skips bad manifests, which must not prevent a backup.
func (d *Documents) Versions(ctx context.Context, queueManager string, id DocumentID) (versions []Entry, highest int, err error) {
	for entry, err := range d.Entries(ctx, queueManager) {
		switch other := entry.Manifest.Document; {
		case errors.Is(err, ErrBadManifest), errors.Is(err, fs.ErrNotExist): // another agent may just have removed it
		case err != nil:
			return nil, 0, err
		case other.Name == id.Name && other.Target == id.Target:
			if other.Version < maxVersion || entry.Problem == nil && other.Version < math.MaxInt32 {
				highest = max(highest, other.Version)
			}
			if id.QMID != "" && other.QMID == id.QMID {
				versions = append(versions, entry)
			}
		}
	}
	slices.SortFunc(versions, func(a, b Entry) int { return cmp.Compare(a.Manifest.Document.Version, b.Manifest.Document.Version) })
	return versions, highest, nil
}

// ManifestError is the error of a listing for one manifest.
type ManifestError struct {
	Path string // as from [Manifest.Path]
	Err  error
}

func (e *ManifestError) Error() string { return e.Err.Error() }
func (e *ManifestError) Unwrap() error { return e.Err }

// VersionOf returns the number in the file's name if it is a version of the same document as m,
// and otherwise 0.
func (e *ManifestError) VersionOf(m Manifest) int {
	digits, _, _ := strings.Cut(e.Path[strings.LastIndex(e.Path, "_")+1:], ".")
	version, err := strconv.Atoi(digits)
	m.Segment = Document{DocumentID: m.Document.DocumentID, Version: version}.segmentName()
	if err != nil || m.Path() != e.Path {
		return 0
	}
	return version
}

// Unreadable reads the versions before saved, and returns the [Manifest.Path] of those that are
// damaged. An outage, or a lack of their key or their authentication, does not count.
func (d *Documents) Unreadable(ctx context.Context, saved Manifest) []string {
	var paths []string
	for entry, err := range d.Entries(ctx, saved.QueueManager) {
		if bad, ok := errors.AsType[*ManifestError](err); ok && errors.Is(err, ErrBadManifest) && bad.VersionOf(saved) > 0 {
			paths = append(paths, bad.Path)
		}
		other := entry.Manifest.Document
		if !entry.IsTrusted || other.DocumentID != saved.Document.DocumentID || other.Version >= saved.Document.Version {
			continue
		}
		if err := d.Verify(ctx, entry.Copy); errors.Is(err, ErrDamaged) {
			paths = append(paths, entry.Manifest.Path())
		}
	}
	return paths
}

// Retired returns the readable versions of the documents whose newest version is marked, which
// [Documents.Expire] never does.
func (d *Documents) Retired(ctx context.Context, queueManager string) []Entry {
	var marked []Entry
	newest := map[DocumentID]int{}
	isRetired := map[DocumentID]bool{}
	for entry, err := range d.Entries(ctx, queueManager) {
		if err != nil || !entry.IsTrusted {
			continue
		}
		document := entry.Manifest.Document
		isMarked := !entry.Manifest.Marked.IsZero()
		if isMarked {
			marked = append(marked, entry)
		}
		if document.Version > newest[document.DocumentID] {
			newest[document.DocumentID] = document.Version
			isRetired[document.DocumentID] = isMarked
		}
	}
	return slices.DeleteFunc(marked, func(e Entry) bool { return !isRetired[e.Manifest.Document.DocumentID] })
}

// WriteFunc provides the files of a version, by calling add for each.
type WriteFunc = func(add func(sdk.File, io.Reader) error) error

// ErrNoFiles reports that a [WriteFunc] added no file.
var ErrNoFiles = errors.New("there is no file to save")

// errAborted ends the pipe in Save. The actual error could wrap io.EOF, and so pass for the
// end of the content.
var errAborted = errors.New("the document is incomplete")

// Save stores a new version, with the guarantees of [Repository.Put]. Of meta it uses Run and
// Time. It calls write on another goroutine, and waits for it.
func (d *Documents) Save(ctx context.Context, queueManager string, id DocumentID, meta Metadata, write WriteFunc) (Manifest, error) {
	versions, highest, err := d.Versions(ctx, queueManager, id)
	if err != nil {
		return Manifest{}, err
	}
	// A key that was configured by mistake may not be there for a restore.
	if n := len(versions); n > 0 && errors.Is(versions[n-1].Problem, ErrNoKey) {
		return Manifest{}, fmt.Errorf("store %s: %s: %w", d.Name(), versions[n-1].Manifest.Document, versions[n-1].Problem)
	}
	document := &Document{DocumentID: id, Version: max(highest, d.after)}
	m := Manifest{
		QueueManager: queueManager, Document: document, Form: Tar, Run: meta.Run, Created: meta.Time.UTC(), Verified: meta.Time.UTC(),
		Incarnation: id.incarnation(),
	}
	reader, writer := io.Pipe()
	written := make(chan error, 1)
	go func() {
		var err error
		document.Files, err = writeTar(writer, meta.Time, write)
		if err != nil {
			writer.CloseWithError(errAborted)
		}
		writer.Close()
		written <- err
	}()
	content := bufio.NewReader(reader)
	_, err = content.Peek(1) // create nothing before the first file
	if err == nil {
		err = stall.Do(ctx, d.view.writing(), func(ctx context.Context) error { return d.put(ctx, &m, content) })
	}
	reader.Close()
	if writeErr := <-written; errors.Is(err, errAborted) {
		err = writeErr
	}
	if err != nil {
		return Manifest{}, fmt.Errorf("store %s: saving %s: %w", d.Name(), id.Name, err)
	}
	return m, nil
}

// put stores content under the first free number after that of m. It never replaces a
// version, because the content of one with a bad manifest may still be intact.
func (d *Documents) put(ctx context.Context, m *Manifest, content io.Reader) error {
	m.Document.Version++
	m.Segment = m.Document.segmentName()
	if err := sdk.CheckFileName(m.Document.Name); err != nil {
		return err
	}
	if err := m.validateMetadata(); err != nil {
		return err
	}
	locked, err := d.view.storage.lock(ctx, m.copyID())
	if err != nil {
		return err
	}
	if _, err := d.view.storage.size(ctx, m.copyID().manifestPath()); !errors.Is(err, fs.ErrNotExist) {
		if err := locked.unlock(err); err != nil {
			return err
		}
		return d.put(ctx, m, content)
	}
	err = d.view.writeContent(ctx, m, WriteOptions{}, &throttledReader{ctx: ctx, src: content, limiter: d.view.remoteLimiter})
	if err == nil {
		err = d.view.commit(ctx, locked, *m)
	}
	if err == nil {
		err = locked.removeStale(ctx, *m)
	}
	return locked.unlock(err)
}

// writeTar returns the names of the files. A file without a modification time gets now.
func writeTar(dst io.Writer, now time.Time, write WriteFunc) (names []string, err error) {
	archive := tar.NewWriter(dst)
	add := func(file sdk.File, content io.Reader) error {
		if err := sdk.CheckFileName(file.Name); err != nil {
			return err
		}
		if len(names) == sdk.MaxDocumentFiles || slices.Contains(names, file.Name) {
			return fmt.Errorf("a document has at most %d files, all with different names", sdk.MaxDocumentFiles)
		}
		names = append(names, file.Name)
		header := &tar.Header{Name: file.Name, Size: file.Bytes, Mode: 0o600, ModTime: cmp.Or(file.Modified, now)}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.Copy(archive, content); err != nil {
			return err
		}
		return archive.Flush() // detects short content
	}
	var addErr error // counts even if write ignores it
	err = write(func(file sdk.File, content io.Reader) error {
		if err := add(file, content); err != nil && addErr == nil {
			addErr = fmt.Errorf("%s: %w", file.Name, err)
		}
		return addErr
	})
	switch {
	case err != nil:
		return nil, err
	case addErr != nil:
		return nil, addErr
	case len(names) == 0:
		return nil, ErrNoFiles
	}
	return names, archive.Close()
}

// Expire removes the versions before saved that keep does not cover, and returns them.
// A version that is only too old is marked, and removed by a call after the grace period.
// A version that is untrusted, awaits adoption or lacks its key stays and does not count.
// All stay in a store that cannot be pruned.
func (d *Documents) Expire(ctx context.Context, saved Manifest, keep sdk.Keep) (removed []Manifest, err error) {
	if _, ok := d.view.Pruner(); !ok {
		return nil, nil
	}
	earlier, _, err := d.Versions(ctx, saved.QueueManager, saved.Document.DocumentID)
	if err != nil {
		return nil, err
	}
	earlier = slices.DeleteFunc(earlier, func(e Entry) bool {
		return e.Manifest.Document.Version >= saved.Document.Version || errors.Is(e.Problem, ErrNoKey) || errors.Is(e.Problem, ErrAltered)
	})
	isUnauthenticated := func(e Entry) bool { return e.Unauthenticated }
	needsAdoption := slices.ContainsFunc(earlier, isUnauthenticated)
	earlier = slices.DeleteFunc(earlier, isUnauthenticated)
	surplus, err := d.countSurplus(ctx, earlier, keep.Versions)
	now := saved.Created
	isOld := keep.For > 0
	for i, e := range earlier {
		// A version is not older than the one before it, whatever the clock said.
		isOld = isOld && now.Sub(e.Manifest.Created) > keep.For
		var stepErr error
		switch {
		case i < surplus, isOld && e.Manifest.IsDue(d.view.gracePeriod, now):
			stepErr = d.view.prune(ctx, e.Copy, 0, now)
			if stepErr == nil {
				removed = append(removed, e.Manifest)
			}
		case isOld:
			stepErr = d.view.Mark(ctx, e.Copy, now)
		case !e.Manifest.Marked.IsZero():
			stepErr = d.view.Unmark(ctx, e.Copy)
		}
		if err == nil {
			err = stepErr
		}
	}
	if err == nil && needsAdoption {
		err = fmt.Errorf("some are not authenticated; %s", AdoptionAdvice(d.Name()))
	}
	return removed, err
}

// countSurplus returns how many of the earlier versions are followed by limit intact ones,
// including the one just saved. It reads those, because a listing does not show all damage.
func (d *Documents) countSurplus(ctx context.Context, earlier []Entry, limit int) (int, error) {
	if limit <= 0 || len(earlier) < limit {
		return 0, nil
	}
	surplus := len(earlier)
	for intact := 1; intact < limit && surplus > 0; surplus-- {
		if err := d.Verify(ctx, earlier[surplus-1].Copy); err == nil {
			intact++
		} else if !errors.Is(err, ErrDamaged) {
			return 0, err
		}
	}
	return surplus, nil
}

// syncIfPossible syncs a directory, unless the user cannot read it or its file system does
// not sync directories. Neither must stop a restore.
func syncIfPossible(dir string) error {
	err := fsys.Dir(dir).SyncDir(".")
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// Extract writes the files of a version to dir, which it creates if necessary. It overwrites
// nothing, and removes what it created if it fails.
func (d *Documents) Extract(ctx context.Context, c recovery.Copy, dir string) (err error) {
	content, err := d.Open(ctx, c)
	if err != nil {
		return err
	}
	defer content.Close()
	var created []string
	defer func() {
		if err != nil {
			for _, path := range slices.Backward(created) {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	if err := acl.Mkdir(dir); err == nil {
		created = append(created, dir)
		if err := syncIfPossible(filepath.Join(dir, "..")); err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	files := 0
	archive := tar.NewReader(content)
	remaining := c.Bytes
	for {
		header, err := archive.Next()
		if err != nil {
			if _, damage := io.Copy(io.Discard, content); damage != nil { // the digest is checked at the end
				return damage
			}
			if errors.Is(err, io.EOF) {
				return syncIfPossible(dir)
			}
			return err
		}
		remaining -= header.Size // a sparse file could otherwise fill the disk
		if header.Typeflag != tar.TypeReg || remaining < 0 || sdk.CheckFileName(header.Name) != nil || !filepath.IsLocal(header.Name) {
			return fmt.Errorf("%w: %.100q is not a plain file", ErrDamaged, header.Name)
		}
		files++
		if files > sdk.MaxDocumentFiles {
			return fmt.Errorf("%w: it has more than %d files", ErrDamaged, sdk.MaxDocumentFiles)
		}
		path := filepath.Join(dir, header.Name)
		file, err := acl.Create(path, 0o600) // follows no link
		if err != nil {
			return err
		}
		created = append(created, path)
		_, err = io.Copy(file, archive)
		if err := errors.Join(err, file.Sync(), file.Close(), os.Chtimes(path, time.Time{}, header.ModTime)); err != nil {
			return err
		}
	}
}
