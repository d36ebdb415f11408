package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// ErrNoLedger means that the daemon has only a partial configuration, and no ledger.
var ErrNoLedger = errors.New("the agent cannot open its ledger; its status says why")

// Status is like [fleet.Fleet.Status]. It adds what the ledger cannot show: that this agent
// is unable to write to it, and an invalid configuration that no heartbeat has recorded.
func (d *Daemon) Status(ctx context.Context) fleet.Status {
	self := d.describe(ledger.AgentRunning) // first, so that a status without a ledger has the error
	d.ledgerMu.RLock()
	targets := d.fleet
	d.ledgerMu.RUnlock()
	var status fleet.Status
	if targets != nil {
		status = targets.Status(ctx)
	} else {
		status = fleet.New(nil, fleet.Config{IsPartial: true}).Status(ctx)
		status.Err = ErrNoLedger
	}
	isListed := slices.ContainsFunc(status.Findings, func(f fleet.Finding) bool { return f.Code == finding.ConfigInvalid && f.Object == self.Host })
	if err := d.ConfigError(); isUnwritableLedger(err) {
		status.Add(fleet.LedgerFinding(err))
	} else if self.ConfigError != "" && !isListed {
		status.Add(fleet.ConfigFinding(self))
	}
	if err := d.heartbeat.outage.Load(); err != nil && status.Err == nil {
		status.Add(fleet.LedgerFinding(*err))
	}
	return status
}

const (
	// recordTimeout limits how long an unreachable ledger delays a run, a reload or the agent's exit.
	recordTimeout = 5 * time.Second
	// beatRetryDelay follows a heartbeat that failed, so that the agent is seen as soon as the ledger is back.
	beatRetryDelay = time.Second
)

// heartbeat is this agent's entry in the ledger.
type heartbeat struct {
	id     string
	outage atomic.Pointer[error] // set once the others would count this agent as lost

	mu           sync.Mutex
	failingSince time.Time // zero if the last attempt has succeeded
	rules        retentionRules
}

// describe returns this agent as its heartbeat shows it, without the retention rules.
func (d *Daemon) describe(state string) ledger.Agent {
	self := ledger.Agent{ID: d.heartbeat.id, PID: os.Getpid(), Version: d.service.Version, State: state}
	self.Host, _ = os.Hostname() // an empty name only makes the messages less useful
	for _, target := range d.loaded.Load().Targets() {
		self.Config.Targets = append(self.Config.Targets, target.Name)
	}
	if err := d.ConfigError(); err != nil {
		self.ConfigError = plaintext.Truncate(strings.ToValidUTF8(err.Error(), "?"), 500)
	}
	return self
}

// beat records the state of this agent, and reports whether that has succeeded. It ignores the
// cancellation of ctx, because runs are then still finishing.
func (d *Daemon) beat(ctx context.Context, state string) bool {
	h := &d.heartbeat
	h.mu.Lock()
	defer h.mu.Unlock()
	l := d.Ledger()
	if l == nil {
		return false
	}
	self := d.describe(state)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	h.rules.update(l, d.loaded.Load(), d.Clock.Now())
	self.Config.Retention = h.rules.summary(d.Clock.Now())
	err := l.Heartbeat(ctx, self)
	if err == nil {
		h.failingSince = time.Time{}
		h.outage.Store(nil)
		return true
	}
	if h.failingSince.IsZero() {
		h.failingSince = time.Now()
	}
	isOutage := time.Since(h.failingSince) >= ledger.HeartbeatTimeout()-ledger.HeartbeatInterval
	if isOutage && h.outage.Swap(&err) == nil {
		d.Log.Error("cannot write to the ledger", "err", err)
	}
	return false
}

// beatUntil records in the ledger that this agent is running, until stopped is closed.
func (d *Daemon) beatUntil(ctx context.Context, stopped <-chan struct{}) {
	for {
		delay := ledger.HeartbeatInterval
		if !d.beat(ctx, ledger.AgentRunning) {
			delay = beatRetryDelay
		}
		select {
		case <-stopped:
			return
		case <-time.After(delay):
		}
	}
}

// SetListenAlarm records that this agent cannot open its port or, if failure is nil, that it has opened it.
func (d *Daemon) SetListenAlarm(ctx context.Context, failure error) error {
	l := d.Ledger()
	if l == nil {
		return ErrNoLedger
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	if failure != nil {
		host, _ := os.Hostname() // an empty name only makes the message less useful
		failure = fmt.Errorf("agent %d on %s: %w", os.Getpid(), host, failure)
	}
	return l.SetAlarm(ctx, ledger.Alarm{Command: ledger.ListenCommand, Object: d.heartbeat.id}, failure)
}

// Version returns the version of mqhk.
func (d *Daemon) Version() string { return d.service.Version }

// recordFailure records the failure of a run that has no record of its own, as when a plugin has
// rejected its settings.
func (d *Daemon) recordFailure(ctx context.Context, scheduled ScheduledRun, started time.Time, cause error) {
	if scheduled.Kind == Recheck { // the problem that it was to check remains
		return
	}
	cutShortBy := operation.CutShortBy(ctx)
	if cutShortBy == record.BySignal || errors.Is(cause, ErrUnscheduled) || errors.Is(cause, errBlackout) || errors.Is(cause, run.ErrNotRecorded) {
		return
	}
	isTimeout := cutShortBy == record.ByTimeout
	if isTimeout {
		cause = context.Cause(ctx)
	}
	task := scheduled.Task
	host, _ := os.Hostname() // optional in reports
	env := operation.Env{ID: service.NewRunID(started), Host: host, Now: func() time.Time { return started }}
	rec := env.NewRecord(scheduled.Target, string(task.Settings.Mode))
	rec.DryRun = task.Mode() != connect.Apply
	rec.Run.Key = scheduled.Key
	rec.Run.Trigger = scheduled.Trigger
	rec.Run.Finished = time.Now().Format(time.RFC3339)
	result := &rec.Targets[0]
	result.Policy = task.Policy.Name
	result.Task = strings.TrimPrefix(task.Name, task.Policy.Name+"/")
	result.End(record.Ending{CutShortBy: cutShortBy, Error: cause.Error(), Failure: record.FailedOther})
	if task.isCustom() {
		result.NoLog = true
		result.ReportsRecovery = task.Policy.Tasks[0].ReportsRecovery()
	}
	rec.Conclude()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	if isTimeout && d.scheduledRunState(ctx, scheduled) == ledger.StateDone { // by another agent, while this one was suspended
		return
	}
	err := d.ledger.BeginRun(ctx, rec)
	if err == nil {
		err = d.ledger.FinishRun(ctx, rec)
	}
	if err != nil {
		d.service.Log.Warn("cannot record this failure; mqhk status will not show it", "task", task.Name, "target", result.Name, "err", err)
	}
}

// StoreNames is like [service.Session.StoreNames].
func (d *Daemon) StoreNames() []string { return d.loaded.Load().StoreNames() }

// StoreContents is like [service.Session.StoreContents].
func (d *Daemon) StoreContents(ctx context.Context, store, target string) storeadmin.Contents {
	return d.loaded.Load().StoreContents(ctx, store, target)
}

// ActiveHolds returns the holds on a target that have not expired or been lifted.
func (d *Daemon) ActiveHolds(ctx context.Context, target string) ([]service.Hold, error) {
	return d.loaded.Load().ActiveHolds(ctx, mq.Target{Name: target})
}
