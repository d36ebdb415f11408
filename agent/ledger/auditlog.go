package ledger

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// Kinds of audit log rows. The values are stored and hashed, so they must not change.
const (
	kindCreated     = "created"      // first row; its random body makes the hash chain unique
	kindClaim       = "claim"        // a lease was acquired
	kindRelease     = "release"      // a lease was released
	kindBegin       = "begin"        // a run started
	kindFinish      = "finish"       // a run finished; the body is its record
	kindIntent      = "intent"       // actions are about to be performed
	kindOutcome     = "outcome"      // results of intended actions
	kindHold        = "hold"         // a hold was added
	kindLift        = "lift"         // a hold or note ended
	kindNote        = "note"         // a note was added
	kindSavePlan    = "save-plan"    // a plan was saved
	kindConsumePlan = "consume-plan" // a saved plan was used
	kindAlarm       = "alarm"        // an operation outside a run failed
	kindClear       = "clear"        // an alarm ended, or an "ended" row was reported
	kindEnded       = "ended"        // a sidecar ended a hold or note; the body is an EndedEntry
	kindLocation    = "location"     // an operator accepted the LogLocation in the body
	kindVerify      = "verify"       // the copies in a store were read; the body is a Verification
	kindPrune       = "prune"        // a prune that no agent had scheduled succeeded; the body is a Prune
	kindDocument    = "document"     // the body is a SavedDocument
	kindExpiry      = "expiry"       // a day has passed, and old rows may have been deleted
	kindAccepted    = "accepted"     // an operator accepted a head file mismatch; see Ledger.Accept
	kindMismatch    = "mismatch"     // a host's head file did not match a shared ledger; the body is text
)

// row is a row of the audit log.
type row struct {
	Seq                     int64  // sequence number, starting at 1
	At                      string // time of the row, in RFC 3339 format
	Kind, Target, Task, Run string // for saved plans, Run is the plan ID
	RefSeq                  int64  // Seq of the row that this one refers to, or 0
	Body                    []byte
	// HoldsSum and OpenIntents describe the log up to and including this row, so that what
	// decides a deletion can be verified without reading the whole log.
	HoldsSum    []byte // hash of the rows that holdsSQL selects
	OpenIntents int64  // number of actions without a final outcome
	Sum         []byte // hash of this row and of the previous row's Sum
}

// holdsSQL selects the rows that add or end a hold or note, and the first row, which makes
// their hash unique to the ledger. These rows never expire, so it leaves out those of routineRun.
const holdsSQL = "kind IN ('" + kindCreated + "', '" + kindHold + "', '" + kindNote + "', '" + kindLift + "') AND run <> '" + routineRun + "'"

// routineRun is the Run of the rows that add or replace a backup-done note, as a job does every night.
const routineRun = "(routine)"

// digest returns the SHA-256 of the row, chained to the previous row's hash. Each field
// is prefixed with its length, so that bytes cannot move between fields undetected.
func (r row) digest(previous []byte) []byte {
	hash := sha256.New()
	field := func(value []byte) {
		var length [8]byte
		binary.BigEndian.PutUint64(length[:], uint64(len(value)))
		hash.Write(length[:])
		hash.Write(value)
	}
	field(previous)
	field(binary.BigEndian.AppendUint64(nil, uint64(r.Seq)))
	for _, text := range []string{r.At, r.Kind, r.Target, r.Task, r.Run} {
		field([]byte(text))
	}
	field(binary.BigEndian.AppendUint64(nil, uint64(r.RefSeq)))
	field(r.Body)
	return hash.Sum(nil)
}

// chainTip identifies the tip, which is the last row of the audit log.
type chainTip struct {
	Seq, OpenIntents int64
	HoldsSum, Sum    []byte
}

// add returns the tip after r is appended.
func (t chainTip) add(r row) chainTip {
	switch r.Kind {
	case kindCreated, kindHold, kindNote, kindLift:
		if r.Run != routineRun {
			t.HoldsSum = r.digest(t.HoldsSum)
		}
	}
	t.Seq = r.Seq
	t.OpenIntents = r.OpenIntents
	t.Sum = r.digest(binary.BigEndian.AppendUint64(slices.Concat(t.Sum, t.HoldsSum), uint64(r.OpenIntents)))
	return t
}

