package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests prune copies of log extents, which are numbered files such as S0000112.LOG. A
// required range is a part of the log that a recovery needs. A copy is eligible for removal if
// it precedes every required range. An incarnation is one lifetime of a queue manager's log.

// extentEnds returns an EndFunc that gives the log position of each extent of the given
// incarnation. current is the number of the extent that is being written. Extents of other
// incarnations have no position.
func extentEnds(current int, incarnation string) EndFunc {
	return func(c recovery.Copy) (recovery.Position, bool) {
		number, err := strconv.Atoi(strings.Trim(c.Segment.Name, "S.LOG"))
		if err != nil || c.Incarnation != incarnation {
			return 0, false
		}
		return extentPosition(current, number), true
	}
}

// extentPosition returns the log position of the extent with the given number, while
// extent current is being written. Older extents have lower positions, even though extent
// numbers wrap at ten million.
func extentPosition(current, number int) recovery.Position {
	return recovery.Position(10_000_000 - (current-number+10_000_000)%10_000_000)
}

// extentEntries returns a store entry with a verified copy for each extent number.
func extentEntries(incarnation string, numbers ...int) []Entry {
	var entries []Entry
	for _, n := range numbers {
		c := recovery.Copy{Segment: extent(fmt.Sprintf("S%07d.LOG", n)).ID, Incarnation: incarnation, Verified: true}
		entries = append(entries, Entry{Copy: c})
	}
	return entries
}

// eligibleNumbers returns the extent numbers of the eligible copies, in order.
func eligibleNumbers(decisions []PruneDecision) []int {
	var numbers []int
	for _, decision := range decisions {
		if decision.Eligible {
			n, _ := strconv.Atoi(strings.Trim(decision.Entry.Copy.Segment.Name, "S.LOG"))
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// PlanPrune makes exactly those verified copies eligible that precede every required
// range. The current incarnation of the log is "1".
func TestPlanPrune(t *testing.T) {
	// rangeFrom returns a required range that starts at the extent with the given number.
	rangeFrom := func(kind recovery.RangeKind, current, number int) recovery.RequiredRange {
		return recovery.RequiredRange{Kind: kind, From: extentPosition(current, number), Name: fmt.Sprintf("S%07d.LOG", number)}
	}
	wrapped := extentEntries("1", 0, 1, 9999995, 9999996, 9999997, 9999998, 9999999) // in name order
	entries := extentEntries("1", 100, 101, 102, 111, 112, 113, 119, 120, 121)
	damaged := slices.Clone(entries)
	damaged[1].Problem = ErrDamaged
	damaged[2].Copy.Verified = false
	for name, test := range map[string]struct {
		entries  []Entry
		current  int // number of the extent that is being written
		required []recovery.RequiredRange
		want     []int // numbers of the eligible extents
	}{
		"number wraparound":                            {wrapped, 3, []recovery.RequiredRange{rangeFrom(recovery.Restart, 3, 1), rangeFrom(recovery.Media, 3, 9999998)}, []int{9999995, 9999996, 9999997}},
		"restart older than media":                     {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Restart, 130, 112), rangeFrom(recovery.Media, 130, 120)}, []int{100, 101, 102, 111}},
		"data backup older than both":                  {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Restart, 130, 120), rangeFrom(recovery.Media, 130, 120), rangeFrom(recovery.DataBackup, 130, 102)}, []int{100, 101}},
		"a backup queue manager that has not replayed": {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 120), rangeFrom(recovery.Replay, 130, 101)}, []int{100}},
		"hold on everything":                           {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 120), {Kind: recovery.Hold, From: 1}}, nil},
		"range starts before known log":                {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 120), {Kind: recovery.Media}}, nil},
		"no ranges":                                    {entries, 130, nil, nil},
		"range of unknown kind":                        {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.RangeUnknown, 130, 101)}, []int{100}},
		"range starts at oldest copy":                  {entries, 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 100)}, nil},
		"another incarnation":                          {extentEntries("2", 1, 2), 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 120)}, nil},
		"damaged copies are kept":                      {damaged, 130, []recovery.RequiredRange{rangeFrom(recovery.Media, 130, 112)}, []int{100, 111}},
		"all copies eligible":                          {entries, 200, []recovery.RequiredRange{rangeFrom(recovery.Media, 200, 150)}, []int{100, 101, 102, 111, 112, 113, 119, 120, 121}},
	} {
		decisions := PlanPrune(test.entries, extentEnds(test.current, "1"), test.required...)
		if got := eligibleNumbers(decisions); !slices.Equal(got, test.want) {
			t.Errorf("%s: eligible %v, want %v", name, got, test.want)
		}
		if len(decisions) != len(test.entries) {
			t.Errorf("%s: %d decisions for %d entries", name, len(decisions), len(test.entries))
		}
		for _, decision := range decisions {
			if decision.Reason == "" || decision.Removed {
				t.Errorf("%s: decision %+v has no reason or is marked as removed", name, decision)
			}
		}
	}
}

