package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/record"
)

// Errors for run records.
var (
	ErrNoRun       = errors.New("no such run")
	ErrRunExists   = errors.New("a run with this ID already exists")
	ErrRunFinished = errors.New("the run has already finished")
)

// runRow is a row of the run table. The ledger's audit log (see appendRow) holds the full
// record of a run twice: in a begin row and in a finish row. The tables run and
// run_target are indexes for finding those rows.
type runRow struct {
	id                  string
	beginSeq, finishSeq int64 // sequence numbers of audit log rows; finishSeq is 0 if unfinished
	mode                string
	dryRun              bool
	started, finished   int64 // Unix nanoseconds; finished is 0 if unfinished
	outcome             record.Outcome
	host                string
}

// unfinished returns a copy of r as it is stored when the run begins, without a finish
// time or outcome.
func (r runRow) unfinished(beginSeq int64) runRow {
	r.beginSeq = beginSeq
	r.finishSeq = 0
	r.finished = 0
	r.outcome = record.Unfinished
	return r
}

// targetRow is a row of the run_target table, which summarizes one task of a run on one
// target. The table also has a column "position", the index of the target in the run's
// record.
type targetRow struct {
	target, task, policy string
	plugin               string
	observed             int64 // Unix nanoseconds; 0 if nothing was observed
	succeeded            bool
	totals               string // JSON
}

// BeginRun records the start of a run. The record must have a schema, a run ID and a
// start time (RFC 3339). It returns ErrRunExists if the ID is in use.
func (l *Ledger) BeginRun(ctx context.Context, rec record.Record) error {
	id := rec.Run.ID
	run, targets, body, err := encodeRun(rec)
	if err != nil {
		return fmt.Errorf("recording the start of run %q: %w", id, err)
	}
	return l.update(ctx, "recording the start of run "+id, func(w *writeTx) error {
		existing, err := w.findRun(id)
		switch {
		case err != nil:
			return err
		case existing.id != "":
			return ErrRunExists
		}
		seq, err := w.appendRow(row{Kind: kindBegin, Run: id, Body: body})
		if err != nil {
			return err
		}
		return w.indexRun(run.unfinished(seq), targets)
	})
}

