package recovery

import (
	"testing"
)

func TestEnumNamesRoundTrip(t *testing.T) {
	for s := StateUnknown; s <= Absent; s++ {
		if s.String() == "" || ParseState(s.String()) != s {
			t.Errorf("state %d: name %q is empty or does not parse back", s, s)
		}
	}
	for k := RangeUnknown; k <= Hold; k++ {
		if k.String() == "" || ParseRangeKind(k.String()) != k {
			t.Errorf("range kind %d: name %q is empty or does not parse back", k, k)
		}
	}
	for k := Keep; k <= Lost; k++ {
		if k.String() == "" || ParseVerdictKind(k.String()) != k {
			t.Errorf("verdict %d: name %q is empty or does not parse back", k, k)
		}
	}
	for r := ReadinessUnknown; r <= Impossible; r++ {
		if r.String() == "" || ParseReadiness(r.String()) != r {
			t.Errorf("readiness %d: name %q is empty or does not parse back", r, r)
		}
	}
	for s := Conservative; s <= Aggressive; s++ {
		if parsed, err := ParseStrategy(s.String()); err != nil || parsed != s {
			t.Errorf("strategy %d: its name parses as %v, error %v", s, parsed, err)
		}
	}
	for u := DeferUnsaved; u <= DeleteUnsaved; u++ {
		if parsed, err := ParseUnsaved(u.String()); err != nil || parsed != u {
			t.Errorf("unsaved %d: its name parses as %v, error %v", u, parsed, err)
		}
	}
}

// Unknown names and out-of-range values map to the safe default.
func TestUnknownEnumNames(t *testing.T) {
	if s := State(200).String(); s != "unknown" || ParseState("gesichert") != StateUnknown || State(len(stateNames)).String() != "unknown" {
		t.Errorf("invalid State: got %q", s)
	}
	if s := RangeKind(200).String(); s != "unknown" || ParseRangeKind("x") != RangeUnknown || RangeKind(len(rangeKindNames)).String() != "unknown" {
		t.Errorf("invalid RangeKind: got %q", s)
	}
	if s := VerdictKind(200).String(); s != "keep" || ParseVerdictKind("x") != Keep || VerdictKind(len(verdictNames)).String() != "keep" {
		t.Errorf("invalid VerdictKind: got %q", s)
	}
	if s := Readiness(200).String(); s != "unknown" || ParseReadiness("x") != ReadinessUnknown || Readiness(len(readinessNames)).String() != "unknown" {
		t.Errorf("invalid Readiness: got %q", s)
	}
	if s := Unsaved(200).String(); s != "defer" || Unsaved(len(unsavedNames)).String() != "defer" {
		t.Errorf("invalid Unsaved: got %q", s)
	}
	if s := Strategy(200).String(); s != "" || Strategy(len(strategyNames)).String() != "" {
		t.Errorf("invalid Strategy: got %q", s)
	}
	for _, word := range []string{"", "Conservative", "fast"} {
		if parsed, err := ParseStrategy(word); err == nil || parsed != NoStrategy {
			t.Errorf("ParseStrategy(%q) = %v, %v; want NoStrategy and an error", word, parsed, err)
		}
	}
	if parsed, err := ParseUnsaved(""); err == nil || parsed != DeferUnsaved {
		t.Errorf("ParseUnsaved of an empty name = %v, %v; want DeferUnsaved and an error", parsed, err)
	}
}

func TestEnumText(t *testing.T) {
	for want := StateUnknown; want <= Zeroed; want++ {
		text, err := want.MarshalText()
		if err != nil {
			t.Fatal(err)
		}
		var got State
		if err := got.UnmarshalText(text); err != nil || got != want {
			t.Errorf("%s is decoded as %s, %v", want, got, err)
		}
	}
	if text, err := State(len(stateNames)).MarshalText(); err == nil {
		t.Errorf("an invalid state is encoded as %s", text)
	}
}

func TestHasRecoveryPoints(t *testing.T) {
	for kinds, want := range map[[2]RangeKind]bool{{Restart, Media}: true, {Published, Hold}: true, {Restart, Hold}: false, {Media, Hold}: false} {
		inv := Inventory{Required: []RequiredRange{{Kind: kinds[0]}, {Kind: kinds[1]}}}
		if got := inv.HasRecoveryPoints(); got != want {
			t.Errorf("%v: got %t", kinds, got)
		}
	}
}

func TestSegmentIDString(t *testing.T) {
	if s := (SegmentID{"QM", "LIB", "AMQA000001"}).String(); s != "LIB/AMQA000001" {
		t.Errorf("String with a library = %q, want LIB/AMQA000001", s)
	}
	if s := (SegmentID{"QM", "", "S0000001.LOG"}).String(); s != "S0000001.LOG" {
		t.Errorf("String without a library = %q, want S0000001.LOG", s)
	}
}
