package report

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// sequence puts the actions of a plan in dependency order, and decides which of them may
// be submitted. It is used while the script is written: for each index from order, the
// caller asks blocker and then reports the result with setDone. An action that is
// commented out blocks all actions that depend on it.
type sequence struct {
	actions        []record.Action
	byID           map[string]int
	archiveActions map[segmentKey][]int // indexes of the actions that archive each segment
	done           []bool               // by action index: mqhk has performed it, or the script will
	firstBlocked   map[string]string    // by queue manager: object of the oldest delete that is not done
}

type segmentKey struct{ manager, object string }

func newSequence(plan record.Target) sequence {
	s := sequence{
		actions:        plan.Actions,
		byID:           map[string]int{},
		archiveActions: map[segmentKey][]int{},
		done:           make([]bool, len(plan.Actions)),
		firstBlocked:   map[string]string{},
	}
	for i, action := range plan.Actions {
		s.byID[action.ID] = i
		if kind := action.Kind; kind == sdk.KindArchive || kind == sdk.KindMarkArchived {
			key := segmentKey{action.QueueManager, action.Object}
			s.archiveActions[key] = append(s.archiveActions[key], i)
		}
	}
	return s
}

// dependencies returns the indexes of the actions that must be done before action i:
// those in its After list and, for a delete, those that archive the same segment. If the
// After list has an ID that is not in the plan, it is returned as unknownID.
func (s sequence) dependencies(i int) (indexes []int, unknownID string) {
	action := s.actions[i]
	for _, id := range action.DependsOn {
		j, ok := s.byID[id]
		if !ok {
			unknownID = id
			continue
		}
		indexes = append(indexes, j)
	}
	if action.Kind == sdk.KindDelete {
		indexes = append(indexes, s.archiveActions[segmentKey{action.QueueManager, action.Object}]...)
	}
	return indexes, unknownID
}

// order returns the action indexes in plan order, except that dependencies come first.
// Actions in a dependency cycle are rejected later by [sequence.blocker].
func (s sequence) order() []int {
	var result []int
	seen := make([]bool, len(s.actions))
	var visit func(i int)
	visit = func(i int) {
		if seen[i] {
			return
		}
		seen[i] = true
		dependencies, _ := s.dependencies(i)
		for _, j := range dependencies {
			visit(j)
		}
		result = append(result, i)
	}
	for i := range s.actions {
		visit(i)
	}
	return result
}

// blocker returns the reason why action i must not be submitted, or "". It relies on the
// earlier calls to setDone.
func (s sequence) blocker(i int) string {
	action := s.actions[i]
	state := outcomeOf(action)
	switch {
	case state == sdk.Done:
		return "mqhk has already done this."
	case state != sdk.Planned:
		return fmt.Sprintf("mqhk attempted or skipped this action (%s); check the system first.", state)
	case action.Command == "":
		return noCommandReason(action.Kind)
	}
	for _, text := range statements(action) {
		if reason := statementBlocker(mq.Language(action.Language), text); reason != "" {
			return reason
		}
	}
	dependencies, unknownID := s.dependencies(i)
	if unknownID != "" {
		return fmt.Sprintf("it depends on action %s, which is not in this plan.", unknownID)
	}
	for _, j := range dependencies {
		if !s.done[j] {
			return fmt.Sprintf("it depends on %s %s, which is not done and has no command above.", s.actions[j].Kind, s.actions[j].Object)
		}
	}
	return s.deleteBlocker(i)
}

// deleteBlocker returns the reason why action i, if it is a delete, must not be
// submitted, or "". Whatever dependencies the plan declares, a segment is not deleted
// while an older one remains.
func (s sequence) deleteBlocker(i int) string {
	action := s.actions[i]
	if action.Kind != sdk.KindDelete {
		return ""
	}
	if olderSegment := s.firstBlocked[action.QueueManager]; olderSegment != "" {
		return fmt.Sprintf("the delete of %s is not done, and older segments must be deleted first.", olderSegment)
	}
	return ""
}

// setDone records whether action i is done, either already by mqhk or by a command in the
// script. A delete that is not done blocks all later deletes for its queue manager.
func (s sequence) setDone(i int, done bool) {
	action := s.actions[i]
	s.done[i] = done
	if done || action.Kind != sdk.KindDelete {
		return
	}
	if s.firstBlocked[action.QueueManager] == "" {
		s.firstBlocked[action.QueueManager] = action.Object
	}
}

// statements returns the preparatory statements of an action, such as creating a save
// file, followed by its command.
func statements(action record.Action) []string {
	return append(slices.Clone(action.Prepare), action.Command)
}

// noCommandReason explains why an action of the given kind has no command to submit.
func noCommandReason(kind sdk.Kind) string {
	switch kind {
	case sdk.KindArchive, sdk.KindSaveDocument:
		return "mqhk copies it to the store and verifies the copy; there is no equivalent command."
	case sdk.KindAlert:
		return "it is only a notification."
	default:
		return "the plan has no command for it."
	}
}
