package extents

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// imageCommand is the MQ control command that records media images. A media image is a
// copy of a queue or other object that is written to the log. Media recovery starts from
// the oldest image that is still needed, the media recovery point, so new images make
// older extents eligible for deletion.
const imageCommand = "rcdmqimg"

// stepPlanner supplies the Multiplatforms parts of the decision about space.
func (p planner) stepPlanner(decision recovery.Decision) recoverypoint.Planner {
	log := p.facts.Log
	steps := recoverypoint.Planner{
		Terms:       terms,
		Request:     p.request,
		Host:        p.host,
		Decision:    decision,
		Disk:        space.Disk{Size: log.Size, Free: log.Free},
		PastPoints:  p.facts.PastPoints,
		NewSegments: p.extentsSinceMoved,
		Age: func(media recovery.RequiredRange) time.Duration {
			if since, known := recoverypoint.UnchangedSince(p.facts.PastPoints, media); known {
				return p.age(since)
			}
			return 0
		},
		SegmentActions: func(manager recovery.ManagerDecision) []sdk.Action {
			p.manager = manager
			return p.actions()
		},
		ImageActions: func(reason string) ([]sdk.Action, error) { return []sdk.Action{p.imageAction(reason)}, nil },
	}
	if log.Size <= 0 {
		steps.DiskErr = errors.New("the size of the log file system was not reported")
	}
	for _, extent := range p.facts.Reuse { // the log takes these before any free space
		steps.Disk.Free += extent.Bytes
	}
	for _, extent := range p.facts.Extents {
		steps.ExtentBytes = max(steps.ExtentBytes, extent.Bytes)
	}
	if log.Primary > 0 && log.Secondary > 0 {
		steps.ActiveExtents = log.Primary + log.Secondary
	}
	// Images cannot move the media recovery point past a damaged queue. If its name is unknown
	// they are still attempted, because rcdmqimg prints it.
	if slices.ContainsFunc(p.facts.Inventory.Findings, func(f finding.Finding) bool { return f.Code == finding.ObjectDamaged && f.Object != "" }) {
		steps.ImagesFailWith = []finding.Code{finding.ObjectDamaged}
	}
	switch log.Type {
	case multi.Linear:
	case multi.Circular:
		steps.Unsupported = "a circular log has none"
	case multi.Replicated:
		steps.Unsupported = "the log is REPLICATED, so the queue manager records them itself"
	default:
		steps.Unsupported = "the type of the log is unknown"
	}
	return steps
}

// extentsSinceMoved counts the extents that were started since the media recovery point
// last moved. If no earlier run saw it move, all extents count.
//
// The end of the log at the time of the move is not recorded. It is estimated from
// PastPoints, the recovery points that earlier runs observed: it is the restart recovery
// point of the first run that saw the media recovery point at its present position.
func (p planner) extentsSinceMoved(media recovery.RequiredRange) int {
	since, known := recoverypoint.UnchangedSince(p.facts.PastPoints, media)
	if !known || !p.hasMoved(media) {
		return len(p.manager.Inventory.Segments)
	}
	i := slices.IndexFunc(p.facts.PastPoints, func(s observe.PastPoint) bool { return s.Kind == recovery.Restart && !s.At.Before(since) })
	if i < 0 {
		return len(p.manager.Inventory.Segments)
	}
	from, okFrom := extentNumber(p.facts.PastPoints[i].Segment)
	to, okTo := extentNumber(p.facts.Log.Current)
	if !okFrom || !okTo {
		return len(p.manager.Inventory.Segments)
	}
	return max(0, mq.ExtentDistance(from, to))
}

// imageAction returns the action that runs rcdmqimg. The action carries an
// [imageBaseline], the state of the log before the images, from which [Confirm] later
// tells whether they were recorded. The asterisk is quoted to keep a shell from expanding
// it. With -l, rcdmqimg reports the new recovery points, for which it needs a checkpoint.
func (p planner) imageAction(reason string) sdk.Action {
	name := p.request.Target.Name
	baseline := imageBaseline{media: p.facts.Log.Media, current: p.facts.Log.Current, zone: p.request.Target.Zone}
	return sdk.Action{
		ID: string(sdk.KindCommand) + "-1", QueueManager: name, Kind: sdk.KindCommand,
		Command: sdk.Command{Language: mq.CTL, QueueManager: name, Text: fmt.Sprintf(`%s -m %s -l -t all '*'`, imageCommand, name)},
		Object:  name, Items: baseline.items(), Reason: reason, Timeout: recoverypoint.ImageTimeout, ConfirmWait: recoverypoint.ImageConfirmWait,
	}
}

// imageFailureFindings reports images of an earlier round that failed or whose outcome is
// unknown.
func (p planner) imageFailureFindings() []finding.Finding {
	for _, result := range recoverypoint.ImageResults(p.request) {
		if result.State != sdk.Failed && result.State != sdk.Unknown { // if they were not sent, another finding says why
			continue
		}
		text := result.Evidence
		if meaning := exitCodeMeanings[result.ExitCode]; meaning != "" {
			text += ": " + meaning
		}
		remedy := "Look up the exit code. Recover damaged objects first (rcrmqobj), and retry objects that were in use."
		if result.ExitCode == 0 {
			remedy = "Look in the system's log and the queue manager's error log for why rcdmqimg did not finish, such as a lack of memory."
		}
		f := finding.New(finding.ImagesNotRecorded, "%s: rcdmqimg: %s: %s", p.request.Target.Name, result.State, text)
		return []finding.Finding{f.WithRemedy("%s", remedy)}
	}
	return nil
}

// exitCodeMeanings explains the exit codes of rcdmqimg. Most have not been verified on a
// real queue manager.
var exitCodeMeanings = map[int]string{
	26:  "the queue manager is a standby instance",
	36:  "invalid arguments",
	40:  "the queue manager is not available",
	49:  "the queue manager is stopping",
	58:  "the queue manager belongs to another installation",
	68:  "media recovery is not supported: the log is not linear",
	69:  "storage is not available",
	70:  "queue space is not available",
	71:  "unexpected error",
	72:  "invalid queue manager name",
	119: "the user is not authorised",
	128: "no object was processed",
	131: "resource problem, such as a full disk or too few primary and secondary log files",
	132: "an object is damaged",
}
