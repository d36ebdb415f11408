package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// attachTimeout is the time allowed for CHGJRN to attach a new receiver. The command is
// quick unless it has to wait for locks.
const attachTimeout = 10 * time.Minute

// newImagePlanner supplies the IBM i parts of planning media images. A media image is a
// copy of an MQ object in the journal. Recording new images advances the media recovery
// point, so that older receivers are no longer needed.
func newImagePlanner(ctx context.Context, state ibmi.JournalState, request plugins.Request, host plugins.Host) recoverypoint.ImagePlanner {
	return recoverypoint.ImagePlanner{
		Terms: terms,
		// With any of these findings, recording images would fail or would not move the
		// media recovery point.
		Blockers:    []finding.Code{finding.ObjectDamaged, finding.JournalingStopped, finding.SequenceNearEnd},
		NewSegments: func(media recovery.RequiredRange) int { return receiversSinceMoved(state, media) },
		Space: func() (observe.PoolSpace, error) {
			attached := state.Receivers[len(state.Receivers)-1]
			return ibmi.ReadSpace(ctx, host, request.Target, attached.ASP)
		},
		Actions: func(reason string) ([]plugins.Action, error) { return imageActions(state, request, reason) },
	}
}

// receiversSinceMoved counts the receivers that were attached since a run first saw the
// media recovery point in the receiver where it is now. If no run has seen the point
// move, all receivers count.
func receiversSinceMoved(state ibmi.JournalState, required recovery.RequiredRange) int {
	seen, known := recoverypoint.UnchangedSince(state.PastPoints, required)
	hasMoved := slices.ContainsFunc(state.PastPoints, func(s observe.PastPoint) bool { return s.Kind == recovery.Media && s.Segment != required.Name })
	if !known || !hasMoved {
		return len(state.Receivers)
	}
	at := mq.LocalTimestamp(seen.In(state.Inventory.Observed.Location()))
	count := 0
	for _, r := range state.Receivers {
		if r.Attach.After(at.Time) {
			count++
		}
	}
	return count
}

// imageActions returns two commands: CHGJRN attaches a new receiver, and RCDMQMIMG then
// records the images in it. Both carry the [imageBaseline] that Confirm needs.
func imageActions(state ibmi.JournalState, request plugins.Request, reason string) ([]plugins.Action, error) {
	attach, err := cl.GenerateReceiver(state.Journal.Library, state.Journal.Name)
	if err != nil {
		return nil, err
	}
	record, err := cl.RecordImages(request.Target.Name)
	if err != nil {
		return nil, err
	}
	command := func(n int, command cl.Command, object, reason string, timeout time.Duration) plugins.Action {
		return plugins.Action{
			ID: fmt.Sprintf("%s-%d", plugins.KindCommand, n), QueueManager: request.Target.Name, Kind: plugins.KindCommand,
			Command: plugins.Command{Language: mq.CL, QueueManager: request.Target.Name, Text: command.String()},
			Object:  object, Items: newBaseline(state, request.Target).items(), Reason: reason, Timeout: timeout,
		}
	}
	first := command(1, attach, state.Journal.Library+"/"+state.Journal.Name, "starts a new receiver for the images, so that all earlier receivers become eligible for deletion", attachTimeout)
	second := command(2, record, request.Target.Name, reason, request.Config.Duration("images_within"))
	second.DependsOn = []string{first.ID}
	return []plugins.Action{first, second}, nil
}
