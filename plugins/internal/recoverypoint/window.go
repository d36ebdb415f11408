package recoverypoint

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
)

// untilWindowReleases returns for how long a recovery window keeps the oldest segment that stays
// on the system after the given number of removals.
func (p Planner) untilWindowReleases(removals int) time.Duration {
	inventory := p.inventory()
	var window time.Duration
	for _, rule := range slices.Concat([]recovery.RetentionRule{p.Request.Retention}, p.Request.Storage.OtherRules) {
		window = max(window, rule.MinAge)
		if !p.Request.Retention.ArchivesWindow() && !rule.ArchivesWindow() && inventory.Remover == recovery.ByHousekeeper {
			window = max(window, rule.RecoveryWindow)
		}
	}
	if window == 0 || inventory.Remover == recovery.ByManager {
		return 0
	}
	for _, s := range inventory.Segments {
		if s.State == recovery.Absent {
			continue
		}
		if removals == 0 {
			return inventory.Backups.UntilRelease(window, s.To)
		}
		removals--
	}
	return 0
}

// growthPerDay returns the growth of the disk, as far as this log can have caused it. Others may
// fill a shared disk, but a window that keeps little is not the reason.
func (p Planner) growthPerDay() int64 {
	var size int64
	for _, s := range p.inventory().Segments {
		size += s.Bytes
	}
	return min(p.Request.Storage.GrowthPerDay, size)
}

// windowFindings warns if the disk will be full before the window releases any log, which is after
// wait. The agent's own forecast reaches only to the next run.
func (p Planner) windowFindings(wait time.Duration, steps space.Decision) []finding.Finding {
	disk := p.Disk
	free := disk.Free + steps.Delete.Frees + steps.Archive.Frees
	lacking := disk.WindowGrowth + disk.Size/100*(100-finding.CriticalPercent) - free
	if disk.Size == 0 || disk.WindowGrowth == 0 || wait <= day || lacking <= 0 {
		return nil
	}
	f := finding.ForTarget(p.Request.Target.Name, finding.DiskFilling,
		"the recovery window releases no log for %s; at %s a day, that takes %s, and the %s has %s free",
		FormatAge(wait), humanize.Bytes(p.growthPerDay()), humanize.BytesUp(disk.WindowGrowth), p.Storage, humanize.Bytes(free))
	return []finding.Finding{f.About(finding.RecoveryWindow).WithSeverity(finding.Warning).
		WithRemedy("Enlarge it by at least %s, or take backups more often and shorten recovery_window. See docs/guides/backups.md#disk-space.", humanize.BytesUp(lacking))}
}
