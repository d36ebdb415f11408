package collector

import (
	"regexp"
	"strings"
)

// cellFormat converts a service column to a CSV cell; NULL becomes an empty cell. To stay
// readable, the script writes a column as T<NAME>T, where T is Letter, and replaces the
// markers with Open and Close at run time.
type cellFormat struct{ Letter, Open, Close string }

// SQL fragments that open and close a quoted CSV cell, and the removal of line breaks.
// The services return message texts in UTF-16. U+000A and U+000D must be replaced, or
// they would end the CSV line.
const (
	openQuote       = `COALESCE('"' CONCAT REPLACE(`
	closeQuote      = `, '"', '""') CONCAT '"', '')`
	openSingleLine  = `REPLACE(REPLACE(`
	closeSingleLine = `, UX'000A', UX'0020'), UX'000D', UX'0020')`
)

var (
	// textCell is a name or keyword, in double quotes.
	textCell = cellFormat{"T", openQuote + "RTRIM(", ")" + closeQuote}
	// messageCell is message text, with line breaks replaced by blanks.
	messageCell = cellFormat{"P", openQuote + openSingleLine + "CAST(", " AS VARGRAPHIC(3000) CCSID 1200)" + closeSingleLine + closeQuote}
	// tokensCell is substitution data, which may have no CCSID.
	tokensCell = cellFormat{
		"K", openQuote + openSingleLine + "CAST(CAST(",
		" AS VARCHAR(512) CCSID 37) AS VARGRAPHIC(512) CCSID 1200)" + closeSingleLine + closeQuote,
	}
	numberCell = cellFormat{"N", "COALESCE(VARCHAR(", "), '')"}
	// timestampCell has the form 2026-05-27-13.59.00.000000, regardless of DATFMT.
	timestampCell = cellFormat{"S", "COALESCE(VARCHAR(CAST(", " AS TIMESTAMP)), '')"}

	// keyCell is a binary key in hexadecimal.
	keyCell = cellFormat{"H", "COALESCE(HEX(", "), '')"}

	cellFormats = []cellFormat{textCell, numberCell, timestampCell, messageCell, tokensCell, keyCell}
)

// The script abbreviates the comma between two cells as a plus sign.
const (
	shortComma = " + "
	comma      = " CONCAT ',' CONCAT "
)

// column is one column of a service.
type column struct {
	name   string
	format cellFormat
}

// columnsOf returns columns with the given format and blank-separated names.
func columnsOf(format cellFormat, names string) []column {
	var columns []column
	for name := range strings.FieldsSeq(names) {
		columns = append(columns, column{name, format})
	}
	return columns
}

func concatColumns(lists ...[]column) []column {
	var all []column
	for _, list := range lists {
		all = append(all, list...)
	}
	return all
}

// csvHeader returns the first line of the CSV response.
func csvHeader(columns []column) string { return strings.Join(columnNames(columns), ",") }

func columnNames(columns []column) []string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = c.name
	}
	return list
}

// rowExpression returns the abbreviated SQL expression for one CSV line.
func rowExpression(columns []column) string {
	cells := make([]string, len(columns))
	for i, c := range columns {
		cells[i] = c.format.Letter + "<" + c.name + ">" + c.format.Letter
	}
	return strings.Join(cells, shortComma)
}

// withoutColumns returns columns except those in the blank-separated list names.
func withoutColumns(columns []column, names string) []column {
	var rest []column
	for _, c := range columns {
		if !strings.Contains(" "+names+" ", " "+c.name+" ") {
			rest = append(rest, c)
		}
	}
	return rest
}

// maxSQLColumn is the maximum line length of the SQL script. By default RUNSQLSTM
// silently ignores everything after column 80 (IBM Docs, RUNSQLSTM), and a source member
// uses the last eight columns for sequence numbers.
const maxSQLColumn = 72

// literalStartColumn is the space reserved for the text before a literal.
const literalStartColumn = 24

// sqlLiteral formats text as concatenated SQL literals. The first continues the current
// line; the others start new lines at indent. Statements are prepared from literals so
// that a missing service fails at run time, where a handler catches it.
func sqlLiteral(indent int, text string) string {
	width := maxSQLColumn - max(indent, literalStartColumn) - len("'';")
	var literals []string
	for first := true; first || text != ""; first = false {
		n := breakPoint(text, width)
		literals = append(literals, "'"+strings.ReplaceAll(text[:n], "'", "''")+"'")
		text = text[n:]
		width = maxSQLColumn - indent - len("CONCAT '';")
	}
	return strings.Join(literals, "\n"+strings.Repeat(" ", indent)+"CONCAT ")
}

// clause matches the SQL clauses that start a new line.
var clause = regexp.MustCompile(`^(FROM|WHERE|ORDER BY) `)

// breakPoint returns how many bytes of text to put in a literal of the given width. It
// breaks before a clause, or else after a blank or comma if possible. An apostrophe takes
// two columns.
func breakPoint(text string, width int) int {
	best := 0
	for i := range len(text) {
		if width--; text[i] == '\'' {
			width--
		}
		if width < 0 {
			if best > 0 {
				return best
			}
			return i
		}
		if i > 0 && clause.MatchString(text[i:]) {
			return i
		}
		if text[i] == ' ' || text[i] == ',' {
			best = i + 1
		}
	}
	return len(text)
}

// sqlComment wraps text without blanks into comment lines.
func sqlComment(text string) string {
	const head = "--   "
	var lines []string
	for text != "" {
		n := min(len(text), maxSQLColumn-len(head))
		lines = append(lines, head+text[:n])
		text = text[n:]
	}
	return strings.Join(lines, "\n")
}

// shellAssignment formats a shell variable assignment as SQL comment lines for the user
// to type. The value must not contain shell metacharacters.
func shellAssignment(name, value string) string {
	var lines []string
	for before := ""; value != ""; before = "${" + name + "}" {
		head := "--     " + name + "=" + before
		n := min(len(value), maxSQLColumn-len(head))
		lines = append(lines, head+value[:n])
		value = value[n:]
	}
	return strings.Join(lines, "\n")
}
