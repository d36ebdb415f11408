package recoverypoint

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// windowForecast says how the log grows until a recovery window releases any of it.
type windowForecast struct {
	length      time.Duration // of the window; 0 if none keeps log on the disk
	wait        time.Duration
	bytesPerDay int64
}

func (f windowForecast) growth() int64 { return int64(float64(f.bytesPerDay) * f.wait.Hours() / 24) }

// windowOnDisk returns the longest recovery window whose log stays on the disk, or 0.
func (p Planner) windowOnDisk() time.Duration {
	if p.inventory().Remover != recovery.ByHousekeeper {
		return 0
	}
	var window time.Duration
	for _, rule := range slices.Concat([]recovery.RetentionRule{p.Request.Retention}, p.Request.Storage.OtherRules) {
		if !p.Request.Retention.ArchivesWindow() && !rule.ArchivesWindow() {
			window = max(window, rule.RecoveryWindow)
		}
	}
	return window
}

// forecastWindow returns the forecast for the log that stays after the given number of removals.
func (p Planner) forecastWindow(removals int, samples []sdk.LogSample) windowForecast {
	inventory := p.inventory()
	window := p.windowOnDisk()
	if window == 0 || inventory.Backups.IsForLastBackup(window) { // that log does not go by age; see forecastHolds
		return windowForecast{}
	}
	for _, s := range inventory.Segments {
		if s.State == recovery.Absent {
			continue
		}
		if removals == 0 {
			point, age := inventory.Backups.FirstAfter(s.To)
			return windowForecast{length: window, wait: max(window-age, 0), bytesPerDay: p.growthPerDay(point.From, age, samples)}
		}
		removals--
	}
	return windowForecast{}
}

// growthPerDay returns the last day's growth of the disk, as far as this log can have caused it.
// If the log has grown faster on average since a position of the given age, as before a weekend,
// that counts.
func (p Planner) growthPerDay(from recovery.Position, age time.Duration, samples []sdk.LogSample) int64 {
	var since int64
	for _, s := range p.inventory().Segments {
		if s.From > from && hasRecords(s) {
			since += s.Bytes
		}
	}
	lastDay := min(p.Request.Storage.GrowthPerDay, p.maxLogPerDay(samples))
	if age < 2*day {
		return lastDay
	}
	return max(lastDay, int64(float64(since)/age.Hours()*24))
}
