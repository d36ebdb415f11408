package run

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// takes gives what a task has to allow for an action. A command counts as what
// the reader of its language recognises: a comment, a continued line and lower
// case are no other command. The error says that no task can allow it.
func takes(a plugins.Action) ([]policies.Capability, error) {
	var list []policies.Capability
	if a.Kind != plugins.KindCommand {
		c, err := policies.ParseCapability(string(a.Kind))
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	if a.Kind == plugins.KindCommand || a.Command != (plugins.Command{}) {
		class, verb, err := classify.Classify(a.Command.Language, a.Command.Text)
		switch {
		case err != nil:
			return nil, err
		case class != classify.Change:
			return nil, fmt.Errorf("%s is a %s", verb, class)
		}
		list = append(list, policies.Capability{Kind: policies.AllowCommand, Verb: verb})
	}
	return list, nil
}

// notAllowed finds what the task does not let its plugin plan, with the line
// that would permit it. All of the plan is in one finding: who permits a part
// sees the whole that was wanted.
func notAllowed(j job, plan plugins.Plan) []finding.Finding {
	var lacks policies.Capabilities
	first := map[policies.Capability]string{}
	count := map[policies.Capability]int{}
	for _, a := range plan.Actions {
		list, _ := takes(a) // of what can't be allowed [refuse] says more
		for _, c := range list {
			if j.task.Allow.Has(c) {
				continue
			}
			if c = j.required(c); j.task.Allow.Has(c) { // the opt-in includes planning
				continue
			}
			if count[c]++; count[c] == 1 {
				lacks, first[c] = append(lacks, c), a.ID
			}
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	var parts []string
	for _, c := range lacks {
		part := fmt.Sprintf("%s (action %s", c, first[c])
		if more := count[c] - 1; more > 0 {
			part += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, part+")")
	}
	return []finding.Finding{finding.New(finding.ActionRefused, "%s: task %s does not let plugin %s plan %s; this line in the task would: %s",
		j.target.Name, j.name(), j.task.Plugin, strings.Join(parts, ", "), j.task.Allow.With(lacks...))}
}

// allowed is the last look at actions before they are done, whatever was planned,
// kept or approved. A plan with such an action is refused before, so that it gets
// here only by a mistake of this program.
func (a *applier) allowed(actions []plugins.Action) error {
	for _, action := range actions {
		list, err := takes(action)
		for _, c := range list {
			if c = a.job.required(c); !a.job.task.Allow.Has(c) {
				err = errors.Join(err, fmt.Errorf("the task does not allow %s", c))
			}
		}
		if err != nil {
			return stopped(finding.ActionRefused, "%s: %s %s: %v", a.job.target.Name, action.Kind, action.ID, err)
		}
	}
	return nil
}

// required returns the capability needed to run, not only plan, an action that
// takes c.
func (j job) required(c policies.Capability) policies.Capability {
	if kind, ok := j.info().OptIn[plugins.Kind(c.Kind)]; ok {
		return policies.Capability{Kind: kind}
	}
	return c
}

// withhold records the actions that the task has not opted in to as planned but
// not run, and returns the others.
func (a *applier) withhold(actions []plugins.Action) []plugins.Action {
	optIn := a.job.info().OptIn
	var run []plugins.Action
	var missing policies.Capabilities
	for _, action := range actions {
		c := policies.Capability{Kind: optIn[action.Kind]}
		if c.Kind == "" || a.job.task.Allow.Has(c) {
			run = append(run, action)
			continue
		}
		missing = missing.With(c)
		a.tell(a.Log.Debug, action, plugins.Planned, fmt.Sprintf("not run: the task does not allow %q", c))
	}
	if len(missing) > 0 {
		a.record.Findings = append(a.record.Findings, finding.About(a.job.target.Name, finding.OptInRequired,
			"the statements for %s were not run; to run them, add this line to task %s: %s",
			a.job.target.Platform.Pieces(len(actions)-len(run)), a.job.name(), a.job.allowLine(missing)))
	}
	return run
}

// allowLine returns the task's allow list with more capabilities. Writing a list
// replaces the plugin's default, which a task for other platforms still needs.
func (j job) allowLine(more policies.Capabilities) policies.Capabilities {
	otherPlatform := func(pattern string) bool { return !strings.HasPrefix(pattern, string(j.target.Platform)+"/") }
	if slices.ContainsFunc(j.task.Targets, otherPlatform) {
		return j.task.Allow.With(more...)
	}
	return j.task.OwnAllow().With(more...)
}
