package mq

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/internal/textfile"
)

// Table is the response to an SQL query: CSV with a header row. Columns may come in any
// order, and there may be more or fewer than expected.
//
// To save memory, a response without quotes is kept as text, and its cells are located on
// demand. A response with quotes is parsed into cells at once.
type Table struct {
	columns map[string]int
	rows    []rowPosition
	text    []byte     // the response, if it has no quoted cells
	quoted  [][]string // the cells of each row, if the response has quoted cells
}

type rowPosition struct {
	offset int // in Table.text
	line   int // 1-based
}

// Row is one row of a table.
type Row struct {
	table *Table
	index int
	Line  int // 1-based line in the response
}

// Cells yields each row's line number and its cells in the given columns, as [Row.Text]
// returns them. It is meant for very large tables and reuses the slice between rows.
func (t *Table) Cells(columns ...string) iter.Seq2[int, []string] {
	indexes := make([]int, len(columns))
	for i, column := range columns {
		indexes[i] = -1
		if found, ok := t.column(column); ok {
			indexes[i] = found
		}
	}
	return func(yield func(int, []string) bool) {
		all := make([]string, 0, len(t.columns))
		cells := make([]string, len(columns))
		for i, row := range t.rows {
			all = t.splitRow(i, all[:0])
			for k, column := range indexes {
				cells[k] = ""
				if column >= 0 {
					cells[k], _ = cellValue(all[column])
				}
			}
			if !yield(row.line, cells) {
				return
			}
		}
	}
}

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.rows) }

// Has reports whether the table has the column, under its long name or its short system
// name (see systemNames).
func (t *Table) Has(column string) bool {
	_, ok := t.column(column)
	return ok
}

// Missing returns the given columns that the table lacks.
func (t *Table) Missing(columns ...string) []string {
	var missing []string
	for _, column := range columns {
		if !t.Has(column) {
			missing = append(missing, column)
		}
	}
	return missing
}

// Rows returns all rows in response order.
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

// Get returns a cell without surrounding blanks. It returns false if the column is
// missing or the cell is null: empty, NULL, or the single dash that interactive SQL on
// IBM i prints.
func (r Row) Get(column string) (string, bool) {
	i, ok := r.table.column(column)
	if !ok {
		return "", false
	}
	return cellValue(r.table.cell(r.index, i))
}

// cellValue trims a cell and returns false if it is null.
func cellValue(cell string) (string, bool) {
	cell = strings.TrimSpace(cell)
	if cell == "" || cell == "-" || len(cell) == len("NULL") && strings.EqualFold(cell, "NULL") {
		return "", false
	}
	return cell, true
}

// Text is like [Row.Get] but returns "" for a null or missing cell.
func (r Row) Text(column string) string {
	cell, _ := r.Get(column)
	return cell
}

// Raw returns a cell with its trailing blanks, which matter in fixed-width data such as
// the substitution values of an IBM i message.
func (r Row) Raw(column string) string {
	if i, ok := r.table.column(column); ok {
		return r.table.cell(r.index, i)
	}
	return ""
}

// Is reports whether the cell equals value or the table has no such column. A response
// may have more rows than the query asked for, so callers use Is to select their rows.
func (r Row) Is(column, value string) bool {
	cell, ok := r.Get(column)
	return !ok && !r.table.Has(column) || cell == value
}

// systemNames maps the long column names of IBM i's SQL views to their system names, the
// aliases of at most 10 characters that some tools print instead.
var systemNames = map[string]string{
	"JOURNAL_NAME":             "JRNNAME",
	"JOURNAL_LIBRARY":          "SYS_DNAME",
	"JOURNAL_RECEIVER_LIBRARY": "JRNRCV_LIB",
	"JOURNAL_RECEIVER_NAME":    "JRNRCV",
}

// MissingColumnsError means that a response lacks required columns.
type MissingColumnsError struct{ Columns []string }

func (e *MissingColumnsError) Error() string {
	return "the response has no column " + strings.Join(e.Columns, ", ")
}

// ReadNumber parses a cell as an unsigned integer. It returns 0 if the cell is null or
// the column is missing, and accepts the zero fraction that DECIMAL columns print.
func ReadNumber(row Row, column string) (uint64, error) {
	return ParseNumber(column, row.Text(column))
}

// ParseNumber is like [ReadNumber] for the text of a cell.
func ParseNumber(column, text string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	integer, fraction, _ := strings.Cut(text, ".")
	number, err := strconv.ParseUint(integer, 10, 64)
	if err != nil || strings.Trim(fraction, "0") != "" {
		return 0, fmt.Errorf("%s: %q is not an integer", column, text)
	}
	return number, nil
}

