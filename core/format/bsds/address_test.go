package bsds_test

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// An address is a position in a z/OS log: a relative byte address (RBA) or a log record
// sequence number (LRSN). It is six or eight bytes wide.

// Only 12 or 16 hexadecimal digits, in either case and with optional blanks, are an address.
func TestParseAddress(t *testing.T) {
	cases := []struct {
		text, want string
		width      bsds.Width
	}{
		{"000000529193", "000000529193", bsds.Width6},
		{"00000089c1e1", "00000089C1E1", bsds.Width6},
		{"0000000000529193", "0000000000529193", bsds.Width8},
		{"B713 3C72 22C5", "B7133C7222C5", bsds.Width6},
		{"  00DE 3F00 A000 0000 ", "00DE3F00A0000000", bsds.Width8},
		{"FFFFFFFFFFFFFFFF", "FFFFFFFFFFFFFFFF", bsds.Width8},
	}
	for _, c := range cases {
		rba, err := bsds.ParseRBA(c.text)
		if err != nil || rba.String() != c.want || rba.Width() != c.width {
			t.Errorf("ParseRBA(%q) = %s of %d bytes, %v, want %s", c.text, rba, rba.Width(), err, c.want)
		}
		lrsn, err := bsds.ParseLRSN(c.text)
		if err != nil || lrsn.String() != c.want || lrsn.Width() != c.width {
			t.Errorf("ParseLRSN(%q) = %s of %d bytes, %v, want %s", c.text, lrsn, lrsn.Width(), err, c.want)
		}
	}
	for _, text := range []string{"", " ", "529193", "00000052919", "0000005291930", "00000052919G", "+00000529193", "0X0000529193", "000000529１93", "00000000000000529193"} {
		var addrErr *bsds.AddressError
		if rba, err := bsds.ParseRBA(text); !errors.As(err, &addrErr) || rba.Known() {
			t.Errorf("ParseRBA(%q) = %s, %v, want an AddressError", text, rba, err)
		}
	}
}

// An LRSN counts units of 16 microseconds since 1900. An LRSN that is unknown, all zeros,
// all Fs or eight bytes wide has no time.
func TestLRSNTime(t *testing.T) {
	cases := []struct{ text, want string }{
		{"B7133C7222C5", "2002-01-22 12:39:01.99"},
		{"B7133D452123", "2002-01-22 12:42:43.24"},
	}
	for _, c := range cases {
		at, ok := lrsns(t, c.text)[0].Time()
		if got := at.Round(10 * time.Millisecond).Format("2006-01-02 15:04:05.00"); !ok || got != c.want {
			t.Errorf("%s is %s, %v, want %s", c.text, got, ok, c.want)
		}
	}
	for _, text := range []string{"", "000000000000", "FFFFFFFFFFFF", "00B7133C7222C500"} {
		if at, ok := lrsns(t, text)[0].Time(); ok {
			t.Errorf("%q has the time %s, want none", text, at)
		}
	}
}

// LRSNAt is the inverse of LRSN.Time, and fails for times before 1900 or after 2042.
func TestLRSNAt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, err := bsds.NewLRSN(rapid.Uint64Range(1, 0xFFFFFFFFFFFE).Draw(t, "value"), bsds.Width6)
		if err != nil {
			t.Fatal(err)
		}
		at, ok := l.Time()
		if back, backOK := bsds.LRSNAt(at); !ok || !backOK || back != l {
			t.Fatalf("%s has the time %s, but LRSNAt of that time is %s", l, at, back)
		}
	})
	for _, at := range []time.Time{{}, time.Date(1899, 12, 31, 0, 0, 0, 0, time.UTC), time.Date(2043, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if l, ok := bsds.LRSNAt(at); ok {
			t.Errorf("LRSNAt(%s) = %s, want no LRSN", at, l)
		}
	}
}

