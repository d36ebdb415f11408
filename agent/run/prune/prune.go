// Package prune deletes archived copies of segments from the stores once no recovery
// requires them. It does not delete anything on the target itself.
package prune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Task is the task name and the mode of a prune in the ledger.
const Task = ledger.PruneMode

// Options configures a prune. If Env.Gate is in plan mode, the prune is a dry run, which
// needs no ledger.
type Options struct {
	operation.Env
	Target mq.Target
	// Store limits the prune to one store. If it is empty, all the target's stores are pruned.
	Store string
	// ReadsAnything is like Env.ReadsStore, and also selects the stores of documents.
	ReadsAnything operation.StoreFilter
	// SameName has the other configured targets whose queue managers have the name of this one.
	SameName []string
	// Record, if set, is the initial record of a scheduled prune. Run adds an action for
	// each copy to delete. It finishes the record and stores it in the ledger only if it
	// starts to mark or delete.
	Record *record.Record
	Lease  *operation.Lease // under which an agent has claimed that scheduled prune
	// Policy, if set, is the policy whose schedule has caused a [RunRetired].
	Policy string
	// Suspension, if set, names a mistake in the configuration because of which all copies are kept.
	Suspension string
	// CheckConfig, if set, is called before the first mark or deletion. An error prevents all.
	CheckConfig func() error

	seenGiveUp recovery.GiveUp // by which the prune has decided
}

// ErrRangesUnknown means that no copy can be pruned, because it is unknown which ranges
// of the log a recovery requires.
var ErrRangesUnknown = errors.New("cannot prune: the log ranges required for recovery are unknown")

// ErrNotApplicable means that the target is healthy, but has no required ranges on this host.
var ErrNotApplicable = fmt.Errorf("%w on a standby and for a circular log; for a standby, prune on the host of the active instance", ErrRangesUnknown)

// Step is what a prune does with a copy.
type Step string

// The steps.
const (
	Keep   Step = "keep"
	Mark   Step = ledger.MarkVerdict
	Wait   Step = "wait" // it is marked, and its grace period has not ended
	Delete Step = "delete"
	Unmark Step = "unmark"
)

// Decision is the step for one copy.
type Decision struct {
	Copy        recovery.Copy `json:"copy"`
	Document    string        `json:"document,omitempty"` // NAME@VERSION, unless the copy is of a segment
	Step        Step          `json:"step"`
	Reason      string        `json:"reason"`
	DeleteAfter time.Time     `json:"delete_after,omitzero"` // end of the grace period; zero for a copy that neither has nor gets a mark
	Done        bool          `json:"done"`                  // the store was changed
	// Versioning is set for a deletion that may free no space.
	Versioning store.Versioning `json:"versioning,omitempty"`
	// Cause is set if Reason quotes a problem of the copy.
	Cause store.Cause `json:"-"`

	end   recovery.Position
	store store.Pruner
	err   error // of the attempt to change the store
}

// Name returns the name of the segment or the version.
func (d Decision) Name() string { return cmp.Or(d.Document, d.Copy.Segment.String()) }

// Run marks the copies that precede every required range of the log, and deletes those of
// them that an earlier prune marked at least a grace period ago. A range is required by:
//   - restart and media recovery;
//   - the recovery window of any task on a target with that log, one that applies have promised, or the lack of any;
//   - a data backup that an operator has noted;
//   - a backup queue manager that has not yet replayed it;
//   - a hold.
//
// It also deletes what is due of a retired queue manager that had the target's name.
//
// Run returns the decision for each copy. The error wraps [ErrRangesUnknown],
// [*ledger.LeaseHeldError] or [operation.ErrNoLedger], or comes from the connection, a
// store, the ledger or the context.
func Run(ctx context.Context, opts Options) ([]Decision, error) {
	if drivers.TraitsOf(opts.Target.Platform).Migrates {
		return nil, fmt.Errorf("pruning the copies of %s: %w", opts.Target, connect.ErrNoStores)
	}
	ctx = opts.RememberCopies(ctx)
	p := &opts
	if p.Record == nil {
		p.Record = new(p.NewRecord(p.Target, Task))
	}
	now, err := p.AgentTime(ctx, p.Target)
	if err != nil {
		return nil, err
	}
	if opts.Gate.Mode() != connect.Apply {
		return p.decide(ctx, now)
	}
	if opts.Ledger == nil {
		return nil, operation.ErrNoLedger
	}
	return p.underLease(ctx, Task, func(ctx context.Context, lease *operation.Lease) ([]Decision, error) {
		decisions, err := p.decide(ctx, now)
		if err != nil || !hasChanges(decisions) {
			return decisions, err
		}
		if slices.ContainsFunc(decisions, func(d Decision) bool { return d.Step == Delete }) { // no give-up can then be taken back
			if err := p.Ledger.CompleteGiveUps(ctx, p.Target.Name, p.seenGiveUp, p.ID, p.Owner()); err != nil {
				return decisions, err
			}
		}
		return decisions, p.performAll(ctx, lease, decisions, now)
	})
}

