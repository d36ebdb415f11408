package cfbackup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file turns the readiness checks (readiness.go) and the backup schedule
// (schedule.go) into findings. The readiness of a coupling facility structure says
// whether RECOVER CFSTRUCT would succeed: its answer is yes, no or notKnown. An image is
// the copy of a structure that a backup writes to the log of a member (a queue manager of
// the group). The dedicated member is the one configured to take the backups (see
// member.go).

// findings returns all findings of the plugin about the group.
func (pl planner) findings(sched schedule) []finding.Finding {
	var found []finding.Finding
	for _, plan := range sched.structures {
		found = append(found, pl.structureFindings(plan)...)
	}
	found = append(found, pl.coverageFindings(sched)...)
	found = append(found, pl.backlogFindings(sched)...)
	found = append(found, pl.memberFindings(sched)...)
	found = append(found, pl.riskFindings()...)
	found = append(found, pl.recoverySetFindings(sched)...)
	return found
}

func (pl planner) newFinding(code finding.Code, format string, args ...any) finding.Finding {
	return finding.ForTarget(pl.group.Name, code, format, args...)
}

// structureFindings reports on one structure: whether it could be recovered, how old its
// backup is, and what prevents a new backup. It returns nothing for a structure that is
// defined as not recoverable.
func (pl planner) structureFindings(plan structurePlan) []finding.Finding {
	s := plan.structure
	r, ok := pl.readiness[s.Name]
	if !ok {
		return nil
	}
	found := pl.structureFailureFindings(s, r)
	switch {
	case hasNoBackup(s.Backup):
		found = append(found, pl.newFinding(finding.NeverBackedUp, "%s is recoverable but was never backed up", s.Name))
	case r.answer == no:
		found = append(found, pl.newFinding(finding.RecoverWouldFail, "%s: %s", s.Name, strings.Join(r.reasons, "; ")))
	case r.answer == notKnown && pl.group.CanQuery(mq.Job): // otherwise finding.CheckSkipped says why
		found = append(found, pl.newFinding(finding.RecoverabilityUnknown, "%s: %s", s.Name, strings.Join(r.reasons, "; ")))
	}
	switch warn, critical := pl.checkOverdue(s); {
	case critical:
		found = append(found, pl.newFinding(finding.BackupDayOld, "%s: its last backup ended at %s, %s ago", s.Name, s.Backup.EndedAt, formatDuration(r.age)))
	case warn:
		found = append(found, pl.newFinding(finding.BackupLate, "%s: its last backup ended at %s, %s ago; the interval is %s",
			s.Name, s.Backup.EndedAt, formatDuration(r.age), formatDuration(pl.request.Config.Duration("interval"))))
	}
	switch plan.disposition {
	case busy:
		found = append(found, pl.newFinding(finding.BackupRunning, "%s: %s", s.Name, plan.reason))
	case stuck:
		found = append(found, pl.newFinding(finding.BackupStuck, "%s: %s", s.Name, plan.reason))
	case blocked, undetermined:
		found = append(found, pl.newFinding(finding.BackupBlocked, "%s: %s", s.Name, plan.reason))
	}
	return append(found, pl.backupFailureFindings(s)...)
}

// backupFailureFindings reports the newest failed backup (CSQE106E) since the last
// successful one. It reads console messages, because after a failure DISPLAY CFSTATUS
// keeps showing the previous backup. A failure message without a date is reported unless
// the same member later logged a completed backup (CSQE121I).
func (pl planner) backupFailureFindings(s zos.Structure) []finding.Finding {
	// The newest failure message with a date, and the last one without.
	var dated, undated zos.Event
	for _, e := range pl.group.EventsOf("CSQE106", "CSQE121") {
		switch {
		case e.Structure != s.Name:
		case strings.HasPrefix(e.ID, "CSQE121"):
			if e.Member == undated.Member {
				undated = zos.Event{}
			}
		case e.At.IsZero():
			undated = e
		case e.At.After(dated.At.Time):
			dated = e
		}
	}
	last, when := dated, "at "+dated.At.String()
	// Ignore the dated failure if a backup has succeeded since.
	if dated.ID == "" || s.Backup.Taken() && !dated.At.After(s.Backup.EndedAt.Time) {
		last, when = undated, "on an unknown date"
	}
	if last.ID == "" {
		return nil
	}
	return []finding.Finding{pl.newFinding(finding.BackupFailed, "%s: a backup on %s failed %s: %s",
		s.Name, last.Member, when, explainReason(last.Values["REASON"], s.Name, last.Member))}
}

