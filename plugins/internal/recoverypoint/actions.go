package recoverypoint

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ActionBuilder builds a numbered list of actions on log segments.
type ActionBuilder struct {
	Store   string                          // destination of archive actions
	Object  func(recovery.SegmentID) string // returns a segment's full name, which the agent checks before acting
	Actions []sdk.Action                    // the actions added so far
}

// Add appends an action that waits for the actions in dependsOn, and returns its ID.
func (b *ActionBuilder) Add(kind sdk.Kind, segment recovery.Segment, reason string, dependsOn ...string) string {
	action := sdk.Action{
		ID:           fmt.Sprintf("%s-%d", kind, len(b.Actions)+1),
		QueueManager: segment.ID.QueueManager,
		Kind:         kind,
		Object:       b.Object(segment.ID),
		Segment:      segment.ID,
		Fingerprint:  segment.Fingerprint,
		DependsOn:    dependsOn,
		Reason:       reason,
	}
	if kind == sdk.KindArchive {
		action.Store = b.Store
	}
	b.Actions = append(b.Actions, action)
	return action.ID
}

// DeleteActions returns the actions that delete the eligible segments, oldest first.
// Each delete waits for the segment's archive action, if any, and for the previous
// delete, so that a failure never leaves a gap in the log. Archive actions wait for
// nothing and can run in parallel.
func (b ActionBuilder) DeleteActions(manager recovery.ManagerDecision) []sdk.Action {
	count := 0
	for _, verdict := range manager.Verdicts {
		if verdict.Kind.Deletes() {
			count++
		}
	}
	b.Actions = slices.Grow(b.Actions, count)
	previous := ""
	for i, verdict := range manager.Verdicts {
		if !verdict.Kind.Deletes() {
			continue
		}
		segment := manager.Inventory.Segments[i]
		var dependsOn []string
		if verdict.Kind == recovery.ArchiveDelete {
			dependsOn = append(dependsOn, b.Add(sdk.KindArchive, segment, verdict.Explanation))
		}
		if previous != "" {
			dependsOn = append(dependsOn, previous)
		}
		previous = b.Add(sdk.KindDelete, segment, verdict.Explanation, dependsOn...)
	}
	return b.Actions
}
