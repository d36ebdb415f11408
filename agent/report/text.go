package report

import (
	"strings"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// indent precedes the content of a section.
const indent = "  "

// renderText renders a document as plain ASCII. A line exceeds the width only if a single
// word does.
func renderText(d document, options Options) string {
	p := &textPrinter{width: options.width(), colour: options.Colour}
	for i, block := range d.blocks {
		if i > 0 && p.needsBlankLine(d.blocks[i-1], block) {
			p.out.WriteByte('\n')
		}
		switch b := block.(type) {
		case heading:
			p.printHeading(b)
		case paragraph:
			p.printParagraph(b.cell)
		case line:
			p.printLines([]string{p.colorize(plaintext.ASCII(b.text), b.tone)})
		case command:
			p.printLines([]string{plaintext.EscapeControl(b.text)})
		case sectionBreak:
			p.prefix = ""
			p.out.WriteByte('\n')
		case list:
			p.printList(b)
		case table:
			p.printTable(b)
		case propertyList:
			p.printProperties(b)
		case figure:
			p.printLines(b.lines)
		}
	}
	return p.out.String()
}

// needsBlankLine reports whether a blank line must separate block from the previous
// block. One is needed between two tables, and between an unindented table and a
// paragraph.
func (p *textPrinter) needsBlankLine(previous, block any) bool {
	_, afterTable := previous.(table)
	switch block.(type) {
	case table:
		return afterTable
	case paragraph:
		return afterTable && p.prefix == ""
	default:
		return false
	}
}

// textPrinter writes the blocks of a [document] as wrapped, indented text.
type textPrinter struct {
	out    strings.Builder
	width  int
	colour bool
	prefix string // current indentation
}

func (p *textPrinter) printLines(lines []string) {
	for _, l := range lines {
		p.out.WriteString(strings.TrimRight(p.prefix+l, " ") + "\n")
	}
}

func (p *textPrinter) printHeading(h heading) {
	p.prefix = ""
	text := plaintext.Wrap(plaintext.ASCII(h.text), p.width)
	if h.level == 1 {
		longest := 0
		for _, l := range strings.Split(text, "\n") {
			longest = max(longest, len(l))
		}
		text += "\n" + strings.Repeat("=", longest)
	}
	p.out.WriteString("\n" + text + "\n")
	if h.level > 1 {
		p.prefix = indent
	}
}

func (p *textPrinter) printParagraph(c cell) {
	text := plaintext.Wrap(plaintext.ASCII(c.text), p.width-len(p.prefix))
	for _, l := range strings.Split(text, "\n") {
		p.printLines([]string{p.colorize(l, c.tone)})
	}
}

// printList writes a bulleted list. Each cell of an item starts a new line, and only the
// item's first line has a bullet.
func (p *textPrinter) printList(l list) {
	for _, item := range l.items {
		for i, c := range item {
			lead := "  "
			if i == 0 {
				lead = "* "
			}
			for _, text := range strings.Split(plaintext.Wrap(plaintext.ASCII(c.text), p.width-len(p.prefix)-2), "\n") {
				p.printLines([]string{lead + p.colorize(text, c.tone)})
				lead = "  "
			}
		}
	}
}

// colorize adds the colour for a tone, such as warning or error, to text that is already
// converted to ASCII and wrapped.
func (p *textPrinter) colorize(text string, t tone) string {
	// These are the ANSI codes for green, yellow, bold red and dim.
	codes := map[tone]string{toneGood: "32", toneWarning: "33", toneError: "1;31", toneDim: "2"}
	if !p.colour || codes[t] == "" || text == "" {
		return text
	}
	start, reset := "\x1b["+codes[t]+"m", "\x1b[0m"
	return start + strings.ReplaceAll(text, "\n", reset+"\n"+start) + reset
}

// printProperties writes a property list. Properties that fit in half a line are arranged
// in two columns, which are read downwards. Longer properties follow below them.
func (p *textPrinter) printProperties(props propertyList) {
	p.printParagraph(plain(props.title))
	outer := p.prefix
	p.prefix += indent
	defer func() { p.prefix = outer }()

	lineWidth, valueColumn := p.width-len(p.prefix), 0
	for _, prop := range props.properties {
		valueColumn = max(valueColumn, len(plaintext.ASCII(prop.name))+gutter)
	}
	var short, long []string
	for _, prop := range props.properties {
		lines := formatProperty(plaintext.ASCII(prop.name), plaintext.ASCII(prop.value), valueColumn, lineWidth)
		if len(lines) == 1 && len(lines[0])+gutter <= lineWidth/2 {
			short = append(short, lines[0])
		} else {
			long = append(long, lines...)
		}
	}
	left, right := short[:(len(short)+1)/2], short[(len(short)+1)/2:]
	for i := range right {
		left[i] = appendAt(left[i], lineWidth/2, right[i])
	}
	p.printLines(left)
	p.printLines(long)
}

// formatProperty returns the lines of a property with the value starting at column. If a
// word of the value does not fit there, the value goes below the name.
func formatProperty(name, value string, column, width int) []string {
	lines := strings.Split(plaintext.Wrap(value, width-column), "\n")
	lead := name
	for i, l := range lines {
		if column+len(l) > width {
			below := strings.ReplaceAll("\n"+plaintext.Wrap(value, width-len(indent)), "\n", "\n"+indent)
			return strings.Split(name+below, "\n")
		}
		lines[i], lead = appendAt(lead, column, l), ""
	}
	return lines
}

// appendAt pads line with spaces up to column and appends text.
func appendAt(line string, column int, text string) string {
	return line + strings.Repeat(" ", column-len(line)) + text
}
