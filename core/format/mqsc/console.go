package mqsc

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// ConsoleLine is a line of a z/OS console or of its log, without what the
// console put in front of it.
type ConsoleLine struct {
	Line    int    // in the text, from 1
	Stamp   string // date and time as printed, "26148 02:00:01.10"; empty: none
	System  string // the z/OS image; empty: not printed
	Job     string // STC00123, for one; empty: not printed
	Text    string // without blanks at its end
	Further bool   // a further line of the message above
	Connect string // of a further line: the connect id, with which the first line ends
}

var (
	// hardcopy is the first line of a message in SYSLOG or OPERLOG: a record
	// type and a request type, routing codes, the system, date and time, the
	// job, flags (z/OS MVS Planning: Operations, "Format of the hardcopy log").
	hardcopy = regexp.MustCompile(`^[ ]?[NMWXO][A-Z]? *[0-9A-F]{7,8} +([A-Z0-9@#$]{1,8}) +([0-9]{5,7} [0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{2}) +(?:([A-Z0-9@#$*]{1,8}) +)?[0-9A-F]{8} ?(.*)$`)

	// hardcopyMore is a further line: data or end line of a message of several
	// lines, with its connect id, or the rest of a line that was too long.
	hardcopyMore = regexp.MustCompile(`^[ ]?(?:[DELS][A-Z]? +([0-9]{3}) +(?:[0-9A-F]{8})? ?|S[A-Z]? {20,})(.*)$`)

	// terminal is a line as a console or an automation product shows it: a time,
	// perhaps with a date, and perhaps a job.
	terminal = regexp.MustCompile(`^[ ]*((?:[0-9]{4}-[0-9]{2}-[0-9]{2}[ T]|[0-9]{5,7} )?[0-9]{2}[.:][0-9]{2}[.:][0-9]{2}(?:\.[0-9]{1,6})?)(?: +((?:STC|JOB|TSU|[SJT])[0-9]{5,7}))? +(\S.*)$`)

	// jobLogMore is a continuation line in a JES2 job log: the connect ID replaces
	// the time and job ID. Blanks beyond that margin align the columns of a report.
	jobLogMore = regexp.MustCompile(`^ {0,4}([0-9]{3})(?:( {1,13})(.*))?$`)

	// sdsfResponse is the prefix that SDSF adds to a command response. The system
	// name is omitted where SDSF wraps a line.
	sdsfResponse = regexp.MustCompile(`^ ?RESPONSE=(?:[A-Z0-9@#$][A-Z0-9@#$ ]{7}  )?`)

	// highlighted marks a message that waits for somebody: an asterisk, or the
	// number of a reply.
	highlighted = regexp.MustCompile(`^[ ]*(?:[*@][0-9]{0,4}[ ]*)(CSQ|IX[CL]|IE[CFE])`)
)

// ConsoleLines takes a text apart as the lines of a console, of its log, or
// of a queue manager's own answer; blank lines are left out. A line in no form
// that is known is its own text.
func ConsoleLines(body []byte) []ConsoleLine {
	var lines []ConsoleLine
	reader := consoleReader{rest: validText(body)}
	for line := (ConsoleLine{}); reader.next(&line); {
		lines = append(lines, line)
	}
	return lines
}

// validText gives a text with what is not UTF-8 replaced.
func validText(body []byte) string {
	if utf8.Valid(body) { // many times as fast
		return string(body)
	}
	return strings.ToValidUTF8(string(body), "\uFFFD")
}

// consoleReader goes through the lines of a text.
type consoleReader struct {
	rest   string
	line   int  // the number of the last
	ended  bool // nothing is behind rest
	within bool // below a message of the hardcopy log

	stamped string // text of the last line that had a time stamp
}

// next reads the next line that is not blank into line, and tells whether there
// was one.
func (c *consoleReader) next(line *ConsoleLine) bool {
	for !c.ended {
		text, rest, more := strings.Cut(c.rest, "\n")
		c.rest, c.ended = rest, !more
		c.line++
		for text != "" && (isBlank(text[len(text)-1]) || text[len(text)-1] == '\r') {
			text = text[:len(text)-1]
		}
		if strings.HasPrefix(trimLeft(text, ' '), "RESPONSE=") {
			text = sdsfResponse.ReplaceAllString(text, "")
		}
		*line = consoleLine(text, c.within)
		if line.Stamp != "" {
			c.stamped = line.Text
		} else if c.stamped != "" && !c.within {
			c.stripJobLogMargin(line)
		}
		if line.Text == "" && line.Stamp == "" {
			continue
		}
		line.Line = c.line
		c.within = c.within && line.Further || line.System != ""
		if strings.IndexByte(line.Text, '*') >= 0 || strings.IndexByte(line.Text, '@') >= 0 {
			line.Text = highlighted.ReplaceAllString(line.Text, "$1")
		}
		return true
	}
	return false
}

// stripJobLogMargin moves the number in front of a job log continuation line to
// line.Connect. Message text can also start with three digits, so the number must
// either end the first line of the message or be followed by the full margin.
func (c *consoleReader) stripJobLogMargin(line *ConsoleLine) {
	const margin = 13
	parts := jobLogMore.FindStringSubmatch(line.Text)
	if len(parts) > 2 && (len(parts[2]) == margin || strings.HasSuffix(c.stamped, " "+parts[1])) {
		line.Connect, line.Text = parts[1], parts[3]
	}
}

// consoleLine reads one line. A further line of the hardcopy log counts as one
// only below a first line: a table has rows that begin likewise.
func consoleLine(text string, within bool) ConsoleLine {
	if !mayBeStamped(text) {
		return ConsoleLine{Text: text, Further: !isSystemMessage(text)}
	}
	if parts := hardcopy.FindStringSubmatch(text); parts != nil {
		return ConsoleLine{System: parts[1], Stamp: parts[2], Job: parts[3], Text: strings.TrimLeft(parts[4], " ")}
	}
	if parts := hardcopyMore.FindStringSubmatch(text); parts != nil && within {
		return ConsoleLine{Text: strings.TrimRight(parts[2], " "), Further: true, Connect: parts[1]}
	}
	if parts := terminal.FindStringSubmatch(text); parts != nil {
		return ConsoleLine{Stamp: parts[1], Job: parts[2], Text: parts[3], Further: !isSystemMessage(parts[3])}
	}
	return ConsoleLine{Text: text, Further: !isSystemMessage(text)}
}

// mayBeStamped tells whether a line may have anything of a console in front: a
// time, or the letters of the log's record types with a blank behind them. Most
// lines don't, and answers are long.
func mayBeStamped(text string) bool {
	bare := trimLeft(text, ' ')
	switch {
	case bare == "":
		return false
	case isDigit(bare[0]):
		return true
	case len(bare) > 9 && bare[9] == ' ' && strings.IndexByte("NMWXO", bare[0]) >= 0:
		return true // MR0000000: no blank between the request type and the routing codes
	default:
		return len(bare) > 2 && (bare[1] == ' ' || bare[2] == ' ')
	}
}
