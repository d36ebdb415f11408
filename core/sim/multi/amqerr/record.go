package amqerr

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// A record is one message in an error log. In the text log it consists of a header, the
// message, an explanation, an action and a separator line. In the JSON log it is one
// line.
//
// The inserts of a message are its variable parts; see [Inserts]. IBM calls the two
// numbers arithmetic inserts, and the three texts (C1 to C3) comment inserts.

// lineWidth is the maximum line length, and the length of the separator that ends a
// record.
const lineWidth = 79

// indent precedes the continuation lines of a header. The blank line that ends the header
// is one space shorter.
const indent = "                    "

// normalize sets defaults and sanitizes the inserts.
func (m *Message) normalize() {
	if m.Process == 0 {
		// Any process ID will do.
		m.Process = 2272
	}
	if m.origin == (origin{}) {
		m.origin = originOf(m.ID)
		m.Process += m.origin.pidOffset
	}
	for _, c := range []*string{&m.C1, &m.C2, &m.C3} {
		*c = sanitize(*c)
	}
}

// sanitize replaces control characters and line separators with spaces, and invalid UTF-8
// with "?".
func sanitize(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) || c == '\u2028' || c == '\u2029' {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(text, "?"))
}

// formatText returns the record for the text log.
func (s Settings) formatText(m Message) []byte {
	t := Lookup(m.ID)
	lines := s.header(m)
	lines = append(lines, wrap(t.prefix(s.Release)+expand(t.Text, s.Release, m.Inserts))...)
	lines = append(lines, "", "EXPLANATION:")
	lines = append(lines, wrap(expand(cmp.Or(t.Explanation, "The simulated queue manager wrote this message."), s.Release, m.Inserts))...)
	lines = append(lines, "ACTION:")
	lines = append(lines, wrap(expand(cmp.Or(t.Action, "None."), s.Release, m.Inserts))...)
	separator := fmt.Sprintf("----- %s : %d ", m.origin.module(), m.origin.line)
	lines = append(lines, separator+strings.Repeat("-", max(3, lineWidth-len(separator))), "")
	return []byte(strings.Join(lines, "\n"))
}

// header returns the lines that precede the message. MQ 7.0 writes only one line. Later
// releases add the host and the version (VRMF), and the 9.1 layout adds the UTC time and
// the inserts.
func (s Settings) header(m Message) []string {
	lines := []string{fmt.Sprintf("%s - Process(%d.%d) User(%s) Program(%s)", m.At.Format(dateLayout), m.Process, threadID, s.User, m.origin.program)}
	recordLayout := layoutOf(s.Release)
	if recordLayout == layout70 {
		return lines
	}
	version := indent + "VRMF(" + s.Release.String() + ")"
	if s.QueueManager != "" {
		version += " QMgr(" + s.QueueManager + ")"
	}
	lines = append(lines, indent+"Host("+s.Host+") Installation("+s.Installation+")", version)
	if recordLayout >= layout91 {
		lines = append(lines, indent+"Time("+utcTimestamp(m)+")")
		lines = append(lines, insertLines(m)...)
	}
	return append(lines, indent[1:])
}

func utcTimestamp(m Message) string { return m.At.UTC().Format("2006-01-02T15:04:05.000Z") }

// insertLines returns the header lines for the inserts in use: one for both numbers and
// one for each text.
func insertLines(m Message) []string {
	var lines, numbers []string
	for i, value := range m.arithInserts() {
		if value != "" {
			numbers = append(numbers, fmt.Sprintf("ArithInsert%d(%s)", i+1, value))
		}
	}
	if numbers != nil {
		lines = append(lines, indent+strings.Join(numbers, " "))
	}
	for i, value := range m.commentInserts() {
		if value != "" {
			lines = append(lines, fmt.Sprintf("%sCommentInsert%d(%s)", indent, i+1, value))
		}
	}
	return lines
}

// wrap breaks text at spaces into lines of at most lineWidth characters. A longer word
// gets its own line.
func wrap(text string) []string {
	var lines []string
	line, length := "", 0
	for word := range strings.FieldsSeq(text) {
		n := utf8.RuneCountInString(word)
		switch {
		case line == "":
			line, length = word, n
		case length+1+n <= lineWidth:
			line, length = line+" "+word, length+1+n
		default:
			lines = append(lines, line)
			line, length = word, n
		}
	}
	return append(lines, line)
}

