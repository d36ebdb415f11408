package errlog

import (
	"fmt"
	"strings"
	"time"
)

// Layout is the format of a record.
type Layout uint8

// Record layouts.
const (
	Text    Layout = iota + 1 // AMQERR01.LOG
	JSON                      // AMQERR01.json, or a container's console in JSON
	Console                   // a container's console in the log format "basic"
)

// String returns the name of the layout.
func (l Layout) String() string {
	switch l {
	case Text:
		return "text"
	case JSON:
		return "JSON"
	case Console:
		return "console"
	}
	return "unknown"
}

// Severity is the letter after a message ID: I (information), W (warning), E (error), S
// (severe) or T (termination). It is zero if absent, as it is up to MQ 8.0 and when
// AMQ_DIAGNOSTIC_MSG_SEVERITY is 0.
type Severity byte

// String returns the letter, or "" if absent.
func (s Severity) String() string {
	if s == 0 {
		return ""
	}
	return string(rune(s))
}

// Clock describes how to interpret the time of a record.
type Clock uint8

// Kinds of clock.
const (
	NoClock   Clock = iota // no readable time
	Ambiguous              // a local date whose order of day and month is unknown
	Local                  // the writer's local time, in an unknown zone
	UTC
)

// Record is one complete message of an error log.
type Record struct {
	ID       string // without the severity letter, such as AMQ7467
	Severity Severity

	// Time is zero unless Clock is UTC or Local. A local time is stored with location
	// time.UTC but can only be compared with other local times.
	Time  time.Time
	Clock Clock
	Date  string // the date as written; set only for text records whose date is intact

	QueueManager string // QMgr(...) or ibm_serverName; may be empty
	Host         string
	Process      string // process ID
	Program      string
	Version      string // MQ version, such as 9.1.0.0
	Module       string // source file that wrote the message

	// Inserts are the values that MQ substituted into the message text. Arith holds the
	// numeric inserts and Comment the text inserts.
	Arith   [2]string // ArithInsert1 and 2; may be fractional, such as 14.49 in AMQ5782
	Comment [3]string // CommentInsert1 to 3

	// Text is the message including its ID, with its lines joined by blanks. It omits the
	// EXPLANATION and ACTION sections and keeps its original encoding.
	Text string

	Line   int   // first line, from 1
	Offset int64 // first byte
	Layout Layout
}

// Is reports whether the record has the given ID, which has no severity letter.
func (r Record) Is(id string) bool { return r.ID == id }

// setID sets ID and Severity from the start of text, such as "AMQ7467I", and returns the
// number of bytes used, or 0 if there is no ID.
func (r *Record) setID(text string) int {
	n := idLength(text)
	if n == 0 {
		return 0
	}
	r.ID = text[:n]
	if c := text[n-1]; c >= 'A' && c <= 'Z' {
		r.ID = text[:n-1]
		r.Severity = Severity(c)
	}
	return n
}

// idLength returns the length of the message ID and severity letter at the start of text,
// or 0. An ID is "AMQ" and four digits, or five in some components, and so has 7 or 8
// bytes.
func idLength[T string | []byte](text T) int {
	if len(text) < 7 || string(text[:3]) != "AMQ" {
		return 0
	}
	n := 3
	for n < len(text) && n < 9 && isDigit(text[n]) {
		n++
	}
	if n != 7 && n != 8 {
		return 0
	}
	if n < len(text) && strings.IndexByte("IWEST", text[n]) >= 0 {
		n++
	}
	return n
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// isLetter reports whether c is an ASCII letter. Setting bit 0x20 converts to lower case.
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// setInsert stores an insert such as ArithInsert1 and reports whether key names one.
func (r *Record) setInsert(key, value string) bool {
	lastIndex := len(key) - 1
	if lastIndex < 0 {
		return false
	}
	// the last character of key is the number of the insert, from 1
	i := int(key[lastIndex]) - '1'
	switch key[:lastIndex] {
	case "ArithInsert", "arithInsert":
		if i >= 0 && i < len(r.Arith) {
			setOnce(&r.Arith[i], value)
			return true
		}
	case "CommentInsert", "commentInsert":
		if i >= 0 && i < len(r.Comment) {
			setOnce(&r.Comment[i], value)
			return true
		}
	}
	return false
}

// setTime sets the time from an RFC 3339 timestamp, if it is valid.
func (r *Record) setTime(stamp string) {
	at, ok := parseMQTimestamp(stamp)
	if !ok {
		var err error
		at, err = time.Parse(time.RFC3339Nano, stamp)
		if err != nil {
			return
		}
	}
	r.Time = at.UTC()
	r.Clock = UTC
}

// parseMQTimestamp is a fast path for the format that MQ writes,
// 2026-05-01T12:34:56.789Z. Every record has such a timestamp, and time.Parse takes four
// times as long.
func parseMQTimestamp(stamp string) (time.Time, bool) {
	// each 0 stands for a digit
	const template = "0000-00-00T00:00:00.000Z"
	if len(stamp) != len(template) {
		return time.Time{}, false
	}
	for i := range len(template) {
		if template[i] == '0' && !isDigit(stamp[i]) || template[i] != '0' && stamp[i] != template[i] {
			return time.Time{}, false
		}
	}
	number := func(from, to int) (n int) {
		for _, c := range []byte(stamp[from:to]) {
			n = n*10 + int(c-'0')
		}
		return n
	}
	day, hour, minute, second := number(8, 10), number(11, 13), number(14, 16), number(17, 19)
	at := time.Date(number(0, 4), time.Month(number(5, 7)), day, hour, minute, second, number(20, 23)*int(time.Millisecond), time.UTC)
	// time.Date normalizes invalid dates such as February 30, so check the result.
	return at, at.Day() == day && at.Hour() == hour && at.Minute() == minute && at.Second() == second && int(at.Month()) == number(5, 7)
}

// DamageKind classifies damage in a log.
type DamageKind uint8

// Kinds of damage.
const (
	Torn         DamageKind = iota + 1 // a record that stops before its end
	Unfinished                         // a record cut off by the end of the log; it may still be being written
	Stray                              // text outside any record
	Hole                               // zero bytes: a block that was lost or never written
	TooLong                            // a record or line that exceeds the size limit
	Inconsistent                       // a record with conflicting values
)

var kindNames = [...]string{"", "a torn record", "an unfinished record", "text that belongs to no record",
	"zero bytes", "a record that is too long", "a record that contradicts itself"}

// String returns a description for messages.
func (k DamageKind) String() string {
	if int(k) >= len(kindNames) {
		return ""
	}
	return kindNames[k]
}

// Damage is an unreadable part of a log. Nothing in it is used.
type Damage struct {
	Kind   DamageKind
	ID     string // message ID without severity, if it could be read
	Line   int    // first line, from 1
	Offset int64  // first byte
}

func (d *Damage) Error() string {
	text := fmt.Sprintf("line %d, byte %d: %s", d.Line, d.Offset, d.Kind)
	if d.ID != "" {
		text += " (" + d.ID + ")"
	}
	return text
}
