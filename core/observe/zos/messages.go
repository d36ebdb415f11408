package zos

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Event is a message that a member of a queue-sharing group wrote to the z/OS system log
// (SYSLOG) or to its job log, other than a response to a command. For example:
//
//	CSQE120I !QMBK CSQELBK1 Backup of structure APPSTR1 started at RBA=000000529193
//
// The first word is the message ID. The second is the command prefix, which identifies
// the member.
type Event struct {
	Member    string       // the member that the command prefix identifies, or else the member whose log was read
	At        mq.Timestamp // local time; zero if not printed
	ID        string       // such as CSQE217I
	Structure string       // empty if the message names none
	Owner     string       // the member that owns the shared message data set that the message names
	DataSet   string
	Values    map[string]string // keyed by upper-case name: RBA, SIZE, REASON, STATUS, PAGES, TOTAL, PERCENT, ...
	Text      string            // the message after its ID, on one line
	Line      int               // line in the response, starting at 1
}

// Number returns the named value as a number.
func (e Event) Number(name string) Number { return parseNumber(e.Values[name]) }

// Is reports whether the message ID starts with one of the prefixes.
func (e Event) Is(prefixes ...string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(e.ID, prefix) {
			return true
		}
	}
	return false
}

// When formats the time of the message for use in a sentence.
func (e Event) When() string {
	if e.At.IsZero() {
		return "at an unknown time"
	}
	return "at " + e.At.String()
}

var (
	// eventIDPattern captures the ID of the messages of interest: those of MQ's
	// coupling facility manager (CSQE), log manager (CSQJ), data manager (CSQI), Db2
	// manager (CSQ5), recovery manager (CSQR) and startup (CSQY), and z/OS messages about
	// structures (IXC5nn). Up to 40 characters may precede the ID, but no lower-case
	// letters, parentheses or quotes, so that an ID quoted in another message does not
	// match.
	eventIDPattern = lazyregexp.New(`^[^a-z()'"]{0,40}?\b(CSQ[EJI5RY][0-9]{3}[A-Z]|IXC5[0-9]{2}[A-Z]|` + mq.SyslogGap + `)\b[ ]*`)
	// otherIDPattern matches the ID at the start of any other message, such as "IEF403I"
	// or "$HASP373".
	otherIDPattern = lazyregexp.New(`^[*@]?[A-Z]{3,5}[A-Z0-9]{0,2}[0-9]{3,5}[A-Z]\b|^\$HASP`)
	// connectIDPattern matches a connect ID: the three-digit number that z/OS appends to
	// the first line of a multi-line message and repeats on its continuation lines. It
	// captures the blanks before the number (two in a job log, one in SYSLOG) and the
	// number.
	connectIDPattern = lazyregexp.New(`(  ?)([0-9]{3})$`)

	// jobLogDatePattern matches the date line that precedes each day's messages in a job
	// log, such as "---- THURSDAY, 28 MAY 2026 ----". The messages themselves have only a
	// time.
	jobLogDatePattern = lazyregexp.New(`^-{4} [A-Z]+, +([0-9]{1,2} [A-Z]{3} [0-9]{4}) -{4}`)

	// These patterns extract values from the text of a message. In order, they match
	// "structure APPSTR1", "SMDS(QMA1)", the name after "DATA SET",
	// "80%" or "80 percent", and "size 3 MB".
	eventStructure = lazyregexp.New(`(?i)\bSTRUCTURE ([A-Z][A-Z0-9_]{0,11})\b`)
	nameParenValue = lazyregexp.New(`\b([A-Z][A-Z0-9]+)\(([^()]*)\)`)
	eventDataSet   = lazyregexp.New(`^(?: NAME)? ([A-Z@#$][A-Z0-9@#$-]{0,7}(?:\.[A-Z@#$][A-Z0-9@#$-]{0,7})+)`)
	eventPercent   = lazyregexp.New(`(?i)\b([0-9]{1,3})(?:%| PER ?CENT)`)
	eventSize      = lazyregexp.New(`(?i)\bSIZE ([0-9]+) ?MB\b`)
	// CSQE217I and similar messages print the page count either before its label ("180
	// PAGES ADDED") or after it ("PAGES ADDED 180").
	countThenLabel = lazyregexp.New(`(?i)(-?[0-9]+) PAGES ADDED`)
	labelThenCount = lazyregexp.New(`(?i)\bPAGES ADDED[ :=]*(-?[0-9]+)`)
	// "TOTAL PAGES 1980" or "TOTAL OF 1980 PAGES"
	pagesTotal = lazyregexp.New(`(?i)\bTOTAL PAGES[ :=]*([0-9]+)|\bTOTAL(?: OF)?[ :=]*([0-9]+)(?: PAGES)?`)
)

