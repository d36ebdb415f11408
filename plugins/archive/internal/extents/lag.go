package extents

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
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
	var pins []observe.Pin
	mediaLags := false
	name := p.request.Target.Name
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		point, extentsBehind, known := recoverypoint.Oldest(p.manager.Inventory, kind)
		if !known || !p.hasCurrentExtent() {
			continue
		}
		text, isLagging := p.checkLag(point, extentsBehind)
		if isLagging {
			mediaLags = mediaLags || kind == recovery.Media
			found = append(found, finding.New(notMovingCodes[kind], "%s: %s", name, text).
				WithMeasurement(float64(extentsBehind), finding.Count))
		} else if kind != recovery.Restart || !p.restartPrecedesMedia() {
			// Without lag, pins are reported only for a restart point that is the older
			// of the two points.
			continue
		}
		if pins == nil {
			pins = observe.ReadPins(ctx, p.host, p.request.Target)
		}
		found = append(found, recoverypoint.PinFindings(name, kind.String()+" recovery point", kind, point, pins)...)
	}
	if queues := p.queuesWithoutImage(ctx, mediaLags); len(queues) > 0 {
		found = append(found, finding.New(finding.RecoveryPointPinned, "%s: queues with no media image since the oldest extent: %s", name, strings.Join(queues, ", ")).
			WithRemedy("If their messages fit in the log, run `{images}`.").WithSeverity(finding.Warning))
	}
	return found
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
//     modification time does not show when the recovery point reached it.
func (p planner) checkLag(point recovery.RequiredRange, extentsBehind int) (string, bool) {
	text := fmt.Sprintf("the %s recovery point is %s behind the current extent (%s, %s)", point.Kind, humanize.Count(extentsBehind, terms.Segment), point.Name, point.Source)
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
		text += fmt.Sprintf("; it has not moved since %s (%s)", unchangedSince.Format(time.RFC3339), recoverypoint.FormatAge(p.age(unchangedSince)))
		isStalled = p.age(unchangedSince) > p.request.Config.Duration("lag_warning_age")
	case mayBeAtLogStart:
		text += fmt.Sprintf("; no run has seen it move, and the queue manager was created at %s (%s)", p.formatCreated(created), recoverypoint.FormatAge(p.age(created)))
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

// dynamicQueueName matches generated names of temporary dynamic queues, which end in 16
// hexadecimal digits. Such queues cannot have a media image.
var dynamicQueueName = lazyregexp.New(`[0-9A-F]{16}$`)

// queuesWithoutImage returns the names and depths of up to maxListedQueues queues that
// have no recent media image (see lacksImage), followed by a count of any others.
// mediaLags says whether the media recovery point lags. Queues with IMGRCOVQ(NO) are not
// media recoverable and need no image.
func (p planner) queuesWithoutImage(ctx context.Context, mediaLags bool) []string {
	if p.facts.Log.Type != multi.Linear && p.facts.Log.Type != multi.Replicated || len(p.facts.Extents) == 0 {
		return nil
	}
	queues, err := observe.ReadQueueStatus(ctx, p.host, p.request.Target)
	if err != nil {
		return nil
	}
	queues = slices.DeleteFunc(queues, func(q observe.QueueLoad) bool { return !q.HasMediaLog || !p.lacksImage(q, mediaLags) })
	if len(queues) == 0 {
		return nil
	}
	observe.AddQueueSettings(ctx, p.host, p.request.Target, queues)
	var names []string
	omitted := 0
	for _, q := range queues {
		mayNeedNoImage := q.Recoverable == "" && q.MediaLog == ""
		if q.Recoverable == "NO" || mayNeedNoImage {
			continue
		}
		if len(names) == maxListedQueues {
			omitted++
			continue
		}
		names = append(names, fmt.Sprintf("%s (depth %d)", q.Name, q.Depth))
	}
	if omitted > 0 {
		names = append(names, humanize.Count(omitted, "more queue"))
	}
	return names
}

const maxListedQueues = 5

// lacksImage reports whether q has no media image or, if mediaLags is set, has its image
// in the oldest extent on disk or before it. Without lag the latter is normal, because
// pruning always stops at the extent of some queue's image.
func (p planner) lacksImage(q observe.QueueLoad, mediaLags bool) bool {
	if q.MediaLog == "" { // no extent holds an image of q
		return !dynamicQueueName.MatchString(q.Name)
	}
	_, number, err := mq.ParseExtent(q.MediaLog)
	return err == nil && mediaLags && mq.ExtentDistance(p.facts.Extents[0].Number, number) <= 0
}
