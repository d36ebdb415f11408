package notify

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// subject is what a notification is about: a task on a target or, with an empty target,
// the configuration.
type subject struct{ target, task string }

func (s subject) key(code string) ledger.NotifiedKey {
	return ledger.NotifiedKey{Target: s.target, Task: s.task, Code: code}
}

// result is the outcome of one task on one target, or of loading the configuration.
type result struct {
	target   mq.Target
	task     string
	at       time.Time
	problems []problem
	// complete is set if the task did all its work, so that any problem that is not
	// listed is resolved.
	complete bool
}

func (r result) subject() subject { return subject{r.target.Name, r.task} }

func (r result) has(code string) bool {
	return slices.ContainsFunc(r.problems, func(p problem) bool { return p.code == code })
}

// merge returns r with the problems of an older result that r has not resolved.
func (r result) merge(older result) result {
	for _, p := range older.problems {
		if !r.complete && !r.has(p.code) {
			r.problems = append(slices.Clip(r.problems), p) // other channels share the slice
		}
	}
	return r
}

// problem is a failure, or all findings with one code and severity.
type problem struct {
	kind    policies.Event
	code    string // empty for a failure
	text    string
	run     string   // ID of the run, if it was recorded
	objects []string // of the findings, escaped so that they contain no space
}

func (p problem) event(s subject, at time.Time) Event {
	return Event{Type: p.kind, Target: s.target, Task: s.task, Code: p.code, Text: p.text, Run: p.run, Time: at}
}

// runResult returns the result of a scheduled run, which has one target. It returns false
// if the run was stopped, or if another agent performed it.
func runResult(r daemon.Result, now time.Time) (result, bool) {
	if r.Stopped || len(r.Record.Run.Skipped) > 0 {
		return result{}, false
	}
	var t record.Target
	var runID string
	if len(r.Record.Targets) > 0 { // a run that fails early has no record
		t, runID = r.Record.Targets[0], r.Record.Run.ID
	}
	reason := service.FailureReason(t)
	switch {
	case r.Err == nil:
	case strings.Contains(r.Err.Error(), reason): // also if reason is empty
		reason = r.Err.Error()
	default:
		reason = r.Err.Error() + "; " + reason
	}
	res := result{
		target: r.Scheduled.Task.Targets[0], task: r.Scheduled.Task.Name(), at: now,
		problems: findingProblems(runID, r.Record.DryRun, t, finding.Critical),
		complete: runID != "" && reason == "" && !service.Unreachable(t) && t.ActionsComplete(r.Record.DryRun),
	}
	if reason != "" {
		res.problems = append(res.problems, problem{kind: policies.OnFailure, text: excerpt(reason), run: runID})
	}
	return res, true
}

// configResult returns the result of loading the configuration. Its task names the host,
// because agents that share a ledger read their own files.
func configResult(err error, now time.Time) result {
	res := result{task: "configuration reload on " + hostname(), at: now, complete: err == nil}
	if err != nil {
		res.problems = []problem{{kind: policies.OnFailure, text: excerpt(err.Error()) + ". The previous schedules continue, but nothing is deleted until this is corrected."}}
	}
	return res
}

// findingProblems returns a problem for each code among the findings of one severity,
// which is critical or warning.
func findingProblems(runID string, dryRun bool, t record.Target, severity finding.Severity) []problem {
	kind := policies.OnCritical
	if severity == finding.Warning {
		kind = eventWarning
	}
	var problems []problem
	findings := slices.DeleteFunc(monitor.OfTasks(dryRun, t).Found(), func(f finding.Finding) bool { return f.Severity != severity })
	for _, group := range repeat.Group(findings, func(f finding.Finding) finding.Code { return f.Code }) {
		var texts, objects []string
		for _, f := range group {
			texts = append(texts, strings.TrimPrefix(f.Message, t.Name+": "))
			if f.Object != "" {
				objects = append(objects, url.PathEscape(f.Object))
			}
		}
		text := strings.Join(texts, "; ")
		problems = append(problems, problem{kind: kind, code: report.Printable(string(group[0].Code)), text: excerpt(text), run: runID, objects: objects})
	}
	return problems
}

// changes are updates to the notified state. A nil value removes the entry.
type changes = map[ledger.NotifiedKey]*ledger.Notified

// compare returns the events that results cause on a channel, given what was sent before,
// and the changes to record once they are delivered.
func compare(config policies.Channel, results map[subject]result, sent map[ledger.NotifiedKey]ledger.Notified) ([]Event, changes) {
	var events []Event
	changed := changes{}
	for s, r := range results {
		for _, p := range r.problems {
			e := p.event(s, r.at)
			old, known := sent[s.key(p.code)]
			objects := strings.Fields(old.Objects)
			if count := len(objects); r.complete { // an object that has recovered may fail again
				objects = slices.DeleteFunc(objects, func(name string) bool { return !slices.Contains(p.objects, name) })
				if len(objects) < count && !r.at.Before(old.At) {
					old.Objects = strings.Join(objects, " ")
					changed[s.key(p.code)] = &old
				}
			}
			count := len(objects)
			for _, name := range p.objects {
				if !slices.Contains(objects, name) {
					objects = append(objects, name)
				}
			}
			// Subtract 5%, or remind = "24h" would skip a night whenever the run ends a little
			// earlier than the night before.
			remind := config.Remind > 0 && r.at.Sub(old.At) >= config.Remind-config.Remind/20
			isNew := !known || len(objects) > count
			if !slices.Contains(config.On, e.Type) || !isNew && !remind {
				continue
			}
			e.Since = old.Since
			events = append(events, e)
			changed[s.key(p.code)] = &ledger.Notified{NotifiedKey: s.key(p.code), Objects: strings.Join(objects, " "), Since: cmp.Or(old.Since, r.at), At: r.at}
		}
	}
	for key, old := range sent {
		r := results[subject{key.Target, key.Task}]
		// Another agent may have seen the problem later than this result.
		if !r.complete || r.has(key.Code) || r.at.Before(old.At) {
			continue
		}
		if slices.Contains(config.On, policies.OnRecovery) {
			events = append(events, Event{Type: policies.OnRecovery, Target: key.Target, Task: key.Task, Code: key.Code, Text: recoveryText(key), Time: r.at, Since: old.Since})
		}
		changed[key] = nil
	}
	return events, changed
}

func recoveryText(key ledger.NotifiedKey) string {
	switch {
	case key.Target == "":
		return "The configuration is valid again, and deletions have resumed."
	case key.Code == "":
		return "The task no longer fails."
	}
	return "The finding is no longer reported."
}