// idsWithoutStructureName lists the messages in which the word after STRUCTURE is not a
// name. They concern the administration structure or a whole RECOVER command. The IDs
// lack their last letter, the severity.
var idsWithoutStructureName = []string{"CSQE018", "CSQE019", "CSQE031", "CSQE032", "CSQE036", "CSQE037", "CSQE132", "CSQE133", "CSQE134"}

// eventKey identifies a message. Members on the same z/OS image share a SYSLOG, so a
// message can be read more than once.
type eventKey struct {
	member, id, text string
	at               time.Time
}

// readMessages reads the SYSLOG or job log of each member.
func (r *reader) readMessages() {
	var missing []mq.Query
	var lastErr error
	// firstLog says in whose log each message was first seen. Repeats within that log are kept.
	firstLog := map[eventKey]string{}
	for _, name := range r.memberNames() {
		body, err := r.query(mq.Syslog, name, "")
		if err != nil {
			lastErr = err
			missing = append(missing, mq.Query{Language: mq.Syslog, QueueManager: name})
			continue
		}
		for _, event := range r.parseEvents(body, name) {
			key := eventKey{event.Member, event.ID, event.Text, event.At.Time}
			if first, ok := firstLog[key]; ok && first != name && !event.At.IsZero() {
				continue
			}
			firstLog[key] = name
			r.group.Events = append(r.group.Events, event)
		}
	}
	r.reportUnanswered(finding.NotChecked, "console messages", missing, lastErr)
}

// firstLine locates the first line of a multi-line message.
type firstLine struct {
	event int // index in the events parsed so far; -1 if the message is not of interest
	line  int // line number
}

// maxContinuationDistance is the largest number of lines between the first line of a
// message and a continuation line. The limit is needed because connect IDs are reused.
const maxContinuationDistance = 50

// parseEvents parses the SYSLOG or job log of the member logOwner. A continuation line
// belongs to the message with the same connect ID, or else to the message above it.
func (r *reader) parseEvents(body []byte, logOwner string) []Event {
	var events []Event
	current := -1                        // index of the event being continued; -1 if none
	firstLines := map[string]firstLine{} // by connect ID
	datePrefix := ""                     // from the last date line of a job log, with a trailing blank
	for _, line := range mqsc.ConsoleLines(body) {
		if match := jobLogDatePattern.FindStringSubmatch(line.Text); match != nil {
			datePrefix = ""
			current = -1
			if date, err := time.Parse("2 Jan 2006", match[1]); err == nil {
				datePrefix = date.Format(time.DateOnly) + " "
			}
		}
		// A timestamp with a date has a blank or a T between the date and the time.
		if !strings.ContainsAny(line.Stamp, " T") {
			line.Stamp = datePrefix + line.Stamp
		}
		if first, ok := firstLines[line.Connect]; ok && line.Line-first.line <= maxContinuationDistance {
			current = first.event
		}
		text := line.Text
		connectMatch := connectIDPattern.FindStringSubmatch(line.Text[max(len(line.Text)-len("  123"), 0):])
		// After two blanks, the number is certainly a connect ID and is removed. After
		// one blank it could be part of the text, so it is removed only when a
		// continuation line repeats it.
		if len(connectMatch) > 1 && connectMatch[1] == "  " {
			text = strings.TrimSuffix(text, connectMatch[0])
		}
		switch match := eventIDPattern.FindStringSubmatch(text); {
		case match != nil:
			current = len(events)
			events = append(events, Event{Member: logOwner, At: parseLogTime(line.Stamp), ID: match[1], Text: text[len(match[0]):], Line: line.Line})
		case current >= 0 && line.Connect != "":
			events[current].Text = strings.TrimSuffix(events[current].Text, " "+line.Connect) + " " + line.Text
		case current >= 0 && line.Continuation && !otherIDPattern.MatchString(line.Text):
			events[current].Text += " " + line.Text
		default:
			current = -1
		}
		if connectMatch != nil && line.Connect == "" {
			firstLines[connectMatch[2]] = firstLine{event: current, line: line.Line}
		}
	}
	for i := range events {
		r.parseEventText(&events[i])
	}
	return events
}

