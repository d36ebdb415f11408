package ordinary

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

func TestMultiplatforms(t *testing.T) {
	checkSites(t, 40, func(r *rand.Rand, now time.Time) (healthy, faulty site) {
		m := drawMultiManager(r, now)
		return m.site(), m.withFault(r)
	})
}

const (
	multiMiB = 1 << 20
	multiDay = 24 * time.Hour
)

// multiManager is a queue manager on Linux, AIX or Windows. It places extents by how many they are
// behind the current one. The quoted titles in the comments are topics of IBM's documentation.
type multiManager struct {
	now       time.Time
	hasZone   bool // otherwise only the offset of the clock is known
	isWindows bool
	level     int // the command level, such as 940

	logType, management       string
	pages, primary, secondary int
	hasOwnImages              bool // IMGSCHED(AUTO)
	leavesImagesToMQ          bool // record_images = false
	imageDefault              string
	queues                    []multiQueue
	connections               int
	units                     []time.Duration // the ages of those that a connection shows

	perExtent    time.Duration // in which applications fill one
	filled       float64       // of the current extent
	imageAge     time.Duration
	imageExtents int // that the last images filled
	hasHistory   bool

	current                int // its number
	restart, media, oldest int
	unarchived             int // ARCHLOG; 0 if no extent waits
	hasArchiver            bool
	isMountPoint           bool
	hasJustMoved           bool // MEDIALOG, between the first query and the list of extents

	diskSize, diskFree int64
	dataDiskPercent    int

	// These are set only by a fault.
	isStopped, isWorldWritable, isReplicaDown, isReverted, hasDamagedQueue bool
	missing, truncated, zeroed                                             string
}

type multiQueue struct {
	name                                string
	depth, bytes, fileMiB, maxMsgLength int64
	recoverable                         string // IMGRCOVQ
	isTemporary                         bool
}

func drawMultiManager(r *rand.Rand, now time.Time) multiManager {
	m := multiManager{
		now:       now,
		hasZone:   chance(r, 70),
		isWindows: chance(r, 15),
		level:     oneOf(r, 910, 920, 930, 940, 940),
	}
	m.drawSettings(r)
	m.drawQueues(r)
	m.drawLog(r)
	m.drawDisk(r)
	// Without the zone, a unit of work that began before the clock changed looks an hour off.
	// docs/limits.md says so.
	m.hasZone = m.hasZone || slices.ContainsFunc(m.units, m.hasClockChangedWithin)
	return m
}

func (m *multiManager) hasClockChangedWithin(age time.Duration) bool {
	return m.now.Add(-age).IsDST() != m.now.IsDST()
}

func (m *multiManager) drawSettings(r *rand.Rand) {
	// "Log stanza of the qm.ini file": 3 primary files (2 to 510), 2 secondary files (1 to 509), at
	// most 511 together (255 on Windows), 4096 pages (up to 65,535), and LogManagement=Manual.
	m.primary = 3
	m.secondary = 2
	m.pages = 4096
	if chance(r, 60) {
		maxFiles := 511
		if m.isWindows {
			maxFiles = 255
		}
		m.primary = between(r, 2, maxFiles-1)
		m.secondary = between(r, 1, maxFiles-m.primary)
		m.pages = oneOf(r, 1024, 4096, 16384, 65535)
	}
	m.logType = oneOf(r, "LINEAR", "LINEAR", "LINEAR", "LINEAR", "LINEAR", "LINEAR", "LINEAR", "LINEAR", "CIRCULAR", "REPLICATED")
	m.management = oneOf(r, "Manual", "Manual", "Manual", "Manual", "Automatic", "Archive")
	// "Automatic media imaging": IMGSCHED(MANUAL), and IMGINTVL(60) with AUTO.
	m.hasOwnImages = chance(r, 20)
	m.leavesImagesToMQ = m.hasOwnImages && chance(r, 50)
	// "ALTER QMGR": IMGRCOVQ(YES).
	m.imageDefault = oneOf(r, "YES", "YES", "YES", "YES", "NO")
	switch m.logType {
	case "CIRCULAR":
		m.management = ""
	case "REPLICATED": // "Native HA": the queue manager manages the log and the images.
		m.management = "Automatic"
		m.hasOwnImages = true
		m.isWindows = false
		m.level = 940
	}
}

