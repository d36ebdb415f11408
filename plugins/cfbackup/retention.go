package cfbackup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/internal/humanize"
)

// retentionFindings reports, once for each member, archive logs that a recovery needs and
// that may be lost before the next backup.
func (pl *planner) retentionFindings() []finding.Finding {
	var found []finding.Finding
	interval := pl.config.Duration("interval")
	for _, m := range pl.group.Members {
		if f, ok := pl.checkBSDSCapacity(&m); ok {
			found = append(found, f)
			continue
		}
		lifetime, limit := archiveLifetime(m, pl.group.Observed)
		reusesActiveLogs := pl.reusesActiveLogsWithin(&m, interval)
		for _, s := range pl.group.Structures {
			r, ok := pl.readiness[s.Name]
			if !ok || r.isExplained || !s.Backup.Taken() || !slices.Contains(pl.requiredMembers(s), m.Name) {
				continue
			}
			archives, isKnown := r.archives[m.Name]
			if isKnown && len(archives) == 0 && !reusesActiveLogs { // the active logs have it all
				continue
			}
			// A new backup ends no shortage: it is as old as the interval when the next one is due.
			age, hasAge := pl.age(s.Backup.EndedAt)
			if needed := max(age, interval) + interval; hasAge && limit != "" && lifetime < needed {
				found = append(found, pl.newFinding(finding.SegmentAtRisk, m.Name,
					"%s keeps its archive logs for %s, but %s needs them for %s, until its next backup", limit, formatDuration(lifetime), s.Name, formatDuration(needed)).
					WithMeasurement(lifetime.Seconds(), finding.Seconds).
					WithRemedy("Keep the logs longer (ARCRETN, MAXARCH), or back up at least every %s.", formatDuration(max(lifetime/2, time.Minute))))
				break
			}
			if name, date := pl.expiringLog(m.Name, archives); name != "" {
				found = append(found, pl.newFinding(finding.SegmentAtRisk, m.Name,
					"%s expires on %s, but %s needs it until its next backup", name, date.Format(time.DateOnly), s.Name).
					WithRemedy("Back up the structure now, and keep the logs longer (ARCRETN, the management class)."))
				break
			}
		}
	}
	return found
}

// reusesActiveLogsWithin reports whether a member fills all its active logs within a period, at the
// rate of the last day.
func (pl *planner) reusesActiveLogsWithin(m *zos.Member, period time.Duration) bool {
	rate := logmap.ArchiveRateOf(m, pl.group.Observed, day)
	return m.BSDS != nil && rate.PerHour*period.Hours() >= float64(len(m.BSDS.Active[0]))
}

// checkBSDSCapacity reports a member on which the backups, repeated at every interval, would push
// the log of its page set backups out of the BSDS. It counts every structure of the member, whether
// or not its backup is due. It uses their size, because the archive rate shows this only afterwards.
// That is the size of the last backup, or before the first one the content of the structure. The log
// of other members says nothing about it, because they also log work on other queues.
func (pl *planner) checkBSDSCapacity(m *zos.Member) (finding.Finding, bool) {
	var bytes float64
	for _, plan := range pl.structures {
		// If the reply about the last backup was not understood, the size is only an upper bound.
		hasEstimate := plan.decision == backUp || !pl.readiness[plan.Name].isExplained
		if plan.decision.needsBackups() && hasEstimate && cmp.Or(plan.member.name, pl.target.Backup) == m.Name {
			bytes += float64(plan.size.Value)
		}
	}
	rate := logmap.ArchiveRateOf(m, pl.group.Observed, day)
	logSize := activeLogSize(m)
	if bytes == 0 || logSize <= 0 || rate.Capacity.Value <= 0 {
		return finding.Finding{}, false
	}
	interval := pl.config.Duration("interval")
	span := pl.pageSetLogSpan(m.Name)
	entries := math.Ceil(bytes / float64(logSize) * span.Hours() / interval.Hours())
	excess := entries / float64(rate.Capacity.Value)
	if excess <= 1 {
		return finding.Finding{}, false
	}
	var remedies []string
	if entries <= bsds.MaxArchives {
		remedies = append(remedies, fmt.Sprintf("SET LOG MAXARCH(%.0f) or more", entries))
	}
	remedies = append(remedies, "active logs of "+humanize.BytesUp(int64(float64(logSize)*excess)))
	return pl.newFinding(finding.SegmentAtRisk, m.Name,
		"backups of %s every %s write %.0f archive logs in %s, for which its page set backups need the log, but the BSDS lists only MAXARCH(%d)",
		humanize.BytesUp(int64(bytes)), formatDuration(interval), entries, formatDuration(span), rate.Capacity.Value).
		WithMeasurement(entries, finding.Count).WithRemedy("Use %s.", strings.Join(remedies, ", or ")), true
}

