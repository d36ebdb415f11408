// Package snapshot holds the agent's own observation of a target's log, and compares
// observations taken at different times.
package snapshot

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// Snapshot is the agent's own observation of a target, indexed by segment. It has one
// inventory (the list of a log's segments and of what recovery needs) per queue manager.
type Snapshot struct {
	platform.Snapshot
	Incarnations    platform.IncarnationComparer // tells whether two snapshots show the same log
	StablePositions bool                         // whether log positions from different snapshots can be compared, as on z/OS
	StartTime       string                       // start time of the queue manager; empty if unknown or not queried

	index      recovery.Index
	windowFrom recovery.Position // see [recovery.BackupHistory.NeededFrom]; of the first inventory
}

// Take observes a target through its platform driver and returns the snapshot.
func Take(ctx context.Context, querier mq.Querier, target mq.Target, retention platform.Retention) (Snapshot, error) {
	driver := drivers.For(target)
	observed, err := driver.Observe(ctx, querier, target, retention)
	if err != nil {
		return Snapshot{}, err
	}
	s := New(observed)
	s.Incarnations = driver
	s.StablePositions = driver.Traits().StablePositions
	return s, nil
}

// New returns a Snapshot that indexes a driver's observation by segment.
func New(observed platform.Snapshot) Snapshot {
	snap := Snapshot{Snapshot: observed, index: recovery.NewIndex(observed.Inventories)}
	if len(observed.Inventories) > 0 {
		snap.windowFrom = observed.Inventories[0].Backups.NeededFrom()
	}
	return snap
}

// Present yields the segments that are on the system, except copies of the BSDS.
func (snap Snapshot) Present() iter.Seq[*recovery.Segment] {
	return func(yield func(*recovery.Segment) bool) {
		for _, inv := range snap.Inventories {
			for i := range inv.Segments {
				if s := &inv.Segments[i]; s.State != recovery.Absent && s.State != recovery.BSDSCopy && !yield(s) {
					return
				}
			}
		}
	}
}

// SegmentsAreFiles reports whether the segments are files in snap.Directory, which can be read and
// compared with their copies. Other segments are saved and restored by commands.
func (snap Snapshot) SegmentsAreFiles() bool { return snap.Directory != "" }

// HasSegments reports whether any segment is on the system.
func (snap Snapshot) HasSegments() bool {
	for range snap.Present() {
		return true
	}
	return false
}

// ReadStartTime records the queue manager's start time, so that [Discontinuity] can
// detect a restart between two snapshots. It does nothing if StablePositions is set,
// because a restart then does not affect the comparison.
func (snap *Snapshot) ReadStartTime(ctx context.Context, querier mq.Querier, target mq.Target) {
	if !snap.StablePositions {
		snap.StartTime = observe.ReadStartID(ctx, querier, target)
	}
}

// IncompleteReason returns the text of the first blocking finding, which means that the
// list of segments is unreliable. It returns "" if there is none.
func (snap Snapshot) IncompleteReason() string { return snap.firstBlocking().Message }

// IncompleteReasonFor is like [Snapshot.IncompleteReason] for the log that has a segment. A doubt
// about one member of a group says nothing about the segments of the others, and one about the
// site's backups or about a store says nothing about any.
func (snap Snapshot) IncompleteReasonFor(id recovery.SegmentID) string {
	inventories := snap.Inventories
	if i := slices.IndexFunc(inventories, func(inv recovery.Inventory) bool { return inv.QueueManager == id.QueueManager }); i >= 0 {
		inventories = inventories[i : i+1]
	}
	for _, inv := range inventories {
		for _, f := range inv.Findings {
			if f.BlocksAllLog() && f.Code != finding.BackupUnusable {
				return f.Message
			}
		}
	}
	return ""
}

func (snap Snapshot) firstBlocking() finding.Finding {
	for _, inv := range snap.Inventories {
		for _, f := range inv.Findings {
			if f.BlocksDeletion {
				return f
			}
		}
	}
	return finding.Finding{}
}

// IsStandby reports whether another host has the active instance, and so looks after the
// log and its copies.
func (snap Snapshot) IsStandby() bool {
	return slices.ContainsFunc(snap.Inventories, recovery.Inventory.IsStandby)
}

