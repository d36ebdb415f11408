package shell_test

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Word quotes a word only if necessary, and rejects words with unprintable characters.
func TestWord(t *testing.T) {
	for _, test := range []struct {
		word, want string
		ok         bool
	}{
		{"mqm", "mqm", true},
		{"/var/mqm/log/PAY.1/active", "/var/mqm/log/PAY.1/active", true},
		{"/var/mqm/log/PAY!1/active", "'/var/mqm/log/PAY!1/active'", true},
		{"**", "'**'", true},
		{"", "''", true},
		{"~", "'~'", true},
		{"a b", "'a b'", true},
		{"$HOME", "'$HOME'", true},
		{"it's", `"it's"`, true},
		{"it's $5", `'it'\''s $5'`, true},
		{"DISPLAY QLOCAL('Q')", `"DISPLAY QLOCAL('Q')"`, true},
		{"Müller", "'Müller'", true},

		{"r\x00\x7ft", "", false},
		{"a\nb", "", false},
		{"a\rb", "", false},
		{"a\tb", "", false},
		{"\x1b[2K", "", false},
		{"a\x7fb", "", false},
		{"a\u0085b", "", false}, // next line, from EBCDIC
		{"a\u2028b", "", false}, // line separator
		{"a\u202eb", "", false}, // right-to-left override
		{"a\u200bb", "", false}, // zero-width space
		{"a\ufffdb", "", false}, // replacement character
		{"a\xffb", "", false},   // invalid UTF-8
	} {
		if got, ok := shell.Word(test.word); got != test.want || ok != test.ok {
			t.Errorf("Word(%q) = %s, %t; want %s, %t", test.word, got, ok, test.want, test.ok)
		}
	}
}

func TestLine(t *testing.T) {
	if line, ok := shell.Line("usermod", "-aG", "mqm", "r t"); !ok || line != "usermod -aG mqm 'r t'" {
		t.Errorf("Line = %q, %t; want only the last word quoted", line, ok)
	}
	if line, ok := shell.Line("usermod", "-aG", "mqm", "r\x00\x7ft"); ok || line != "" {
		t.Errorf("Line with control characters = %q, %t; want it rejected", line, ok)
	}
}

// A real shell splits the result of Line back into the original words.
func TestLineRoundTrip(t *testing.T) {
	testrun.Unix(t)
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOfN(rapid.StringMatching(`[ -~äöü€]{0,20}`), 1, 20).Draw(t, "words")
		line, ok := shell.Line(words...)
		if !ok {
			t.Fatalf("%q was rejected", words)
		}
		got, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+line).Output()
		if want := strings.Join(words, "\n") + "\n"; err != nil || string(got) != want {
			t.Fatalf("%q became %q, %v", words, got, err)
		}
	})
}

// Line either rejects its words or returns a single printable line.
func FuzzLine(f *testing.F) {
	for _, seed := range []string{"", "a b", "it's", "r\x00\x7ft", "a\nb", "\u202e", "\xff", "-", "$(x)", "a=b"} {
		f.Add(seed, "mqm")
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		line, ok := shell.Line(first, second)
		if ok != (shell.Printable(first) && shell.Printable(second)) || ok == (line == "") {
			t.Fatalf("Line(%q, %q) = %q, %t; want a line if and only if both words are printable", first, second, line, ok)
		}
		if strings.ContainsFunc(line, unicode.IsControl) || !shell.Printable(line) {
			t.Fatalf("line %q is not printable", line)
		}
	})
}
