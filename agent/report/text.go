package report

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Dimensions of text output, in columns.
const (
	indent           = "  "
	gutter           = "  " // between the columns of a table
	minFlexibleWidth = 14
	maxFixedWidth    = 46 // fits a quoted z/OS data set name
)

var ansiCodes = map[tone]string{toneGood: "32", toneWarning: "33", toneError: "1;31", toneDim: "2"}

// textPrinter writes a [document] as wrapped, indented text.
type textPrinter struct {
	out    strings.Builder
	width  int
	colour bool
	prefix string // current indentation
}

// renderText renders a document as plain text. Words are never split, so a long one can
// exceed the width.
func renderText(d document, options Options) string {
	p := &textPrinter{width: options.width(), colour: options.Colour}
	for i, b := range d {
		if i > 0 && d[i-1].Kind == tableBlock && (b.Kind == tableBlock || b.Kind == paragraphBlock) {
			p.out.WriteByte('\n')
		}
		switch b.Kind {
		case headingBlock:
			p.prefix = ""
			p.printLine("")
			p.printWrapped("", b.cell)
			p.printLine(strings.Repeat("=", min(columns.Width(plaintext.Escape(b.Text)), p.width)))
		case subheadingBlock:
			p.prefix = ""
			p.printLine("")
			p.printWrapped("", b.cell)
			p.prefix = indent
		case paragraphBlock:
			p.printWrapped("", b.cell)
		case lineBlock:
			p.printLine(p.colorize(plaintext.Escape(b.Text), b.Tone))
		case codeBlock:
			for _, line := range b.Lines {
				p.printLine(plaintext.EscapeUTF8(line))
			}
		case breakBlock:
			p.prefix = ""
			p.printLine("")
		case listBlock:
			p.printList(b.Items)
		case tableBlock:
			p.printTable(b.Table)
		default: // HTML only
		}
	}
	return p.out.String()
}

func (p *textPrinter) printLine(line string) {
	p.out.WriteString(strings.TrimRight(p.prefix+line, " ") + "\n")
}

// printWrapped writes a cell after lead, and indents its further lines as far.
func (p *textPrinter) printWrapped(lead string, c cell) {
	for _, line := range wrap(plaintext.Escape(c.Text), p.width-len(p.prefix)-len(lead)) {
		p.printLine(lead + p.colorize(line, c.Tone))
		lead = strings.Repeat(" ", len(lead))
	}
}

func (p *textPrinter) printList(items [][]cell) {
	for _, item := range items {
		lead := "* "
		for _, c := range item {
			if c.Tone == toneCode {
				for line := range strings.SplitSeq(c.Text, "\n") {
					p.printLine(lead + indent + plaintext.EscapeUTF8(line))
				}
				continue
			}
			p.printWrapped(lead, c)
			lead = "  "
		}
	}
}

func wrap(text string, width int) []string { return columns.Layout{Width: width}.Wrap(text) }

func (p *textPrinter) colorize(text string, t tone) string {
	if !p.colour || t == toneNormal || text == "" {
		return text
	}
	return "\x1b[" + ansiCodes[t] + "m" + text + "\x1b[0m"
}

// printTable writes a table without borders, so that command-line tools can extract its
// columns. If it is too wide even with wrapped cells, as when a row has two z/OS data set
// names, each row becomes a list of names and values.
func (p *textPrinter) printTable(t table) {
	var rows [][]cell
	if len(t.Header) > 0 {
		rows = append(rows, row(t.Header...))
	}
	for _, cells := range t.Rows {
		rows = append(rows, slices.Clone(cells))
	}
	for r, cells := range rows {
		for i := range cells {
			text := cells[i].Text
			if r == 0 && len(t.Header) > 0 {
				text = strings.ToUpper(text)
			}
			cells[i].Text = plaintext.Escape(text)
		}
	}
	limits := p.columnLimits(t, rows)
	widths := make([]int, len(limits))
	total := len(p.prefix) - len(gutter)
	for i, limit := range limits {
		for _, cells := range rows {
			for _, line := range wrap(cells[i].Text, limit) {
				widths[i] = max(widths[i], columns.Width(line))
			}
		}
		total += widths[i] + len(gutter)
	}
	if total > p.width && !t.noWrap && len(t.Header) > 0 {
		p.printRowsAsLists(t)
		return
	}
	for _, cells := range rows {
		p.printRow(cells, limits, widths, t.Numeric)
	}
}

// printRow writes a row on as many lines as its cells need when wrapped to limits.
func (p *textPrinter) printRow(cells []cell, limits, widths []int, numeric map[int]bool) {
	wrapped := make([][]string, len(cells))
	height := 0
	for i, c := range cells {
		wrapped[i] = wrap(c.Text, limits[i])
		height = max(height, len(wrapped[i]))
	}
	for n := range height {
		parts := make([]string, len(cells))
		for i, lines := range wrapped {
			text := ""
			if n < len(lines) {
				text = lines[n]
			}
			padding := strings.Repeat(" ", widths[i]-columns.Width(text))
			text = p.colorize(text, cells[i].Tone)
			if numeric[i] {
				parts[i] = padding + text
			} else {
				parts[i] = text + padding
			}
		}
		p.printLine(strings.Join(parts, gutter))
	}
}

func (p *textPrinter) printRowsAsLists(t table) {
	var items [][]cell
	for _, cells := range t.Rows {
		var item []cell
		for i, c := range cells {
			item = append(item, styled(c.Tone, t.Header[i]+": "+c.Text))
		}
		items = append(items, item)
	}
	p.printList(items)
}

// columnLimits returns the maximum width of each column. A fixed column gets the width of
// its widest cell, and the flexible columns share the remaining width. If that is too
// narrow for their words, the fixed columns are narrowed and wrapped too.
func (p *textPrinter) columnLimits(t table, rows [][]cell) []int {
	limits := make([]int, len(rows[0]))
	longestWords := make([]int, len(rows[0]))
	for _, cells := range rows {
		for i, c := range cells {
			limits[i] = max(limits[i], columns.Width(c.Text))
			for _, word := range columns.Words(c.Text) {
				longestWords[i] = max(longestWords[i], columns.Width(word))
			}
		}
	}
	if t.noWrap {
		return limits
	}
	flexible := t.flexible
	if len(flexible) == 0 {
		flexible = []int{len(limits) - 1}
	}
	remaining := p.width - len(p.prefix) - len(gutter)*(len(limits)-1)
	minWidth := minFlexibleWidth
	for i := range limits {
		limits[i] = min(limits[i], maxFixedWidth)
		if slices.Contains(flexible, i) {
			minWidth = max(minWidth, min(longestWords[i], 2*minFlexibleWidth))
			limits[i] = 0
		}
		remaining -= limits[i]
	}
	for remaining < minWidth*len(flexible) && shrinkWidest(limits, longestWords) {
		remaining++
	}
	for _, i := range flexible {
		limits[i] = max(remaining/len(flexible), minWidth)
	}
	return limits
}

// shrinkWidest narrows by one the widest column that is wider than its longest word. It
// reports whether there was such a column.
func shrinkWidest(limits, longestWords []int) bool {
	widest := -1
	for i, limit := range limits {
		if limit > longestWords[i] && (widest < 0 || limit > limits[widest]) {
			widest = i
		}
	}
	if widest >= 0 {
		limits[widest]--
	}
	return widest >= 0
}
