package errlog

import (
	"bytes"
	"strings"
)

// Minimum and usual length of the trailer line. If the file ends in a trailer without a
// line ending, the trailer is complete only if it has the usual length.
const (
	minTrailerWidth = 40
	trailerWidth    = 79
)

// processMarker follows the date in the first line of a record.
var processMarker = []byte("- Process(")

// findHeader searches a line for the start of a record: a date followed by text such as
// "- Process(14223.1)". It returns the index of the date's first byte and the index after
// the closing parenthesis. The date need not start the line, because the remains of a
// torn record can precede it.
func findHeader(text []byte) (dateStart, end int, found bool) {
	from := 0
	for {
		n := bytes.Index(text[from:], processMarker)
		if n < 0 {
			return 0, 0, false
		}
		markerStart := from + n
		from = markerStart + len(processMarker)
		i := from
		for i < len(text) && (isDigit(text[i]) || text[i] == '.') {
			i++
		}
		if i == from || i == len(text) || text[i] != ')' {
			continue
		}
		if dateStart, found := trailingDate(text[:markerStart]); found {
			return dateStart, i + 1, true
		}
	}
}

// isTrailer reports whether text is the last line of a record.
func isTrailer(text []byte) bool {
	text = trimRight(text)
	return len(text) >= minTrailerWidth && bytes.HasPrefix(text, []byte("-----")) && bytes.HasSuffix(text, []byte("---"))
}

// feedResult is the state of a record after [pendingRecord.feed] has processed a line.
type feedResult uint8

const (
	needMore       feedResult = iota // the record continues on the next line
	messageEnded                     // the message is complete; the body follows
	recordComplete                   // the trailer was read
	recordTorn                       // the trailer came before any message
	recordTooLong                    // the record exceeds maxRecord bytes
)

// pendingRecord is a text record that is being read. Such a record looks like this:
//
//	12/29/2018 11:31:51 PM - Process(14223.1) User(mqm) Program(amqzmuc0)
//	                    Host(h) Installation(Installation1)
//	                    VRMF(9.1.0.0) QMgr(QM1)
//	                    Time(2018-12-29T23:31:51.943Z)
//	                    CommentInsert1(...)
//	                   (blank)
//	AMQ7467I: the message, on one or more lines
//	                   (blank)
//	EXPLANATION and ACTION, in the language of the queue manager
//	----- amqxxxx.c : 439 ----------------------------------------
//
// The lines above the message are the header, EXPLANATION and ACTION are the body, and
// the line of dashes is the trailer. VRMF is the MQ version, and an insert is a value
// that MQ substituted into the message. A record is "torn" if it was only partly written.
//
// In MQ 7.0 the message directly follows the first line. Up to 8.0 the trailer has only
// dashes. Windows indents the header by 22 blanks. Only the date is localized in the
// header.
type pendingRecord struct {
	line   int   // number of the record's first line
	offset int64 // position of the record in the file
	// dateIntact is set if the date starts its line or follows two blanks. Otherwise
	// digits left by a torn record may have merged with it, and the date is not used.
	dateIntact   bool
	text         []byte // the header followed by the message; the body is not kept
	dateLen      int    // length of the date at the start of text
	messageStart int    // index of the message in text; 0 until the message starts
	inBody       bool   // the message has ended
}

// beginRecord starts a record whose date begins at index dateStart of the line.
func (s *scanner) beginRecord(l line, dateStart int) {
	_, end, _ := findHeader(l.text[dateStart:])
	p := &s.pendingBuf
	*p = pendingRecord{line: l.number, offset: l.offset + int64(dateStart), text: p.text[:0]}
	p.dateIntact = dateStart == 0 || dateStart > 1 && l.text[dateStart-1] == ' ' && l.text[dateStart-2] == ' '
	header := l.text[dateStart : dateStart+end]
	p.dateLen = bytes.LastIndex(header, processMarker)
	p.text = append(p.text, header...)
	s.pending = p
}

// appendHeader appends text from the record's first line that follows Process(...).
func (p *pendingRecord) appendHeader(text []byte) { p.text = append(p.text, text...) }

// id returns the message ID, or "" if the message has not started.
func (p *pendingRecord) id() string {
	const idPrefixLen = 16 // more than any ID, such as "AMQ7467I", needs
	var r Record
	if p.messageStart > 0 {
		r.setID(string(p.text[p.messageStart:min(len(p.text), p.messageStart+idPrefixLen)]))
	}
	return r.ID
}

