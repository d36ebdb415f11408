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

// Summary describes a run without its full record. It is read from the SQL tables run and
// run_target, which index the audit log; see runRow and targetRow.
type Summary struct {
	ID       string          `json:"id"`
	Mode     string          `json:"mode"`
	DryRun   bool            `json:"dry_run"`
	Started  time.Time       `json:"started"`
	Finished time.Time       `json:"finished,omitzero"` // zero for an unfinished run
	Outcome  record.Outcome  `json:"outcome"`
	Host     string          `json:"host"`
	Targets  []TargetSummary `json:"-"`
}

// TargetSummary is the result of one task of one policy on one target.
type TargetSummary struct {
	Target, Task, Policy string
	Observed             time.Time // by the target's clock; zero if nothing was observed
	Succeeded            bool      // see [record.Record.IsSuccess]
	// Totals are as the run has recorded them, and serve to find runs. Take figures from [Ledger.Run].
	Totals record.Totals
}

// Filter selects runs. The zero value selects all.
type Filter struct {
	Target, Task string         // the run includes this target and task
	MoreTargets  []string       // any of these may take the place of Target
	Outcome      record.Outcome // outcome of the whole run
	Since, Until time.Time      // Since <= start time < Until
	Before       string         // ID of a run; selects those that began earlier
	Limit        int            // maximum number of runs; 0 means no limit
}

// TargetNames returns Target, if it is set, and MoreTargets.
func (f Filter) TargetNames() []string {
	if f.Target == "" {
		return f.MoreTargets
	}
	return append([]string{f.Target}, f.MoreTargets...)
}

// whereClause returns the filter as an SQL condition and its arguments. The query must refer to
// the run table as r and, if the filter has a target or task, to run_target as t.
func (f Filter) whereClause() (string, []any) {
	conditions := []string{"true"} // "true" keeps the clause valid if the filter is empty
	var args []any
	addIf := func(isSet bool, condition string, values ...any) {
		if isSet {
			conditions = append(conditions, condition)
			args = append(args, values...)
		}
	}
	var targets []any
	for _, name := range f.TargetNames() {
		targets = append(targets, name)
	}
	addIf(len(targets) > 0, "t.target IN ("+strings.TrimSuffix(strings.Repeat("?,", len(targets)), ",")+")", targets...)
	addIf(f.Task != "", "t.task = ?", f.Task)
	addIf(f.Before != "", "r.begin_seq < (SELECT begin_seq FROM run WHERE id = ?)", f.Before)
	addIf(f.Outcome != "", "r.outcome = ?", f.Outcome)
	addIf(!f.Since.IsZero(), "r.started >= ?", toNanos(f.Since))
	addIf(!f.Until.IsZero(), "r.started < ?", toNanos(f.Until))
	return strings.Join(conditions, " AND "), args
}

// Runs returns the runs that match filter, most recently started first.
func (l *Ledger) Runs(ctx context.Context, filter Filter) ([]Summary, error) {
	where, args := filter.whereClause()
	query := "SELECT r.begin_seq FROM run r"
	if len(filter.TargetNames()) > 0 || filter.Task != "" {
		query = "SELECT DISTINCT t.begin_seq FROM run_target t JOIN run r ON r.id = t.run"
	}
	query += " WHERE " + where
	if filter.Limit > 0 {
		query += fmt.Sprintf(" ORDER BY 1 DESC LIMIT %d", filter.Limit)
	}
	runs, err := l.querySummaries(ctx, "SELECT "+runColumns+" FROM run r WHERE begin_seq IN ("+query+") ORDER BY begin_seq DESC", args...)
	if err != nil {
		return nil, fmt.Errorf("reading the runs: %w", err)
	}
	return runs, nil
}

// TargetsWithRuns returns the sorted names of the targets of all recorded runs.
func (l *Ledger) TargetsWithRuns(ctx context.Context) ([]string, error) {
	return queryAll(ctx, l.db, scanText, "SELECT DISTINCT target FROM run_target ORDER BY 1")
}

// TaskRunIDs returns the IDs of the latest runs of a task on a target, newest first. IDs
// start with the time, so the query reads only the end of one index range.
func (l *Ledger) TaskRunIDs(ctx context.Context, target, policy, task string, limit int) ([]string, error) {
	scan := func(rows *sql.Rows) (id string, err error) {
		err = rows.Scan(&id)
		return id, err
	}
	ids, err := queryAll(ctx, l.db, scan, "SELECT run FROM run_target WHERE target = ? AND task = ? AND policy = ? ORDER BY run DESC LIMIT ?",
		target, task, policy, limit)
	if err != nil {
		return nil, fmt.Errorf("reading the runs of %s on %s: %w", task, target, err)
	}
	return ids, nil
}

// LatestApplies returns up to limit finished applies that had a task, newest first, for [Ledger.RunAt].
// The task itself may have been in mode plan.
func (l *Ledger) LatestApplies(ctx context.Context, task record.Target, limit int) ([]int64, error) {
	return l.querySeqs(ctx, `SELECT r.finish_seq FROM run_target t JOIN run r ON r.id = t.run
		WHERE t.target = ? AND t.task = ? AND t.policy = ? AND r.dry_run = ? AND r.finish_seq <> 0 ORDER BY t.run DESC LIMIT ?`,
		task.Name, task.Task, task.Policy, false, limit)
}

