package perform

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// deletesPerSync is the number of deletes that are made durable together. Syncing several intents at
// a time reduces the load on the log's disk, at the cost of more open intents after a crash.
const deletesPerSync = 4 * ledger.MaxBatch

// Outcomes has the outcome of each approved action, by its ID.
type Outcomes map[string]Outcome

// HasChangedExtent reports whether an extent was not copied, because it differs from its checksum. The
// next plan knows that, and so can go on without it.
func (o Outcomes) HasChangedExtent() bool {
	for _, outcome := range o {
		if slices.ContainsFunc(outcome, func(r Repeated) bool { return r.isChanged }) {
			return true
		}
	}
	return false
}

// Outcome has the results of one approved action, in their order. There are several only if it is
// a range of deletes that did not all end alike.
type Outcome []Repeated

// Repeated is the result of Count consecutive single actions.
type Repeated struct {
	Result
	Count int
}

// At returns the result of the single action at an offset, if it has one.
func (o Outcome) At(offset int) (Result, bool) {
	for _, r := range o {
		if offset < r.Count {
			return r.Result, true
		}
		offset -= r.Count
	}
	return Result{}, false
}

// done returns the parts of the outcome's action that are done.
func (o Outcome) done(action sdk.Action) []sdk.Action {
	var parts []sdk.Action
	offset := 0
	for _, r := range o {
		if r.State == sdk.Done {
			part := action.At(offset)
			if r.Count > 1 {
				part.Range = action.Range[offset:][:r.Count]
			}
			parts = append(parts, part)
		}
		offset += r.Count
	}
	return parts
}

// schedule holds the outcomes of one round, and knows which actions are ready. An action is ready
// if it has not ended and all its dependencies have succeeded. Actions are named by their index.
type schedule struct {
	target   *target
	actions  []sdk.Action
	stepOf   map[string]guard.Step // by the IDs on which actions depend
	outcomes []Outcome
	ended    []int // how many single actions of each have a result
	total    int   // the sum of ended
}

func newSchedule(t *target, actions []sdk.Action) *schedule {
	s := &schedule{target: t, actions: actions, stepOf: map[string]guard.Step{}}
	s.outcomes = make([]Outcome, len(actions))
	s.ended = make([]int, len(actions))
	isDependency := map[string]bool{}
	for _, action := range actions {
		for _, id := range action.DependsOn {
			isDependency[id] = true
		}
	}
	for i, action := range actions {
		for offset := range action.Count() {
			if id := action.At(offset).ID; isDependency[id] {
				s.stepOf[id] = guard.Step{Action: i, Offset: offset}
			}
		}
	}
	return s
}

func (s *schedule) isPending(i int) bool { return s.ended[i] < s.actions[i].Count() }

// state returns the state of a single action, or "" if it has not ended.
func (s *schedule) state(step guard.Step) sdk.State {
	result, _ := s.outcomes[step.Action].At(step.Offset)
	return result.State
}

// isReady reports whether an action is ready, given that those in the sorted list assumed will
// succeed. If a dependency has ended without success, it skips the action.
func (s *schedule) isReady(i int, assumed ...int) bool {
	if !s.isPending(i) {
		return false
	}
	ready := true
	for _, id := range s.actions[i].DependsOn {
		dependency, isApproved := s.stepOf[id]
		state := sdk.Planned // it is withheld
		if isApproved {
			state = s.state(dependency)
		}
		switch state {
		case sdk.Done:
		case "":
			_, isAssumed := slices.BinarySearch(assumed, dependency.Action)
			ready = ready && isAssumed
		default:
			s.skip(i, s.blockedBy(id))
			return false
		}
	}
	return ready
}

// blockedBy returns the result of an action whose dependency has not succeeded. It gives the first
// cause, however many skipped actions lie between.
func (s *schedule) blockedBy(id string) Result {
	step, isApproved := s.stepOf[id]
	if !isApproved {
		return notAttempted("it needs an earlier action that this run may not perform")
	}
	result, _ := s.outcomes[step.Action].At(step.Offset)
	if result.State == sdk.Skipped {
		return resultf(sdk.Skipped, "%s", result.Evidence)
	}
	action := s.actions[step.Action].At(step.Offset)
	return notAttempted(fmt.Sprintf("the %s action for %s must succeed first", action.Kind, action.Object))
}

// readyDeletes returns the next batch of deletes between two indexes. They are of one queue
// manager, and each is ready once those before it have succeeded.
func (s *schedule) readyDeletes(from, end int) []guard.Step {
	var batch []guard.Step
	var assumed []int
	for i := from; i < end && len(batch) < deletesPerSync; i++ {
		action := &s.actions[i]
		if action.Kind != sdk.KindDelete || !s.isPending(i) {
			continue
		}
		if len(batch) > 0 && action.QueueManager != s.actions[batch[0].Action].QueueManager {
			break
		}
		if !s.isReady(i, assumed...) {
			continue
		}
		for offset := s.ended[i]; offset < action.Count() && len(batch) < deletesPerSync; offset++ {
			batch = append(batch, guard.Step{Action: i, Offset: offset})
		}
		assumed = append(assumed, i)
	}
	return batch
}

// readyArchives returns action i and the next archive actions, for as long as they are ready and
// of the same queue manager.
func (s *schedule) readyArchives(i, limit int) []guard.Step {
	steps := []guard.Step{{Action: i}}
	for next := i + 1; next < len(s.actions) && len(steps) < limit; next++ {
		if s.actions[next].Kind != sdk.KindArchive {
			continue
		}
		if !s.isReady(next) || s.actions[next].QueueManager != s.actions[i].QueueManager {
			break
		}
		steps = append(steps, guard.Step{Action: next})
	}
	return steps
}

// add adds the result of the next single action of action i.
func (s *schedule) add(i int, result Result) {
	s.target.logResult(&s.actions[i], s.ended[i], result.Result)
	s.ended[i]++
	s.total++
	outcome := s.outcomes[i]
	if n := len(outcome); n > 0 && outcome[n-1].Result.Result == result.Result {
		outcome[n-1].Count++
		return
	}
	s.outcomes[i] = append(outcome, Repeated{Result: result, Count: 1})
}

// skip gives a result to all of action i that has none.
func (s *schedule) skip(i int, result Result) {
	for s.isPending(i) {
		s.add(i, result)
	}
}

func (s *schedule) skipAll(result Result) {
	for i := range s.actions {
		s.skip(i, result)
	}
}

// logResult logs as a warning the first action of each kind that ends in each unsuccessful state.
// A plan may have thousands of actions, and the record has all their results.
//
//nolint:contextcheck,nolintlint // the log handlers do not use the context
func (t *target) logResult(action *sdk.Action, offset int, result sdk.Result) {
	level := slog.LevelDebug
	problem := [2]string{string(action.Kind), string(result.State)}
	if result.State != sdk.Done && !slices.Contains(t.logged, problem) {
		t.logged = append(t.logged, problem)
		level = slog.LevelWarn
	}
	ctx := context.Background()
	if t.Env.Log.Enabled(ctx, level) { // the attributes are costly in a large plan
		single := action.At(offset)
		t.Env.Log.Log(ctx, level, "action", "target", t.name(), "policy", t.Task.Policy,
			"action", single.ID, "object", single.Object, "outcome", result.State, "evidence", result.Evidence)
	}
}
