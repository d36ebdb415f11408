package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// RecoverySet reads the input of the runbook that recovers a target at another site. It
// opens no writer, and works without a usable ledger.
func (s *Service) RecoverySet(ctx context.Context, source Source, name string, method runbook.Method) (set platform.RecoverySet, err error) {
	s = s.forSource(source)
	targets, err := s.resolveTargets(ctx, s.loadEmergencyConfig(), source, []string{name})
	if err != nil {
		return set, err
	}
	target, err := targets.single(name)
	if err != nil {
		return set, err
	}
	reader, ok := drivers.For(target).(platform.RecoverySetReader)
	if !ok {
		return set, InvalidErrorf("%s is not on z/OS, and runbooks are only for z/OS; to restore its log, use mqhk archive restore", target)
	}
	history := &recoveryHistory{target: target.Name}
	history.ledger, history.err = s.openLedgerReadOnly(ctx)
	defer s.CloseLedger(history.ledger)
	err = queryTarget(ctx, targets.withAgentState(run.AgentState{Ledger: history.ledger}), target, func(ctx context.Context, querier mq.Querier) (err error) {
		set, err = reader.RecoverySet(ctx, querier, target, method, history)
		return err
	})
	if err != nil {
		return set, failedError(fmt.Errorf("no runbook for %s: %w", target.Name, err))
	}
	if history.err != nil {
		set.Unchecked = append(set.Unchecked, fmt.Sprintf("The ledger cannot be read, so notes and recorded deletions may be missing: %v", history.err))
	}
	return set, nil
}

// recoveryHistory implements [platform.RecoveryHistory].
type recoveryHistory struct {
	target string
	ledger *ledger.Ledger // nil if there is none
	err    error          // the first error
}

// EndedNotes implements [platform.RecoveryHistory].
func (h *recoveryHistory) EndedNotes(ctx context.Context, queueManager string) (notes []platform.Note) {
	if h.ledger == nil {
		return nil
	}
	all, err := h.ledger.AllNotes(ctx, queueManager)
	h.err = cmp.Or(h.err, err)
	for _, n := range all {
		if !n.Ended.At.IsZero() {
			notes = append(notes, platform.Note{ID: n.ID, QueueManager: n.Target, Kind: string(n.Kind), At: n.At, Position: n.Position, Text: n.Text})
		}
	}
	return notes
}

// Deletions implements [platform.RecoveryHistory]. Times are by the target's clock.
func (h *recoveryHistory) Deletions(ctx context.Context, since time.Time) map[string]time.Time {
	if h.ledger == nil {
		return nil
	}
	runs, err := h.ledger.Runs(ctx, ledger.Filter{Target: h.target})
	h.err = cmp.Or(h.err, err)
	deleted := map[string]time.Time{}
	for _, summary := range runs {
		i := slices.IndexFunc(summary.Targets, func(t ledger.TargetSummary) bool {
			return t.Target == h.target && t.Totals.Delete > 0 && t.Observed.After(since)
		})
		if summary.DryRun || i < 0 {
			continue
		}
		rec, err := h.ledger.Run(ctx, summary.ID)
		h.err = cmp.Or(h.err, err)
		for _, t := range rec.Targets {
			for _, a := range t.Actions {
				if t.Name == h.target && a.Kind == sdk.KindDelete && a.Outcome == sdk.Done {
					deleted[a.Object] = summary.Targets[i].Observed
				}
			}
		}
	}
	return deleted
}
