package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// This file checks that the logs which a recovery reads are available now and will last
// until the next backup. Each member lists its active and archive logs in its bootstrap
// data set (BSDS). An LRSN (log record sequence number) is a log position based on time,
// which is valid in the logs of all members.

// answerOf converts the state of a log range to yes (it is readable), no (part of it is
// missing) or notKnown.
func answerOf(state logmap.State) answer {
	switch state {
	case logmap.Readable:
		return yes
	case logmap.Missing:
		return no
	default:
		return notKnown
	}
}

// requiredLog describes the part of one member's log that a recovery reads.
type requiredLog struct {
	member   string
	state    answer       // whether this part of the log is readable
	reason   string       // why state is not yes
	dataSets []bsds.Entry // the data sets that hold it, archive logs first
	bytes    int64
	hasBytes bool                 // whether bytes is known
	risks    []string             // how this part may be lost before the next backup
	expires  map[string]time.Time // expiration dates of the data sets at risk, by name
}

// requiredLogKey identifies a cached requiredLog.
type requiredLogKey struct {
	member string
	from   bsds.LRSN
}

// checkLog checks whether the named member's log is readable from the point where a
// recovery starts. That point is only known to lie between start.Earliest and
// start.Latest. The resulting state is:
//
//   - yes, if the log is readable from Earliest;
//   - no, if some of the log is missing even when it is read from Latest;
//   - notKnown otherwise.
func (rc *readinessChecker) checkLog(name string, start logmap.Start) requiredLog {
	log := rc.logs.Members[name]
	if log == nil {
		required := requiredLog{member: name, state: notKnown, reason: "its BSDS was not read"}
		if _, ok := rc.group.Member(name); !ok {
			required.reason = "the member is no longer in the group"
		}
		return required
	}
	required := rc.checkLogFrom(log, start.Earliest)
	if required.state != no {
		return required
	}
	fromLatest := rc.checkLogFrom(log, start.Latest)
	if required.dataSets == nil && fromLatest.dataSets != nil {
		// The BSDS does not reach back to Earliest, so report the data sets from Latest. If
		// these are all readable, keep the reason why the earlier part is not.
		earliestReason := required.reason
		required = fromLatest
		if fromLatest.state == yes {
			required.reason = earliestReason
		}
	}
	if fromLatest.state != no {
		required.state = notKnown
	}
	return required
}

// checkLogFrom checks the log from an LRSN. Results are cached, because most structures
// are backed up at about the same time.
func (rc *readinessChecker) checkLogFrom(log *logmap.Map, from bsds.LRSN) requiredLog {
	key := requiredLogKey{log.Member.Name, from}
	if cached, ok := rc.logCache[key]; ok {
		return cached
	}
	availability := log.CheckFromLRSN(from)
	required := requiredLog{member: key.member, state: answerOf(availability.State), reason: availability.Reason, dataSets: slices.Concat(availability.Archives, availability.Actives)}
	// A recovery reads up to the newest log record, which may be newer than the range.
	end := availability.Range.To
	if latest := log.Member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if order, ok := availability.Range.From.Compare(end); ok && order <= 0 {
		required.bytes, required.hasBytes = int64(min(end.Value()-availability.Range.From.Value(), 1<<62)), true //nolint:gosec // bounded
	}
	rc.checkExpiration(log, availability.Coverage, &required)
	rc.logCache[key] = required
	return required
}

