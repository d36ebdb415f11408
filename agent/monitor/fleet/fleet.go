// Package fleet derives the current health of all targets from the ledger. mqhk status, the
// dashboard, metrics and notifications all show its [Status].
package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// cacheTime is how long the health of the targets is reused if the audit log has not grown.
const cacheTime = 10 * time.Second

// Config says which tasks are expected to run on which targets.
type Config struct {
	Policies         []policies.Policy
	Selected         bool // the policies were named, so the configuration may have others
	Targets          []mq.Target
	OtherHostTargets []mq.Target   // run by other agents that share the ledger
	AgentID          string        // of this process, if it is an agent
	MaxAge           time.Duration // if set, a task is also overdue without a success in this time

	// IsPartial is set for an agent that has had no valid configuration. The policies are then
	// unknown, and the files may have more targets. It does not change in [Fleet.Configure].
	IsPartial bool

	// Editor writes the instructions for the edits that findings advise, from the present files.
	Editor editor.Editor

	// IsLocalElsewhere marks the targets that only another host can reach.
	IsLocalElsewhere map[string]bool

	PlannedStops map[string]policies.PlannedStops // by target

	// Configured has all targets of a valid configuration, selected or not. If it is set, so is HowToAdd.
	Configured []policies.Target
	// HowToAdd returns the command that adds the other queue managers of a target's host, and the
	// sentence that introduces it. Both are empty if there is no such command.
	HowToAdd func(policies.Target) (sentence, command string)

	// The functions may be nil.

	// IsMissing reports whether a target would be among Targets, but is not in the configuration.
	IsMissing func(mq.Target) bool
	// WhyDropped says why this host no longer runs a configured target that it has run, or returns "".
	WhyDropped func(record.Watch) string
	// DiskWarningPercent returns a task's threshold for the disks, or 0.
	DiskWarningPercent func(policies.Task) int
	// StateDisk measures the state directory.
	StateDisk func() disk.Disk
	// Stores returns the stores of the configuration.
	Stores func(context.Context) []monitor.Store
	// SetupFindings returns the mistakes of the installation, such as names in Policies that match no target.
	SetupFindings func(context.Context) []finding.Finding
	// Clocks returns the present time of each simulated target, by which its evidence ages.
	Clocks func() map[string]time.Time
}

// Fleet follows the runs in a ledger, including manual ones and those of other agents. It
// does no work in the background, and is safe for concurrent use.
type Fleet struct {
	ledger *ledger.Ledger
	host   string

	// reading guards the next fields. Unlike a mutex, it lets a caller stop waiting.
	reading     *semaphore.Weighted
	seq         int64     // the last audit log row whose run is in runsByTask or pending
	pending     []int64   // runs that remain to be read
	verifiedSeq int64     // like seq, for verifications and prunes
	readAt      time.Time // when all was read up to seq; zero after an error

	mu            sync.Mutex
	config        Config
	loaded        bool                            // the runs from before New have been read
	runsByTask    map[string]map[string]*taskRuns // by target and task
	freed         map[string]freedLog             // by target
	agents        []ledger.Agent                  // see setAgents
	isAttended    map[string]bool                 // by target: a running agent has it
	leftBy        map[string]ledger.Agent         // by target; see [ledger.Agent.Unattended]
	alarms        []ledger.Alarm
	verifications map[string]map[string]logged      // the last that succeeded, by target and store
	prunes        map[string]map[string]int64       // the row of the last that was not scheduled, by target and [ledger.Prune.Store]
	retiredPrunes map[string]int64                  // likewise, by retired target
	listings      map[string]int64                  // the row of the last run that could list a store
	leases        map[[2]string]ledger.ExpiredLease // by target and task
	watches       map[string]record.Watch           // by target

	givenUpSince  map[string]time.Time     // likewise; see [ledger.Ledger.GivenUpSince]
	backupNotes   map[string][]ledger.Note // likewise
	agentRules    map[string][]agentRules  // likewise
	tasks         []expectedTask
	stores        []monitor.Store
	setupFindings []finding.Finding
	stateDisk     disk.Disk            // at the last status
	clocks        map[string]time.Time // see Config.Clocks
	surveyed      time.Time            // when tasks, stores and clocks were read
	targets       []*Target
	excluded      []string  // see Status.Excluded
	evaluated     time.Time // when targets was derived; zero if it is out of date
}

