package pluginhost

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// buildMisbehave builds the faulty plugin in testdata/misbehave once and returns its
// path. The plugin's first argument, the behaviour, selects how it misbehaves; the tables
// in this file list such behaviours. Those that begin with "wire:" bypass the SDK and
// break the protocol directly.
var buildMisbehave = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "mqhk-misbehave-")
	if err != nil {
		return "", err
	}
	cleanups = append(cleanups, func() { _ = os.RemoveAll(dir) })
	program := filepath.Join(dir, "misbehave")
	if out, err := exec.Command("go", "build", "-ldflags=-w", "-o", program, "./testdata/misbehave").CombinedOutput(); err != nil {
		return "", errors.New(string(out))
	}
	return program, nil
})

// misbehaveSource returns the Source that starts the plugin with the given behaviour.
// sleepArg is the unique duration of any sleep process that the plugin starts, by which
// checkLeaks finds such processes.
func misbehaveSource(t *testing.T, behaviour string) Source {
	t.Helper()
	program, err := buildMisbehave()
	if err != nil {
		t.Fatal(err)
	}
	return Source{Name: "misbehave", Path: program, Args: []string{behaviour, sleepArg, program}}
}

// shortTimeout is the timeout for operations that hang on purpose. That includes the
// behaviours named "stop itself", in which the plugin suspends itself with SIGSTOP.
const shortTimeout = 300 * time.Millisecond

// startMisbehave starts the misbehave plugin. At the end of the test it must stop without
// leaks.
func startMisbehave(t *testing.T, behaviour string, settings Settings) *Process {
	t.Helper()
	source := misbehaveSource(t, behaviour)
	settings.SocketBase = checkLeaks(t)
	settings.StopTimeout = shortTimeout
	p, err := Start(t.Context(), source, settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func TestMisbehavingAtStart(t *testing.T) {
	for _, test := range []struct {
		behaviour string
		timeout   time.Duration // 0 if the plugin exits by itself
		want      []string
	}{
		{"exit before the handshake", 0, []string{"exit status 3", "| no licence for this machine"}},
		{"panic before the handshake", 0, []string{"exit status 2", "panic: no licence"}},
		{"print before the handshake", 0, []string{`loading`, `\x1b[31m`}},
		{"print without a line end", 0, []string{"Unrecognized remote plugin message"}},
		{"hang in start", shortTimeout, []string{"handshake timed out after 300ms"}},
		{"hang in describe", shortTimeout, []string{"handshake timed out after 300ms"}},
		{"panic in describe", 0, []string{"panic in Describe: who am I"}},
		{"stop itself at the start", shortTimeout, []string{"timed out after 300ms"}},
		{"leave a child and hang in start", shortTimeout, []string{"timed out after 300ms"}},
		{"report another name", 0, []string{`reports its name as "journal"`}},
		{"wire: no name", 0, []string{`reports its name as ""`}},
		{"wire: an enormous description", 0, []string{"larger than max"}},
	} {
		t.Run(test.behaviour, func(t *testing.T) {
			source := misbehaveSource(t, test.behaviour)
			settings := Settings{StartTimeout: test.timeout, SocketBase: checkLeaks(t)}
			p, err := Start(t.Context(), source, settings)
			var startErr *StartError
			if !errors.As(err, &startErr) {
				t.Fatalf("Start returned %v, %v; want a StartError", p, err)
			}
			for _, part := range test.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("the error lacks %q: %.500s", part, err)
				}
			}
		})
	}
}

// A script that never completes the handshake is killed, together with a sleep process
// that it started with an empty environment.
func TestFailedStartKillsDescendants(t *testing.T) {
	for name, line := range map[string]string{
		"child of the shell":             "env -i sleep " + sleepArg + " &\nsleep " + sleepArg,
		"orphan":                         "(env -i sleep " + sleepArg + " &)\nsleep " + sleepArg,
		"orphan with closed descriptors": "(env -i sleep " + sleepArg + " <&- >&- 2>&- 3>&- 4>&- &)\nsleep " + sleepArg,
		"script exits":                   "(env -i sleep " + sleepArg + " &)\nsleep 0.1; exit 4",
		"script ignores signals":         "trap '' TERM HUP INT QUIT\n(env -i sleep " + sleepArg + " &)\nwhile :; do sleep 1; done",
	} {
		t.Run(name, func(t *testing.T) {
			script := filepath.Join(t.TempDir(), "script")
			if err := os.WriteFile(script, []byte("#!/bin/sh\n"+line+"\n"), 0o700); err != nil {
				t.Fatal(err)
			}
			settings := Settings{StartTimeout: shortTimeout, SocketBase: checkLeaks(t)}
			_, err := Start(t.Context(), Source{Name: "script", Path: script}, settings)
			if startErr := new(StartError); !errors.As(err, &startErr) {
				t.Errorf("got %v, want a StartError", err)
			}
		})
	}
}

