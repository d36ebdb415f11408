// Package prune deletes archived copies of segments from the stores once no recovery
// requires them. It does not delete anything on the target itself.
package prune

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Task is the task name and the mode of a prune in the ledger.
const Task = "prune"

// Options configures a prune. If Env.Gate is in plan mode, the prune is a dry run, which
// needs no ledger.
type Options struct {
	operation.Env
	Target mq.Target
	// Store limits the prune to one store. If it is empty, all stores are pruned.
	Store string
	// Record, if set, is the initial record of a scheduled prune. Run adds an action for
	// each eligible copy. It finishes the record and stores it in the ledger only if it
	// starts to delete.
	Record *record.Record
	// CheckConfig, if set, is called before the first deletion. An error prevents all.
	CheckConfig func() error
}

// ErrRangesUnknown means that no copy can be pruned, because it is unknown which ranges
// of the log a recovery requires.
var ErrRangesUnknown = errors.New("cannot prune: the log ranges required for recovery are unknown")

// Run deletes from the stores, oldest first, the copies that precede every required range
// of the log. A range is required by:
//   - restart and media recovery;
//   - a data backup that an operator has noted;
//   - a backup queue manager that has not yet replayed it;
//   - a hold.
//
// Run returns the decision for each copy. The error wraps [ErrRangesUnknown],
// [*ledger.LeaseHeldError] or [operation.ErrNoLedger], or comes from the connection, a
// store, the ledger or the context.
func Run(ctx context.Context, opts Options) ([]store.PruneDecision, error) {
	if drivers.For(opts.Target).Info().Migrates { // z/OS migrates its logs instead of using stores
		return nil, fmt.Errorf("pruning the copies of %s: %w", opts.Target, connect.ErrNoStores)
	}
	p := &pruner{opts}
	if p.Record == nil {
		p.Record = new(p.NewRecord(p.Target, Task))
	}
	if opts.Gate.Mode() != connect.Apply {
		ranges, locate, err := p.requiredRanges(ctx)
		if err != nil {
			return nil, err
		}
		return p.decide(ctx, locate, ranges)
	}
	if opts.Ledger == nil {
		return nil, operation.ErrNoLedger
	}
	// Take the same lease as an apply, so that nothing else changes the target meanwhile.
	lease, err := p.LockTarget(ctx, opts.Target.Name, Task)
	if err != nil {
		return nil, fmt.Errorf("pruning the copies of %s: %w", opts.Target, err)
	}
	leaseCtx, stop := lease.Context(ctx)
	defer stop()
	var decisions []store.PruneDecision
	watched, watch, err := p.Watch(leaseCtx, opts.Target, true /* removesLog */)
	if err == nil {
		decisions, err = p.prune(watched, lease)
		if request := operation.StopRequested(watched); request != nil && err != nil {
			p.Log.Warn("the prune stopped early; a later one continues", "target", opts.Target.Name, "why", request.Reason)
			err = nil // the site did nothing wrong
		}
		watch.Stop()
	}
	outcome := operation.Applied
	if err != nil {
		outcome = operation.Failed
	}
	p.ReleaseLease(ctx, lease, outcome)
	return decisions, err
}

// pruner holds the state of one prune.
type pruner struct {
	Options
}

// requiredRanges observes the target and returns its required ranges and a function that
// locates copies in its log. It fails if the ledger does not know the runs that made the
// copies, because that ledger may lack their holds and notes.
func (p *pruner) requiredRanges(ctx context.Context) ([]recovery.RequiredRange, store.EndFunc, error) {
	problems, err := new(operation.LedgerCheck).Findings(ctx, p.Env, p.Target)
	if err != nil {
		return nil, nil, err
	}
	if len(problems) > 0 {
		return nil, nil, fmt.Errorf("%w: %s", ErrRangesUnknown, problems[0].Text)
	}
	var snap snapshot.Snapshot
	var observeErr error
	err = p.Observe(ctx, p.Target, func(cache *querycache.Cache) {
		snap, observeErr = snapshot.Take(ctx, cache.View(), p.Target, platform.Retention{})
	})
	if err := errors.Join(err, observeErr); err != nil {
		return nil, nil, err
	}
	if why := snap.IncompleteReason(); why != "" {
		return nil, nil, fmt.Errorf("%s: %w: %s", p.Target.Name, ErrRangesUnknown, why)
	}
	inv := snap.Inventories[0]
	if why := unreliablePointsReason(inv); why != "" {
		return nil, nil, fmt.Errorf("%s: %w: %s", p.Target.Name, ErrRangesUnknown, why)
	}
	return inv.Required, copyLocator(inv, snap.Identity), nil
}

// unreliablePointsReason returns why the recovery points are not reliable enough to
// prune, or "" if they are reliable. Points read from the queue manager's error log are
// used only if a policy explicitly permits it, and a prune runs without a policy.
func unreliablePointsReason(inv recovery.Inventory) string {
	known := make(map[recovery.RangeKind]bool)
	for _, required := range inv.Required {
		if required.FromErrorLog {
			return fmt.Sprintf("the %s point, %s, is known only from the error log (%s)", required.Kind, required.Name, required.Source)
		}
		known[required.Kind] = true
	}
	// On IBM i, MQ may report only the older of the restart and media recovery points
	// (recovery.Published). That covers both, so it is sufficient on its own.
	if !known[recovery.Published] && (!known[recovery.Restart] || !known[recovery.Media]) {
		return "the restart or media recovery point is unknown"
	}
	return ""
}

