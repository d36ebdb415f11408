// Package daemon runs the tasks of policies on their schedules, and watches their targets.
//
// A scheduled run executes one task on one target, independently of the task's other
// targets, and is identified by a key derived from its scheduled time. It first claims that
// key in the ledger, so that it happens once even if there are several agents.
//
// The agent also follows up on problems. A recheck repeats a task as a dry run while that can end
// an alarm. A make-up run repeats a scheduled apply that could not do its work. Their state is in
// the target's watch, so that it outlasts the agent and is shared with the others.
//
// While the files are invalid, the agent keeps its previous configuration and deletes nothing. An
// agent that starts with invalid files has a partial configuration instead: the targets, stores and
// channels that it can still read, and no tasks.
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
	loaded    atomic.Pointer[loadedConfig]
	heartbeat heartbeat

	// These change only until the first valid configuration is in use, so runs need not lock
	// ledgerMu. Before that, they are nil if the ledger is not open.
	ledgerMu sync.RWMutex
	ledger   *ledger.Ledger
	fleet    *fleet.Fleet

	followUpGroups []followUpGroup

	signals  <-chan os.Signal
	onReload []func()

	reloadMu    sync.Mutex  // held during a check of the configuration files and a reload
	fingerprint fingerprint // of the files that were last read, whether or not they were valid
	lastCheck   time.Time
	checkCost   time.Duration // duration of the last check
	lastAttempt time.Time     // of a reload

	// These are guarded by reloadMu too.
	opened        []*ledger.Ledger
	ledgerBlock   policies.Ledger // with which the ledger was opened
	ledgerProblem string          // why it could not be, as last logged
}

// loadedConfig is the last valid configuration, or a partial one. It is never modified once it
// is in use, so a run in progress is not affected by a reload.
type loadedConfig struct {
	*service.Session
	tasks []Task
	err   error // see [Daemon.ConfigError]
}

// watched returns the targets to watch. A transcript changes only when it is collected again,
// so the runs watch it often enough.
func (c *loadedConfig) watched() []mq.Target {
	if !c.HasLedger() { // a watch has its result there
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Targets()), c.IsTranscript)
}

// With sets up the daemon for the selected policies and passes it to serve. The ledger
// stays open until serve returns. Neither an invalid configuration nor a ledger that cannot be migrated
// is an error, because the daemon must report them; see [Daemon.ConfigError].
func With(ctx context.Context, s *service.Service, selection service.Selection, serve func(*Daemon) error) error {
	d := newDaemon(s, selection)
	defer d.closeLedgers()
	loaded, err := d.load(ctx)
	if err == nil {
		err = d.start(ctx, loaded)
		if err != nil && !loaded.HasMalformedLedgerURL() && !isUnwritableLedger(err) {
			return err
		}
	}
	if err != nil {
		if err := s.CheckAgentCommand(selection, err); err != nil {
			return err
		}
		d.logNoWork(err)
		d.use(d.loadPartial(ctx, err))
	}
	return service.ClassifyLedgerError(serve(d))
}

// WithSimulatedClock is like With for a daemon that follows the clock of the estate in
// estateDir. The configuration must be valid. Every configured target must be in that estate, and the
// ledger must not be the user's default one, because runs at simulated times would disturb real schedules.
func WithSimulatedClock(ctx context.Context, s *service.Service, estateDir string, serve func(*Daemon) error) error {
	d := newDaemon(s, service.Selection{})
	defer d.closeLedgers()
	loaded, err := d.load(ctx)
	if err != nil {
		return err
	}
	if err := checkSimulation(loaded.Session, estateDir); err != nil {
		return err
	}
	if err := d.start(ctx, loaded); err != nil {
		return err
	}
	return service.ClassifyLedgerError(serve(d))
}

// newDaemon returns a daemon without a configuration or a ledger.
func newDaemon(s *service.Service, selection service.Selection) *Daemon {
	d := &Daemon{LeaseTTL: LeaseTTL, service: s, selection: selection, fingerprint: fingerprint{files: s.ConfigFingerprint(selection.Policies)}}
	d.heartbeat.id = rand.Text()
	d.lastAttempt = time.Now()
	d.Scheduler = newScheduler(nil, d.runScheduled, s.Log)
	d.Watch = func(ctx context.Context, target mq.Target, interval time.Duration) (record.Watch, error) {
		return d.loaded.Load().WatchTarget(ctx, target, interval)
	}
	d.FollowUp = d.followUp
	d.followUpGroups = newFollowUpGroups()
	return d
}

// start opens the ledger of a valid configuration, and uses both.
func (d *Daemon) start(ctx context.Context, loaded *loadedConfig) error {
	l, err := loaded.OpenAgentLedger(ctx)
	if err != nil {
		return err
	}
	d.adoptLedger(l, loaded.Session)
	d.setLedger(l, loaded)
	d.use(loaded)
	return nil
}

// use makes loaded the present configuration.
func (d *Daemon) use(loaded *loadedConfig) {
	d.loaded.Store(loaded)
	d.fingerprint.inputs = loaded.Config.Inputs.Fingerprint()
}

func (d *Daemon) closeLedgers() {
	for _, l := range d.opened {
		d.service.CloseLedger(l)
	}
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
	if current := d.loaded.Load(); current != nil && !current.Config.IsPartial {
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
	if !isSameLedger(c.Config.Ledger, next.Config.Ledger) {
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

func isSameLedger(a, b policies.Ledger) bool {
	return a.URL.Reveal() == b.URL.Reveal() && a.Retention == b.Retention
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
	if d.ConfigError() != nil {
		d.announceReload(ctx)
	}
	background.Go(func() { d.beatUntil(ctx, stopped) })
	background.Go(func() { d.watchConfig(ctx) })
	background.Go(func() { d.Status(ctx) }) // the first call can take longer than a request may wait
	return d.serve(ctx, d.Tasks(), d.loaded.Load().watched())
}

// Config returns the last valid configuration, or else a partial one.
func (d *Daemon) Config() *policies.Configuration { return d.loaded.Load().Config }

// Tasks returns the scheduled tasks of the last valid configuration.
func (d *Daemon) Tasks() []Task { return d.loaded.Load().tasks }

// Ledger returns the open ledger. With a partial configuration, it may be nil or be replaced.
func (d *Daemon) Ledger() *ledger.Ledger {
	d.ledgerMu.RLock()
	defer d.ledgerMu.RUnlock()
	return d.ledger
}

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
	objection, err := loaded.Objection(ctx, task.Policy.Name, task.Policy.Tasks[0], task.StoreTask, task.Targets[0], d.Clock.Now())
	if err != nil { // the run is repeated when the ledger is back
		return record.Record{}, fmt.Errorf("%w: %w", run.ErrNotRecorded, err)
	}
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
	options.EndCleanUp = scheduled.EndCleanUp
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
