package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/disk"
)

// Bucket is an object store, such as S3. Keys are relative to the root of the store. A
// write is atomic, and it is durable and visible to all readers once it has succeeded.
type Bucket interface {
	// Location returns the address of the store's root, for messages.
	Location() string
	// Get opens an object. If the object does not exist, the error wraps fs.ErrNotExist.
	// If it must be retrieved first, the error wraps ErrOffline; see also ErrRefused.
	Get(ctx context.Context, key string) (Download, error)
	// List yields the objects whose keys begin with prefix. Keys with a further slash are
	// yielded once, up to and including that slash. List ends after an error. It may
	// omit the keys up to prefix+after.
	List(ctx context.Context, prefix, after string) iter.Seq2[Object, error]
	// Upload stores the data that write produces, in bounded memory. size is an estimate,
	// or 0. Upload may discard unfinished uploads whose keys begin with stalePrefix.
	Upload(ctx context.Context, key, stalePrefix string, size int64, write func(io.Writer) error) error
	// PutIf stores a small object if its current version is the given one or, if version
	// is empty, if it does not exist. Otherwise the error wraps ErrBusy.
	PutIf(ctx context.Context, key, version string, data []byte) error
	// Delete deletes an object if it exists.
	Delete(ctx context.Context, key string) error
	// Versioning reports whether the bucket keeps deleted objects.
	Versioning(ctx context.Context) Versioning
}

// Object describes an object in a [Bucket].
type Object struct {
	Key      string
	Size     int64
	Version  string // changes when the content changes
	Modified time.Time
	// MayBeOffline means that the storage class may require a retrieval before Get works.
	MayBeOffline bool
}

// ErrRefused reports that a bucket denies a request, for lack of a permission or of a KMS key. It may allow others.
var ErrRefused = errors.New("refused")

// Download is an open object of a [Bucket].
type Download struct {
	io.ReadCloser
	Size   int64
	KMSKey string // with which the server has encrypted the object; may be empty
}

// bucketStorage is the [storage] in a [Bucket].
//
// A bucket has no lock. The target's lease in the ledger keeps archive, prune and restore
// apart. Writers without a common lease, such as "archive verify", are still safe: each
// upload has a key of its own, and a manifest is written only if it has not changed since
// the writer began. See docs/development/decisions/0010-stores.md.
type bucketStorage struct {
	bucket Bucket
	locks  *lockManager // excludes only the goroutines of this process

	offline offlineCache
}

func newBucketStorage(bucket Bucket) *bucketStorage {
	noLock := func(context.Context, string) (func() error, error) { return func() error { return nil }, nil }
	return &bucketStorage{bucket: bucket, locks: newLockManager(noLock)}
}

func (b *bucketStorage) open(ctx context.Context, name string) (storedFile, error) {
	download, err := b.get(ctx, name)
	return storedFile{ReadCloser: download.ReadCloser, size: download.Size}, err
}

// get is like [Bucket.Get]. After a refusal it discards the cached manifests of the directory, so that
// no later run takes the directory for readable without reading it.
func (b *bucketStorage) get(ctx context.Context, key string) (Download, error) {
	download, err := b.bucket.Get(ctx, key)
	if errors.Is(err, ErrRefused) {
		memoryOf(ctx).discardCache(cacheName(b.bucket.Location(), path.Dir(key)))
	}
	return download, err
}

func (b *bucketStorage) readManifest(ctx context.Context, name string) ([]byte, error) {
	f, err := b.open(ctx, name)
	if err != nil {
		return nil, err
	}
	return readManifestFile(f)
}