func (m *multiManager) drawQueues(r *rand.Rand) {
	count := between(r, 60, 1000) // "System and default objects" has about 60 queues
	m.connections = between(r, 25, 300)
	if chance(r, 4) {
		count = 20000
		m.connections = 5000
	}
	for i := range count {
		// "DEFINE queues": IMGRCOVQ(QMGR), MAXDEPTH(5000) and MAXMSGL(4194304), up to 100 MB.
		q := multiQueue{name: fmt.Sprint("APP.Q", i), recoverable: "QMGR", maxMsgLength: 4 * multiMiB}
		messageBytes := between[int64](r, 600, 20_000)
		switch {
		case i < 3 && chance(r, 20): // a deep queue
			q.depth = between[int64](r, 5000, 1_000_000)
			q.recoverable = oneOf(r, "QMGR", "QMGR", "YES", "NO")
			q.maxMsgLength = oneOf[int64](r, 4, 4, 100) * multiMiB
		case i < 6 && chance(r, 20): // "Modifying IBM MQ queue files": a file shrinks some time after its queue
			q.depth = between[int64](r, 1, 1000) - 1
			q.fileMiB = between[int64](r, 64, 20_000)
		case chance(r, 3): // "Dynamic and Model queues": a temporary one has no persistent messages
			q.isTemporary = true
			q.name = oneOf(r, fmt.Sprintf("AMQ.%016X", r.Uint64()), fmt.Sprint("APP.REPLY", i))
			q.depth = r.Int64N(3)
		case chance(r, 5):
			q.depth = between[int64](r, 1, 200)
			q.recoverable = oneOf(r, "QMGR", "QMGR", "QMGR", "YES", "NO")
		}
		q.bytes = q.depth * messageBytes
		q.fileMiB = max(q.fileMiB, q.bytes/multiMiB+1)
		m.queues = append(m.queues, q)
	}
}

func (m *multiManager) drawLog(r *rand.Rand) {
	m.perExtent = between(r, 3*time.Second, 30*multiDay)
	m.filled = r.Float64()
	m.imageExtents = int(m.imageBytes() / m.extentBytes())
	m.hasHistory = !m.hasOwnImages && chance(r, 50)
	switch {
	case m.hasOwnImages:
		m.imageAge = between(r, time.Minute, time.Hour)
	case m.hasHistory: // mqhk has run each night, and the last run found no images due
		m.imageAge = time.Duration(between(r, 1, 60)) * multiDay
		for m.imageAge > multiDay && m.mayBeDue(multiDay) {
			m.imageAge -= multiDay
		}
	default: // the site's own job, which may run rarely
		m.imageAge = min(between(r, time.Hour, 90*multiDay), 3000*m.perExtent)
	}
	m.media = m.behindAt(m.imageAge) + m.imageExtents

	// "Using checkpointing to ensure complete recovery": there is a checkpoint every 30 minutes if
	// there is work, and sooner if the log fills.
	checkpointAge := between(r, time.Second, max(30*time.Minute, m.perExtent/100))
	mostActive := min((m.primary+m.secondary-1)/2, m.behindAt(m.imageAge))
	m.restart = min(m.behindAt(checkpointAge), mostActive)
	for range between(r, 1, m.connections/5) { // "Batch interval (BATCHINT)", and applications
		age := between(r, time.Second, time.Minute)
		if m.behindAt(age) <= mostActive {
			m.units = append(m.units, age)
			m.restart = max(m.restart, m.behindAt(age))
		}
	}

	m.oldest = m.media
	m.hasArchiver = chance(r, 70)
	switch {
	case m.management == "Manual":
		m.oldest += between(r, 1, 500) - 1
	case m.management == "Archive" && m.hasArchiver: // "Logger events" start the site's own job
		m.unarchived = min(m.behindAt(between(r, time.Second, multiDay)), 500)
		m.oldest = max(m.oldest, m.unarchived)
	case m.management == "Archive":
		m.oldest += between(r, 1, 500)
		m.unarchived = m.oldest
	}
	// "What logs look like": the numbers start again after S9999999.LOG.
	m.current = oneOf(r, m.oldest+between(r, 1, 9_000_000), m.oldest+between(r, 1, 1000), r.IntN(m.oldest+1))
	if m.management == "Archive" && !m.hasArchiver {
		m.current = m.oldest
	} else if m.current == m.unarchived {
		m.current++
	}
	m.hasJustMoved = m.hasOwnImages && m.management == "Automatic" && chance(r, 20)
	m.isMountPoint = !m.isWindows && chance(r, 10)
}

