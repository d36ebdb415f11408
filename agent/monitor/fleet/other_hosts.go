package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
)

// agentRules are the retention rules of a running agent.
type agentRules struct {
	ledger.Retention
	host string
}

func rulesByTarget(agents []ledger.Agent) map[string][]agentRules {
	byTarget := map[string][]agentRules{}
	for _, a := range agents {
		if !a.IsRunning() {
			continue
		}
		for _, retention := range a.Config.Retention {
			for _, target := range retention.Targets {
				byTarget[target] = append(byTarget[target], agentRules{retention, a.Host})
			}
		}
	}
	return byTarget
}

// differingRules returns a warning if the agents of a target have different retention rules.
func differingRules(target string, agents []agentRules) []Finding {
	isLasting := false
	shared := map[string]int{} // the number of agents, by setting
	for _, a := range agents {
		for _, other := range agents {
			isLasting = isLasting || a.IsSettled && other.IsSettled && !slices.Equal(a.Settings, other.Settings)
		}
		for _, setting := range a.Settings {
			shared[setting]++
		}
	}
	if !isLasting {
		return nil
	}
	maps.DeleteFunc(shared, func(_ string, count int) bool { return count == len(agents) })
	var hosts []string
	for _, a := range agents {
		hosts = append(hosts, a.host+" has "+describeSettings(a.Settings, slices.Sorted(maps.Keys(shared))))
	}
	f := finding.ForTarget(target, finding.ConfigDiffers, "its agents keep the log by different rules: %s", strings.Join(hosts, "; "))
	return []Finding{{Target: target, Finding: f}}
}

// describeSettings says which of the differing settings an agent has, and which it lacks.
func describeSettings(own, differing []string) string {
	if len(own) == 0 {
		return "no task in mode apply, and no recovery window"
	}
	var parts []string
	for _, setting := range differing {
		name, _, _ := strings.Cut(setting, " = ")
		isSet := slices.ContainsFunc(own, func(s string) bool { return strings.HasPrefix(s, name+" = ") })
		if slices.Contains(own, setting) {
			parts = append(parts, setting)
		} else if !isSet {
			parts = append(parts, "no "+name)
		}
	}
	return cmp.Or(strings.Join(slices.Compact(parts), ", "), "no such task")
}
