package multi

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// maxOffsetAhead limits how far ahead of the current extent a copy can be and still
// indicate a revert. Extent numbers wrap around, so a copy with a larger offset is really
// an old one, made before they wrapped.
const maxOffsetAhead = 1_000_000

// detectRevert finds out whether the log has diverged from what earlier runs observed or
// archived, and then starts a new timeline; see [incarnation]. extents are those on disk,
// oldest first.
//
// The exact point of divergence is unknown. But mqhk deletes nothing that it has not
// compared, so every extent since that point is still on disk. The new timeline therefore
// begins with the oldest extent on disk. Only if there is a gap after that extent does it
// disown a needed copy, which might be of either timeline.
func (r *logReader) detectRevert(extents []extentAtOffset) {
	oldest := 0
	if len(extents) > 0 {
		oldest = min(extents[0].offset, 0)
	}
	forked := r.incarnation.fork(timeline{r.Observed.UTC().Format(timelineLayout), mq.WrapExtentNumber(r.origin + oldest)})
	if r.reportPointsMovedBack() || r.reportRevertShownByCopies(oldest) || r.reportOlderFile() {
		r.facts.Reverted = true
		r.incarnation = forked
	}
	r.facts.Lineage = r.incarnation.lineage()
	r.facts.Forked = forked.lineage()
}

// reportPointsMovedBack reports whether a recovery point is older than in an earlier run,
// and adds a finding if so. Points only move forward within a log, so the queue manager
// was reverted. All runs on this timeline are compared; otherwise a single new
// observation would clear the finding.
func (r *logReader) reportPointsMovedBack() bool {
	found := false
	for _, p := range r.points() {
		past, offset, ok := r.furthestSeen(p.kind)
		if ok && p.known && r.offsetOf(p.number) < offset {
			r.AddFinding(finding.RecoveryPointWentBack, "the %s recovery point was in %s at %s and is now in %s (%s)",
				p.kind, past.Segment, past.At.Format(time.RFC3339), p.name(), p.source)
			found = true
		}
	}
	return found
}

// reportOlderFile reports whether the file beside the log has gone back, and adds a finding if so. That
// shows a restore even after MQ has passed the old extent numbers.
//
// A stopped queue manager does not count, because an operator may be about to add the later extents.
func (r *logReader) reportOlderFile() bool {
	if r.FileLastWritten.IsZero() || !r.isRunning || r.Inventory.IsReplicated {
		return false
	}
	r.AddFinding(finding.RecoveryPointWentBack, "mqhk.json beside the log is older than the file that mqhk wrote there at %s: the log was restored from a backup",
		r.FileLastWritten.UTC().Format(time.RFC3339))
	return true
}

// lastSeen returns the latest earlier observation of a recovery point of this log, and
// its extent number.
func (r *logReader) lastSeen(kind recovery.RangeKind) (observe.PastPoint, int, bool) {
	for i := len(r.PastPoints) - 1; i >= 0; i-- {
		past := r.PastPoints[i]
		if past.Kind != kind {
			continue
		}
		_, number, err := mq.ParseExtent(past.Segment)
		return past, number, err == nil
	}
	return observe.PastPoint{}, 0, false
}

// furthestSeen returns the most advanced earlier observation of a recovery point of this
// log, and its offset.
func (r *logReader) furthestSeen(kind recovery.RangeKind) (furthest observe.PastPoint, offset int, ok bool) {
	for _, past := range r.PastPoints {
		_, number, err := mq.ParseExtent(past.Segment)
		if past.Kind != kind || err != nil {
			continue
		}
		if pastOffset := r.offsetOf(number); !ok || pastOffset >= offset {
			furthest = past
			offset = pastOffset
			ok = true
		}
	}
	return furthest, offset, ok
}

// logStart is the log record that the status attributes LOGSTRDA (date), LOGSTRTI (time)
// and LOGSTRL (log sequence number, LSN) describe. Within one log it moves forward at
// each restart, unless a backup of the data is rolled forward. Zero fields are unknown.
type logStart struct {
	at  mq.Timestamp
	lsn uint64
}

