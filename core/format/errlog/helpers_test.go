package errlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// testMessage is an error log message that can be formatted in any layout: text, JSON or
// a container's console.
type testMessage struct {
	id, severity string
	at           time.Time
	manager      string
	// arith and comment are the numeric and text inserts: the values that MQ substituted
	// into the message and also lists separately.
	arith       [2]string
	comment     [3]string
	text        string // after the ID
	explanation string
}

// newMessage returns an informational message. at has the form "2006-01-02 15:04:05", and
// comments are its text inserts.
func newMessage(id, manager, at, text string, comments ...string) testMessage {
	m := testMessage{id: id, severity: "I", manager: manager, text: text, explanation: "A message."}
	when, err := time.Parse("2006-01-02 15:04:05", at)
	if err != nil {
		panic(err)
	}
	m.at = when
	copy(m.comment[:], comments)
	return m
}

// restartMessage returns AMQ7467, which names the oldest extent that a restart needs.
func restartMessage(manager, at, extent string) testMessage {
	return newMessage("AMQ7467", manager, at, "The oldest log file required to start queue manager "+manager+" is "+extent+".")
}

// mediaMessage returns AMQ7468, which names the oldest extent that media recovery needs.
func mediaMessage(manager, at, extent string) testMessage {
	return newMessage("AMQ7468", manager, at, "The oldest log file required to perform media recovery of queue manager "+manager+" is "+extent+".")
}

// textStyle describes a variant of the text layout.
type textStyle struct {
	// column at which the message is wrapped
	width int
	// blanks before the continuation lines of the header
	indent  int
	date    string // time layout of the first line
	release int    // MQ release: 70 (7.0) has no host lines, 75 has no Time or inserts, 91 has everything
	eol     string
}

// modernStyle is the text layout of MQ 9.1 on UNIX.
var modernStyle = textStyle{width: 79, indent: 20, date: "01/02/06 15:04:05", release: 91, eol: "\n"}

// wrap breaks text at blanks, as MQ does at 79 columns.
func wrap(text string, width int) []string {
	var lines []string
	row := ""
	for word := range strings.FieldsSeq(text) {
		switch {
		case row == "":
			row = word
		case len(row)+1+len(word) <= width:
			row += " " + word
		default:
			lines, row = append(lines, row), word
		}
	}
	return append(lines, row)
}

// header returns the lines above the message.
func (m testMessage) header(style textStyle) []string {
	pad := strings.Repeat(" ", style.indent)
	lines := []string{m.at.Format(style.date) + " - Process(2272.1) User(mqm) Program(amqzmuc0)"}
	if style.release < 75 {
		return lines
	}
	version := pad + "VRMF(9.1.0.0)"
	if m.manager != "" {
		version += " QMgr(" + m.manager + ")"
	}
	lines = append(lines, pad+"Host(h1) Installation(Installation1)", version)
	if style.release >= 91 {
		lines = append(lines, pad+"Time("+m.at.Format("2006-01-02T15:04:05.000Z")+")")
		var arith []string
		for i, value := range m.arith {
			if value != "" {
				arith = append(arith, fmt.Sprintf("ArithInsert%d(%s)", i+1, value))
			}
		}
		if arith != nil {
			lines = append(lines, pad+strings.Join(arith, " "))
		}
		for i, value := range m.comment {
			if value != "" {
				lines = append(lines, fmt.Sprintf("%sCommentInsert%d(%s)", pad, i+1, value))
			}
		}
	}
	// The blank line that ends the header is one space shorter than the indent.
	return append(lines, pad[1:])
}

func (m testMessage) asText(style textStyle) string {
	lines := m.header(style)
	severity := m.severity
	if style.release < 91 {
		severity = ""
	}
	lines = append(lines, wrap(m.id+severity+": "+m.text, style.width)...)
	lines = append(lines, "", "EXPLANATION:")
	lines = append(lines, wrap(m.explanation, style.width)...)
	lines = append(lines, "ACTION:", "None.", "----- amqzmuc0.c : 439 "+strings.Repeat("-", 56), "")
	if style.release < 75 {
		lines[len(lines)-2] = strings.Repeat("-", 79)
	}
	return strings.Join(lines, style.eol)
}

// Arguments for asJSON and asConsole.
const (
	actualKeys     = false // ibm_messageId, as MQ writes it
	documentedKeys = true  // ibm_messageID, as IBM's documentation spells it

	withoutCollector = false
	withCollector    = true // a log collector's timestamp precedes the line
)

