package report

import (
	"testing"
)

func TestEscapeControl(t *testing.T) {
	for text, want := range map[string]string{
		"AMQA000001": "AMQA000001", "a\tb\r\nc": "a b  c", "\x1b[31m": `\x1b[31m`, "\u009b": `\x9b`,
		"\u202e": `\u202e`, "\U000e0041": `\U000e0041`, "\xff": `\xff`, "täglich": "täglich", "\ufffd": "\ufffd",
	} {
		if got := escapeControl(text); got != want {
			t.Errorf("escapeControl(%q) = %q, want %q", text, got, want)
		}
	}
	if got := Printable("täglich"); got != `t\xe4glich` {
		t.Errorf("Printable returned %q, want the non-ASCII letter escaped", got)
	}
}