// logLevels maps severities to JSON loglevel values.
var logLevels = map[byte]string{'I': "INFO", 'W': "WARNING", 'E': "ERROR", 'S': "ERROR", 'T': "ERROR"}

// jsonRecord is a record of the JSON log, with its fields in IBM's order.
type jsonRecord struct {
	ID               string      `json:"ibm_messageId"`
	Arith1           json.Number `json:"ibm_arithInsert1"`
	Arith2           json.Number `json:"ibm_arithInsert2"`
	Comment1         string      `json:"ibm_commentInsert1,omitempty"`
	Comment2         string      `json:"ibm_commentInsert2,omitempty"`
	Comment3         string      `json:"ibm_commentInsert3,omitempty"`
	DateTime         string      `json:"ibm_datetime"`
	ServerName       string      `json:"ibm_serverName,omitempty"`
	Type             string      `json:"type"`
	Host             string      `json:"host"`
	LogLevel         string      `json:"loglevel"`
	Module           string      `json:"module"`
	Sequence         string      `json:"ibm_sequence"`
	QMID             string      `json:"ibm_qmgrId,omitempty"`
	ProcessID        string      `json:"ibm_processId"`
	ThreadID         string      `json:"ibm_threadId"`
	Version          string      `json:"ibm_version"`
	ProcessName      string      `json:"ibm_processName"`
	UserName         string      `json:"ibm_userName"`
	InstallationName string      `json:"ibm_installationName"`
	InstallationDir  string      `json:"ibm_installationDir,omitempty"`
	Message          string      `json:"message"`
}

// formatJSON returns the one-line record for the JSON log, in which message IDs have a
// severity letter in every release. sequenceTime must differ for each record, because it
// becomes the record's sequence number.
func (s Settings) formatJSON(m Message, sequenceTime time.Time) []byte {
	t := Lookup(m.ID)
	id := t.ID + string(rune(t.Severity))
	arith := m.arithInserts()
	for i, value := range arith {
		if value == "" {
			arith[i] = "0"
		}
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(jsonRecord{
		ID: id, Arith1: json.Number(arith[0]), Arith2: json.Number(arith[1]),
		Comment1: m.C1, Comment2: m.C2, Comment3: m.C3,
		DateTime: utcTimestamp(m), ServerName: s.QueueManager, Type: "mq_log", Host: s.Host, LogLevel: logLevels[t.Severity],
		Module: fmt.Sprintf("%s:%d", m.origin.module(), m.origin.line), Sequence: fmt.Sprintf("%d_%09d", sequenceTime.Unix(), sequenceTime.Nanosecond()),
		QMID: s.QMID, ProcessID: fmt.Sprint(m.Process), ThreadID: fmt.Sprint(threadID), Version: s.Release.String(),
		ProcessName: m.origin.program, UserName: s.User, InstallationName: s.Installation, InstallationDir: s.InstallationPath,
		Message: id + ": " + expand(t.Text, s.Release, m.Inserts),
	})
	if err != nil { // cannot happen with strings and numbers
		panic(fmt.Sprintf("message %s: %v", m.ID, err))
	}
	return b.Bytes()
}

// origin is the queue manager process that writes a message.
type origin struct {
	program   string
	pidOffset int // added to Message.Process to get the ID of this process
	line      int // line in the program's source code, which the record cites
}

// threadID is the thread number shown in every record.
const threadID = 1

// origins assigns message IDs to the programs of a queue manager: amqzxma0 (execution
// controller), amqzlaa0 (agent) and, for all other IDs, amqzmuc0 (logger). The assignment
// has not been verified against a real IBM MQ installation.
var origins = []struct {
	origin

	ids []string
}{
	{origin{program: "amqzxma0"}, []string{"AMQ6184", "AMQ6767", "AMQ7017", "AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233", "AMQ7374", "AMQ8003", "AMQ8004"}},
	{origin{program: "amqzlaa0", pidOffset: 9}, []string{"AMQ6709", "AMQ7081", "AMQ7086", "AMQ7472"}},
	{origin{program: "amqzmuc0", pidOffset: 4}, nil},
}

// originOf returns the origin of a message. The line number is fictitious but stable.
func originOf(id string) origin {
	result := origins[len(origins)-1].origin
	for _, o := range origins {
		if slices.Contains(o.ids, id) {
			result = o.origin
		}
	}
	result.line = 100 + int(crc32.ChecksumIEEE([]byte(id))%2000)
	return result
}

func (o origin) module() string { return o.program + ".c" }
