package guard

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// RequiredCapability returns the entry of a task's allow list that an action needs, such as
// "delete" or "command:CHGJRN". A command is classified by the parser of its language, so
// comments, continuation lines and lower case cannot disguise it. An error means that no task
// can allow the action.
func RequiredCapability(a sdk.Action) (policies.Capability, error) {
	if a.Kind != sdk.KindCommand {
		return policies.ParseCapability(string(a.Kind))
	}
	class, verb, err := classify.Classify(a.Command.Language, a.Command.Text)
	if err != nil {
		return policies.Capability{}, err
	}
	if class != classify.Change {
		return policies.Capability{}, fmt.Errorf("%s is a %s", verb, class)
	}
	return policies.Capability{Kind: policies.AllowCommand, Verb: verb}, nil
}

// checkAllowList reports the actions that the task does not allow, with the policy line that
// would. It returns one finding, so that an operator sees all that the plugin asked for before
// allowing any of it.
func checkAllowList(task Task, actions []sdk.Action) []finding.Finding {
	var missing policies.Capabilities
	needing := map[policies.Capability][]sdk.Action{}
	for _, a := range actions {
		required, err := RequiredCapability(a)
		if err != nil || task.Allow.Has(required) { // the validator reports the error
			continue
		}
		if optIn, ok := task.OptIn(a.Kind); ok { // permission to run an action includes permission to plan it
			required = optIn
		}
		if task.Allow.Has(required) {
			continue
		}
		if len(needing[required]) == 0 {
			missing = append(missing, required)
		}
		needing[required] = append(needing[required], a)
	}
	if len(missing) == 0 {
		return nil
	}
	var parts []string
	for _, c := range missing {
		part := fmt.Sprintf("%s (action %s", c, needing[c][0].ID)
		if more := sdk.CountSingles(needing[c]) - 1; more > 0 {
			part += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, part+")")
	}
	f := finding.ForTarget(task.Target.Name, finding.ActionRefused, "task %s does not allow plugin %s to plan %s", task.FullName(), task.Plugin, strings.Join(parts, ", "))
	f = f.WithRemedy("Nothing was changed. If you want the task to do that on this target, make the edit below.")
	return []finding.Finding{f.WithEdit(finding.Set("allow", missing.Strings()))}
}

// OptIn returns the capability without which a kind of action is only reported, if it has one.
func (t Task) OptIn(kind sdk.Kind) (policies.Capability, bool) {
	name, ok := t.Driver.Traits().OptIns[kind]
	return policies.Capability{Kind: name}, ok
}

// splitByOptIn separates the actions that may run from those whose opt-in the task lacks.
func splitByOptIn(task Task, actions []sdk.Action) (permitted, withheld []sdk.Action, missing policies.Capabilities) {
	if len(task.Driver.Traits().OptIns) == 0 {
		return actions, nil, nil
	}
	for _, a := range actions {
		optIn, needsOptIn := task.OptIn(a.Kind)
		if !needsOptIn || task.Allow.Has(optIn) {
			permitted = append(permitted, a)
			continue
		}
		withheld = append(withheld, a)
		missing = missing.With(optIn)
	}
	return permitted, withheld, missing
}
