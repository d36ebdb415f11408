package benchmarks

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// envArchiver is an environment variable that makes the test binary archive extents (log
// files) in an endless loop; see TestMain. Its value is the log directory.
const envArchiver = "MQHK_TEST_ARCHIVER"

const (
	filledExtents   = 40     // number of 16 MiB extents to archive
	commitsPerRound = 10_000 // commits timed per round, once without and once with archiving
	rounds          = 10
	messageBytes    = 1024 // message size in bytes, one message per unit of work
)

// BenchmarkCommitsWhileArchiving measures how much archiving slows down the commits of a
// queue manager. Each commit writes 1 KiB and syncs it. Ten rounds alternate
// between no archiving and a second process that archives extents to the same disk with
// the default settings (rate-limited, compressed, low priority). The same is then
// measured with cp and sync.
//
// The metric "slower" is the median over all rounds of the ratio of median commit times;
// the goal is at most 1.10. The percentiles cover all rounds; the goal for "p99-ratio" is 2.
//
//	go test ./tests/benchmarks -run '^$' -bench CommitsWhileArchiving -benchtime 1x -timeout 60m
func BenchmarkCommitsWhileArchiving(b *testing.B) {
	logDir := writeExtents(b)
	self, err := os.Executable()
	if err != nil {
		b.Fatal(err)
	}
	b.Run("mqhk", func(b *testing.B) { compareCommits(b, logDir, self) })
	b.Run("cp", func(b *testing.B) { compareCommits(b, logDir, "sh", "-c", copyForever, logDir) })
}

// copyForever is what an administrator's script would do in place of mqhk.
const copyForever = `cd "$0" && mkdir -p ../../vault && echo copying &&
while :; do for name in S*.LOG; do cp "$name" ../../vault && sync "../../vault/$name" || exit; done; done`

func compareCommits(b *testing.B, logDir string, archiverArgs ...string) {
	b.Helper()
	for b.Loop() {
		var baseline, archiving []time.Duration
		var ratios []float64
		for range testrun.Size(1, rounds) {
			withoutArchiver := timeCommits(b, logDir)
			archiver := startArchiver(b, logDir, archiverArgs)
			withArchiver := timeCommits(b, logDir)
			_ = archiver.Process.Kill()
			_ = archiver.Wait()
			// The next round must have something to copy, and begin on a quiet disk.
			if output, err := exec.Command("sh", "-c", `rm -rf "$0"/../../vault; sync -f "$0"`, logDir).CombinedOutput(); err != nil {
				b.Fatalf("%v: %s", err, output)
			}
			ratios = append(ratios, float64(percentile(withArchiver, 50))/float64(percentile(withoutArchiver, 50)))
			baseline, archiving = append(baseline, withoutArchiver...), append(archiving, withArchiver...)
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(percentile(ratios, 50), "slower")
		b.ReportMetric(float64(percentile(archiving, 99))/float64(percentile(baseline, 99)), "p99-ratio")
		for _, percent := range []int{50, 99} {
			b.ReportMetric(float64(percentile(baseline, percent).Microseconds()), fmt.Sprintf("p%d-alone-us", percent))
			b.ReportMetric(float64(percentile(archiving, percent).Microseconds()), fmt.Sprintf("p%d-beside-us", percent))
		}
	}
}

func percentile[T cmp.Ordered](all []T, percent int) T {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min(len(sorted)-1, len(sorted)*percent/100)]
}

// writeExtents fills a directory with extents. They hold text, so that they compress like
// application data.
func writeExtents(b *testing.B) (logDir string) {
	b.Helper()
	logDir = filepath.Join(b.TempDir(), "QM1", "active")
	rng := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // generates test data, not secrets
	content := make([]byte, testrun.Size(4<<10, 16<<20))
	err := os.MkdirAll(logDir, 0o700)
	for n := 0; err == nil && n < filledExtents; n++ {
		for i := range content {
			content[i] = "0123456789ABCDEF <>/="[rng.IntN(21)]
		}
		err = fsys.Replace(fsys.Dir(logDir), mq.ExtentName(n), content)
	}
	if err != nil {
		b.Fatal(err)
	}
	return logDir
}

// timeCommits returns the durations of a series of commits. Each writes a message to the
// extent after the filled ones and syncs it.
func timeCommits(b *testing.B, logDir string) []time.Duration {
	b.Helper()
	f, err := os.OpenFile(filepath.Join(logDir, mq.ExtentName(filledExtents)), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	// Like MQ, allocate the extent first, so that a commit does not change its size.
	if _, err := f.Write(make([]byte, commitsPerRound*messageBytes)); errors.Join(err, f.Sync()) != nil {
		b.Fatal("allocating the extent:", err)
	}
	durations, message := make([]time.Duration, testrun.Size(10, commitsPerRound)), make([]byte, messageBytes)
	for i := range durations {
		start := time.Now()
		_, err := f.WriteAt(message, int64(i)*messageBytes)
		if err := errors.Join(err, f.Sync()); err != nil {
			b.Fatal(err)
		}
		durations[i] = time.Since(start)
	}
	return durations
}

// startArchiver starts the archiving process and waits until it is running.
func startArchiver(b *testing.B, logDir string, args []string) *exec.Cmd {
	b.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), envArchiver+"="+logDir)
	cmd.Stderr = b.Output() // through a pipe, so that Wait also waits for a last cp
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(out).ReadString('\n')
	}
	if err != nil {
		b.Fatal(err)
	}
	return cmd
}

// archiveForever archives the oldest extents of a log repeatedly until the process is
// killed.
func archiveForever(logDir string) error {
	vaultDir := filepath.Join(logDir, "..", "..", "vault")
	fmt.Println("archiving")
	for {
		vault, err := dirstore.New(dirstore.Config{Name: "vault", Path: vaultDir, SameFilesystem: true, Compress: true})
		if err != nil {
			return err
		}
		names, err := filepath.Glob(filepath.Join(logDir, "S*.LOG"))
		if err != nil || len(names) < filledExtents {
			return fmt.Errorf("only %d extents in %s: %w", len(names), logDir, err)
		}
		errs := make([]error, filledExtents)
		for first := 0; first < filledExtents; first += store.MaxConcurrentPuts { // like an apply
			var wg sync.WaitGroup
			for i := first; i < first+store.MaxConcurrentPuts; i++ {
				wg.Go(func() { errs[i] = archiveOne(vault, names[i]) })
			}
			wg.Wait()
		}
		if err := errors.Join(append(errs, os.RemoveAll(vaultDir))...); err != nil {
			return err
		}
	}
}

func archiveOne(vault *dirstore.Store, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: filepath.Base(name)}}
		_, err = vault.Put(context.Background(), segment, store.Metadata{Bytes: info.Size(), LogPath: name}, f)
	}
	return errors.Join(err, f.Close())
}
