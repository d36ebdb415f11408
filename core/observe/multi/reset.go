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

// resetJustDetected is the identity.recordedReset of a log whose reset this run detected.
// It matches no existing copy. A reset is a cold start or a restore from a backup, after
// which extent numbers are used again.
const resetJustDetected = "reset just detected"

// maxOffsetAhead is how far ahead of the current extent a copy can be and still indicate
// a reset. A copy further ahead was made before the numbers wrapped.
const maxOffsetAhead = 1_000_000

// detectReset determines when the log was last reset, including a reset that no run has
// recorded yet.
//
// A queue manager reverted to an older state rewrites completed extents under the same
// numbers, and nothing else about the log changes. The reset is therefore recorded, and
// copies made before it are unusable. The manifests record it too, so that later copies
// remain usable if the ledger is lost.
func (r *logReader) detectReset() {
	last, _, ok := r.LastRevert()
	var since time.Time
	if ok {
		since = last.At
	}
	groups := groupCopies(r.Copies)
	assumed := r.identity
	assumed.qmid = cmp.Or(assumed.qmid, newestQMID(groups))
	if !r.isRunning {
		// A stopped queue manager cannot report its QMID. Only a restore acts on
		// the assumed one, because deletion is blocked.
		r.identity = assumed
	}
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool {
		same, known := assumed.sameManager(group.identity)
		return !same || !known && (group.logStart == "" || assumed.qmid != "")
	})
	for _, group := range groups {
		if resetAt, _ := observe.ParseTime(group.recordedReset); resetAt.After(since) {
			since = resetAt
		}
	}
	if !since.IsZero() {
		r.identity.recordedReset = since.UTC().Format(time.RFC3339Nano)
	}
	groups = slices.DeleteFunc(groups, func(group copyGroup) bool { return group.recordedReset != r.identity.recordedReset })
	r.inferPastReset(groups)
	r.setCreationTime(assumed.qmid)
	switch {
	case r.ReportPendingRevert():
		r.facts.Reverted = true
	case r.pointsWentBack() || r.copiesShowReset(groups):
		r.facts.Reverted = true
		r.identity.recordedReset = resetJustDetected
	}
}

// pointsWentBack reports whether a recovery point is older than in an earlier run, and
// adds a finding if so. Points only move forward within a log, so the queue manager was
// reverted or re-created. All runs since the last reset are compared; otherwise a single
// observation would clear the finding.
func (r *logReader) pointsWentBack() bool {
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
		if past.Kind != kind || r.beforeReset(past.At) {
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
		if past.Kind != kind || err != nil || r.beforeReset(past.At) {
			continue
		}
		if pastOffset := r.offsetOf(number); !ok || pastOffset >= offset {
			furthest, offset, ok = past, pastOffset, true
		}
	}
	return furthest, offset, ok
}

// beforeReset reports whether a time is before the creation or the last reset of this
// log.
func (r *logReader) beforeReset(at time.Time) bool {
	return r.beforeCreation(at) || r.BeforeRevert(at)
}

// logStart is the log record that LOGSTRDA, LOGSTRTI and LOGSTRL describe. Within
// one log it moves forward at each restart. Zero fields are unknown.
type logStart struct {
	at  mq.Timestamp
	lsn uint64
}

// parseLogStart parses "2025-05-12 04:05:21 <0:0:78:51575>".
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
	return s.lsn != 0 && (s.lsn < earlier.lsn || s.lsn == earlier.lsn && s.after(earlier))
}

// after compares local times, allowing for a daylight saving change.
func (s logStart) after(earlier logStart) bool {
	return !earlier.at.IsZero() && s.at.Sub(earlier.at.Time) > time.Hour
}

// maxZoneDifference is how far a change of time zone can move a local time. The
// order of two log starts that are closer than this is not certain.
const maxZoneDifference = 26 * time.Hour

// inferPastReset sets identity.inferredReset if the manifests span a reset that no run
// recorded. Earlier versions of mqhk recorded none, because they treated every restart as
// a new log. Copies made after such a reset must remain usable.
func (r *logReader) inferPastReset(groups []copyGroup) {
	slices.SortStableFunc(groups, func(a, b copyGroup) int { return a.start.at.Compare(b.start.at.Time) })
	digests := make(map[string]string)
	conflicts := func(c recovery.Copy) bool {
		digest, ok := digests[c.Segment.Name]
		return ok && digest != c.SHA256
	}
	for i, group := range groups {
		r.identity.inferredReset = max(r.identity.inferredReset, group.inferredReset)
		if i > 0 && group.start.at.After(groups[i-1].start.at.Time) {
			previous := groups[i-1]
			lsnWentBack := group.start.at.Sub(previous.start.at.Time) > maxZoneDifference && group.start.contradicts(previous.start)
			if lsnWentBack || slices.ContainsFunc(previous.copies, r.isAhead) || slices.ContainsFunc(group.copies, conflicts) {
				r.identity.inferredReset = max(r.identity.inferredReset, group.start.at.Format(sinceLayout))
				clear(digests)
			}
		}
		for _, c := range group.copies {
			digests[c.Segment.Name] = c.SHA256
		}
	}
}

// isAhead reports whether a copy is of an extent that this log has not completed.
func (r *logReader) isAhead(c recovery.Copy) bool {
	_, number, _ := mq.ParseExtent(c.Segment.Name) // validated by extentCopyRules
	offset := r.offsetOf(number)
	return r.isCurrentKnown && offset >= 0 && offset < maxOffsetAhead
}

// copiesShowReset reports whether the log was reset after one of its copies was
// made, and adds a finding if so.
func (r *logReader) copiesShowReset(groups []copyGroup) bool {
	start := parseLogStart(r.identity.logStart)
	for _, group := range groups {
		if group.predates(r.identity.inferredReset) {
			continue
		}
		if i := slices.IndexFunc(group.copies, r.isAhead); i >= 0 {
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

// setCreationTime sets r.created, the time before which history and notes belong to an
// earlier log. A time in the future is ignored: it would hide all history.
func (r *logReader) setCreationTime(qmid string) {
	for _, at := range []mq.Timestamp{observe.CreationTime(qmid), mq.TimestampOrZero(r.identity.inferredReset)} {
		if at.After(r.created.Time) && !r.Observed.IsZero() && !r.WallTime(r.Observed).Before(at.Time) {
			r.created = at
		}
	}
}

// beforeCreation reports whether a time is before the creation of this log.
func (r *logReader) beforeCreation(at time.Time) bool {
	return !r.created.IsZero() && r.WallTime(at).Before(r.created.Time)
}