// callsByName maps the name of each plugin method to a function that calls it.
var callsByName = map[string]func(context.Context, *Process) error{
	"Check": func(ctx context.Context, p *Process) error {
		_, err := p.Check(ctx, testRequest)
		return err
	},
	"Plan": func(ctx context.Context, p *Process) error {
		_, err := p.Plan(ctx, testRequest, echoQuerier, Events{})
		return err
	},
	"Confirm": func(ctx context.Context, p *Process) error {
		_, err := p.Confirm(ctx, customAction, echoQuerier, Events{})
		return err
	},
	"Perform": func(ctx context.Context, p *Process) error {
		_, err := p.Perform(ctx, customAction, echoQuerier, forbidCommands, Events{})
		return err
	},
}

var customAction = sdk.Action{ID: "7", Kind: sdk.KindCustom, Command: sdk.Command{Language: mq.MQSC, QueueManager: "QM1", Text: "PING CHANNEL(A)"}}

// forbidCommands is a CommandFunc that must never be called.
func forbidCommands(_ context.Context, c sdk.Command) (mq.Response, error) {
	panic("unexpected command: " + c.Text)
}

func TestHangingCallsTimeOut(t *testing.T) {
	for _, test := range []struct{ behaviour, call string }{
		{"hang in check", "Check"},
		{"hang in plan", "Plan"},
		{"hang in confirm", "Confirm"},
		{"hang in perform", "Perform"},
		{"stop itself", "Plan"},
		{"wire: hang", "Plan"},
		{"wire: endless progress", "Plan"},
	} {
		t.Run(test.behaviour, func(t *testing.T) {
			p := startMisbehave(t, test.behaviour, Settings{CallTimeout: shortTimeout})
			err := callsByName[test.call](t.Context(), p)
			if deadlineErr := new(DeadlineError); !errors.As(err, &deadlineErr) || deadlineErr.Call != test.call {
				t.Errorf("got %v, want a DeadlineError for %s", err, test.call)
			}
		})
	}
}

func TestCrashReportsExitStatus(t *testing.T) {
	for _, test := range []struct{ behaviour, exit, line string }{
		{"panic in a goroutine", "exit status 2", "panic: out of receivers"},
		{"exit", "exit status 7", "giving up"},
		{"be killed", "signal: killed", ""},
		{"leave a child and exit", "exit status 7", ""},
	} {
		t.Run(test.behaviour, func(t *testing.T) {
			p := startMisbehave(t, test.behaviour, Settings{})
			var crash *CrashError
			if err := callsByName["Plan"](t.Context(), p); !errors.As(err, &crash) || crash.Exit != test.exit {
				t.Fatalf("got %v, want a CrashError with %q", err, test.exit)
			}
			if !strings.Contains(strings.Join(crash.Stderr, "\n"), test.line) {
				t.Errorf("Stderr = %q, want it to contain %q", crash.Stderr, test.line)
			}
		})
	}
}

