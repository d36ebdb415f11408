package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// attachTimeout is the time allowed for the command CHGJRN to attach a new receiver, that
// is, to start writing the journal to it. The command is quick unless it has to wait for
// locks.
const attachTimeout = 10 * time.Minute

// newStepPlanner supplies the IBM i parts of the decision about space.
func newStepPlanner(ctx context.Context, state ibmi.JournalState, decision recovery.Decision, request sdk.Request, host sdk.Host) recoverypoint.Planner {
	disk, diskErr := readDisk(ctx, state, request, host)
	failWith := []finding.Code{finding.LogFull}
	if _, severity := checkSequenceNumber(state); severity == finding.Critical {
		failWith = append(failWith, finding.SequenceNearEnd)
	}
	// No query shows that another kind of object was repaired. Only its next image does.
	if !state.QueuesIntact {
		failWith = append(failWith, finding.ObjectDamaged)
	}
	return recoverypoint.Planner{
		Terms:          terms,
		Request:        request,
		Host:           host,
		Decision:       decision,
		Disk:           disk,
		DiskErr:        diskErr,
		ImagesFailWith: failWith,
		PastPoints:     state.PastPoints,
		NewSegments:    func(media recovery.RequiredRange) int { return receiversSinceMoved(state, media) },
		Age: func(media recovery.RequiredRange) time.Duration {
			age, _ := entryAge(state, media)
			return age
		},
		SegmentActions: func(manager recovery.ManagerDecision) []sdk.Action { return deleteActions(manager, request) },
		ImageActions:   func(reason string) ([]sdk.Action, error) { return imageActions(state, request, reason) },
	}
}

// readDisk returns the space in the ASP of the attached receiver, and in that of the save
// files. Unless the system says otherwise, they are taken to be the same.
func readDisk(ctx context.Context, state ibmi.JournalState, request sdk.Request, host sdk.Host) (space.Disk, error) {
	if len(state.Receivers) == 0 {
		return space.Disk{}, errors.New("the journal has no receivers")
	}
	attached := state.Receivers[len(state.Receivers)-1]
	asp := attached.ASP
	pool, err := ibmi.ReadSpace(ctx, host, request.Target, asp)
	if err != nil {
		return space.Disk{}, err
	}
	disk := space.Disk{Size: pool.Size, Free: pool.Free, Staging: space.SaveFileOnDisk}
	if request.Storage.SaveLibrary == "" {
		return disk, nil
	}
	saveASP, known := ibmi.ReadLibraryASP(ctx, host, request.Target, request.Storage.SaveLibrary)
	if !known || saveASP == asp {
		return disk, nil
	}
	// The number may be the same for all basic ASPs. The library of the receivers shows that.
	if shown, _ := ibmi.ReadLibraryASP(ctx, host, request.Target, attached.ID.Library); shown == saveASP {
		return disk, nil
	}
	disk.Staging = "" // if that space is unknown, a save can fail but cannot stop the journal
	if other, err := ibmi.ReadSpace(ctx, host, request.Target, saveASP); err == nil && other.Size > 0 {
		disk.Staging = space.SaveFileElsewhere
		disk.StagingFree = other.Free
	}
	return disk, nil
}

// receiversSinceMoved counts the receivers that were attached since the media recovery
// point last moved. The time of that move is taken to be the first run that saw the point
// in its present receiver. If no run has seen the point move, all receivers count.
func receiversSinceMoved(state ibmi.JournalState, mediaPoint recovery.RequiredRange) int {
	firstSeen, known := recoverypoint.UnchangedSince(state.PastPoints, mediaPoint)
	hasMoved := slices.ContainsFunc(state.PastPoints, func(s observe.PastPoint) bool { return s.Kind == recovery.Media && s.Segment != mediaPoint.Name })
	if !known || !hasMoved {
		return len(state.Inventory.Segments)
	}
	count := 0
	for _, s := range state.Inventory.Segments { // including those that are only in a store
		if _, attached := mq.TimestampOrZero(s.Opened).Bounds(state.Inventory.Observed.Location()); attached.After(firstSeen) {
			count++
		}
	}
	return count
}

// imageActions returns two commands: CHGJRN attaches a new receiver, and RCDMQMIMG then
// records the images in it. Both carry an [journalBaseline], which names the receiver that
// was attached at planning time. The plugin's Confirm method uses it to tell later
// whether the commands took effect.
func imageActions(state ibmi.JournalState, request sdk.Request, reason string) ([]sdk.Action, error) {
	attach, err := cl.GenerateReceiver(state.Journal.Library, state.Journal.Name)
	if err != nil {
		return nil, err
	}
	record, err := cl.RecordImages(request.Target.Name)
	if err != nil {
		return nil, err
	}
	newAction := func(number int, command cl.Command, object, reason string, timeout time.Duration) sdk.Action {
		return sdk.Action{
			ID: fmt.Sprintf("%s-%d", sdk.KindCommand, number), QueueManager: request.Target.Name, Kind: sdk.KindCommand,
			Command: sdk.Command{Language: mq.CL, QueueManager: request.Target.Name, Text: command.String()},
			Object:  object, Items: newBaseline(state, request.Target).items(), Reason: reason, Timeout: timeout,
		}
	}
	first := newAction(1, attach, state.Journal.Library+"/"+state.Journal.Name,
		"starts a new receiver for the images, so that all earlier receivers become eligible for deletion", attachTimeout)
	second := newAction(2, record, request.Target.Name, reason, recoverypoint.ImageTimeout)
	second.ConfirmWait = recoverypoint.ImageConfirmWait
	second.DependsOn = []string{first.ID}
	return []sdk.Action{first, second}, nil
}
