package recovery

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// dualChain builds a z/OS log with dual archiving from a spec such as "ss sa c". Each
// word is one log range, oldest first, and each letter is the state of one copy of it: s
// saved, a absent, u unknown, c current (see chain in decide_test.go).
func dualChain(spec string) []Segment {
	var segments []Segment
	for i, group := range strings.Fields(spec) {
		for _, s := range chain(group) {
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
		spec          string
		firstRequired int // index of the oldest needed range
		// one letter per copy: d delete, k keep, h hold back, L lost
		want string
		code finding.Code
	}{
		{"both needed copies are kept", "ss ss ss c", 1, "ddkkkkk", ""},
		{"one absent, one readable", "ss sa as c", 1, "ddkkkkk", ""},
		{"both absent", "ss aa ss c", 1, "hhLLkkk", finding.ReceiverLost},
		{"both absent, not needed", "aa ss c", 1, "kkkkk", ""},
		{"one unknown, one readable", "ss su us c", 1, "ddkkkkk", ""},
		{"both unknown", "ss uu c", 1, "hhkkk", finding.ReceiverUnreadable},
		{"one absent, one unknown", "ss au c", 1, "hhkkk", finding.ReceiverUnreadable},
		{"unneeded copy absent", "sa as ss c", 2, "dkkdkkk", ""},
		{"unknown state is never deleted", "su ss c", 1, "dhkkk", finding.StateUnknown},
		{"point inside the range keeps both", "ss ss c", 0, "kkkkk", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QMA1", Segments: dualChain(test.spec), WeakestStrategy: Conservative,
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

// On z/OS a missing page set point blocks deletion, as a missing media recovery point
// does elsewhere.
func TestMissingPageSetPoint(t *testing.T) {
	inv := Inventory{QueueManager: "QMA1", Segments: dualChain("ss c"), Required: []RequiredRange{rangeAt(Restart, 1)}}
	decision := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative})
	if got := verdictLetters(decision.Managers[0].Verdicts); got != "hhk" {
		t.Errorf("verdicts %s", got)
	}
}

// One readable copy is enough for immediate recovery.
func TestDualCopiesOutlook(t *testing.T) {
	inv := Inventory{QueueManager: "QMA1", Segments: dualChain("sa us c"), Required: []RequiredRange{rangeAt(Restart, 0), rangeAt(PageSet, 1)}}
	if got := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0].Outlook.Restart; got.Readiness != Immediate || got.Missing != 0 {
		t.Errorf("restart %+v", got)
	}
}

func TestMovedBack(t *testing.T) {
	// Each character of names is the name of one segment, oldest first.
	newInventory := func(names string, required ...RequiredRange) Inventory {
		inv := Inventory{Required: required}
		for _, n := range names {
			inv.Segments = append(inv.Segments, Segment{ID: SegmentID{"QM", "LIB", string(n)}})
		}
		return inv
	}
	restart := func(name, source string) RequiredRange {
		return RequiredRange{Kind: Restart, Name: name, Source: source}
	}
	media := func(name string) RequiredRange { return RequiredRange{Kind: Media, Name: name, Source: "AMQ7462 2026"} }
	mediaAt := func(name, entry string) RequiredRange {
		return RequiredRange{Kind: Media, Name: name, Entry: entry, Source: "AMQ7462 2026"}
	}
	tests := []struct {
		name           string
		earlier, later Inventory
		wantMovedBack  bool
	}{
		{"nothing known", newInventory(""), newInventory(""), false},
		{"unchanged", newInventory("123", media("2")), newInventory("123", media("2")), false},
		{"forward", newInventory("123", media("1")), newInventory("123", media("3")), false},
		{"forward, and the old segment is deleted", newInventory("123", media("1")), newInventory("23", media("3")), false},
		{"back", newInventory("123", media("3")), newInventory("123", media("2")), true},
		{"back to a deleted segment", newInventory("123", media("3")), newInventory("23", media("1")), true},
		{"by chain order, not by name", newInventory("890", media("9")), newInventory("890", media("0")), false},
		{"by chain order, back", newInventory("890", media("0")), newInventory("890", media("9")), true},
		{"both segments are deleted", newInventory("12", media("1")), newInventory("34", media("2")), false},
		{"the same entry, read another way", newInventory("123", mediaAt("3", "12.30.00.100")), newInventory("123", mediaAt("2", "12.30.00.100")), false},
		{"an older entry", newInventory("123", mediaAt("3", "12.30.00.100")), newInventory("123", mediaAt("2", "12.30.00.099")), true},
		{"another kind", newInventory("123", media("3")), newInventory("123", restart("1", "AMQ7460")), false},
		{"another source", newInventory("123", restart("3", "AMQ7460 x")), newInventory("123", restart("1", "RECLOG x")), false},
		{"the same source", newInventory("123", restart("3", "RECLOG x")), newInventory("123", restart("1", "RECLOG y")), true},
		{"without a name", newInventory("123", media("")), newInventory("123", media("2")), false},
		{"a hold is not a recovery point", newInventory("123", RequiredRange{Kind: Hold, Name: "3"}), newInventory("123", RequiredRange{Kind: Hold, Name: "1"}), false},
	}
	for _, test := range tests {
		if got := MovedBack(test.earlier, test.later); (got != "") != test.wantMovedBack {
			t.Errorf("%s: %q", test.name, got)
		}
	}
}
