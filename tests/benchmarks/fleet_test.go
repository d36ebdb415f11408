//go:build linux

package benchmarks

import (
	"bufio"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var idleTime = flag.Duration("idle", 0, "how long BenchmarkAgentFleet measures the idle agent")

// BenchmarkAgentFleet starts the real agent, which performs one scheduled dry run on each of
// many transcript targets. The metrics include its startup and its plugin:
//   - cpu-s and cpu-ms/target; the case with two targets shows the fixed cost
//   - all-MB, the peak memory of all processes together
//   - idle-%, the share of a core that the agent uses afterwards, with -idle
func BenchmarkAgentFleet(b *testing.B) {
	binary := buildMqhk(b)
	for _, targets := range testrun.Size([]int{2}, []int{2, 100, 1000, 10_000}) {
		b.Run(fmt.Sprint("targets=", targets), func(b *testing.B) {
			var cpu time.Duration
			var peak memoryUsage
			for b.Loop() {
				cpu += measureAgent(b, binary, targets, &peak)
			}
			b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s")
			b.ReportMetric(1000*cpu.Seconds()/float64(b.N*targets), "cpu-ms/target")
			b.ReportMetric(float64(peak.all)/1e6, "all-MB")
		})
	}
}

// measureAgent runs the agent on a new fleet and returns its CPU time until all runs have ended.
func measureAgent(b *testing.B, binary string, targets int, peak *memoryUsage) time.Duration {
	b.Helper()
	config, state := writeFleet(b, targets)
	command := exec.Command(binary, "agent", "--config", config, "--state", state)
	stderr, err := command.StderrPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := command.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := errors.Join(command.Process.Signal(syscall.SIGTERM), command.Wait()); err != nil {
			b.Error(err)
		}
	}()
	stop := watchMemory(command.Process.Pid, 200*time.Millisecond, peak)
	for log, left := bufio.NewScanner(stderr), targets; left > 0; {
		if !log.Scan() || strings.Contains(log.Text(), "run failed") {
			b.Fatalf("not all runs succeeded: %s", log.Text())
		}
		left -= strings.Count(log.Text(), "run completed")
	}
	stop()
	time.Sleep(3 * time.Second) // the CPU time of the plugin counts once it has exited
	cpu := cpuTime(b, command.Process.Pid)
	if *idleTime > 0 {
		time.Sleep(*idleTime)
		b.ReportMetric(100*float64(cpuTime(b, command.Process.Pid)-cpu)/float64(*idleTime), "idle-%")
	}
	return cpu
}

// writeFleet writes a configuration with a transcript for each target, and a ledger in which
// the daily run of a minute ago is missing, so that an agent catches up at once.
func writeFleet(b *testing.B, targets int) (dir, state string) {
	b.Helper()
	dir, state = b.TempDir(), b.TempDir()
	transcript, err := os.ReadFile("../../examples/qm1.mqt")
	if err != nil {
		b.Fatal(err)
	}
	due := time.Now().UTC().Add(-time.Minute)
	config := fmt.Appendf(nil, `policy "nightly" {
  recovery_window = "0s"
  schedule {
    cron     = "%d %d * * *"
    timezone = "UTC"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
}
`, due.Minute(), due.Hour())
	for i := range targets {
		name := fmt.Sprint("QM", i)
		config = fmt.Appendf(config, "queue_manager %q {\n  platform = \"multiplatforms\"\n  connection \"transcript\" {\n    path = \"%s.mqt\"\n  }\n}\n", name, name)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".mqt"), bytes.ReplaceAll(transcript, []byte("QM1"), []byte(name)), 0o600))
		if i%1000 == 999 || i == targets-1 { // a file may have at most 1 MiB
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name+".hcl"), config, 0o600))
			config = nil
		}
	}
	if err != nil {
		b.Fatal(err)
	}
	l, err := ledger.Open(b.Context(), filepath.Join(state, service.LedgerDirName), ledger.Options{Clock: func() time.Time { return due.Add(-time.Hour) }})
	if err != nil {
		b.Fatal(err)
	}
	earlier := ledger.ScheduledRun{Target: "QM0", Task: "nightly/extents", Key: "earlier"}
	if err := errors.Join(harness.RecordScheduledRun(b.Context(), l, earlier), l.Close()); err != nil {
		b.Fatal(err)
	}
	return dir, state
}

// cpuTime returns the CPU time of a process and of its children that have ended. See
// proc_pid_stat(5): utime, stime, cutime and cstime count hundredths of a second.
func cpuTime(b *testing.B, pid int) (total time.Duration) {
	b.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	for _, field := range strings.Fields(string(stat))[13:17] {
		ticks, _ := strconv.Atoi(field)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}
