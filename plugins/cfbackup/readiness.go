package cfbackup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// answer is the result of a check. The minimum of several answers is their logical AND.
type answer uint8

const (
	no         answer = iota
	unknown           // a check has failed
	unverified        // the connection or the site allows no check
	yes
)

func (a answer) String() string { return [...]string{"no", "unknown", "unverified", "yes"}[a] }

// answerOf returns whether a log range in the given state is readable.
func answerOf(state logmap.State) answer {
	switch state {
	case logmap.Readable:
		return yes
	case logmap.Missing:
		return no
	}
	return unknown
}

// readiness says whether a recovery would succeed now: no if something that it needs is
// known to be missing, and unknown if something could not be observed.
type readiness struct {
	answer  answer
	reasons []string // why the answer is not yes, the worst first
	// isExplained is set if the warning about an unrecognised reply says that the answer is unknown.
	isExplained bool

	assumedLogs []*logmap.Map // of the members whose uncatalogued archive logs it reads

	logBytes zos.Number              // amount of log that the recovery reads
	archives map[string][]bsds.Entry // the archive logs that it reads because the active logs no longer have them, by member
}

// add records the result of one check, with the reason if it is not yes.
func (r *readiness) add(a answer, format string, args ...any) {
	if a == yes {
		return
	}
	at := len(r.reasons)
	if a < r.answer {
		r.answer = a
		at = 0
	}
	r.reasons = slices.Insert(r.reasons, at, fmt.Sprintf(format, args...))
}

// checkAssumed records if a range of a member's log is only in archive logs that mqhk cannot look for.
func (r *readiness) checkAssumed(log *logmap.Map, a logmap.Availability) {
	if a.State == logmap.Readable && a.IsAssumed && !slices.Contains(r.assumedLogs, log) {
		r.assumedLogs = append(r.assumedLogs, log)
		r.add(unverified, "it needs archive logs of %s that were written with CATALOG(NO)", log.Member.Name)
	}
}

// checkReadiness checks everything that RECOVER CFSTRUCT needs, for each structure.
func (pl *planner) checkReadiness() {
	pl.readiness = map[string]readiness{}
	// A member that has left the group matters only if a recovery needs its log; see checkLogs.
	doubts := slices.DeleteFunc(logmap.BlockingFindings(pl.group), func(f finding.Finding) bool { return f.Code == finding.MemberMismatch })
	for _, s := range pl.group.Structures {
		isRecoverable, known := s.Recoverable()
		if known && !isRecoverable || pl.group.IsUnused(&s) {
			continue
		}
		r := readiness{answer: yes}
		if !known {
			r.add(unknown, "CFLEVEL or RECOVER was not reported")
		}
		switch b := s.Backup; {
		case !b.Known:
			r.add(unknown, "its last backup is unknown")
		case pl.hasNoBackup(s):
			r.add(no, "it was never backed up")
		case !b.Taken():
			r.add(unknown, "its last backup was not reported (STATUS(%s))", b.Status)
		default:
			pl.checkBackupTable(&r, s)
			pl.checkLogs(&r, s)
		}
		pl.checkObstacles(&r, s)
		pl.checkDB2(&r)
		if len(doubts) > 0 {
			r.add(unknown, "%s", doubts[0].Message)
		}
		r.isExplained = finding.Has(doubts, finding.ResponseInvalid) && pl.group.Unrecognised != 0 || pl.group.Unrecognised.Has(zos.Backups|zos.Members)
		pl.readiness[s.Name] = r
	}
}

func hasStatus(s zos.Structure, status zos.Status) bool {
	return s.Status == status || s.Backup.Status == status
}

// checkObstacles checks for reasons why RECOVER can fail although all logs are present.
func (pl *planner) checkObstacles(r *readiness, s zos.Structure) {
	switch {
	case hasStatus(s, zos.InRecover):
		r.add(no, "a recovery is running; another RECOVER would be refused (CSQE101I)")
	case hasStatus(s, zos.Unknown):
		r.add(unknown, "the group reports STATUS(UNKNOWN)")
	}
	// A running backup only delays a recovery, unless it hangs.
	_, hasStart := unfinishedBackup(pl.group, s.Name)
	age, _ := pl.age(s.Backup.EndedAt)
	if reason := pl.whyStuck(s); reason != "" {
		r.add(unknown, "%s", reason)
	} else if s.IsInBackup() && !hasStart && age >= pl.lateAfter() {
		r.add(unknown, "a late backup has not finished; RECOVER is refused until it does (CSQE101I)")
	}
	for _, d := range pl.dataSets(s) {
		if d.Access == "DISABLED" {
			r.add(unknown, "RECOVER must write to the disabled data set of %s; first issue RESET SMDS(%[1]s) CFSTRUCT(%s) ACCESS(ENABLED)", d.Owner, s.Name)
		}
	}
	// Nothing shows whether the cause of a failed RECOVER has been fixed (APAR PH63327).
	if failures := eventsSinceLastSuccess(pl.group, s, "CSQE158", "CSQE112"); len(failures) > 0 {
		e := failures[len(failures)-1]
		r.add(unknown, "RECOVER failed on %s %s (%s %s)", e.Member, e.When(), e.ID, e.Text)
	}
}

