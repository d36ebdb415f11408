package pluginhost

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// These variables make the test binary act as a helper process instead of running tests:
// as a plugin, or as a host (the process that starts a plugin). The benchmarks add
// envStartMode; see bench_test.go.
const (
	envPlugin     = "MQHK_TEST_PLUGIN"  // act as a fakePlugin with this behaviour
	envHost       = "MQHK_TEST_HOST"    // act as a host of this plugin; see runHost
	envSocketBase = "MQHK_TEST_BASE"    // the host's Settings.SocketBase
	envCommand    = "MQHK_TEST_COMMAND" // act as a host that also runs this shell command; see runHostWithCommand
)

func TestMain(m *testing.M) {
	if behaviour := os.Getenv(envPlugin); behaviour != "" {
		runPlugin(behaviour)
		return
	}
	if args := os.Getenv(envHost); args != "" {
		runHost(strings.Split(args, "\n"))
		return
	}
	if mode := os.Getenv(envStartMode); mode != "" {
		if err := startAll(mode); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if os.Getenv(envCommand) != "" {
		runHostWithCommand()
		return
	}
	crashExitWait = time.Minute // on a busy machine, a crashed plugin can be slow to exit
	goleak.VerifyTestMain(m, goleak.Cleanup(func(status int) {
		for _, cleanup := range cleanups {
			cleanup()
		}
		os.Exit(status)
	}))
}

// cleanups run after all tests.
var cleanups []func()

// runPlugin serves the fake plugin. It implements the behaviours that take effect before
// the plugin is served or after it is told to stop. The methods of fakePlugin implement
// the others.
func runPlugin(behaviour string) {
	switch behaviour {
	case "exit before handshake":
		fmt.Fprintln(os.Stderr, "no licence for this machine")
		os.Exit(3)
	case "print before handshake":
		fmt.Println("loading... \x1b[31m")
	case "silent":
		blockForever()
	case "garbage on stderr":
		fmt.Fprintln(os.Stderr, `{"@message":42}`)
		fmt.Fprintln(os.Stderr, `{"@level":null,"@message":[],"@timestamp":{}}`)
		fmt.Fprintln(os.Stderr, `{"level":"WARN","msg":"half full","disk":7}`)
		fmt.Fprintln(os.Stderr, strings.Repeat("x", 3*maxLine))
		_, _ = os.Stderr.Write([]byte{0xff, 0, '\x1b', ']', '\n'})
	case "flood stderr":
		go func() {
			for {
				fmt.Fprintln(os.Stderr, "noise")
			}
		}()
	}
	serve.Plugin(fakePlugin{behaviour})
	if behaviour == "hang in stop" {
		signal.Ignore()
		blockForever()
	}
}

// panicAtDepth panics with a stack trace of the given number of frames.
func panicAtDepth(frames int) {
	if frames == 0 {
		panic("out of receivers")
	}
	panicAtDepth(frames - 1)
}

func blockForever() { <-make(chan struct{}) }

// fakeSource returns a Source that runs the test binary as a fakePlugin.
func fakeSource(behaviour string) Source {
	return Source{Name: "fake", Args: []string{"plugin-serve", "fake"}, Env: []string{envPlugin + "=" + behaviour}}
}

// fakePlugin is a plugin whose behaviour is selected by name. With an unknown name, such
// as "nothing", it works normally.
type fakePlugin struct{ behaviour string }

func (p fakePlugin) Describe() sdk.Description {
	d := sdk.Description{
		Name: "fake", Version: "1.2.3", Doc: "A fake plugin for tests.",
		Platforms: []mq.Platform{mq.IBMi},
		Languages: []mq.Language{mq.MQSC},
		Actions:   []sdk.Kind{sdk.KindCommand, sdk.KindCustom},
		Schema:    schema.Schema{Fields: []schema.Field{{Name: "images", Kind: schema.Bool, Default: true}}},
	}
	switch p.behaviour {
	case "hang in describe":
		blockForever()
	case "panic in describe":
		panic("who am I")
	case "another name":
		d.Name = "ghost"
	}
	return d
}

func (p fakePlugin) Check(_ context.Context, r sdk.Request) []sdk.Diagnostic {
	if p.behaviour == "hang in check" {
		blockForever()
	}
	return []sdk.Diagnostic{{Path: "config.images", Text: fmt.Sprintf("is %t on %s", r.Config.Bool("images"), r.Target)}}
}

func (p fakePlugin) Plan(ctx context.Context, r sdk.Request, host sdk.Host) (sdk.Plan, error) {
	switch p.behaviour {
	case "panic in plan":
		values := make([]int, len(r.PreviousResults)) // the next line panics with an index out of range
		_ = values[len(r.PreviousResults)]
	case "panic in a goroutine":
		go panicAtDepth(50)
		blockForever()
	case "exit in plan":
		fmt.Fprintln(os.Stderr, "giving up")
		os.Exit(7)
	case "hang in plan":
		blockForever()
	case "leave a child":
		child := exec.Command("sleep", "600")
		if err := child.Start(); err != nil {
			return sdk.Plan{}, err
		}
		return sdk.Plan{Objects: []sdk.Object{{Name: fmt.Sprint(child.Process.Pid)}}}, nil
	case "environment": // reports what the process inherited
		return sdk.Plan{Objects: []sdk.Object{{Attributes: describeEnvironment()}}}, nil
	case "fail in plan":
		_, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY LOG"})
		return sdk.Plan{}, fmt.Errorf("no plan for %s: %w", r.Target, err)
	case "concurrent queries":
		return queryConcurrently(ctx, host)
	case "sequential queries":
		for range r.Round { // the benchmark passes the number of queries in Round
			if _, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS"}); err != nil {
				return sdk.Plan{}, err
			}
		}
	case "query in CL": // a language that Describe does not list
		_, err := host.Query(ctx, mq.Query{Language: mq.CL, Text: "DSPJRN"})
		return sdk.Plan{}, err
	case "change as a query": // a modifying command, which the host must refuse
		_, err := host.Query(ctx, mq.Query{Language: mq.MQSC, Text: "ALTER QLOCAL(A) PUT(DISABLED)"})
		return sdk.Plan{}, err
	case "nonsense as a query": // not an MQSC command
		_, err := host.Query(ctx, mq.Query{Language: mq.MQSC, Text: "please"})
		return sdk.Plan{}, err
	case "cancel":
		return cancelFirstQuery(ctx, host)
	case "log":
		host.Progress(1, 2, "half")
		host.Log().With("object", "AMQAJRN").WithGroup("receiver").Warn("late", "name", "AMQA000008", "bytes", 42)
		host.Log().Debug("not wanted")
		host.Progress(2, 2, "all \x1b[2J")
	case "huge plan":
		return hugePlan(50_000), nil
	case "inventory": // a large plan for the benchmark
		return inventoryPlan(), nil
	case "unlisted action": // a kind of action that Describe does not list
		return sdk.Plan{Actions: []sdk.Action{{ID: "1", Kind: sdk.KindDelete}}}, nil
	case "missing verdict":
		plan := inventoryPlan()
		plan.Decision.Managers[0].Verdicts = nil
		return plan, nil
	case "many previous results":
		return sdk.Plan{Objects: []sdk.Object{{Name: fmt.Sprint(len(r.PreviousResults))}}}, nil
	}
	return sdk.Plan{Replan: r.Round == 1, Objects: []sdk.Object{{Kind: "queue", Name: r.Target.Name}}}, nil
}

