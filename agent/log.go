package agent

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/repeat"
)

// logMessage returns the log level and message for the result.
func (r Result) logMessage() (slog.Level, string) {
	switch outcome := r.Record.Run.Outcome; {
	case r.Stopped && r.Err != nil:
		return slog.LevelWarn, "run stopped"
	case r.Err != nil || outcome == run.Failed:
		return slog.LevelError, "run failed"
	case outcome == run.Skipped:
		return slog.LevelInfo, "run skipped: locked by another agent"
	case outcome == run.Partial:
		return slog.LevelWarn, "run partially completed"
	default:
		return slog.LevelInfo, "run completed"
	}
}

// outcome returns the run's outcome. A run that succeeded but returned an error, for
// example because it could not be recorded, counts as failed.
func (r Result) outcome() string {
	if outcome := r.Record.Run.Outcome; r.Err == nil || outcome != run.Applied && outcome != run.Planned {
		return outcome
	}
	return run.Failed
}

// warningCodes returns the distinct codes of a record's warnings, which explain a partial
// run.
func warningCodes(rec record.Record) string {
	var codes []string
	for _, t := range rec.Targets {
		for _, f := range t.Findings {
			if f.Severity == finding.Warning && !slices.Contains(codes, string(f.Code)) {
				codes = append(codes, string(f.Code))
			}
		}
	}
	return strings.Join(codes, ",")
}

// logResult logs the result of a run, followed by the details for each target.
func (h *handler) logResult(ctx context.Context, result Result) {
	scheduled := result.Scheduled
	level, message := result.logMessage()
	attrs := append(scheduled.Task.logAttrs(), "run", result.Record.Run.ID, "key", scheduled.Key, "mode", scheduled.Task.modeName(),
		"dur", result.Elapsed.Round(time.Millisecond), "outcome", result.outcome())
	if scheduled.Task.Mode() == connect.Apply && len(result.Record.Targets) > 0 {
		summary := Summarize(result.Record)
		attrs = append(attrs, "deleted", summary.CompletedDeletes, "saved", summary.Archived, "freed", summary.BytesFreed)
	}
	if codes := warningCodes(result.Record); result.Record.Run.Outcome == run.Partial && codes != "" {
		attrs = append(attrs, "warnings", codes)
	}
	if scheduled.Late > 0 {
		attrs = append(attrs, "late", scheduled.Late)
	}
	// made_up is the number of missed runs that this run replaces.
	if scheduled.Coalesced > 0 {
		attrs = append(attrs, "made_up", scheduled.Coalesced)
	}
	if result.Err != nil {
		attrs = append(attrs, "err", result.Err)
	}
	h.Log.Log(ctx, level, message, attrs...) //nolint:sloglint // the message is one of a few constants
	h.logTargets(scheduled, result.Record)
}

// logTargets logs skipped and failed targets and critical findings.
func (h *handler) logTargets(scheduled ScheduledRun, rec record.Record) {
	task := scheduled.Task.Policy.Tasks[0]
	loggerFor := func(target string) *slog.Logger {
		return h.Log.With("policy", scheduled.Task.Policy.Name, "target", target, "task", task.Name, "plugin", task.Plugin, "run", rec.Run.ID)
	}
	for _, s := range rec.Run.Skipped {
		loggerFor(s.Target).Info("target skipped: locked by another agent", "why", s.Reason)
	}
	for _, t := range rec.Targets {
		log := loggerFor(t.Name)
		if t.Error != "" {
			log.Error("target failed", "err", t.Error)
		}
		critical := slices.DeleteFunc(slices.Clone(t.Findings), func(f finding.Finding) bool { return f.Severity != finding.Critical })
		for _, group := range repeat.Group(critical, func(f finding.Finding) string { return string(f.Code) + " " + repeat.Pattern(f.Text) }) {
			attrs := []any{"code", string(group[0].Code), "text", group[0].Text}
			if len(group) > 1 {
				attrs = append(attrs, "count", len(group), "last", group[len(group)-1].Text)
			}
			log.Error("critical finding", attrs...)
		}
	}
}

// logSchedules logs the mode and next start of each task, so that a wrong time zone or
// mode is noticed before the first run. It then logs message with the totals.
func (a *Agent) logSchedules(ctx context.Context, message string, tasks []Task) {
	scheduled, applying := 0, 0
	for _, t := range tasks {
		log := a.Log.With(t.logAttrs()...)
		if len(t.Targets) == 0 {
			level := slog.LevelDebug
			if t.warnUnmatched {
				level = slog.LevelWarn
			}
			log.Log(ctx, level, "task matches no target and will not run", "patterns", strings.Join(t.Policy.Tasks[0].Targets, ","))
			continue
		}
		attrs := []any{"mode", t.modeName(), "cron", t.Schedule.Cron, "timezone", t.Schedule.Timezone}
		// Log the first start after now, if there is one.
		for _, due := range Upcoming(t.entry(), t.Schedule, a.Clock.Now().Add(time.Nanosecond), 1) {
			attrs = append(attrs, "next", due.Start.Format(time.RFC3339), "next_utc", due.Start.UTC().Format(time.RFC3339))
		}
		level := slog.LevelInfo
		if warning := t.parsed.Warnings(a.Clock.Now()); warning != "" {
			level, attrs = slog.LevelWarn, append(attrs, "warning", warning, "at", t.Schedule.At.String())
		}
		log.Log(ctx, level, "task scheduled", attrs...)
		scheduled++
		if t.Mode() == connect.Apply {
			applying++
		}
	}
	a.Log.Info(message, "tasks", scheduled, "in_mode_apply", applying) //nolint:sloglint // one of two constants
}

// logAttrs returns the attributes included in every log record of a task.
func (t Task) logAttrs() []any {
	task := t.Policy.Tasks[0]
	return []any{"policy", t.Policy.Name, "target", t.targetNames(), "task", task.Name, "plugin", task.Plugin}
}
