package recoverypoint

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
)

// windowForecast says how the log grows until a recovery window releases any of it.
type windowForecast struct {
	wait        time.Duration
	bytesPerDay int64
}

func (f windowForecast) growth() int64 { return int64(float64(f.bytesPerDay) * f.wait.Hours() / 24) }

// formatEnd returns the time at which the wait of a forecast ends. Holds and recovery windows end by
// the agent's clock.
func (p Planner) formatEnd(forecast windowForecast) string {
	now := cmp.Or(p.inventory().Backups.Now, p.inventory().Observed)
	return FormatTimeAfter(now, forecast.wait)
}

// forecastWindow returns the forecast for the log that stays after the given number of removals.
func (p Planner) forecastWindow(removals int) windowForecast {
	inventory := p.inventory()
	var window time.Duration
	for _, rule := range slices.Concat([]recovery.RetentionRule{p.Request.Retention}, p.Request.Storage.OtherRules) {
		window = max(window, rule.MinAge)
		if !p.Request.Retention.ArchivesWindow() && !rule.ArchivesWindow() && inventory.Remover == recovery.ByHousekeeper {
			window = max(window, rule.RecoveryWindow)
		}
	}
	if window == 0 || inventory.Remover == recovery.ByManager {
		return windowForecast{}
	}
	for _, s := range inventory.Segments {
		if s.State == recovery.Absent {
			continue
		}
		if removals == 0 {
			point, age := inventory.Backups.FirstAfter(s.To)
			return windowForecast{wait: max(window-age, 0), bytesPerDay: p.growthPerDay(point.From, age)}
		}
		removals--
	}
	return windowForecast{}
}

// growthPerDay returns the last day's growth of the disk, as far as this log can have caused it.
// If the log has grown faster on average since a position of the given age, as before a weekend,
// that counts.
func (p Planner) growthPerDay(from recovery.Position, age time.Duration) int64 {
	var total, since int64
	for _, s := range p.inventory().Segments {
		total += s.Bytes
		if s.From > from && hasRecords(s) {
			since += s.Bytes
		}
	}
	lastDay := min(p.Request.Storage.GrowthPerDay, total)
	if age < 2*day {
		return lastDay
	}
	return max(lastDay, int64(float64(since)/age.Hours()*24))
}

// windowFindings warns if the disk will be full before the window releases any log.
// The agent's own forecast reaches only to the next run.
func (p Planner) windowFindings(forecast windowForecast, steps space.Decision) []finding.Finding {
	log := disk.New(disk.Log, "", disk.Space{Size: p.Disk.Size, Free: p.Disk.Free}, nil)
	growth := p.Disk.WindowGrowth
	lacking := growth + log.Excess(finding.CriticalPercent) - steps.NetGain()
	if log.Size == 0 || growth == 0 || forecast.wait <= day || lacking <= 0 {
		return nil
	}
	reason := fmt.Sprintf("the recovery window releases no log until about %s; at %s a day, that takes %s",
		p.formatEnd(forecast), humanize.Bytes(forecast.bytesPerDay), humanize.BytesUp(growth))
	return []finding.Finding{log.Forecast(p.Request.Target.Name, reason).About(finding.RecoveryWindow).
		WithRemedy("Enlarge the disk by at least %s. If you cannot, `mqhk plan --target {target} --need %dMiB` shows the other options. "+
			"See docs/guides/backups.md#disk-space.", humanize.BytesUp(lacking), lacking>>20+1)}
}