// drawDisk gives the disk room for the log and for new images, as "How large should I make my log
// filesystem?" asks. No command shows the size of messages, so the administrator allows for the
// most that the queues can hold. That is never more than the log since the last images.
func (m *multiManager) drawDisk(r *rand.Rand) {
	var images int64
	for _, q := range m.queues {
		most := q.depth * q.maxMsgLength
		if m.level >= 915 {
			most = min(most, q.fileMiB*multiMiB)
		}
		if m.hasImage(q) {
			images += most
		}
	}
	images = min(images, int64(m.media+1)*m.extentBytes())
	used := int64(m.oldest+m.primary+m.secondary) * m.extentBytes()
	m.diskSize = (used + images + 512*multiMiB) * 100 / between[int64](r, 20, 78)
	m.diskFree = m.diskSize - used
	m.dataDiskPercent = 5 + r.IntN(70)
}

// extentBytes includes the header of two pages.
func (m *multiManager) extentBytes() int64 { return int64(m.pages+2) * 4096 }

func (m *multiManager) hasImage(q multiQueue) bool {
	return !q.isTemporary && (q.recoverable == "YES" || q.recoverable == "QMGR" && m.imageDefault == "YES")
}

func (m *multiManager) imageBytes() (total int64) {
	for _, q := range m.queues {
		if m.hasImage(q) {
			total += q.bytes
		}
	}
	return total
}

// behindAt returns the extent that was current a while ago, but not before the last images.
func (m *multiManager) behindAt(age time.Duration) int {
	return int(math.Ceil(float64(age)/float64(m.perExtent) - m.filled))
}

// ageOf returns how long ago an extent was last written.
func (m *multiManager) ageOf(behind int) time.Duration {
	if afterImages := m.behindAt(m.imageAge); behind > afterImages {
		behind = max(behind-m.imageExtents, afterImages)
	}
	extents := max(float64(behind-1)+m.filled, 0)
	return time.Duration(min(extents*float64(m.perExtent), float64(3000*multiDay)))
}

// mayBeDue reports whether the manual allowed images a while ago: after two new extents, or when
// the media recovery point is behind and nearly a week old.
func (m *multiManager) mayBeDue(ago time.Duration) bool {
	newExtents := m.behindAt(m.imageAge) - m.behindAt(ago)
	return newExtents >= 2 || newExtents+m.imageExtents > 0 && m.imageAge-ago > 5*multiDay
}

func (m *multiManager) extent(behind int) string {
	const numbers = 10_000_000
	return fmt.Sprintf("S%07d.LOG", (m.current-behind+numbers)%numbers)
}

func (m *multiManager) site() site {
	s := site{transcript: m.transcript()}
	summary := *m
	summary.queues = nil
	s.description = fmt.Sprintf("%d queues, %s: %+v", len(m.queues), m.now, summary)
	// "Determining superfluous log files": those before both RECLOG and MEDIALOG.
	for behind := m.oldest; m.management == "Manual" && behind > max(m.media, m.restart); behind-- {
		s.unneeded = append(s.unneeded, m.extent(behind))
	}
	if m.leavesImagesToMQ {
		s.tasks = "task \"archive\" \"extents\" {\nconfig { record_images = false }\n}"
	}
	if m.management == "Archive" && !m.hasArchiver {
		s.obstacles = []string{"store"}
	}
	isStale := m.hasHistory && m.media > 0 && m.imageAge > 7*multiDay
	switch {
	case m.logType != "LINEAR" || m.leavesImagesToMQ || m.media < 2 && !m.mayBeDue(0):
		s.notDue = []string{"rcdmqimg"}
	case m.hasZone && slices.ContainsFunc(m.units, m.mayBeOlder):
		// Images wait for the next run if they could roll back a unit that may have lasted an hour.
	case m.behindAt(m.imageAge) >= 2 || isStale:
		s.due = []string{"rcdmqimg"}
	}
	return s
}

