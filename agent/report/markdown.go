package report

import (
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// renderMarkdown renders a document as GitHub Flavored Markdown. All text is escaped, so
// that a queue name cannot end a table cell or become a link, an image or HTML.
func renderMarkdown(d document) string {
	var parts []string
	for _, b := range d {
		var lines []string
		switch b.Kind {
		case headingBlock:
			lines = []string{"## " + markdownCell(b.cell)}
		case subheadingBlock:
			lines = []string{"### " + markdownCell(b.cell)}
		case paragraphBlock, lineBlock:
			lines = []string{markdownProse(b.cell)}
		case codeBlock:
			lines = markdownCode(b.Lines)
		case listBlock:
			for _, item := range b.Items {
				lines = append(lines, markdownItem(item))
			}
		case tableBlock:
			lines = markdownTable(b.Table)
		default: // a break, or HTML only
			continue
		}
		parts = append(parts, strings.Join(lines, "\n")+"\n")
	}
	return strings.Join(parts, "\n")
}

// markdownItem returns an item of a list.
func markdownItem(cells []cell) string {
	var text strings.Builder
	for i, c := range cells {
		switch {
		case i == 0:
			text.WriteString("- ")
		case c.Tone == toneCode || cells[i-1].Tone == toneCode:
			text.WriteString("\n")
		default:
			text.WriteString("<br>\n")
		}
		if c.Tone == toneCode {
			text.WriteString(strings.Join(markdownCode([]string{c.Text}), "\n"))
		} else {
			text.WriteString(markdownProse(c))
		}
	}
	return strings.ReplaceAll(text.String(), "\n", "\n  ")
}

// markdownCode returns a code block. Its fence is longer than any run of backquotes in it.
func markdownCode(lines []string) []string {
	text := plaintext.EscapeLines(strings.Join(lines, "\n"))
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return []string{fence + "text", text, fence}
}

func markdownTable(t table) []string {
	header := make([]cell, len(t.Rows[0])) // Markdown requires a header
	copy(header, row(t.Header...))
	rule := "|"
	for i := range header {
		if t.Numeric[i] {
			rule += " --: |"
		} else {
			rule += " --- |"
		}
	}
	lines := []string{"| " + joinMarkdown(header, " | ") + " |", rule}
	for _, cells := range t.Rows {
		lines = append(lines, "| "+joinMarkdown(cells, " | ")+" |")
	}
	return lines
}

func joinMarkdown(cells []cell, separator string) string {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = markdownCell(c)
	}
	return strings.Join(texts, separator)
}

// markdownCell escapes a cell and makes it bold if text output would show it in red.
func markdownCell(c cell) string { return emphasize(escapeMarkdown(trimLine(c.Text)), c.Tone) }

// markdownProse is like markdownCell, but shows each command as code. Escaped backquotes would be
// visible, and a shell would run what they enclose.
func markdownProse(c cell) string {
	var text strings.Builder
	for _, part := range finding.SplitCommands(trimLine(c.Text)) {
		switch {
		case !part.IsCommand:
			text.WriteString(escapeMarkdown(part.Text))
		case strings.ContainsAny(part.Text, "<["): // they must stay harmless if a reader does not know code spans
			text.WriteString("<code>" + escapeMarkdown(part.Text) + "</code>")
		default:
			text.WriteString("`" + part.Text + "`")
		}
	}
	return emphasize(text.String(), c.Tone)
}

func emphasize(text string, t tone) string {
	if t == toneError && text != "" {
		return "**" + text + "**"
	}
	return text
}

// trimLine returns text as one line, without control characters and surrounding spaces.
func trimLine(text string) string { return strings.TrimSpace(plaintext.EscapeUTF8(text)) }

// escapeMarkdown returns a line in which nothing is interpreted as inline
// markup, the start of a list or rule, or an automatic link.
func escapeMarkdown(text string) string {
	var out strings.Builder
	for i, r := range text {
		switch {
		case r == '&':
			out.WriteString("&amp;")
		case r == '<':
			out.WriteString("&lt;")
		case r == '>':
			out.WriteString("&gt;")
		case strings.ContainsRune("\\`*_[]{}|~#!$^@", r), opensBlock(text, i), opensLink(text, i):
			out.WriteString(`\` + string(r))
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}

// opensBlock reports whether text[i] would turn the line into a list item or a heading
// underline, as in "- x", "1. x" and "===".
func opensBlock(text string, i int) bool {
	if i == 0 {
		return strings.IndexByte("-+=", text[0]) >= 0
	}
	endsWord := i+1 == len(text) || text[i+1] == ' '
	return endsWord && strings.IndexByte(".)", text[i]) >= 0 && strings.Trim(text[:i], "0123456789") == ""
}

// opensLink reports whether text[i] would make Markdown create a link automatically: the
// colon in "://" or the dot after "www".
func opensLink(text string, i int) bool {
	rest := text[i:]
	return strings.HasPrefix(rest, "://") || rest[0] == '.' && strings.HasSuffix(strings.ToLower(text[:i]), "www")
}
