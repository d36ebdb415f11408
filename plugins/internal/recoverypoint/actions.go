package recoverypoint

import (
	"fmt"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ActionBuilder builds a numbered list of actions on log segments.
type ActionBuilder struct {
	Store   string                          // destination of archive actions
	Object  func(recovery.SegmentID) string // returns a segment's full name, which the agent checks before acting
	Actions []sdk.Action                    // the actions added so far

	extended int // the deletes that were added to the range of another
}

// Add appends an action that waits for the actions in dependsOn, and returns its ID.
func (b *ActionBuilder) Add(kind sdk.Kind, segment recovery.Segment, reason string, dependsOn ...string) string {
	action := sdk.Action{
		ID:           fmt.Sprintf("%s-%d", kind, len(b.Actions)+b.extended+1),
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
// nothing and can run in parallel. Consecutive deletes that wait for no archive action
// are one action with a range.
func (b ActionBuilder) DeleteActions(manager recovery.ManagerDecision) []sdk.Action {
	b.extended = sdk.CountSingles(b.Actions) - len(b.Actions)
	segments := manager.Inventory.Segments
	previous := ""
	for i := 0; i < len(segments); i++ {
		verdict := manager.Verdicts[i]
		if !verdict.Kind.Deletes() {
			continue
		}
		var dependsOn []string
		if verdict.Kind == recovery.ArchiveDelete {
			dependsOn = append(dependsOn, b.Add(sdk.KindArchive, segments[i], verdict.Explanation))
		}
		if previous != "" {
			dependsOn = append(dependsOn, previous)
		}
		isFirst := previous == "" // it depends on no delete, so a range would not be ordered
		previous = b.Add(sdk.KindDelete, segments[i], verdict.Explanation, dependsOn...)
		if count := countAlike(manager, i); count > 1 && !isFirst {
			previous = b.extend(segments[i:][:count])
			i += count - 1
		}
	}
	return b.Actions
}

// countAlike returns how many segments from index first on can be deleted as one range.
func countAlike(manager recovery.ManagerDecision, first int) int {
	verdict := manager.Verdicts[first]
	segments := manager.Inventory.Segments
	end := first + 1
	for verdict.Kind == recovery.Delete && end < len(segments) &&
		manager.Verdicts[end] == verdict && segments[end].ID.Library == segments[first].ID.Library {
		end++
	}
	return end - first
}

// extend makes the last action delete a range of segments, of which its own is the first. It
// returns the ID of the last delete.
func (b *ActionBuilder) extend(segments []recovery.Segment) string {
	action := &b.Actions[len(b.Actions)-1]
	action.Range = sdk.RangeOf(segments)
	b.extended += len(segments) - 1
	return action.At(len(segments) - 1).ID
}
