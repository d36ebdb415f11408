package mqsc

import (
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	maxWrappedLines    = 100     // number of lines that one value may be wrapped onto
	maxAttributeStarts = 64      // number of positions in a message's text that are tried as the start of its attributes
	maxParts           = 250_000 // number of messages and objects, which take far more memory than their text
	maxAttributes      = 10_000  // of one object
)

var (
	// echoedCommand matches "1 : DISPLAY QMGR" and its continuation lines, which start
	// with a colon.
	echoedCommand = lazyregexp.New(`^\s*([0-9]+ : |\s+:( |$))`)

	// consolePrefix matches the prefix that a z/OS console log adds to continuation
	// lines: up to two letters, then numbers or times, such as "D 284 ".
	consolePrefix = lazyregexp.New(`^\s*(?:[A-Z]{1,2}\s+)?(?:[0-9][0-9:.]*\s+)+`)

	// attributeStart matches "NAME(" at the start of a word.
	attributeStart = lazyregexp.New(`(?:^|[ \t])[A-Z][A-Z0-9]+\(`)
)

// ParseResponse parses a response from runmqsc or from z/OS, skipping banners, echoed
// commands and trailers. A "not found" message yields no object. An [*Error] means that a
// value has no closing parenthesis because the response is truncated, or that it is too
// large; everything before that is still returned.
func ParseResponse(body []byte) (Response, error) {
	lines := strings.Split(validText(body), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\r")
	}
	return parseLines(lines, &attributeStore{})
}

func parseLines(lines []string, store *attributeStore) (Response, error) {
	p := responseParser{lines: lines, store: store}
	details := 0 // objects in the layout of z/OS, each of which is also a message
	for _, line := range lines {
		if strings.HasPrefix(line, "CSQM201I") {
			details++
		}
	}
	if details > 1 {
		const maxReserved, otherMessages = 1000, 4
		p.response.Objects = make([]Object, 0, min(details, maxReserved))
		p.response.Messages = make([]Message, 0, min(details, maxReserved)+otherMessages)
	}
	for ; p.pos < len(p.lines); p.pos++ {
		if err := p.parseLine(p.lines[p.pos]); err != nil {
			return p.response, err
		}
		if p.isTooLarge() {
			return p.response, &Error{p.pos + 1, 1, "too many messages, objects or attributes"}
		}
	}
	return p.response, nil
}

// responseParser builds a Response line by line. A line holds a message, an attribute
// list (see [attributeList]) or plain text that belongs to the previous message.
//
// For example:
//
//	AMQ8409I: Display Queue details.
//	   QUEUE(A)                                TYPE(QLOCAL)
//	   CURDEPTH(3)
//
// An "attribute list" is the attributes on one line, and an "object" is all attributes of
// one queue, channel or the like. A long value may be wrapped onto further lines.
type responseParser struct {
	lines []string
	// index of the current line
	pos       int
	response  Response
	messageID string // ID of the current message, or empty
	inObject  bool   // further attributes belong to the last object in response
	textOnly  bool   // the lines of the current message are plain text, even if they look like attributes
	store     *attributeStore
	row       []Attribute // reused storage for the attributes of a line
}

func (p *responseParser) isTooLarge() bool {
	objects := p.response.Objects
	if len(objects) > 0 && len(objects[len(objects)-1].Attributes) > maxAttributes {
		return true
	}
	return len(objects)+len(p.response.Messages) > maxParts
}

