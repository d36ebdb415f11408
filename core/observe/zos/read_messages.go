package zos

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

var (
	// eventID fits the messages that are kept: of the coupling facility manager,
	// the log manager, the data manager, Db2, restart, and of XCF on structures.
	eventID = regexp.MustCompile(`^[^a-z()'"]{0,40}?\b(CSQ[EJI5RY][0-9]{3}[A-Z]|IXC5[0-9]{2}[A-Z])\b[ ]*(.*)$`)
	// otherID begins any other message.
	otherID = regexp.MustCompile(`^[*@]?[A-Z]{3,5}[A-Z0-9]{0,2}[0-9]{3,5}[A-Z]\b|^\$HASP`)
	// connectID ends the first line of a multi-line message. A job log has two
	// blanks before it, SYSLOG one.
	connectID = regexp.MustCompile(`(  ?)([0-9]{3})$`)

	// jobLogDay stands in the log of a job before the first message of each day; the
	// lines there have the time alone.
	jobLogDay = regexp.MustCompile(`^-{4} [A-Z]+, +([0-9]{1,2} [A-Z]{3} [0-9]{4}) -{4}`)

	eventStructure = regexp.MustCompile(`(?i)\bSTRUCTURE ([A-Z][A-Z0-9_]{0,11})\b`)
	eventPair      = regexp.MustCompile(`\b([A-Za-z][A-Za-z0-9]*) ?= ?([^\s,;()]+)`)
	eventValue     = regexp.MustCompile(`\b([A-Z][A-Z0-9]+)\(([^()]*)\)`)
	eventDataSet   = regexp.MustCompile(`(?i)\bDATA SET(?: NAME)? ([A-Z@#$][A-Z0-9@#$-]{0,7}(?:\.[A-Z@#$][A-Z0-9@#$-]{0,7})+)`)
	eventPercent   = regexp.MustCompile(`(?i)\b([0-9]{1,3})(?:%| PER ?CENT)`)
	eventSize      = regexp.MustCompile(`(?i)\bSIZE ([0-9]+) ?MB\b`)
	pagesBefore    = regexp.MustCompile(`(?i)(-?[0-9]+) PAGES ADDED`)
	pagesBehind    = regexp.MustCompile(`(?i)\bPAGES ADDED[ :=]*(-?[0-9]+)`)
	pagesTotal     = regexp.MustCompile(`(?i)\bTOTAL PAGES[ :=]*([0-9]+)|\bTOTAL(?: OF)?[ :=]*([0-9]+)(?: PAGES)?`)
)

// ofNoStructure are messages in which another word stands behind STRUCTURE: they
// speak of the administration structure, or of all that RECOVER names.
var ofNoStructure = []string{"CSQE018", "CSQE019", "CSQE031", "CSQE032", "CSQE036", "CSQE037", "CSQE132", "CSQE133", "CSQE134"}

// sameEvent is what two readings of one message have in common: members on one
// image share its log.
type sameEvent struct {
	member, id, text string
	at               time.Time
}

// readMessages reads the log of each member.
func (r *reader) readMessages() {
	var missing []mq.Question
	var why error
	seen := map[sameEvent]bool{}
	for _, name := range r.names() {
		body, err := r.ask(mq.Syslog, name, "")
		if err != nil {
			why = err
			missing = append(missing, mq.Question{Language: mq.Syslog, QueueManager: name})
			continue
		}
		own := map[sameEvent]bool{}
		for _, event := range r.events(body, name) {
			key := sameEvent{event.Member, event.ID, event.Text, event.At.Time}
			if !event.At.IsZero() && seen[key] {
				continue
			}
			own[key] = true
			r.group.Log = append(r.group.Log, event)
		}
		for key := range own {
			seen[key] = true
		}
	}
	r.unheard(finding.NotChecked, "console messages", missing, why)
}

// firstLine locates the first line of a multi-line message.
type firstLine struct {
	event int // index of its event; -1 if the message is not kept
	line  int
}

// maxInterleave is how many lines back a connect ID is matched. IDs are reused.
const maxInterleave = 50

