package snapshot

import (
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

func TestDirectoryChangesDuringRun(t *testing.T) {
	in := func(dir observe.DirectoryID) Snapshot {
		inventory := recovery.Inventory{Segments: []recovery.Segment{{State: recovery.Current}}}
		return New(platform.Snapshot{Inventories: []recovery.Inventory{inventory}, RealDirectory: dir})
	}
	planned := observe.DirectoryID{Inode: "1", Path: "/a"}
	for _, dir := range []observe.DirectoryID{planned, {Inode: "2", Path: "/a"}, {Inode: "1", Path: "/b"}, {}} {
		if why := Discontinuity(in(planned).Baseline(), in(dir)); (why == "") != (dir == planned) {
			t.Errorf("%v: got %q", dir, why)
		}
	}
}

// Every member of a group counts, not only the first.
func TestSecondMember(t *testing.T) {
	group := func(restart recovery.Position, findings ...finding.Finding) Snapshot {
		second := recovery.Inventory{Findings: findings, Required: []recovery.RequiredRange{{Kind: recovery.PageSet}, {Kind: recovery.Restart, From: restart}}}
		return Snapshot{Inventories: []recovery.Inventory{{}, second}, StablePositions: true}
	}
	if Discontinuity(group(2).Baseline(), group(2)) != "" || Discontinuity(group(2).Baseline(), group(1)) == "" {
		t.Error("its restart points are not compared")
	}
	if group(1, finding.Finding{}, finding.Finding{BlocksDeletion: true, Message: "missing"}).IncompleteReason() == "" {
		t.Error("its missing data is ignored")
	}
}

func TestNeedOf(t *testing.T) {
	restart := recovery.RequiredRange{Kind: recovery.Restart, From: 9}
	media := recovery.RequiredRange{Kind: recovery.Media, From: 5}
	hold := recovery.RequiredRange{Kind: recovery.Hold, From: 1}
	type ranges = []recovery.RequiredRange
	for name, test := range map[string]struct {
		ranges                       ranges
		end                          recovery.Position
		uncertain, unplaced          bool
		required, heldOnly, obsolete bool
	}{
		"older":            {ranges: ranges{restart, media}, end: 4, obsolete: true},
		"uncertain":        {ranges: ranges{restart, media}, end: 4, uncertain: true},
		"unplaced":         {ranges: ranges{restart, media}, unplaced: true},
		"no media point":   {ranges: ranges{restart}, end: 4, required: true},
		"held":             {ranges: ranges{restart, media, hold}, required: true, heldOnly: true},
		"needed, and held": {ranges: ranges{restart, media, hold}, end: 5, required: true},
	} {
		inv := recovery.Inventory{Segments: make([]recovery.Segment, 1), Required: test.ranges, Copies: make([]recovery.Copy, 1)}
		snap := New(platform.Snapshot{Inventories: []recovery.Inventory{inv}})
		snap.Incarnations = platform.OpaqueComparer{}
		snap.Locate = func(recovery.Copy) (recovery.Place, bool) {
			return recovery.Place{End: test.end, Certain: !test.uncertain}, !test.unplaced
		}
		got := snap.NeedOf(inv.Copies[0])
		if got.Required != test.required || got.Obsolete != test.obsolete || got.Required && got.HeldOnly != test.heldOnly {
			t.Errorf("%s: got %+v", name, got)
		}
		if why := snap.UnreliableRangesReason(); (why != "") != (name == "no media point") {
			t.Errorf("%s: the ranges are unreliable because %q", name, why)
		}
		if snap.HasCopy(inv.Copies[0].Segment) {
			t.Errorf("%s: an unverified copy counts", name)
		}
	}
}

// A receiver needs room for its save file, too.
func TestRoomForRestore(t *testing.T) {
	for directory, needed := range map[string]int64{"/log": 13, "": 22} {
		snap := New(platform.Snapshot{Directory: directory})
		for _, free := range []int64{needed - 1, needed} {
			if _, err := snap.CheckRoom(disk.Space{Size: 100, Free: free}, []int64{2, 10, 1}); (err == nil) != (free == needed) {
				t.Errorf("directory %q, %d bytes free: %v", directory, free, err)
			}
		}
	}
}

// A task without a recovery window, such as cfbackup, reconciles the deletes of one that has it.
func TestMissingNoteLeavesListComplete(t *testing.T) {
	for code, wantComplete := range map[finding.Code]bool{finding.BackupUnusable: true, finding.NoResponse: false} {
		inv := recovery.Inventory{QueueManager: "QM01", Findings: []finding.Finding{finding.New(code, "a doubt")}}
		snap := New(platform.Snapshot{Inventories: []recovery.Inventory{inv}})
		if reason := snap.IncompleteReasonFor(recovery.SegmentID{QueueManager: "QM01"}); (reason == "") != wantComplete {
			t.Errorf("%s: the reason is %q", code, reason)
		}
	}
}
