package cfbackup

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// checkFailedRecover looks for a RECOVER that failed since the last successful backup or
// recovery. It can fail although all logs appear to be present: if a queue manager was
// not re-added to the group (CSQ5PQSG ended with CSQU527E), its log and BSDS cannot be
// read (CSQJ077E, APAR PH63327). A repair cannot be observed, so the answer is unknown.
func (rc *readinessChecker) checkFailedRecover(problems *problemList, s zos.Structure) {
	failures := sinceLastSuccess(rc.group, s, "CSQE158", "CSQE112")
	if len(failures) == 0 {
		return
	}
	failed := failures[len(failures)-1]
	reason := ""
	if code := failed.Values["REASON"]; code != "" {
		reason = ", reason " + code
	}
	problems.add(notKnown, "RECOVER failed on %s %s (%s%s)%s; it is unknown whether the cause has been fixed", failed.Member, failed.When(), failed.ID, reason, rc.logReadError(failed))
}

// logReadError describes the CSQJ077E that the same member logged in the minute before a
// failed RECOVER, or returns "".
func (rc *readinessChecker) logReadError(failed zos.Event) string {
	var last zos.Event
	for _, e := range rc.group.EventsOf("CSQJ077") {
		since := failed.At.Sub(e.At.Time)
		if e.Member == failed.Member && !e.At.IsZero() && since >= 0 && since <= time.Minute && (last.ID == "" || !e.At.Before(last.At.Time)) {
			last = e
		}
	}
	if last.ID == "" {
		return ""
	}
	return fmt.Sprintf(": %s %s; check that each queue manager was added to the group (CSQ5PQSG ADD QMGR "+
		"without CSQU527E, APAR PH63327), and check SHAREOPTIONS(2 3) and READ authority", last.ID, last.Text)
}

// sinceLastSuccess returns the messages with the given IDs, oldest first, that no
// completed backup or recovery of the structure is known to follow. A message that
// was truncated before the structure name counts for every structure.
func sinceLastSuccess(g *zos.Group, s zos.Structure, ids ...string) []zos.Event {
	var candidates, successes []int
	for i := range g.Log {
		switch e := &g.Log[i]; {
		case e.Structure == s.Name && e.Is("CSQE121", "CSQE131"):
			successes = append(successes, i)
		case (e.Structure == s.Name || e.Structure == "") && e.Is(ids...) && (e.At.IsZero() || e.At.After(s.Backup.EndedAt.Time)):
			candidates = append(candidates, i)
		}
	}
	var events []zos.Event
	for _, i := range candidates {
		if !slices.ContainsFunc(successes, func(success int) bool { return g.Follows(success, i) }) {
			events = append(events, g.Log[i])
		}
	}
	slices.SortStableFunc(events, func(a, b zos.Event) int { return a.At.Compare(b.At.Time) })
	return events
}

// stuckInUse describes a structure for which BACKUP or RECOVER has been refused
// (CSQE101I) over at least the given period, or returns "". A leftover enqueue has
// this effect even with STATUS(ACTIVE) (APAR PH63327). Restarting its holder releases
// it, so refusals before the latest restart of any member are ignored.
func stuckInUse(g *zos.Group, s zos.Structure, period time.Duration) string {
	refusals := slices.DeleteFunc(sinceLastSuccess(g, s, "CSQE101"), func(e zos.Event) bool {
		return e.At.IsZero() || e.Structure == "" ||
			slices.ContainsFunc(g.Members, func(m zos.Member) bool { return m.Log.StartedAt.After(e.At.Time) })
	})
	if len(refusals) < 2 {
		return ""
	}
	first, last := refusals[0].At, refusals[len(refusals)-1].At
	if last.Sub(first.Time) < period {
		return ""
	}
	return fmt.Sprintf("BACKUP or RECOVER was refused %d times from %s to %s because the structure is in use (CSQE101I)", len(refusals), first, last)
}
