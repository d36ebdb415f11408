package notify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// Schema identifies the JSON format of [Message].
const Schema = "mqhk.notification/v1"

// Types of message.
const (
	typeAlert   = "alert"
	typeSummary = "summary"
	typeTest    = "test"
)

// Types of event that only a summary has.
const (
	eventMissed  policies.Event = "missed" // a run did not take place or did not finish
	eventWarning policies.Event = "warning"
)

// eventTypes lists the types of event in the order in which a message shows them.
var eventTypes = []policies.Event{policies.OnFailure, policies.OnCritical, eventMissed, eventWarning, policies.OnRecovery}

var eventLabels = map[policies.Event]string{
	policies.OnFailure: "FAILED", policies.OnCritical: "CRITICAL", eventMissed: "NOT RUN", eventWarning: "WARNING", policies.OnRecovery: "RESOLVED",
}

// Limits on the size of a message. They keep Text below Mattermost's 16,383 characters.
const (
	maxEvents     = 50 // of each type, in JSON
	maxParagraphs = 4  // of each type, in Text
	maxTargets    = 5  // in a paragraph
	maxExcerpt    = 500
	maxReports    = 3
	maxReportSize = 5 << 20 // of all attachments; mail servers often reject more than 10 MB
)

// Message is a notification. A webhook and a command receive it as JSON.
type Message struct {
	Schema  string                 `json:"schema"`
	Type    string                 `json:"type"` // alert, summary or test
	Host    string                 `json:"host"` // of the agent
	Time    time.Time              `json:"time"`
	Title   string                 `json:"title"`
	Text    string                 `json:"text"`   // the whole message, for a person
	Counts  map[policies.Event]int `json:"counts"` // includes the events that Events omits
	Events  []Event                `json:"events"`
	Summary *Summary               `json:"summary,omitempty"`

	reports []attachment
}

// Event is a problem of one task on one target, or its end.
type Event struct {
	Type   policies.Event `json:"type"`             // one of eventTypes
	Target string         `json:"target,omitempty"` // empty for the configuration
	Task   string         `json:"task"`
	Code   string         `json:"code,omitempty"` // of a finding
	Text   string         `json:"text"`
	Run    string         `json:"run,omitempty"`
	Time   time.Time      `json:"time,omitzero"`
	Since  time.Time      `json:"since,omitzero"` // when the problem was first seen, if it was sent before
}

// attachment is the HTML report of a run on one target.
type attachment struct {
	name string
	html []byte
}

func newAlert(config policies.Channel, events []Event) Message {
	sortEvents(events) // for the title
	title := countEvents(events)
	if len(events) == 1 {
		title = heading(events)
	} else if targets := listTargets(events, 3); targets != "" {
		title += " on " + targets
	}
	return newMessage(typeAlert, config, title, events, "")
}

// newMessage returns a message whose text consists of the title, intro and events.
func newMessage(messageType string, config policies.Channel, title string, events []Event, intro string) Message {
	m := Message{
		Schema: Schema, Type: messageType, Host: hostname(), Time: time.Now().Truncate(time.Second),
		Title: "mqhk: " + title, Counts: map[policies.Event]int{}, Events: []Event{},
	}
	paragraphs := []string{m.Title}
	if intro != "" {
		paragraphs = append(paragraphs, intro)
	}
	sortEvents(events)
	for _, eventType := range eventTypes {
		ofType := slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Type != eventType })
		m.Counts[eventType] = len(ofType)
		m.Events = append(m.Events, ofType[:min(len(ofType), maxEvents)]...)
		// The same finding or error on many targets is one paragraph.
		groups := repeat.Group(ofType, func(e Event) [2]string {
			return [2]string{e.Task, cmp.Or(e.Code, repeat.Pattern(strings.ReplaceAll(e.Text, e.Target, "")))}
		})
		for _, group := range groups[:min(len(groups), maxParagraphs)] {
			paragraphs = append(paragraphs, paragraph(group, config))
		}
		if len(groups) > maxParagraphs {
			paragraphs = append(paragraphs, remainder(slices.Concat(groups[maxParagraphs:]...)))
		}
	}
	if messageType == typeAlert && len(events) == 1 {
		paragraphs = paragraphs[1:] // the title is the heading of the paragraph
		paragraphs[0] = "mqhk: " + paragraphs[0]
	}
	m.Text = strings.Join(append(paragraphs, "Sent by mqhk on "+m.Host+"."), "\n\n") + "\n"
	return m
}

func sortEvents(events []Event) {
	slices.SortFunc(events, func(a, b Event) int {
		return cmp.Or(cmp.Compare(a.Target, b.Target), cmp.Compare(a.Task, b.Task), cmp.Compare(a.Code, b.Code))
	})
}

