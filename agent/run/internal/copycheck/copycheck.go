// Package copycheck makes the routine checks of the copies that a log needs: that they can be trusted,
// that no prune is about to delete them, and that they can still be read.
package copycheck

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/cycle"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/progress"
)

// Checker checks the copies of one target for one of its tasks.
type Checker struct {
	operation.Env
	Task guard.Task
	// Retention is what the task and the recovery windows of other tasks keep. Losses are judged by it.
	Retention platform.Retention
}

func (c Checker) isApply() bool { return c.Gate.Mode() == connect.Apply }

// takeSnapshot observes the log over a new connection.
func (c Checker) takeSnapshot(ctx context.Context) (snapshot.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, operation.ObserveTimeout)
	defer cancel()
	return c.Snapshot(ctx, c.Task.Target, c.Task.Constraints[0].Retention())
}

// Findings reports what a plugin cannot see: untrusted copies, and the marks of a prune.
func (c Checker) Findings(ctx context.Context, snap snapshot.Snapshot) []finding.Finding {
	if snap.Locate == nil || snap.IsStandby() || !c.Gate.HasAgentState(c.Task.Target) {
		return nil
	}
	var marked []store.Entry
	var findings []finding.Finding
	for entry, err := range c.EntriesFrom(ctx, c.Task.Target, snap.FirstCopy) {
		if err != nil { // the plan reports it
			continue
		}
		if operation.IsMarkedButNeeded(entry, snap) {
			marked = append(marked, entry)
		}
		f, found := trustFinding(c.Task.Target, entry, snap)
		if !found {
			continue
		}
		// Keep the most severe of each code and store.
		i := slices.IndexFunc(findings, func(other finding.Finding) bool { return other.Code == f.Code && other.Object == f.Object })
		if i < 0 {
			findings = append(findings, f)
		} else if f.Severity > findings[i].Severity {
			findings[i] = f
		}
	}
	return append(findings, c.checkMarks(ctx, snap, marked)...)
}

// trustFinding returns the finding for a copy that was altered or awaits adoption.
func trustFinding(target mq.Target, entry store.Entry, snap snapshot.Snapshot) (f finding.Finding, found bool) {
	c := entry.Copy
	switch {
	case errors.Is(entry.Problem, store.ErrAltered):
		f = finding.ForTarget(target.Name, finding.CopyDamaged, "%s in store %s is ignored: %v", c.Segment, c.Store, entry.Problem)
	case !entry.Unauthenticated || errors.Is(entry.Problem, store.ErrNoKey):
		return f, false
	default:
		f = finding.ForTarget(target.Name, finding.CopyUnauthenticated, "store %s has copies that its key does not authenticate, such as %s", c.Store, c.Segment)
	}
	if entry.IsTrusted || !snap.MayBeOfLog(c) || snap.NeedOf(c).Obsolete {
		return f.About(c.Store), true
	}
	if segment, _ := snap.Segment(c.Segment); !segment.State.Readable() && !snap.HasCopy(c.Segment) {
		f.Severity = finding.Critical
	}
	return f.About(c.Store), true
}

// checkMarks reports the needed copies that a prune has marked for deletion. An apply
// removes the marks, even if its plan is blocked.
func (c Checker) checkMarks(ctx context.Context, snap snapshot.Snapshot, marked []store.Entry) []finding.Finding {
	if len(marked) == 0 || !snap.HasSegments() && c.isRetired(ctx) {
		return nil
	}
	first := slices.MinFunc(marked, func(a, b store.Entry) int { return a.DeleteAfter.Compare(b.DeleteAfter) })
	f := finding.ForTarget(c.Task.Target.Name, finding.CopyMarked, "a prune has marked %s for deletion, such as %s in store %s (%s)",
		humanize.Count(len(marked), "needed copy"), first.Copy.Segment, first.Copy.Store, snap.NeedOf(first.Copy).Reason).About(first.Copy.Store)
	// A hold that is placed after a prune is no sign of a mistake.
	if !slices.ContainsFunc(marked, func(e store.Entry) bool { return !snap.NeedOf(e.Copy).HeldOnly }) {
		f.Severity = finding.Warning
	}
	// Nor is a window that is new to this ledger, or has become longer.
	if !slices.ContainsFunc(marked, func(e store.Entry) bool { return !snap.NeedOf(e.Copy).WindowOnly }) {
		f.Severity = finding.Info
	}
	deadline := first.DeleteAfter.Format(time.RFC3339)
	if !c.isApply() {
		f.Message += "; run mqhk run --apply before " + deadline + " to remove the marks"
	} else if err := c.UnmarkAll(ctx, marked); err != nil {
		f.Message += "; correct this before " + deadline + ": " + err.Error()
	} else {
		if f.Severity > finding.Info {
			f.Severity--
		}
		f.Message += "; this run removed the marks"
	}
	return []finding.Finding{f}
}

