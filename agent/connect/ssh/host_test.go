package ssh_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func openHost(t *testing.T, client *ssh.Client) connect.Host {
	t.Helper()
	host, err := client.Host(ssh.HostSettings{}).OpenHost(t.Context(), connect.Apply)
	must(t, err)
	t.Cleanup(func() { host.Close() })
	return host
}

func TestHostEnvironment(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{LoginScript: "export MQSERVER=OTHER LANGUAGE=de; echo Welcome"})
	host := openHost(t, newClient(server.Endpoint))
	got := run(t, host.Exec, sh(`echo "$MQSERVER|$LANGUAGE|$LC_ALL|$PATH"`)...)
	if !strings.HasPrefix(got, "|C|C|/") || !strings.HasSuffix(got, ":/opt/mqm/bin:/usr/mqm/bin\n") {
		t.Errorf("got %q", got)
	}
	content, err := host.Files.ReadFile(t.Context(), server.KnownHosts)
	if string(content) != readFile(t, server.KnownHosts) || err != nil {
		t.Errorf("read %q, %v", content, err)
	}
	_, err = host.Exec.Run(t.Context(), []string{"/missing/runmqsc"}, nil)
	wantError(t, err, connect.ErrNotSent, "No such file", `"bin"`)
}

func TestQuery(t *testing.T) {
	open := func(o sshtest.Options) connect.Executor {
		host, err := newClient(sshtest.Start(t, o).Endpoint).Host(ssh.HostSettings{}).OpenHost(t.Context(), connect.Plan)
		must(t, err)
		t.Cleanup(func() { host.Close() })
		return host.Exec
	}
	queries := open(sshtest.Options{})
	const input = "DISPLAY Q('%s\\n') $HOME `id`\nend\n"
	for _, code := range []int{0, 10} {
		result, err := queries.Run(t.Context(), sh(`cat; printf warning >&2; exit $1`, strconv.Itoa(code)), strings.NewReader(input))
		if err != nil || string(result.Stdout) != input || string(result.Stderr) != "warning" || result.ExitCode != code {
			t.Errorf("got %q, %q, exit code %d, %v", result.Stdout, result.Stderr, result.ExitCode, err)
		}
	}
	_, err := queries.Run(t.Context(), []string{"/missing/runmqsc"}, nil)
	wantError(t, err, connect.ErrNotSent, "No such file")

	// The exit code is 0, but only the first lines of one of the two streams arrive.
	for _, redirect := range []string{"", "3>&1 1>&2 2>&3"} {
		script := `{ sh -c "$SSH_ORIGINAL_COMMAND" ` + redirect + ` | sed -n 1,2p; } ` + redirect + `; exit 0`
		result, err := open(sshtest.Options{LoginScript: script}).Run(t.Context(), sh("seq 3; seq 3 >&2"), nil)
		if err == nil || !strings.Contains(err.Error(), "incomplete") {
			t.Errorf("%s: got %q, %q, %v", script, result.Stdout, result.Stderr, err)
		}
	}
}

func TestHostClock(t *testing.T) {
	bin := t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "date"), []byte("#!/bin/sh\ntest $# = 1 && echo 2001-06-15 12:00:00 || echo 2001-06-15 06:30:01"), 0o700))
	server := sshtest.Start(t, sshtest.Options{Path: bin})
	transport := newClient(server.Endpoint).Host(ssh.HostSettings{})
	for range 2 {
		host, err := transport.OpenHost(t.Context(), connect.Plan)
		must(t, err)
		if now := host.Now(); now.Format("2006-01-02 -0700") != "2001-06-15 +0530" {
			t.Errorf("got %s", now)
		}
		must(t, host.Close())
	}
	if got := server.Commands(); len(got) != 1 {
		t.Errorf("the clock was not read exactly once: %q", got)
	}
}

func forEachKindOfHost(t *testing.T, test func(*testing.T, *sshtest.Server)) {
	for kind, options := range map[string]sshtest.Options{
		"gnu":     {},
		"aix":     hosttools.SSH(hosttools.Dir(t, hosttools.AIX), t.TempDir()),
		"busybox": hosttools.SSH(hosttools.Dir(t, hosttools.BusyBox), t.TempDir()),
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, sshtest.Start(t, options))
		})
	}
}