// Has reports whether the row's table has the column.
func (r Row) Has(column string) bool { return r.table.Has(column) }

// ReadTable parses a CSV response. It rejects the whole response, naming the line, if the
// header is missing, a column is unnamed or duplicated, or a row has the wrong number of
// cells. It ignores blank lines.
func ReadTable(body []byte) (*Table, error) {
	body = textfile.Decode(body)
	reader := csv.NewReader(bytes.NewReader(body))
	reader.TrimLeadingSpace = true
	reader.FieldsPerRecord = -1 // until the header is known
	header, err := readRecord(reader)
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the response is empty: no header row")
	}
	if err != nil {
		return nil, fmt.Errorf("reading the header: %w", err)
	}
	reader.FieldsPerRecord = len(header)
	t := &Table{columns: make(map[string]int, len(header))}
	for i, name := range header {
		name = strings.ToUpper(strings.TrimSpace(name))
		if name == "" {
			return nil, fmt.Errorf("line 1: column %d has no name", i+1)
		}
		if _, duplicate := t.columns[name]; duplicate {
			return nil, fmt.Errorf("line 1: duplicate column %s", name)
		}
		t.columns[name] = i
	}
	line, _ := reader.FieldPos(0)
	if bytes.IndexByte(body, '"') < 0 && t.indexRows(body, int(reader.InputOffset()), line+1) {
		return t, nil
	}
	return t, t.readRows(reader)
}

// indexRows is the fast path for a response without quotes: it records only where each
// row starts. The first row is at offset from in text and has the given line number.
// indexRows returns false if a row has the wrong number of cells; readRows then reports
// the error.
func (t *Table) indexRows(text []byte, from, line int) bool {
	rows := make([]rowPosition, 0, bytes.Count(text[from:], []byte{'\n'})+1)
	for ; from < len(text); line++ {
		row := rowAt(text, from)
		if len(bytes.TrimSpace(row)) > 0 {
			if bytes.Count(row, []byte{','}) != len(t.columns)-1 {
				return false
			}
			rows = append(rows, rowPosition{from, line})
		}
		end := bytes.IndexByte(text[from:], '\n')
		if end < 0 {
			break
		}
		from += end + 1
	}
	t.text = text
	t.rows = rows
	return true
}

// rowAt returns the row that starts at offset from, without its line ending.
func rowAt(text []byte, from int) []byte {
	row := text[from:]
	if end := bytes.IndexByte(row, '\n'); end >= 0 {
		row = row[:end]
	}
	return bytes.TrimSuffix(row, []byte{'\r'})
}

// readRecord returns the next record that is not a blank line. Package csv skips only empty lines.
func readRecord(reader *csv.Reader) ([]string, error) {
	for {
		cells, err := reader.Read()
		isComplete := err == nil || errors.Is(err, csv.ErrFieldCount)
		if !isComplete || !IsBlankRecord(cells) {
			return cells, err
		}
	}
}

// IsBlankRecord reports whether a CSV record is a line of nothing but white space.
func IsBlankRecord(cells []string) bool { return len(cells) == 1 && strings.TrimSpace(cells[0]) == "" }

func (t *Table) readRows(reader *csv.Reader) error {
	for {
		cells, err := readRecord(reader)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading a row: %w", err)
		}
		line, _ := reader.FieldPos(0)
		t.quoted = append(t.quoted, cells)
		t.rows = append(t.rows, rowPosition{line: line})
	}
}

// cell returns a cell without leading blanks.
func (t *Table) cell(row, column int) string {
	if t.quoted != nil {
		return t.quoted[row][column]
	}
	rest := rowAt(t.text, t.rows[row].offset)
	for range column {
		rest = rest[bytes.IndexByte(rest, ',')+1:]
	}
	cell, _, _ := bytes.Cut(rest, []byte{','})
	return string(bytes.TrimLeftFunc(cell, unicode.IsSpace))
}

// splitRow returns the cells of a row, using buf for storage if it can.
func (t *Table) splitRow(row int, buf []string) []string {
	if t.quoted != nil {
		return t.quoted[row]
	}
	rest := string(rowAt(t.text, t.rows[row].offset))
	more := true
	for more {
		var cell string
		cell, rest, more = strings.Cut(rest, ",")
		buf = append(buf, cell)
	}
	return buf
}
