package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// DefaultRetention is the default of Options.Retention.
const DefaultRetention = 400 * 24 * time.Hour

const (
	expiryInterval = 20 * time.Hour // less than a day, because nightly runs vary in length
	// maxAgeStep is the most by which the ledger ages between two expiries, and so the most
	// history that a jump of the clock can cost.
	maxAgeStep = 8 * 24 * time.Hour
	// maxExpiredDays limits the work of one expiry after the retention was shortened.
	maxExpiredDays = 8
)

// expiry is the body of an expiry row. The hash chain is complete from row Through on.
// Before that row it has gaps, and KeptSum takes its place.
type expiry struct {
	At      time.Time     `json:"at"`  // by the clock of the leases
	Age     time.Duration `json:"age"` // of the ledger; see maxAgeStep
	Through int64         `json:"through"`
	Before  time.Time     `json:"before"`   // the time of row Through
	KeptSum []byte        `json:"kept_sum"` // hash of the remaining rows up to Through

	seq int64
}

const expirySQL = "kind = '" + kindExpiry + "' AND target = ''"

func scanExpiry(rows *sql.Rows) (e expiry, err error) {
	r, err := scanRow(rows)
	e.seq = r.Seq
	e.At = r.timestamp()
	if err == nil && r.Kind == kindExpiry && json.Unmarshal(r.Body, &e) != nil {
		err = &IntegrityError{Row: r.Seq, Detail: "it is not a valid expiry"}
	}
	return e, err
}

// lastExpiry returns the latest expiry. The creation of the ledger counts as the first.
func lastExpiry(ctx context.Context, q querier) (expiry, error) {
	found, err := queryAll(ctx, q, scanExpiry, "SELECT "+rowColumns+" FROM audit_log WHERE seq = coalesce((SELECT max(seq) FROM audit_log WHERE "+expirySQL+"), 1)")
	if len(found) == 0 {
		return expiry{}, err
	}
	return found[0], nil
}

// Expire deletes what is older than Options.Retention, except what [neededRows] lists. Call it
// after each run; it acts once a day. It deletes nothing if the old rows fail verification.
func (l *Ledger) Expire(ctx context.Context) error {
	const op = "deleting expired records"
	last, err := lastExpiry(ctx, l.db)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	now, err := l.leaseTime(ctx, l.db, l.clock())
	if err != nil || now.Sub(last.At).Abs() < expiryInterval {
		return err
	}
	next, expired, err := l.planExpiry(ctx, now)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return l.update(ctx, op, func(w *writeTx) error {
		if current, err := lastExpiry(ctx, w.tx); err != nil || current.seq != last.seq {
			return err // nil if another process was first
		}
		if _, err := w.appendJSON(row{Kind: kindExpiry}, next); err != nil || len(expired) == 0 {
			return err
		}
		return w.deleteExpired(next, expired)
	})
}

// planExpiry returns the next expiry and the rows that it deletes. It blocks no writer.
func (l *Ledger) planExpiry(ctx context.Context, now time.Time) (next expiry, expired []int64, err error) {
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return next, nil, err
	}
	defer rollback(tx)
	last, err := lastExpiry(ctx, tx)
	if err != nil {
		return next, nil, err
	}
	next = last
	next.At = now.UTC()
	next.Age = last.Age + min(max(now.Sub(last.At), 0), maxAgeStep)
	days, err := queryAll(ctx, tx, scanExpiry, "SELECT "+rowColumns+" FROM audit_log WHERE "+expirySQL+" AND seq > ? ORDER BY seq LIMIT ?", last.Through, maxExpiredDays)
	for _, day := range days {
		if next.Age-day.Age >= l.retention {
			// The day is in the future if the clock was wrong then.
			next.Through = day.seq
			next.Before = slices.MinFunc([]time.Time{day.At, next.At.Add(-l.retention)}, time.Time.Compare)
		}
	}
	if err != nil || next.Through == last.Through {
		return next, nil, err
	}
	needed, err := neededRows(ctx, tx, next.Through)
	if err != nil {
		return next, nil, err
	}
	next.KeptSum = nil
	err = walkLog(ctx, tx, last, next.Through, func(r row) error {
		if needed[r.Seq] || r.Seq == next.Through || isOutcomeOf(r, needed) {
			next.KeptSum = r.digest(next.KeptSum)
		} else {
			expired = append(expired, r.Seq)
		}
		return nil
	})
	return next, expired, err
}

