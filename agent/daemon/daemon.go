// Package daemon runs the tasks of policies on their schedules, and watches their targets.
//
// A scheduled run executes one task on one target, independently of the task's other
// targets, and is identified by a key derived from its scheduled time. It first claims that
// key in the ledger, so that it happens once even if there are several agents.
//
// The agent also follows up on problems. A recheck repeats a task as a dry run while that can end
// an alarm. A make-up run repeats a scheduled apply that could not do its work. Their state is in
// the target's watch, so that it outlasts the agent and is shared with the others.
package daemon

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Daemon runs the selected policies on their schedules, and reloads the configuration when
// it changes. Its methods may be called concurrently, except where noted.
type Daemon struct {
	*Scheduler // a simulation replaces its clock before calling Serve
	// LeaseTTL is the duration of the leases of runs. A test shortens it before calling Serve.
	LeaseTTL time.Duration

	service   *service.Service
	selection service.Selection
	ledger    *ledger.Ledger
	loaded    atomic.Pointer[loadedConfig]
	fleet     *fleet.Fleet
	heartbeat heartbeat

	followUpGroups []followUpGroup

	signals  <-chan os.Signal
	onReload []func()

	reloadMu    sync.Mutex  // held during a check of the configuration files and a reload
	fingerprint fingerprint // of the files that were last read, whether or not they were valid
	lastCheck   time.Time
	checkCost   time.Duration // duration of the last check
	lastAttempt time.Time     // of a reload
}

// loadedConfig is the last valid configuration. It is never modified, so a run in progress
// is not affected by a reload.
type loadedConfig struct {
	*service.Session
	tasks     []Task
	reloadErr error // see [Daemon.ConfigError]
}

// watched returns the targets to watch. A transcript changes only when it is collected again,
// so the runs watch it often enough.
func (c *loadedConfig) watched() []mq.Target {
	return slices.DeleteFunc(slices.Clone(c.Targets()), c.IsTranscript)
}

// With sets up the daemon for the selected policies and passes it to serve. The ledger
// stays open until serve returns.
func With(ctx context.Context, s *service.Service, selection service.Selection, serve func(*Daemon) error) error {
	return withDaemon(ctx, s, selection, func(*service.Session) error { return nil }, serve)
}

// WithSimulatedClock is like With for a daemon that follows the clock of the estate in
// estateDir. Every configured target must be in that estate, and the ledger must not be
// the user's default one, because runs at simulated times would disturb real schedules.
func WithSimulatedClock(ctx context.Context, s *service.Service, estateDir string, serve func(*Daemon) error) error {
	return withDaemon(ctx, s, service.Selection{}, func(sess *service.Session) error { return checkSimulation(sess, estateDir) }, serve)
}

func withDaemon(ctx context.Context, s *service.Service, selection service.Selection, check func(*service.Session) error, serve func(*Daemon) error) error {
	d := &Daemon{LeaseTTL: LeaseTTL, service: s, selection: selection, fingerprint: fingerprint{files: s.ConfigFingerprint(selection.Policies)}}
	d.heartbeat.id = rand.Text()
	loaded, err := d.load(ctx)
	if err != nil {
		return err
	}
	if err := check(loaded.Session); err != nil {
		return err
	}
	l, err := s.OpenLedger(ctx)
	if err != nil {
		return err
	}
	d.ledger = l
	defer s.CloseLedger(d.ledger)
	loaded.AttachLedger(d.ledger)
	d.loaded.Store(loaded)
	d.fingerprint.inputs = loaded.Config.Inputs.Fingerprint()
	d.Scheduler = newScheduler(d.ledger, d.runScheduled, s.Log)
	d.Watch = func(ctx context.Context, target mq.Target, interval time.Duration) (record.Watch, error) {
		return d.loaded.Load().WatchTarget(ctx, target, interval)
	}
	d.FollowUp = d.followUp
	d.followUpGroups = newFollowUpGroups()
	d.fleet = fleet.New(d.ledger, d.fleetConfig(loaded))
	return service.ClassifyLedgerError(serve(d))
}

