package notify

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// subject is a task on a target. For the configuration, target is empty.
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

// after returns r with the problems of an older result that r has not resolved.
func (r result) after(older result) result {
	for _, p := range older.problems {
		if !r.complete && !r.has(p.code) {
			r.problems = append(slices.Clip(r.problems), p) // other channels share the slice
		}
	}
	return r
}

// problem is a failure, or all critical findings with one code.
type problem struct {
	code    string // empty for a failure
	text    string
	run     string   // ID of the run, if it was recorded
	objects []string // see objectNames
}

func (p problem) event(s subject, at time.Time) Event {
	e := Event{Type: policies.OnCritical, Target: s.target, Task: s.task, Code: p.code, Text: p.text, Run: p.run, Time: at}
	if p.code == "" {
		e.Type = policies.OnFailure
	}
	return e
}

// resultsOf returns a result for each target of a run, except those that another agent
// ran. It returns none for a run that was stopped.
func resultsOf(r agent.Result, now time.Time) []result {
	if r.Stopped {
		return nil
	}
	var results []result
	for _, target := range r.Scheduled.Task.Targets {
		res := result{target: target, task: r.Scheduled.Task.Name(), at: now}
		i := slices.IndexFunc(r.Record.Targets, func(t record.Target) bool { return t.Name == target.Name })
		skipped := slices.ContainsFunc(r.Record.Run.Skipped, func(s record.Skipped) bool { return s.Target == target.Name })
		switch {
		case i >= 0:
			res.problems = problemsOf(r.Record.Run.ID, r.Record.Targets[i], r.Err)
			res.complete = !res.has("") && isComplete(r.Record.Targets[i], r.Record.DryRun)
		case r.Err != nil && !skipped:
			res.problems = []problem{{text: excerpt(r.Err.Error())}}
		default:
			continue
		}
		results = append(results, res)
	}
	return results
}

// configResult returns the result of loading the configuration. Its task names the host,
// because agents that share a ledger read their own files.
func configResult(err error, now time.Time) result {
	res := result{task: "configuration reload on " + hostname(), at: now, complete: err == nil}
	if err != nil {
		res.problems = []problem{{text: excerpt(err.Error()) + ". The previous schedules continue, but nothing is deleted until this is corrected."}}
	}
	return res
}

// problemsOf returns the problems of a task. runErr is the error of the whole run, or nil.
func problemsOf(run string, t record.Target, runErr error) []problem {
	var problems []problem
	reason := service.FailureReason(t)
	switch {
	case runErr == nil || reason != "" && strings.Contains(reason, runErr.Error()):
	case reason == "" || strings.Contains(runErr.Error(), reason):
		reason = runErr.Error()
	default:
		reason = runErr.Error() + "; " + reason
	}
	if reason != "" {
		problems = append(problems, problem{text: excerpt(reason), run: run})
	}
	critical := slices.DeleteFunc(slices.Clone(t.Findings), func(f finding.Finding) bool { return f.Severity != finding.Critical })
	for _, group := range repeat.Group(critical, func(f finding.Finding) finding.Code { return f.Code }) {
		var texts []string
		for _, f := range group {
			texts = append(texts, strings.TrimPrefix(f.Text, t.Name+": "))
		}
		text := strings.Join(texts, "; ")
		problems = append(problems, problem{code: report.Printable(string(group[0].Code)), text: excerpt(text), run: run, objects: objectNames(text)})
	}
	return problems
}

// unobservedCodes are the findings of a run that could not check for other problems.
var unobservedCodes = []finding.Code{finding.NoResponse, finding.ResponseInvalid, finding.QueueManagerNotRunning, finding.NotRunningOnThisHost}

// isComplete reports whether a task that did not fail could observe its target and
// performed all its actions.
func isComplete(t record.Target, dryRun bool) bool {
	unobserved := func(f finding.Finding) bool {
		return f.Severity == finding.Critical && slices.Contains(unobservedCodes, f.Code)
	}
	notDone := func(a record.Action) bool { return !dryRun && a.Outcome != string(plugins.Done) && !t.Withheld(a) }
	return !slices.ContainsFunc(t.Findings, unobserved) && !slices.ContainsFunc(t.Actions, notDone)
}

var (
	upperCaseName = regexp.MustCompile(`\b[A-Z][A-Z0-9_.$#@]+[A-Z0-9]\b`)
	logAddress    = regexp.MustCompile(`^[0-9A-F]{8,}$`)
)

// maxObjects limits the names that are stored for one problem.
const maxObjects = 100

// objectNames returns the upper-case names in a finding's text, such as those of queues
// and structures. They distinguish a second failed structure from the first. Numbers,
// times and segment names are ignored, because they change while a problem lasts.
func objectNames(text string) []string {
	names := slices.DeleteFunc(upperCaseName.FindAllString(repeat.Pattern(text), -1), logAddress.MatchString)
	slices.Sort(names)
	return slices.Compact(names)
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
			count := len(objects)
			for _, name := range p.objects {
				if len(objects) < maxObjects && !slices.Contains(objects, name) {
					objects = append(objects, name)
				}
			}
			// The tolerance lets "24h" apply to a nightly run that ends earlier than the last.
			remind := config.Remind > 0 && r.at.Sub(old.At) >= config.Remind-config.Remind/20
			if !slices.Contains(config.On, e.Type) || known && len(objects) == count && !remind {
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
