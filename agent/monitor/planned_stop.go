package monitor

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/policies"
)

// WithPlannedStops returns e without the alarms of a watch for what is stopped as planned, and with
// one for what is not back in time. A stop that began outside a planned one stays an alarm.
func (e Evidence) WithPlannedStops(stops policies.PlannedStops) Evidence {
	w := &e.Watch
	grace := min(w.Interval, policies.DefaultWatchInterval) // an agent sees a start just before the end only with its next watch
	for _, member := range w.Stopped() {
		since, isKnown := w.StoppedSince[member]
		end, isPlanned := stops.End(member, since)
		if !isKnown || !isPlanned {
			continue
		}
		isStop := func(f finding.Finding) bool { return f.Code == finding.QueueManagerNotRunning && f.Object == member }
		late := finding.ForTarget(w.Target, finding.QueueManagerNotRunning, "%s has not been seen running since its planned stop ended at %s",
			cmp.Or(member, "it"), FormatTime(end)).About(member)
		if i := slices.IndexFunc(w.Findings, isStop); i >= 0 {
			late.Remedy = w.Findings[i].Remedy
			late.BlocksDeletion = w.Findings[i].BlocksDeletion
		} else {
			late.Remedy = unreachableRemedy
		}
		w.Findings = slices.DeleteFunc(slices.Clone(w.Findings), isStop)
		switch {
		case !e.Now.Before(end.Add(grace)) || !w.At.Before(end):
			w.Findings = append(w.Findings, late)
		case member == "":
			e.StoppedUntil = end
		}
	}
	return e
}

// IsStoppedAsPlanned reports whether the whole target is in a planned stop, so that no evidence is expected.
func (e Evidence) IsStoppedAsPlanned() bool { return !e.StoppedUntil.IsZero() }