// checkExpiration records a risk if a needed log range exists only in archive data sets
// that expire before the next backup or have already expired.
func (rc *readinessChecker) checkExpiration(memberLog *logmap.Map, coverage bsds.Coverage, required *requiredLog) {
	if rc.clock.now.IsZero() {
		return
	}
	nextBackup := rc.clock.toTimestamp(rc.clock.now.Add(rc.options.interval))
	required.expires = map[string]time.Time{}
	for _, entry := range coverage.Archives {
		if date, ok := logmap.Expires(memberLog.Entry(entry.Log.DataSet)); ok && !date.After(nextBackup.Time) {
			required.expires[entry.Log.DataSet] = date
		}
	}
	if len(required.expires) == 0 {
		return
	}
	// An expiring data set is harmless if another copy holds the same range. So look for
	// a gap in the log that remains without the expiring data sets.
	remaining := memberLog.Filter(func(state logmap.State, log *bsds.Log) bool {
		_, expires := required.expires[log.DataSet]
		return state != logmap.Missing && !expires
	})
	cover, _ := remaining.Cover(coverage.Range.From, coverage.Range.To)
	if len(cover.Gaps) == 0 {
		required.expires = nil
		return
	}
	for _, entry := range memberLog.BSDS.Containing(cover.Gaps[0].From) {
		if date, expires := required.expires[entry.Log.DataSet]; expires {
			required.risks = append(required.risks, fmt.Sprintf("%s of %s expires on %s, before the next backup", entry.Log.DataSet, memberLog.Member.Name, date.Format(time.DateOnly)))
			return
		}
	}
}

// lifetime is a limit on how long a member's archive logs remain usable.
type lifetime struct {
	duration time.Duration
	source   string // the cause of the limit, such as "ARCRETN(3)"; it begins a sentence in shortLifetimes
}

// lifetimes returns the limits on the life of a member's archive logs: their retention
// period in days (ARCRETN), and the time after which a full BSDS overwrites their
// entries.
func lifetimes(m zos.Member, now time.Time) []lifetime {
	var found []lifetime
	if days := m.ArchiveRetention(); days.Known && (days.Value > 0 || days.Value == 0 && !cataloguedOnDisk(m)) {
		const maxDays = 36500 // 100 years, which a time.Duration can hold
		found = append(found, lifetime{duration: time.Duration(min(days.Value, maxDays)) * day, source: fmt.Sprintf("ARCRETN(%d)", days.Value)})
	}
	rate := logmap.ArchiveRateOf(&m, now)
	if duration, ok := rate.Lifetime(); ok {
		capacity := cmp.Or(rate.Capacity.Value, bsds.MaxArchives)
		found = append(found, lifetime{duration, fmt.Sprintf("a BSDS that holds %d archive logs, at %.1f an hour,", capacity, rate.PerHour)})
	}
	return found
}

// cataloguedOnDisk reports whether a member catalogs its archive logs and has none on
// tape. With ARCRETN(0) such data sets have no expiration date and stay until they are
// deleted, whereas a tape may be reused at once.
func cataloguedOnDisk(m zos.Member) bool {
	return m.Archive.Flag("CATALOG") == zos.Yes &&
		!slices.ContainsFunc(m.Archives.NonVSAM, func(entry idcams.NonVSAM) bool { return !entry.Migrated() && entry.OnTape() != idcams.No })
}

// retentionRisks describes the members whose archive logs do not last until the
// structure's next backup. A retention period that is too short is found even if the
// member's BSDS was not read.
func (rc *readinessChecker) retentionRisks(s zos.Structure) []string {
	age, known := rc.clock.age(s.Backup.EndedAt)
	if !known {
		return nil
	}
	var risks []string
	for _, name := range rc.requiredMembers(s) {
		risks = append(risks, shortLifetimes(name, rc.lifetimes[name], age+rc.options.interval)...)
	}
	return risks
}

// shortLifetimes describes the limits that are shorter than needed, which is the time
// from the last backup to the next.
func shortLifetimes(member string, limits []lifetime, needed time.Duration) []string {
	var risks []string
	for _, l := range limits {
		if l.duration < needed {
			risks = append(risks, fmt.Sprintf("%s keeps the archive logs of %s for %s; they are needed for %s, until the next backup", l.source, member, formatDuration(l.duration), formatDuration(needed)))
		}
	}
	return risks
}

// maxBackupInterval returns the longest advisable backup interval: half the shortest
// archive log lifetime of any member.
func maxBackupInterval(g *zos.Group) (time.Duration, bool) {
	var shortest time.Duration
	found := false
	for _, m := range g.Members {
		for _, l := range lifetimes(m, g.Observed) {
			if !found || l.duration < shortest {
				shortest, found = l.duration, true
			}
		}
	}
	return shortest / 2, found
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
