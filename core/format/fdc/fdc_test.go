package fdc

import (
	"strings"
	"testing"
	"time"
)

const record = `+------------------------------------------+
|                                          |
| IBM MQ First Failure Symptom Report      | ` + `
| Date/Time         :- ` + "M\xe4rz" + `    |
| UTC Time          :- 1772323200.250000   |
| UTC Time Offset   :- 60 (CET)            |
| Probe Id          :- AB123001            |
| Component         :- abcOpen             |
| Major Errorcode   :- STOP_ALL            |
| Comment1          :- a text with         |
|   Probe Id :- ZZ999999                   |
+------------------------------------------+
| Component         :- inTheBody           |
`

var whole = Header{"AB123001", "abcOpen", "STOP_ALL", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}

func TestParseHeader(t *testing.T) {
	for name, c := range map[string]struct {
		replace []string
		want    Header
	}{
		"Linux":           {nil, whole},
		"squeezed":        {[]string{"  ", ""}, whole},
		"Windows":         {[]string{"\n", "\r\n", "IBM MQ", "WebSphere MQ"}, whole},
		"IBM i":           {[]string{"+", "-", "UTC Time     ", "UTC Time/Zone", ".250000", ".250000 0 GMT"}, whole},
		"version 5":       {[]string{"UTC Time", "Other"}, Header{"AB123001", "abcOpen", "STOP_ALL", time.Time{}}},
		"invalid values":  {[]string{"abcOpen", "a\x1b[2J", "STOP_ALL", "PW=secret", "1772", "991772"}, Header{Probe: "AB123001"}},
		"invalid probe":   {[]string{"AB123001", "<script>", "ZZ999999", ""}, Header{}},
		"another content": {[]string{"Symptom", "\x00"}, Header{}},
	} {
		got, err := ParseHeader(strings.NewReplacer(c.replace...).Replace(record))
		if got != c.want || (err != nil) != (c.want == Header{}) {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

func TestCutValuesAreIgnored(t *testing.T) {
	for n := range len(record) {
		got, err := ParseHeader(record[:n])
		if err == nil && got.Probe != whole.Probe || got.ErrorCode != "" && got != whole || err != nil && n > strings.Index(record, "Component") {
			t.Errorf("%d bytes: %+v, %v", n, got, err)
		}
	}
}

// A full disk can cut a record anywhere, and the next then follows on the same line.
func TestRecordAfterCutRecord(t *testing.T) {
	for n := range len(record) {
		var c Counter
		text := record + strings.ReplaceAll(record[:n], "AB123", "CD456") + strings.Repeat("\x00", 20*n) + record
		err := ReadLines(strings.NewReader(text), c.Add)
		got := ParseProbes(FormatProbes(c.End()))
		if err != nil || len(got) == 0 || got[0] != (Probe{whole, whole.Time, 2, Period{}}) || len(got) != 2 && n > strings.Index(record, "Component") {
			t.Errorf("%d bytes: %+v, %v", n, got, err)
		}
	}
}
