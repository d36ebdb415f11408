package agent

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/schedule"
)

// DefaultStopTimeout is how long a stopping agent waits for runs to end. It is below
// systemd's default TimeoutStopSec of 90 s, after which the process is killed.
const DefaultStop = /*rename:DefaultStop:DefaultStopTimeout*/ time.Minute

// Agent runs tasks on their schedules. All fields except StopTimeout are required.
type Agent struct {
	Tasks  []Task
	Ledger Ledger
	Run    Runner
	Log    *slog.Logger
	Clock  schedule.Clock
	// StopTimeout is how long Serve waits for runs to end after its context is cancelled.
	// 0 means DefaultStopTimeout.
	StopTimeout time.Duration
}

// StopTimeoutError means that runs were still in progress when the stop timeout expired.
type Stuck /*rename:Stuck:StopTimeoutError*/ struct {
	Runs    []string // task and key
	Timeout time.Duration
}

func (e *Stuck) Error() string {
	return fmt.Sprintf("runs still in progress %s after the stop request: %s; the next "+
		"run reconciles their unfinished actions from the ledger",
		e.Timeout, strings.Join(e.Runs, ", "))
}

// Serve logs the schedules and runs the tasks until ctx is cancelled. Runs in progress
// may then finish their current action.
//
// It returns a [*StopTimeoutError] if they do not finish in time, or an error if the
// ledger cannot be read at startup. Any other failure is logged and affects only one run.
func (a *Agent) Serve(ctx context.Context) error {
	h := newHandler(a)
	entries, err := h.entries(ctx)
	if err != nil {
		return err
	}
	a.logSchedules(ctx, entries)
	done := make(chan struct{})
	go func() {
		defer close(done)
		schedule.Loop(ctx, entries, a.Clock, h)
		h.writes.Wait()
	}()
	<-ctx.Done()
	a.Log.Info("agent stopping", "why", context.Cause(ctx), "runs", strings.Join(h.activeRuns(), ", "))
	timeout := a.StopTimeout
	if timeout == 0 {
		timeout = DefaultStop
	}
	select {
	case <-done:
		a.Log.Info("agent stopped")
		return nil
	case <-a.Clock.After(timeout):
		return &Stuck{h.activeRuns(), timeout}
	}
}

// entries returns a schedule entry for each task that has targets, with its last run from
// the ledger.
func (h *handler) entries(ctx context.Context) ([]schedule.Entry, error) {
	var entries []schedule.Entry
	now := h.Clock.Now()
	for _, t := range h.Tasks {
		if len(t.Targets) == 0 {
			continue
		}
		history, err := t.loadHistory(ctx, h.Ledger, now)
		if err != nil {
			return nil, err
		}
		h.unfinished[t.Name()] = history.unfinished
		entries = append(entries, schedule.Entry{
			Name:     t.Name(),
			Schedule: t.parsed,
			Jitter:   t.Schedule.Jitter,
			Overlap:  t.overlap(),
			CatchUp:  t.Schedule.CatchUpWithin,
			Last:     history.last,
		})
	}
	return entries, nil
}

// logSchedules logs the mode and next start of each task, so that a wrong time zone or
// mode is noticed before the first run.
func (a *Agent) logSchedules(ctx context.Context, entries []schedule.Entry) {
	byName := make(map[string]schedule.Entry)
	for _, e := range entries {
		byName[e.Name] = e
	}
	applying := 0
	for _, t := range a.Tasks {
		log := a.Log.With(t.logAttrs()...)
		entry, ok := byName[t.Name()]
		if !ok {
			log.Warn("task matches no target and will not run", "patterns", strings.Join(t.Policy.Tasks[0].Targets, ","))
			continue
		}
		attrs := []any{"mode", t.modeName(), "cron", t.Schedule.Cron, "timezone", t.Schedule.Timezone}
		for _, due := range entry.From(a.Clock.Now().Add(1), 1) {
			attrs = append(attrs, "next", due.Start.Format(time.RFC3339), "next_utc", due.Start.UTC().Format(time.RFC3339))
		}
		level := slog.LevelInfo
		if warning := t.parsed.Doubt(a.Clock.Now()); warning != "" {
			level, attrs = slog.LevelWarn, append(attrs, "warning", warning, "at", t.Schedule.At.String())
		}
		log.Log(ctx, level, "task scheduled", attrs...)
		if t.Mode() == connect.Apply {
			applying++
		}
	}
	a.Log.Info("agent started", "tasks", len(entries), "in_mode_apply", applying)
}

// logAttrs returns the attributes included in every log record of a task.
func (t Task) logAttrs() []any {
	task := t.Policy.Tasks[0]
	return []any{"policy", t.Policy.Name, "target", t.targetNames(), "task", task.Name, "plugin", task.Plugin}
}
