package web

import (
	"cmp"
	"context"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	defaultLimit = 50  // targets or runs in one response
	maxLimit     = 500 // for the query parameter "limit"
	runsPerTask  = 5   // on the page of a target
)

// intParameter returns a query parameter, or fallback if it is absent.
func intParameter(r *http.Request, name string, fallback, minimum, maximum int) (int, error) {
	text := r.FormValue(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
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

// status returns the health of the fleet, also if the ledger does not answer.
func (h *handler) status(r *http.Request) fleet.Status {
	ctx, cancel := context.WithTimeout(r.Context(), statusTimeout)
	defer cancel()
	return h.daemon.Status(ctx)
}

// targetSummary is a row of the fleet page, and the top of the target's page.
type targetSummary struct {
	*fleet.Target
	LastRun          time.Time      `json:"last_run,omitzero"`
	SimulatedLastRun time.Time      `json:"-"`
	LogBytes         int64          `json:"log_bytes"`
	MigratedBytes    int64          `json:"log_migrated_bytes,omitzero"`
	Disk             *disk.Space    `json:"disk,omitempty"` // the file system or ASP of the log
	Holds            []service.Hold `json:"holds"`          // only active ones; nil if they could not be read
}

// HoldsKnown reports whether the holds could be read.
func (s targetSummary) HoldsKnown() bool { return s.Holds != nil }

// summarize returns the part of the summary that needs no ledger.
func summarize(t *fleet.Target) targetSummary {
	s := targetSummary{Target: t, Disk: t.LogSpace, LogBytes: t.LastLog.LogBytes, MigratedBytes: t.LastLog.MigratedBytes}
	if t.LastRun != nil {
		s.LastRun = t.LastRun.Finished
		s.SimulatedLastRun = t.LastRun.SimulatedAt
	}
	return s
}

// complete reads the rest of a summary from the ledger.
func (h *handler) complete(ctx context.Context, s *targetSummary) error {
	holds, err := h.daemon.ActiveHolds(ctx, s.Name)
	s.Holds = holds
	return err
}

// fleetData is the status with one page of its targets.
type fleetData struct {
	fleet.Status
	Targets   []targetSummary       `json:"targets"`
	Total     int                   `json:"total"`   // number of targets, whatever the query
	Counts    map[monitor.State]int `json:"counts"`  // likewise, by state
	Simulated int                   `json:"-"`       // likewise, those that are simulated
	Matched   int                   `json:"matched"` // number of targets that match the query
	Offset    int                   `json:"offset"`
	Previous  string                `json:"previous,omitempty"` // URLs of the adjacent pages
	Next      string                `json:"next,omitempty"`
	Search    string                `json:"-"` // the parameter "q"
	Filter    monitor.State         `json:"-"` // the parameter "state"
	Filters   []stateFilter         `json:"-"`
}

// stateFilter is a link to the targets in one state, among those that the search has found.
type stateFilter struct {
	State monitor.State // empty for all
	Count int
	URL   string
}

// stateFilters returns a filter for all targets, and one for each state that any target has.
func stateFilters(targets []*fleet.Target, search string) []stateFilter {
	var filters []stateFilter
	for _, state := range append([]monitor.State{""}, monitor.States...) {
		hasState := func(t *fleet.Target) bool { return state == "" || t.State == state }
		if !slices.ContainsFunc(targets, hasState) {
			continue
		}
		query := url.Values{"q": {search}, "state": {string(state)}}
		maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
		filter := stateFilter{State: state, URL: strings.TrimSuffix("/?"+query.Encode(), "?")}
		for _, t := range targets {
			if hasState(t) && isFound(t, search) {
				filter.Count++
			}
		}
		filters = append(filters, filter)
	}
	return filters
}

// isFound reports whether the name of a target, or of one of its queue managers, contains search. Case is ignored.
func isFound(t *fleet.Target, search string) bool {
	contains := func(name string) bool { return strings.Contains(strings.ToUpper(name), strings.ToUpper(search)) }
	return contains(t.Name) || slices.ContainsFunc(t.Managers, contains)
}

func (h *handler) fleet(r *http.Request) (data fleetData, err error) {
	search := strings.TrimSpace(r.FormValue("q"))
	state := monitor.State(r.FormValue("state"))
	if state != "" && !slices.Contains(monitor.States, state) {
		return data, errorf(http.StatusBadRequest, `the parameter "state" must be one of %v`, monitor.States)
	}
	limit, err := intParameter(r, "limit", defaultLimit, 1, maxLimit)
	if err != nil {
		return data, err
	}
	offset, err := intParameter(r, "offset", 0, 0, math.MaxInt32)
	if err != nil {
		return data, err
	}
	data = fleetData{Status: h.status(r), Counts: map[monitor.State]int{}, Offset: offset, Search: search, Filter: state}
	data.Filters = stateFilters(data.Status.Targets, search)
	page := []targetSummary{}
	for _, t := range data.Status.Targets {
		data.Counts[t.State]++
		if t.Simulated {
			data.Simulated++
		}
		if state != "" && t.State != state || !isFound(t, search) {
			continue
		}
		data.Matched++
		if data.Matched > offset && len(page) < limit {
			page = append(page, summarize(t))
		}
	}
	data.Total = len(data.Status.Targets)
	data.Targets = page
	// Only the targets on this page cost queries. The page is useful without their results.
	for i := 0; i < len(page) && data.Err == nil; i++ {
		if err := h.complete(r.Context(), &page[i]); err != nil {
			h.daemon.Log.Warn("cannot read the holds and disk history", "target", page[i].Name, "err", err)
			break
		}
	}
	if offset > 0 {
		data.Previous = withParameter(r, "offset", strconv.Itoa(max(offset-limit, 0)))
	}
	if offset+limit < data.Matched {
		data.Next = withParameter(r, "offset", strconv.Itoa(offset+limit))
	}
	return data, nil
}

type targetData struct {
	targetSummary
	restoreData
	Findings         fleet.Findings       `json:"findings"` // also the informational ones
	Info             []fleet.Finding      `json:"-"`
	Probes           []record.Object      `json:"probes,omitempty"`        // of the FDC files
	Configuration    []record.Object      `json:"configuration,omitempty"` // its latest backup and changes
	ConfigurationRun string               `json:"-"`
	Graphs           []chart.Graph        `json:"-"`
	Runs             []*fleet.Run         `json:"runs"`      // the latest of each task, newest first
	NextRuns         map[string]time.Time `json:"next_runs"` // by task
	Notices          []fleet.Finding      `json:"-"`         // the findings about the agent
}

func (h *handler) target(r *http.Request) (data targetData, err error) {
	name := r.PathValue("name")
	status := h.status(r)
	if status.Err != nil {
		return data, status.Err
	}
	i := slices.IndexFunc(status.Targets, func(t *fleet.Target) bool { return t.Name == name })
	if i < 0 {
		return data, errorf(http.StatusNotFound, "target %q is not in this agent's configuration", name)
	}
	data = targetData{targetSummary: summarize(status.Targets[i]), Runs: []*fleet.Run{}, NextRuns: map[string]time.Time{}, Notices: status.Findings}
	for _, task := range data.Tasks {
		runs, err := fleet.LatestRuns(r.Context(), h.daemon.Ledger(), name, task.Name, runsPerTask)
		if err != nil {
			return data, err
		}
		if len(runs) == 0 {
			continue
		}
		data.Runs = append(data.Runs, runs...)
		data.Info = append(data.Info, runs[0].Info...)
		for _, o := range runs[0].Objects {
			switch o.Kind {
			case sdk.ObjectProbe:
				data.Probes = append(data.Probes, o)
			case sdk.ObjectConfiguration, sdk.ObjectChange:
				data.Configuration = append(data.Configuration, o)
				data.ConfigurationRun = runs[0].ID
			}
		}
	}
	for _, task := range data.OtherTasks {
		runs, err := fleet.LatestRuns(r.Context(), h.daemon.Ledger(), name, task, runsPerTask)
		if err != nil {
			return data, err
		}
		data.Runs = append(data.Runs, runs...)
	}
	data.Info = fleet.Group(data.Info)
	data.Findings = append(slices.Clone(data.Target.Findings), data.Info...)
	slices.SortStableFunc(data.Runs, func(a, b *fleet.Run) int { return cmp.Compare(b.ID, a.ID) })
	for _, task := range h.daemon.Tasks() {
		isShown := slices.ContainsFunc(data.Tasks, func(t fleet.Task) bool { return t.Name == task.Name && t.Mode == task.Settings.Mode })
		if next := task.Upcoming(time.Now(), 1); len(next) > 0 && isShown {
			data.NextRuns[task.Name] = next[0].Start
		}
	}
	if err := h.complete(r.Context(), &data.targetSummary); err != nil {
		return data, err
	}
	data.restoreData = h.restorable(r.Context(), data.Target, data.Runs)
	data.Graphs, err = h.graphs(r.Context(), data.targetSummary, data.Runs)
	return data, err
}

type runsData struct {
	Runs   []history.Run `json:"runs"`
	Rows   []history.Row `json:"-"`              // instead of Runs, for the page
	AllURL string        `json:"-"`              // of the same page without folded rows
	IsAll  bool          `json:"-"`              // the parameter "all"
	Next   string        `json:"next,omitempty"` // URL of the older runs
	Search string        `json:"-"`              // the parameter "target"
	Filter ledger.Filter `json:"-"`
}

// RunURL returns the link to a run. It leads to the part about the target for which the runs are listed.
func (d runsData) RunURL(r history.Row) string {
	path := "/runs/" + url.PathEscape(r.ID)
	if names := d.Filter.TargetNames(); len(names) > 0 {
		return path + "?" + url.Values{"target": names}.Encode()
	}
	return path
}

// findTargets returns the names of the targets that a search for runs means. A whole name selects
// only its target. The name may also be that of a target which is no longer configured.
func findTargets(targets []*fleet.Target, search string) []string {
	var named, found []string
	for _, t := range targets {
		switch {
		case t.Name == search:
			return []string{search}
		case strings.EqualFold(t.Name, search):
			named = append(named, t.Name)
		case slices.ContainsFunc(t.Managers, func(name string) bool { return strings.EqualFold(name, search) }):
			found = append(found, t.Name)
		}
	}
	switch {
	case len(named) > 0:
		return named
	case len(found) > 0:
		return found
	}
	return []string{search}
}

// runs returns every run, because programs expect that.
func (h *handler) runs(r *http.Request) (runsData, error) {
	data, err := h.listRuns(r, history.EveryRun)
	data.Runs = []history.Run{}
	for _, row := range data.Rows {
		data.Runs = append(data.Runs, row.Run)
	}
	return data, err
}

// runsPage folds the routine runs, unless the parameter "all" is set.
func (h *handler) runsPage(r *http.Request) (runsData, error) {
	if r.FormValue("all") != "" {
		return h.listRuns(r, history.EveryRun)
	}
	return h.listRuns(r, history.Folded)
}

func (h *handler) listRuns(r *http.Request, view history.View) (data runsData, err error) {
	limit, err := intParameter(r, "limit", defaultLimit, 1, maxLimit)
	if err != nil {
		return data, err
	}
	l := h.daemon.Ledger()
	if l == nil {
		return data, daemon.ErrNoLedger
	}
	data.AllURL = withParameter(r, "all", "1")
	data.IsAll = view == history.EveryRun
	data.Filter = ledger.Filter{Before: r.FormValue("before"), Limit: limit}
	data.Search = strings.TrimSpace(r.FormValue("target"))
	if data.Search != "" {
		data.Filter.MoreTargets = findTargets(h.status(r).Targets, data.Search)
	}
	list, err := history.List(r.Context(), l, data.Filter, view)
	data.Rows = list.Rows
	if list.Before != "" {
		data.Next = withParameter(r, "before", list.Before)
	}
	return data, err
}

// run returns the record of a run, or its part about the parameter "target", which may be repeated.
func (h *handler) run(r *http.Request) (record.Record, error) {
	l := h.daemon.Ledger()
	if l == nil {
		return record.Record{}, daemon.ErrNoLedger
	}
	rec, err := l.RunSoFar(r.Context(), r.PathValue("id"))
	if target := r.FormValue("target"); err == nil && target != "" {
		rec = rec.Only(r.Form["target"]...)
		if len(rec.Targets)+len(rec.Run.Skipped) == 0 {
			return rec, errorf(http.StatusNotFound, "run %s does not include target %q", rec.Run.ID, target)
		}
	}
	report.Normalize(&rec)
	return rec, err
}

func targetURL(name string) string { return "/targets/" + url.PathEscape(name) }
