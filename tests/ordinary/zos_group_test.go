package ordinary

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// The quoted sources are topics of IBM's MQ documentation.

const (
	zosDay        = 24 * time.Hour
	zosPage       = 4096
	zosMaxLogSize = 4<<30 - 180*zosPage // "Planning your logging environment": just under 4 GB
	zosMaxARCRETN = 9999                // "Using CSQ6ARVP": also the default
)

// A zosGroup is a queue-sharing group at the time of a nightly run.
type zosGroup struct {
	now          time.Time // in the group's zone
	members      []*zosMember
	backupMember *zosMember // nil if none is configured
	structures   []*zosStructure
	pageSets     zosPageSetJob
	archiving    zosArchiving
}

// A zosPageSetJob backs up the page sets of all running members, and notes each backup.
type zosPageSetJob struct {
	cycle  time.Duration
	latest time.Time
	kept   int // backups that the site relies on
	noted  int // including those that it has discarded
	// endsNotes is true if the job ends the note of a discarded backup. Otherwise the policy
	// sets page_set_generations.
	endsNotes bool
}

// zosArchiving has the parameters of CSQ6LOGP and CSQ6ARVP, and what becomes of an archive log.
type zosArchiving struct {
	activeCopies int      // 2 for TWOACTV(YES)
	units        []string // UNIT and, for TWOARCH(YES), UNIT2
	maxArchives  int      // MAXARCH
	retention    int      // ARCRETN
	catalog      bool
	timeStamp    string
	neverExpires bool // the catalog shows ARCRETN(9999) as 9999.999 instead of a date
	sharedPrefix bool // all members have the same ARCPFX1 and ARCPFX2

	migratesAfter    time.Duration // when DFSMShsm migrates a data set on disk; 0 for never
	scratchesExpired bool          // whether DFSMShsm deletes an expired data set on disk
	// cleaned is, for each copy, the share of the deletable logs that earlier runs have deleted.
	cleaned [2]float64
}

type zosMember struct {
	name       string
	status     string    // as in DISPLAY GROUP
	until      time.Time // when it last wrote to its log
	hasNotes   bool
	activeLogs int
	logSize    int64
	// switchInterval is the mean time between log switches. They come from ARCHIVE LOG if fill,
	// the share of a log that is then used, is below 1.
	switchInterval time.Duration
	fill           float64
	extraLogs      int           // how many logs are older than its first page set backup
	checkpointAge  time.Duration // how far the restart RBA is behind
	unitAge        time.Duration // of the oldest open unit of work; 0 if there is none
	toOffload      int           // full active logs that have no archive yet
	seed           uint64        // for the variation of switchInterval

	logs []zosLog // oldest first; the last is the current log
}

// A zosLog is the content of one active log, and later of its archive logs.
type zosLog struct {
	first, last int64 // RBAs
	from, to    time.Time

	isUncatalogued bool // a fault: all its archives were deleted
	isUnlisted     bool // a fault: they were removed from the BSDS
}

type zosStructure struct {
	name        string
	level       int
	recoverable bool
	status      string // as in DISPLAY CFSTATUS
	sizeKB      int64
	usedPercent int64
	backup      *zosBackup    // the last complete one, or nil
	runningFor  time.Duration // for STATUS(INBACKUP)
	dataSets    *zosSMDS      // nil without OFFLOAD(SMDS)
	unusedBy    *zosMember    // has never connected to the structure, so has no SMDS; may be nil
}

type zosBackup struct {
	member     *zosMember
	start, end time.Time
	hasNoRow   bool // a fault: Db2 does not know it
}

// zosSMDS describes each member's shared message data set for one structure.
type zosSMDS struct {
	cylinders   int64
	blockKB     int64
	usedPercent int64
	canExpand   bool
	buffers     int
	lowestFree  int // the number of waiting requests, if negative
	waitPercent int
}

func drawZOSGroup(r *rand.Rand, now time.Time) *zosGroup {
	g := &zosGroup{now: now}
	g.drawPageSetJob(r)
	g.drawArchiving(r)
	for i := range oneOf(r, 1, 2, 2, 2, 3, 4) {
		g.drawMember(r, fmt.Sprintf("QM%02d", i+1))
	}
	if chance(r, 60) {
		g.backupMember = g.drawMember(r, "QMBK")
	}
	if chance(r, 30) {
		spare := g.drawMember(r, "QMSP")
		spare.status = "INACTIVE"
		spare.until = g.now.Add(-between(r, zosDay, 400*zosDay)).Truncate(time.Second)
		spare.hasNotes = chance(r, 60)
		spare.unitAge = 0
		spare.toOffload = 0
	}
	g.drawStructures(r)
	g.writeLogs()
	g.drawRetention(r)
	return g
}

