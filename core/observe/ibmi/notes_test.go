package ibmi

import (
	"strings"
	"testing"
)

func TestNotes(t *testing.T) {
	plain := formatPoints(fullSystem().read(t))
	for rows, want := range map[string]string{
		"data-backup,LIBA,AMQA000009 data-backup,,AMQA000007": "data-backup 009, data-backup 007",
		"data-backup,,AMQA000007 data-backup,,AMQA000005":     "data-backup 007, data-backup 005",
		"data-backup,LIBB,AMQA000009":                         "hold 006",
		"data-backup,,AMQA000003":                             "hold 006",
		"new-kind,,AMQA000009":                                "hold 006",
		"replayed,,AMQA000006":                                "replay 007",
		"replayed,,AMQA000010":                                "replay 010",
		"replayed,LIBA,AMQA000003":                            "replay 004",
		"replayed,LIBB,AMQA000008":                            "hold 006",
		"replayed,,AMQA000001":                                "hold 006",
		"replayed,,":                                          "hold 006",
	} {
		body := "ID,AT,KIND,LIBRARY,SEGMENT\n"
		for row := range strings.FieldsSeq(rows) {
			body += "1,2026-05-27T20:00:00Z," + row + "\n"
		}
		if got := formatPoints(fullSystem().with("NOTE QM1: notes", body).read(t)); got != plain+", "+want {
			t.Errorf("%s: got %s, want %s", rows, got, want)
		}
	}
}

// A copy that could not be found again must not replace a receiver that only a note needs.
func TestNoteNeedsUnambiguousCopy(t *testing.T) {
	s := withCopies(fullSystem(), "007 12.20 13.59", "007 12.30 13.59").with("NOTE QM1: notes", "ID,AT,KIND,SEGMENT\n1,2026-05-27T20:00:00Z,data-backup,AMQA000007\n")
	if got := s.read(t).Inventory.Copies; len(got) > 0 {
		t.Errorf("got %v", got)
	}
}
