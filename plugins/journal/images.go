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

// attachTimeout is the time allowed for CHGJRN, which at worst waits for locks.
const attachTimeout = 10 * time.Minute

func newImagePlanner(ctx context.Context, facts ibmi.JournalState, request plugins.Request, host plugins.Host) recoverypoint.ImagePlanner {
	return recoverypoint.ImagePlanner{
		Terms: terms,
		// With any of these, images fail or leave the media recovery point where it is.
		Blockers:    []finding.Code{finding.ObjectDamaged, finding.JournalingStopped, finding.SequenceNearEnd},
		NewSegments: func(media recovery.RequiredRange) int { return receiversSinceMoved(facts, media) },
		Space: func() (observe.PoolSpace, error) {
			attached := facts.Receivers[len(facts.Receivers)-1]
			return ibmi.ReadSpace(ctx, host, request.Target, attached.ASP)
		},
		Actions: func(reason string) ([]plugins.Action, error) { return imageActions(facts, request, reason) },
	}
}

// receiversSinceMoved counts the receivers attached since a run first saw the media
// recovery point in its current receiver. If no run saw it move, all receivers count.
func receiversSinceMoved(facts ibmi.JournalState, required recovery.RequiredRange) int {
	seen, known := recoverypoint.UnchangedSince(facts.PastPoints, required)
	hasMoved := slices.ContainsFunc(facts.PastPoints, func(s observe.PastPoint) bool { return s.Kind == recovery.Media && s.Segment != required.Name })
	if !known || !hasMoved {
		return len(facts.Receivers)
	}
	at := mq.LocalTimestamp(seen.In(facts.Inventory.Observed.Location()))
	count := 0
	for _, r := range facts.Receivers {
		if r.Attach.After(at.Time) {
			count++
		}
	}
	return count
}

// imageActions returns CHGJRN followed by RCDMQMIMG, so that the images are written to
// a new receiver. Both carry the baseline that Confirm needs.
func imageActions(facts ibmi.JournalState, request plugins.Request, reason string) ([]plugins.Action, error) {
	attach, err := cl.GenerateReceiver(facts.Journal.Library, facts.Journal.Name)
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
			Object:  object, Items: newBaseline(facts, request.Target).items(), Reason: reason, Timeout: timeout,
		}
	}
	first := command(1, attach, facts.Journal.Library+"/"+facts.Journal.Name, "starts a new receiver for the images, so that all earlier receivers become eligible for deletion", attachTimeout)
	second := command(2, record, request.Target.Name, reason, request.Config.Duration("images_within"))
	second.DependsOn = []string{first.ID}
	return []plugins.Action{first, second}, nil
}