// structureFailureFindings reports a failed structure or shared message data set. The
// finding states what RECOVER CFSTRUCT would cost, because the operator must decide
// whether to issue it.
func (pl planner) structureFailureFindings(s zos.Structure, r readiness) []finding.Finding {
	failed := failedDataSetOwners(pl.group, s.Name)
	if s.Status != zos.Failed && len(failed) == 0 {
		return nil
	}
	cost := "it reads the logs since the last backup, on one system"
	if r.hasBytes {
		var names []string
		for _, memberLog := range r.requiredLogs {
			names = append(names, memberLog.member)
		}
		cost = fmt.Sprintf("it reads %s from the logs of %s in about %s minutes, on one system", recoverypoint.BytesRoundedUp(r.bytes), strings.Join(names, ", "), formatMinutes(r.duration))
	}
	autoRecovery := ""
	if s.Defined.Recauto == zos.Yes {
		autoRecovery = "; RECAUTO(YES): recovery may have started automatically, in which case a second RECOVER is refused (CSQE101I)"
	}
	if s.Status == zos.Failed {
		return []finding.Finding{pl.newFinding(finding.StructureFailed, "%s has failed. To recover it, issue %s: %s; nonpersistent messages are lost; expected to succeed: %s%s",
			s.Name, pl.recoverCommand(s), cost, r.answer, autoRecovery)}
	}
	return []finding.Finding{pl.newFinding(finding.StructureFailed,
		"%s is %s, but the data sets of %s have failed. Issuing %s marks the whole "+
			"structure FAILED, discards its nonpersistent messages and makes it "+
			"unavailable until it is recovered; %s; expected to succeed: %s%s",
		s.Name, s.Status, strings.Join(failed, ", "), pl.recoverCommand(s), cost, r.answer, autoRecovery)}
}

// coverageFindings lists which structures the backups protect and which are defined as
// not recoverable. An operator could otherwise miss these, because BACKUP CFSTRUCT(*)
// skips them without a message.
func (pl planner) coverageFindings(sched schedule) []finding.Finding {
	var excluded, covered []string
	for _, plan := range sched.structures {
		if plan.disposition == notRecoverable {
			excluded = append(excluded, fmt.Sprintf("%s (%s)", plan.structure.Name, unrecoverableAttribute(plan.structure)))
		} else {
			covered = append(covered, plan.structure.Name)
		}
	}
	slices.Sort(excluded)
	slices.Sort(covered)
	text := "no structure can be recovered"
	if len(covered) > 0 {
		text = "backups of " + strings.Join(covered, ", ") + " protect only persistent messages"
	}
	if len(excluded) > 0 {
		text += "; not recoverable: " + strings.Join(excluded, ", ")
	}
	if len(covered)+len(excluded) == 0 {
		return nil
	}
	return []finding.Finding{pl.newFinding(finding.NotRecoverable, "%s", text)}
}

// unrecoverableAttribute returns the attribute that makes a structure unrecoverable.
func unrecoverableAttribute(s zos.Structure) string {
	if s.Defined.Recover == zos.No {
		return "RECOVER(NO)"
	}
	return fmt.Sprintf("CFLEVEL(%d)", s.Defined.Level.Value)
}

// memberFindings reports suspended logs and problems with the member that takes the
// backups.
func (pl planner) memberFindings(sched schedule) []finding.Finding {
	var found []finding.Finding
	for _, m := range pl.group.Members {
		if m.Log.Suspended == zos.Yes {
			found = append(found, pl.newFinding(finding.LogWriteSuspended, "%s: logging is suspended; issue RESUME QMGR LOG at its console", m.Name))
		}
	}
	if len(pl.readiness) == 0 {
		return found
	}
	if !sched.hasEligibleMember() {
		return append(found, pl.newFinding(finding.NoBackupMember, "%s", pl.explainNoMember(sched)))
	}
	for _, member := range sched.candidates {
		if sched.imageBytes[member.name] == 0 { // the member takes no backup in this run
			continue
		}
		if member.name != pl.dedicatedMember() {
			reason := sched.candidate(pl.dedicatedMember()).problems()
			if reason == "" {
				reason = "it cannot back up all structures"
			}
			found = append(found, pl.newFinding(finding.FallbackMemberUsed, "%s takes backups instead of %s: %s", member.name, describeDedicated(pl.dedicatedMember()), reason))
		} else if text := describeTraffic(pl.group, member.name); text != "" {
			found = append(found, pl.newFinding(finding.BackupMemberHasTraffic, "%s", text))
		}
	}
	return found
}