// events parses a SYSLOG or job log. A continuation line belongs to the message
// with the same connect ID, or else to the message above it.
func (r *reader) events(body []byte, name string) []Event {
	var events []Event
	current := -1                    // index of the event being continued
	firsts := map[string]firstLine{} // by connect ID
	day := ""                        // date of a job log, with a trailing blank
	for _, line := range mqsc.ConsoleLines(body) {
		if parts := jobLogDay.FindStringSubmatch(line.Text); parts != nil {
			day, current = "", -1
			if date, err := time.Parse("2 Jan 2006", parts[1]); err == nil {
				day = date.Format(time.DateOnly) + " "
			}
		}
		if !strings.ContainsAny(line.Stamp, " T") {
			line.Stamp = day + line.Stamp
		}
		if first, ok := firsts[line.Connect]; ok && line.Line-first.line <= maxInterleave {
			current = first.event
		}
		text, id := line.Text, connectID.FindStringSubmatch(line.Text)
		if len(id) > 1 && id[1] == "  " {
			text = strings.TrimSuffix(text, id[0])
		}
		switch parts := eventID.FindStringSubmatch(text); {
		case parts != nil:
			current = len(events)
			events = append(events, Event{Member: name, At: logStamp(line.Stamp), ID: parts[1], Text: parts[2], Line: line.Line})
		case current >= 0 && line.Connect != "":
			events[current].Text = strings.TrimSuffix(events[current].Text, " "+line.Connect) + " " + line.Text
		case current >= 0 && line.Further && !otherID.MatchString(line.Text):
			events[current].Text += " " + line.Text
		default:
			current = -1
		}
		if id != nil && line.Connect == "" {
			firsts[id[2]] = firstLine{current, line.Line}
		}
	}
	for i := range events {
		r.explain(&events[i])
	}
	return events
}

// explain finds in a message's text whose it is and what it is about.
func (r *reader) explain(e *Event) {
	e.Text = strings.Join(strings.Fields(e.Text), " ")
	if first, _, _ := strings.Cut(e.Text, " "); r.prefixes[first] != "" {
		e.Member = r.prefixes[first]
	}
	e.Values = map[string]string{}
	for _, parts := range eventPair.FindAllStringSubmatch(e.Text, -1) {
		e.Values[strings.ToUpper(parts[1])] = strings.TrimRight(parts[2], ".")
	}
	for _, parts := range eventValue.FindAllStringSubmatch(e.Text, -1) {
		e.Values[parts[1]] = strings.TrimSpace(parts[2])
	}
	e.Structure, e.Owner = e.Values["CFSTRUCT"], e.Values["SMDS"]
	if e.Owner == "" {
		e.Owner = e.Values["SMDSCONN"]
	}
	if parts := eventStructure.FindStringSubmatch(e.Text); parts != nil && e.Structure == "" && !slices.Contains(ofNoStructure, e.ID[:len("CSQE132")]) {
		e.Structure = strings.ToUpper(parts[1])
	}
	if parts := eventDataSet.FindStringSubmatch(e.Text); parts != nil {
		e.DataSet = strings.ToUpper(parts[1])
	} else {
		e.DataSet = strings.ToUpper(e.Values["DSNAME"])
	}
	for name, forms := range map[string][]*regexp.Regexp{
		"PERCENT": {eventPercent}, "SIZE": {eventSize}, "PAGES": {pagesBehind, pagesBefore}, "TOTAL": {pagesTotal},
	} {
		for _, form := range forms {
			if parts := form.FindStringSubmatch(e.Text); parts != nil {
				e.Values[name] = strings.Join(parts[1:], "")
				break
			}
		}
	}
}

// logStamp reads the time of a line of a log: 26148 02:00:01.10, the same with a
// year of four digits, or 2026-05-28 02:00:01. A time without a day is none.
func logStamp(text string) mq.Stamp {
	day, clock, found := strings.Cut(strings.Replace(text, "T", " ", 1), " ")
	if !found {
		return mq.Stamp{}
	}
	if len(day) == 5 {
		day = "20" + day
	}
	if len(day) == 7 && strings.Trim(day, "0123456789") == "" {
		year, _ := strconv.Atoi(day[:4])
		number, _ := strconv.Atoi(day[4:])
		date := time.Date(year, time.January, number, 0, 0, 0, 0, time.UTC)
		if number < 1 || date.Year() != year {
			return mq.Stamp{}
		}
		day = date.Format(time.DateOnly)
	}
	if seconds := len("02:00:01"); len(clock) >= seconds {
		clock = strings.ReplaceAll(clock[:seconds], ":", ".") + clock[seconds:]
	}
	stamp, err := mq.ParseStamp(day + " " + clock)
	if err != nil {
		return mq.Stamp{}
	}
	return stamp
}

// EventsOf gives the events with one of the ids, whatever their severity letter,
// in the order of the logs.
func (g *Group) EventsOf(ids ...string) []Event {
	var found []Event
	for _, e := range g.Log {
		if e.Is(ids...) {
			found = append(found, e)
		}
	}
	return found
}
