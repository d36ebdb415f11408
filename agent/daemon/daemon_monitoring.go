package daemon

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/policies"
)

// monitoring is the part of a [Daemon] that reports its state.
type monitoring struct {
	fleet        *Fleet
	fleetUsed    atomic.Bool
	heartbeatNow chan struct{} // signalled by a reload, so that mqhk status shows its result at once
}

func (d *Daemon) initMonitoring() {
	d.fleet = NewFleet(d.ledger, time.Now)
	d.heartbeatNow = make(chan struct{}, 1)
	configureFleet := func() {
		loaded := d.loaded.Load()
		d.fleet.Configure(loaded.Targets(), loaded.fleetTasks, loaded.OtherHostTargets()...)
	}
	configureFleet()
	d.OnReload(func(ConfigStatus) {
		configureFleet()
		select {
		case d.heartbeatNow <- struct{}{}:
		default:
		}
	})
}

// Fleet returns the state of the configured targets. If it is called before Serve, Serve
// starts to read the ledger at once, which can take longer than a request may wait.
func (d *Daemon) Fleet() *Fleet {
	d.fleetUsed.Store(true)
	return d.fleet
}

func (d *Daemon) preloadFleet(ctx context.Context) {
	if !d.fleetUsed.Load() {
		return
	}
	if err := d.fleet.Refresh(ctx); err != nil && ctx.Err() == nil {
		d.service.Log.Warn("cannot read the state of the targets from the ledger", "err", err)
	}
}

// recordTimeout limits how long an unreachable ledger delays the end of a run or the agent's exit.
const recordTimeout = 5 * time.Second

// startHeartbeat records in the ledger that this agent is running, until stop is called.
// The cancellation of ctx does not end the heartbeats, because runs are then still finishing.
func (d *Daemon) startHeartbeat(ctx context.Context) (stop func()) {
	host, _ := os.Hostname() // only for display
	self := ledger.Agent{ID: rand.Text(), Host: host, PID: os.Getpid(), Version: d.service.Version, State: ledger.AgentRunning}
	failing := false
	beat := func(ctx context.Context, timeout time.Duration) {
		self.ConfigError = ""
		if err := d.ConfigStatus().Err; err != nil {
			self.ConfigError = shortLine(err.Error())
		}
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		err := d.ledger.Heartbeat(limited, self)
		if err != nil && !failing && ctx.Err() == nil {
			d.service.Log.Warn("mqhk status will report this agent as lost", "err", err)
		}
		failing = err != nil
	}
	ctx = context.WithoutCancel(ctx)
	running, cancel := context.WithCancel(ctx)
	var loop sync.WaitGroup
	loop.Go(func() {
		for running.Err() == nil {
			beat(running, ledger.HeartbeatInterval)
			select {
			case <-running.Done():
			case <-d.heartbeatNow:
			case <-time.After(ledger.HeartbeatInterval):
			}
		}
	})
	return func() {
		cancel()
		loop.Wait()
		self.State = ledger.AgentStopped
		beat(ctx, recordTimeout)
	}
}

// Policies returns the selected policies of the last valid configuration.
func (d *Daemon) Policies() []policies.Policy { return d.loaded.Load().Policies }

// Version returns the version of mqhk.
func (d *Daemon) Version() string { return d.service.Version }

// recordEarlyFailure records a run that failed before it began in the ledger, for example
// because a plugin rejected its settings. Status, history and metrics then show the cause.
func (d *Daemon) recordEarlyFailure(ctx context.Context, scheduled ScheduledRun, started time.Time, cause error) {
	if errors.Is(ctx.Err(), context.Canceled) || errors.Is(cause, ErrUnscheduled) || errors.Is(cause, run.ErrNotRecorded) {
		return
	}
	if errors.Is(cause, context.DeadlineExceeded) && ctx.Err() != nil {
		cause = context.Cause(ctx)
	}
	task := scheduled.Task
	host, _ := os.Hostname() // optional in reports
	rec := operation.Env{ID: service.NewRunID(started), Host: host, Now: func() time.Time { return started }}.NewRecord(task.Targets[0], string(policies.Plan))
	if rec.DryRun = task.Mode() != connect.Apply; !rec.DryRun {
		rec.Run.Mode = string(policies.Apply)
	}
	rec.Run.Key, rec.Run.Outcome, rec.Run.Finished = scheduled.Key, run.Failed, time.Now().Format(time.RFC3339)
	result := &rec.Targets[0]
	result.Policy, result.Task = task.Policy.Name, strings.TrimPrefix(task.Name(), task.Policy.Name+"/")
	result.Error, result.Failure = cause.Error(), run.FailedOther

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	err := d.ledger.BeginRun(ctx, rec)
	if err == nil {
		err = d.ledger.FinishRun(ctx, rec)
	}
	if err != nil {
		d.service.Log.Warn("cannot record this failure; mqhk status will not show it", "task", task.Name(), "target", result.Name, "err", err)
	}
}

// Runs returns the recorded runs that match filter, newest first.
func (d *Daemon) Runs(ctx context.Context, filter ledger.Filter) ([]service.RunSummary, error) {
	return service.SummarizeRuns(ctx, d.ledger, filter)
}

// ActiveHolds returns the holds on a target that have not expired or been lifted.
func (d *Daemon) ActiveHolds(ctx context.Context, target string) ([]service.Hold, error) {
	return d.loaded.Load().ActiveHolds(ctx, target)
}