// Each decision has a reason. Decisions are sorted by log position, unknown positions
// last. Here a copy's position is simply the number in its From field.
func TestPlanPruneReasons(t *testing.T) {
	required := []recovery.RequiredRange{
		{Kind: recovery.Restart, From: 20, Name: "S0000020.LOG", Source: "RECLOG"}, {Kind: recovery.DataBackup, From: 12, Name: "S0000012.LOG", Source: "note 17"},
	}
	positionOf := func(c recovery.Copy) (recovery.Position, bool) {
		n, err := strconv.Atoi(c.From)
		return recovery.Position(n), err == nil
	}
	entries := []Entry{
		{Copy: recovery.Copy{From: "30", Verified: true}}, {Copy: recovery.Copy{Verified: true}}, {Copy: recovery.Copy{From: "11", Verified: true}},
		{Copy: recovery.Copy{From: "10"}, Problem: ErrDamaged},
	}
	want := []string{
		"it is not verified and is kept for inspection: the copy is damaged",
		"older than the log required for data-backup from S0000012.LOG (note 17)",
		"required for data-backup from S0000012.LOG (note 17)",
		"its position in the log is unknown",
	}
	for i, decision := range PlanPrune(entries, positionOf, required...) {
		if decision.Reason != want[i] {
			t.Errorf("decision %d has the reason %q, want %q", i, decision.Reason, want[i])
		}
	}
}

// Exactly the intact copies that precede every required range are eligible, oldest first.
// Adding a range never makes more copies eligible.
func TestPlanPruneProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		current := rapid.IntRange(0, 9_999_999).Draw(t, "current")
		// Each distance says how many extents before the current one a copy lies.
		distances := rapid.SliceOfN(rapid.IntRange(0, 60), 0, 30).Draw(t, "copies")
		var entries []Entry
		for i, distance := range distances {
			e := extentEntries("1", (current-distance+10_000_000)%10_000_000)[0]
			e.Copy.Store = fmt.Sprint(i)
			if rapid.IntRange(0, 5).Draw(t, "damaged") == 0 {
				e.Problem, e.Copy.Verified = ErrDamaged, false
			}
			entries = append(entries, e)
		}
		var required []recovery.RequiredRange
		for _, distance := range rapid.SliceOfN(rapid.IntRange(0, 60), 0, 5).Draw(t, "needs") {
			required = append(required, recovery.RequiredRange{Kind: recovery.RangeKind(rapid.IntRange(0, int(recovery.Hold)).Draw(t, "kind")), From: extentPosition(current, (current-distance+10_000_000)%10_000_000)}) //nolint:gosec // small
		}
		decisions := PlanPrune(entries, extentEnds(current, "1"), required...)
		previous := recovery.Position(0)
		for _, decision := range decisions {
			position, _ := extentEnds(current, "1")(decision.Entry.Copy)
			covered := slices.ContainsFunc(required, func(n recovery.RequiredRange) bool { return position >= n.From })
			if want := len(required) > 0 && !covered && decision.Entry.Problem == nil; decision.Eligible != want {
				t.Fatalf("%+v: eligible is %t, want %t", decision.Entry.Copy, decision.Eligible, want)
			}
			if position < previous {
				t.Fatal("decisions are not sorted oldest first")
			}
			previous = position
		}
		if len(required) > 1 && len(eligibleNumbers(PlanPrune(entries, extentEnds(current, "1"), required[1:]...))) < len(eligibleNumbers(decisions)) {
			t.Fatal("removing a range made fewer copies eligible")
		}
	})
}

