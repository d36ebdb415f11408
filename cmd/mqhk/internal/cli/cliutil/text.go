package cliutil

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Text is the text output of a command. It escapes everything that is written to it, so
// its only control characters are line breaks and the colours of a [Status]. The zero
// value is empty and uses no colour.
type Text struct {
	colour bool
	b      strings.Builder
}

// Printf appends formatted text. Line breaks in the arguments are kept.
func (t *Text) Printf(format string, args ...any) {
	t.b.WriteString(plaintext.EscapeLines(fmt.Sprintf(format, args...)))
}

// Statusf appends a status, followed by formatted text.
func (t *Text) Statusf(status Status, format string, args ...any) {
	t.b.WriteString(t.cell(status))
	t.Printf(format, args...)
}

// LineWidth is the number of columns at which long lines are wrapped.
const LineWidth = 120

// Wrapped appends untrusted text to the present line, and ends that line. If the text is too long,
// it continues on further lines, which begin with indent.
func (t *Text) Wrapped(indent, message string) {
	written := t.b.String()
	line := written[strings.LastIndexByte(written, '\n')+1:]
	column := text.StringWidthWithoutEscSequences(line)
	layout := columns.Layout{Width: LineWidth, Start: column, Indent: indent}
	t.b.WriteString(strings.Join(layout.Wrap(plaintext.Escape(message)), "\n") + "\n")
}

// String returns the text.
func (t *Text) String() string { return t.b.String() }

// Status is a word that is coloured on a terminal.
type Status struct {
	word   string
	colour text.Color
}

// Good returns a green status.
func Good(word string) Status { return Status{word, text.FgGreen} }

// Warning returns a yellow status.
func Warning(word string) Status { return Status{word, text.FgYellow} }

// Bad returns a red status.
func Bad(word string) Status { return Status{word, text.FgRed} }

// Neutral returns a status without colour.
func Neutral(word string) Status { return Status{word: word} }

// Table is a table without borders. Each row is one line, and columns are separated by at
// least two spaces.
type Table struct {
	Indent string

	rows    [][]any
	details map[int][]string // by the number of rows that precede them
}

// Row adds a row. A cell is a [Status] or any value that fmt can print. An empty
// cell stays empty.
func (t *Table) Row(cells ...any) { t.rows = append(t.rows, cells) }

// Detailf adds an indented line below the last row. It does not affect the column widths.
func (t *Table) Detailf(format string, args ...any) {
	if t.details == nil {
		t.details = make(map[int][]string)
	}
	t.details[len(t.rows)] = append(t.details[len(t.rows)], fmt.Sprintf(format, args...))
}

// Width returns the length of the table's longest line.
func (t *Table) Width() int {
	var out Text
	out.Table(t)
	return text.LongestLineLen(out.String())
}

// DropColumn removes a column from all rows. The first column is 0.
func (t *Table) DropColumn(i int) {
	for r, cells := range t.rows {
		t.rows[r] = slices.Delete(cells, i, i+1)
	}
}

// Table appends a table.
func (t *Text) Table(content *Table) {
	if len(content.rows) == 0 {
		return
	}
	w := table.NewWriter()
	w.SetStyle(table.Style{Box: table.BoxStyle{PaddingRight: "  "}})
	for _, cells := range content.rows {
		row := make(table.Row, len(cells))
		for i, cell := range cells {
			row[i] = t.cell(cell)
		}
		w.AppendRow(row)
	}
	for i, line := range strings.Split(w.Render(), "\n") {
		t.b.WriteString(strings.TrimRight(content.Indent+line, " ") + "\n")
		for _, detail := range content.details[i+1] {
			t.b.WriteString(content.Indent + "    " + t.cell(detail) + "\n")
		}
	}
}

// cell returns a value as one escaped line.
func (t *Text) cell(value any) string {
	status, isStatus := value.(Status)
	if !isStatus {
		return plaintext.Escape(fmt.Sprint(value))
	}
	if t.colour && status.colour != text.Reset {
		return status.colour.EscapeSeq() + plaintext.Escape(status.word) + text.Reset.EscapeSeq()
	}
	return plaintext.Escape(status.word)
}

// CommonZone returns the time zone of the times if they all have the same, and otherwise
// UTC.
func CommonZone(times []time.Time) *time.Location {
	if len(times) == 0 {
		return time.UTC
	}
	for _, t := range times {
		if t.Format(time.RFC3339) != t.In(times[0].Location()).Format(time.RFC3339) {
			return time.UTC
		}
	}
	return times[0].Location()
}
