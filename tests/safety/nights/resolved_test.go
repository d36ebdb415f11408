package nights

import (
	"slices"
	"strings"
	"time"
)

const resolvedSuffix = "(resolved by this run)"

type taskKey struct{ target, task string }

// resolvedList is what a run of a task has called resolved.
type resolvedList struct {
	findings []finding
	at       time.Time // by the estate's clock
}

// checkResolved checks that the tasks of a run do not find again what their previous runs have called resolved.
func (s *site) checkResolved(r report) {
	for _, t := range r.Targets {
		now, err := time.Parse(time.RFC3339, t.Observed)
		if err != nil { // a store task
			continue
		}
		key := taskKey{t.Name, t.fullName()}
		earlier := s.books.resolved[key]
		for _, f := range earlier.findings {
			if s.mayHaveReturned(f, now.Sub(earlier.at)) {
				continue
			}
			s.books.checked.add("resolved", "findings whose cause has not returned", true)
			i := slices.IndexFunc(t.Findings, func(later finding) bool {
				return later.Code == f.Code && later.Object == f.Object && (later.Severity != "info" || later.isResolved())
			})
			if i >= 0 {
				s.fault("task %s has said %s: %s\nbut its next run, %s, says: %s", key.task, f.Code, f.Message, r.Run.ID, t.Findings[i].Message)
			}
		}
		resolved := slices.DeleteFunc(slices.Clone(t.Findings), func(f finding) bool { return !f.isResolved() })
		s.books.resolved[key] = resolvedList{resolved, now}
		if s.hasSmallBSDS && t.Task == "structures" {
			hasForecast := slices.ContainsFunc(t.Findings, func(f finding) bool { return strings.Contains(f.Message, "only MAXARCH") })
			s.books.checked.add("resolved", "backups with a warning about MAXARCH", hasForecast)
		}
	}
}

func (f finding) isResolved() bool { return strings.HasSuffix(f.Message, resolvedSuffix) }

// backupIntervals are those of the bundled policies.
var backupIntervals = map[string]time.Duration{"conservative": time.Hour, "fast-startup": 30 * time.Minute, "aggressive": 12 * time.Hour}

// mayHaveReturned reports whether the site has given a finding a new cause in the time since it was resolved.
func (s *site) mayHaveReturned(f finding, elapsed time.Duration) bool {
	switch f.Code {
	case "backup-late":
		return elapsed > backupIntervals[s.policy]
	}
	return false
}
