package report

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// renderMarkdown renders a document as GitHub Flavored Markdown. All text is escaped, so
// that a queue name cannot end a table cell or become a link, an image or HTML.
func renderMarkdown(d document) string {
	var out strings.Builder
	for i, block := range d.blocks {
		if _, isBreak := block.(sectionBreak); i > 0 && !isBreak {
			out.WriteByte('\n')
		}
		switch b := block.(type) {
		case heading:
			fmt.Fprintf(&out, "%s %s\n", strings.Repeat("#", b.level+1), escapeMarkdown(b.text))
		case paragraph:
			out.WriteString(markdownCell(b.cell) + "\n")
		case line:
			out.WriteString(markdownCell(b.cell) + "\n")
		case command:
			out.WriteString(markdownCode([]string{plaintext.EscapeControl(b.text)}))
		case list:
			for _, item := range b.items {
				out.WriteString(markdownItem(item))
			}
		case table:
			out.WriteString(markdownTable(b))
		case propertyList:
			out.WriteString(markdownProperties(b))
		case figure:
			out.WriteString(markdownCode(b.lines))
		}
	}
	return out.String()
}

// markdownCode returns a code block. Its fence is longer than any run of backquotes in it.
func markdownCode(lines []string) string {
	fence := strings.Repeat("`", longestRepetition(lines, '`')+3)
	return fmt.Sprintf("%stext\n%s\n%s\n", fence, strings.Join(lines, "\n"), fence)
}

func markdownItem(item []cell) string {
	var texts []string
	for _, c := range item {
		texts = append(texts, markdownCell(c))
	}
	return "- " + strings.Join(texts, "<br>\n  ") + "\n"
}

func markdownProperties(props propertyList) string {
	t := table{header: []string{escapeMarkdown(props.title), ""}}
	for _, prop := range props.properties {
		t.rows = append(t.rows, row(prop.name, prop.value))
	}
	return markdownTable(t)
}

func markdownTable(t table) string {
	columns := len(t.rows[0])
	head := t.header
	if len(head) == 0 { // Markdown tables require a header
		head = make([]string, columns)
	}
	rules := make([]string, columns)
	for i := range rules {
		rules[i] = "---"
	}
	for _, i := range t.rightAligned {
		rules[i] = "--:"
	}
	var out strings.Builder
	writeRow := func(cells []string) { out.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	writeRow(head)
	writeRow(rules)
	for _, cells := range t.rows {
		var texts []string
		for _, c := range cells {
			texts = append(texts, markdownCell(c))
		}
		writeRow(texts)
	}
	return out.String()
}

// markdownCell escapes a cell and makes it bold if text output would show it in red.
func markdownCell(c cell) string {
	text := escapeMarkdown(c.text)
	if c.tone == toneError && text != "" {
		return "**" + text + "**"
	}
	return text
}

// escapeMarkdown returns text as one line in which nothing is interpreted as inline
// markup, the start of a list or rule, or an automatic link.
func escapeMarkdown(text string) string {
	text = strings.TrimSpace(plaintext.EscapeControl(text))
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

// longestRepetition returns the greatest number of consecutive occurrences of r in any
// line.
func longestRepetition(lines []string, r rune) int {
	longest := 0
	for _, l := range lines {
		count := 0
		for _, c := range l {
			if c != r {
				count = 0
				continue
			}
			count++
			longest = max(longest, count)
		}
	}
	return longest
}
