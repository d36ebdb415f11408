package pluginhost

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// These tests check what happens to a plugin and its descendants when their host, the
// process that started the plugin, dies. The test binary runs itself as the host and as the
// plugin; see TestMain in main_test.go. checkLeaks (leaks_linux_test.go) returns a base
// directory for the plugins' sockets.

// wellBehaved is the behaviour of a fake plugin that works normally.
const wellBehaved = "nothing"

// hostProcess is a plugin host running in a separate process.
type hostProcess struct {
	*exec.Cmd
	stdout *bufio.Reader
}

// startHost runs the test binary as a host with the socket base directory base. See
// runHost for args.
func startHost(t *testing.T, base string, args ...string) hostProcess {
	t.Helper()
	host := exec.Command(os.Args[0])
	host.Env = append(os.Environ(), envHost+"="+strings.Join(args, "\n"), envSocketBase+"="+base)
	out, err := host.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := host.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Process.Kill() }) // usually dead already
	return hostProcess{host, bufio.NewReader(out)}
}

// pluginPID reads the plugin's PID from the host's output.
func (h hostProcess) pluginPID(t *testing.T) int {
	t.Helper()
	line, err := h.stdout.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil {
		t.Fatalf("unexpected host output %q", line)
	}
	return pid
}

func (h hostProcess) kill() {
	_ = h.Process.Kill()
	_ = h.Wait()
}

// sleepers returns the PIDs of the sleep processes that this test binary's plugins
// started. A sleeper represents any process that a plugin leaves behind.
func sleepers() []int {
	var found []int
	for pid := range allPIDs() {
		if p, err := readProc(pid); err == nil && !p.zombie && strings.HasSuffix(cmdline(pid), sleepArg) && strings.Contains(cmdline(pid), "sleep") {
			found = append(found, pid)
		}
	}
	return found
}

// waitUntil polls cond for up to a minute.
func waitUntil(t *testing.T, description string, cond func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !cond(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", description)
		}
	}
}

// When a host starts a plugin, it first kills the plugins that dead hosts left behind;
// this cleanup is called a sweep. If the environment variable envNoSweep is set, the
// sweeps of other processes leave a test host's plugin alone, so that only the mechanism
// under test can end it. The value "no signal" also disables the parent-death signal,
// which Linux sends to a process when its parent dies.
const envNoSweep = "MQHK_TEST_ALONE"

func init() {
	mode, ok := os.LookupEnv(envNoSweep)
	if !ok {
		return
	}
	hostID = func() string { return "no process" } // hostAlive treats this as running
	if mode == "no signal" {
		deathSignal = 0
	}
}

// Two mechanisms end a plugin when its host dies, and each works alone. A plugin built
// with the SDK exits when its lifeline, a pipe from the host, closes. A script that
// ignores the pipe is killed by the parent-death signal.
func TestPluginDiesWithTheHost(t *testing.T) {
	script := filepath.Join(t.TempDir(), "script")
	ignoresSignals := "#!/bin/sh\ntrap '' TERM HUP INT QUIT PIPE\nwhile :; do sleep 0.1; done\n"
	if err := os.WriteFile(script, []byte(ignoresSignals), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ name, plugin, mode string }{
		{"lifeline", wellBehaved, "no signal"},
		{"signal", script, "signal"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Setenv(envNoSweep, test.mode)
			base := checkLeaks(t)
			host := startHost(t, base, test.plugin)
			var pid int
			if test.plugin == script {
				pid = host.scriptPID(t)
			} else {
				pid = host.pluginPID(t)
			}
			plugin := openPidfd(t, pid)
			host.kill()
			if !exitsWithin(t, plugin, time.Minute) {
				_ = unix.PidfdSendSignal(plugin, unix.SIGKILL, nil, 0)
				t.Fatal("the plugin outlived its host")
			}
			triggerSweep(t, base)
		})
	}
}

// scriptPID waits for a script plugin, which never completes the handshake, and returns
// its PID.
func (h hostProcess) scriptPID(t *testing.T) (pid int) {
	t.Helper()
	waitUntil(t, "the script runs", func() bool {
		for _, child := range descendants(h.Process.Pid) {
			// The host runs a plugin through file descriptor 4; see child_linux.go.
			if strings.Contains(cmdline(child.pid), "/proc/self/fd/4") {
				pid = child.pid
			}
		}
		return pid != 0
	})
	return pid
}

// triggerSweep starts and stops a plugin, which cleans up the directories and processes
// that dead hosts left in base.
func triggerSweep(t *testing.T, base string) {
	t.Helper()
	p, err := Start(t.Context(), fakeSource(wellBehaved), Settings{SocketBase: base})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
}

// After a host is killed, the next host to start a plugin removes its socket directory
// and kills its plugin's descendants, even those in another session. The directory and
// processes of a running host are untouched.
func TestNextStartSweeps(t *testing.T) {
	program, err := buildMisbehave()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name       string
		dirRemoved bool
		hostAlive  bool
	}{{name: "host is killed"}, {name: "host is killed and its directory removed", dirRemoved: true}, {name: "host is still running", hostAlive: true}} {
		t.Run(test.name, func(t *testing.T) {
			base := checkLeaks(t)
			// With the behaviour "setsid", the plugin in testdata/misbehave leaves a
			// sleeper in a new session.
			host := startHost(t, base, program, "setsid", sleepArg, program)
			host.pluginPID(t)
			// Find the sleep process before killing the host: afterwards, any mqhk on
			// this machine may kill it.
			var pids []int
			waitUntil(t, "one sleeper runs", func() bool { pids = sleepers(); return len(pids) == 1 })
			sleeper := openPidfd(t, pids[0])
			if !test.hostAlive {
				host.kill()
			}
			dirs, _ := filepath.Glob(filepath.Join(base, "mqhk-*"))
			if len(dirs) != 1 {
				t.Fatalf("socket directories = %v, want one", dirs)
			}
			nextBase := base
			if test.dirRemoved {
				if err := os.RemoveAll(dirs[0]); err != nil {
					t.Fatal(err)
				}
				nextBase = t.TempDir()
				if !fitsSocketPath(nextBase) {
					nextBase = ""
				}
			}
			secondHost := startHost(t, nextBase, wellBehaved)
			secondHost.pluginPID(t)
			if test.hostAlive {
				if exitsWithin(t, sleeper, 100*time.Millisecond) {
					t.Error("the sleeper of a running host was killed")
				}
				if _, err := os.Stat(dirs[0]); err != nil {
					t.Error(err)
				}
				host.kill()
			} else if !exitsWithin(t, sleeper, time.Minute) {
				t.Error("the sleeper is still running")
			}
			if _, err := os.Stat(dirs[0]); err == nil && !test.hostAlive {
				t.Error("the directory still exists")
			}
			secondHost.kill()
			triggerSweep(t, base)
		})
	}
}
