package service

import (
	"context"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
)

// alarmUpdate is the effect of an archive operation on the alarms. An alarm is an
// unresolved failure, which [Service.Status] shows.
type alarmUpdate struct {
	// wasRechecked reports whether the operation has repeated the check behind an existing
	// alarm. Such alarms are cleared.
	wasRechecked  func(ledger.Alarm) bool
	raised        []ledger.Alarm
	verifications []ledger.Verification
}

func (u alarmUpdate) record(ctx context.Context, l *ledger.Ledger) error {
	if err := l.ReplaceAlarms(ctx, u.wasRechecked, u.raised); err != nil {
		return err
	}
	return l.RecordVerifications(ctx, u.verifications)
}

// updateAlarms records update in the ledger. It never creates a ledger, and logs its own
// errors instead of returning them.
func (s *Service) updateAlarms(ctx context.Context, update alarmUpdate) {
	ctx = context.WithoutCancel(ctx)
	err := s.updateLedger(ctx, func(l *ledger.Ledger) error { return update.record(ctx, l) })
	if err != nil && len(update.raised) > 0 {
		s.Log.Warn("cannot record this failure; mqhk status will not show it", "err", err)
	}
}

// commandAlarms raises an alarm if a command failed on a target, and clears the
// command's earlier alarms. failure is nil if the command succeeded. Alarms of the same
// command with further arguments are cleared too: "archive restore" clears the alarm of
// "archive restore --for media".
func commandAlarms(command, target string, failure error) alarmUpdate {
	update := alarmUpdate{wasRechecked: func(old ledger.Alarm) bool {
		return old.Target == target && strings.HasPrefix(old.Command+" ", command+" ")
	}}
	if failure != nil {
		update.raised = []ledger.Alarm{{Command: command, Target: target, Error: failure.Error()}}
	}
	return update
}

// ClearAlarm clears the alarms of a command that are not limited to one target.
func (s *Service) ClearAlarm(ctx context.Context, command string) {
	s.updateAlarms(ctx, commandAlarms(command, "", nil))
}
