package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// An intent is an audit log row that lists actions and is written before they are
// performed. Each of its actions is "open" until a final outcome is recorded (see
// outcome.go). The table open_intent has one row for each open action, so that a run can
// determine their outcomes after a crash. Each intent carries the epoch (sequence number)
// of the [Lease] that recorded it.

// MaxBatch is how many deletes one intent may cover. Deletes can share an intent because,
// after a crash, the result of each can be observed on the target.
const MaxBatch = 256

// ErrNoIntent reports an outcome that matches no open intent.
var ErrNoIntent = errors.New("no such intent is open")

// intentBody is the body of an intent row.
type intentBody struct {
	Epoch   int64        `json:"epoch"`
	Task    string       `json:"task"` // as POLICY/TASK; the row has the task of the lease
	Actions []sdk.Action `json:"actions"`
	// Segments is empty, or has an element for each action.
	Segments []SegmentDetails `json:"segments,omitempty"`
	StartID  string           `json:"start_id,omitempty"` // see [Intent]
}

// intentRow is a row of the open_intent table.
type intentRow struct {
	target, task string
	epoch        int64
	action       string
	state        string
}

// intentID returns the ID of one action of an intent. seq is the sequence number of the
// intent's audit log row, and index is the action's position in the intent.
func intentID(seq int64, index int) int64 { return seq*MaxBatch + int64(index) }

// intentSeq returns the sequence number of the audit log row from an ID made by intentID.
func intentSeq(id int64) int64 { return id / MaxBatch }

// RecordIntent durably records actions that are about to be performed. It must return
// before any of them is sent. An intent covers either up to MaxBatch deletes on one queue
// manager or a single other action. It returns ErrLeaseLost if the lease is no longer
// valid. For deletes, segments describes the segment of each action; see [Ledger.Deletions].
func (l *Ledger) RecordIntent(ctx context.Context, lease *Lease, actions []sdk.Action, segments ...SegmentDetails) error {
	return l.RecordIntents(ctx, lease, []Intent{{Actions: actions, Segments: segments}})
}

// Intent holds the arguments of [Ledger.RecordIntent].
type Intent struct {
	Actions  []sdk.Action
	Segments []SegmentDetails
	// StartID identifies the start of the queue manager to which a command is sent, as
	// observe.ReadStartID does. It is set only for media images, and only if it is known.
	StartID string
}

// RecordIntents is like [Ledger.RecordIntent] for several intents. It records all or none.
func (l *Ledger) RecordIntents(ctx context.Context, lease *Lease, intents []Intent) error {
	run := lease.run
	count := 0
	for _, intent := range intents {
		count += len(intent.Actions)
	}
	op := fmt.Sprintf("recording the intent of %s, %d actions", run, count)
	for _, intent := range intents {
		if err := checkBatch(intent.Actions); err != nil {
			return fmt.Errorf("%s: %w", op, err)
		}
	}
	return l.update(ctx, op, func(w *writeTx) error {
		if err := lease.checkOwnership(w.ctx, w.tx, rejectExpired); err != nil {
			return err
		}
		for _, intent := range intents {
			w.tip.OpenIntents += int64(len(intent.Actions))
			body := intentBody{Epoch: lease.epoch, Task: run.Policy, Actions: intent.Actions, Segments: intent.Segments, StartID: intent.StartID}
			seq, err := w.appendJSON(row{Kind: kindIntent, Target: run.Target, Task: run.Task, Run: run.Run}, body)
			if err != nil {
				return err
			}
			if err := w.indexIntent(lease, seq, intent.Actions); err != nil {
				return err
			}
		}
		return nil
	})
}

// indexIntent adds the actions to the open_intent table, and fails if one of them is
// already open under this lease. It uses a single statement, because one statement per
// action dominated the cost of a batch.
func (w *writeTx) indexIntent(lease *Lease, seq int64, actions []sdk.Action) error {
	ids := make([]string, len(actions))
	for i, a := range actions {
		ids[i] = a.ID
	}
	idsJSON, err := json.Marshal(ids)
	if err != nil {
		return err
	}
	run := lease.run
	firstID := intentID(seq, 0)
	// SQLite needs "WHERE true" to parse an ON CONFLICT clause after a SELECT.
	added, err := w.exec(`INSERT INTO open_intent (id, target, task, epoch, action, state)
		SELECT ? + key, ?, ?, ?, value, '' FROM `+w.ledger.dialect.arrayElements+` WHERE true
		ON CONFLICT (target, task, epoch, action) DO NOTHING`, firstID, run.Target, run.Task, lease.epoch, string(idsJSON))
	if err != nil || added == int64(len(actions)) {
		return err
	}
	// Some rows were not inserted. Find the first action that was already open, for the
	// error message.
	var duplicate string
	err = w.tx.QueryRowContext(w.ctx, `SELECT action FROM open_intent
		WHERE target = ? AND task = ? AND epoch = ? AND id < ? AND action IN (SELECT value FROM `+w.ledger.dialect.arrayElements+`) ORDER BY id`,
		run.Target, run.Task, lease.epoch, firstID, string(idsJSON)).Scan(&duplicate)
	if err != nil {
		return err
	}
	return fmt.Errorf("action %s already has an open intent", duplicate)
}

