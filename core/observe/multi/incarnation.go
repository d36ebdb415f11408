package multi

import (
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
)

// incarnation distinguishes a queue manager's log from other logs that have the same extent
// names. Its string form is stored in the manifest of each copy:
//
//	qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1; begun=2024-01-01 12.00.00 0:0:0:4820
//
// MQ reports no identifier for a log, so mqhk combines the QMID with timelines, as
// PostgreSQL does. A new timeline begins where a log diverges from what was seen or
// archived before: after a cold start, after a backup was restored, or on a cloned host.
// The extents before that point still belong to the earlier timeline, so their copies
// stay valid. A restart, failover, upgrade or moved log directory changes nothing.
//
// The QMID and the timelines together are the log's lineage. The agent stores it beside
// the log, and in the ledger with each recovery point.
type incarnation struct {
	qmid      string // the name and creation time of the queue manager
	directory string // the log directory without its subdirectory "active"
	logStart  string // LOGSTRDA, LOGSTRTI and LOGSTRL, which move forward at every restart
	started   string // STARTDA and STARTTI, which differ even for two starts from one backup
	timelines string // ID@FIRST-EXTENT, separated by commas, oldest first
}

// unknown stands for a QMID or a timeline that cannot be determined. It matches no copy.
const unknown = "unknown"

// incarnationField is one "key=value" part of an incarnation.
type incarnationField struct {
	key   string
	value *string
}

func (i *incarnation) fields() [5]incarnationField {
	return [...]incarnationField{{"qmid=", &i.qmid}, {"log=", &i.directory}, {"begun=", &i.logStart}, {"started=", &i.started}, {"timelines=", &i.timelines}}
}

// String formats the known parts.
func (i incarnation) String() string {
	var parts []string
	for _, f := range i.fields() {
		if *f.value != "" {
			parts = append(parts, f.key+*f.value)
		}
	}
	return strings.Join(parts, "; ")
}

func parseIncarnation(text string) incarnation {
	var i incarnation
	for part := range strings.SplitSeq(text, "; ") {
		for _, f := range i.fields() {
			if value, ok := strings.CutPrefix(part, f.key); ok {
				*f.value = value
			}
		}
	}
	return i
}

// lineage returns the parts that a restart or a move does not change, or "" if they are
// not known.
func (i incarnation) lineage() string {
	if i.qmid == unknown {
		return ""
	}
	return incarnation{qmid: i.qmid, timelines: i.timelines}.String()
}

// timeline is one element of incarnation.timelines.
type timeline struct {
	id    string // when the divergence was detected, in timelineLayout
	first int    // the number of its first extent
}

const timelineLayout = "2006-01-02T15:04:05.999999999Z"

func (t timeline) String() string { return t.id + "@" + mq.ExtentName(t.first) }

func (i incarnation) parseTimelines() []timeline {
	var list []timeline
	for text := range strings.SplitSeq(i.timelines, ",") {
		id, extent, _ := strings.Cut(text, "@")
		if _, first, err := mq.ParseExtent(extent); err == nil {
			list = append(list, timeline{id, first})
		}
	}
	return list
}

// timelineOf returns the timeline to which an extent belongs, or the zero timeline if the
// extent precedes every divergence.
func (i incarnation) timelineOf(number int) timeline {
	for _, t := range slices.Backward(i.parseTimelines()) {
		if mq.ExtentDistance(t.first, number) >= 0 {
			return t
		}
	}
	return timeline{}
}

// fork returns the incarnation with a new timeline, which replaces those that begin at or
// after its first extent.
func (i incarnation) fork(next timeline) incarnation {
	var kept []string
	for _, t := range i.parseTimelines() {
		if mq.ExtentDistance(t.first, next.first) > 0 {
			kept = append(kept, t.String())
		}
	}
	i.timelines = strings.Join(append(kept, next.String()), ",")
	return i
}

// divergedAt returns when the newest timeline began, or the zero time.
func (i incarnation) divergedAt() time.Time {
	var at time.Time
	for _, t := range i.parseTimelines() {
		at, _ = time.Parse(timelineLayout, t.id)
	}
	return at
}

// SameLog reports whether the named extent is the same in the logs that two incarnations
// describe.
func SameLog(a, b, extent string) recovery.Match {
	_, number, _ := mq.ParseExtent(extent)
	return parseIncarnation(a).sameLog(parseIncarnation(b), number)
}

// SameManager is like [SameLog], but ignores timelines.
func SameManager(a, b string) recovery.Match {
	return parseIncarnation(a).sameManager(parseIncarnation(b))
}

// ContinuesLog reports whether the incarnations from two observations are known to
// describe the same log, with no sign that it went back in between.
func ContinuesLog(earlier, later string) bool {
	if earlier == later {
		return true
	}
	before, after := parseIncarnation(earlier), parseIncarnation(later)
	logStartWentBack := parseLogStart(after.logStart).contradicts(parseLogStart(before.logStart))
	return before.sameManager(after) == recovery.Same && before.timelines == after.timelines && !logStartWentBack
}