// FinishRun stores the final record of a run. It returns ErrNoRun if the run was not
// begun and ErrRunFinished if it has finished. For an interrupted run, pass a context
// that is not canceled.
//
// It stores nothing and returns ErrLeaseLost if one of the leases is lost, because another run may
// then have a newer result. That lease has then expired.
//
// It then updates the head file, which identifies the last audit log row (see head.go). If that step fails with an
// *IntegrityError, the record has been stored nevertheless.
func (l *Ledger) FinishRun(ctx context.Context, rec record.Record, leases ...*Lease) error {
	id := rec.Run.ID
	run, targets, body, err := encodeRun(rec)
	if err == nil && run.finished == 0 {
		err = errors.New("the record has no finish time")
	}
	if err != nil {
		return fmt.Errorf("recording the end of run %q: %w", id, err)
	}
	err = l.update(ctx, "recording the end of run "+id, func(w *writeTx) error {
		existing, err := w.findRun(id)
		switch {
		case err != nil:
			return err
		case existing.id == "":
			return ErrNoRun
		case existing.finishSeq != 0:
			return ErrRunFinished
		}
		for _, lease := range leases {
			if err := lease.checkOwnership(w.ctx, w.tx, rejectExpired); err != nil {
				return err
			}
		}
		run.beginSeq = existing.beginSeq
		seq, err := w.appendRow(row{Kind: kindFinish, Run: id, RefSeq: existing.beginSeq, Body: body})
		if err != nil {
			return err
		}
		run.finishSeq = seq
		if err := w.recordSamples(rec); err != nil {
			return err
		}
		if seq := l.verified.Swap(nil); seq != nil {
			if _, err := w.exec("UPDATE verified SET seq = ?", *seq); err != nil {
				return err
			}
		}
		if err := w.recordLatest(rec, run, targets); err != nil {
			return err
		}
		return w.indexRun(run, targets)
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// encodeRun returns the index rows and the audit log body for a record.
func encodeRun(rec record.Record) (runRow, []targetRow, []byte, error) {
	run, targets, err := indexRowsOf(rec)
	if err != nil {
		return runRow{}, nil, nil, err
	}
	body, err := encodeRecord(rec)
	return run, targets, body, err
}

// indexRowsOf returns the rows of the run and run_target tables for a record. These
// tables index the run records in the audit log.
func indexRowsOf(rec record.Record) (runRow, []targetRow, error) {
	r := rec.Run
	run := runRow{id: r.ID, mode: r.Mode, dryRun: rec.DryRun, outcome: r.Outcome, host: r.Host}
	if err := validateField("run ID", r.ID, requiredField); err != nil {
		return run, nil, err
	}
	if rec.Schema != record.Schema {
		return run, nil, fmt.Errorf("the record's schema is %q, not %q", rec.Schema, record.Schema)
	}
	started, err := time.Parse(time.RFC3339Nano, r.Started)
	if err != nil {
		return run, nil, fmt.Errorf("invalid start time: %w", err)
	}
	run.started = toNanos(started)
	if r.Finished != "" {
		finished, err := time.Parse(time.RFC3339Nano, r.Finished)
		if err != nil {
			return run, nil, fmt.Errorf("invalid finish time: %w", err)
		}
		run.finished = toNanos(finished)
	}
	targets := make([]targetRow, len(rec.Targets))
	for i, t := range rec.Targets {
		totals, err := json.Marshal(t.Totals)
		if err != nil {
			return run, nil, err
		}
		targets[i] = targetRow{
			target: t.Name, task: t.Task, policy: t.Policy, plugin: t.Plugin,
			observed: observedNanos(t), succeeded: rec.IsSuccess(t), totals: string(totals),
		}
	}
	return run, targets, nil
}

// observedNanos returns the observation time by the target's clock, or 0 if it is unknown
// or the task failed.
func observedNanos(t record.Target) int64 {
	at, err := time.Parse(time.RFC3339Nano, t.Observed)
	if err != nil || t.Error != "" {
		return 0
	}
	return toNanos(at)
}

// findRun returns the row of a run, or the zero value if there is none.
func (w *writeTx) findRun(id string) (runRow, error) {
	found, err := queryAll(w.ctx, w.tx, scanRun, "SELECT "+runColumns+" FROM run r WHERE r.id = ?", id)
	if err != nil || len(found) == 0 {
		return runRow{}, err
	}
	return found[0], nil
}

// indexRun inserts or replaces a run and its targets in the index tables.
func (w *writeTx) indexRun(r runRow, targets []targetRow) error {
	_, err := w.exec(`INSERT INTO run (id, begin_seq, finish_seq, mode, dry_run, started, finished, outcome, host) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (id) DO UPDATE SET begin_seq = excluded.begin_seq, finish_seq = excluded.finish_seq, mode = excluded.mode, dry_run = excluded.dry_run,
			started = excluded.started, finished = excluded.finished, outcome = excluded.outcome, host = excluded.host`,
		r.id, r.beginSeq, r.finishSeq, r.mode, r.dryRun, r.started, r.finished, r.outcome, r.host)
	if err != nil {
		return err
	}
	if _, err := w.exec("DELETE FROM run_target WHERE run = ?", r.id); err != nil {
		return err
	}
	rows := make([][]any, len(targets))
	for i, t := range targets {
		rows[i] = []any{r.id, r.beginSeq, i, t.target, t.task, t.policy, t.plugin, t.observed, t.succeeded, t.totals}
	}
	return w.insertAll("INSERT INTO run_target (run, begin_seq, position, target, task, policy, plugin, observed, succeeded, totals) VALUES %s", rows)
}

const (
	runColumns    = "r.id, r.begin_seq, r.finish_seq, r.mode, r.dry_run, r.started, r.finished, r.outcome, r.host"
	targetColumns = "t.target, t.task, t.policy, t.plugin, t.observed, t.succeeded, t.totals"
)

func scanRun(rows *sql.Rows) (runRow, error) {
	var r runRow
	err := rows.Scan(&r.id, &r.beginSeq, &r.finishSeq, &r.mode, &r.dryRun, &r.started, &r.finished, &r.outcome, &r.host)
	return r, err
}

// scan reads targetColumns into t and any further columns into extra.
func (t *targetRow) scan(rows *sql.Rows, extra ...any) error {
	return rows.Scan(append([]any{&t.target, &t.task, &t.policy, &t.plugin, &t.observed, &t.succeeded, &t.totals}, extra...)...)
}