// New returns a Fleet. l is nil if there is no ledger yet.
func New(l *ledger.Ledger, config Config) *Fleet {
	host, _ := os.Hostname() // as in the ledger, even if that is empty
	return &Fleet{
		ledger: l, host: host, config: config, loaded: l == nil, reading: semaphore.NewWeighted(1),
		runsByTask: map[string]map[string]*taskRuns{}, verifications: map[string]map[string]logged{}, listings: map[string]int64{},
		prunes: map[string]map[string]int64{}, retiredPrunes: map[string]int64{}, freed: map[string]freedLog{},
		watches: map[string]record.Watch{},
	}
}

// Configure replaces the configuration.
func (f *Fleet) Configure(config Config) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.config = config
	f.surveyed = time.Time{}
	f.evaluated = time.Time{}
}

// Status reads the runs that finished since the last call, and returns the health. If the
// ledger cannot be read before ctx ends, that is a finding, and the targets are as last
// known. Callers must not modify the targets.
func (f *Fleet) Status(ctx context.Context) Status {
	s := Status{Schema: "mqhk.status/v1", Findings: []Finding{}, Agents: []ledger.Agent{}, Targets: []*Target{}}
	if f.ledger != nil {
		s.Err = f.read(ctx, &s)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.loaded {
		if f.isStale() && (s.hasWatches || s.Err != nil || f.ledger == nil) { // an old watch would end the findings of a new run
			f.evaluated = time.Now()
			f.survey(ctx)
			f.targets, f.excluded = f.evaluate(f.evaluated)
		}
		s.Targets = f.targets
		s.Excluded = f.excluded
		s.Time = f.evaluated
		s.isManaged = map[string]bool{}
		for name, watch := range f.watches {
			s.isManaged[name] = watch.Retired == nil
		}
		for _, name := range f.excluded {
			s.isManaged[name] = false
		}
	}
	s.IsPartial = f.config.IsPartial
	if f.config.Selected {
		s.selected = policies.Names(f.config.Policies)
	}
	if s.Err != nil {
		s.Add(LedgerFinding(fmt.Errorf("the ledger cannot be read: %w", s.Err)))
	}
	if f.config.StateDisk != nil {
		f.stateDisk = f.config.StateDisk().After(f.stateDisk)
		s.addStateDisk(f.stateDisk, f.watches)
	}
	s.addUnlessReported(f.setupFindings)
	s.Add(append(f.agentFindings(time.Now()), f.siteFindings(time.Now())...)...)
	return s
}

// survey reads what is the same for all targets.
func (f *Fleet) survey(ctx context.Context) {
	f.surveyed = time.Now()
	f.tasks = f.config.tasks()
	if f.config.Stores != nil {
		f.stores = f.config.Stores(ctx)
	}
	if f.config.SetupFindings != nil {
		f.setupFindings = f.config.SetupFindings(ctx)
	}
	if f.config.Clocks != nil {
		f.clocks = f.config.Clocks()
	}
}

func (f *Fleet) isStale() bool { return time.Since(f.evaluated) >= cacheTime }

// LedgerFinding returns the finding for a ledger that cannot be read or written.
func LedgerFinding(err error) finding.Finding {
	if ledger.IsOutage(err) {
		return finding.New(finding.LedgerUnavailable, "%v", err)
	}
	return finding.New(finding.LedgerBroken, "%v", err).WithRemedy("Check the state directory or the database. Nothing is deleted until the ledger works.")
}

// read updates f from the ledger, and adds the agents to s.
func (f *Fleet) read(ctx context.Context, s *Status) error {
	if err := f.ledger.CheckFile(); err != nil {
		s.Add(LedgerFinding(err))
	} else if f.ledger.DiskFull() { // for example, a quota
		s.Add(LedgerFinding(ledger.ErrFull))
	}
	agents, err := f.ledger.Agents(ctx)
	if err != nil {
		return err
	}
	s.Agents = append(s.Agents, agents...)
	f.setAgents(agents)
	if err := f.readAuditLog(ctx); err != nil {
		return err
	}
	f.mu.Lock()
	isStale := f.isStale()
	f.mu.Unlock()
	if !isStale {
		return nil
	}
	watches, err := f.ledger.Watches(ctx) // after the runs, because a run records its watch first
	if err != nil {
		return err
	}
	givenUpSince, err := f.ledger.GivenUpSince(ctx)
	if err != nil {
		return err
	}
	backupNotes, err := f.ledger.BackupNotes(ctx)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.watches = watches
	f.backupNotes = backupNotes
	f.givenUpSince = givenUpSince
	f.agentRules = rulesByTarget(agents)
	s.hasWatches = true
	f.loaded = true
	f.evaluated = time.Time{}
	return nil
}

// readAuditLog reads the runs, alarms, verifications, prunes and expired leases.
func (f *Fleet) readAuditLog(ctx context.Context) error {
	if err := f.reading.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("earlier runs are still being read: %w", err)
	}
	defer f.reading.Release(1)
	last, err := f.ledger.LastSeq(ctx)
	if err != nil || last == f.seq && time.Since(f.readAt) < cacheTime {
		return err
	}
	f.readAt = time.Time{}
	alarms, err := f.ledger.Alarms(ctx)
	if err != nil {
		return err
	}
	leases, err := f.ledger.ExpiredLeases(ctx)
	if err != nil {
		return err
	}
	if err := f.readRuns(ctx, last); err != nil {
		return err
	}
	verifications, err := f.ledger.VerificationsAfter(ctx, f.verifiedSeq)
	if err != nil {
		return err
	}
	prunes, err := f.ledger.PrunesAfter(ctx, f.verifiedSeq)
	if err != nil {
		return err
	}
	f.verifiedSeq = last
	f.readAt = time.Now()

	f.mu.Lock()
	defer f.mu.Unlock()
	f.evaluated = time.Time{}
	f.alarms = alarms
	for _, v := range verifications {
		if f.verifications[v.Target] == nil {
			f.verifications[v.Target] = map[string]logged{}
		}
		if v.Failed == 0 {
			f.verifications[v.Target][v.Store] = logged{Observation: &monitor.Observation{Checked: monitor.Verified(v.Store)}, seq: v.Seq}
		}
	}
	for _, p := range prunes {
		f.addPrune(p)
	}
	f.leases = map[[2]string]ledger.ExpiredLease{}
	for _, lease := range leases {
		f.leases[[2]string{lease.Target, strings.TrimSuffix(lease.Task, ledger.TriggeredName(""))}] = lease
	}
	return nil
}

