package multiagent

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const leaseTTL = 10 * time.Second

// agentSetup is the argument of an agent process.
type agentSetup struct {
	Config, State string
	Host          string        // if set, the process has this host name; that needs root
	Start         time.Time     // of its clock
	Heartbeat     time.Duration // if set, it replaces the interval of heartbeats; leases last four times as long
}

// roundTime returns the time at which the runs of a round are due.
func roundTime(round int) time.Time { return time.Date(2026, 6, 1, 2, round, 0, 0, time.UTC) }

func TestMain(m *testing.M) {
	fakemq.Main()
	pluginhost.SelfHash = func() (string, error) { return fmt.Sprintf("%064d", 0), nil } // hashing is slow
	switch {
	case len(os.Args) > 1 && os.Args[1] == "plugin-serve":
		fastexit.Exit(mqhktest.Execute(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	case len(os.Args) == 3 && os.Args[1] == "test-agent":
		fmt.Fprintln(os.Stderr, "the agent has ended:", serveAgent(os.Args[2]))
		os.Exit(1)
	case os.Getenv(harness.EnvRunAsMqhk) != "":
		os.Exit(mqhktest.Main())
	}
	defer harness.Relay.Remove()
	defer fakemq.Prepare()()
	m.Run()
}

// serveAgent runs an agent in a child process. It is the real daemon, with a short lease and
// a clock that the test sets. The process reads commands from its standard input:
//
//	N              set the clock to round N
//	pause PATTERN  let runs take turns, and stop at the first destructive action on such a target
//	continue       let that run go on
//	stop           end in good order
//
// It prints "ready", "paused TARGET" and, when the paused run has returned, "ended".
func serveAgent(argument string) error {
	var setup agentSetup
	if err := json.Unmarshal([]byte(argument), &setup); err != nil {
		return err
	}
	if setup.Host != "" {
		if err := syscall.Sethostname([]byte(setup.Host)); err != nil {
			return err
		}
	}
	ledger.HeartbeatInterval = cmp.Or(setup.Heartbeat, ledger.HeartbeatInterval)
	p := &pauser{Handler: slog.NewTextHandler(os.Stderr, nil), resume: make(chan struct{})}
	s := &service.Service{ConfigPath: setup.Config, StateDir: setup.State, Builtins: mqhktest.ProcessBuiltins(), Log: slog.New(p)}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	return daemon.With(ctx, s, service.Selection{}, func(d *daemon.Daemon) error {
		clock := &steppedClock{now: setup.Start, stepped: make(chan struct{})}
		// The scheduler has read the start time when it first waits.
		clock.onWait = sync.OnceFunc(func() { fmt.Println("ready") })
		d.LeaseTTL = cmp.Or(4*setup.Heartbeat, leaseTTL)
		d.Run = p.wrap(d.Run)
		d.Clock = schedule.Clock{Now: clock.Now, After: clock.After}
		go func() {
			for input := bufio.NewScanner(os.Stdin); input.Scan(); {
				switch round, err := strconv.Atoi(input.Text()); {
				case err == nil:
					clock.set(roundTime(round))
				case strings.HasPrefix(input.Text(), "pause "):
					p.pattern.Store(strings.TrimPrefix(input.Text(), "pause "))
					p.armed.Store(true)
				case input.Text() == "stop":
					clock.isStopped.Store(true)
					stop()
				default:
					p.resume <- struct{}{}
				}
			}
			os.Exit(0)
		}()
		stopNotifications := notify.Start(ctx, d, d.Log)
		defer stopNotifications()
		return d.Serve(ctx)
	})
}

// steppedClock stands still between calls of set. Waits are short, and end at each step.
type steppedClock struct {
	mu      sync.Mutex
	now     time.Time
	stepped chan struct{}
	onWait  func()

	isStopped atomic.Bool // waits take their real time, so that runs can end
}

func (c *steppedClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *steppedClock) set(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.stepped)
	c.now, c.stepped = now, make(chan struct{})
}

func (c *steppedClock) After(d time.Duration) <-chan time.Time {
	if c.isStopped.Load() {
		return time.After(d)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onWait()
	stepped, done := c.stepped, make(chan time.Time, 1)
	go func() {
		select {
		case <-stepped:
		case <-time.After(min(d/10, time.Second)):
		}
		done <- c.Now()
	}()
	return done
}

// pauser is a log handler that stops a run when it logs the result of a destructive action.
// The run is alone in its process, because no lease can stop another run that is suspended
// between its last check and its command.
type pauser struct {
	slog.Handler
	armed, alone atomic.Bool
	pattern      atomic.Value // of the targets to pause on; see [path.Match]
	runs         sync.RWMutex
	resume       chan struct{}
}

func (p *pauser) wrap(run daemon.Runner) daemon.Runner {
	return func(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
		if !p.armed.Load() {
			p.runs.RLock()
			defer p.runs.RUnlock()
			return run(ctx, scheduled)
		}
		p.runs.Lock()
		defer p.runs.Unlock()
		wasArmed := p.armed.Load()
		p.alone.Store(true)
		defer p.alone.Store(false)
		rec, err := run(ctx, scheduled)
		if wasArmed && !p.armed.Load() {
			fmt.Println("ended")
		}
		return rec, err
	}
}

func (p *pauser) matches(target string) bool {
	matches, _ := path.Match(p.pattern.Load().(string), target)
	return matches
}

func (*pauser) Enabled(context.Context, slog.Level) bool { return true }

func (p *pauser) Handle(ctx context.Context, r slog.Record) error {
	attrs := map[string]string{}
	for attr := range r.Attrs {
		attrs[attr.Key] = attr.Value.String()
	}
	isDestructive := r.Message == "action" && attrs["outcome"] == "done" && !strings.HasPrefix(attrs["evidence"], "in store")
	if isDestructive && p.alone.Load() && p.matches(attrs["target"]) && p.armed.CompareAndSwap(true, false) {
		fmt.Println("paused", attrs["target"])
		<-p.resume // no deadline: this is the agent, which the test resumes or kills
	}
	if r.Level < slog.LevelWarn {
		return nil
	}
	return p.Handler.Handle(ctx, r)
}

// agentProcess is the test's handle on an agent.
type agentProcess struct {
	t     *testing.T
	cmd   *exec.Cmd
	in    io.Writer
	lines chan string
}

// startAgent starts an agent with a state directory of its own.
func startAgent(t *testing.T, config string) *agentProcess {
	t.Helper()
	return startAgentWith(t, agentSetup{Config: config, State: t.TempDir(), Start: roundTime(0).Add(-time.Second)})
}

func startAgentWith(t *testing.T, setup agentSetup) *agentProcess {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	argument, err := json.Marshal(setup)
	must(t, err)
	var log strings.Builder
	a := &agentProcess{t: t, cmd: exec.Command(self, "test-agent", string(argument)), lines: make(chan string, 100)}
	if setup.Host != "" {
		a.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUTS}
	}
	a.cmd.Stderr, a.cmd.WaitDelay = &log, time.Second
	a.in, err = a.cmd.StdinPipe()
	must(t, err)
	out, err := a.cmd.StdoutPipe()
	must(t, err)
	must(t, a.cmd.Start()) // no deadline: it serves all rounds, and each wait for a line has one
	go func() {
		defer close(a.lines)
		for scanner := bufio.NewScanner(out); scanner.Scan(); {
			a.lines <- scanner.Text()
		}
	}()
	t.Cleanup(func() {
		_ = a.cmd.Process.Kill() // the test may have killed it
		_ = a.cmd.Wait()
		if strings.Contains(log.String(), pgtest.Password) {
			t.Error("the log contains the password")
		}
		if t.Failed() {
			t.Logf("log of agent %d:\n%s", a.cmd.Process.Pid, &log)
		}
	})
	return a
}

func (a *agentProcess) send(command any) {
	a.t.Helper()
	_, err := fmt.Fprintln(a.in, command)
	must(a.t, err)
}

// expect waits for the next line, which must begin with word, and returns the rest.
func (a *agentProcess) expect(word string) string {
	a.t.Helper()
	select {
	case line := <-a.lines:
		rest, ok := strings.CutPrefix(line, word)
		if !ok {
			a.t.Fatalf("the agent printed %q, want %q", line, word)
		}
		return strings.TrimSpace(rest)
	case <-time.After(hangTimeout):
		a.t.Fatalf("the agent did not print %q", word)
		return ""
	}
}

// pauseIn starts a round on this agent, and returns the target of the run that has paused, which
// matches pattern.
func (a *agentProcess) pauseIn(round int, pattern string) (target string) {
	a.t.Helper()
	a.send("pause " + pattern)
	a.send(round)
	return a.expect("paused")
}

// resume lets the paused run go on and waits until it has ended.
func (a *agentProcess) resume() {
	a.t.Helper()
	a.send("continue")
	a.expect("ended")
}

func (a *agentProcess) signal(signal syscall.Signal) {
	a.t.Helper()
	must(a.t, a.cmd.Process.Signal(signal))
}