// asJSON formats the message as MQ 9.2 does. The argument is actualKeys or
// documentedKeys.
func (m testMessage) asJSON(useDocumentedKeys bool) string {
	id := "ibm_messageId"
	if useDocumentedKeys {
		id = "ibm_messageID"
	}
	quote := func(s string) string {
		b, err := json.Marshal(s)
		if err != nil {
			panic(err)
		}
		return string(b)
	}
	var b strings.Builder
	fmt.Fprintf(&b, `{"%s":"%s"`, id, m.id+m.severity)
	for i, value := range m.arith {
		if value == "" {
			value = "0"
		}
		fmt.Fprintf(&b, `,"ibm_arithInsert%d":%s`, i+1, value)
	}
	for i, value := range m.comment {
		if value != "" {
			fmt.Fprintf(&b, `,"ibm_commentInsert%d":%s`, i+1, quote(value))
		}
	}
	fmt.Fprintf(&b, `,"ibm_datetime":"%s"`, m.at.Format("2006-01-02T15:04:05.000Z"))
	if m.manager != "" {
		fmt.Fprintf(&b, `,"ibm_serverName":%s`, quote(m.manager))
	}
	fmt.Fprintf(&b, `,"type":"mq_log","host":"h1","loglevel":"INFO","module":"amqzmuc0.c:439","ibm_sequence":"1679338418_605675345"`)
	fmt.Fprintf(&b, `,"ibm_processId":"2272","ibm_threadId":"1","ibm_version":"9.1.0.0","ibm_processName":"amqzmuc0"`)
	fmt.Fprintf(&b, `,"ibm_userName":"mqm","ibm_installationName":"Installation1","ibm_installationDir":"C:\\MQ","message":%s}`, quote(m.id+m.severity+": "+m.text))
	return b.String() + "\n"
}

// asConsole formats the message as a container's console line. The argument is
// withCollector or withoutCollector.
func (m testMessage) asConsole(hasCollectorPrefix bool) string {
	var inserts []string
	for i, value := range m.arith {
		if value != "" {
			inserts = append(inserts, fmt.Sprintf("ArithInsert%d(%s)", i+1, value))
		}
	}
	for i, value := range m.comment {
		if value != "" {
			inserts = append(inserts, fmt.Sprintf("CommentInsert%d(%s)", i+1, value))
		}
	}
	text := m.at.Format("2006-01-02T15:04:05.000Z") + " " + m.id + m.severity + ": " + m.text
	if hasCollectorPrefix {
		// The collector's clock is in UTC-5, and it receives the line a second later.
		text = m.at.Add(-5*time.Hour+time.Second).Format("2006-01-02 15:04:05.000") + " | " + text
	}
	if inserts != nil {
		text += " [" + strings.Join(inserts, ", ") + "]"
	}
	return text + "\n"
}

// wantRecord returns the record that Scan must produce for the message, without its
// position in the log (Line and Offset). Fields that the layout or release does not print
// are empty.
func (m testMessage) wantRecord(layout Layout, style textStyle) Record {
	r := Record{
		ID: m.id, Severity: Severity(m.severity[0]), Time: m.at, Clock: UTC, QueueManager: m.manager,
		Host: "h1", Process: "2272", Program: "amqzmuc0", Version: "9.1.0.0", Module: "amqzmuc0.c:439",
		Arith: m.arith, Comment: m.comment, Text: m.id + m.severity + ": " + m.text, Layout: layout,
	}
	switch layout {
	case Console:
		r.QueueManager, r.Host, r.Process, r.Program, r.Version, r.Module = "", "", "", "", "", ""
	case JSON:
	case Text:
		r.Module = ""
		r.Date = m.at.Format(style.date)
		if style.release < 91 {
			r.Severity, r.Text = 0, m.id+": "+m.text
			r.Arith, r.Comment = [2]string{}, [3]string{}
			r.Time, r.Clock = parseDate(r.Date).unique()
		}
		if style.release < 75 {
			r.Host, r.Version, r.QueueManager = "", "", ""
		}
	}
	return r
}

type scanResult struct {
	records []Record
	damage  []*Damage
}

// scanAll returns all records and all damage (unreadable parts) that Scan finds in log.
func scanAll(t interface{ Fatal(...any) }, log string) scanResult {
	var s scanResult
	for r, err := range Scan(strings.NewReader(log)) {
		var d *Damage
		switch {
		case errors.As(err, &d):
			s.damage = append(s.damage, d)
		case err != nil:
			t.Fatal(err)
		default:
			s.records = append(s.records, r)
		}
	}
	return s
}

func withoutPosition(r Record) Record {
	r.Line, r.Offset = 0, 0
	return r
}