// decide returns the decision for each copy, and adds the planned deletions to p.Record.
func (p *pruner) decide(ctx context.Context, locate store.EndFunc, ranges []recovery.RequiredRange) ([]store.PruneDecision, error) {
	var all []store.PruneDecision
	for _, backend := range p.prunableStores() {
		var entries []store.Entry
		for entry, err := range backend.Entries(ctx, p.Target.ManagerName()) {
			if err != nil {
				return all, err
			}
			entries = append(entries, entry)
		}
		all = append(all, store.PlanPrune(entries, locate, ranges...)...)
	}
	p.addActions(all)
	return all, nil
}

// prunableStores returns the selected stores that support pruning.
func (p *pruner) prunableStores() []store.Pruner {
	var list []store.Pruner
	for _, name := range slices.Sorted(maps.Keys(p.Backends)) {
		if backend, ok := p.Backends[name].Pruner(); ok && (p.Store == "" || p.Store == name) {
			list = append(list, backend)
		}
	}
	return list
}

// prune deletes the copies that are not required. It records the planned deletions in the
// ledger first, and their results afterwards.
func (p *pruner) prune(ctx context.Context, lease *operation.Lease) ([]store.PruneDecision, error) {
	ranges, locate, err := p.requiredRanges(ctx)
	if err != nil {
		return nil, err
	}
	planned, err := p.decide(ctx, locate, ranges)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(planned, func(decision store.PruneDecision) bool { return decision.Eligible }) {
		return planned, nil
	}
	if p.CheckConfig != nil {
		if err := p.CheckConfig(); err != nil {
			return nil, err
		}
	}
	if err := p.Ledger.BeginRun(ctx, *p.Record); err != nil {
		return nil, err
	}
	var all []store.PruneDecision
	for _, backend := range p.prunableStores() {
		decisions, pruneErr := backend.Prune(ctx, p.Target.ManagerName(), locate, lease.CheckQuickly, ranges...)
		all = append(all, decisions...)
		if pruneErr != nil {
			err = errors.Join(err, pruneErr)
		}
	}
	p.finishRecord(p.Record, all, err)
	return all, errors.Join(err, p.Ledger.FinishRun(context.WithoutCancel(ctx), *p.Record))
}

func (p *pruner) addActions(decisions []store.PruneDecision) {
	t := &p.Record.Targets[0]
	for _, decision := range decisions {
		if decision.Eligible {
			t.Actions = append(t.Actions, record.Action{
				ID: fmt.Sprintf("prune-%d", len(t.Actions)+1), Kind: string(plugins.KindDelete), Object: copyName(decision.Entry.Copy),
				QueueManager: p.Target.ManagerName(), After: []string{}, Reason: decision.Reason, Outcome: string(plugins.Planned),
			})
		}
	}
}

// copyName describes a copy by its segment, store and checksum.
func copyName(c recovery.Copy) string {
	return fmt.Sprintf("%s in store %s, SHA-256 %s", c.Segment, c.Store, c.SHA256)
}

// SegmentOf returns the segment whose copy an action of a prune deletes.
func SegmentOf(action record.Action) string {
	segment, _, _ := strings.Cut(action.Object, " in store ")
	return segment
}

// finishRecord stores the outcome of each deletion, and of the whole prune, in rec.
func (p *pruner) finishRecord(rec *record.Record, decisions []store.PruneDecision, err error) {
	deleted := make(map[string]bool)
	for _, decision := range decisions {
		deleted[copyName(decision.Entry.Copy)] = decision.Removed
	}
	actions := rec.Targets[0].Actions
	for i := range actions {
		actions[i].Outcome, actions[i].Evidence = string(plugins.Done), "deleted from the store"
		if !deleted[actions[i].Object] {
			actions[i].Outcome, actions[i].Evidence = string(plugins.Skipped), "not deleted"
		}
	}
	rec.Run.Outcome = operation.Applied
	if err != nil {
		rec.Run.Outcome, rec.Targets[0].Error = operation.Failed, err.Error()
	}
	rec.Run.Finished = p.Now().Format(time.RFC3339)
}

// copyLocator returns a function that finds the log position at which a copy ends. If the
// inventory lists both the copy and its segment, that is the end of the segment. Any
// other extent of the same log is located by its number, because each extent counts as
// one position: S0000100.LOG is 15 positions before a current extent S0000115.LOG. The
// function returns false for all other copies, including an extent that may belong to
// another log.
func copyLocator(inv recovery.Inventory, identity platform.LogIdentity) store.EndFunc {
	segments := make(map[recovery.SegmentID]recovery.Segment, len(inv.Segments))
	var current *recovery.Segment
	for i, s := range inv.Segments {
		segments[s.ID] = s
		if s.State == recovery.Current {
			current = &inv.Segments[i]
		}
	}
	inInventory := make(map[observe.CopyKey]bool, len(inv.Copies))
	for _, c := range inv.Copies {
		inInventory[observe.KeyOf(c)] = true
	}
	return func(c recovery.Copy) (recovery.Position, bool) {
		_, number, err := mq.ParseExtent(c.Segment.Name)
		isExtent := err == nil
		// An incarnation identifies one log of a queue manager; re-creating the log
		// starts a new one.
		if same, known := identity.SameLog(c.Incarnation, inv.Incarnation, c.Segment.Name); isExtent && (!same || !known) {
			return 0, false // extent names repeat in every log
		}
		if s, ok := segments[c.Segment]; ok && inInventory[observe.KeyOf(c)] {
			return s.To, true
		}
		if current == nil || !isExtent {
			return 0, false
		}
		_, currentNumber, err := mq.ParseExtent(current.ID.Name)
		if err != nil {
			return 0, false
		}
		position := int64(current.From) + int64(mq.ExtentDistance(currentNumber, number))
		return recovery.Position(max(position, 1)), position > 0
	}
}
