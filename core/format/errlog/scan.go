package errlog

import (
	"bytes"
	"fmt"
	"io"
	"iter"
)

// Scan iterates over the records of one log in file order. A [*Damage] error describes
// one unreadable part, and iteration continues after it. Any other error is a read error
// and ends the iteration. The log is read once, in bounded memory.
func Scan(log io.Reader) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		// skipped is the length of the byte order mark, if there is one.
		src, skipped := decodeBOM(log)
		s := &scanner{lineReader: newLineReader(src), yield: yield}
		s.offset = skipped
		s.run()
	}
}

// scanner holds the state of Scan, and passes each line to the parser for its layout. A
// JSON record (an "object") and a console record each take one line. A text record spans
// several lines, and is "pending" until its trailer has been read.
type scanner struct {
	*lineReader
	yield func(Record, error) bool
	done  bool // the consumer stopped iterating

	pending        *pendingRecord // the text record being read, or nil
	pendingBuf     pendingRecord  // reused storage for pending
	damageReported bool           // the unreadable text that is being skipped has already been reported
	layout         Layout         // layout of the previous record
	// reused storage for scanConsole and scanObjects
	messageStarts []messageStart
	objects       objectParser
}

func (s *scanner) run() {
	for !s.done {
		next, err := s.next()
		if err != nil {
			s.finish(ignoreEOF(err))
			return
		}
		s.scanLine(next)
	}
}

// finish handles the end of the input.
func (s *scanner) finish(err error) {
	if s.pending != nil {
		s.dropPending(Unfinished)
	}
	if err != nil && !s.done {
		s.yield(Record{}, fmt.Errorf("reading an error log at byte %d: %w", s.offset, err))
	}
}

func (s *scanner) scanLine(l line) {
	switch {
	case l.isHole: // a run of zero bytes
		s.reportHole(l)
		return
	case l.tooLong:
		s.dropPending(Torn)
		s.reportAt(TooLong, l, 0)
		return
	}
	// After a torn record, the next record can start in the middle of a line. That record
	// can itself be torn, so a line may have several headers.
	from := 0 // offset in the line at which the search for a header continues
	for !s.done {
		at, end, found := findHeader(l.text[from:])
		if !found {
			break
		}
		s.skipBeforeHeader(l, from, from+at)
		s.beginRecord(l, from+at)
		from += end
	}
	switch {
	case s.done:
	case from > 0: // the line has a header; the rest of the line belongs to it
		s.pending.appendHeader(l.text[from:])
	case s.pending != nil && !startsRecord(l.text):
		s.feed(l)
	default:
		s.dropPending(Torn)
		s.scanStandalone(l)
	}
}

// skipBeforeHeader handles l.text[from:at], the text before a header on the same line. It
// reports it as the end of a torn record or as stray text, unless it is blank or a
// trailer outside any record.
func (s *scanner) skipBeforeHeader(l line, from, at int) {
	if s.pending != nil {
		s.dropPending(Torn)
	} else if !isBlank(l.text[from:at]) && !isTrailer(l.text[from:at]) {
		s.reportStray(l, from)
	}
	s.damageReported = false
}

// feed passes the next line to the pending record.
func (s *scanner) feed(l line) {
	switch s.pending.feed(l) {
	case recordComplete:
		s.emit(s.pending.record())
		s.pending = nil
	case recordTooLong:
		s.dropPending(TooLong)
		s.damageReported = true
	case recordTorn:
		s.dropPending(Torn)
	case messageEnded: // only the explanation and the suggested action remain
		s.skipBody()
	case needMore:
	}
}

// scanStandalone handles a line outside any text record.
func (s *scanner) scanStandalone(l line) {
	switch {
	case isBlank(l.text), isTrailer(l.text):
	case l.text[0] == '{':
		s.scanObjects(l, 0)
	case startsWithTimestamp(l.text):
		if !s.scanConsole(l) && hasObject(l.text) {
			s.scanObjects(l, nextObject(l.text, 0))
		}
	case hasObject(l.text):
		at := nextObject(l.text, 0)
		s.reportStray(l, 0)
		s.scanObjects(l, at)
	case len(appendMessageStarts(nil, l.text)) > 0: // a console record after one that was torn inside its timestamp
		s.reportStray(l, 0)
		s.scanConsole(l)
	// Other text is damage, except on a container's console, to which other programs
	// write too.
	case s.layout != Console:
		s.reportStray(l, 0)
	}
}

// startsRecord reports whether a line inside a text record starts a JSON or console
// record. Only the start of the line counts, because a message may quote such a record.
func startsRecord(text []byte) bool {
	// A console record starts with a UTC timestamp and a message ID, as in
	// "2025-10-27T19:19:41.943Z AMQ6287I: ...".
	return len(text) > 2 && (text[0] == '{' && nextObject(text, 0) == 0 ||
		isDigit(text[0]) && startsWithTimestamp(text) && bytes.Contains(text, []byte("Z AMQ")))
}

// reportHole reports a run of zero bytes.
func (s *scanner) reportHole(l line) {
	if s.pending != nil {
		s.dropPending(Torn)
	}
	if !s.damageReported {
		s.reportAt(Hole, l, 0)
	}
	s.damageReported = true
}

// reportStray reports text outside any record. Consecutive lines of such text are
// reported only once.
func (s *scanner) reportStray(l line, at int) {
	if !s.damageReported {
		s.reportAt(Stray, l, at)
	}
	s.damageReported = true
}

// dropPending discards the pending record, if any, and reports it as damaged.
func (s *scanner) dropPending(kind DamageKind) {
	if s.pending == nil {
		return
	}
	s.report(&Damage{Kind: kind, ID: s.pending.id(), Line: s.pending.line, Offset: s.pending.offset})
	s.pending = nil
	s.damageReported = false
}

func (s *scanner) reportAt(kind DamageKind, l line, at int) {
	s.report(&Damage{Kind: kind, Line: l.number, Offset: l.offset + int64(at)})
}

func (s *scanner) report(d *Damage) {
	s.done = s.done || !s.yield(Record{}, d)
}

func (s *scanner) emit(r Record) {
	s.layout = r.Layout
	s.damageReported = false
	s.done = s.done || !s.yield(r, nil)
}

func isBlank(text []byte) bool { return len(trimRight(text)) == 0 }

// trimRight removes trailing ASCII white space.
func trimRight(text []byte) []byte {
	for n := len(text); n > 0; n-- {
		if c := text[n-1]; c != ' ' && (c < '\t' || c > '\r') {
			return text[:n]
		}
	}
	return nil
}
