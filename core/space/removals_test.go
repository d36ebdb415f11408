package space

import (
	"slices"
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// inventory returns a log in which segment i is named i, has i bytes, and starts at position
// 10*i. Both recovery points are in the segment with the index point.
func inventory(point int, states ...recovery.State) recovery.Inventory {
	inv := recovery.Inventory{Ordered: true}
	for i, state := range states {
		from := recovery.Position(10 * i)
		inv.Segments = append(inv.Segments, recovery.Segment{ID: recovery.SegmentID{Name: strconv.Itoa(i)}, State: state, Bytes: int64(i), From: from, To: from + 9})
	}
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		inv.Required = append(inv.Required, recovery.RequiredRange{Kind: kind, From: inv.Segments[point].From, Name: strconv.Itoa(point)})
	}
	return inv
}

func TestRemovals(t *testing.T) {
	inv := inventory(5, recovery.Absent, recovery.Empty, recovery.Reuse, recovery.Saved, recovery.Online, recovery.Current)
	decide := func(rule recovery.RetentionRule) recovery.ManagerDecision {
		rule.Strategy = recovery.Conservative
		return recovery.Decide([]recovery.Inventory{inv}, rule).Managers[0]
	}
	own := decide(recovery.RetentionRule{Unsaved: recovery.SaveUnsaved})
	for name, test := range map[string]struct {
		other      recovery.RetentionRule
		canArchive bool
		want       []Removal
		keptBy     recovery.Reason
	}{
		"the other task waits for the copy": {recovery.RetentionRule{}, true, []Removal{{3, false}, {4, true}}, "current"},
		"the other task keeps more":         {recovery.RetentionRule{Margin: 1}, true, []Removal{{3, false}}, "margin"},
		"no store":                          {recovery.RetentionRule{}, false, []Removal{{3, false}}, "unsaved-save-first"},
	} {
		got, next := Removals([]recovery.ManagerDecision{own, decide(test.other)}, test.canArchive)
		if !slices.Equal(got, test.want) || next.Reason != test.keptBy {
			t.Errorf("%s: got %v, then %s; want %v, then %s", name, got, next.Reason, test.want, test.keptBy)
		}
	}
}

func TestAfterImages(t *testing.T) {
	three := inventory(0, recovery.Online, recovery.Online, recovery.Current)
	for name, test := range map[string]struct {
		before     recovery.Inventory
		kind       recovery.SegmentKind
		oldestUnit string
		want       []recovery.Position // restart and media
	}{
		"the current extent":   {three, recovery.Extents, "", []recovery.Position{20, 20}},
		"a new receiver":       {inventory(0, recovery.Current), recovery.Receivers, "", []recovery.Position{10, 10}},
		"an open unit of work": {three, recovery.Extents, "0", []recovery.Position{0, 20}},
		"an unlisted segment":  {three, recovery.Extents, "9", []recovery.Position{20, 20}},
		"no current segment":   {inventory(0, recovery.Online), recovery.Receivers, "", []recovery.Position{0, 0}},
	} {
		test.before.SegmentKind = test.kind
		after := AfterImages(test.before, test.oldestUnit)
		for i, want := range test.want {
			if got := after.Required[i]; got.From != want || (got.Name == "") != (want > 0) {
				t.Errorf("%s: got %+v, want position %d, and a name only if it has not moved", name, got, want)
			}
		}
	}
}

// A remote journal that keeps up has the last receivers soon after the images.
func TestOnlyLastingPinOutlivesImages(t *testing.T) {
	inv := recovery.Inventory{SegmentKind: recovery.Receivers, Segments: []recovery.Segment{{State: recovery.Current, Pin: "not sent"}}}
	if pin := AfterImages(inv, "").Segments[0].Pin; pin != "" || inv.Segments[0].Pin == "" {
		t.Errorf("the pin is %q after the images and %q before them", pin, inv.Segments[0].Pin)
	}
	inv.Findings = []finding.Finding{{Code: finding.RemoteJournalBehind}}
	if AfterImages(inv, "").Segments[0].Pin == "" {
		t.Error("images end the pin of a remote journal that is far behind")
	}
}
