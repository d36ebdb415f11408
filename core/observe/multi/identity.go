package multi

import (
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// identity distinguishes a queue manager's log from other logs that have the same extent
// names. Its string form is called the incarnation, for example:
//
//	qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1; begun=2024-01-01 12.00.00 0:0:0:4820
//
// The incarnation is stored in the manifest (the metadata) of each archived copy.
//
// MQ reports no identifier for a log, so the identity combines the queue manager's ID
// with the time of the last revert. A revert returns the log to an older state, after
// which extent names are used again. It is caused by a restored backup or by a cold
// start, that is, a start with a new, empty log. A restart, failover, upgrade or moved log
// directory does not invalidate copies. See revert.go.
type identity struct {
	// qmid is the attribute QMID: the name and creation time of the queue manager.
	qmid string
	// directory is the log directory without its subdirectory "active". It changes when
	// the log is moved.
	directory string
	// logStart is the date, time and position of a log record, from the status attributes
	// LOGSTRDA, LOGSTRTI and LOGSTRL. It moves forward at every restart.
	logStart string
	// inferredRevert dates a revert that no run recorded, but that a comparison of the
	// archived copies reveals. It is the time of the first log start after that revert,
	// or empty.
	inferredRevert string
	// recordedRevert is the time at which a run last detected a revert, or empty.
	recordedRevert string
}

// identityField is one "key=value" part of an incarnation.
type identityField struct {
	key   string
	value *string
}

// fields returns the parts with their keys. The keys are stored in manifests and cannot
// change, so some differ from the field names.
func (i *identity) fields() [5]identityField {
	return [...]identityField{{"qmid=", &i.qmid}, {"log=", &i.directory}, {"begun=", &i.logStart}, {"since=", &i.inferredRevert}, {"life=", &i.recordedRevert}}
}

// String formats the known parts as an incarnation.
func (i identity) String() string {
	var parts []string
	for _, f := range i.fields() {
		if *f.value != "" {
			parts = append(parts, f.key+*f.value)
		}
	}
	return strings.Join(parts, "; ")
}

func parseIdentity(incarnation string) identity {
	var i identity
	for part := range strings.SplitSeq(incarnation, "; ") {
		for _, f := range i.fields() {
			if value, ok := strings.CutPrefix(part, f.key); ok {
				*f.value = value
			}
		}
	}
	return i
}

// LogDirectory returns the log directory recorded in an incarnation, or "".
func LogDirectory(incarnation string) string { return parseIdentity(incarnation).directory }

// SameLog reports whether two incarnations describe the same Multiplatforms log.
// A restart, failover, upgrade or moved log directory makes no difference.
// If there is no evidence either way, same is true and known is false.
func SameLog(a, b string) (same, known bool) { return parseIdentity(a).sameLog(parseIdentity(b)) }

// ContinuesLog reports whether the incarnations from two observations are known to
// describe the same log, with no sign that it went back in between.
func ContinuesLog(earlier, later string) bool {
	if earlier == later {
		return true
	}
	before, after := parseIdentity(earlier), parseIdentity(later)
	same, known := before.sameLog(after)
	logStartWentBack := parseLogStart(after.logStart).contradicts(parseLogStart(before.logStart))
	return same && known && !logStartWentBack
}

// SameStart reports whether two incarnations show the same log start, which
// rules out a cold start between them.
func SameStart(a, b string) bool {
	start := parseIdentity(a).logStart
	return start != "" && start == parseIdentity(b).logStart
}

// sameLog implements [SameLog]. Two logs are the same if no revert separates them and
// they belong to the same queue manager.
func (i identity) sameLog(other identity) (same, known bool) {
	if i.recordedRevert != other.recordedRevert || i.predates(other.inferredRevert) || other.predates(i.inferredRevert) {
		return false, true
	}
	return i.sameManager(other)
}

// sameManager reports whether both identities belong to the same queue manager. The QMIDs
// decide if both are known. Otherwise, different log directories show that the queue
// managers differ, and equal log starts show that they are the same. Without either, same
// is true and known is false.
func (i identity) sameManager(other identity) (same, known bool) {
	switch {
	case i.qmid != "" && other.qmid != "":
		return i.qmid == other.qmid, true
	case i.directory != "" && other.directory != "" && !mqini.SameLog(i.directory, other.directory):
		return false, true
	}
	return true, i.logStart != "" && i.logStart == other.logStart
}

// predates reports whether the identity belongs to the log as it was before the revert at
// revertTime, which is the inferredRevert of another identity. It returns false if
// revertTime is empty. An identity without a log start counts as older than the revert.
func (i identity) predates(revertTime string) bool {
	if revertTime == "" || i.inferredRevert >= revertTime { // no revert, or i already includes it
		return false
	}
	return parseLogStart(i.logStart).at.Format(inferredRevertLayout) < revertTime
}

// inferredRevertLayout is the format of identity.inferredRevert. Times in this format can
// be compared as strings.
const inferredRevertLayout = "2006-01-02T15:04:05"

// readIdentity reads the QMID and the log start.
func (r *logReader) readIdentity() {
	date, _ := r.status.attribute("LOGSTRDA")
	timeOfDay, _ := r.status.attribute("LOGSTRTI")
	position, _ := r.status.attribute("LOGSTRL")
	r.identity.logStart = strings.Join(strings.Fields(date+" "+timeOfDay+" "+position), " ")
	if body, ok := r.Try(mq.MQSC, observe.QMIDQuery); ok {
		r.identity.qmid = observe.ParseQMID(body, r.Target.Name)
	}
	if r.identity.qmid == "" {
		r.notChecked("whether the queue manager was re-created: %s returned no QMID%s", observe.QMIDQuery, colonSuffix(r.FailureReasons(observe.QMIDQuery)))
	}
}
