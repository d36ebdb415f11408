package run

import (
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/recovery"
)

// laterState models the state when a plan is applied. Receivers are numbers, so the model
// knows their order.
type laterState struct {
	log      Journal
	changed  map[int]bool // receivers with a new fingerprint
	lacks    string       // the missing data: "restart", "media" or "orders" (everything)
	replaced string       // what was replaced: "policy", "plugin" or "journal"
	after    time.Duration
}

func drawLog(t *rapid.T, label string) Journal {
	to := rapid.IntRange(1, 14).Draw(t, label+" newest")
	return Journal{
		From: rapid.IntRange(1, to).Draw(t, label+" oldest"), To: to,
		Restart: rapid.IntRange(1, to).Draw(t, label+" restart"), Media: rapid.IntRange(1, to).Draw(t, label+" media"),
	}
}

func drawLater(t *rapid.T, before Journal) laterState {
	l := laterState{log: before, changed: map[int]bool{}}
	if rapid.Bool().Draw(t, "anything") {
		l.log = drawLog(t, "later")
	} else { // normal operation
		l.log.To += rapid.IntRange(0, 4).Draw(t, "attached")
		l.log.Restart = rapid.IntRange(before.Restart, l.log.To).Draw(t, "restart moved")
		l.log.Media = rapid.IntRange(before.Media, l.log.To).Draw(t, "media moved")
	}
	rarely := func(label string, of ...string) string {
		if rapid.IntRange(0, 9).Draw(t, label+"?") > 0 {
			return ""
		}
		return rapid.SampledFrom(of).Draw(t, label)
	}
	l.lacks = rarely("lacks", "restart", "media", "orders")
	l.replaced = rarely("other", "policy", "plugin", "journal")
	if rarely("changed", "one") != "" {
		l.changed[rapid.IntRange(1, l.log.To).Draw(t, "which")] = true
	}
	l.after = time.Duration(rapid.IntRange(-2, 28*60).Draw(t, "minutes")) * time.Minute
	return l
}

func (l laterState) state(k Kept) Present {
	inv := l.log.Inventory()
	for i := range inv.Segments {
		s := &inv.Segments[i]
		if l.changed[l.log.Oldest()+i] && s.State != recovery.Absent {
			s.Fingerprint += " and again"
		}
	}
	inv.Needs = slices.DeleteFunc(inv.Needs, func(n recovery.Need) bool { return n.Kind.String() == l.lacks })
	p := stateFor(k, inv)
	switch l.replaced {
	case "policy":
		p.PolicyDigest += "0"
	case "plugin":
		p.Plugin.SHA256 += "0"
	case "journal":
		p.Inventories[0].Incarnation += "0"
	}
	if l.lacks == "orders" {
		p.Inventories = nil
	}
	return p
}

// reasons returns every reason to reject a plan that was made on before and deletes the
// given receivers.
func (l laterState) reasons(before Journal, deletes []int) []PlanReason {
	var list []PlanReason
	add := func(reason PlanReason, holds bool) {
		if holds {
			list = append(list, reason)
		}
	}
	exists := func(n int) bool { return l.lacks != "orders" && n >= l.log.From && n <= l.log.To }
	add(TooOld, l.after > 24*time.Hour || l.after < -time.Minute)
	add(TargetUnknown, l.lacks == "orders")
	add(PolicyDiffers, l.replaced == "policy")
	add(PluginDiffers, l.replaced == "plugin")
	add(IncarnationChanged, l.replaced == "journal")
	add(PointRegressed, l.lacks == "restart" || l.lacks == "media" || l.mayHaveRegressed(before, before.Restart, l.log.Restart) || l.mayHaveRegressed(before, before.Media, l.log.Media))
	add(SegmentMissing, slices.ContainsFunc(deletes, func(n int) bool { return !exists(n) }))
	add(SegmentChanged, slices.ContainsFunc(deletes, func(n int) bool {
		// A receiver's fingerprint changes when it is detached.
		return exists(n) && (l.changed[n] || (n == before.To) != (n == l.log.To))
	}))
	return list
}

// mayHaveRegressed reports whether a recovery point moved back or cannot be compared: its
// old receiver is no longer listed, its new one was not in the plan, and no receiver of
// the plan precedes the new one.
func (l laterState) mayHaveRegressed(before Journal, saved, fresh int) bool {
	if fresh < saved {
		return true
	}
	inPlan := func(n int) bool { return n >= min(before.Restart, before.Media) && n <= before.To }
	inFresh := func(n int) bool { return n >= l.log.Oldest() && n <= l.log.To }
	told := inFresh(saved) || inPlan(fresh)
	for n := 1; n < fresh; n++ {
		told = told || inPlan(n) && inFresh(n)
	}
	return !told
}

// A plan is rejected exactly when the model has a reason, and with one of those reasons.
func TestCheckAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before := drawLog(t, "planned")
		k := planFor(t, before)
		var deletes []int
		for n := before.From; n <= before.To; n++ {
			if slices.ContainsFunc(k.Tasks[0].Actions, func(a KeptAction) bool { return a.Segment.Name == ReceiverName(n) }) {
				deletes = append(deletes, n)
			}
		}
		now := drawLater(t, before)
		err := k.Check(ObservedAt.Add(now.after), k.Tasks[0], now.state(k))
		want := now.reasons(before, deletes)
		var rejected *PlanRefused
		switch {
		case err == nil && len(want) > 0:
			t.Fatalf("planned on %+v, then %+v: accepted, though %v", before, now, want)
		case err != nil && (!errors.As(err, &rejected) || !slices.Contains(want, rejected.Reason)):
			t.Fatalf("planned on %+v, then %+v: %v, want one of %v", before, now, err, want)
		}
	})
}