// dataSets returns the shared message data sets of a structure.
func (pl *planner) dataSets(s zos.Structure) []*zos.DataSet {
	var list []*zos.DataSet
	for i := range pl.group.DataSets {
		if d := &pl.group.DataSets[i]; d.Structure == s.Name {
			list = append(list, d)
		}
	}
	return list
}

// checkDB2 checks that some active member is connected to Db2, where backups are
// recorded. Otherwise RECOVER fails with reason 00C50006.
func (pl *planner) checkDB2(r *readiness) {
	anyConnectionKnown := false
	for _, m := range pl.group.Members {
		if m.Status == zos.MemberActive && m.DB2Connection == db2Active {
			return
		}
		// A member's Db2 connection is known only if the member's own status is.
		anyConnectionKnown = anyConnectionKnown || m.Status != zos.MemberUnknown && m.DB2Connection != ""
	}
	if anyConnectionKnown {
		r.add(no, "no active member is connected to Db2, which RECOVER needs to find the backup (00C50006)")
		return
	}
	r.add(unknown, "the members' Db2 connection status is unknown")
}

// db2Active is the DISPLAY GROUP status of a working Db2 connection.
const db2Active = "ACTIVE"

// checkBackupTable compares the last backup that DISPLAY CFSTATUS shows with the Db2
// table in which RECOVER looks it up. The two can differ if the table was restored from
// an older copy.
func (pl *planner) checkBackupTable(r *readiness, s zos.Structure) {
	if !pl.group.HasRepository {
		if pl.group.CanQuery(mq.DB2) && !pl.group.Unrecognised.Has(zos.Repository) {
			r.add(unknown, "%s was not read", zos.BackupTable)
		}
		return
	}
	rows := slices.DeleteFunc(slices.Clone(pl.group.Repository), func(row zos.BackupRow) bool { return row.Structure != s.Name })
	if len(rows) == 0 {
		r.add(no, "%s has no row for it, so RECOVER would find no backup (CSQE109E)", zos.BackupTable)
		return
	}
	isLastBackup := func(row zos.BackupRow) bool {
		return row.QueueManager == s.Backup.QueueManager && (row.Start == s.Backup.Start || !row.Start.Known()) && row.End == s.Backup.End
	}
	newest := slices.MaxFunc(rows, func(a, b zos.BackupRow) int { return a.At.Compare(b.At.Time) })
	if i := slices.IndexFunc(rows, isLastBackup); i < 0 || newest.At.IsAfter(rows[i].At, pl.group.Zone()) {
		r.add(unknown, "%s shows a different backup than the group: %s on %s", zos.BackupTable, newest.End, newest.QueueManager)
	}
}

// checkLogs checks the image and the members' logs that a recovery reads.
func (pl *planner) checkLogs(r *readiness, s zos.Structure) {
	b := s.Backup
	if _, ok := pl.age(b.EndedAt); !ok {
		r.add(unknown, "the age of its backup is unknown: it ended at %q", b.EndedAt)
	}
	if pl.group.Unrecognised.Has(zos.Usage) {
		r.add(unknown, unrecognisedReason)
		return
	}
	if !pl.group.CanQuery(mq.Job) {
		r.add(unverified, "the logs cannot be checked without z/OSMF")
		return
	}
	imageLog := pl.logs.Members[b.QueueManager]
	if imageLog == nil {
		r.add(unknown, "the BSDS of %s, which took the backup, was not read", b.QueueManager)
		return
	}
	image := imageLog.CheckRange(b.Start, b.End)
	r.add(answerOf(image.State), "the backup (%s to %s of %s): %s", b.Start, b.End, b.QueueManager, image.Reason)
	r.checkAssumed(imageLog, image)
	start, ok := pl.logs.RecoveryStart(&s)
	if !ok {
		r.add(unknown, "the BSDS of %s has no LRSN for %s, where the backup starts", b.QueueManager, b.Start)
		return
	}
	r.logBytes = zos.KnownNumber(0)
	r.archives = map[string][]bsds.Entry{}
	for _, name := range pl.requiredMembers(s) {
		log := pl.logs.Members[name]
		if log == nil {
			reason := "its BSDS was not read"
			if _, ok := pl.group.Member(name); !ok {
				reason = "the member is no longer in the group"
			}
			r.add(unknown, "the log of %s: %s", name, reason)
			r.logBytes.Known = false
			continue
		}
		needed := log.CheckFromLRSN(start.Earliest)
		state := answerOf(needed.State)
		// A missing log is certainly needed only if it is after the latest possible start,
		// and DISPLAY CFSTATUS lists the member in LOGS.
		if state == no && (!b.Needs(name) || log.CheckFromLRSN(start.Latest).State != logmap.Missing) {
			state = unknown
		}
		r.add(state, "the log of %s: %s", name, needed.Reason)
		r.checkAssumed(log, needed)
		r.archives[name] = slices.DeleteFunc(needed.Archives, func(e bsds.Entry) bool { return log.IsInActiveLogs(&e.Log) })
		from, to := needed.Range.From, needed.Range.To
		if latest := log.Member.Log.Latest; to.Before(latest) {
			to = latest
		}
		if order, ok := from.Compare(to); ok && order <= 0 {
			r.logBytes.Value += int64(min(to.Value()-from.Value(), maxBytes)) //nolint:gosec // bounded
		} else {
			r.logBytes.Known = false
		}
	}
}