// fleetConfig makes the evidence age by a simulated clock, which is ahead of the estate's files.
func (d *Daemon) fleetConfig(loaded *loadedConfig) fleet.Config {
	config := loaded.FleetConfig()
	config.AgentID = d.heartbeat.id
	saved := config.Clocks
	config.Clocks = func() map[string]time.Time {
		if !d.Clock.Simulated {
			return saved()
		}
		clocks := map[string]time.Time{}
		for _, target := range config.Targets {
			clocks[target.Name] = d.Clock.Now()
		}
		return clocks
	}
	return config
}

// load reads and validates the configuration. The result has no ledger yet.
func (d *Daemon) load(ctx context.Context) (*loadedConfig, error) {
	sess, err := d.service.NewAgentSession(ctx, d.selection)
	if err != nil {
		return nil, err
	}
	if current := d.loaded.Load(); current != nil {
		if err := current.checkReplacement(sess); err != nil {
			return nil, err
		}
	}
	if err := sess.RequireChosenPolicies(d.selection.Policies); err != nil {
		// The schedules of the bundled policies are all in mode plan.
		sess.Log.Warn("the agent makes only dry runs and frees no space", "reason", err)
	}
	sess.WarnUnmatchedTargets()
	tasks, err := Tasks(sess.Policies, sess.Targets())
	if err != nil {
		return nil, service.InvalidError(err)
	}
	unmatched := sess.UnmatchedTasks() // a task may match a target that --target leaves out
	for i := range tasks {
		tasks[i].warnUnmatched = slices.Contains(unmatched, tasks[i].Name)
	}
	for _, task := range tasks {
		if i := slices.IndexFunc(task.Targets, sess.IsTranscript); i >= 0 && task.Mode() == connect.Apply {
			return nil, service.InvalidErrorf("%s: %s in mode apply: %s is a recorded transcript and cannot be changed",
				task.Settings.At, task.Name, task.Targets[i])
		}
	}
	return &loadedConfig{Session: sess, tasks: tasks}, nil
}

// checkReplacement returns an error if changing from c to next requires a restart.
func (c *loadedConfig) checkReplacement(next *service.Session) error {
	if c.Config.Ledger.URL.Reveal() != next.Config.Ledger.URL.Reveal() || c.Config.Ledger.Retention != next.Config.Ledger.Retention {
		return service.InvalidErrorf("the ledger block has changed; restart the agent")
	}
	if err := c.CheckKeysKept(next); err != nil {
		return err
	}
	// A bundled policy is selected in place of a missing one, which would hide a lost file.
	for _, p := range next.Policies {
		if p.Bundled && !slices.ContainsFunc(c.Policies, func(old policies.Policy) bool { return old.Bundled && old.Name == p.Name }) {
			return service.InvalidErrorf("the bundled policy %q would replace a policy of your own that is no longer defined; "+
				"restore the policy file, or restart the agent to use the bundled policy", p.Name)
		}
	}
	return nil
}

// Serve runs the scheduler and watches the configuration files until ctx is cancelled. Runs
// in progress may then finish their current action. It returns [ErrStopTimeout], or an error
// if the ledger cannot be read at startup. Any other failure affects only one run.
func (d *Daemon) Serve(ctx context.Context) error {
	if d.Clock.Simulated {
		return d.serve(ctx, d.Tasks(), d.loaded.Load().watched())
	}
	defer d.beat(ctx, ledger.AgentStopped)
	var background sync.WaitGroup
	defer background.Wait()
	stopped := make(chan struct{})
	defer close(stopped)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	background.Go(func() { d.beatUntil(ctx, stopped) })
	background.Go(func() { d.watchConfig(ctx) })
	background.Go(func() { d.Status(ctx) }) // the first call can take longer than a request may wait
	return d.serve(ctx, d.Tasks(), d.loaded.Load().watched())
}

// Config returns the last valid configuration.
func (d *Daemon) Config() *policies.Configuration { return d.loaded.Load().Config }

// Tasks returns the scheduled tasks of the last valid configuration.
func (d *Daemon) Tasks() []Task { return d.loaded.Load().tasks }

