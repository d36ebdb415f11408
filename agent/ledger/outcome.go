package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// outcomeBody is the body of the audit log row that records outcomes.
type outcomeBody struct {
	Epoch    int64     `json:"epoch"` // epoch of the lease that recorded the outcomes
	Outcomes []outcome `json:"outcomes"`
}

// outcome is the result of one action. Intent is the ID of the action's intent (see
// intentID), and Action is the action's ID in its plan.
type outcome struct {
	Intent   int64     `json:"intent"`
	Action   string    `json:"action"`
	State    sdk.State `json:"state"`
	Evidence string    `json:"evidence,omitempty"`
	Store    string    `json:"store,omitempty"`  // to which an archive action wrote its copy
	SHA256   string    `json:"sha256,omitempty"` // of that copy
}

// scanOutcomes reads an audit log row that records outcomes.
func scanOutcomes(rows *sql.Rows) (row, []outcome, error) {
	r, err := scanRow(rows)
	if err != nil {
		return row{}, nil, err
	}
	outcomes, err := decodeOutcomes(r.Body)
	if err != nil {
		return row{}, nil, fmt.Errorf("audit log row %d: %w", r.Seq, err)
	}
	return r, outcomes, nil
}

func decodeOutcomes(text []byte) ([]outcome, error) {
	var body outcomeBody
	if err := json.Unmarshal(text, &body); err != nil {
		return nil, err
	}
	for i := range body.Outcomes {
		convertOutcome(&body.Outcomes[i])
	}
	return body.Outcomes, nil
}

// isFinal reports whether state is a final outcome, which closes an intent. Retry is
// final, because the action is known not to have been performed.
func isFinal(state sdk.State) bool {
	switch state {
	case sdk.Done, sdk.Failed, sdk.Skipped, sdk.Retry:
		return true
	default:
		return false
	}
}

func checkState(o outcome) error {
	switch o.State {
	case sdk.Done, sdk.Failed, sdk.Skipped, sdk.Retry, sdk.Pending, sdk.Unknown:
		return nil
	default:
		return fmt.Errorf("%q is not a valid outcome for action %s", o.State, o.Action)
	}
}

// RecordOutcomes atomically records the results of actions that were passed to
// [Ledger.RecordIntent] under this lease. Pending and unknown results leave an intent
// open; all others close it. It returns ErrNoIntent if an action has no open intent.
//
// An expired lease may still record its results, because the actions did take place. A
// lease that another process has taken over gets ErrLeaseLost, because that process
// determines the outcomes (see [Ledger.Reconcile]).
func (l *Ledger) RecordOutcomes(ctx context.Context, lease *Lease, results []sdk.Result) error {
	if len(results) == 0 {
		return nil
	}
	return l.writeOutcomes(ctx, lease, len(results), func(w *writeTx) ([]outcome, error) {
		ids, err := w.openIntentIDs(lease)
		if err != nil {
			return nil, err
		}
		outcomes := make([]outcome, len(results))
		for i, r := range results {
			id, ok := ids[r.Action]
			if !ok {
				return nil, fmt.Errorf("action %s: %w", r.Action, ErrNoIntent)
			}
			delete(ids, r.Action) // rejects a duplicate result
			outcomes[i] = outcome{Intent: id, Action: r.Action, State: r.State, Evidence: r.Evidence, Store: r.Store, SHA256: r.SHA256}
		}
		return outcomes, nil
	})
}

// openIntentIDs returns the IDs of the lease's open intents, by the ID of their action.
func (w *writeTx) openIntentIDs(lease *Lease) (map[string]int64, error) {
	ids := map[string]int64{}
	var action string
	var id int64
	err := forEachRow(w.ctx, w.tx, func(rows *sql.Rows) error {
		err := rows.Scan(&action, &id)
		ids[action] = id
		return err
	}, "SELECT action, id FROM open_intent WHERE target = ? AND task = ? AND epoch = ?", lease.run.Target, lease.run.Task, lease.epoch)
	return ids, err
}

// Reconciliation is the observed outcome of an intent that an earlier lease left open.
type Reconciliation struct {
	Intent   int64 // OpenIntent.ID
	State    sdk.State
	Evidence string
}

// Reconcile atomically records the outcomes of intents that other leases left open on
// this lease's target. It fails if an intent's own lease is still valid.
func (l *Ledger) Reconcile(ctx context.Context, lease *Lease, results []Reconciliation) error {
	if len(results) == 0 {
		return nil
	}
	return l.writeOutcomes(ctx, lease, len(results), func(w *writeTx) ([]outcome, error) {
		outcomes := make([]outcome, len(results))
		for i, r := range results {
			action, err := w.reconcilableAction(lease, r.Intent)
			if err != nil {
				return nil, fmt.Errorf("intent %d: %w", r.Intent, err)
			}
			outcomes[i] = outcome{Intent: r.Intent, Action: action, State: r.State, Evidence: r.Evidence}
		}
		return outcomes, nil
	})
}

