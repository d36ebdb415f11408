package recovery

import (
	"cmp"
	"slices"
	"time"
)

// Promise says that applies have kept a recovery window. The backups of that time keep their log for the
// whole window, even if the policies later state a shorter one.
type Promise struct {
	Seconds int64 `json:"seconds"` // the length of the window
	// At is the time of the last apply with this window. If IsEnded is set, it is the time of the first apply
	// with a shorter one. An ended promise does not cover later backups.
	At      time.Time `json:"at"`
	IsEnded bool      `json:"ended,omitzero"`
	// IsGivenUp is set if a give-up passes the promise, and can still be taken back.
	IsGivenUp bool `json:"-"`
}

// Window returns the length of the promised window.
func (p Promise) Window() time.Duration { return time.Duration(p.Seconds) * time.Second }

// IsPassedBy reports whether one of the promises in [GiveUp.Passes] is p, or a later state of p.
func (p Promise) IsPassedBy(passes []Promise) bool {
	return slices.ContainsFunc(passes, func(passed Promise) bool { return passed.Seconds == p.Seconds && !p.At.After(passed.At) })
}

// remaining returns how long a promise still binds. One that is not ended covers the backups up to now.
func (h BackupHistory) remaining(p Promise) time.Duration {
	if !p.IsEnded {
		return p.Window()
	}
	return p.Window() - h.ageOf(p.At)
}

// ageOf returns the time that has certainly passed since t; see [BackupHistory.ages].
func (h BackupHistory) ageOf(t time.Time) time.Duration {
	var doubtful time.Duration
	next := h.Now
	for _, p := range slices.Backward(h.Past) {
		if next.Sub(p.At) > maxUsualGap {
			doubtful = max(doubtful, next.Sub(later(p.At, t)))
		}
		next = p.At
	}
	return max(h.Now.Sub(t)-doubtful, 0)
}

// isVoid reports whether a host with another ledger has rightly removed the log of a promise: the log is
// gone, and the promise has run out by the clock or was given up there.
func (inv Inventory) isVoid(p Promise) bool {
	history := inv.Backups
	mayBeGone := history.Now.Sub(p.At) >= p.Window() || history.ReleasedElsewhere.After(p.At)
	if !mayBeGone || len(history.Past) == 0 || inv.MayHideSegments() {
		return false
	}
	last, _ := history.lastPointAt(p.At)
	return last < newDecider(inv, RetentionRule{}).firstUsablePoint(history.Past)
}

// promiseKeepers returns the inventories by whose runs the promises of a target age. A stopped member of a
// group has no runs, and a log that the queue manager removes by itself can keep no promise.
func promiseKeepers(inventories []Inventory) []Inventory {
	keepers := slices.DeleteFunc(slices.Clone(inventories), func(inv Inventory) bool { return !inv.NeedsWindow() })
	if running := slices.DeleteFunc(slices.Clone(keepers), func(inv Inventory) bool { return inv.Backups.IsDormant }); len(running) > 0 {
		return running
	}
	return keepers
}

// RenewPromises returns the promises as an apply leaves them at the time now. window is what the site's
// policies state. The promises of longer windows end, but stay in the list until they have run out.
func RenewPromises(promises []Promise, inventories []Inventory, window time.Duration, now time.Time) []Promise {
	renewed := Promise{Seconds: int64(window / time.Second), At: now}
	var kept []Promise
	for _, p := range promises {
		binds := func(inv Inventory) bool { return inv.Backups.remaining(p) > 0 && !inv.isVoid(p) }
		switch {
		case p.Seconds == renewed.Seconds && !p.IsEnded && !p.IsGivenUp && now.Sub(p.At).Abs() < pointResolution:
			renewed.At = p.At // so that each round of an apply need not write it again
		case p.Seconds <= renewed.Seconds || !slices.ContainsFunc(promiseKeepers(inventories), binds):
			continue // the renewed promise covers it, or it has run out
		case p.IsEnded || p.IsGivenUp:
			kept = append(kept, p)
		default:
			kept = append(kept, Promise{Seconds: p.Seconds, At: later(now, p.At), IsEnded: true})
		}
	}
	if renewed.Seconds > 0 {
		kept = append(kept, renewed)
	}
	return LatestPromises(kept)
}

// LatestPromises returns the latest promise of each length, longest first.
func LatestPromises(promises []Promise) []Promise {
	promises = slices.Clone(promises)
	slices.SortStableFunc(promises, func(a, b Promise) int { return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), b.At.Compare(a.At)) })
	return slices.CompactFunc(promises, func(a, b Promise) bool { return a.Seconds == b.Seconds })
}