// neededRows returns the rows that do not expire: holds, notes (see routineRun), active alarms, the marks of
// used plans and of mismatches, open intents with their runs, the latest runs of each task,
// and runs that finished after row through.
func neededRows(ctx context.Context, q querier, through int64) (map[int64]bool, error) {
	seqs, err := queryAll(ctx, q, scanSeq, `WITH intents AS (SELECT seq, run FROM audit_log WHERE seq IN (SELECT id / ?2 FROM open_intent)),
			runs AS (SELECT begin_seq, finish_seq FROM run WHERE begin_seq <= ?1
				AND (finish_seq > ?1 OR finish_seq IN (SELECT finish_seq FROM latest_run) OR id IN (SELECT run FROM intents)))
		SELECT seq FROM intents UNION SELECT begin_seq FROM runs UNION SELECT finish_seq FROM runs
		UNION SELECT seq FROM audit_log WHERE seq <= ?1 AND (`+holdsSQL+` OR `+activeNoteSQL+` OR `+activeAlarmSQL+` OR kind IN (?3, ?4, ?5))`,
		through, MaxBatch, kindConsumePlan, kindMismatch, kindAccepted)
	needed := make(map[int64]bool, len(seqs))
	for _, seq := range seqs {
		needed[seq] = true
	}
	return needed, err
}

// isOutcomeOf reports whether r has an outcome of one of the given intent rows.
func isOutcomeOf(r row, intents map[int64]bool) bool {
	var body outcomeBody
	return r.Kind == kindOutcome && json.Unmarshal(r.Body, &body) == nil &&
		slices.ContainsFunc(body.Outcomes, func(o outcome) bool { return intents[intentSeq(o.Intent)] })
}

func (w *writeTx) deleteExpired(e expiry, seqs []int64) error {
	list, err := json.Marshal(seqs)
	if err != nil {
		return err
	}
	const expiredRuns = " FROM run WHERE begin_seq <= ?1 AND finish_seq <= ?1 AND NOT EXISTS (SELECT 1 FROM audit_log WHERE seq = run.begin_seq)"
	for _, statement := range []struct {
		text string
		arg  any
	}{
		{"DELETE FROM audit_log WHERE seq IN (SELECT CAST(value AS BIGINT) FROM " + w.ledger.dialect.arrayElements + ")", string(list)},
		{"DELETE FROM run_target WHERE run IN (SELECT id" + expiredRuns + ")", e.Through},
		{"DELETE" + expiredRuns, e.Through},
		{"DELETE FROM scheduled_run AS s WHERE at < ? AND at < " + lastDoneSQL, toNanos(e.Before)},
	} {
		if _, err := w.exec(statement.text, statement.arg); err != nil {
			return err
		}
	}
	return w.deleteExpiredChecksums(e.Through)
}

// walkLog verifies and visits all rows up to row upTo. last is the latest expiry.
func walkLog(ctx context.Context, q querier, last expiry, upTo int64, visit func(row) error) error {
	var sum []byte
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		if err != nil {
			return err
		}
		sum = r.digest(sum)
		return visit(r)
	}, "SELECT "+rowColumns+" FROM audit_log WHERE seq <= ? ORDER BY seq", last.Through)
	if err != nil {
		return err
	}
	if !bytes.Equal(sum, last.KeptSum) {
		return &IntegrityError{Detail: fmt.Sprintf("the rows that remained when those up to %d expired have changed", last.Through)}
	}
	return walkChain(ctx, q, last.Through, upTo, visit)
}
