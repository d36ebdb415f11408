package multi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file detects a revert: a cold start (a start with a new, empty log) or a restored
// backup has returned the log to an older state, so that the queue manager uses extent
// numbers again. Archived copies, notes and observations from before a revert do not
// apply to the log after it.
//
// The evidence comes from earlier runs and from the archived copies. The manifest of each
// copy records the [identity] of its log: the queue manager's ID (QMID), the [logStart]
// and the time of the last revert. A [copyGroup] holds the copies with the same identity.
//
// An offset is the distance of an extent from the current one, and is negative for older
// extents (see offset.go).

// revertJustDetected is the value of identity.recordedRevert if this run detected the
// revert. It matches no existing copy.
const revertJustDetected = "reset just detected"

// maxOffsetAhead limits how far ahead of the current extent a copy can be and still
// indicate a revert. Extent numbers wrap around, so a copy with a larger offset is really
// an old one, made before they wrapped.
const maxOffsetAhead = 1_000_000

// detectRevert determines when the log was last reverted, including a revert that no run
// has recorded yet.
//
// After a revert the queue manager rewrites completed extents under the same numbers, and
// nothing else about the log changes. mqhk therefore records the time of the revert in
// the ledger, and ignores copies made before it. The manifests of later copies record
// that time too, so that they remain usable if the ledger is lost.
func (r *logReader) detectRevert() {
	last, _, ok := r.LastRevert()
	var lastRevertAt time.Time
	if ok {
		lastRevertAt = last.At
	}
	groups := groupCopies(r.Copies)
	assumedIdentity := r.identity
	assumedIdentity.qmid = cmp.Or(assumedIdentity.qmid, newestQMID(groups))
	if !r.isRunning {
		// A stopped queue manager cannot report its QMID, so the newest QMID in the
		// manifests is assumed. Only a restore relies on this assumption, because
		// deletion is blocked.
		r.identity = assumedIdentity
	}
	// Drop the copies of other queue managers. If it is uncertain whose copies they are,
	// keep them only if they have a log start and no QMID is available at all.
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool {
		same, known := assumedIdentity.sameManager(group.identity)
		return !same || !known && (group.logStart == "" || assumedIdentity.qmid != "")
	})
	// The last revert is the newest one in the ledger or in any manifest.
	for _, group := range groups {
		if revertAt, _ := observe.ParseTime(group.recordedRevert); revertAt.After(lastRevertAt) {
			lastRevertAt = revertAt
		}
	}
	if !lastRevertAt.IsZero() {
		r.identity.recordedRevert = lastRevertAt.UTC().Format(time.RFC3339Nano)
	}
	// Only the copies that were made since that revert can reveal a further one.
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool { return group.recordedRevert != r.identity.recordedRevert })
	r.inferUnrecordedRevert(groups)
	r.setCreationTime(assumedIdentity.qmid)
	switch {
	case r.ReportPendingRevert():
		r.facts.Reverted = true
	case r.reportPointsMovedBack() || r.reportRevertShownByCopies(groups):
		r.facts.Reverted = true
		r.identity.recordedRevert = revertJustDetected
	}
}

// reportPointsMovedBack reports whether a recovery point is older than in an earlier run,
// and adds a finding if so. Points only move forward within a log, so the queue manager
// was reverted or re-created. All runs since the last revert are compared; otherwise a
// single new observation would clear the finding.
func (r *logReader) reportPointsMovedBack() bool {
	found := false
	for _, p := range r.points() {
		past, offset, ok := r.furthestSeen(p.kind)
		if ok && p.known && r.offsetOf(p.number) < offset {
			r.AddFinding(finding.RecoveryPointWentBack, "the %s recovery point was in %s at %s and is now in %s (%s)", p.kind, past.Segment, past.At.Format(time.RFC3339), p.name(), p.source)
			found = true
		}
	}
	return found
}

