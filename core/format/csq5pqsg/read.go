package csq5pqsg

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Run is what one step that ran CSQ5PQSG printed. What it did not print is empty.
type Run struct {
	Function    string // ADD QMGR, VERIFY QSG, ..., in capitals
	Member      string // the queue manager that it is about
	Group       string
	DataSharing string // the data-sharing group of Db2
	Subsystem   string // of Db2
	Messages    []Message
	Ended       bool // the utility says how it ended (CSQU147I, CSQU148I)
	Code        int  // its return code
	HasCode     bool // it was printed
	Line        int  // where its print begins, from 1
}

// Message is a message of the utility. One that went on in further lines is on one.
type Message struct {
	ID   string // in capitals
	Text string
	Line int // from 1
}

// Error says why a text is no print of CSQ5PQSG.
type Error struct {
	Line int // from 1
	Text string
}

// Error gives "line n: text".
func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

// program is the name of the utility as its messages have it.
const program = "CSQ5PQSG"

// The messages that frame a print (reference 4.6; the seed of the Japanese deck).
const (
	titleLine  = "CSQU000I" // the first line of a page
	titleMore  = "CSQU500I" // the second
	function   = "CSQU501I"
	terminated = "CSQU147I" // the utility ended itself
	completed  = "CSQU148I"
)

var (
	messageLine = regexp.MustCompile(`(?i)^[01+-]? *(CSQU[0-9]{3}[A-Z])\b *(.*)$`)
	returnCode  = regexp.MustCompile(`= *([0-9]{1,4})\b[^0-9]*$`) // in any language
	requested   = regexp.MustCompile(`(?i)\b(ADD|REMOVE|FORCE|VERIFY|MIGRATE) (QMGR|QSG|DSG)\b`)
	groupName   = regexp.MustCompile(`(?i)\bQSG ?= ?([A-Z][A-Z0-9@#$]{0,3})\b`)
	sharingName = regexp.MustCompile(`(?i)\bDSG ?= ?([A-Z][A-Z0-9@#$]{0,7})\b`)
	systemName  = regexp.MustCompile(`(?i)\bSSID ?= ?([A-Z][A-Z0-9@#$]{0,3})\b`)
	// memberName fits the forms in which the queue manager is named. MEMBER= is
	// none: the function VERIFY lists all members so.
	memberName = regexp.MustCompile(`(?i)\b(?:QUEUE MANAGER ?= ?|QMGR ?= ?|ADD QMGR |FOR QMGR )([A-Z][A-Z0-9]{0,3})(?:[ ,:]|$)`)
)

// Read reads a print, which holds one run or several: a job has a step for each
// member. The error is an [*Error]: the text is empty, or of another program.
func Read(body []byte) ([]Run, error) {
	var r reader
	for i, line := range strings.Split(strings.ToValidUTF8(string(body), "\uFFFD"), "\n") {
		r.line(i+1, strings.TrimRight(line, " \t\r\f"))
	}
	if len(r.runs) == 0 {
		return nil, &Error{1, "no message of " + program}
	}
	for i := range r.runs {
		if !r.runs[i].explain() {
			return nil, &Error{r.runs[i].Line, "the print is of another utility than " + program}
		}
	}
	return r.runs, nil
}

// reader goes through the lines of a print.
type reader struct {
	runs []Run
	open bool // the last message may go on in the next line
}

func (r *reader) line(number int, text string) {
	parts := messageLine.FindStringSubmatch(text)
	if parts == nil {
		further := strings.TrimSpace(text)
		if r.open = r.open && further != ""; r.open {
			run := &r.runs[len(r.runs)-1]
			run.Messages[len(run.Messages)-1].Text += " " + further
		}
		return
	}
	m := Message{ID: strings.ToUpper(parts[1]), Text: strings.TrimSpace(parts[2]), Line: number}
	if r.begins(m.ID) {
		r.runs = append(r.runs, Run{Line: number})
	}
	run := &r.runs[len(r.runs)-1]
	run.Messages = append(run.Messages, m)
	run.Ended = run.Ended || m.ID == completed || m.ID == terminated
	r.open = true
}

// begins tells whether a message is the first of a run. Title lines come on every
// page, so they begin one only behind the end of another.
func (r *reader) begins(id string) bool {
	if len(r.runs) == 0 || r.runs[len(r.runs)-1].Ended {
		return true
	}
	return id == function && r.runs[len(r.runs)-1].has(function)
}

func (r *Run) has(id string) bool {
	for _, m := range r.Messages {
		if m.ID == id {
			return true
		}
	}
	return false
}

// explain takes from the messages what they say of the run, and tells whether it is
// one of this utility.
func (r *Run) explain() bool {
	ours := false
	for i := range r.Messages {
		m := &r.Messages[i]
		m.Text = strings.Join(strings.Fields(m.Text), " ")
		ours = ours || strings.HasPrefix(m.ID, "CSQU5") || strings.Contains(strings.ToUpper(m.Text), program)
		take(&r.Group, groupName, m.Text)
		take(&r.DataSharing, sharingName, m.Text)
		take(&r.Subsystem, systemName, m.Text)
		switch m.ID {
		case titleLine, titleMore:
		case function:
			if parts := requested.FindStringSubmatch(m.Text); parts != nil {
				r.Function = strings.ToUpper(parts[1] + " " + parts[2])
			}
		case completed, terminated:
			if parts := returnCode.FindStringSubmatch(m.Text); parts != nil {
				r.Code, _ = strconv.Atoi(parts[1]) // few digits
				r.HasCode = true
			}
		default:
			take(&r.Member, memberName, m.Text)
		}
	}
	return ours
}

// take keeps the first value that a form finds, in capitals.
func take(value *string, form *regexp.Regexp, text string) {
	if parts := form.FindStringSubmatch(text); *value == "" && parts != nil {
		*value = strings.ToUpper(parts[1])
	}
}