func (c Checker) isRetired(ctx context.Context) bool {
	if c.Ledger == nil {
		return false
	}
	watch, err := c.Ledger.Watch(ctx, c.Task.Target.Name)
	return err == nil && watch.Retired != nil
}

// RecheckDamaged reads again the copies that failed verification, so that the plan
// counts those that were repaired. The plan reports the others.
func (c Checker) RecheckDamaged(ctx context.Context, copies []store.Entry) {
	for _, entry := range copies {
		if entry.Manifest.Damage != nil && ctx.Err() == nil {
			err := c.verifyStored(ctx, entry)
			c.Log.Debug("verified a damaged copy again", "store", entry.Copy.Store, "segment", entry.Copy.Segment.String(), "err", err)
		}
	}
}

func (c Checker) verifyStored(ctx context.Context, entry store.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
	defer cancel()
	return c.Backends[entry.Copy.Store].Verify(ctx, entry.Copy)
}

// Needed are the copies that a log needs, as far as the run is to read them.
type Needed struct {
	entries []store.Entry
	extents extentsOnDisk      // set in an apply
	log     recovery.Inventory // set in a dry run that has entries
}

// Count returns the number of copies. It is 0 for nil.
func (n *Needed) Count() int {
	if n == nil {
		return 0
	}
	return len(n.entries)
}

// After returns the same copies, to be compared with the extents that a later snapshot shows.
func (n *Needed) After(snap snapshot.Snapshot) *Needed {
	if n == nil {
		return nil
	}
	return &Needed{entries: n.entries, extents: newExtentsOnDisk(snap)}
}

// ToRead returns the needed copies. An apply gets all of them from listed, and later reads those that
// are due. A dry run gets them only if they are overdue. The result is nil if the log has no stores.
func (c Checker) ToRead(ctx context.Context, snap snapshot.Snapshot, listed []store.Entry) *Needed {
	switch {
	case snap.Locate == nil:
		return nil
	case c.isApply():
		return &Needed{entries: selectNeeded(listed, snap), extents: newExtentsOnDisk(snap)}
	}
	overdue := c.overdueCopies(ctx, snap)
	if len(overdue) == 0 {
		return &Needed{}
	}
	return &Needed{entries: overdue, log: snap.Inventories[0]}
}

// selectNeeded returns the usable copies that the log needs and that this host looks after.
func selectNeeded(copies []store.Entry, snap snapshot.Snapshot) []store.Entry {
	if snap.IsStandby() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(copies), func(entry store.Entry) bool {
		return entry.Problem != nil || entry.Copy.Offline || !snap.NeedOf(entry.Copy).Required // the plan reports one that is offline
	})
}

// Verify reads the needed copies that are due, and returns the findings. If mayCompare is set, it also
// compares them with their extents, as far as those are on disk. It needs no lease on the target, so that
// it delays neither the freeing of space nor a restore.
func (c Checker) Verify(ctx context.Context, needed *Needed, mayCompare bool, now time.Time) []finding.Finding {
	comparison := extentComparison{Checker: c}
	defer comparison.close()
	findings := c.readCopies(ctx, cycle.Due(needed.entries, func(e store.Entry) time.Time { return e.Manifest.Verified }, now), func(entry store.Entry) error {
		if err := c.verifyStored(ctx, entry); err != nil {
			return err
		}
		verified := now
		if mayCompare && needed.extents.hasOriginal(entry.Copy) && !comparison.matches(ctx, entry.Copy) {
			verified = time.Time{} // the copy stays due, so that every apply repeats the finding
		}
		return c.setVerified(ctx, entry.Copy, verified)
	})
	return append(findings, comparison.findings(ctx)...)
}

func (c Checker) setVerified(ctx context.Context, stored recovery.Copy, at time.Time) error {
	catalog, ok := c.Backends[stored.Store].(store.Catalog)
	if !ok {
		return nil
	}
	err := catalog.SetVerified(ctx, stored, at)
	switch {
	case errors.Is(err, store.ErrBusy): // another host is changing the manifest
		return nil
	case errors.Is(err, fsys.ErrDiskFull), errors.Is(err, fsys.ErrQuotaFull): // the copy was read, and only stays due
		return nil
	}
	return err
}

