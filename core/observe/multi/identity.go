package multi

import (
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// identity distinguishes a log from other logs that have the same extent names. Its
// string form, the incarnation, is stored with each archived copy.
//
// MQ reports no identifier for a log. QMID identifies the queue manager, and mqhk itself
// records when the log was reverted to an older state by a cold start or a restored
// backup (see revert.go, and "Log identity" in docs/multiplatforms.md).
type identity struct {
	qmid           string // QMID
	directory      string // log directory without "active"; changes when the log is moved
	logStart       string // LOGSTRDA, LOGSTRTI and LOGSTRL; change at every restart
	inferredRevert string // first log start after a revert that only the manifests show
	recordedRevert string // when a run last detected a revert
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

// LogDirectory returns the log directory recorded in an incarnation, if any, and
// whether the incarnation is that of a Multiplatforms log.
func LogDirectory(incarnation string) (dir string, ok bool) {
	i := parseIdentity(incarnation)
	return i.directory, i != identity{}
}

// SameLog reports whether two incarnations describe the same Multiplatforms log.
// A restart, failover, upgrade or moved log directory makes no difference.
// If there is no evidence either way, same is true and known is false.
func SameLog(a, b string) (same, known bool) { return parseIdentity(a).sameLog(parseIdentity(b)) }

// ContinuesLog reports whether a later observation is known to show the same log
// as an earlier one. It accepts incarnations of every platform.
func ContinuesLog(earlier, later string) bool {
	a, b := parseIdentity(earlier), parseIdentity(later)
	same, known := a.sameLog(b)
	return earlier == later || same && known && !parseLogStart(b.logStart).contradicts(parseLogStart(a.logStart))
}

// SameStart reports whether two incarnations show the same log start, which
// rules out a cold start between them.
func SameStart(a, b string) bool {
	start := parseIdentity(a).logStart
	return start != "" && start == parseIdentity(b).logStart
}

func (i identity) sameLog(other identity) (same, known bool) {
	if i.recordedRevert != other.recordedRevert || i.predates(other.inferredRevert) || other.predates(i.inferredRevert) {
		return false, true
	}
	return i.sameManager(other)
}

// sameManager compares QMIDs. The other parts matter only if a QMID is missing.
func (i identity) sameManager(other identity) (same, known bool) {
	switch {
	case i.qmid != "" && other.qmid != "":
		return i.qmid == other.qmid, true
	case i.directory != "" && other.directory != "" && !mqini.SameLog(i.directory, other.directory):
		return false, true
	}
	return true, i.logStart != "" && i.logStart == other.logStart
}

// predates reports whether the identity was recorded before a revert at revertTime, which
// has the format inferredRevertLayout. It returns false if revertTime is empty. An
// identity without a log start counts as older than the revert.
func (i identity) predates(revertTime string) bool {
	return revertTime != "" && i.inferredRevert < revertTime && parseLogStart(i.logStart).at.Format(inferredRevertLayout) < revertTime
}

// inferredRevertLayout is the format of identity.inferredRevert. It sorts
// chronologically.
const inferredRevertLayout = "2006-01-02T15:04:05"

// readIdentity reads the QMID and the log start.
func (r *logReader) readIdentity() {
	day, _ := r.status.attribute("LOGSTRDA")
	clock, _ := r.status.attribute("LOGSTRTI")
	position, _ := r.status.attribute("LOGSTRL")
	r.identity.logStart = strings.Join(strings.Fields(day+" "+clock+" "+position), " ")
	if body, ok := r.Try(mq.MQSC, observe.QMIDQuery); ok {
		r.identity.qmid = observe.ParseQMID(body, r.Target.Name)
	}
	if r.identity.qmid == "" {
		r.notChecked("whether the queue manager was re-created: %s returned no QMID%s", observe.QMIDQuery, colonSuffix(r.FailureReasons(observe.QMIDQuery)))
	}
}

// newestQMID returns the most recently created QMID in the manifests.
func newestQMID(groups []copyGroup) string {
	newest := ""
	for _, group := range groups {
		if newest == "" || observe.CreationTime(group.qmid).After(observe.CreationTime(newest).Time) {
			newest = group.qmid
		}
	}
	return newest
}

// copyGroup holds the verified copies that have the same incarnation.
type copyGroup struct {
	identity
	start  logStart
	copies []recovery.Copy
}

func groupCopies(copies []recovery.Copy) []copyGroup {
	var groups []copyGroup
	index := make(map[string]int)
	for _, c := range copies {
		if !c.Verified {
			continue
		}
		i, ok := index[c.Incarnation]
		if !ok {
			i, index[c.Incarnation] = len(groups), len(groups)
			id := parseIdentity(c.Incarnation)
			groups = append(groups, copyGroup{identity: id, start: parseLogStart(id.logStart)})
		}
		groups[i].copies = append(groups[i].copies, c)
	}
	return groups
}