func (b *bucketStorage) size(ctx context.Context, name string) (int64, error) {
	objects, err := b.objects(ctx, name, "")
	if _, found := objects[name]; err == nil && !found {
		err = fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return objects[name].Size, err
}

// objects returns the result of [Bucket.List] by key.
func (b *bucketStorage) objects(ctx context.Context, prefix, after string) (map[string]Object, error) {
	objects := make(map[string]Object)
	var counter nameCounter
	for object, err := range b.bucket.List(ctx, prefix, after) {
		if err != nil {
			return nil, err
		}
		if err := counter.add(len(object.Key) + len(object.Version)); err != nil {
			return nil, err
		}
		if !strings.HasPrefix(object.Key, prefix) { // callers delete what is listed
			return nil, fmt.Errorf(`the server lists %.100q under %q; check "endpoint" in the store block`, object.Key, prefix)
		}
		objects[object.Key] = object
	}
	return objects, nil
}

func (b *bucketStorage) list(ctx context.Context, dir, from string) ([]string, listing, error) {
	objects, err := b.objects(ctx, strings.TrimPrefix(dir+"/", "./"), from)
	if err != nil {
		return nil, nil, err
	}
	names := make([]string, 0, len(objects))
	for key := range objects {
		names = append(names, path.Base(key))
	}
	slices.Sort(names)
	return slices.Compact(names), &bucketListing{storage: b, dir: dir, from: from, objects: objects}, nil
}

// checkExists misses no directory: that ends with its last object, and a bucket cannot be
// unmounted. The observers report the lost copies that a recovery needs.
func (b *bucketStorage) checkExists(ctx context.Context, dir string) error {
	if dir != "" {
		return nil
	}
	for object, err := range b.bucket.List(ctx, "", "") {
		if err != nil || isQueueManagerDir(path.Base(object.Key)) {
			return err
		}
	}
	return fmt.Errorf(`%w: %s has no objects of mqhk; if it should have, check "bucket" and "prefix" in the store block`, ErrEmpty, b.bucket.Location())
}

// writeContent uploads to a new key, because the digest is not known in advance and an
// object cannot be renamed. Content that fails verification has no manifest, so it is not
// listed even if it cannot be deleted.
func (b *bucketStorage) writeContent(ctx context.Context, m *Manifest, size int64, write func(io.Writer) error, verify func(name string) error) error {
	m.ContentID = rand.Text()[:16]
	key := m.contentPath()
	if err := b.bucket.Upload(ctx, key, m.copyID().filePrefix(), size, write); err != nil {
		return err
	}
	err := verify(key)
	if errors.Is(err, ErrDamaged) {
		_ = b.bucket.Delete(ctx, key) // otherwise the next Put of the segment deletes it
	}
	return err
}

func (b *bucketStorage) lock(ctx context.Context, id copyID) (lockedSegment, error) {
	dir := id.dir()
	release, err := b.locks.acquire(ctx, dir, id.stem(), func() error { return b.resumeRemovals(ctx, dir) })
	if err != nil {
		return nil, err
	}
	objects, err := b.objects(ctx, id.filePrefix(), "")
	if err != nil {
		return nil, errors.Join(err, release())
	}
	return &bucketSegment{bucketStorage: b, id: id, before: objects, release: release}, nil
}

// resumeRemovals completes the removals that were interrupted after deleting a manifest.
func (b *bucketStorage) resumeRemovals(ctx context.Context, dir string) error {
	markers, err := b.objects(ctx, markerPath(dir, ""), "")
	if err != nil {
		return err
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(markers)), func(key string) bool { return !isStem(path.Base(key)) })
	for _, marker := range keys[:min(len(keys), maxMarkers)] {
		stem := dir + "/" + path.Base(marker)
		objects, err := b.objects(ctx, stem+".", "")
		if _, hasManifest := objects[stem+manifestSuffix]; err == nil && !hasManifest {
			err = b.deleteExcept(ctx, objects)
		}
		if err == nil {
			err = b.bucket.Delete(ctx, marker)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bucketStorage) deleteExcept(ctx context.Context, objects map[string]Object, keep ...string) error {
	for key := range objects {
		if slices.Contains(keep, key) {
			continue
		}
		if err := b.bucket.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// bucketSegment is the [lockedSegment] of a bucket.
type bucketSegment struct {
	*bucketStorage
	id      copyID
	before  map[string]Object // the objects of the segment when it was locked
	release func() error
}

func (s *bucketSegment) writeManifest(ctx context.Context, text []byte) error {
	key := s.id.manifestPath()
	err := s.bucket.PutIf(ctx, key, s.before[key].Version, text)
	if err == nil {
		err = s.readBack(ctx, key, text)
	} else if errors.Is(err, ErrBusy) && s.readBack(ctx, key, text) == nil {
		err = nil // a retry after a lost response has conflicted with its own first attempt
	}
	if err != nil {
		return fmt.Errorf("writing the manifest: %w", err)
	}
	return nil
}

// readBack returns ErrDamaged if the text of a manifest is not want.
func (b *bucketStorage) readBack(ctx context.Context, key string, want []byte) error {
	got, err := b.readManifest(ctx, key)
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("reading %s back: %w", key, ErrDamaged)
	}
	return err
}

// removeStale deletes only content that existed before m was written. Another writer of
// such content began before that too, so it can no longer write its manifest.
func (s *bucketSegment) removeStale(ctx context.Context, m Manifest) error {
	return s.deleteExcept(ctx, s.before, s.id.manifestPath(), m.contentPath())
}

func (s *bucketSegment) remove(ctx context.Context, _ Manifest) error {
	marker := markerPath(s.id.dir(), s.id.stem())
	if err := s.bucket.PutIf(ctx, marker, "", nil); err != nil && !errors.Is(err, ErrBusy) {
		return err
	}
	if err := s.bucket.Delete(ctx, s.id.manifestPath()); err != nil {
		return err
	}
	if err := s.deleteExcept(ctx, s.before, s.id.manifestPath()); err != nil {
		return err
	}
	return s.bucket.Delete(ctx, marker)
}

func (s *bucketSegment) unlock(err error) error { return errors.Join(err, s.release()) }

func (*bucketStorage) space(context.Context) (disk.Disk, error) { return disk.Disk{}, nil }
