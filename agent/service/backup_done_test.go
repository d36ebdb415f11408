package service

import (
	"testing"
	"time"
)

func TestParseDate(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	want := time.Date(2026, time.March, 9, 21, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-03-09T21:00:00Z", "2026-03-09T22:00:00+01:00", "2026-03-09T22:00+01:00", "2026-03-09T22:00:00+0100",
		"2026-03-09T22:00:00,123456789+01:00", "2026-03-09 22:00:00+01:00", "2026-03-09 15:00:00 -0600", "2026-03-09T22:00:00CET",
		"Mon Mar  9 21:00:00 UTC 2026", "Mon Mar 9 21:00:00 GMT 2026", "Mon Mar  9 22:00:00 CET 2026", "Mon Mar  9 10:00:00 PM CET 2026",
		"Mon 09 Mar 2026 10:00:00 PM CET", "Mon  9 Mar 21:00:00 GMT 2026", "Mon, 09 Mar 2026 22:00:00 +0100", "1773090000", "@1773090000\n",
	} {
		if got, ok := parseDate(text, berlin); !ok || !got.Equal(want) {
			t.Errorf("parseDate(%q) = %s, %t, want %s", text, got, ok, want)
		}
	}
	// A guess could date the backup too late, and so lose its log.
	for _, text := range []string{
		"", "now", "2026-03-09", "2026-03-09T22:00:00", "Mon Mar  9 15:00:00 CST 2026", "Mon Mar  9 22:00:00 2026", "20260309220000", "0001-01-01T00:00:00Z",
	} {
		if got, ok := parseDate(text, berlin); ok {
			t.Errorf("parseDate(%q) = %s, want an error", text, got)
		}
	}

	// The name tells apart the two hours at the end of daylight saving time.
	summer, _ := parseDate("Sun Oct 25 02:30:00 CEST 2026", berlin)
	winter, _ := parseDate("Sun Oct 25 02:30:00 CET 2026", berlin)
	if winter.Sub(summer) != time.Hour {
		t.Errorf("02:30 CEST is %s, and 02:30 CET is %s", summer, winter)
	}
}
