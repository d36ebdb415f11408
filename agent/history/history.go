// Package history summarizes the runs that a ledger has recorded.
package history

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
)

// RestoreMode is the run mode under which the ledger records a restore.
const RestoreMode = "restore"

// Run is a recorded run with the totals of its targets.
type Run struct {
	ledger.Summary
	Policies  []string      `json:"policies"`
	Tasks     []string      `json:"tasks"` // as policy/task
	Targets   []string      `json:"targets"`
	Totals    record.Totals `json:"totals"` // what a dry run would do, or what an apply has done
	Counts    ActionCounts  `json:"-"`
	Scheduled bool          `json:"-"`
	User      string        `json:"user,omitempty"`
	Trigger   string        `json:"trigger,omitempty"` // why the run started ahead of its schedule
	Done      *ActionCounts `json:"done,omitempty"`    // what was performed; set for a finished apply
	// Simulated is set if all targets are simulated. SimulatedAt is then the end of the run by
	// their clock, or zero if the run did not read it.
	Simulated   bool      `json:"-"`
	SimulatedAt time.Time `json:"-"`
}

// Runs returns the runs in l that match filter, newest first. If the filter names targets, the
// counts and totals are those of these targets.
func Runs(ctx context.Context, l *ledger.Ledger, filter ledger.Filter) ([]Run, error) {
	runs, err := l.Runs(ctx, filter)
	summaries := make([]Run, len(runs))
	for i, r := range runs {
		rec, err := l.Run(ctx, r.ID)
		if err != nil {
			return nil, err
		}
		if names := filter.TargetNames(); len(names) > 0 {
			rec = rec.Only(names...)
			r.Targets = slices.DeleteFunc(r.Targets, func(t ledger.TargetSummary) bool { return !slices.Contains(names, t.Target) })
		}
		s := Run{Summary: r, Policies: []string{}, Tasks: []string{}, Targets: []string{}, Scheduled: rec.Run.Key != "", Trigger: rec.Run.Trigger}
		for _, t := range r.Targets {
			s.Policies = appendNew(s.Policies, t.Policy)
			s.Targets = appendNew(s.Targets, t.Target)
			if t.Task != "" {
				s.Tasks = appendNew(s.Tasks, t.Policy+"/"+t.Task)
			}
		}
		s.Totals = rec.Totals
		counts := CountActions(rec)
		s.Counts = counts
		s.User = rec.Run.User
		s.Simulated = rec.IsSimulated()
		s.SimulatedAt, _ = time.Parse(time.RFC3339, rec.SimulatedTime())
		if !r.DryRun && !r.Finished.IsZero() && r.Mode != RestoreMode {
			s.Done = &counts
		}
		summaries[i] = s
	}
	return summaries, err
}

// appendNew appends item unless list contains it.
func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
