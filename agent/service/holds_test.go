package service

import (
	"errors"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// The end of a hold is empty (no end), a duration or a future time. Anything else is an
// invalid request.
func TestParseUntil(t *testing.T) {
	now := time.Date(2026, 1, 5, 16, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]time.Time{
		"": {}, "7d": now.AddDate(0, 0, 7), "1d12h": now.Add(36 * time.Hour), "2026-01-06T00:00:00+01:00": now.Add(8 * time.Hour),
	} {
		if got, err := parseUntil(text, now); err != nil || !got.Equal(want) {
			t.Errorf("parseUntil(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"7", "tomorrow", "-1d", "2026-01-05T16:00:00+01:00", "2020-01-01T00:00:00Z"} {
		if got, err := parseUntil(text, now); !errors.As(err, new(*Error)) {
			t.Errorf("parseUntil(%q) = %v, %v; want an error of kind Invalid", text, got, err)
		}
	}
}

// The notes of two hosts, imported one after the other, are not in the order of their times.
func TestOlderNotesExcludesLaterTimes(t *testing.T) {
	notes := []ledger.Note{{ID: 1, At: time.Unix(1, 0)}, {ID: 2, At: time.Unix(3, 0)}, {ID: 3, Target: "QMA2"}, {ID: 4, At: time.Unix(2, 0)}}
	if got := ledger.NotesToEnd(notes, 4, true); len(got) != 2 || got[0].ID != 1 || got[1].ID != 4 {
		t.Errorf("got %v, want notes 1 and 4", got)
	}
}
