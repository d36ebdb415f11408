package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var errIO = errors.New("input/output error")

// memoryBucket asks fault before each request.
type memoryBucket struct {
	Bucket
	mu      sync.Mutex
	objects map[string][]byte
	fault   func(isWrite bool) error
}

func newMemoryBucket() *memoryBucket {
	return &memoryBucket{objects: map[string][]byte{}, fault: func(bool) error { return nil }}
}

func (*memoryBucket) Location() string { return "memory" }

func (b *memoryBucket) request(isWrite bool, do func() error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.fault(isWrite); err != nil {
		return err
	}
	return do()
}

func (b *memoryBucket) snapshot() (objects map[string][]byte, err error) {
	err = b.request(false, func() error {
		objects = maps.Clone(b.objects)
		return nil
	})
	return objects, err
}

func (b *memoryBucket) Get(_ context.Context, key string) (Download, error) {
	objects, err := b.snapshot()
	data, exists := objects[key]
	if err == nil && !exists {
		err = fs.ErrNotExist
	}
	return Download{ReadCloser: io.NopCloser(bytes.NewReader(data)), Size: int64(len(data))}, err
}

func (b *memoryBucket) List(_ context.Context, prefix, _ string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		objects, err := b.snapshot()
		if err != nil {
			yield(Object{}, err)
			return
		}
		for key, data := range objects {
			if strings.HasPrefix(key, prefix) && !yield(Object{Key: key, Size: int64(len(data)), Version: digestOf(data)}, nil) {
				return
			}
		}
	}
}

func (b *memoryBucket) Upload(ctx context.Context, key, _ string, _ int64, write func(io.Writer) error) error {
	var data bytes.Buffer
	if err := write(&data); err != nil {
		return err
	}
	return b.PutIf(ctx, key, "", data.Bytes())
}

func (b *memoryBucket) PutIf(_ context.Context, key, version string, data []byte) error {
	return b.request(true, func() error {
		if old, exists := b.objects[key]; exists && digestOf(old) != version {
			return ErrBusy
		}
		b.objects[key] = data
		return nil
	})
}

func (b *memoryBucket) Delete(_ context.Context, key string) error {
	return b.request(true, func() error {
		delete(b.objects, key)
		return nil
	})
}

// faultyStore fails one call to its disk, bucket or ledger.
type faultyStore struct {
	*Repository
	memoryLedger
	plant          func(name string, content []byte)
	calls, failing int
	mustReport     bool // the failed call was more than a read of one file
}

func newFaultyStore(inBucket bool) *faultyStore {
	s := &faultyStore{memoryLedger: memoryLedger{}}
	disk := crashtest.New()
	disk.Fault(func(op crashtest.Op) error {
		return s.fault(slices.Contains([]crashtest.Kind{crashtest.Create, crashtest.Write, crashtest.Sync, crashtest.SyncDir, crashtest.Rename, crashtest.Remove}, op.Kind))
	})
	s.Repository = newStoreOn(faultyFS{disk, s})
	s.plant = disk.Put
	if inBucket {
		bucket := newMemoryBucket()
		bucket.fault = s.fault
		s.Repository = newStoreIn(bucket)
		s.plant = func(name string, content []byte) { bucket.objects[name] = content }
	}
	s.ledger = s
	return s
}

// faultyFS fails the calls that the simulated disk cannot.
type faultyFS struct {
	fsys.FS
	store *faultyStore
}

func (f faultyFS) Open(name string) (fsys.File, error) {
	if err := f.store.fault(false); err != nil {
		return nil, err
	}
	return f.FS.Open(name)
}

func (f faultyFS) List(dir string) ([]string, error) {
	if err := f.store.fault(true); err != nil {
		return nil, err
	}
	return f.FS.List(dir)
}

func newStoreIn(bucket Bucket) *Repository {
	return newRepository(Config{Name: "vault", Bucket: bucket, Now: fixedClock, FullSpeed: true}, newBucketStorage(bucket))
}

func (s *faultyStore) fault(mustReport bool) error {
	s.calls++
	if s.calls != s.failing {
		return nil
	}
	s.mustReport = mustReport
	return errIO
}

func (s *faultyStore) Record(ctx context.Context, store string, m Manifest) error {
	return errors.Join(s.fault(true), s.memoryLedger.Record(ctx, store, m))
}

func (s *faultyStore) Compare(ctx context.Context, store string, manifests []Manifest) ([]Comparison, error) {
	if err := s.fault(true); err != nil {
		return nil, err
	}
	return s.memoryLedger.Compare(ctx, store, manifests)
}

// intact maps each intact copy of QM1 to whether it is marked.
func intact(t *testing.T, repo *Repository) map[string]bool {
	copies := map[string]bool{}
	for e, err := range repo.Entries(t.Context(), "QM1") {
		must(t, err)
		if e.Problem == nil && errorOf(readCopy(repo, e.Copy)) == nil {
			copies[e.Copy.Segment.Name+" "+e.Copy.SHA256] = !e.DeleteAfter.IsZero()
		}
	}
	return copies
}

