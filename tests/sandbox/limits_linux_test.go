package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// excess takes a little more than the sandbox allows, and keeps it. That does no harm without one.
type excess struct {
	name    string
	message string // with which the sandbox stops it
	do      func() error
	perl    string
}

// kept holds what an excess has taken.
var kept []any

var excesses = []excess{
	{"memory", "more than 1024 MiB of memory", func() error { return errors.Join(startChild("memory"), startChild("memory")) },
		`for (1, 2) { pipe(R, W); if (!fork) { open(Z, "</dev/zero"); sysread(Z, $m, 550 << 20); close(W); sleep 100; exit } close(W); <R> }`},
	{"processes", "more than 512 processes and threads", startThreads, `for (1 .. 550) { if (!fork) { sleep 100; exit } }`},
	{"disk", "more than 256 MiB of temporary files", func() error { return writeFiles(3, 90<<20, false) },
		`for (1 .. 3) { open(H, ">$ENV{TMPDIR}/$_"); print H "x" x (90 << 20) }`},
	{"deleted files", "more than 256 MiB of temporary files", func() error { return writeFiles(3, 90<<20, true) },
		`for (1 .. 3) { open($h[$_], ">$ENV{TMPDIR}/x"); unlink("$ENV{TMPDIR}/x"); print { $h[$_] } "x" x (90 << 20) }`},
	{"inodes", "more than 4096 temporary files", func() error { return writeFiles(4200, 0, false) }, `open(H, ">$ENV{TMPDIR}/$_") for 1 .. 4200`},
	{"open files", "more than 4096 open files", func() error {
		return errors.Join(startChild("files"), startChild("files"), startChild("files"), startChild("files"), startChild("files"))
	}, `open($h[$_], "</dev/null") for 1 .. 900; for (1 .. 4) { if (!fork) { sleep 100; exit } }`},
}

// startThreads starts 550 threads in ten processes. With cgo, each thread has a stack of 8 MiB,
// and one process would reach its limit of memory first.
func startThreads() error {
	for range 10 {
		if err := startChild("threads"); err != nil {
			return err
		}
	}
	return nil
}

func takeThreads(count int) {
	for range count {
		isRunning := make(chan bool)
		go func() {
			runtime.LockOSThread()
			isRunning <- true
			select {}
		}()
		<-isRunning // no deadline: this runs in the plugin
	}
}

func writeFiles(count, size int, deletes bool) error {
	block := make([]byte, min(size, 1<<20)) // under the race detector, a whole file exceeds the limit of memory
	for i := range count {
		file, err := os.Create(fmt.Sprint(os.TempDir(), "/", i))
		if err != nil {
			return err
		}
		if deletes {
			err = os.Remove(file.Name())
		}
		for written := 0; written < size && err == nil; written += len(block) {
			_, err = file.Write(block)
		}
		if err != nil {
			return err
		}
		if deletes {
			kept = append(kept, file)
		} else {
			file.Close()
		}
	}
	return nil
}

// startChild starts runChild in another process, and waits until it has taken its share.
func startChild(what string) error {
	cmd := exec.Command(os.Args[0]+"-child", what)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: strings.HasPrefix(what, "/")}
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start() // no deadline: this runs in the plugin
	}
	if err != nil {
		return err
	}
	_, err = io.ReadFull(output, make([]byte, 1))
	return err
}

func runChild(what string) {
	switch what {
	case "memory":
		if _, err := unix.Mmap(-1, 0, 550<<20, unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_POPULATE); err != nil {
			panic(err)
		}
	case "threads":
		takeThreads(55)
	case "files":
		for range 900 {
			_, _ = unix.Dup(0)
		}
	}
	fmt.Println()
	time.Sleep(100 * time.Second)
}

