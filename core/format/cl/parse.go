package cl

import (
	"strings"
)

const (
	maxDepth  = 64    // nesting of parentheses; CL itself allows far less
	maxLength = 32702 // characters per command ("Command length" in the CL reference)
)

// Parse parses exactly one command, optionally surrounded by comments and blank lines.
// Anything else, in particular a second command, is an [*Error].
func Parse(text string) (Command, error) {
	lines, err := commandLines(text)
	if err != nil {
		return Command{}, err
	}
	switch len(lines) {
	case 0:
		return Command{}, &Error{Line: 1, Column: 1, Text: "no command found"}
	case 1:
		return parseLine(lines[0])
	}
	second := parser{logicalLine: lines[1]}
	second.skipBlanks()
	return Command{}, second.errorHere("unexpected second command")
}

// ParseScript parses one command per logical line, skipping blank lines and comments. A
// logical line is a line joined with its continuation lines. The error is an [*Error].
func ParseScript(text string) ([]Command, error) {
	lines, err := commandLines(text)
	if err != nil {
		return nil, err
	}
	var commands []Command
	for _, line := range lines {
		command, err := parseLine(line)
		if err != nil {
			return nil, err
		}
		commands = append(commands, command)
	}
	return commands, nil
}

// commandLines returns the logical lines that are not blank.
func commandLines(text string) ([]logicalLine, error) {
	lines, err := joinLines(text)
	if err != nil {
		return nil, err
	}
	var nonBlank []logicalLine
	for _, line := range lines {
		if strings.Trim(string(line.text), " \t") != "" {
			nonBlank = append(nonBlank, line)
		}
	}
	return nonBlank, nil
}

// parser parses one logical line.
type parser struct {
	logicalLine
	// index of the next character in text
	pos int
}

func parseLine(line logicalLine) (Command, error) {
	p := parser{logicalLine: line}
	if len(line.text) > maxLength {
		return Command{}, p.errorHere("command is longer than 32702 characters")
	}
	command, err := p.parseLabelAndName()
	if err != nil {
		return Command{}, err
	}
	for p.skipSeparator() {
		param, err := p.parseParam()
		if err != nil {
			return Command{}, err
		}
		if problem := command.add(param); problem != "" {
			return Command{}, p.errorHere(problem)
		}
	}
	if p.pos < len(p.text) {
		return Command{}, p.errorHere("missing blank between parameters")
	}
	return command, nil
}

// add appends a parameter, or describes why it is not allowed: positional parameters must
// come first, and keywords must be unique (CL, "Parameter values in positional form").
func (c *Command) add(param Param) (problem string) {
	if param.Keyword == "" {
		if n := len(c.Params); n > 0 && c.Params[n-1].Keyword != "" {
			return "positional parameter after a keyword parameter"
		}
	} else if _, duplicate := c.Get(param.Keyword); duplicate {
		return "duplicate keyword " + param.Keyword
	}
	c.Params = append(c.Params, param)
	return ""
}

// parseLabelAndName parses the optional label and the command name with its optional
// library, as in "LABEL: QSYS/DSPLIB".
func (p *parser) parseLabelAndName() (command Command, err error) {
	p.skipBlanks()
	// A leading ? asks the system to prompt for the parameters.
	if p.peek() == '?' {
		return command, p.errorHere("prompting requires an interactive session")
	}
	first, err := p.parseWord(':')
	if err != nil {
		return command, err
	}
	if p.peek() == ':' {
		if CheckName(first) != nil {
			return command, p.errorHere("invalid label")
		}
		command.Label = first
		p.pos++
		p.skipBlanks()
		first, err = p.parseWord(noStop)
		if err != nil {
			return command, err
		}
	}
	parts := splitQualified(first)
	command.Name = parts[len(parts)-1]
	if len(parts) > 1 {
		command.Library = parts[0]
	}
	if len(parts) > 2 || CheckName(command.Name) != nil || len(parts) == 2 && !isLibrary(command.Library) {
		return command, p.errorHere("invalid command name")
	}
	return command, nil
}

// isLibrary reports whether name is a library name or a special value such as *LIBL.
func isLibrary(name string) bool {
	return CheckName(name) == nil || strings.HasPrefix(name, "*") && isKeyword(name[1:])
}

// parseParam parses KEYWORD(values), a word, a quoted string or a list.
func (p *parser) parseParam() (Param, error) {
	value, err := p.parseValue(0)
	if err != nil {
		return Param{}, err
	}
	switch value.Kind {
	case Keyed:
		if !isKeyword(value.Text) {
			return Param{}, p.errorHere("invalid parameter keyword")
		}
		return Param{Keyword: value.Text, Values: value.Values}, nil
	case List:
		return Param{Values: value.Values}, nil
	default:
		return Param{Values: []Value{value}}, nil
	}
}

