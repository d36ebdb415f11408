package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file decides whether "mqhk status" reports a problem to a monitoring system. It
// checks the tasks against limits that the caller sets, and collects the failures that
// have not been resolved.

// Threshold is the lowest severity at which a finding counts as a failure. With the zero
// value, no finding counts as a failure.
type Threshold struct {
	lowest  finding.Severity
	enabled bool
}

// ParseThreshold parses "warning", "critical" or "never".
func ParseThreshold(text string) (Threshold, error) {
	if text == "never" {
		return Threshold{}, nil
	}
	lowest, err := finding.ParseSeverity(text)
	if err != nil || lowest == finding.Info {
		return Threshold{}, InvalidErrorf("--fail-on %q is not one of warning, critical, never", text)
	}
	return Threshold{lowest, true}, nil
}

// Includes reports whether a finding of the given severity counts as a failure.
func (t Threshold) Includes(severity finding.Severity) bool { return t.enabled && severity >= t.lowest }

// ReachedBy reports whether the health of a target in a run counts as a failure.
func (t Threshold) ReachedBy(rec record.Record) bool {
	worst, found := finding.MaxSeverity(monitor.OfTasks(rec.DryRun, rec.Targets...).Findings)
	return found && t.Includes(worst)
}

// StatusLimits are the conditions under which a monitor considers a task healthy.
// The zero value checks nothing.
type StatusLimits struct {
	MaxAge time.Duration // maximum age of the last successful run; 0 means any age
	FailOn Threshold     // applies to the findings of the last run
}

func (l StatusLimits) isSet() bool { return l.MaxAge > 0 || l.FailOn.enabled }

// Problem is a violation of the [StatusLimits] or an unresolved [Failure].
type Problem struct {
	Label string // such as "TOO OLD"
	Text  string
}

// String formats p as one line.
func (p Problem) String() string { return p.Label + ": " + p.Text }

// MarshalText encodes p as its line.
func (p Problem) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// violations returns a problem for each violation of the limits. It checks the scheduled
// tasks (those with a Mode) or, if there are none, the tasks that have ever run. Having
// no task to check is a violation too, so that a misconfigured monitor does not report
// success forever.
func (l StatusLimits) violations(targets []TargetStatus) []Problem {
	problems := []Problem{}
	if !l.isSet() {
		return problems
	}
	anyScheduled, anyRan := false, false
	for _, t := range targets {
		for _, task := range t.Tasks {
			anyScheduled, anyRan = anyScheduled || task.Mode != "", anyRan || task.Last != nil
		}
	}
	if !anyScheduled && !anyRan {
		return append(problems, Problem{"NOTHING TO WATCH", "no task has a schedule or has ever run"})
	}
	for _, t := range targets {
		for _, task := range t.Tasks {
			if anyScheduled && task.Mode != "" || !anyScheduled && task.Last != nil {
				problems = append(problems, l.taskViolations(t.Name, task)...)
			}
		}
	}
	return problems
}

// taskViolations returns a problem for each limit that a task violates on the target.
func (l StatusLimits) taskViolations(target string, task TaskStatus) []Problem {
	var problems []Problem
	taskLabel := target + " " + task.Task
	lastSuccess, noun := task.LastSuccess, "successful run"
	if task.Mode == string(policies.Apply) { // a manual dry run does not show that the schedule works
		lastSuccess, noun = task.LastApply, "successful apply"
	}
	switch {
	case l.MaxAge == 0:
	case lastSuccess == nil:
		problems = append(problems, Problem{"TOO OLD", fmt.Sprintf("%s: no %s recorded", taskLabel, noun)})
	case time.Duration(lastSuccess.AgeSeconds)*time.Second > l.MaxAge:
		problems = append(problems, Problem{"TOO OLD", fmt.Sprintf("%s: the last %s was %s ago (limit %s)", taskLabel, noun, lastSuccess.Age, FormatDuration(l.MaxAge))})
	}
	if l.FailOn.enabled && task.Error != "" && task.Outcome != run.Interrupted && task.Last.Mode != string(policies.Apply) { // a failed apply is reported by failedApplies instead
		problems = append(problems, Problem{"FAILED", fmt.Sprintf("%s: the last run: %s", taskLabel, task.Error)})
	}
	for _, f := range task.Findings {
		if l.FailOn.Includes(f.Severity) {
			problems = append(problems, Problem{"FOUND", fmt.Sprintf("%s: %s %s in the last run", taskLabel, f.Severity, f.Code)})
		}
	}
	return problems
}

// Failure is an operation that failed and has not succeeded since.
type Failure struct {
	Target    string    `json:"target,omitempty"` // empty: not limited to one target
	Operation string    `json:"operation"`        // a command, or "POLICY/TASK apply"
	At        time.Time `json:"at"`
	Error     string    `json:"error"`
}

// Problem describes f in one line.
func (f Failure) Problem() Problem {
	return Problem{"FAILED", fmt.Sprintf("%s at %s: %s", strings.TrimSpace(f.Target+" "+f.Operation),
		f.At.UTC().Format(time.RFC3339), strings.ReplaceAll(f.Error, "\n", "; "))}
}

