package ledger

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// The archive commands that raise an [Alarm].
const (
	VerifyCommand  = "archive verify"
	PruneCommand   = "archive prune"
	RestoreCommand = "archive restore"
)

// ListenCommand is in the [Alarm] of an agent that cannot open its port. The object is the ID of that agent.
const ListenCommand = "serving the dashboard and metrics"

// Alarm is the finding of an operation outside a run, such as a verification that found a
// damaged copy, or a notification that was not delivered. Package monitor decides when it ends.
type Alarm struct {
	ID      int64        `json:"-"`
	At      time.Time    `json:"-"`                 // set by the ledger
	Command string       `json:"command"`           // without arguments, such as "archive verify"
	Code    finding.Code `json:"code,omitempty"`    // task-failed by default
	Object  string       `json:"object,omitempty"`  // Command by default
	Target  string       `json:"target"`            // empty: not limited to one target
	Store   string       `json:"store,omitempty"`   // empty: not limited to one store
	Segment string       `json:"segment,omitempty"` // the first that could not be restored
	Error   string       `json:"error"`
}

// Alarms returns the alarms that have not been cleared, oldest first. They never expire.
func (l *Ledger) Alarms(ctx context.Context) ([]Alarm, error) {
	alarms, err := activeAlarms(ctx, l.db)
	if err != nil {
		return nil, fmt.Errorf("reading alarms: %w", err)
	}
	return alarms, nil
}

const (
	notClearedSQL  = "seq NOT IN (SELECT ref_seq FROM audit_log WHERE kind = '" + kindClear + "')"
	activeAlarmSQL = "kind = '" + kindAlarm + "' AND " + notClearedSQL
)

func activeAlarms(ctx context.Context, q querier) ([]Alarm, error) {
	alarms, err := readBodies(ctx, q, "", activeAlarmSQL, func(a *Alarm, r row) {
		convertAlarm(a)
		a.ID = r.Seq
		a.At = r.timestamp()
		a.Code = cmp.Or(a.Code, finding.TaskFailed)
		a.Object = cmp.Or(a.Object, a.Command)
	})
	return slices.DeleteFunc(alarms, isObsoleteAlarm), err
}

// ReplaceAlarms updates the alarms after an archive command has run, in one transaction.
// First it clears each active alarm whose check the command has repeated; the function
// rechecked identifies them. Then it adds the command's new alarms, which are given in
// raised.
func (l *Ledger) ReplaceAlarms(ctx context.Context, rechecked func(Alarm) bool, raised []Alarm) error {
	return l.update(ctx, "recording alarms", func(w *writeTx) error {
		active, err := activeAlarms(w.ctx, w.tx)
		if err != nil {
			return err
		}
		for _, a := range slices.DeleteFunc(active, func(a Alarm) bool { return !rechecked(a) }) {
			if _, err := w.appendRow(row{Kind: kindClear, RefSeq: a.ID}); err != nil {
				return err
			}
		}
		for _, a := range raised {
			if _, err := w.appendJSON(row{Kind: kindAlarm}, a); err != nil {
				return err
			}
		}
		return nil
	})
}

// SetAlarm raises the alarm of an operation that is repeated often or, if failure is nil,
// clears it. Only a change adds a row to the audit log.
func (l *Ledger) SetAlarm(ctx context.Context, alarm Alarm, failure error) error {
	isSame := func(a Alarm) bool {
		return a.Command == alarm.Command && a.Target == alarm.Target && (alarm.Object == "" || a.Object == alarm.Object)
	}
	active, err := l.Alarms(ctx)
	switch {
	case err != nil || slices.ContainsFunc(active, isSame) == (failure != nil):
		return err
	case failure == nil:
		return l.ReplaceAlarms(ctx, isSame, nil)
	}
	alarm.Error = failure.Error()
	return l.ReplaceAlarms(ctx, isSame, []Alarm{alarm})
}
