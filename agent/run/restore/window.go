package restore

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// firstPromised returns the oldest segment of the backups that were last reported as usable.
func firstPromised(snap snapshot.Snapshot) (recovery.SegmentID, bool) {
	inv := snap.Inventories[0]
	points := inv.Backups.PromisedPoints()
	if len(points) == 0 {
		return recovery.SegmentID{}, false
	}
	return recovery.SegmentID{QueueManager: inv.QueueManager, Library: points[0].Library, Name: points[0].Segment}, true
}

// withWindow adds the newest log of the recovery window to the wanted segments, as far as it fits.
// Only an older backup needs that log, so it must leave the queue manager room to start, or to go
// on running, and room for the messages that the roll-forward brings back.
func (r *restorer) withWindow(ctx context.Context, snap snapshot.Snapshot, restorable, wanted []storedSegment) (all []storedSegment, skipped []Result) {
	inWindow := map[recovery.SegmentID]bool{}
	for _, s := range snap.Inventories[0].StoredWindow() {
		inWindow[s.ID] = true
	}
	for _, s := range wanted {
		delete(inWindow, s.id())
	}
	window := slices.DeleteFunc(slices.Clone(restorable), func(s storedSegment) bool { return s.position == 0 || !inWindow[s.id()] })
	if len(window) == 0 {
		return wanted, nil
	}
	if r.For != recovery.RangeUnknown {
		r.Log.Warn("the recovery window needs older log too; to roll a restored backup forward, restore with --needed", "target", r.Target.Name)
		return wanted, nil
	}
	if r.exportDir != "" { // the disk of the target sets no limit
		return union(restorable, wanted, window), nil
	}
	space, err := r.LogSpace(ctx, r.Target)
	if err != nil {
		return union(restorable, wanted, window), nil // checkRoom warns
	}

	checkFrom := func(first int, queueBytes int64) error {
		sizes := r.plannedSizes(snap, union(restorable, wanted, window[first:]))
		return snap.CheckRoomToRollForward(space, sizes, max(snap.MinReserve, snapshot.RestartSegments), queueBytes)
	}
	firstThatFits := func(queueBytes int64) int {
		return sort.Search(len(window), func(i int) bool { return checkFrom(i, queueBytes) == nil })
	}
	queueBytes := snap.QueueFileBytes(r.Disks(ctx, r.Target))
	first := firstThatFits(min(queueBytes, snap.MaxQueueFileRoom(space)))
	if first == 0 {
		return union(restorable, wanted, window), nil
	}
	lack := checkFrom(0, queueBytes) // without the limit, which grows with the disk
	result := Result{
		Segment: window[0].id(), State: sdk.Skipped, LimitsWindow: true,
		Evidence: fmt.Sprintf("this log of the recovery window is not restored, because %v", lack),
		Remedy:   "For an older backup, enlarge the disk and restore again.",
	}
	if first > 1 {
		result.Last = window[first-1].id()
	}
	if older := firstThatFits(0); older < first {
		result.Remedy += fmt.Sprintf("\nIf you know that the queues were nearly empty, use their room for more of the log:\n"+
			"  mqhk archive restore %s %s..%s\n  mqhk archive restore %[1]s --needed", r.Target.Name, window[older].id(), window[len(window)-1].id())
	}
	return union(restorable, wanted, window[first:]), []Result{result}
}

// missingFromWindow returns a result if log of a promised backup cannot be found. storeErr is the
// error, if any, of a missing or unreadable store. searchErr is any reason why a copy that
// exists may not have been found.
func missingFromWindow(snap snapshot.Snapshot, storeErr, searchErr error) []Result {
	if storeErr != nil {
		id, isPromised := firstPromised(snap)
		_, isPresent := snap.Segment(id)
		if isPromised && !isPresent && !snap.HasCopy(id) {
			return []Result{{Segment: id, State: sdk.Failed, Evidence: "inside the recovery window but not on the system; " + storeErr.Error()}}
		}
	}

	lost, next, isLost := snap.Inventories[0].WindowGap()
	if !isLost {
		return nil
	}
	result := Result{
		Segment: lost, State: sdk.Skipped, LimitsWindow: true,
		Evidence: "inside the recovery window, but readable neither on the system nor in a store",
		Remedy:   fmt.Sprintf("For an older backup, bring back the missing log before %s from your own backups, and restore again.", next),
	}
	if searchErr != nil {
		result.Evidence += "; " + searchErr.Error()
	}
	return []Result{result}
}

// addUsableSince completes the results that limit the recovery window. The time follows from the
// outcome of the other results, because a restore may stop early.
func addUsableSince(snap snapshot.Snapshot, results []Result) {
	if !slices.ContainsFunc(results, func(r Result) bool { return r.LimitsWindow }) {
		return
	}
	var restored []recovery.SegmentID
	for _, result := range results {
		switch result.State {
		case sdk.Failed: // it may be a damaged segment on the system, which every backup needs
			return
		case sdk.Done, sdk.Planned:
			restored = append(restored, result.Segment)
		default:
			if result.IsInPlace {
				restored = append(restored, result.Segment)
			}
		}
	}
	since := snap.Inventories[0].UsableWith(restored)
	for i, result := range results {
		if result.LimitsWindow && !since.IsZero() {
			results[i].UsableSince = since.Add(time.Minute - 1).Truncate(time.Minute).UTC() // an earlier time would promise too much
		}
	}
}
