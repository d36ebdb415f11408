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
	for _, p := range inv.Backups.Past {
		if p.Promised {
			return recovery.SegmentID{QueueManager: inv.QueueManager, Library: p.Library, Name: p.Segment}, true
		}
	}
	return recovery.SegmentID{}, false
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
		r.Log.Warn("the recovery window has more of the log; to roll a restored backup forward, restore with --needed", "target", r.Target.Name)
		return wanted, nil
	}
	space, err := r.LogSpace(ctx, r.Target)
	if err != nil {
		return union(restorable, wanted, window), nil // checkRoom warns
	}

	queueBytes := snap.QueueFileRoom(r.Disks(ctx, r.Target))
	checkFrom := func(first int) error {
		sizes := r.plannedSizes(snap, union(restorable, wanted, window[first:]))
		return snap.CheckRoomToRollForward(space, sizes, max(snap.MinReserve, snapshot.RestartSegments), queueBytes)
	}
	lack := checkFrom(0)
	if lack == nil {
		return union(restorable, wanted, window), nil
	}
	first := sort.Search(len(window), func(i int) bool { return checkFrom(i) == nil })
	result := Result{
		Segment: window[0].id(), State: sdk.Skipped, DoesNotFit: true,
		Evidence: fmt.Sprintf("this log of the recovery window is not restored, because %v", lack),
	}
	if first > 1 {
		result.Last = window[first-1].id()
	}
	return union(restorable, wanted, window[first:]), []Result{result}
}

// addUsableSince completes the result for log that does not fit, if there is one. The time follows
// from the outcome of the other results, because a restore may stop early.
func addUsableSince(snap snapshot.Snapshot, results []Result) {
	i := slices.IndexFunc(results, func(r Result) bool { return r.DoesNotFit })
	if i < 0 {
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
		}
	}
	if since := snap.Inventories[0].UsableWith(restored); !since.IsZero() {
		results[i].UsableSince = since.Add(time.Minute - 1).Truncate(time.Minute).UTC() // an earlier time would promise too much
	}
}