// reconcilableAction returns the action ID of an open intent that lease may reconcile.
func (w *writeTx) reconcilableAction(lease *Lease, id int64) (string, error) {
	var task, action string
	var epoch int64
	err := w.tx.QueryRowContext(w.ctx, "SELECT task, epoch, action FROM open_intent WHERE id = ? AND target = ?", id, lease.run.Target).Scan(&task, &epoch, &action)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return "", ErrNoIntent
	// a lease may reconcile its own intents
	case err != nil || task == lease.run.Task && epoch == lease.epoch:
		return action, err
	}
	valid, err := isLeaseValid(w.ctx, w.tx, lease.run.Target, task, epoch, w.leaseNow)
	if err == nil && valid {
		err = fmt.Errorf("it belongs to %s, whose lease is still valid", task)
	}
	return action, err
}

// isLeaseValid reports whether the lease with the given epoch is still valid.
func isLeaseValid(ctx context.Context, q querier, target, task string, epoch int64, now time.Time) (bool, error) {
	var valid bool
	err := q.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM lease WHERE target = ? AND task = ? AND epoch = ? AND holder <> '' AND until > ?)",
		target, task, epoch, now.UnixNano()).Scan(&valid)
	return valid, err
}

// writeOutcomes calls resolve in a write transaction and records the outcomes that it
// returns. count is their number, for error messages.
func (l *Ledger) writeOutcomes(ctx context.Context, lease *Lease, count int, resolve func(*writeTx) ([]outcome, error)) error {
	run := lease.run
	return l.update(ctx, fmt.Sprintf("recording %d outcomes of %s", count, run), func(w *writeTx) error {
		if err := lease.checkOwnership(w.ctx, w.tx, allowExpired); err != nil {
			return err
		}
		outcomes, err := resolve(w)
		if err != nil {
			return err
		}
		if err := w.indexOutcomes(outcomes); err != nil {
			return err
		}
		_, err = w.appendJSON(row{Kind: kindOutcome, Target: run.Target, Task: run.Task, Run: run.Run}, outcomeBody{lease.epoch, outcomes})
		return err
	})
}

// indexOutcomes updates the table open_intent: it removes the intents with a final
// outcome and sets the state of the others.
func (w *writeTx) indexOutcomes(outcomes []outcome) error {
	var closed []idRange
	for _, o := range outcomes {
		if err := checkState(o); err != nil {
			return err
		}
		if err := w.recordStore(o); err != nil {
			return err
		}
		if isFinal(o.State) {
			closed = appendID(closed, o.Intent)
			continue
		}
		if _, err := w.exec("UPDATE open_intent SET state = ? WHERE id = ?", string(o.State), o.Intent); err != nil {
			return err
		}
	}
	for _, ids := range closed {
		count, err := w.exec("DELETE FROM open_intent WHERE id BETWEEN ? AND ?", ids.first, ids.last)
		if err != nil {
			return err
		}
		w.tip.OpenIntents -= count
	}
	return nil
}

// idRange is a range of intent IDs. Those of a batch of deletes are consecutive.
type idRange struct{ first, last int64 }

func appendID(ranges []idRange, id int64) []idRange {
	if n := len(ranges); n > 0 && ranges[n-1].last == id-1 {
		ranges[n-1].last = id
		return ranges
	}
	return append(ranges, idRange{id, id})
}

// recordStore remembers the store that an action wrote to, if any, beyond the expiry of its run.
func (w *writeTx) recordStore(o outcome) error {
	if o.Store == "" {
		return nil
	}
	r, intent, err := readIntent(w.ctx, w.tx, intentSeq(o.Intent))
	if err != nil {
		return err
	}
	a := intent.Actions[0]
	if a.Kind == sdk.KindSaveDocument {
		o.Store += documentsSuffix
	}
	_, err = w.exec(`INSERT INTO used_store (store, target, queue_manager) VALUES (?, ?, ?)
		ON CONFLICT (store, target) DO UPDATE SET queue_manager = excluded.queue_manager`, o.Store, r.Target, cmp.Or(a.Segment.QueueManager, a.QueueManager))
	return err
}

// documentsSuffix distinguishes a store's documents from its segments in used_store.
const documentsSuffix = "/documents"

// UsedStores returns the stores that have received a segment or a document of a target, sorted.
func (l *Ledger) UsedStores(ctx context.Context, target string) ([]string, error) {
	scan := func(rows *sql.Rows) (store string, err error) {
		err = rows.Scan(&store)
		return strings.TrimSuffix(store, documentsSuffix), err
	}
	stores, err := queryAll(ctx, l.db, scan, "SELECT store FROM used_store WHERE target = ?", target)
	slices.Sort(stores)
	return slices.Compact(stores), err
}

// DocumentTargets is like [Ledger.ArchivedTargets] for saved documents.
func (l *Ledger) DocumentTargets(ctx context.Context, store, label string) ([]mq.Target, error) {
	return l.ArchivedTargets(ctx, store+documentsSuffix, label)
}

// ArchivedTargets returns the labels and queue manager names of the targets that have had a
// segment archived to the store. A non-empty label limits the search to that target.
func (l *Ledger) ArchivedTargets(ctx context.Context, store, label string) ([]mq.Target, error) {
	scan := func(rows *sql.Rows) (t mq.Target, err error) {
		err = rows.Scan(&t.Name, &t.Manager)
		return t, err
	}
	query := "SELECT target, queue_manager FROM used_store WHERE store = ?"
	args := []any{store}
	if label != "" {
		query += " AND target = ?"
		args = append(args, label)
	}
	return queryAll(ctx, l.db, scan, query+" ORDER BY target", args...)
}
