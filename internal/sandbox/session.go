//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// session is the processes of a sandbox. The program leads a session, and the filter denies setsid.
type session struct {
	id int // that of the program

	// These are for findHidden.
	known  []int  // IDs of processes and threads
	lastID [2]int // the newest ID on the system at the last two searches, older first
}

// contains reports whether a process or thread is in the session.
func (s *session) contains(pid int) bool {
	id, err := unix.Getsid(pid)
	return err == nil && id == s.id
}

// processes returns the IDs of the processes, including those that wait to be reaped.
func (s *session) processes() []int {
	var pids []int
	for _, name := range readNames("/proc") {
		if pid, err := strconv.Atoi(name); err == nil && s.contains(pid) {
			pids = append(pids, pid)
		}
	}
	return append(pids, s.findHidden()...)
}

// findHidden returns the processes that /proc does not show. If it is mounted with hidepid, as by
// systemd's ProtectProc, it hides those that run a program which they cannot read. So this tries each
// ID that the system has given out since the search before last.
func (s *session) findHidden() []int {
	if isVisible(1) {
		return nil
	}
	load, _ := os.ReadFile("/proc/loadavg") // it ends with the newest ID
	_, field, _ := strings.Cut(string(load), "/")
	_, field, _ = strings.Cut(field, " ")
	newest, _ := strconv.Atoi(strings.TrimSpace(field))
	first := s.lastID[0]
	if first == 0 {
		first = s.id
	}
	s.lastID = [2]int{s.lastID[1], newest}
	if newest < first { // the IDs have started again
		s.search(first, first+8*maxThreads)
		first = 1
	}
	s.search(first, newest)

	slices.Sort(s.known)
	s.known = slices.DeleteFunc(slices.Compact(s.known), func(pid int) bool { return !s.contains(pid) })
	return slices.DeleteFunc(slices.Clone(s.known), isVisible)
}

func (s *session) search(first, last int) {
	for pid := first; pid <= last; pid++ {
		if s.contains(pid) {
			s.known = append(s.known, pid)
		}
	}
}

func isVisible(pid int) bool {
	_, err := os.Stat("/proc/" + strconv.Itoa(pid))
	return err == nil
}

// kill kills whole process groups, which no fork can outrun.
func (s *session) kill() {
	groups := map[int]bool{}
	for _, pid := range s.processes() {
		group, err := unix.Getpgid(pid)
		if err == nil && !groups[group] {
			groups[group] = true
			_ = unix.Kill(-group, unix.SIGKILL) // it may have ended
		}
	}
}

// readNames lists a directory in /proc, which vanishes when its process ends.
func readNames(dir string) []string {
	file, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer file.Close()
	names, _ := file.Readdirnames(-1)
	return names
}
