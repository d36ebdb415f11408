package mqsc

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Utility holds what CSQUTIL reports about its own run, as opposed to the queue manager's
// replies. CSQUTIL is IBM's batch utility for z/OS. Its COMMAND function runs MQSC
// commands and prints a listing, in which its own messages (CSQU...) surround the
// replies.
type Utility struct {
	Printed bool     // the response is a CSQUTIL listing; if false, the other fields are unset
	Ended   bool     // the output has a completion message (CSQU148I or CSQU147I)
	Code    int      // return code, if printed
	Faults  []string // the utility's error messages, in order
}

// commandFailedCode is the return code of CSQUTIL when a command failed and the option
// FAILURE(CONTINUE) or FAILURE(STOP) is set (IBM topic "Using the COMMAND function of
// CSQUTIL").
const commandFailedCode = 8

// Fault describes why CSQUTIL output is unreliable, or returns "". A failed command is
// not a fault; its reply reports the failure.
func (z ZOSResponse) Fault() string {
	switch u := z.Utility; {
	case !u.Printed:
		return ""
	case len(u.Faults) > 0:
		return "CSQUTIL: " + strings.Join(u.Faults, "; ")
	case !u.Ended:
		return "CSQUTIL output is truncated: no completion message"
	case u.Code > commandFailedCode, u.Code == commandFailedCode && !z.Failed:
		return fmt.Sprintf("CSQUTIL ended with return code %d", u.Code)
	}
	return ""
}

// Empty reports whether the response has no objects and no messages.
func (z ZOSResponse) Empty() bool {
	for _, reply := range z.Replies {
		if len(reply.Objects) > 0 || len(reply.Messages) > 0 {
			return false
		}
	}
	return true
}

var (
	// utilityMessage matches a message of CSQUTIL, which may follow a printer control
	// character (see controlChars). For "0CSQU148I Utility completed", the submatches
	// are "CSQU148I", the severity "I" and "Utility completed".
	utilityMessage = lazyregexp.New(`^[01+-]? *(CSQU[0-9]{3}([A-Z]))\b *(.*)$`)
	// utilityCode matches the return code at the end of CSQU147I and CSQU148I, such as
	// the 8 in "return code=8". It ignores the words, which may be translated.
	utilityCode = lazyregexp.New(`= *([0-9]{1,4})\b[^0-9]*$`)
	// echoedStatement matches a line of input that CSQUTIL repeats in its listing: the
	// COMMAND statement that starts the function, or a DISPLAY command.
	echoedStatement = lazyregexp.New(`(?i)^ *(COMMAND|DISPLAY|DIS) `)
)

// matchUtilityMessage returns the submatches of utilityMessage, or nil. It looks for
// "CSQU" first, because listings are long and the regular expression is slow.
func matchUtilityMessage(line string) []string {
	if !strings.Contains(line, "CSQU") {
		return nil
	}
	return utilityMessage.FindStringSubmatch(line)
}

// isEchoedStatement reports whether the line matches echoedStatement. It tests the first
// letter before it runs the regular expression.
func isEchoedStatement(line string) bool {
	trimmed := strings.TrimLeft(line, " ")
	return trimmed != "" && strings.IndexByte("CDcd", trimmed[0]) >= 0 && echoedStatement.MatchString(line)
}

// controlChars are the printer control characters (ASA characters) in the first column of
// a listing: blank, 0 and - advance by one to three lines, 1 starts a page, and + prints
// over the previous line.
const controlChars = " 01-+"

// stripUtilityOutput removes CSQUTIL's own output and the printer control characters. Removed
// lines are left empty to preserve line numbers. Other input is returned unchanged.
func stripUtilityOutput(body []byte) ([]byte, Utility) {
	if !bytes.Contains(body, []byte("CSQU")) {
		return body, Utility{}
	}
	lines := strings.Split(string(body), "\n")
	var f utilityFilter
	hasControlChars := true
	for _, line := range lines {
		f.utility.Printed = f.utility.Printed || matchUtilityMessage(line) != nil
		hasControlChars = hasControlChars && (strings.Trim(line, " \r") == "" || strings.IndexByte(controlChars, line[0]) >= 0)
	}
	if !f.utility.Printed {
		return body, Utility{}
	}
	for i, line := range lines {
		overprinted := false
		if hasControlChars && line != "" {
			overprinted = line[0] == '+'
			line = line[1:]
		}
		lines[i] = f.filterLine(strings.TrimRight(line, " \r"), overprinted)
	}
	return []byte(strings.Join(lines, "\n")), f.utility
}

// utilityFilter separates CSQUTIL's own output from the responses.
type utilityFilter struct {
	utility      Utility
	inResponse   bool   // a queue manager message has started a response
	continued    bool   // the echoed statement ends with + or - and continues on the next line
	previousLine string // the last line that was kept
}

// filterLine returns text if it is part of a response, and "" otherwise. A listing
// produces bold type by printing a line twice in the same place; the overprinted copy is
// dropped.
func (f *utilityFilter) filterLine(text string, overprinted bool) string {
	if parts := matchUtilityMessage(text); parts != nil {
		f.handleMessage(parts[1], parts[2], parts[3])
		return ""
	}
	_, _, isMessage := findMessageID(text)
	switch {
	case f.continued, isEchoedStatement(text):
		f.continued = strings.HasSuffix(text, "+") || strings.HasSuffix(text, "-")
		return ""
	case !isMessage && strings.HasPrefix(strings.TrimLeft(text, " "), "*"): // a comment among the statements
		return ""
	case overprinted && text == f.previousLine:
		return ""
	}
	if isMessage {
		f.inResponse = true
	}
	if !f.inResponse {
		return ""
	}
	f.previousLine = text
	return text
}

// handleMessage handles a message of the utility itself. Page headings (CSQU000I and
// CSQU001I) can appear inside a response; any other message ends the response.
func (f *utilityFilter) handleMessage(id, severity, text string) {
	switch id {
	case "CSQU000I", "CSQU001I":
		return
	case "CSQU147I", "CSQU148I":
		f.utility.Ended = true
		if parts := utilityCode.FindStringSubmatch(text); parts != nil {
			f.utility.Code, _ = strconv.Atoi(parts[1]) // the pattern allows only a few digits
		}
	}
	f.inResponse = false
	if severity != "I" || id == "CSQU147I" { // CSQU147I means that the utility was terminated
		f.utility.Faults = append(f.utility.Faults, strings.TrimSpace(id+" "+strings.Join(strings.Fields(text), " ")))
	}
}
