package notify

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/repeat"
)

// form says what has been left out of a message.
type form string

// The forms, from the largest to the smallest.
const (
	complete  form = ""
	noReports form = "without reports"
	short     form = "short" // only the title, and the codes and targets of the events
)

// reduce returns the next smaller form of m, if there is one. reply is the receiver's answer to m,
// and may be empty. A test has no short form, because it must fail if ordinary text is refused.
func (m Message) reduce(reply string) (smaller Message, ok bool) {
	switch {
	case len(m.reports) > 0:
		return m.withoutReports(reply), true
	case m.form == short || m.Type == typeTest:
		return Message{}, false
	}
	m.form = short
	m.refusal = excerpt(reply)
	m.Events = []Event{}
	// The reply is not quoted, because it may repeat the text that a filter objects to.
	return m.withOverview(nil, "The full message could not be delivered."), true
}

// withoutReports returns m with a paragraph in place of its attachments.
func (m Message) withoutReports(reply string) Message {
	for _, r := range m.reports { // a filter may look for the name anywhere in the message
		reply = strings.ReplaceAll(reply, r.name(), "the report")
	}
	m.form = noReports
	m.refusal = excerpt(reply)
	lines := []string{"The report is missing, because this e-mail could not be delivered with an attachment."}
	if m.refusal != "" {
		lines = append(lines, "The mail server replied: "+m.refusal)
	}
	runs := repeat.Distinct(m.reports, func(r attachment) string { return r.run })
	if m.Type == typeTest {
		runs = []string{"RUN"} // its run is in no ledger
	}
	for _, run := range runs {
		lines = append(lines, "To get the report, run on "+m.Host+": mqhk history "+run+" --format html")
	}
	m.reports = nil
	return m.withText(slices.Concat(m.paragraphs, []string{strings.Join(lines, "\n  ")}))
}

// withOverview returns m with only the kept paragraphs. The codes of all events follow them, so
// that no alarm is hidden.
func (m Message) withOverview(kept []string, reason string) Message {
	if len(kept) == 0 {
		kept = []string{m.Title}
	}
	return m.withText(slices.Concat(kept, []string{reason + " For the details, run: mqhk status"}, m.overview))
}
