package journal

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Confirm reports whether a command planned by [Plugin.Plan] has taken effect; that the
// system accepted the command does not prove this. There are two commands: CHGJRN
// attaches a new journal receiver, and RCDMQMIMG records media images. Confirm relies
// only on the action, because nothing else is available after a crash. The result is:
//
//   - done, if another receiver is attached (CHGJRN), or the media recovery point is in a
//     receiver that was attached after planning (RCDMQMIMG);
//   - failed, if the command is not done and the queue manager is not running;
//   - unknown, if the journal cannot be read;
//   - pending otherwise: the job may still be running.
//
// Any other action is an error.
func (p Plugin) Confirm(ctx context.Context, action sdk.Action, host sdk.Host) (sdk.Result, error) {
	command, err := cl.Parse(action.Command.Text)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	if action.Kind != sdk.KindCommand || command.Name != "CHGJRN" && command.Name != "RCDMQMIMG" {
		return sdk.Result{}, fmt.Errorf("confirming %s: %s %q is not a command of this plugin", action.ID, action.Kind, command.Name)
	}
	baseline, err := parseBaseline(action.Items)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	state, err := ibmi.ReadJournal(observe.Omit(ctx, observe.Omissions{Damage: true}), host, baseline.target(action.QueueManager))
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	check := baseline.checkNewReceiver
	if command.Name == "RCDMQMIMG" {
		check = baseline.checkImages
	}
	result := commandResult(state, check)
	result.Action = action.ID
	return result, nil
}

// ignorableCodes are critical findings that do not prevent confirmation.
var ignorableCodes = []finding.Code{finding.QueueManagerNotRunning, finding.RecoveryFailed, finding.DuplicateSegmentName}

// commandResult returns the result of a command. check returns the evidence and whether
// the command has taken effect.
func commandResult(state ibmi.JournalState, check func(recovery.Inventory) (string, bool)) sdk.Result {
	observation := recoverypoint.Observation{Findings: state.Inventory.Findings, Stopped: finding.QueueManagerNotRunning, Ignorable: ignorableCodes}
	result := observation.Result(func() (sdk.State, string) {
		evidence, done := check(state.Inventory)
		if !done {
			return sdk.Pending, evidence
		}
		return sdk.Done, evidence
	})
	for _, f := range state.Inventory.Findings {
		if result.State == sdk.Pending && (f.Code == finding.LogFull || f.Code == finding.DuplicateSegmentName) {
			result.Evidence += "; " + f.Message // explains the delay
		}
	}
	return result
}

// checkNewReceiver reports, with evidence, whether a receiver was attached after
// planning.
func (b journalBaseline) checkNewReceiver(inventory recovery.Inventory) (string, bool) {
	for _, s := range inventory.Segments {
		if s.State == recovery.Current {
			return fmt.Sprintf("%s has been attached since %s", s.ID, s.Opened), b.precedes(inventory, s.From)
		}
	}
	return "no receiver is attached", false
}

// checkImages reports, with evidence, whether the media recovery point is in a receiver
// that was attached after planning. The preceding CHGJRN ensures that the images are
// written to such a receiver. If the point is in an older one, some objects have no new
// image yet.
func (b journalBaseline) checkImages(inventory recovery.Inventory) (string, bool) {
	media, _, known := recoverypoint.Oldest(inventory, recovery.Media)
	if !known {
		return "the media recovery point is unknown", false
	}
	position := media.From
	for _, s := range inventory.Segments {
		if s.ID.Name == media.Name {
			// If two receivers share a timestamp, media.From points to the earlier one.
			position = max(position, s.From)
		}
	}
	return fmt.Sprintf("the media recovery point is in %s (%s)", media.Name, media.Source), b.precedes(inventory, position)
}

// journalBaseline records which receiver was attached when a command was planned. It is
// stored in the action's Items, a list of strings for the plugin's own use, so that
// Confirm can tell what has changed since.
type journalBaseline struct {
	journal    recovery.SegmentID // the journal's library and name
	receiver   recovery.SegmentID // the attached receiver
	attachedAt string             // its attach time, as in [recovery.Segment].Opened
	zone       string             // time zone of the target; empty if unknown
}

func newBaseline(state ibmi.JournalState, target mq.Target) journalBaseline {
	b := journalBaseline{journal: recovery.SegmentID{Library: state.Journal.Library, Name: state.Journal.Name}, zone: target.Zone}
	for _, s := range state.Inventory.Segments {
		if s.State == recovery.Current {
			b.receiver = s.ID
			b.attachedAt = s.Opened
		}
	}
	return b
}

// Keys of the action's items.
const (
	itemJournal  = "journal"
	itemAttached = "attached"
	itemSince    = "since"
	itemZone     = "zone"
)

func (b journalBaseline) items() []string {
	return recoverypoint.EncodeItems(itemJournal, b.journal.String(), itemAttached, b.receiver.String(), itemSince, b.attachedAt, itemZone, b.zone)
}

// parseBaseline is the inverse of [journalBaseline.items]. Unknown keys are ignored; a
// missing key is an error.
func parseBaseline(items []string) (journalBaseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := journalBaseline{attachedAt: values[itemSince], zone: values[itemZone]}
	var errJournal, errReceiver error
	b.journal, errJournal = parseSegmentID(values[itemJournal])
	b.receiver, errReceiver = parseSegmentID(values[itemAttached])
	since, errSince := mq.ParseTimestamp(b.attachedAt)
	if errSince == nil && since.IsZero() {
		errSince = errors.New("the receiver's attach time is missing")
	}
	if err := errors.Join(errJournal, errReceiver, errSince); err != nil {
		return journalBaseline{}, fmt.Errorf("parsing the journal state recorded in the action: %w", err)
	}
	return b, nil
}

func parseSegmentID(text string) (recovery.SegmentID, error) {
	library, name, ok := strings.Cut(text, "/")
	if !ok || library == "" || name == "" {
		return recovery.SegmentID{}, fmt.Errorf("%q is not LIBRARY/NAME", text)
	}
	return recovery.SegmentID{Library: library, Name: name}, nil
}

func (b journalBaseline) target(queueManager string) mq.Target {
	return mq.Target{Name: queueManager, Platform: mq.IBMi, Library: b.journal.Library, Zone: b.zone}
}

// precedes reports whether the baseline's receiver is older than the receiver at the
// given log position. If the baseline's receiver has been deleted since, attach times are
// compared instead.
func (b journalBaseline) precedes(inventory recovery.Inventory, position recovery.Position) bool {
	attachedAt, _ := mq.ParseTimestamp(b.attachedAt)
	attachedLater := false
	for _, s := range inventory.Segments {
		if s.ID.Library == b.receiver.Library && s.ID.Name == b.receiver.Name && s.Opened == b.attachedAt {
			return position > s.From
		}
		if opened, err := mq.ParseTimestamp(s.Opened); s.From == position && err == nil && s.State != recovery.Absent {
			attachedLater = opened.WholeSeconds().After(attachedAt.WholeSeconds().Time)
		}
	}
	return attachedLater
}