func newStoreWithExtents(t *testing.T, numbers ...int) *Repository {
	t.Helper()
	repo := newStore(t, withCompression)
	for _, n := range numbers {
		number := fmt.Sprintf("%07d", n)
		put(t, repo, extent("S"+number+".LOG"), Metadata{First: number, Last: number, Incarnation: "1"}, []byte(number))
	}
	return repo
}

// Prune removes the two extents before the media recovery point 9999999. It keeps extents
// 0 and 1, which are newer because the numbers have wrapped.
func TestPrune(t *testing.T) {
	repo := newStoreWithExtents(t, 9999997, 9999998, 9999999, 0, 1)
	media := recovery.RequiredRange{Kind: recovery.Media, From: extentPosition(3, 9999999)}
	decisions, err := repo.Prune(t.Context(), "ORDERS", extentEnds(3, "1"), context.Context.Err, media)
	if err != nil {
		t.Fatal(err)
	}
	for i, decision := range decisions {
		if decision.Removed != (i < 2) || decision.Eligible != decision.Removed {
			t.Errorf("decision %d is %+v; want only the two oldest copies to be eligible and removed", i, decision)
		}
	}
	copies, errs := listAll(repo, "ORDERS")
	if len(copies) != 3 || len(errs) != 0 || len(globStore(t, repo, "*999999[78]*")) != 0 {
		t.Errorf("List returned %+v, errors %v", copies, errs)
	}
	if _, err := repo.Prune(t.Context(), "", extentEnds(3, "1"), context.Context.Err, media); err == nil {
		t.Error("an empty queue manager name was accepted")
	}
}

// One unreadable manifest keeps Prune from removing any copy, even the eligible ones.
func TestPruneBlockedByDamagedManifest(t *testing.T) {
	repo := newStoreWithExtents(t, 1, 2, 3)
	editFile(t, globStore(t, repo, "*S0000003*.json")[0], flipBit)
	decisions, err := repo.Prune(t.Context(), "ORDERS", extentEnds(9, "1"), context.Context.Err, recovery.RequiredRange{Kind: recovery.Media, From: extentPosition(9, 3)})
	if assertErrorIs(t, err, ErrBadManifest); len(eligibleNumbers(decisions)) != 2 {
		t.Errorf("got decisions %+v, want two eligible copies", decisions)
	}
	if copies, _ := listAll(repo, "ORDERS"); len(copies) != 2 || decisions[0].Removed {
		t.Errorf("got remaining copies %+v, want both readable copies", copies)
	}
}

// Extents 1 to 3 are eligible. When the removal of extent 2 fails, Prune keeps extent 3,
// so that the remaining copies have no gap.
func TestPruneStopsAtFirstFailure(t *testing.T) {
	files := crashtest.New()
	repo := newStoreOn(files, withCompression)
	for _, n := range []string{"1", "2", "3", "4"} {
		put(t, repo, extent("S000000"+n+".LOG"), Metadata{First: n, Last: n, Incarnation: "1"}, []byte(n))
	}
	errInjected := errors.New("broken")
	files.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Remove && strings.Contains(op.Name, "S0000002") {
			return errInjected
		}
		return nil
	})
	decisions, err := repo.Prune(t.Context(), "ORDERS", extentEnds(9, "1"), context.Context.Err, recovery.RequiredRange{Kind: recovery.Media, From: extentPosition(9, 4)})
	if assertErrorIs(t, err, errInjected); !slices.Equal(eligibleNumbers(decisions), []int{1, 2, 3}) || !decisions[0].Removed || decisions[1].Removed || decisions[2].Removed {
		t.Errorf("got decisions %+v, want extents 1 to 3 eligible and only extent 1 removed", decisions)
	}
	files.Fault(nil)
	copies, errs := listAll(repo, "ORDERS")
	if len(copies) != 3 || len(errs) != 0 {
		t.Errorf("List returned %+v, errors %v", copies, errs)
	}
	for _, c := range copies {
		if err := repo.Verify(t.Context(), c); err != nil {
			t.Error(err)
		}
	}
}