// pageSetLogSpan returns for how long a member's two newest page set backups need its log.
// Backups are assumed to be daily at most. The archive plugin checks older generations.
func (pl *planner) pageSetLogSpan(member string) time.Duration {
	const generations = 2
	period := day
	next := pl.group.Observed
	notes, _ := pl.group.PageSetNotes(member, generations)
	for _, n := range notes {
		period = max(period, next.Sub(n.At))
		next = n.At
	}
	return generations * period
}

// archiveLifetime returns how long a member's archive logs remain usable, and what limits
// that: their retention period, or a full BSDS that overwrites their entries. The limit is
// "" if there is none.
func archiveLifetime(m zos.Member, now time.Time) (lifetime time.Duration, limit string) {
	if days := m.ArchiveRetention(); days.Known && (days.Value > 0 || days.Value == 0 && !cataloguedOnDisk(m)) {
		const maxDays = 36500 // a time.Duration can hold this
		lifetime = time.Duration(min(days.Value, maxDays)) * day
		limit = fmt.Sprintf("ARCRETN(%d)", days.Value)
	}
	rate := logmap.ArchiveRateOf(&m, now, day)
	if d, ok := rate.Lifetime(); ok && (limit == "" || d < lifetime) {
		return d, fmt.Sprintf("MAXARCH(%d), at %.1f logs an hour,", cmp.Or(rate.Capacity.Value, bsds.MaxArchives), rate.PerHour)
	}
	return lifetime, limit
}

// cataloguedOnDisk reports whether a member's archive logs are catalogued, and none is on
// tape. On disk, they are even with CATALOG(NO). With ARCRETN(0) such data sets have no expiration date and stay until they are
// deleted, whereas a tape may be reused at once.
func cataloguedOnDisk(m zos.Member) bool {
	return (m.Archive.Flag("CATALOG") == zos.Yes || len(m.Archives.NonVSAM) > 0) &&
		!slices.ContainsFunc(m.Archives.NonVSAM, func(entry idcams.NonVSAM) bool { return !entry.Migrated() && entry.OnTape() != idcams.No })
}

// expiringLog returns the first of the archive logs that expires before the next backup
// and has no copy that lasts longer, or "".
func (pl *planner) expiringLog(member string, archives []bsds.Entry) (string, time.Time) {
	log := pl.logs.Members[member]
	nextBackup := pl.group.Now.Add(pl.config.Duration("interval"))
	for _, entry := range archives {
		date, ok := logmap.Expires(log.Entry(entry.Log.DataSet))
		if !ok || date.After(nextBackup) {
			continue
		}
		lasting := log.Filter(func(state logmap.State, other *bsds.Log) bool {
			until, expires := logmap.Expires(log.Entry(other.DataSet))
			return state != logmap.Missing && (!expires || until.After(nextBackup))
		})
		if cover, _ := lasting.Cover(entry.Log.Start, entry.Log.End); len(cover.Gaps) > 0 {
			return entry.Log.DataSet, date
		}
	}
	return "", time.Time{}
}
