package report

import (
	"cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// planGroup holds the plans that one plugin made for one target from the same snapshot, one
// per policy and task. Usually there is only one.
type planGroup struct{ Plans []record.Target }

// groupPlans groups plans by target and plugin, in order of first appearance.
func groupPlans(targets []record.Target) []planGroup {
	type key struct{ name, platform, plugin string }
	var result []planGroup
	index := map[key]int{}
	for _, target := range targets {
		k := key{target.Name, target.Platform, target.Checker()}
		i, seen := index[k]
		if !seen {
			i = len(result)
			index[k] = i
			result = append(result, planGroup{})
		}
		result[i].Plans = append(result[i].Plans, target)
	}
	return result
}

// hasAlternatives reports whether the group has several plans. They are alternatives,
// because each was made from the same snapshot without regard to the others.
func (g planGroup) hasAlternatives() bool { return len(g.Plans) > 1 }

// label returns the name under which a plan is shown: its policy, followed by its task if
// several plans in the group have that policy.
func (g planGroup) label(plan record.Target) string {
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

// observedAt formats the time at which the target was observed, or says that it is
// unknown.
func observedAt(target record.Target) string {
	if target.Observed == "" {
		return "at an unknown time"
	}
	return target.Observed + " (target's clock)"
}

// namedPoint is a recovery point with its display name.
type namedPoint struct {
	Name  string
	Point *record.Point // nil if unknown
}

// recoveryPoints returns the log positions from which the recoveries of a target start
// reading: the restart and media recovery points, even if unknown, followed by any
// others, such as the start of a hold. The media recovery point is left out on z/OS,
// which has none.
func recoveryPoints(target record.Target) []namedPoint {
	recovery := target.Recovery
	points := []namedPoint{{"restart", recovery.Restart}, {"media", recovery.Media}}
	if mq.Platform(target.Platform) == mq.ZOS && recovery.Media == nil {
		points = points[:1]
	}
	// Needs may repeat the restart and media recovery points; list each only once.
	for _, required := range recovery.Points {
		if (recovery.Restart == nil || *recovery.Restart != required) && (recovery.Media == nil || *recovery.Media != required) {
			points = append(points, namedPoint{required.Kind, &required})
		}
	}
	return points
}

// outcomeOf returns the state of an action, which is Planned if none was recorded.
func outcomeOf(action record.Action) sdk.State {
	return cmp.Or(action.Outcome, sdk.Planned)
}
