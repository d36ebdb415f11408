package pgtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// Suspend stops all processes of the server, so that its connections stay open and get no response.
// They go on when resume is called, or when the test ends.
func (s *Server) Suspend(tb testing.TB) (resume func()) {
	tb.Helper()
	pidFile, err := os.ReadFile(filepath.Join(s.dir, "data", "postmaster.pid"))
	must(tb, err)
	var postmaster int
	_, err = fmt.Sscan(string(pidFile), &postmaster)
	must(tb, err)
	must(tb, syscall.Kill(postmaster, syscall.SIGSTOP))

	pids := []int{postmaster}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, name := range stats {
		stat, _ := os.ReadFile(name) // the process may have ended
		afterName := strings.Fields(string(stat)[strings.LastIndex(string(stat), ")")+1:])
		if len(afterName) > 1 && afterName[1] == strconv.Itoa(postmaster) {
			child, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
			pids = append(pids, child)
		}
	}
	signal := func(signal syscall.Signal) {
		for _, pid := range pids {
			_ = syscall.Kill(pid, signal) // likewise
		}
	}
	signal(syscall.SIGSTOP)
	resume = sync.OnceFunc(func() { signal(syscall.SIGCONT) })
	tb.Cleanup(resume)
	return resume
}
