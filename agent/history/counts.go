package history

import (
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ActionCounts counts the actions of a run over all targets.
type ActionCounts struct {
	PlannedDeletes   int   `json:"deletes"`                // segments, whatever the outcome, and other files
	CompletedDeletes int   `json:"deleted"`                // those that were deleted
	PlannedFiles     int   `json:"file_deletes,omitzero"`  // those of PlannedDeletes that are not segments
	DeletedFiles     int   `json:"files_deleted,omitzero"` // likewise, of CompletedDeletes
	Archived         int   `json:"saved"`                  // segments and other files copied to a store and verified
	Documents        int   `json:"documents"`              // versions that were saved
	BytesFreed       int64 `json:"bytes_freed"`            // by deleting segments and other files

	Commands   map[string]int `json:"commands,omitempty"` // those that succeeded, by verb, such as BACKUP CFSTRUCT
	Released   int            `json:"released,omitzero"`  // extents that MQ was told are archived
	Marked     int            `json:"marked,omitzero"`    // copies that a prune or a retirement was to mark
	Completed  int            `json:"-"`                  // actions of any kind that are done
	Incomplete int            `json:"-"`                  // all other actions
}

func (c *ActionCounts) add(action record.Action) {
	if action.Outcome != sdk.Done {
		c.Incomplete++
		return
	}
	c.Completed++
	switch action.Kind {
	case sdk.KindMarkArchived:
		c.Released++
	case sdk.KindSaveDocument:
		c.Documents++
	case sdk.KindCommand:
		_, verb, _ := classify.Classify(mq.Language(action.Language), action.Command) // the guard has classified it before
		c.Commands[string(verb)]++
	default:
	}
}

// addPrune counts the copies that a prune has deleted or marked. Its record lists no segments.
func (c *ActionCounts) addPrune(target record.Target) {
	for _, action := range target.Actions {
		if action.Kind != sdk.KindDelete {
			continue
		}
		c.PlannedDeletes++
		if action.Outcome == sdk.Done {
			c.CompletedDeletes++
		}
	}
	for _, object := range target.Objects {
		if object.Kind == "copy" && object.Verdict == ledger.MarkVerdict {
			c.Marked++
		}
	}
}

// DeletedSegments returns the number of log segments that were deleted.
func (c ActionCounts) DeletedSegments() int { return c.CompletedDeletes - c.DeletedFiles }

// CountActions counts the actions of a run. For a dry run only the planned counts are set. An
// apply does not count its tasks in mode plan.
func CountActions(rec record.Record) ActionCounts {
	summary := ActionCounts{Commands: map[string]int{}}
	for _, target := range rec.Targets {
		if !rec.DryRun && target.IsInModePlan() {
			continue
		}
		for _, action := range target.Actions {
			summary.add(action)
		}
		switch {
		case rec.Run.Mode == ledger.PruneMode || rec.Run.Mode == ledger.RetireMode:
			summary.addPrune(target)
		case rec.DryRun:
			summary.PlannedDeletes += target.Totals.Delete
		default:
			summary.PlannedDeletes += target.Totals.Eligible()
			summary.CompletedDeletes += target.Totals.Delete
			summary.Archived += target.Totals.Archive
		}
		planned, _ := target.CountFiles(sdk.KindDeleteFile, sdk.Planned)
		deleted, _ := target.CountFiles(sdk.KindDeleteFile, sdk.Done)
		saved, _ := target.CountFiles(sdk.KindSaveDocument, sdk.Done)
		summary.PlannedDeletes += planned + deleted
		summary.CompletedDeletes += deleted
		summary.PlannedFiles += planned + deleted
		summary.DeletedFiles += deleted
		summary.Archived += saved
		summary.BytesFreed += target.BytesFreed()
	}
	return summary
}
