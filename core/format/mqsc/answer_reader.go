package mqsc

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	maxJoined     = 100 // lines that one wrapped value may take
	maxCandidates = 64  // places in a message's text where its attributes may begin
)

var (
	// 1 : DISPLAY QMGR, and the further lines of a command behind a colon.
	echo = regexp.MustCompile(`^\s*([0-9]+ : |\s+:( |$))`)

	// What a console log puts in front of the further lines of a message.
	console = regexp.MustCompile(`^\s*(?:[A-Z]{1,2}\s+)?(?:[0-9][0-9:.]*\s+)+`)

	beginning = regexp.MustCompile(`(?:^|[ \t])[A-Z][A-Z0-9]+\(`)
)

// ParseAnswer reads an answer in any layout. Banners, echoed commands and
// trailers are passed over. A message that says that nothing was found gives
// no object, only its id. The error, an [*Error], says that a value is not
// closed: the answer is torn, and what was read before it is still given.
func ParseAnswer(body []byte) (Answer, error) {
	lines := strings.Split(validText(body), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\r")
	}
	return parseLines(lines, &attributeStore{})
}

// parseLines reads an answer's lines.
func parseLines(lines []string, store *attributeStore) (Answer, error) {
	r := answerReader{lines: lines, store: store}
	for ; r.i < len(r.lines); r.i++ {
		if err := r.line(r.lines[r.i]); err != nil {
			return r.answer, err
		}
	}
	return r.answer, nil
}

// answerReader goes through the lines of an answer.
type answerReader struct {
	lines  []string
	i      int
	answer Answer
	id     string // of the message above, empty when there is none
	open   bool   // the last object may get more attributes
	silent bool   // what is below the message is not of an object
	store  *attributeStore
	row    []Attribute // room for the attributes of a line
}

func (r *answerReader) line(text string) error {
	switch {
	case trimBlanks(text) == "":
		return nil
	case isEcho(text):
		r.id, r.open, r.silent = "", false, false
		return nil
	}
	for text != "" {
		rest, err := r.part(text)
		if err != nil {
			return err
		}
		text = rest
	}
	return nil
}

// part reads one message or one run of attributes and gives what is behind it
// in the line.
func (r *answerReader) part(text string) (string, error) {
	if from, to, ok := findHeadline(text); ok {
		return r.message(text[from:to], text[to:])
	}
	if isEndDetails(text) {
		r.open = false
		return "", nil
	}
	found, err := r.attributes(text)
	if err != nil {
		return "", err
	}
	if r.silent || !r.take(found) {
		r.below(text)
		return "", nil
	}
	return found.rest, nil
}

// message begins a message. Attributes may stand behind its text, on the same
// line.
func (r *answerReader) message(id, text string) (string, error) {
	r.id, r.open = id, false
	r.silent = repeatsCommand(id) || !showsObject(id)
	r.answer.Messages = append(r.answer.Messages, Message{ID: id})
	message := &r.answer.Messages[len(r.answer.Messages)-1]
	text = trimBlanks(strings.TrimPrefix(text, ":"))
	if !r.silent && strings.IndexByte(text, '(') >= 0 {
		for _, place := range beginning.FindAllStringIndex(text, maxCandidates) {
			found, err := r.attributes(text[place[0]:])
			if err != nil {
				return "", err
			}
			if r.take(found) {
				message.Text = strings.TrimRight(text[:place[0]], " \t")
				return found.rest, nil
			}
		}
	}
	message.Text = text
	return "", nil
}

// attributes reads a run, with the lines into which it was wrapped.
func (r *answerReader) attributes(text string) (run, error) {
	found := r.scan(text)
	if found.ending == none && mayHaveStamp(text) {
		if prefix := console.FindString(text); prefix != "" {
			text = text[len(prefix):]
			found = r.scan(text)
		}
	}
	switch {
	case r.silent, found.ending == closed:
		return found, nil
	case found.ending == none:
		return r.columns(text, found), nil
	}
	first, joined := text, 0
	for found.ending == open {
		next := r.i + joined + 1
		if next == len(r.lines) || joined == maxJoined || breaks(r.lines[next]) {
			if whole := r.columns(first, run{}); whole.ending == closed {
				return whole, nil
			}
			return run{}, r.torn(first, found)
		}
		text += lineSeparator(text) + strings.TrimLeft(r.lines[next], " \t")
		joined++
		found = r.scan(text)
	}
	if found.ending == closed {
		r.i += joined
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

// scan reads a run into the room that there is for one: it holds until the next.
func (r *answerReader) scan(text string) run {
	found := scanRun(text, r.row[:0])
	if cap(found.attributes) > cap(r.row) {
		r.row = found.attributes
	}
	return found
}

// columns reads a line by the columns of runmqsc, when its brackets don't
// balance and it is below the head of an object; else gives what was found
// otherwise.
func (r *answerReader) columns(text string, otherwise run) run {
	if r.id == "" || text != r.lines[r.i] {
		return otherwise
	}
	if found := scanColumns(text); found.ending == closed {
		return found
	}
	return otherwise
}

// breaks tells whether a line cannot be the rest of a wrapped value. One that
// is a row of attributes is none: a value's rest would hold one bracket more
// than it opens.
func breaks(line string) bool {
	if trimBlanks(line) == "" || isEcho(line) || isEndDetails(line) {
		return true
	}
	if _, _, headline := findHeadline(line); headline {
		return true
	}
	next := scanRun(line, nil)
	return next.ending == closed && next.valued()
}

// isEcho tells a line that repeats a command.
func isEcho(line string) bool {
	for _, c := range []byte(line) {
		switch {
		case c == ':' || isDigit(c):
			return echo.MatchString(line)
		case !isBlank(c) && c != '\f' && c != '\r':
			return false
		}
	}
	return false
}

// mayHaveStamp tells whether console may fit a line: most begin otherwise.
func mayHaveStamp(line string) bool {
	bare := strings.TrimLeft(line, " \t\f\r\n")
	for range 2 {
		if bare != "" && isCapital(bare[0]) {
			bare = bare[1:]
		}
	}
	return bare != "" && !isCapital(bare[0])
}

func (r *answerReader) torn(text string, found run) error {
	line := r.lines[r.i]
	at := max(0, len(line)-len(text)) + min(found.at, len(text))
	column := utf8.RuneCountInString(line[:min(at, len(line))]) + 1
	return &Error{r.i + 1, column, "a value is not closed"}
}

// take adds a run to the open object or begins one, and tells whether it did.
// A second attribute of the name with which an object began begins the next.
// A line of bare names only is prose, unless it is one name within an object.
func (r *answerReader) take(found run) bool {
	if found.ending != closed || !found.valued() && (!r.open || len(found.attributes) != 1) {
		return false
	}
	for _, attribute := range found.attributes {
		if n := len(r.answer.Objects); !r.open || r.answer.Objects[n-1].Attributes[0].Name == attribute.Name {
			r.answer.Objects = append(r.answer.Objects, Object{Message: r.id})
			r.open = true
		}
		last := &r.answer.Objects[len(r.answer.Objects)-1]
		last.Attributes = r.store.add(last.Attributes, attribute)
	}
	return true
}

// below keeps a line that is no attribute with the message above it.
func (r *answerReader) below(text string) {
	if n := len(r.answer.Messages); r.id != "" {
		message := &r.answer.Messages[n-1]
		for text != "" && isBlank(text[len(text)-1]) {
			text = text[:len(text)-1]
		}
		message.Lines = append(message.Lines, text)
	}
}
