package mq

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParseTimestamp(t *testing.T) {
	tests := []struct{ text, want string }{
		{"2026-05-27-13.59.00.000000", "2026-05-27T13:59:00"},
		{"2026-05-27-13.59.00.123456", "2026-05-27T13:59:00.123456"},
		{"2026-05-27-13.59.00", "2026-05-27T13:59:00"},
		{"2026-05-27 13:59:00", "2026-05-27T13:59:00"},
		{"2026-05-27 13.59.00", "2026-05-27T13:59:00"},
		{"2026-05-27T13:59:00", "2026-05-27T13:59:00"},
		{"2026-05-27T13:59:00,5", "2026-05-27T13:59:00.5"},
		{"2026-05-27 13:59:00.123456789", "2026-05-27T13:59:00.123456789"},
		{"  2026-05-27 13:59:00 ", "2026-05-27T13:59:00"},
		{"20260527140535", "2026-05-27T14:05:35"},
		{"20260527140535123", "2026-05-27T14:05:35.123"},
		{"19991231235959999", "1999-12-31T23:59:59.999"},
		{"20240229000000000", "2024-02-29T00:00:00"},
		{"21000101000000000", "2100-01-01T00:00:00"}, // IBM's sample program jrnmaint misreads this year as 2000
		{"20030527140535123", "2003-05-27T14:05:35.123"},
		{"1030527140535", "2003-05-27T14:05:35"}, // a leading century digit of 1 means 20xx
		{"1030527140535123", "2003-05-27T14:05:35.123"},
		{"0991231235959", "1999-12-31T23:59:59"}, // a leading century digit of 0 means 19xx
		{"1240229000000", "2024-02-29T00:00:00"},
	}
	for _, test := range tests {
		got, err := ParseTimestamp(test.text)
		if err != nil || got.Format("2006-01-02T15:04:05.999999999") != test.want {
			t.Errorf("%q: %v, %v; want %s", test.text, got.Time, err, test.want)
		}
	}
}

// Blanks, zeros and the null date mean "not set", as for a journal receiver that is not
// yet detached or saved.
func TestParseTimestampZero(t *testing.T) {
	for _, text := range []string{"", "   ", "0000000000000", "00000000000000000", "0000-00-00-00.00.00.000000", "00/00/00", "0001-01-01-00.00.00.000000"} {
		if got, err := ParseTimestamp(text); err != nil || !got.IsZero() || got.String() != "" {
			t.Errorf("ParseTimestamp(%q) = %v, %v; want the zero Timestamp", text, got, err)
		}
	}
}

func TestParseTimestampInvalid(t *testing.T) {
	for _, text := range []string{
		"20260230140535123", "20250229000000000", "2026-02-30-13.59.00.000000", "2026-04-31 13:59:00", // no such day
		"20260527240000000", "2026-05-27-24.00.00.000000", "20260527146000000", "20260527140560000", // no such hour, minute, second
		"20261327140535123", "20260027140535123", "20260500140535123", // no such month, day
		"2026052714053", "202605271405351", "2026052714053512", "202605271405351234", // invalid lengths
		"2030527140535", "9030527140535", // no such century digit
		"2026-05-27-13.59.00.", "2026-05-27-13.59.00..5", "2026-05-27-13.59.00.5x", "2026-05-27-13.59.00.1234567891", // invalid fractions
		"2026-05-27-13.59.00+02", "2026-05-27-13.59.00Z", "2026-05-27-13.59.0", "2026-05-27-3.59.00", "2026-05-27", "26-05-27-13.59.00",
		"05/27/26 13:59:00", "2026/05/27 13:59:00", "****************************", "*****************", "AMQA000008", "2026052714O535123",
		"+0260527140535123", "-1", "\x00", "\uff12\uff10\uff12\uff16",
	} {
		if got, err := ParseTimestamp(text); err == nil {
			t.Errorf("ParseTimestamp(%q) = %v, want an error", text, got.Time)
		}
	}
}

func TestParseTimestampRoundTrip(t *testing.T) {
	forms := []struct {
		layout    string
		precision time.Duration
	}{
		{"2006-01-02-15.04.05.000000", time.Microsecond},
		{"2006-01-02 15:04:05.000000000", time.Nanosecond},
		{"20060102150405.000", time.Millisecond},
		{"20060102150405", time.Second},
	}
	rapid.Check(t, func(t *rapid.T) {
		// The seconds range from the year 1900 to 2100.
		at := time.Unix(rapid.Int64Range(-2208988800, 4102444800).Draw(t, "second"), rapid.Int64Range(0, 999999999).Draw(t, "nano")).UTC()
		form := rapid.SampledFrom(forms).Draw(t, "form")
		text := at.Format(form.layout)
		if form.precision == time.Millisecond {
			// Remove the decimal point, as in 20260527140535123.
			text = strings.Replace(text, ".", "", 1)
		}
		got, err := ParseTimestamp(text)
		if err != nil || !got.Equal(at.Truncate(form.precision)) {
			t.Fatalf("%q: %v, %v", text, got.Time, err)
		}
	})
}

// String shows milliseconds only if there is a fraction, and WholeSeconds removes the
// fraction.
func TestTimestampString(t *testing.T) {
	for text, want := range map[string]string{
		"20260527140535":    "2026-05-27 14:05:35",
		"20260527140535120": "2026-05-27 14:05:35.120",
	} {
		s, err := ParseTimestamp(text)
		if err != nil || s.String() != want || s.WholeSeconds().String() != want[:len(time.DateTime)] {
			t.Errorf("%s: %s, %v", text, s, err)
		}
	}
}

// LocalTimestamp keeps the wall-clock time and drops the time zone.
func TestLocalTimestamp(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("", 7200))
	if s := LocalTimestamp(at); s.String() != "2026-05-28 02:00:00" || s.Location() != time.UTC {
		t.Errorf("UTC+2: got %q", s)
	}
	if s := LocalTimestamp(at.UTC()); s.String() != "2026-05-28 00:00:00" {
		t.Errorf("UTC: got %q", s)
	}
	if s := LocalTimestamp(time.Time{}); !s.IsZero() {
		t.Errorf("zero time: got %q", s)
	}
}

func TestOrderInRepeatedHour(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	at := func(clock string) Timestamp { return TimestampOrZero("2026-10-25 " + clock + ":00") }
	for _, test := range []struct {
		a, b                string
		isAfter, mayBeAfter bool
	}{
		{"02:40", "02:10", false, true},
		{"02:10", "02:40", false, true},
		{"03:00", "02:59", true, true},
		{"02:00", "01:59", true, true},
		{"01:59", "02:00", false, false},
	} {
		a, b := at(test.a), at(test.b)
		if a.IsAfter(b, berlin) != test.isAfter || a.MayBeAfter(b, berlin) != test.mayBeAfter {
			t.Errorf("%+v: got %t and %t", test, a.IsAfter(b, berlin), a.MayBeAfter(b, berlin))
		}
	}
	now := time.Date(2026, time.October, 25, 1, 20, 0, 0, time.UTC).In(berlin) // 02:20 for the second time
	for clock, want := range map[string][2]float64{"02:10": {70, 10}, "02:40": {40, 40}} {
		earliest, latest := at(clock).PastBounds(now)
		if now.Sub(earliest).Minutes() != want[0] || now.Sub(latest).Minutes() != want[1] {
			t.Errorf("%s: got %s to %s", clock, earliest, latest)
		}
	}
}