// parseLogStart parses "2025-05-12 04:05:21 <0:0:78:51575>". The four numbers are the
// 16-bit parts of the LSN, most significant first.
func parseLogStart(text string) logStart {
	var s logStart
	fields := strings.Fields(text)
	if len(fields) < 2 {
		return s
	}
	s.at = mq.TimestampOrZero(fields[0] + " " + fields[1])
	var a, b, c, d uint16
	if _, err := fmt.Sscanf(strings.Trim(fields[len(fields)-1], "<>"), "%d:%d:%d:%d", &a, &b, &c, &d); err == nil {
		s.lsn = uint64(a)<<48 | uint64(b)<<32 | uint64(c)<<16 | uint64(d)
	}
	return s
}

// contradicts reports whether s cannot follow earlier in the same log: its LSN
// is lower, or the same LSN was written again later.
func (s logStart) contradicts(earlier logStart) bool {
	return s.lsn != 0 && (s.lsn < earlier.lsn || s.lsn == earlier.lsn && s.isClearlyAfter(earlier))
}

// isClearlyAfter reports whether s is later than earlier by more than the hour that a
// daylight saving change could explain.
func (s logStart) isClearlyAfter(earlier logStart) bool {
	return !earlier.at.IsZero() && s.at.Sub(earlier.at.Time) > time.Hour
}

// reportRevertShownByCopies reports whether a copy of this timeline cannot have come from
// this log, and adds a finding if so. It considers only the copies from the offset oldest
// on, which a new timeline would disown.
func (r *logReader) reportRevertShownByCopies(oldest int) bool {
	const causes = "the queue manager was cold-started or restored from a backup, or a clone of it uses the store"
	start := parseLogStart(r.incarnation.logStart)
	var ofLaterStart []recovery.Copy
	for _, c := range r.Copies {
		_, number, _ := mq.ParseExtent(c.Segment.Name) // validated by extentCopyRules
		offset := r.offsetOf(number)
		if !c.Verified || offset < oldest || offset >= maxOffsetAhead {
			continue
		}
		copied := parseIncarnation(c.Incarnation)
		// Without QMIDs, a copy that has a log start counts as this queue manager's.
		match := r.incarnation.sameLog(copied, number)
		if match == recovery.Different || match == recovery.Unknown && (copied.logStart == "" || r.incarnation.qmid != "") {
			continue
		}
		switch {
		case r.isCurrentKnown && offset >= 0: // only completed extents are archived
			r.Report(finding.New(finding.RecoveryPointWentBack, "store %s has a copy of %s, which this log has not completed: %s", c.Store, c.Segment, causes).
				About(c.Store))
			return true
		case start.contradicts(parseLogStart(copied.logStart)):
			ofLaterStart = append(ofLaterStart, c)
		}
	}
	if len(ofLaterStart) == 0 || r.wasRolledForward(ofLaterStart) {
		return false
	}
	c := ofLaterStart[0]
	r.AddFinding(finding.RecoveryPointWentBack, "the log start (LOGSTRDA, LOGSTRTI, LOGSTRL) was %s when %s was archived and is now %s: %s",
		parseIncarnation(c.Incarnation).logStart, c.Segment, r.incarnation.logStart, causes)
	return true
}

// fileTimeTolerance allows for a file server whose clock is ahead of the queue manager's.
const fileTimeTolerance = 5 * time.Minute

// wasRolledForward reports whether a backup of only the data explains why copies have a later log
// start than the log. A roll-forward only reads their extents, whereas a reverted log writes the
// newest of them again, between its start and now. If the file time misleads, an apply or a restore
// still compares the content, as it must where MQ reports no log start.
func (r *logReader) wasRolledForward(copies []recovery.Copy) bool {
	var newest Extent // on disk
	for _, c := range copies {
		_, number, _ := mq.ParseExtent(c.Segment.Name)
		i, isListed := r.indexByNumber[number]
		if isListed && !mq.ExtentPrecedes(c.Segment.Name, newest.Name) {
			newest = r.listed[i]
		}
	}
	started := mq.TimestampOrZero(r.incarnation.started)
	if newest.Modified.IsZero() || started.IsZero() || r.Observed.IsZero() {
		return false
	}
	_, latestStart := started.PastBounds(r.Observed)
	isBeforeStart := newest.Modified.Before(latestStart)
	isOfOtherClock := newest.Modified.Sub(r.Observed) > fileTimeTolerance // as after a restore into an estate
	return isBeforeStart || isOfOtherClock
}
