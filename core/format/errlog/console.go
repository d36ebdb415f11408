package errlog

import (
	"bytes"
	"strings"
)

const (
	timestampShape    = "0000-00-00T00:00:00"
	timestampLength   = len(timestampShape)
	maxFractionLength = len(".000000000")
)

// startsWithTimestamp reports whether text starts with timestampShape, in which 0 stands
// for any digit and the T may also be a blank.
func startsWithTimestamp(text []byte) bool {
	if len(text) < timestampLength {
		return false
	}
	for i, c := range []byte(timestampShape) {
		isMismatch := c == '0' && !isDigit(text[i]) ||
			c == 'T' && text[i] != 'T' && text[i] != ' ' ||
			c != '0' && c != 'T' && text[i] != c
		if isMismatch {
			return false
		}
	}
	return true
}

// trailingTimestamp returns the offset of the message timestamp at the end of text, or
// -1. The caller has removed the final Z, so text ends like "2025-10-27T19:19:42.003".
// The fraction is optional and may follow a comma.
func trailingTimestamp(text []byte) int {
	i := len(text)
	for i > 0 && isDigit(text[i-1]) {
		i--
	}
	start := len(text) - timestampLength
	if fractionDigits := len(text) - i; i > 0 && (text[i-1] == '.' || text[i-1] == ',') && fractionDigits > 0 && fractionDigits < maxFractionLength {
		start = i - 1 - timestampLength
	}
	// Require the T: a timestamp with a blank is the log collector's.
	if start < 0 || !startsWithTimestamp(text[start:]) || text[start+len("0000-00-00")] != 'T' {
		return -1
	}
	return start
}

// scanConsole emits a record, or reports damage, for each message in a console line. It
// returns whether the line has any message. If it has several, all but the last are torn
// (only partly written).
//
// A line in the "basic" format of an MQ container looks like this:
//
//	2025-10-27 14:19:42.542 | 2025-10-27T19:19:42.003Z AMQ7229I: ... [ArithInsert1(4), CommentInsert1(QM1)]
//
// The first timestamp comes from the log collector and the second from the message.
// Either may appear alone. The list in brackets holds the inserts: the values that MQ
// substituted into the message text. Output of the container itself and of its web server
// is skipped.
func (s *scanner) scanConsole(l line) bool {
	s.messageStarts = appendMessageStarts(s.messageStarts[:0], l.text)
	starts := s.messageStarts
	for i, start := range starts {
		r := Record{Layout: Console, Line: l.number, Offset: l.offset + int64(start.timestamp)}
		if i == 0 {
			r.Offset = l.offset
		}
		text := string(l.text[start.timestamp:])
		// The timestamp ends at the blank before the text. Its fraction may follow a
		// comma.
		r.setTime(strings.Replace(text[:start.text-start.timestamp-1], ",", ".", 1))
		r.Text = text[start.text-start.timestamp:]
		r.setID(r.Text)
		// If s.start == s.end, no unread input is buffered.
		atEndOfInput := !l.hasLineEnding && s.start == s.end
		switch {
		// Another message follows, the inserts are incomplete, or the line was cut short.
		case i < len(starts)-1, !r.cutInserts(), !l.hasLineEnding && !atEndOfInput:
			s.report(&Damage{Torn, r.ID, r.Line, r.Offset})
		// The input ends before any insert, so the message may still be being written.
		case atEndOfInput && r.Arith == [2]string{} && r.Comment == [3]string{}:
			s.report(&Damage{Unfinished, r.ID, r.Line, r.Offset})
		default:
			s.emit(r)
		}
	}
	return len(starts) > 0
}

// messageStart holds the offsets within a line of a message's timestamp and text.
type messageStart struct{ timestamp, text int }

// appendMessageStarts appends the start of each message in a console line to found. A
// message is a timestamp that ends in Z, a blank, and a message ID with a colon:
// "2025-10-27T19:19:42.003Z AMQ7229I:".
func appendMessageStarts(found []messageStart, line []byte) []messageStart {
	for from := 0; ; {
		n := bytes.Index(line[from:], []byte("Z AMQ"))
		if n < 0 {
			return found
		}
		text := line[from+n+len("Z "):]
		if idEnd := idLength(text); idEnd > 0 && idEnd < len(text) && text[idEnd] == ':' {
			if at := trailingTimestamp(line[from : from+n]); at >= 0 {
				found = append(found, messageStart{from + at, from + n + len("Z ")})
			}
		}
		from += n + 1
	}
}

// insertsStart returns the offset of a message's insert list, or -1.
func insertsStart(text string) int {
	for at := 0; ; at++ {
		n := strings.Index(text[at:], " [")
		if n < 0 {
			return -1
		}
		at += n
		rest := text[at+len(" ["):]
		if strings.HasPrefix(rest, "ArithInsert") || strings.HasPrefix(rest, "CommentInsert") {
			return at
		}
	}
}

// cutInserts removes the insert list from r.Text and stores its values in r.Arith and
// r.Comment. It returns false if the list is unterminated or malformed, which means that
// the line is torn. Inserts may contain commas and parentheses, so each ends at its
// matching parenthesis.
func (r *Record) cutInserts() bool {
	r.Text = strings.TrimRight(r.Text, " \t\r")
	at := insertsStart(r.Text)
	if at < 0 {
		return true
	}
	list := r.Text[at+len(" ["):]
	r.Text = r.Text[:at]
	for {
		start := strings.IndexByte(list, '(')
		if start < 0 {
			return false
		}
		end := matchingParen(list[start:])
		if end < 0 || !r.setInsert(list[:start], list[start+1:start+end]) {
			return false
		}
		list = list[start+end+1:]
		if list == "]" {
			return true
		}
		rest, more := strings.CutPrefix(list, ", ")
		if !more {
			return false
		}
		list = rest
	}
}
