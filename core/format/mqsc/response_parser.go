package mqsc

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	maxWrappedLines = 100 // per value
	maxCandidates   = 64  // positions in a message's text that are tried as the start of its attributes
)

var (
	// echoedCommand matches "1 : DISPLAY QMGR" and its continuation lines, which start
	// with a colon.
	echoedCommand = regexp.MustCompile(`^\s*([0-9]+ : |\s+:( |$))`)

	// consolePrefix matches the prefix that a console log adds to continuation lines.
	consolePrefix = regexp.MustCompile(`^\s*(?:[A-Z]{1,2}\s+)?(?:[0-9][0-9:.]*\s+)+`)

	attributeStart = regexp.MustCompile(`(?:^|[ \t])[A-Z][A-Z0-9]+\(`)
)

// ParseResponse parses a response in any layout, skipping banners, echoed commands and
// trailers. A "not found" message yields no object. An [*Error] means that a value is
// unterminated because the response is truncated; everything before it is still returned.
func ParseResponse(body []byte) (Response, error) {
	lines := strings.Split(validText(body), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\r")
	}
	return parseLines(lines, &attributeStore{})
}

func parseLines(lines []string, store *attributeStore) (Response, error) {
	p := responseParser{lines: lines, store: store}
	for ; p.pos < len(p.lines); p.pos++ {
		if err := p.parseLine(p.lines[p.pos]); err != nil {
			return p.response, err
		}
	}
	return p.response, nil
}

type responseParser struct {
	lines    []string
	pos      int
	response Response
	id       string // ID of the current message, or empty
	inObject bool   // the last object may get more attributes
	textOnly bool   // the current message is not followed by attributes
	store    *attributeStore
	row      []Attribute // reused storage for the attributes of a line
}

func (p *responseParser) parseLine(text string) error {
	switch {
	case trimBlanks(text) == "":
		return nil
	case isEcho(text):
		p.id, p.inObject, p.textOnly = "", false, false
		return nil
	}
	for text != "" {
		rest, err := p.parsePart(text)
		if err != nil {
			return err
		}
		text = rest
	}
	return nil
}

// parsePart parses one message or one run (a blank-separated sequence) of attributes and
// returns the rest of the line.
func (p *responseParser) parsePart(text string) (string, error) {
	if from, to, ok := findMessageID(text); ok {
		return p.startMessage(text[from:to], text[to:])
	}
	if isEndDetails(text) {
		p.inObject = false
		return "", nil
	}
	found, err := p.parseRun(text)
	if err != nil {
		return "", err
	}
	if p.textOnly || !p.addRun(found) {
		p.addTextLine(text)
		return "", nil
	}
	return found.rest, nil
}

// startMessage starts a message. Attributes may follow its text on the same line.
func (p *responseParser) startMessage(id, text string) (string, error) {
	p.id, p.inObject = id, false
	p.textOnly = repeatsCommand(id) || !showsObject(id)
	p.response.Messages = append(p.response.Messages, Message{ID: id})
	message := &p.response.Messages[len(p.response.Messages)-1]
	text = trimBlanks(strings.TrimPrefix(text, ":"))
	if !p.textOnly && strings.IndexByte(text, '(') >= 0 {
		for _, match := range attributeStart.FindAllStringIndex(text, maxCandidates) {
			found, err := p.parseRun(text[match[0]:])
			if err != nil {
				return "", err
			}
			if p.addRun(found) {
				message.Text = strings.TrimRight(text[:match[0]], " \t")
				return found.rest, nil
			}
		}
	}
	message.Text = text
	return "", nil
}

// parseRun parses a run of attributes, including the lines it wraps onto.
func (p *responseParser) parseRun(text string) (attributeRun, error) {
	found := p.scan(text)
	if found.state == runInvalid && mayHaveConsolePrefix(text) {
		if prefix := consolePrefix.FindString(text); prefix != "" {
			text = text[len(prefix):]
			found = p.scan(text)
		}
	}
	switch {
	case p.textOnly, found.state == runComplete:
		return found, nil
	case found.state == runInvalid:
		return p.scanColumnsOr(text, found), nil
	}
	first, joined := text, 0
	for found.state == runUnterminated {
		next := p.pos + joined + 1
		if next == len(p.lines) || joined == maxWrappedLines || cannotContinueValue(p.lines[next]) {
			if byColumn := p.scanColumnsOr(first, attributeRun{}); byColumn.state == runComplete {
				return byColumn, nil
			}
			return attributeRun{}, p.unterminatedError(first, found)
		}
		text += lineSeparator(text) + strings.TrimLeft(p.lines[next], " \t")
		joined++
		found = p.scan(text)
	}
	if found.state == runComplete {
		p.pos += joined
	}
	return found, nil
}

