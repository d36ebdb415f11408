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

// waitUntil polls cond for up to a minute.
func waitUntil(t *testing.T, description string, cond func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !cond(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", description)
		}
	}
}

// envDeathMode set to "no signal" disables the signal that Linux sends to a plugin when
// its parent dies.
const envDeathMode = "MQHK_TEST_DEATH"

func init() {
	if os.Getenv(envDeathMode) == "no signal" {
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
			t.Setenv(envDeathMode, test.mode)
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
			// The next start removes the killed host's socket directory; checkLeaks verifies that.
			p, err := Start(t.Context(), fakeSource(wellBehaved), Settings{SocketBase: base})
			if err == nil {
				err = p.Stop()
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// scriptPID waits for a script plugin, which never completes the handshake, and returns
// its PID.
func (h hostProcess) scriptPID(t *testing.T) (pid int) {
	t.Helper()
	waitUntil(t, "the script runs", func() bool {
		for _, child := range children(h.Process.Pid) {
			// The host runs a plugin through file descriptor 4; see child_linux.go.
			if strings.Contains(cmdline(child), "/proc/self/fd/4") {
				pid = child
			}
		}
		return pid != 0
	})
	return pid
}
