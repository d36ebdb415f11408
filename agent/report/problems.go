package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// status is the condition of a target. A greater value is worse.
type status uint8

const (
	statusOK status = iota
	statusWarning
	statusCritical
	statusFailed
)

func (s status) cell() cell {
	return [...]cell{
		statusOK:       styled(toneGood, "ok"),
		statusWarning:  styled(toneWarning, "WARNING"),
		statusCritical: styled(toneError, "CRITICAL"),
		statusFailed:   styled(toneError, "FAILED"),
	}[s]
}

// problem is something that needs an operator's attention: a finding of severity warning
// or critical, or a condition that the record shows in another way, such as an error. A
// problem with statusOK is a note.
type problem struct {
	status status
	code   string
	text   string // without the name of the target
	remedy string
	usage  int // percentage of used space that the text states, or 0
}

// title returns the status as shown in a list of problems.
func (s status) title() cell {
	if s == statusOK {
		return styled(toneDim, "NOTE")
	}
	return s.cell()
}

// label returns the problem's code, with the usage if it states one. A note has no label.
func (p problem) label() string {
	if p.status == statusOK {
		return ""
	}
	if p.usage > 0 {
		return fmt.Sprintf("%s (%d%%)", p.code, p.usage)
	}
	return p.code
}

// noteCodes are the informational findings that a summary shows, because they explain why
// mqhk deletes nothing or what it does not check.
var noteCodes = []finding.Code{finding.CheckSkipped, finding.OptInRequired, finding.OnHold, finding.StoppedOnRequest, finding.CircularLog,
	finding.DeletionSkipped}

// planProblems returns the problems of one plan.
func planProblems(plan record.Target, isDryRun bool) []problem {
	var problems []problem
	add := func(s status, code, remedy, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		problems = append(problems, problem{s, code, text, remedy, statedUsage(text)})
	}
	if plan.Error != "" {
		add(statusFailed, "task-failed", "", "%s: %s", summary.FailureLabel(plan), plan.Error)
	}
	if !isDryRun {
		problems = append(problems, actionProblems(plan)...)
	}
	for _, f := range plan.Findings {
		var s status
		switch {
		case f.Severity >= finding.Critical:
			s = statusCritical
		case f.Severity == finding.Warning:
			s = statusWarning
		case !slices.Contains(noteCodes, f.Code):
			continue
		}
		entry, _ := finding.Lookup(f.Code) // the codes of third-party plugins have no entry
		text := strings.TrimPrefix(f.Message, plan.Name+": ")
		if f.Code == finding.DiskFilling && plan.ReadBack != nil && plan.ReadBack.BytesFreed > 0 && plan.LogSpace == nil {
			text = "as observed before deleting, " + text
		}
		add(s, string(f.Code), entry.Remedy, "%s", text)
	}
	for _, o := range outlooks(plan) {
		// After an apply, a finding reports a violation that was observed.
		if plan.Error == "" && plan.ReadBack == nil && o.isViolated() {
			result := "would fail"
			if recovery.ParseReadiness(o.expected.Ready) == recovery.RestoreFirst {
				result = "would need a restore from the store, which the policy does not allow"
			}
			add(statusCritical, "guarantee-not-met", "", "%s %s", o.name, result)
			break // the later kinds of recovery depend on this one
		}
	}
	if t := plan.Totals; t.Waiting > 0 && !lacksStore(plan) {
		add(statusWarning, "waiting-for-store", "", "only %d of %s can be deleted until a store is available", t.Delete-t.Waiting, humanize.Count(t.Delete, segmentNoun(plan.Platform)))
	}
	if n := len(plan.Unanswered); n > 0 {
		add(statusWarning, "missing-data", "", "no response to %s; the details list the missing data", humanize.Count(n, "query"))
	}
	// Even if no custom action is planned, the plugin may add one when it plans again
	// during an apply.
	if hasCustomAction(plan) || slices.Contains(plan.Allow, string(sdk.KindCustom)) {
		add(statusWarning, "custom-actions", "", "plugin %s may run custom actions, which the deletion guard does not check", plan.Plugin)
	}
	return problems
}

func hasCustomAction(plan record.Target) bool {
	return slices.ContainsFunc(plan.Actions, func(a record.Action) bool { return a.Kind == sdk.KindCustom })
}

