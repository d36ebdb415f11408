// Package summary derives from a run record the information that both reports and scripts
// show. A "plan" here is a [record.Target]: the result of one task on one target.
package summary

import (
	"cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Group holds the plans that one plugin made for one target from the same snapshot, one
// per policy and task. Usually there is only one.
type Group struct{ Plans []record.Target }

// GroupTargets groups plans by target and plugin, in order of first appearance.
func GroupTargets(targets []record.Target) []Group {
	type key struct{ name, platform, plugin string }
	var result []Group
	index := map[key]int{}
	for _, target := range targets {
		k := key{target.Name, target.Platform, target.Plugin}
		i, seen := index[k]
		if !seen {
			i = len(result)
			index[k] = i
			result = append(result, Group{})
		}
		result[i].Plans = append(result[i].Plans, target)
	}
	return result
}

// HasAlternatives reports whether the group has several plans. They are alternatives,
// because each was made from the same snapshot without regard to the others.
func (g Group) HasAlternatives() bool { return len(g.Plans) > 1 }

// Label returns the name under which a plan is shown: its policy, followed by its task if
// several plans in the group have that policy.
func (g Group) Label(plan record.Target) string {
	samePolicy := 0
	for _, other := range g.Plans {
		if other.Policy == plan.Policy {
			samePolicy++
		}
	}
	name := cmp.Or(plan.Policy, "(no policy)")
	if samePolicy > 1 {
		name += ", task " + plan.Task
	}
	return name
}

// ObservedAt formats the time at which the target was observed, or says that it is
// unknown.
func ObservedAt(target record.Target) string {
	if target.Observed == "" {
		return "at an unknown time"
	}
	return target.Observed + " (target's clock)"
}

// NamedPoint is a recovery point with its display name.
type NamedPoint struct {
	Name  string
	Point *record.Point // nil if unknown
}

// RecoveryPoints returns the log positions from which the recoveries of a target start
// reading: the restart and media recovery points, even if unknown, followed by any
// others, such as the start of a hold. The media recovery point is left out on z/OS,
// which has none.
func RecoveryPoints(target record.Target) []NamedPoint {
	recovery := target.Recovery
	points := []NamedPoint{{"restart", recovery.Restart}, {"media", recovery.Media}}
	if mq.Platform(target.Platform) == mq.ZOS && recovery.Media == nil {
		points = points[:1]
	}
	// Needs may repeat the restart and media recovery points; list each only once.
	for _, required := range recovery.Points {
		if (recovery.Restart == nil || *recovery.Restart != required) && (recovery.Media == nil || *recovery.Media != required) {
			points = append(points, NamedPoint{required.Kind, &required})
		}
	}
	return points
}

// Outcome returns the state of an action, which is Planned if none was recorded.
func Outcome(action record.Action) sdk.State {
	return cmp.Or(action.Outcome, sdk.Planned)
}