// Sub undoes Add, order follows the numeric value, the width is preserved, and overflow
// is an error.
func TestRBAArithmetic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		width := rapid.SampledFrom([]bsds.Width{bsds.Width6, bsds.Width8}).Draw(t, "width")
		highest := ^uint64(0) >> (64 - 8*uint(width))
		value := rapid.OneOf(rapid.Uint64Range(0, highest), rapid.Uint64Range(highest-9, highest), rapid.Uint64Range(0, 9)).Draw(t, "value")
		n := rapid.OneOf(rapid.Uint64(), rapid.Uint64Range(0, 9), rapid.Just(highest-value)).Draw(t, "n")
		a, err := bsds.NewRBA(value, width)
		if err != nil {
			t.Fatal(err)
		}
		if parsed, err := bsds.ParseRBA(a.String()); err != nil || parsed != a {
			t.Fatalf("%s is read as %s, %v", a, parsed, err)
		}
		sum, err := a.Add(n)
		if fits := n <= highest-value; fits != (err == nil) {
			t.Fatalf("%s + %d: got error %v, want an error exactly if the sum overflows", a, n, err)
		}
		if err != nil {
			return
		}
		if order, ok := a.Compare(sum); !ok || sum.Width() != width || sum.Value() != value+n || (order == 0) != (n == 0) || order > 0 {
			t.Fatalf("%s + %d = %s with Compare = %d, %v; want the numeric sum, of the same width and not lower", a, n, sum, order, ok)
		}
		if back, err := sum.Sub(n); err != nil || back != a {
			t.Fatalf("%s - %d = %s, %v; want the value before the addition", sum, n, back, err)
		}
		if _, err := a.Sub(value); err != nil {
			t.Fatal(err)
		}
		if value < highest {
			if _, err := a.Sub(value + 1); err == nil {
				t.Fatalf("%s - %d succeeded, want an underflow error", a, value+1)
			}
		}
	})
}

// Addresses of different widths cannot be compared, and a value must fit its width.
func TestWidthsAreNotMixed(t *testing.T) {
	six, eight := rbas(t, "000000529193")[0], rbas(t, "0000000000529193")[0]
	if _, ok := six.Compare(eight); ok || six.Before(eight) || eight.Before(six) {
		t.Error("a six-byte RBA was compared with an eight-byte RBA")
	}
	if six.Wide() != eight || eight.Wide() != eight || (bsds.RBA{}).Wide().Known() {
		t.Error("Wide does not return the same position in eight bytes")
	}
	if _, err := bsds.NewRBA(1<<48, bsds.Width6); err == nil {
		t.Error("NewRBA accepted a value that overflows six bytes")
	}
	if _, err := bsds.NewLRSN(1, 5); err == nil {
		t.Error("NewLRSN accepted a width of five bytes")
	}
}

func TestTextMarshaling(t *testing.T) {
	for _, text := range []string{"", "000000529193", "00DE3F00A0000000"} {
		var rba bsds.RBA
		var lrsn bsds.LRSN
		if err := errors.Join(rba.UnmarshalText([]byte(text)), lrsn.UnmarshalText([]byte(text))); err != nil {
			t.Fatal(err)
		}
		rbaText, _ := rba.MarshalText()
		lrsnText, _ := lrsn.MarshalText()
		if string(rbaText) != text || string(lrsnText) != text {
			t.Errorf("round trip of %q gave RBA %q and LRSN %q, want the same text", text, rbaText, lrsnText)
		}
	}
	rba := rbas(t, "000000529193")[0]
	if err := rba.UnmarshalText([]byte("x")); err == nil || rba.String() != "000000529193" {
		t.Errorf("after invalid input: %s, %v; want an unchanged RBA and an error", rba, err)
	}
}

// lrsns parses log record sequence numbers. An empty text yields the unknown LRSN.
func lrsns(t *testing.T, texts ...string) []bsds.LRSN {
	t.Helper()
	return parseAll(t, bsds.ParseLRSN, texts)
}

// rbas parses relative byte addresses. An empty text yields the unknown RBA.
func rbas(t *testing.T, texts ...string) []bsds.RBA {
	t.Helper()
	return parseAll(t, bsds.ParseRBA, texts)
}

// parseAll parses texts. An empty text yields the unknown address.
func parseAll[T any](t *testing.T, parse func(string) (T, error), texts []string) []T {
	t.Helper()
	all := make([]T, len(texts))
	for i, text := range texts {
		if text == "" {
			continue
		}
		var err error
		if all[i], err = parse(text); err != nil {
			t.Fatal(err)
		}
	}
	return all
}
