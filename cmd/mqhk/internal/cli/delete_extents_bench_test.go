package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// backlogExtents is the number of extents (log files of a Multiplatforms queue manager)
// that the benchmark deletes.
const backlogExtents = 100_000

// extentBytes is the size of an extent of 4096 pages.
const extentBytes = 16785408

// unlimitedExtentConfig deletes every extent that recovery does not need, without limits.
const unlimitedExtentConfig = `
policy "unlimited" {
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
    limits {
      max_deletes = 1000000
      max_percent = 100
    }
  }
}
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {
    bin  = %q
    data = %q
  }
}
`

// createExtents creates count files of realistic size. They are sparse after the first
// block, because backlogExtents of them would otherwise take 1.6 TB.
func createExtents(b *testing.B, dir string, count int) {
	b.Helper()
	head := make([]byte, 4096)
	for n := range count {
		name := filepath.Join(dir, mq.ExtentName(n))
		copy(head, name)
		if err := os.WriteFile(name, head, 0o660); err != nil {
			b.Fatal(err)
		}
		if err := os.Truncate(name, extentBytes); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkDeleteHundredThousand measures how long mqhk takes to delete 100,000 extents.
// That time includes querying the queue manager again, the deletion guard's checks and
// one durable ledger write per batch. The baseline is "find DIR -name 'S*.LOG' -delete"
// on an equal set of files on the same file system.
//
// The metrics are medians of five rounds, each of which times both methods after syncing
// the files to disk. "ratio" is mqhk's deletion time divided by the baseline; the goal is
// at most 1.5. "whole-ratio" uses the time of the entire "mqhk run --apply" instead,
// including process startup, recording the run and verification.
//
//	go test ./cmd/mqhk/internal/cli -run '^$' -bench DeleteHundredThousand -benchtime 1x -timeout 60m
func BenchmarkDeleteHundredThousand(b *testing.B) {
	dir := b.TempDir()
	binary := filepath.Join(dir, "mqhk")
	runCommand := func(name string, args ...string) string {
		b.Helper()
		c := exec.Command(name, args...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		if err != nil {
			b.Fatalf("%s %s: %v\n%.2000s", name, strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	if out, err := exec.Command("go", "build", "-o", binary, "../../../../cmd/mqhk").CombinedOutput(); err != nil {
		b.Fatalf("building: %v\n%s", err, out)
	}
	const rounds = 5
	for b.Loop() {
		var findTimes, deleteTimes, applyTimes []time.Duration
		for range rounds {
			round := filepath.Join(dir, "round")
			host, err := fakemq.New(round)
			if err != nil {
				b.Fatal(err)
			}
			// The queue manager needs only its four newest extents. The backlog precedes
			// them.
			m, err := host.Create(fakemq.Manager{
				Name: "QM1", Bytes: extentBytes, First: backlogExtents, Current: backlogExtents + 3, Restart: backlogExtents, Media: backlogExtents,
			})
			if err != nil {
				b.Fatal(err)
			}
			createExtents(b, m.ActiveDir(), backlogExtents)
			baselineDir := filepath.Join(round, "files")
			if err := os.Mkdir(baselineDir, 0o700); err != nil {
				b.Fatal(err)
			}
			createExtents(b, baselineDir, backlogExtents)
			config := filepath.Join(round, "mqhk.d")
			if err := os.Mkdir(config, 0o700); err != nil {
				b.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(config, "site.hcl"), fmt.Appendf(nil, unlimitedExtentConfig, host.Bin, host.Root), 0o600); err != nil {
				b.Fatal(err)
			}
			flags := []string{"--config", config, "--policy", "unlimited", "--state", filepath.Join(round, "state")}
			runCommand(binary, append([]string{"run"}, flags...)...) // the first run on a target is a dry run
			runCommand("sync", "-f", round)
			findTimes = append(findTimes, timed(func() { runCommand("find", baselineDir, "-name", "S*.LOG", "-delete") }))
			runCommand("sync", "-f", round)
			var output string
			applyTimes = append(applyTimes, timed(func() {
				output = runCommand(binary, append([]string{"run", "--apply", "--log-format", "json"}, flags...)...)
			}))
			deleteTimes = append(deleteTimes, actionsDuration(b, output, backlogExtents))
			left, err := filepath.Glob(filepath.Join(m.ActiveDir(), "S*"))
			if err != nil || len(left) != 4 {
				b.Fatalf("%d extents are left (error: %v), want 4", len(left), err)
			}
			if err := os.RemoveAll(round); err != nil {
				b.Fatal(err)
			}
		}
		reportMedian := func(all []time.Duration, unit string) float64 {
			median := slices.Sorted(slices.Values(all))[len(all)/2]
			b.ReportMetric(float64(median.Milliseconds()), unit)
			return float64(median)
		}
		baseline := reportMedian(findTimes, "find-ms")
		b.ReportMetric(reportMedian(deleteTimes, "delete-ms")/baseline, "ratio")
		b.ReportMetric(reportMedian(applyTimes, "whole-ms")/baseline, "whole-ratio")
	}
	b.ReportMetric(0, "ns/op")
}
