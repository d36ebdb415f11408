package service

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/policies"
)

// Daemon runs the selected policies on their schedules, and reloads the configuration when
// it changes. Its methods may be called concurrently, except where noted.
type Daemon struct {
	// Agent is the scheduler. A simulation replaces its clock before calling Serve.
	Agent *daemon.Agent
	// LeaseTTL is the duration of the leases of runs. A test shortens it before calling Serve.
	LeaseTTL time.Duration

	service   *Service
	selection Selection
	ledger    *ledger.Ledger
	loaded    atomic.Pointer[loadedConfig]
	reloader
	monitoring
	onResult []func(daemon.Result)
}

// loadedConfig is the last valid configuration. It is never modified, so a run in progress
// is not affected by a reload.
type loadedConfig struct {
	*session
	tasks       []daemon.Task
	fleetTasks  []daemon.Task  // like tasks, but also on the targets of otherHostTargets
	targetIndex map[string]int // positions in targets.list, by target name
	status      ConfigStatus
}

// WithAgent sets up the daemon for the selected policies and passes it to serve. The ledger
// stays open until serve returns.
func (s *Service) WithAgent(ctx context.Context, selection Selection, serve func(*Daemon) error) error {
	selection.channelSecrets = true
	return s.withDaemon(ctx, selection, func(*session) error { return nil }, serve)
}

// WithSimulatedAgent is like WithAgent for a daemon that follows the clock of the estate in
// estateDir. Every configured target must be in that estate, and the ledger must not be
// the user's default one, because runs at simulated times would disturb real schedules.
func (s *Service) WithSimulatedAgent(ctx context.Context, estateDir string, serve func(*Daemon) error) error {
	check := func(sess *session) error {
		if err := sess.targets.requireEstate(estateDir); err != nil {
			return err
		}
		if at := sess.config.Ledger.At; at.Line > 0 {
			return invalidErrorf("%s: simulated runs must not be recorded in a shared ledger; use a configuration without a ledger block", at)
		}
		if _, ok := s.SimulatorStateDir(); !ok && s.StateDir == "" {
			return invalidErrorf("simulated runs must not be recorded in your default ledger; " +
				"name a separate state directory with --state, or use a configuration from mqhk init --simulator")
		}
		return nil
	}
	return s.withDaemon(ctx, Selection{}, check, serve)
}

func (s *Service) withDaemon(ctx context.Context, selection Selection, check func(*session) error, serve func(*Daemon) error) error {
	d := &Daemon{LeaseTTL: daemon.LeaseTTL, service: s, selection: selection, reloader: newReloader(s.configFingerprint(selection.Policies))}
	loaded, err := d.load(ctx)
	if err != nil {
		return err
	}
	if err := check(loaded.session); err != nil {
		return err
	}
	if err := loaded.attachLedgerWritable(ctx); err != nil {
		return err
	}
	defer loaded.close()
	d.ledger = loaded.state.Ledger
	d.loaded.Store(loaded)
	d.Agent = &daemon.Agent{
		Tasks: loaded.tasks, Reloads: d.reloadedTasks, Ledger: d.ledger, Run: d.runScheduled, Log: s.Log, Clock: schedule.SystemClock(),
		UsedPercent: d.usedPercent,
		OnResult: func(result daemon.Result) {
			for _, notify := range d.onResult {
				notify(result)
			}
		},
	}
	d.initMonitoring()
	return classifyLedgerError(serve(d))
}

// load reads and validates the configuration. The result has no ledger yet.
func (d *Daemon) load(ctx context.Context) (*loadedConfig, error) {
	selection := d.selection
	selection.reopenTranscripts = true
	sess, err := d.service.newSession(ctx, selection)
	if err != nil {
		return nil, err
	}
	if current := d.loaded.Load(); current != nil {
		if err := current.checkReplacement(sess); err != nil {
			return nil, err
		}
	}
	if err := sess.requireChosenPolicies(selection.Policies); err != nil {
		// The schedules of the bundled policies are all in mode plan.
		sess.Log.Warn("the agent makes only dry runs and frees no space", "reason", err)
	}
	sess.warnUnmatchedTargets()
	tasks, err := daemon.Tasks(sess.policies, sess.targets.list)
	if err != nil {
		return nil, invalidError(err)
	}
	for _, task := range tasks {
		for _, t := range task.Targets {
			if task.Mode() == connect.Apply && sess.targets.isTranscript(t) {
				return nil, invalidErrorf("%s: %s in mode apply: %s is a recorded transcript and cannot be changed", task.Schedule.At, task.Name(), t)
			}
		}
	}
	if err := sess.checkThirdPartyTasks(ctx, sess.registryFor(sess.config), sess.policies); err != nil {
		return nil, err
	}
	index := make(map[string]int, len(sess.targets.list))
	for i, t := range sess.targets.list {
		index[t.Name] = i
	}
	fleetTasks := tasks
	if others := sess.otherHostTargets(); len(others) > 0 {
		if fleetTasks, err = daemon.Tasks(sess.policies, slices.Concat(sess.targets.list, others)); err != nil {
			return nil, invalidError(err)
		}
	}
	return &loadedConfig{session: sess, tasks: tasks, fleetTasks: fleetTasks, targetIndex: index, status: ConfigStatus{LoadedAt: time.Now()}}, nil
}

