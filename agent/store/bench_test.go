package store

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var corpusMiB = flag.Int("archive-mib", 256, "amount of data that BenchmarkArchive archives, in MiB")

const (
	benchmarkRounds = 5 // how often each implementation is measured
)

// BenchmarkArchive compares the time that a store needs to archive log-like files (the
// corpus) with the time that an equivalent shell script needs:
//
//	go test ./agent/store -run xxx -bench Archive -benchtime 1x -archive-mib 2048
//
// It reports median times in seconds, the speedup over the script (x-faster), the
// compression time relative to zstd -T2 -3 (x-zstd), and peak memory.
func BenchmarkArchive(b *testing.B) {
	dir := b.TempDir()
	files := writeCorpus(b, dir, testrun.Size(1, max(1, *corpusMiB<<20/corpusFileSize())))
	_, err := exec.LookPath("zstd")
	hasZstd := err == nil
	times := map[string][]time.Duration{}
	var peak int64
	for b.Loop() {
		for range testrun.Size(1, benchmarkRounds) {
			measure(b, times, "store", func() error { return archiveToStore(b, filepath.Join(dir, "vault"), files) })
			peak = max(peak, peakMemory())
			measure(b, times, "compress", func() error { return compressOnly(filepath.Join(dir, "out"), files) })
			if hasZstd {
				measure(b, times, "shell", func() error { return shellArchive(filepath.Join(dir, "shell"), files) })
				measure(b, times, "zstd", func() error { return zstdOnly(filepath.Join(dir, "zstd"), files) })
			}
		}
	}
	b.ReportMetric(0, "ns/op") // meaningless here, because it covers all implementations
	for name, all := range times {
		b.ReportMetric(median(all).Seconds(), name+"-s")
	}
	b.ReportMetric(float64(peak)/1e6, "MB-peak")
	if hasZstd {
		b.ReportMetric(median(times["shell"]).Seconds()/median(times["store"]).Seconds(), "x-faster")
		b.ReportMetric(median(times["compress"]).Seconds()/median(times["zstd"]).Seconds(), "x-zstd")
	}
}

// measure flushes the disk cache, runs fn and appends its duration to times[name].
func measure(b *testing.B, times map[string][]time.Duration, name string, fn func() error) {
	b.Helper()
	if err := exec.Command("sync").Run(); err != nil {
		b.Skip("sync is not available")
	}
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) // resets the peak RSS on Linux
	start := time.Now()
	if err := fn(); err != nil {
		b.Fatal(err)
	}
	times[name] = append(times[name], time.Since(start))
}

func median(all []time.Duration) time.Duration {
	all = slices.Sorted(slices.Values(all))
	return all[len(all)/2]
}

// peakMemory returns the peak RSS of the process in bytes, or 0 if it is unknown.
func peakMemory() int64 {
	text, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0
	}
	_, after, _ := strings.Cut(string(text), "VmHWM:")
	fields := strings.Fields(after)
	if len(fields) == 0 {
		return 0
	}
	kib, _ := strconv.ParseInt(fields[0], 10, 64)
	return kib << 10
}

// archiveToStore archives all files concurrently to a new store in storeDir, as a run does, and
// then deletes the store.
func archiveToStore(b *testing.B, storeDir string, files []string) error {
	b.Helper()
	repo, err := NewRepository(Config{Name: "vault", Path: storeDir, Compress: true, FullSpeed: true})
	if err != nil {
		return err
	}
	errs := make([]error, len(files))
	var wg sync.WaitGroup
	for i, path := range files {
		wg.Go(func() {
			f, err := os.Open(path)
			if err == nil {
				_, err = repo.Put(b.Context(), extent(filepath.Base(path)), Metadata{Bytes: int64(corpusFileSize()), LogPath: path}, f)
				err = errors.Join(err, f.Close())
			}
			errs[i] = err
		})
	}
	wg.Wait()
	return errors.Join(append(errs, os.RemoveAll(storeDir))...)
}