// feed adds the next line of the log to the record and returns the record's state.
func (p *pendingRecord) feed(l line) feedResult {
	if len(p.text)+len(l.text) > maxRecord {
		return recordTooLong
	}
	switch {
	case len(l.text) > 0 && l.text[0] == '-' && isTrailer(l.text):
		switch {
		case !l.hasLineEnding && len(l.text) < trailerWidth: // the trailer is only partly written
			return needMore
		case p.messageStart == 0:
			return recordTorn
		}
		return recordComplete
	case p.inBody: // the body is ignored
	case p.messageStart > 0: // the message continues until a blank line
		if isBlank(l.text) {
			p.inBody = true
			return messageEnded
		}
		p.text = append(append(p.text, ' '), trimRight(l.text)...)
	case startsWithID(l.text): // the first line of the message
		p.text = append(p.text, '\n')
		p.messageStart = len(p.text)
		p.text = append(p.text, trimRight(l.text)...)
	case !isBlank(l.text): // another header line
		p.text = append(append(p.text, '\n'), l.text...)
	}
	return needMore
}

// startsWithID reports whether text starts with a message ID and a colon.
func startsWithID(text []byte) bool {
	n := idLength(text)
	return n > 0 && n < len(text) && text[n] == ':'
}

// maxSkippedBody is how many bytes skipBody searches for the trailer.
const maxSkippedBody = 4 << 10

// skipBody advances the scanner to the current record's trailer. This is faster than
// reading line by line, and bodies make up most of a log. It does nothing if the body may
// be torn, that is, if it may contain zero bytes or the start of another record.
func (s *scanner) skipBody() {
	rest := s.buf[s.start:min(s.end, s.start+maxSkippedBody)]
	n := bytes.Index(rest, []byte("\n-----"))
	// The search above would miss a trailer ("-") on the very first line, and the search
	// below a JSON record ("{").
	if n < 0 || s.hasZeros || rest[0] == '-' || rest[0] == '{' {
		return
	}
	body := rest[:n+1]
	// These strings show the start of a record in the text layout, in JSON, and in the
	// console layout, where a UTC time ending in Z precedes the message ID.
	for _, start := range [][]byte{processMarker, []byte("\n{"), []byte("Z AMQ")} {
		if bytes.Contains(body, start) {
			return
		}
	}
	s.number += bytes.Count(body, []byte{'\n'})
	s.skip(len(body))
}

// record converts the collected header and message to a Record.
func (p *pendingRecord) record() Record {
	text := string(p.text)
	r := Record{Layout: Text, Line: p.line, Offset: p.offset, Text: text[p.messageStart:]}
	r.setID(r.Text)
	r.parseHeader(text[p.dateLen+len("- ") : p.messageStart-1])
	if p.dateIntact {
		r.Date = strings.TrimSpace(text[:p.dateLen])
	}
	// Without a Time(...) item, which is in UTC, the local date is used, unless it can be
	// read in several ways, as 01/02/2018 can.
	if r.Clock != UTC {
		r.Time, r.Clock = parseDate(r.Date).unique()
	}
	return r
}

// parseHeader parses the NAME(value) items of a header, such as QMgr(QM1). A value may
// contain parentheses; if they are unbalanced, the value ends at the last ")" on its
// line. If a name occurs twice, the first value is used, so that text inside an insert
// cannot override a field.
func (r *Record) parseHeader(text string) {
	for row := range strings.SplitSeq(text, "\n") {
		for {
			start := strings.IndexByte(row, '(')
			if start < 0 {
				break
			}
			key := lastWord(row[:start])
			end := matchingParen(row[start:])
			if end < 0 {
				end = strings.LastIndexByte(row[start:], ')')
			}
			if end < 0 {
				break
			}
			r.setHeaderField(key, row[start+1:start+end])
			row = row[start+end+1:]
		}
	}
}

// lastWord returns the trailing letters and digits of text.
func lastWord(text string) string {
	i := len(text)
	for i > 0 && (isLetter(text[i-1]) || isDigit(text[i-1])) {
		i--
	}
	return text[i:]
}

func (r *Record) setHeaderField(key, value string) {
	switch key {
	case "Process":
		value, _, _ = strings.Cut(value, ".") // "14223.1" is the process ID and the thread ID
		setOnce(&r.Process, value)
	case "Program":
		setOnce(&r.Program, value)
	case "Host":
		setOnce(&r.Host, value)
	case "VRMF":
		setOnce(&r.Version, value)
	case "QMgr":
		setOnce(&r.QueueManager, value)
	case "Time":
		if r.Clock == NoClock {
			r.setTime(value)
		}
	default:
		r.setInsert(key, value)
	}
}

func setOnce(field *string, value string) {
	if *field == "" {
		*field = value
	}
}

// matchingParen returns the index of the parenthesis that closes the one at the start of
// text, or -1.
func matchingParen(text string) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '(':
			depth++
		case ')':
			depth--
			if depth == 0 {
				return i
			}
		}
	}
	return -1
}
