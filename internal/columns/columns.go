// Package columns measures text as a terminal shows it, and wraps it into lines.
//
// The wrappers of libraries split a long word or break at any space. Here, a name must stay
// searchable, and a command must stay on one line, because a part of it could do something else.
package columns

import (
	"cmp"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Width returns the number of columns of a line without control characters. A Chinese character
// has two, and a combining accent has none.
func Width(line string) int { return runewidth.StringWidth(line) }

// Truncate replaces the end of a line with "..." if the line is wider than width.
func Truncate(line string, width int) string { return runewidth.Truncate(line, width, "...") }

// Layout describes the lines of a wrapped text.
type Layout struct {
	Width        int    // of a line, unless a single word is wider
	Start        int    // the columns that are already used on the first line
	Indent       string // begins each line but the first
	Separator    string // between the words of a line; a space if it is empty
	Continuation string // ends each line but the last
}

// Wrap breaks text at spaces. It returns at least one line. A command between backquotes stays on
// one line, and so does a range "FIRST .. LAST" that fits on one.
func (l Layout) Wrap(text string) []string {
	if l.Start+Width(text) <= l.Width && !strings.Contains(text, "  ") { // a report can have 100,000 lines
		return []string{strings.TrimSpace(text)}
	}
	return l.Fill(joinRanges(Words(text), l.Width-Width(l.Indent)))
}

// Fill puts as many words on each line as fit. It returns at least one line.
func (l Layout) Fill(words []string) []string {
	separator := cmp.Or(l.Separator, " ")
	var lines []string
	var line strings.Builder
	column := l.Start
	for i, word := range words {
		switch {
		case i == 0:
		case column+Width(separator)+Width(word)+Width(l.Continuation) > l.Width:
			lines = append(lines, line.String()+l.Continuation)
			line.Reset()
			line.WriteString(l.Indent)
			column = Width(l.Indent)
		default:
			line.WriteString(separator)
			column += Width(separator)
		}
		line.WriteString(word)
		column += Width(word)
	}
	return append(lines, line.String())
}

var wordOrCommand = lazyregexp.New("(?:`[^`]*`|\\S)+")

// Words splits text at the spaces that are not between backquotes.
func Words(text string) []string {
	if !strings.Contains(text, "`") {
		return strings.Fields(text)
	}
	return wordOrCommand.FindAllString(text, -1)
}

// joinRanges makes one word of each "FIRST .. LAST" that fits in width.
func joinRanges(words []string, width int) []string {
	var result []string
	for i := 0; i < len(words); i++ {
		word := words[i]
		if i+2 < len(words) && words[i+1] == ".." {
			if joined := strings.Join(words[i:i+3], " "); Width(joined) <= width {
				word = joined
				i += 2
			}
		}
		result = append(result, word)
	}
	return result
}
