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

// This file determines whether RECOVER CFSTRUCT would succeed. A recovery looks up the
// last backup in a Db2 table, reads the backup's data (the "image") from the log of the
// member that took it, and replays the logs of all members that have used the structure
// since.
//
// Each member lists its log data sets in its bootstrap data set (BSDS). An RBA is a byte
// position in one member's log. An LRSN is a position based on time, which is valid in
// the logs of all members.

// answer is a three-valued result. The values are ordered from worst to best, so the
// minimum of several answers is their logical AND.
type answer uint8

const (
	no answer = iota
	notKnown
	yes
)

// String returns the value used in reports.
func (a answer) String() string { return [...]string{"no", "unknown", "yes"}[min(a, yes)] }

// readiness describes whether RECOVER CFSTRUCT would succeed if a structure failed now.
type readiness struct {
	answer      answer
	reasons     []string // why the answer is not yes; certain failures first
	stuckReason string   // why the structure seems permanently in use, or ""; see stuckInUse

	age    time.Duration // age of the last backup
	hasAge bool          // whether age is known

	startLRSN    bsds.LRSN     // where recovery starts in every member's log; zero if unknown
	requiredLogs []requiredLog // the log that is required from each member, sorted by member
	imageLogs    []bsds.Entry  // the log data sets that hold the backup image

	bytes    int64         // amount of log to read
	duration time.Duration // time to read it, estimated from the recovery_rate setting
	hasBytes bool          // whether bytes and duration are known for all members

	// risks describes logs that are available now but may be lost before the next backup.
	risks []string
}

// checkOptions holds the task settings used by a readinessChecker.
type checkOptions struct {
	interval     time.Duration // time until the next backup
	stuckAfter   time.Duration // how long MQ must have refused commands before the structure counts as stuck; see stuckInUse
	recoveryRate int64         // bytes of log that a recovery reads per second
}

// problemList collects the reasons why an answer is no or unknown.
type problemList struct{ failures, unknowns []string }

// add records a reason for the answer a. It ignores duplicates and the answer yes.
func (l *problemList) add(a answer, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	switch {
	case a == no && !slices.Contains(l.failures, text):
		l.failures = append(l.failures, text)
	case a == notKnown && !slices.Contains(l.unknowns, text):
		l.unknowns = append(l.unknowns, text)
	}
}

// answer returns the worst answer that was added, or yes if there are no problems.
func (l *problemList) answer() answer {
	switch {
	case len(l.failures) > 0:
		return no
	case len(l.unknowns) > 0:
		return notKnown
	}
	return yes
}

// readinessChecker determines whether the structures of a group could be recovered. It
// uses only observed data.
type readinessChecker struct {
	group         *zos.Group
	clock         clock
	options       checkOptions
	logs          *logmap.Group
	logCache      map[requiredLogKey]requiredLog
	lifetimes     map[string][]lifetime      // limits on how long archive logs remain usable, by member
	backupRows    map[string][]zos.BackupRow // rows of the Db2 backup table, by structure
	groupProblems []finding.Finding          // findings that make the data about the whole group unreliable
}

func newReadinessChecker(group *zos.Group, clock clock, options checkOptions) *readinessChecker {
	rc := &readinessChecker{group: group, clock: clock, options: options, logs: logmap.NewGroup(group), logCache: map[requiredLogKey]requiredLog{},
		lifetimes: map[string][]lifetime{}, backupRows: map[string][]zos.BackupRow{}, groupProblems: logmap.BlockingFindings(group)}
	for _, m := range group.Members {
		rc.lifetimes[m.Name] = lifetimes(m, group.Observed)
	}
	for _, row := range group.Repository {
		rc.backupRows[row.Structure] = append(rc.backupRows[row.Structure], row)
	}
	return rc
}

// check checks everything that RECOVER needs for a structure. The answer is no if
// something is known to be missing, and notKnown if something could not be observed.
func (rc *readinessChecker) check(s zos.Structure) readiness {
	var r readiness
	var problems problemList
	if _, known := s.Recoverable(); !known {
		problems.add(notKnown, "recoverability is unknown: CFLEVEL or RECOVER was not reported")
	}
	b := s.Backup
	r.age, r.hasAge = rc.clock.age(b.EndedAt)
	switch {
	case !b.Known:
		problems.add(notKnown, "its last backup is unknown")
	case hasNoBackup(b):
		problems.add(no, "it was never backed up: a recovery would need all logs since the structure was created")
	case !b.Taken():
		problems.add(notKnown, "its last backup was not reported (STATUS(%s))", b.Status)
	default:
		rc.checkBackup(&r, &problems, s)
		r.risks = append(r.risks, rc.retentionRisks(s)...)
	}
	rc.checkState(&problems, s)
	rc.checkFailedRecover(&problems, s)
	if r.stuckReason = stuckInUse(rc.group, s, rc.options.stuckAfter); r.stuckReason != "" {
		problems.add(notKnown, "%s", r.stuckReason)
	}
	rc.checkDB2(&problems)
	r.answer, r.reasons = problems.answer(), slices.Concat(problems.failures, problems.unknowns)
	return r
}

