package simcmd

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The function Differences must detect each kind of change between two snapshots of a
// queue manager: a lost, added, changed or reordered message, a missing queue, and a
// change to the open or in-doubt units of work. Each kind is tried on 12 random
// snapshots.
func TestDifferences(t *testing.T) {
	random := testrun.Rand(0)
	for _, change := range slices.Repeat([]string{"message lost", "message added", "body changed", "put time changed", "order changed", "queue missing", "unit left open", "in-doubt unit lost"}, 12) {
		snap := Snapshot{queues: map[string][]message{}, InDoubt: []string{"7"}}
		for _, name := range []string{"A", "B"} {
			list := make([]message, 2+random.IntN(8))
			for i := range list {
				list[i].sequence = uint64(i + 1)
				list[i].put, list[i].body[0] = time.Unix(random.Int64N(3), 0), byte(random.IntN(3))
			}
			snap.queues[name] = list
		}
		if found := Differences(snap, cloneSnapshot(snap)); len(found) > 0 {
			t.Fatalf("identical snapshots differ: %v", found)
		}
		changed := cloneSnapshot(snap)
		queueA := changed.queues["A"]
		i := random.IntN(len(queueA) - 1)
		switch change {
		case "message lost":
			changed.queues["A"] = append(queueA[:i:i], queueA[i+1:]...)
		case "message added":
			changed.queues["A"] = append(queueA, message{sequence: 99})
		case "body changed":
			queueA[i].body[31] ^= 1
		case "put time changed":
			queueA[i].put = queueA[i].put.Add(time.Nanosecond)
		case "order changed":
			queueA[i], queueA[i+1] = queueA[i+1], queueA[i]
		case "queue missing":
			delete(changed.queues, "B")
		case "unit left open":
			changed.Open = []string{"8"}
		case "in-doubt unit lost":
			changed.InDoubt = nil
		}
		if found := Differences(snap, changed); len(found) == 0 {
			t.Fatalf("change %q is not detected", change)
		}
	}
}

func cloneSnapshot(snap Snapshot) Snapshot {
	c := Snapshot{queues: map[string][]message{}, Open: snap.Open, InDoubt: snap.InDoubt}
	for name, list := range snap.queues {
		c.queues[name] = append([]message{}, list...)
	}
	return c
}

// The workload's count must equal the content of the queues, whatever kind of work it does.
func TestLost(t *testing.T) {
	ctx := t.Context()
	profile, profileErr := workload.BundledProfile("deep")
	e, err := sim.Create(ctx, t.TempDir(), sim.Settings{Zone: "UTC", Start: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC), NoSync: true})
	if err := errors.Join(profileErr, err); err != nil {
		t.Fatal(err)
	}
	defer e.Close(ctx)
	profile.Queues[0].MinDepth, profile.NoSyncpoint, profile.Backouts, profile.Long.PerDay = 50, 0.2, 0.2, 40
	var spec sim.IBMi
	spec.Name = "QM1"
	if err := errors.Join(e.Add(ctx, spec), e.SetWorkload("QM1", profile, 1)); err != nil {
		t.Fatal(err)
	}
	var before Snapshot
	for range 12 {
		_, advanceErr := e.Advance(ctx, time.Hour, nil)
		before, err = TakeSnapshot(e, "QM1")
		if err := errors.Join(advanceErr, err); err != nil || before.Queued != before.MessageCount() {
			t.Fatalf("the workload counts %d messages, the queues hold %d; error %v", before.Queued, before.MessageCount(), err)
		}
	}
	after := cloneSnapshot(before)
	after.queues["ARCHIVE"] = after.queues["ARCHIVE"][2:]
	after.queues["ARCHIVE"][0].body[0]++
	if same, changed := Lost(before, before), Lost(before, after); same != 0 || changed != 3 {
		t.Errorf("lost %d and %d messages, want 0 and 3", same, changed)
	}
}
