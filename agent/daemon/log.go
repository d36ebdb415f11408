package daemon

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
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
	case outcome == run.Skipped && slices.ContainsFunc(r.Record.Run.Skipped, func(s record.Skipped) bool { return s.AlreadyRun }):
		return slog.LevelInfo, "run skipped: already performed"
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
	if r.Stopped && r.Err != nil {
		return run.Interrupted
	}
	if outcome := r.Record.Run.Outcome; r.Err == nil || outcome == run.Interrupted || outcome == run.Partial {
		return outcome
	}
	return run.Failed
}

// failure returns the error of the run or of its target, or "".
func (r Result) failure() string {
	switch {
	case r.Err != nil:
		return r.Err.Error()
	case len(r.Record.Targets) > 0:
		return r.Record.Targets[0].Error
	}
	return ""
}

// routineLevel returns the level for messages that need no attention. For a task with many
// targets, logBatch summarizes them.
func (b *batch) routineLevel() slog.Level {
	if len(b.Task.Targets) > maxListedTargets {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// logBatch logs the number of runs by outcome, if the task has several targets.
func (h *handler) logBatch(b *batch, elapsed time.Duration) {
	if len(b.Task.Targets) < 2 {
		return
	}
	attrs := append(b.Task.logAttrs(), "key", b.Key, "mode", b.Task.modeName(), "dur", elapsed.Round(time.Millisecond))
	for _, outcome := range slices.Sorted(maps.Keys(b.outcomes)) {
		attrs = append(attrs, outcome, b.outcomes[outcome])
	}
	h.Log.Info("task finished", attrs...)
}

// logOverlapped logs the jobs of one task that are skipped because an earlier one is active.
func (h *handler) logOverlapped(jobs []*job) {
	task := jobs[0].batch.Task
	task.Targets = nil
	for _, j := range jobs {
		task.Targets = append(task.Targets, j.batch.Task.Targets[j.index])
	}
	h.Log.Warn("scheduled runs skipped", append(task.logAttrs(), "why", string(schedule.Overlapped), "key", jobs[0].batch.Key)...)
}

func (j *job) logAttrs() []any { return append(j.scheduled().Task.logAttrs(), "key", j.batch.Key) }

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

// logResult logs the result of a run, followed by its critical findings. A run that succeeded
// without changing anything is logged at the level routine.
func (h *handler) logResult(ctx context.Context, routine slog.Level, result Result) {
	scheduled := result.Scheduled
	level, message := result.logMessage()
	if level == slog.LevelInfo && !run.Attempted(result.Record) && scheduled.Trigger == "" {
		level = routine
	}
	attrs := append(scheduled.Task.logAttrs(), "run", result.Record.Run.ID, "key", scheduled.Key, "mode", scheduled.Task.modeName(),
		"dur", result.Elapsed.Round(time.Millisecond), "outcome", result.outcome())
	if scheduled.Task.Mode() == connect.Apply && len(result.Record.Targets) > 0 {
		summary := service.Summarize(result.Record)
		attrs = append(attrs, "deleted", summary.CompletedDeletes)
		if scheduled.Task.StoreTask == nil { // a store task neither archives nor frees log space
			attrs = append(attrs, "saved", summary.Archived, "freed", summary.BytesFreed)
		}
	}
	if codes := warningCodes(result.Record); result.Record.Run.Outcome == run.Partial && codes != "" {
		attrs = append(attrs, "warnings", codes)
	}
	if scheduled.Trigger != "" {
		attrs = append(attrs, "trigger", scheduled.Trigger)
	}
	if scheduled.Late > 0 {
		attrs = append(attrs, "late", scheduled.Late)
	}
	if scheduled.Coalesced > 0 {
		attrs = append(attrs, "replaces_missed", scheduled.Coalesced)
	}
	if result.noRetry != "" {
		attrs = append(attrs, "no_retry", result.noRetry)
	}
	if failure := result.failure(); failure != "" {
		attrs = append(attrs, "err", failure)
	}
	h.Log.Log(ctx, level, message, attrs...) //nolint:sloglint // the message is one of a few constants
	h.logCriticalFindings(scheduled, result.Record)
}

func (h *handler) logCriticalFindings(scheduled ScheduledRun, rec record.Record) {
	for _, t := range rec.Targets {
		critical := slices.DeleteFunc(slices.Clone(t.Findings), func(f finding.Finding) bool { return f.Severity != finding.Critical })
		for _, group := range repeat.Group(critical, func(f finding.Finding) string { return string(f.Code) + " " + repeat.Pattern(f.Message) }) {
			attrs := append(scheduled.Task.logAttrs(), "run", rec.Run.ID, "code", string(group[0].Code), "text", group[0].Message)
			if len(group) > 1 {
				attrs = append(attrs, "count", len(group), "last", group[len(group)-1].Message)
			}
			h.Log.Error("critical finding", attrs...)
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
		if len(t.triggerEntries()) > 0 {
			attrs = append(attrs, "trigger", t.trigger().String())
		} else if t.trigger() != nil {
			log.Warn("trigger has no effect: the task matches only z/OS targets, which have no log file system or ASP", "at", t.trigger().At.String())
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
	attrs := []any{"policy", t.Policy.Name, "target", t.targetNames(), "task", task.Name}
	if t.StoreTask == nil {
		attrs = append(attrs, "plugin", task.Plugin)
	}
	return attrs
}
