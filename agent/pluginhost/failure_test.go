package pluginhost

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// These tests cover plugins that fail, hang or exceed a limit. A behaviour such as "hang in
// plan" selects what the fake plugin does; see runPlugin and fakePlugin in main_test.go.
// startPlugin, testRequest and echoQuerier are defined in process_test.go.

// A failed start returns a StartError that explains the failure, and leaves no socket
// directory behind.
func TestStartFails(t *testing.T) {
	tests := []struct {
		behaviour string
		want      []string // substrings of the error
	}{
		{"exit before handshake", []string{"starting plugin fake", "exit status 3", "| no licence for this machine"}},
		{"print before handshake", []string{`loading... \x1b[31m`}},
		{"silent", []string{"handshake timed out after 300ms"}},
		{"hang in describe", []string{"handshake timed out after 300ms"}},
		{"panic in describe", []string{"panic in Describe: who am I"}},
		{"another name", []string{`reports its name as "ghost"`}},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			settings := Settings{SocketBase: t.TempDir()}
			if !fitsSocketPath(settings.SocketBase) {
				settings.SocketBase = ""
			}
			if strings.Contains(strings.Join(test.want, ""), "300ms") {
				settings.StartTimeout = 300 * time.Millisecond
			}
			_, err := Start(t.Context(), fakeSource(test.behaviour), settings)
			var startErr *StartError
			if !errors.As(err, &startErr) {
				t.Fatalf("got %v, want a StartError", err)
			}
			for _, part := range test.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("the error lacks %q: %v", part, err)
				}
			}
			if settings.SocketBase != "" {
				if leftovers, err := os.ReadDir(settings.SocketBase); err != nil || len(leftovers) > 0 {
					t.Errorf("the failed start left files behind: %v (error %v)", leftovers, err)
				}
			}
		})
	}
}

func TestStartHonoursContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := Start(ctx, fakeSource("silent"), Settings{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want context.DeadlineExceeded", err)
	}
}

// Start fails for a program that is not a plugin, a file with the wrong SHA-256, a file
// that cannot be executed, and a missing file.
func TestStartRejectsNonPlugins(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho hello from $0 >&2\nexit 4\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	text := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(text, []byte("no program"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ path, sha256, want string }{
		{script, "", "exit status 4"}, // the exit status shows that the script was run
		{script, strings.Repeat("0", 64), "expected 000"},
		{text, "", "launching " + text},
		{script + " ", "", "no such file"},
	} {
		_, err := Start(t.Context(), Source{Name: "alien", Path: test.path, SHA256: test.sha256}, Settings{})
		if startErr := new(StartError); !errors.As(err, &startErr) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want a StartError containing %q", test.path, err, test.want)
		}
	}
}

func TestCrashReportsExitAndStderr(t *testing.T) {
	tests := []struct{ behaviour, exit, line string }{
		{"exit in plan", "exit status 7", "giving up"},
		{"panic in a goroutine", "exit status 2", "panic: out of receivers"},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			p := startPlugin(t, test.behaviour, Settings{})
			_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
			var crash *CrashError
			if !errors.As(err, &crash) || crash.Exit != test.exit {
				t.Fatalf("got %v, want a CrashError with %q", err, test.exit)
			}
			if !slices.Contains(crash.Stderr, test.line) {
				t.Errorf("Stderr = %q, want the line %q", crash.Stderr, test.line)
			}
			_, err = p.Plan(t.Context(), testRequest, echoQuerier, Events{})
			if !errors.As(err, &crash) {
				t.Errorf("a call after the crash returned %v, want a CrashError", err)
			}
		})
	}
}

func TestKilledPluginReportsCrash(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "hang in plan", Settings{})
	errs := make(chan error)
	go func() {
		_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
		errs <- err
	}()
	p.child.Load().killGroupIfUnreaped()
	err := <-errs
	if crash := new(CrashError); !errors.As(err, &crash) || crash.Exit != "signal: killed" {
		t.Errorf("got %v, want a CrashError that reports the kill signal", err)
	}
}

func TestCallTimeout(t *testing.T) {
	const timeout = 200 * time.Millisecond
	check := func(p *Process) error {
		_, err := p.Check(t.Context(), testRequest)
		return err
	}
	plan := func(p *Process) error {
		_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
		return err
	}
	for behaviour, call := range map[string]func(*Process) error{"hang in check": check, "hang in plan": plan} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			p := startPlugin(t, behaviour, Settings{CallTimeout: timeout, StopTimeout: timeout})
			var deadlineErr *DeadlineError
			if err := call(p); !errors.As(err, &deadlineErr) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v, want a DeadlineError", err)
			}
			_ = p.Stop()
		})
	}
}

// lateCheckClient is a plugin client whose Check succeeds only after its deadline has expired.
type lateCheckClient struct{ wire.PluginClient }

