package web

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/notify"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
)

// This file reads the data that the pages and the API share. The JSON names are stable.

const (
	defaultLimit = 50  // targets or runs in one response
	maxLimit     = 500 // for the query parameter "limit"
)

// intParameter returns a query parameter, or fallback if it is absent.
func intParameter(r *http.Request, name string, fallback, minimum, maximum int) (int, error) {
	n, err := strconv.Atoi(cmp.Or(r.FormValue(name), strconv.Itoa(fallback)))
	if err != nil || n < minimum || n > maximum {
		return 0, errorf(http.StatusBadRequest, "the parameter %q must be a number from %d to %d", name, minimum, maximum)
	}
	return n, nil
}

// withParameter returns the request's path and query with one parameter replaced.
func withParameter(r *http.Request, name, value string) string {
	query := r.URL.Query()
	query.Set(name, value)
	return r.URL.Path + "?" + query.Encode()
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// agentStatus says whether the data on a page may be out of date.
type agentStatus struct {
	ConfigLoaded time.Time `json:"config_loaded"`
	ConfigError  string    `json:"config_error,omitempty"` // why the last reload failed
	LedgerError  string    `json:"ledger_error,omitempty"` // if set, the state is the last known one
}

func (h *handler) status(ledgerErr error) agentStatus {
	config := h.daemon.ConfigStatus()
	return agentStatus{config.LoadedAt.UTC(), errorText(config.Err), errorText(ledgerErr)}
}

type fleetData struct {
	agentStatus
	Agents []ledger.Agent `json:"agents"`
	// FailedChannels are the notification channels whose last message was not delivered.
	FailedChannels []string `json:"failed_channels,omitempty"`
	daemon.FleetPage
	Previous string            `json:"previous,omitempty"` // URLs of the adjacent pages
	Next     string            `json:"next,omitempty"`
	Query    daemon.FleetQuery `json:"-"`
}

func (h *handler) fleet(r *http.Request) (data fleetData, err error) {
	q := daemon.FleetQuery{Name: r.FormValue("q"), Health: daemon.Health(r.FormValue("health"))}
	if q.Health != "" && !slices.Contains(daemon.Healths, q.Health) {
		return data, errorf(http.StatusBadRequest, `the parameter "health" must be one of %v`, daemon.Healths)
	}
	if q.Limit, err = intParameter(r, "limit", defaultLimit, 1, maxLimit); err != nil {
		return data, err
	}
	if q.Offset, err = intParameter(r, "offset", 0, 0, math.MaxInt32); err != nil {
		return data, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	agents, agentsErr := h.daemon.Ledger().Agents(ctx)
	alarms, alarmsErr := h.daemon.Ledger().Alarms(ctx)
	page, err := h.fleetState.Page(ctx, q)
	if !page.Loaded && agentsErr == nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = nil // the ledger works, but takes longer to read than one request
	}
	data = fleetData{agentStatus: h.status(cmp.Or(err, agentsErr, alarmsErr)), Agents: append([]ledger.Agent{}, agents...), FleetPage: page, Query: q}
	for _, alarm := range alarms {
		if channel, ok := strings.CutPrefix(alarm.Command, notify.AlarmName("")); ok {
			data.FailedChannels = append(data.FailedChannels, channel)
		}
	}
	if page.Offset > 0 {
		data.Previous = withParameter(r, "offset", strconv.Itoa(max(page.Offset-q.Limit, 0)))
	}
	if end := page.Offset + len(page.Targets); end < page.Matched {
		data.Next = withParameter(r, "offset", strconv.Itoa(end))
	}
	return data, nil
}

type targetData struct {
	agentStatus
	*daemon.FleetTarget
	Holds []service.Hold `json:"holds"` // only active ones
}

// target returns the target that the path or the parameter "target" names.
func (h *handler) target(r *http.Request) (targetData, error) {
	name := cmp.Or(r.PathValue("name"), r.FormValue("target"))
	if name == "" {
		return targetData{}, errorf(http.StatusBadRequest, `the parameter "target" is required`)
	}
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	target, err := h.fleetState.Target(ctx, name)
	if target == nil {
		return targetData{}, errorf(http.StatusNotFound, "target %q is not in this agent's configuration, or is on another host that does not share the ledger", name)
	}
	holds, holdsErr := h.daemon.ActiveHolds(ctx, name)
	return targetData{h.status(cmp.Or(err, holdsErr)), target, holds}, nil
}

type trendsData struct {
	Target string         `json:"target"`
	Tasks  []daemon.Trend `json:"tasks"`
}

func (h *handler) trends(r *http.Request) (trendsData, error) {
	page, err := h.targetWithTrends(r)
	if err != nil {
		return trendsData{}, err
	}
	return trendsData{page.Name, page.Trends}, nil
}

type targetPage struct {
	targetData
	Trends []daemon.Trend
}

func (h *handler) targetWithTrends(r *http.Request) (page targetPage, err error) {
	limit, err := intParameter(r, "limit", defaultLimit, 1, maxLimit)
	if err != nil {
		return page, err
	}
	if page.targetData, err = h.target(r); err != nil {
		return page, err
	}
	page.Trends, err = h.daemon.Trends(r.Context(), page.FleetTarget, limit)
	return page, err
}

type runsData struct {
	Runs   []service.RunSummary `json:"runs"`
	Next   string               `json:"next,omitempty"` // URL of the older runs
	Filter ledger.Filter        `json:"-"`
}

func (h *handler) runs(r *http.Request) (data runsData, err error) {
	limit, err := intParameter(r, "limit", defaultLimit, 1, maxLimit)
	if err != nil {
		return data, err
	}
	// One more run shows whether there is another page.
	data.Filter = ledger.Filter{Target: r.FormValue("target"), Before: r.FormValue("before"), Limit: limit + 1}
	data.Runs, err = h.daemon.Runs(r.Context(), data.Filter)
	// A target that was removed from the configuration still has its runs.
	if err == nil && len(data.Runs) == 0 && data.Filter.Target != "" && data.Filter.Before == "" {
		_, err = h.target(r)
	}
	if len(data.Runs) > limit {
		data.Runs = data.Runs[:limit]
		data.Next = withParameter(r, "before", data.Runs[limit-1].ID)
	}
	return data, err
}

// run returns the record of a run, or its part about the parameter "target".
func (h *handler) run(r *http.Request) (record.Record, error) {
	rec, err := h.daemon.Ledger().RunSoFar(r.Context(), r.PathValue("id"))
	if target := r.FormValue("target"); err == nil && target != "" {
		if rec = rec.Only(target); len(rec.Targets)+len(rec.Run.Skipped) == 0 {
			return rec, errorf(http.StatusNotFound, "run %s does not include target %q", rec.Run.ID, target)
		}
	}
	report.Normalize(&rec)
	return rec, err
}

type runReport struct {
	record  record.Record
	options report.Options
}

func (h *handler) runReport(r *http.Request) (runReport, error) {
	rec, err := h.run(r)
	if err != nil {
		return runReport{}, err
	}
	options := report.Options{Format: report.HTML, Links: []report.Link{{Text: "Fleet", URL: "/"}, {Text: "Runs", URL: "/runs"}}}
	if t := rec.Targets; len(t) > 0 && !slices.ContainsFunc(t, func(other record.Target) bool { return other.Name != t[0].Name }) {
		options.Links[1] = report.Link{Text: t[0].Name, URL: targetURL(t[0].Name)}
	}
	return runReport{rec, options}, nil
}

func targetURL(name string) string { return "/targets/" + url.PathEscape(name) }

type upcomingData struct {
	agentStatus
	daemon.UpcomingRuns
}

func (h *handler) upcoming(r *http.Request) (upcomingData, error) {
	count, err := intParameter(r, "limit", 3, 1, maxLimit)
	if err != nil {
		return upcomingData{}, err
	}
	runs, err := h.daemon.UpcomingRuns(time.Now().UTC(), count)
	return upcomingData{h.status(nil), runs}, err
}
