//go:build unix

package pluginhost

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "plugin-serve" {
		serve.Plugin(fakePlugin{})
		return
	}
	SelfHash = func() (string, error) { return "self", nil } // hashing is slow
	goleak.VerifyTestMain(m)
}

// fakePlugin does what the task's name says.
type fakePlugin struct{}

// Describe runs while the socket still has a name, and connects to it without a certificate.
func (fakePlugin) Describe() sdk.Description {
	d := sdk.Description{Name: "fake"}
	sockets, _ := filepath.Glob(os.Getenv("PLUGIN_UNIX_SOCKET_DIR") + "/plugin[0-9]*")
	for _, socket := range sockets {
		conn, err := tls.Dial("unix", socket, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		d.Doc = fmt.Sprint(err)
	}
	return d
}

func (fakePlugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	host.Progress("\x1b[2J" + os.Getenv("SECRET"))
	switch request.Task {
	case "panic":
		panic("\x1b[2J")
	case "crash":
		go panic("out of queues")
		select {}
	case "hang":
		<-ctx.Done() // no deadline: a plugin that hangs
	}
	return sdk.Plan{}, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, source Source) *Process {
	p, err := Start(t.Context(), source, Settings{})
	must(t, err)
	t.Cleanup(func() { must(t, p.Stop()) })
	return p
}

// script returns a plugin that is a shell script, in which $SELF is the test binary.
func script(t *testing.T, text string) Source {
	self, err := os.Executable()
	must(t, err)
	path := filepath.Join(t.TempDir(), "plugin")
	must(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700))
	return Source{Path: path, Env: []string{"SELF=" + self}}
}

func wantError[E error](t *testing.T, err error, text string) {
	t.Helper()
	if _, ok := errors.AsType[E](err); !ok || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a %T with %q", err, *new(E), text)
	}
}

func TestCalls(t *testing.T) {
	t.Setenv("SECRET", "password")
	t.Setenv("TMPDIR", "/"+strings.Repeat("too long for a socket", 60))
	p := start(t, SelfExec("fake"))
	if got := p.Describe().Doc; !strings.Contains(got, "certificate required") {
		t.Errorf("connecting without a certificate: %s", got)
	}
	plan := func(task string) error {
		_, err := p.Plan(t.Context(), sdk.Request{Task: task}, nil, func(step string) {
			if step != `\x1b[2J` {
				t.Errorf("progress %q, want it escaped and without the secret", step)
			}
		})
		return err
	}
	wantError[*PluginError](t, plan("panic"), `panic: \x1b[2J`)
	p.callTimeout = 10 * time.Millisecond
	wantError[*DeadlineError](t, plan("hang"), "Plan timed out")
	p.callTimeout = time.Minute
	must(t, plan("succeed"))
	wantError[*CrashError](t, plan("crash"), "(exit status 2)")
	wantError[*CrashError](t, plan("succeed"), "panic: out of queues")
}

func TestStartFails(t *testing.T) {
	for text, want := range map[string]string{
		"printf 'no library' >&2; exit 3":            "(exit status 3)\n    | no library",
		"echo loading; sleep 600":                    "loading",
		"echo '1|2|unix|/x|grpc|'; sleep 600":        "version",
		"echo '1|1|unix|/x|grpc|'; sleep 600":        "not allowed",
		"echo '1|1|tcp|10.0.0.1:1|grpc|'; sleep 600": "not allowed",
	} {
		_, err := Start(t.Context(), script(t, text), Settings{})
		wantError[*StartError](t, err, want)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := Start(ctx, script(t, "sleep 600"), Settings{})
	wantError[*StartError](t, err, "deadline exceeded")

	t.Setenv(wire.Handshake.MagicCookieKey, "set")
	_, err = Start(t.Context(), SelfExec("fake"), Settings{})
	wantError[*StartError](t, err, "cannot start plugins")
}

func TestStopKillsSuspendedPluginAndItsChild(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fifo")
	must(t, exec.Command("mkfifo", path).Run())
	p := start(t, script(t, "sleep 600 >"+path+" &\nexec $SELF plugin-serve"))
	fifo, err := os.Open(path)
	must(t, err)
	defer fifo.Close()
	_, err = p.Plan(t.Context(), sdk.Request{Task: "hang"}, nil, func(string) {
		must(t, p.child.cmd.Process.Signal(syscall.SIGSTOP))
		must(t, p.Stop())
	})
	if !errors.Is(err, ErrStopped) {
		t.Errorf("got %v, want ErrStopped", err)
	}
	ended := make(chan error, 1) // macOS has no deadlines for named pipes
	go func() {
		_, err := io.ReadAll(fifo) // ends when the child has exited
		ended <- err
	}()
	must(t, testrun.Receive(t, ended))
}

// The end of standard input is all that a plugin sees of its host's death.
func TestPluginExitsWithHost(t *testing.T) {
	p, err := Start(t.Context(), script(t, "exec $SELF plugin-serve </dev/null"), Settings{})
	if err == nil {
		defer p.Stop()
		_, err = p.Plan(t.Context(), sdk.Request{Task: "hang"}, nil, nil)
	}
	wantError[error](t, err, "exit status 1")
}

func TestOnlyOldSocketDirectoriesAreRemoved(t *testing.T) {
	base, err := os.MkdirTemp("/tmp", "") //nolint:usetesting // a socket needs a short path
	must(t, err)
	defer os.RemoveAll(base)
	old := time.Now().Add(-time.Hour)
	t.Chdir(base)
	for name, modified := range map[string]time.Time{"mqhk-socket-1": old, "mqhk-socket-2": time.Now(), "mqhk-socket-notes": old} {
		must(t, errors.Join(os.Mkdir(name, 0o700), os.Chtimes(name, modified, modified)))
	}
	t.Setenv("TMPDIR", base)
	start(t, SelfExec("fake"))
	if left, _ := filepath.Glob("*"); fmt.Sprint(left) != "[mqhk-socket-2 mqhk-socket-notes]" {
		t.Errorf("left: %v", left)
	}
}

// BenchmarkSandbox measures a plugin's start, one plan and its stop. The case "idle" reports the
// share of a processor that the plugin and its supervisor use while they wait.
func BenchmarkSandbox(b *testing.B) {
	if err := sandbox.Check(); err != nil {
		b.Skip(err)
	}
	for _, policy := range []*sandbox.Policy{nil, {}} {
		run := func(b *testing.B, idle time.Duration) *os.ProcessState {
			b.Helper()
			source := SelfExec("fake")
			source.Sandbox = policy
			p, err := Start(b.Context(), source, Settings{})
			if err != nil {
				b.Fatal(err)
			}
			_, err = p.Plan(b.Context(), sdk.Request{}, nil, nil)
			time.Sleep(idle)
			if err := errors.Join(err, p.Stop()); err != nil {
				b.Fatal(err)
			}
			return p.child.cmd.ProcessState
		}
		b.Run(fmt.Sprintf("plan/sandbox=%t", policy != nil), func(b *testing.B) {
			for b.Loop() {
				run(b, 0)
			}
		})
		b.Run(fmt.Sprintf("idle/sandbox=%t", policy != nil), func(b *testing.B) {
			const idle = 20 * time.Second
			for b.Loop() {
				state := run(b, idle)
				b.ReportMetric(100*(state.UserTime()+state.SystemTime()).Seconds()/idle.Seconds(), "%cpu")
			}
		})
	}
}
