package notify

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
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

// eventTypes lists the types of event in the order in which a message shows them.
var eventTypes = []policies.Event{policies.OnCritical, policies.OnWarning, policies.OnResolved, policies.OnConfiguration}

// Limits on the size of a message. Chat services have lower ones; see [chatServices].
const (
	maxEvents       = 50 // of each type, in JSON
	maxParagraphs   = 4  // of each type, in Text
	maxTargets      = 5  // in a paragraph
	maxMessages     = 3  // in a paragraph
	maxExcerpt      = 500
	maxRemedy       = 700 // the longest of the catalog, with the longest names
	maxInstructions = 700 // for an edit; enough for the blocks of two instances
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

	paragraphs []string // of Text, without the last line
	overview   []string // a paragraph for each type of event, with only codes and targets
	reports    []attachment
	form       form
	refusal    string   // the receiver's reply to the next larger form, if any
	reached    []string // the recipients of an e-mail who got it in an earlier attempt
}

// Event is a finding, its end, or a change of a configuration.
type Event struct {
	Type policies.Event `json:"type"` // one of eventTypes
	fleet.Finding
	Since   time.Time `json:"since,omitzero"` // when the finding was first sent, if it was sent before
	Changes []Change  `json:"changes,omitempty"`
}

func newEvent(f fleet.Finding) Event {
	e := Event{Type: policies.Event(f.Severity.String()), Finding: excerptFinding(f)}
	for _, alike := range repeat.Group(f.Effects(), func(f fleet.Finding) finding.Code { return f.Code }) {
		e.Related = append(e.Related, excerptFinding(alike[0])) // one for each code limits the size
	}
	return e
}

func excerptFinding(f fleet.Finding) fleet.Finding {
	f.Code = finding.Code(excerpt(string(f.Code)))
	f.Object = excerpt(f.Object)
	f.Message = excerpt(f.Text(f.Target))
	instructions := escapeMarkup(plaintext.EscapeLines(f.Instructions.String()))
	if len(instructions) > maxInstructions { // a part of a block is invalid
		instructions = "`mqhk status` shows the edit."
	}
	f.Remedy = plaintext.Truncate(escapeMarkup(oneLine(f.Remedy)), maxRemedy)
	if instructions != "" {
		f.Remedy += "\n" + instructions
	}
	f.Instructions = nil
	f.Edit = finding.Edit{} // its texts are not escaped
	f.Related = nil
	return f
}

func newAlert(config policies.Channel, events []Event) Message {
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
		Schema: Schema, Type: messageType, Time: time.Now().Truncate(time.Second),
		Title: "mqhk: " + title, Counts: map[policies.Event]int{}, Events: []Event{},
	}
	m.Host, _ = os.Hostname() // only for display
	paragraphs := []string{m.Title}
	if intro != "" {
		paragraphs = append(paragraphs, intro)
	}
	// The events of a target stay in the order of mqhk status.
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.Target, b.Target) })
	for _, eventType := range eventTypes {
		ofType := slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Type != eventType })
		m.Counts[eventType] = len(ofType)
		m.Events = append(m.Events, ofType[:min(len(ofType), maxEvents)]...)
		groups := repeat.Group(ofType, func(e Event) [2]string { return [2]string{e.Task, string(e.Code)} })
		for _, group := range groups[:min(len(groups), maxParagraphs)] {
			paragraphs = append(paragraphs, paragraph(group, config))
		}
		if len(groups) > maxParagraphs {
			paragraphs = append(paragraphs, remainder(slices.Concat(groups[maxParagraphs:]...)))
		}
		if len(ofType) > 0 {
			m.overview = append(m.overview, listCodes(ofType, humanize.Comma(len(ofType))))
		}
	}
	if messageType == typeAlert && len(events) == 1 {
		paragraphs = paragraphs[1:] // the title is the heading of the paragraph
		paragraphs[0] = "mqhk: " + paragraphs[0]
	}
	return m.withText(paragraphs)
}

// withText returns m with a text that consists of the paragraphs and the name of the sender.
func (m Message) withText(paragraphs []string) Message {
	m.paragraphs = paragraphs
	m.Text = strings.Join(paragraphs, "\n\n") + "\n\nSent by mqhk on " + m.Host + ".\n"
	return m
}

// countEvents returns text such as "2 critical, 1 resolved".
func countEvents(events []Event) string {
	counts := map[policies.Event]int{}
	for _, e := range events {
		counts[e.Type]++
	}
	var parts []string
	for _, t := range eventTypes {
		switch n := counts[t]; {
		case n > 0 && t == policies.OnWarning:
			parts = append(parts, humanize.Count(n, "warning"))
		case n > 0 && t == policies.OnConfiguration:
			parts = append(parts, humanize.Count(n, "configuration change"))
		case n > 0:
			parts = append(parts, humanize.Comma(n)+" "+string(t))
		}
	}
	if len(parts) == 0 {
		return "no problems"
	}
	return strings.Join(parts, ", ")
}