// compressOnly compresses without hashing or verifying, one file at a time like zstd.
func compressOnly(out string, files []string) error {
	for _, path := range files {
		src, err := os.Open(path)
		if err != nil {
			return err
		}
		dst, err := fsys.Dir(filepath.Dir(out)).Create(filepath.Base(out))
		if err != nil {
			return err
		}
		w := &frameWriter{dst: &fileWriter{file: dst}, sum: countingHash{hash: noHash{}}}
		err = w.writeAll(context.Background(), frameBytes, false /* lowPriority */, src)
		if err := errors.Join(err, src.Close(), dst.Close(), os.Remove(out)); err != nil {
			return err
		}
	}
	return nil
}

// noHash is a hash that discards its input.
type noHash struct{ hash.Hash }

func (noHash) Write(b []byte) (int, error) { return len(b), nil }

// shellArchive hashes, compresses, syncs and verifies with shell commands.
func shellArchive(out string, files []string) error {
	return runShell(`set -e; out=$1; shift; mkdir "$out"
sha256sum "$@" | cut -c1-64 >"$out/before"
zstd -q -T2 -3 --output-dir-flat "$out" "$@"
sync
for f; do zstd -q -dc "$out/${f##*/}.zst" | sha256sum; done | cut -c1-64 >"$out/after"
cmp "$out/before" "$out/after"; rm -r "$out"`, out, files)
}

// zstdOnly compresses each file with the zstd command.
func zstdOnly(out string, files []string) error {
	return runShell(`set -e; out=$1; shift; for f; do zstd -q -T2 -3 -o "$out" "$f"; rm "$out"; done`, out, files)
}

func runShell(script, out string, files []string) error {
	text, err := exec.Command("sh", append([]string{"-c", script, "sh", out}, files...)...).CombinedOutput() // fixed test script
	if err != nil {
		return fmt.Errorf("%w: %s", err, text)
	}
	return nil
}

// writeCorpus writes files that resemble log extents: 50% text records, 20%
// incompressible data and 30% zeros.
func writeCorpus(b *testing.B, dir string, count int) []string {
	b.Helper()
	content := make([]byte, corpusFileSize())
	files := make([]string, count)
	for i := range files {
		files[i] = filepath.Join(dir, fmt.Sprintf("S%07d.LOG", i))
		fillExtent(rand.New(rand.NewPCG(uint64(i), 16)), content)
		if err := os.WriteFile(files[i], content, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	return files
}

// fillExtent fills content as described at writeCorpus. The text consists of random words
// with the letter and word frequencies of natural language.
func fillExtent(r *rand.Rand, content []byte) {
	textEnd, noiseEnd := len(content)/2, len(content)/2+len(content)/5
	words := make([]string, 2000)
	for i := range words {
		word := make([]byte, 2+r.IntN(9))
		for j := range word {
			word[j] = "eeeeaaatttooinnsshhrrdlucmfwypvbgk"[r.IntN(34)]
		}
		words[i] = string(word)
	}
	common := rand.NewZipf(r, 1.1, 4, uint64(len(words)-1))
	for offset, number := 0, uint64(0); offset < textEnd; number++ {
		var record []byte
		record = binary.BigEndian.AppendUint32(record, 0x484c5248) // constant that marks the start of a record
		record = binary.BigEndian.AppendUint64(record, number*737) // increases like a log position
		record = binary.BigEndian.AppendUint64(record, r.Uint64()) // random ID
		record = append(record, "AMQ ORDERS          PAYMENTS.IN "...)
		for range 20 + r.IntN(120) {
			record = append(append(record, words[common.Uint64()]...), ' ')
		}
		offset += copy(content[offset:textEnd], record)
	}
	for offset := textEnd; offset+8 <= noiseEnd; offset += 8 {
		binary.LittleEndian.PutUint64(content[offset:], r.Uint64())
	}
	clear(content[noiseEnd:])
}

func corpusFileSize() int { return testrun.Size(1<<20, 64<<20) }
