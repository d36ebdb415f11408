package daemon

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/repeat"
)

func (s *Scheduler) logger(r ScheduledRun) *slog.Logger {
	if r.Task == nil { // a watch
		return s.Log.With("target", r.Target.Name)
	}
	return s.Log.With(append(r.Task.logAttrs(), "target", r.Target.Name, "key", r.Key)...)
}

// failure returns the error of the run or of its target, or "".
func (r *result) failure() string {
	switch {
	case r.err != nil:
		return r.err.Error()
	case len(r.rec.Targets) > 0:
		return r.rec.Targets[0].Error
	}
	return ""
}

// outcome returns that of the record, if the run has got far enough to have one.
func (r *result) outcome(ctx context.Context) record.Outcome {
	switch recorded := r.rec.Run.Outcome; {
	case recorded != "" && recorded != record.Unfinished:
		return recorded
	case r.err == nil, errors.Is(r.err, ErrUnscheduled), errors.Is(r.err, errBlackout):
		return record.NotRun
	case ctx.Err() != nil, errors.Is(r.err, run.ErrNotRecorded):
		return record.Interrupted
	}
	return record.Failed
}

// describe returns the level and the message with which the result is logged.
func (r *result) describe(ctx context.Context) (slog.Level, string) {
	switch outcome := r.outcome(ctx); {
	case errors.Is(r.err, ErrUnscheduled):
		return slog.LevelInfo, "run cancelled by a configuration change"
	case errors.Is(r.err, errBlackout):
		return slog.LevelInfo, "run skipped: blackout"
	case outcome == record.NotRun:
		return slog.LevelInfo, "run skipped: another run has taken it"
	case outcome == record.Interrupted && ctx.Err() != nil:
		return slog.LevelWarn, "run stopped"
	case outcome == record.Interrupted:
		return slog.LevelWarn, "run abandoned; it will be repeated"
	case outcome == record.Failed:
		return slog.LevelError, "run failed"
	case outcome == record.Partial:
		return slog.LevelWarn, "run partially completed"
	}
	return slog.LevelInfo, "run completed"
}

// logResult logs the result of a run, followed by its critical findings.
func (s *Scheduler) logResult(ctx context.Context, r ScheduledRun, res *result) {
	level, message := res.describe(ctx)
	attrs := []any{"mode", r.Task.Settings.Mode, "dur", res.elapsed.Round(time.Millisecond), "outcome", res.outcome(ctx)}
	if t := res.rec.Targets; len(t) > 0 && !res.rec.IsDryRun(t[0]) && (t[0].ReadBack != nil || t[0].Totals.Delete > 0) {
		attrs = append(attrs, "deleted", t[0].Totals.Delete, "bytes_freed", t[0].Totals.BytesFreed)
	}
	if r.Trigger != "" {
		attrs = append(attrs, "trigger", r.Trigger)
	}
	if r.Late > 0 {
		attrs = append(attrs, "late", r.Late)
	}
	if failure := res.failure(); failure != "" {
		attrs = append(attrs, "err", failure)
	}
	findings := monitor.OfTasks(res.rec.DryRun, res.rec.Targets...).Findings
	code := func(f finding.Finding) string { return string(f.Code) }
	if len(findings) > 0 {
		attrs = append(attrs, "findings", strings.Join(repeat.Distinct(findings, code), ","))
	}
	log := s.logger(r).With("run", res.rec.Run.ID)
	log.Log(ctx, level, message, attrs...) //nolint:sloglint // the message is one of a few constants
	for _, group := range repeat.Group(findings, code) {
		if f := group[0]; f.Severity == finding.Critical && f.Code != finding.TaskFailed && !isAbandoned(res.rec) {
			log.Error("critical finding", "code", f.Code, "count", len(group), "message", f.Message)
		}
	}
}

// logSchedules logs the mode and next start of each task, so that a wrong time zone or
// mode is noticed before the first run. It then logs message with the totals.
func (s *Scheduler) logSchedules(ctx context.Context, message string, tasks []Task) {
	var scheduled, applying int
	for _, t := range tasks {
		log := s.Log.With(t.logAttrs()...)
		if len(t.Targets) == 0 {
			level := slog.LevelDebug
			if t.warnUnmatched {
				level = slog.LevelWarn
			}
			log.Log(ctx, level, "task matches no target and will not run", "patterns", strings.Join(t.Policy.Tasks[0].Targets, ","))
			continue
		}
		attrs := []any{"targets", len(t.Targets), "mode", t.Settings.Mode, "cron", t.Settings.Cron, "timezone", t.Settings.Timezone}
		// Log the first start after now, if there is one.
		for _, due := range t.Upcoming(s.Clock.Now().Add(time.Nanosecond), 1) {
			attrs = append(attrs, "next", due.Start.Format(time.RFC3339), "next_utc", due.Start.UTC().Format(time.RFC3339))
		}
		level := slog.LevelInfo
		if warning := t.Schedule.Warnings(s.Clock.Now()); warning != "" {
			level = slog.LevelWarn
			attrs = append(attrs, "warning", warning, "at", t.Settings.At.String())
		}
		if t.trigger() != nil && slices.ContainsFunc(t.Targets, hasLogSpace) {
			attrs = append(attrs, "trigger", t.trigger().String())
		} else if t.trigger() != nil && t.Settings.Trigger != nil {
			log.Warn("trigger has no effect: the task matches only z/OS targets, which have no log file system or ASP", "at", t.trigger().At.String())
		}
		log.Log(ctx, level, "task scheduled", attrs...)
		scheduled++
		if t.Mode() == connect.Apply {
			applying++
		}
	}
	s.Log.Info(message, "tasks", scheduled, "in_mode_apply", applying) //nolint:sloglint // one of two constants
}

// logAttrs returns the attributes included in every log record of a task.
func (t Task) logAttrs() []any {
	task := t.Policy.Tasks[0]
	attrs := []any{"policy", t.Policy.Name, "task", task.Name}
	if t.StoreTask == nil {
		attrs = append(attrs, "plugin", task.Plugin)
	}
	return attrs
}