// checkBatch checks that the actions may share one intent.
func checkBatch(actions []sdk.Action) error {
	switch {
	case len(actions) == 0:
		return errors.New("no actions")
	case len(actions) > MaxBatch:
		return fmt.Errorf("at most %d deletes may share one intent", MaxBatch)
	}
	ids := make(map[string]bool, len(actions))
	for _, a := range actions {
		switch {
		case a.ID == "":
			return errors.New("an action has no ID")
		case ids[a.ID]:
			return fmt.Errorf("duplicate action %s", a.ID)
		case len(actions) > 1 && a.Kind != sdk.KindDelete:
			return fmt.Errorf("action %s of kind %s needs an intent of its own; only deletes can share one", a.ID, a.Kind)
		case a.QueueManager != actions[0].QueueManager:
			return fmt.Errorf("actions %s and %s belong to two queue managers, %s and %s", actions[0].ID, a.ID, actions[0].QueueManager, a.QueueManager)
		}
		ids[a.ID] = true
	}
	return nil
}

// OpenIntent is an action with a recorded intent but no final outcome. The table
// open_intent is an index of them.
type OpenIntent struct {
	ID        int64
	Target    string
	Task, Run string
	Epoch     int64
	At        time.Time // when the intent was recorded
	State     sdk.State // pending, unknown, or empty if no outcome was recorded
	Live      bool      // the intent's lease is still valid, so the action may be in progress
	Action    sdk.Action
	StartID   string // see [Intent]
}

// OpenIntents returns the open intents of all tasks on a target, oldest first. An empty
// target means all targets.
func (l *Ledger) OpenIntents(ctx context.Context, target string) ([]OpenIntent, error) {
	list, err := l.openIntents(ctx, target)
	if err != nil {
		return nil, fmt.Errorf("reading the open intents of %s: %w", cmp.Or(target, "all targets"), err)
	}
	return list, nil
}

func (l *Ledger) openIntents(ctx context.Context, target string) ([]OpenIntent, error) {
	scan := func(rows *sql.Rows) (OpenIntent, error) {
		var open OpenIntent
		err := rows.Scan(&open.ID, &open.Target, &open.Task, &open.Epoch, &open.State, &open.Live, &open.Action.ID)
		return open, err
	}
	now, err := l.leaseTime(ctx, l.db, l.clock())
	if err != nil {
		return nil, err
	}
	list, err := queryAll(ctx, l.db, scan, `SELECT id, target, task, epoch, state,
			EXISTS (SELECT 1 FROM lease s WHERE s.target = i.target AND s.task = i.task AND s.epoch = i.epoch AND s.holder <> '' AND s.until > ?1),
			action
		FROM open_intent i WHERE target = ?2 OR ?2 = '' ORDER BY id`, now.UnixNano(), target)
	if err != nil {
		return nil, err
	}
	// The table holds only the IDs of the actions. Their details come from the audit log.
	var loadedSeq int64 // the audit log row that logRow and intent were read from
	var logRow row
	var intent intentBody
	for i := range list {
		open := &list[i]
		if seq := intentSeq(open.ID); seq != loadedSeq {
			logRow, intent, err = readIntent(ctx, l.db, seq)
			if err != nil {
				return nil, err
			}
			loadedSeq = seq
		}
		index := int(open.ID % MaxBatch)
		if index >= len(intent.Actions) || intent.Actions[index].ID != open.Action.ID {
			return nil, &IntegrityError{Row: loadedSeq, Detail: "it does not contain action " + open.Action.ID + ", which is indexed as open"}
		}
		open.Run = logRow.Run
		open.At = logRow.timestamp()
		open.Action = intent.Actions[index]
		open.StartID = intent.StartID
	}
	return list, nil
}

// readIntent reads an intent row from the audit log.
func readIntent(ctx context.Context, q querier, seq int64) (row, intentBody, error) {
	var intent intentBody
	found, err := queryAll(ctx, q, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE seq = ? AND kind = ?", seq, kindIntent)
	switch {
	case err != nil:
		return row{}, intent, err
	case len(found) == 0:
		return row{}, intent, &IntegrityError{Row: seq, Detail: "it is indexed as an open intent, but is not an intent"}
	}
	if err := json.Unmarshal(found[0].Body, &intent); err != nil {
		return row{}, intent, fmt.Errorf("reading the intent in audit log row %d: %w", seq, err)
	}
	return found[0], intent, nil
}
