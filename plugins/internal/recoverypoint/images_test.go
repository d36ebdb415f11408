package recoverypoint

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/recovery"
)

// drawInventory generates a random IBM i journal. Its segments are in any state, except
// that the newest is the current one. It has random recovery points, holds and archived
// copies. Some segments have a Pin: a reason why the platform itself still needs them.
func drawInventory(t *rapid.T) recovery.Inventory {
	states := []recovery.State{recovery.Online, recovery.Saved, recovery.Saved, recovery.Freed, recovery.Partial, recovery.Absent, recovery.StateUnknown}
	inv := recovery.Inventory{QueueManager: "QM1", Ordered: true}
	n := rapid.IntRange(1, 8).Draw(t, "segments")
	for i := range n {
		s := recovery.Segment{
			ID:   recovery.SegmentID{QueueManager: "QM1", Library: "L", Name: fmt.Sprintf("AMQA%06d", i)},
			From: recovery.Position(i + 1), To: recovery.Position(i + 1), State: rapid.SampledFrom(states).Draw(t, "state"),
		}
		if i == n-1 {
			s.State = recovery.Current
		}
		if rapid.IntRange(0, 9).Draw(t, "pinned") == 0 {
			s.Pin = "a remote journal lags"
		}
		if rapid.IntRange(0, 3).Draw(t, "copied") == 0 {
			inv.Copies = append(inv.Copies, recovery.Copy{Segment: s.ID, Store: "vault", Verified: true})
		}
		inv.Segments = append(inv.Segments, s)
	}
	if rapid.Bool().Draw(t, "one never attached") {
		inv.Segments = append(inv.Segments, recovery.Segment{ID: recovery.SegmentID{Name: "EMPTY"}, From: recovery.Position(n + 1), To: recovery.Position(n + 1), State: recovery.Empty})
	}
	kinds := []recovery.RangeKind{recovery.Restart, recovery.Media, recovery.Published, recovery.Restart, recovery.Media, recovery.UnitOfWork, recovery.Hold}
	// Use a random subslice of kinds that always includes Published, the one recovery
	// point that MQ on IBM i reports in its object AMQJRNINF.
	for _, kind := range kinds[rapid.IntRange(0, 2).Draw(t, "first kind"):rapid.IntRange(3, len(kinds)).Draw(t, "last kind")] {
		inv.Required = append(inv.Required, recovery.RequiredRange{Kind: kind, From: recovery.Position(rapid.IntRange(1, n).Draw(t, kind.String()))})
	}
	return inv
}

func drawRule(t *rapid.T) recovery.RetentionRule {
	return recovery.RetentionRule{
		Strategy:   rapid.SampledFrom([]recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive}).Draw(t, "strategy"),
		Unsaved:    rapid.SampledFrom([]recovery.Unsaved{recovery.DeferUnsaved, recovery.SaveUnsaved, recovery.DeleteUnsaved}).Draw(t, "unsaved"),
		Margin:     rapid.IntRange(0, 2).Draw(t, "margin"),
		KeepNewest: rapid.IntRange(0, 3).Draw(t, "keep_newest"),
		MaxDeletes: rapid.IntRange(0, 4).Draw(t, "max_deletes"), MaxPercent: rapid.SampledFrom([]int{0, 50, 90}).Draw(t, "max_percent"),
	}
}

// DecideAfterImages predicts the most that can be deleted once media images are recorded.
// However the recovery points then move, and whichever segments are added or deleted, no
// plan may delete a segment that the prediction keeps.
func TestDecideAfterImagesIsUpperBound(t *testing.T) {
	casesWhereImagesHelp := 0
	rapid.Check(t, func(t *rapid.T) {
		inv, rule := drawInventory(t), drawRule(t)
		upperBound := Deletable(DecideAfterImages(inv, rule))
		deletableNow := Deletable(recovery.Decide([]recovery.Inventory{inv}, rule).Managers[0])
		// later is a possible inventory after the images: some eligible segments are
		// deleted, new segments are added, and the recovery points have advanced.
		later := inv
		later.Segments, later.Required = nil, nil
		for _, s := range inv.Segments {
			switch {
			case s.State == recovery.Current:
				s.State = recovery.Online
			case deletableNow[s.ID] && len(later.Segments) == 0 && rapid.Bool().Draw(t, "gone in the first round"):
				continue
			}
			later.Segments = append(later.Segments, s)
		}
		last := inv.Segments[len(inv.Segments)-1].To
		addedCount := rapid.IntRange(1, 3).Draw(t, "attached since")
		for i := range addedCount {
			position := last + recovery.Position(i+1)
			s := recovery.Segment{ID: recovery.SegmentID{Name: fmt.Sprint("NEW", i)}, From: position, To: position, State: recovery.Online}
			if i == addedCount-1 {
				s.State = recovery.Current
			}
			later.Segments = append(later.Segments, s)
		}
		for _, required := range inv.Required {
			if required.Kind != recovery.Hold {
				required.From = recovery.Position(rapid.Uint64Range(uint64(required.From), uint64(last)+1).Draw(t, "moved"))
			}
			later.Required = append(later.Required, required)
		}
		deletableLater := Deletable(recovery.Decide([]recovery.Inventory{later}, rule).Managers[0])
		for _, s := range inv.Segments {
			if (deletableNow[s.ID] || deletableLater[s.ID]) && !upperBound[s.ID] {
				t.Fatalf("%s is deletable (now %v, later %v) but not in the upper bound", s.ID, deletableNow[s.ID], deletableLater[s.ID])
			}
		}
		if len(upperBound) > len(deletableNow) {
			casesWhereImagesHelp++
		}
	})
	if casesWhereImagesHelp == 0 {
		t.Error("insufficient coverage: images never freed a segment")
	}
}

func TestDecideAfterImagesDoesNotModifyInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		inv := drawInventory(t)
		before := fmt.Sprintf("%+v", inv)
		DecideAfterImages(inv, drawRule(t))
		if after := fmt.Sprintf("%+v", inv); after != before {
			t.Fatalf("the inventory\n%s\nwas changed to\n%s", before, after)
		}
	})
}
