package ledger

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// AddHold rejects invalid holds. A valid hold is listed for its own target until it is
// lifted (ended), and can be lifted only once.
func TestHolds(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	for wantText, h := range map[string]Hold{
		"target is missing":                   {Reason: "r"},
		"reason is missing":                   {Target: "ORDERS", Reason: " "},
		"is not after the start time":         {Target: "ORDERS", Reason: "r", Since: firstNight, Until: firstNight},
		"a library requires a segment":        {Target: "ORDERS", Reason: "r", Library: "QMORDERS"},
		`segment: "-" is not a valid name`:    {Target: "ORDERS", Reason: "r", Segment: "-"},
		`segment: "null" is not a valid name`: {Target: "ORDERS", Reason: "r", Segment: "null"},
		"line break":                          {Target: "ORDERS", Reason: "a\n>>> HOLD"},
		"unprintable characters":              {Target: "ORDERS", Reason: "\x1b[2J"},
	} {
		if _, err := l.AddHold(ctx, h); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("AddHold(%+v) returned %v, want an error containing %q", h, err, wantText)
		}
	}
	hold, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: " case 4711 ", By: "operator", Until: time.Now().Add(time.Hour)})
	must(t, err)
	active, err := l.Holds(ctx, "ORDERS")
	must(t, err)
	if len(active) != 1 || active[0] != hold || hold.Reason != "case 4711" || hold.Since.IsZero() {
		t.Errorf("active holds: %+v, want %+v", active, hold)
	}
	if other, err := l.Holds(ctx, "PAYROLL"); err != nil || len(other) != 0 {
		t.Errorf("holds of another target: got %+v, %v; want none", other, err)
	}
	must(t, l.LiftHold(ctx, hold.ID, "operator"))
	for _, id := range []int64{hold.ID, 1, 4711} { // already lifted, not a hold, no such row
		if err := l.LiftHold(ctx, id, "operator"); !errors.Is(err, ErrNoHold) {
			t.Errorf("LiftHold(%d) returned %v, want ErrNoHold", id, err)
		}
	}
	if active, err := l.Holds(ctx, "ORDERS"); err != nil || len(active) != 0 {
		t.Errorf("active holds after lifting: %+v, %v; want none", active, err)
	}
}

// A hold with UntilStart is lifted by the first queue manager start that is strictly
// later than the hold, by the target's clock.
func TestLiftHoldsAfterStart(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	start := clock.Now()
	add := func(h Hold) Hold {
		t.Helper()
		h.Reason = "restored"
		added, err := l.AddHold(ctx, h)
		must(t, err)
		return added
	}
	restored := add(Hold{Target: "ORDERS", Segment: "QMORDERS/AMQA000003", Since: start.Add(5 * time.Hour), TargetTime: start, Until: start.Add(7 * 24 * time.Hour), UntilStart: true})
	untilLifted := add(Hold{Target: "ORDERS", Since: start})
	later := add(Hold{Target: "ORDERS", Segment: "AMQA000004", Since: start, TargetTime: start.Add(time.Hour), UntilStart: true})
	oneClock := add(Hold{Target: "ORDERS", Since: start.Add(time.Hour), UntilStart: true})
	other := add(Hold{Target: "PAYROLL", Since: start, UntilStart: true})
	for _, test := range []struct {
		started    time.Time // start time of the queue manager
		wantLifted []Hold
		wantActive []Hold
	}{
		{time.Time{}, nil, []Hold{restored, untilLifted, later, oneClock}},
		{start, nil, []Hold{restored, untilLifted, later, oneClock}},
		{start.Add(time.Minute), []Hold{restored}, []Hold{untilLifted, later, oneClock}},
		{start.Add(time.Minute), nil, []Hold{untilLifted, later, oneClock}},
		{start.Add(2 * time.Hour), []Hold{later, oneClock}, []Hold{untilLifted}},
	} {
		lifted, err := l.LiftHoldsAfterStart(ctx, "ORDERS", test.started, "", "run-1")
		must(t, err)
		if diff := cmp.Diff(test.wantLifted, lifted); diff != "" {
			t.Errorf("start at %s: lifted holds (-want +got):\n%s", test.started, diff)
		}
		active, err := l.Holds(ctx, "ORDERS")
		must(t, err)
		if diff := cmp.Diff(test.wantActive, active); diff != "" {
			t.Errorf("start at %s: active holds (-want +got):\n%s", test.started, diff)
		}
	}
	if holds, err := l.Holds(ctx, "PAYROLL"); err != nil || len(holds) != 1 || holds[0] != other {
		t.Errorf("holds of another target: got %+v, %v; want its one hold", holds, err)
	}
	if err := l.LiftHold(ctx, restored.ID, "operator"); !errors.Is(err, ErrNoHold) {
		t.Errorf("lifting a hold twice: got %v, want ErrNoHold", err)
	}
	if _, err := l.Verify(ctx); err != nil {
		t.Error(err)
	}
}