// overdueCopies returns the needed copies if one of them has not been read within
// [cycle.MaxAge], for example because of a change freeze.
func (c Checker) overdueCopies(ctx context.Context, snap snapshot.Snapshot) []store.Entry {
	target := c.Task.Target
	if len(snap.Inventories[0].Copies) == 0 || !c.Gate.HasAgentState(target) {
		return nil
	}
	// After an error, the times are zero and the copies are read.
	now, _ := c.AgentTime(ctx, target)
	watch, _ := c.Ledger.Watch(ctx, target.Name)
	isOld := func(read time.Time) bool { return read.IsZero() || now.Sub(read).Abs() >= cycle.MaxAge }
	if !isOld(watch.CopiesRead) {
		return nil
	}
	needed := selectNeeded(c.CopiesFrom(ctx, target, snap.FirstCopy), snap)
	isOverdue := func(e store.Entry) bool { return isOld(cmp.Or(e.Manifest.Verified, e.Manifest.Created)) } // a new copy is read back
	if !slices.ContainsFunc(needed, isOverdue) {
		return nil
	}
	return needed
}

// Failures is the result of [Checker.ReadOverdue].
type Failures struct {
	Findings []finding.Finding
	damaged  map[copyInStore]bool
}

// ReadOverdue lets a dry run prove that copies can be restored. It writes nothing to a store.
func (c Checker) ReadOverdue(ctx context.Context, needed *Needed) Failures {
	damaged := map[copyInStore]bool{}
	findings := c.readCopies(ctx, needed.entries, func(entry store.Entry) error {
		err := c.readContent(ctx, entry.Copy)
		if errors.Is(err, store.ErrDamaged) {
			damaged[copyInStore{entry.Copy.Store, entry.Copy.Segment}] = true
		}
		return err
	})
	return Failures{findings, damaged}
}

func (c Checker) readContent(ctx context.Context, stored recovery.Copy) error {
	ctx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
	defer cancel()
	content, err := c.Backends[stored.Store].Open(ctx, stored)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, content)
	return errors.Join(err, content.Close())
}

type copyInStore struct {
	store   string
	segment recovery.SegmentID
}

// AfterReadFailures returns what the failures mean for the task of a dry run that needs these copies.
func (c Checker) AfterReadFailures(needed *Needed, failures Failures) *account.Verification {
	log := needed.log
	log.Copies = slices.DeleteFunc(slices.Clone(log.Copies), func(stored recovery.Copy) bool {
		return failures.damaged[copyInStore{stored.Store, stored.Segment}]
	})
	findings := slices.Clone(failures.Findings)
	for _, f := range recovery.Decide([]recovery.Inventory{log}, c.Retention.Rule).Findings {
		if f.PreventsRecovery() {
			findings = append(findings, f)
		}
	}
	return &account.Verification{Findings: findings, Readiness: account.WorstReadiness(nil)}
}

// readCopies calls read for each copy, and returns a finding for each store with failures.
func (c Checker) readCopies(ctx context.Context, due []store.Entry, read func(store.Entry) error) []finding.Finding {
	target := c.Task.Target
	if len(due) == 0 {
		return nil
	}
	var total int64
	for _, entry := range due {
		total += entry.Copy.Bytes
	}
	meter := c.ShowProgress.Start("verifying "+target.Name, total, progress.Bytes)
	defer meter.Finish()
	failures := map[string][]error{} // by store
	for _, entry := range due {
		if errors.As(c.Ledger.CheckUnclaimed(ctx, target.Name, operation.RestoreTask), new(*ledger.LeaseHeldError)) {
			break // leave the store's bandwidth to the restore
		}
		err := read(entry)
		meter.Add(entry.Copy.Bytes)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			failures[entry.Copy.Store] = append(failures[entry.Copy.Store], err)
		}
	}
	var findings []finding.Finding
	for _, name := range slices.Sorted(maps.Keys(failures)) {
		errs := failures[name]
		damaged := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, store.ErrDamaged) })
		f := finding.ForTarget(target.Name, finding.StoreUnreadable, "%s could not be verified: %v", humanize.Count(len(errs), "needed copy"), errs[max(damaged, 0)])
		if damaged >= 0 {
			f = finding.New(finding.CopyDamaged, "%s", f.Message)
		}
		// Copies are read after the deletions. If a lost copy blocks the next run, segment-missing says so.
		f = f.NonBlocking().WithSeverity(finding.Critical)
		findings = append(findings, f.About(name).WithMeasurement(float64(len(errs)), finding.Count))
	}
	return findings
}

// AfterFailedVerification observes the log again, and returns what the findings of [Checker.Verify]
// mean for the task of an apply.
func (c Checker) AfterFailedVerification(ctx context.Context, findings []finding.Finding) *account.Verification {
	result := &account.Verification{Findings: slices.Clone(findings)}
	snap, err := c.takeSnapshot(ctx)
	if err == nil {
		result.HasCopy = snap.HasCopy
	} else {
		c.Log.Warn("cannot observe the effect of the failed verification", "target", c.Task.Target.Name, "err", err)
	}
	for _, f := range snap.Decide(c.Retention).Findings {
		if f.BlocksDeletion || f.PreventsRecovery() {
			result.Findings = append(result.Findings, f)
		}
	}
	result.Readiness = account.CurrentReadiness(snap.Inventories)
	return result
}
