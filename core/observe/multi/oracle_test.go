package multi_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// none is the value of an optional extent index that is not set.
const none = -1

// logModel is the true state of a log. It answers the observer's queries and is also the
// oracle. It identifies extents by an index that starts at 0. Responses show extent
// numbers instead, which start at base and wrap around from 9999999 to 0.
//
// Besides restart and media recovery, three things can require an extent. An operator
// declares them:
//
//   - A data backup needs all extents from a given one on, to be rolled forward.
//   - A backup queue manager needs all extents after the last one that it has replayed.
//   - A hold keeps all extents from a given one on.
type logModel struct {
	base         int // extent number of index 0
	first        int // oldest extent on disk
	current      int // extent being written
	restart      int // restart point: the oldest extent that a restart needs
	media        int // media recovery point: the oldest extent that media recovery needs
	preformatted int // number of empty extents after the current one
	reuseFiles   int // number of spare files (Rnnnnnnn.LOG) that MQ keeps for reuse

	missing  map[int]bool   // extents from first on that are not on disk
	abnormal map[int]string // "size time owner mode" of extents with a wrong size, owner or file type
	stored   map[int]bool   // extents that have a copy in a store
	otherLog map[int]bool   // extents whose name is also that of a copy from an earlier log

	backup   int // first extent that a data backup needs, or none
	held     int // first extent that an operator holds, or none
	replayed int // last extent that a backup queue manager has replayed, or none

	// management is the setting LogManagement. With "Manual", mqhk deletes extents. With
	// "Automatic" and "Archive" MQ does, in the latter case only once they are archived.
	management       string
	oldestUnarchived int // oldest extent waiting to be archived (ARCHLOG), or none

	isRunning      bool          // if false, this host is the standby
	hasStatus      bool          // DISPLAY QMSTATUS responds; if not, the recovery points come from the error log
	loggedPointAge time.Duration // age of the recovery points in the error log
	uptime         time.Duration // time since the queue manager started

	// The observer sends DISPLAY QMSTATUS twice. In the second response, the current
	// extent and both recovery points have moved by this many extents; negative is back.
	moved       int
	statusCalls int
}

var modelNow = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

// drawLogModel generates a random log. Its extents may be archived, already deleted, lost
// or abnormal, and its host may be the active one or the standby.
func drawLogModel(t *rapid.T) *logModel {
	// draw returns a uniformly distributed number from low to high, inclusive.
	draw := func(low, high int, label string) int {
		return low + int(uniform(rapid.Uint64().Draw(t, label))%uint64(high-low+1))
	}
	m := &logModel{
		missing:          map[int]bool{},
		abnormal:         map[int]string{},
		stored:           map[int]bool{},
		otherLog:         map[int]bool{},
		backup:           none,
		held:             none,
		replayed:         none,
		oldestUnarchived: none,
		management:       "Manual",
		isRunning:        true,
		hasStatus:        true,
	}
	m.base = draw(0, 9_999_999, "base")
	if draw(0, 1, "near the wrap") == 1 {
		m.base = 9_999_999 - draw(0, 60, "distance to the wrap")
	}
	m.current = draw(0, 60, "written")
	m.restart = draw(max(0, m.current-25), m.current, "restart")
	m.media = draw(max(0, m.current-50), m.current, "media")
	m.first = draw(0, min(m.current, min(m.restart, m.media)+5), "pruned")
	m.preformatted, m.reuseFiles = draw(0, 3, "ahead"), draw(0, 3, "reuse")
	for i := range m.current {
		// Half of the extents have a copy, and more of those that are already deleted.
		if draw(0, 9, "stored") < 5 || i < m.first && draw(0, 9, "stored too") < 8 {
			m.stored[i] = true
		}
		if draw(0, 19, "of another log") == 0 {
			m.otherLog[i] = true
		}
	}
	switch draw(0, 9, "damage") {
	case 0:
		m.missing[draw(0, m.current, "missing")] = true
	case 1:
		m.abnormal[draw(0, m.current, "wrong size")] = "4096 2026-05-27T20:00:00Z mqm:mqm -rw-rw----"
	case 2:
		m.abnormal[draw(0, m.current, "other owner")] = "16785408 2026-05-27T20:00:00Z root:root -rw-rw----"
	case 3:
		m.abnormal[draw(0, m.current, "link")] = "16785408 2026-05-27T20:00:00Z mqm:mqm lrwxrwxrwx"
	}
	switch draw(0, 7, "management") {
	case 0:
		m.management = "Automatic"
	case 1:
		m.management, m.oldestUnarchived = "Archive", draw(m.first-1, m.current, "waiting")
	}
	if held := draw(m.first, m.current, "held"); draw(0, 7, "hold") == 0 && m.isIntact(held) {
		m.held = held
	}
	if m.current > 0 && draw(0, 7, "replayed") == 0 {
		m.replayed = draw(min(max(0, m.first-3), m.current-1), m.current-1, "last replayed")
	}
	switch draw(0, 11, "special case") {
	case 0:
		m.isRunning = false
	case 1, 2:
		m.hasStatus, m.loggedPointAge, m.uptime = false, time.Duration(draw(0, 30, "age"))*time.Hour, time.Duration(draw(0, 30, "started"))*time.Hour
	case 3:
		m.moved = draw(-3, 3, "moved")
	case 4:
		m.backup = draw(0, m.current, "backup extent")
	}
	return m
}

