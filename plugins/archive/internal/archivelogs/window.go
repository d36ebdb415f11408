package archivelogs

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// windowObstacle is a parameter that makes archive logs disappear inside the recovery window.
type windowObstacle struct {
	parameter string
	actual    int64
	required  int64
	longest   time.Duration // the longest window that the actual value covers
}

// windowObstacles returns the parameters of a member with which the window cannot hold.
func (p *planner) windowObstacles(log *archives.Log) []windowObstacle {
	window := p.request.Retention.RecoveryWindow
	if window == 0 || log.Map == nil || log.Map.Member.Status.Down() {
		return nil
	}
	hours := (window + day).Hours() // its log begins at the nightly run before it
	var obstacles []windowObstacle
	days := int64(math.Ceil(hours/24)) + 1                                                       // a data set expires at the start of its last day
	if retention := log.Map.Member.ArchiveRetention().Value; retention > 0 && retention < days { // 0 sets no date
		obstacles = append(obstacles, windowObstacle{"ARCRETN", retention, days, time.Duration(retention-2) * day})
	}
	estimate := p.estimateBSDSLifetime(log.Member)
	entries := int64(math.Ceil(hours * estimate.PerHour))
	if estimate.isKnown() && estimate.Capacity.Value < entries {
		covered := time.Duration(float64(estimate.Capacity.Value) / estimate.PerHour * float64(time.Hour))
		obstacles = append(obstacles, windowObstacle{"MAXARCH", estimate.Capacity.Value, entries, (covered - day).Truncate(day)})
	}
	return obstacles
}

// windowFindings says in advance that the window cannot hold. The members share one finding,
// because they usually share their parameters.
func (p *planner) windowFindings() []finding.Finding {
	var causes []string
	required := map[string]int64{} // by parameter
	longest := p.request.Retention.RecoveryWindow
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		for _, o := range p.windowObstacles(log) {
			causes = append(causes, fmt.Sprintf("%s has %s(%d)", log.Member, o.parameter, o.actual))
			required[o.parameter] = max(required[o.parameter], o.required)
			longest = min(longest, o.longest)
		}
	}
	if len(causes) == 0 {
		return nil
	}
	var remedy string
	if days := required["ARCRETN"]; days > 0 {
		remedy = fmt.Sprintf("Set ARCRETN(%d) or more (SET ARCHIVE, CSQ6ARVP), and extend the existing archive logs "+
			"(IDCAMS ALTER, or your tape management system). If some have already expired, back up the page sets now. ", days)
	}
	switch entries := required["MAXARCH"]; {
	case entries > bsds.MaxArchives:
		remedy += fmt.Sprintf("The recovery window needs %d archive logs, but MAXARCH is at most %d, so use larger active logs. ", entries, bsds.MaxArchives)
	case entries > 0:
		remedy += fmt.Sprintf("Set MAXARCH(%d) or more (SET LOG, CSQ6LOGP). ", entries)
	}
	f := p.newFinding(finding.SegmentAtRisk, "the recovery window of %s cannot be fully covered, because archive logs expire or leave the BSDS too early: %s",
		humanize.Duration(p.request.Retention.RecoveryWindow), strings.Join(causes, ", "))
	f = f.About(finding.RecoveryWindow).WithRemedy("%s", strings.TrimSpace(remedy))
	if longest >= day {
		f = f.AddToRemedy(fmt.Sprintf("Or, if you rely on no page set backup that is older than %s, make the edit below. "+
			"The older backups are then not protected. If applies have kept the longer window, the shorter one applies only to later backups, "+
			"and mqhk still reports the log that the earlier ones lose; see docs/guides/backups.md#shorten-the-window.", humanize.Duration(longest)))
		f = f.WithEdit(finding.Set(recovery.SettingWindow, longest)).WithMeasurement(longest.Seconds(), finding.Seconds)
	}
	return []finding.Finding{f}
}

// windowFrom returns where the log of the oldest usable backup begins, or [recovery.AfterLog]. That is
// the point of the last run before that backup, which has usually left the window.
func (p *planner) windowFrom(log *archives.Log) recovery.Position {
	history, rule := log.Inventory.Backups, p.request.Retention
	rule.RecoveryWindow = history.Cutoff(rule.RecoveryWindow).Window // a promise or the last good backup may extend it
	window := recovery.WindowOf([]recovery.Inventory{log.Inventory}, rule)
	for _, point := range slices.Backward(history.Past) {
		if rba, err := bsds.ParseRBA(point.Position); err == nil && !point.At.After(window.UsableSince) {
			return recovery.Position(rba.Value())
		}
	}
	return recovery.AfterLog
}

// windowNeeds returns the needs of the usable backups in the window, so that the existing archive
// logs are checked too. It returns none if windowFindings already reports the member.
func (p *planner) windowNeeds(log *archives.Log) needs {
	window := recovery.WindowOf([]recovery.Inventory{log.Inventory}, p.request.Retention)
	if window.UsableSince.IsZero() || len(p.windowObstacles(log)) > 0 {
		return nil
	}
	var list needs
	history := log.Inventory.Backups
	for _, point := range history.Past {
		rba, err := bsds.ParseRBA(point.Position)
		if err != nil || point.At.Before(window.UsableSince) {
			continue
		}
		source := "page set backups of " + point.At.UTC().Format(time.DateOnly)
		list = append(list, need{
			RequiredRange: recovery.RequiredRange{From: recovery.Position(rba.Value()), Source: source},
			remaining:     min(point.At.Add(window.Length).Sub(history.Now), window.Length),
			event:         "they leave the recovery window",
			isWindow:      true,
		})
	}
	return list
}
