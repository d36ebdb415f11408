package mqsc

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Table is a table in a z/OS message, such as those of DISPLAY USAGE. Columns are
// identified by their headings, which may span several lines, rather than by position or
// order. This table has the columns "PAGE SET" and "TOTAL PAGES":
//
//	Page  Total
//	set   pages
//	----  -----
//	   0   1078
//	   1    538
//
// The line of dashes is called the ruler. Not every table has one.
type Table struct {
	columns []tableColumn
	Rows    []TableRow
}

// TableRow is a row of a [Table]. Use [Table.Get] to read its cells.
type TableRow struct {
	cells []string
}

type tableColumn struct {
	words      []string // upper-case words of the heading, top to bottom
	start, end int      // character range of the column
}

var (
	// dashes matches a line of dashes, with or without gaps.
	dashes = lazyregexp.New(`^[ \t]*-{2,}[- \t]*$`)
	// frameLine matches the unbroken line of dashes above and below the table of DISPLAY
	// GROUP. Unlike a ruler, it has no gaps.
	frameLine = lazyregexp.New(`^[ \t]*-{2,}[ \t]*$`)
	// tableEnd matches the line after the last row, which starts with "End of".
	tableEnd = lazyregexp.New(`(?i)^[ \t]*END OF\b`)
	// rowMarker matches the underscore that precedes a row in the samples of IBM's
	// documentation, as in "_ 0 1078".
	rowMarker = lazyregexp.New(`^( *)_(\S| )`)
	// groupHeading matches a heading such as "--- Buffers ---", which spans several
	// columns and is not part of any column's name.
	groupHeading = lazyregexp.New(`-{2,} *[A-Za-z][A-Za-z ]*-{2,}`)
	// numericCell matches a number with an optional unit, such as 1,078, 32K or 12%. Such
	// a word cannot be a heading.
	numericCell = lazyregexp.New(`^[-+]?[0-9][0-9,.]*[KMG%]?$`)
)

// ReadTable parses the table in the message's lines. It returns false if there is no row
// or heading, or if the cells cannot be matched to the headings.
func (m Message) ReadTable() (Table, bool) {
	headings, rows, ruler := splitTable(m.Lines)
	if len(headings) == 0 || len(rows) == 0 {
		return Table{}, false
	}
	var t Table
	if ruler != nil {
		t.columns = columnsFromRuler(ruler)
	} else {
		t.columns = columnsFromRows(rows)
	}
	if len(t.columns) == 0 {
		return Table{}, false
	}
	// Only the last heading line, directly above the rows, has to line up with the
	// columns.
	aligned := true
	for i, line := range headings {
		fits := t.addHeading(line)
		aligned = aligned && (fits || i < len(headings)-1)
	}
	hasUnnamedColumn := slices.ContainsFunc(t.columns, func(c tableColumn) bool { return len(c.words) == 0 })
	if (!aligned || hasUnnamedColumn) && !t.applyDocumentedLayout(m.ID, headings) {
		return Table{}, false
	}
	for _, row := range rows {
		cells, ok := t.splitRow(row)
		if !ok {
			return Table{}, false
		}
		t.Rows = append(t.Rows, TableRow{cells})
	}
	return t, true
}

// splitTable returns the heading lines, the rows, and the ruler of dashes between them,
// if any. Without a ruler, a row is any line with a numeric cell.
func splitTable(lines []string) (headings, rows []string, ruler *string) {
	lines = slices.DeleteFunc(slices.Clone(lines), frameLine.MatchString)
	if at := slices.IndexFunc(lines, func(line string) bool { return dashes.MatchString(line) }); at >= 0 {
		headings = lines[:at]
		ruler = &lines[at]
		lines = lines[at+1:]
	}
	for _, line := range lines {
		line = rowMarker.ReplaceAllString(line, "$1 $2")
		switch {
		case tableEnd.MatchString(line):
			return headings, rows, ruler
		case ruler != nil, isRow(line):
			rows = append(rows, line)
		case len(rows) == 0:
			headings = append(headings, groupHeading.ReplaceAllStringFunc(line, func(group string) string { return strings.Repeat(" ", len(group)) }))
		}
	}
	return headings, rows, ruler
}

func isRow(line string) bool {
	return slices.ContainsFunc(strings.Fields(line), numericCell.MatchString)
}

// wordSpans returns the start and end offset of each word in a line.
func wordSpans(line string) [][2]int {
	var spans [][2]int
	end := 0
	for word := range strings.FieldsSeq(line) {
		start := end + strings.Index(line[end:], word)
		end = start + len(word)
		spans = append(spans, [2]int{start, end})
	}
	return spans
}

// columnsFromRuler returns one column for each run of dashes in the ruler.
func columnsFromRuler(ruler *string) []tableColumn {
	var columns []tableColumn
	for _, span := range wordSpans(*ruler) {
		columns = append(columns, tableColumn{start: span[0], end: span[1]})
	}
	return columns
}

// columnsFromRows derives the columns from the rows with the most cells. Each column is
// made wide enough for its cell in all of those rows.
func columnsFromRows(rows []string) []tableColumn {
	var columns []tableColumn
	maxCells := 0
	for _, row := range rows {
		spans := wordSpans(row)
		switch {
		case len(spans) < maxCells:
			continue
		case len(spans) > maxCells:
			maxCells = len(spans)
			columns = make([]tableColumn, len(spans))
			for i, span := range spans {
				columns[i] = tableColumn{start: span[0], end: span[1]}
			}
		}
		for i, span := range spans {
			columns[i].start = min(columns[i].start, span[0])
			columns[i].end = max(columns[i].end, span[1])
		}
	}
	return columns
}

