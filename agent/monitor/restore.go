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
	case needsStore(readiness.Restart):
		return RestoreForRestart, true
	case needsStore(readiness.MediaRecovery):
		return RestoreForMedia, true
	}
	return "", true
}

// hasLeftSystem reports whether the named segment, or a later one, is only in a store.
func hasLeftSystem(segments []record.Segment, name string) bool {
	first := slices.IndexFunc(segments, func(s record.Segment) bool { return s.Name == name })
	return slices.ContainsFunc(segments[max(first, 0):], func(s record.Segment) bool {
		return s.Verdict == recovery.Archived.String() || s.CopyIsNeeded
	})
}