// describeEnvironment returns the process's environment and the result of reading
// standard input.
func describeEnvironment() map[string]string {
	input, err := io.ReadAll(os.Stdin)
	env := map[string]string{"stdin": fmt.Sprint(len(input), err)}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	return env
}

// queryConcurrently sends many queries at once and returns the responses in order.
func queryConcurrently(ctx context.Context, host sdk.Host) (sdk.Plan, error) {
	const count = 200
	objects := make([]sdk.Object, count)
	failures := make(chan error, count)
	for i := range count {
		go func() {
			response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: fmt.Sprintf("DISPLAY QLOCAL(Q%d)", i)})
			objects[i].Name = string(response.Body)
			failures <- err
		}()
	}
	for range count {
		if err := <-failures; err != nil {
			return sdk.Plan{}, err
		}
	}
	return sdk.Plan{Objects: objects}, nil
}

// cancelFirstQuery abandons one query and then sends another.
func cancelFirstQuery(ctx context.Context, host sdk.Host) (sdk.Plan, error) {
	shortCtx, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	if _, err := host.Query(shortCtx, mq.Query{Language: mq.MQSC, Text: "DISPLAY QLOCAL(SLOW)"}); err == nil {
		return sdk.Plan{}, fmt.Errorf("the slow query succeeded")
	}
	response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, Text: "DISPLAY QLOCAL(FAST)"})
	return sdk.Plan{Objects: []sdk.Object{{Name: string(response.Body)}}}, err
}

