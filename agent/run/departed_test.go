package run

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

func snapshotOf(inventories ...recovery.Inventory) Snapshot {
	return NewSnapshot(platform.Snapshot{Inventories: inventories})
}

// baseJournal is the journal that later snapshots are compared with.
var baseJournal = Journal{From: 1, To: 9, Restart: 6, Media: 3}

// laterSnapshots returns snapshots that follow baseSnapshot, each with the expected
// discontinuity, if any.
func laterSnapshots() map[string]struct {
	later Snapshot
	want  string
} {
	change := func(l Journal, with func(*recovery.Inventory)) Snapshot {
		inv := l.Inventory()
		with(&inv)
		return snapshotOf(inv)
	}
	same := func(*recovery.Inventory) {}
	restarted := snapshotOf(baseJournal.Inventory())
	restarted.StartTime = "2026-05-28 01.00.00"
	return map[string]struct {
		later Snapshot
		want  string
	}{
		"the same":              {change(baseJournal, same), ""},
		"all moved forward":     {change(Journal{From: 2, To: 11, Restart: 8, Media: 5}, same), ""},
		"the restart went back": {change(Journal{From: 1, To: 9, Restart: 5, Media: 3}, same), "the restart point went back"},
		"the media went back":   {change(Journal{From: 1, To: 9, Restart: 6, Media: 2}, same), "the media point went back"},
		"another journal":       {change(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "QMORDERS/OTHER" }), "the identity of ORDERS has changed"},
		"no journal":            {change(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "" }), "the identity of ORDERS has changed"},
		"another queue manager": {change(baseJournal, func(i *recovery.Inventory) { i.QueueManager = "STOCK" }), "STOCK responded instead of ORDERS"},
		"one more":              {snapshotOf(baseJournal.Inventory(), baseJournal.Inventory()), "number of queue managers"},
		"none":                  {snapshotOf(), "number of queue managers"},
		"restarted":             {restarted, "was restarted"},
	}
}

func baseSnapshot() Snapshot {
	l := snapshotOf(baseJournal.Inventory())
	l.StartTime = "2026-05-01 06.00.00"
	return l
}

func TestDiscontinuity(t *testing.T) {
	for name, test := range laterSnapshots() {
		t.Run(name, func(t *testing.T) {
			why := Discontinuity(baseSnapshot(), test.later)
			if (why == "") != (test.want == "") || !strings.Contains(why, test.want) {
				t.Errorf("%q, want %q", why, test.want)
			}
		})
	}
	noStartTime := snapshotOf(baseJournal.Inventory())
	if why := Discontinuity(noStartTime, baseSnapshot()); why != "" {
		t.Errorf("the earlier start time is unknown: %s", why)
	}
}

// On a discontinuity the guard stops and keeps its previous snapshot.
func TestGuardStopsOnDiscontinuity(t *testing.T) {
	for name, test := range laterSnapshots() {
		t.Run(name, func(t *testing.T) {
			k := newDeletionGuard(testJob().target, nil, baseSnapshot(), time.Now, func(context.Context) (Snapshot, error) { return test.later, nil })
			err := k.refresh(t.Context())
			var stop *StopError
			switch {
			case test.want == "" && (err != nil || len(k.snapshot.Present) != len(test.later.Present)):
				t.Errorf("%v, %d segments seen", err, len(k.snapshot.Present))
			case test.want != "" && (!errors.As(err, &stop) || stop.Code != finding.RunStopped || !strings.Contains(stop.Why, test.want)):
				t.Errorf("error %v, want one containing %q", err, test.want)
			case test.want != "" && (!k.isStale || k.snapshot.StartTime != baseSnapshot().StartTime):
				t.Error("the guard adopted the snapshot of another log")
			}
		})
	}
}
