package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// describeEntries returns all that a listing yields.
func describeEntries(ctx context.Context, repo *Repository) []string {
	var lines []string
	for entry, err := range repo.Entries(ctx, "ORDERS") {
		lines = append(lines, fmt.Sprintf("%+v %v %v %v %v %v", entry.Copy, entry.Manifest.Marked, entry.Problem, entry.IsTrusted, entry.Confirmed, err))
	}
	return lines
}

// storeFiles changes the files of a store behind its back. Nil content removes a file.
type storeFiles struct {
	read  func(name string) []byte
	write func(name string, content []byte)
}

func filesInDirectory(t *testing.T, repo *Repository) storeFiles {
	t.Helper()
	return storeFiles{
		read: func(name string) []byte {
			content, _ := os.ReadFile(filepath.Join(repo.path, name))
			return content
		},
		write: func(name string, content []byte) {
			path := filepath.Join(repo.path, name)
			if content == nil {
				must(t, os.Remove(path))
				return
			}
			dir, err := os.Open(filepath.Dir(path))
			must(t, err)
			defer dir.Close()
			info, err := os.Stat(path)
			must(t, err)
			before := stateIn(dir, info.Name())
			testrun.Until(t, "the kernel's clock has moved", func() bool {
				must(t, os.WriteFile(path, content, 0o600))
				return stateIn(dir, info.Name()) != before
			})
			if runtime.GOOS != "windows" {
				must(t, os.Chtimes(path, info.ModTime(), info.ModTime()))
			}
		},
	}
}

// Whatever happens to a store, to the cache or to the ledger, a listing that remembers
// equals one that reads everything.
func TestRememberedListingsAreFresh(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		repo := newStore(t)
		files := filesInDirectory(t, repo)
		if rapid.Bool().Draw(rt, "in bucket") {
			bucket := newMemoryBucket()
			repo = newStoreIn(bucket)
			files.read = func(name string) []byte { return bytes.Clone(bucket.objects[name]) }
			files.write = func(name string, content []byte) {
				bucket.objects[name] = content
				if content == nil {
					delete(bucket.objects, name)
				}
			}
		}
		repo.ledger = memoryLedger{}
		cache := CacheConfig{StateDir: t.TempDir(), IsWritable: true}
		run := Remember(t.Context(), cache)
		anyEntry := func(rt *rapid.T) Entry {
			var entries []Entry
			for entry, err := range repo.Entries(t.Context(), "ORDERS") {
				if err == nil {
					entries = append(entries, entry)
				}
			}
			if len(entries) == 0 {
				rt.Skip("no copy")
			}
			return entries[rapid.IntRange(0, len(entries)-1).Draw(rt, "copy")]
		}
		anyRun := func(rt *rapid.T) context.Context {
			if rapid.Bool().Draw(rt, "in another process") {
				return t.Context()
			}
			return run
		}
		// These operations may fail on a damaged store.
		rt.Repeat(map[string]func(*rapid.T){
			"archive": func(rt *rapid.T) {
				_, _ = repo.Put(anyRun(rt), extent(mq.ExtentName(rapid.IntRange(0, 3).Draw(rt, "extent"))), Metadata{}, strings.NewReader("log"))
			},
			"mark":     func(rt *rapid.T) { _ = repo.Mark(anyRun(rt), anyEntry(rt).Copy, testTime) },
			"unmark":   func(rt *rapid.T) { _ = repo.Unmark(anyRun(rt), anyEntry(rt).Copy) },
			"verify":   func(rt *rapid.T) { _ = repo.Verify(anyRun(rt), anyEntry(rt).Copy) },
			"prune":    func(rt *rapid.T) { _ = repo.Prune(anyRun(rt), anyEntry(rt).Copy, testTime) },
			"next run": func(*rapid.T) { run = Remember(t.Context(), cache) }, //nolint:fatcontext // it replaces the context
			"damage": func(rt *rapid.T) {
				m := anyEntry(rt).Manifest
				name := rapid.SampledFrom([]string{m.Path(), m.contentPath()}).Draw(rt, "file")
				content := files.read(name)
				if len(content) == 0 {
					rt.Skip("already lost")
				}
				flipped := bytes.Clone(content)
				flipped[len(flipped)/2] ^= 1
				files.write(name, rapid.SampledFrom([][]byte{nil, content[:len(content)/2], flipped}).Draw(rt, "content"))
			},
			"damage the cache": func(rt *rapid.T) {
				paths, _ := filepath.Glob(filepath.Join(cache.StateDir, "*", "*"))
				for _, path := range paths {
					editFile(t, path, func(b []byte) []byte {
						b[rapid.IntRange(0, 1000).Draw(rt, "offset")%len(b)] ^= 1
						return b
					})
				}
			},
			"": func(rt *rapid.T) {
				if got, want := describeEntries(run, repo), describeEntries(t.Context(), repo); !reflect.DeepEqual(got, want) {
					rt.Fatalf("got  %q\nwant %q", got, want)
				}
			},
		})
	})
}

// manifestCountingFS and countingBucket count the reads of manifests.
type manifestCountingFS struct {
	fsys.FS
	reads *atomic.Int64
}

func (f manifestCountingFS) Open(name string) (fsys.File, error) {
	if strings.HasSuffix(name, manifestSuffix) {
		f.reads.Add(1)
	}
	return f.FS.Open(name)
}

type countingBucket struct {
	Bucket
	reads *atomic.Int64
}

func (b countingBucket) Get(ctx context.Context, key string) (Download, error) {
	if strings.HasSuffix(key, manifestSuffix) {
		b.reads.Add(1)
	}
	return b.Bucket.Get(ctx, key)
}

