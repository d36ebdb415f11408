package run

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// extentsOnDisk are the extents in the log directory that also have a needed copy. A recovery
// reads such an extent and not its copy, so an intact copy is not enough.
type extentsOnDisk struct {
	job job // whose plan listed them
	ids map[recovery.SegmentID]bool
}

func newExtentsOnDisk(j job, planned jobPlan, needed []store.Entry) extentsOnDisk {
	extents := extentsOnDisk{job: j, ids: map[recovery.SegmentID]bool{}}
	if planned.snapshot.NotLocal != "" { // the directory is not that of the queue manager
		return extents
	}
	for _, entry := range needed {
		if hasExtent(planned.snapshot, entry.Copy) {
			extents.ids[entry.Copy.Segment] = true
		}
	}
	return extents
}

// hasExtent reports whether stored counts as the copy of a complete extent on disk. That of
// an earlier timeline may have the same name.
func hasExtent(snap snapshot.Snapshot, stored recovery.Copy) bool {
	if !operation.IsComparable(snap, stored.Segment) {
		return false
	}
	current, _ := snap.VerifiedCopy(stored.Segment)
	return current.SHA256 == stored.SHA256
}

// extentComparison compares extents with their copies, and collects the failures.
type extentComparison struct {
	applier  *applier
	failures []comparisonFailure
}

type comparisonFailure struct {
	stored recovery.Copy
	err    error
}

// matches reports whether the extent was read and is equal to its copy.
func (c *extentComparison) matches(ctx context.Context, stored recovery.Copy) bool {
	err := c.applier.openWriter(ctx)
	if err == nil {
		readCtx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
		defer cancel()
		err = c.applier.Env().CompareWithCopy(readCtx, c.applier.writer, stored)
	}
	if err != nil {
		c.failures = append(c.failures, comparisonFailure{stored, err})
	}
	return err == nil
}

// findings reports the failures that a new snapshot confirms. Since the plan, an extent may
// have been deleted or reused, and the log may have started a new timeline.
func (c *extentComparison) findings(ctx context.Context) []finding.Finding {
	if len(c.failures) == 0 || ctx.Err() != nil {
		return nil
	}
	a := c.applier
	snap, err := a.takeSnapshot(ctx)
	if err != nil {
		return c.notChecked(err)
	}
	var damaged []string
	var findings []finding.Finding
	for _, failure := range c.failures {
		if !hasExtent(snap, failure.stored) || !snap.NeedOf(failure.stored).Required {
			continue
		}
		if errors.Is(failure.err, operation.ErrContentDiffers) {
			damaged = append(damaged, failure.stored.Segment.Name)
		} else {
			findings = c.notChecked(failure.err)
		}
	}
	if len(damaged) == 0 {
		return findings
	}
	// The advice for damage would put extents of another timeline into the log.
	if snap.Reverted || a.Env().CompareLog(ctx, a.writer, a.job.target, snap).Diverged {
		return findings
	}
	return append(findings, a.damageFinding(newestNames(damaged)...))
}

func (c *extentComparison) notChecked(err error) []finding.Finding {
	return []finding.Finding{finding.ForTarget(c.applier.job.target.Name, finding.NotChecked, "needed extents could not be compared with their copies: %v", err)}
}

func (c *extentComparison) close() {
	if c.applier.writer != nil {
		_ = c.applier.writer.Close() // it was only read from
	}
}

// newestNames returns the first few of the distinct extent names, newest first, and a count of
// the others.
func newestNames(names []string) []string {
	const limit = 5
	slices.Sort(names)
	names = slices.Compact(names)
	slices.Reverse(names)
	if len(names) > limit {
		return append(names[:limit], fmt.Sprintf("%d more", len(names)-limit))
	}
	return names
}