// underLease calls change with the same lease as an apply, so that nothing else changes the
// target meanwhile. A new hold or note, or a restore, stops it.
func (p *Options) underLease(ctx context.Context, task string, change func(context.Context, *operation.Lease) ([]Decision, error)) ([]Decision, error) {
	ctx, lock, err := p.Lock(ctx, p.Target, operation.ApplyTask, task, true /* deletes */)
	if err != nil {
		return nil, fmt.Errorf("changing the copies of %s: %w", p.Target.Name, err)
	}
	decisions, err := change(ctx, lock.Lease)
	if request := operation.StopRequested(ctx); request != nil {
		p.Log.Warn("the prune stopped early; a later one continues", "target", p.Target.Name, "reason", request.Reason)
		err = unlessStopped(ctx, err)
	}
	outcome := record.Done
	if err != nil {
		outcome = record.Failed
	}
	lock.Unlock(ctx, outcome)
	return decisions, err
}

// unlessStopped returns nil for an error that a request to stop caused.
func unlessStopped(ctx context.Context, err error) error {
	if request := operation.StopRequested(ctx); request != nil && (errors.Is(err, context.Canceled) || errors.Is(err, request)) {
		return nil
	}
	return err
}

// observe returns a snapshot that is reliable enough to prune. In an apply, it first removes
// the marks from the copies that are needed, which is safe on any evidence.
func (p *Options) observe(ctx context.Context) (snap snapshot.Snapshot, unmarked []store.Entry, err error) {
	instances, err := p.Instances(ctx, p.Target)
	if err != nil {
		return snap, nil, err
	}
	for _, instance := range instances {
		p.Target.RecoveryWindow = max(p.Target.RecoveryWindow, instance.RecoveryWindow)
		if instance.IsLeftAlone {
			p.Suspension = instance.LeftAloneFinding(p.Target).Message
		}
	}
	snap, err = p.Snapshot(ctx, p.Target, platform.Retention{})
	if err != nil {
		return snap, nil, err
	}
	if snap.IsStandby() || slices.ContainsFunc(snap.Inventories, recovery.Inventory.IsCircular) {
		return snap, nil, fmt.Errorf("%s: %w", p.Target.Name, ErrNotApplicable)
	}
	if p.Gate.Mode() == connect.Apply {
		unmarked = p.MarkedButNeeded(ctx, p.Target, snap)
		if err := p.UnmarkAll(ctx, unmarked); err != nil {
			return snap, nil, err
		}
	}
	problems, err := new(operation.LedgerCheck).Findings(ctx, p.Env, p.Target)
	if err != nil {
		return snap, nil, err
	}
	misplaced, err := p.CheckLocation(ctx, p.Target, snap)
	if err != nil {
		return snap, nil, err
	}
	problems = append(problems, misplaced...)
	if len(problems) > 0 {
		return snap, nil, fmt.Errorf("%w: %s", ErrRangesUnknown, problems[0].Message)
	}
	if why := snap.UnreliableRangesReason(); why != "" {
		return snap, nil, fmt.Errorf("%s: %w: %s", p.Target.Name, ErrRangesUnknown, why)
	}
	return snap, unmarked, nil
}

