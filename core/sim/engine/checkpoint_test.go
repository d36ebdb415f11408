package engine

import (
	"testing"
	"time"
)

func TestCheckpointDue(t *testing.T) {
	last := time.Date(2026, 7, 14, 22, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		operations uint64
		after      time.Duration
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
		if got := CheckpointDue(test.operations, last, last.Add(test.after)); got != test.want {
			t.Errorf("%d operations, %s later: %q, want %q", test.operations, test.after, got, test.want)
		}
	}
}
