package errlog

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strings"
)

// maxExtraObjects limits how many objects are parsed in one line after the first.
const maxExtraObjects = 64

// objectStarts are the prefixes of the records that MQ and its container write.
var objectStarts = [][]byte{[]byte(`{"ibm_`), []byte(`{"host"`), []byte(`{"loglevel"`), []byte(`{"message"`), []byte(`{"type"`)}

// nextObject returns the offset of the first of the objectStarts in text at or after
// from, or -1.
func nextObject(text []byte, from int) int {
	for i := from; i < len(text); i++ {
		n := bytes.Index(text[i:], []byte(`{"`))
		if n < 0 {
			return -1
		}
		i += n
		for _, start := range objectStarts {
			if bytes.HasPrefix(text[i:], start) {
				return i
			}
		}
	}
	return -1
}

func hasObject(text []byte) bool { return nextObject(text, 0) >= 0 }

// scanObjects reports the records and the damage (torn or inconsistent objects, and stray
// text outside any object) in a line, starting at offset at. Objects that are not queue
// manager messages are skipped.
//
// A JSON error log has one object per line. A shortened example:
//
//	{"ibm_messageId":"AMQ7467I","ibm_commentInsert1":"QM1","message":"AMQ7467I: The oldest..."}
//
// An object is torn if it was only partly written. The next object then starts on the
// same line. Inserts are the values that MQ substituted into the message text: numbers in
// ibm_arithInsertN and strings in ibm_commentInsertN.
func (s *scanner) scanObjects(l line, at int) {
	s.damageReported = false
	for extraObjects := 0; !s.done; extraObjects++ {
		r := Record{Layout: JSON, Line: l.number, Offset: l.offset + int64(at)}
		end, state := s.objects.parse(&r, l.text[at:])
		rest := at + max(end, 1) // end is 0 for a torn object; skip at least its first byte
		atEndOfLog := !l.hasLineEnding && s.start == s.end
		switch {
		case state == objectRecord:
			s.emit(r)
		case state == objectInconsistent:
			s.report(&Damage{Inconsistent, r.ID, r.Line, r.Offset})
		case state == objectTorn && atEndOfLog && nextObject(l.text, rest) < 0: // MQ may still be writing it
			s.report(&Damage{Unfinished, r.ID, r.Line, r.Offset})
		case state == objectTorn:
			s.report(&Damage{Torn, r.ID, r.Line, r.Offset})
		}
		next := nextObject(l.text, rest)
		if next < 0 || extraObjects == maxExtraObjects {
			if state != objectTorn && !isBlank(l.text[rest:]) {
				s.reportStray(l, rest)
			}
			return
		}
		if state != objectTorn && !isBlank(l.text[rest:next]) {
			s.reportStray(l, rest)
			s.damageReported = false
		}
		at = next
	}
}

// objectState is the result of parsing an object.
type objectState uint8

const (
	objectRecord       objectState = iota // a complete queue manager message
	objectOther                           // complete, but not a queue manager message
	objectInconsistent                    // complete, but with conflicting values
	objectTorn                            // incomplete or malformed
)

// objectParser parses objects. It is reused, because a log has millions of them.
type objectParser struct {
	input   bytes.Buffer
	decoder jsontext.Decoder
}

// A message may be in the code page of its host. A repeated key is judged by [objectFields.set].
var lenientJSON = json.JoinOptions(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))

// parse parses the object at the start of line into r and returns the offset of its
// end, or 0 if it is torn. The object is inconsistent if it has two values for one key,
// or if its message text starts with another message ID than its ID field holds.
func (p *objectParser) parse(r *Record, line []byte) (end int, state objectState) {
	p.input = *bytes.NewBuffer(line)
	p.decoder.Reset(&p.input, lenientJSON)
	if token, err := p.decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return 0, objectTorn
	}
	text := string(line) // the fields of r are parts of this one copy
	var fields objectFields
	for p.decoder.PeekKind() != '}' {
		key, err := p.readText(text)
		if err != nil {
			return 0, r.markTorn(&fields)
		}
		value, err := p.readText(text)
		if err != nil {
			return 0, r.markTorn(&fields)
		}
		fields.set(key, value)
	}
	if _, err := p.decoder.ReadToken(); err != nil {
		return 0, r.markTorn(&fields)
	}
	return int(p.decoder.InputOffset()), r.setFields(&fields)
}

