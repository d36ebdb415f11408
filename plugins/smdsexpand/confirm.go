package smdsexpand

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Keys in an action's Items, which record the alteration for [Plugin.Confirm].
const (
	itemGroup     = "group"
	itemStructure = "structure"
	itemOwner     = "owner"
	itemAttribute = "attribute"
	itemValue     = "value"
)

// alteration is the change that an ALTER SMDS action makes: it sets an attribute of a
// shared message data set (SMDS). The data set is identified by its structure and by the
// queue manager that owns it.
type alteration struct{ group, structure, owner, attribute, value string }

var errUnknownCommand = errors.New("not a command of this plugin")

// parseAlteration decodes an action's items and checks that they match its command.
func parseAlteration(action sdk.Action) (alteration, error) {
	values := recoverypoint.DecodeItems(action.Items)
	a := alteration{values[itemGroup], values[itemStructure], values[itemOwner], values[itemAttribute], values[itemValue]}
	command, err := mqsc.ParseCommand(action.Command.Text)
	if err != nil {
		return a, err
	}
	hasParameter := func(keyword, value string) bool {
		got, ok := command.Get(keyword)
		return ok && value != "" && len(got) == 1 && strings.EqualFold(got[0], value)
	}
	if action.Kind != sdk.KindCommand || command.Verb != "ALTER" || !hasParameter("SMDS", a.owner) ||
		!hasParameter("CFSTRUCT", a.structure) || !hasParameter(a.attribute, a.value) ||
		!mqName.MatchString(a.structure) || !mqName.MatchString(a.group) {
		return a, errUnknownCommand
	}
	return a, nil
}

// Confirm checks with DISPLAY SMDS whether a command planned by [Plugin.Plan] has taken
// effect. It uses only the action, because nothing else survives a crashed run.
func (p Plugin) Confirm(ctx context.Context, action sdk.Action, host sdk.Host) (sdk.Result, error) {
	a, err := parseAlteration(action)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	result := sdk.Result{Action: action.ID, State: sdk.Unknown}
	response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: a.group, Text: queries.DataSets.For(a.structure).Text})
	if ctx.Err() != nil {
		return sdk.Result{}, ctx.Err()
	}
	if err != nil {
		result.Evidence = err.Error()
		return result, nil //nolint:nilerr // reported as an unknown outcome
	}
	replies, err := mqsc.ParseReplies(response.Body)
	if err != nil {
		result.Evidence = err.Error()
		return result, nil //nolint:nilerr // reported as an unknown outcome
	}
	value, ok := a.currentValue(replies)
	result.Evidence = fmt.Sprintf("SMDS(%s) CFSTRUCT(%s) shows %s(%s)", a.owner, a.structure, a.attribute, value)
	switch {
	case !ok:
		result.Evidence = "DISPLAY SMDS did not list the data set"
	case strings.EqualFold(value, a.value):
		result.State = sdk.Done
	default:
		result.State = sdk.Failed // ALTER SMDS is synchronous, so it cannot still be pending
	}
	return result, nil
}

// currentValue returns the attribute's value from a DISPLAY SMDS response.
func (a alteration) currentValue(response mqsc.ZOSResponse) (string, bool) {
	for _, reply := range response.Replies {
		for _, o := range reply.Objects {
			owner, _ := o.Get("SMDS")
			structure, hasStructure := o.Get("CFSTRUCT")
			if strings.EqualFold(owner, a.owner) && (!hasStructure || strings.EqualFold(structure, a.structure)) {
				return o.Get(a.attribute)
			}
		}
	}
	return "", false
}