// requiredMembers returns the members whose logs a recovery reads: the member that took
// the backup, those that DISPLAY CFSTATUS lists in LOGS, and any other that has connected
// to the structure, since getting messages also writes log records. If LOGS is empty, it
// returns all members.
func (pl *planner) requiredMembers(s zos.Structure) []string {
	names := append([]string{s.Backup.QueueManager}, s.Backup.Logs...)
	for _, c := range s.Connections {
		if c.Status == zos.Active || c.Status == zos.Failed {
			names = append(names, c.Member)
		}
	}
	if len(s.Backup.Logs) == 0 {
		for _, m := range pl.group.Members {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// eventsSinceLastSuccess returns the structure's console messages with the given IDs,
// oldest first. It omits those that are known to precede a completed backup (CSQE121I) or
// recovery (CSQE131I). A message that was truncated before the structure name counts for
// every structure.
func eventsSinceLastSuccess(g *zos.Group, s zos.Structure, ids ...string) []zos.Event {
	var candidates, successes []int // indexes in g.Events
	for i := range g.Events {
		switch e := &g.Events[i]; {
		case !strings.HasPrefix(e.ID, "CSQE"): // a quick test, since most messages are about the logs
		case e.Structure == s.Name && e.Is("CSQE121", "CSQE131"):
			successes = append(successes, i)
		case (e.Structure == s.Name || e.Structure == "") && e.Is(ids...) && (e.At.IsZero() || e.At.MayBeAfter(s.Backup.EndedAt, g.Zone())):
			candidates = append(candidates, i)
		}
	}
	var events []zos.Event
	for _, i := range candidates {
		if !slices.ContainsFunc(successes, func(success int) bool { return g.Follows(success, i) }) {
			events = append(events, g.Events[i])
		}
	}
	slices.SortStableFunc(events, func(a, b zos.Event) int { return a.At.Compare(b.At.Time) })
	return events
}

// whyStuck returns why a structure has been in use for too long, or "".
func (pl *planner) whyStuck(s zos.Structure) string {
	if reason := pl.whyStuckInUse(s); reason != "" || !s.IsInBackup() {
		return reason
	}
	start, ok := unfinishedBackup(pl.group, s.Name)
	if age, known := pl.age(start.At); ok && known && age > pl.stuckAfter() {
		return fmt.Sprintf("%s has been backing it up since %s", start.Member, start.At)
	}
	return ""
}

// whyStuckInUse returns a description if MQ has been refusing BACKUP or RECOVER with
// "structure in use" (CSQE101I) for a long time, and "" otherwise. A z/OS
// lock (enqueue) that was never released has this effect even with STATUS(ACTIVE) (APAR
// PH63327). Restarting the member that holds the lock releases it, so refusals before the
// latest restart of any member are ignored.
func (pl *planner) whyStuckInUse(s zos.Structure) string {
	g := pl.group
	// Ignore refusals that have no time or no structure name, or that precede a restart.
	refusals := slices.DeleteFunc(eventsSinceLastSuccess(g, s, "CSQE101"), func(e zos.Event) bool {
		return e.At.IsZero() || e.Structure == "" ||
			slices.ContainsFunc(g.Members, func(m zos.Member) bool { return m.Log.StartedAt.MayBeAfter(e.At, g.Zone()) })
	})
	if len(refusals) < 2 {
		return ""
	}
	first, last := refusals[0].At, refusals[len(refusals)-1].At
	_, from := first.Bounds(g.Zone())
	to, _ := last.Bounds(g.Zone())
	if to.Sub(from) < pl.stuckAfter() {
		return ""
	}
	return fmt.Sprintf("BACKUP or RECOVER was refused %d times from %s to %s because the structure is in use (CSQE101I)", len(refusals), first, last)
}

func (pl *planner) stuckAfter() time.Duration { return 2 * pl.config.Duration("backup_timeout") }
