package cl

import (
	"strings"
	"unicode/utf8"
)

// position is a line and column in the source text, both counted from 1.
type position struct{ line, column int }

// logicalLine is the text of one command, with continuation lines joined and each comment
// replaced by a blank. positions[i] is the source position of text[i].
type logicalLine struct {
	text      []rune
	positions []position
	end       position
}

// lineJoiner joins the physical lines of the source text into logical lines. A physical
// line that ends in a continuation sign, + or -, continues on the next line.
type lineJoiner struct {
	finished  []logicalLine
	current   logicalLine
	inQuotes  bool
	inComment bool
	afterStar bool // the previous comment character was an asterisk
	// openedAt is the start of the string or comment that is still open.
	openedAt   position
	skipIndent bool // the previous line ended in +
	continued  bool // the previous line ended in + or -
}

// joinLines splits text into logical lines. A line that ends in + continues at the first
// non-blank character of the next line; one that ends in - continues at its first column.
// This also applies inside quotes (CL Programming, "Continuing commands").
func joinLines(text string) ([]logicalLine, error) {
	if !utf8.ValidString(text) {
		return nil, &Error{1, 1, "invalid UTF-8"}
	}
	var j lineJoiner
	for i, line := range strings.Split(text, "\n") {
		if err := j.addLine([]rune(strings.TrimSuffix(line, "\r")), i+1); err != nil {
			return nil, err
		}
	}
	if j.continued {
		return nil, &Error{j.current.end.line, j.current.end.column, "missing continuation line"}
	}
	return j.finished, nil
}

// addLine appends one physical line to the current logical line, and finishes the logical
// line unless it is continued.
func (j *lineJoiner) addLine(line []rune, lineNumber int) error {
	for i, c := range line {
		if c != '\t' && (c < ' ' || 0x7f <= c && c <= 0x9f || c == '\u2028' || c == '\u2029') {
			return &Error{lineNumber, i + 1, "unexpected control character"}
		}
	}
	start := 0
	for j.skipIndent && start < len(line) && isBlank(line[start]) {
		start++
	}
	body, sign := cutContinuation(line)
	j.skipIndent = sign == '+'
	j.continued = sign != 0
	commentStart := j.scan(body, min(start, len(body)), lineNumber)
	// A continuation sign also counts if only comments follow it, as in "CMD + /* why
	// */". scan has already added that sign to the text, so remove it again.
	if sign == 0 {
		if signIndex, found := signBeforeComment(body, commentStart); found && !j.inQuotes && !j.inComment {
			j.skipIndent = body[signIndex] == '+'
			j.continued = true
			j.truncate(position{lineNumber, signIndex + 1})
		}
	}
	j.current.end = position{lineNumber, len(line) + 1}
	if j.continued {
		return nil
	}
	return j.finish()
}

// finish ends a logical line. An open string or comment is an error, as in CL.
func (j *lineJoiner) finish() error {
	switch {
	case j.inQuotes:
		return &Error{j.openedAt.line, j.openedAt.column, "unterminated string"}
	case j.inComment:
		return &Error{j.openedAt.line, j.openedAt.column, "unterminated comment"}
	}
	j.finished = append(j.finished, j.current)
	j.current = logicalLine{}
	return nil
}

// cutContinuation removes a trailing + or - and the blanks after it.
func cutContinuation(line []rune) (body []rune, sign rune) {
	end := len(line)
	for end > 0 && isBlank(line[end-1]) {
		end--
	}
	if end > 0 && (line[end-1] == '+' || line[end-1] == '-') {
		return line[:end-1], line[end-1]
	}
	return line, 0
}

// signBeforeComment returns the index of a + or - that precedes a trailing comment.
// commentStart is the start of that comment, or -1 if there is none.
func signBeforeComment(line []rune, commentStart int) (int, bool) {
	if commentStart < 0 {
		return 0, false
	}
	end := commentStart
	for end > 0 && isBlank(line[end-1]) {
		end--
	}
	if end == 0 || line[end-1] != '+' && line[end-1] != '-' {
		return 0, false
	}
	return end - 1, true
}

// truncate removes the characters of the current logical line whose source position is
// from or later.
func (j *lineJoiner) truncate(from position) {
	for n := len(j.current.positions); n > 0; n-- {
		if at := j.current.positions[n-1]; at.line != from.line || at.column < from.column {
			j.current.text = j.current.text[:n]
			j.current.positions = j.current.positions[:n]
			return
		}
	}
	j.current.text = nil
	j.current.positions = nil
}

// scan appends the characters of line from index start on, replacing each comment by a
// blank. It returns the index at which the line's trailing comments start, or -1.
func (j *lineJoiner) scan(line []rune, start, lineNumber int) (commentStart int) {
	commentStart = -1
	for i := start; i < len(line); i++ {
		here := position{lineNumber, i + 1}
		switch {
		case j.inComment:
			closesComment := j.afterStar && line[i] == '/'
			j.inComment = !closesComment
			j.afterStar = line[i] == '*'
			continue
		case !j.inQuotes && j.opensComment(line, i):
			j.inComment = true
			j.afterStar = false
			j.openedAt = here
			j.appendChar(' ', here)
			if commentStart < 0 {
				commentStart = i
			}
			i++ // skip the asterisk
			continue
		case line[i] == '\'':
			j.inQuotes = !j.inQuotes
			j.openedAt = here
		}
		if j.inQuotes || !isBlank(line[i]) {
			commentStart = -1
		}
		j.appendChar(line[i], here)
	}
	return commentStart
}

// opensComment reports whether a comment starts at line[i]. The characters /* also occur
// in a qualified name such as LIB/*ALL. After a name, they therefore open a comment only
// if a blank or a second asterisk follows (CL Programming, "Writing comments in CL
// procedures").
func (j *lineJoiner) opensComment(line []rune, i int) bool {
	if line[i] != '/' || i+1 >= len(line) || line[i+1] != '*' {
		return false
	}
	if n := len(j.current.text); n > 0 && (isNameChar(j.current.text[n-1]) || j.current.text[n-1] == '"') {
		return i+2 >= len(line) || isBlank(line[i+2]) || line[i+2] == '*'
	}
	return true
}

func (j *lineJoiner) appendChar(c rune, at position) {
	j.current.text = append(j.current.text, c)
	j.current.positions = append(j.current.positions, at)
}

func isBlank(c rune) bool { return c == ' ' || c == '\t' }
