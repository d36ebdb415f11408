package agent

import (
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins"
)

// RunSummary counts the actions of a run over all targets. The agent logs it after each
// apply, and it is part of the JSON output of the command line, so the JSON names must
// not change.
type RunSummary struct {
	Deletes/*rename:Deletes:PlannedDeletes*/ int   `json:"deletes"`     // delete actions, whatever their outcome
	Deleted/*rename:Deleted:CompletedDeletes*/ int `json:"deleted"`     // delete actions that succeeded
	Saved/*rename:Saved:Archived*/ int             `json:"saved"`       // segments copied to a store and verified
	Freed/*rename:Freed:BytesFreed*/ int64         `json:"bytes_freed"` // confirmed by observing the target after the apply
}

// Summarize counts the actions of a run. For a dry run only PlannedDeletes is set.
func Summarize(rec record.Record) RunSummary {
	var summary RunSummary
	for _, target := range rec.Targets {
		for _, action := range target.Actions {
			done := action.Outcome == string(plugins.Done)
			switch plugins.Kind(action.Kind) {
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
		if target.ReadBack != nil {
			summary.Freed += target.ReadBack.BytesFreed
		}
	}
	return summary
}