// addHeading assigns each word of a heading line to the column below it. A word with no
// column below it shares the column of the word to its right, if a single blank separates
// them, as in a long heading "TOTAL PAGES" above right-aligned numbers. Failing that, the
// word goes to the nearest column, and addHeading reports that the line is not aligned.
func (t *Table) addHeading(line string) (aligned bool) {
	spans := wordSpans(line)
	next := -1 // column of the word to the right
	columnOfWord := make([]int, len(spans))
	aligned = true
	for i := len(spans) - 1; i >= 0; i-- {
		column := t.overlappingColumn(spans[i][0], spans[i][1])
		if column < 0 && i+1 < len(spans) && spans[i+1][0] == spans[i][1]+1 {
			column = next
		}
		if column < 0 {
			column = t.nearestColumn(spans[i][0], spans[i][1])
			aligned = false
		}
		columnOfWord[i] = column
		next = column
	}
	for i, span := range spans {
		if word := strings.ToUpper(line[span[0]:span[1]]); strings.Trim(word, "-.") != "" {
			t.columns[columnOfWord[i]].words = append(t.columns[columnOfWord[i]].words, word)
		}
	}
	return aligned
}

// tableLayouts lists the columns of each report, by message ID, in the documented order
// (IBM topics "DISPLAY USAGE" and "DISPLAY GROUP"). The layouts are used for tables whose blanks were
// collapsed, so that headings no longer line up with their cells.
var tableLayouts = map[string][]string{
	"CSQI010": {
		"PAGE SET", "BUFFER POOL", "TOTAL PAGES", "UNUSED PAGES", "PERSISTENT DATA PAGES", "NONPERSIST DATA PAGES", "EXPANSION", "COUNT",
	},
	"CSQ5102": {"NAME", "NUM", "PREFIX", "STATUS", "VER", "DB2", "CONNECTION"},
	"CSQE280": {"APPLICATION STRUCTURE", "OFFLOADED MESSAGES", "TOTAL BLOCKS", "TOTAL DATA BLOCKS", "USED DATA BLOCKS", "USED PART"},
	"CSQE285": {
		"APPLICATION STRUCTURE", "BLOCK SIZE", "TOTAL", "IN USE", "SAVED", "EMPTY", "READS SAVED", "LOWEST FREE", "WAIT RATE",
	},
}

// applyDocumentedLayout names the columns from tableLayouts. It returns false unless the
// heading words and the number of columns match the layout exactly, because a table with
// other headings might also have another column order.
func (t *Table) applyDocumentedLayout(id string, headings []string) bool {
	layout := tableLayouts[baseID(id)]
	wantWords := strings.Fields(strings.Join(layout, " "))
	var gotWords []string
	for word := range strings.FieldsSeq(strings.ToUpper(strings.Join(headings, " "))) {
		if strings.Trim(word, "-.") != "" {
			gotWords = append(gotWords, word)
		}
	}
	slices.Sort(wantWords)
	slices.Sort(gotWords)
	if len(layout) != len(t.columns) || !slices.Equal(wantWords, gotWords) {
		return false
	}
	for i, column := range layout {
		t.columns[i].words = strings.Fields(column)
	}
	return true
}

// overlappingColumn returns the column that overlaps a span most, or -1.
func (t *Table) overlappingColumn(start, end int) int {
	found := -1
	maxOverlap := 0
	for i, column := range t.columns {
		if overlap := min(end, column.end) - max(start, column.start); overlap > maxOverlap {
			found = i
			maxOverlap = overlap
		}
	}
	return found
}

// nearestColumn returns the column whose edge is closest to that of a span.
func (t *Table) nearestColumn(start, end int) int {
	found := 0
	minGap := 1 << 30
	for i, column := range t.columns {
		gap := min(abs(column.start-start), abs(column.end-end))
		if gap < minGap {
			found = i
			minGap = gap
		}
	}
	return found
}

func abs(n int) int { return max(n, -n) }

// splitRow returns the cells of a row, one for each column. If the row has too few words,
// their positions decide which cells are empty. It returns false if two words fall in one
// column.
func (t *Table) splitRow(row string) ([]string, bool) {
	spans := wordSpans(row)
	cells := make([]string, len(t.columns))
	if len(spans) == len(cells) {
		for i, span := range spans {
			cells[i] = row[span[0]:span[1]]
		}
		return cells, true
	}
	last := -1
	for _, span := range spans {
		column := t.overlappingColumn(span[0], span[1])
		if column < 0 {
			column = t.nearestColumn(span[0], span[1])
		}
		if column <= last {
			return nil, false
		}
		cells[column] = row[span[0]:span[1]]
		last = column
	}
	return cells, true
}

// Column returns the index of the column whose heading contains all the words, in any
// order and case. An exact match is preferred. It returns false if no column or several
// columns match.
func (t Table) Column(words ...string) (int, bool) {
	found := -1
	for i, column := range t.columns {
		matches := true
		for _, word := range words {
			matches = matches && slices.Contains(column.words, strings.ToUpper(word))
		}
		if matches && len(column.words) == len(words) {
			return i, true
		}
		if matches && found >= 0 {
			return 0, false
		}
		if matches {
			found = i
		}
	}
	return found, found >= 0
}

// Get returns the cell in the column that [Table.Column] selects, or "" if there is none.
func (t Table) Get(row TableRow, words ...string) string {
	column, ok := t.Column(words...)
	if !ok {
		return ""
	}
	return row.cells[column]
}

// HasRows reports whether the message has lines that look like table rows, even if the
// table cannot be parsed.
func (m Message) HasRows() bool {
	_, rows, _ := splitTable(m.Lines)
	return len(rows) > 0
}
