package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file checks the target after the actions have run. It uses three terms:
//   - The readiness of a kind of recovery (such as restart or media recovery) says
//     whether it is possible immediately, only after archived segments are restored, or
//     not at all.
//   - The outlook holds the current readiness of every kind of recovery.
//   - The guarantee holds, for every kind, the worst readiness that the policy permits.

// readBack takes a final snapshot to verify that the deleted segments are gone and that
// the policy's recovery guarantee holds. It stores the snapshot in the ledger for later
// runs.
func (a *applier) readBack(ctx context.Context) error {
	snap, err := a.takeSnapshot(ctx)
	if err != nil {
		return err
	}
	if err := a.recordSnapshot(ctx, a.job, snap); err != nil {
		return err
	}
	result := &record.ReadBack{}
	result.Segments, result.Bytes = snap.Totals()
	for id, bytes := range a.deletedBytes {
		// If the fingerprint differs, the listed segment is a new one with the same name.
		if current, ok := snap.Segment(id); ok && current.Fingerprint == a.deletedFingerprints[id] {
			a.record.Findings = append([]finding.Finding{finding.New(finding.RunStopped,
				"%s: %s was deleted but is still listed", a.job.target.Name, id)}, a.record.Findings...)
			continue
		}
		result.Deleted++
		result.BytesFreed += bytes
	}
	for _, inv := range snap.Inventories {
		if !inv.Observed.IsZero() {
			result.Observed = inv.Observed.Format(time.RFC3339)
		}
	}
	if outlooks := currentOutlooks(snap.Inventories); len(outlooks) > 0 {
		// In a queue-sharing group, a member whose outlook is unknown must not hide one that
		// violates the guarantee.
		violating := slices.DeleteFunc(slices.Clone(outlooks), func(o recovery.Outlook) bool {
			return guaranteeViolation(a.record.Recovery.Guarantee, outlookRecord(o)) == ""
		})
		if len(violating) > 0 {
			outlooks = violating[:1]
		}
		result.Readiness = outlookRecord(worstOutlook(outlooks))
	}
	a.record.ReadBack = result
	if violation := guaranteeViolation(a.record.Recovery.Guarantee, result.Readiness); violation != "" {
		a.record.Findings = append([]finding.Finding{finding.New(finding.GuaranteeViolated, "%s: %s", a.job.target.Name, violation)}, a.record.Findings...)
	}
	reportRoom(a.record, &result.Readiness, snap, nil, func() (observe.PoolSpace, error) { return a.Env().LogSpace(ctx, a.job.target) })
	return nil
}

// guaranteeViolation describes the first kind of recovery whose readiness is worse than
// the policy guarantees, or returns "". A greater recovery.Readiness value is worse.
func guaranteeViolation(guarantee record.Guarantee, found record.Readiness) string {
	for _, kind := range []struct {
		name, guaranteed string
		found            record.Scenario
	}{
		{"restart", guarantee.Restart, found.Restart}, {"media recovery", guarantee.MediaRecovery, found.MediaRecovery},
		{"restart with a damaged startup object", guarantee.StartupDamage, found.StartupDamage},
	} {
		guaranteed, actual := recovery.ParseReadiness(kind.guaranteed), recovery.ParseReadiness(kind.found.Ready)
		if guaranteed != recovery.ReadinessUnknown && actual > guaranteed {
			return fmt.Sprintf("%s: the policy guarantees %q, but it is now %q", kind.name, guaranteed, actual)
		}
	}
	return ""
}

// reassess is the final check for a task that does not manage the log, and for which
// readBack therefore does not run. Suppose that the plan had a critical finding, such as
// a coupling facility structure without a backup, and that all its commands succeeded.
// reassess then plans again, so that the report shows whether the finding remains. The
// actions of the new plan are ignored.
func (a *applier) reassess(ctx context.Context) {
	rec := a.record
	notDone := func(action record.Action) bool { return action.Outcome != sdk.Done }
	// Plan again only on a platform that reads the log on demand (z/OS), and only in the
	// situation described above. A saved plan is never planned again.
	if !a.job.onZOS() || !rec.NoLog || !hasCriticalFinding(*rec) || a.job.saved != nil ||
		len(rec.Actions) == 0 || slices.ContainsFunc(rec.Actions, notDone) {
		return
	}
	a.nextRound()
	planned, err := a.plan(ctx)
	if err != nil {
		a.Log.Warn("cannot observe the result of the actions", "target", a.job.target.Name, "task", a.job.name(), "err", err)
		return
	}
	if hasNewMissingData(*rec, planned.record) {
		return // a finding may be absent only because its source did not respond
	}
	// Report the new findings, and add each earlier finding whose code no longer occurs.
	// Such a finding is marked as resolved, unless it is only informational or reports an
	// action whose outcome is unknown.
	findings := planned.record.Findings
	for _, f := range rec.Findings {
		if slices.ContainsFunc(planned.record.Findings, func(current finding.Finding) bool { return current.Code == f.Code }) {
			continue
		}
		if f.Severity > finding.Info && f.Code != finding.OutcomeUnknown {
			f.Severity, f.Message = finding.Info, f.Message+" (resolved by this run)"
		}
		findings = append(findings, f)
	}
	slices.SortStableFunc(findings, func(x, y finding.Finding) int { return int(y.Severity) - int(x.Severity) })
	rec.Observed, rec.Objects, rec.Charts, rec.Findings = planned.record.Observed, planned.record.Objects, planned.record.Charts, findings
}

// hasNewMissingData reports whether a later plan lacks data that an earlier one had.
func hasNewMissingData(earlier, later record.Target) bool {
	missing := []finding.Code{finding.NoResponse, finding.NotChecked, finding.ResponseInvalid}
	return slices.ContainsFunc(later.Unanswered, func(q string) bool { return !slices.Contains(earlier.Unanswered, q) }) ||
		slices.ContainsFunc(later.Findings, func(f finding.Finding) bool {
			return slices.Contains(missing, f.Code) && !slices.Contains(earlier.Findings, f)
		})
}
