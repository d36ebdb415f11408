package extents

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// notMovingCodes maps each kind of recovery point to the code of the finding that reports
// its lag.
var notMovingCodes = map[recovery.RangeKind]finding.Code{recovery.Restart: finding.RestartPointNotMoving, recovery.Media: finding.MediaPointNotMoving}

// lagFindings reports recovery points that lag behind, their pins, and queues without a
// recent media image.
//
// A recovery point is the oldest place in the log that restart recovery or media recovery
// reads. If it lags far behind the current extent, the log cannot be pruned and keeps
// growing. A pin is a cause of such lag: an open unit of work pins the restart recovery
// point, and a queue with an old media image (its copy in the log) pins the media recovery point.
func (p planner) lagFindings(ctx context.Context) []finding.Finding {
	var found []finding.Finding
	pins := sync.OnceValue(func() []observe.Pin { return observe.ReadPins(ctx, p.host, p.request.Target) })
	mediaLags := false
	name := p.request.Target.Name
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		point, extentsBehind, known := recoverypoint.Oldest(p.manager.Inventory, kind)
		if !known || !p.hasCurrentExtent() {
			continue
		}
		text, isLagging := p.checkLag(point, extentsBehind)
		switch {
		case isLagging && kind == recovery.Restart:
			isLagging = !p.awaitsCheckpoint(point, pins())
		case isLagging && p.wasWrittenWithin(point.Name, p.request.Config.Duration("lag_warning_age")):
			isLagging = !p.recordsOwnImages(ctx)
		}
		if isLagging {
			mediaLags = mediaLags || kind == recovery.Media
			found = append(found, finding.New(notMovingCodes[kind], "%s: %s", name, text).
				WithMeasurement(float64(extentsBehind), finding.Count))
		} else if kind != recovery.Restart || !p.restartPrecedesMedia() {
			// Without lag, pins are reported only for a restart point that is the older
			// of the two points.
			continue
		}
		found = append(found, recoverypoint.PinFindings(name, kind.String()+" recovery point", kind, point, pins())...)
	}
	return append(found, p.queueFindings(ctx, mediaLags)...)
}

// checkpointWait is twice the time after which a queue manager with work takes a checkpoint (IBM
// topic "Using checkpointing to ensure complete recovery").
const checkpointWait = time.Hour

// awaitsCheckpoint reports whether the next checkpoint will move the restart point. A busy queue
// manager writes many extents between two checkpoints. A unit of work that is in doubt may have no
// connection, so the point must also be recent.
func (p planner) awaitsCheckpoint(restart recovery.RequiredRange, pins []observe.Pin) bool {
	isRecent := p.wasWrittenWithin(restart.Name, checkpointWait)
	for _, pin := range pins {
		if pin.Kind != recovery.Restart || pin.Segment != restart.Name {
			continue
		}
		if !pin.IsShort {
			return false
		}
		isRecent = true
	}
	return isRecent
}

// wasWrittenWithin reports whether an extent is known to have changed in the given time. That can
// only postpone a warning: file times say nothing about what a recovery needs.
func (p planner) wasWrittenWithin(name string, period time.Duration) bool {
	extent, _ := p.facts.Extent(name)
	return p.manager.Inventory.Observed.Sub(extent.Modified).Abs() < period && !extent.Modified.IsZero()
}

// recordsOwnImages reports whether the queue manager decides when images are due.
func (p planner) recordsOwnImages(ctx context.Context) bool {
	if p.facts.Log.Type == multi.Replicated {
		return true
	}
	schedule := observe.ReadImageSchedule(ctx, p.host, p.request.Target.Name)
	return schedule != nil && *schedule != observe.ImageSchedule{}
}

// hasCurrentExtent reports whether the current extent, from which lag is measured, is
// known.
func (p planner) hasCurrentExtent() bool {
	return slices.ContainsFunc(p.manager.Inventory.Segments, func(s recovery.Segment) bool { return s.State == recovery.Current })
}

// checkLag describes the position of a recovery point and reports whether it lags. It
// lags in either of two cases:
//   - It is more extents behind the current extent than the setting "lag_warning_segments" allows.
//   - It is not in the current extent, and has not moved for longer than the setting
//     "lag_warning_age" allows. That duration comes from earlier runs, because an extent's
//     modification time does not show when the recovery point reached it. The time in which
//     the extent was still being written does not count.
func (p planner) checkLag(point recovery.RequiredRange, extentsBehind int) (string, bool) {
	text := fmt.Sprintf("the %s recovery point is %s behind the current extent (%s, %s)",
		point.Kind, humanize.Count(extentsBehind, terms.Segment), point.Name, point.Source)
	unchangedSince, hasHistory := recoverypoint.UnchangedSince(p.facts.PastPoints, point)
	mayBeAtLogStart := point.Kind == recovery.Media && extentsBehind > 0 && !p.hasMoved(point)
	var created time.Time
	if mayBeAtLogStart {
		// No run has seen the media recovery point move. For a young queue manager that is
		// normal, because no media image was due yet. Its age comes from its QMID: extent
		// numbers wrap, so a low number does not show that the log is new.
		created, mayBeAtLogStart = observe.EarliestInstant(p.facts.Created, p.request.Target, p.manager.Inventory.Observed)
		if mayBeAtLogStart && p.age(created) < p.request.Config.Duration("lag_warning_age") {
			return text, false
		}
	}
	isStalled := false
	switch {
	case hasHistory:
		text += "; it has not moved since " + unchangedSince.Format(time.RFC3339)
		maxAge := p.request.Config.Duration("lag_warning_age")
		isStalled = p.age(unchangedSince) > maxAge && !p.wasWrittenWithin(point.Name, maxAge)
	case mayBeAtLogStart:
		text += "; no run has seen it move, and the queue manager was created at " + p.formatCreated(created)
	}
	isExpected := point.Kind == recovery.Media && p.imagesOnSchedule
	return text, extentsBehind > 0 && isStalled || !isExpected && int64(extentsBehind) > p.request.Config.Int("lag_warning_segments")
}