// checkState checks for obstacles other than logs: another command using the structure, a
// disabled data set, or unreliable data about the group.
func (rc *readinessChecker) checkState(problems *problemList, s zos.Structure) {
	switch hasStatus := func(status zos.Status) bool { return s.Status == status || s.Backup.Status == status }; {
	case hasStatus(zos.InRecover):
		problems.add(no, "a recovery is running; another RECOVER would be refused (CSQE101I)")
	case hasStatus(zos.InBackup):
		problems.add(notKnown, "a backup has not finished; RECOVER is refused until it does (CSQE101I)")
	case hasStatus(zos.Unknown):
		problems.add(notKnown, "the group reports STATUS(UNKNOWN)")
	}
	for i := range rc.group.DataSets {
		if ds := &rc.group.DataSets[i]; ds.Structure == s.Name && ds.Access == "DISABLED" {
			problems.add(notKnown, "RECOVER must write to the disabled data set of %s; first issue RESET SMDS(%[1]s) CFSTRUCT(%s) ACCESS(ENABLED)", ds.Owner, s.Name)
		}
	}
	if len(rc.groupProblems) > 0 { // report only the first, because it is repeated for every structure
		problems.add(notKnown, "%s", rc.groupProblems[0].Message)
	}
}

// checkDB2 checks that some active member is connected to Db2, where backups are
// recorded. Otherwise RECOVER fails with reason 00C50006.
func (rc *readinessChecker) checkDB2(problems *problemList) {
	anyConnectionKnown := false
	for _, m := range rc.group.Members {
		if m.Status == zos.MemberActive && m.DB2Connection == db2Active {
			return
		}
		// A member's Db2 connection is known only if the member's own status is.
		anyConnectionKnown = anyConnectionKnown || m.Status != zos.MemberUnknown && m.DB2Connection != ""
	}
	if anyConnectionKnown {
		problems.add(no, "no active member is connected to Db2, which RECOVER needs to find the backup (00C50006)")
		return
	}
	problems.add(notKnown, "the members' Db2 connection status is unknown")
}

// db2Active is the DISPLAY GROUP status of a working Db2 connection.
const db2Active = "ACTIVE"

// checkBackup checks the image and logs that a recovery from the last backup reads.
func (rc *readinessChecker) checkBackup(r *readiness, problems *problemList, s zos.Structure) {
	b := s.Backup
	if !r.hasAge {
		problems.add(notKnown, "the age of its backup is unknown: it ended at %q", b.EndedAt)
	}
	rc.checkBackupTable(problems, s)
	imageLog := rc.logs.Members[b.QueueManager]
	if imageLog == nil {
		problems.add(notKnown, "the BSDS of %s, which took the backup, was not read", b.QueueManager)
		return
	}
	image := imageLog.CheckRange(b.Start, b.End)
	r.imageLogs = slices.Concat(image.Archives, image.Actives)
	problems.add(answerOf(image.State), "the image (%s to %s of %s): %s", b.Start, b.End, b.QueueManager, image.Reason)
	from, ok := rc.logs.RecoveryStart(&s)
	if !ok {
		problems.add(notKnown, "the recovery's start LRSN is unknown: the BSDS of %s has no LRSN for %s", b.QueueManager, b.Start)
		return
	}
	r.startLRSN, r.hasBytes = from.Earliest, true
	for _, name := range rc.requiredMembers(s) {
		memberLog := rc.checkLog(name, from)
		r.requiredLogs = append(r.requiredLogs, memberLog)
		r.bytes += memberLog.bytes
		r.hasBytes = r.hasBytes && memberLog.hasBytes
		r.risks = append(r.risks, memberLog.risks...)
		state := memberLog.state
		if state == no && !b.Needs(name) {
			// The member is connected to the structure, but DISPLAY CFSTATUS does
			// not list it in LOGS, so its log may not be needed.
			state = notKnown
		}
		if state != yes {
			problems.add(state, "the log of %s: %s", name, memberLog.reason)
		}
	}
	r.duration = time.Duration(float64(r.bytes) / float64(max(rc.options.recoveryRate, 1)) * float64(time.Second))
}

// checkBackupTable compares the last backup that DISPLAY CFSTATUS shows with the Db2
// table in which RECOVER looks it up. The two can differ if the table was restored from
// an older copy.
func (rc *readinessChecker) checkBackupTable(problems *problemList, s zos.Structure) {
	if !rc.group.HasRepository {
		if rc.group.CanQuery(mq.DB2) {
			problems.add(notKnown, "%s was not read", zos.BackupTable)
		}
		return
	}
	rows := rc.backupRows[s.Name]
	if len(rows) == 0 {
		problems.add(no, "%s has no row for it, so RECOVER would find no backup (CSQE109E)", zos.BackupTable)
		return
	}
	isLastBackup := func(row zos.BackupRow) bool {
		return row.QueueManager == s.Backup.QueueManager && row.Start == s.Backup.Start && row.End == s.Backup.End
	}
	newest := slices.MaxFunc(rows, func(a, b zos.BackupRow) int { return a.At.Compare(b.At.Time) })
	if i := slices.IndexFunc(rows, isLastBackup); i < 0 || rows[i].At.Before(newest.At.Time) {
		problems.add(notKnown, "%s shows a different backup than the group: %s on %s", zos.BackupTable, newest.End, newest.QueueManager)
	}
}

