package run

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/progress"
)

// checkCopies reports what a plugin cannot see: untrusted copies, and the marks of a prune.
func (r *runner) checkCopies(ctx context.Context, j job, snap snapshot.Snapshot) []finding.Finding {
	if snap.Locate == nil || snap.IsStandby() || !r.Gate.HasAgentState(j.target) {
		return nil
	}
	var marked []store.Entry
	var findings []finding.Finding
	for entry, err := range r.EntriesFrom(ctx, j.target, snap.FirstCopy) {
		if err != nil { // the plan reports it
			continue
		}
		if operation.IsMarkedButNeeded(entry, snap) {
			marked = append(marked, entry)
		}
		f, found := trustFinding(j.target, entry, snap)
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
	return append(findings, r.checkMarks(ctx, j, snap, marked)...)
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
func (r *runner) checkMarks(ctx context.Context, j job, snap snapshot.Snapshot, marked []store.Entry) []finding.Finding {
	if len(marked) == 0 || !snap.HasSegments() && r.isRetired(ctx, j) {
		return nil
	}
	first := slices.MinFunc(marked, func(a, b store.Entry) int { return a.DeleteAfter.Compare(b.DeleteAfter) })
	f := finding.ForTarget(j.target.Name, finding.CopyMarked, "a prune has marked %s for deletion, such as %s in store %s (%s)",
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
	if !r.isApply() {
		f.Message += "; run mqhk run --apply before " + deadline + " to remove the marks"
	} else if err := r.UnmarkAll(ctx, marked); err != nil {
		f.Message += "; correct this before " + deadline + ": " + err.Error()
	} else {
		if f.Severity > finding.Info {
			f.Severity--
		}
		f.Message += "; this run removed the marks"
	}
	return []finding.Finding{f}
}

func (r *runner) isRetired(ctx context.Context, j job) bool {
	if r.Ledger == nil {
		return false
	}
	watch, err := r.Ledger.Watch(ctx, j.target.Name)
	return err == nil && watch.Retired != nil
}

// copyVerifier makes the routine check that needed copies can still be read. It works before and
// after the tasks of a target.
type copyVerifier struct{ operation.Env }

// recheckDamagedCopies reads again the copies that failed verification, so that the plan
// counts those that were repaired. The plan reports the others.
func (v copyVerifier) recheckDamagedCopies(ctx context.Context, copies []store.Entry) {
	for _, entry := range copies {
		if entry.Manifest.Damage != nil && ctx.Err() == nil {
			err := v.verifyStored(ctx, entry)
			v.Log.Debug("verified a damaged copy again", "store", entry.Copy.Store, "segment", entry.Copy.Segment.String(), "err", err)
		}
	}
}

func (v copyVerifier) verifyStored(ctx context.Context, entry store.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
	defer cancel()
	return v.Backends[entry.Copy.Store].Verify(ctx, entry.Copy)
}

// Each needed copy is read within maxUnverified. Applies aim to read all of them in
// verificationCycle, which leaves time for a weekend without runs.
const (
	maxUnverified     = 7 * 24 * time.Hour
	verificationCycle = 4 * 24 * time.Hour
	minUnverified     = 20 * time.Hour // keeps frequent applies from reading a copy twice a day
)

// dueForVerification returns the copies to read now, least recently verified first: the
// share of a cycle that has passed since the last verification, and all that would be
// overdue at the next apply, assuming that it follows after the same interval.
func dueForVerification(copies []store.Entry, now time.Time) []store.Entry {
	age := func(e store.Entry) time.Duration {
		if e.Manifest.Verified.After(now) { // a clock was wrong, so the age is unknown
			return maxUnverified
		}
		return min(now.Sub(e.Manifest.Verified), maxUnverified)
	}
	slices.SortStableFunc(copies, func(a, b store.Entry) int {
		return cmp.Or(cmp.Compare(age(b), age(a)), a.Manifest.Verified.Compare(b.Manifest.Verified))
	})
	for i, entry := range copies {
		interval := age(copies[len(copies)-1])
		isInShare := float64(i)/float64(len(copies)) < float64(interval)/float64(verificationCycle) && age(entry) >= minUnverified
		if !isInShare && age(entry) < min(verificationCycle, maxUnverified-interval) {
			return copies[:i]
		}
	}
	return copies
}

// neededCopies are the copies that a job's log needs, as far as the run is to read them.
type neededCopies struct {
	entries []store.Entry
	extents extentsOnDisk      // set in an apply
	log     recovery.Inventory // set in a dry run that has entries
}

// copiesToRead returns the needed copies: in an apply all, of which it reads those that are due,
// and in a recorded dry run only if they are overdue. It returns nil if the log has no stores.
func (r *runner) copiesToRead(ctx context.Context, target mq.Target, snap snapshot.Snapshot, shared *targetState) *neededCopies {
	switch {
	case snap.Locate == nil || !r.isRecorded:
		return nil
	case r.isApply():
		return &neededCopies{entries: selectNeeded(shared.copies, snap), extents: newExtentsOnDisk(snap)}
	}
	overdue := copyVerifier{r.Env}.overdueCopies(ctx, target, snap)
	if len(overdue) == 0 {
		return &neededCopies{}
	}
	return &neededCopies{entries: overdue, log: snap.Inventories[0]}
}

// selectNeeded returns the usable copies that the log needs and that this host looks after.
func selectNeeded(copies []store.Entry, snap snapshot.Snapshot) []store.Entry {
	if snap.IsStandby() {
		return nil
	}
	var needed []store.Entry
	for _, entry := range copies {
		if entry.Problem == nil && snap.NeedOf(entry.Copy).Required {
			needed = append(needed, entry)
		}
	}
	return needed
}

// verifyNeededCopies reads the due copies that the last job with a log has found to be needed,
// compares them with their extents if those are on disk, and returns the findings. It runs without
// the target's lease, so that it delays neither the freeing of space nor a restore.
func (v copyVerifier) verifyNeededCopies(ctx context.Context, results []result, now time.Time) []finding.Finding {
	var last result
	for _, res := range results {
		if res.copies != nil {
			last = res
		}
	}
	if last.copies == nil {
		return nil
	}
	mayCompare := !finding.Has(last.record.Findings, finding.FirstRun) // a dry run opens no writer
	comparison := extentComparison{env: v.Env, job: last.job}
	defer comparison.close()
	findings := v.readCopies(ctx, last.job.target, dueForVerification(last.copies.entries, now), func(entry store.Entry) error {
		if err := v.verifyStored(ctx, entry); err != nil {
			return err
		}
		verified := now
		if mayCompare && last.copies.extents.hasOriginal(entry.Copy) && !comparison.matches(ctx, entry.Copy) {
			verified = time.Time{} // the copy stays due, so that every apply repeats the finding
		}
		return v.setVerified(ctx, entry.Copy, verified)
	})
	return append(findings, comparison.findings(ctx)...)
}

func (v copyVerifier) setVerified(ctx context.Context, c recovery.Copy, at time.Time) error {
	catalog, ok := v.Backends[c.Store].(store.Catalog)
	if !ok {
		return nil
	}
	err := catalog.SetVerified(ctx, c, at)
	if errors.Is(err, store.ErrBusy) { // another host is changing the manifest
		return nil
	}
	return err
}

// overdueCopies returns the needed copies if one of them has not been read within
// maxUnverified, for example because of a change freeze.
func (v copyVerifier) overdueCopies(ctx context.Context, target mq.Target, snap snapshot.Snapshot) []store.Entry {
	if len(snap.Inventories[0].Copies) == 0 || !v.Gate.HasAgentState(target) {
		return nil
	}
	// After an error, the times are zero and the copies are read.
	now, _ := v.AgentTime(ctx, target)
	watch, _ := v.Ledger.Watch(ctx, target.Name)
	isOld := func(read time.Time) bool { return read.IsZero() || now.Sub(read).Abs() >= maxUnverified }
	if !isOld(watch.CopiesRead) {
		return nil
	}
	needed := selectNeeded(v.CopiesFrom(ctx, target, snap.FirstCopy), snap)
	isOverdue := func(e store.Entry) bool { return isOld(cmp.Or(e.Manifest.Verified, e.Manifest.Created)) } // a new copy is read back
	if !slices.ContainsFunc(needed, isOverdue) {
		return nil
	}
	return needed
}

// readOverdueCopies lets a dry run prove that copies can be restored. It writes nothing to a
// store. The tasks of a target need the same copies, so they are read once.
func (v copyVerifier) readOverdueCopies(ctx context.Context, target mq.Target, results []result) {
	var copies []store.Entry
	for _, res := range results {
		if res.copies != nil && len(res.copies.entries) > len(copies) {
			copies = res.copies.entries
		}
	}
	damaged := map[copyInStore]bool{}
	findings := v.readCopies(ctx, target, copies, func(entry store.Entry) error {
		err := v.readContent(ctx, entry.Copy)
		if errors.Is(err, store.ErrDamaged) {
			damaged[copyInStore{entry.Copy.Store, entry.Copy.Segment}] = true
		}
		return err
	})
	for i, res := range results {
		if res.copies == nil || len(res.copies.entries) == 0 {
			continue
		}
		if len(findings) == 0 {
			results[i].copiesRead = ctx.Err() == nil
			continue
		}
		results[i].record.Findings = slices.Concat(findings, res.lossesWithout(damaged), res.record.Findings)
		results[i].record.Recovery.Readiness = worstReadiness(nil)
	}
}

func (v copyVerifier) readContent(ctx context.Context, c recovery.Copy) error {
	ctx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
	defer cancel()
	content, err := v.Backends[c.Store].Open(ctx, c)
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

// lossesWithout returns the losses that a dry run's plan would have had without some copies.
func (res result) lossesWithout(damaged map[copyInStore]bool) []finding.Finding {
	log := res.copies.log
	log.Copies = slices.DeleteFunc(slices.Clone(log.Copies), func(c recovery.Copy) bool { return damaged[copyInStore{c.Store, c.Segment}] })
	decision := recovery.Decide([]recovery.Inventory{log}, res.job.retentionWithKeptWindow().Rule)
	return slices.DeleteFunc(decision.Findings, func(f finding.Finding) bool { return !f.PreventsRecovery() || hasSameFinding(res.record, f) })
}

// hasSameFinding ignores the measurement, which can change with the time.
func hasSameFinding(rec record.Target, f finding.Finding) bool {
	return slices.ContainsFunc(rec.Findings, func(other finding.Finding) bool {
		other.Measurement = f.Measurement
		return other == f
	})
}

// readCopies calls read for each copy, and returns a finding for each store with failures.
func (v copyVerifier) readCopies(ctx context.Context, target mq.Target, due []store.Entry, read func(store.Entry) error) []finding.Finding {
	if len(due) == 0 {
		return nil
	}
	var total int64
	for _, entry := range due {
		total += entry.Copy.Bytes
	}
	meter := v.ShowProgress.Start("verifying "+target.Name, total, progress.Bytes)
	defer meter.Finish()
	failures := map[string][]error{} // by store
	for _, entry := range due {
		if errors.As(v.Ledger.CheckUnclaimed(ctx, target.Name, operation.RestoreTask), new(*ledger.LeaseHeldError)) {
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
			f = finding.New(finding.CopyDamaged, "%s", f.Message).Blocking()
		}
		findings = append(findings, f.About(name))
	}
	return findings
}

// withFailedVerification returns the record of a task with the findings, and with the
// recoverability and the further findings that follow from the loss of the copies.
func (v copyVerifier) withFailedVerification(ctx context.Context, j job, rec record.Target, findings []finding.Finding) record.Target {
	findings = slices.Clone(findings)
	snap, err := j.takeSnapshot(ctx, v.Env)
	if err != nil {
		v.Log.Warn("cannot observe the effect of the failed verification", "target", j.target.Name, "err", err)
	}
	for _, f := range snap.Decide(j.retentionWithKeptWindow()).Findings {
		if f.BlocksDeletion || f.PreventsRecovery() {
			findings = append(findings, f)
		}
	}
	findings = slices.DeleteFunc(findings, func(f finding.Finding) bool { return hasSameFinding(rec, f) })
	rec.Findings = slices.Concat(findings, rec.Findings)
	for i := range rec.Segments {
		s := &rec.Segments[i]
		id := recovery.SegmentID{QueueManager: s.QueueManager, Library: s.Library, Name: s.Name}
		if err == nil && s.Verdict == recovery.Archived.String() && !snap.HasCopy(id) {
			s.Verdict = recovery.Lost.String()
			s.Reason = string(finding.CopyDamaged)
			s.Explanation = "needed, but its copy failed verification"
			rec.Totals.Archived--
			rec.Totals.Lost++
		}
	}
	rec.Recovery.Readiness = worstReadiness(currentRecoverability(snap.Inventories))
	if rec.ReadBack != nil {
		rec.ReadBack.Readiness = rec.Recovery.Readiness
	}
	return rec
}
