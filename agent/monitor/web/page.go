package web

import (
	"cmp"
	_ "embed" // for the templates and assets
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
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
		"healths":    func() []daemon.Health { return daemon.Healths },
		"time":       formatTime,
		"duration":   formatDuration,
		"bytes":      humanize.Bytes,
		"comma":      humanize.Comma[int],
		"count":      humanize.Count[int],
		"add":        func(a, b int) int { return a + b },
		"join":       func(items []string) string { return strings.Join(items, ", ") },
		"platform":   func(name string) string { return mq.Platform(name).DisplayName() },
		"targetURL":  targetURL,
		"pathEscape": url.PathEscape,
		"graphs":     trendGraphs,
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
	send(w, status, htmlType, report.EscapeLines(page.String()))
	return nil
}

func writeReport(w http.ResponseWriter, r runReport) error {
	var page strings.Builder
	if err := report.Write(&page, r.record, r.options); err != nil {
		return err
	}
	w.Header().Set("Content-Security-Policy", report.SecurityPolicy()+noFraming)
	send(w, http.StatusOK, htmlType, page.String())
	return nil
}

// badge is the data of the report's template "badge".
type badge struct{ Text, Tone string }

// newBadge accepts a [daemon.Health], the outcome of a run, or the state of an agent.
func newBadge(status any) badge {
	text, ok := status.(string)
	if !ok {
		text = string(status.(daemon.Health))
	}
	b := badge{Text: strings.ReplaceAll(text, "-", " "), Tone: "dim"}
	switch status {
	case daemon.HealthOK, run.Done, ledger.AgentRunning:
		b.Tone = "good"
	case daemon.HealthOverdue, daemon.HealthWarning, run.Partial, run.Interrupted:
		b.Tone = "warn"
	case daemon.HealthFailed, daemon.HealthCritical, run.Failed, ledger.AgentLost:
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

// NeedAttention returns the number of targets that have a problem.
func (d fleetData) NeedAttention() int {
	return d.Totals.Targets - d.Totals.Health[daemon.HealthOK] - d.Totals.Health[daemon.HealthNeverRun]
}

// WorstClass returns the CSS class of the worst target's health.
func (d fleetData) WorstClass() string {
	i := slices.IndexFunc(daemon.Healths, func(h daemon.Health) bool { return d.Totals.Health[h] > 0 })
	if i < 0 {
		return ""
	}
	return newBadge(daemon.Healths[i]).Tone
}

// CountAgents returns the number of agents in a state.
func (d fleetData) CountAgents(state string) (n int) {
	for _, a := range d.Agents {
		if a.State == state {
			n++
		}
	}
	return n
}

// taskRun is a row of a target's run history.
type taskRun struct {
	Task string
	daemon.TrendRun
}

// LatestRuns returns the latest runs of all tasks, newest first.
func (p targetPage) LatestRuns() []taskRun {
	const shown = 15
	var runs []taskRun
	for _, trend := range p.Trends {
		for _, r := range trend.Runs {
			runs = append(runs, taskRun{trend.Task, r})
		}
	}
	slices.SortStableFunc(runs, func(a, b taskRun) int { return cmp.Compare(b.ID, a.ID) })
	return runs[:min(len(runs), shown)]
}

// upcomingRun is a row of the page of upcoming runs.
type upcomingRun struct {
	daemon.UpcomingRun
	Schedule *daemon.TaskSchedule
}

// InOrder returns the runs of all tasks, earliest first.
func (d upcomingData) InOrder() []upcomingRun {
	var runs []upcomingRun
	for i, task := range d.Tasks {
		for _, r := range task.Runs {
			runs = append(runs, upcomingRun{r, &d.Tasks[i]})
		}
	}
	slices.SortStableFunc(runs, func(a, b upcomingRun) int { return a.Starts.Compare(b.Starts) })
	return runs
}

// trendGraphs returns the charts of a task that have at least two values.
func trendGraphs(trend daemon.Trend) (graphs []chart.Graph) {
	size, freed := sdk.Chart{Title: "Log size", Unit: "B"}, sdk.Chart{Title: "Space freed", Unit: "B"}
	duration := sdk.Chart{Title: "Duration", Unit: "s"}
	for _, r := range slices.Backward(trend.Runs) {
		at := r.Started
		duration.Values = append(duration.Values, sdk.ChartValue{At: at, Value: r.Seconds})
		if r.LogBytes != nil {
			size.Values = append(size.Values, sdk.ChartValue{At: at, Value: float64(*r.LogBytes)})
		}
		if r.LogBytes != nil && r.Mode == "apply" || r.BytesFreed > 0 {
			freed.Values = append(freed.Values, sdk.ChartValue{At: at, Value: float64(r.BytesFreed)})
		}
	}
	for _, ch := range []sdk.Chart{scaleBytes(size), scaleBytes(freed), duration} {
		ch.Title += " (" + ch.Unit + ")"
		if graph, ok := chart.SeriesGraph(ch); ok && len(ch.Values) > 1 {
			graphs = append(graphs, graph)
		}
	}
	return graphs
}

// scaleBytes converts a chart to the largest binary unit that its values reach.
func scaleBytes(ch sdk.Chart) sdk.Chart {
	for _, unit := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if !slices.ContainsFunc(ch.Values, func(v sdk.ChartValue) bool { return v.Value >= 1024 }) {
			break
		}
		ch.Unit = unit
		for i := range ch.Values {
			ch.Values[i].Value /= 1024
		}
	}
	return ch
}
