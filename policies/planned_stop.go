package policies

import (
	"cmp"
	"slices"
	"time"
)

// PlannedStop is a period in which a target, or some members of a group, may be stopped.
type PlannedStop struct {
	Window  Blackout
	Members []string // empty for the whole target
}

// PlannedStops are those of one target.
type PlannedStops []PlannedStop

// Contains reports whether t is in a planned stop of the target or of any member.
func (stops PlannedStops) Contains(t time.Time) bool {
	return slices.ContainsFunc(stops, func(stop PlannedStop) bool { return stop.Window.Contains(t) })
}

// End returns the end of the planned stop that contains t, or false if there is none. Stops that
// overlap or follow each other count as one. An empty member stands for the whole target.
func (stops PlannedStops) End(member string, t time.Time) (time.Time, bool) {
	end, _ := stops.windows(member).AfterBlackout(t) // validation rejects stops without an end
	return end, end.After(t)
}

func (stops PlannedStops) windows(member string) Schedule {
	var s Schedule
	for _, stop := range stops {
		if len(stop.Members) == 0 || slices.Contains(stop.Members, member) {
			s.Blackouts = append(s.Blackouts, stop.Window)
		}
	}
	return s
}

// readPlannedStops reads the planned_stop blocks in the block of t.
func (r *reader) readPlannedStops(target *block, t Target) PlannedStops {
	var stops PlannedStops
	for _, b := range target.all("planned_stop") {
		r.check(b, "timezone", "unknown time zone", checkZone)
		r.check(b, "members", "not a member", func(name string) string {
			if !t.Group {
				return "only a sharing_group has members"
			}
			return unless(slices.Contains(t.Members, name), `%q is missing from the group's "members"; %s`, name, suggest(name, t.Members))
		})
		if !b.has("timezone") && t.Zone == "" {
			r.diags.warn(b.at, "no timezone", noTimezoneHint)
		}
		window, ok := r.readWindow(b, "planned stop")
		zone, err := time.LoadLocation(cmp.Or(b.text("timezone"), t.Zone))
		if ok && err == nil {
			window.zone = zone
			stops = append(stops, PlannedStop{Window: window, Members: b.list("members")})
		}
	}
	for _, member := range append([]string{""}, t.Members...) {
		if _, ends := stops.windows(member).AfterBlackout(time.Unix(0, 0)); !ends {
			r.diags.add(t.At, "planned stop never ends", "the planned stops of %s cover the whole week; for a long stop, write from and to as dates",
				cmp.Or(member, t.Name))
			break
		}
	}
	return stops
}