// drawPageSetJob follows "How often should a page set be backed up?".
func (g *zosGroup) drawPageSetJob(r *rand.Rand) {
	job := zosPageSetJob{cycle: zosDay, kept: oneOf(r, 1, 2, 2, 3, 7), endsNotes: chance(r, 50)}
	if chance(r, 40) {
		job.cycle = 7 * zosDay
		job.kept = oneOf(r, 1, 2, 2, 4)
	}
	job.noted = job.kept + oneOf(r, 0, 1, 1, 2, 4)
	// Every structure backup is newer, so the margin before it decides nothing.
	const minAge = 3 * time.Hour
	age := minAge + time.Duration(r.Int64N(int64(job.cycle-minAge)))
	job.latest = g.now.Add(-age).Truncate(time.Second)
	g.pageSets = job
}

func (g *zosGroup) drawArchiving(r *rand.Rand) {
	// "Using CSQ6LOGP": TWOACTV and TWOARCH are YES, and MAXARCH is 500, from 10 to 1000.
	// "Using CSQ6ARVP": UNIT is TAPE, CATALOG and TSTAMP are NO.
	a := zosArchiving{
		activeCopies:     oneOf(r, 2, 2, 2, 1),
		units:            oneOf(r, []string{"TAPE", "TAPE"}, []string{"SYSDA", "SYSDA"}, []string{"3390", "3390"}, []string{"SYSDA", "SYSDA"}, []string{"SYSDA", "TAPE"}),
		maxArchives:      oneOf(r, 500, 1000, between(r, 10, 1000), between(r, 10, 1000)),
		catalog:          chance(r, 85),
		timeStamp:        oneOf(r, "NO", "YES", "EXT"),
		scratchesExpired: chance(r, 40),
	}
	if a.units[0] == "TAPE" {
		a.catalog = chance(r, 50)
	}
	a.units = a.units[:oneOf(r, 2, 2, 1)]
	a.sharedPrefix = a.timeStamp != "NO" && chance(r, 15) // the time stamp keeps the names apart
	if chance(r, 35) {
		a.migratesAfter = between(r, zosDay, 10*zosDay)
	}
	if chance(r, 40) {
		a.cleaned = [2]float64{r.Float64(), r.Float64()}
	}
	g.archiving = a
}

func (g *zosGroup) drawMember(r *rand.Rand, name string) *zosMember {
	m := &zosMember{
		name: name, status: "ACTIVE", until: g.now, hasNotes: true, fill: 1, seed: r.Uint64(),
		// "Planning your logging environment" advises at least three, and samples have four.
		activeLogs:     oneOf(r, 4, between(r, 3, 93), between(r, 3, 93)),
		logSize:        oneOf(r, zosMaxLogSize, between[int64](r, 64<<20, zosMaxLogSize)/zosPage*zosPage),
		switchInterval: oneOf(r, between(r, 10*time.Minute, zosDay), between(r, time.Hour, zosDay), between(r, zosDay, 30*zosDay)),
		extraLogs:      between(r, 4, 200),
		// "Using CSQ6SYSP": a checkpoint every 500,000 log records, and one at each log switch.
		checkpointAge: between(r, 10*time.Second, 30*time.Minute),
	}
	if chance(r, 25) {
		m.switchInterval = oneOf(r, zosDay, zosDay, 12*time.Hour, time.Hour)
		m.fill = 0.01 + 0.9*r.Float64()
	}
	// "How long do I need to keep archive logs": a log that has left the BSDS cannot be used.
	// A healthy member writes at most two thirds of MAXARCH while it relies on a backup.
	m.switchInterval = max(m.switchInterval, g.pageSets.reliance()*3/2/time.Duration(g.archiving.maxArchives-4))
	if chance(r, 60) {
		m.unitAge = between(r, 10*time.Millisecond, 30*time.Second)
	}
	if chance(r, 8) {
		m.toOffload = 1
	}
	g.members = append(g.members, m)
	return m
}

// reliance returns how long the site relies on a backup: until it has taken the last one of
// the newer backups that it keeps.
func (job zosPageSetJob) reliance() time.Duration { return time.Duration(job.kept) * job.cycle }

