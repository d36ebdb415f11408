package recovery

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// dualChain builds a z/OS log with dual archiving, in which each range of the log is
// archived to two data sets. In spec, each word is one range, oldest first, and each
// letter is the state of one copy of it: s saved, a absent, u unknown, c current. For
// example, "ss sa c" is a range with both copies, a range whose second copy is absent,
// and the current log. Each copy is one segment.
func dualChain(spec string) []Segment {
	var segments []Segment
	for i, copyStates := range strings.Fields(spec) {
		for _, s := range chain(copyStates) {
			s.ID.Name = string(rune('A'+i)) + s.ID.Name
			s.From, s.To = Position(10*(i+1)), Position(10*(i+1)+9)
			segments = append(segments, s)
		}
	}
	return segments
}

// Both copies of a needed range are kept, and one unreadable copy does not block
// deletion.
func TestDualCopies(t *testing.T) {
	tests := []struct {
		name          string
		spec          string // see dualChain
		firstRequired int    // index of the oldest needed range
		want          string // one verdict per letter of spec: d delete, k keep, h hold back (unneeded, but blocked), L lost
		code          finding.Code
	}{
		{"both needed copies are kept", "ss ss ss c", 1, "ddkkkkk", ""},
		{"one copy is absent, one readable", "ss sa as c", 1, "ddkkkkk", ""},
		{"both needed copies are absent", "ss aa ss c", 1, "hhLLkkk", finding.SegmentMissing},
		{"both unneeded copies are absent", "aa ss c", 1, "kkkkk", ""},
		{"one copy has an unknown state, one is readable", "ss su us c", 1, "ddkkkkk", ""},
		{"both copies have an unknown state", "ss uu c", 1, "hhkkk", finding.SegmentUnreadable},
		{"one copy is absent, one has an unknown state", "ss au c", 1, "hhkkk", finding.SegmentUnreadable},
		{"only the active log is left of a range", "ss aas c", 1, "ddkkkk", ""},
		{"unneeded copy absent", "sa as ss c", 2, "dkkdkkk", ""},
		{"unknown state is never deleted", "su ss c", 1, "dhkkk", finding.StateUnknown},
		{"a recovery point inside a range keeps both copies", "ss ss c", 0, "kkkkk", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QMA1", Segments: dualChain(test.spec), WeakestStrategy: Conservative,
				// Restart needs only the current log. The recovery of page sets, the data
				// sets that hold messages on z/OS, needs the log from firstRequired on.
				Required: []RequiredRange{rangeAt(Restart, len(strings.Fields(test.spec))-1), rangeAt(PageSet, test.firstRequired)}}
			decision := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative})
			manager := decision.Managers[0]
			if got := verdictLetters(manager.Verdicts); got != test.want {
				t.Errorf("verdicts %s, want %s", got, test.want)
			}
			var codes []string
			for _, f := range decision.Findings {
				codes = append(codes, string(f.Code))
			}
			if got := strings.Join(codes, " "); got != string(test.code) {
				t.Errorf("findings %v, want %s", decision.Findings, test.code)
			}
		})
	}
}

// On z/OS, deletion is blocked if it is unknown how much log the recovery of page sets
// needs, as it is elsewhere if the media recovery point is unknown. Both copies are held
// back (h).
func TestMissingPageSetPoint(t *testing.T) {
	inv := Inventory{QueueManager: "QMA1", Segments: dualChain("ss c"), Required: []RequiredRange{rangeAt(Restart, 1)}}
	decision := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative})
	if got := verdictLetters(decision.Managers[0].Verdicts); got != "hhk" {
		t.Errorf("verdicts = %s, want hhk", got)
	}
}

// The recoverability says whether a recovery could start. With one readable copy of each range,
// a restart can start immediately.
func TestDualCopiesRecoverability(t *testing.T) {
	inv := Inventory{QueueManager: "QMA1", Segments: dualChain("sa us c"), Required: []RequiredRange{rangeAt(Restart, 0), rangeAt(PageSet, 1)}}
	if got := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0].Recoverability.Restart; got.Readiness != Immediate || got.OnSystem != 3 {
		t.Errorf("restart recoverability = %+v, want Immediate with 3 segments", got)
	}
}
