package engine

import (
	"time"

	"github.com/mqhk/mqhk/core/logsize"
)

// MinIntervalOperations is the number of operations below which elapsed time
// does not trigger a checkpoint.
const MinIntervalOperations = 100

// CheckpointTrigger is the reason why an automatic checkpoint is due.
type CheckpointTrigger string

// Checkpoint triggers.
const (
	TriggerNone       CheckpointTrigger = ""
	TriggerOperations CheckpointTrigger = "operations"
	TriggerInterval   CheckpointTrigger = "interval"
)

// CheckpointDue returns the trigger for an automatic checkpoint, given the time
// of the last checkpoint and the number of operations since then. A clock that
// was set back counts as elapsed time.
//
// IBM i and Multiplatforms use the same thresholds but count operations
// differently, so the queue manager calls this function, not the engine.
func CheckpointDue(operations uint64, last, now time.Time) CheckpointTrigger {
	switch {
	case operations >= logsize.CheckpointOperations:
		return TriggerOperations
	case operations >= MinIntervalOperations && now.Sub(last).Abs() >= logsize.CheckpointTime:
		return TriggerInterval
	}
	return TriggerNone
}