func (g *zosGroup) drawStructures(r *rand.Rand) {
	// "Planning your coupling facility and offload storage environment" advises a backup at least
	// every hour. Without a job of the site, the last one is that of mqhk's previous run.
	writer := g.backupMember
	age := time.Hour - between(r, 5*time.Second, 5*time.Minute)
	hasOwnJob := writer == nil || chance(r, 40)
	if hasOwnJob {
		writer = oneOf(r, g.running()...)
		age = between(r, 5*time.Second, 55*time.Minute)
	}
	hasSMDS := chance(r, 65)
	names := []string{"CSQSYSAPPL", "APP1", "APP2", "PAYMENTS", "ORDERS", "AUDIT"}
	for i, name := range names[:between(r, 2, len(names))] {
		// "DEFINE CFSTRUCT": CFLEVEL is 3 and RECOVER is NO. Sample CSQ4INSS defines CSQSYSAPPL with RECOVER(YES).
		s := &zosStructure{
			name: name, level: oneOf(r, 3, 4, 5, 5, 5), recoverable: i == 0 || chance(r, 75), status: "ACTIVE",
			sizeKB: between[int64](r, 20, 2048) << 10, usedPercent: between[int64](r, 1, 70),
		}
		switch {
		case i > 0 && chance(r, 15):
			s.status = "NOTFOUND" // "DISPLAY CFSTATUS": defined, but not allocated
		case s.recoverable:
			end := g.now.Add(-age).Truncate(time.Second)
			s.backup = &zosBackup{member: writer, start: end.Add(-between(r, time.Second, time.Minute)).Truncate(time.Second), end: end}
			if hasOwnJob && chance(r, 8) {
				s.status = "INBACKUP"
				s.runningFor = min(age, between(r, time.Second, 3*time.Minute))
			}
		}
		if s.level == 5 && hasSMDS && s.status != "NOTFOUND" {
			s.dataSets = drawZOSSMDS(r)
		}
		if m := oneOf(r, g.members...); m != writer && m != g.backupMember && chance(r, 30) {
			s.unusedBy = m
		}
		g.structures = append(g.structures, s)
	}
	if m := g.backupMember; m != nil {
		// "Planning your logging environment": the active logs hold the backups.
		need := 2 * g.messageBytes()
		m.logSize = min(max(m.logSize, need/int64(m.activeLogs-2)/zosPage*zosPage), zosMaxLogSize)
		m.activeLogs = max(m.activeLogs, int(need/m.logSize)+2)
	}
}

func drawZOSSMDS(r *rand.Rand) *zosSMDS {
	// "DEFINE CFSTRUCT": DSBLOCK is 256K, DSBUFS is 100 and DSEXPAND is YES. A data set expands at 90%.
	d := &zosSMDS{
		cylinders: between[int64](r, 100, 3000), blockKB: oneOf[int64](r, 256, 256, 256, 64, 1024), usedPercent: between[int64](r, 1, 75),
		canExpand: chance(r, 85), buffers: oneOf(r, 100, 100, between(r, 20, 400)),
	}
	d.lowestFree = r.IntN(d.buffers)
	if chance(r, 25) { // so seldom that the wait rate is 0%
		d.lowestFree = -between(r, 1, 5)
	}
	return d
}

func (d *zosSMDS) bytes() int64 { return d.cylinders * 180 * zosPage }

// messageBytes returns the most that the backups of all structures could write now.
func (g *zosGroup) messageBytes() int64 {
	var total int64
	for _, s := range g.structures {
		total += s.sizeKB << 10 * s.usedPercent / 100
		if d := s.dataSets; d != nil {
			total += d.bytes() * d.usedPercent / 100 * int64(len(g.members))
		}
	}
	return total
}

// drawRetention draws an ARCRETN that is long enough. "Using CSQ6ARVP": 0 to 9999 days.
func (g *zosGroup) drawRetention(r *rand.Rand) {
	span := g.pageSets.reliance()
	for _, m := range g.members {
		// The backups of a stopped member are not replaced, but its active logs are not reused either.
		if !m.isRunning() && m.hasNotes && !m.isInActiveLogs(g.firstReliedOn(m)) {
			span = max(span, g.now.Sub(m.logs[g.firstReliedOn(m)].to)+30*zosDay)
		}
	}
	// A data set expires at the start of a day, and a backup job may be a little late.
	least := int(span/zosDay) + 2
	a := &g.archiving
	a.retention = oneOf(r, 0, 0, zosMaxARCRETN, least, between(r, least, 2*least), between(r, least, zosMaxARCRETN))
	if a.retention == 0 && slices.Contains(a.units, "TAPE") { // the tape would be free at once
		a.retention = zosMaxARCRETN
	}
	a.neverExpires = chance(r, 50)
}

