package journal

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// Confirm reports whether a CHGJRN or RCDMQMIMG command planned by [Plugin.Plan] has
// taken effect; that the system accepted it does not prove this. Confirm uses only the
// action, because nothing else survives a crashed run. The result is:
//
//   - done, if another receiver is attached (CHGJRN), or the media recovery point is in a
//     receiver attached after planning (RCDMQMIMG);
//   - failed, if that is not so and the queue manager is not running;
//   - unknown, if the journal cannot be read;
//   - pending otherwise: the job may still be running.
//
// Any other action is an error.
func (p Plugin) Confirm(ctx context.Context, action plugins.Action, host plugins.Host) (plugins.Result, error) {
	command, err := cl.Parse(action.Command.Text)
	if err != nil {
		return plugins.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	if action.Kind != plugins.KindCommand || command.Name != "CHGJRN" && command.Name != "RCDMQMIMG" {
		return plugins.Result{}, fmt.Errorf("confirming %s: %s %q is not a command of this plugin", action.ID, action.Kind, command.Name)
	}
	baseline, err := parseBaseline(action.Items)
	if err != nil {
		return plugins.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	facts, err := ibmi.ReadJournal(ctx, host, baseline.target(action.QueueManager))
	if err != nil {
		return plugins.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	check := baseline.checkNewReceiver
	if command.Name == "RCDMQMIMG" {
		check = baseline.checkImages
	}
	result := commandResult(facts, check)
	result.Action = action.ID
	return result, nil
}

// ignorableCodes are critical findings that do not prevent confirmation.
var ignorableCodes = []finding.Code{finding.ManagerNotRunning, finding.RecoveryFailed, finding.NameClash}

// commandResult returns the result of a command. check returns the evidence and whether
// the command has taken effect.
func commandResult(facts ibmi.JournalFacts, check func(recovery.Inventory) (string, bool)) plugins.Result {
	observation := recoverypoint.Observation{Findings: facts.Inventory.Open, Stopped: finding.ManagerNotRunning, Ignorable: ignorableCodes}
	result := observation.Result(func() (plugins.State, string) {
		evidence, done := check(facts.Inventory)
		if !done {
			return plugins.Pending, evidence
		}
		return plugins.Done, evidence
	})
	for _, f := range facts.Inventory.Open {
		if result.State == plugins.Pending && (f.Code == finding.JournalingStopped || f.Code == finding.NameClash) {
			result.Evidence += "; " + f.Text // explains the delay
		}
	}
	return result
}

func (b imageBaseline) checkNewReceiver(inventory recovery.Inventory) (string, bool) {
	for _, s := range inventory.Segments {
		if s.State == recovery.Current {
			return fmt.Sprintf("%s has been attached since %s", s.ID, s.Opened), b.precedes(inventory, s.From)
		}
	}
	return "no receiver is attached", false
}

// checkImages reports whether the media recovery point is in a receiver attached after
// planning, which is the purpose of the preceding CHGJRN. If it has moved less far, not
// all objects have a new image.
func (b imageBaseline) checkImages(inventory recovery.Inventory) (string, bool) {
	media, _, known := recoverypoint.Oldest(inventory, recovery.Media)
	if !known {
		return "the media recovery point is unknown", false
	}
	at := media.From
	for _, s := range inventory.Segments {
		if s.ID.Name == media.Name {
			at = max(at, s.From) // after a timestamp tie, From points to the previous receiver
		}
	}
	return fmt.Sprintf("the media recovery point is in %s (%s)", media.Name, media.Source), b.precedes(inventory, at)
}
