package collector

import (
	"regexp"
	"strings"
)

// cellFormat is an SQL expression that converts a column's value to a CSV cell. NULL
// becomes an empty cell. The column's name goes between Open and Close.
//
// To keep the script readable, it abbreviates the expression with markers: T<NAME>T for
// the format whose Letter is T. The script replaces the markers with Open and Close when
// it runs.
type cellFormat struct{ Letter, Open, Close string }

// SQL fragments that enclose a value. The first pair quotes it as a CSV cell. The second
// pair replaces line breaks, which would end the CSV line, with blanks. UX'000A' is a
// UTF-16 literal, because IBM i returns message texts in UTF-16.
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
	// tokensCell is a message's substitution data, the values that are inserted into its
	// text. The data may have no CCSID (character set ID), so it is read as EBCDIC (CCSID
	// 37) and converted to UTF-16 (CCSID 1200).
	tokensCell = cellFormat{
		"K", openQuote + openSingleLine + "CAST(CAST(",
		" AS VARCHAR(512) CCSID 37) AS VARGRAPHIC(512) CCSID 1200)" + closeSingleLine + closeQuote,
	}
	numberCell = cellFormat{"N", "COALESCE(VARCHAR(", "), '')"}
	// timestampCell has the form 2026-05-27-13.59.00.000000, regardless of the job's date
	// format.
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

// column is one column of an SQL view or table function.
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

// literalStartColumn is the number of columns reserved for the text that precedes a
// literal on its first line.
const literalStartColumn = 24

// sqlLiteral formats text as one or more concatenated SQL string literals that fit the
// line length. The first literal continues the current line; the others start new lines
// at indent. The script holds its statements in literals so that a missing view fails at
// run time, where an error handler catches it, instead of when the script is compiled.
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

// clausePattern matches the SQL clauses that start a new line.
var clausePattern = regexp.MustCompile(`^(FROM|WHERE|ORDER BY) `)

// breakPoint returns how many bytes of text to put in a literal of the given width. It
// breaks before a clause, or else after a blank or comma if possible. An apostrophe takes
// two columns, because it is doubled in a literal.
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
		if i > 0 && clausePattern.MatchString(text[i:]) {
			return i
		}
		if text[i] == ' ' || text[i] == ',' {
			best = i + 1
		}
	}
	return len(text)
}

// sqlComment formats text that has no blanks, such as a path, as one or more SQL comment
// lines.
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

// shellAssignment formats a shell variable assignment as SQL comment lines, which the
// script's instructions ask the user to type. A long value is split over several
// assignments of the form NAME=${NAME}rest. The value must not contain shell
// metacharacters.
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