// commit commits the excess of the orders. A path stands for leaving a process with that argument behind.
func commit(o orders) error {
	var err error
	switch {
	case strings.HasPrefix(o.Excess, "read "):
		err = read(strings.TrimPrefix(o.Excess, "read "))
	case o.Excess == "mappings":
		err = hideFiles()
	case strings.HasPrefix(o.Excess, "/"):
		err = startChild(o.Excess)
	}
	for _, e := range excesses {
		if e.name == o.Excess {
			err = e.do()
		}
	}
	if err == nil && o.Waits {
		time.Sleep(50 * time.Second)
	}
	return err
}

func TestLimits(t *testing.T) { //nolint:paralleltest // it takes much memory
	testrun.Integration(t)
	forEachSetup(t, func(t *testing.T, s *site) {
		t.Helper()
		if s.uid == nobody != (s.landlock == "abi-1") {
			testrun.NightlyOnly(t, "the limits depend neither on the user nor on Landlock")
		}
		for _, e := range excesses {
			want := e.message
			wait := "sleep 50"
			if s.isOff() {
				want = "succeeded: end"
				wait = ""
			}
			s.usePlugin(orders{Excess: e.name, Waits: !s.isOff()}.String())
			s.want(s.plan(), want)
			if testrun.RunsIntegration() {
				s.useScript(fmt.Sprintf("#!%s\n%s;\n%s;\nprint 'succeeded: end'; exit 1", program.Require(t, "perl"), e.perl, wait))
				s.want(s.plan(), want)
			}
			must(t, errors.Join(os.RemoveAll(s.tmp), os.Mkdir(s.tmp, 0o700), os.Chown(s.tmp, s.uid, -1)))
		}
	})
}

// hideFiles keeps deleted files in memory mappings, where no measurement sees them.
func hideFiles() error {
	for range 40 {
		path := os.TempDir() + "/hidden"
		if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
			return err
		}
		err := withFile(path, func(fd int) error {
			_, err := unix.Mmap(fd, 0, 1, unix.PROT_NONE, unix.MAP_PRIVATE)
			return err
		})
		if err := errors.Join(err, os.Remove(path)); err != nil {
			return err
		}
	}
	return nil
}

func TestSmallDisk(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	unmount, err := harness.MountTmpfs(s.tmp, 64<<10)
	if err != nil {
		t.Skip(err)
	}
	defer unmount()
	s.usePlugin(orders{Excess: "mappings", Waits: true}.String())
	s.want(s.plan(), "has lost half of its free space")
	s.useScript("#!/bin/sh\nhead -c 20000000 /dev/zero > big\n")
	s.want(s.plan(), "size limit", "sandbox")
}

// processesOf returns the IDs of the processes that have the site's directory as an argument.
func processesOf(s *site) []int {
	paths, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	var pids []int
	for _, path := range paths {
		var pid int
		arguments, _ := os.ReadFile(path)
		if _, err := fmt.Sscanf(path, "/proc/%d", &pid); err == nil && strings.HasSuffix(string(arguments), "\x00"+s.dir+"\x00") {
			pids = append(pids, pid)
		}
	}
	return pids
}

// leaveProcess is a command that returns when a child has left its process group.
const leaveProcess = `perl -e 'pipe(R, W); if (fork) { close(W); <R>; exit } setpgrp; close(W); sleep 100' `

func TestNothingOutlivesItsTask(t *testing.T) {
	t.Parallel()
	forEachSetup(t, func(t *testing.T, s *site) {
		t.Helper()
		check := func() {
			s.want(s.plan(), "succeeded: end")
			left := processesOf(s)
			if len(left) > 0 != s.isOff() {
				t.Errorf("processes must be left exactly if the sandbox is off; these are: %d", left)
			}
			for _, pid := range left {
				_ = unix.Kill(pid, unix.SIGKILL)
			}
		}
		s.usePlugin(orders{Excess: s.dir}.String())
		check()
		program.Require(t, "perl")
		s.useScript("#!/bin/sh\n" + leaveProcess + s.dir + " > /dev/null 2>&1\necho succeeded: end; exit 1")
		check()
	})
}

