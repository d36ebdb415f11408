package run

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file enforces the allow list of a task. Each entry of the list is a capability,
// such as "delete" or "command:CHGJRN". A platform can also require an opt-in capability
// for some actions, such as "delete-archive-logs" on z/OS. Without it, those actions are
// planned and reported but not run.

// requiredCapabilities returns the capabilities that a task needs for an action: one for
// the kind of action, such as "delete", and one for its command, if it has one. A command
// is classified by the parser of its language, so comments, continuation lines and lower
// case cannot disguise it. An error means that no task can allow the action.
func requiredCapabilities(a sdk.Action) ([]policies.Capability, error) {
	var required []policies.Capability
	if a.Kind != sdk.KindCommand {
		c, err := policies.ParseCapability(string(a.Kind))
		if err != nil {
			return nil, err
		}
		required = append(required, c)
	}
	if a.Kind == sdk.KindCommand || a.Command != (sdk.Command{}) {
		class, verb, err := classify.Classify(a.Command.Language, a.Command.Text)
		switch {
		case err != nil:
			return nil, err
		case class != classify.Change:
			return nil, fmt.Errorf("%s is a %s", verb, class)
		}
		required = append(required, policies.Capability{Kind: policies.AllowCommand, Verb: verb})
	}
	return required, nil
}

// checkAllowList reports the actions that the task's allow list does not permit, together
// with the policy line that would permit them. It returns a single finding, so that an
// operator sees everything that the plugin asked for before allowing any of it.
func checkAllowList(j job, plan sdk.Plan) []finding.Finding {
	var missing policies.Capabilities
	firstActionID := map[policies.Capability]string{}
	actionCount := map[policies.Capability]int{}
	for _, a := range plan.Actions {
		required, _ := requiredCapabilities(a) // validateAction reports the error
		for _, c := range required {
			if j.task.Allow.Has(c) {
				continue
			}
			if c = j.capabilityToRun(c); j.task.Allow.Has(c) { // permission to run an action includes permission to plan it
				continue
			}
			if actionCount[c]++; actionCount[c] == 1 {
				missing, firstActionID[c] = append(missing, c), a.ID
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	var parts []string
	for _, c := range missing {
		part := fmt.Sprintf("%s (action %s", c, firstActionID[c])
		if more := actionCount[c] - 1; more > 0 {
			part += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, part+")")
	}
	return []finding.Finding{finding.New(finding.ActionRefused, "%s: task %s does not allow plugin %s to plan %s; to allow it, add this line to the task: %s",
		j.target.Name, j.name(), j.task.Plugin, strings.Join(parts, ", "), j.task.Allow.With(missing...))}
}

// recheckAllowList checks the allow list once more just before actions run. Plan
// validation has already rejected actions that are not allowed, so this check protects
// only against bugs.
func (a *applier) recheckAllowList(actions []sdk.Action) error {
	for _, action := range actions {
		required, err := requiredCapabilities(action)
		for _, c := range required {
			if c = a.job.capabilityToRun(c); !a.job.task.Allow.Has(c) {
				err = errors.Join(err, fmt.Errorf("the task does not allow %s", c))
			}
		}
		if err != nil {
			return stopErrorf(finding.ActionRefused, "%s: %s %s: %v", a.job.target.Name, action.Kind, action.ID, err)
		}
	}
	return nil
}

// capabilityToRun returns the capability that a task needs to run, rather than only plan,
// an action that requires c. This is the platform's opt-in capability if there is one,
// and otherwise c itself.
func (j job) capabilityToRun(c policies.Capability) policies.Capability {
	if kind := j.optIn(sdk.Kind(c.Kind)); kind != "" {
		return policies.Capability{Kind: kind}
	}
	return c
}

// splitByOptIn separates the actions that may run from those whose opt-in capability is
// missing from the task's allow list. It also returns the missing capabilities.
func (j job) splitByOptIn(actions []sdk.Action) (toRun, withheld []sdk.Action, missing policies.Capabilities) {
	if !slices.ContainsFunc(actions, func(a sdk.Action) bool { return j.optIn(a.Kind) != "" }) {
		return actions, nil, missing // avoids a copy of a large plan
	}
	for _, action := range actions {
		if c := (policies.Capability{Kind: j.optIn(action.Kind)}); c.Kind == "" || j.task.Allow.Has(c) {
			toRun = append(toRun, action)
		} else {
			withheld, missing = append(withheld, action), missing.With(c)
		}
	}
	return toRun, withheld, missing
}

// reportMissingOptIn adds a finding to a dry run if an apply would withhold some of its
// actions.
func (j job) reportMissingOptIn(planned *jobPlan) {
	if _, withheld, missing := j.splitByOptIn(planned.plan.Actions); len(withheld) > 0 && !planned.blocked {
		planned.record.Findings = append(planned.record.Findings, finding.ForTarget(j.target.Name, finding.OptInRequired,
			"an apply skips the statements for %s unless task %s has this line: %s",
			j.target.Platform.CountSegments(len(withheld)), j.name(), j.allowLine(missing)))
	}
}

// withholdWithoutOptIn returns the actions that may run. The others are recorded as
// planned.
func (a *applier) withholdWithoutOptIn(actions []sdk.Action) []sdk.Action {
	toRun, withheld, missing := a.job.splitByOptIn(actions)
	for _, action := range withheld {
		a.setResult(action, resultf(sdk.Planned, "not run: the task does not allow %q", a.job.optIn(action.Kind)))
	}
	if len(withheld) > 0 {
		a.record.Findings = append(a.record.Findings, finding.ForTarget(a.job.target.Name, finding.OptInRequired,
			"the statements for %s were not run; to run them, add this line to task %s: %s",
			a.job.target.Platform.CountSegments(len(withheld)), a.job.name(), a.job.allowLine(missing)))
	}
	return toRun
}

// allowLine returns the allow list to suggest to the operator: the task's list plus the
// capabilities in more. A list written in the task replaces the plugin's default list. If
// the task also matches targets on other platforms, which may need the defaults, the
// suggestion therefore includes them. Otherwise it extends only what the task itself
// lists.
func (j job) allowLine(more policies.Capabilities) policies.Capabilities {
	isOtherPlatform := func(pattern string) bool { return !strings.HasPrefix(pattern, string(j.target.Platform)+"/") }
	if slices.ContainsFunc(j.task.Targets, isOtherPlatform) {
		return j.task.Allow.With(more...)
	}
	return j.task.AllowOverride().With(more...)
}

// optIn returns the capability without which a kind of action is only reported, or "".
func (j job) optIn(kind sdk.Kind) string {
	switch {
	case j.onZOS() && kind == sdk.KindDelete:
		return policies.AllowDeleteArchiveLogs
	case j.onZOS() && kind == sdk.KindArchive:
		return policies.AllowMigrateArchiveLogs
	}
	return ""
}
