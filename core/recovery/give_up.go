package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// GiveUp is an operator's statement that no backup from before a time will be rolled forward.
type GiveUp struct {
	Before time.Time `json:"before"`
	// Points has the position from which the log stays, for each queue manager. Only older log is released.
	Points map[string]BackupPoint `json:"points"`
	// Passes lists the promises that it ends.
	Passes []Promise `json:"passes,omitempty"`
}

// ErrNoBackupPoint means that mqhk does not know which log the backups after a time need.
var ErrNoBackupPoint = errors.New("no run has recorded the recovery points")

// NewGiveUp returns the give-up of a target's backups from before a time. The zero time stands for now.
// window is what the site's policies state. Its promise goes on, for the backups that remain.
func NewGiveUp(inventories []Inventory, before time.Time, window time.Duration) (GiveUp, error) {
	giveUp := GiveUp{Before: before, Points: map[string]BackupPoint{}}
	var earliest time.Time
	for _, inv := range inventories {
		if inv.IsStandby() {
			continue
		}
		history := inv.Backups.withoutGiveUps()
		if before.IsZero() {
			giveUp.Before = history.Now
		}
		if before.IsZero() && inv.CanRecordPoints() {
			history.Past = history.all()
		}
		history.Past = newDecider(inv, RetentionRule{}).withUsablePoint(history.Past)
		if last, ok := history.lastPointAt(giveUp.Before); ok {
			point := history.Past[last]
			point.Promised = false
			giveUp.Points[inv.QueueManager] = point
		} else if len(history.Past) > 0 && (earliest.IsZero() || history.Past[0].At.Before(earliest)) {
			earliest = history.Past[0].At
		}
		for _, p := range history.Promises {
			// A promise is passed if all its backups are given up. The next apply would end a longer one anyway.
			isEndedByNow := before.IsZero() && p.Window() > window
			isEndedBefore := p.IsEnded && !p.At.After(before)
			if isEndedByNow || isEndedBefore {
				p.At = later(p.At, giveUp.Before)
				giveUp.Passes = append(giveUp.Passes, p)
			}
		}
	}
	giveUp.Passes = LatestPromises(giveUp.Passes)
	switch {
	case len(giveUp.Points) > 0:
		return giveUp, nil
	case earliest.IsZero():
		return GiveUp{}, ErrNoBackupPoint
	}
	return GiveUp{}, fmt.Errorf("%w at or before that time; the earliest possible time is %s", ErrNoBackupPoint, FormatGiveUpTime(earliest))
}

// FormatGiveUpTime returns the time to name in the command that gives up the backups before a point.
// It is rounded up, or the command would select the point before.
func FormatGiveUpTime(point time.Time) string {
	return point.Add(time.Second - 1).UTC().Format(time.RFC3339)
}

// ApplyTo returns the inventories as they are observed once the give-up is recorded.
func (g GiveUp) ApplyTo(inventories []Inventory) []Inventory {
	inventories = slices.Clone(inventories)
	for i, inv := range inventories {
		history := &inventories[i].Backups
		if point, ok := g.Points[inv.QueueManager]; ok {
			history.Past = InsertGiveUp(history.Past, point)
		}
		if history.LastBackup.IsPassedBy(g) {
			history.LastBackup = LastBackup{}
		}
		history.Promises = slices.Clone(history.Promises)
		for n, p := range history.Promises {
			history.Promises[n].IsGivenUp = p.IsGivenUp || p.IsPassedBy(g.Passes)
		}
	}
	return inventories
}

// InsertGiveUp returns the points of one log with that of a give-up, in the order of their times.
func InsertGiveUp(points []BackupPoint, giveUp BackupPoint) []BackupPoint {
	i := slices.IndexFunc(points, func(p BackupPoint) bool { return p.At.After(giveUp.At) })
	if i < 0 {
		i = len(points)
	}
	giveUp.IsGiveUp = true
	giveUp.Promised = i > 0 && points[i-1].Promised
	return slices.Insert(slices.Clone(points), i, giveUp)
}

// OrderGiveUps corrects the place of a give-up among the located points of a log, if a wrong clock has dated it
// after now. By its time it would stay the newest point, and so keep all later log until that date.
func OrderGiveUps(points []BackupPoint, now time.Time) []BackupPoint {
	for i, p := range points {
		if !p.IsGiveUp || !p.At.After(now) {
			continue
		}
		points[i].Promised = false
		for n := i; n > 0 && points[n-1].KeepFrom > points[n].KeepFrom; n-- {
			points[n-1], points[n] = points[n], points[n-1]
		}
	}
	return points
}

// GiveUpOf returns the newest give-up points of the inventories, and the promises that a give-up passes.
func GiveUpOf(inventories []Inventory) GiveUp {
	seen := GiveUp{Points: map[string]BackupPoint{}}
	for _, inv := range inventories {
		if i, ok := inv.Backups.lastGiveUp(); ok {
			seen.Points[inv.QueueManager] = inv.Backups.Past[i]
		}
		for _, p := range inv.Backups.Promises {
			if p.IsGivenUp {
				seen.Passes = append(seen.Passes, p)
			}
		}
	}
	return seen
}

// lastGiveUp returns the index of the newest give-up among the past points. If there is none, it returns 0
// and false.
func (h BackupHistory) lastGiveUp() (int, bool) {
	for i, p := range slices.Backward(h.Past) {
		if p.IsGiveUp {
			return i, true
		}
	}
	return 0, false
}

func (h BackupHistory) withoutGiveUps() BackupHistory {
	h.Past = slices.DeleteFunc(slices.Clone(h.Past), func(p BackupPoint) bool { return p.IsGiveUp })
	return h
}

// lastPointAt returns the index of the last point at or before t. If there is none, it returns 0 and false.
func (h BackupHistory) lastPointAt(t time.Time) (int, bool) {
	for i, p := range slices.Backward(h.Past) {
		if !p.At.After(t) {
			return i, true
		}
	}
	return 0, false
}

// HasGivenUpLog reports whether the system still has log that a give-up has released.
func (inv Inventory) HasGivenUpLog() bool {
	giveUp, ok := inv.Backups.lastGiveUp()
	return ok && slices.ContainsFunc(inv.Segments, func(s Segment) bool {
		return s.To < inv.Backups.Past[giveUp].KeepFrom && s.State != Absent && s.hasEntries()
	})
}

// GiveUpAfterLoss returns the time before which the backups must be given up, so that none inside the window
// has lost log. That is [BackupHistory.Now] if only the backups from this observation on are usable. It returns
// false if there is no loss, or if no give-up would end it.
func GiveUpAfterLoss(inventories []Inventory, window time.Duration) (time.Time, bool) {
	var before time.Time
	for _, inv := range inventories {
		if _, isLost := inv.WindowLoss(window); !isLost {
			continue
		}
		d := newDecider(inv, RetentionRule{})
		points := d.withUsablePoint(inv.Backups.all())
		first := d.firstUsablePoint(points)
		isPresent := first == len(points)-1 && inv.Backups.isPresentKnown()
		if first == len(points) || isPresent && !inv.CanRecordPoints() {
			return time.Time{}, false
		}
		before = later(before, points[first].At)
	}
	return before, !before.IsZero()
}