// requiredMembers returns the members whose logs a recovery reads: the member that took
// the backup, those that DISPLAY CFSTATUS lists in LOGS, and any other that has connected
// to the structure, since getting messages also writes log records. If LOGS is empty, it
// returns all members.
func (rc *readinessChecker) requiredMembers(s zos.Structure) []string {
	names := append([]string{s.Backup.QueueManager}, s.Backup.Logs...)
	for _, c := range s.Connections {
		if c.Status == zos.Active || c.Status == zos.Failed {
			names = append(names, c.Member)
		}
	}
	if len(s.Backup.Logs) == 0 {
		for _, m := range rc.group.Members {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// groupReadiness returns the worst answer among all structures, and a summary of the
// reasons.
func (pl planner) groupReadiness() (answer, string) {
	overall := yes
	names := map[answer][]string{} // structure names by answer
	for _, s := range pl.group.Structures {
		r, ok := pl.readiness[s.Name]
		if !ok {
			continue
		}
		names[r.answer] = append(names[r.answer], s.Name)
		overall = min(overall, r.answer)
	}
	var parts []string
	if len(names[no]) > 0 {
		parts = append(parts, "RECOVER would fail for "+strings.Join(names[no], ", "))
	}
	if len(names[notKnown]) > 0 {
		parts = append(parts, "unknown for "+strings.Join(names[notKnown], ", "))
	}
	switch {
	case !pl.hasDefinitions():
		return min(overall, notKnown), "the structure definitions are unknown"
	case len(pl.readiness) == 0:
		return no, "no structure is defined as recoverable"
	case len(parts) == 0:
		return overall, "everything that RECOVER needs is available"
	}
	return overall, strings.Join(parts, "; ")
}

// hasDefinitions reports whether the structure definitions were read. Every group has at
// least one application structure, so finding no definition means that the data is
// missing.
func (pl planner) hasDefinitions() bool {
	return slices.ContainsFunc(pl.group.Structures, func(s zos.Structure) bool { return s.Defined.Known })
}

// checkFailedRecover looks for a RECOVER that failed (CSQE158, CSQE112) since the last
// successful backup or recovery. RECOVER can fail although all logs appear to be present.
// For example, the log and BSDS of a queue manager that was not correctly added to the
// group cannot be read (CSQJ077E; IBM problem report APAR PH63327). The plugin cannot
// observe whether the cause has been fixed, so the answer is notKnown.
func (rc *readinessChecker) checkFailedRecover(problems *problemList, s zos.Structure) {
	failures := eventsSinceLastSuccess(rc.group, s, "CSQE158", "CSQE112")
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

// logReadError describes the log read error (CSQJ077E) that the same member reported in
// the minute before a failed RECOVER, or returns "".
func (rc *readinessChecker) logReadError(failed zos.Event) string {
	var last zos.Event
	for _, e := range rc.group.EventsOf("CSQJ077") {
		beforeFailure := failed.At.Sub(e.At.Time)
		if e.Member == failed.Member && !e.At.IsZero() && beforeFailure >= 0 && beforeFailure <= time.Minute && (last.ID == "" || !e.At.Before(last.At.Time)) {
			last = e
		}
	}
	if last.ID == "" {
		return ""
	}
	return fmt.Sprintf(": %s %s; check that each queue manager was added to the group (CSQ5PQSG ADD QMGR "+
		"without CSQU527E, APAR PH63327), and check SHAREOPTIONS(2 3) and READ authority", last.ID, last.Text)
}

// eventsSinceLastSuccess returns the structure's console messages with the given IDs,
// oldest first. It omits those that are known to precede a completed backup (CSQE121I) or
// recovery (CSQE131I). A message that was truncated before the structure name counts for
// every structure.
func eventsSinceLastSuccess(g *zos.Group, s zos.Structure, ids ...string) []zos.Event {
	var candidates, successes []int // indexes in g.Events
	for i := range g.Events {
		switch e := &g.Events[i]; {
		case e.Structure == s.Name && e.Is("CSQE121", "CSQE131"):
			successes = append(successes, i)
		case (e.Structure == s.Name || e.Structure == "") && e.Is(ids...) && (e.At.IsZero() || e.At.After(s.Backup.EndedAt.Time)):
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

// stuckInUse returns a description if MQ has been refusing BACKUP or RECOVER with
// "structure in use" (CSQE101I) for at least the given period, and "" otherwise. A z/OS
// lock (enqueue) that was never released has this effect even with STATUS(ACTIVE) (APAR
// PH63327). Restarting the member that holds the lock releases it, so refusals before the
// latest restart of any member are ignored.
func stuckInUse(g *zos.Group, s zos.Structure, period time.Duration) string {
	// Ignore refusals that have no time or no structure name, or that precede a restart.
	refusals := slices.DeleteFunc(eventsSinceLastSuccess(g, s, "CSQE101"), func(e zos.Event) bool {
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
