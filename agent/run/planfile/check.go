package planfile

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Reason is why a saved plan is rejected.
type Reason string

// The reasons.
const (
	TooOld                Reason = "too-old"                  // it has expired, or was made in the future
	TargetUnknown         Reason = "target-unknown"           // the target is not configured, or cannot be observed
	PolicyDiffers         Reason = "policy-differs"           // the policy has changed
	PluginDiffers         Reason = "plugin-differs"           // the plugin's name, version, binary or script has changed
	IncarnationChanged    Reason = "incarnation-changed"      // the queue manager or its journal was re-created
	RecoveryPointWentBack Reason = "recovery-point-went-back" // a recovery point moved backwards, or may have
	SegmentMissing        Reason = "segment-missing"          // a segment in the plan no longer exists
	SegmentChanged        Reason = "segment-changed"          // a segment in the plan was modified or replaced
	CommandOutdated       Reason = "command-outdated"         // the plugin no longer plans one of its commands or documents
	DirectoryChanged      Reason = "directory-changed"        // a directory in the plan was replaced
)

// RejectedError reports why a saved plan is not applied to a target.
type RejectedError struct {
	Reason      Reason
	Task        string // as "POLICY/TASK on TARGET"
	Explanation string // the details, including the names and times that differ
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("saved plan rejected (%s): %s: %s", e.Reason, e.Task, e.Explanation)
}

// MaxAge is how long a plan may wait for approval.
const MaxAge = 24 * time.Hour

// maxClockSkew is how far this host's clock may lag the planning host's.
const maxClockSkew = time.Minute

// State is the current state that a saved plan is checked against.
type State struct {
	PolicyDigest string
	Plugin       record.Plugin
	ScriptSHA256 string
	Inventories  []recovery.Inventory // from a fresh snapshot of the target
	// Incarnations decides whether a log is still the one for which the plan was made.
	Incarnations    platform.IncarnationComparer
	StablePositions bool // see [platform.Traits]
}