// Each process starts the next in a new group and exits, so that no list of processes is ever current.
func TestRunawayProcessIsCaught(t *testing.T) {
	t.Parallel()
	program.Require(t, "perl")
	s := newSite(t, newest)
	s.useScript("#!/bin/sh\nperl -e 'for (1 .. 200000) { exit if fork; setpgrp }' " + s.dir + "\nsleep 0.2; echo succeeded: end; exit 1")
	// The plan ends only when the last process has closed the script's output. It may also have had too many.
	if output := s.plan(); !strings.Contains(output, "succeeded: end") {
		s.want(output, "more than 512 processes")
	}
	if left := processesOf(s); len(left) > 0 {
		t.Errorf("processes %d are left", left)
	}
}

func TestNothingOutlivesAKilledAgent(t *testing.T) {
	t.Parallel()
	check := func(s *site) {
		cmd := s.command(s.mqhk(), "plan", "--policy", "own")
		testrun.Start(t, cmd)
		testrun.Until(t, "the process has started", func() bool { return len(processesOf(s)) > 0 })
		must(t, cmd.Process.Kill())
		testrun.Until(t, "processes and temporary files are gone", func() bool {
			files, _ := filepath.Glob(s.tmp + "/*")
			return len(processesOf(s)) == 0 && len(files) == 0
		})
	}
	s := newSite(t, newest)
	s.usePlugin(orders{Excess: s.dir, Waits: true}.String())
	check(s)
	program.Require(t, "perl")
	s.useScript("#!/bin/sh\n" + leaveProcess + s.dir + "\nsleep 100")
	check(s)
}

func TestNothingOutlivesAKilledSupervisor(t *testing.T) {
	t.Parallel()
	program.Require(t, "perl")
	s := newSite(t, newest)
	s.useScript("#!/bin/sh\n" + leaveProcess + s.dir + "\necho $PPID > supervisor; sleep 100")
	output := make(chan string)
	go func() { output <- s.plan() }()
	var pid int
	testrun.Until(t, "the process has started", func() bool {
		paths, _ := filepath.Glob(s.tmp + "/*/tmp/supervisor")
		text, _ := os.ReadFile(strings.Join(paths, ""))
		_, err := fmt.Sscanln(string(text), &pid)
		return err == nil
	})
	must(t, unix.Kill(pid, unix.SIGKILL))
	s.want(testrun.Receive(t, output), "the supervisor of the sandbox has failed: signal: killed")
	if left := processesOf(s); len(left) > 0 {
		t.Errorf("processes %d are left", left)
	}
}

// /proc does not describe a process whose user may not read its program. With hidepid, it does not even list it.
func TestHiddenProcessIsStopped(t *testing.T) {
	t.Parallel()
	perl, err := os.ReadFile(program.Require(t, "perl"))
	must(t, err)
	if exec.Command("unshare", "--mount", "mount", "-t", "proc", "proc", "/proc").Run() != nil {
		t.Skip("needs root, with the right to mount")
	}
	s := newSite(t, setup{nobody, "newest", "required"})
	s.write("plugins/unreadable", string(perl), 0o111)
	s.useScript("#!/bin/sh\n" + s.dir + "/plugins/unreadable -e 'setpgrp; sleep 100' " + s.dir + "\n")
	for _, hidepid := range []string{"0", "1", "2"} {
		const script = `mount -t proc -o hidepid=$1 proc /proc && exec setpriv --reuid $2 --regid $2 --clear-groups $3 plan --policy own`
		cmd := s.command("/usr/bin/unshare", "--mount", "sh", "-c", script, "sh", hidepid, fmt.Sprint(nobody), s.mqhk())
		cmd.SysProcAttr.Credential = nil
		output, _ := cmd.CombinedOutput()
		s.want(strings.Join(strings.Fields(string(output)), " "), "ran a program that mqhk's user may not read")
		if left := processesOf(s); len(left) > 0 {
			t.Errorf("with hidepid=%s, processes %d are left", hidepid, left)
		}
	}
}
