package daemon

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// The daemon polls its configuration files, because change notifications are not available
// on AIX or on network file systems.
const (
	// minPollInterval applies to small configurations. For large ones the interval is
	// pollCostFactor times the duration of one check, which bounds the CPU time of an idle
	// agent, but at most maxPollInterval.
	minPollInterval = 3 * time.Second
	maxPollInterval = 5 * time.Minute
	pollCostFactor  = 4000

	// A run checks the files before it starts, unless the last check is more recent than
	// runCheckFactor times its duration. This matters when thousands of runs start together.
	runCheckFactor = 100

	// settleTime is how long changed files must stay the same before they are loaded, so
	// that a file that is being written, or one of several being replaced, is not loaded.
	settleTime = time.Second

	// reloadRetryInterval is how often a failed reload is repeated although the files are
	// the same. The cause may be elsewhere, such as a missing secret file.
	reloadRetryInterval = time.Minute
)

// fingerprint changes with the configuration files, and with the files that they name.
type fingerprint struct{ files, inputs string }

func (d *Daemon) readFingerprint() fingerprint {
	return fingerprint{
		files:  d.service.ConfigFingerprint(d.selection.Policies),
		inputs: d.Config().Inputs.Current().Fingerprint(),
	}
}

// ConfigError returns why the files could not be loaded at the last attempt, or nil. Deletions are then suspended.
func (d *Daemon) ConfigError() error { return d.loaded.Load().err }

// ReloadOn makes the daemon reload its configuration on each signal. Call it before Serve.
func (d *Daemon) ReloadOn(signals <-chan os.Signal) { d.signals = signals }

// OnReload adds a function that is called after a reload, and at a start with an invalid
// configuration. It must not block. Call OnReload before Serve.
func (d *Daemon) OnReload(f func()) { d.onReload = append(d.onReload, f) }

// Reload reads the configuration again. If it is invalid, the daemon keeps the previous one
// and suspends deletions; see [Daemon.ConfigError].
func (d *Daemon) Reload(ctx context.Context) {
	d.reloadMu.Lock()
	defer d.reloadMu.Unlock()
	d.fingerprint = d.readFingerprint()
	d.reload(ctx, true)
}

// watchConfig reloads the configuration when necessary, until ctx is cancelled.
func (d *Daemon) watchConfig(ctx context.Context) {
	var timing pollTiming
	for {
		interval := timing.next(d.refreshConfig(ctx))
		select {
		case <-ctx.Done():
			return
		case <-d.signals:
			d.Reload(ctx)
		case <-time.After(interval):
		}
	}
}

// pollTiming chooses the intervals between the checks of the configuration.
type pollTiming struct{ previousCost time.Duration }

// next returns the interval after a check that took checkCost. The faster of two checks
// counts, because on a busy host any single one can be slow.
func (p *pollTiming) next(checkCost time.Duration) time.Duration {
	cost := min(checkCost, p.previousCost)
	p.previousCost = checkCost
	return min(max(pollCostFactor*cost, minPollInterval), maxPollInterval)
}

// refreshConfig reloads the configuration if its files have changed or a retry is due. It
// returns how long it takes to check the files.
func (d *Daemon) refreshConfig(ctx context.Context) time.Duration {
	d.reloadMu.Lock()
	defer d.reloadMu.Unlock()
	if time.Since(d.lastCheck) < min(runCheckFactor*d.checkCost, minPollInterval) {
		return d.checkCost
	}
	d.lastCheck = time.Now()
	current := d.readFingerprint()
	d.checkCost = time.Since(d.lastCheck)
	switch {
	case current != d.fingerprint:
		for previous := (fingerprint{}); current != previous; {
			select {
			case <-ctx.Done():
				d.lastCheck = time.Time{} // the next run must check again
				return d.checkCost
			case <-time.After(settleTime):
			}
			previous = current
			current = d.readFingerprint()
		}
		d.fingerprint = current
		d.reload(ctx, true)
	case d.ConfigError() != nil && time.Since(d.lastAttempt) >= reloadRetryInterval:
		d.reload(ctx, false)
	}
	return d.checkCost
}