func (f *Fleet) addPrune(p ledger.Prune) {
	if p.IsRetired {
		f.retiredPrunes[p.Target] = p.Seq
		return
	}
	if f.prunes[p.Target] == nil {
		f.prunes[p.Target] = map[string]int64{}
	}
	f.prunes[p.Target][p.Store] = p.Seq
}

// readRuns adds the runs up to row last. After an error, the next call continues.
func (f *Fleet) readRuns(ctx context.Context, last int64) (err error) {
	var added []int64
	if f.seq == 0 || last < f.seq { // the first call, or the ledger was restored from a backup
		added, err = f.reset(ctx)
	} else {
		added, err = f.ledger.RunsBetween(ctx, f.seq, last)
	}
	if err != nil {
		return err
	}
	f.seq = slices.Max(append(added, last)) // reset may have found a newer run
	for f.pending = append(f.pending, added...); len(f.pending) > 0; f.pending = f.pending[1:] {
		rec, err := f.ledger.RunAt(ctx, f.pending[0])
		if err != nil && !errors.Is(err, ledger.ErrNoRun) { // one damaged record must not hide all later runs
			return err
		}
		f.add(rec, f.pending[0])
	}
	return nil
}

// reset forgets all runs, and returns those that determine the status.
func (f *Fleet) reset(ctx context.Context) ([]int64, error) {
	scheduled, err := f.ledger.LastScheduledRuns(ctx)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	f.seq = 0
	f.verifiedSeq = 0
	f.pending = nil
	f.loaded = false
	clear(f.runsByTask)
	clear(f.freed)
	clear(f.verifications)
	clear(f.prunes)
	clear(f.retiredPrunes)
	clear(f.listings)
	for _, r := range scheduled {
		f.runsOf(r.Target, r.Task).scheduled = r.At
	}
	f.mu.Unlock()
	latest, err := f.ledger.LatestRuns(ctx)
	if err != nil {
		return nil, err
	}
	freeing, err := f.ledger.AppliesThatFreedLog(ctx, time.Now(), freedPeriod)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(latest, freeing)
	slices.Sort(all)
	return slices.Compact(all), nil
}