// mayBeOlder reports whether an event of this age was in the second pass of the repeated hour.
func (m *multiManager) mayBeOlder(age time.Duration) bool {
	first, _ := readings(m.now.Add(-age))
	return m.now.Sub(first) > age
}

// isLongAgo reports whether an event of this age is over ten minutes from now by both readings of
// its local time. Otherwise that time is no reason for an alarm.
func (m *multiManager) isLongAgo(age time.Duration) bool {
	if !m.hasZone && m.hasClockChangedWithin(age) {
		return false
	}
	_, last := readings(m.now.Add(-age))
	return min(age, m.now.Sub(last).Abs()) > 10*time.Minute
}

// withFault returns the site with one of the faults that it can have.
func (m multiManager) withFault(r *rand.Rand) site {
	hasExtents := m.logType != "CIRCULAR"
	files := m.primary + m.secondary
	needed := m.extent(1 + r.IntN(max(m.media, 1)))
	// holdRestart leaves a unit of work open since an extent was written.
	holdRestart := func(behind int, hasConnection bool) {
		m.restart = behind
		m.oldest = max(m.oldest, behind)
		m.hasHistory = false
		if hasConnection {
			m.units = append(slices.Clone(m.units), m.ageOf(behind)+time.Second)
		}
	}
	type fault struct {
		name       string
		alarm      finding.Code
		isPossible bool
		inject     func()
	}
	faults := slices.DeleteFunc([]fault{
		{"the queue manager has ended", finding.QueueManagerNotRunning, true, func() { m.isStopped = true }},
		{"a queue is damaged", finding.ObjectDamaged, true, func() { m.hasDamagedQueue = true }},
		{"the log disk is nearly full", finding.DiskFilling, true, func() { m.diskFree = m.diskSize / between[int64](r, 6, 100) }},
		{"the data disk is nearly full", finding.DiskFilling, m.level >= 932, func() { m.dataDiskPercent = 85 + r.IntN(15) }},
		{"a needed extent is lost", finding.SegmentMissing, hasExtents && m.media > 0, func() { m.missing = needed }},
		{"a needed extent is truncated", finding.SegmentUnreadable, hasExtents && m.media > 1, func() { m.truncated = needed }},
		{"a needed extent has only zeros", finding.SegmentDamaged, hasExtents && m.media > 0, func() { m.zeroed = needed }},
		{"a primary file is lost", finding.SegmentMissing, !hasExtents, func() { m.missing = "S0000000.LOG" }},
		{"anyone can delete extents", finding.OthersMayDelete, hasExtents && !m.isWindows, func() { m.isWorldWritable = true }},
		{"an older log was restored", finding.RecoveryPointWentBack, hasExtents && m.hasHistory, func() { m.isReverted = true }},
		{"a replica is down", finding.QuorumReduced, m.logType == "REPLICATED", func() { m.isReplicaDown = true }},
		{"a unit of work fills the active log", finding.LogFull, true, func() { holdRestart(files-1, true) }},
		{"a unit of work nearly fills the active log", finding.LogFilling, files >= 5, func() { holdRestart(files-1-files/10, true) }},
		{"a unit of work is long-running", finding.RestartPointNotMoving, hasExtents && files > 30 && m.restart < 25 && m.isLongAgo(m.ageOf(25)), func() { holdRestart(25, true) }},
		{"a unit of work is in doubt", finding.RestartPointNotMoving, hasExtents && files > 30 && m.restart < 25 && m.ageOf(25) > 2*time.Hour, func() { holdRestart(25, false) }},
		{"images do not fit", finding.ImagesNotRecorded, m.logType == "LINEAR" && !m.leavesImagesToMQ && m.imageExtents > 0 && m.behindAt(m.imageAge) > m.imageExtents+2, func() {
			m.oldest = m.media
			m.unarchived = 0
			m.diskFree = m.imageBytes() / 2
		}},
		{"the site's archive job has stopped", finding.StoreUnusable, m.management == "Archive" && m.hasArchiver && m.perExtent > time.Minute, func() {
			m.unarchived = m.behindAt(2*multiDay) + m.imageExtents + 1
			m.oldest = max(m.oldest, m.unarchived)
		}},
		{"the queue manager's own images have stopped", finding.MediaPointNotMoving, hasExtents && m.leavesImagesToMQ && m.perExtent > 5*time.Minute && m.perExtent < multiDay, func() {
			m.imageAge = 10 * multiDay
			m.media = m.behindAt(m.imageAge) + m.imageExtents
			m.oldest = max(m.oldest, m.media)
			m.hasHistory = true
		}},
	}, func(f fault) bool { return !f.isPossible })
	// The later faults are possible at few sites, so they are preferred.
	f := faults[max(r.IntN(len(faults)), r.IntN(len(faults)))]
	f.inject()
	s := m.site()
	s.fault = f.name
	s.alarm = f.alarm
	return s
}

