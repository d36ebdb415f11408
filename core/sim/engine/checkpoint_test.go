package engine

import (
	"testing"
	"time"
)

// A checkpoint is due after 10,000 operations, or after 30 minutes if there were at least
// 100 operations. A clock that was set back by 30 minutes counts too.
func TestCheckpointDue(t *testing.T) {
	last := time.Date(2026, 7, 14, 22, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		operations uint64
		elapsed    time.Duration
		want       CheckpointTrigger
	}{
		{0, 24 * time.Hour, TriggerNone},
		{99, 24 * time.Hour, TriggerNone},
		{100, 29 * time.Minute, TriggerNone},
		{100, 30 * time.Minute, TriggerInterval},
		{100, -30 * time.Minute, TriggerInterval},
		{100, -29 * time.Minute, TriggerNone},
		{9_999, time.Minute, TriggerNone},
		{10_000, 0, TriggerOperations},
		{10_000, time.Hour, TriggerOperations},
	} {
		if got := CheckpointDue(test.operations, last, last.Add(test.elapsed)); got != test.want {
			t.Errorf("CheckpointDue after %d operations and %s = %q, want %q", test.operations, test.elapsed, got, test.want)
		}
	}
}