// formatCreated formats the queue manager's creation time. If the target's time zone is
// unknown, [observe.EarliestInstant] has subtracted an hour as a margin, so the text
// adds "or up to an hour later".
func (p planner) formatCreated(created time.Time) string {
	text := created.Format(time.RFC3339)
	if p.request.Target.Zone == "" {
		text += " or up to an hour later (the target's time zone is unknown)"
	}
	return text
}

// restartPrecedesMedia reports whether the restart recovery point is older than the media
// recovery point. A long-running unit of work then pins the log, and new media images
// would free no extents.
func (p planner) restartPrecedesMedia() bool {
	restart, _, knownRestart := recoverypoint.Oldest(p.manager.Inventory, recovery.Restart)
	media, _, knownMedia := recoverypoint.Oldest(p.manager.Inventory, recovery.Media)
	return knownRestart && knownMedia && restart.From < media.From
}

// hasMoved reports whether an earlier run saw the recovery point in another extent.
func (p planner) hasMoved(point recovery.RequiredRange) bool {
	return slices.ContainsFunc(p.facts.PastPoints, func(s observe.PastPoint) bool { return s.Kind == point.Kind && s.Segment != point.Name })
}

// age returns how long before this run's observation of the log an event happened, or 0
// if the observation time is unknown.
func (p planner) age(at time.Time) time.Duration {
	if p.manager.Inventory.Observed.IsZero() {
		return 0
	}
	return p.manager.Inventory.Observed.Sub(at)
}

// queueFindings reports the queues that have no recent media image. mediaLags says whether the
// media recovery point lags.
func (p planner) queueFindings(ctx context.Context, mediaLags bool) []finding.Finding {
	if p.facts.Log.Type != multi.Linear && p.facts.Log.Type != multi.Replicated || len(p.facts.Extents) == 0 {
		return nil
	}
	queues, err := observe.ReadQueueLoads(ctx, p.host, p.request.Target)
	if err != nil {
		return nil
	}
	var unrecoverable, overdue []observe.QueueLoad
	for _, q := range observe.WithoutTemporaryQueues(ctx, p.host, p.request.Target, queues) {
		switch {
		case q.Recoverable == "NO":
			unrecoverable = append(unrecoverable, q)
		case q.Recoverable == "YES" && q.LacksImage(), mediaLags && p.isInOldestExtent(q.MediaLog):
			overdue = append(overdue, q)
		}
	}
	var found []finding.Finding
	name := p.request.Target.Name
	if len(overdue) > 0 {
		found = append(found, finding.ForTarget(name, finding.RecoveryPointPinned, "queues with no media image since the oldest extent: %s", listQueues(overdue)).
			WithRemedy("If their messages fit in the log, run `{images}`.").WithSeverity(finding.Warning))
	}
	if len(unrecoverable) > 0 {
		found = append(found, finding.ForTarget(name, finding.QueueNotRecoverable, "queues with IMGRCOVQ(NO) cannot be recovered if they are damaged: %s",
			listQueues(unrecoverable)))
	}
	return found
}

// listQueues names the deepest queues, and counts the others.
func listQueues(queues []observe.QueueLoad) string {
	const maxListed = 5
	slices.SortStableFunc(queues, func(a, b observe.QueueLoad) int { return cmp.Compare(b.Depth, a.Depth) })
	var names []string
	for _, q := range queues[:min(len(queues), maxListed)] {
		names = append(names, fmt.Sprintf("%s (depth %d)", q.Name, q.Depth))
	}
	if omitted := len(queues) - len(names); omitted > 0 {
		names = append(names, humanize.Count(omitted, "more queue"))
	}
	return strings.Join(names, ", ")
}

// isInOldestExtent reports whether an image is in the oldest extent on disk, or before it. Without
// lag that is normal, because pruning always stops at the extent of some queue's image.
func (p planner) isInOldestExtent(mediaLog string) bool {
	_, number, err := mq.ParseExtent(mediaLog)
	return err == nil && mq.ExtentDistance(p.facts.Extents[0].Number, number) <= 0
}