// Check returns a [*RejectedError] with the first reason why a task of the plan must not
// be applied now, or nil. Recovery points that have moved forward are accepted. Anything
// that cannot be compared counts as changed.
func (p Plan) Check(now time.Time, saved Task, current State) error {
	switch age := now.Sub(p.Created); {
	case age > MaxAge:
		return saved.Reject(TooOld, "it was made at %s, and is valid for %s", p.Created.Format(time.RFC3339), MaxAge)
	case !p.Expires.IsZero() && now.After(p.Expires):
		return saved.Reject(TooOld, "it expired at %s; run `mqhk run`, and then save a new plan", p.Expires.Format(time.RFC3339))
	case age < -maxClockSkew:
		return saved.Reject(TooOld, "it was made at %s, but this host's clock shows %s", p.Created.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case saved.PolicyDigest != current.PolicyDigest:
		return saved.Reject(PolicyDiffers, "the policy has changed: its digest was %s and is now %s", saved.PolicyDigest, current.PolicyDigest)
	case saved.Plugin != current.Plugin || saved.Plugin.SHA256 == "":
		return saved.Reject(PluginDiffers, "it was planned by %s, but the plugin is now %s", describePlugin(saved.Plugin), describePlugin(current.Plugin))
	case saved.ScriptSHA256 != current.ScriptSHA256:
		return saved.Reject(PluginDiffers, "its script has changed: the SHA-256 was %s and is now %s", saved.ScriptSHA256, current.ScriptSHA256)
	}
	existing := make(map[recovery.SegmentID][]recovery.Segment) // in the logs that were compared
	for _, log := range saved.Logs {
		found := slices.DeleteFunc(slices.Clone(current.Inventories), func(inv recovery.Inventory) bool { return inv.QueueManager != log.QueueManager })
		if len(found) != 1 {
			return saved.Reject(TargetUnknown, "there is no current data for queue manager %s", log.QueueManager)
		}
		inv := found[0]
		if log.Incarnation == "" || !current.Incarnations.ContinuesLog(log.Incarnation, inv.Incarnation) {
			return saved.Reject(IncarnationChanged, "%s was %q and is now %q", log.QueueManager, log.Incarnation, inv.Incarnation)
		}
		if why := log.regression(inv, current.StablePositions); why != "" {
			return saved.Reject(RecoveryPointWentBack, "%s: %s", log.QueueManager, why)
		}
		for _, s := range inv.Segments {
			if s.State != recovery.Absent {
				existing[s.ID] = append(existing[s.ID], s)
			}
		}
	}
	for _, a := range saved.Actions {
		switch found := existing[a.Segment]; {
		case a.Kind != sdk.KindArchive && a.Kind != sdk.KindMarkArchived && a.Kind != sdk.KindDelete:
		case len(found) == 0:
			return saved.Reject(SegmentMissing, "%s is no longer on the system", a.Segment)
		case len(found) > 1:
			return saved.Reject(SegmentChanged, "%s is listed twice", a.Segment)
		case a.Fingerprint == "" || found[0].Fingerprint != a.Fingerprint:
			return saved.Reject(SegmentChanged, "%s was %q and is now %q", a.Segment, a.Fingerprint, found[0].Fingerprint)
		}
	}
	for _, m := range saved.Marks { // one that is gone needs no removal
		if slices.ContainsFunc(existing[m.Segment], func(s recovery.Segment) bool { return !m.isOn(s) }) {
			return saved.Reject(SegmentChanged, "%s was modified or replaced after the plan was made", m.Segment)
		}
	}
	return nil
}

// Mark names a segment that the apply may remove after the saved actions, if a new plan and the guard
// allow that. A name alone could be that of another segment, because names are reused and logs are
// restored. [Plan.Check] therefore requires the same incarnation, recovery points that have not gone
// back, and that each marked segment is unchanged or has only grown.
type Mark struct {
	Segment recovery.SegmentID `json:"segment"`
	Removal record.Removal     `json:"removal"` // for the reviewer
	Opened  string             `json:"opened,omitzero"`
	// Fingerprint is empty for the segment that was being written.
	Fingerprint string `json:"fingerprint,omitzero"`
}

// NewMark returns the mark on a segment.
func NewMark(s recovery.Segment, removal record.Removal) Mark {
	m := Mark{Segment: s.ID, Removal: removal, Opened: s.Opened}
	if s.State != recovery.Current {
		m.Fingerprint = s.Fingerprint
	}
	return m
}

func (m Mark) isOn(s recovery.Segment) bool {
	return s.ID == m.Segment && s.Opened == m.Opened && (m.Fingerprint == "" || s.Fingerprint == m.Fingerprint)
}

// Marked returns a function that reports whether the task has marked a segment of the present log.
func (t Task) Marked() func(recovery.Segment) bool {
	marks := make(map[recovery.SegmentID]Mark, len(t.Marks))
	for _, m := range t.Marks {
		marks[m.Segment] = m
	}
	return func(s recovery.Segment) bool {
		m, ok := marks[s.ID]
		return ok && m.isOn(s)
	}
}

// Reject returns a [*RejectedError] for the task.
func (t Task) Reject(reason Reason, format string, args ...any) error {
	return &RejectedError{reason, t.String(), fmt.Sprintf(format, args...)}
}

func describePlugin(p record.Plugin) string {
	return fmt.Sprintf("%s %s (SHA-256 %s)", p.Name, p.Version, p.SHA256)
}

// Log is the state of a queue manager's log when the plan was made. If one of its recovery
// points moves back, the segments that the plan deletes may be needed again.
type Log struct {
	QueueManager string  `json:"queue_manager"`
	Incarnation  string  `json:"incarnation"` // changes if the log is re-created
	Points       []Point `json:"points"`
	// Segments names the segments from the oldest point onwards, oldest first. A missing
	// segment whose name is unknown is "".
	Segments []string `json:"segments"`
}

// Point is a recovery point, and the index of its segment in a list: Log.Segments for a
// saved point, and the result of writtenSegments for a current one.
type Point struct {
	recovery.RequiredRange
	Index int `json:"index"`
}

// NewLog returns the state that a plan saves for one queue manager.
func NewLog(inv recovery.Inventory) Log {
	written := writtenSegments(inv.Segments)
	l := Log{QueueManager: inv.QueueManager, Incarnation: inv.Incarnation, Points: recoveryPoints(inv, written)}
	oldest := len(written)
	if len(l.Points) > 0 {
		oldest = max(l.Points[0].Index, 0)
	}
	for i := range l.Points {
		l.Points[i].Index -= oldest
	}
	for _, s := range written[oldest:] {
		l.Segments = append(l.Segments, segmentName(s.ID))
	}
	return l
}

// recoveryPoints returns the queue manager's own recovery points, oldest first. These only
// move forward, whereas holds, notes and units of work come and go.
func recoveryPoints(inv recovery.Inventory, written []recovery.Segment) (points []Point) {
	for _, r := range inv.Required {
		if slices.Contains([]recovery.RangeKind{recovery.Restart, recovery.Media, recovery.Published, recovery.PageSet, recovery.Structure}, r.Kind) {
			points = append(points, Point{r, segmentIndex(written, r)})
		}
	}
	slices.SortStableFunc(points, func(a, b Point) int { return a.Index - b.Index })
	return points
}

// regression returns a message if a current recovery point is older than the saved one or
// cannot be compared with it. Otherwise it returns "".
//
// It is stricter than recovery.MovedBack, which ignores points whose segments no longer
// exist. That is sufficient for two snapshots of one run, but hours can pass before a
// plan is approved. Every saved kind of point must therefore still be known, and must be
// shown not to have moved back.
func (l Log) regression(current recovery.Inventory, stablePositions bool) string {
	var earlier recovery.Inventory
	for _, point := range l.Points {
		earlier.Required = append(earlier.Required, point.RequiredRange)
	}
	if stablePositions {
		return snapshot.RestartRegression(earlier, current)
	}
	if why := recovery.MovedBack(earlier, current); why != "" {
		return why
	}
	segments := writtenSegments(current.Segments)
	points := recoveryPoints(current, segments)
	for i, saved := range l.Points {
		isSameKind := func(p Point) bool { return p.Kind == saved.Kind }
		switch k := slices.IndexFunc(points, isSameKind); {
		case slices.ContainsFunc(l.Points[:i], isSameKind): // only the oldest of a kind counts
		case k < 0:
			return fmt.Sprintf("the %s point was %s and is now unknown", saved.Kind, saved.describe())
		case points[k].isBefore(saved, current.Observed.Location()) || !l.isAtOrAfter(saved, segments, points[k]):
			return fmt.Sprintf("the %s point was %s and is now %s: cannot verify that it has not moved backwards", saved.Kind, saved.describe(), points[k].describe())
		}
	}
	return ""
}

func (p Point) describe() string {
	return strings.TrimSuffix("in "+cmp.Or(p.Name, "an unnamed segment")+" at "+p.Entry, " at ")
}

// hasDuplicates reports whether a name in l.Segments stands for several segments.
func (l Log) hasDuplicates() bool {
	names := slices.DeleteFunc(slices.Sorted(slices.Values(l.Segments)), func(name string) bool { return name == "" })
	return len(slices.Compact(names)) < len(names)
}

// writtenSegments returns the segments that contain log data. It omits those that are
// empty or waiting for reuse, which an inventory lists after the newest segment in no
// particular order.
func writtenSegments(segments []recovery.Segment) []recovery.Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s recovery.Segment) bool {
		return s.State == recovery.Empty || s.State == recovery.Reuse
	})
}

