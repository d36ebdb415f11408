package operation

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
)

// isRegular reports whether a watch counts for "two watches in a row". Those of the agent's runs do not,
// and a manual run counts once, because several watches within seconds would prove no more than one.
func (r WatchRequest) isRegular() bool { return !r.InRun || r.EndsRun && r.Interval == 0 }

// confirmOutOfSync returns the open findings of a watch that has found c. Any replica is out of sync for a
// moment after its start, so the first watch keeps that as info, and only the next makes it a warning.
func confirmOutOfSync(open []finding.Finding, previous record.Watch, c observe.Condition, request WatchRequest) []finding.Finding {
	isOutOfSync := func(f finding.Finding) bool { return f.Subject() == finding.Replication }
	earlier := slices.IndexFunc(previous.Findings, isOutOfSync)
	if earlier >= 0 && previous.Findings[earlier].Severity > finding.Info { // it ends like any other alarm
		return open
	}
	open = slices.DeleteFunc(open, isOutOfSync)
	found := slices.IndexFunc(c.Findings, isOutOfSync)
	isRepeated := earlier >= 0 && previous.Failures == 0
	switch {
	case found < 0:
		return open
	case isRepeated && request.isRegular():
		return append(open, c.Findings[found])
	case isRepeated || request.isRegular():
		return append(open, c.Findings[found].WithSeverity(finding.Info))
	}
	return open
}