// checkReplacement returns an error if changing from c to next requires a restart.
func (c *loadedConfig) checkReplacement(next *session) error {
	if c.config.Ledger.URL.Reveal() != next.config.Ledger.URL.Reveal() {
		return invalidErrorf("the ledger block has changed; restart the agent")
	}
	// A bundled policy is selected in place of a missing one, which would hide a lost file.
	for _, p := range next.policies {
		if p.Bundled && !slices.ContainsFunc(c.policies, func(old policies.Policy) bool { return old.Bundled && old.Name == p.Name }) {
			return invalidErrorf("the bundled policy %q would replace a policy of your own that is no longer defined; "+
				"restore the policy file, or restart the agent to use the bundled policy", p.Name)
		}
	}
	return nil
}

// Serve runs the scheduler and watches the configuration files until ctx is cancelled. See
// [daemon.Agent.Serve] for its errors.
func (d *Daemon) Serve(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !d.Agent.Clock.Simulated {
		background.Go(func() { d.watchConfig(ctx) })
		background.Go(func() { d.preloadFleet(ctx) })
		defer d.startHeartbeat(ctx)()
	}
	return d.Agent.Serve(ctx)
}

// Config returns the last valid configuration.
func (d *Daemon) Config() *policies.Configuration { return d.loaded.Load().config }

// Tasks returns the scheduled tasks of the last valid configuration.
func (d *Daemon) Tasks() []daemon.Task { return d.loaded.Load().tasks }

// Ledger returns the open ledger.
func (d *Daemon) Ledger() *ledger.Ledger { return d.ledger }

// OnResult adds a function that is called after each run and must not block. Call OnResult
// before Serve.
func (d *Daemon) OnResult(f func(daemon.Result)) { d.onResult = append(d.onResult, f) }

// requireEstate returns an error unless every target is simulated in the estate in dir.
func (t targetSet) requireEstate(dir string) error {
	estate, err := os.Stat(dir)
	if err != nil {
		return err
	}
	for _, target := range t.list {
		if info, err := os.Stat(t.connections[target.Name].estateDir); err != nil || !os.SameFile(info, estate) {
			return invalidErrorf("%s is not simulated in %s, so the agent cannot follow that estate's clock; "+
				"use --config to select a configuration with only the estate's targets", target.Name, dir)
		}
	}
	return nil
}

// runScheduled performs one scheduled run. It may be called concurrently.
func (d *Daemon) runScheduled(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
	started := time.Now()
	rec, err := d.runTask(ctx, scheduled)
	if err != nil && rec.Run.Finished == "" {
		d.recordEarlyFailure(ctx, scheduled, started, err)
	}
	return rec, err
}

func (d *Daemon) runTask(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
	loaded, task, err := d.configForRun(ctx, scheduled.Task)
	if err != nil {
		return record.Record{}, err
	}
	// A reload may have added a window while the run was waiting to start or to be retried.
	if _, inBlackout := task.Schedule.BlackoutAt(scheduled.At, d.Agent.Clock.Now()); inBlackout {
		return record.Record{}, daemon.ErrUnscheduled
	}
	sess := *loaded.session // a copy, because other runs use it concurrently
	sess.policies, sess.targets = []policies.Policy{task.Policy}, sess.targets.only(task.Targets[0], sess.state)
	if task.StoreTask != nil {
		sess.policies = nil // as for the manual commands, which see all stores
	}
	options, err := sess.runOptions(task.Mode())
	if err != nil {
		return record.Record{}, err
	}
	options.CheckConfig = func() error { return loaded.checkDeletions(task) }
	options.Batch, options.WillRetry = scheduled.Batch, scheduled.WillRetry
	options.Key, options.Trigger = scheduled.Key, scheduled.Trigger
	options.Late = scheduled.Late > 0
	options.Lease = d.LeaseTTL
	options.By = fmt.Sprintf("%s, agent %d", currentUser(), os.Getpid())
	if task.StoreTask != nil {
		return sess.runStoreTask(ctx, task, options)
	}
	return run.Run(ctx, options)
}
