package agent

import (
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins"
)

// RunSummary counts what a run did.
type RunSummary struct {
	Deletes int   `json:"deletes"`     // deletes planned
	Deleted int   `json:"deleted"`     // deletes completed
	Saved   int   `json:"saved"`       // copies archived and verified
	Freed   int64 `json:"bytes_freed"` // bytes confirmed as freed
}

// Summarize sums the actions of a run over all targets. For a dry run only Deletes is
// set.
func Summarize(rec record.Record) RunSummary {
	var summary RunSummary
	for _, t := range rec.Targets {
		for _, a := range t.Actions {
			done := a.Outcome == string(plugins.Done)
			switch plugins.Kind(a.Kind) {
			case plugins.KindDelete:
				summary.Deletes++
				if done {
					summary.Deleted++
				}
			case plugins.KindArchive:
				if done {
					summary.Saved++
				}
			}
		}
		if t.ReadBack != nil {
			summary.Freed += t.ReadBack.BytesFreed
		}
	}
	return summary
}
