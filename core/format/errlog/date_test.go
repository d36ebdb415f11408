package errlog

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// An error log in text format has dates in the locale of the process that wrote them, so
// the order of day, month and year is not known. The Clock value says how many times a
// date can stand for: Local if exactly one, Ambiguous if several, and NoClock if none.
func TestParseDate(t *testing.T) {
	tests := []struct {
		date, want string // want is empty if the time is unknown
		clock      Clock
	}{
		{"12/29/2018 11:31:51 PM", "2018-12-29 23:31:51", Local},
		{"12/29/2018 12:31:51 AM", "2018-12-29 00:31:51", Local},
		{"12/29/2018 12:31:51 PM", "2018-12-29 12:31:51", Local},
		{"29/12/18 23:31:51", "2018-12-29 23:31:51", Local},
		{"29.12.2018 23:31:51", "2018-12-29 23:31:51", Local},
		{"01.02.2018 23:31:51", "2018-02-01 23:31:51", Local},
		{"2018-12-29 23:31:51", "2018-12-29 23:31:51", Local},
		{"2018-02-01 03:31:51", "2018-02-01 03:31:51", Local},
		{"2018年12月29日 23時31分51秒", "2018-12-29 23:31:51", Local},
		{"2018年12月29日 下午11时31分51秒", "2018-12-29 23:31:51", Local},
		{"2018/12/29 午前 11:31:51", "2018-12-29 11:31:51", Local},
		{"29.12.2018 23.31.51", "2018-12-29 23:31:51", Local},
		{"03/03/2018 23:31:51", "2018-03-03 23:31:51", Local},   // the same in both orders
		{"29/12/18 11:31:51 nachm.", "", NoClock},               // unknown word for PM
		{"29/12/18 13:31:51 Uhr", "2018-12-29 13:31:51", Local}, // an unknown word does not matter after hour 12
		{"01/02/2018 23:31:51", "", Ambiguous},
		{"01/02/03 23:31:51", "", Ambiguous},
		{"13/02/03 23:31:51", "2003-02-13 23:31:51", Local}, // a two-digit year comes first only if no other order is valid
		{"99/02/03 23:31:51", "2099-02-03 23:31:51", Local},
		{"32/02/03 23:31:51", "2032-02-03 23:31:51", Local},
		{"13/32/2018 23:31:51", "", NoClock},
		{"29/02/2019 23:31:51", "", NoClock},
		{"29/12/2018 24:31:51", "", NoClock},
		{"29/12/2018 23:61:51", "", NoClock},
		{"29/12/2561 23:31:51", "", NoClock}, // another calendar
		{"29 December 2018 23:31:51", "", NoClock},
		{"129/12/2018 23:31:51", "", NoClock},
		{"", "", NoClock},
	}
	for _, test := range tests {
		at, clock := parseDate(test.date).unique()
		got := ""
		if !at.IsZero() {
			got = at.Format(time.DateTime)
		}
		if got != test.want || clock != test.clock {
			t.Errorf("parseDate(%q) = %q, clock %d; want %q, clock %d", test.date, got, clock, test.want, test.clock)
		}
	}
}

// A date such as 01/02/2018 is ambiguous. Its order of day and month is inferred from
// other dates in the log, or from a record that has both a local date and a UTC time.
func TestResolveDate(t *testing.T) {
	utc := func(stamp string) Record {
		r := Record{}
		r.setTime(stamp)
		return r
	}
	withDate := func(r Record, date string) Record { r.Date = date; return r }
	tests := map[string]struct {
		// records that the log contains
		seen []Record
		date string
		// empty if the date stays ambiguous
		want string
	}{
		"no other dates":                        {nil, "01/02/2018 23:31:51", ""},
		"another date shows day first":          {[]Record{{Date: "29/12/2017 23:31:51"}}, "01/02/2018 23:31:51", "2018-02-01 23:31:51"},
		"another date shows month first":        {[]Record{{Date: "12/29/2017 23:31:51"}}, "01/02/2018 23:31:51", "2018-01-02 23:31:51"},
		"two-digit year, order still unknown":   {[]Record{{Date: "03/04/31 23:31:51"}}, "01/02/03 23:31:51", ""},
		"two-digit years in two orders":         {[]Record{{Date: "29/04/31 23:31:51"}, {Date: "31/04/29 23:31:51"}}, "01/02/03 23:31:51", ""},
		"the locale changed":                    {[]Record{{Date: "29/12/2017 23:31:51"}, {Date: "12/29/2017 23:31:51"}}, "01/02/2018 23:31:51", ""},
		"other separator is ignored":            {[]Record{{Date: "29.12.2017 23:31:51"}}, "01/02/2018 23:31:51", ""},
		"UTC time shows day first":              {[]Record{withDate(utc("2018-02-03T04:05:06Z"), "03/02/2018 05:05:06")}, "01/02/2018 23:31:51", "2018-02-01 23:31:51"},
		"UTC time shows month first":            {[]Record{withDate(utc("2018-03-02T04:05:06Z"), "03/02/2018 05:05:06")}, "01/02/2018 23:31:51", "2018-01-02 23:31:51"},
		"two records of one day show day first": {[]Record{{Date: "29/12/2017 23:31:51"}, {Date: "29/12/2017 23:31:52"}}, "01/02/2018 23:31:51", "2018-02-01 23:31:51"},
	}
	for name, test := range tests {
		logSeries := newCollector("QM1").seriesFor(fileName{prefix: "x"})
		for _, r := range test.seen {
			logSeries.learnDateOrder(r)
		}
		at, clock := logSeries.resolveLocalDate(test.date)
		got := ""
		if clock == Local {
			got = at.Format(time.DateTime)
		}
		if got != test.want {
			t.Errorf("%s: resolved to %q, clock %d", name, got, clock)
		}
	}
}

// parseMQTimestamp agrees with time.Parse for MQ's timestamp format, including invalid
// dates and times, and rejects all other formats.
func TestParseMQTimestamp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		drawUpTo := func(limit int, label string) int { return rapid.IntRange(0, limit).Draw(t, label) }
		stamp := fmt.Sprintf("%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", drawUpTo(9999, "year"), drawUpTo(13, "month"), drawUpTo(32, "day"), drawUpTo(25, "hour"), drawUpTo(61, "minute"), drawUpTo(61, "second"), drawUpTo(999, "thousandths"))
		want, err := time.Parse(time.RFC3339Nano, stamp)
		if got, ok := parseMQTimestamp(stamp); ok != (err == nil) || ok && !got.Equal(want) {
			t.Fatalf("%s: %s, %v; want %s, %v", stamp, got, ok, want, err)
		}
	})
	for _, other := range []string{"", "2026-05-01T12:34:56Z", "2026-05-01 12:34:56.789Z", "2026-05-01T12:34:56.789+", "2O26-05-01T12:34:56.789Z"} {
		if at, ok := parseMQTimestamp(other); ok {
			t.Errorf("%q was read as %s", other, at)
		}
	}
}
