package report

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

func TestEscapeMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"a|b`c":               "a\\|b\\`c",
		"<img src=x>":         "&lt;img src=x&gt;",
		"[a](http://b)":       `\[a\](http\://b)`,
		"- x":                 `\- x`,
		"1. x":                `1\. x`,
		"784.4 MiB":           "784.4 MiB",
		"www.example.com":     `www\.example.com`,
		"QM#1 $ **":           `QM\#1 \$ \*\*`,
		"two\nlines":          "two lines",
		"AMQA000001 .. &amp;": "AMQA000001 .. &amp;amp;",
	} {
		if got := escapeMarkdown(text); got != want {
			t.Errorf("escapeMarkdown(%q) = %q, want %q", text, got, want)
		}
	}
}

// The code fence around a figure must be longer than any sequence of backquotes in the
// figure: here seven backquotes for a sequence of four.
func TestMarkdownFenceLength(t *testing.T) {
	var d document
	d.addFigure([]string{"a ```` b"})
	if got := renderMarkdown(d); !strings.HasPrefix(got, "```````text\n") {
		t.Errorf("got %q, want a fence of seven backquotes", got)
	}
}

// Text that is escaped for a text report is printable ASCII. Text that is escaped for
// Markdown has no line breaks, terminal escapes or HTML tags.
func FuzzEscape(f *testing.F) {
	for _, seed := range []string{"", "AMQA000001", "\x1b]0;x\a", "*/ DLTLIB QM */", "**//", "a\u202eb", "\xc2", "x -", "|`<&"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range plaintext.ASCII(text) {
			if c < ' ' || c > '~' {
				t.Fatalf("ASCII output contains %q", c)
			}
		}
		if strings.ContainsAny(escapeMarkdown(text), "\n\r\x1b<>") {
			t.Fatalf("unsafe Markdown: %q", escapeMarkdown(text))
		}
	})
}