// Ledger returns the open ledger.
func (d *Daemon) Ledger() *ledger.Ledger { return d.ledger }

// runScheduled performs one scheduled run. It may be called concurrently.
func (d *Daemon) runScheduled(ctx context.Context, scheduled ScheduledRun) (record.Record, error) {
	started := time.Now()
	defer func() {
		if value := recover(); value != nil {
			d.recordFailure(ctx, scheduled, started, fmt.Errorf("panic: %v", value))
			panic(value) // for the scheduler to log
		}
	}()
	rec, err := d.runTask(ctx, scheduled)
	if err != nil && rec.Run.Finished == "" {
		d.recordFailure(ctx, scheduled, started, err)
	}
	if err := d.noteMakeUp(ctx, scheduled, rec, err); err != nil {
		d.logger(scheduled).Warn("cannot record that this apply has left work; a make-up run may not follow", "err", err)
	}
	return rec, err
}

func (d *Daemon) runTask(ctx context.Context, scheduled ScheduledRun) (record.Record, error) {
	loaded, task, err := d.configForRun(ctx, scheduled)
	if err != nil {
		return record.Record{}, err
	}
	// A reload may have added a window while the run was waiting to start or to be retried.
	if err := checkBlackout(task.Settings, d.Clock.Now()); err != nil && task.Mode() == connect.Apply {
		return record.Record{}, err
	}
	objection := loaded.Objection(task.Policy.Name, task.Policy.Tasks[0], task.StoreTask, task.Targets[0], d.Clock.Now())
	if objection != "" && task.Mode() == connect.Apply {
		d.logger(scheduled).Info("this run is a dry run", "reason", objection)
		task.Settings.Mode = policies.Plan
	}
	sess := loaded.Only(task.Targets[0], task.Policy)
	if task.StoreTask != nil {
		sess.Policies = nil // as for the manual commands, which see all stores
	}
	options := sess.RunOptions(task.Mode())
	options.CheckConfig = func() error { return loaded.checkDeletions(task) }
	options.Batch = scheduled.Batch
	options.WillRetry = scheduled.WillRetry
	if scheduled.Kind != Recheck { // a recheck must not hide an overdue apply
		options.Key = scheduled.Key
	}
	options.Trigger = scheduled.Trigger
	options.Late = scheduled.Late > 0
	options.LeaseDuration = d.LeaseTTL
	options.WatchInterval = scheduled.WatchInterval
	options.By = fmt.Sprintf("%s, agent %d", service.CurrentUser(), os.Getpid())
	switch {
	case scheduled.Kind == Recheck && task.StoreTask != nil:
		return recheckStoreTask(ctx, sess, task, options, d.newsFilter(ctx, scheduled))
	case scheduled.Kind == Recheck:
		return run.Recheck(ctx, options, d.newsFilter(ctx, scheduled))
	case task.StoreTask != nil:
		return runStoreTask(ctx, sess, task, options)
	}
	return run.Run(ctx, options)
}

// checkSimulation checks the requirements of [WithSimulatedClock].
func checkSimulation(sess *service.Session, dir string) error {
	estate, err := os.Stat(dir)
	if err != nil {
		return err
	}
	for _, target := range sess.Targets() {
		if info, err := os.Stat(sess.EstateDir(target)); err != nil || !os.SameFile(info, estate) {
			return service.InvalidErrorf("%s is not simulated in %s, so the agent cannot follow that estate's clock; "+
				"use --config to select a configuration with only the estate's targets", target.Name, dir)
		}
	}
	if at := sess.Config.Ledger.At; sess.Config.Ledger.IsShared() {
		return service.InvalidErrorf("%s: simulated runs must not be recorded in a shared ledger; use a configuration without a ledger block", at)
	}
	if _, ok := sess.SimulatorStateDir(); !ok && sess.StateDir == "" {
		return service.InvalidErrorf("simulated runs must not be recorded in your default ledger; " +
			"name a separate state directory with --state, or use a configuration from mqhk init --simulator")
	}
	return nil
}