// failEachCall checks that an operation reports a failed call or has its full effect, and
// that the failure costs no copy. The store has one marked copy, and the marker of a crash.
func failEachCall(t *testing.T, form Form, prepare func(*faultyStore, Entry) (operation func() error)) {
	t.Helper()
	for _, inBucket := range []bool{false, true} {
		var want map[string]bool
		for n := 0; ; n++ {
			s := newFaultyStore(inBucket)
			view := saveAs(t, s.Repository, form, "QM1", "real")
			e := onlyEntry(t, view)
			must(t, view.Mark(t.Context(), e.Copy, testTime))
			operation := prepare(s, e)
			s.plant(markerPath(e.Manifest.copyID().dir(), e.Manifest.copyID().stem()), nil)
			s.plant(markerPath(e.Manifest.copyID().dir(), "="), nil) // not a marker, but a prefix of every copy
			before := intact(t, view)
			s.calls = 0
			s.failing = n
			err := operation()
			s.failing = 0
			if s.calls < n {
				break
			}
			got := intact(t, view)
			if n == 0 {
				must(t, err)
				want = got
			}
			if err == nil && (s.mustReport || !maps.Equal(got, want)) || err != nil && !errors.Is(err, errIO) {
				t.Fatalf("bucket %t, call %d: got %v and %v, want the error or %v", inBucket, n, err, got, want)
			}
			for name := range before {
				_, isWanted := want[name]
				if _, exists := got[name]; isWanted && !exists {
					t.Fatalf("bucket %t, call %d: lost %s", inBucket, n, name)
				}
			}
		}
	}
}

func TestFailedCallOnSegment(t *testing.T) {
	ctx := t.Context()
	putAs := func(s Store, name string) error {
		_, err := s.Put(ctx, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: name}}, Metadata{}, strings.NewReader("real"))
		return err
	}
	operations := maps.Clone(copyOperations)
	operations["put another"] = func(_ context.Context, r *Repository, _ recovery.Copy) error { return putAs(r, "S0000008.LOG") }
	operations["put again"] = func(_ context.Context, r *Repository, c recovery.Copy) error { return putAs(r, c.Segment.Name) }
	operations["read"] = func(_ context.Context, r *Repository, c recovery.Copy) error { return errorOf(readCopy(r, c)) }
	operations["list"] = func(_ context.Context, r *Repository, _ recovery.Copy) error {
		for e, err := range r.Entries(ctx, "QM1") {
			return errors.Join(err, e.Problem)
		}
		return ErrNotFound
	}
	for name, operation := range operations {
		t.Run(name, func(t *testing.T) {
			failEachCall(t, Plain, func(s *faultyStore, e Entry) func() error {
				return func() error { return operation(ctx, s.Repository, e.Copy) }
			})
		})
	}
	failEachCall(t, Plain, func(s *faultyStore, e Entry) func() error {
		s.plant(e.Manifest.contentPath(), []byte("fake"))
		return func() error { return putAs(s, e.Copy.Segment.Name) }
	})
	keys, err := ParseKeys(testIdentity, nil)
	must(t, err)
	failEachCall(t, Plain, func(s *faultyStore, e Entry) func() error {
		s.keys = keys
		return func() error { return s.Adopt(ctx, e.Copy) }
	})
}

// A failed call must not switch off the check that would have found a second fault.
func TestFailedCallHidesNoDamage(t *testing.T) {
	for n := 1; ; n++ {
		s := newFaultyStore(true)
		s.failing = n
		bucket := newMemoryBucket()
		bucket.fault = func(isWrite bool) error {
			for key := range bucket.objects {
				if strings.HasSuffix(key, ".segment") {
					bucket.objects[key] = []byte("fake")
				}
			}
			return s.fault(isWrite)
		}
		_, err := newStoreIn(bucket).Put(t.Context(), extent("S0000007.LOG"), Metadata{}, strings.NewReader("real"))
		if err == nil {
			t.Fatalf("call %d failed, and the damaged copy was accepted", n)
		}
		if s.calls < n {
			return
		}
	}
}

