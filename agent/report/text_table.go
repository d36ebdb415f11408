package report

import (
	"slices"
	"strings"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// Table dimensions. Cells are ASCII when they are measured, so one byte is one column.
const (
	gutter           = 2 // space between columns
	minFlexibleWidth = 14
	maxFixedWidth    = 46 // fits a quoted z/OS data set name
)

// printTable writes a table. It has no borders other than a line under the header, so
// that columns can be extracted with command-line tools. Cells are wrapped at spaces. If
// the table is too wide even then, as when a row has two z/OS data set names, each row is
// written as a property list.
func (p *textPrinter) printTable(t table) {
	var rows [][]cell
	if len(t.header) > 0 {
		rows = append(rows, row(t.header...))
	}
	for _, cells := range t.rows {
		cells = slices.Clone(cells)
		for i := range cells {
			cells[i].text = plaintext.ASCII(cells[i].text)
		}
		rows = append(rows, cells)
	}
	limits, _ := measure(rows)
	if !t.noWrap {
		limits = p.columnLimits(t, rows)
	}
	if width := wrapCells(rows, limits); width > p.width-len(p.prefix) && !t.noWrap && len(t.header) > 0 {
		p.printRowsAsProperties(t)
		return
	}

	w := pretty.NewWriter()
	w.SetStyle(pretty.Style{
		Box:     pretty.BoxStyle{MiddleVertical: strings.Repeat(" ", gutter), MiddleHorizontal: "-", MiddleSeparator: strings.Repeat("-", gutter)},
		Options: pretty.Options{SeparateColumns: true, SeparateHeader: !t.compact},
	})
	var columns []pretty.ColumnConfig
	for _, i := range t.rightAligned {
		columns = append(columns, pretty.ColumnConfig{Number: i + 1, Align: text.AlignRight, AlignHeader: text.AlignRight})
	}
	w.SetColumnConfigs(columns)
	for i, cells := range rows {
		values := make(pretty.Row, len(cells))
		for j, c := range cells {
			if i == 0 && len(t.header) > 0 && t.compact {
				c.text = strings.ToUpper(c.text)
			}
			values[j] = p.colorize(c.text, c.tone)
		}
		if i == 0 && len(t.header) > 0 {
			w.AppendHeader(values)
		} else {
			w.AppendRow(values)
		}
	}
	p.printLines(strings.Split(w.Render(), "\n"))
}

func (p *textPrinter) printRowsAsProperties(t table) {
	for _, cells := range t.rows {
		props := propertyList{title: t.header[0] + ": " + cells[0].text}
		for i, c := range cells[1:] {
			props.properties = append(props.properties, property{t.header[i+1], c.text})
		}
		p.printProperties(props)
	}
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

// wrapCells wraps every cell to its column's limit, and returns the resulting width of the
// table.
func wrapCells(rows [][]cell, limits []int) int {
	width := gutter * (len(limits) - 1)
	for i, limit := range limits {
		widest := 0
		for _, cells := range rows {
			cells[i].text = plaintext.Wrap(cells[i].text, limit)
			for l := range strings.SplitSeq(cells[i].text, "\n") {
				widest = max(widest, len(l))
			}
		}
		width += widest
	}
	return width
}
