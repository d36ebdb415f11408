package collector

import (
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// cellFormat is an SQL expression that converts a column's value to a CSV cell. NULL
// becomes an empty cell.
type cellFormat struct {
	Open, Close string // the SQL before and after the column's name
}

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
	textCell = cellFormat{Open: openQuote + "RTRIM(", Close: ")" + closeQuote}
	// messageCell is message text, with line breaks replaced by blanks.
	messageCell = cellFormat{
		Open:  openQuote + openSingleLine + "CAST(",
		Close: " AS VARGRAPHIC(3000) CCSID 1200)" + closeSingleLine + closeQuote,
	}
	// tokensCell is a message's substitution data, the values that are inserted into its
	// text. The data may have no CCSID (character set ID), so it is read as EBCDIC (CCSID
	// 37) and converted to UTF-16 (CCSID 1200).
	tokensCell = cellFormat{
		Open:  openQuote + openSingleLine + "CAST(CAST(",
		Close: " AS VARCHAR(512) CCSID 37) AS VARGRAPHIC(512) CCSID 1200)" + closeSingleLine + closeQuote,
	}
	numberCell = cellFormat{Open: "COALESCE(VARCHAR(", Close: "), '')"}
	// timestampCell has the form 2026-05-27-13.59.00.000000, regardless of the job's date
	// format.
	timestampCell = cellFormat{Open: "COALESCE(VARCHAR(CAST(", Close: " AS TIMESTAMP)), '')"}

	// keyCell is a binary key in hexadecimal.
	keyCell = cellFormat{Open: "COALESCE(HEX(", Close: "), '')"}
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

// rowExpression returns the SQL expression for one CSV line.
func rowExpression(columns []column) string {
	cells := make([]string, len(columns))
	for i, c := range columns {
		cells[i] = c.format.Open + c.name + c.format.Close
	}
	return strings.Join(cells, " CONCAT ',' CONCAT ")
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

// maxLineLength is the maximum line length of the SQL script. By default RUNSQLSTM, the
// command that runs the script, silently ignores everything after position 80 (IBM Docs,
// RUNSQLSTM). A source member, the kind of file that holds the script, uses the last
// eight of those positions for sequence numbers.
const maxLineLength = 72

// literalPrefixWidth is the number of characters reserved on a literal's first line for
// the text that precedes it, such as "SET V_SQL = ".
const literalPrefixWidth = 24

// sqlLiteral formats text as one or more concatenated SQL string literals that fit the
// line length. The first literal continues the current line; the others start new lines
// at indent. The script holds its statements in literals so that a missing view fails at
// run time, where an error handler catches it, instead of when the script is compiled.
func sqlLiteral(indent int, text string) string {
	width := maxLineLength - max(indent, literalPrefixWidth) - len("'';")
	var literals []string
	for first := true; first || text != ""; first = false {
		n := breakPoint(text, width)
		literals = append(literals, "'"+strings.ReplaceAll(text[:n], "'", "''")+"'")
		text = text[n:]
		width = maxLineLength - indent - len("CONCAT '';")
	}
	return strings.Join(literals, "\n"+strings.Repeat(" ", indent)+"CONCAT ")
}

// clausePattern matches the SQL clauses that start a new line.
var clausePattern = lazyregexp.New(`^(FROM|WHERE|ORDER BY) `)

// breakPoint returns how many bytes of text to put in a literal of the given width. It
// breaks before a clause, or else after a blank or comma if possible.
func breakPoint(text string, width int) int {
	afterSeparator := 0
	for i := range len(text) {
		width--
		if text[i] == '\'' {
			width-- // an apostrophe is doubled in a literal
		}
		if width < 0 {
			if afterSeparator > 0 {
				return afterSeparator
			}
			return i
		}
		if i > 0 && clausePattern.MatchString(text[i:]) {
			return i
		}
		if text[i] == ' ' || text[i] == ',' {
			afterSeparator = i + 1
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
		n := min(len(text), maxLineLength-len(head))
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
	for valueSoFar := ""; value != ""; valueSoFar = "${" + name + "}" {
		head := "--     " + name + "=" + valueSoFar
		n := min(len(value), maxLineLength-len(head))
		lines = append(lines, head+value[:n])
		value = value[n:]
	}
	return strings.Join(lines, "\n")
}
