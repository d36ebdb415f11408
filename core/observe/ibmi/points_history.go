package ibmi

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// compareWithEarlierRuns checks that neither the restart point nor the media recovery
// point has moved back since the last run, which would indicate a failover or restore. If
// one has, it marks the log as reverted and adds a finding.
func (jr *journalReader) compareWithEarlierRuns() {
	inv := &jr.state.Inventory
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		var previous observe.PastPoint
		for _, past := range jr.state.PastPoints {
			if past.Kind == kind {
				previous = past
			}
		}
		index := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.ID.Name == previous.Segment })
		if previous.Segment == "" {
			continue
		}
		if index < 0 {
			jr.compareOutsideInventory(kind, previous)
			continue
		}
		jr.compareInInventory(kind, previous, inv.Segments[index].From)
	}
}

// compareInInventory handles a previous recovery point whose receiver is still in the
// inventory, where it begins at previousStart. It reports a current recovery point that
// is before that position. If DISPLAY QMSTATUS reported a point, the other sources (the
// messages AMQ7460 and AMQ7462, and AMQJRNINF) are ignored, because after a clock change
// an old message can appear to be the newest.
func (jr *journalReader) compareInInventory(kind recovery.RangeKind, previous observe.PastPoint, previousStart recovery.Position) {
	inv := &jr.state.Inventory
	fromStatus := func(r recovery.RequiredRange) bool {
		return r.Kind == kind && r.Origin == recovery.OriginStatus
	}
	hasStatus := slices.ContainsFunc(inv.Required, fromStatus)
	for _, required := range inv.Required {
		if required.Kind != kind {
			continue
		}
		// A message has not moved if the earlier run saw it too, beside a status that was ahead of it.
		if !fromStatus(required) && (hasStatus || jr.earlierRunSaw(previous, required)) {
			continue
		}
		// If the entry time fits several receivers, required.From is in an older one, to
		// be safe. That is not a move back, so use the receiver that MQ named if it is
		// later. Likewise, a contradicted point is put before all receivers only to be safe.
		name := cmp.Or(jr.contradicted[required.Source], required.Name)
		if max(required.From, segmentStart(inv.Segments, name)) < previousStart {
			jr.state.Reverted = true
			jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s and is now in %s (%s)",
				kind, previous.Segment, previous.At.Format(time.RFC3339), name, required.Source)
			return
		}
	}
}

// compareOutsideInventory handles a previous recovery point whose receiver is not in the
// inventory. That is normal if the receiver was deleted. But if its name comes after that
// of the newest receiver, such as AMQA000012 after AMQA000010, the queue manager was
// restored to an older state or re-created. If the names cannot be compared, it checks
// instead whether the system's clock is earlier than at the previous run.
func (jr *journalReader) compareOutsideInventory(kind recovery.RangeKind, previous observe.PastPoint) {
	if len(jr.chain.receivers) == 0 {
		return // the lack of receivers already has a finding
	}
	newest := jr.chain.receivers[len(jr.chain.receivers)-1]
	ahead, known := isAhead(previous.Segment, newest.ID.Name)
	switch {
	case known && !ahead:
		return
	case known:
		jr.state.Reverted = true
		jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s, but the newest receiver is now %s",
			kind, previous.Segment, previous.At.Format(time.RFC3339), newest.ID.Name)
	case !jr.Observed.IsZero() && jr.Observed.Before(previous.At):
		jr.state.Reverted = true
		jr.AddFinding(finding.RecoveryPointWentBack, "the %s point was in %s at %s, which is in the future: the clock of %s shows %s",
			kind, previous.Segment, previous.At.Format(time.RFC3339), jr.Target.Name, jr.Observed.Format(time.RFC3339))
	}
}

// earlierRunSaw reports whether the run that observed previous also saw this point. The entry time
// decides if there is one, because MQ reports asterisks once the receiver is deleted.
func (jr *journalReader) earlierRunSaw(previous observe.PastPoint, point recovery.RequiredRange) bool {
	return slices.ContainsFunc(jr.state.PastPoints, func(past observe.PastPoint) bool {
		isSame := past.Position == point.Entry && (point.Entry != "" || past.Segment == point.Name)
		return past.Kind == previous.Kind && past.At.Equal(previous.At) && isSame
	})
}

// segmentStart returns the first position of the named segment, or 0 if there is none.
func segmentStart(segments []recovery.Segment, name string) recovery.Position {
	if i := slices.IndexFunc(segments, func(s recovery.Segment) bool { return s.ID.Name == name }); i >= 0 {
		return segments[i].From
	}
	return 0
}