// countEvents returns text such as "2 failed, 1 critical".
func countEvents(events []Event) string {
	counts := map[policies.Event]int{}
	for _, e := range events {
		counts[e.Type]++
	}
	var parts []string
	for _, t := range eventTypes {
		switch n := counts[t]; {
		case n > 0 && t == eventWarning:
			parts = append(parts, humanize.Count(n, "warning"))
		case n > 0:
			parts = append(parts, humanize.Comma(n)+" "+strings.ToLower(eventLabels[t]))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no problems")
}

// listTargets names up to limit targets of the events, and counts the others.
func listTargets(events []Event, limit int) string {
	names := slices.DeleteFunc(repeat.Distinct(events, func(e Event) string { return e.Target }), func(name string) bool { return name == "" })
	if len(names) > limit {
		return fmt.Sprintf("%s and %s more", strings.Join(names[:limit], ", "), humanize.Comma(len(names)-limit))
	}
	return strings.Join(names, ", ")
}

// heading returns the first line for events that differ only in their target.
func heading(group []Event) string {
	e := group[0]
	label := eventLabels[e.Type]
	switch {
	case e.Target == "":
		return label + ": " + e.Task
	case e.Code != "":
		return fmt.Sprintf("%s: %s on %s (task %s)", label, e.Code, listTargets(group, maxTargets), e.Task)
	}
	return fmt.Sprintf("%s: task %s on %s", label, e.Task, listTargets(group, maxTargets))
}

// paragraph describes events that differ only in their target, with the details of the
// first.
func paragraph(group []Event, config policies.Channel) string {
	e := group[0]
	lines := []string{heading(group), e.Text}
	if slices.ContainsFunc(group, func(other Event) bool { return other.Text != e.Text }) {
		lines[1] = "On " + e.Target + ": " + strings.TrimPrefix(e.Text, e.Target+": ")
	}
	if entry, ok := finding.Lookup(finding.Code(e.Code)); ok && e.Type != policies.OnRecovery {
		lines = append(lines, "What to do: "+entry.Remedy)
	}
	if !e.Time.IsZero() {
		when := "Time: " + formatTime(e.Time, config)
		if !e.Since.IsZero() {
			when += "; first seen " + formatTime(e.Since, config)
		}
		lines = append(lines, when)
	}
	switch {
	case e.Run != "":
		lines = append(lines, "Details: mqhk history "+e.Run)
	case e.Target == "" && e.Type == policies.OnFailure:
		lines = append(lines, "Details: mqhk policy validate")
	}
	return strings.Join(lines, "\n  ")
}

// remainder describes the events of one type that have no paragraph. It names their codes,
// so that many harmless warnings cannot hide a file system that is filling.
func remainder(events []Event) string {
	text := fmt.Sprintf("%s: %s more on %s", eventLabels[events[0].Type], humanize.Comma(len(events)), listTargets(events, maxTargets))
	if events[0].Code != "" {
		text += "\n  Findings: " + excerpt(strings.Join(repeat.Distinct(events, func(e Event) string { return e.Code }), ", "))
	}
	return text + "\n  Details: mqhk status"
}

func formatTime(t time.Time, config policies.Channel) string {
	if zone, err := time.LoadLocation(config.Timezone); err == nil {
		t = t.In(zone)
	}
	return t.Format("2006-01-02 15:04 MST")
}

// excerpt returns untrusted text as one printable line of limited length.
func excerpt(text string) string {
	text = report.Printable(strings.ReplaceAll(strings.TrimSpace(text), "\n", "; "))
	if len(text) > maxExcerpt {
		return text[:maxExcerpt] + "..."
	}
	return text
}

// attachReports adds the HTML reports of the first events. It leaves out a run that could
// not be recorded.
func (m *Message) attachReports(ctx context.Context, l *ledger.Ledger) error {
	type runOnTarget struct{ run, target string }
	recorded := slices.DeleteFunc(slices.Clone(m.Events), func(e Event) bool { return e.Run == "" })
	runs := repeat.Distinct(recorded, func(e Event) runOnTarget { return runOnTarget{e.Run, e.Target} })
	size := 0
	for _, r := range runs[:min(len(runs), maxReports)] {
		rec, err := l.Run(ctx, r.run)
		if errors.Is(err, ledger.ErrNoRun) {
			continue
		}
		var page bytes.Buffer
		if err == nil {
			err = report.Write(&page, rec.Only(r.target), report.Options{Format: report.HTML})
		}
		if err != nil {
			return err
		}
		if size+page.Len() <= maxReportSize {
			size += page.Len()
			m.reports = append(m.reports, attachment{fmt.Sprintf("mqhk-%s-%s.html", r.target, r.run), page.Bytes()})
		}
	}
	return nil
}
