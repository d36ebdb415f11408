package report

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// escapeControl returns text as one line of printable characters. Tabs and line
// breaks become spaces. Other non-printable characters are written as \x1b, \u202e
// or \U000e0001, and invalid UTF-8 bytes as \xff.
func escapeControl(text string) string {
	return escapeRunes(text, unicode.IsPrint)
}

// Printable returns untrusted text as one line of printable ASCII. Text reports and script
// comments use it, because they are read on IBM i and z/OS terminals.
func Printable(text string) string {
	return escapeRunes(text, func(r rune) bool { return r >= ' ' && r <= '~' })
}

// EscapeLines escapes all non-printable characters in text except line breaks, so that it
// is safe to write to a terminal.
func EscapeLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	for i, line := range lines {
		body := strings.TrimSuffix(line, "\n")
		lineBreak := line[len(body):]
		lines[i] = escapeControl(strings.ReplaceAll(body, "\t", "    ")) + lineBreak
	}
	return strings.Join(lines, "")
}

func escapeRunes(text string, isAllowed func(rune) bool) string {
	if strings.IndexFunc(text, func(r rune) bool { return r == utf8.RuneError || !isAllowed(r) }) < 0 {
		return text
	}
	var out strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, text[i])
		case r == '\n' || r == '\r' || r == '\t':
			out.WriteByte(' ')
		case isAllowed(r):
			out.WriteRune(r)
		case r < 0x100:
			fmt.Fprintf(&out, `\x%02x`, r)
		case r <= 0xffff:
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			fmt.Fprintf(&out, `\U%08x`, r)
		}
		i += size
	}
	return out.String()
}

// wrapText breaks ASCII text at spaces into lines of at most width columns. A longer word is
// not split, since it is usually a name that must stay searchable.
func wrapText(text string, width int) string {
	if len(text) <= width && !strings.Contains(text, "  ") { // the common case
		return strings.TrimSpace(text)
	}
	var out strings.Builder
	column := 0
	for _, word := range splitWords(text, width) {
		switch {
		case column == 0:
		case column+1+len(word) > width:
			out.WriteByte('\n')
			column = 0
		default:
			out.WriteByte(' ')
			column++
		}
		out.WriteString(word)
		column += len(word)
	}
	return out.String()
}

// WrapMessage breaks a line of printable ASCII into lines of at most width columns. The first line
// starts at the given column, and the others with indent. A command between backquotes stays on one
// line even if it is longer, because a part of a command could do something else.
func WrapMessage(text string, column int, indent string, width int) string {
	var out strings.Builder
	for i, word := range messageWord.FindAllString(text, -1) {
		switch {
		case i == 0:
		case column+1+len(word) > width:
			out.WriteString("\n" + indent)
			column = len(indent)
		default:
			out.WriteByte(' ')
			column++
		}
		out.WriteString(word)
		column += len(word)
	}
	return out.String()
}

var messageWord = lazyregexp.New("(?:`[^`]*`|\\S)+")

// splitWords splits text at spaces but keeps "FIRST .. LAST" together if it fits in
// width, so that the range can be searched for.
func splitWords(text string, width int) []string {
	var result []string
	fields := strings.Fields(text)
	for i := 0; i < len(fields); i++ {
		word := fields[i]
		if i+2 < len(fields) && fields[i+1] == ".." {
			if joined := strings.Join(fields[i:i+3], " "); len(joined) <= width {
				word = joined
				i += 2
			}
		}
		result = append(result, word)
	}
	return result
}