// listTargets names up to limit targets of the events, and counts the others.
func listTargets(events []Event, limit int) string {
	names := slices.DeleteFunc(repeat.Distinct(events, func(e Event) string { return e.Target }), func(name string) bool { return name == "" })
	slices.Sort(names)
	if len(names) > limit {
		return fmt.Sprintf("%s and %s more", strings.Join(names[:limit], ", "), humanize.Comma(len(names)-limit))
	}
	return strings.Join(names, ", ")
}

// heading returns the first line for events with the same type, task and code.
func heading(group []Event) string {
	e := group[0]
	text := strings.ToUpper(string(e.Type)) + ": " + string(e.Code)
	if targets := listTargets(group, maxTargets); targets != "" {
		text += " on " + targets
	}
	if e.Task != "" {
		text += " (task " + e.Task + ")"
	}
	return text
}

// paragraph describes events with the same type, task and code.
func paragraph(group []Event, config policies.Channel) string {
	first := group[0]
	lines := []string{heading(group)}
	for _, e := range group[:min(len(group), maxMessages)] {
		if e.Target != "" && first.Target != group[len(group)-1].Target {
			e.Message = e.Target + ": " + e.Message
		}
		lines = append(lines, e.Message)
	}
	if len(group) > maxMessages {
		lines = append(lines, "and "+humanize.Comma(len(group)-maxMessages)+" more")
	}
	// A command names its target and object, so each message may have its own.
	for _, remedy := range repeat.Distinct(group[:min(len(group), maxMessages)], func(e Event) string { return e.Remedy }) {
		if remedy != "" {
			lines = append(lines, "What to do: "+remedy)
		}
	}
	var related []fleet.Finding
	for _, e := range group {
		related = append(related, e.Related...)
	}
	if len(related) > 0 {
		codes := repeat.Distinct(related, func(f fleet.Finding) string { return string(f.Code) })
		lines = append(lines, "Related: "+excerpt(strings.Join(codes, ", "))+" (see mqhk status)")
	}
	if !first.Since.IsZero() {
		lines = append(lines, "First seen: "+formatTime(first.Since, config))
	}
	if first.Run != "" {
		lines = append(lines, "Details: mqhk history "+first.Run)
	}
	return strings.Join(lines, "\n  ")
}

// remainder describes the events of one type that have no paragraph. It names their codes,
// so that many harmless warnings cannot hide a file system that is filling.
func remainder(events []Event) string {
	return listCodes(events, humanize.Comma(len(events))+" more") + "\n  Details: mqhk status"
}

// listCodes names the targets and codes of events of one type.
func listCodes(events []Event, count string) string {
	text := strings.ToUpper(string(events[0].Type)) + ": " + count
	if targets := listTargets(events, maxTargets); targets != "" {
		text += " on " + targets
	}
	codes := repeat.Distinct(events, func(e Event) string { return string(e.Code) })
	return text + "\n  Findings: " + excerpt(strings.Join(codes, ", "))
}

func formatTime(t time.Time, config policies.Channel) string {
	if zone, err := time.LoadLocation(config.Timezone); err == nil {
		t = t.In(zone)
	}
	return t.Format("2006-01-02 15:04 MST")
}

// excerpt returns untrusted text as one printable line of limited length, without chat markup.
func excerpt(text string) string { return plaintext.Truncate(escapeMarkup(oneLine(text)), maxExcerpt) }

func oneLine(text string) string {
	return plaintext.EscapeUTF8(strings.ReplaceAll(strings.TrimSpace(text), "\n", "; "))
}

// markup matches the start of what a chat service turns into a mention, a link, an image or a block
// of code. An @ within a word is left alone, as in the structure QS1@APP1.
var markup = lazyregexp.New(`<|\B@|_@|(?i:@(?:all|channel|everyone|here)\b)|\]\(|&#?\w+;|` + "`{3,}")

var markupEscaper = strings.NewReplacer("<", `\x3c`, "@", `\x40`, "]", `\x5d`, "&", `\x26`, "`", `\x60`)

// escapeMarkup is for every kind of channel, because commands and mail gateways forward to chat
// services too. Those have no escape in common, so it uses that of unprintable characters.
func escapeMarkup(text string) string {
	return markup.ReplaceAllStringFunc(text, markupEscaper.Replace)
}