// reload replaces the configuration, or records why it cannot. Unless reportSameError is
// set, an error that was already reported is not reported again. d.reloadMu must be held.
func (d *Daemon) reload(ctx context.Context, reportSameError bool) {
	d.lastAttempt = time.Now()
	previous := d.loaded.Load()
	// The caller may be a run that times out, which does not make the files invalid.
	loaded, err := d.load(context.WithoutCancel(ctx))
	if err == nil && previous.Config.IsPartial {
		err = d.beginWork(ctx, loaded)
	}
	isRepeated := err != nil && !reportSameError && err.Error() == previous.err.Error()
	switch {
	case err == nil:
		loaded.AttachLedger(d.ledger)
		d.use(loaded)
		d.fleet.Configure(d.fleetConfig(loaded))
		d.replace(loaded.tasks, loaded.watched())
		d.logSchedules(ctx, "configuration reloaded", loaded.tasks)
	case previous.Config.IsPartial: // more of it may be usable now, even if the first error is the same
		loaded = d.loadPartial(ctx, err)
		if loaded.Session == previous.Session {
			d.loaded.Store(loaded)
		} else {
			d.use(loaded)
			d.replace(nil, loaded.watched())
		}
		if !isRepeated {
			d.logNoWork(err)
		}
	case isRepeated:
		return
	default:
		loaded = new(*previous)
		loaded.err = err
		d.loaded.Store(loaded)
		d.service.Log.Error("configuration reload failed; the previous schedules continue with deletions suspended", "err", err)
	}
	d.announceReload(ctx)
}

// announceReload shows the result of loading the configuration at once, in the status and to
// the functions of [Daemon.OnReload].
func (d *Daemon) announceReload(ctx context.Context) {
	if !d.Clock.Simulated {
		d.beat(ctx, ledger.AgentRunning)
	}
	for _, notify := range d.onReload {
		notify()
	}
}

// configForRun returns the configuration for a run that is about to start, and its version
// of the task, restricted to the run's target. The run may have been waiting,
// or the files may have just changed, so these can be newer than the scheduler's.
func (d *Daemon) configForRun(ctx context.Context, r ScheduledRun) (*loadedConfig, Task, error) {
	d.refreshConfig(ctx)
	if ctx.Err() != nil {
		return nil, Task{}, ctx.Err()
	}
	loaded := d.loaded.Load()
	i := slices.IndexFunc(loaded.tasks, func(t Task) bool { return t.Name == r.Task.Name && t.runsOn(r.Target) })
	if i < 0 {
		return nil, Task{}, ErrUnscheduled
	}
	task := loaded.tasks[i]
	if r.Task.Mode() != connect.Apply {
		task.Settings.Mode = r.Task.Settings.Mode // a run that was due as a dry run stays one
	}
	j := slices.IndexFunc(task.Targets, func(t mq.Target) bool { return t.Name == r.Target.Name })
	task.Targets = []mq.Target{task.Targets[j]}
	return loaded, task, nil
}

// checkDeletions returns an error if the task may delete and the last reload failed. The
// invalid files may contain a new rule that retains what the old configuration deletes. A task
// that relies on a store also stops if the key on disk is no longer the one in memory.
func (c *loadedConfig) checkDeletions(task Task) error {
	t := task.Policy.Tasks[0]
	mayDelete := task.StoreTask != nil || t.MayDelete() || t.Allow.Has(policies.Capability{Kind: policies.AllowDeleteFile})
	if c.err != nil && mayDelete {
		return fmt.Errorf("deletions are suspended because the agent could not reload its configuration: %w", c.err)
	}
	if t.Store != "" || t.MayDelete() {
		return c.CheckStoreSecrets()
	}
	return nil
}