// describeDedicated returns the dedicated member's name for use in a message.
func describeDedicated(name string) string {
	if name == "" {
		return "a dedicated member (none is configured)"
	}
	return name
}

// explainNoMember explains why no configured member can take backups, and lists the
// members that could.
func (pl planner) explainNoMember(sched schedule) string {
	var parts []string
	for _, member := range sched.candidates {
		parts = append(parts, member.name+" cannot take backups: "+member.problems())
	}
	if len(parts) == 0 {
		parts = append(parts, "no backup member is configured; set backup_queue_manager")
	}
	var others []string
	for _, observed := range pl.group.Members {
		if member := pl.evaluateMember(observed.Name); member.isEligible() && !slices.ContainsFunc(sched.candidates, func(configured candidate) bool { return configured.name == member.name }) {
			others = append(others, observed.Name)
		}
	}
	if len(others) > 0 {
		parts = append(parts, "eligible but not configured: "+strings.Join(others, ", "))
	}
	return strings.Join(parts, "; ")
}

// riskFindings reports, once each, the logs that may be lost before the next backup.
func (pl planner) riskFindings() []finding.Finding {
	var found []finding.Finding
	var reported []string
	for _, s := range pl.group.Structures {
		for _, risk := range pl.readiness[s.Name].risks {
			if !slices.Contains(reported, risk) {
				reported = append(reported, risk)
				found = append(found, pl.newFinding(finding.NeededLogsExpire, "%s: %s%s", s.Name, risk, pl.intervalAdvice()))
			}
		}
	}
	return found
}

// intervalAdvice returns the longest advisable backup interval as a message suffix, or
// "".
func (pl planner) intervalAdvice() string {
	interval, ok := maxBackupInterval(pl.group)
	if !ok || interval <= 0 {
		return ""
	}
	return "; back up at least every " + formatDuration(interval)
}

// recoverySetFindings reports on the recovery set that was last shipped to the disaster
// recovery site, and on the set that this run creates. A recovery set consists of the
// backups and logs that the other site needs to recover the group; see recoveryset.go.
func (pl planner) recoverySetFindings(sched schedule) []finding.Finding {
	var found []finding.Finding
	if set, ok := pl.shippedSet(); ok && set.logsAvailable == no {
		// The first 16 characters of the layout omit the seconds.
		found = append(found, pl.newFinding(finding.RecoverySetInvalid, "copied at %s: %s", set.tableCopiedAt.In(pl.clock.zone).Format(timestampLayout[:16]), set.reason))
	}
	if !pl.request.Config.Bool("recovery_set") {
		return append(found, pl.unarchivedImageFindings()...)
	}
	var problems []string
	if !pl.backsUpAll(sched) {
		problems = append(problems, "not every structure is backed up, so no logs are archived")
	}
	for _, m := range pl.group.Members {
		if reason := whyNotArchivable(m); reason != "" {
			problems = append(problems, fmt.Sprintf("the log of %s cannot be archived: %s", m.Name, reason))
		}
	}
	if len(problems) > 0 {
		found = append(found, pl.newFinding(finding.RecoverySetIncomplete, "%s", strings.Join(problems, "; ")))
	}
	if pl.backsUpAll(sched) {
		found = append(found, pl.newFinding(finding.CopyBackupTable,
			"after the last backup, copy the backup table: SELECT * FROM %s (UNLOAD or DSNTIAUL); "+
				"once the table, archive logs and page sets are shipped, run: mqhk note shipped %s",
			zos.BackupTable, pl.group.Name))
	}
	return found
}

// unarchivedImageFindings reports images that are still only in active logs after two
// backup intervals. This happens on a member that logs too little to fill an active log,
// so that nothing is archived.
func (pl planner) unarchivedImageFindings() []finding.Finding {
	byMember := map[string][]string{}
	for _, s := range pl.group.Structures {
		if r := pl.readiness[s.Name]; imageLocation(r) == "active logs" && r.hasAge && r.age >= 2*pl.request.Config.Duration("interval") {
			byMember[s.Backup.QueueManager] = append(byMember[s.Backup.QueueManager], s.Name)
		}
	}
	var found []finding.Finding
	for _, m := range pl.group.Members {
		if names := byMember[m.Name]; len(names) > 0 {
			found = append(found, pl.newFinding(finding.ImageNotArchived, "the images of %s are only in the active logs of %s", strings.Join(names, ", "), m.Name))
		}
	}
	return found
}
