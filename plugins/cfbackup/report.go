package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Kinds of report object.
const (
	kindRecovery    = sdk.ObjectRecovery // summary for the whole group
	kindStructure   = sdk.ObjectStructure
	kindMember      = "member" // a member that is configured to take backups
	kindRecoverySet = "recovery-set"
)

var gauges = []sdk.Gauge{{
	Kind: kindStructure, Attribute: sdk.AttributeBackupAge, Unit: sdk.UnitAge,
	Metric: sdk.Metric{
		Name: "cf_backup", Label: "structure", StatusKey: "cf_backups", ResetBy: "BACKUP CFSTRUCT(",
		Help: "When the coupling facility structure was last backed up, as of the last run.",
	},
	Trend: sdk.Trend{Name: "backup-age", Title: "Backup age"},
}}

func (pl *planner) objects() []sdk.Object {
	overall, reason := pl.groupReadiness()
	all := []sdk.Object{{
		Kind: kindRecovery, Name: pl.group.Name, Recoverable: sdk.Recoverability(overall.String()),
		Verdict: overall.String(), Reason: "RECOVER would succeed now: " + overall.String() + "; " + reason,
	}}
	if len(pl.readiness) == 0 && overall == no { // the site relies on no recovery of a structure
		all[0].Recoverable = ""
	}
	for _, plan := range pl.structures {
		all = append(all, pl.structureObject(plan))
	}
	for _, m := range pl.members {
		all = append(all, pl.memberObject(m))
	}
	if set, ok := pl.checkShippedSet(); ok {
		verdict := map[answer]string{yes: "valid", no: "invalid", unknown: "unknown"}[set.answer]
		all = append(all, sdk.Object{Kind: kindRecoverySet, Name: pl.group.Name, Verdict: verdict, Reason: strings.Join(set.reasons, "; ")})
	}
	return all
}

// groupReadiness returns the worst answer among all structures, with a reason.
func (pl *planner) groupReadiness() (answer, string) {
	worst := yes
	var names []string
	for _, s := range pl.group.Structures {
		if r, ok := pl.readiness[s.Name]; ok && r.answer != yes {
			worst = min(worst, r.answer)
			names = append(names, s.Name)
		}
	}
	switch {
	case !slices.ContainsFunc(pl.group.Structures, func(s zos.Structure) bool { return s.Defined.Known }): // every group has one
		return min(worst, unknown), "the structure definitions are unknown"
	case len(pl.readiness) == 0:
		return no, "no structure in use is defined as recoverable"
	case worst != yes:
		return worst, "see " + strings.Join(names, ", ")
	}
	return yes, "backups protect only persistent messages"
}

// structureObject returns an object whose verdict says whether a recovery would succeed now.
func (pl *planner) structureObject(plan structurePlan) sdk.Object {
	s := plan.Structure
	attrs := recoverypoint.Attributes{}
	attrs.AddNumber("cflevel", s.Defined.Level.Value, s.Defined.Level.Known)
	attrs.Add(sdk.AttributeRecover, s.Defined.Recover.String())
	attrs.Add("recauto", s.Defined.Recauto.String())
	attrs.Add(sdk.AttributeStatus, string(s.Status))
	attrs.AddNumber("size_used", s.SizeUsed.Value, s.SizeUsed.Known)
	if !plan.decision.needsBackups() {
		return sdk.Object{Kind: kindStructure, Name: s.Name, Attributes: attrs, Verdict: string(plan.decision), Reason: plan.reason}
	}
	r := pl.readiness[s.Name]
	if pl.round <= 1 { // a later round only reports the result of the backups
		attrs.Add("next_backup", string(plan.decision)+": "+plan.reason)
	}
	if pl.describeFailure(s) != "" {
		attrs.Add(sdk.AttributeRecoverCommand, recoverCommand(s))
	}
	_, isOwn := pl.candidate(s.Backup.QueueManager)
	attrs.AddNumber(sdk.AttributeBackupLateAfter, int64(pl.lateAfter().Seconds()), isOwn || plan.decision == backUp)
	if b := s.Backup; b.Taken() {
		age, known := pl.age(b.EndedAt)
		attrs.AddNumber(sdk.AttributeBackupAge, int64(age.Seconds()), known)
		attrs.AddNumber("backup_size", b.SizeMB.Value, b.SizeMB.Known)
		attrs.Add("backup_ended", b.EndedAt.String())
		attrs.Add("backup_by", b.QueueManager)
		attrs.Add("backup_start", b.Start.String())
		attrs.Add("backup_end", b.End.String())
		attrs.Add("required_logs", strings.Join(pl.requiredMembers(s), ","))
	}
	if r.logBytes.Known {
		attrs.Add(sdk.AttributeLogToRead, humanize.BytesUp(r.logBytes.Value))
		attrs.Add(sdk.AttributeRecoveryMinutes, strconv.FormatInt(r.minutes(), 10))
	}
	reason := cmp.Or(strings.Join(r.reasons, "; "), "all logs that RECOVER needs are available")
	return sdk.Object{Kind: kindStructure, Name: s.Name, Attributes: attrs, Verdict: r.answer.String(), Reason: reason}
}

// minutes estimates how long a recovery reads the logs, rounded up. The rate is that of
// IBM's example in "Achieving specific recovery targets".
func (r readiness) minutes() int64 {
	const bytesPerMinute = 60 * 2700 << 10
	return (r.logBytes.Value + bytesPerMinute - 1) / bytesPerMinute
}

func (pl *planner) memberObject(c candidate) sdk.Object {
	if c.problem != "" {
		return sdk.Object{Kind: kindMember, Name: c.name, Verdict: "unavailable for backups", Reason: c.problem}
	}
	attrs := recoverypoint.Attributes{"free_active_log_space": humanize.Bytes(c.free)}
	// Applications on the backup member add to the log that a recovery must read.
	if m, ok := pl.group.Member(c.name); ok && m.ApplicationsKnown {
		var connections int64
		for _, a := range m.Applications {
			connections += int64(a.Count)
		}
		attrs.AddNumber("application_connections", connections, true)
	}
	return sdk.Object{Kind: kindMember, Name: c.name, Attributes: attrs, Verdict: "available for backups"}
}

// formatDuration returns, for example, "30 h", "16.7 h" or "45 min".
func formatDuration(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int64(d.Round(time.Second)/time.Second))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int64(d.Round(time.Minute)/time.Minute))
	case d < 1000*time.Hour:
		hours := d.Round(6 * time.Minute).Hours()
		if hours == float64(int64(hours)) {
			return fmt.Sprintf("%.0f h", hours)
		}
		return fmt.Sprintf("%.1f h", hours)
	default:
		return fmt.Sprintf("%.0f days", d.Hours()/24)
	}
}
