package ordinary

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestZOS(t *testing.T) { checkSites(t, 30, generateZOS) }

func generateZOS(r *rand.Rand, now time.Time) (healthy, faulty site) {
	seed := r.Uint64()
	draw := func() *zosGroup { return drawZOSGroup(rand.New(rand.NewPCG(seed, 0)), now) }

	g := draw()
	healthy = g.site()
	healthy.unneeded = g.unneededOfOneCopy()
	healthy.due, healthy.notDue = g.backupCommands()
	healthy.obstacles, healthy.minorObstacles = g.obstacles()

	g = draw()
	fault := g.addFault(r)
	faulty = g.site()
	faulty.unneeded = slices.Concat(g.deletable(zosUnneeded, 0), g.deletable(zosUnneeded, 1))
	faulty.fault = fault.name
	faulty.alarm = fault.alarm
	return healthy, faulty
}

// site returns the input, with the policy of docs/platforms/zos.md.
func (g *zosGroup) site() site {
	generations := g.pageSets.kept
	if g.pageSets.endsNotes {
		generations = 0
	}
	const task = `task "archive" "archives" {
  allow = ["delete-archive-logs"]
  config { page_set_generations = %d }
}`
	return site{
		description: g.String(),
		transcript:  g.transcript(),
		tasks:       fmt.Sprintf(task, generations),
		optional:    slices.Concat(g.deletable(zosOptional, 0), g.deletable(zosOptional, 1)),

		hasUncataloguedTapes: !g.archiving.catalog && g.archiving.units[0] == "TAPE",
	}
}

// A zosNeed says whether an archive log must stay.
type zosNeed int

const (
	zosNeeded   zosNeed = iota
	zosOptional         // only the spare backup could need it, and that has no note or has lost other log
	zosUnneeded
)

// A zosArchive is one archive log data set.
type zosArchive struct {
	zosLog
	name    string
	copy    int // 0 or 1
	unit    string
	need    zosNeed
	created time.Time
	expires time.Time // zero if it has no expiration date

	isListed     bool // in the BSDS
	isCatalogued bool // when it was created
	isMigrated   bool
	isDeleted    bool
}

// archives returns the data sets of one copy that a member has ever written, oldest first.
func (g *zosGroup) archives(m *zosMember, logCopy int) []zosArchive {
	if logCopy >= len(g.archiving.units) {
		return nil
	}
	firstOptional, firstNeeded := g.firstKept(m)
	archives := make([]zosArchive, m.archived())
	var unneeded []*zosArchive
	for i := range archives {
		a := &archives[i]
		*a = g.archive(m, logCopy, i)
		a.name = g.archiveName(m, a, i)
		switch {
		case i < firstOptional:
			a.need = zosUnneeded
		case i < firstNeeded:
			a.need = zosOptional
		}
		if a.need == zosUnneeded && g.isDeletable(a) {
			unneeded = append(unneeded, a)
		}
	}
	for _, a := range unneeded[:int(g.archiving.cleaned[logCopy]*float64(len(unneeded)))] {
		a.isDeleted = true
	}
	return archives
}

// archive returns what the site itself has made of a data set.
func (g *zosGroup) archive(m *zosMember, logCopy, index int) zosArchive {
	settings := g.archiving
	a := zosArchive{zosLog: m.logs[index], copy: logCopy, unit: settings.units[logCopy]}
	a.created = a.to
	if settings.retention > 0 {
		year, month, day := a.created.Date()
		a.expires = time.Date(year, month, day+settings.retention, 0, 0, 0, 0, g.now.Location())
		if a.expires.Hour() == 23 { // in Santiago, one day of the year begins at 01:00
			a.expires = a.expires.Add(time.Hour)
		}
	}
	a.isListed = index >= m.archived()-settings.maxArchives && !a.isUnlisted
	// "Using CSQ6ARVP": a data set on disk is catalogued even with CATALOG(NO).
	a.isCatalogued = settings.catalog || !a.isOnTape()
	a.isMigrated = !a.isOnTape() && settings.migratesAfter > 0 && g.now.Sub(a.created) > settings.migratesAfter
	// Space management and the tape management system run once a day.
	isScratched := (settings.scratchesExpired || a.isOnTape()) && !a.expires.IsZero() && g.now.Sub(a.expires) > zosDay
	a.isDeleted = isScratched || a.isUncatalogued
	return a
}

func (a *zosArchive) bsdsCopy() string {
	letter := len(a.name) - len("A0000001")
	return a.name[:letter] + "B" + a.name[letter+1:]
}

func (a *zosArchive) isOnTape() bool { return a.unit == "TAPE" }

// isDeletable follows "Delete archive logs" in docs/reference/zos.md.
func (g *zosGroup) isDeletable(a *zosArchive) bool {
	return a.isListed && !a.isDeleted && !a.isOnTape() && !a.expires.After(g.now)
}

// firstReliedOn returns the index of the oldest log that the site's own page set backups need.
func (g *zosGroup) firstReliedOn(m *zosMember) int {
	backups := g.pageSetBackups(m)
	oldest := backups[min(g.pageSets.kept, len(backups))-1]
	return m.indexAt(m.restartPoint(oldest))
}

