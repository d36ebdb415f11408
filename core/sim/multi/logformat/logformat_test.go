package logformat

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
)

// A log sequence number (LSN) is formatted as four 16-bit numbers and is parsed with or
// without angle brackets. Malformed text is rejected.
func TestLSN(t *testing.T) {
	if got := LSN(0x8fe70); got != "<0:0:8:65136>" {
		t.Errorf("LSN(0x8fe70) = %s, want <0:0:8:65136>", got)
	}
	for _, text := range []string{"<0:0:8:65136>", "0:0:8:65136"} {
		if got, err := ParseLSN(text); got != 0x8fe70 || err != nil {
			t.Errorf("ParseLSN(%q) = %s, %v; want 0x8fe70", text, got, err)
		}
	}
	for _, text := range []string{"", "1:2", "0:0:0:65536", "0:0:0:x", "0:0:0:0:0", "-1:0:0:0", "0:0:0:"} {
		if got, err := ParseLSN(text); err == nil {
			t.Errorf("ParseLSN(%q) = %s, want an error", text, got)
		}
	}
}

func TestLSNRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lsn := wal.LSN(rapid.Uint64().Draw(t, "position"))
		if got, err := ParseLSN(LSN(lsn)); got != lsn || err != nil {
			t.Fatalf("%s: ParseLSN returned %s, error %v", lsn, got, err)
		}
	})
}

// Any text that parses gives the same position after it is formatted and parsed again.
func FuzzParseLSN(f *testing.F) {
	for _, text := range []string{"<0:0:8:65136>", "0:0:0:0", "::::", "<>", "65535:65535:65535:65535"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		lsn, err := ParseLSN(text)
		if err != nil {
			return
		}
		if again, err := ParseLSN(LSN(lsn)); again != lsn || err != nil {
			t.Errorf("%q parsed as %s, but as %s (error %v) after formatting", text, lsn, again, err)
		}
	})
}
