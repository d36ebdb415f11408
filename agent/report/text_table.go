package report

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// This file lays out tables for the text report. Columns are normally "inline": printed
// side by side, with their text wrapped. A flexible column takes the width that the
// fixed columns leave. If a table is too wide even then, its widest columns are taken
// out, and their "overflow" cells are printed on separate lines above or below the rest
// of the row.

// Table dimensions. Cells are ASCII when they are measured, so one byte is one column.
const (
	gutter           = 2 // space between columns
	minFlexibleWidth = 14
	maxFixedWidth    = 46 // fits a quoted z/OS data set name
)

// printTable writes a table. The table has no borders other than a line under the header,
// so columns can be extracted with command-line tools.
func (p *textPrinter) printTable(t table) {
	escaped := make([][]cell, 0, len(t.rows)+1)
	if len(t.header) > 0 {
		escaped = append(escaped, row(t.header...))
	}
	for _, cells := range t.rows {
		escapedRow := slices.Clone(cells)
		for i := range escapedRow {
			escapedRow[i].text = plaintext.ASCII(escapedRow[i].text)
		}
		escaped = append(escaped, escapedRow)
	}
	columns := p.inlineColumns(t, escaped)
	layout, rows := t.layoutFor(columns), selectColumns(escaped, columns)
	outer := p.prefix
	if len(columns) < len(escaped[0]) {
		p.prefix += indent
	}
	wrapped, widths := wrapCells(rows, p.columnLimits(layout, rows))
	inner := p.prefix
	for i, cells := range wrapped {
		p.prefix = outer
		p.printOverflowCells(escaped[i], columns, aboveRow)
		p.prefix = inner
		p.printTableRow(cells, rows[i], widths, layout.rightAligned)
		p.printOverflowCells(escaped[i], columns, belowRow)
		if i == 0 && len(t.header) > 0 {
			p.printLines([]string{strings.Repeat("-", totalWidth(widths))})
		}
	}
	p.prefix = outer
}

// totalWidth returns the width of the columns including gutters.
func totalWidth(widths []int) int {
	total := -gutter
	for _, width := range widths {
		total += width + gutter
	}
	return total
}

// columnLimits returns the maximum width of each column. A fixed column gets the width of
// its widest cell, and the flexible columns share the remaining width. If that is too
// narrow for their words, the fixed columns are narrowed and wrapped too.
func (p *textPrinter) columnLimits(t table, rows [][]cell) []int {
	limits, longestWords := measure(rows)
	flexible := t.flexible
	if len(flexible) == 0 {
		flexible = []int{len(limits) - 1}
	}
	remaining := p.width - len(p.prefix) - gutter*(len(limits)-1)
	minWidth := minFlexibleWidth
	for i := range limits {
		if slices.Contains(flexible, i) {
			minWidth = max(minWidth, min(longestWords[i], 2*minFlexibleWidth))
			limits[i] = 0
			continue
		}
		limits[i] = min(limits[i], maxFixedWidth)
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

// measure returns the width of the widest cell and of the longest word in each column.
func measure(rows [][]cell) (widestCells, longestWords []int) {
	widestCells, longestWords = make([]int, len(rows[0])), make([]int, len(rows[0]))
	for _, r := range rows {
		for i, c := range r {
			widestCells[i] = max(widestCells[i], len(c.text))
			for _, word := range strings.Fields(c.text) {
				longestWords[i] = max(longestWords[i], len(word))
			}
		}
	}
	return widestCells, longestWords
}

// shrinkWidest finds the widest column that is wider than its longest word, and reduces
// its limit by one. It reports whether there was such a column.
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

// wrapCells wraps every cell to its column's limit. It returns the text, indexed by row,
// column and line, and the resulting column widths.
func wrapCells(rows [][]cell, limits []int) (wrapped [][][]string, widths []int) {
	widths = make([]int, len(limits))
	for _, cells := range rows {
		lines := make([][]string, len(cells))
		for i, c := range cells {
			lines[i] = strings.Split(plaintext.Wrap(c.text, limits[i]), "\n")
			for _, l := range lines[i] {
				widths[i] = max(widths[i], len(l))
			}
		}
		wrapped = append(wrapped, lines)
	}
	return wrapped, widths
}

// printTableRow writes one row, which is as high as its tallest cell. cells holds the
// wrapped lines of each cell. styles holds the unwrapped cells, of which only the tones
// are used.
func (p *textPrinter) printTableRow(cells [][]string, styles []cell, widths, rightAligned []int) {
	height := 0
	for _, lines := range cells {
		height = max(height, len(lines))
	}
	for y := range height {
		var out strings.Builder
		for i, lines := range cells {
			text := ""
			if y < len(lines) {
				text = lines[y]
			}
			blanks := strings.Repeat(" ", widths[i]-len(text))
			coloured := p.colorize(text, styles[i].tone)
			if slices.Contains(rightAligned, i) {
				coloured, blanks = blanks+coloured, ""
			}
			out.WriteString(coloured + blanks + strings.Repeat(" ", gutter))
		}
		p.printLines([]string{out.String()})
	}
}

// inlineColumns returns the indexes of the columns that are printed side by side. If the
// table does not fit without splitting words, as when a row has two z/OS data set names,
// the widest columns are left out until it fits.
func (p *textPrinter) inlineColumns(t table, rows [][]cell) []int {
	columns := make([]int, len(rows[0]))
	for i := range columns {
		columns[i] = i
	}
	_, longestWords := measure(rows)
	for len(columns) > 1 && !p.fits(t.layoutFor(columns), selectColumns(rows, columns), len(columns) < len(longestWords)) {
		widest := 0
		for i, column := range columns {
			if longestWords[column] > longestWords[columns[widest]] {
				widest = i
			}
		}
		columns = slices.Delete(columns, widest, widest+1)
	}
	return columns
}

// fits reports whether a table fits the line width, with an extra indent if indented is
// set.
func (p *textPrinter) fits(t table, rows [][]cell, indented bool) bool {
	inner := *p
	if indented {
		inner.prefix += indent
	}
	_, widths := wrapCells(rows, inner.columnLimits(t, rows))
	return totalWidth(widths) <= inner.width-len(inner.prefix)
}

// layoutFor returns the layout (alignment and flexible columns, but no rows) of t reduced
// to the given columns.
func (t table) layoutFor(columns []int) table {
	remap := func(all []int) (remapped []int) {
		for i, column := range columns {
			if slices.Contains(all, column) {
				remapped = append(remapped, i)
			}
		}
		return remapped
	}
	return table{rightAligned: remap(t.rightAligned), flexible: remap(t.flexible)}
}

// selectColumns returns rows reduced to the given columns.
func selectColumns(rows [][]cell, columns []int) [][]cell {
	reduced := make([][]cell, len(rows))
	for i, cells := range rows {
		for _, column := range columns {
			reduced[i] = append(reduced[i], cells[column])
		}
	}
	return reduced
}

// placement says where an overflow cell is printed, relative to its row.
type placement bool

const (
	aboveRow placement = false
	belowRow placement = true // for columns to the right of the last inline column
)

// printOverflowCells writes those overflow cells of a row that have the given placement.
// inline holds the indexes of the inline columns.
func (p *textPrinter) printOverflowCells(cells []cell, inline []int, where placement) {
	for i, c := range cells {
		if slices.Contains(inline, i) || placement(i > slices.Max(inline)) != where || c.text == "" {
			continue
		}
		for _, l := range strings.Split(plaintext.Wrap(c.text, p.width-len(p.prefix)), "\n") {
			p.printLines([]string{p.colorize(l, c.tone)})
		}
	}
}
