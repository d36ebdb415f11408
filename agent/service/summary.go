package service

import (
	"github.com/mqhk/mqhk/agent/record"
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
	BytesFreed       int64 `json:"bytes_freed"`            // confirmed by observing the target after the apply
}

// DeletedSegments returns the number of log segments that were deleted.
func (c ActionCounts) DeletedSegments() int { return c.CompletedDeletes - c.DeletedFiles }

// Summarize counts the actions of a run. For a dry run only the planned counts are set. An
// apply does not count its tasks in mode plan.
func Summarize(rec record.Record) ActionCounts {
	var summary ActionCounts
	for _, target := range rec.Targets {
		if !rec.DryRun && target.IsInModePlan() {
			continue
		}
		for _, action := range target.Actions {
			if action.Kind == sdk.KindDelete {
				summary.PlannedDeletes++
			}
			switch {
			case action.Kind == sdk.KindDelete && action.Outcome == sdk.Done:
				summary.CompletedDeletes++
			case action.Kind == sdk.KindArchive && action.Outcome == sdk.Done:
				summary.Archived++
			case action.Kind == sdk.KindSaveDocument && action.Outcome == sdk.Done:
				summary.Documents++
			}
		}
		planned, _ := target.CountFiles(sdk.KindDeleteFile, sdk.Planned)
		deleted, freed := target.CountFiles(sdk.KindDeleteFile, sdk.Done)
		saved, _ := target.CountFiles(sdk.KindSaveDocument, sdk.Done)
		summary.PlannedDeletes += planned + deleted
		summary.CompletedDeletes += deleted
		summary.PlannedFiles += planned + deleted
		summary.DeletedFiles += deleted
		summary.Archived += saved
		summary.BytesFreed += freed
		// ReadBack is the result of observing the target again after the apply.
		if target.ReadBack != nil {
			summary.BytesFreed += target.ReadBack.BytesFreed
		}
	}
	return summary
}
