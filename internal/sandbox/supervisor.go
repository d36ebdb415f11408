//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// supervisor is the state of the supervisor's process. Only its main goroutine uses it.
type supervisor struct {
	spec
	session  session
	exit     *ExitError    // nil while the program runs
	listener int           // of the filter
	socket   int           // the Unix socket on which the program may listen; 0 until it asks for one
	disk     unix.Statfs_t // of the temporary directory, before the start
	closed   []string      // see checkLimits
}

// runSupervisor runs the program, and tells the starter how it has ended.
func runSupervisor(s spec) error {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, unix.SIGTERM, unix.SIGINT, unix.SIGHUP)
	starter := os.NewFile(uintptr(s.ControlFD), "control")
	go func() {
		_, _ = io.Copy(io.Discard, starter) // ends if the starter dies
		stop <- unix.SIGHUP
	}()

	sv := &supervisor{spec: s}
	err := sv.start(starter)
	if err == nil {
		err = sv.watch(stop)
	}
	sv.killAll()
	removeDir(s.Dir)
	if err != nil {
		return json.NewEncoder(starter).Encode(result{Error: err.Error()})
	}
	return json.NewEncoder(starter).Encode(result{Exit: *sv.exit})
}

// start returns when the launcher has become the program.
func (sv *supervisor) start(starter io.Writer) error {
	// Orphans become our children, so that the sandbox is empty exactly if we have none.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return os.NewSyscallError("prctl", err)
	}
	if err := unix.Statfs(sv.Dir, &sv.disk); err != nil {
		return os.NewSyscallError("statfs", err)
	}
	sv.MaxDisk = min(maxDisk, max(minDisk, uint64(sv.disk.Bsize)*sv.disk.Bavail/4))
	ours, theirs, err := socketPair()
	if err != nil {
		return err
	}
	defer ours.Close()
	var files []uintptr
	for fd := range sv.ControlFD {
		files = append(files, uintptr(fd))
	}
	pid, err := syscall.ForkExec(ownExecutable, []string{launcherName, sv.spec.String()}, &syscall.ProcAttr{
		Env: os.Environ(), Files: append(files, theirs.Fd()), Sys: &syscall.SysProcAttr{Setsid: true, Pdeathsig: unix.SIGKILL},
	})
	_ = theirs.Close()
	if err != nil {
		return fmt.Errorf("starting the sandbox: %w", err)
	}
	sv.session = session{id: pid}
	if err := json.NewEncoder(starter).Encode(result{Session: pid}); err != nil {
		return err
	}
	return sv.receiveListener(ours)
}

func (sv *supervisor) receiveListener(launcher *os.File) error {
	first := make([]byte, 1)
	rights := make([]byte, unix.CmsgSpace(4))
	n, rightsLength, _, _, err := unix.Recvmsg(int(launcher.Fd()), first, rights, unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("recvmsg", err)
	}
	rest, _ := io.ReadAll(launcher) // an error shows as a missing listener or an early exit
	messages, _ := unix.ParseSocketControlMessage(rights[:rightsLength])
	if len(messages) == 0 {
		return fmt.Errorf("the sandbox could not be set up: %s%s", first[:n], rest)
	}
	if len(rest) > 0 {
		return errors.New(string(rest))
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return err
	}
	sv.listener = fds[0]
	return nil
}

// watch returns when the program has ended or must be stopped. The error names an exceeded limit.
func (sv *supervisor) watch(stop <-chan os.Signal) error {
	childEnded := make(chan os.Signal, 1)
	signal.Notify(childEnded, unix.SIGCHLD)
	requests := make(chan *request)
	go receiveRequests(sv.listener, requests)
	timer := time.NewTimer(measureInterval)
	for sv.reap(); sv.exit == nil; {
		select {
		case <-stop:
			return errors.New("it was stopped")
		case <-childEnded:
			sv.reap()
		case r := <-requests:
			sv.answer(r)
		case <-timer.C:
			if err := sv.checkLimits(); err != nil {
				return fmt.Errorf("the sandbox has stopped it, because it %w; see docs/plugins.md#the-sandbox", err)
			}
			timer.Reset(measureInterval)
		}
	}
	return nil
}

// reap collects the children that have ended, and reports whether there are others. It stops after
// some, because a hostile program can supply them for ever.
func (sv *supervisor) reap() (hasChildren bool) {
	for range maxThreads {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG|unix.WALL, nil)
		switch {
		case errors.Is(err, unix.ECHILD):
			return false
		case pid == 0:
			return true
		case pid == sv.session.id && status.Signaled():
			sv.exit = &ExitError{Code: -1, Text: "signal: " + status.Signal().String()}
		case pid == sv.session.id:
			sv.exit = &ExitError{Code: status.ExitStatus(), Text: "exit status " + strconv.Itoa(status.ExitStatus())}
		}
	}
	return true
}

// killAll empties the sandbox. No process can change its group now, because that needs an answer from
// the supervisor.
func (sv *supervisor) killAll() {
	for sv.session.id != 0 {
		sv.session.kill()
		if !sv.reap() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
