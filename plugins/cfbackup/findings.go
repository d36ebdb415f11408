package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/humanize"
)

func (pl *planner) findings() []finding.Finding {
	var found []finding.Finding
	for _, plan := range pl.structures {
		if f, isFull := zos.FullStructureFinding(pl.group.Name, plan.Name, plan.UsedPercent().Value); isFull {
			found = append(found, f)
		}
		if plan.decision.needsBackups() {
			found = slices.Concat(found, pl.recoveryFindings(plan.Structure), pl.backupFindings(plan))
		}
	}
	return slices.Concat(found, pl.connectionFindings(), pl.memberFindings(), pl.retentionFindings(), pl.recoverySetFindings())
}

func (pl *planner) newFinding(code finding.Code, object, format string, args ...any) finding.Finding {
	return finding.ForTarget(pl.group.Name, code, "%s: %s", object, fmt.Sprintf(format, args...)).About(object)
}

// recoveryFindings reports a structure that has failed or could not be recovered.
func (pl *planner) recoveryFindings(s zos.Structure) []finding.Finding {
	var found []finding.Finding
	r := pl.readiness[s.Name]
	if failure := pl.describeFailure(s); failure != "" {
		remedy := "Issue `" + recoverCommand(s) + "`, naming all failed structures in one command. It discards the structure's nonpersistent messages."
		if r.logBytes.Known {
			remedy += fmt.Sprintf(" It reads %s of log in about %s.", humanize.BytesUp(r.logBytes.Value), humanize.Count(r.minutes(), "minute"))
		}
		if s.Defined.Recauto == zos.Yes {
			remedy += " With RECAUTO(YES), the recovery may have started already."
		}
		found = append(found, pl.newFinding(finding.StructureFailed, s.Name, "%s; RECOVER would succeed: %s", failure, r.answer).WithRemedy("%s", remedy))
	}
	switch reasons := strings.Join(r.reasons, "; "); {
	case pl.hasNoBackup(s):
		found = append(found, pl.newFinding(finding.NeverBackedUp, s.Name, "it is recoverable but was never backed up"))
	case r.answer == no:
		found = append(found, pl.newFinding(finding.RecoverWouldFail, s.Name, "%s", reasons))
	case r.answer == unknown && !r.isExplained:
		found = append(found, pl.newFinding(finding.RecoverabilityUnknown, s.Name, "%s", reasons))
	}
	for _, log := range r.assumedLogs {
		found = append(found, log.UncheckableFinding().For(pl.group.Name))
	}
	return found
}

// describeFailure says which part of a structure has failed, or returns "".
func (pl *planner) describeFailure(s zos.Structure) string {
	if s.Status == zos.Failed {
		return "it has failed"
	}
	for _, d := range pl.dataSets(s) {
		if d.Status == zos.Failed {
			return fmt.Sprintf("the data set of %s has failed, so a recovery first marks the whole structure as failed", d.Owner)
		}
	}
	return ""
}

func recoverCommand(s zos.Structure) string { return "RECOVER CFSTRUCT(" + s.Name + ") TYPE(NORMAL)" }

// backupFindings reports an old or failed backup, and what prevents the next one.
func (pl *planner) backupFindings(plan structurePlan) []finding.Finding {
	var found []finding.Finding
	interval := pl.config.Duration("interval")
	if age, ok := pl.age(plan.Backup.EndedAt); ok && plan.Backup.Taken() && age >= pl.lateAfter() {
		f := pl.newFinding(finding.BackupLate, plan.Name, "its last backup ended at %s; the interval is %s", plan.Backup.EndedAt, formatDuration(interval))
		found = append(found, f.WithBackupAge(age))
	}
	// After a failure, DISPLAY CFSTATUS keeps showing the previous backup.
	if failures := eventsSinceLastSuccess(pl.group, plan.Structure, "CSQE106"); len(failures) > 0 {
		e := failures[len(failures)-1]
		found = append(found, pl.newFinding(finding.BackupFailed, plan.Name, "a backup on %s failed %s with reason %s",
			e.Member, e.When(), cmp.Or(e.Values["REASON"], "unknown")).WithRemedy("%s", backupRemedy(e)))
	}
	switch plan.decision {
	case stuck:
		found = append(found, pl.newFinding(finding.BackupStuck, plan.Name, "%s", plan.reason))
	case blocked:
		f := pl.newFinding(finding.BackupBlocked, plan.Name, "%s", plan.reason)
		if plan.remedy.text != "" {
			f = f.WithRemedy("%s", plan.remedy.text).WithEdit(plan.remedy.edit)
		}
		found = append(found, f)
	case backUp:
		found = append(found, pl.sizeFindings(plan, plan.member.free)...)
	case postponed:
		if free := plan.member.freeAfterOffload; free.Known {
			found = append(found, pl.sizeFindings(plan, free.Value)...)
		}
	}
	return found
}

