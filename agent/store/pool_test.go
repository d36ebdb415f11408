package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// assertPoolIdle checks that all resources of sharedPool have been released.
func assertPoolIdle(t *testing.T) {
	t.Helper()
	if workers, frames := len(sharedPool.workers), len(sharedPool.frames); workers+frames != 0 {
		t.Errorf("still in use: %d workers, %d frames; want none", workers, frames)
	}
}

// countingSource is the content for a Put. It counts in active how many such sources are
// being read at once, and keeps the maximum in peak.
type countingSource struct {
	io.Reader
	active, peak *atomic.Int64
	started      bool
}

func (s *countingSource) Read(b []byte) (int, error) {
	if !s.started {
		s.started = true
		if n := s.active.Add(1); n > s.peak.Load() {
			s.peak.Store(n) // racy, but precise enough
		}
	}
	n, err := s.Reader.Read(b)
	if err != nil {
		s.active.Add(-1)
	}
	return n, err
}

// Of many simultaneous Puts, at most MaxConcurrentPuts read their source at a time, and all
// succeed.
func TestPutConcurrencyLimit(t *testing.T) {
	repo := newStore(t, withCompression)
	setFrameSize(repo, 64<<10)
	var active, peak atomic.Int64
	var wg sync.WaitGroup
	const extents = 2 * MaxConcurrentPuts
	for i := range extents {
		wg.Go(func() {
			content := randomBytes(uint64(i), 300_000)
			src := &countingSource{Reader: bytes.NewReader(content), active: &active, peak: &peak}
			if _, err := repo.Put(t.Context(), extent(fmt.Sprintf("S%07d.LOG", i)), Metadata{Bytes: 300_000, LogPath: "."}, src); err != nil {
				t.Error(err)
			}
		})
	}
	testrun.Wait(t, &wg)
	if peak.Load() > MaxConcurrentPuts {
		t.Errorf("%d sources were read concurrently, want at most MaxConcurrentPuts", peak.Load())
	}
	copies, errs := listAll(repo, "ORDERS")
	if len(copies) != extents || len(errs) != 0 {
		t.Errorf("List returned %d copies, errors %v; want one per extent", len(copies), errs)
	}
	for _, c := range copies {
		if err := repo.Verify(t.Context(), c); err != nil {
			t.Error(err)
		}
	}
	assertPoolIdle(t)
}

// Puts whose sources block in Read keep some of the pool's resources. As long as there
// are fewer than MaxConcurrentPuts of them, another Put and a Verify still complete.
func TestStalledSources(t *testing.T) {
	repo := newStore(t, withCompression)
	content := randomBytes(1, 3*frameBytes)
	c := put(t, repo, extent("S0000000.LOG"), Metadata{}, content)
	var wg sync.WaitGroup
	reading := make(chan struct{})
	stalled := make(chan struct{})
	for i := range MaxConcurrentPuts - 1 {
		wg.Go(func() {
			signaled := false
			stall := readerFunc(func(b []byte) (int, error) {
				if !signaled {
					signaled = true
					reading <- struct{}{}
				}
				testrun.Receive(t, stalled)
				return 0, errors.New("stalled")
			})
			src := io.MultiReader(bytes.NewReader(content[:frameBytes+1]), stall)
			if _, err := repo.Put(t.Context(), extent(fmt.Sprintf("S000001%d.LOG", i)), Metadata{}, src); err == nil {
				t.Error("Put succeeded although its source failed")
			}
		})
	}
	for range MaxConcurrentPuts - 1 {
		testrun.Receive(t, reading)
	}
	put(t, repo, extent("S0000001.LOG"), Metadata{}, content)
	if err := repo.Verify(t.Context(), c); err != nil {
		t.Error(err)
	}
	close(stalled)
	testrun.Wait(t, &wg)
	assertPoolIdle(t)
}

// A Put that fails returns the cause, lists no copy and releases all resources of the
// pool.
func TestFailedPutReleasesPool(t *testing.T) {
	content, errInjected := randomBytes(2, 20<<10), errors.New("broken")
	for name, test := range map[string]struct {
		limit int64                                 // disk size; 0 is unlimited
		atEOF func(cancel context.CancelFunc) error // result of the Read that follows the content
		want  error
	}{
		"read error": {0, func(context.CancelFunc) error { return errInjected }, errInjected},
		"disk full":  {5 << 10, func(context.CancelFunc) error { return io.EOF }, syscall.ENOSPC},
		"canceled":   {0, func(cancel context.CancelFunc) error { cancel(); return nil }, context.Canceled},
	} {
		files := crashtest.New()
		files.Limit(test.limit)
		ctx, cancel := context.WithCancel(t.Context())
		src := io.MultiReader(bytes.NewReader(content), readerFunc(func([]byte) (int, error) { return 0, test.atEOF(cancel) }))
		repo := newStoreOn(files, withCompression)
		_, err := repo.Put(ctx, extent("S0000007.LOG"), Metadata{}, src)
		if !errors.Is(err, test.want) {
			t.Errorf("%s: Put returned the wrong error: %v", name, err)
		}
		if copies, errs := listAll(repo, "ORDERS"); len(copies)+len(errs) != 0 {
			t.Errorf("%s: List returned %+v, errors %v; want nothing", name, copies, errs)
		}
		assertPoolIdle(t)
		cancel()
	}
}

// memoryChildArg is the argument that makes the test binary run memoryChild; see
// TestMain.
const memoryChildArg = "memory-for-test"

// memoryChild is the main function of a child process that archives 24 segments of 8 MiB
// at once and prints its peak memory in bytes. args[0] is the path of the store.
func memoryChild(args []string) int {
	repo, err := NewRepository(Config{Name: "vault", Path: args[0], Compress: true})
	if err != nil {
		return 1
	}
	randomMiB := make([]byte, 1<<20) // incompressible, for the largest frames
	rng := rand.New(rand.NewPCG(3, 3))
	for i := range randomMiB {
		randomMiB[i] = byte(rng.Uint32())
	}
	var wg sync.WaitGroup
	var failed atomic.Bool
	for i := range testrun.Pick(12, 24) {
		wg.Go(func() {
			var parts []io.Reader
			for range 8 {
				parts = append(parts, bytes.NewReader(randomMiB))
			}
			_, err := repo.Put(context.Background(), extent(fmt.Sprintf("S%07d.LOG", i)), Metadata{LogPath: "."}, io.MultiReader(parts...))
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
				failed.Store(true)
			}
		})
	}
	wg.Wait() // no deadline: a child process has no test to fail
	if failed.Load() {
		return 1
	}
	fmt.Println(peakMemory())
	return 0
}

// Memory is bounded regardless of the number of concurrent Puts.
func TestMemoryIsBounded(t *testing.T) {
	testrun.Integration(t)
	if runtime.GOOS != "linux" || raceEnabled() {
		t.Skip("needs Linux and a child process built without the race detector")
	}
	t.Setenv("GOGC", "100") // the production value
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	output, err := exec.CommandContext(t.Context(), binary, memoryChildArg, filepath.Join(t.TempDir(), "vault")).Output()
	if err != nil {
		t.Fatal(err)
	}
	peak, err := strconv.Atoi(strings.TrimSpace(string(output)))
	if err != nil || peak == 0 || peak > 128e6 {
		t.Errorf("peak memory is %d bytes, %v; want at most 128 MB", peak, err)
	}
}

func raceEnabled() bool {
	info, _ := debug.ReadBuildInfo()
	for _, s := range info.Settings {
		if s.Key == "-race" {
			return s.Value == "true"
		}
	}
	return false
}
