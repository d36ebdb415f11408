package multi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// checkCheckpointFile warns if the file that tells a restart where to begin is gone. IBM does not
// document that every version has it, so it is missed only if an earlier run has seen it.
func (r *logReader) checkCheckpointFile() {
	if r.facts.Log.NotRunningReason != "" || r.settings.dataDir == "" || observe.Omitted(r.Context).Damage {
		return
	}
	inv := r.Inventory
	known := slices.IndexFunc(inv.Known, func(k recovery.KnownSegment) bool { return k.IsFile && k.Segment == finding.CheckpointFile })
	isPresent, isListed := r.findCheckpointFile()
	switch {
	case known < 0 && isPresent:
		inv.Known = append(inv.Known, recovery.KnownSegment{At: r.Observed.UTC(), Segment: finding.CheckpointFile, IsFile: true})
		return
	case known < 0:
		return
	case isListed: // otherwise, what the last run has seen still counts
		inv.Known[known].WasLost = !isPresent
	}
	if inv.Known[known].WasLost {
		f := finding.New(finding.LogError, "%s is gone from %s or is empty, so the queue manager may not start again", finding.CheckpointFile, r.settings.dataDir)
		r.Report(f.About(finding.CheckpointFile).WithRemedy("Do not stop the queue manager, and do not restore the file alone from a backup. " +
			"See docs/will-not-start.md#if-the-checkpoint-file-is-gone."))
	}
}

// findCheckpointFile lists the data directory, unless the target is a transcript, which lacks that listing.
func (r *logReader) findCheckpointFile() (isPresent, isListed bool) {
	if r.Target.IsTranscript {
		return false, false
	}
	files, _, err := observe.ReadListing(r.Context, r.Querier, r.Target, r.settings.dataDir)
	if err != nil {
		return false, false
	}
	isPresent = slices.ContainsFunc(files, func(f observe.ListedFile) bool {
		return strings.EqualFold(f.Name, finding.CheckpointFile) && f.Bytes > 0
	})
	return isPresent, true
}
