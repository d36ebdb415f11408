// Command misbehave is a faulty plugin for the tests of package pluginhost.
//
// Usage:
//
//	misbehave BEHAVIOUR SLEEP SELF
//
// BEHAVIOUR selects the fault; see the switch statements in this file and, for behaviours
// that begin with "wire: ", in raw.go. SLEEP is the argument of the sleep processes that
// the plugin leaves behind, by which tests find them. SELF is the path of this program.
package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

func main() {
	behaviour := os.Args[1]
	misbehaveAtStart(behaviour)
	if strings.HasPrefix(behaviour, "wire: ") {
		serveRaw(behaviour)
		return
	}
	serve.Plugin(faultyPlugin(behaviour))
	if behaviour == "hang in stop" {
		signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
		blockForever()
	}
}

// misbehaveAtStart implements the behaviours that take effect before the handshake, the
// first line of output by which a plugin tells the host where to connect.
func misbehaveAtStart(behaviour string) {
	switch behaviour {
	case "exit before the handshake":
		fmt.Fprintln(os.Stderr, "no licence for this machine")
		os.Exit(3)
	case "panic before the handshake":
		panic("no licence")
	case "hang in start":
		blockForever()
	case "print before the handshake":
		fmt.Println("loading… \x1b[31m")
	case "print without a line end":
		for {
			_, _ = os.Stdout.Write(bytes.Repeat([]byte("x"), 1<<16))
		}
	case "stop itself at the start":
		suspend()
	case "leave a child and hang in start":
		leaveSleeper()
		blockForever()
	case "ignore SIGTERM":
		signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	case "garbage on stderr":
		fmt.Fprintln(os.Stderr, `{"@message":42}`)
		fmt.Fprintln(os.Stderr, `{"@level":null,"@message":[],"@timestamp":{}}`)
		_, _ = os.Stderr.Write([]byte{0xff, 0, '\x1b', ']', '\n'})
	}
}

// faultyPlugin is a plugin whose value is the name of its behaviour.
type faultyPlugin string

func (m faultyPlugin) Describe() sdk.Description {
	d := sdk.Description{
		Name: "misbehave", Version: "1.0.0", Doc: "A faulty plugin for tests.",
		Platforms: []mq.Platform{mq.Multiplatforms},
		Languages: []mq.Language{mq.MQSC},
		Actions:   []sdk.Kind{sdk.KindCommand, sdk.KindCustom},
	}
	switch m {
	case "hang in describe":
		blockForever()
	case "panic in describe":
		panic("who am I")
	case "report another name":
		d.Name = "journal"
	}
	return d
}

func (m faultyPlugin) Check(context.Context, sdk.Request) []sdk.Diagnostic {
	if m == "hang in check" {
		blockForever()
	}
	return nil
}

func (m faultyPlugin) Plan(ctx context.Context, _ sdk.Request, host sdk.Host) (sdk.Plan, error) {
	switch m {
	case "panic in a handler":
		panic("out of receivers")
	case "panic in a goroutine":
		go func() { panic("out of receivers") }()
		blockForever()
	case "exit":
		fmt.Fprintln(os.Stderr, "giving up")
		os.Exit(7)
	case "be killed":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		blockForever()
	case "hang in plan":
		blockForever()
	case "stop itself":
		suspend()
	case "megabytes on stderr":
		for range 4 {
			_, _ = os.Stderr.Write(bytes.Repeat([]byte("noise\n"), 1<<20/6))
		}
		_, _ = os.Stderr.Write(bytes.Repeat([]byte("x"), 4<<20)) // one line
		fmt.Fprintln(os.Stderr, "\nthe last word")
	case "a child":
		leaveSleeper()
	case "leave a child and exit":
		leaveSleeper()
		os.Exit(7)
	case "a million queries":
		for i := range 1_000_000 {
			if _, err := host.Query(ctx, newQuery(fmt.Sprintf("DISPLAY QLOCAL(Q%d)", i))); err != nil {
				return sdk.Plan{}, err
			}
		}
	case "a change as a query":
		_, err := host.Query(ctx, newQuery("ALTER QLOCAL(A) PUT(DISABLED)"))
		return sdk.Plan{}, err
	case "two commands as a query":
		_, err := host.Query(ctx, newQuery("DISPLAY QLOCAL(A)\nDELETE QLOCAL(A)"))
		return sdk.Plan{}, err
	}
	return sdk.Plan{}, nil
}

func (m faultyPlugin) Confirm(context.Context, sdk.Action, sdk.Host) (sdk.Result, error) {
	if m == "hang in confirm" {
		blockForever()
	}
	return sdk.Result{State: sdk.Done}, nil
}

func (m faultyPlugin) Perform(ctx context.Context, action sdk.Action, executor sdk.Executor) (sdk.Result, error) {
	switch m {
	case "hang in perform":
		blockForever()
	case "perform another command":
		command := action.Command
		command.Text = "DELETE QLOCAL(PAYROLL)"
		_, err := executor.Do(ctx, command)
		return sdk.Result{State: sdk.Done}, err
	case "perform on another queue manager":
		command := action.Command
		command.QueueManager = "PAYROLL"
		_, err := executor.Do(ctx, command)
		return sdk.Result{State: sdk.Done}, err
	case "a result of another action":
		return sdk.Result{Action: "8", State: sdk.Done}, nil
	}
	return sdk.Result{State: sdk.Done}, nil
}

func newQuery(text string) mq.Query {
	return mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: text}
}

// leaveSleeper starts an orphaned sleep process.
func leaveSleeper() {
	shell := exec.Command("/bin/sh", "-c", "sleep "+os.Args[2]+" &")
	shell.Stdout, shell.Stderr = os.Stdout, os.Stderr
	if err := shell.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "leaving a child:", err)
	}
}

// suspend suspends this process with SIGSTOP. It also blocks, because the signal may take
// a moment to arrive.
func suspend() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	blockForever()
}

func blockForever() { <-make(chan struct{}) }
