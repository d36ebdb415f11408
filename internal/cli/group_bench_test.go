//go:build linux

package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// BenchmarkGroup plans the three tasks of a bundled policy for 32 members, 63
// structures and 90 days of history, with the real binary and its plugins, from a
// transcript. That is to take less than three seconds and 300 MB. Each member has 50
// archive logs of each copy, or the 500 that MAXARCH allows by default. The history
// is in the transcript, one series of each data set; or in the ledger, as runs of every
// hour have left it, five of each. It reports
//
//   - wall-s and cpu-s, of all processes together (less of a machine that does
//     other things meanwhile is in cpu-s);
//   - process-MB, the most that one of the processes had resident, and all-MB,
//     the most that all had at one time, what they share counted once.
func BenchmarkGroup(b *testing.B) {
	binary := filepath.Join(b.TempDir(), "mqhk")
	if out, err := exec.Command("go", "build", "-o", binary, "../../cmd/mqhk").CombinedOutput(); err != nil {
		b.Fatalf("building: %v\n%s", err, out)
	}
	for _, archives := range []int{50, 500} {
		for _, history := range []string{"transcript", "ledger"} {
			b.Run(fmt.Sprintf("archives=%d/history=%s", archives, history), func(b *testing.B) {
				g, state := largestGroup(archives), b.TempDir()
				if history == "ledger" {
					moveToLedger(b, &g, state)
				}
				measureGroup(b, binary, g, state)
			})
		}
	}
}

func measureGroup(b *testing.B, binary string, g zos.Group, state string) {
	b.Helper()
	config, size := siteOfGroup(b, g)
	plan := func(watch func(pid int) func()) (time.Duration, *syscall.Rusage) {
		command := exec.Command(binary, "plan", "--config", config, "--state", state, "--policy", "conservative", "--fail-on", "never")
		var shown, said bytes.Buffer
		command.Stdout, command.Stderr = &shown, &said
		began := time.Now()
		if err := command.Start(); err != nil {
			b.Fatal(err)
		}
		stop := watch(command.Process.Pid)
		err := command.Wait()
		took := time.Since(began)
		stop()
		if err != nil {
			b.Fatalf("planning: %v\n%s", err, said.String())
		}
		for _, want := range []string{"BACKUP CFSTRUCT(", "NOPURGE", "forecast by"} {
			if !bytes.Contains(shown.Bytes(), []byte(want)) {
				b.Fatalf("a plan that ended early is no measure: there is no %q in\n%.2000s", want, shown.String())
			}
		}
		return took, command.ProcessState.SysUsage().(*syscall.Rusage)
	}
	var most memory
	plan(func(pid int) func() { return watchMemory(pid, &most) }) // apart: looking takes time
	nobody := func(int) func() { return func() {} }
	var wall, cpu float64
	for b.Loop() {
		took, used := plan(nobody)
		wall += took.Seconds()
		cpu += time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
	}
	b.ReportMetric(float64(size)/1e6, "transcript-MB")
	b.ReportMetric(wall/float64(b.N), "wall-s")
	b.ReportMetric(cpu/float64(b.N), "cpu-s")
	b.ReportMetric(float64(most.process)/1e6, "process-MB")
	b.ReportMetric(float64(most.all)/1e6, "all-MB")
}

// largestGroup makes a group in which backups are due and the oldest archive logs may go.
func largestGroup(archives int) zos.Group {
	g := zostest.Group(zostest.Size{Members: 32, Structures: 63, Days: 90, Archives: archives})
	zostest.NotePageSets(&g, archives*8/10)
	for _, m := range g.Members {
		for i := range m.Archives.NonVSAM {
			m.Archives.NonVSAM[i].Expiration = idcams.Expiration{Known: true}
		}
	}
	return g
}

// watchMemory looks at the memory of a process and of all that it started until
// it is stopped, and keeps the most that it saw.
func watchMemory(pid int, most *memory) (stop func()) {
	ended := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for tick := time.NewTicker(10 * time.Millisecond); ; {
			select {
			case <-ended:
				tick.Stop()
				return
			case <-tick.C:
				now := memoryOf(pid)
				most.process, most.all = max(most.process, now.process), max(most.all, now.all)
			}
		}
	})
	return func() {
		close(ended)
		watching.Wait()
	}
}

// memory is what processes have resident, in bytes: the most that one of them had
// since it began (VmHWM), and all together, where what several have is counted in
// parts (Pss). What wait4 tells is no use: it has the memory of who started them.
type memory struct{ process, all int64 }

// memoryOf looks at a process and those that it started. One that has ended has
// nothing.
func memoryOf(pid int) memory {
	m := memory{process: kilobytes(pid, "status", "VmHWM:"), all: kilobytes(pid, "smaps_rollup", "Pss:")}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for word := range strings.FieldsSeq(string(children)) {
			if child, err := strconv.Atoi(word); err == nil {
				its := memoryOf(child)
				m.process, m.all = max(m.process, its.process), m.all+its.all
			}
		}
	}
	return m
}

// kilobytes gives a line of a file of /proc in bytes.
func kilobytes(pid int, file, name string) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == name {
			number, _ := strconv.ParseInt(words[1], 10, 64)
			return number << 10
		}
	}
	return 0
}