// peek returns the next character, or 0 at the end.
func (p *parser) peek() rune {
	if p.pos < len(p.text) {
		return p.text[p.pos]
	}
	return 0
}

func (p *parser) skipBlanks() {
	for p.pos < len(p.text) && isBlank(p.text[p.pos]) {
		p.pos++
	}
}

// skipSeparator skips blanks and reports whether there were any and more text follows.
func (p *parser) skipSeparator() bool {
	start := p.pos
	p.skipBlanks()
	return p.pos > start && p.pos < len(p.text)
}

// errorHere returns an error at the current position.
func (p *parser) errorHere(text string) error {
	at := p.end
	if p.pos < len(p.positions) {
		at = p.positions[p.pos]
	}
	return &Error{Line: at.line, Column: at.column, Text: text}
}

// parseValue parses one value. depth is the number of enclosing parentheses.
func (p *parser) parseValue(depth int) (Value, error) {
	switch c := p.peek(); {
	case depth > maxDepth:
		return Value{}, p.errorHere("parentheses are nested too deeply")
	case c == '(':
		values, err := p.parseList(depth)
		return Value{Kind: List, Values: values}, err
	case c == '\'':
		text, err := p.parseQuoted()
		return Value{Kind: Text, Text: text}, err
	}
	word, err := p.parseWord(noStop)
	switch {
	case err != nil:
		return Value{}, err
	case word == "X" && p.peek() == '\'':
		return p.parseHex()
	case p.peek() == '(' && isKeyword(strings.TrimPrefix(word, "%")): // KEYWORD(...), or a built-in function such as %SST(...)
		values, err := p.parseList(depth)
		return Value{Kind: Keyed, Text: word, Values: values}, err
	}
	return Value{Kind: Word, Text: word}, nil
}

// parseList parses ( value ... ). Values are separated by blanks, which are optional next
// to a parenthesis.
func (p *parser) parseList(depth int) ([]Value, error) {
	open := p.pos
	p.pos++
	var values []Value
	for {
		separated := p.skipSeparator()
		switch c := p.peek(); {
		case c == 0:
			p.pos = open
			return nil, p.errorHere("missing closing parenthesis")
		case c == ')':
			p.pos++
			return values, nil
		case len(values) > 0 && !separated && c != '(' && p.text[p.pos-1] != ')':
			return nil, p.errorHere("missing blank between values")
		}
		value, err := p.parseValue(depth + 1)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
}

// parseQuoted parses a quoted string, in which a doubled quote stands for one.
func (p *parser) parseQuoted() (string, error) {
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

// parseHex parses the quoted digits of a hexadecimal literal such as X'C1C2'.
func (p *parser) parseHex() (Value, error) {
	digits, err := p.parseQuoted()
	if err != nil {
		return Value{}, err
	}
	digits = strings.ToUpper(digits)
	if len(digits)%2 != 0 || strings.Trim(digits, "0123456789ABCDEF") != "" {
		return Value{}, p.errorHere("expected pairs of hexadecimal digits")
	}
	return Value{Kind: Hex, Text: digits}, nil
}

// noStop makes parseWord read up to the first non-word character.
const noStop rune = 0

// parseWord parses a word up to the character stop or the first non-word character,
// converting text outside double quotes to upper case.
func (p *parser) parseWord(stop rune) (string, error) {
	start := p.pos
	var b strings.Builder
	for c := p.peek(); c == '"' || c != stop && isWordChar(c); c = p.peek() {
		if c != '"' {
			b.WriteRune(upperASCII(c))
			p.pos++
			continue
		}
		name, err := p.parseQuotedName()
		if err != nil {
			return "", err
		}
		b.WriteString(name)
	}
	if !isWord(b.String()) {
		p.pos = start
		return "", p.errorHere("expected a value or name")
	}
	return b.String(), nil
}

// parseQuotedName parses a name in double quotes and removes the quotes if they are
// unnecessary.
func (p *parser) parseQuotedName() (string, error) {
	for end := p.pos + 1; end < len(p.text); end++ {
		if p.text[end] != '"' {
			continue
		}
		name := string(p.text[p.pos : end+1])
		if CheckName(name) != nil {
			return "", p.errorHere("invalid name in double quotes")
		}
		p.pos = end + 1
		return normalizeName(name), nil
	}
	return "", p.errorHere("unterminated name in double quotes")
}