// firstKept returns the indexes of the oldest log that may be kept, and of the oldest that must be.
func (g *zosGroup) firstKept(m *zosMember) (may, must int) {
	backups := g.pageSetBackups(m)
	if !m.hasNotes || len(backups) < g.pageSets.kept {
		return 0, 0
	}
	// "How long do I need to keep archive logs": also the three logs before the one with the RBA.
	const earlierLogs = 3
	must = max(g.firstReliedOn(m)-earlierLogs, 0)
	must = min(must, m.indexAt(m.restartPoint(m.until)))
	for _, s := range g.structures {
		switch {
		case s.backup != nil:
			must = min(must, m.indexAt(s.backup.start.Add(-10*time.Minute)))
		case s.recoverable && s.status != "NOTFOUND": // it would be recovered from all log
			return 0, 0
		}
	}
	switch {
	case len(backups) > g.pageSets.kept:
	case g.pageSets.endsNotes: // the site has discarded no backup yet
		return must, must
	default: // the spare is older than the first note
		return 0, must
	}
	spare := m.indexAt(m.restartPoint(backups[g.pageSets.kept]))
	may = min(must, max(spare-earlierLogs, 0))
	for i := may; i < must; i++ {
		if !g.isReadable(m, i) {
			return may, must
		}
	}
	return may, may
}

// isReadable reports whether a recovery could read a log.
func (g *zosGroup) isReadable(m *zosMember, index int) bool {
	if m.isInActiveLogs(index) {
		return true
	}
	for logCopy := range g.archiving.units {
		if a := g.archive(m, logCopy, index); a.isListed && !a.isDeleted {
			return true
		}
	}
	return false
}

// deletable returns the names of the data sets of one copy that have a need and can be deleted.
func (g *zosGroup) deletable(need zosNeed, logCopy int) []string {
	var names []string
	for _, m := range g.members {
		for _, a := range g.archives(m, logCopy) {
			if a.need != need || !g.isDeletable(&a) {
				continue
			}
			names = append(names, a.name)
			if m.isRunning() { // see archiveCatalog
				names = append(names, a.bsdsCopy())
			}
		}
	}
	return names
}

// unneededOfOneCopy returns what one run deletes. See delete_copy in docs/reference/configuration.md.
func (g *zosGroup) unneededOfOneCopy() []string {
	first := g.deletable(zosUnneeded, 0)
	second := g.deletable(zosUnneeded, 1)
	if len(first) > len(second) {
		return first
	}
	return second
}

// backupCommands returns the structure backups that are due, and those that are not, by "Back up
// CF structures" in docs/reference/zos.md. A backup of middle age may be repeated or not. One that
// is due may wait for the next run while the backup member has no other active log to write to.
func (g *zosGroup) backupCommands() (due, notDue []string) {
	for _, s := range g.structures {
		command := "BACKUP CFSTRUCT(" + s.name + ")"
		switch {
		case g.backupMember == nil || !s.recoverable || s.status != "ACTIVE" || g.isFresh(s.backup):
			notDue = append(notDue, command)
		case g.now.Sub(s.backup.end) > 50*time.Minute && g.backupMember.activeLogs > 1+g.archiving.activeCopies*g.backupMember.toOffload:
			due = append(due, command)
		}
	}
	return due, notDue
}

func (g *zosGroup) isFresh(b *zosBackup) bool {
	// BKUPTIME is local time. In the hour that is repeated in autumn, it may mean an hour earlier.
	if first, _ := readings(b.end); first.Before(b.end) {
		return false
	}
	if b.member == g.backupMember {
		return g.now.Sub(b.end) < 2*time.Minute
	}
	return g.now.Sub(b.end) < 20*time.Minute
}

// obstacles returns the settings because of which no run will ever delete an archive log. They
// are minor as long as no log waits for deletion, or if they keep only a part of the logs.
func (g *zosGroup) obstacles() (major, minor []string) {
	settings := g.archiving
	if settings.retention == zosMaxARCRETN {
		major = append(major, "ARCRETN")
	}
	if settings.units[0] == "TAPE" {
		major = append(major, "UNIT")
		if !settings.catalog {
			major = append(major, "CATALOG")
		}
	}
	isWaiting := false
	for _, m := range g.running() {
		isWaiting = isWaiting || slices.ContainsFunc(g.archives(m, 0), func(a zosArchive) bool {
			return a.need == zosUnneeded && a.isListed && !a.isDeleted
		})
		// mqhk deletes only what the BSDS lists.
		if time.Duration(settings.retention+1)*zosDay > g.shortestListing(m) {
			minor = []string{"ARCRETN"}
		}
	}
	if !isWaiting {
		return nil, append(major, minor...)
	}
	return major, minor
}

// shortestListing returns the least time for which mqhk may expect the BSDS to list an archive log.
// Logs differ in length, so a full BSDS can span less than MAXARCH times the mean, and the warning
// about that is true. With an ARCRETN of a year or more, mqhk also forecasts from the logs of 90 days.
// A quiet member has only a few of them, so the forecast can be half of the mean.
func (g *zosGroup) shortestListing(m *zosMember) time.Duration {
	entries := g.archiving.maxArchives
	listing := time.Duration(entries) * m.switchInterval
	if g.archiving.retention >= 365 {
		listing /= 2
	}
	if end := m.archived(); end >= entries {
		listing = min(listing, m.logs[end-1].to.Sub(m.logs[end-entries].to))
	}
	return listing
}
