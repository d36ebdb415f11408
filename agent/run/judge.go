package run

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// guardPlan checks a plugin's plan against the agent's own snapshot and blocks it if
// anything is wrong. The snapshot is built from the responses that the plugin received,
// so no query is sent twice. Dry runs are checked in the same way.
func (r *runner) checkPlan(ctx context.Context, j job, p *jobPlan, seen *QueryCache, refused []finding.Finding) error {
	var err error
	if !j.needsSnapshot(p.plan.Actions...) {
		var ledgerProblems []finding.Finding
		if !p.record.NoLog { // verdicts on a log depend on holds and notes
			ledgerProblems, err = r.LedgerFindings(ctx, j)
		}
		r.block(p, append(refused, ledgerProblems...))
		return err
	}
	view := seen.View()
	if p.snapshot, err = Take(ctx, view, j.target, j.constraint().retention()); err != nil {
		return err
	}
	p.setObservedTime()
	p.record.Windows = mq.IsWindowsPath(p.snapshot.Directory)
	if r.Gate.Mode() == connect.Apply { // detect a restart between planning and the first delete
		p.snapshot.ReadStartTime(ctx, view, j.target)
	}
	if err := r.recordSnapshot(ctx, j, p.snapshot); err != nil {
		return err
	}
	if r.noteReverted(j.target.Name, p.snapshot.Reverted) {
		refused = append(refused, finding.New(finding.MarkWentBack, "%s: this run found that the log was reverted to an older state; the next run will continue", j.target.Name))
	}
	ledgerProblems, err := r.LedgerFindings(ctx, j)
	if err != nil {
		return err
	}
	refused = append(refused, ledgerProblems...)
	if len(refused) == 0 {
		refused = checkScope(j, p)
	}
	if len(refused) == 0 {
		refused = r.guardFindings(j, p)
	}
	if len(refused) == 0 && j.saved == nil { // a saved plan has no verdicts of its own
		refused = checkVerdicts(j, p.plan)
	}
	r.block(p, refused)
	return nil
}

// setObservedTime takes the observation time from the snapshot if the plugin's plan has
// none, so that the next run knows the target.
func (p *jobPlan) setObservedTime() {
	for _, inv := range p.snapshot.Inventories {
		if p.record.Observed == "" && !inv.Observed.IsZero() {
			p.record.Observed = inv.Observed.Format(time.RFC3339)
		}
	}
}

// guardFindings runs the deletion guard on a plan. Deleting a segment that the task's own
// policy retains is a plugin fault. Deleting one that only another policy retains is a
// warning in a dry run and stops an apply.
func (r *runner) guardFindings(j job, p *jobPlan) []finding.Finding {
	all := r.constraintsFor(j)
	if stop := newDeletionGuard(j.target, all[:1], p.snapshot, r.Now, nil).checkPlan(p.plan.Actions); stop != nil {
		return []finding.Finding{finding.New(stop.Code, "%s", stop.Why)}
	}
	if len(all) == 1 {
		return nil
	}
	stop := newDeletionGuard(j.target, all, p.snapshot, r.Now, nil).checkPlan(p.plan.Actions)
	switch {
	case stop == nil:
		return nil
	case r.Gate.Mode() == connect.Apply:
		return []finding.Finding{finding.New(stop.Code, "%s", stop.Why)}
	default:
		return []finding.Finding{finding.New(finding.OtherPolicyKeeps, "%s", stop.Why)}
	}
}

// constraintsFor returns the retention constraints for a job: first its own, then those
// of the other tasks that delete on its target.
func (r *runner) constraintsFor(j job) []Binding {
	all := []Binding{j.constraint()}
	for _, b := range r.Binds(j.target) {
		if b != all[0] {
			all = append(all, b)
		}
	}
	return all
}

// recordSnapshot stores a snapshot in the ledger for later runs. A reverted log must stop
// one apply, so a dry run, whose report may never be read, records only that the log was
// reverted.
func (r *runner) recordSnapshot(ctx context.Context, j job, seen Snapshot) error {
	if !r.isRecorded || j.info().ObserveOnDemand {
		return nil
	}
	for _, inv := range seen.Inventories {
		if inv.Observed.IsZero() {
			continue
		}
		observation, save := ledger.SightingOf(inv), r.Ledger.See
		observation.PutBack = seen.Reverted
		if seen.Reverted && r.Gate.Mode() != connect.Apply {
			save = r.Ledger.SeePutBack
		}
		if err := save(context.WithoutCancel(ctx), observation); err != nil {
			return err
		}
	}
	return nil
}

// noteReverted remembers whether the log of a target is reverted, and reports whether an
// earlier task of this apply found that it was. The ledger has accepted the new state by
// then, but nothing more may be done on the target in this run.
func (r *runner) noteReverted(target string, isReverted bool) bool {
	if r.Gate.Mode() != connect.Apply {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.reverted[target]
	r.reverted[target] = before || isReverted
	return before && !isReverted
}

// isKnownTarget reports whether an earlier run has observed the job's target.
func (r *runner) isKnownTarget(ctx context.Context, j job) (bool, error) {
	if r.Ledger == nil {
		return false, nil
	}
	known, err := r.Ledger.Known(ctx, j.target.Name)
	if errors.Is(err, ledger.ErrNone) {
		return false, nil
	}
	return known, err
}

// block prevents all actions of a plan if there are any reasons, and updates the recorded
// verdicts, actions and findings to match.
func (r *runner) block(p *jobPlan, reasons []finding.Finding) {
	if len(reasons) == 0 {
		return
	}
	p.blocked = true
	t := &p.record
	t.Findings = append(append([]finding.Finding{}, reasons...), t.Findings...)
	for i := range t.Actions {
		t.Actions[i].Outcome, t.Actions[i].Evidence = string(plugins.Skipped), reasons[0].Text
	}
	t.Totals = record.Totals{}
	for i := range t.Segments {
		s := &t.Segments[i]
		kind := recovery.ParseVerdictKind(s.Verdict)
		if kind.Goes() || kind == recovery.Archive {
			s.Verdict, s.Reason, s.Why = recovery.HoldBack.String(), string(reasons[0].Code), "deletion blocked: "+reasons[0].Text
		}
		countSegment(&t.Totals, recovery.Segment{State: recovery.ParseState(s.State), Bytes: s.Bytes}, recovery.Verdict{Kind: recovery.ParseVerdictKind(s.Verdict)})
	}
	for _, inv := range p.snapshot.Inventories {
		outlook := recovery.Decide([]recovery.Inventory{inv}, recovery.Promise{}).Managers[0].Outlook
		t.Recovery.Outlook = outlookRecord(outlook)
	}
}

func hasCriticalFinding(t record.Target) bool {
	worst, ok := finding.Worst(t.Findings)
	return ok && worst == finding.Critical
}
