package archivelogs

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// bsdsLifetime compares how long a member's bootstrap data set (BSDS) keeps the entry of
// an archive log with the age of the oldest backup that needs the log. The BSDS holds at
// most MAXARCH entries and then overwrites the oldest. Recovery cannot read an archive
// log that has dropped out of the BSDS (IBM MQ topic q006070_).
type bsdsLifetime struct {
	logmap.ArchiveRate               // the capacity of the BSDS and the archive logs per hour, including manualSwitches
	manualSwitches     float64       // archive logs per hour caused by the operators' ARCHIVE LOG commands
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
	estimate.ArchiveRate = logmap.ArchiveRateOf(m, p.group.Observed, estimate.backupAge)
	estimate.manualSwitches = float64(p.request.Config.Int(switchesPerDaySetting)) / 24
	estimate.PerHour += estimate.manualSwitches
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
	notes, _ := p.group.PageSetNotes(member, backupRules(p.request).MaxBackups())
	for _, n := range notes {
		if !p.group.Observed.IsZero() {
			consider(fmt.Sprintf("page set backup (note %s of %s)", n.ID, n.At.Format(time.RFC3339)), p.group.Observed.Sub(n.At))
		}
	}
	for _, s := range p.group.Structures {
		if isRecoverable, _ := s.Recoverable(); isRecoverable && s.Backup.Taken() && !s.Backup.EndedAt.IsZero() && !p.group.Now.IsZero() {
			consider(fmt.Sprintf("backup of %s (%s)", s.Name, s.Backup.EndedAt), p.group.Now.Sub(s.Backup.EndedAt.Time))
		}
	}
	return name, age, known
}

// bsdsLifetimeFindings warns if BSDS entries last less than twice the age of the oldest
// backup. The finding is critical if they last less than the backup's age.
func (p *planner) bsdsLifetimeFindings(member string, estimate bsdsLifetime) []finding.Finding {
	switch m, ok := p.group.Member(member); {
	case ok && m.Status.Down(): // a stopped member writes no archive logs
		return nil
	case !estimate.isKnown():
		return []finding.Finding{p.newFinding(finding.NotChecked, "%s: cannot estimate how long the BSDS retains archive log entries: %s", member, estimate.missingData()).
			About(member)}
	case estimate.isUnlimited || !estimate.hasBackup || estimate.lifetime >= 2*estimate.backupAge:
		return nil
	}
	severity := finding.Warning
	if estimate.lifetime < estimate.backupAge {
		severity = finding.Critical
	}
	return []finding.Finding{p.findingWithSeverity(severity, finding.SegmentAtRisk,
		"%s: the BSDS holds %d archive logs per copy; at %s, an entry is overwritten "+
			"after %s, but the oldest backup that needs the log is %s old: %s",
		member, estimate.Capacity.Value, estimate.formatRate(), recoverypoint.FormatAge(estimate.lifetime), recoverypoint.FormatAge(estimate.backupAge), estimate.oldestBackup).
		About(member).WithRemedy("If that backup no longer exists, end its note or set page_set_generations. "+
		"Otherwise the BSDS needs %.0f entries: raise MAXARCH (at most 1000: SET LOG, CSQ6LOGP), or use larger active logs.", math.Ceil(2*estimate.backupAge.Hours()*estimate.PerHour))}
}

// bsdsFindings returns at most one finding about the room in a member's BSDS: the more
// severe of the forecasts for the next day and for the life of a backup.
func (p *planner) bsdsFindings(log *archives.Log, estimate bsdsLifetime) []finding.Finding {
	found := p.bsdsLifetimeFindings(log.Member, estimate)
	if severity, _ := finding.MaxSeverity(found); severity == finding.Critical {
		return found
	}
	if f, ok := p.checkBSDSRoom(log); ok {
		return []finding.Finding{f}
	}
	return found
}

// checkBSDSRoom reports a BSDS that, at the rate of the last day, overwrites a needed entry
// within a day, which is the usual time between two runs. The finding does not block
// deletion, because the needed logs are still known.
func (p *planner) checkBSDSRoom(log *archives.Log) (finding.Finding, bool) {
	m, ok := p.group.Member(log.Member)
	if !ok || m.Status.Down() || m.BSDS == nil || log.NeededFrom == 0 {
		return finding.Finding{}, false
	}
	rate := logmap.ArchiveRateOf(m, p.group.Observed, day)
	if !rate.Capacity.Known {
		return finding.Finding{}, false
	}
	needed := 0
	for _, entry := range m.BSDS.Archive[0] {
		if recovery.Position(entry.End.Value()) >= log.NeededFrom {
			needed++
		}
	}
	free := max(int(rate.Capacity.Value)-needed, 0)
	left, ok := bsds.EntryLifetime(free, rate.PerHour)
	if !ok || left >= min(day, p.untilOldestBackupEnds(m.Name)) {
		return finding.Finding{}, false
	}
	return p.newFinding(finding.SegmentAtRisk,
		"%s: the BSDS holds %d archive logs per copy, and recovery needs %d; at %s archive logs a day, a needed entry is overwritten in %s",
		m.Name, rate.Capacity.Value, needed, perDay(rate.PerHour), recoverypoint.FormatAge(left)).
		About(m.Name).WithSeverity(finding.Critical).WithMeasurement(left.Seconds(), finding.Seconds).
		WithRemedy("Raise MAXARCH (at most 1000: SET LOG, CSQ6LOGP), or take and note a page set backup now and end the notes of the oldest. " +
			"Larger active logs need fewer entries."), true
}

// missingData explains why the lifetime cannot be estimated.
func (l bsdsLifetime) missingData() string {
	if !l.Capacity.Known {
		return "DISPLAY LOG did not return MAXARCH"
	}
	return "the BSDS was not read or has no timestamps"
}

func (l bsdsLifetime) formatRate() string {
	return fmt.Sprintf("%s archive logs a day (%s from the site's ARCHIVE LOG commands)", perDay(l.PerHour), perDay(l.manualSwitches))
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
