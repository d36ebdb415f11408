package web

import (
	_ "embed" // for the templates and assets
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
)

var (
	//go:embed html/dashboard.tmpl
	pageTemplates string
	//go:embed html/dashboard.css
	styleSheet string
	//go:embed html/icon.svg
	icon string
)

// templates are those of the HTML report together with the dashboard's. They are parsed on
// first use, because every plugin process loads this package.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(report.ParseTemplates().Funcs(template.FuncMap{
		"status":     newBadge,
		"states":     func() []monitor.State { return monitor.States },
		"time":       formatTime,
		"agentTime":  formatAgentTime,
		"runTime":    formatRunTime,
		"duration":   formatDuration,
		"bytes":      humanize.Bytes,
		"comma":      humanize.Comma[int],
		"count":      humanize.Count[int],
		"add":        func(a, b int) int { return a + b },
		"join":       func(items []string) string { return strings.Join(items, ", ") },
		"targetURL":  targetURL,
		"pathEscape": url.PathEscape,
		"statusText": http.StatusText,
	}).Parse(pageTemplates))
})

const htmlType = "text/html; charset=utf-8"

func asPage[T any](name string) func(http.ResponseWriter, T) error {
	return func(w http.ResponseWriter, data T) error { return writePage(w, http.StatusOK, name, data) }
}

// writePage renders a template. As in the HTML report, control characters are escaped in
// the result, so that no field can be missed.
func writePage(w http.ResponseWriter, status int, name string, data any) error {
	var page strings.Builder
	if err := templates().ExecuteTemplate(&page, name, data); err != nil {
		return err
	}
	send(w, status, htmlType, plaintext.EscapeLines(page.String()))
	return nil
}

func writeReport(w http.ResponseWriter, rec record.Record) error {
	options := report.Options{Format: report.HTML, Verbose: true, Links: []report.Link{{Text: "Fleet", URL: "/"}, {Text: "Runs", URL: "/runs"}}}
	if t := rec.Targets; len(t) > 0 && !slices.ContainsFunc(t, func(other record.Target) bool { return other.Name != t[0].Name }) {
		options.Links[1] = report.Link{Text: t[0].Name, URL: targetURL(t[0].Name)}
	}
	var page strings.Builder
	if err := report.Write(&page, rec, options); err != nil {
		return err
	}
	w.Header().Set("Content-Security-Policy", report.SecurityPolicy()+noFraming)
	send(w, http.StatusOK, htmlType, page.String())
	return nil
}

// badge is the data of the report's template "badge".
type badge struct{ Text, Tone string }

// newBadge accepts a [monitor.State], a [monitor.PromiseState], a severity, the outcome of a run, or the state of an agent.
func newBadge(status any) badge {
	b := badge{Text: fmt.Sprint(status), Tone: "dim"}
	switch b.Text {
	case string(monitor.OK), string(monitor.Kept), string(record.Done), ledger.AgentRunning:
		b.Tone = "good"
	case string(monitor.Warning), string(monitor.Unproved), string(record.Partial), string(record.Interrupted):
		b.Tone = "warn"
	case string(monitor.Critical), string(monitor.Broken), string(record.Failed), ledger.AgentLost:
		b.Tone = "bad"
	}
	return b
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.UTC().Format("2006-01-02 15:04")
}

// formatAgentTime formats a time of the agent's clock. The simulator has a clock of its own, and
// the dates of two clocks cannot be compared, so beside simulated targets the result is an age.
func formatAgentTime(simulated bool, t time.Time) string {
	if simulated && !t.IsZero() {
		return humanize.Relative(t, time.Now())
	}
	return formatTime(t)
}

// formatRunTime formats the time of a run, by the simulator's clock if the run has recorded it.
func formatRunTime(simulated bool, t, simulatedAt time.Time) string {
	if simulated && !simulatedAt.IsZero() {
		return formatTime(simulatedAt)
	}
	return formatAgentTime(simulated, t)
}

// formatDuration returns the duration of a run, whose times are recorded in whole seconds.
func formatDuration(started, finished time.Time) string {
	switch d := finished.Sub(started).Round(time.Second); {
	case finished.IsZero():
		return "-"
	case d < time.Second:
		return "<1s"
	default:
		return d.String()
	}
}
