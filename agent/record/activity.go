package record

import (
	"slices"
	"time"
)

// Activity says when a target has had the active instance of its queue manager. A standby does not
// tell its QMID, so only this history separates the instances of one queue manager from other queue
// managers with the same name. It is kept only for a target that shares its name.
//
// Each time errs towards a takeover: those that end in Since are from after the query, and LastActive
// is from before it.
type Activity struct {
	QMID       string    `json:"qmid,omitempty"` // the last that was reported
	QMIDSince  time.Time `json:"qmid_since,omitzero"`
	Start      string    `json:"start,omitempty"` // the last observe.Condition.Start
	StartSince time.Time `json:"start_since,omitzero"`
	LastActive time.Time `json:"last_active,omitzero"`
	WasStandby bool      `json:"was_standby,omitempty"` // at any time
}

// MayFollow reports whether a target that is not a standby may have taken over from one that now is.
// namesakes has the activity of the targets with the same name.
//
// With the same QMID, it may have, unless both were running at once: then it is a clone. With another
// QMID, the queue manager must have been created again. The target has then been a standby, and its
// QMID did not exist while the former one was active.
func (a Activity) MayFollow(former Activity, namesakes []Activity) bool {
	switch {
	case former.LastActive.IsZero() || a.LastActive.IsZero(): // nothing is known
		return true
	case a.QMID == former.QMID && a.Start == former.Start: // the former's connection can lead to either instance
		return true
	case a.StartSince.Before(former.LastActive):
		return false
	case a.QMID == former.QMID || a.QMID == "" || former.QMID == "":
		return true
	}
	existed := func(other Activity) bool { return other.QMID == a.QMID && other.QMIDSince.Before(former.LastActive) }
	return a.WasStandby && !slices.ContainsFunc(namesakes, existed)
}

// Repeats reports whether a differs from earlier in nothing but LastActive.
func (a Activity) Repeats(earlier Activity) bool {
	return a.QMID == earlier.QMID && a.StartSince.Equal(earlier.StartSince) && a.WasStandby == earlier.WasStandby
}