// lastSeen returns the latest earlier observation of a recovery point of this log, and
// its extent number.
func (r *logReader) lastSeen(kind recovery.RangeKind) (observe.PastPoint, int, bool) {
	for i := len(r.PastPoints) - 1; i >= 0; i-- {
		past := r.PastPoints[i]
		if past.Kind != kind || r.predatesLog(past.At) {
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
		if past.Kind != kind || err != nil || r.predatesLog(past.At) {
			continue
		}
		if pastOffset := r.offsetOf(number); !ok || pastOffset >= offset {
			furthest, offset, ok = past, pastOffset, true
		}
	}
	return furthest, offset, ok
}

// predatesLog reports whether a time is before the creation or the last revert of this
// log.
func (r *logReader) predatesLog(at time.Time) bool {
	return r.beforeCreation(at) || r.BeforeRevert(at)
}

// logStart is the log record that the status attributes LOGSTRDA (date), LOGSTRTI (time)
// and LOGSTRL (log sequence number, LSN) describe. Within one log it moves forward at
// each restart. Zero fields are unknown.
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

// maxZoneDifference is how far a change of time zone can move a local time. The
// order of two log starts that are closer than this is not certain.
const maxZoneDifference = 26 * time.Hour

// inferUnrecordedRevert sets identity.inferredRevert if the manifests show a revert that
// no run recorded. Earlier versions of mqhk recorded none, because they treated every
// restart as a new log. Copies made after such a revert must remain usable.
//
// It visits the groups in the order of their log starts. The log was reverted between two
// groups if any of these holds:
//   - the later log start has an LSN that cannot follow the earlier one;
//   - the earlier group has a copy of an extent that the present log has not completed;
//   - the later group has a copy of an already archived extent, with different content.
func (r *logReader) inferUnrecordedRevert(groups []copyGroup) {
	slices.SortStableFunc(groups, func(a, b copyGroup) int { return a.start.at.Compare(b.start.at.Time) })
	digestByExtent := make(map[string]string)
	differsFromEarlierCopy := func(c recovery.Copy) bool {
		digest, ok := digestByExtent[c.Segment.Name]
		return ok && digest != c.SHA256
	}
	for i, group := range groups {
		r.identity.inferredRevert = max(r.identity.inferredRevert, group.inferredRevert)
		if i > 0 && group.start.at.After(groups[i-1].start.at.Time) {
			previous := groups[i-1]
			lsnWentBack := group.start.at.Sub(previous.start.at.Time) > maxZoneDifference && group.start.contradicts(previous.start)
			if lsnWentBack || slices.ContainsFunc(previous.copies, r.isOfUncompletedExtent) || slices.ContainsFunc(group.copies, differsFromEarlierCopy) {
				r.identity.inferredRevert = max(r.identity.inferredRevert, group.start.at.Format(inferredRevertLayout))
				clear(digestByExtent)
			}
		}
		for _, c := range group.copies {
			digestByExtent[c.Segment.Name] = c.SHA256
		}
	}
}

// isOfUncompletedExtent reports whether c is a copy of the current extent or a later one.
// Only completed extents are archived, so such a copy was made before a revert.
func (r *logReader) isOfUncompletedExtent(c recovery.Copy) bool {
	_, number, _ := mq.ParseExtent(c.Segment.Name) // validated by extentCopyRules
	offset := r.offsetOf(number)
	return r.isCurrentKnown && offset >= 0 && offset < maxOffsetAhead
}

// reportRevertShownByCopies reports whether the log was reverted after one of its copies
// was made, and adds a finding if so.
func (r *logReader) reportRevertShownByCopies(groups []copyGroup) bool {
	start := parseLogStart(r.identity.logStart)
	for _, group := range groups {
		if group.predates(r.identity.inferredRevert) {
			continue
		}
		if i := slices.IndexFunc(group.copies, r.isOfUncompletedExtent); i >= 0 {
			c := group.copies[i]
			r.AddFinding(finding.RecoveryPointWentBack, "store %s has a copy of %s, which this log has not completed: the queue manager was cold-started or restored from a backup", c.Store, c.Segment)
			return true
		}
		if start.contradicts(group.start) {
			r.AddFinding(finding.RecoveryPointWentBack, "the log start (LOGSTRDA, LOGSTRTI, LOGSTRL) was %s when %s was archived and is now %s: the queue manager was cold-started or restored from a backup",
				group.logStart, group.copies[0].Segment, r.identity.logStart)
			return true
		}
	}
	return false
}

// setCreationTime sets r.created to the later of the creation time in the QMID and the
// inferred revert. History and notes from before that time belong to an earlier log. A
// time in the future is ignored: it would hide all history.
func (r *logReader) setCreationTime(qmid string) {
	for _, at := range []mq.Timestamp{observe.CreationTime(qmid), mq.TimestampOrZero(r.identity.inferredRevert)} {
		if at.After(r.created.Time) && !r.Observed.IsZero() && !r.WallTime(r.Observed).Before(at.Time) {
			r.created = at
		}
	}
}

// beforeCreation reports whether a time is before the creation of this log.
func (r *logReader) beforeCreation(at time.Time) bool {
	return !r.created.IsZero() && r.WallTime(at).Before(r.created.Time)
}
