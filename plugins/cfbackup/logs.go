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

// answerOf converts the state of a log range to an answer.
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

// logRead is the part of one member's log that a recovery reads.
type logRead struct {
	member   string
	state    answer
	reason   string
	dataSets []bsds.Entry // archives first
	bytes    int64
	hasBytes bool
	risks    []string
	expires  map[string]time.Time // data sets that expire before the next backup, by name
}

// readKey identifies a cached logRead.
type readKey struct {
	member string
	from   bsds.LRSN
}

// checkLog checks a member's log from the start of a recovery. The answer is yes if all
// log that may be needed is readable, and no only if log that is certainly needed is
// missing.
func (rc *readinessChecker) checkLog(name string, start logmap.Start) logRead {
	log := rc.logs.Members[name]
	if log == nil {
		read := logRead{member: name, state: notKnown, reason: "its BSDS was not read"}
		if _, ok := rc.group.Member(name); !ok {
			read.reason = "the member is no longer in the group"
		}
		return read
	}
	read := rc.checkLogFrom(log, start.Earliest)
	if read.state != no {
		return read
	}
	certainRead := rc.checkLogFrom(log, start.Latest)
	if read.dataSets == nil && certainRead.dataSets != nil { // the BSDS does not reach back to Earliest
		reason := read.reason
		if read = certainRead; certainRead.state == yes {
			read.reason = reason
		}
	}
	if certainRead.state != no {
		read.state = notKnown
	}
	return read
}

// checkLogFrom checks the log from an LRSN. Results are cached, because most structures
// are backed up at about the same time.
func (rc *readinessChecker) checkLogFrom(log *logmap.Map, from bsds.LRSN) logRead {
	key := readKey{log.Member.Name, from}
	if read, ok := rc.reads[key]; ok {
		return read
	}
	availability := log.FromLRSN(from)
	read := logRead{member: key.member, state: answerOf(availability.State), reason: availability.Reason, dataSets: slices.Concat(availability.Archives, availability.Actives)}
	end := availability.Range.To
	if latest := log.Member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if order, ok := availability.Range.From.Compare(end); ok && order <= 0 {
		read.bytes, read.hasBytes = int64(min(end.Value()-availability.Range.From.Value(), 1<<62)), true //nolint:gosec // bounded
	}
	rc.checkExpiration(log, availability.Coverage, &read)
	rc.reads[key] = read
	return read
}

// checkExpiration records a risk if a needed log range exists only in archive data sets
// that expire before the next backup or have already expired.
func (rc *readinessChecker) checkExpiration(memberLog *logmap.Map, required bsds.Coverage, read *logRead) {
	if rc.clock.now.IsZero() {
		return
	}
	nextBackup := rc.clock.toStamp(rc.clock.now.Add(rc.options.interval))
	read.expires = map[string]time.Time{}
	for _, entry := range required.Archives {
		if date, ok := logmap.Expires(memberLog.Entry(entry.Log.DataSet)); ok && !date.After(nextBackup.Time) {
			read.expires[entry.Log.DataSet] = date
		}
	}
	if len(read.expires) == 0 {
		return
	}
	remaining := memberLog.Filter(func(state logmap.State, log *bsds.Log) bool {
		_, expires := read.expires[log.DataSet]
		return state != logmap.Missing && !expires
	})
	cover, _ := remaining.Cover(required.Range.From, required.Range.To)
	if len(cover.Gaps) == 0 {
		read.expires = nil
		return
	}
	for _, entry := range memberLog.BSDS.Containing(cover.Gaps[0].From) {
		if date, expires := read.expires[entry.Log.DataSet]; expires {
			read.risks = append(read.risks, fmt.Sprintf("%s of %s expires on %s, before the next backup", entry.Log.DataSet, memberLog.Member.Name, date.Format(time.DateOnly)))
			return
		}
	}
}

// lifetime is one limit on how long a member's archive logs remain usable.
type lifetime struct {
	duration time.Duration
	source   string
}

// lifetimes returns the limits on the life of a member's archive logs: ARCRETN and the
// capacity of the BSDS.
func lifetimes(m zos.Member, now time.Time) []lifetime {
	var found []lifetime
	if days := m.ArchiveRetention(); days.Known && (days.Value > 0 || days.Value == 0 && !cataloguedOnDisk(m)) {
		found = append(found, lifetime{time.Duration(min(days.Value, 36500)) * day, fmt.Sprintf("ARCRETN(%d)", days.Value)})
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
// deleted, whereas a tape may be scratched at once.
func cataloguedOnDisk(m zos.Member) bool {
	return m.Archive.Flag("CATALOG") == zos.Yes &&
		!slices.ContainsFunc(m.Archives.NonVSAM, func(entry idcams.NonVSAM) bool { return !entry.Migrated() && entry.OnTape() != idcams.No })
}

// retentionRisks lists the members whose archive logs do not last until the structure's
// next backup. For ARCRETN this needs no BSDS.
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
