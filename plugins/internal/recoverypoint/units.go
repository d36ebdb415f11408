package recoverypoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// openUnits has the oldest open unit of work of each kind. A field is zero if there is none.
type openUnits struct {
	// long is a long-running unit, which keeps the restart point after the images.
	long observe.Pin
	// inDoubt is a long-running unit that MQ cannot roll back, so that the active log can fill.
	inDoubt observe.Pin
	// running is a unit of any age that MQ can roll back.
	running observe.Pin
}

// readUnits lists the connections, and returns the oldest units of work.
func (p Planner) readUnits(ctx context.Context) openUnits {
	pins, err := observe.ReadUnits(ctx, p.Host, p.Request.Target)
	bySegment := map[string][]observe.Pin{}
	for _, pin := range pins {
		bySegment[pin.Segment] = append(bySegment[pin.Segment], pin)
	}
	var units openUnits
	for _, s := range p.inventory().Segments {
		inSegment := bySegment[s.ID.Name]
		slices.SortStableFunc(inSegment, func(a, b observe.Pin) int { return cmp.Compare(b.Age, a.Age) })
		for _, pin := range inSegment {
			if !pin.IsShort {
				units.long = cmp.Or(units.long, pin)
			}
			if !pin.IsShort && pin.IsPrepared {
				units.inDoubt = cmp.Or(units.inDoubt, pin)
			}
			if !pin.IsPrepared {
				units.running = cmp.Or(units.running, pin)
			}
		}
	}
	if units.long.Segment != "" {
		return units
	}

	// There is a checkpoint after images and when the active log fills. If neither has moved the
	// restart point, a unit that no connection shows holds it.
	restart, behind, known := Oldest(p.inventory(), recovery.Restart)
	media, _, _ := Oldest(p.inventory(), recovery.Media)
	isLogFull := p.ActiveExtents > 0 && behind+1 >= p.ActiveExtents
	mayBeHeld := err != nil && restart.From > media.From // the worst case that does not end all images
	isOlder := restart.From < media.From && len(bySegment[restart.Name]) == 0
	if known && (isOlder || isLogFull || mayBeHeld) {
		units.long = observe.Pin{Segment: restart.Name, Description: fmt.Sprintf("%s (%s)", p.RestartPoint, restart.Name)}
		units.inDoubt = units.long
	}
	return units
}

// activeLog describes the primary and secondary extents, or returns nil if the log has none.
func (p Planner) activeLog(inDoubt observe.Pin) *space.ActiveLog {
	if p.ActiveExtents == 0 || p.ExtentBytes == 0 {
		return nil
	}
	// The current extent may be nearly full.
	log := &space.ActiveLog{Size: int64(p.ActiveExtents-1) * p.ExtentBytes, Unit: inDoubt.Description}
	if first, ok := findSegment(p.inventory(), inDoubt.Segment); ok {
		log.Held = max(logSizeFrom(p.inventory(), first.From)-p.ExtentBytes, 0)
	}
	return log
}

// defaultActiveExtents is the number of primary and secondary files that crtmqm defines.
const defaultActiveExtents = 3 + 2

// logWrite describes images of the given size. It is zero on IBM i, where a unit of work can span
// any number of receivers.
func (p Planner) logWrite(bytes int64) space.LogWrite {
	if p.ExtentBytes == 0 {
		return space.LogWrite{}
	}
	return space.LogWrite{
		Bytes:       bytes,
		EstimatedIn: currentSegment(p.inventory()),
		Extents:     cmp.Or(p.ActiveExtents, defaultActiveExtents),
		ExtentBytes: p.ExtentBytes,
	}
}

// rollbackRisk says why the images could make MQ roll back a unit of work, or returns "". An apply
// leaves that question to the host, which asks it just before the images.
func (p Planner) rollbackRisk(write space.LogWrite, unit observe.Pin) string {
	first, ok := findSegment(p.inventory(), unit.Segment)
	if !ok || write.Extents == 0 || p.Request.Storage.WaitsForUnits {
		return ""
	}
	return write.RollbackRisk(unit.Description, segmentsAfter(p.inventory(), first.From)+1)
}

// lastingPostponement is how long images may wait for units of work without a warning. A nightly
// batch job ends sooner, and the agent then makes up the images.
const lastingPostponement = 2 * time.Hour

func (p Planner) hasWaitedLong(history sdk.ImageHistory) bool {
	since := history.Postponed.Since
	return !since.IsZero() && p.inventory().Observed.Sub(since) >= lastingPostponement
}

// imagesPostponed reports images that wait for a unit of work. isTight is set if the disk has no
// room to wait.
func (p Planner) imagesPostponed(risk string, unit observe.Pin, history sdk.ImageHistory, isTight bool) finding.Finding {
	f := finding.ForTarget(p.Request.Target.Name, finding.ImagesNotRecorded, "media images skipped: %s", risk).About(finding.ActiveLog)
	if since := history.Postponed.Since; !since.IsZero() {
		f.Message += "; first skipped at " + since.UTC().Format(time.RFC3339)
	}
	if !p.hasWaitedLong(history) && unit.Age < lastingPostponement && !isTight {
		return f.WithSeverity(finding.Info).WithRemedy("No action needed. The next apply tries again, and the agent does so within catch_up_within.")
	}
	return f.WithRemedy("Run `{images}` while no long unit of work is open. To avoid this, move the schedule, or raise LogSecondaryFiles in qm.ini " +
		"and restart the queue manager. See docs/platforms/multiplatforms.md#open-units-of-work.")
}
