package run

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// The guard takes a new snapshot after an action, after a minute, and if the clock was
// set back, which makes the snapshot's age unknown.
func TestGuardRefresh(t *testing.T) {
	begin := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	tests := []struct {
		name      string
		after     time.Duration
		changed   bool
		snapshots int // including the first
	}{
		{"at once", 0, false, 1},
		{"within the minute", maxSnapshotAge - time.Second, false, 1},
		{"the minute is over", maxSnapshotAge, false, 2},
		{"after an action", 0, true, 2},
		{"the clock was set back by a second", -time.Second, false, 2},
		{"the clock was set back by an hour", -time.Hour, false, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			now, snapshots := begin, 0
			k := newDeletionGuard(testJob().target, nil, baseSnapshot(), func() time.Time { return now }, func(context.Context) (Snapshot, error) {
				snapshots++
				return baseSnapshot(), nil
			})
			if err := k.refresh(t.Context()); err != nil || snapshots != 1 {
				t.Fatalf("%d initial snapshots: %v", snapshots, err)
			}
			now = now.Add(test.after)
			if test.changed {
				k.invalidate()
			}
			if err := k.refresh(t.Context()); err != nil || snapshots != test.snapshots {
				t.Errorf("%d snapshots, want %d: %v", snapshots, test.snapshots, err)
			}
			if err := k.refresh(t.Context()); err != nil || snapshots != test.snapshots {
				t.Errorf("%d snapshots, want no more: %v", snapshots, err)
			}
		})
	}
}

// A failed observation stops the run. A canceled context is returned as it is.
func TestGuardRefreshFails(t *testing.T) {
	errBroken := errors.New("the connection broke")
	k := newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (Snapshot, error) { return Snapshot{}, errBroken })
	var stop *StopError
	if err := k.refresh(t.Context()); !errors.As(err, &stop) || stop.Code != finding.RunStopped || !strings.Contains(stop.Why, errBroken.Error()) {
		t.Errorf("%v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := k.refresh(ctx); !errors.Is(err, context.Canceled) || errors.As(err, &stop) {
		t.Errorf("ended: %v", err)
	}
	if !k.isStale || len(k.snapshot.Present) == 0 {
		t.Error("the guard adopted a failed snapshot")
	}
}

func TestGuardRequiresCopy(t *testing.T) {
	inv := baseJournal.Inventory()
	rule := recovery.Promise{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved}
	k := newDeletionGuard(testJob().target, []Binding{{Policy: "fast-startup", Promise: rule}}, snapshotOf(inv), time.Now, nil)
	needed := inv.Segments[baseJournal.Media-1] // required for media recovery
	action := plugins.Action{Kind: plugins.KindDelete, Segment: needed.ID, Fingerprint: needed.Fingerprint}
	if err := k.checkAction(action); err == nil {
		t.Error("the delete is permitted without a copy")
	}
	if !k.dependsOnCopy(action) {
		t.Error("the delete does not depend on a copy")
	}
	for _, s := range inv.Segments[:baseJournal.Media] {
		inv.Copies = append(inv.Copies, recovery.Copy{Segment: s.ID, Store: "vault", Verified: true})
	}
	k.setSnapshot(snapshotOf(inv))
	if err := k.checkAction(action); err != nil || !k.dependsOnCopy(action) {
		t.Errorf("the delete is refused although there is a copy: %v", err)
	}
	action.Fingerprint += " and again"
	if err := k.checkAction(action); err == nil {
		t.Error("the delete is permitted with another fingerprint")
	}
}

// Limits count the deletes of all rounds against the segments at the start of the run.
func TestGuardLimits(t *testing.T) {
	tests := []struct {
		name     string
		rule     recovery.Promise
		segments int
		want     int // -1: no limit
	}{
		{"none", recovery.Promise{}, 10, -1},
		{"count", recovery.Promise{MaxDeletes: 3}, 10, 3},
		{"percentage", recovery.Promise{MaxPercent: 70}, 10, 7},
		{"percentage rounds down", recovery.Promise{MaxPercent: 50}, 9, 4},
		{"percentage of few segments", recovery.Promise{MaxPercent: 10}, 9, 0},
		{"both, count is lower", recovery.Promise{MaxDeletes: 2, MaxPercent: 90}, 10, 2},
		{"both, percentage is lower", recovery.Promise{MaxDeletes: 8, MaxPercent: 50}, 10, 5},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := Journal{From: 1, To: test.segments, Restart: test.segments, Media: test.segments}
			k := newDeletionGuard(testJob().target, []Binding{{Policy: "other", Promise: recovery.Promise{}}, {Policy: "this", Promise: test.rule}}, snapshotOf(log.Inventory()), time.Now, nil)
			deleted := 0
			for deleted < test.segments && k.limitReached(log.Inventory().QueueManager) == "" {
				k.countDeleted(log.Inventory().QueueManager)
				log.From++ // later snapshots have fewer segments, which must not change the limits
				if log.From <= log.To {
					k.setSnapshot(snapshotOf(log.Inventory()))
				}
				deleted++
			}
			switch want := test.want; {
			case want < 0 && deleted != test.segments, want >= 0 && deleted != want:
				t.Errorf("%d of %d deletes permitted, want %d", deleted, test.segments, want)
			case want >= 0 && !strings.Contains(k.limitReached(log.Inventory().QueueManager), "policy this"):
				t.Errorf("the reason does not name the policy: %q", k.limitReached(log.Inventory().QueueManager))
			}
		})
	}
}