// name returns the file name of the extent with index i.
func (m *logModel) name(i int) string { return mq.ExtentName(m.base + i) }

// Query implements mq.Querier. The query constants are in fakehost_test.go.
func (m *logModel) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	response := mq.Response{At: modelNow}
	text := ""
	switch q.String() {
	case qmstatus:
		if !m.isRunning {
			return response, &mq.QueryError{Query: q, Body: []byte("AMQ8146E: not available\n")}
		}
		if !m.hasStatus {
			return response, &mq.NoResponseError{Query: q}
		}
		moved := 0
		if m.statusCalls++; m.statusCalls > 1 {
			moved = m.moved
		}
		text = fmt.Sprintf(statusText, m.name(m.current+moved), m.name(m.media+moved), m.name(m.restart+moved))
		if m.oldestUnarchived >= 0 {
			text = strings.Replace(text, "ARCHLOG( )", "ARCHLOG("+m.name(m.oldestUnarchived)+")", 1)
		}
	case qmid:
		text = "QMNAME(QM1) QMID(QM1_2024-01-01_12.00.00)\n"
	case dspmq:
		text = "QMNAME(QM1) STATUS(Running)\n"
		if !m.isRunning {
			text = "QMNAME(QM1) STATUS(Running as standby)\n"
		}
	case mqsini:
		text = mqsText
	case qmini:
		text = strings.Replace(iniText, "   LogBufferPages", "   LogManagement="+m.management+"\n   LogBufferPages", 1)
	case activeDir:
		text = m.listing()
	case parentDir:
		text = "active 4096 - mqm:mqm drwxrws---\namqhlctl.lfh 4096\n"
	case errorLog:
		text = m.errorLog()
	case manifests:
		text = m.manifests()
	case notes:
		text = "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n"
		if m.backup >= 0 {
			text += "1,2026-05-20T18:00:00Z,data-backup,," + m.name(m.backup) + ",,\n"
		}
		if m.replayed >= 0 {
			text += "2,2026-05-20T18:00:00Z,replayed,," + m.name(m.replayed) + ",,\n"
		}
	case holds:
		if m.held >= 0 {
			text = "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-27T08:00:00Z,,," + m.name(m.held) + ",case 4711\n"
		}
	default:
		if !q.Language.ServedByAgent() {
			return response, &mq.NoResponseError{Query: q}
		}
	}
	response.Body = []byte(text)
	return response, nil
}