// Stop leaves no process of the plugin's group behind; the leak check in startMisbehave
// verifies that.
func TestStopKillsDescendants(t *testing.T) {
	for _, behaviour := range []string{
		"a child", "hang in stop", "ignore SIGTERM",
	} {
		t.Run(behaviour, func(t *testing.T) {
			p := startMisbehave(t, behaviour, Settings{})
			if err := callsByName["Plan"](t.Context(), p); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// A plugin that panics in a call or breaks the protocol fails that call, but its process
// survives. In the behaviours, a "change" is a command that modifies the queue manager.
func TestProtocolViolationsFailOnlyTheCall(t *testing.T) {
	for _, test := range []struct{ behaviour, call, want string }{
		{"panic in a handler", "Plan", "panic in Plan: out of receivers"},
		{"a change as a query", "Plan", "a change command is not allowed as a query"},
		{"two commands as a query", "Plan", "refused"},
		{"perform another command", "Perform", "not the command of the action being performed"},
		{"perform on another queue manager", "Perform", "not the command of the action being performed"},
		{"a result of another action", "Perform", `the result is for action "8", not "7"`},
		{"wire: a command in a plan", "Plan", "not the command of the action being performed"},
		{"wire: a command in a plan", "Confirm", "not the command of the action being performed"},
		{"wire: a plan instead of a result", "Perform", "returned a plan instead of a result"},
		{"wire: no result", "Plan", "returned no result"},
		{"wire: one id twice", "Plan", "is already in use"},
		{"wire: an enormous reply", "Plan", "larger than max"},
		{"wire: an enormous reply", "Check", "larger than max"},
	} {
		t.Run(test.behaviour+" in "+test.call, func(t *testing.T) {
			p := startMisbehave(t, test.behaviour, Settings{})
			err := callsByName[test.call](t.Context(), p)
			if pluginErr := new(PluginError); !errors.As(err, &pluginErr) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want a PluginError containing %q", err, test.want)
			}
			if _, err := p.Check(t.Context(), testRequest); test.call != "Check" && errors.As(err, new(*CrashError)) {
				t.Errorf("the process did not survive: %v", err)
			}
		})
	}
}

// A plugin that exceeds a resource limit fails the call with a LimitError that names the
// resource.
func TestLimits(t *testing.T) {
	for _, test := range []struct {
		behaviour, resource string
		settings            Settings
	}{
		{"a million queries", "queries", Settings{MaxQueries: 2000}},
		{"wire: a million queries at once", "queries", Settings{MaxQueries: 2000}},
		{"wire: an endless plan", "bytes of a plan", Settings{MaxPlanSize: 1 << 20}},
	} {
		t.Run(test.behaviour, func(t *testing.T) {
			p := startMisbehave(t, test.behaviour, test.settings)
			err := callsByName["Plan"](t.Context(), p)
			var limit *LimitError
			if !errors.As(err, &limit) || limit.Plugin != "misbehave" || limit.Call != "Plan" || limit.Resource != test.resource || limit.Got <= limit.Limit {
				t.Fatalf("got %v, want a LimitError for %s", err, test.resource)
			}
		})
	}
}

// Garbage or megabytes of output on standard error do not fail a call. The tail that is
// kept for error messages ends with the plugin's last line and has a bounded size.
func TestStderrNoiseIsHarmless(t *testing.T) {
	for behaviour, last := range map[string]string{"garbage on stderr": `\xff\x00\x1b]`, "megabytes on stderr": "the last word"} {
		t.Run(behaviour, func(t *testing.T) {
			p := startMisbehave(t, behaviour, Settings{})
			if err := callsByName["Plan"](t.Context(), p); err != nil {
				t.Error(err)
			}
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
			// The bound allows for a panic line and "..." before the tail, and for
			// "...\n" after each line.
			if tail := strings.Join(p.log.tail(), "\n"); !strings.HasSuffix(tail, last) || len(tail) > (tailLines+2)*(maxLine+4) {
				t.Errorf("the tail is too long or does not end in %q; it has %d bytes: %.200s", last, len(tail), tail)
			}
		})
	}
}

// Stop succeeds whether the plugin is idle or in a call, and is not reported as a crash.
func TestStopIsNotCrash(t *testing.T) {
	for _, behaviour := range []string{"nothing", "hang in plan", "stop itself"} {
		t.Run(behaviour, func(t *testing.T) {
			p := startMisbehave(t, behaviour, Settings{})
			var call sync.WaitGroup
			if behaviour != "nothing" {
				call.Go(func() {
					if err := callsByName["Plan"](t.Context(), p); !errors.Is(err, ErrStopped) || errors.As(err, new(*CrashError)) {
						t.Errorf("the running call returned %v, want ErrStopped and no CrashError", err)
					}
				})
				time.Sleep(20 * time.Millisecond) // let the call start; the error is the same if it has not
			}
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
			call.Wait()
		})
	}
}
