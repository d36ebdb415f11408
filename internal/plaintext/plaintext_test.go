package plaintext

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestEscapeUTF8(t *testing.T) {
	for text, want := range map[string]string{
		"Müller 監査 e\u0301": "Müller 監査 e\u0301", "a\tb\r\nc": "a b  c", "\x1b[31m": `\x1b[31m`, "\u009b": `\x9b`,
		"\u202e": `\u202e`, "\U000e0041": `\U000e0041`, "M\xfcller": `M\xfcller`, "\ufffd": "\ufffd", "\u00a0": `\xa0`,
		"\u3164\u034f\ufe0f\u2800": `\u3164\u034f\ufe0f\u2800`, // a letter, two marks and a symbol that show nothing
	} {
		if got := EscapeUTF8(text); got != want {
			t.Errorf("EscapeUTF8(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestEscapeFollowsTheLocale(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no locale variables")
	}
	const typed = "ü: `mkdir 'ü'` ` ü"
	const escaped = "\\xfc: `mkdir 'ü'` ` \\xfc"
	for _, c := range []struct{ all, ctype, lang, want string }{
		{"", "", "", escaped},
		{"", "", "de_DE.UTF-8", typed},
		{"", "", "de_DE.utf8@euro", typed},
		{"", "", "de_DE.ISO8859-1", escaped},
		{"", "UTF-8", "C", typed},
		{"", "POSIX", "C.UTF-8", escaped},
		{"C", "C.UTF-8", "C.UTF-8", escaped},
		{"C.utf8", "C", "C", typed},
	} {
		t.Setenv("LC_ALL", c.all)
		t.Setenv("LC_CTYPE", c.ctype)
		t.Setenv("LANG", c.lang)
		if got := Escape(typed); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAnyText(t *testing.T) {
	anyBytes := rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) })
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), anyBytes).Draw(t, "text")
		for _, line := range []string{Escape(text), EscapeUTF8(text), EscapeASCII(text), strings.ReplaceAll(EscapeLines(text), "\n", "")} {
			if !utf8.ValidString(line) || strings.ContainsFunc(line, func(r rune) bool { return !IsVisible(r) }) {
				t.Fatalf("%q is not safe to show", line)
			}
			if again := EscapeUTF8(line); again != line {
				t.Fatalf("%q is escaped twice: %q", line, again)
			}
		}
		if !isPrintableASCII(EscapeASCII(text)) {
			t.Fatalf("%q is not ASCII", EscapeASCII(text))
		}

		runes := []rune(strings.ReplaceAll(text, "`", ""))
		valid := string(runes)
		encoded, _ := json.Marshal(valid)
		var decoded string
		if err := json.Unmarshal([]byte(EscapeJSON(string(encoded))), &decoded); err != nil || decoded != valid {
			t.Fatalf("the JSON of %q decodes to %q, %v", valid, decoded, err)
		}

		limit := rapid.IntRange(0, 20).Draw(t, "limit")
		want := valid
		if len(runes) > limit {
			want = string(runes[:limit]) + "..."
		}
		if got := Truncate(valid, limit); got != want {
			t.Fatalf("Truncate(%q, %d) = %q, want %q", valid, limit, got, want)
		}
	})
}

func TestTruncateCutsNoCommand(t *testing.T) {
	const text = "run `rm -r /a/b` or `x"
	for limit, want := range map[int]string{3: "run...", 13: "run ...", 16: "run `rm -r /a/b`...", 21: "run `rm -r /a/b` or `...", 22: text} {
		if got := Truncate(text, limit); got != want {
			t.Errorf("limit %d: got %q, want %q", limit, got, want)
		}
	}
}
