package columns

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"":                            "",
		"監査 監査 監査":                    "監査 監査|  監査",
		"e\u0301e\u0301e\u0301 abcde": "e\u0301e\u0301e\u0301 abcde",
		"run `mkdir 'a  b'`, then":    "run|  `mkdir 'a  b'`,|  then",
		"keep A1 .. A9":               "keep|  A1 .. A9",
		"AMQA01 .. AMQA09":            "AMQA01 ..|  AMQA09",
	} {
		if got := strings.Join(Layout{Width: 10, Indent: "  "}.Wrap(text), "|"); got != want {
			t.Errorf("%q is wrapped as %q, want %q", text, got, want)
		}
	}
}

func TestFillLosesNoWordAndKeepsTheWidth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOfN(rapid.StringMatching(`[aü監]{1,6}`), 1, 20).Draw(t, "words")
		layout := Layout{Width: rapid.IntRange(16, 40).Draw(t, "width"), Indent: "  ", Continuation: " +"}
		lines := layout.Fill(words)
		if slices.ContainsFunc(lines, func(line string) bool { return Width(line) > layout.Width }) {
			t.Fatalf("a line is too wide: %q", lines)
		}
		if got := strings.ReplaceAll(strings.Join(lines, "\n"), " +\n  ", " "); got != strings.Join(words, " ") {
			t.Fatalf("got %q", lines)
		}
	})
}
