package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/mq"
)

// Fleet is the latest state of each scheduled task on each configured target. It caches
// a summary of the ledger, and so includes manual runs and those of other agents. It does
// no work in the background: each query first reads the runs that finished since the
// previous one. It is safe for concurrent use. Callers must not modify its results.
type Fleet struct {
	ledger *ledger.Ledger
	now    func() time.Time

	// reading guards seq, pending and leasesRead. Unlike a mutex, it lets a query stop waiting when its
	// context ends.
	reading    *semaphore.Weighted
	seq        int64   // the last audit log row whose run is in results or pending
	pending    []int64 // runs that remain to be read
	leasesRead time.Time

	mu        sync.Mutex
	loaded    bool // the runs from before the agent started have been read
	results   map[targetTask]taskResults
	expired   map[targetTask]ledger.ExpiredLease
	runs      map[RunKind]int64
	targets   map[string]*fleetEntry
	sorted    []*FleetTarget // worst first
	totals    FleetTotals
	rebuildAt time.Time // when the next task becomes overdue; zero if none will
}

type targetTask = service.TargetTask

// RunKind is the key of [Fleet.RunCounts].
type RunKind struct{ Task, Outcome string }

// fleetEntry is a configured target.
type fleetEntry struct {
	platform  string
	otherHost bool
	tasks     []scheduledSince
	state     *FleetTarget // replaced, never modified
}

// scheduledSince is a task, and when this agent first scheduled it on a target.
type scheduledSince struct {
	task  *Task
	since time.Time
}

// NewFleet returns a Fleet without targets; see [Fleet.Configure].
func NewFleet(l *ledger.Ledger, now func() time.Time) *Fleet {
	f := &Fleet{ledger: l, now: now, reading: semaphore.NewWeighted(1), results: map[targetTask]taskResults{}, runs: map[RunKind]int64{}}
	f.rebuild()
	return f
}

// Configure replaces the targets and the scheduled tasks. onOtherHosts are further targets,
// which this agent does not run.
func (f *Fleet) Configure(targets []mq.Target, tasks []Task, onOtherHosts ...mq.Target) {
	f.mu.Lock()
	defer f.mu.Unlock()
	previous, now := f.targets, f.now()
	f.targets = make(map[string]*fleetEntry, len(targets))
	for _, t := range targets {
		f.targets[t.Name] = &fleetEntry{platform: string(t.Platform)}
	}
	for _, t := range onOtherHosts {
		f.targets[t.Name] = &fleetEntry{platform: string(t.Platform), otherHost: true}
	}
	for _, task := range tasks {
		for _, t := range task.Targets {
			since := now // but a reload must not postpone the deadline of a task that never succeeded
			for _, old := range cmp.Or(previous[t.Name], &fleetEntry{}).tasks {
				if old.task.Name() == task.Name() && old.task.Mode() == task.Mode() {
					since = old.since
				}
			}
			if entry := f.targets[t.Name]; entry != nil {
				entry.tasks = append(entry.tasks, scheduledSince{&task, since})
			}
		}
	}
	f.rebuild()
}

// FleetQuery selects targets. The zero value selects all.
type FleetQuery struct {
	Name          string // part of the target's name, in any case
	Health        Health
	Offset, Limit int // a Limit of 0 means no limit
}

// FleetPage is the result of a [FleetQuery].
type FleetPage struct {
	// Loaded is false until the ledger has been read once. Tasks that have run may until
	// then appear as never run.
	Loaded  bool           `json:"loaded"`
	Totals  FleetTotals    `json:"totals"`  // of all targets, whatever the query
	Matched int            `json:"matched"` // number of targets that match Name and Health
	Offset  int            `json:"offset"`
	Targets []*FleetTarget `json:"targets"` // worst first, then by name
}

// Page returns the targets that q selects. If the ledger cannot be read before ctx ends,
// it returns the last known state together with the error.
func (f *Fleet) Page(ctx context.Context, q FleetQuery) (FleetPage, error) {
	err := f.Refresh(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	matched := f.sorted
	if q.Name != "" || q.Health != "" {
		name := strings.ToUpper(q.Name)
		matched = slices.DeleteFunc(slices.Clone(matched), func(t *FleetTarget) bool {
			return q.Health != "" && t.Health != q.Health || !strings.Contains(strings.ToUpper(t.Name), name)
		})
	}
	page := FleetPage{Loaded: f.loaded, Totals: f.totals, Matched: len(matched), Offset: min(max(q.Offset, 0), len(matched))}
	page.Totals.Health = maps.Clone(f.totals.Health)
	matched = matched[page.Offset:]
	if q.Limit > 0 {
		matched = matched[:min(q.Limit, len(matched))]
	}
	page.Targets = append([]*FleetTarget{}, matched...)
	return page, err
}

// Target returns the state of one target, or nil if it is not configured. Errors are as
// for [Fleet.Page].
func (f *Fleet) Target(ctx context.Context, name string) (*FleetTarget, error) {
	err := f.Refresh(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.targets[name], &fleetEntry{}).state, err
}

// RunCounts returns the number of runs on the targets of this host between the start of the
// agent and the last query. A run counts once for each target.
func (f *Fleet) RunCounts() map[RunKind]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.runs)
}

