package service

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// commandResult is what an archive command has checked and found.
type commandResult struct {
	targets       []mq.Target // that it has checked; the zero target stands for all
	checked       []monitor.Check
	alarms        []ledger.Alarm
	verifications []ledger.Verification
}

// changeResult returns the result of a prune or restore. A failure raises the alarm, and checks nothing.
func (s *Session) changeResult(ctx context.Context, target mq.Target, checked []monitor.Check, alarm ledger.Alarm, failure error) commandResult {
	if failure == nil {
		return commandResult{targets: []mq.Target{target}, checked: checked}
	}
	alarm.Target = target.Name
	alarm.Error = failure.Error()
	for _, name := range slices.Sorted(maps.Keys(s.state.Stores)) {
		wasUsed := alarm.Store == "" || alarm.Store == name
		if !wasUsed || !s.readsSegmentsIn(ctx, target, name) {
			continue
		}
		if err := s.state.CheckStore(ctx, name, target); errors.Is(err, store.ErrMissing) || errors.Is(err, stall.ErrHung) {
			alarm.Code = finding.StoreUnreadable
			alarm.Object = name
			alarm.Store = name
		}
	}
	return commandResult{alarms: []ledger.Alarm{alarm}}
}

// record stores the result. The ledger keeps no successes, so it clears the alarms that they end.
func (r commandResult) record(ctx context.Context, l *ledger.Ledger) error {
	observation := monitor.Observation{Checked: r.checked}
	isOver := func(old ledger.Alarm) bool {
		isOfTarget := slices.ContainsFunc(r.targets, func(t mq.Target) bool { return t.Name == "" || t.Name == old.Target })
		// In a store that it could not read, it has checked nothing else.
		isHidden := slices.ContainsFunc(r.alarms, func(a ledger.Alarm) bool {
			return a.Store == old.Store && a.Code != old.Code && a.Code != finding.CopyDamaged && a.Code != finding.SegmentMissing
		})
		return isOfTarget && !isHidden && observation.Ends(monitor.AlarmFinding(old))
	}
	if err := l.RecordVerifications(ctx, r.verifications); err != nil { // first, so that they end none of the new alarms
		return err
	}
	return l.ReplaceAlarms(ctx, isOver, r.alarms)
}

// recordResult opens the ledger, if there is one, and stores the result. It logs its own errors.
func (s *Service) recordResult(ctx context.Context, result commandResult) {
	ctx = context.WithoutCancel(ctx)
	err := s.updateLedger(ctx, func(l *ledger.Ledger) error { return result.record(ctx, l) })
	if err != nil && len(result.alarms) > 0 {
		s.Log.Warn("cannot record this failure; mqhk status will not show it", "err", err)
	}
}

// recordResult is like [Service.recordResult] for a session whose ledger is writable.
func (s *Session) recordResult(ctx context.Context, result commandResult) {
	if err := result.record(context.WithoutCancel(ctx), s.state.Ledger); err != nil {
		s.Log.Warn("cannot record this result; mqhk status will not show it", "err", err)
	}
}

// ClearAlarm ends the alarm of an operation that is not about one target, after it has succeeded.
func (s *Service) ClearAlarm(ctx context.Context, command string) {
	s.recordResult(ctx, commandResult{targets: []mq.Target{{}}, checked: []monitor.Check{{Kind: string(finding.TaskFailed), Object: command}}})
}