// sizeFindings reports a structure whose backups may need more than the free bytes of their
// member's active logs. Just after a backup little has been logged, so it assumes that the next
// interval will be like the last.
func (pl *planner) sizeFindings(plan structurePlan, free int64) []finding.Finding {
	largest := pl.largestSize(plan, pl.logOfLastInterval(plan.Structure))
	isAccepted := plan.size.Value > free && pl.config.Bool("exceed_active_logs")
	if largest <= free || isAccepted {
		return nil
	}
	return []finding.Finding{pl.newFinding(finding.BackupMayNotFit, plan.Name, "its backup could reach %s, but %s has %s of free active log space",
		humanize.BytesUp(largest), plan.member.name, humanize.Bytes(free)).WithMeasurement(float64(largest), finding.Bytes)}
}

// backupRemedy returns the remedy for the reason code in a CSQE106E message (IBM MQ reason
// codes X'C5', APAR PH56833, IBM technote 707913).
func backupRemedy(e zos.Event) string {
	remedies := map[string]string{
		"00C50D00": "A shared message data set is unavailable (see CSQE222E). Issue `START SMDSCONN(*) CFSTRUCT(" + e.Structure + ") CMDSCOPE(" + e.Member + ")`.",
		"00C50006": "The member is not connected to Db2. Check Db2, or issue RESUME QMGR FACILITY(DB2).",
		"00C50012": "The structure is full. Drain its queues or enlarge it.",
		"00C50014": "Db2 returned an error. Check the CSQ5 messages.",
		"00C50050": "A recovery is running. Wait until it ends (CSQE131I).",
		"00C5005B": "Another member's BSDS is unreadable. Check SHAREOPTIONS(2 3) and the READ authority of " + e.Member + ".",
		"00C510AB": "A backup needs 63 MB of private storage. Enlarge the region of " + e.Member + ".",
	}
	return cmp.Or(remedies[strings.ToUpper(e.Values["REASON"])], "Look up the reason code in IBM Documentation.")
}

// connectionFindings reports members that cannot reach a structure.
func (pl *planner) connectionFindings() []finding.Finding {
	var found []finding.Finding
	structures := append([]zos.Structure{pl.group.Admin}, pl.group.Structures...)
	for _, m := range pl.group.Members {
		if m.Status != zos.MemberActive {
			continue
		}
		for _, s := range structures {
			if hasLostConnection(s, m.Name) {
				found = append(found, pl.newFinding(finding.StructureError, s.Name+"/"+m.Name, "the member has lost connectivity to the structure").
					WithSeverity(finding.Critical).WithRemedy(connectivityRemedy))
			}
		}
	}
	return found
}

// memberFindings reports suspended logs, and a backup member that cannot do its work.
func (pl *planner) memberFindings() []finding.Finding {
	var found []finding.Finding
	var able, problems []string
	for _, m := range pl.group.Members {
		if m.Log.Suspended == zos.Yes {
			found = append(found, pl.newFinding(finding.LogError, m.Name, "logging is suspended, which halts all its work").
				WithSeverity(finding.Critical).WithRemedy("If the job that suspended logging has failed, issue `RESUME QMGR LOG` at the member's console."))
		}
		if whyNoBackups(&m) == "" {
			able = append(able, m.Name)
		}
	}
	for _, m := range pl.members {
		takesBackup := func(plan structurePlan) bool {
			return plan.member.name == m.name && (plan.decision == backUp || plan.decision == postponed)
		}
		if m.name != pl.target.Backup && slices.ContainsFunc(pl.structures, takesBackup) {
			found = append(found, pl.newFinding(finding.FallbackMemberUsed, m.name, "it takes backups instead of the backup member: %s",
				cmp.Or(strings.Join(problems, "; "), "that is not configured or cannot back up all structures")))
		}
		if m.problem != "" {
			problems = append(problems, m.name+" cannot take backups: "+m.problem)
		}
	}
	needsMember := func(plan structurePlan) bool {
		return plan.decision.needsBackups() && pl.whyCanWait(plan) == ""
	}
	if len(problems) == len(pl.members) && slices.ContainsFunc(pl.structures, needsMember) {
		f := finding.ForTarget(pl.group.Name, finding.NoBackupMember, "%s", cmp.Or(strings.Join(problems, "; "), "no backup member is configured"))
		if len(able) > 0 {
			f.Remedy += " These members could take backups: " + strings.Join(able, ", ") + "."
		}
		found = append(found, f.About(cmp.Or(pl.target.Backup, pl.group.Name)))
	}
	return found
}