// Segment returns a segment that is on the system.
func (snap Snapshot) Segment(id recovery.SegmentID) (recovery.Segment, bool) {
	for _, location := range snap.index.Find(id) {
		if s := snap.index.At(location); s.State != recovery.Absent {
			return *s, true
		}
	}
	return recovery.Segment{}, false
}

// NotDeletedReason verifies a deletion. It returns why the segment with the given ID does
// not count as deleted, or "" if it is deleted. fingerprint is the segment's fingerprint
// before the deletion, a text that tells it from other segments with the same name.
//
// If the name is still in use, the result depends on the platform:
//   - On z/OS (StablePositions), the segment still exists, whatever its fingerprint.
//   - IBM i reuses receiver names, so a receiver with another fingerprint is a new
//     receiver, and the old one counts as deleted.
//   - The name of an extent file reappears only through outside interference, so any file
//     with that name means that the extent does not count as deleted.
func (snap Snapshot) NotDeletedReason(id recovery.SegmentID, fingerprint string) string {
	current, ok := snap.Segment(id)
	switch {
	case ok && (snap.StablePositions || current.Fingerprint == fingerprint):
		return "it still exists"
	case !snap.SegmentsAreFiles():
		return ""
	case ok:
		return "it exists with a different fingerprint: " + current.Fingerprint
	case snap.Foreign[id.Name]:
		return "another file has its name"
	}
	return ""
}

// HasCopy reports whether a store has a verified copy of the segment.
func (snap Snapshot) HasCopy(id recovery.SegmentID) bool {
	_, ok := snap.VerifiedCopy(id)
	return ok
}

// VerifiedCopy returns a verified copy of the segment. It is offline only if there is no other.
func (snap Snapshot) VerifiedCopy(id recovery.SegmentID) (recovery.Copy, bool) {
	var offline recovery.Copy
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			switch {
			case c.Segment != id || !c.Verified:
			case c.Offline:
				offline = c
			default:
				return c, true
			}
		}
	}
	return offline, offline.Verified
}

// Baseline is what identifies the log of a snapshot, for [Discontinuity]. Its size does not
// depend on the length of the log.
type Baseline struct {
	inventories   []recovery.Inventory // without segments and copies
	realDirectory observe.DirectoryID
	startTime     string
}

// Baseline returns what a later snapshot is compared with.
func (snap Snapshot) Baseline() Baseline {
	baseline := Baseline{realDirectory: snap.RealDirectory, startTime: snap.StartTime}
	for _, inv := range snap.Inventories {
		reduced := recovery.Inventory{QueueManager: inv.QueueManager, Incarnation: inv.Incarnation, Required: inv.Required}
		baseline.inventories = append(baseline.inventories, reduced)
	}
	return baseline
}

// HasLog reports whether the log was observed.
func (b Baseline) HasLog() bool { return len(b.inventories) > 0 }

// Discontinuity returns why a later snapshot is not a continuation of an earlier one, or
// "" if it is. In a continuation:
//   - the queue managers are the same and have not been restarted;
//   - each has the same log, which is identified by the text in Inventory.Incarnation;
//   - the log directory leads to the same place;
//   - no recovery point (the log position at which a recovery starts) has moved back.
func Discontinuity(earlier Baseline, later Snapshot) string {
	if len(earlier.inventories) != len(later.Inventories) {
		return "the number of queue managers has changed"
	}
	if earlier.startTime != "" && later.StartTime != "" && earlier.startTime != later.StartTime {
		return fmt.Sprintf("the queue manager was restarted: its start time was %s and is now %s", earlier.startTime, later.StartTime)
	}
	for i, before := range earlier.inventories {
		after := later.Inventories[i]
		switch {
		case before.QueueManager != after.QueueManager:
			return fmt.Sprintf("queue manager %s responded instead of %s", after.QueueManager, before.QueueManager)
		case before.Incarnation != after.Incarnation && later.IncompleteReason() != "":
			return later.firstBlocking().Text(before.QueueManager) // missing data explains the difference
		case before.Incarnation != after.Incarnation:
			return fmt.Sprintf("the identity of %s has changed from %q to %q", before.QueueManager, before.Incarnation, after.Incarnation)
		}
		why := recovery.MovedBack(before, after)
		// On z/OS the names of active log data sets are reused, so compare the log
		// positions (RBAs) instead of the segment names.
		if later.StablePositions {
			why = RestartRegression(before, after)
		}
		if why != "" && len(later.Inventories) > 1 { // the caller names only the group
			return before.QueueManager + ": " + why
		}
		if why != "" {
			return why
		}
	}
	if later.ResolveErr != nil {
		return fmt.Sprintf("cannot resolve %s: %v", later.Directory, later.ResolveErr)
	}
	if earlier.realDirectory != later.RealDirectory && later.HasSegments() {
		return fmt.Sprintf("the log directory %s now leads to another directory", later.Directory)
	}
	return ""
}

