package nights

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/web"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const nightsUnderAgent = 4

func TestAgentNights(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	checked := newTally(t, "JSON report", "text report", "verbose report", "markdown report", "html report",
		"history", "history deletions", "status", "summary", "dashboard", "metrics", "resolved")
	for _, number := range siteNumbers(t, []int{1, 2, 5, 6, 7, 10, 13, smallBSDSSite}, 60) {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			t.Parallel()
			r := testrun.Rand(number)
			d := drawDesign(number, r)
			d.hasAgent = true
			s := newSite(t, d, r, checked)
			(&agent{site: s, calls: make(chan func())}).play()
			s.checkHistory()
			s.checkSummary()
			s.stopIfWrong(nightsUnderAgent)
		})
	}
}

// agent plays a site as mqhk sim advance --agent does, with one agent for all nights.
type agent struct {
	*site
	calls     chan func() // see call
	dashboard http.Handler
	applies   []bookedRun // those of the log and of diagnostic files, since the last morning
}

func (a *agent) play() {
	start := a.status().Time
	simulation := mqhktest.AgentSimulation{
		App: a.app(), Estate: a.path("estate"), Until: start.Add(nightsUnderAgent*24*time.Hour + time.Minute),
		OnStart:     a.attach,
		OnRun:       func(daemon.ScheduledRun, record.Record) error { return nil },
		SkipWatches: !testrun.Nightly(), // a day has 288 for each target
	}
	for day := range nightsUnderAgent {
		chores := a.chores(day)
		if a.isTight {
			chores = append(chores, chore{19, a.tightenDisk}, chore{23, func() { a.limitDisk("none") }})
		}
		chores = append(chores, chore{24, func() { a.checkMorning(day + 1) }})
		slices.SortStableFunc(chores, func(x, y chore) int { return x.hour - y.hour })
		for _, c := range chores {
			at := start.Add(time.Duration(day*24+c.hour) * time.Hour)
			simulation.Jobs = append(simulation.Jobs, mqhktest.ExternalJob{At: at, Run: func(context.Context) error { return a.call(c.do) }})
		}
	}
	a.note("# the agent runs for %d days", nightsUnderAgent)
	var err error
	var running sync.WaitGroup
	a.t.Cleanup(running.Wait)
	running.Go(func() {
		err = simulation.Run(a.t.Context())
		close(a.calls)
	})
	for f := range a.calls {
		f()
	}
	a.check(err)
}

// call lets the test's goroutine run f, because no goroutine of the agent may stop the test. It returns
// an error if f has done so.
func (a *agent) call(f func()) error {
	done := make(chan struct{})
	ctx := a.t.Context()
	select {
	case a.calls <- func() { f(); close(done) }:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// attach lists the files before and after each run of the agent, and opens its dashboard.
func (a *agent) attach(d *daemon.Daemon) {
	a.dashboard = web.NewHandler(a.t.Context(), d, metrics.Handler(d))
	d.Status(a.t.Context()) // a real agent does this when it starts, and its counters begin then
	run := d.Run
	d.Run = func(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
		var before files
		if err := a.call(func() { before = a.listFiles() }); err != nil {
			return record.Record{}, err
		}
		rec, err := run(ctx, scheduled)
		if err != nil || len(rec.Targets) == 0 {
			return rec, err
		}
		_, err = d.Ledger().Run(ctx, rec.Run.ID)
		if scheduled.Kind == daemon.Recheck && errors.Is(err, ledger.ErrNoRun) {
			return rec, nil // a recheck that finds nothing new is not recorded, so no view shows it
		}
		return rec, a.call(func() { a.bookRun(rec, before) })
	}
}

func (a *agent) bookRun(rec record.Record, before files) {
	text, err := json.Marshal(rec)
	a.check(err)
	var r report
	a.decode(string(text), &r)
	booked := a.book(r, before, a.listFiles())
	if !r.DryRun && (r.Targets[0].managesLog() || r.Targets[0].Task == "diagnostics") {
		a.applies = append(a.applies, booked)
	}
}

// checkMorning compares all views with the books, after the runs of a night.
func (a *agent) checkMorning(night int) {
	for _, run := range a.applies {
		a.checkReports(run)
	}
	a.checkStatus()
	a.checkDashboard(a.dashboard, a.applies)
	a.checkMetrics(a.dashboard)
	a.applies = nil
	a.stopIfWrong(night)
}

func (s *site) app() *mqhktest.App {
	app := mqhktest.NewApp()
	app.ConfigPath = s.path("mqhk.d")
	app.StateDir = s.path("state")
	return app
}