// writeLogs gives each member a log that begins before its first page set backup.
func (g *zosGroup) writeLogs() {
	for _, m := range g.members {
		r := rand.New(rand.NewPCG(m.seed, 0))
		share := 0.02 + 0.96*r.Float64() // of the current log
		elapsed := time.Duration(share * float64(m.switchInterval))
		if m.toOffload > 0 {
			elapsed = between(r, 5*time.Second, 2*time.Minute)
		}
		m.logs = []zosLog{{from: m.until.Add(-elapsed).Truncate(time.Second), to: m.until}}
		backups := g.pageSetBackups(m)
		begin := backups[len(backups)-1].Add(-m.checkpointAge)
		for extra := m.extraLogs; extra > 0; {
			next := m.logs[len(m.logs)-1].from
			if next.Before(begin) {
				extra--
			}
			length := m.switchInterval
			if m.fill == 1 {
				length = time.Duration((0.7 + 0.6*r.Float64()) * float64(length))
			}
			m.logs = append(m.logs, zosLog{from: next.Add(-length).Truncate(time.Second), to: next})
			if g.now.Sub(next) > 5*365*zosDay {
				break
			}
		}
		slices.Reverse(m.logs)
		used := int64(m.fill*float64(m.logSize)) / zosPage * zosPage
		for i := range m.logs {
			m.logs[i].first = int64(i) * used
			m.logs[i].last = int64(i+1)*used - 1
		}
		current := m.current()
		current.last = current.first + int64(float64(used)*float64(elapsed)/float64(m.switchInterval))
	}
}

// pageSetBackups returns when the job backed up the page sets of a member, newest first.
func (g *zosGroup) pageSetBackups(m *zosMember) []time.Time {
	var times []time.Time
	for at := g.pageSets.latest; len(times) < g.pageSets.noted; at = at.Add(-g.pageSets.cycle) {
		if at.Before(m.until) {
			times = append(times, at)
		}
	}
	return times
}

func (g *zosGroup) running() []*zosMember {
	return slices.DeleteFunc(slices.Clone(g.members), func(m *zosMember) bool { return !m.isRunning() })
}

func (m *zosMember) isRunning() bool { return m.status == "ACTIVE" }

func (m *zosMember) current() *zosLog { return &m.logs[len(m.logs)-1] }

// archived returns the number of logs that were offloaded.
func (m *zosMember) archived() int { return len(m.logs) - 1 - m.toOffload }

func (m *zosMember) isInActiveLogs(index int) bool { return index >= len(m.logs)-m.activeLogs }

// indexAt returns the index of the log that was written at a time.
func (m *zosMember) indexAt(t time.Time) int {
	index := slices.IndexFunc(m.logs, func(l zosLog) bool { return l.to.After(t) })
	if index < 0 {
		return len(m.logs) - 1
	}
	return index
}

func (m *zosMember) rbaAt(t time.Time) int64 {
	l := m.logs[m.indexAt(t)]
	share := float64(t.Sub(l.from)) / float64(l.to.Sub(l.from))
	return l.first + int64(min(max(share, 0), 1)*float64(l.last-l.first))
}

// restartPoint returns the time of the log record from which a restart at the given time reads.
func (m *zosMember) restartPoint(t time.Time) time.Time {
	checkpoint := t.Add(-m.checkpointAge)
	if unitStart := m.until.Add(-m.unitAge); unitStart.Before(checkpoint) {
		return unitStart
	}
	return checkpoint
}

func (g *zosGroup) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "at %s\npage sets %+v\narchiving %+v\n", g.now, g.pageSets, g.archiving)
	for _, m := range g.members {
		fmt.Fprintf(&b, "%s %s until %s, notes %t, backup member %t: %d active logs of %d MiB, %d logs written, one in %s, fill %.2f, %d to offload\n",
			m.name, m.status, m.until.Format(time.DateOnly), m.hasNotes, m == g.backupMember,
			m.activeLogs, m.logSize>>20, len(m.logs), m.switchInterval.Round(time.Minute), m.fill, m.toOffload)
	}
	for _, s := range g.structures {
		fmt.Fprintf(&b, "%s %s, recoverable %t, SMDS %+v", s.name, s.status, s.recoverable, s.dataSets)
		if s.backup != nil {
			fmt.Fprintf(&b, ", backed up by %s %s ago", s.backup.member.name, g.now.Sub(s.backup.end))
		}
		b.WriteString("\n")
	}
	return b.String()
}