// parseEventText extracts the member, structure, data set and values from a message's
// text.
func (r *reader) parseEventText(e *Event) {
	e.Text = strings.Join(strings.Fields(e.Text), " ")
	if first, _, _ := strings.Cut(e.Text, " "); r.prefixes[first] != "" {
		e.Member = r.prefixes[first]
	}
	e.Values = map[string]string{}
	// The patterns are slow, so each runs only on a text that contains its keyword.
	upper := strings.ToUpper(e.Text)
	findAll := func(keyword string, pattern *lazyregexp.Regexp, limit int) [][]string {
		if !strings.Contains(upper, keyword) {
			return nil
		}
		return pattern.FindAllStringSubmatch(e.Text, limit)
	}
	find := func(keyword string, pattern *lazyregexp.Regexp) (value string) {
		for _, match := range findAll(keyword, pattern, 1) {
			value = strings.Join(match[1:], "") // only one group matches; the others are empty
		}
		return value
	}
	e.addAssignments()
	for _, match := range findAll("(", nameParenValue, -1) {
		e.Values[match[1]] = strings.TrimSpace(match[2])
	}
	e.Structure = e.Values["CFSTRUCT"]
	e.Owner = e.Values["SMDS"]
	if e.Owner == "" {
		e.Owner = e.Values["SMDSCONN"]
	}
	if e.Structure == "" && !slices.Contains(idsWithoutStructureName, e.ID[:len("CSQE132")]) {
		e.Structure = strings.ToUpper(find("STRUCTURE ", eventStructure))
	}
	e.DataSet = strings.ToUpper(cmp.Or(namedDataSet(upper), e.Values["DSNAME"]))
	set := func(name, value string) {
		if value != "" {
			e.Values[name] = value
		}
	}
	percent := find("%", eventPercent)
	if percent == "" {
		percent = find("CENT", eventPercent)
	}
	set("PERCENT", percent)
	set("SIZE", find("SIZE ", eventSize))
	pages := find("PAGES ADDED", labelThenCount)
	if pages == "" {
		pages = find("PAGES ADDED", countThenLabel)
	}
	set("PAGES", pages)
	set("TOTAL", find("TOTAL", pagesTotal))
}

// namedDataSet returns the first name that follows the words DATA SET, or "".
func namedDataSet(text string) string {
	for _, rest := range strings.Split(text, "DATA SET")[1:] {
		if match := eventDataSet.FindStringSubmatch(rest); match != nil {
			return match[1]
		}
	}
	return ""
}

// addAssignments adds the values of the form RBA=000000529193. Most messages have several, and a
// regular expression would take longer than all other parsing.
func (e *Event) addAssignments() {
	isInName := func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) || c == '_' }
	for rest := e.Text; strings.Contains(rest, "="); {
		before, after, _ := strings.Cut(rest, "=")
		before = strings.TrimSuffix(before, " ")
		name := before[len(strings.TrimRightFunc(before, isInName)):]
		rest = strings.TrimPrefix(after, " ")
		end := strings.IndexAny(rest, " ,;()")
		if end < 0 {
			end = len(rest)
		}
		if name != "" && unicode.IsLetter(rune(name[0])) && end > 0 {
			e.Values[strings.ToUpper(name)] = strings.TrimRight(rest[:end], ".")
			rest = rest[end:]
		}
	}
}

// parseLogTime parses the timestamp of a log line: "26148 02:00:01.10" (year 26, day
// 148), "2026148 02:00:01.10" or "2026-05-28 02:00:01". It returns zero if there is no
// date.
func parseLogTime(text string) mq.Timestamp {
	dateText, clock, ok := strings.Cut(strings.Replace(text, "T", " ", 1), " ")
	if !ok {
		return mq.Timestamp{}
	}
	// YYDDD
	if len(dateText) == 5 {
		dateText = "20" + dateText
	}
	// Convert YYYYDDD to YYYY-MM-DD.
	if len(dateText) == 7 && strings.Trim(dateText, "0123456789") == "" {
		year, _ := strconv.Atoi(dateText[:4])
		dayOfYear, _ := strconv.Atoi(dateText[4:])
		date := time.Date(year, time.January, dayOfYear, 0, 0, 0, 0, time.UTC)
		if dayOfYear < 1 || date.Year() != year {
			return mq.Timestamp{}
		}
		dateText = date.Format(time.DateOnly)
	}
	// This is the first layout that mq.ParseTimestamp tries: 2026-05-28-02.00.01.
	if seconds := len("02:00:01"); len(clock) >= seconds {
		clock = strings.ReplaceAll(clock[:seconds], ":", ".") + clock[seconds:]
	}
	stamp, err := mq.ParseTimestamp(dateText + "-" + clock)
	if err != nil {
		return mq.Timestamp{}
	}
	return stamp
}

// EventsOf returns, in log order, the events whose message ID starts with one of ids. The
// IDs are usually given without their last letter, as in "CSQE217".
func (g *Group) EventsOf(ids ...string) []Event {
	var result []Event
	for i := range g.Events {
		if g.Events[i].Is(ids...) {
			result = append(result, g.Events[i])
		}
	}
	return result
}