// LatestTaskRuns is like LatestApplies, and also returns dry runs. Their order does not depend on a clock.
func (l *Ledger) LatestTaskRuns(ctx context.Context, target, policy, task string, limit int) ([]int64, error) {
	return l.querySeqs(ctx, `SELECT r.finish_seq FROM run_target t JOIN run r ON r.id = t.run
		WHERE t.target = ? AND t.task = ? AND t.policy = ? AND r.finish_seq <> 0 ORDER BY t.begin_seq DESC LIMIT ?`, target, task, policy, limit)
}

// HasObserved reports whether a finished run has observed the target.
func (l *Ledger) HasObserved(ctx context.Context, target string) (bool, error) {
	last, err := l.LastObserved(ctx, target, "")
	return !last.IsZero(), err
}

// LastObserved returns when, by the target's clock, a finished run of a plugin last observed
// it, or the zero time. An empty name selects all plugins.
func (l *Ledger) LastObserved(ctx context.Context, target, plugin string) (time.Time, error) {
	var observed int64
	err := l.db.QueryRowContext(ctx, `SELECT t.observed FROM run_target t JOIN run r ON r.id = t.run
		WHERE t.target = ? AND ? IN ('', t.plugin) AND t.observed <> 0 AND r.finish_seq <> 0
		ORDER BY t.begin_seq DESC LIMIT 1`, target, plugin).Scan(&observed)
	if errors.Is(err, sql.ErrNoRows) {
		return time.Time{}, nil
	} else if err != nil {
		return time.Time{}, fmt.Errorf("looking up target %s: %w", target, sqlite.Classify(err))
	}
	return time.Unix(0, observed).UTC(), nil
}

// MayHaveRun reports whether a run that was active at the given time is in the ledger, or may
// have expired from it.
func (l *Ledger) MayHaveRun(ctx context.Context, id string, at time.Time) (bool, error) {
	if last, err := lastExpiry(ctx, l.db); err != nil || at.Before(last.Before.Add(expiryInterval)) { // hosts' clocks differ
		return true, err
	}
	var exists bool
	if err := l.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM run WHERE id = ?)", id).Scan(&exists); err != nil {
		return false, fmt.Errorf("looking up run %s: %w", id, sqlite.Classify(err))
	}
	return exists, nil
}

// Run returns the record of a run, or ErrNoRun. For an unfinished run it returns the
// record passed to [Ledger.BeginRun].
func (l *Ledger) Run(ctx context.Context, id string) (record.Record, error) {
	return l.readRun(ctx, id, decodeRecord)
}

func (l *Ledger) readRun(ctx context.Context, id string, decode func([]byte) (storedRecord, error)) (record.Record, error) {
	var body []byte
	// The record is in the run's last audit log row: the finish row if there is
	// one, otherwise the begin row.
	err := l.db.QueryRowContext(ctx, "SELECT t.body FROM run r JOIN audit_log t ON t.seq = CASE r.finish_seq WHEN 0 THEN r.begin_seq ELSE r.finish_seq END WHERE r.id = ?", id).Scan(&body)
	if errors.Is(err, sql.ErrNoRows) {
		err = ErrNoRun
	}
	if err != nil {
		return record.Record{}, fmt.Errorf("reading run %s: %w", id, sqlite.Classify(err))
	}
	stored, err := decode(body)
	if err != nil {
		return record.Record{}, fmt.Errorf("reading run %s: %w", id, err)
	}
	return l.convertRecord(ctx, stored)
}

// querySummaries runs a query that selects runColumns and returns a Summary, including
// the targets, for each row.
func (l *Ledger) querySummaries(ctx context.Context, query string, args ...any) ([]Summary, error) {
	rows, err := queryAll(ctx, l.db, scanRun, query, args...)
	if err != nil {
		return nil, err
	}
	summaries := make([]Summary, len(rows))
	for i, r := range rows {
		summaries[i] = Summary{
			ID: r.id, Mode: r.mode, DryRun: r.dryRun, Started: fromNanos(r.started), Finished: fromNanos(r.finished),
			Outcome: r.outcome, Host: r.host,
		}
		summaries[i].Targets, err = queryAll(ctx, l.db, scanTargetSummary, "SELECT "+targetColumns+" FROM run_target t WHERE t.run = ? ORDER BY t.position", r.id)
		if err != nil {
			return nil, err
		}
	}
	return summaries, nil
}

func scanTargetSummary(rows *sql.Rows) (TargetSummary, error) {
	var t targetRow
	if err := t.scan(rows); err != nil {
		return TargetSummary{}, err
	}
	summary := TargetSummary{Target: t.target, Task: t.task, Policy: t.policy, Observed: fromNanos(t.observed), Succeeded: t.succeeded}
	if err := json.Unmarshal([]byte(t.totals), &summary.Totals); err != nil {
		return summary, fmt.Errorf("reading the totals of %s: %w", t.target, err)
	}
	return summary, nil
}