// decide returns the decision for each copy, and adds the planned deletions to p.Record.
func (p *Options) decide(ctx context.Context, now time.Time) ([]Decision, error) {
	retired, err := p.decidePredecessor(ctx, now)
	if err != nil { // the current log is pruned all the same
		p.Log.Warn("keeping the copies of the retired queue manager of this name", "target", p.Target.Name, "reason", err)
	}
	all, err := p.decideByNeed(ctx, now)
	if err != nil && (len(retired) == 0 || !errors.Is(err, ErrNotApplicable)) {
		return nil, err
	}
	isRetired := make(map[recovery.Copy]bool)
	for _, d := range retired {
		isRetired[d.Copy] = true
	}
	all = slices.DeleteFunc(all, func(d Decision) bool { return isRetired[d.Copy] })
	all = append(all, retired...)
	for i, d := range all {
		if p.Suspension != "" && (d.Step == Mark || d.Step == Delete) {
			all[i] = Decision{Copy: d.Copy, Document: d.Document, Step: Keep, Reason: p.Suspension}
		}
	}
	p.addActions(all)
	return all, nil
}

// decideByNeed compares each copy with the required ranges of the log. It fails if a manifest is
// unreadable, because that manifest could describe any segment.
func (p *Options) decideByNeed(ctx context.Context, now time.Time) ([]Decision, error) {
	snap, unmarked, err := p.observe(ctx)
	if err != nil {
		return nil, err
	}
	p.seenGiveUp = recovery.GiveUpOf(snap.Inventories)
	wasUnmarked := make(map[recovery.Copy]bool)
	for _, entry := range unmarked {
		wasUnmarked[entry.Copy] = true
	}
	var all []Decision
	for _, name := range p.StoresOf(ctx, p.Target) {
		backend, ok := p.Backends[name].Pruner()
		if !ok || p.Store != "" && p.Store != name {
			continue
		}
		versioning := sync.OnceValue(func() store.Versioning { return backend.Versioning(ctx) })
		for entry, err := range backend.Entries(ctx, p.Target.ManagerName()) {
			if err != nil {
				return nil, err
			}
			need := snap.NeedOf(entry.Copy)
			if need.Obsolete && p.Target.LacksWindow && snap.Inventories[0].NeedsWindow() {
				need = snapshot.Need{Reason: recovery.KeptWithoutWindow.Explanation, End: need.End}
			}
			d := decideCopy(backend, entry, need, now)
			if wasUnmarked[entry.Copy] {
				d.Step = Unmark
				d.Done = true
			}
			if d.Step == Delete {
				d.Versioning = versioning()
			}
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b Decision) int {
		return cmp.Or(strings.Compare(a.Copy.Store, b.Copy.Store), cmp.Compare(a.end, b.end), strings.Compare(a.Copy.Opened, b.Copy.Opened))
	})
	return all, nil
}

func decideCopy(backend store.Pruner, entry store.Entry, need snapshot.Need, now time.Time) Decision {
	d := Decision{Copy: entry.Copy, Step: Keep, Reason: need.Reason, DeleteAfter: entry.DeleteAfter, end: need.End, store: backend}
	isMarked := !entry.DeleteAfter.IsZero()
	switch {
	case need.Required && isMarked && entry.IsTrusted:
		d.Step = Unmark
	case entry.Problem != nil:
		d.Reason = fmt.Sprintf("it is not verified and is kept for inspection: %v", entry.Problem)
		d.Cause = store.CauseOf(entry.Copy.Store, entry.Problem)
	case !need.Obsolete:
	case entry.Unauthenticated:
		d.Reason = "it is not authenticated; " + store.AdoptionAdvice(entry.Copy.Store)
	case entry.Manifest.IsDue(backend.GracePeriod(), now):
		d.Step = Delete
	case isMarked:
		d.Step = Wait
	default:
		d.Step = Mark
		d.DeleteAfter = entry.Manifest.MarkTime(now).Add(backend.GracePeriod())
	}
	return d
}

