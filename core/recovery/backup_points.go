package recovery

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// BackupPoint says where the log begins that a backup needs, if it was started after At. That is
// the oldest of the recovery points that a run observed then, because they only move forward.
type BackupPoint struct {
	At time.Time `json:"at"` // by the agent's clock
	// Promised is set once a recorded run has reported these backups as usable, and until they
	// leave the window. Only the loss of their log is an alarm; mqhk may have deleted that of others.
	// Unlike a [Promise], it keeps no log on the system, and a dry run sets it too.
	Promised bool `json:"promised,omitzero"`
	// IsGiveUp is set for the point of a [GiveUp]. The backups of all earlier points are given up.
	IsGiveUp bool `json:"-"`

	// With these, the platform's observer finds the point again. Position is a file time for an
	// extent, and the attach time of a receiver. On z/OS it is an RBA, and Segment is the member.
	Library  string `json:"library,omitzero"`
	Segment  string `json:"segment,omitzero"`
	Position string `json:"position,omitzero"`
	Lineage  string `json:"lineage,omitzero"`

	From     Position `json:"-"` // in the inventory; 0 if it cannot be found
	KeepFrom Position `json:"-"` // From, or earlier where IBM advises a margin
}

// BackupHistory holds the backup points of one log.
type BackupHistory struct {
	Now        time.Time     // by the clock of the points
	Past       []BackupPoint // in the order in which runs have recorded them
	Present    BackupPoint   // of this observation, without a time
	HasPresent bool
	// Longest is the longest recovery window of any task on the target.
	Longest time.Duration
	// ReleasedBefore is the time of the newest point from which any host has kept a window.
	ReleasedBefore time.Time
	// Promises has those of the ledger, and those of the file beside the log.
	Promises   []Promise
	LastBackup LastBackup
	// ReleasedElsewhere is the time before which a host with another ledger has had the right to remove the
	// log of backups. It explains why that log is gone, but releases none.
	ReleasedElsewhere time.Time
	// Loss is what the ledger and the file beside the log know of backups that are not usable.
	Loss Loss
	// IsDormant is set for a stopped member of a group, which may stay so for years.
	IsDormant bool
	// Switches has, on z/OS, the time at which the first segment began, and then the time at which
	// each segment ended. They are by the target's clock, and zero if unknown.
	Switches []time.Time
}

const (
	// maxUsualGap between two points allows for a nightly run that starts late.
	maxUsualGap = 26 * time.Hour
	// pointResolution limits the number of points if runs are frequent.
	pointResolution = time.Hour
	// maxSparePoints is how many points are remembered before the window, for a new or longer one.
	maxSparePoints = 100
)

// ages returns the time that has certainly passed since each past point. A clock that has jumped
// forward looks like an outage, so the longest unusual gap does not count. The others do, or the
// log of a site with weekly runs would never age.
func (h BackupHistory) ages() []time.Duration {
	ages := make([]time.Duration, len(h.Past))
	var elapsed, doubtful time.Duration
	next := h.Now
	for i, p := range slices.Backward(h.Past) {
		gap := max(next.Sub(p.At), 0)
		elapsed += gap
		if gap > maxUsualGap {
			doubtful = max(doubtful, gap)
		}
		ages[i] = min(elapsed-doubtful, max(h.Now.Sub(p.At), 0))
		next = p.At
	}
	return ages
}

// windowStart returns the index of the last point before both a window and the last good backup began.
// If there is none, it returns 0 and false.
func (h BackupHistory) windowStart(window time.Duration) (int, bool) {
	for i, age := range slices.Backward(h.ages()) {
		if age >= window && h.LastBackup.follows(h.Past[i], h.Now) {
			return i, true
		}
	}
	return 0, false
}

// ReleasedBy returns the value of ReleasedBefore once this host has deleted under the window that binds.
// Without a window, that value matters only to a host that has made a promise.
func (h BackupHistory) ReleasedBy(window time.Duration) time.Time {
	var released time.Time
	if start, known := h.windowStart(window); window > 0 && known {
		released = h.Past[start].At
	} else if window == 0 && len(h.Promises) > 0 {
		released = h.Now
	}
	if isWrong := h.ReleasedBefore.After(h.Now); isWrong && !released.IsZero() {
		return released
	}
	return later(h.ReleasedBefore, released)
}

// keptFrom returns the position from which the window that binds keeps the log.
func (h BackupHistory) keptFrom(window time.Duration) Position { return h.cutoffAt(window).From }

// TimeUntilWindowGrows returns how long it takes until a window keeps more log than now, if no run
// records a point meanwhile. The time since the last point then becomes an unusual gap, which does not
// count. It returns false if the window keeps no more log for that reason.
func (h BackupHistory) TimeUntilWindowGrows(window time.Duration) (time.Duration, bool) {
	if len(h.Past) == 0 {
		return 0, false
	}
	gapBegins := h.Past[len(h.Past)-1].At.Add(maxUsualGap)
	later := h
	later.Now = gapBegins.Add(time.Second)
	if h.Now.After(gapBegins) || later.keptFrom(window) >= h.keptFrom(window) {
		return 0, false
	}
	return gapBegins.Sub(h.Now), true
}

