package mq

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// Table is the answer to an SQL question: CSV with a header of column names,
// in any order, more or fewer than were expected.
type Table struct {
	columns map[string]int
	rows    []tableRow
	text    []byte     // of the answer, where no cell is quoted
	quoted  [][]string // the cells of each row, where one may be
}

// tableRow is where a row stands.
type tableRow struct {
	at   int // in the text
	line int // in the answer, from 1
}

// Row is one row of a table.
type Row struct {
	table *Table
	index int
	Line  int // in the answer, from 1
}

// Cells gives the line of every row and its cells in the columns, as [Row.Text]
// gives them. The slice is the next row's too. It is for answers with very many
// rows.
func (t *Table) Cells(columns ...string) iter.Seq2[int, []string] {
	at := make([]int, len(columns))
	for i, column := range columns {
		at[i] = -1
		if found, ok := t.column(column); ok {
			at[i] = found
		}
	}
	return func(yield func(int, []string) bool) {
		all, cells := make([]string, 0, len(t.columns)), make([]string, len(columns))
		for i, row := range t.rows {
			all = t.all(i, all[:0])
			for k, column := range at {
				cells[k] = ""
				if column >= 0 {
					cells[k], _ = given(all[column])
				}
			}
			if !yield(row.line, cells) {
				return
			}
		}
	}
}

// Has tells whether the table has a column, by its long or its system name.
func (t *Table) Has(column string) bool {
	_, ok := t.column(column)
	return ok
}

// Missing gives those of the columns that the table lacks.
func (t *Table) Missing(columns ...string) []string {
	var missing []string
	for _, column := range columns {
		if !t.Has(column) {
			missing = append(missing, column)
		}
	}
	return missing
}

// Rows gives all rows, in the order of the answer.
func (t *Table) Rows() []Row {
	rows := make([]Row, len(t.rows))
	for i := range t.rows {
		rows[i] = Row{t, i, t.rows[i].line}
	}
	return rows
}

func (t *Table) column(name string) (int, bool) {
	if i, ok := t.columns[name]; ok {
		return i, true
	}
	system, ok := systemNames[name]
	if !ok {
		return 0, false
	}
	i, ok := t.columns[system]
	return i, ok
}

// Get gives a cell without surrounding blanks, and false when the table has
// no such column or the cell is null: empty, NULL, or a lone dash as the
// interactive SQL of IBM i prints it.
func (r Row) Get(column string) (string, bool) {
	i, ok := r.table.column(column)
	if !ok {
		return "", false
	}
	return given(r.table.cell(r.index, i))
}

// given gives what a cell says; false when it is null.
func given(cell string) (string, bool) {
	cell = strings.TrimSpace(cell)
	if cell == "" || cell == "-" || len(cell) == len("NULL") && strings.EqualFold(cell, "NULL") {
		return "", false
	}
	return cell, true
}

// Text gives a cell as Get does, or the empty string.
func (r Row) Text(column string) string {
	cell, _ := r.Get(column)
	return cell
}

// Raw gives a cell as it stands, blanks included: the substitution data of a
// message has fixed columns.
func (r Row) Raw(column string) string {
	if i, ok := r.table.column(column); ok {
		return r.table.cell(r.index, i)
	}
	return ""
}

// Is tells whether a cell says the value; a table without the column does
// not contradict. Answers are not filtered, so who asks takes the rows it
// asked for.
func (r Row) Is(column, value string) bool {
	cell, ok := r.Get(column)
	return !ok && !r.table.Has(column) || cell == value
}

// systemNames maps the long column names that are used here to the system
// column names of the same views (Db2 for i services, reference IBM i 3.7).
var systemNames = map[string]string{
	"JOURNAL_NAME":             "JRNNAME",
	"JOURNAL_LIBRARY":          "SYS_DNAME",
	"JOURNAL_RECEIVER_LIBRARY": "JRNRCV_LIB",
	"JOURNAL_RECEIVER_NAME":    "JRNRCV",
}

// MissingColumnsError says that an answer lacks columns without which it is of no
// use.
type MissingColumnsError struct{ Columns []string }

func (e *MissingColumnsError) Error() string {
	return "the answer has no column " + strings.Join(e.Columns, ", ")
}

// ReadNumber reads a whole number; 0 when the cell is null or the column is
// missing. Trailing zeros after a point, as DECIMAL columns print them, are
// accepted.
func ReadNumber(row Row, column string) (uint64, error) {
	text, ok := row.Get(column)
	if !ok {
		return 0, nil
	}
	whole, fraction, _ := strings.Cut(text, ".")
	number, err := strconv.ParseUint(whole, 10, 64)
	if err != nil || strings.Trim(fraction, "0") != "" {
		return 0, fmt.Errorf("%s: %q is no whole number", column, text)
	}
	return number, nil
}

// Has reports whether the table of the row has the column.
func (r Row) Has(column string) bool { return r.table.Has(column) }
