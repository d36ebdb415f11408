package simcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Failure is a fault of a simulated target, and the command with which an operator
// recovers from it.
type Failure struct {
	Name string // such as "crash"

	target     string
	fault      []string // as for mqhk sim fault
	recover    func(context.Context, *sim.Estate) error
	restoreFor string // argument of mqhk archive restore --for; empty on z/OS, which has no store
}

// CrashName is the name of the failures that [Crash] returns.
const CrashName = "crash"

// Crash returns the crash and restart of a queue manager. On z/OS, member crashes and the
// rest of the group keeps running; on the other platforms, member is ignored.
func Crash(platform mq.Platform, target, member string) Failure {
	f := Failure{Name: CrashName, target: target, fault: []string{target, "crash"}, restoreFor: "restart"}
	switch platform {
	case mq.IBMi:
		f.recover = clCommand(target, "STRMQM MQMNAME("+target+")")
	case mq.Multiplatforms:
		f.recover = controlCommand(target, "strmqm", target)
	case mq.ZOS:
		f.fault[0] = member
		f.recover = consoleCommand(member, "START QMGR")
		f.restoreFor = ""
	}
	return f
}

// Damage returns the damage and media recovery of a queue on IBM i or Multiplatforms.
func Damage(platform mq.Platform, target, queue string) Failure {
	command := controlCommand(target, "rcrmqobj", "-m", target, "-t", "qlocal", queue)
	if platform == mq.IBMi {
		command = clCommand(target, "RCRMQMOBJ OBJ("+queue+") OBJTYPE(*LCLQ) MQMNAME("+target+")")
	}
	return Failure{"damaged queue", target, []string{target, "damage", queue}, command, "media"}
}

// FailStructure returns the failure of a CF structure and its recovery on a member.
func FailStructure(group, member, structure string) Failure {
	return Failure{"failed structure", group, []string{group, "fail-structure", structure}, consoleCommand(member, "RECOVER CFSTRUCT("+structure+")"), ""}
}

func clCommand(target, text string) func(context.Context, *sim.Estate) error {
	return func(ctx context.Context, e *sim.Estate) error {
		_, err := e.CL(ctx, target, e.NewJob(), text)
		return err
	}
}

func controlCommand(target string, argv ...string) func(context.Context, *sim.Estate) error {
	return func(ctx context.Context, e *sim.Estate) error { return CheckCommand(e.Control(ctx, target, argv, nil)) }
}

func consoleCommand(member, text string) func(context.Context, *sim.Estate) error {
	return func(ctx context.Context, e *sim.Estate) error {
		return CheckCommand(e.Console(ctx, member, []byte(text)))
	}
}

// CheckCommand returns err or, if the command failed, an error with its output on one line.
func CheckCommand(result sim.CommandResult, err error) error {
	if err != nil || result.ExitCode == 0 {
		return err
	}
	output := cmp.Or(string(result.Stderr), string(result.Stdout))
	return errors.New(strings.Join(strings.Fields(output), " "))
}

// Recovery is the result of [Failure.Run].
type Recovery struct {
	Before, After Snapshot
	FirstErr      error // why the first attempt failed, or nil
	Err           error // why the recovery failed even after a restore, or nil
	Restored      int   // segments restored from the stores
	LogRead       int64 // bytes that the successful attempt read
}

// Run injects the failure and recovers from it. If the first attempt fails, it restores
// the missing segments, as mqhk archive restore does with the configuration of app, and
// tries again. The hold on restored segments ends after an hour. A failed recovery is not an
// error; see [Recovery.Err].
func (f Failure) Run(ctx context.Context, app *cliutil.App, estate string) (Recovery, error) {
	var r Recovery
	attempt := func(e *sim.Estate) error {
		readBefore := recoveryBytes(e, f.target)
		r.Err = f.recover(ctx, e)
		if r.Err == nil {
			r.LogRead = recoveryBytes(e, f.target) - readBefore
		}
		after, err := TakeSnapshot(e, f.target)
		r.After = after
		if r.Err == nil {
			r.Err = err
		}
		return ctx.Err()
	}
	err := Update(ctx, app, estate, func(e *sim.Estate) error {
		before, err := TakeSnapshot(e, f.target)
		r.Before = before
		if err != nil {
			return err
		}
		if _, err := e.InjectFault(ctx, f.fault[0], f.fault[1], f.fault[2:]...); err != nil {
			return err
		}
		return attempt(e)
	})
	r.FirstErr = r.Err
	if err != nil || r.Err == nil || f.restoreFor == "" {
		return r, err
	}
	results, err := app.Service().Restore(ctx, service.RestoreRequest{Target: f.target, For: f.restoreFor, Until: "1h"})
	for _, result := range results {
		if result.State == sdk.Done {
			r.Restored++
		}
	}
	if err != nil {
		r.Err = fmt.Errorf("%w; archive restore: %w", r.FirstErr, err)
		return r, ctx.Err()
	}
	err = Update(ctx, app, estate, attempt)
	return r, err
}

// recoveryBytes returns a counter of the log that recoveries have read. It is zero for a
// queue manager on IBM i or Multiplatforms that is not running.
func recoveryBytes(e *sim.Estate, target string) int64 {
	if group := e.Group(target); group != nil {
		return group.Status().RecoveryBytes
	}
	if qmgr := e.Engine(target); qmgr != nil {
		return qmgr.Status().RecoveryBytes
	}
	return 0
}