// inventoryPlan is built once, so that the benchmark measures only the transfer.
var inventoryPlan = sync.OnceValue(func() sdk.Plan { return hugePlan(100_000) })

// hugePlan returns a plan that deletes the given number of receivers.
func hugePlan(segmentCount int) sdk.Plan {
	m := recovery.ManagerDecision{Inventory: recovery.Inventory{QueueManager: "ORDERS"}}
	for i := range segmentCount {
		m.Inventory.Segments = append(m.Inventory.Segments, recovery.Segment{
			ID:   recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: fmt.Sprintf("AMQA%06d", i)},
			From: recovery.Position(i * 1000), To: recovery.Position(i*1000 + 999), Bytes: 100412, State: recovery.Saved,
			Opened: fmt.Sprintf("2026-05-27-13.59.%06d", i), Fingerprint: fmt.Sprintf("attached %d size 100412", i),
		})
		m.Verdicts = append(m.Verdicts, recovery.Verdict{
			Kind: recovery.Delete, Reason: "behind", Why: "older than AMQA000008, where recovery starts",
		})
	}
	return sdk.Plan{Decision: recovery.Decision{Managers: []recovery.ManagerDecision{m}}}
}

func (p fakePlugin) Confirm(ctx context.Context, a sdk.Action, host sdk.Host) (sdk.Result, error) {
	response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, Text: "DISPLAY CFSTATUS(*)"})
	return sdk.Result{Action: a.ID, State: sdk.Pending, PollAfter: time.Minute, Evidence: string(response.Body)}, err
}

func (p fakePlugin) Perform(ctx context.Context, a sdk.Action, executor sdk.Executor) (sdk.Result, error) {
	command := a.Command
	if p.behaviour == "another command" { // not the action's command, so the host must refuse it
		command.Text = "DELETE QLOCAL(PAYROLL)"
	}
	response, err := executor.Do(ctx, command)
	return sdk.Result{Action: a.ID, State: sdk.Done, Evidence: string(response.Body)}, err
}

// newLineHandler returns a log handler that formats each record as a line of text without
// a timestamp, and passes the line to emit.
func newLineHandler(emit func(string)) slog.Handler {
	return slog.NewTextHandler(&lineWriter{emit: emit}, &slog.HandlerOptions{
		Level: slog.LevelDebug,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		},
	})
}

// runHost starts a plugin, prints its PID and waits to be killed. args is either a
// behaviour of the fake plugin, or a program path and its arguments.
func runHost(args []string) {
	src := fakeSource(args[0])
	if filepath.IsAbs(args[0]) {
		src = Source{Name: filepath.Base(args[0]), Path: args[0], Args: args[1:]}
	}
	p, err := Start(context.Background(), src, Settings{StartTimeout: time.Hour, SocketBase: os.Getenv(envSocketBase)})
	if err == nil {
		_, err = p.Plan(context.Background(), testRequest, echoQuerier, Events{})
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(p.PID())
	blockForever()
}

// runHostWithCommand runs a command that leaves a process behind, as starting a queue
// manager does, while a plugin is running. It then stops the plugin.
func runHostWithCommand() {
	p, err := Start(context.Background(), fakeSource("nothing"), Settings{SocketBase: os.Getenv(envSocketBase)})
	if err != nil {
		fmt.Println(err)
		return
	}
	command := exec.CommandContext(context.Background(), "/bin/sh", "-c", os.Getenv(envCommand))
	procgroup.KillOnCancel(command)
	fmt.Println(command.Run(), p.Stop())
}
