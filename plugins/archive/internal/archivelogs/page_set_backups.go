package archivelogs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// Limits for the age of the newest page set backup, if page_set_interval is not set.
const (
	minAgeLimit     = 4 * day  // daily backups may pause for a weekend
	initialAgeLimit = 8 * day  // a site with only one note may back up weekly
	maxAgeLimit     = 45 * day // allows monthly backups
)

// nextPageSetBackup estimates the time until a member's next page set backup, and the interval
// between its backups. One that is overdue is expected within a day.
func (p *planner) nextPageSetBackup(member string) (untilNext, interval time.Duration) {
	backups := p.pageSetBackupTimes(member)
	if len(backups) == 0 {
		return day, day
	}
	usual, _ := usualInterval(backups)
	interval = cmp.Or(p.request.Config.Duration(pageSetIntervalSetting), usual, day)
	untilNext = backups[0].Add(interval).Sub(p.group.Observed)
	if untilNext <= 0 {
		untilNext = min(interval, day)
	}
	return untilNext, interval
}

// latePageSetFindings reports the members whose newest page set backup is too old. They
// share one finding, because one job usually backs up all of them.
func (p *planner) latePageSetFindings() []finding.Finding {
	if p.request.Retention.RecoveryWindow > 0 { // only special backups have a note
		return nil
	}
	var late []string
	var oldest time.Duration
	for _, m := range p.group.Members {
		backups := p.pageSetBackupTimes(m.Name)
		// A stopped member gets no new note. Package archives reports a member without notes.
		if m.Status.Down() || len(backups) == 0 {
			continue
		}
		age := p.group.Observed.Sub(backups[0])
		limit := p.pageSetAgeLimit(backups)
		if age > limit {
			late = append(late, fmt.Sprintf("%s at %s (late after %s)", m.Name, backups[0].Format(time.RFC3339), recoverypoint.FormatAge(limit)))
			oldest = max(oldest, age)
		}
	}
	if len(late) == 0 {
		return nil
	}
	return []finding.Finding{p.newFinding(finding.BackupLate, "the last page set backup was noted for %s; all log since then is kept", strings.Join(late, ", ")).
		About(finding.PageSets).WithMeasurement(oldest.Seconds(), finding.Seconds).
		WithRemedy("Check that the job that copies the page sets still runs, and that it runs mqhk note pageset-backup %s first. "+
			"If your backups are less frequent, set %s. See docs/guides/backups.md#notes-on-zos.", p.group.Name, pageSetIntervalSetting)}
}

// pageSetBackupTimes returns when a member's page set backups were noted, newest first. It
// includes a note that has ended, because that too shows how often the site backs up. It
// returns nil if the current time is unknown.
func (p *planner) pageSetBackupTimes(member string) []time.Time {
	if p.group.Observed.IsZero() {
		return nil
	}
	var times []time.Time
	for _, n := range p.group.Notes {
		isBackup := n.Kind == agentstate.PageSetBackup || n.Kind == agentstate.EndedPageSetBackup
		if n.On == member && isBackup && !p.group.IsFutureNote(n) {
			times = append(times, n.At)
		}
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times
}

// pageSetAgeLimit returns the age up to which the newest of the backups counts as recent.
func (p *planner) pageSetAgeLimit(backups []time.Time) time.Duration {
	if interval := p.request.Config.Duration(pageSetIntervalSetting); interval > 0 {
		return 2 * interval
	}
	interval, ok := usualInterval(backups)
	if !ok {
		return initialAgeLimit
	}
	return min(max(2*interval, minAgeLimit), maxAgeLimit)
}

// usualInterval returns the median of the latest intervals between backups, which are
// sorted newest first. One outage or one extra backup does not change it.
func usualInterval(backups []time.Time) (time.Duration, bool) {
	const (
		maxIntervals = 5
		minInterval  = 12 * time.Hour // an earlier repeat is usually a rerun of the job
	)
	var intervals []time.Duration
	next := backups[0]
	for _, at := range backups[1:] {
		if interval := next.Sub(at); interval >= minInterval && len(intervals) < maxIntervals {
			intervals = append(intervals, interval)
			next = at
		}
	}
	if len(intervals) == 0 {
		return 0, false
	}
	slices.Sort(intervals)
	return intervals[len(intervals)/2], true
}
