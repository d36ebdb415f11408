package monitor

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// Check is something that an observation can look at, such as the copies in one store.
type Check struct {
	Kind   string // one of the constants in observation.go, or a finding code
	Object string
}

// Observation is what a task in a run, a watch or a command looked at, and what it found.
type Observation struct {
	At        time.Time // by the clock of [record.Watch]
	Task, Run string    // POLICY/TASK and the run's ID; empty unless a task made it
	Triggered bool      // neither a schedule nor an operator asked for it

	Checked  []Check
	Gaps     record.Gaps // the data that it lacked for those checks
	Findings []Found
}

// Found is a warning or critical finding of an observation.
type Found struct {
	finding.Finding
	Instructions finding.Instructions // for its edit, as the run has recorded them
	// CheckedBy lists the checks that would each find it again.
	CheckedBy  []Check
	NeedsApply bool // no dry run makes any of them
	// IgnoredForRecovery is set if the finding says nothing about the present recoverability: its
	// task does not report on recovery, or it is only a doubt that no dry run could confirm.
	IgnoredForRecovery bool
	// IsOfOtherTask is set if its task deletes no log, like a configuration backup; see [record.Target.ManagesLog].
	IsOfOtherTask bool
	cause         finding.Subject // of a failed action, if a dry run can see it

	// isPreliminary marks a finding of a watch about which a run can say more. It counts only
	// while no run reports the same.
	isPreliminary bool
}

// OpenFinding is a finding that has not ended.
type OpenFinding struct {
	Found
	Source *Observation
}

// Open returns the findings that no newer observation has checked without finding them again.
// The observations are those of one target, oldest first. Of a finding that a task repeats, the
// result has the newest report.
func Open(observations []*Observation) []OpenFinding {
	var open []OpenFinding
	for _, o := range observations {
		open = slices.DeleteFunc(open, o.Ends)
		for _, f := range o.Findings {
			open = append(open, OpenFinding{f, o})
		}
	}

	type report struct {
		finding.Subject
		severity finding.Severity
		task     string
	}
	reportOf := func(f OpenFinding) report { return report{f.Subject(), f.Severity, f.Source.Task} }
	newest := map[report]*Observation{}
	confirmed := map[finding.Subject]finding.Severity{}
	for _, f := range open {
		newest[reportOf(f)] = f.Source
		if !f.isPreliminary {
			confirmed[f.Subject()] = max(confirmed[f.Subject()], f.Severity)
		}
	}
	return slices.DeleteFunc(open, func(f OpenFinding) bool {
		return newest[reportOf(f)] != f.Source || f.isPreliminary && confirmed[f.Subject()] >= f.Severity
	})
}

// Ends reports whether o ends an older finding, or replaces it with its own report.
func (o *Observation) Ends(old OpenFinding) bool {
	if slices.Contains(o.Checked, checkOf(old.Subject())) { // it has looked at this very object
		return true
	}
	wasChecked := slices.ContainsFunc(old.CheckedBy, func(c Check) bool { return slices.Contains(o.Checked, c) })
	if !wasChecked || o.Gaps.Hide(old.Finding, old.Source.Gaps) {
		return false
	}
	if old.IsEvent() && o.Triggered && o.At.Sub(old.Source.At) < minEventAge {
		return false
	}
	return !slices.ContainsFunc(o.Findings, func(f Found) bool { return o.confirms(f, old) })
}

// confirms reports whether f, a finding of o, shows that old still holds without replacing it.
func (o *Observation) confirms(f Found, old OpenFinding) bool {
	switch {
	case f.Subject() == old.cause:
		return !slices.Contains(o.Checked, Check{checkApply, old.Source.Task})
	case f.Subject() != old.Subject():
		return false
	case f.Code == finding.StoreUnusable && f.Severity < old.Severity: // it is critical only in an apply
		return !slices.Contains(o.Checked, Check{checkApply, old.Source.Task})
	}
	return f.Severity == old.Severity && o.Task != old.Source.Task // each task keeps its own report
}

// minEventAge is how long the agent's additional runs leave an event for a person to see.
const minEventAge = 20 * time.Hour

func checkOf(s finding.Subject) Check { return Check{string(s.Code), s.Object} }