// SameStart reports whether two incarnations show that the queue manager was not restarted
// between them.
func SameStart(a, b string) bool {
	x, y := parseIncarnation(a), parseIncarnation(b)
	return x.started != "" && x.started == y.started && x.logStart == y.logStart
}

func (i incarnation) sameLog(other incarnation, extentNumber int) recovery.Match {
	if i.timelines != other.timelines && i.timelineOf(extentNumber) != other.timelineOf(extentNumber) {
		return recovery.Different
	}
	return i.sameManager(other)
}

// sameManager reports whether both incarnations belong to the same queue manager. The QMIDs
// decide if both are known. Otherwise, different log directories show that the queue
// managers differ, and equal log starts show that they are the same.
func (i incarnation) sameManager(other incarnation) recovery.Match {
	switch {
	case i.qmid != "" && i.qmid == other.qmid:
		return recovery.Same
	case i.qmid != "" && other.qmid != "":
		return recovery.Different
	case i.directory != "" && other.directory != "" && !mqini.SameLog(i.directory, other.directory):
		return recovery.Different
	case i.logStart != "" && i.logStart == other.logStart:
		return recovery.Same
	}
	return recovery.Unknown
}

// startTime returns STARTDA and STARTTI as they were printed, or "".
func (r *logReader) startTime() string {
	date, _ := r.status.attribute("STARTDA")
	timeOfDay, _ := r.status.attribute("STARTTI")
	return strings.TrimSpace(date + " " + timeOfDay)
}

// readIncarnation reads the QMID and the log start.
func (r *logReader) readIncarnation() {
	date, _ := r.status.attribute("LOGSTRDA")
	timeOfDay, _ := r.status.attribute("LOGSTRTI")
	position, _ := r.status.attribute("LOGSTRL")
	r.incarnation.logStart = strings.Join(strings.Fields(date+" "+timeOfDay+" "+position), " ")
	r.incarnation.started = r.startTime()
	if body, ok := r.Try(mq.MQSC, queries.QMID); ok {
		r.incarnation.qmid = observe.ParseQMID(body, r.Target.Name)
		r.facts.Created = observe.CreationTime(r.incarnation.qmid)
	}
	if r.incarnation.qmid == "" {
		r.notChecked("whether the queue manager was re-created: %s returned no QMID%s", queries.QMID, colonSuffix(r.FailureReasons(queries.QMID)))
	}
}

// resolveLineage completes the incarnation with what the queue manager does not report: its
// timelines and, while it is stopped, its QMID. They come from the file beside the log or
// else from the ledger, and never from a store, which other queue managers may share. It
// then drops the recovery points that were observed in other logs.
func (r *logReader) resolveLineage() {
	switch lineage := r.knownLineage(); {
	case lineage != "":
		found := parseIncarnation(lineage)
		r.incarnation.qmid = found.qmid
		r.incarnation.timelines = found.timelines
	case !r.isRunning:
		if r.incarnation.qmid == "" {
			r.incarnation.qmid = unknown
		}
	default:
		r.distrustDivergedCopies()
	}
	r.AddRevert(r.incarnation.divergedAt()) // version 0.5.0 recorded a revert only there
	// A creation time in the future is ignored: it would hide all history.
	if created, _ := observe.CreationTime(r.incarnation.qmid).PastBounds(r.Observed); !created.After(r.Observed) {
		r.created = created
	}
	r.PastPoints = slices.DeleteFunc(r.PastPoints, func(past observe.PastPoint) bool {
		if past.Lineage == "" {
			return r.predatesLog(past.At)
		}
		return past.Lineage != r.incarnation.lineage()
	})
}

// knownLineage returns the latest recorded lineage of this queue manager, or "".
func (r *logReader) knownLineage() string {
	candidates := []string{r.Lineage}
	for _, past := range slices.Backward(r.PastPoints) {
		candidates = append(candidates, past.Lineage)
	}
	for _, lineage := range candidates {
		if lineage != "" && (r.incarnation.qmid == "" || r.incarnation.qmid == parseIncarnation(lineage).qmid) {
			return lineage
		}
	}
	return ""
}

// distrustDivergedCopies handles a log whose lineage is lost. If the copies show that it
// has diverged, it could be on any of their timelines, so only the copies from before the
// first divergence can be used.
func (r *logReader) distrustDivergedCopies() {
	for _, c := range r.Copies {
		other := parseIncarnation(c.Incarnation)
		if list := other.parseTimelines(); len(list) > 0 && other.qmid == r.incarnation.qmid && r.incarnation.timelineOf(list[0].first).id == "" {
			r.incarnation = r.incarnation.fork(timeline{unknown, list[0].first})
		}
	}
}

// predatesLog reports whether a time is before the creation or the last divergence of
// this log.
func (r *logReader) predatesLog(at time.Time) bool {
	return r.beforeCreation(at) || at.Before(r.incarnation.divergedAt())
}

// beforeCreation reports whether a time is before the creation of this log.
func (r *logReader) beforeCreation(at time.Time) bool {
	return at.Before(r.created)
}
