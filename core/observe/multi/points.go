package multi

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// extentPoint is the extent that a recovery point or CURRLOG refers to.
type extentPoint struct {
	known        bool
	number       int
	origin       string // see [recovery.RequiredRange]
	source       string // attribute or message it was read from
	fromErrorLog bool   // read from the error log
}

// name returns the extent name, or "" if the point is unknown.
func (p extentPoint) name() string {
	if !p.known {
		return ""
	}
	return mq.ExtentName(p.number)
}

// readPoints reads the recovery points from DISPLAY QMSTATUS. It falls back to the error
// log only if the command was not run, was not authorized, or does not report them in
// this MQ version. A recovery point that is blank, missing or truncated is unknown; it
// never means that no extent is needed.
func (r *logReader) readPoints() {
	r.current = r.statusPoint("CURRLOG")
	switch {
	case r.status.kind == statusDown, r.status.kind == statusInvalid, r.status.kind == statusFailed: // the recovery points stay unknown
	case r.status.hasPoints():
		r.restart = r.statusPoint("RECLOG")
		r.media = r.statusPoint("MEDIALOG")
		r.reportMissingPoint("CURRLOG", r.current, finding.SegmentOrderUnknown)
		r.reportMissingPoint("RECLOG", r.restart, finding.RecoveryPointMissing)
		r.reportMissingPoint("MEDIALOG", r.media, finding.RecoveryPointMissing)
	case r.isRunning:
		r.readLoggedPoints()
	}
	r.rejectIfAhead("RECLOG", &r.restart)
	r.rejectIfAhead("MEDIALOG", &r.media)
	log := &r.facts.Log
	log.Current = r.current.name()
	log.Restart = r.restart.name()
	log.Media = r.media.name()
}

// ReadMediaPoint returns MEDIALOG from one DISPLAY QMSTATUS. It returns false unless the queue
// manager is running and its recovery points are valid; [ReadExtents] then finds out more.
func ReadMediaPoint(ctx context.Context, querier mq.Querier, target mq.Target) (extent string, ok bool) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	r.readPoints()
	state, _ := r.status.attribute("STATUS")
	return r.media.name(), isRunning(state) && r.media.known && len(r.Inventory.Findings) == 0
}

// statusPoint parses one attribute of the first DISPLAY QMSTATUS.
func (r *logReader) statusPoint(name string) extentPoint {
	value, _ := r.status.attribute(name)
	if value == "" {
		return extentPoint{}
	}
	kind, number, err := mq.ParseExtent(value)
	if err != nil || kind != mq.LogExtent {
		r.AddFinding(finding.RecoveryPointInvalid, "%s(%s) in DISPLAY QMSTATUS is not a log extent name", name, value)
		return extentPoint{}
	}
	return extentPoint{known: true, number: number, origin: recovery.OriginStatus, source: name + mq.QMStatusSuffix}
}

// reportMissingPoint adds a finding if an expected attribute is blank or absent.
func (r *logReader) reportMissingPoint(name string, p extentPoint, code finding.Code) {
	value, reported := r.status.attribute(name)
	switch {
	case p.known || value != "": // statusPoint has reported an invalid value
	case reported:
		r.AddFinding(code, "DISPLAY QMSTATUS reports a blank %s", name)
	default:
		r.AddFinding(code, "DISPLAY QMSTATUS does not report %s", name)
	}
}

// rejectIfAhead discards a recovery point, with a finding, unless it is clearly in the
// current extent or an older one. Extent numbers wrap around, so a point that seems more
// than maxOffsetBehind extents older may really be newer.
func (r *logReader) rejectIfAhead(name string, p *extentPoint) {
	if !p.known || !r.current.known {
		return
	}
	if offset := mq.ExtentDistance(r.current.number, p.number); offset > 0 || offset < -maxOffsetBehind {
		r.AddFinding(finding.RecoveryPointInvalid, "the recovery point from %s (%s) cannot be in %s while the current extent is %s",
			p.source, name, p.name(), r.current.name())
		*p = extentPoint{}
	}
}

// requiredExtents is a required range and the offset of its first extent.
type requiredExtents struct {
	offset int
	recovery.RequiredRange
}

func (r *logReader) addRequired(kind recovery.RangeKind, offset int, origin, source string, fromErrorLog bool) {
	r.required = append(r.required, requiredExtents{offset, recovery.RequiredRange{
		Kind: kind, From: positionAt(offset), Name: mq.ExtentName(r.origin + offset), Origin: origin, Source: source, FromErrorLog: fromErrorLog,
	}})
}

// addPointRanges adds the ranges that the recovery points require. If a recovery point is
// unknown, the furthest position at which a run saw it is used instead. Recovery
// points only move forward, so that range covers all that a recovery can read. This never
// permits a deletion, because an unknown recovery point is a critical finding.
func (r *logReader) addPointRanges() {
	historyInvalid := r.historyIsAhead()
	for _, p := range r.points() {
		if p.known {
			r.addRequired(p.kind, r.offsetOf(p.number), p.origin, p.source, p.fromErrorLog)
		} else if past, offset, ok := r.furthestSeen(p.kind); ok && !historyInvalid {
			r.addRequired(p.kind, offset, recovery.OriginHistory, "seen "+past.At.Format(time.RFC3339), false)
		}
	}
}

type recoveryPoint struct {
	kind recovery.RangeKind
	extentPoint
}

// points returns the restart and media recovery points.
func (r *logReader) points() []recoveryPoint {
	return []recoveryPoint{{recovery.Restart, r.restart}, {recovery.Media, r.media}}
}

// historyIsAhead reports whether a recovery point known only from an earlier run is in a
// later extent than any on disk, and adds a finding if so. The log was then reverted to
// an older state, and the earlier observations do not apply to it.
func (r *logReader) historyIsAhead() bool {
	newest := r.origin // the number of the current extent, or an estimate of it
	// r.listed holds the extents in the log directory.
	if !r.isCurrentKnown && len(r.listed) == 0 {
		return false // no extent contradicts the history
	}
	found := false
	for _, p := range r.points() {
		past, offset, ok := r.furthestSeen(p.kind)
		if ok && !p.known && offset > 0 {
			r.AddFinding(finding.RecoveryPointWentBack, "an earlier run saw the %s recovery point in %s at %s, ahead of every extent on the system (the "+
				"newest is %s): the log was reverted to an older state, and the extents it needs are unknown", p.kind, past.Segment, past.At.Format(time.RFC3339), mq.ExtentName(newest))
			found = true
		}
	}
	return found
}