// lineSeparator returns the text that replaces a line break in the unclosed value
// at the end of text. Values wrap anywhere, so this is normally empty; but in a
// LOGS list without commas the line break separates two queue manager names.
func lineSeparator(text string) string {
	if _, list, found := strings.Cut(text, "LOGS("); found && !strings.ContainsAny(list, ",)") {
		return " "
	}
	return ""
}

// scan parses a run into the reused row buffer. The result is valid until the next call.
func (p *responseParser) scan(text string) attributeRun {
	found := scanRun(text, p.row[:0])
	if cap(found.attributes) > cap(p.row) {
		p.row = found.attributes
	}
	return found
}

// scanColumnsOr parses a line with unbalanced parentheses by column position, provided
// that it follows a message. Otherwise it returns fallback.
func (p *responseParser) scanColumnsOr(text string, fallback attributeRun) attributeRun {
	if p.id == "" || text != p.lines[p.pos] {
		return fallback
	}
	if found := scanColumns(text); found.state == runComplete {
		return found
	}
	return fallback
}

// cannotContinueValue reports whether a line cannot be the rest of a wrapped value. A
// complete run of attributes cannot, because the rest of a value has an extra closing
// parenthesis.
func cannotContinueValue(line string) bool {
	if trimBlanks(line) == "" || isEcho(line) || isEndDetails(line) {
		return true
	}
	if _, _, isMessage := findMessageID(line); isMessage {
		return true
	}
	next := scanRun(line, nil)
	return next.state == runComplete && next.hasValue()
}

// isEcho reports whether a line echoes a command.
func isEcho(line string) bool {
	for _, c := range []byte(line) {
		switch {
		case c == ':' || isDigit(c):
			return echoedCommand.MatchString(line)
		case !isBlank(c) && c != '\f' && c != '\r':
			return false
		}
	}
	return false
}

// mayHaveConsolePrefix is a fast test that rules out most lines that do not match
// consolePrefix.
func mayHaveConsolePrefix(line string) bool {
	bare := strings.TrimLeft(line, " \t\f\r\n")
	for range 2 {
		if bare != "" && isUpper(bare[0]) {
			bare = bare[1:]
		}
	}
	return bare != "" && !isUpper(bare[0])
}

func (p *responseParser) unterminatedError(text string, found attributeRun) error {
	line := p.lines[p.pos]
	at := max(0, len(line)-len(text)) + min(found.unterminatedAt, len(text))
	column := utf8.RuneCountInString(line[:min(at, len(line))]) + 1
	return &Error{p.pos + 1, column, "unterminated value"}
}

// addRun adds a run to the current object, or starts one, and reports whether it did.
// Repeating the first attribute of an object starts the next object. A line of only bare
// names is treated as prose, except for a single name inside an object.
func (p *responseParser) addRun(found attributeRun) bool {
	if found.state != runComplete || !found.hasValue() && (!p.inObject || len(found.attributes) != 1) {
		return false
	}
	for _, attribute := range found.attributes {
		if n := len(p.response.Objects); !p.inObject || p.response.Objects[n-1].Attributes[0].Name == attribute.Name {
			p.response.Objects = append(p.response.Objects, Object{Message: p.id})
			p.inObject = true
		}
		last := &p.response.Objects[len(p.response.Objects)-1]
		last.Attributes = p.store.add(last.Attributes, attribute)
	}
	return true
}

// addTextLine adds a line without attributes to the current message.
func (p *responseParser) addTextLine(text string) {
	if n := len(p.response.Messages); p.id != "" {
		message := &p.response.Messages[n-1]
		for text != "" && isBlank(text[len(text)-1]) {
			text = text[:len(text)-1]
		}
		message.Lines = append(message.Lines, text)
	}
}

// Chunk sizes of an attributeStore.
const (
	minChunk = 16
	maxChunk = 1024
)

// attributeStore allocates the attributes of many objects in a few chunks. A response can
// have thousands of objects with a handful of attributes each.
type attributeStore struct {
	chunk []Attribute // ends with the attributes of the last object
}

// add appends an attribute to object, which must be the last one.
func (s *attributeStore) add(object []Attribute, attribute Attribute) []Attribute {
	if len(s.chunk) == cap(s.chunk) {
		size := max(minChunk, min(maxChunk, 2*cap(s.chunk)), 2*len(object))
		s.chunk = append(make([]Attribute, 0, size), object...)
	}
	s.chunk = append(s.chunk, attribute)
	end := len(s.chunk)
	return s.chunk[end-len(object)-1 : end : end]
}
