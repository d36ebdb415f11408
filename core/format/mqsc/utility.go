package mqsc

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Utility is what CSQUTIL printed around the answers to commands (COMMAND
// function): headings, the statements it read, counts, and how it ended.
type Utility struct {
	Printed bool     // the answer is such a print
	Ended   bool     // it says how the utility ended (CSQU148I, CSQU147I)
	Code    int      // the return code, as far as it says one
	Faults  []string // messages of the utility that are errors, in order
}

// failedCode is the return code with which FAILURE(CONTINUE) and FAILURE(STOP)
// end when a command failed ("Using the COMMAND function of CSQUTIL").
const failedCode = 8

// Fault says why an answer of CSQUTIL is not to be relied on, in a few words;
// empty when there is no reason. That a command failed is no fault of the print:
// its reply says so.
func (a Answered) Fault() string {
	switch u := a.Utility; {
	case !u.Printed:
		return ""
	case len(u.Faults) > 0:
		return "CSQUTIL: " + strings.Join(u.Faults, "; ")
	case !u.Ended:
		return "the print of CSQUTIL breaks off: it does not say how the utility ended"
	case u.Code > failedCode, u.Code == failedCode && !a.Failed:
		return fmt.Sprintf("CSQUTIL ended with return code %d", u.Code)
	}
	return ""
}

// Empty tells whether nobody answered: there is neither an object nor a message.
func (a Answered) Empty() bool {
	for _, reply := range a.Replies {
		if len(reply.Objects) > 0 || len(reply.Messages) > 0 {
			return false
		}
	}
	return true
}

var (
	utilityMessage = regexp.MustCompile(`^[01+-]? *(CSQU[0-9]{3}([A-Z]))\b *(.*)$`)
	// utilityCode is at the end of CSQU147I and CSQU148I, in any language.
	utilityCode = regexp.MustCompile(`= *([0-9]{1,4})\b[^0-9]*$`)
	// statement begins a line that the utility read and prints as it is: a
	// function of its own, or a display.
	statement = regexp.MustCompile(`(?i)^ *(COMMAND|DISPLAY|DIS) `)
)

// The next two look at a line before an expression does: prints are long.

// parseUtility gives the parts of a message of the utility: its id, the severity
// in it, and what stands behind it; nil for any other line.
func parseUtility(line string) []string {
	if !strings.Contains(line, "CSQU") {
		return nil
	}
	return utilityMessage.FindStringSubmatch(line)
}

func isStatement(line string) bool {
	bare := strings.TrimLeft(line, " ")
	return bare != "" && strings.IndexByte("CDcd", bare[0]) >= 0 && statement.MatchString(line)
}

// controls are the ASA control characters with which lines of a print begin.
const controls = " 01-+"

// unframed takes off what CSQUTIL printed around the answers, and the control
// characters of a printer. What is taken off leaves an empty line, so that the
// lines keep their numbers. A text that is no print of CSQUTIL is given back.
func unframed(body []byte) ([]byte, Utility) {
	if !bytes.Contains(body, []byte("CSQU")) {
		return body, Utility{}
	}
	lines := strings.Split(string(body), "\n")
	var f utilityFrame
	controlled := true
	for _, line := range lines {
		f.utility.Printed = f.utility.Printed || parseUtility(line) != nil
		controlled = controlled && (strings.Trim(line, " \r") == "" || strings.IndexByte(controls, line[0]) >= 0)
	}
	if !f.utility.Printed {
		return body, Utility{}
	}
	for i, line := range lines {
		over := false
		if controlled && line != "" {
			over, line = line[0] == '+', line[1:]
		}
		lines[i] = f.line(strings.TrimRight(line, " \r"), over)
	}
	return []byte(strings.Join(lines, "\n")), f.utility
}

// utilityFrame goes through the lines of a print.
type utilityFrame struct {
	utility   Utility
	answering bool   // a message of the queue manager came: what follows is its answer
	goesOn    bool   // the statement that is printed goes on in the next line
	last      string // line of the answer
}

// line gives the line as far as it is of an answer. One that is printed over the
// last, to make it bold, is none.
func (f *utilityFrame) line(text string, over bool) string {
	if parts := parseUtility(text); parts != nil {
		f.message(parts[1], parts[2], parts[3])
		return ""
	}
	_, _, headline := findHeadline(text)
	switch {
	case f.goesOn, isStatement(text):
		f.goesOn = strings.HasSuffix(text, "+") || strings.HasSuffix(text, "-")
		return ""
	case !headline && strings.HasPrefix(strings.TrimLeft(text, " "), "*"): // a comment among the statements
		return ""
	case over && text == f.last:
		return ""
	}
	if f.answering = f.answering || headline; !f.answering {
		return ""
	}
	f.last = text
	return text
}

// message reads a message of the utility itself. Those of its heading come on
// every page, within an answer too; the others say that there is none.
func (f *utilityFrame) message(id, severity, text string) {
	switch id {
	case "CSQU000I", "CSQU001I":
		return
	case "CSQU147I", "CSQU148I":
		f.utility.Ended = true
		if parts := utilityCode.FindStringSubmatch(text); parts != nil {
			f.utility.Code, _ = strconv.Atoi(parts[1]) // few digits
		}
	}
	f.answering = false
	if severity != "I" || id == "CSQU147I" { // terminated
		f.utility.Faults = append(f.utility.Faults, strings.TrimSpace(id+" "+strings.Join(strings.Fields(text), " ")))
	}
}