// Refresh reads the runs that finished since the last call. After an error, the next call
// continues where this one stopped.
func (f *Fleet) Refresh(ctx context.Context) error {
	err := f.readRuns(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.rebuildAt.IsZero() && f.now().After(f.rebuildAt) {
		f.rebuild()
	}
	return err
}

// readRuns adds the runs that the ledger has recorded after row f.seq.
func (f *Fleet) readRuns(ctx context.Context) error {
	if err := f.reading.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("waiting for the ledger to be read: %w", err)
	}
	defer f.reading.Release(1)
	if err := f.readLeases(ctx); err != nil {
		return err
	}
	if err := f.readPending(ctx); err != nil {
		return err
	}
	last, err := f.ledger.LastSeq(ctx)
	switch {
	case err != nil || last == f.seq:
		return err
	case f.seq == 0 || last < f.seq: // the first call, or the ledger was restored from a backup
		f.mu.Lock()
		f.loaded = false
		clear(f.results)
		f.rebuild()
		f.mu.Unlock()
		f.seq = 0
		f.pending, err = f.ledger.LatestRuns(ctx, last)
	default:
		f.pending, err = f.ledger.RunsBetween(ctx, f.seq, last)
	}
	if err != nil {
		return err
	}
	f.seq = last
	return f.readPending(ctx)
}

// leaseReadInterval limits how often a Fleet searches the leases of all tasks.
const leaseReadInterval = 10 * time.Second

// readLeases updates f.expired, unless it was read recently.
func (f *Fleet) readLeases(ctx context.Context) error {
	if f.now().Sub(f.leasesRead).Abs() < leaseReadInterval {
		return nil
	}
	expired, err := service.ExpiredLeases(ctx, f.ledger)
	if err != nil {
		return err
	}
	f.leasesRead = f.now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !maps.Equal(expired, f.expired) {
		f.expired = expired
		f.rebuild()
	}
	return nil
}

// readPending adds the runs in f.pending. After an error, the unread ones remain there.
func (f *Fleet) readPending(ctx context.Context) error {
	for ; len(f.pending) > 0; f.pending = f.pending[1:] {
		rec, err := f.ledger.RunAt(ctx, f.pending[0])
		switch {
		case errors.Is(err, ledger.ErrNoRun): // one damaged record must not hide all later runs
		case err != nil:
			return err
		case service.IsTaskRun(rec):
			f.add(rec)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending, f.loaded = nil, f.seq != 0
	return nil
}

// add updates the state with a finished run.
func (f *Fleet) add(rec record.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range rec.Targets {
		key := targetTask{Target: t.Name, Task: schedule.Name(t.Policy, t.Task)}
		results := f.results[key]
		results.add(rec, t)
		entry := f.targets[t.Name]
		if f.loaded && entry != nil && !entry.otherHost {
			f.runs[RunKind{key.Task, run.RecordedOutcome(rec, t)}]++
			if t.ReadBack != nil {
				results.bytesFreed += t.ReadBack.BytesFreed
			}
		}
		f.results[key] = results // also if it is not configured, because a reload may add it
		if entry == nil {
			continue
		}
		// Move only this target, so that a query during the nightly runs does not have to
		// sort the whole fleet.
		i, _ := slices.BinarySearchFunc(f.sorted, entry.state, compareTargets)
		f.sorted = slices.Delete(f.sorted, i, i+1)
		f.totals.add(entry.state, -1)
		f.evaluate(t.Name, entry)
		i, _ = slices.BinarySearchFunc(f.sorted, entry.state, compareTargets)
		f.sorted = slices.Insert(f.sorted, i, entry.state)
	}
}

// rebuild evaluates and sorts all targets.
func (f *Fleet) rebuild() {
	f.sorted, f.totals, f.rebuildAt = nil, FleetTotals{Health: map[Health]int{}}, time.Time{}
	for _, health := range Healths {
		f.totals.Health[health] = 0
	}
	for name, entry := range f.targets {
		f.evaluate(name, entry)
		f.sorted = append(f.sorted, entry.state)
	}
	slices.SortFunc(f.sorted, compareTargets)
}

// evaluate sets the state of a target and adds it to the totals.
func (f *Fleet) evaluate(name string, entry *fleetEntry) {
	now := f.now()
	entry.state = &FleetTarget{Name: name, Platform: entry.platform, OtherHost: entry.otherHost, Tasks: make([]FleetTask, len(entry.tasks))}
	for i, s := range entry.tasks {
		key := targetTask{Target: name, Task: s.task.Name()}
		task := newFleetTask(s.task, f.results[key], f.expired[key], s.since, now)
		entry.state.Tasks[i] = task
		if !now.After(task.Deadline) && (f.rebuildAt.IsZero() || task.Deadline.Before(f.rebuildAt)) {
			f.rebuildAt = task.Deadline
		}
	}
	entry.state.summarize()
	f.totals.add(entry.state, 1)
}

func compareTargets(a, b *FleetTarget) int {
	return cmp.Or(compareHealth(a.Health, b.Health), strings.Compare(a.Name, b.Name))
}
