//go:build linux

package benchmarks

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// BenchmarkGroup measures "mqhk plan" for the largest possible z/OS queue-sharing group:
// 32 members (queue managers), 63 structures and 90 days of history. It plans the three
// tasks of a bundled policy from a transcript, with the real binary and its plugins. The
// goal is less than 300 MB.
//
// A member writes its log in two copies, each of which has 50 archive logs or the default
// maximum of 500 (MAXARCH). The history consists of earlier measurements of the group's
// data sets. It is either in the transcript (one measurement per data set and run) or in
// the ledger (five measurements per data set for each hourly run). The metrics are:
//   - wall-s and cpu-s for all processes together; cpu-s depends less on other load
//   - process-MB, the peak resident memory of a single process
//   - all-MB, the peak for all processes together, with shared memory counted once
func BenchmarkGroup(b *testing.B) {
	binary := buildMqhk(b)
	for _, archives := range testrun.Size([]int{50}, []int{50, 500}) {
		for _, history := range []string{"transcript", "ledger"} {
			b.Run(fmt.Sprintf("archives=%d/history=%s", archives, history), func(b *testing.B) {
				g, stateDir := largestGroup(archives), b.TempDir()
				if history == "ledger" {
					moveToLedger(b, &g, stateDir)
				}
				measureGroup(b, binary, g, stateDir)
			})
		}
	}
}

// measureGroup runs "mqhk plan" on g with the given state directory and reports the
// metrics of BenchmarkGroup.
func measureGroup(b *testing.B, binary string, g zos.Group, stateDir string) {
	b.Helper()
	config, transcriptSize := writeGroupConfig(b, g)
	plan := func(watch func(pid int) func()) measurement {
		command := exec.Command(binary, "plan", "--config", config, "--state", stateDir, "--policy", "conservative", "--fail-on", "never", "--verbose")
		var stdout, stderr bytes.Buffer
		command.Stdout, command.Stderr = &stdout, &stderr
		start := time.Now()
		if err := command.Start(); err != nil {
			b.Fatal(err)
		}
		stop := watch(command.Process.Pid)
		err := command.Wait()
		elapsed := time.Since(start)
		stop()
		if err != nil {
			b.Fatalf("planning: %v\n%s", err, stderr.String())
		}
		for _, want := range []string{"BACKUP CFSTRUCT(", "NOPURGE", "data-set"} {
			if !bytes.Contains(stdout.Bytes(), []byte(want)) {
				b.Fatalf("the plan is incomplete: %q not found in\n%.2000s", want, stdout.String())
			}
		}
		return measurement{wall: elapsed.Seconds(), cpu: (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()}
	}
	var peak memoryUsage
	plan(func(pid int) func() { return watchMemory(pid, 10*time.Millisecond, &peak) }) // measure memory in a separate run, because sampling takes time
	noWatch := func(int) func() { return func() {} }
	var wall, cpu float64
	for b.Loop() {
		used := plan(noWatch)
		wall += used.wall
		cpu += used.cpu
	}
	b.ReportMetric(float64(transcriptSize)/1e6, "transcript-MB")
	b.ReportMetric(wall/float64(b.N), "wall-s")
	b.ReportMetric(cpu/float64(b.N), "cpu-s")
	b.ReportMetric(float64(peak.process)/1e6, "process-MB")
	b.ReportMetric(float64(peak.all)/1e6, "all-MB")
}

// largestGroup returns a group with the given number of archive logs per member.
// Structure backups are due, and the oldest fifth of the archive logs predates the last
// page set backup and is therefore eligible for deletion.
func largestGroup(archives int) zos.Group {
	g := zostest.Group(zostest.Size{Members: testrun.Size(3, 32), Structures: testrun.Size(3, 63), Days: 90, Archives: archives})
	zostest.NotePageSets(&g, archives*8/10)
	for _, m := range g.Members {
		for i := range m.Archives.NonVSAM {
			m.Archives.NonVSAM[i].Expiration = idcams.Expiration{Known: true} // no expiration date delays deletion
		}
	}
	return g
}

// watchMemory samples the memory of a process and its descendants until stop is called,
// and stores the maximum in peak.
func watchMemory(pid int, interval time.Duration, peak *memoryUsage) (stop func()) {
	ended := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for tick := time.NewTicker(interval); ; {
			select {
			case <-ended:
				tick.Stop()
				return
			case <-tick.C:
				now := readMemoryUsage(pid)
				peak.process, peak.all = max(peak.process, now.process), max(peak.all, now.all)
			}
		}
	})
	return func() {
		close(ended)
		watching.Wait()
	}
}

// memoryUsage is the resident memory of a process tree in bytes, read from /proc. The
// peak that the wait4 system call reports is unusable, because it includes the memory of
// the parent.
type memoryUsage struct {
	process int64 // highest peak of a single process (VmHWM)
	all     int64 // total, with shared pages divided among the processes (Pss)
}

// readMemoryUsage returns the usage of a process and its descendants. Processes that have
// exited count as zero.
func readMemoryUsage(pid int) memoryUsage {
	m := memoryUsage{process: readProcBytes(pid, "status", "VmHWM:"), all: readProcBytes(pid, "smaps_rollup", "Pss:")}
	own, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for word := range strings.FieldsSeq(string(children)) {
			// Until a child executes its program, it shows the memory of its parent.
			command, _ := os.ReadFile("/proc/" + word + "/cmdline")
			if child, err := strconv.Atoi(word); err == nil && string(command) != string(own) {
				usage := readMemoryUsage(child)
				m.process, m.all = max(m.process, usage.process), m.all+usage.all
			}
		}
	}
	return m
}

// readProcBytes returns a kB field of a /proc file, converted to bytes.
func readProcBytes(pid int, file, name string) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == name {
			number, _ := strconv.ParseInt(words[1], 10, 64)
			return number << 10
		}
	}
	return 0
}