func TestFailedCallOnDocument(t *testing.T) {
	failEachCall(t, Tar, func(s *faultyStore, e Entry) func() error {
		return func() error { return errorOf(s.Documents().Read(t.Context(), e.Copy)) }
	})
	failEachCall(t, Tar, func(s *faultyStore, e Entry) func() error {
		e.Manifest.Document.Version = 0 // another host has saved the first version since the listing
		return func() error { return s.Documents().put(t.Context(), &e.Manifest, strings.NewReader("new")) }
	})
	failEachCall(t, Tar, func(s *faultyStore, _ Entry) func() error {
		return func() error {
			_, err := saveDocument(t, s.Repository, testDocument)
			return err
		}
	})
	for _, isDamaged := range []bool{false, true} { // a damaged second version does not replace the first
		failEachCall(t, Tar, func(s *faultyStore, _ Entry) func() error {
			second, _ := saveDocument(t, s.Repository, testDocument)
			third, _ := saveDocument(t, s.Repository, testDocument)
			if isDamaged {
				s.plant(second.contentPath(), nil)
				assertErrorIs(t, s.Documents().Verify(t.Context(), second.toCopy("", true)), ErrDamaged)
			}
			return func() error {
				_, err := s.Documents().Expire(t.Context(), third, sdk.Keep{Versions: 2})
				return err
			}
		})
	}
}

// prefixlessBucket lists all objects under the prefix of a segment.
type prefixlessBucket struct{ Bucket }

func (b prefixlessBucket) List(ctx context.Context, _, after string) iter.Seq2[Object, error] {
	return b.Bucket.List(ctx, "", after)
}

func TestFaultyServer(t *testing.T) {
	for _, suffix := range []string{".segment", manifestSuffix} {
		bucket := newMemoryBucket()
		bucket.fault = func(bool) error {
			for key := range bucket.objects {
				if strings.HasSuffix(key, suffix) {
					bucket.objects[key] = []byte("fake")
				}
			}
			return nil
		}
		_, err := newStoreIn(bucket).Put(t.Context(), extent("S0000007.LOG"), Metadata{}, strings.NewReader("real"))
		assertErrorIs(t, err, ErrDamaged)
	}
	bucket := newMemoryBucket()
	repo := saveAs(t, newStoreIn(bucket), Plain, "ORDERS", "real")
	_, _ = newStoreIn(prefixlessBucket{bucket}).Put(t.Context(), extent("S0000008.LOG"), Metadata{}, strings.NewReader("other"))
	assertCopiesIntact(t, repo, map[string][]byte{"S0000007.LOG": []byte("real")})
	bucket.fault = func(bool) error { return errIO }
	_, errs := listAll(repo, "")
	assertErrorIs(t, errors.Join(errs...), errIO)
}

// The content of an unreadable manifest can still be restored by hand.
func TestCleanupKeepsContentOfBadManifest(t *testing.T) {
	for _, inBucket := range []bool{false, true} {
		s := newFaultyStore(inBucket)
		m := onlyEntry(t, saveAs(t, s.Repository, Plain, "ORDERS", "real")).Manifest
		s.plant(m.copyID().manifestPath(), []byte("{"))
		s.plant(markerPath("ORDERS.qm", m.copyID().stem()), nil)
		put(t, s, extent("S0000008.LOG"), Metadata{}, []byte("other"))
		must(t, s.backend.Verify(t.Context(), m, false))
		_, errs := listAll(s, "ORDERS")
		assertErrorIs(t, errors.Join(errs...), ErrBadManifest)
	}
}

func TestMissingStore(t *testing.T) {
	bucket := newMemoryBucket()
	bucket.objects["foreign"] = nil
	assertErrorIs(t, newStoreIn(bucket).CheckExists(t.Context(), ""), ErrEmpty)
	must(t, newStoreIn(bucket).CheckExists(t.Context(), "QM1"))

	unmounted := newStore(t)
	must(t, filesOf(unmounted).MkdirAll("lost+found"))
	for _, repo := range []*Repository{newStore(t), unmounted} {
		assertErrorIs(t, repo.CheckExists(t.Context(), ""), ErrMissing)
		saveAs(t, repo, Plain, "QM1", "real")
		must(t, repo.CheckExists(t.Context(), "QM1"))
		assertErrorIs(t, repo.CheckExists(t.Context(), "QM"), ErrMissing)
		assertErrorIs(t, repo.Documents().CheckExists(t.Context(), "QM1"), ErrMissing)
	}
}

// In a bucket, only the manifest knows the name of the content.
func TestNewManifestFindsOldContent(t *testing.T) {
	bucket := newMemoryBucket()
	saveAs(t, newStoreIn(bucket), Plain, "ORDERS", "real")
	repo := newStoreIn(bucket)
	repo.ledger = memoryLedger{onlyEntry(t, repo).Manifest.Key(): "other"}
	saveAs(t, repo, Plain, "ORDERS", "real") // replaces only the manifest
	must(t, repo.Verify(t.Context(), onlyCopy(t, repo)))
}

func TestDirectoryThatCannotBeSynced(t *testing.T) {
	testrun.Linux(t)
	if fsys.Dir("/proc").SyncDir(".") == nil {
		t.Skip("this kernel syncs /proc")
	}
	must(t, syncIfPossible("/proc"))
	assertErrorIs(t, syncIfPossible("/proc/missing"), fs.ErrNotExist)
}
