package report

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/core/finding"
)

// tone is the emphasis of a text. It selects a colour, and is the CSS class in HTML.
type tone string

const (
	toneNormal  tone = ""
	toneGood    tone = "good"
	toneWarning tone = "warn"
	toneError   tone = "bad"
	toneDim     tone = "dim"
	toneCommand tone = "command" // HTML only
	toneCode    tone = "code"    // in a list: several lines, to be copied exactly
)

// cell is a piece of text: a table cell, a paragraph or a line of a list. The renderers
// escape it.
type cell struct {
	Text string
	Tone tone
}

func plain(text string) cell             { return cell{Text: text} }
func styled(tone tone, text string) cell { return cell{Text: text, Tone: tone} }

// row returns a table row of plain cells.
func row(texts ...string) (cells []cell) {
	for _, text := range texts {
		cells = append(cells, plain(text))
	}
	return cells
}

// instructionCells returns the instructions for an edit as lines of a list item.
func instructionCells(instructions finding.Instructions) (cells []cell) {
	for _, p := range instructions {
		if p.IsCode {
			cells = append(cells, styled(toneCode, p.Text))
		} else {
			cells = append(cells, plain(p.Text))
		}
	}
	return cells
}

// table is a table with a header, or else a list of names and values.
type table struct {
	Header  []string
	Rows    [][]cell
	Numeric map[int]bool // by column; these are aligned on the right

	// Layout in text.
	flexible []int // columns that share the remaining width; by default the last
	noWrap   bool  // one line per row, however wide
}

// numeric returns a value for table.Numeric.
func numeric(columns ...int) map[int]bool {
	set := map[int]bool{}
	for _, i := range columns {
		set[i] = true
	}
	return set
}

// blockKind is the kind of a [block]. The template "blocks" uses these values too.
type blockKind string

const (
	headingBlock    blockKind = "heading"    // cell
	subheadingBlock blockKind = "subheading" // cell; text indents what follows
	paragraphBlock  blockKind = "paragraph"  // cell
	lineBlock       blockKind = "line"       // cell, not wrapped
	codeBlock       blockKind = "code"       // Lines, to be copied exactly
	breakBlock      blockKind = "break"      // a blank line that also ends the indentation
	listBlock       blockKind = "list"       // Items, each with one or more lines
	tableBlock      blockKind = "table"      // Table
	lanesBlock      blockKind = "lanes"      // Lanes; HTML only
	graphsBlock     blockKind = "graphs"     // Graphs; HTML only
	foldedBlock     blockKind = "folded"     // cell as the title of Blocks; HTML only
)

// block is one part of a [document]. Its kind determines which fields are set.
type block struct {
	Kind blockKind
	cell
	Lines  []string
	Items  [][]cell
	Table  table
	Lanes  chart.Lanes
	Graphs []chart.Graph
	Blocks document
}

// document is the content of a report. [renderText], [renderMarkdown] and the HTML template
// "blocks" convert it to output.
type document []block

func (d *document) add(b block)               { *d = append(*d, b) }
func (d *document) addHeading(text string)    { d.add(block{Kind: headingBlock, cell: plain(text)}) }
func (d *document) addSubheading(text string) { d.add(block{Kind: subheadingBlock, cell: plain(text)}) }
func (d *document) addParagraph(c cell)       { d.add(block{Kind: paragraphBlock, cell: c}) }
func (d *document) addCode(lines ...string)   { d.add(block{Kind: codeBlock, Lines: lines}) }
func (d *document) addBreak()                 { d.add(block{Kind: breakBlock}) }

// citesManual reports whether a paragraph or a list names a page of the manual.
func (d *document) citesManual() bool {
	cites := func(c cell) bool { return CitesManual(c.Text) }
	return slices.ContainsFunc(*d, func(b block) bool {
		return cites(b.cell) || slices.ContainsFunc(slices.Concat(b.Items...), cites)
	})
}

// addInstructions adds the instructions for an edit.
func (d *document) addInstructions(instructions finding.Instructions) {
	for _, p := range instructions {
		if p.IsCode {
			d.addCode(strings.Split(indent+strings.ReplaceAll(p.Text, "\n", "\n"+indent), "\n")...)
		} else {
			d.addParagraph(plain(p.Text))
		}
	}
}

// addTable adds a table unless it has no rows.
func (d *document) addTable(t table) {
	if len(t.Rows) > 0 {
		d.add(block{Kind: tableBlock, Table: t})
	}
}

// addList adds a list unless it is empty.
func (d *document) addList(items [][]cell) {
	if len(items) > 0 {
		d.add(block{Kind: listBlock, Items: items})
	}
}

// addTableSection adds a table under a subheading, unless it has no rows.
func (d *document) addTableSection(title string, t table) {
	if len(t.Rows) > 0 {
		d.addSubheading(title)
		d.addTable(t)
	}
}

// addListSection adds a list of texts under a subheading, unless it is empty.
func (d *document) addListSection(title string, texts []string) {
	var items [][]cell
	for _, text := range texts {
		items = append(items, row(text))
	}
	if len(items) > 0 {
		d.addSubheading(title)
		d.addList(items)
	}
}
