package simcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/humanize"
)

// agentResult is the output of sim advance --agent.
type agentResult struct {
	Time  time.Time    `json:"time"`
	Tasks []taskTotals `json:"tasks"` // in the order of their first runs
}

// taskTotals adds up the scheduled runs of one task.
type taskTotals struct {
	Task         string   `json:"task"`
	Mode         string   `json:"mode"`
	Runs         int      `json:"runs"`
	Skipped      int      `json:"skipped"` // locked or already performed by another run; not included in Runs
	Failed       int      `json:"failed"`
	Error        string   `json:"error,omitempty"` // of the first failed run
	Deleted      int      `json:"deleted"`         // log segments
	DeletedFiles int      `json:"files_deleted"`
	BytesFreed   int64    `json:"bytes_freed"`
	Findings     []string `json:"findings"` // codes of warnings and critical findings
}

// advanceWithAgent advances the clock while the agent runs the configured schedules.
func (a *app) advanceWithAgent(ctx context.Context, args []string, until string) error {
	var start time.Time
	var duration time.Duration
	err := a.viewEstate(ctx, func(e *sim.Estate) (err error) {
		start = e.Now()
		duration, err = parseAdvance(e, args, until)
		return err
	})
	if err != nil {
		return err
	}
	result, err := a.simulateAgent(ctx, start, duration)
	if err != nil {
		return err
	}
	if err := a.PrintText(result, result.writeText); err != nil {
		return err
	}
	var failures []error
	for _, t := range result.Tasks {
		if t.Failed > 0 {
			failures = append(failures, fmt.Errorf("task %s: %d of %s failed; first error: %s", t.Task, t.Failed, humanize.Count(t.Runs, "run"), t.Error))
		}
	}
	return withExitCode(errors.Join(failures...))
}

func (a *app) simulateAgent(ctx context.Context, start time.Time, duration time.Duration) (agentResult, error) {
	update, stop := a.showProgress(start, duration)
	defer stop()
	// The agent would log several lines for each simulated hour. The result summarizes them.
	silent := cliutil.NewApp(a.Build, a.Stdout, a.Stderr)
	silent.ConfigPath = a.ConfigPath
	silent.StateDir = a.StateDir
	result := agentResult{Tasks: []taskTotals{}}
	simulation := AgentSimulation{App: silent, Estate: a.dir, Until: start.Add(duration)}
	simulation.OnRun = func(scheduled daemon.ScheduledRun, rec record.Record) error {
		update(simulation.now)
		result.add(scheduled, rec)
		return nil
	}
	err := a.viewEstate(ctx, func(e *sim.Estate) error {
		simulation.addBackupJobs(e)
		return nil
	})
	if err == nil {
		err = simulation.Run(ctx)
	}
	result.Time = simulation.now
	return result, err
}

func (r *agentResult) add(scheduled daemon.ScheduledRun, rec record.Record) {
	task := scheduled.Task
	name := task.Name
	switch {
	case task.IsBlackoutDryRun():
		name += " (blackout)"
	case scheduled.Kind != "":
		name += " (" + string(scheduled.Kind) + ")"
	case rec.Run.Trigger != "":
		name = ledger.TriggeredName(name)
	}
	i := slices.IndexFunc(r.Tasks, func(t taskTotals) bool { return t.Task == name && t.Mode == string(task.Settings.Mode) })
	if i < 0 {
		i = len(r.Tasks)
		r.Tasks = append(r.Tasks, taskTotals{Task: name, Mode: string(task.Settings.Mode), Findings: []string{}})
	}
	totals := &r.Tasks[i]
	if rec.Run.Outcome == record.NotRun {
		totals.Skipped++
		return
	}
	summary := history.CountActions(rec)
	totals.Runs++
	totals.Deleted += summary.DeletedSegments()
	totals.DeletedFiles += summary.DeletedFiles
	totals.BytesFreed += summary.BytesFreed
	for _, target := range rec.Targets {
		for _, f := range monitor.OfTasks(rec.DryRun, target).Findings {
			if f.Severity > finding.Info && !slices.Contains(totals.Findings, string(f.Code)) {
				totals.Findings = append(totals.Findings, string(f.Code))
			}
		}
	}
	if failure := RunFailure(rec); failure != "" && scheduled.Kind != daemon.Recheck { // it only repeats a known problem
		totals.Failed++
		if totals.Error == "" {
			totals.Error = failure
		}
	}
}

// RunFailure returns why a run failed, or "" if it did not.
func RunFailure(rec record.Record) string {
	for _, target := range rec.Targets {
		for _, f := range monitor.OfTasks(rec.DryRun, target).Findings {
			if monitor.IsFailure(f) {
				return target.Name + ": " + f.Message
			}
		}
	}
	if rec.Run.Outcome == record.Failed {
		return "see mqhk history " + rec.Run.ID
	}
	return ""
}

func (r agentResult) writeText(out *cliutil.Text) {
	out.Printf("Simulated time: %s\n", r.Time.Format("2006-01-02 15:04:05 MST"))
	if len(r.Tasks) == 0 {
		out.Printf("No scheduled run was due.\n")
		return
	}
	var table cliutil.Table
	table.Row("TASK", "MODE", "RUNS", "FAILED", "DELETED", "FREED", "FINDINGS")
	for _, t := range r.Tasks {
		table.Row(t.Task, t.Mode, t.Runs, t.Failed, t.Deleted, humanize.Bytes(t.BytesFreed), strings.Join(t.Findings, ", "))
		if t.DeletedFiles > 0 {
			table.Detailf("%s deleted", humanize.Count(t.DeletedFiles, "other file"))
		}
		if t.Skipped > 0 {
			table.Detailf("%s skipped: locked or already performed by another run", humanize.Count(t.Skipped, "run"))
		}
	}
	out.Table(&table)
}
