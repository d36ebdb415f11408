package pluginhost

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// This file reads /proc (proc(5)). A process can exit between any two reads and controls
// its own name, so all input is validated.

// proc describes a process, as read from /proc/PID/stat. PIDs are reused, so only pid and
// start together identify a process.
type proc struct {
	pid, parent, group, session int
	start                       uint64 // start time in clock ticks since boot
	zombie                      bool
}

var errInvalidStat = errors.New("invalid /proc/PID/stat line")

func readProc(pid int) (proc, error) {
	line, err := os.ReadFile(procPath(pid, "stat"))
	if err != nil {
		return proc{}, err
	}
	return parseStat(line)
}

// parseStat parses /proc/PID/stat. The second field is the program name in parentheses,
// which may itself contain spaces and parentheses.
func parseStat(line []byte) (proc, error) {
	lparen, rparen := bytes.IndexByte(line, '('), bytes.LastIndexByte(line, ')')
	if lparen < 1 || rparen < lparen {
		return proc{}, errInvalidStat
	}
	const startTimeIndex = 22 - 3 // field 22; fields[0] is field 3
	fields := strings.Fields(string(line[rparen+1:]))
	if len(fields) <= startTimeIndex {
		return proc{}, errInvalidStat
	}
	p := proc{zombie: fields[0] == "Z" || fields[0] == "X"}
	for _, field := range []struct {
		to   *int
		from string
	}{
		{&p.pid, strings.TrimSpace(string(line[:lparen]))}, {&p.parent, fields[1]}, {&p.group, fields[2]}, {&p.session, fields[3]},
	} {
		var err error
		if *field.to, err = strconv.Atoi(field.from); err != nil || *field.to < 0 {
			return proc{}, errInvalidStat
		}
	}
	var err error
	if p.start, err = strconv.ParseUint(fields[startTimeIndex], 10, 64); err != nil || p.pid == 0 {
		return proc{}, errInvalidStat
	}
	return p, nil
}

// maxEnviron limits how much of an environment is read. It is the Linux maximum at the
// default stack limit.
const maxEnviron = 2 << 20

// readMarker returns the [marker] in a process's environment, which names the plugin that
// the process belongs to and may be empty. readMarker fails if the environment is
// unreadable, usually because the process belongs to another user. Between fork and exec,
// a process has its parent's marker.
func readMarker(pid int) (marker, error) {
	file, err := os.Open(procPath(pid, "environ"))
	if err != nil {
		return marker{}, err
	}
	defer file.Close()
	environ, err := io.ReadAll(io.LimitReader(file, maxEnviron))
	if err != nil {
		return marker{}, err
	}
	return parseMarker(environ), nil
}

// children returns the PIDs of the children of a process, including orphans that were
// reparented to it. The list may be incomplete if a child exits meanwhile (proc(5)), so
// callers that need all children scan twice.
func children(pid int) []int {
	tasks, err := readDirNames(procPath(pid, "task"))
	if err != nil {
		return nil
	}
	var all []int
	for _, task := range tasks {
		pids, err := os.ReadFile(procPath(pid, "task/"+task+"/children"))
		if err != nil && hasChildrenFile() {
			continue // the thread has exited and its children were reparented
		}
		if err != nil {
			return childrenByScan(pid)
		}
		for field := range strings.FieldsSeq(string(pids)) {
			if child, err := strconv.Atoi(field); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

// hasChildrenFile reports whether the kernel provides /proc/PID/task/TID/children
// (CONFIG_PROC_CHILDREN).
var hasChildrenFile = sync.OnceValue(func() bool {
	self := strconv.Itoa(os.Getpid())
	_, err := os.Stat(procPath(os.Getpid(), "task/"+self+"/children"))
	return err == nil
})

// childrenByScan is the fallback for kernels without CONFIG_PROC_CHILDREN.
func childrenByScan(parent int) []int {
	var all []int
	for pid := range allPIDs() {
		if p, err := readProc(pid); err == nil && p.parent == parent {
			all = append(all, pid)
		}
	}
	return all
}

// allPIDs iterates over all visible processes.
func allPIDs() func(yield func(int) bool) {
	return func(yield func(int) bool) {
		all, _ := readDirNames("/proc") // without /proc the list is empty
		for _, name := range all {
			if pid, err := strconv.Atoi(name); err == nil && !yield(pid) {
				return
			}
		}
	}
}

// descendants returns all descendants of roots, excluding the roots.
func descendants(roots ...int) []proc {
	var found []proc
	for queue := roots; len(queue) > 0; queue = queue[1:] {
		for _, child := range children(queue[0]) {
			if p, err := readProc(child); err == nil && p.parent == queue[0] {
				found = append(found, p)
				queue = append(queue, child)
			}
		}
	}
	return found
}

// residentBytes returns the resident memory of a process, including shared pages.
func residentBytes(pid int) int64 {
	line, err := os.ReadFile(procPath(pid, "statm"))
	if err != nil {
		return 0
	}
	var size, pages int64
	if _, err := fmt.Sscan(string(line), &size, &pages); err != nil {
		return 0
	}
	return pages * int64(os.Getpagesize())
}

func runsAsCurrentUser(pid int) bool {
	info, err := os.Stat(procPath(pid, ""))
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Uid == uint32(os.Geteuid())
}

// kill kills p, unless its PID has been reused. It opens a process handle first and then
// compares the start time, so the PID cannot be reused between the check and the kill.
func (p proc) kill() {
	handle, err := os.FindProcess(p.pid)
	if err != nil {
		return
	}
	defer func() { _ = handle.Release() }()
	if current, err := readProc(p.pid); err == nil && current.start == p.start {
		_ = handle.Kill() // it may have exited already
	}
}

func procPath(pid int, name string) string {
	return filepath.Clean("/proc/" + strconv.Itoa(pid) + "/" + name)
}