// readText returns the contents of the next string, or the raw text of any other value. A string
// without escapes is returned unchanged, even if it is invalid UTF-8. input is the decoder's.
func (p *objectParser) readText(input string) (string, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil {
		return "", err
	}
	end := int(p.decoder.InputOffset())
	text := input[end-len(raw) : end]
	switch {
	case raw.Kind() != '"':
		return text, nil
	case !strings.Contains(text, `\`):
		return text[1 : len(text)-1], nil
	}
	unquoted, _ := jsontext.AppendUnquote(nil, raw) // it replaces invalid UTF-8, the only error that is left
	return string(unquoted), nil
}

// objectFields holds the relevant values of an object.
type objectFields struct {
	values   [fieldCount]string
	conflict bool   // a field occurred twice with different values
	inserts  Record // collects the inserts; only its fields Arith and Comment are used
}

// Indexes into objectFields.values.
const (
	fieldID = iota
	fieldTime
	fieldMessage
	fieldManager
	fieldHost
	fieldProcess
	fieldProgram
	fieldVersion
	fieldModule
	fieldCount
)

// fieldIndex returns the index into objectFields.values for a key, or -1. IBM's
// documentation and real records spell some keys differently, for example ibm_messageID
// and ibm_messageId.
func fieldIndex(key string) int {
	switch key {
	case "ibm_messageId", "ibm_messageID":
		return fieldID
	case "ibm_datetime":
		return fieldTime
	case "message":
		return fieldMessage
	case "ibm_serverName":
		return fieldManager
	case "host":
		return fieldHost
	case "ibm_processId", "ibm_processID":
		return fieldProcess
	case "ibm_processName":
		return fieldProgram
	case "ibm_version":
		return fieldVersion
	case "module":
		return fieldModule
	}
	return -1
}

// set stores the value of a key, and ignores irrelevant keys.
func (f *objectFields) set(key, value string) {
	field := fieldIndex(key)
	if field < 0 {
		// JSON logs show an unused numeric insert as 0, whereas text logs omit it. Skip it,
		// so that both give the same record.
		insert, found := strings.CutPrefix(key, "ibm_")
		isUnused := value == "0" && strings.HasPrefix(insert, "arith")
		if found && !isUnused {
			f.inserts.setInsert(insert, value)
		}
		return
	}
	f.conflict = f.conflict || f.values[field] != "" && f.values[field] != value
	f.values[field] = value
}

// markTorn copies the message ID of an incomplete object to r and returns objectTorn.
func (r *Record) markTorn(f *objectFields) objectState {
	r.setID(f.values[fieldID])
	return objectTorn
}

// setFields fills in r from the fields of a complete object, and returns the object's
// state.
func (r *Record) setFields(f *objectFields) objectState {
	id := f.values[fieldID]
	if n := r.setID(id); n == 0 || n != len(id) {
		return objectOther
	}
	r.setTime(f.values[fieldTime])
	r.Text = f.values[fieldMessage]
	r.QueueManager = f.values[fieldManager]
	r.Host = f.values[fieldHost]
	r.Process = f.values[fieldProcess]
	r.Program = f.values[fieldProgram]
	r.Version = f.values[fieldVersion]
	r.Module = f.values[fieldModule]
	r.Arith = f.inserts.Arith
	r.Comment = f.inserts.Comment
	var fromText Record // receives the ID with which the message text starts, if any
	textHasOtherID := fromText.setID(r.Text) > 0 && fromText.ID != r.ID
	if f.conflict || textHasOtherID {
		return objectInconsistent
	}
	return objectRecord
}
