package perform

import (
	"context"
	"log/slog"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxDeletes is the number of deletes that are made durable together. Syncing several intents at
// a time reduces the load on the log's disk, at the cost of more open intents after a crash.
const maxDeletes = 4 * ledger.MaxBatch

// schedule holds the results of one round, and knows which actions are ready. An action is ready
// if it has no result yet and all its dependencies have succeeded. Actions are named by index.
type schedule struct {
	target   *target
	actions  []sdk.Action
	indexOf  map[string]int // by action ID
	results  []Result
	finished int // the number of results
}

func newSchedule(t *target, actions []sdk.Action) *schedule {
	s := &schedule{target: t, actions: actions, indexOf: make(map[string]int, len(actions)), results: make([]Result, len(actions))}
	for i, action := range actions {
		s.indexOf[action.ID] = i
	}
	return s
}

func (s *schedule) isPending(i int) bool { return s.results[i].State == "" }

// isReady reports whether an action is ready, given that those in the sorted list assumed will
// succeed. If a dependency has ended without success, it skips the action.
func (s *schedule) isReady(i int, assumed ...int) bool {
	if !s.isPending(i) {
		return false
	}
	ready := true
	for _, id := range s.actions[i].DependsOn {
		dependency, isApproved := s.indexOf[id]
		state := sdk.Planned // it is withheld
		if isApproved {
			state = s.results[dependency].State
		}
		switch state {
		case sdk.Done:
		case "":
			_, isAssumed := slices.BinarySearch(assumed, dependency)
			ready = ready && isAssumed
		default:
			s.set(i, resultf(sdk.Skipped, "it depends on %s, whose outcome is %s", id, state))
			return false
		}
	}
	return ready
}

// readyDeletes returns the next batch of deletes between two indexes. They are of one queue
// manager, and each is ready once those before it have succeeded.
func (s *schedule) readyDeletes(from, end int) []int {
	var batch []int
	for i := from; i < end && len(batch) < maxDeletes; i++ {
		action := &s.actions[i]
		if action.Kind != sdk.KindDelete || !s.isPending(i) {
			continue
		}
		if len(batch) > 0 && action.QueueManager != s.actions[batch[0]].QueueManager {
			break
		}
		if s.isReady(i, batch...) {
			batch = append(batch, i)
		}
	}
	return batch
}

// nextReadyArchive returns the first archive action after i, if it is ready.
func (s *schedule) nextReadyArchive(i int) (int, bool) {
	for next := i + 1; next < len(s.actions); next++ {
		if s.actions[next].Kind == sdk.KindArchive {
			return next, s.isReady(next)
		}
	}
	return 0, false
}

func (s *schedule) set(i int, result Result) {
	result.Action = s.actions[i].ID
	s.results[i] = result
	s.finished++
	s.target.logResult(s.actions[i], result.Result)
}

func (s *schedule) skipPending(result Result) {
	for i := range s.actions {
		if s.isPending(i) {
			s.set(i, result)
		}
	}
}

// logResult logs as a warning the first action of each kind that ends in each unsuccessful state.
// A plan may have thousands of actions, and the record has all their results.
//
//nolint:contextcheck,nolintlint // the log handlers do not use the context
func (t *target) logResult(action sdk.Action, result sdk.Result) {
	level := slog.LevelDebug
	problem := [2]string{string(action.Kind), string(result.State)}
	if result.State != sdk.Done && !slices.Contains(t.logged, problem) {
		t.logged = append(t.logged, problem)
		level = slog.LevelWarn
	}
	ctx := context.Background()
	if t.Env.Log.Enabled(ctx, level) { // the attributes are costly in a large plan
		t.Env.Log.Log(ctx, level, "action", "target", t.name(), "policy", t.Task.Policy,
			"action", action.ID, "object", action.Object, "outcome", result.State, "evidence", result.Evidence)
	}
}
