package store

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var update = flag.Bool("update", false, "update golden files")

// TestMain also runs the child processes that some tests start.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == memoryChildArg {
		os.Exit(memoryChild(os.Args[2:]))
	}
	goleak.VerifyTestMain(m)
}

var testTime = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

func fixedClock() time.Time { return testTime }

// receiver returns an IBM i journal receiver of queue manager ORDERS that is no longer
// being written.
func receiver(name string) recovery.Segment {
	return recovery.Segment{ID: recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: name}, State: recovery.Online}
}

// extent returns a log extent of queue manager ORDERS that is no longer being written.
func extent(name string) recovery.Segment {
	return recovery.Segment{ID: recovery.SegmentID{QueueManager: "ORDERS", Name: name}, State: recovery.Online}
}

// testMetadata returns metadata for a journal receiver.
func testMetadata() Metadata {
	return Metadata{
		Opened: "2026-05-27-12.20.00.000000", Closed: "2026-05-27-13.59.00.000000", First: "9120044", Last: "9531915", Run: "run-1",
		RecoveryPoints: []RecoveryPoint{{"restart", "AMQA000010", "2026-05-27 17.20.11", "AMQ7460"}, {"media", "AMQA000007", "2026-05-27 12.40.00", "AMQ7462"}},
	}
}

// randomBytes returns moderately compressible data.
func randomBytes(seed uint64, n int) []byte {
	r := rand.New(rand.NewPCG(seed, 1))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.IntN(16))
	}
	return b
}

// newStore returns a repository whose directory does not exist yet.
func newStore(t *testing.T, options ...func(*Config)) *Repository {
	t.Helper()
	config := Config{Name: "vault", Path: filepath.Join(t.TempDir(), "vault"), Now: fixedClock}
	for _, option := range options {
		option(&config)
	}
	if suiteOption != nil {
		suiteOption(t, &config)
	}
	repo, err := NewRepository(config)
	if err != nil {
		t.Fatal(err)
	}
	return repo
}

func withCompression(config *Config) { config.Compress = true }

func withCompressionIf(compress bool) func(*Config) {
	return func(config *Config) { config.Compress = compress }
}

// setFrameSize sets how many bytes of content each zstd frame holds, so that short
// content can span many frames.
func setFrameSize(repo *Repository, size int64) {
	backend, _ := repo.backend.(fileBackend)
	backend.frameSize = size
	repo.backend = backend
}

// put archives content and fails the test on an error.
func put(tb testing.TB, s Store, segment recovery.Segment, meta Metadata, content []byte) recovery.Copy {
	tb.Helper()
	c, err := s.Put(tb.Context(), segment, meta, bytes.NewReader(content))
	if err != nil {
		tb.Fatal(err)
	}
	return c
}

func readCopy(s Store, c recovery.Copy) ([]byte, error) {
	content, err := s.Open(context.Background(), c)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(content)
	return b, errors.Join(err, content.Close())
}

func listAll(s Store, queueManager string) (copies []recovery.Copy, errs []error) {
	for c, err := range s.List(context.Background(), queueManager) {
		if err != nil {
			errs = append(errs, err)
		} else {
			copies = append(copies, c)
		}
	}
	return copies, errs
}

// onlyCopy returns the copy in a store that must have exactly one.
func onlyCopy(t *testing.T, s Store) recovery.Copy {
	t.Helper()
	copies, errs := listAll(s, "ORDERS")
	if len(copies) != 1 || len(errs) != 0 {
		t.Fatalf("List returned %+v, errors %v; want exactly one copy", copies, errs)
	}
	return copies[0]
}

func assertErrorIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

// globStore returns the files in the queue manager directories that match pattern.
func globStore(t *testing.T, repo *Repository, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(repo.path, "*", pattern))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

func editFile(t *testing.T, path string, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, change(b), 0o600); err != nil {
		t.Fatal(err)
	}
}

// newStoreOn returns a repository on the given file system. Calling it again with the
// same file system simulates a restart of mqhk: each repository has its own lock, as if
// the previous process had exited. With compression, each zstd frame holds 1 KiB of
// content.
func newStoreOn(files fsys.FS, options ...func(*Config)) *Repository {
	var mu sync.Mutex
	lock := func(context.Context, string) (func() error, error) {
		mu.Lock()
		return func() error { mu.Unlock(); return nil }, nil
	}
	config := Config{Name: "vault", Path: "unused", Now: fixedClock, FullSpeed: true}
	for _, option := range options {
		option(&config)
	}
	repo := newRepository(config, &directory{files: timedFS{files: files}, locks: newLockManager(lock), measure: localdisk.Measure})
	if config.Compress {
		setFrameSize(repo, 1<<10)
	}
	return repo
}

func filesOf(repo *Repository) fsys.FS { return repo.storage.(*directory).files.files }

// copyFiles returns the files in the directory of ORDERS.
func copyFiles(files fsys.FS) ([]string, error) {
	names, err := files.List("ORDERS.qm")
	return slices.DeleteFunc(names, func(name string) bool { return name == pendingDir }), err
}

var _ fsys.FS = (*crashtest.Disk)(nil)

func parseWithoutKeys(text []byte) (Manifest, error) {
	m, err := parseManifest(text, nil)
	return m.Manifest, err
}

func findManifest(ctx context.Context, repo *Repository, c recovery.Copy) (Manifest, error) {
	m, err := repo.find(ctx, copyIDOf(c))
	return m.Manifest, err
}
