package multi

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// logStart is the log record that LOGSTRDA, LOGSTRTI and LOGSTRL describe. Within
// one log it moves forward at each restart. Zero fields are unknown.
type logStart struct {
	at  mq.Stamp
	lsn uint64
}

// parseLogStart parses "2025-05-12 04:05:21 <0:0:78:51575>".
func parseLogStart(text string) logStart {
	var s logStart
	words := strings.Fields(text)
	if len(words) < 2 {
		return s
	}
	s.at = mq.StampOrZero(words[0] + " " + words[1])
	var a, b, c, d uint16
	if _, err := fmt.Sscanf(strings.Trim(words[len(words)-1], "<>"), "%d:%d:%d:%d", &a, &b, &c, &d); err == nil {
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

// findPastReset sets identity.inferredReset if the manifests span a reset that no run
// recorded. Earlier versions of mqhk recorded none, because they treated every
// restart as a new log. Copies made after such a reset must remain usable.
func (g *extentGatherer) findPastReset(groups []copyGroup) {
	slices.SortStableFunc(groups, func(a, b copyGroup) int { return a.start.at.Compare(b.start.at.Time) })
	digests := make(map[string]string)
	conflicts := func(c recovery.Copy) bool {
		digest, ok := digests[c.Segment.Name]
		return ok && digest != c.SHA256
	}
	for i, group := range groups {
		g.identity.inferredReset = max(g.identity.inferredReset, group.inferredReset)
		if i > 0 && group.start.at.After(groups[i-1].start.at.Time) {
			previous := groups[i-1]
			lsnWentBack := group.start.at.Sub(previous.start.at.Time) > maxZoneDifference && group.start.contradicts(previous.start)
			if lsnWentBack || slices.ContainsFunc(previous.copies, g.isAhead) || slices.ContainsFunc(group.copies, conflicts) {
				g.identity.inferredReset = max(g.identity.inferredReset, group.start.at.Format(sinceLayout))
				clear(digests)
			}
		}
		for _, c := range group.copies {
			digests[c.Segment.Name] = c.SHA256
		}
	}
}

// isAhead reports whether a copy is of an extent that this log has not completed.
func (g *extentGatherer) isAhead(c recovery.Copy) bool {
	_, number, _ := mq.ParseExtent(c.Segment.Name) // validated by extentCopies
	at := g.distance(number)
	return g.certain && at >= 0 && at < farAhead
}

// copiesShowReset reports whether the log was reset after one of its copies was
// made, and adds a finding if so.
func (g *extentGatherer) copiesShowReset(groups []copyGroup) bool {
	start := parseLogStart(g.identity.logStart)
	for _, group := range groups {
		if group.predates(g.identity.inferredReset) {
			continue
		}
		if at := slices.IndexFunc(group.copies, g.isAhead); at >= 0 {
			c := group.copies[at]
			g.AddFinding(finding.MarkWentBack, "store %s has a copy of %s, which this log has not completed: the queue manager was cold-started or restored from a backup", c.Store, c.Segment)
			return true
		}
		if start.contradicts(group.start) {
			g.AddFinding(finding.MarkWentBack, "the log start (LOGSTRDA, LOGSTRTI, LOGSTRL) was %s when %s was archived and is now %s: the queue manager was cold-started or restored from a backup",
				group.logStart, group.copies[0].Segment, g.identity.logStart)
			return true
		}
	}
	return false
}

// findLogCreation sets the time before which history and notes belong to an
// earlier log. A time in the future is ignored: it would hide all history.
func (g *extentGatherer) findLogCreation(qmid string) {
	for _, at := range []mq.Stamp{observe.CreationTime(qmid), mq.StampOrZero(g.identity.inferredReset)} {
		if at.After(g.created.Time) && !g.Observed.IsZero() && !g.WallTime(g.Observed).Before(at.Time) {
			g.created = at
		}
	}
}

// beforeLog reports whether a time is before the creation of this log.
func (g *extentGatherer) beforeLog(at time.Time) bool {
	return !g.created.IsZero() && g.WallTime(at).Before(g.created.Time)
}
