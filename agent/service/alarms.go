package service

import (
	"context"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
)

// updateAlarms records the result of an archive operation in the ledger. An alarm is an
// unresolved failure, which [Service.Status] shows. wasRechecked reports whether the
// operation has repeated the check behind an existing alarm; such alarms are cleared. The
// alarms in raised are then added. updateAlarms never creates a ledger, and logs its own
// errors instead of returning them.
func (s *Service) updateAlarms(ctx context.Context, wasRechecked func(ledger.Alarm) bool, raised []ledger.Alarm) {
	ctx = context.WithoutCancel(ctx)
	err := s.requireLedger(ctx)
	if err == nil {
		err = s.updateLedger(ctx, func(l *ledger.Ledger, _ string) error { return l.ReplaceAlarms(ctx, wasRechecked, raised) })
	}
	if err != nil && len(raised) > 0 {
		s.Log.Warn("cannot record this failure; mqhk status will not show it", "err", err)
	}
}

// recordCommandResult raises an alarm if a command failed on a target, and clears the
// command's earlier alarms. failure is nil if the command succeeded. Alarms of the same
// command with further arguments are cleared too: "archive restore" clears the alarm of
// "archive restore --for media".
func (s *Service) recordCommandResult(ctx context.Context, command, target string, failure error) {
	var raised []ledger.Alarm
	if failure != nil {
		raised = append(raised, ledger.Alarm{Command: command, Target: target, Error: failure.Error()})
	}
	s.updateAlarms(ctx, func(old ledger.Alarm) bool {
		return old.Target == target && strings.HasPrefix(old.Command+" ", command+" ")
	}, raised)
}

// ClearAlarm clears the alarms of a command that are not limited to one target.
func (s *Service) ClearAlarm(ctx context.Context, command string) {
	s.recordCommandResult(ctx, command, "", nil)
}
