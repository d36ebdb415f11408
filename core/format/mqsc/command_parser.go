package mqsc

import (
	"strings"
	"unicode/utf8"
)

// maxDepth limits the nesting of parentheses in an unquoted value, such as
// 10.0.0.42(1414).
const maxDepth = 16

// ParseCommand parses exactly one command, optionally surrounded by comments and blank
// lines. Anything else, in particular a second command, is an [*Error].
func ParseCommand(text string) (Command, error) {
	var found Command
	count := 0
	err := forEachCommand(text, func(parser *commandParser, command Command, start int) error {
		count++
		if count > 1 {
			parser.pos = start
			return parser.errorHere("unexpected second command")
		}
		found = command
		return nil
	})
	if err == nil && count == 0 {
		err = &Error{Line: 1, Column: 1, Text: "no command found"}
	}
	if err != nil {
		return Command{}, err
	}
	return found, nil
}

// forEachCommand calls visit with each command and its offset in the [logicalLine] that
// contains it.
func forEachCommand(text string, visit func(*commandParser, Command, int) error) error {
	for _, line := range joinLines(text, false /* script */) {
		if line.err != nil {
			return line.err
		}
		parser := &commandParser{logicalLine: line}
		for parser.next() {
			start := parser.pos
			command, err := parser.parseCommand()
			if err == nil {
				err = visit(parser, command, start)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// commandParser parses the commands in one logical line, that is, a line joined with its
// continuation lines.
type commandParser struct {
	logicalLine
	// index in text of the next character
	pos    int
	script bool // use the lenient rules for script files: commas count as blanks, and non-ASCII letters need no quotes
}

// next skips blanks and semicolons and reports whether a command follows.
func (p *commandParser) next() bool {
	for p.skipBlanks(); p.peek() == ';'; p.skipBlanks() {
		p.pos++
	}
	return p.pos < len(p.text)
}

func (p *commandParser) parseCommand() (Command, error) {
	verb, err := p.parseKeyword()
	if err != nil {
		return Command{}, err
	}
	command := Command{Verb: verb}
	for {
		separated := p.skipBlanks()
		if c := p.peek(); c == 0 || c == ';' {
			return command, nil
		}
		if !separated && len(command.Params) == 0 {
			return Command{}, p.errorHere("missing blank after the verb")
		}
		param, err := p.parseParam()
		if err != nil {
			return Command{}, err
		}
		command.Params = append(command.Params, param)
	}
}

// parseParam parses KEYWORD or KEYWORD(values). Blanks may precede the parenthesis.
func (p *commandParser) parseParam() (Param, error) {
	keyword, err := p.parseKeyword()
	if err != nil {
		return Param{}, err
	}
	saved := p.pos
	p.skipBlanks()
	if p.peek() != '(' {
		p.pos = saved
		return Param{Keyword: keyword}, nil
	}
	values, err := p.parseValues()
	return Param{keyword, values}, err
}

// parseKeyword parses a letter followed by letters and digits.
func (p *commandParser) parseKeyword() (string, error) {
	start := p.pos
	var b strings.Builder
	for c := upperASCII(p.peek()); isKeywordChar(c, p.pos == start); c = upperASCII(p.peek()) {
		b.WriteRune(c)
		p.pos++
	}
	if b.Len() == 0 {
		return "", p.errorHere("expected a keyword")
	}
	return b.String(), nil
}

// isKeywordChar reports whether c is an upper-case letter or, except as the first
// character of a keyword, a digit.
func isKeywordChar(c rune, isFirst bool) bool {
	return 'A' <= c && c <= 'Z' || !isFirst && '0' <= c && c <= '9'
}

// parseValues parses a list of values in parentheses. The values are separated by blanks
// or single commas.
func (p *commandParser) parseValues() ([]string, error) {
	open := p.pos
	p.pos++
	values := []string{}
	// whether a value may start here: after "(", a blank or a comma
	separated := true
	for {
		separated = p.skipBlanks() || separated
		switch c := p.peek(); {
		case c == 0:
			p.pos = open
			return nil, p.errorHere("missing closing parenthesis")
		case c == ')':
			p.pos++
			return values, nil
		case c == ',' && len(values) > 0:
			p.pos++
			p.skipBlanks()
			if p.peek() == ',' || p.peek() == ')' {
				return nil, p.errorHere("expected a value")
			}
			separated = true
			continue
		case !separated:
			return nil, p.errorHere("missing comma or blank between values")
		}
		value, err := p.parseValue()
		if err != nil {
			return nil, err
		}
		values = append(values, value)
		separated = false
	}
}

// parseValue parses a quoted or unquoted value. An unquoted value is converted to upper
// case and may contain balanced parentheses.
func (p *commandParser) parseValue() (string, error) {
	if p.peek() == '\'' {
		return p.parseQuoted()
	}
	var b strings.Builder
	depth := 0
	const firstPrintableNonASCII = '\u00a0'
	for c := p.peek(); isValueChar(c) || p.script && c >= firstPrintableNonASCII || c == '(' || c == ')' && depth > 0; c = p.peek() {
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth > maxDepth {
			return "", p.errorHere("parentheses are nested too deeply")
		}
		b.WriteRune(upperASCII(c))
		p.pos++
	}
	switch {
	case b.Len() == 0:
		return "", p.errorHere("expected a value")
	case depth > 0:
		return "", p.errorHere("missing closing parenthesis")
	}
	return b.String(), nil
}

// parseQuoted parses a quoted string, in which two quotes in a row stand for a single
// quote.
func (p *commandParser) parseQuoted() (string, error) {
	open := p.pos
	var b strings.Builder
	for p.pos++; p.pos < len(p.text); p.pos++ {
		if p.text[p.pos] != '\'' {
			b.WriteRune(p.text[p.pos])
			continue
		}
		p.pos++
		if p.peek() != '\'' {
			return b.String(), nil
		}
		b.WriteByte('\'')
	}
	p.pos = open
	return "", p.errorHere("unterminated string")
}

// peek returns the next character, or 0 at the end.
func (p *commandParser) peek() rune {
	if p.pos < len(p.text) {
		return p.text[p.pos]
	}
	return 0
}

// skipBlanks skips blanks and reports whether there were any. In a script, an unquoted
// comma counts as a blank (IBM topic "Rules for using MQSC commands"). Outside a script,
// a comma may only separate values.
func (p *commandParser) skipBlanks() bool {
	start := p.pos
	for p.pos < len(p.text) && (isBlankRune(p.text[p.pos]) || p.script && p.text[p.pos] == ',') {
		p.pos++
	}
	return p.pos > start
}

// errorHere returns an error at the current position.
func (p *commandParser) errorHere(text string) *Error {
	at := p.end
	if p.pos < len(p.positions) {
		at = p.positions[p.pos]
	}
	return &Error{at.line, at.column, text}
}

// position is a 1-based position in the source text.
type position struct{ line, column int }

// logicalLine is a line joined with its continuation lines. positions[i] is the source
// position of text[i].
type logicalLine struct {
	text      []rune
	positions []position
	// position after the last character
	end position
	err *Error // first error in the line, or nil
}

// lineJoiner joins physical lines into logical ones.
type lineJoiner struct {
	script       bool // use the lenient rules for script files
	completed    []logicalLine
	current      logicalLine
	inQuotes     bool
	continuation rune // + or - if the previous line is continued, else 0
}

// joinLines splits text into non-blank logical lines. A line that ends in + continues at
// the first non-blank character of the next line. A line that ends in - continues at the
// first column of the next line. A line that starts with an asterisk is a comment, even
// between continued lines, where dmpmqcfg writes read-only attributes (IBM topic "Rules
// for using MQSC commands").
//
// If script is true, blank lines between continued lines are skipped (IBM topic "MQSC
// input file syntax") and comments are not validated. Otherwise the text is a command
// that may be sent to a queue manager. A blank line then ends the command, because not
// every MQSC processor continues past a blank line.
func joinLines(text string, script bool) []logicalLine {
	if !utf8.ValidString(text) {
		return []logicalLine{{err: &Error{Line: 1, Column: 1, Text: "invalid UTF-8"}}}
	}
	j := lineJoiner{script: script}
	for i, line := range strings.Split(text, "\n") {
		j.add([]rune(strings.TrimSuffix(line, "\r")), i+1)
	}
	if j.continuation != 0 {
		j.recordError(j.current.end, "missing continuation line")
		j.finish()
	}
	return j.completed
}

// add processes one physical line.
func (j *lineJoiner) add(line []rune, lineNumber int) {
	start, end := 0, len(line)
	for start < len(line) && isBlankRune(line[start]) {
		start++
	}
	isComment := start < len(line) && line[start] == '*' && !j.inQuotes
	if j.script && (isComment || start == len(line) && j.continuation != 0) {
		return
	}
	for i, c := range line {
		if isForbiddenControl(c) {
			j.recordError(position{lineNumber, i + 1}, "unexpected control character")
			break
		}
	}
	if isComment {
		if j.current.err != nil && j.continuation == 0 { // the error is in the comment itself
			j.finish()
		}
		return
	}
	if j.continuation != '+' { // leading blanks are dropped only after a +
		start = 0
	}
	for end > 0 && isBlankRune(line[end-1]) {
		end--
	}
	j.continuation = 0
	if end > start && (line[end-1] == '+' || line[end-1] == '-') {
		j.continuation = line[end-1]
		end--
	} else {
		end = len(line)
	}
	j.appendText(line, start, end, lineNumber)
}

// appendText appends line[start:end] to the current logical line.
func (j *lineJoiner) appendText(line []rune, start, end, lineNumber int) {
	for i := start; i < end; i++ {
		if line[i] == '\'' {
			j.inQuotes = !j.inQuotes
		}
		j.current.text = append(j.current.text, line[i])
		j.current.positions = append(j.current.positions, position{lineNumber, i + 1})
	}
	j.current.end = position{lineNumber, len(line) + 1}
	if j.continuation == 0 {
		j.finish()
	}
}

// recordError records the first error in the current logical line.
func (j *lineJoiner) recordError(at position, text string) {
	if j.current.err == nil {
		j.current.err = &Error{at.line, at.column, text}
	}
}

// finish ends the current logical line. A blank line without an error is dropped.
func (j *lineJoiner) finish() {
	if j.current.err != nil || strings.Trim(string(j.current.text), " \t") != "" {
		j.completed = append(j.completed, j.current)
	}
	j.current = logicalLine{}
	j.inQuotes = false
}

func isBlankRune(c rune) bool { return c == ' ' || c == '\t' }

// isForbiddenControl reports whether c is a control character other than tab, or the
// Unicode line or paragraph separator.
func isForbiddenControl(c rune) bool {
	return c != '\t' && (c < ' ' || 0x7f <= c && c <= 0x9f || c == '\u2028' || c == '\u2029')
}