// The daemon keeps the output and the process group of strmqm, and outlives its time limit.
func TestDaemonsSurvive(t *testing.T) {
	forEachKindOfHost(t, func(t *testing.T, server *sshtest.Server) {
		strmqm := filepath.Join(server.Dir, "strmqm")
		const script = `{ while test -e "$0"; do sleep 1; done; echo running; : >"$0.alive"; } & echo started; exit 5`
		must(t, os.WriteFile(strmqm, []byte("#!/bin/sh\n"+script), 0o700))
		host := openHost(t, newClient(server.Endpoint))
		ctx, cancel := context.WithTimeout(t.Context(), testrun.Pick(time.Minute, 15*time.Second))
		defer cancel()
		if result, err := host.Exec.Run(ctx, []string{strmqm}, nil); err != nil || string(result.Stdout) != "started\n" || result.ExitCode != 5 {
			t.Fatalf("got %+v, %v", result, err)
		}
		if testrun.Nightly() {
			testrun.Receive(t, ctx.Done())
		}
		must(t, os.Remove(strmqm))
		testrun.Until(t, "the daemon responds", func() bool { _, err := os.Stat(strmqm + ".alive"); return err == nil })
	})
}

// No signal from mqhk arrives, and the child of the command ignores SIGTERM.
func TestTimeoutAfterLostConnection(t *testing.T) {
	forEachKindOfHost(t, func(t *testing.T, server *sshtest.Server) {
		proxy := netproxy.Start(t, server.Addr(), 0)
		host := openHost(t, newClient(server.Via(proxy.Port())))
		var pid int
		for timeout := 2 * time.Second; pid == 0; timeout *= 2 { // until the command had time to start
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			if output, err := host.Exec.(shellfs.Shell).Start(ctx, sh(`trap '' TERM; /bin/sleep 600 & echo $!; wait`)); err == nil {
				fmt.Fscan(output, &pid)
			}
			proxy.Cut()
			cancel()
		}
		testrun.Until(t, "the child has ended", func() bool {
			command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			return len(command) == 0
		})
	})
}

// A command that times out is ended on the host, and is reported as ended only if it is.
func TestTimeoutEndsCommand(t *testing.T) { forEachKindOfHost(t, testTimeoutEndsCommand) }

func testTimeoutEndsCommand(t *testing.T, server *sshtest.Server) {
	host := openHost(t, newClient(server.Endpoint))
	pidFile := filepath.Join(server.Dir, "pid")
	var pid []byte
	var err error
	for timeout := time.Second; len(pid) == 0; timeout *= 2 { // until the command had time to start
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err = host.Exec.Run(ctx, sh(`echo $$ >"$2"; `+untilTestEnds, server.Dir, pidFile), nil)
		cancel()
		wantError(t, err, context.DeadlineExceeded)
		pid, _ = os.ReadFile(pidFile)
	}
	hasEnded := func() bool { return exec.Command("sh", "-c", "kill -0 "+string(pid)).Run() != nil }
	if !errors.Is(err, connect.ErrStillRunning) && !hasEnded() {
		t.Error("the command is reported as ended, but is running")
	}
	testrun.Until(t, "the command has ended", hasEnded)
}

func TestAbandonedCommandIsNotReportedAsEnded(t *testing.T) {
	bin := t.TempDir()
	started := filepath.Join(bin, "started")
	must(t, os.WriteFile(filepath.Join(bin, "rcdmqimg"), []byte("#!/bin/sh\nset -- '"+bin+"'; touch \"$1/started\"; "+untilTestEnds), 0o700))
	server := sshtest.Start(t, sshtest.Options{Path: bin})
	writer, err := multidriver.Dial(newClient(server.Endpoint).Host(ssh.HostSettings{})).Writer(t.Context())
	must(t, err)
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, _, err := writer.Do(ctx, sdk.Command{Language: mq.CTL, QueueManager: "QM1", Text: "rcdmqimg -m QM1 -t all '*'"})
		done <- err
	}()
	testrun.Until(t, "rcdmqimg runs", func() bool { _, err := os.Stat(started); return err == nil || len(done) > 0 })
	cancel()
	var timeout *connect.TimeoutError
	if err := testrun.Receive(t, done); !errors.As(err, &timeout) || timeout.JobEnded {
		t.Errorf("got %v", err)
	}
}
