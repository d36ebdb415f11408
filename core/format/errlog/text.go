package errlog

import (
	"bytes"
	"strings"
)

// This file parses records in the text layout, which look like this:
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

// Minimum and usual length of the trailer line. A trailer without a line ending is
// complete only if it has the usual length.
const (
	minTrailerWidth = 40
	trailerWidth    = 79
)

var processMarker = []byte("- Process(")

// findHeader finds a record header in a line. It returns the start of the date and the
// end of Process(...).
func findHeader(text []byte) (at, end int, found bool) {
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
		if at, found := trailingDate(text[:markerStart]); found {
			return at, i + 1, true
		}
	}
}

// isTrailer reports whether text is the last line of a record.
func isTrailer(text []byte) bool {
	text = trimRight(text)
	return len(text) >= minTrailerWidth && bytes.HasPrefix(text, []byte("-----")) && bytes.HasSuffix(text, []byte("---"))
}

// feedResult is the state of a pending record after a line.
type feedResult uint8

const (
	needMore     feedResult = iota
	messageEnded            // explanation and action follow
	recordComplete
	recordTorn
	recordTooLong
)

// pendingRecord is a text record that is being read.
type pendingRecord struct {
	line       int
	offset     int64
	dateIntact bool   // the date starts the line or follows blanks, so it has no digits of a torn record before it
	text       []byte // header followed by message
	// length of the date at the start of text
	dateLen      int
	messageStart int  // offset in text; 0 until the message starts
	inBody       bool // the message has ended
}

// beginRecord starts a record whose date is at offset at in the line.
func (s *scanner) beginRecord(l line, at int) {
	_, end, _ := findHeader(l.text[at:])
	p := &s.pendingBuf
	*p = pendingRecord{line: l.number, offset: l.offset + int64(at), text: p.text[:0]}
	p.dateIntact = at == 0 || at > 1 && l.text[at-1] == ' ' && l.text[at-2] == ' '
	header := l.text[at : at+end]
	p.dateLen = bytes.LastIndex(header, processMarker)
	p.text = append(p.text, header...)
	s.pending = p
}

// appendHeader appends the rest of the first line.
func (p *pendingRecord) appendHeader(text []byte) { p.text = append(p.text, text...) }

// id returns the message ID, or "" if the message has not started.
func (p *pendingRecord) id() string {
	var r Record
	if p.messageStart > 0 {
		r.setID(string(p.text[p.messageStart:min(len(p.text), p.messageStart+16)]))
	}
	return r.ID
}

// feed processes the next line.
func (p *pendingRecord) feed(l line) feedResult {
	if len(p.text)+len(l.text) > maxRecord {
		return recordTooLong
	}
	switch {
	case len(l.text) > 0 && l.text[0] == '-' && isTrailer(l.text):
		switch {
		case !l.hasLineEnding && len(l.text) < trailerWidth:
			return needMore
		case p.messageStart == 0:
			return recordTorn
		}
		return recordComplete
	case p.inBody:
	case p.messageStart > 0:
		if isBlank(l.text) {
			p.inBody = true
			return messageEnded
		}
		p.text = append(append(p.text, ' '), trimRight(l.text)...)
	case startsWithID(l.text):
		p.text = append(p.text, '\n')
		p.messageStart = len(p.text)
		p.text = append(p.text, trimRight(l.text)...)
	case !isBlank(l.text):
		p.text = append(append(p.text, '\n'), l.text...)
	}
	return needMore
}

// startsWithID reports whether text starts with a message ID and a colon.
func startsWithID(text []byte) bool {
	n := idLength(text)
	return n > 0 && n < len(text) && text[n] == ':'
}

// maxSkippedBody limits how far skipBody looks ahead.
const maxSkippedBody = 4 << 10

// skipBody skips the explanation and action in one step, because they make up most of a
// log. It does nothing if they could contain the start of another record.
func (s *scanner) skipBody() {
	rest := s.buf[s.start:min(s.end, s.start+maxSkippedBody)]
	n := bytes.Index(rest, []byte("\n-----"))
	if n < 0 || s.hasZeros || rest[0] == '-' || rest[0] == '{' {
		return
	}
	body := rest[:n+1]
	for _, start := range [][]byte{processMarker, []byte("\n{"), []byte("Z AMQ")} {
		if bytes.Contains(body, start) {
			return
		}
	}
	s.number += bytes.Count(body, []byte{'\n'})
	s.skip(len(body))
}

// record parses the collected text.
func (p *pendingRecord) record() Record {
	text := string(p.text)
	r := Record{Layout: Text, Line: p.line, Offset: p.offset, Text: text[p.messageStart:]}
	r.setID(r.Text)
	r.parseHeader(text[p.dateLen+len("- ") : p.messageStart-1])
	if p.dateIntact {
		r.Date = strings.TrimSpace(text[:p.dateLen])
	}
	if r.Clock != UTC {
		r.Time, r.Clock = parseDate(r.Date).unique()
	}
	return r
}

// parseHeader parses the NAME(value) items of a header. A value may contain parentheses;
// if they are unbalanced, it ends at the last one on its line. The first value for a name
// wins, so the contents of an insert cannot override a field.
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
		value, _, _ = strings.Cut(value, ".")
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
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}