func (lateCheckClient) Check(ctx context.Context, _ *wire.CheckRequest, _ ...grpc.CallOption) (*wire.CheckReply, error) {
	<-ctx.Done()
	return &wire.CheckReply{}, nil
}

func TestLateCheckResultIsRejected(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "hang in check", Settings{CallTimeout: 10 * time.Millisecond})
	p.service = lateCheckClient{p.service}
	if _, err := p.Check(t.Context(), testRequest); !errors.As(err, new(*DeadlineError)) {
		t.Errorf("got %v, want a DeadlineError", err)
	}
}

func TestCancellationIsNotTimeout(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "hang in plan", Settings{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := p.Plan(ctx, testRequest, echoQuerier, Events{})
	if deadlineErr := new(DeadlineError); errors.As(err, &deadlineErr) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled and no DeadlineError", err)
	}
}

// Stop returns even if the plugin hangs.
func TestStopEndsHangingPlugin(t *testing.T) {
	const timeout = 200 * time.Millisecond
	for _, behaviour := range []string{"hang in stop", "hang in plan"} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			p := startPlugin(t, behaviour, Settings{StopTimeout: timeout})
			var calls sync.WaitGroup
			if behaviour == "hang in plan" {
				calls.Go(func() {
					if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); !errors.Is(err, ErrStopped) {
						t.Errorf("the running call returned %v, want ErrStopped", err)
					}
				})
			}
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
			calls.Wait()
			assertCleanedUp(t, p)
			if err := p.Stop(); err != nil {
				t.Errorf("stopping again: %v", err)
			}
			if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); !errors.Is(err, ErrStopped) {
				t.Errorf("a call after Stop returned %v, want ErrStopped", err)
			}
		})
	}
}

func TestPlanSizeLimit(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "huge plan", Settings{MaxPlanSize: 4 << 20})
	_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
	if pluginErr := new(PluginError); !errors.As(err, &pluginErr) || !strings.Contains(err.Error(), "exceed the limit of 4194304") {
		t.Errorf("got %v, want a PluginError about the plan size limit", err)
	}
}

func TestMessageSizeLimit(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "huge plan", Settings{MaxMessageSize: 10_000})
	_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
	if pluginErr := new(PluginError); !errors.As(err, &pluginErr) || !strings.Contains(err.Error(), "larger than max") {
		t.Errorf("got %v, want a PluginError about the message size limit", err)
	}
}

// Malformed lines on standard error do not harm the host. A valid JSON record among them
// is logged with its level, and control characters are escaped.
func TestGarbageOnStandardError(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var got []string
	log := newLineHandler(func(line string) {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, line)
	})
	p := startPlugin(t, "garbage on stderr", Settings{Log: log})
	if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	defer mu.Unlock()
	if want := `level=WARN msg="half full" plugin=fake disk=7`; !slices.Contains(got, want) || len(got) < 5 {
		t.Errorf("the log lacks %q or has fewer than 5 lines: %q", want, got)
	}
	if want := `\xff\x00\x1b]`; !slices.Contains(p.log.tail(), want) {
		t.Errorf("the last lines of standard error lack %q: %q", want, p.log.tail())
	}
}

func TestStderrRateLimit(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	lines := 0
	log := newLineHandler(func(string) {
		mu.Lock()
		defer mu.Unlock()
		lines++
	})
	p := startPlugin(t, "flood stderr", Settings{Log: log})
	if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	defer mu.Unlock()
	// The default limit allows a burst of 2000 lines and then 200 lines per second. The
	// test is assumed to take less than ten seconds.
	if lines > 2000+10*200 {
		t.Errorf("%d lines were logged, more than the rate limit allows", lines)
	}
}

// A plugin uses its own timer and may report a timeout just before the host's timer
// fires. The host must then wait until its own context expires, because only that tells
// whether this call or the whole run timed out.
func TestPluginSeesDeadlineFirst(t *testing.T) {
	p := &Process{lifetime: t.Context(), source: Source{Name: "early"}, settings: Settings{CallTimeout: time.Hour}}
	timeout := status.Error(codes.DeadlineExceeded, "context deadline exceeded")

	runCtx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	callCtx, cancelCall := p.callContext(runCtx)
	defer cancelCall()
	err := p.callError(callCtx, "plan", time.Now(), timeout)
	if !errors.As(err, new(*DeadlineError)) || runCtx.Err() == nil {
		t.Errorf("near the run's deadline: got error %v and run context error %v, want a DeadlineError and an expired context", err, runCtx.Err())
	}

	// Far from any deadline, the host does not wait.
	callCtx, cancelCall = p.callContext(t.Context())
	defer cancelCall()
	if err := p.callError(callCtx, "plan", time.Now(), timeout); !errors.As(err, new(*DeadlineError)) || callCtx.Err() != nil {
		t.Errorf("far from the deadline: got error %v and call context error %v, want a DeadlineError and a live context", err, callCtx.Err())
	}
}
