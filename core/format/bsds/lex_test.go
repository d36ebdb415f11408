package bsds

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// charSet agrees with the equivalent functions of package strings.
func TestCharSet(t *testing.T) {
	const characters = " ,\t-=A9É"
	rapid.Check(t, func(t *rapid.T) {
		chars := rapid.StringOf(rapid.SampledFrom([]rune(" ,\t-=A"))).Draw(t, "set")
		text := rapid.StringOf(rapid.SampledFrom([]rune(characters))).Draw(t, "text")
		s := newCharSet(chars)
		if got, want := s.matchesAll(text), (strings.Trim(text, chars) == "" && chars != "") || text == ""; got != want {
			t.Errorf("set %q: matchesAll(%q) = %t, want %t", chars, text, got, want)
		}
		if got, want := s.matchesAny(text), strings.ContainsAny(text, chars); got != want {
			t.Errorf("set %q: matchesAny(%q) = %t, want %t", chars, text, got, want)
		}
		if got, want := s.trim(text), strings.Trim(text, chars); got != want {
			t.Errorf("trim(%q) with set %q = %q, want %q", text, chars, got, want)
		}
		want := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(chars, c) })
		if got := s.appendFields(text, nil); !slices.Equal(got, want) {
			t.Errorf("appendFields(%q) with set %q = %q, want %q", text, chars, got, want)
		}
	})
}

// parseTimestamp agrees with time.Parse for dates of the form year.day, such as 2026.028,
// including invalid days and times.
func TestParseTimestamp(t *testing.T) {
	digits := func(n int) *rapid.Generator[string] {
		return rapid.StringOfN(rapid.SampledFrom([]rune("0123456789")), n, n, -1)
	}
	rapid.Check(t, func(t *rapid.T) {
		date := digits(4).Draw(t, "year") + "." + rapid.SampledFrom([]string{"000", "001", "060", "365", "366", "367", "148"}).Draw(t, "day")
		clock, layout := digits(2).Draw(t, "hour")+":"+digits(2).Draw(t, "minute"), "2006.002 15:04"
		if rapid.Bool().Draw(t, "seconds") {
			clock, layout = clock+":"+digits(2).Draw(t, "second"), layout+":05"
			if n := rapid.IntRange(0, 6).Draw(t, "digits"); n > 0 {
				clock += "." + digits(n).Draw(t, "part")
			}
		}
		want, err := time.Parse(layout, date+" "+clock)
		got, ok := parseTimestamp(date, clock)
		if ok != (err == nil) || ok && !got.Equal(want) {
			t.Errorf("%s %s: got %s, %t, want %s, %v", date, clock, got, ok, want, err)
		}
	})
}