func (f *Fleet) add(rec record.Record, seq int64) {
	if mode := policies.Mode(rec.Run.Mode); mode != policies.Plan && mode != policies.Apply && rec.Run.Key == "" && rec.Run.Trigger == "" {
		return // a manual restore or prune reports its failure as an alarm
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for index, t := range rec.Targets {
		if rec.IsDryRun(t) && f.config.hasOtherPolicyNamed(t) {
			t.Policy += " (" + filepath.Base(t.PolicyFile) + ")"
		}
		runs := f.runsOf(t.Name, schedule.Name(t.Policy, t.Task))
		r := newRun(rec, t, seq)
		r.index = index
		r.wasInModePlanHere = t.IsInModePlan() && r.host == f.host
		f.addListings(r)
		if bytes := t.LogBytesFreed(); bytes > 0 {
			f.freed[t.Name] = f.freed[t.Name].with(r, bytes)
		}
		if f.loaded {
			if i := slices.Index(Outcomes[:], r.Outcome); i >= 0 {
				runs.counters.Runs[i]++
			}
			runs.counters.BytesFreed += r.BytesFreed
		}
		// A host with older files cannot see the copies. What it has done counts, but not what it has missed.
		lacksStore := slices.ContainsFunc(t.UnknownStores, f.config.usesStore)
		if lacksStore {
			r.observation.Checked = nil
		}
		switch {
		case !hasResult(t):
			runs.addWithoutResult(r)
		case !lacksStore || !r.dryRun: // otherwise earlier problems remain
			runs.add(r)
		}
	}
}

// usesStore reports whether a task of the configuration names a store.
func (c Config) usesStore(name string) bool {
	return slices.ContainsFunc(c.Policies, func(p policies.Policy) bool {
		return !p.Bundled && slices.ContainsFunc(p.Tasks, func(t policies.Task) bool { return t.Store == name })
	})
}

// hasResult reports whether a task has got far enough to say anything about its target. If an
// abandoned run lacks data, the outage that has ended it may be the cause.
func hasResult(t record.Target) bool {
	if t.Abandoned {
		return t.Observed != "" && len(t.Gaps()) == 0
	}
	return t.CutShortBy != record.BySignal || !t.IsUnstarted()
}

// hasOtherPolicyNamed reports whether t is from a file that only shares the name of a configured
// policy, such as an edited copy of it.
func (c Config) hasOtherPolicyNamed(t record.Target) bool {
	return t.PolicyFile != "" && slices.ContainsFunc(policies.For(c.Policies, t.Name), func(p policies.Policy) bool {
		return p.Name == t.Policy && !p.External && policies.Digest(p) != t.PolicyDigest
	})
}

func (f *Fleet) addListings(r *Run) {
	for _, s := range r.stores {
		if slices.Contains(r.observation.Checked, monitor.Listed(s.Name)) {
			f.listings[s.Name] = max(f.listings[s.Name], r.seq)
		}
	}
}

func (f *Fleet) runsOf(target, task string) *taskRuns {
	if f.runsByTask[target] == nil {
		f.runsByTask[target] = map[string]*taskRuns{}
	}
	if f.runsByTask[target][task] == nil {
		f.runsByTask[target][task] = &taskRuns{}
	}
	return f.runsByTask[target][task]
}
