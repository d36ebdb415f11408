package runmqsc

import (
	"strings"
	"unicode/utf8"
)

// cell is a displayed attribute: NAME(value), or a bare keyword.
type cell struct {
	name, value string
	bare        bool // print only the value
	list        bool // print each element on its own line
}

func (c cell) text() string {
	switch {
	case c.bare:
		return c.value
	case c.value == "":
		return c.name + "( )"
	case c.list:
		return c.name + "(" + strings.ReplaceAll(c.value, ",", "\n        ,") + ")"
	}
	return c.name + "(" + c.value + ")"
}

// columnWidth is the width of a column. A line has three spaces, the first column, three
// more spaces, and the second column from position 44. A wider cell gets its own line, as
// does the cell it would have been paired with. This matches output of 7.1 to 9.4.
const columnWidth = 37

// formatColumns lays out cells in two columns.
func formatColumns(cells []cell) string {
	var b strings.Builder
	left := ""
	flush := func() {
		if left != "" {
			b.WriteString(singleCellLine(left))
			left = ""
		}
	}
	for _, c := range cells {
		text := c.text()
		wide := c.list && strings.Contains(text, "\n") || utf8.RuneCountInString(text) > columnWidth
		switch {
		case wide:
			flush()
			b.WriteString(singleCellLine(text))
		case left == "":
			left = text
		default:
			b.WriteString("   " + padded(left) + "   " + text + "\n")
			left = ""
		}
	}
	flush()
	return b.String()
}

// singleCellLine returns a line with one padded cell.
func singleCellLine(text string) string { return "   " + padded(text) + "\n" }

func padded(text string) string {
	return text + strings.Repeat(" ", max(0, columnWidth-utf8.RuneCountInString(text)))
}
