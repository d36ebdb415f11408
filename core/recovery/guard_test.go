package recovery

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// The guard tests describe a log with one letter per segment, oldest first: s is saved
// and c is current (see chain in decide_test.go). Segments are numbered from 0. Segment 1
// is named "1" and has the fingerprint "f1". A fingerprint summarizes a segment's
// attributes; a deletion is refused if it has changed since the plan.
//
// In TestGuard, the media recovery point is in segment 2, the restart point in segment 4,
// and segment 5 is being written. The conservative strategy keeps segments 2 to 5.
// Fast-startup keeps 4 and 5, and aggressive keeps only 5; both may delete a needed
// segment once it has been archived in a store.
func TestGuard(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative}
	fast := RetentionRule{Strategy: FastStartup}
	aggressive := RetentionRule{Strategy: Aggressive}
	tests := []struct {
		name        string
		rules       []RetentionRule
		change      func(*Inventory)
		segment     string // the segment to delete
		fingerprint string // its fingerprint according to the plan
		wantRefusal string // part of the error message; empty if deletion is allowed
	}{
		{"the segment is not needed", []RetentionRule{conservative}, nil, "1", "f1", ""},
		{"the segment is needed", []RetentionRule{conservative}, nil, "2", "f2", "conservative: needed by the media point"},
		{"the segment is being written", []RetentionRule{aggressive}, nil, "5", "f5", "aggressive: currently being written"},
		{"no rule", nil, nil, "1", "f1", "no policy covers it"},
		{"the segment is not in the inventory", []RetentionRule{conservative}, nil, "9", "f9", "not in the list of segments"},
		{"the plan has another fingerprint", []RetentionRule{conservative}, nil, "1", "f2", "its fingerprint differs"},
		{"the plan has no fingerprint", []RetentionRule{conservative}, nil, "1", "", "its fingerprint differs"},
		{"neither plan nor inventory has a fingerprint", []RetentionRule{conservative}, func(inv *Inventory) { inv.Segments[1].Fingerprint = "" }, "1", "", "its fingerprint differs"},
		{"the segment must be archived first", []RetentionRule{fast}, nil, "2", "f2", "fast-startup: not in the store yet"},
		{"the segment has been archived", []RetentionRule{fast}, withCopies(2), "2", "f2", ""},
		{"two rules allow it", []RetentionRule{fast, aggressive}, nil, "1", "f1", ""},
		{"the first rule keeps it", []RetentionRule{conservative, fast}, withCopies(2), "2", "f2", "conservative: needed by"},
		{"the second rule keeps it", []RetentionRule{fast, conservative}, withCopies(2), "2", "f2", "conservative: needed by"},
		{"the third rule keeps it", []RetentionRule{aggressive, fast, conservative}, withCopies(2), "2", "f2", "conservative: needed by"},
		{"another rule's margin keeps it", []RetentionRule{conservative, {Strategy: Conservative, Margin: 1}}, nil, "1", "f1", "margin of 1 kept beyond"},
		{"one rule requires archiving", []RetentionRule{{Strategy: Conservative, Unsaved: DeleteUnsaved}, {Strategy: Conservative, Unsaved: SaveUnsaved}},
			func(inv *Inventory) { inv.Segments[1].State = Online }, "1", "f1", "not in the store yet"},
		{"a rule that keeps it is reported before one that requires archiving", []RetentionRule{fast, conservative}, nil, "2", "f2", "conservative: needed by"},
		{"the first refusal is reported", []RetentionRule{conservative, {Strategy: Conservative, Margin: 1}}, nil, "2", "f2", "conservative: needed by"},
		{"critical finding", []RetentionRule{aggressive}, func(inv *Inventory) {
			inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "no response")}
		}, "0", "f0", "deletion blocked: no response"},
		{"duplicate with different fingerprints", []RetentionRule{conservative}, func(inv *Inventory) { inv.Segments[0].ID = inv.Segments[1].ID }, "1", "f0", "listed more than once"},
		{"duplicate with equal fingerprints", []RetentionRule{conservative}, func(inv *Inventory) {
			inv.Segments[0].ID, inv.Segments[0].Fingerprint = inv.Segments[1].ID, "f1"
		}, "1", "f1", "listed more than once"},
		{"duplicate with equal fingerprints, two rules", []RetentionRule{conservative, fast}, func(inv *Inventory) {
			inv.Segments[0].ID, inv.Segments[0].Fingerprint = inv.Segments[1].ID, "f1"
		}, "1", "f1", "listed more than once"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssssc"), Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
			if test.change != nil {
				test.change(&inv)
			}
			err := Allow([]Inventory{inv}, test.rules, SegmentID{"QM", "LIB", test.segment}, test.fingerprint)
			if test.wantRefusal == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			var refusal *Refusal
			if !errors.As(err, &refusal) {
				t.Fatalf("got %v, want a refusal", err)
			}
			if refusal.Segment.Name != test.segment || !strings.Contains(err.Error(), test.wantRefusal) || !strings.HasPrefix(err.Error(), "cannot delete LIB/"+test.segment+": ") {
				t.Errorf("Allow = %v, want a refusal that contains %q", err, test.wantRefusal)
			}
		})
	}
}

// Segments with the same name on different queue managers are independent.
func TestGuardSeparatesQueueManagers(t *testing.T) {
	healthy := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("ssc"), Required: []RequiredRange{rangeAt(Restart, 1), rangeAt(Media, 1)}}
	other := Inventory{QueueManager: "QM2", Ordered: true, Segments: chain("ssc")}
	for i := range other.Segments {
		other.Segments[i].ID.QueueManager = "QM2"
	}
	guard := NewGuard([]Inventory{healthy, other}, []RetentionRule{{Strategy: Conservative}})
	if err := guard.Allow(SegmentID{"QM", "LIB", "0"}, "f0"); err != nil {
		t.Error(err)
	}
	if err := guard.Allow(SegmentID{"QM2", "LIB", "0"}, "f0"); err == nil {
		t.Error("a segment of QM2 was allowed although QM2 has no recovery point")
	}
}

func TestZeroGuardAllowsNothing(t *testing.T) {
	if (Guard{}).Allow(SegmentID{"QM", "LIB", "0"}, "f0") == nil {
		t.Error("the zero Guard allowed a deletion")
	}
}

// AllowOnceArchived allows a segment that only has to be archived first. It still refuses
// all other segments that Allow refuses.
func TestGuardAllowOnceSaved(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssssc"), Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
	g := NewGuard([]Inventory{inv}, []RetentionRule{{Strategy: FastStartup}, {Strategy: Aggressive}})
	id := func(name string) SegmentID { return SegmentID{"QM", "LIB", name} }
	if err := g.Allow(id("2"), "f2"); err == nil || !strings.Contains(err.Error(), "not in the store yet") {
		t.Errorf("Allow before archiving = %v, want a refusal because the segment is not in the store", err)
	}
	if err := g.AllowOnceArchived(id("2"), "f2"); err != nil {
		t.Error(err)
	}
	// Segment 4 is needed for restart, 5 is current, 9 does not exist, and 2 has the
	// wrong fingerprint.
	for name, fingerprint := range map[string]string{"4": "f4", "5": "f5", "9": "f9", "2": "f1"} {
		if err := g.AllowOnceArchived(id(name), fingerprint); err == nil {
			t.Errorf("%s with fingerprint %s was allowed", name, fingerprint)
		}
	}
	if err := NewGuard([]Inventory{inv}, nil).AllowOnceArchived(id("1"), "f1"); err == nil {
		t.Error("allowed without a rule")
	}
}