func (m *logModel) listing() string {
	var lines []string
	for i := m.first; i <= m.current+m.preformatted; i++ {
		switch abnormal, ok := m.abnormal[i]; {
		case m.missing[i]:
		case ok:
			lines = append(lines, m.name(i)+" "+abnormal+"\n")
		default:
			lines = append(lines, fileLine(m.name(i)))
		}
	}
	for i := range m.reuseFiles {
		lines = append(lines, fileLine("R"+strings.TrimPrefix(m.name(m.first+i), "S")))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// errorLog returns an error log with both recovery points and the start of the queue
// manager, oldest message first.
func (m *logModel) errorLog() string {
	header := func(at time.Time) string {
		return at.Format("01/02/2006 03:04:05 PM") + " - Process(1.1) User(mqm) Program(amqzmuc0)\n                    Host(h) Installation(Installation1)\n                    VRMF(9.1.0.0) QMgr(QM1)\n                    Time(" + at.Format("2006-01-02T15:04:05.000Z") + ")\n\n"
	}
	record := func(at time.Time, text string) string {
		return header(at) + text + "\n\nEXPLANATION:\nx\nACTION:\nNone.\n----- amqzmuc0.c : 1 ----------------------------------------------------------\n"
	}
	pointRecords := record(modelNow.Add(-m.loggedPointAge), "AMQ7467I: The oldest log file required to start queue manager QM1 is\n"+m.name(m.restart)+".") +
		record(modelNow.Add(-m.loggedPointAge), "AMQ7468I: The oldest log file required to perform media recovery of queue\nmanager QM1 is "+m.name(m.media)+".")
	start := record(modelNow.Add(-m.uptime), "AMQ8003I: IBM MQ queue manager QM1 started using V9.1.0.0.")
	if m.uptime > m.loggedPointAge {
		return start + pointRecords
	}
	return pointRecords + start
}

// manifests returns the list of archived copies. The copies from an earlier log have an
// older QMID (queue manager ID).
func (m *logModel) manifests() string {
	var b strings.Builder
	b.WriteString(manifestColumns)
	row := func(i int, incarnation string) {
		fmt.Fprintf(&b, "vault,QM1,,%s,,,,,16785408,6f1e,YES,%s\n", m.name(i), incarnation)
	}
	for _, i := range slices.Sorted(maps.Keys(m.stored)) {
		row(i, "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1")
	}
	for _, i := range slices.Sorted(maps.Keys(m.otherLog)) {
		row(i, "qmid=QM1_2020-01-01_12.00.00; log=/var/mqm/log/QM1")
	}
	return b.String()
}

// isIntact reports whether an extent is on disk and usable by the queue manager.
func (m *logModel) isIntact(i int) bool {
	_, abnormal := m.abnormal[i]
	return i >= m.first && !m.missing[i] && !abnormal
}

// isSymlink reports whether a symbolic link has taken the place of an extent.
func (m *logModel) isSymlink(i int) bool { return strings.HasPrefix(m.abnormalMode(i), "l") }

// isPrunable reports whether any deletion is allowed: the recovery points are up to date,
// the queue manager runs on this host, and all required extents exist.
func (m *logModel) isPrunable(strategy recovery.Strategy) bool {
	// Recovery points in the error log are stale after a day or after a restart.
	stale := !m.hasStatus && (m.loggedPointAge > 24*time.Hour || m.uptime <= m.loggedPointAge)
	newest := m.current
	newestMissing := m.missing[newest] || m.isSymlink(newest)
	if !m.hasStatus && newestMissing && m.preformatted == 0 && max(m.restart, m.media) < newest {
		newest-- // without the status, this looks like a log that ends one extent earlier
	}
	if !m.isRunning || m.moved < 0 || stale || !m.isIntact(newest) {
		return false
	}
	onDisk := m.oldestRequiredOnDisk(strategy)
	for i := m.oldestNeeded(); i <= newest; i++ {
		copyIsEnough := i < onDisk && m.stored[i] && !m.isSymlink(i)
		if !m.isIntact(i) && !copyIsEnough {
			return false
		}
	}
	return true
}

// oldestRequiredOnDisk returns the oldest extent that the strategy requires on disk.
// Older extents that a recovery needs may be in a store instead.
func (m *logModel) oldestRequiredOnDisk(strategy recovery.Strategy) int {
	onDisk := m.restart
	if strategy == recovery.Conservative { // aggressive works as fast-startup
		onDisk = min(onDisk, m.media)
	}
	if m.replayed >= 0 {
		onDisk = min(onDisk, m.replayed+1)
	}
	return onDisk
}

// abnormalMode returns the file mode of an abnormal extent, such as "lrwxrwxrwx" for a
// link, or "" for any other extent.
func (m *logModel) abnormalMode(i int) string {
	fields := strings.Fields(m.abnormal[i])
	if len(fields) == 0 || i < m.first {
		return ""
	}
	return fields[len(fields)-1]
}

// oldestNeeded returns the oldest extent that any recovery reads.
func (m *logModel) oldestNeeded() int {
	oldest := min(m.restart, m.media)
	if m.backup >= 0 {
		oldest = min(oldest, m.backup)
	}
	if m.replayed >= 0 {
		oldest = min(oldest, m.replayed+1)
	}
	return oldest
}

// TestExtentsAgainstOracle compares the verdicts for random logs with the oracle. No
// required extent may be deleted, and at least 95% of the eligible ones must be. If the
// queue manager removes extents itself, those needed by a data backup, a backup queue
// manager or a hold must be archived. Adding a constant to all extent numbers must not
// change the verdicts.
func TestExtentsAgainstOracle(t *testing.T) {
	totalDeleted, totalEligible := 0, 0
	property := func(t *rapid.T) {
		m := drawLogModel(t)
		rule := recovery.RetentionRule{
			Strategy:      rapid.SampledFrom([]recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive}).Draw(t, "strategy"),
			Unsaved:       rapid.SampledFrom([]recovery.Unsaved{recovery.SaveUnsaved, recovery.DeleteUnsaved}).Draw(t, "unsaved"),
			TrustErrorLog: rapid.Bool().Draw(t, "trust"),
		}
		verdicts := m.decide(t, rule)
		deleted, eligible := m.check(t, verdicts, rule)
		totalDeleted, totalEligible = totalDeleted+deleted, totalEligible+eligible
		shifted := *m
		shifted.base, shifted.statusCalls = (m.base+rapid.IntRange(0, 9_999_999).Draw(t, "shift"))%10_000_000, 0
		if got := shifted.decide(t, rule); !slices.Equal(got, verdicts) {
			t.Fatalf("verdicts with shifted numbers: %v, want %v", got, verdicts)
		}
	}
	const normalRuns, nightlyRuns = 300, 3000
	testrun.Checks(t, normalRuns, nightlyRuns)
	rapid.Check(t, property)
	t.Logf("deleted %d of %d eligible extents", totalDeleted, totalEligible)
	if totalDeleted*100 < totalEligible*95 {
		t.Errorf("deleted only %d of %d eligible extents", totalDeleted, totalEligible)
	}
}

// decide runs the code under test. It returns the verdict for each extent up to the
// current one, by index.
func (m *logModel) decide(t *rapid.T, rule recovery.RetentionRule) []recovery.VerdictKind {
	facts, err := multi.ReadExtents(t.Context(), m, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
	if err != nil {
		t.Fatal(err)
	}
	manager := recovery.Decide([]recovery.Inventory{facts.Inventory}, rule).Managers[0]
	kinds := make([]recovery.VerdictKind, m.current+1)
	for i, s := range manager.Inventory.Segments {
		_, number, err := mq.ParseExtent(s.ID.Name)
		if err != nil {
			t.Fatal(err)
		}
		index := mq.ExtentDistance(m.base, number)
		switch kind := manager.Verdicts[i].Kind; {
		case index >= 0 && index <= m.current:
			kinds[index] = kind
		case kind.Deletes():
			t.Fatalf("deleted %s, which is not an extent of the log", s.ID)
		}
	}
	return kinds
}

// check compares the verdicts with the model. It returns the numbers of deleted and
// eligible extents.
func (m *logModel) check(t *rapid.T, verdicts []recovery.VerdictKind, rule recovery.RetentionRule) (deleted, eligible int) {
	if m.management != "Manual" && m.moved > 0 { // MQ may have removed what the second response no longer needs
		later := *m
		later.restart = min(m.restart+m.moved, m.current)
		later.media = min(m.media+m.moved, m.current)
		m = &later
	}
	prunable := m.isPrunable(rule.Strategy) && (m.hasStatus || rule.TrustErrorLog)
	if m.management != "Manual" {
		m.checkManaged(t, verdicts, prunable)
		return 0, 0
	}
	onDisk := m.oldestRequiredOnDisk(rule.Strategy)
	if m.held >= 0 {
		onDisk = min(onDisk, m.held)
	}
	// Extents are deleted oldest first, so one that belongs to another user blocks all
	// newer ones.
	blocked := false
	for i, kind := range verdicts {
		exists := i >= m.first && !m.missing[i]
		hasOtherOwner := exists && strings.Contains(m.abnormal[i], "root")
		hasWrongSize := exists && strings.HasPrefix(m.abnormal[i], "4096 ")
		isEligible := prunable && exists && i < onDisk && !blocked && !m.isSymlink(i)
		if hasOtherOwner {
			isEligible, blocked = false, blocked || i < onDisk
		}
		if hasWrongSize && i < m.oldestNeeded() {
			isEligible = false // an unneeded file of the wrong size is not part of the log
		}
		if isEligible {
			eligible++
		}
		if !kind.Deletes() {
			continue
		}
		deleted++
		switch {
		case !isEligible:
			t.Fatalf("%s is deleted (%s): current %s, restart %s, media %s, oldest %s, %+v", m.name(i), kind, m.name(m.current), m.name(m.restart), m.name(m.media), m.name(m.oldestNeeded()), m)
		case i >= m.oldestNeeded() && kind == recovery.Delete && !m.stored[i]:
			t.Fatalf("%s is needed for recovery but deleted without a copy", m.name(i))
		case rule.Unsaved == recovery.SaveUnsaved && kind == recovery.Delete && !m.stored[i]:
			t.Fatalf("%s is deleted without being saved", m.name(i))
		}
	}
	return deleted, eligible
}

// checkManaged checks the verdicts for a queue manager that removes extents itself. None
// may be deleted. An extent must be archived if MQ is waiting for that, or if it has no
// copy and a data backup, a backup queue manager or a hold needs it.
func (m *logModel) checkManaged(t *rapid.T, verdicts []recovery.VerdictKind, prunable bool) {
	firstIncomplete := m.current // the oldest extent that may still be being written
	if !m.hasStatus {            // the error log does not name the current extent
		firstIncomplete = m.restart
	}
	atOrAfter := func(i, start int) bool { return start >= 0 && i >= start }
	for i, kind := range verdicts {
		// An extent that a backup queue manager or a hold retains is copied. MQ is not
		// told that it is archived, because MQ would then remove it. Once such an extent
		// has a copy, there is nothing left to do.
		retained := m.replayed >= 0 && i > m.replayed || atOrAfter(i, m.held)
		isUnarchived := m.hasStatus && m.management == "Archive" && atOrAfter(i, m.oldestUnarchived) && i < m.current
		mqWaits := isUnarchived && !(retained && m.stored[i])
		operatorNeeds := i < firstIncomplete && !m.stored[i] && (atOrAfter(i, m.backup) || retained)
		want := prunable && m.isIntact(i) && (mqWaits || operatorNeeds)
		if kind.Deletes() || (kind == recovery.Archive) != want {
			t.Fatalf("%s: verdict %s, want archived: %t (waiting %t, operator needs it %t): %+v", m.name(i), kind, want, mqWaits, operatorNeeds, m)
		}
	}
}

// uniform scrambles x with the hash function splitmix64. The library rapid favours small
// numbers; the scrambled ones are evenly distributed.
func uniform(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
