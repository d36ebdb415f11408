package pluginhost

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// checkLeaks returns a directory for Settings.SocketBase. When the test ends, checkLeaks
// fails it if a process, file, descriptor or goroutine was leaked. The test must not be
// parallel.
func checkLeaks(t *testing.T) (base string) {
	t.Helper()
	base, err := os.MkdirTemp("/tmp", "mqhk-left-") //nolint:usetesting // a socket path must be short
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ownBinary(); err != nil { // open it now, since it is never closed
		t.Fatal(err)
	}
	running := goleak.IgnoreCurrent()
	before := listResources(base)
	t.Cleanup(func() {
		var leaked []string
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
			if leaked = addedKeys(before, listResources(base)); len(leaked) == 0 {
				break
			}
		}
		for _, resource := range leaked {
			t.Errorf("leaked %s", resource)
		}
		if err := goleak.Find(running); err != nil {
			t.Error(err)
		}
		_ = os.RemoveAll(base)
	})
	return base
}

// listResources returns a set of descriptions of everything that a plugin could leak:
// children of this process, processes whose environment names a socket
// directory in base, sleep processes (see sleepArg), open descriptors, and files in base.
func listResources(base string) map[string]bool {
	resources := make(map[string]bool)
	for _, pid := range children(os.Getpid()) {
		resources[fmt.Sprintf("child %d: %s", pid, cmdline(pid))] = true
	}
	for _, pid := range numberedEntries("/proc") {
		environ, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		isMarked := strings.Contains(string(environ), "PLUGIN_UNIX_SOCKET_DIR="+base)
		if isSleeper := strings.HasSuffix(cmdline(pid), sleepArg); isMarked || isSleeper {
			resources[fmt.Sprintf("process %d: %s", pid, cmdline(pid))] = true
		}
	}
	for _, fd := range numberedEntries("/proc/self/fd") {
		if target, err := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)); err == nil && !strings.HasPrefix(target, "/proc/") {
			resources[fmt.Sprintf("file descriptor %d of %s", fd, target)] = true
		}
	}
	files, _ := filepath.Glob(filepath.Join(base, "*", "*"))
	dirs, _ := filepath.Glob(filepath.Join(base, "*"))
	for _, file := range slices.Concat(dirs, files) {
		resources["file "+file] = true
	}
	return resources
}

// sleepArg is the argument of the sleep processes that test plugins leave behind. It is
// unique on this machine, which identifies them.
var sleepArg = fmt.Sprintf("600.%d", os.Getpid())

func cmdline(pid int) string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return strings.TrimSpace(strings.ReplaceAll(string(data), "\x00", " "))
}

// addedKeys returns, sorted, the keys that are in after but not in before.
func addedKeys(before, after map[string]bool) []string {
	var added []string
	for _, resource := range slices.Sorted(maps.Keys(after)) {
		if !before[resource] {
			added = append(added, resource)
		}
	}
	return added
}

// numberedEntries returns the names in dir that are numbers.
func numberedEntries(dir string) (numbers []int) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if n, err := strconv.Atoi(entry.Name()); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

func children(parent int) []int {
	return slices.DeleteFunc(numberedEntries("/proc"), func(pid int) bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return !strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent))
	})
}
