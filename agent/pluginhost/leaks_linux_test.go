package pluginhost

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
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
// descendants of this process, processes whose environment (see [marker]) names a socket
// directory in base, sleep processes (see sleepArg), open descriptors, and files in base.
func listResources(base string) map[string]bool {
	resources := make(map[string]bool)
	self := os.Getpid()
	for _, p := range descendants(self) {
		resources[fmt.Sprintf("process %d started at %d: %s", p.pid, p.start, cmdline(p.pid))] = true
	}
	for pid := range allPIDs() {
		m, err := readMarker(pid)
		isMarked := err == nil && strings.HasPrefix(m.dir, base)
		if isSleeper := strings.HasSuffix(cmdline(pid), sleepArg); isMarked || isSleeper {
			resources[fmt.Sprintf("process %d: %s", pid, cmdline(pid))] = true
		}
	}
	fds, _ := readDirNames("/proc/self/fd")
	for _, fd := range fds {
		if target, err := os.Readlink("/proc/self/fd/" + fd); err == nil && !strings.HasPrefix(target, "/proc/") {
			resources["file descriptor "+fd+" of "+target] = true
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
	data, _ := os.ReadFile(procPath(pid, "cmdline"))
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