func readTip(ctx context.Context, q querier) (chainTip, error) {
	return readTipAt(ctx, q, math.MaxInt64)
}

// readTipAt returns the last row whose number is at most seq.
func readTipAt(ctx context.Context, q querier, seq int64) (chainTip, error) {
	var tip chainTip
	err := q.QueryRowContext(ctx, "SELECT seq, open_intents, holds_sum, sum FROM audit_log WHERE seq <= ? ORDER BY seq DESC LIMIT 1", seq).
		Scan(&tip.Seq, &tip.OpenIntents, &tip.HoldsSum, &tip.Sum)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return chainTip{}, fmt.Errorf("reading the end of the audit log: %w", sqlite.Classify(err))
	}
	return tip, nil
}

// appendRow appends a row to the audit log and returns its sequence number.
func (w *writeTx) appendRow(r row) (int64, error) {
	r.Seq = w.tip.Seq + 1
	r.OpenIntents = w.tip.OpenIntents
	r.At = w.now.UTC().Format(time.RFC3339Nano)
	if r.Body == nil {
		r.Body = []byte{}
	}
	tip := w.tip.add(r)
	_, err := w.exec("INSERT INTO audit_log ("+rowColumns+") VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
		r.Seq, r.At, r.Kind, r.Target, r.Task, r.Run, r.RefSeq, r.Body, tip.OpenIntents, tip.HoldsSum, tip.Sum)
	if err != nil {
		return 0, fmt.Errorf("appending to the audit log: %w", err)
	}
	w.tip = tip
	return r.Seq, nil
}

// appendJSON appends a row whose body is the JSON encoding of value.
func (w *writeTx) appendJSON(r row, value any) (int64, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return 0, err
	}
	r.Body = body
	return w.appendRow(r)
}

const rowColumns = "seq, at, kind, target, task, run, ref_seq, body, open_intents, holds_sum, sum"

func scanRow(rows *sql.Rows) (row, error) {
	var r row
	err := rows.Scan(&r.Seq, &r.At, &r.Kind, &r.Target, &r.Task, &r.Run, &r.RefSeq, &r.Body, &r.OpenIntents, &r.HoldsSum, &r.Sum)
	return r, err
}

// timestamp returns the row's time, or the zero time if it is invalid. Only a modified
// row can have an invalid time, and [Ledger.Verify] reports such a row.
func (r row) timestamp() time.Time {
	t, err := time.Parse(time.RFC3339Nano, r.At)
	if err != nil {
		return time.Time{}
	}
	return t
}

// appendAndUpdateHead appends a row whose body is the JSON encoding of value, and updates
// the head file (see head.go). op describes the operation in errors. The result is the
// row's sequence number. It is non-zero if the row was added, even if updating the head
// file failed.
func (l *Ledger) appendAndUpdateHead(ctx context.Context, op string, r row, value any) (int64, error) {
	var seq int64
	err := l.update(ctx, op, func(w *writeTx) error {
		var err error
		seq, err = w.appendJSON(r, value)
		return err
	})
	if err != nil {
		return 0, err
	}
	return seq, l.updateHead(ctx)
}

// readBodies decodes the JSON bodies of a target's rows that match an SQL condition,
// oldest first. copyColumns fills in the fields that come from the row's columns rather
// than from its body.
func readBodies[T any](ctx context.Context, q querier, target, condition string, copyColumns func(*T, row)) ([]T, error) {
	rows, err := queryAll(ctx, q, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE target = ? AND "+condition+" ORDER BY seq", target)
	if err != nil {
		return nil, err
	}
	list := make([]T, len(rows))
	for i, r := range rows {
		if err := json.Unmarshal(r.Body, &list[i]); err != nil {
			return nil, fmt.Errorf("audit log row %d: %w", r.Seq, err)
		}
		copyColumns(&list[i], r)
	}
	return list, nil
}

// normalizeTime converts t to UTC and strips its monotonic reading.
func normalizeTime(t time.Time) time.Time {
	if t.IsZero() {
		return time.Time{}
	}
	return t.UTC().Round(0)
}
