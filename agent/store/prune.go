package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/recovery"
)

// EndFunc returns the log position at which a copy of a segment ends, or false if the
// position is unknown. Positions increase with time and are comparable with
// recovery.RequiredRange.From.
//
// The caller supplies this function because the order of segments depends on the
// platform: extent numbers wrap at ten million, and journal receivers form a chain. A
// copy from before the log was re-created has no position.
type EndFunc func(recovery.Copy) (recovery.Position, bool)

// PruneDecision is the result of applying retention to one copy.
type PruneDecision struct {
	Entry    Entry             // the copy, as the store lists it
	End      recovery.Position // log position at which the copy ends; 0 if unknown
	Eligible bool              // no recovery needs the copy
	Reason   string            // human-readable
	Removed  bool              // set by [Repository.Prune]
}

// PlanPrune decides which copies of one queue manager are eligible for removal. The
// result is sorted oldest first, with unknown positions last. It has no side effects.
//
// A required range is a part of the log that must be kept: for a restart, for media
// recovery, for rolling a data backup forward, for replay by a backup queue manager, or
// because of a hold. A copy is eligible if it ends before every required range begins.
// Retention therefore depends on the oldest range, not on the age of the copy (IBM,
// "Managing log files" and "Taking a backup of queue manager data").
//
// No copy is eligible if there are no ranges, or if a range starts before all copies.
// Damaged copies and copies with an unknown position are kept for an administrator to
// inspect.
func PlanPrune(entries []Entry, end EndFunc, required ...recovery.RequiredRange) []PruneDecision {
	decisions := make([]PruneDecision, len(entries))
	for i, entry := range entries {
		decisions[i] = decidePrune(entry, end, required)
	}
	slices.SortStableFunc(decisions, func(a, b PruneDecision) int {
		if (a.End == 0) != (b.End == 0) {
			return cmp.Compare(b.End, a.End) // reversed, so that 0 (unknown) comes last
		}
		return cmp.Compare(a.End, b.End)
	})
	return decisions
}

func decidePrune(entry Entry, end EndFunc, required []recovery.RequiredRange) PruneDecision {
	position, known := end(entry.Copy)
	if !known {
		position = 0
	}
	decision := PruneDecision{Entry: entry, End: position}
	oldest := -1 // index of the required range that starts first; -1 if there is none
	for i, r := range required {
		if oldest < 0 || r.From < required[oldest].From {
			oldest = i
		}
	}
	switch {
	case entry.Problem != nil:
		decision.Reason = fmt.Sprintf("it is not verified and is kept for inspection: %v", entry.Problem)
	case !entry.Copy.Verified:
		decision.Reason = "it is not verified and is kept for inspection"
	case position == 0:
		decision.Reason = "its position in the log is unknown"
	case oldest < 0:
		decision.Reason = "the log range required for recovery is unknown"
	case position >= required[oldest].From:
		decision.Reason = "required for " + describeRange(required[oldest])
	default:
		decision.Eligible, decision.Reason = true, "older than the log required for "+describeRange(required[oldest])
	}
	return decision
}

func describeRange(r recovery.RequiredRange) string {
	text := r.Kind.String()
	if r.Kind == recovery.Hold {
		text = "a hold"
	}
	if r.Name != "" {
		text += " from " + r.Name
	}
	if r.Source != "" {
		text += " (" + r.Source + ")"
	}
	return text
}

// Prune removes the copies that [PlanPrune] selects, oldest first. It stops at the first
// failure, so the remaining copies have no gap. The required ranges must be up to date,
// because an operator may have registered an older backup, which needs more of the log.
// check is called before each removal, and its error ends the prune.
//
// Each copy is described by a manifest file. If any manifest is unreadable, Prune removes
// nothing, because that manifest could describe any segment.
func (r *Repository) Prune(ctx context.Context, queueManager string, end EndFunc, check func(context.Context) error, required ...recovery.RequiredRange) ([]PruneDecision, error) {
	if queueManager == "" {
		return nil, fmt.Errorf("store %s: pruning: no queue manager specified", r.name)
	}
	var entries []Entry
	var errs []error
	for entry, err := range r.Entries(ctx, queueManager) {
		if err != nil {
			errs = append(errs, err)
			continue
		}
		entries = append(entries, entry)
	}
	decisions := PlanPrune(entries, end, required...)
	if err := errors.Join(errs...); err != nil {
		return decisions, fmt.Errorf("store %s: pruning %s: deletion blocked: %w", r.name, queueManager, err)
	}
	for i := range decisions {
		if !decisions[i].Eligible {
			continue
		}
		if err := check(ctx); err != nil {
			return decisions, err
		}
		if err := r.Remove(ctx, decisions[i].Entry.Copy); err != nil {
			return decisions, err
		}
		decisions[i].Removed = true
	}
	return decisions, nil
}

// Remove durably removes a copy. The caller must ensure that no recovery needs it; see
// [PlanPrune].
//
// The manifest is removed first. If the removal is then interrupted, the copy is no longer
// listed, and the next process that writes to the directory completes the removal. Remove
// returns ErrNotFound if the copy is gone or has different content. If the manifest is
// unreadable, nothing is removed.
func (r *Repository) Remove(ctx context.Context, cp recovery.Copy) error {
	if err := r.remove(ctx, cp); err != nil {
		return fmt.Errorf("store %s: removing %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

func (r *Repository) remove(ctx context.Context, cp recovery.Copy) error {
	if _, ok := r.Pruner(); !ok {
		return ErrRemoveUnsupported
	}
	if _, err := r.manifestOf(ctx, cp); err != nil { // check first, because locking creates the directory
		return err
	}
	segment, err := r.storage.lock(ctx, identityOf(cp))
	if err != nil {
		return err
	}
	m, err := r.manifestOf(ctx, cp) // the copy may have been replaced meanwhile
	if err == nil {
		err = segment.remove(ctx, m)
	}
	return segment.unlock(err)
}
