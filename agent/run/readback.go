package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// readBack looks at the target when all is done: what was deleted is gone, and
// a recovery finds what was promised. It is remembered for later runs.
func (a *applier) readBack(ctx context.Context) error {
	seen, err := a.look(ctx)
	if err != nil {
		return err
	}
	if err := a.remember(ctx, a.job, seen); err != nil {
		return err
	}
	back := &record.ReadBack{}
	back.Segments, back.Bytes = seen.present()
	for id, bytes := range a.deleted {
		if there, ok := seen.segment(id); ok && there.Fingerprint == a.fingerprints[id] {
			a.record.Findings = append([]finding.Finding{finding.New(finding.RunStopped,
				"%s: %s was deleted and is listed again", a.job.target.Name, id)}, a.record.Findings...)
			continue
		}
		back.Deleted++
		back.BytesFreed += bytes
	}
	for _, inv := range seen.Inventories {
		if !inv.Observed.IsZero() {
			back.Observed = inv.Observed.Format(time.RFC3339)
		}
		back.Outlook = outlookOf(recovery.Decide([]recovery.Inventory{inv}, recovery.Promise{}).Managers[0].Outlook)
		if brokenPromise(a.record.Recovery.Promise, back.Outlook) != "" {
			break // report this member of a group
		}
	}
	a.record.ReadBack = back
	if broken := brokenPromise(a.record.Recovery.Promise, back.Outlook); broken != "" {
		a.record.Findings = append([]finding.Finding{finding.New(finding.PromiseBroken, "%s: %s", a.job.target.Name, broken)}, a.record.Findings...)
	}
	return nil
}

// brokenPromise says which recovery would not be what the policy promises, by
// what is on the system and in the stores now; empty: none.
func brokenPromise(p record.Promise, found record.Outlook) string {
	for _, one := range []struct {
		name, promised string
		found          record.Readiness
	}{
		{"restart", p.Restart, found.Restart}, {"rebuild of a damaged object", p.Rebuild, found.Rebuild},
		{"restart with a start-up object damaged", p.StartUpDamage, found.StartUpDamage},
	} {
		promised, is := recovery.ParseReadiness(one.promised), recovery.ParseReadiness(one.found.Ready)
		if promised != recovery.ReadinessUnknown && is > promised {
			return fmt.Sprintf("%s: promised %s, and it is %s now", one.name, promised, is)
		}
	}
	return ""
}

// reassess is the read-back of a task that does not concern the log. If its
// commands succeeded despite a critical finding, such as a structure without a
// backup, it plans again so that the report shows whether the finding remains.
// The new plan's actions are ignored.
func (a *applier) reassess(ctx context.Context) {
	t := a.record
	notDone := func(action record.Action) bool { return action.Outcome != string(plugins.Done) }
	if !a.job.info().ObserveOnDemand || !t.NoLog || !critical(*t) || a.job.kept != nil ||
		len(t.Actions) == 0 || slices.ContainsFunc(t.Actions, notDone) {
		return
	}
	a.nextRound()
	p, err := a.plan(ctx)
	if err != nil {
		a.Log.Warn("cannot observe the result of the actions", "target", a.job.target.Name, "task", a.job.name(), "err", err)
		return
	}
	if hasNewMissingData(*t, p.record) {
		return // a finding may be absent only because its source did not respond
	}
	findings := p.record.Findings
	for _, f := range t.Findings {
		if slices.ContainsFunc(p.record.Findings, func(now finding.Finding) bool { return now.Code == f.Code }) {
			continue
		}
		if f.Severity > finding.Info && f.Code != finding.OutcomeUnknown {
			f.Severity, f.Text = finding.Info, f.Text+" (resolved by this run)"
		}
		findings = append(findings, f)
	}
	slices.SortStableFunc(findings, func(x, y finding.Finding) int { return int(y.Severity) - int(x.Severity) })
	t.Observed, t.Objects, t.Pictures, t.Findings = p.record.Observed, p.record.Objects, p.record.Pictures, findings
}

// hasNewMissingData reports whether a later plan lacks data that an earlier one had.
func hasNewMissingData(earlier, later record.Target) bool {
	missing := []finding.Code{finding.NotAnswered, finding.NotChecked, finding.FactsUnreadable}
	return slices.ContainsFunc(later.Unanswered, func(q string) bool { return !slices.Contains(earlier.Unanswered, q) }) ||
		slices.ContainsFunc(later.Findings, func(f finding.Finding) bool {
			return slices.Contains(missing, f.Code) && !slices.Contains(earlier.Findings, f)
		})
}