func hasStartedCustomAction(plan record.Target) bool {
	return slices.ContainsFunc(plan.Actions, func(a record.Action) bool {
		return a.Kind == sdk.KindCustom && summary.Outcome(a) != sdk.Skipped
	})
}

// actionProblems returns one problem for each set of actions that did not succeed for
// the same reason, with the evidence of the first.
func actionProblems(plan record.Target) []problem {
	// An error, a critical finding or a first run already explains why actions did not start.
	isStopped := plan.Error != "" || summary.CountCritical(plan) > 0 || hasFinding(plan, finding.FirstRun)
	unsuccessful := slices.DeleteFunc(slices.Clone(plan.Actions), func(a record.Action) bool {
		state := summary.Outcome(a)
		return state == sdk.Done || plan.Withheld(a) || isStopped && (state == sdk.Planned || state == sdk.Skipped)
	})
	var problems []problem
	for _, actions := range repeat.Group(unsuccessful, actionResult) {
		first, state := actions[0], summary.Outcome(actions[0])
		p := problem{status: statusWarning, code: "action-not-done"}
		switch state {
		case sdk.Failed:
			p = problem{status: statusFailed, code: "action-failed"}
		case sdk.Unknown, sdk.Pending, sdk.Retry:
			p = problem{status: statusFailed, code: "action-unknown"}
		default:
		}
		p.text = humanize.Count(len(actions), string(first.Kind)+" action") + " " + outcomeLabel(state)
		if len(actions) > 1 {
			p.text += ", starting with"
		} else {
			p.text += ":"
		}
		p.text = strings.TrimSuffix(p.text+" "+cmp.Or(first.Object, first.Command)+": "+first.Evidence, ": ")
		problems = append(problems, p)
	}
	return problems
}

// actionResult returns a text that is equal for actions of one kind with the same result.
// Different errors are different results; different reasons for skipping are not, because
// they only name the preceding action.
func actionResult(a record.Action) string {
	result := string(a.Kind) + " " + string(summary.Outcome(a))
	if state := summary.Outcome(a); state == sdk.Planned || state == sdk.Done || state == sdk.Skipped {
		return result
	}
	return result + " " + repeat.Pattern(a.Evidence)
}

// compareProblems orders problems worst first. Within one status, the problem that states
// the higher usage, as in "98% full", comes first: it is the closest to an outage.
func compareProblems(a, b problem) int {
	return cmp.Or(cmp.Compare(b.status, a.status), cmp.Compare(b.usage, a.usage))
}

var usagePattern = lazyregexp.New(`(\d+)% (?:full|is in use)`)

// statedUsage returns the percentage of used space that text states, or 0.
func statedUsage(text string) int {
	match := usagePattern.FindStringSubmatch(text)
	if match == nil {
		return 0
	}
	percent, _ := strconv.Atoi(match[1]) // the pattern matches only digits
	return percent
}

// problemGroup holds all problems of a report that have the same status and code.
type problemGroup struct {
	status       status
	code, remedy string
	occurrences  []occurrence // worst first
}

// occurrence is one text in a [problemGroup], with the targets that have it.
type occurrence struct {
	targets []string
	text    string
}

// groupProblems groups the problems of all rows, worst first. A problem that a target has
// under every policy is listed once, without the policies.
func groupProblems(rows []overviewRow) []problemGroup {
	type located struct {
		problem
		target string
	}
	var all []located
	for _, policies := range repeat.Group(rows, func(r overviewRow) string { return r.name }) {
		for _, r := range policies {
			for _, p := range r.problems {
				target := r.name
				if len(policies) > 1 && slices.ContainsFunc(policies, func(other overviewRow) bool { return !slices.Contains(other.problems, p) }) {
					target = r.label()
				}
				all = append(all, located{p, target})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b located) int { return compareProblems(a.problem, b.problem) })
	var groups []problemGroup
	for _, sameCode := range repeat.Group(all, func(p located) problem { return problem{status: p.status, code: p.code} }) {
		g := problemGroup{status: sameCode[0].status, code: sameCode[0].code, remedy: sameCode[0].remedy}
		for _, sameText := range repeat.Group(sameCode, func(p located) string { return p.text }) {
			targets := repeat.Distinct(sameText, func(p located) string { return p.target })
			g.occurrences = append(g.occurrences, occurrence{targets, sameText[0].text})
		}
		groups = append(groups, g)
	}
	return groups
}
