package archivelogs

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// bsdsLifetime says how long a member's bootstrap data set (BSDS) keeps the entry of
// an archive log, and the age of the oldest backup that needs the log. The BSDS holds at
// most MAXARCH entries and then overwrites the oldest. Recovery cannot read an archive
// log that has dropped out of the BSDS (IBM MQ topic q006070_).
type bsdsLifetime struct {
	logmap.ArchiveRate               // the capacity of the BSDS and the archive logs per hour, including the site's ARCHIVE LOG commands
	lifetime           time.Duration // lifetime of a BSDS entry, if capacity and rate are known
	// isUnlimited is true if the member writes no archive logs, so that no entry is
	// overwritten.
	isUnlimited  bool
	oldestBackup string // description of the oldest backup needed for recovery
	backupAge    time.Duration
	// false if oldestBackup and backupAge are unknown
	hasBackup bool
}

func (l bsdsLifetime) isKnown() bool { return l.Capacity.Known && l.RateKnown }

// estimateBSDSLifetime estimates the lifetime of a member's BSDS entries from the
// capacity of the BSDS and the rate at which the member has written archive logs since
// its oldest backup.
func (p *planner) estimateBSDSLifetime(member string) bsdsLifetime {
	var estimate bsdsLifetime
	estimate.oldestBackup, estimate.backupAge, estimate.hasBackup = p.oldestBackup(member)
	m, ok := p.group.Member(member)
	if !ok {
		return estimate
	}
	// One busy day does not change a forecast for weeks.
	estimate.ArchiveRate = logmap.ArchiveRateOf(m, p.group.Observed, max(estimate.backupAge, p.request.Retention.RecoveryWindow))
	estimate.PerHour += float64(p.request.Config.Int(switchesPerDaySetting)) / 24
	estimate.lifetime, ok = estimate.Lifetime()
	estimate.isUnlimited = !ok
	return estimate
}

// oldestBackup describes the oldest backup that needs the log of a member, a queue
// manager of the group. That is a backup of the member's page sets (its local queue
// storage), or of any coupling facility structure, because the recovery of a structure
// needs the logs of all members.
func (p *planner) oldestBackup(member string) (name string, age time.Duration, known bool) {
	consider := func(description string, backupAge time.Duration) {
		backupAge = max(backupAge, 0)
		if !known || backupAge > age {
			name = description
			age = backupAge
			known = true
		}
	}
	notes, _ := p.group.PageSetNotes(member, backupRules(p.request).Generations)
	for _, n := range notes {
		if !p.group.Observed.IsZero() {
			consider(fmt.Sprintf("page set backup (note %s of %s)", n.ID, n.At.Format(time.RFC3339)), p.group.Observed.Sub(n.At))
		}
	}
	for _, s := range p.group.Structures {
		_, ended := p.group.Bounds(s.Backup.EndedAt)
		if isRecoverable, _ := s.Recoverable(); isRecoverable && s.Backup.Taken() && !ended.IsZero() {
			consider(fmt.Sprintf("backup of %s (%s)", s.Name, s.Backup.EndedAt), p.group.Observed.Sub(ended))
		}
	}
	return name, age, known
}

// bsdsFindings reports a BSDS that will overwrite the entry of an archive log while the site relies
// on it. That is critical if it happens within a day, which is the usual time between two runs.
func (p *planner) bsdsFindings(log *archives.Log, needs needs, estimate bsdsLifetime) []finding.Finding {
	switch m, ok := p.group.Member(log.Member); {
	case ok && m.Status.Down(): // a stopped member writes no archive logs
		return nil
	case !estimate.isKnown() && p.group.Unrecognised.Has(zos.Logs|zos.BSDS):
		return nil
	case !estimate.isKnown():
		return []finding.Finding{p.newFinding(finding.NotChecked, "%s: cannot estimate how long the BSDS retains archive log entries: %s",
			log.Member, estimate.missingData()).
			About(log.Member)}
	}
	// The next day is forecast from the last, and the life of a backup from the average since then.
	lastDay := logmap.ArchiveRateOf(log.Map.Member, p.group.Observed, day)
	for _, forecast := range []struct {
		severity finding.Severity
		perHour  float64
		horizon  time.Duration
	}{
		{finding.Critical, lastDay.PerHour, day},
		{finding.Warning, estimate.PerHour, math.MaxInt64},
	} {
		for _, n := range needs {
			used := archivesSince(log.Map.BSDS, n.From)
			left, isLimited := bsds.EntryLifetime(max(int(estimate.Capacity.Value)-used, 0), forecast.perHour)
			inActiveLogs := untilActiveLogReused(log.Map.BSDS, n.From, forecast.perHour)
			left = max(left, inActiveLogs)
			// A need without a known end, such as a restart, usually moves on within the active logs.
			if !isLimited || left >= min(n.remaining, forecast.horizon) || n.event == "" && inActiveLogs > 0 {
				continue
			}
			entries := float64(used) + math.Ceil(n.remaining.Hours()*forecast.perHour)
			return []finding.Finding{p.newFinding(finding.SegmentAtRisk,
				"%s: the BSDS has room for %d archive logs per copy, and recovery needs %d; at %s archive logs a day, a needed entry is overwritten at about %s; %s",
				log.Member, estimate.Capacity.Value, used, perDay(forecast.perHour), recoverypoint.FormatTimeAfter(p.group.Observed, left), p.describeNeed(n)).
				About(log.Member).WithSeverity(forecast.severity).WithMeasurement(left.Seconds(), finding.Seconds).
				WithRemedy("%s", n.remedy(fmt.Sprintf("the BSDS needs %.0f entries: "+
					"raise MAXARCH (at most 1000: SET LOG, CSQ6LOGP), use larger active logs, or back up the page sets more often.", entries)))}
		}
	}
	return nil
}

// archivesSince counts the archive logs of copy 1 from the one that has an RBA.
func archivesSince(report *bsds.Report, from recovery.Position) int {
	count := 0
	for i := range report.Archive[0] {
		if recovery.Position(report.Archive[0][i].End.Value()) >= from {
			count++
		}
	}
	return count
}

// untilActiveLogReused estimates for how long the active logs still hold an RBA, if the member
// fills perHour of them. The result is 0 if they no longer do.
func untilActiveLogReused(report *bsds.Report, from recovery.Position, perHour float64) time.Duration {
	switches := 0 // the logs that are reused up to that of the RBA, including unused ones
	isHeld := false
	for i := range report.Active[0] {
		active := &report.Active[0][i]
		if recovery.Position(active.Start.Value()) <= from {
			switches++
			isHeld = isHeld || recovery.Position(active.End.Value()) >= from
		}
	}
	if !isHeld {
		return 0
	}
	left, isLimited := bsds.EntryLifetime(switches, perHour)
	if !isLimited {
		return math.MaxInt64
	}
	return left
}

// missingData explains why the lifetime cannot be estimated.
func (l bsdsLifetime) missingData() string {
	if !l.Capacity.Known {
		return "DISPLAY LOG did not return MAXARCH"
	}
	return "the BSDS was not read or has no timestamps"
}

// perDay formats an hourly rate as a daily one, which stays readable for a quiet member.
func perDay(perHour float64) string { return fmt.Sprintf("%.4g", perHour*24) }

func (l bsdsLifetime) formatLifetime() string {
	switch {
	case !l.isKnown():
		return "unknown: " + l.missingData()
	case l.isUnlimited:
		return "no archive logs are written"
	}
	return cmp.Or(recoverypoint.FormatAge(l.lifetime), "0s")
}