// unresolvedFailures returns the failures that have not been resolved: those of the
// ledger itself, of applies on the targets, and of "mqhk archive" commands, which the
// ledger records as alarms. l is nil if there is no ledger; dir is the ledger's
// directory. See [failedApplies] for maxAge.
func unresolvedFailures(ctx context.Context, l *ledger.Ledger, dir string, targets []TargetStatus, maxAge time.Duration) ([]Failure, error) {
	failures := []Failure{}
	if l == nil {
		return failures, nil
	}
	if err := checkLedgerSpace(l, dir); err != nil {
		failures = append(failures, Failure{Operation: "ledger space check", At: time.Now(), Error: err.Error()})
	}
	if _, err := l.VerifyChain(ctx); err != nil {
		return append(failures, Failure{Operation: "history verify", At: time.Now(), Error: err.Error()}), ctx.Err()
	}
	leases, err := ExpiredLeases(ctx, l)
	if err != nil {
		return nil, err
	}
	for _, t := range targets {
		applies, err := failedApplies(ctx, l, t, maxAge)
		if err != nil {
			return nil, err
		}
		failures = append(append(failures, applies...), t.unfinishedRuns(leases)...)
	}
	alarms, err := l.Alarms(ctx)
	for _, a := range alarms {
		if a.Target == "" || slices.ContainsFunc(targets, func(t TargetStatus) bool { return t.Name == a.Target }) {
			failures = append(failures, Failure{Target: a.Target, Operation: a.Command, At: a.At, Error: a.Error})
		}
	}
	return failures, err
}

// agentFailures returns a failure for each running agent that could not reload its
// configuration and, unless another agent is running, for each lost agent. Having no agent
// is not a failure, because runs may be started by cron.
func agentFailures(agents []ledger.Agent) []Failure {
	var failures []Failure
	anyRunning := slices.ContainsFunc(agents, func(a ledger.Agent) bool { return a.State == ledger.AgentRunning })
	for _, a := range agents {
		name := fmt.Sprintf("agent %d on %s", a.PID, a.Host)
		switch {
		case a.State == ledger.AgentRunning && a.ConfigError != "":
			failures = append(failures, Failure{Operation: name, At: a.LastSeen, Error: "deletions suspended: the configuration reload failed: " + a.ConfigError})
		case a.State == ledger.AgentLost && !anyRunning:
			failures = append(failures, Failure{Operation: name, At: a.LastSeen,
				Error: "no heartbeat since then; the agent was killed, hangs or cannot write to the ledger; check its log and restart it"})
		}
	}
	return failures
}

// minLedgerSpace is the free space, in bytes, that the ledger may need during an apply.
// SQLite's write-ahead log grows to about 4 MiB, and is then copied into the database.
const minLedgerSpace = 8 << 20

// checkLedgerSpace returns an error if the ledger in dir has too little space.
// A run that fails for that reason cannot record its failure, even when there
// is still enough space to open the ledger.
func checkLedgerSpace(l *ledger.Ledger, dir string) error {
	size, free, err := fsys.DiskSpace(dir)
	if err == nil && size > 0 && free < minLedgerSpace { // some file systems report no size
		return fmt.Errorf("%s: the file system is full or nearly full (%d KiB free), so runs may fail without a record; free at least %d MiB",
			dir, free>>10, minLedgerSpace>>20)
	}
	if l.DiskFull() { // for example, a quota
		return ledger.ErrFull
	}
	return nil
}

// failedApplies returns a failure for each task whose latest finished apply on the target
// failed, even if a dry run has succeeded since. A task that is not scheduled in apply
// mode may never run again, so its failure is no longer reported after maxAge, unless
// maxAge is 0.
func failedApplies(ctx context.Context, l *ledger.Ledger, target TargetStatus, maxAge time.Duration) ([]Failure, error) {
	var failures []Failure
	seen := make(map[string]bool)
	for _, r := range target.runs {
		if r.Mode != string(policies.Apply) || r.Finished.IsZero() {
			continue
		}
		expired := maxAge > 0 && target.Now.Sub(r.Started) > maxAge
		for i, t := range r.Targets {
			task := schedule.Name(t.Policy, t.Task)
			if t.Target != target.Name || seen[task] {
				continue
			}
			seen[task] = true
			scheduled := slices.ContainsFunc(target.Tasks, func(s TaskStatus) bool { return s.Task == task && s.Mode == string(policies.Apply) })
			if t.Succeeded || expired && !scheduled {
				continue
			}
			full, err := l.Run(ctx, r.ID)
			if err != nil {
				return nil, err
			}
			if full.Targets[i].Failure == run.FailedInterrupted {
				seen[task] = false // the task did not start, so the apply before this one counts
				continue
			}
			if reason := FailureReason(full.Targets[i]); reason != "" {
				failures = append(failures, Failure{Target: target.Name, Operation: task + " apply", At: r.Started, Error: reason + "; see mqhk history " + r.ID})
			}
		}
	}
	return failures, nil
}

// unreachableCodes are the findings of a task that could not read its target.
var unreachableCodes = []finding.Code{finding.NoResponse, finding.ResponseInvalid, finding.QueueManagerNotRunning}

// Unreachable reports whether a task found its target stopped or got no usable response.
// Such a task has not failed, but its record may lack other findings and measurements.
func Unreachable(t record.Target) bool {
	return slices.ContainsFunc(t.Findings, func(f finding.Finding) bool {
		return f.Severity == finding.Critical && slices.Contains(unreachableCodes, f.Code)
	})
}

// FailureReason describes why a task failed on a target, or returns "" if it did not.
func FailureReason(t record.Target) string {
	failedActions := slices.DeleteFunc(slices.Clone(t.Actions), func(a record.Action) bool {
		return a.Outcome != sdk.Failed && a.Outcome != sdk.Unknown
	})
	if t.Error != "" || len(failedActions) == 0 {
		return t.Error
	}
	return fmt.Sprintf("%d of %d actions failed, first %s %s: %s", len(failedActions), len(t.Actions), failedActions[0].Kind, failedActions[0].Object, failedActions[0].Evidence)
}