// RestartRegression compares log positions, which on z/OS are the same in every snapshot. It
// returns a message if the restart point has moved back, and otherwise "". An unknown restart
// point is no regression, because it already blocks deletion.
func RestartRegression(earlier, later recovery.Inventory) string {
	for _, before := range earlier.Required {
		for _, after := range later.Required {
			if before.Kind == recovery.Restart && after.Kind == recovery.Restart && after.From < before.From {
				return fmt.Sprintf("the restart point moved back from the log at RBA %X to the log at RBA %X", before.From, after.From)
			}
		}
	}
	return ""
}

// Need says whether the observed log needs a stored copy. A copy that is neither required
// nor obsolete may belong to another log, and is left alone.
type Need struct {
	Required   bool // a recovery or a hold needs the copy, or may need it
	HeldOnly   bool // no recovery or note requires it
	WindowOnly bool // it is required only by a recovery window
	Obsolete   bool // it belongs to this log, and ends before every required range
	Reason     string
	End        recovery.Position // see [recovery.Place]
}

// NeedOf decides whether a copy is needed. That depends on the required ranges, not on the
// age of the copy (IBM, "Managing log files" and "Taking a backup of queue manager data").
// An obsolete copy may be pruned only if [Snapshot.UnreliableRangesReason] is also empty.
func (snap Snapshot) NeedOf(c recovery.Copy) Need {
	inv := snap.Inventories[0]
	place, isPlaced := snap.Locate(c)
	switch {
	case !snap.MayBeOfLog(c) && !isPlaced:
		return Need{Reason: "it belongs to another log or queue manager of this name"}
	case !inv.HasRecoveryPoints() || len(inv.Segments) == 0:
		return Need{Required: true, Reason: "the log that a recovery needs is unknown"}
	case !isPlaced:
		return Need{Reason: "its position in the log is unknown"}
	}
	need := Need{End: place.End, HeldOnly: true}
	oldest := inv.Required[0]
	for _, r := range inv.Required {
		if r.From == 1 && r.Name == "" { // a range over the whole log also covers what is older than the inventory
			r.From = 0
		}
		if r.From < oldest.From {
			oldest = r
		}
		if r.From <= place.End {
			need.Required = true
			need.HeldOnly = need.HeldOnly && r.Kind == recovery.Hold
		}
	}
	switch {
	case !need.Required && place.End >= snap.windowFrom:
		need.Required = true
		need.WindowOnly = true
		need.Reason = "required for the recovery window"
	case need.Required:
		need.Reason = "required for " + describeRange(oldest)
	case !place.Certain:
		need.Reason = "it may belong to another queue manager of this name"
	default:
		need.Obsolete = true
		need.Reason = "older than the log required for " + describeRange(oldest)
	}
	return need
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

// UnreliableRangesReason returns why the required ranges are not reliable enough to prune,
// or "". Points from the error log are used only if a policy permits it, and a prune runs
// without a policy.
func (snap Snapshot) UnreliableRangesReason() string {
	if why := snap.IncompleteReason(); why != "" {
		return why
	}
	for _, required := range snap.Inventories[0].Required {
		if required.FromErrorLog {
			return fmt.Sprintf("the %s point, %s, is known only from the error log (%s)", required.Kind, required.Name, required.Source)
		}
	}
	if !snap.Inventories[0].HasRecoveryPoints() {
		return "the restart or media recovery point is unknown"
	}
	return ""
}

// MayBeOfLog reports whether a copy may belong to the observed log. That is enough to keep or
// restore it, but not to prune it.
func (snap Snapshot) MayBeOfLog(c recovery.Copy) bool {
	return snap.Incarnations.SameLog(snap.Inventories[0].Incarnation, c.Incarnation, c.Segment.Name) != recovery.Different
}