func TestManifestsAreReadOnce(t *testing.T) {
	const copies = listBatch + 2
	var reads atomic.Int64
	inDirectory, err := NewRepository(Config{Name: "vault", Path: filepath.Join(t.TempDir(), "vault")})
	must(t, err)
	inDirectory.storage.(*directory).files.files = manifestCountingFS{filesOf(inDirectory), &reads}
	inBucket := newStoreIn(countingBucket{newMemoryBucket(), &reads})
	for i := range copies {
		put(t, inDirectory, extent(mq.ExtentName(i)), Metadata{}, []byte("log"))
		put(t, inBucket, extent(mq.ExtentName(i)), Metadata{}, []byte("log"))
	}
	stateDir := t.TempDir()
	for _, run := range []struct {
		name    string
		repo    *Repository
		isApply bool
		want    int64
	}{
		{"an apply on a directory", inDirectory, true, copies},
		{"the next, which must notice decay", inDirectory, true, copies},
		{"a dry run on a bucket", inBucket, false, copies},
		{"an apply after it", inBucket, true, copies},
		{"the next apply, which takes samples", inBucket, true, samplesPerKey},
		{"a dry run after it", inBucket, false, samplesPerKey},
	} {
		reads.Store(0)
		ctx := Remember(t.Context(), CacheConfig{StateDir: stateDir, IsWritable: run.isApply})
		for range 3 {
			if got := len(describeEntries(ctx, run.repo)); got != copies {
				t.Fatalf("%s lists %d copies, want %d", run.name, got, copies)
			}
		}
		if got := reads.Load(); got != run.want {
			t.Errorf("%s reads %d manifests, want %d", run.name, got, run.want)
		}
	}
}

// refusingBucket lists all objects, but refuses to read those of some extents.
type refusingBucket struct {
	Bucket
	kmsKeys   []string // by the number of the extent
	isRefused func(number int) bool
}

func (b *refusingBucket) Get(ctx context.Context, key string) (Download, error) {
	var number int
	if _, err := fmt.Sscanf(key, "ORDERS.qm/=.S%d", &number); err != nil {
		return Download{}, err
	}
	if b.isRefused(number) {
		return Download{}, ErrRefused
	}
	download, err := b.Bucket.Get(ctx, key)
	download.KMSKey = b.kmsKeys[number]
	return download, err
}

// A run notices at once that the bucket refuses the copies of one KMS key, or a range of copies. Once a
// verification has met a single refused copy, every run notices that too.
func TestCacheHidesNoRefusal(t *testing.T) {
	const copies = 3 * samplesPerKey
	objects := newMemoryBucket()
	var stored []recovery.Copy
	for i := range copies {
		stored = append(stored, put(t, newStoreIn(objects), extent(mq.ExtentName(i)), Metadata{}, []byte("log")))
	}
	rapid.Check(t, func(rt *rapid.T) {
		bucket := &refusingBucket{Bucket: objects, kmsKeys: make([]string, copies), isRefused: func(int) bool { return false }}
		anyCopy := rapid.IntRange(0, copies-1)
		for _, number := range rapid.SliceOfN(anyCopy, 0, 3).Draw(rt, "copies with another key") {
			bucket.kmsKeys[number] = rapid.SampledFrom([]string{"old", "older"}).Draw(rt, "key")
		}
		repo := newStoreIn(bucket)
		cache := CacheConfig{StateDir: t.TempDir(), IsWritable: true}
		isNoticed := func() bool {
			return strings.Contains(fmt.Sprint(describeEntries(Remember(t.Context(), cache), repo)), ErrRefused.Error())
		}
		if isNoticed() {
			rt.Fatal("the bucket has refused nothing yet")
		}

		victim := anyCopy.Draw(rt, "victim")
		switch rapid.SampledFrom([]string{"key", "range", "one copy"}).Draw(rt, "refusal") {
		case "key":
			bucket.isRefused = func(number int) bool { return bucket.kmsKeys[number] == bucket.kmsKeys[victim] }
		case "range":
			bucket.isRefused = func(number int) bool { return victim <= number && number <= victim+copies/samplesPerKey }
		default:
			bucket.isRefused = func(number int) bool { return number == victim }
			if err := repo.Verify(Remember(t.Context(), cache), stored[victim]); !errors.Is(err, ErrRefused) {
				rt.Fatalf("Verify returned %v", err)
			}
		}
		for run := range 2 {
			if !isNoticed() {
				rt.Fatalf("run %d misses the refusal", run)
			}
		}
	})
}

// Whichever copy a bucket refuses, a restore finds all others, in their order, and then the refusal.
func TestRefusalHidesNoOtherCopyFromRestore(t *testing.T) {
	const copies = listBatch*parallelBatches + 2
	bucket := &refusingBucket{Bucket: newMemoryBucket(), kmsKeys: make([]string, copies), isRefused: func(int) bool { return false }}
	repo := newStoreIn(bucket)
	var names []string
	for i := range copies {
		names = append(names, put(t, repo, extent(mq.ExtentName(i)), Metadata{}, []byte("log")).Segment.Name)
	}
	for _, victim := range []int{0, listBatch + 1, copies - 1} {
		bucket.isRefused = func(number int) bool { return number == victim }
		var got []string
		for c, err := range repo.List(Remember(t.Context(), CacheConfig{ReadsCopies: true}), "ORDERS") {
			if errors.Is(err, ErrRefused) && !errors.Is(err, ErrBadManifest) {
				got = append(got, "refusal")
			} else {
				got = append(got, c.Segment.Name)
			}
		}
		if want := slices.Concat(names[:victim], names[victim+1:], []string{"refusal"}); !slices.Equal(got, want) {
			t.Errorf("copy %d is refused: got %q", victim, got)
		}
	}
}
