package extents

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Confirm reports whether the media images planned by [Plan] have been recorded. It
// compares the current state of the log with its state at planning time, the
// [imageBaseline]. That is kept in the action, because the action is all that remains if
// the run that planned it has crashed. A zero exit code from rcdmqimg is no proof: an
// object may have been busy or damaged, and the new recovery point appears only at the
// next checkpoint. The result is:
//
//   - done, if the media recovery point is in a later extent than at planning time;
//   - failed, if it has not moved and the queue manager is not running on this host;
//   - unknown, if the log cannot be read;
//   - pending otherwise: the images may still be in progress.
//
// Confirm returns an error for any other action.
func Confirm(ctx context.Context, action sdk.Action, host sdk.Host) (sdk.Result, error) {
	// The first word is the name of the control command.
	if words, err := classify.ControlArgs(action.Command.Text); action.Kind != sdk.KindCommand || err != nil || words[0] != imageCommand {
		return sdk.Result{}, fmt.Errorf("confirming %s: %s %q is not a command of this plugin", action.ID, action.Kind, action.Command.Text)
	}
	baseline, err := parseBaseline(action.Items)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	facts, err := readMediaPoint(ctx, host, baseline.target(action.QueueManager))
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	result := baseline.result(facts)
	result.Action = action.ID
	return result, nil
}

// readMediaPoint returns the facts that a confirmation needs. It is called repeatedly, so a healthy
// queue manager is asked only for its status.
func readMediaPoint(ctx context.Context, host sdk.Host, target mq.Target) (multi.ExtentFacts, error) {
	if media, ok := multi.ReadMediaPoint(ctx, host, target); ok {
		return multi.ExtentFacts{Log: multi.Log{Media: media}}, nil
	}
	return multi.ReadExtents(observe.Omit(ctx, observe.Omissions{Damage: true}), host, target)
}

// result compares the observed log with the baseline and returns the result that
// [Confirm] describes.
func (b imageBaseline) result(facts multi.ExtentFacts) sdk.Result {
	observed := recoverypoint.Observation{Findings: facts.Inventory.Findings, Stopped: finding.QueueManagerNotRunning}
	return observed.Result(func() (sdk.State, string) { return b.checkImages(facts.Log.Media) })
}

// checkImages returns Done if the media recovery point, now in the extent named media,
// has moved to a later extent since the baseline. It also returns the evidence for the
// state.
func (b imageBaseline) checkImages(media string) (sdk.State, string) {
	evidence := fmt.Sprintf("the media recovery point is in %s; when the images were planned it was in %s and the current extent was %s",
		media, b.media, b.current)
	switch {
	case media == "":
		return sdk.Unknown, "the media recovery point is unknown"
	case !mq.ExtentPrecedes(b.media, media):
		return sdk.Pending, evidence
	// A new image cannot be older than the extent that was current at planning time.
	case mq.ExtentPrecedes(media, b.current):
		evidence += ": at least one object has no new image"
	}
	return sdk.Done, evidence
}

// imageBaseline records the log's state at the time media images were planned. It is
// stored in the action's Items, so that Confirm can tell what has changed since.
type imageBaseline struct {
	media   string // extent of the media recovery point (MEDIALOG)
	current string // extent being written (CURRLOG)
	zone    string // time zone of the target; empty if unknown
}

// Keys of the action's items.
const (
	itemMedia   = "media"
	itemCurrent = "current"
	itemZone    = "zone"
)

func (b imageBaseline) items() []string {
	return recoverypoint.EncodeItems(itemMedia, b.media, itemCurrent, b.current, itemZone, b.zone)
}

// parseBaseline is the inverse of [imageBaseline.items]. Unknown keys are ignored; a
// missing key is an error.
func parseBaseline(items []string) (imageBaseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := imageBaseline{media: values[itemMedia], current: values[itemCurrent], zone: values[itemZone]}
	for key, name := range map[string]string{itemMedia: b.media, itemCurrent: b.current} {
		if _, ok := extentNumber(name); !ok {
			return imageBaseline{}, fmt.Errorf("parsing the log state recorded in the action: %s: %q is not a log extent", key, name)
		}
	}
	return b, nil
}

func extentNumber(name string) (int, bool) {
	kind, number, err := mq.ParseExtent(name)
	return number, err == nil && kind == mq.LogExtent
}

func (b imageBaseline) target(queueManager string) mq.Target {
	return mq.Target{Name: queueManager, Platform: mq.Multiplatforms, Zone: b.zone}
}