// NeededFrom returns the position from which the window of any task, or a promise, may need the log. It is
// for the operations that have no rule, such as a prune or a restore. It is 0 if they may need all log, and
// beyond any segment if they need none. A backup that was reported as usable counts until a run ends that,
// even if the policies have changed or are unreadable.
func (h BackupHistory) NeededFrom() Position {
	return min(h.Cutoff(h.Longest).From, h.PromisedFrom())
}

// NeedsWholeLog reports whether it is unknown where the longest window begins.
func (h BackupHistory) NeedsWholeLog() bool {
	c := h.Cutoff(h.Longest)
	return c.Window > 0 && !c.isKnown
}

// PromisedPoints returns the points of the backups that have been reported as usable, and not given up.
func (h BackupHistory) PromisedPoints() []BackupPoint {
	first, _ := h.lastGiveUp()
	return slices.DeleteFunc(slices.Clone(h.Past[first:]), func(p BackupPoint) bool { return !p.Promised })
}

// PromisedFrom is like NeededFrom for only the [BackupHistory.PromisedPoints].
func (h BackupHistory) PromisedFrom() Position {
	from := AfterLog
	for _, p := range h.PromisedPoints() {
		from = min(from, p.KeepFrom)
	}
	return from
}

// FirstAfter returns the oldest point that no longer needs the log at a position, and its age. A
// window releases that log when the point is as old as the window. Without one, both are zero.
func (h BackupHistory) FirstAfter(position Position) (BackupPoint, time.Duration) {
	for i, age := range h.ages() {
		if h.Past[i].KeepFrom > position {
			return h.Past[i], age
		}
	}
	return BackupPoint{}, 0
}

func (h BackupHistory) isPresentKnown() bool { return h.HasPresent && !h.Now.IsZero() }

// all returns a copy of the past points, followed by the present one if that is known.
func (h BackupHistory) all() []BackupPoint {
	points := slices.Clone(h.Past)
	if h.isPresentKnown() {
		present := h.Present
		present.At = h.Now
		points = append(points, present)
	}
	return points
}

// PointsToRecord returns the backup points that a run leaves for the next one, given the rules of
// all tasks that constrain it. It must be recorded before anything is deleted under these rules.
// It returns false if the observation is too doubtful to replace the recorded points.
func PointsToRecord(inv Inventory, rules []RetentionRule) ([]BackupPoint, bool) {
	if !inv.CanRecordPoints() {
		return nil, false
	}
	inv.Backups = inv.Backups.withoutGiveUps() // they are stored apart, and may be taken back
	points := inv.Backups.all()
	window := inv.longestWindowThatHolds(rules)
	firstIn := func(window time.Duration) int {
		if window == 0 {
			return len(points)
		}
		start, _ := inv.Backups.windowStart(window)
		return start
	}
	firstPromised := firstIn(window)
	start := firstIn(max(window, inv.Backups.Cutoff(inv.Backups.Longest).Window)) // a prune needs the start of every window

	d := newDecider(inv, RetentionRule{})
	firstUsable := d.firstUsablePoint(points)
	var kept []BackupPoint
	for i, p := range points {
		isStillPromised := p.Promised && !p.At.Before(inv.Backups.ReleasedElsewhere)
		p.Promised = i >= firstPromised && (isStillPromised || i >= firstUsable)
		isSpare := i >= start-maxSparePoints && i >= firstUsable
		if i >= start || isSpare {
			kept = append(kept, p)
		}
	}
	if firstUsable == len(points)-2 { // the advice after a loss names that point
		return kept, true
	}
	return withoutRedundantPoint(kept), true
}

// longestWindowThatHolds returns the longest recovery window of the rules that this log can keep.
func (inv Inventory) longestWindowThatHolds(rules []RetentionRule) time.Duration {
	var window time.Duration
	for _, rule := range rules {
		if why, _, _ := inv.windowObstacle(rule); why == "" {
			window = max(window, rule.RecoveryWindow)
		}
	}
	return window
}

// CanRecordPoints reports whether the observation is sound enough to be recorded as a backup point.
func (inv Inventory) CanRecordPoints() bool {
	return inv.Backups.isPresentKnown() && !slices.ContainsFunc(inv.Findings, finding.Finding.BlocksAllLog)
}

// withoutRedundantPoint removes the last point but one, if its neighbours are close together and
// the older of them keeps its log.
func withoutRedundantPoint(points []BackupPoint) []BackupPoint {
	n := len(points)
	if n < 3 {
		return points
	}
	older, middle, newest := points[n-3], points[n-2], points[n-1]
	if newest.At.Sub(older.At).Abs() < pointResolution && older.KeepFrom <= middle.KeepFrom && older.Promised == middle.Promised {
		return slices.Delete(points, n-2, n-1)
	}
	return points
}
