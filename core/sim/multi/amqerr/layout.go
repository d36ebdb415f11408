package amqerr

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// lineWidth is the maximum line length, and the length of the separator that ends a
// record.
const lineWidth = 79

// indent precedes the continuation lines of a header. The blank line that ends the header
// is one space shorter.
const indent = "                    "

// normalize sets defaults and sanitizes the inserts.
func (m *Message) normalize() {
	if m.Process == 0 {
		m.Process = 2272
	}
	if m.origin == (origin{}) {
		m.origin = originOf(m.ID)
		m.Process += m.origin.process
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
	t := Of(m.ID)
	lines := s.header(m)
	lines = append(lines, wrap(t.prefix(s.Release)+expand(t.Text, s.Release, m.Inserts))...)
	lines = append(lines, "", "EXPLANATION:")
	lines = append(lines, wrap(expand(cmp.Or(t.Explanation, "The simulated queue manager wrote this message."), s.Release, m.Inserts))...)
	lines = append(lines, "ACTION:")
	lines = append(lines, wrap(expand(cmp.Or(t.Action, "None."), s.Release, m.Inserts))...)
	closing := fmt.Sprintf("----- %s : %d ", m.origin.module(), m.origin.line)
	lines = append(lines, closing+strings.Repeat("-", max(3, lineWidth-len(closing))), "")
	return []byte(strings.Join(lines, "\n"))
}

// header returns the lines that precede the message.
func (s Settings) header(m Message) []string {
	lines := []string{fmt.Sprintf("%s - Process(%d.%d) User(%s) Program(%s)", m.At.Format(dateLayout), m.Process, threadID, s.User, m.origin.program)}
	form := layoutOf(s.Release)
	if form == layout70 {
		return lines
	}
	version := indent + "VRMF(" + s.Release.String() + ")"
	if s.QueueManager != "" {
		version += " QMgr(" + s.QueueManager + ")"
	}
	lines = append(lines, indent+"Host("+s.Host+") Installation("+s.Installation+")", version)
	if form >= layout91 {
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
	for i, value := range m.arith() {
		if value != "" {
			numbers = append(numbers, fmt.Sprintf("ArithInsert%d(%s)", i+1, value))
		}
	}
	if numbers != nil {
		lines = append(lines, indent+strings.Join(numbers, " "))
	}
	for i, value := range m.comment() {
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
	row, length := "", 0
	for word := range strings.FieldsSeq(text) {
		n := utf8.RuneCountInString(word)
		switch {
		case row == "":
			row, length = word, n
		case length+1+n <= lineWidth:
			row, length = row+" "+word, length+1+n
		default:
			lines = append(lines, row)
			row, length = word, n
		}
	}
	return append(lines, row)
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
