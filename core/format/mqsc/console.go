package mqsc

import (
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// ConsoleLine is a line of a z/OS console or console log, split into its prefix fields
// and text.
type ConsoleLine struct {
	Line         int    // 1-based line number
	Stamp        string // date and time as printed, such as "26148 02:00:01.10"; may be empty
	System       string // z/OS image; may be empty
	Job          string // such as STC00123; may be empty
	Text         string // the text after the prefix fields, without trailing blanks
	Continuation bool   // the line continues the previous message
	Connect      string // connect ID: a number that ends the first line of a multiline message and is repeated on its continuation lines
}

var (
	// hardcopyFirst matches the first line of a message in the hardcopy log, which is the
	// z/OS system log (SYSLOG or OPERLOG). The fields are record type, request type,
	// routing codes, system, date, time, job and flags (z/OS MVS Planning: Operations,
	// "Format of the hardcopy log"):
	//
	//	N 4000000 SYSA     2026147 23:03:00.00 STC00123 00000090  CSQE219I ...
	//
	// The submatches are the system, the date and time, and the job. The text follows the match.
	hardcopyFirst = lazyregexp.New(`^ *[NMWXO][A-Z]? *[0-9A-F]{7,8} +([A-Z0-9@#$]{1,8}) +([0-9]{5,7} [0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{2}) +(?:([A-Z0-9@#$*]{1,8}) +)?[0-9A-F]{8} ?`)

	// hardcopyContinuation matches a later line of a message in the hardcopy log. That is
	// either a line of a multiline message (record type D, E or L, then the connect ID,
	// here 123) or the rest of a wrapped line (record type S):
	//
	//	D                                           123 00000090  text
	//	S                                                         text
	//
	// The submatches are the connect ID and the text.
	hardcopyContinuation = lazyregexp.New(`^ *(?:[DELS][A-Z]? +([0-9]{3}) +(?:[0-9A-F]{8})? ?|S[A-Z]? {20,})(.*)$`)

	// terminalLine matches a line as a console or automation product shows it, such as
	// "02.00.01 STC00123 CSQE219I ...". The submatches are the time with its optional
	// date, the optional job and the text.
	terminalLine = lazyregexp.New(`^[ ]*((?:[0-9]{4}-[0-9]{2}-[0-9]{2}[ T]|[0-9]{5,7} )?[0-9]{2}[.:][0-9]{2}[.:][0-9]{2}(?:\.[0-9]{1,6})?)(?: +((?:STC|JOB|TSU|[SJT])[0-9]{5,7}))? +(\S.*)$`)

	// jobLogContinuation matches a continuation line in a job log. The line has the
	// connect ID and a margin of blanks in place of the time and job ID:
	//
	//	123             text
	//
	// The submatches are the connect ID, the margin and the text. Blanks beyond the
	// margin are part of the text, because they align the columns of a report.
	jobLogContinuation = lazyregexp.New(`^ {0,4}([0-9]{3})(?:( {1,13})(.*))?$`)

	// sdsfResponse matches the prefix that SDSF (the z/OS tool for viewing logs and
	// entering commands) adds to a command response, such as "RESPONSE=SYSA ". The system
	// name is omitted where SDSF wraps a line.
	sdsfResponse = lazyregexp.New(`^ ?RESPONSE=(?:[A-Z0-9@#$][A-Z0-9@#$ ]{7}  )?`)

	// actionMarker matches the asterisk or reply number before a message that needs
	// operator action, such as "*12 " in "*12 CSQJ008E". The submatch is the start of the
	// message ID.
	actionMarker = lazyregexp.New(`^[ ]*(?:[*@][0-9]{0,4}[ ]*)(CSQ|IX[CL]|IE[CFE])`)
)

// ConsoleLines parses the non-blank lines of a console, a console log or a queue
// manager's response. A line with no known prefix has only Text set.
func ConsoleLines(body []byte) []ConsoleLine {
	var lines []ConsoleLine
	reader := consoleReader{rest: validText(body)}
	for line := (ConsoleLine{}); reader.next(&line); {
		lines = append(lines, line)
	}
	return lines
}

// validText converts body to a string, replacing invalid UTF-8.
func validText(body []byte) string {
	if utf8.Valid(body) { // much faster than ToValidUTF8
		return string(body)
	}
	return strings.ToValidUTF8(string(body), "\uFFFD")
}

// consoleReader iterates over console lines.
type consoleReader struct {
	rest       string
	line       int  // number of the last line read
	ended      bool // the input is exhausted
	inHardcopy bool // inside a message of the hardcopy log

	lastStampedText string // text of the last line that had a time stamp
}

// next reads the next non-blank line into line and reports whether there was one.
func (c *consoleReader) next(line *ConsoleLine) bool {
	for !c.ended {
		text, rest, more := strings.Cut(c.rest, "\n")
		c.rest = rest
		c.ended = !more
		c.line++
		for text != "" && (isBlank(text[len(text)-1]) || text[len(text)-1] == '\r') {
			text = text[:len(text)-1]
		}
		if strings.HasPrefix(trimLeft(text, ' '), "RESPONSE=") {
			text = sdsfResponse.ReplaceAllString(text, "")
		}
		*line = parseConsoleLine(text, c.inHardcopy)
		if line.Stamp != "" {
			c.lastStampedText = line.Text
		} else if c.lastStampedText != "" && !c.inHardcopy {
			c.stripJobLogMargin(line)
		}
		if line.Text == "" && line.Stamp == "" {
			continue
		}
		line.Line = c.line
		// A hardcopy message starts at a line with a system name and lasts as long as
		// continuation lines follow.
		c.inHardcopy = c.inHardcopy && line.Continuation || line.System != ""
		if strings.IndexByte(line.Text, '*') >= 0 || strings.IndexByte(line.Text, '@') >= 0 {
			line.Text = actionMarker.ReplaceAllString(line.Text, "$1")
		}
		return true
	}
	return false
}

// stripJobLogMargin moves the connect ID in front of a job log continuation line to
// line.Connect. Message text can also start with three digits. The digits therefore count
// as a connect ID only if the first line of the message ended with the same digits, or if
// the full margin follows them.
func (c *consoleReader) stripJobLogMargin(line *ConsoleLine) {
	const margin = 13 // number of blanks after the connect ID
	parts := jobLogContinuation.FindStringSubmatch(line.Text)
	if len(parts) > 2 && (len(parts[2]) == margin || strings.HasSuffix(c.lastStampedText, " "+parts[1])) {
		line.Connect = parts[1]
		line.Text = parts[3]
	}
}

// parseConsoleLine parses one line. Hardcopy continuation lines are recognized only
// inside a hardcopy message, because table rows can look the same.
func parseConsoleLine(text string, inHardcopy bool) ConsoleLine {
	if !mayHaveLogPrefix(text) {
		return ConsoleLine{Text: text, Continuation: !isSystemMessage(text)}
	}
	if parts := hardcopyFirst.FindStringSubmatch(text); parts != nil {
		return ConsoleLine{System: parts[1], Stamp: parts[2], Job: parts[3], Text: strings.TrimLeft(text[len(parts[0]):], " ")}
	}
	if parts := hardcopyContinuation.FindStringSubmatch(text); parts != nil && inHardcopy {
		return ConsoleLine{Text: strings.TrimRight(parts[2], " "), Continuation: true, Connect: parts[1]}
	}
	if parts := terminalLine.FindStringSubmatch(text); parts != nil {
		return ConsoleLine{Stamp: parts[1], Job: parts[2], Text: parts[3], Continuation: !isSystemMessage(parts[3])}
	}
	return ConsoleLine{Text: text, Continuation: !isSystemMessage(text)}
}

// mayHaveLogPrefix reports whether a line could start with a time or a hardcopy record
// type. This quick test avoids running the regular expressions on most lines.
func mayHaveLogPrefix(text string) bool {
	trimmed := trimLeft(text, ' ')
	switch {
	case trimmed == "":
		return false
	case isDigit(trimmed[0]):
		return true
	case len(trimmed) > 9 && trimmed[9] == ' ' && strings.IndexByte("NMWXO", trimmed[0]) >= 0:
		return true // for example MR0000000, with no blank between the request type and the routing codes
	default:
		// A record type of one or two letters, followed by a blank: "N 4000000 ...".
		return len(trimmed) > 2 && (trimmed[1] == ' ' || trimmed[2] == ' ')
	}
}
