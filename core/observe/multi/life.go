package multi

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// notRemembered is the life of a log that was found put back just now: nothing
// that was copied is of it.
const notRemembered = "reset just detected"

// farAhead is how far ahead of the current extent a copy may lie to show that the
// log was put back. One that seems to lie further ahead was made before the
// numbers began anew.
const farAhead = 1_000_000

// findLife finds out in which life the log is. A queue manager that is put back
// to an older state writes extents anew that were complete before, under the same
// numbers, and everything else that tells a log stays as it was: that it was put
// back is remembered, and of what was copied before nothing counts.
//
// The manifests remember it too, so that a ledger which was lost does not take
// the copies that were made since for those of another log.
func (g *extentGatherer) findLife() {
	last, _, ok := g.LastPutBack()
	var since time.Time
	if ok {
		since = last.At
	}
	groups := groupCopies(g.Copies)
	assumed := g.identity
	assumed.qmid = cmp.Or(assumed.qmid, newestManager(groups))
	if !g.runs {
		// A stopped queue manager cannot report its QMID. Only a restore acts on
		// the assumed one, because deletion is blocked.
		g.identity = assumed
	}
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool {
		same, known := assumed.sameManager(group.identity)
		return !same || !known && (group.logStart == "" || assumed.qmid != "")
	})
	for _, group := range groups {
		if began, _ := observe.ParseMoment(group.recordedReset); began.After(since) {
			since = began
		}
	}
	if !since.IsZero() {
		g.identity.recordedReset = since.UTC().Format(time.RFC3339Nano)
	}
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool { return group.recordedReset != g.identity.recordedReset })
	g.findPastReset(groups)
	g.findLogCreation(assumed.qmid)
	switch {
	case g.ReportPutBack():
		g.facts.PutBack = true
	case g.wentBack() || g.copiesShowReset(groups):
		g.facts.PutBack = true
		g.identity.recordedReset = notRemembered
	}
}

// wentBack holds the points against the newest places in which runs saw them:
// they only move forward within one log. One that went back says that the queue
// manager was put back to an older state, or is another one of the name. All
// runs since it was last put back count, so that one look does not end it.
func (g *extentGatherer) wentBack() bool {
	found := false
	for _, p := range []struct {
		kind recovery.NeedKind
		extentPoint
	}{{recovery.Restart, g.restart}, {recovery.Media, g.media}} {
		s, at, ok := g.furthestSeen(p.kind)
		if ok && p.known && g.distance(p.number) < at {
			g.AddFinding(finding.MarkWentBack, "the %s point was in %s at %s and is now in %s (%s)", p.kind, s.Segment, s.At.Format(rfc3339), p.name(), p.source)
			found = true
		}
	}
	return found
}

// lastSeen gives where the last run saw a recovery point of this log.
func (g *extentGatherer) lastSeen(kind recovery.NeedKind) (observe.Sighting, int, bool) {
	for i := len(g.Seen) - 1; i >= 0; i-- {
		s := g.Seen[i]
		if s.Kind != kind || g.beforeLife(s.At) {
			continue
		}
		_, number, err := mq.ParseExtent(s.Segment)
		return s, number, err == nil
	}
	return observe.Sighting{}, 0, false
}

// furthestSeen gives the newest extent in which any run saw a recovery point of
// this log, with its distance.
func (g *extentGatherer) furthestSeen(kind recovery.NeedKind) (furthest observe.Sighting, at int, ok bool) {
	for _, s := range g.Seen {
		_, number, err := mq.ParseExtent(s.Segment)
		if s.Kind != kind || err != nil || g.beforeLife(s.At) {
			continue
		}
		if d := g.distance(number); !ok || d >= at {
			furthest, at, ok = s, d, true
		}
	}
	return furthest, at, ok
}

// beforeLife tells whether a moment lies before this log began, or before it was
// last put back.
func (g *extentGatherer) beforeLife(at time.Time) bool {
	return g.beforeLog(at) || g.BeforePutBack(at)
}