func (m *multiManager) transcript() string {
	var b strings.Builder
	fmt.Fprintf(&b, ">>> CLOCK %s\n>>> QMGR QM1 multiplatforms\n", m.now.Format(time.RFC3339))
	if m.hasZone {
		fmt.Fprintf(&b, ">>> ZONE QM1 %s\n", m.now.Location())
	}
	m.writeFiles(&b)
	m.writeHistory(&b)
	if m.isStopped {
		b.WriteString(">>> CTL QM1: dspmq -m QM1 -o status -x\nQMNAME(QM1) STATUS(Ended unexpectedly)\n")
		b.WriteString(">>> ERROR MQSC QM1: DISPLAY QMSTATUS ALL\nAMQ8146E: IBM MQ queue manager not available.\n")
		return b.String()
	}
	b.WriteString(">>> CTL QM1: dspmq -m QM1 -o status -x\nQMNAME(QM1) STATUS(Running)\n")
	if m.hasJustMoved {
		m.writeStatus(&b, m.media+3)
	}
	m.writeStatus(&b, m.media)
	m.writeManager(&b)
	m.writeQueues(&b)
	m.writeConnections(&b)
	return b.String()
}

// path returns a path in MQ's data directory.
func (m *multiManager) path(name string) string {
	if m.isWindows {
		return `C:\ProgramData\IBM\MQ` + strings.ReplaceAll(name, "/", `\`)
	}
	return "/var/mqm" + name
}

func (m *multiManager) writeFiles(b *strings.Builder) {
	fmt.Fprintf(b, ">>> CTL QM1: dspmqinf QM1\nQueueManager:\n   Name=QM1\n   Prefix=%s\n   Directory=QM1\n", m.path(""))
	fmt.Fprintf(b, ">>> FILE QM1: %s\nLog:\n   LogPrimaryFiles=%d\n   LogSecondaryFiles=%d\n   LogFilePages=%d\n   LogType=%s\n   LogPath=%s\n",
		m.path("/qmgrs/QM1/qm.ini"), m.primary, m.secondary, m.pages, m.logType, m.path("/log/QM1/"))
	if m.management != "" {
		fmt.Fprintf(b, "   LogManagement=%s\n", m.management)
	}
	list := func(name string, size int64, age time.Duration, mode string) {
		owner := "mqm:mqm"
		if m.isWindows {
			owner, mode = "-", "-"
		}
		if name == m.truncated {
			size /= 2
		}
		if name != m.missing {
			fmt.Fprintf(b, "%s %d %s %s %s\n", name, size, m.now.Add(-age).UTC().Format(time.RFC3339), owner, mode)
		}
	}
	const fileMode = "-rw-rw----"
	directoryMode := "drwxrws---"
	if m.isWorldWritable {
		directoryMode = "drwxrwxrwx"
	}
	fmt.Fprintf(b, ">>> LOGDIR QM1: %s\n", m.path("/log/QM1"))
	list("active", 4096, 0, directoryMode)
	list("amqhlctl.lfh", 6144, 0, fileMode)

	active := m.path("/log/QM1/active")
	fmt.Fprintf(b, ">>> LOGDIR QM1: %s\n", active)
	if m.isMountPoint {
		list("lost+found", 16384, 400*multiDay, "drwx------")
	}
	if m.logType == "CIRCULAR" {
		for n := range max(m.primary, m.restart+1) {
			list(fmt.Sprintf("S%07d.LOG", n), m.extentBytes(), 0, fileMode)
		}
	} else {
		// The primary files that are not active are already formatted.
		for behind := m.oldest; behind >= min(m.restart+1-m.primary, 0); behind-- {
			list(m.extent(behind), m.extentBytes(), m.ageOf(behind), fileMode)
		}
		if m.management != "Manual" { // "What logs look like": an extent that waits for reuse
			list("R0000001.LOG", m.extentBytes(), m.ageOf(m.oldest), fileMode)
		}
	}
	fmt.Fprintf(b, ">>> ZEROED QM1: %s\n%s\n", active, m.zeroed)
	fmt.Fprintf(b, ">>> SPACE QM1: %s\nsize %d\nfree %d\n", active, m.diskSize, m.diskFree)
}

// writeHistory writes what the nightly runs have seen, from the one that recorded the last images.
func (m *multiManager) writeHistory(b *strings.Builder) {
	if !m.hasHistory || m.logType == "CIRCULAR" {
		return
	}
	b.WriteString(">>> HISTORY QM1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION\n")
	saw := func(ago time.Duration, restart, media int) {
		at := m.now.Add(-ago).UTC().Format(time.RFC3339)
		fmt.Fprintf(b, "%[1]s,restart,,%[2]s,\n%[1]s,media,,%[3]s,\n", at, m.extent(restart), m.extent(media))
	}
	saw(m.imageAge+time.Minute, m.media, m.media+2)
	for ago := m.imageAge; ago > 0; ago -= multiDay {
		saw(ago, max(m.behindAt(ago), m.restart), m.media)
	}
	if m.isReverted {
		saw(time.Hour, -2, -2)
	}
}

// writeMultiObject writes attributes in two columns, as runmqsc does.
func writeMultiObject(b *strings.Builder, heading, attributes string) {
	b.WriteString(heading)
	for i, attribute := range strings.Split(attributes, "|") {
		if i%2 == 0 {
			fmt.Fprintf(b, "\n   %-39s ", attribute)
		} else {
			b.WriteString(attribute)
		}
	}
	b.WriteString("\n")
}

// shown returns the name of an extent as MQSC shows it.
func (m *multiManager) shown(behind int) string {
	if m.logType == "CIRCULAR" {
		return " "
	}
	return m.extent(behind)
}

// writeStatus has the attributes of "DISPLAY QMSTATUS". MQ 9.3.2 added those about the files.
func (m *multiManager) writeStatus(b *strings.Builder, media int) {
	inUse := int((float64(m.restart) + m.filled) * 100 / float64(m.primary))
	status := fmt.Sprintf("QMNAME(QM1)|STATUS(RUNNING)|CONNS(%d)|CURRLOG(%s)|RECLOG(%s)|MEDIALOG(%s)|LOGINUSE(%d)|LOGUTIL(%d)|LOGPATH(%s)|STARTDA(2025-11-02)|STARTTI(09.12.44)",
		m.connections, m.shown(0), m.shown(m.restart), m.shown(media), inUse, (m.restart+1)*100/m.primary, m.path("/log/QM1/active/"))
	if m.unarchived > 0 {
		status += fmt.Sprintf("|ARCHLOG(%s)", m.extent(m.unarchived))
	} else {
		status += "|ARCHLOG( )"
	}
	if m.level >= 932 {
		status += fmt.Sprintf("|LOGTYPE(%s)|LOGPRIM(%d)|LOGSEC(%d)|LOGFSSZ(%d)|LOGFSUSE(%d)|QMFSSZ(204801)|QMFSUSE(%d)|DATFSSZ(SHARED)|DATFSUSE(SHARED)",
			m.logType, m.primary, m.secondary, m.diskSize/multiMiB, 100-m.diskFree*100/m.diskSize, m.dataDiskPercent)
	}
	if m.isReplicaDown {
		status += "|QUORUM(2/3)"
	} else if m.logType == "REPLICATED" {
		status += "|QUORUM(3/3)"
	}
	b.WriteString(">>> MQSC QM1: DISPLAY QMSTATUS ALL\n")
	writeMultiObject(b, "AMQ8705I: Display Queue Manager Status Details.", status)
}

func (m *multiManager) writeManager(b *strings.Builder) {
	schedule := "MANUAL"
	if m.hasOwnImages {
		schedule = "AUTO"
	}
	b.WriteString(">>> MQSC QM1: DISPLAY QMGR\n")
	writeMultiObject(b, "AMQ8408I: Display Queue Manager details.",
		fmt.Sprintf("QMNAME(QM1)|QMID(QM1_2016-01-03_09.12.44)|IMGINTVL(60)|IMGLOGLN(OFF)|IMGRCOVQ(%s)|IMGSCHED(%s)", m.imageDefault, schedule))
}

// writeQueues has the attributes of "DISPLAY QSTATUS". MQ 9.1.5 added CURFSIZE.
func (m *multiManager) writeQueues(b *strings.Builder) {
	const queueHeading = "AMQ8409I: Display Queue details."
	b.WriteString(">>> MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL\n")
	for _, q := range m.queues {
		mediaLog := " "
		if m.hasImage(q) {
			mediaLog = m.shown(m.media)
		}
		status := fmt.Sprintf("QUEUE(%s)|TYPE(QUEUE)|CURDEPTH(%d)|IPPROCS(1)|LGETDATE( )|LGETTIME( )|LPUTDATE( )|LPUTTIME( )|MEDIALOG(%s)|MONQ(OFF)|MSGAGE( )|OPPROCS(1)|QTIME( , )|UNCOM(NO)",
			q.name, q.depth, mediaLog)
		if m.level >= 915 {
			status += fmt.Sprintf("|CURFSIZE(%d)|CURMAXFS(2088960)", q.fileMiB)
		}
		writeMultiObject(b, "AMQ8450I: Display queue status details.", status)
	}
	b.WriteString(">>> MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE\n")
	for _, q := range m.queues {
		writeMultiObject(b, queueHeading, fmt.Sprintf("QUEUE(%s)|TYPE(QLOCAL)|IMGRCOVQ(%s)|MAXMSGL(%d)|USAGE(NORMAL)", q.name, q.recoverable, q.maxMsgLength))
	}
	if m.hasDamagedQueue {
		b.WriteString("AMQ8149S: IBM MQ object damaged.\n   [2016, APP.DAMAGED]\n")
	}
	b.WriteString(">>> MQSC QM1: DISPLAY QLOCAL(*) WHERE(DEFTYPE EQ TEMPDYN)\n")
	for _, q := range m.queues {
		if q.isTemporary {
			writeMultiObject(b, queueHeading, fmt.Sprintf("QUEUE(%s)|TYPE(QLOCAL)|DEFTYPE(TEMPDYN)", q.name))
		}
	}
}

// writeConnections has the attributes of "DISPLAY CONN", whose times are local.
func (m *multiManager) writeConnections(b *strings.Builder) {
	b.WriteString(">>> MQSC QM1: DISPLAY CONN(*) ALL\n")
	for i := range m.connections {
		unit := "UOWLOG( )|UOWSTDA( )|UOWSTTI( )|UOWLOGDA( )|UOWLOGTI( )|UOWSTATE(NONE)"
		if i < len(m.units) {
			started := m.now.Add(-m.units[i])
			behind := 0
			for behind < m.restart && m.ageOf(behind+1) < m.units[i] {
				behind++
			}
			unit = fmt.Sprintf("UOWLOG(%s)|UOWSTDA(%[2]s)|UOWSTTI(%[3]s)|UOWLOGDA(%[2]s)|UOWLOGTI(%[3]s)|UOWSTATE(ACTIVE)",
				m.shown(behind), started.Format(time.DateOnly), started.Format("15.04.05"))
		}
		writeMultiObject(b, "AMQ8276I: Display Connection details.", fmt.Sprintf(
			"CONN(%016X)|EXTCONN(414D5143514D31202020202020202020)|TYPE(CONN)|PID(3079)|TID(%[1]d)|APPLDESC(IBM MQ Channel)|APPLTAG(orders)|APPLTYPE(USER)|"+
				"ASTATE(NONE)|CHANNEL(APP.SVRCONN)|CONNAME(192.0.2.2)|USERID(app)|URTYPE(QMGR)|QMURID(0.%[1]d)|%s", i+1, unit))
	}
}