func hasChanges(decisions []Decision) bool {
	return slices.ContainsFunc(decisions, func(d Decision) bool { return d.Step == Mark || d.Step == Delete })
}

// performAll changes the stores. It records the planned deletions in the ledger first, and
// their results afterwards.
func (p *Options) performAll(ctx context.Context, lease *operation.Lease, decisions []Decision, now time.Time) error {
	if p.CheckConfig != nil {
		if err := p.CheckConfig(); err != nil {
			return err
		}
	}
	change := operation.Change{
		Journal: operation.RunJournal{Env: p.Env, Record: p.Record, Lease: p.Lease},
		Act: func(ctx context.Context) ([]sdk.Result, error) {
			var err error
			for _, step := range []Step{Unmark, Delete, Mark} { // a mark needs space in the store
				err = errors.Join(err, perform(ctx, lease, decisions, step, now))
			}
			if err != nil {
				p.Record.Targets[0].CutShortBy = operation.CutShortBy(ctx)
			}
			return deletionResults(decisions), err
		},
	}
	_, err := change.Perform(ctx)
	return err
}

// perform carries out one kind of step, oldest copy first. In each store it stops at the
// first failure, so that the remaining copies have no gap.
func perform(ctx context.Context, lease *operation.Lease, decisions []Decision, step Step, now time.Time) error {
	var errs []error
	stopped := make(map[string]bool) // by store
	for i := range decisions {
		d := &decisions[i]
		if d.Step != step || d.Done || stopped[d.Copy.Store] {
			continue
		}
		err := context.Cause(ctx)
		if err == nil {
			err = lease.CheckQuickly(ctx)
		}
		if err != nil {
			errs = append(errs, unlessStopped(ctx, err))
			break
		}
		switch step {
		case Delete:
			err = d.store.Prune(ctx, d.Copy, now)
		case Unmark:
			err = d.store.Unmark(ctx, d.Copy)
		default:
			err = d.store.Mark(ctx, d.Copy, now)
		}
		d.err = err
		d.Done = err == nil
		stopped[d.Copy.Store] = err != nil
		errs = append(errs, unlessStopped(ctx, err))
	}
	return errors.Join(errs...)
}

func (p *Options) addActions(decisions []Decision) {
	t := &p.Record.Targets[0]
	for _, d := range decisions {
		switch d.Step {
		case Delete:
			t.Actions = append(t.Actions, record.Action{
				ID: fmt.Sprintf("prune-%d", len(t.Actions)+1), Kind: sdk.KindDelete,
				Object: d.Name(), Store: d.Copy.Store, SHA256: d.Copy.SHA256, Bytes: d.Copy.Bytes,
				QueueManager: p.Target.ManagerName(), DependsOn: []string{}, Reason: d.Reason, Outcome: sdk.Planned,
			})
		case Mark:
			t.Objects = append(t.Objects, record.Object{
				Kind: "copy", Name: d.Name(), Owner: d.Copy.Store, Verdict: string(Mark), Reason: d.Reason,
				Attributes: map[string]string{"sha256": d.Copy.SHA256, "delete_after": d.DeleteAfter.Format(time.RFC3339)},
			})
		case Keep, Wait, Unmark:
		}
	}
}

// deletionResults returns the results of the actions that addActions has added.
func deletionResults(decisions []Decision) []sdk.Result {
	var results []sdk.Result
	for _, d := range decisions {
		if d.Step != Delete {
			continue
		}
		result := sdk.Result{State: sdk.Done, Evidence: "deleted from store " + d.Copy.Store}
		switch {
		case d.err != nil && !errors.Is(d.err, store.ErrNotDue): // the manifest goes first, so the copy may be lost
			result = sdk.Result{State: sdk.Unknown, Evidence: d.err.Error()}
		case !d.Done:
			result = sdk.Result{State: sdk.Skipped, Evidence: "not deleted"}
		case d.Versioning != store.Unversioned:
			result.Evidence += "; " + d.Versioning.Effect()
		}
		results = append(results, result)
	}
	return results
}