func (p *responseParser) parseLine(text string) error {
	switch {
	case trimBlanks(text) == "":
		return nil
	case isEcho(text):
		p.messageID = ""
		p.inObject = false
		p.textOnly = false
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

// parsePart parses one message or one attribute list and returns the rest of the line.
func (p *responseParser) parsePart(text string) (string, error) {
	if from, to, ok := findMessageID(text); ok {
		return p.startMessage(text[from:to], text[to:])
	}
	if isEndDetails(text) {
		p.inObject = false
		return "", nil
	}
	list, err := p.parseAttributeList(text)
	if err != nil {
		return "", err
	}
	if p.textOnly || !p.addAttributes(list) {
		p.addTextLine(text)
		return "", nil
	}
	return list.rest, nil
}

// startMessage starts a message. Attributes may follow its text on the same line.
func (p *responseParser) startMessage(id, text string) (string, error) {
	p.messageID = id
	p.inObject = false
	hasDetails := strings.HasPrefix(id, "CSQM") && strings.HasSuffix(text, " DETAILS")
	p.textOnly = repeatsCommand(id) || !showsObject(id) && !hasDetails
	p.response.Messages = append(p.response.Messages, Message{ID: id})
	message := &p.response.Messages[len(p.response.Messages)-1]
	text = trimBlanks(strings.TrimPrefix(text, ":"))
	// The message's own words may look like an attribute, so try each "NAME(" until the
	// rest of the text is an attribute list.
	if !p.textOnly && strings.IndexByte(text, '(') >= 0 {
		for _, match := range attributeStart.FindAllStringIndex(text, maxAttributeStarts) {
			list, err := p.parseAttributeList(text[match[0]:])
			if err != nil {
				return "", err
			}
			if p.addAttributes(list) {
				message.Text = strings.TrimRight(text[:match[0]], " \t")
				return list.rest, nil
			}
		}
	}
	message.Text = text
	return "", nil
}

// parseAttributeList parses the attribute list in text. If a value is wrapped, it also
// consumes the following lines.
func (p *responseParser) parseAttributeList(text string) (attributeList, error) {
	list := p.scan(text)
	if list.state == listInvalid && mayHaveConsolePrefix(text) {
		if prefix := consolePrefix.FindString(text); prefix != "" {
			text = text[len(prefix):]
			list = p.scan(text)
		}
	}
	switch {
	case p.textOnly, list.state == listComplete:
		return list, nil
	case list.state == listInvalid:
		return p.scanColumnsOr(text, list), nil
	}
	// A value is still open at the end of the line. Join the following lines until it
	// closes. If it never does, the value may instead contain an unbalanced parenthesis,
	// so try the first line by column position.
	firstLine := text
	joinedLines := 0
	for list.state == listUnterminated {
		next := p.pos + joinedLines + 1
		if next == len(p.lines) || joinedLines == maxWrappedLines || cannotContinueValue(p.lines[next]) {
			if byColumn := p.scanColumnsOr(firstLine, attributeList{}); byColumn.state == listComplete {
				return byColumn, nil
			}
			return attributeList{}, p.unterminatedError(firstLine, list)
		}
		text += lineSeparator(text) + strings.TrimLeft(p.lines[next], " \t")
		joinedLines++
		list = p.scan(text)
	}
	if list.state == listComplete {
		p.pos += joinedLines
	}
	return list, nil
}

// lineSeparator returns the text that replaces a line break in the unclosed value at the
// end of text. Values wrap anywhere, even inside a word, so this is normally empty. The
// exception is the attribute LOGS, a list of queue manager names: if it has no commas, as
// in "LOGS( QMA1", the line break separates two names.
func lineSeparator(text string) string {
	if _, list, found := strings.Cut(text, "LOGS("); found && !strings.ContainsAny(list, ",)") {
		return " "
	}
	return ""
}

// scan parses an attribute list into the reused row buffer. The result is valid until the
// next call.
func (p *responseParser) scan(text string) attributeList {
	list := scanAttributeList(text, p.row[:0])
	if cap(list.attributes) > cap(p.row) {
		p.row = list.attributes
	}
	return list
}

// scanColumnsOr parses a line by the positions of runmqsc's two columns. That works even
// if a value has unbalanced parentheses, as in DESCR(Orders :-)). It returns fallback if
// that fails, if no message precedes the line, or if text is only part of the line.
func (p *responseParser) scanColumnsOr(text string, fallback attributeList) attributeList {
	if p.messageID == "" || text != p.lines[p.pos] {
		return fallback
	}
	if list := scanColumns(text); list.state == listComplete {
		return list
	}
	return fallback
}

// cannotContinueValue reports whether a line cannot be the rest of a wrapped value. This
// includes a complete attribute list, because the rest of a value would have an extra
// closing parenthesis.
func cannotContinueValue(line string) bool {
	if trimBlanks(line) == "" || isEcho(line) || isEndDetails(line) {
		return true
	}
	if _, _, isMessage := findMessageID(line); isMessage {
		return true
	}
	next := scanAttributeList(line, nil)
	return next.state == listComplete && next.hasValue()
}

// isEcho reports whether a line echoes a command. For speed, it tries echoedCommand only
// if the first character after any blanks is a digit or a colon.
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
// consolePrefix: those that start with three or more capital letters, as attribute names
// do.
func mayHaveConsolePrefix(line string) bool {
	rest := strings.TrimLeft(line, " \t\f\r\n")
	for range 2 {
		if rest != "" && isUpper(rest[0]) {
			rest = rest[1:]
		}
	}
	return rest != "" && !isUpper(rest[0])
}

// unterminatedError returns an error with the line and column of the attribute whose
// value is not closed. text is the end of the current line, from where list was scanned.
func (p *responseParser) unterminatedError(text string, list attributeList) error {
	line := p.lines[p.pos]
	at := max(0, len(line)-len(text)) + min(list.unterminatedAt, len(text))
	column := utf8.RuneCountInString(line[:min(at, len(line))]) + 1
	return &Error{p.pos + 1, column, "unterminated value"}
}

// addAttributes adds the attributes to the current object, or starts an object, and
// reports whether it accepted them. If an attribute repeats the first one of the current
// object, such as a second QUEUE(...), it starts the next object. A line in which no name
// has a value is rejected as plain text, except for a single name inside an object, such
// as NOTRIGGER.
func (p *responseParser) addAttributes(list attributeList) bool {
	if list.state != listComplete || !list.hasValue() && (!p.inObject || len(list.attributes) != 1) {
		return false
	}
	for _, attribute := range list.attributes {
		if n := len(p.response.Objects); !p.inObject || p.response.Objects[n-1].Attributes[0].Name == attribute.Name {
			p.response.Objects = append(p.response.Objects, Object{Message: p.messageID})
			p.inObject = true
		}
		last := &p.response.Objects[len(p.response.Objects)-1]
		last.Attributes = p.store.add(last.Attributes, attribute)
	}
	return true
}

// addTextLine adds a line without attributes to the current message.
func (p *responseParser) addTextLine(text string) {
	if n := len(p.response.Messages); p.messageID != "" {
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

// add appends an attribute to the attributes of an object, which must be the most
// recently added object, and returns the extended slice.
func (s *attributeStore) add(object []Attribute, attribute Attribute) []Attribute {
	if len(s.chunk) == cap(s.chunk) {
		size := max(minChunk, min(maxChunk, 2*cap(s.chunk)), 2*len(object))
		s.chunk = append(make([]Attribute, 0, size), object...)
	}
	s.chunk = append(s.chunk, attribute)
	end := len(s.chunk)
	return s.chunk[end-len(object)-1 : end : end]
}

var trailerPattern = lazyregexp.New(`(?im)^[ \t]*(?:one|no|[0-9]+) MQSC commands? read\.[ \t]*\r?$`)

// HasTrailer reports whether output has the count of commands, in English, that runmqsc
// prints after the last response. Output without it may be incomplete.
func HasTrailer(output []byte) bool { return trailerPattern.Match(output) }
