package multi

import (
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// extentPoint is the extent that a recovery point or CURRLOG refers to.
type extentPoint struct {
	known        bool
	number       int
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
// log only if the command was not run, not authorized, or does not report them in this MQ
// version. A blank, missing or truncated point is unknown; it never means that no extent
// is needed.
func (g *logReader) readPoints() {
	g.current = g.statusPoint("CURRLOG")
	switch {
	case g.status.kind == statusDown, g.status.kind == statusInvalid, g.status.kind == statusFailed:
	case g.status.hasPoints():
		g.restart, g.media = g.statusPoint("RECLOG"), g.statusPoint("MEDIALOG")
		g.reportMissingPoint("CURRLOG", g.current, finding.CurrentSegmentUnknown)
		g.reportMissingPoint("RECLOG", g.restart, finding.RecoveryPointMissing)
		g.reportMissingPoint("MEDIALOG", g.media, finding.RecoveryPointMissing)
	case g.isRunning:
		g.readLoggedPoints()
	}
	g.rejectIfAhead("RECLOG", &g.restart)
	g.rejectIfAhead("MEDIALOG", &g.media)
	log := &g.facts.Log
	log.Current, log.Restart, log.Media = g.current.name(), g.restart.name(), g.media.name()
}

// statusPoint parses one attribute of the first DISPLAY QMSTATUS.
func (g *logReader) statusPoint(name string) extentPoint {
	value, _ := g.status.attribute(name)
	if value == "" {
		return extentPoint{}
	}
	kind, number, err := mq.ParseExtent(value)
	if err != nil || kind != mq.LogExtent {
		g.AddFinding(finding.RecoveryPointInvalid, "%s(%s) in DISPLAY QMSTATUS is not a log extent name", name, value)
		return extentPoint{}
	}
	return extentPoint{known: true, number: number, source: name + mq.QMStatusSuffix}
}

// reportMissingPoint adds a finding if an expected attribute is blank or absent.
func (g *logReader) reportMissingPoint(name string, p extentPoint, code finding.Code) {
	value, reported := g.status.attribute(name)
	switch {
	case p.known || value != "": // statusPoint has reported an invalid value
	case reported:
		g.AddFinding(code, "DISPLAY QMSTATUS reports a blank %s", name)
	default:
		g.AddFinding(code, "DISPLAY QMSTATUS does not report %s", name)
	}
}

// rejectIfAhead discards a point that is not clearly at or before the current extent.
func (g *logReader) rejectIfAhead(name string, p *extentPoint) {
	if !p.known || !g.current.known {
		return
	}
	if offset := mq.ExtentDistance(g.current.number, p.number); offset > 0 || offset < -maxOffsetBehind {
		g.AddFinding(finding.RecoveryPointInvalid, "the recovery point from %s (%s) cannot be in %s while the current extent is %s", p.source, name, p.name(), g.current.name())
		*p = extentPoint{}
	}
}

// requiredExtents is a required range and the offset of its first extent.
type requiredExtents struct {
	offset int
	recovery.RequiredRange
}

func (g *logReader) addRequired(kind recovery.RangeKind, offset int, source string, fromErrorLog bool) {
	g.required = append(g.required, requiredExtents{offset, recovery.RequiredRange{
		Kind: kind, From: positionAt(offset), Name: mq.ExtentName(g.origin + offset), Source: source, FromErrorLog: fromErrorLog,
	}})
}

// addPointRanges adds the ranges that the recovery points require. An unknown point is
// replaced by its last observation: points only move forward, so the range covers all
// that a recovery can read. This never permits a deletion, because an unknown point is a
// critical finding.
func (g *logReader) addPointRanges() {
	historyInvalid := g.historyIsAhead()
	for _, p := range g.points() {
		if p.known {
			g.addRequired(p.kind, g.offsetOf(p.number), p.source, p.fromErrorLog)
		} else if past, number, ok := g.lastSeen(p.kind); ok && !historyInvalid {
			g.addRequired(p.kind, g.offsetOf(number), "seen "+past.At.Format(time.RFC3339), false)
		}
	}
}

type recoveryPoint struct {
	kind recovery.RangeKind
	extentPoint
}

// points returns the restart and media recovery points.
func (g *logReader) points() []recoveryPoint {
	return []recoveryPoint{{recovery.Restart, g.restart}, {recovery.Media, g.media}}
}

// historyIsAhead reports whether a point known only from an earlier run is ahead of every
// extent on disk, and adds a finding if so. The log was then reverted to an older state,
// and the earlier observations do not apply to it.
func (g *logReader) historyIsAhead() bool {
	newest := g.origin
	if !g.isCurrentKnown && len(g.listed) == 0 {
		return false // no extent contradicts the history
	}
	found := false
	for _, p := range g.points() {
		past, number, ok := g.lastSeen(p.kind)
		if ok && !p.known && mq.ExtentDistance(newest, number) > 0 {
			g.AddFinding(finding.RecoveryPointWentBack, "an earlier run saw the %s recovery point in %s at %s, ahead of every extent on the system (the "+
				"newest is %s): the log was reverted to an older state, and the extents it needs are unknown", p.kind, past.Segment, past.At.Format(time.RFC3339), mq.ExtentName(newest))
			found = true
		}
	}
	return found
}

// offsetOf returns the offset of an extent number from the current extent.
func (g *logReader) offsetOf(number int) int { return mq.ExtentDistance(g.origin, number) }