// segmentIndex returns the index of the segment that a required range names. If the range
// names no listed segment, it returns the index of the segment in which the range begins,
// or -1 if the range begins before all segments.
//
// The named segment can be newer than the one in which the range begins: if several
// segments match the time of a recovery point, the range begins in the oldest of them.
func segmentIndex(segments []recovery.Segment, required recovery.RequiredRange) int {
	// the last segment that starts at or before the range
	from := sort.Search(len(segments), func(i int) bool { return segments[i].From > required.From }) - 1
	if required.Name != "" {
		for i := max(from, 0); i < len(segments); i++ {
			if segments[i].ID.Name == required.Name {
				return i
			}
		}
	}
	return from
}

func segmentName(id recovery.SegmentID) string {
	if id.Name == "" {
		return ""
	}
	return id.String()
}

// isBefore reports whether p and other are in the same segment, were reported by the same
// message or command, and p has the earlier time. If the system's clock was set back by
// hand, a point that has advanced also looks earlier; the operator must then make a new plan.
func (p Point) isBefore(other Point, zone *time.Location) bool {
	at, err := mq.ParseTimestamp(p.Entry)
	otherAt, otherErr := mq.ParseTimestamp(other.Entry)
	return p.Name == other.Name && p.Origin == other.Origin && err == nil && otherErr == nil &&
		!at.IsZero() && otherAt.WholeSeconds().IsAfter(at.WholeSeconds(), zone)
}

// isAtOrAfter reports whether current, a point in segments, is known to be in the segment of
// the saved point or in a newer one. If that segment has been deleted, the next saved
// segment that is still listed takes its place.
func (l Log) isAtOrAfter(saved Point, segments []recovery.Segment, current Point) bool {
	if saved.Index < 0 || saved.Index >= len(l.Segments) || l.hasDuplicates() {
		return false
	}
	lastIndex := make(map[string]int, len(segments))
	for i, s := range segments {
		lastIndex[segmentName(s.ID)] = i
	}
	for _, name := range l.Segments[saved.Index:] {
		if i, ok := lastIndex[name]; ok && name != "" {
			return current.Index >= i
		}
	}
	return false
}
