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

// expiring notes which archive data sets that a recovery reads may be deleted
// before the next backup, and are in no other data set. Their catalog entries say
// from which day on: one that has passed keeps nothing.
func (j *judge) expiring(l *logmap.Map, whole bsds.Cover, read *logRead) {
	if j.clock.now.IsZero() {
		return
	}
	next := j.clock.wall(j.clock.now.Add(j.limits.interval))
	read.expires = map[string]time.Time{}
	for _, place := range whole.Archives {
		if on, ok := logmap.Expires(l.Entry(place.Log.DataSet)); ok && !on.After(next.Time) {
			read.expires[place.Log.DataSet] = on
		}
	}
	if len(read.expires) == 0 {
		return
	}
	staying := l.Filter(func(state logmap.State, log *bsds.Log) bool {
		_, goes := read.expires[log.DataSet]
		return state != logmap.Missing && !goes
	})
	cover, _ := staying.Cover(whole.Range.From, whole.Range.To)
	if len(cover.Gaps) == 0 {
		read.expires = nil
		return
	}
	for _, place := range l.Print.Holding(cover.Gaps[0].From) {
		if on, goes := read.expires[place.Log.DataSet]; goes {
			read.risks = append(read.risks, fmt.Sprintf("%s of %s may be deleted from %s on, before the next backup", place.Log.DataSet, l.Member.Name, on.Format(time.DateOnly)))
			return
		}
	}
}

// lifetime is how long a member's archive data sets can be used for a recovery,
// and by what.
type lifetime struct {
	lasts time.Duration
	by    string
}

// lifetimes returns the limits on the life of a member's archive logs: ARCRETN and the
// capacity of the BSDS.
func lifetimes(m zos.Member, now time.Time) []lifetime {
	var found []lifetime
	if days := m.ArchiveRetention(); days.Known && (days.Value > 0 || days.Value == 0 && !cataloguedOnDisk(m)) {
		found = append(found, lifetime{time.Duration(min(days.Value, 36500)) * day, fmt.Sprintf("ARCRETN(%d)", days.Value)})
	}
	inventory := logmap.ArchiveRateOf(&m, now)
	if lasts, ok := inventory.Lifetime(); ok {
		room := cmp.Or(inventory.Capacity.Value, bsds.MostArchives)
		found = append(found, lifetime{lasts, fmt.Sprintf("a BSDS with room for %d archives, at %.1f an hour,", room, inventory.PerHour)})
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

// outlived tells whose archives the backup of a structure outlives. ARCRETN tells that
// without a BSDS.
func (j *judge) outlived(s zos.Structure) []string {
	age, known := j.clock.age(s.Backup.EndedAt)
	if !known {
		return nil
	}
	var risks []string
	for _, name := range j.needed(s) {
		risks = append(risks, short(name, j.lives[name], age+j.limits.interval)...)
	}
	return risks
}

// short tells where a member's archives don't live as long as they are needed:
// those since the last backup, until the next one (case 42).
func short(name string, lives []lifetime, needed time.Duration) []string {
	var risks []string
	for _, l := range lives {
		if l.lasts < needed {
			risks = append(risks, fmt.Sprintf("%s keeps the archive logs of %s for %s; they are needed for %s, until the next backup", l.by, name, ago(l.lasts), ago(needed)))
		}
	}
	return risks
}

// often gives how often to back up at the least: half of the time for which the
// archives of every member live (case 42).
func often(g *zos.Group) (time.Duration, bool) {
	var least time.Duration
	found := false
	for _, m := range g.Members {
		for _, l := range lifetimes(m, g.Observed) {
			if !found || l.lasts < least {
				least, found = l.lasts, true
			}
		}
	}
	return least / 2, found
}

// ago writes a time as people say it: 30 h, 16.7 h, 45 min.
func ago(d time.Duration) string {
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
