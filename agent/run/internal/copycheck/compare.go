package copycheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// extentsOnDisk has the SHA-256 of the copy of each complete extent in the log directory. A
// recovery reads such an extent and not its copy, so an intact copy is not enough.
type extentsOnDisk map[recovery.SegmentID]string

func newExtentsOnDisk(snap snapshot.Snapshot) extentsOnDisk {
	extents := extentsOnDisk{}
	if snap.NotLocal != "" || snap.Reverted { // the directory may not hold the log that was copied
		return extents
	}
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			if c.Verified && operation.IsComparable(snap, c.Segment) {
				extents[c.Segment] = c.SHA256
			}
		}
		for _, k := range inv.Known {
			if k.IsChanged() { // the plan reports it
				delete(extents, recovery.SegmentID{QueueManager: inv.QueueManager, Name: k.Segment})
			}
		}
	}
	return extents
}

// hasOriginal reports whether stored is the copy of one of the extents. The name is not enough,
// because an earlier timeline has the same names.
func (e extentsOnDisk) hasOriginal(stored recovery.Copy) bool {
	sum, ok := e[stored.Segment]
	return ok && sum == stored.SHA256
}

// extentComparison compares extents with their copies, and collects the failures.
type extentComparison struct {
	Checker
	writer   connect.Writer // only read from
	openErr  error          // a failed connection is not tried again for each extent
	failures []comparisonFailure
}

type comparisonFailure struct {
	stored recovery.Copy
	err    error
}

// matches reports whether the extent was read and is equal to its copy.
func (c *extentComparison) matches(ctx context.Context, stored recovery.Copy) bool {
	if c.writer == nil && c.openErr == nil {
		c.writer, c.openErr = c.Gate.Writer(ctx, c.Task.Target, c.Task.Driver)
	}
	err := c.openErr
	if err == nil {
		readCtx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
		defer cancel()
		err = c.CompareAtStoreRate(readCtx, c.writer, stored)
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
	snap, err := c.takeSnapshot(ctx)
	if err != nil {
		return []finding.Finding{c.notChecked(err)}
	}
	extents := newExtentsOnDisk(snap)
	var differing, unreadable []string
	var readErr error
	for _, failure := range c.failures {
		if !extents.hasOriginal(failure.stored) || !snap.NeedOf(failure.stored).Required {
			continue
		}
		if errors.Is(failure.err, operation.ErrContentDiffers) {
			differing = append(differing, failure.stored.Segment.Name)
		} else {
			unreadable = append(unreadable, failure.stored.Segment.Name)
			readErr = failure.err
		}
	}

	var findings []finding.Finding
	if len(differing) > 0 {
		findings = append(findings, operation.DamageFinding(c.Task.Target, newestNames(differing)...))
	}
	switch {
	case len(unreadable) == 0:
	case c.openErr != nil:
		findings = append(findings, c.notChecked(c.openErr))
	default:
		findings = append(findings, c.unreadable(newestNames(unreadable), readErr))
	}
	return findings
}

// unreadable reports needed extents that could not be read, although the target responds. A
// failing disk shows in this way more often than by other content.
func (c *extentComparison) unreadable(extents []string, err error) finding.Finding {
	target := c.Task.Target.Name
	f := finding.ForTarget(target, finding.SegmentDamaged, "a recovery needs %s, which could not be read: %v", strings.Join(extents, " and "), err)
	return f.About(extents[0]).WithRemedy("Check the disk, the permissions and the connection; the next apply tries again. "+
		"If the disk cannot read such an extent, move it out of the log directory and run `mqhk archive restore %s --needed`.", target)
}

func (c *extentComparison) notChecked(err error) finding.Finding {
	target := c.Task.Target.Name
	f := finding.ForTarget(target, finding.NotChecked, "needed extents could not be compared with their copies: %v", err)
	return f.About(finding.Copies).WithRemedy("Run `mqhk target check %s`. The next apply tries again.", target)
}

func (c *extentComparison) close() {
	if c.writer != nil {
		_ = c.writer.Close() // nothing was written
	}
}

// newestNames returns the first few of the distinct extent names, newest first, and a count of
// the others.
func newestNames(names []string) []string {
	const limit = 3
	slices.Sort(names)
	names = slices.Compact(names)
	slices.Reverse(names)
	if len(names) > limit {
		return append(names[:limit], fmt.Sprintf("%d more", len(names)-limit))
	}
	return names
}
