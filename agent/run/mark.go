package run

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// markArchived tells the queue manager that a segment is archived (SET LOG). The queue
// manager may then delete or reuse it at once, so the copy must be durable first. An
// error ends the run.
func (a *applier) markArchived(ctx context.Context, action plugins.Action) (plugins.Result, error) {
	skipped := func(err error) (plugins.Result, error) {
		return plugins.Result{State: plugins.Skipped, Evidence: "not attempted: " + err.Error()}, err
	}
	if err := a.guard.refreshIfOld(ctx); err != nil {
		return skipped(err)
	}
	if a.isMarked(action.Segment) {
		return resultAlreadyMarked, nil
	}
	if err := a.guard.segmentGuard.AllowReport(action.Segment, action.Fingerprint); err != nil {
		return skipped(stopErrorf(finding.GuardRefused, "%s: %v", a.job.target.Name, err))
	}
	if !a.isRecentlyVerified(action.Segment) {
		if err := a.verifyCopy(ctx, action.Segment); err != nil && a.isMarkedNow(ctx, action.Segment) {
			return resultAlreadyMarked, nil
		} else if err != nil {
			return skipped(err)
		}
	}
	remaining := a.lease.Left()
	if remaining <= 0 {
		return skipped(stopErrorf(finding.RunStopped, "%s: %v", a.job.target.Name, ledger.ErrLeaseLost))
	}
	step, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(remaining, cmp.Or(action.Within, deleteTimeout)))
	defer cancel()
	response, state, err := a.writer.MarkArchived(step, action.Segment)
	if state != plugins.Done && a.isMarkedNow(ctx, action.Segment) {
		return resultAlreadyMarked, nil
	}
	return plugins.Result{State: state, Evidence: cmp.Or(formatEvidence(response, err), "accepted by the queue manager")}, nil
}

var resultAlreadyMarked = plugins.Result{State: plugins.Done, Evidence: "checked again: the queue manager no longer waits for it to be archived"}

// isMarked reports whether, in the latest snapshot, the queue manager no longer waits for
// a segment to be archived. ARCHLOG names only the oldest waiting extent, so one that a
// crashed run has marked shows up only after the older ones are marked.
func (a *applier) isMarked(id recovery.SegmentID) bool {
	if a.guard.snapshot.IncompleteReason() != "" || a.guard.snapshot.Foreign[id.Name] {
		return false
	}
	segment, ok := a.guard.snapshot.Segment(id)
	return !ok || segment.State == recovery.Saved
}

// isMarkedNow is like isMarked, but takes a fresh snapshot.
func (a *applier) isMarkedNow(ctx context.Context, id recovery.SegmentID) bool {
	a.guard.invalidate()
	return a.guard.refresh(ctx) == nil && a.isMarked(id)
}

// verifyCopy reads a segment's copy and, if the segment is a file, compares the two. The
// copy may have been damaged since it was made, or may belong to an earlier log with the
// same names. The store marks a damaged copy, so that the deletion guard ignores it. The
// error is a *StopError or the context's.
func (a *applier) verifyCopy(ctx context.Context, id recovery.SegmentID) error {
	c, ok := a.guard.snapshot.VerifiedCopy(id)
	if !ok {
		return stopErrorf(finding.CopyDamaged, "%s: no store has an intact copy of %s", a.job.target.Name, id)
	}
	backend, known := a.Keepers[c.Store]
	if !known {
		return stopErrorf(finding.CopyDamaged, "%s: %s requires an intact copy, but store %s is not available", a.job.target.Name, id, c.Store)
	}
	step, cancel := context.WithTimeout(context.WithoutCancel(ctx), archiveTimeout)
	defer cancel()
	err := backend.Verify(step, c)
	if err == nil && a.guard.snapshot.Directory != "" {
		err = a.CompareWithCopy(step, a.writer, c)
	}
	if err != nil {
		return stopErrorf(finding.CopyDamaged, "%s: %s requires an intact copy: %v", a.job.target.Name, id, err)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// ErrContentDiffers means that a segment differs from the copy with its name.
var ErrContentDiffers = errors.New("the stored copy is not of this segment: their contents differ")

// CompareWithCopy compares a segment that is a file with its copy. Extent numbers repeat
// after a log is reverted to an older state, and only the content tells such extents
// apart.
func (r *runner) CompareWithCopy(ctx context.Context, writer connect.Writer, c recovery.Copy) error {
	content, err := writer.Save(ctx, c.Segment, r.Stores[c.Store])
	if err != nil {
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, content)
	if err := errors.Join(err, content.Close()); err != nil {
		return fmt.Errorf("reading %s: %w", c.Segment, err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != c.SHA256 {
		return ErrContentDiffers
	}
	return nil
}
