package mq

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
)

// byteOrderMark is what some programs put in front of UTF-8.
var byteOrderMark = []byte("\xef\xbb\xbf")

// ReadTable reads such an answer. A row with more or fewer cells than the
// header, a column without a name or one that stands twice, or text without a
// header is an error that names the line: half an answer is none.
func ReadTable(body []byte) (*Table, error) {
	body = bytes.TrimPrefix(body, byteOrderMark)
	reader := csv.NewReader(bytes.NewReader(body))
	reader.TrimLeadingSpace = true
	header, err := reader.Read()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the answer is empty: not even a header")
	}
	if err != nil {
		return nil, fmt.Errorf("reading the header: %w", err)
	}
	t := &Table{columns: make(map[string]int, len(header))}
	for i, name := range header {
		name = strings.ToUpper(strings.TrimSpace(name))
		if name == "" {
			return nil, fmt.Errorf("line 1: column %d has no name", i+1)
		}
		if _, twice := t.columns[name]; twice {
			return nil, fmt.Errorf("line 1: column %s stands twice", name)
		}
		t.columns[name] = i
	}
	line, _ := reader.FieldPos(0)
	if bytes.IndexByte(body, '"') < 0 && t.findRows(body, int(reader.InputOffset()), line+1) {
		return t, nil
	}
	return t, t.readRows(reader)
}

// findRows finds the rows of an answer in which nothing is quoted: only where they
// stand is kept. Not ok when one has more or fewer cells than the header.
func (t *Table) findRows(text []byte, from, line int) bool {
	rows := make([]tableRow, 0, bytes.Count(text[from:], []byte{'\n'})+1)
	for ; from < len(text); line++ {
		row := rowAt(text, from)
		if len(row) > 0 {
			if bytes.Count(row, []byte{','}) != len(t.columns)-1 {
				return false
			}
			rows = append(rows, tableRow{from, line})
		}
		end := bytes.IndexByte(text[from:], '\n')
		if end < 0 {
			break
		}
		from += end + 1
	}
	t.text, t.rows = text, rows
	return true
}

// rowAt gives the row that begins at a place, without its line end.
func rowAt(text []byte, from int) []byte {
	row := text[from:]
	if end := bytes.IndexByte(row, '\n'); end >= 0 {
		row = row[:end]
	}
	return bytes.TrimSuffix(row, []byte{'\r'})
}

func (t *Table) readRows(reader *csv.Reader) error {
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading a row: %w", err)
		}
		line, _ := reader.FieldPos(0)
		t.quoted = append(t.quoted, cells)
		t.rows = append(t.rows, tableRow{line: line})
	}
}

// cell gives a cell without the blanks in front of it.
func (t *Table) cell(row, column int) string {
	if t.quoted != nil {
		return t.quoted[row][column]
	}
	rest := rowAt(t.text, t.rows[row].at)
	for range column {
		rest = rest[bytes.IndexByte(rest, ',')+1:]
	}
	cell, _, _ := bytes.Cut(rest, []byte{','})
	return string(bytes.TrimLeftFunc(cell, unicode.IsSpace))
}

// all gives the cells of a row in the room that they are given.
func (t *Table) all(row int, room []string) []string {
	if t.quoted != nil {
		return t.quoted[row]
	}
	rest, more := string(rowAt(t.text, t.rows[row].at)), true
	for more {
		var cell string
		cell, rest, more = strings.Cut(rest, ",")
		room = append(room, cell)
	}
	return room
}
