package pluginhost

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// This file kills orphans: plugin processes, and their descendants, whose host (the mqhk
// process that started the plugin) has died. They are recognized by their [marker], a pair
// of inherited environment variables that names the host and the plugin's socket directory.

// orphanTimeout limits the time spent killing the plugins of dead hosts.
const orphanTimeout = time.Second

// hostID identifies this host process by PID and start time.
var hostID = sync.OnceValue(func() string {
	self, _ := readProc(os.Getpid()) // on error, /proc is absent and no other host can look up the ID anyway
	return fmt.Sprintf("%d.%d", self.pid, self.start)
})

// hostAlive reports whether the host with the given ID is running.
func hostAlive(id string) bool {
	var pid int
	var start uint64
	if _, err := fmt.Sscanf(id, "%d.%d", &pid, &start); err != nil {
		return true // never treat an unknown format as a dead host
	}
	p, err := readProc(pid)
	return err == nil && p.start == start && !p.zombie
}

// killOrphans kills this user's processes whose marker names a dead host and satisfies
// match. It repeats the search until it finds none. Processes in other namespaces are
// skipped, because the PIDs and paths in their markers are not valid in this namespace.
func killOrphans(match func(marker) bool) {
	for deadline := time.Now().Add(orphanTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		found := false
		for pid := range allPIDs() {
			if pid == os.Getpid() || !runsAsCurrentUser(pid) {
				continue
			}
			m, err := readMarker(pid)
			if err != nil || m.dir == "" {
				continue
			}
			p, err := readProc(pid)
			if err != nil || p.zombie || !sameNamespaces(pid) || hostAlive(m.host) || !match(m) {
				continue
			}
			found = true
			p.kill()
		}
		if !found {
			return
		}
	}
}

// sameNamespaces reports whether a process shares this one's PID and mount namespaces.
func sameNamespaces(pid int) bool {
	for _, ns := range []string{"ns/pid", "ns/mnt"} {
		other, err := os.Readlink(procPath(pid, ns))
		self, selfErr := os.Readlink(procPath(os.Getpid(), ns))
		if err != nil || selfErr != nil || other != self {
			return false
		}
	}
	return true
}
