package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

// A finished run is identified by the sequence
// number of the audit log row that records its end. Rows are committed in the order of
// these numbers, so a reader that remembers the last one misses no run.

// LastSeq returns the sequence number of the last row of the audit log.
func (l *Ledger) LastSeq(ctx context.Context) (int64, error) {
	tip, err := readTip(ctx, l.db)
	return tip.Seq, err
}

// LatestRuns returns, in ascending order, the sequence numbers of the runs that determine the
// state of the tasks. For each task on each target, these are the last runs of each
// [record.Record.Kind]. They never expire.
func (l *Ledger) LatestRuns(ctx context.Context) ([]int64, error) {
	return l.querySeqs(ctx, "SELECT DISTINCT finish_seq FROM latest_run ORDER BY 1")
}

// AppliesThatFreedLog returns the sequence numbers of the applies that have ended within a period before
// now, and have deleted segments. It may return some other runs too, and some more than once.
func (l *Ledger) AppliesThatFreedLog(ctx context.Context, now time.Time, period time.Duration) ([]int64, error) {
	const margin = 24 * time.Hour // for the length of a run, and for a target whose clock is set
	type row struct {
		seq, observed  int64
		target, totals string
	}
	scan := func(rows *sql.Rows) (r row, err error) {
		err = rows.Scan(&r.seq, &r.observed, &r.target, &r.totals)
		return r, err
	}
	rows, err := queryAll(ctx, l.db, scan, `SELECT r.finish_seq, t.observed, t.target, t.totals FROM run r JOIN run_target t ON t.run = r.id
		WHERE r.started >= ? AND r.finished >= ? AND r.dry_run = ? AND t.observed <> 0 ORDER BY r.finish_seq DESC`,
		toNanos(now.Add(-period-margin)), toNanos(now.Add(-period)), false)
	if err != nil {
		return nil, fmt.Errorf("listing the recent applies: %w", err)
	}
	var seqs []int64
	lastObserved := map[string]int64{}
	for _, r := range rows {
		if lastObserved[r.target] == 0 {
			lastObserved[r.target] = r.observed
		}
		if time.Duration(lastObserved[r.target]-r.observed) > period+margin { // a simulator runs for months in a minute
			continue
		}
		var totals record.Totals
		if json.Unmarshal([]byte(r.totals), &totals) != nil || totals.BytesFreed > 0 { // the record decides
			seqs = append(seqs, r.seq)
		}
	}
	return seqs, nil
}

// TargetsWithLoss returns the targets on which a run has ever found that a recovery would fail.
func (l *Ledger) TargetsWithLoss(ctx context.Context) ([]string, error) {
	scan := func(rows *sql.Rows) (target string, err error) {
		err = rows.Scan(&target)
		return target, err
	}
	return queryAll(ctx, l.db, scan, "SELECT DISTINCT target FROM latest_run WHERE state LIKE ?", "%"+record.LossKind+"%")
}

func (w *writeTx) recordLatest(rec record.Record, r runRow, targets []targetRow) error {
	for i, t := range targets {
		state := rec.Kind(rec.Targets[i])
		// A run that began after this task ended has the newer result, although it finished first.
		ended := rec.Run.EndOf(rec.Targets[i], r.finishSeq).Seq
		_, err := w.exec(`INSERT INTO latest_run (target, policy, task, state, finish_seq) VALUES (?, ?, ?, ?, ?)
			ON CONFLICT (target, policy, task, state) DO UPDATE SET finish_seq = excluded.finish_seq
			WHERE latest_run.finish_seq NOT IN (SELECT r.finish_seq FROM run r WHERE r.begin_seq > ?)`, t.target, t.policy, t.task, state, r.finishSeq, ended)
		if err != nil {
			return err
		}
		if !strings.Contains(state, record.PartialKind) {
			continue
		}
		const partial = " FROM latest_run WHERE target = ?1 AND policy = ?2 AND task = ?3 AND state LIKE ?4"
		_, err = w.exec("DELETE"+partial+" AND finish_seq <= (SELECT finish_seq"+partial+" ORDER BY finish_seq DESC LIMIT 1 OFFSET ?5)",
			t.target, t.policy, t.task, "%"+record.PartialKind+"%", record.MaxPartialKinds)
		if err != nil {
			return err
		}
	}
	return nil
}

// RunsBetween returns, in ascending order, the sequence numbers of the runs that finished
// after row after, up to and including row upTo.
func (l *Ledger) RunsBetween(ctx context.Context, after, upTo int64) ([]int64, error) {
	// The concatenation keeps SQLite from using the index on kind, which would read an
	// entry for every run in the ledger.
	return l.querySeqs(ctx, "SELECT seq FROM audit_log WHERE seq > ? AND seq <= ? AND kind || '' = '"+kindFinish+"' ORDER BY seq", after, upTo)
}

func scanSeq(rows *sql.Rows) (seq int64, err error) {
	err = rows.Scan(&seq)
	return seq, err
}

func (l *Ledger) querySeqs(ctx context.Context, query string, args ...any) ([]int64, error) {
	seqs, err := queryAll(ctx, l.db, scanSeq, query, args...)
	if err != nil {
		return nil, fmt.Errorf("listing the finished runs: %w", err)
	}
	return seqs, nil
}

// RunAt returns the record of the run that finished at row seq. It returns ErrNoRun if
// that row is missing or does not hold a valid record; [Ledger.Verify] reports such damage.
func (l *Ledger) RunAt(ctx context.Context, seq int64) (record.Record, error) {
	var body []byte
	err := l.db.QueryRowContext(ctx, "SELECT body FROM audit_log WHERE seq = ?", seq).Scan(&body)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return record.Record{}, fmt.Errorf("reading audit log row %d: %w", seq, sqlite.Classify(err))
	}
	stored, err := decodeRecord(body)
	if err != nil {
		return record.Record{}, fmt.Errorf("audit log row %d: %w: %w", seq, ErrNoRun, err)
	}
	return l.convertRecord(ctx, stored)
}
