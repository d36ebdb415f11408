package monitor

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
)

// RestoreFor names the recovery that needs log which is only in a store. Its values are those of
// "mqhk archive restore --for". It is empty if no recovery does.
type RestoreFor string

// The values of RestoreFor.
const (
	RestoreForMedia   RestoreFor = "media"   // a restart works, unless it meets a damaged object
	RestoreForRestart RestoreFor = "restart" // media recovery may need the store too
)

// RestoreForOf returns which recovery needed a restore when a task ended. What a dry run only plans
// to move does not count. isKnown is false if the task could not tell.
func RestoreForOf(t record.Target) (restoreFor RestoreFor, isKnown bool) {
	readiness := t.Recovery.Readiness
	if t.ReadBack != nil {
		readiness = t.ReadBack.Readiness
	}
	needsStore := func(s record.Scenario) bool {
		return ScenarioRecoverability(s) == RecoverableAfterRestore && (t.ReadBack != nil || hasLeftSystem(t.Segments, s.First))
	}
	switch {
	case ScenarioRecoverability(readiness.Restart) == RecoverabilityUnknown:
		return "", false
	case needsStore(readiness.Restart) && !isOnlyPrecaution(t, readiness.Restart):
		return RestoreForRestart, true
	case needsStore(readiness.MediaRecovery):
		return RestoreForMedia, true
	}
	return "", true
}

// isOnlyPrecaution reports whether the one segment that a restart would get from a store comes before
// every segment that MQ names for a restart. The retention rule counts that segment too if the
// restart point was written in the second in which the next one was attached, as is usual on IBM i.
func isOnlyPrecaution(t record.Target, restart record.Scenario) bool {
	inStore := indexOf(t.Segments, restart.First)
	isNamed := false
	for _, p := range t.Recovery.Points {
		if p.Kind != recovery.Restart.String() && p.Kind != recovery.UnitOfWork.String() {
			continue
		}
		if indexOf(t.Segments, p.Segment) <= inStore {
			return false
		}
		isNamed = true
	}
	return isNamed && restart.InStore == 1 && inStore >= 0
}

func indexOf(segments []record.Segment, name string) int {
	return slices.IndexFunc(segments, func(s record.Segment) bool { return s.Name == name })
}

// hasLeftSystem reports whether the named segment, or a later one, is only in a store.
func hasLeftSystem(segments []record.Segment, name string) bool {
	first := max(indexOf(segments, name), 0)
	return slices.ContainsFunc(segments[first:], func(s record.Segment) bool {
		return s.Verdict == recovery.Archived.String() || s.CopyIsNeeded
	})
}
