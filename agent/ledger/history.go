package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

// Summary is the index entry of a run.
type Summary struct {
	ID, Mode          string
	DryRun            bool
	Started, Finished time.Time // Finished is zero for an unfinished run
	Outcome           string
	Host              string
	Targets           []TargetSummary
}

// TargetSummary is the result of one task of one policy on one target.
type TargetSummary struct {
	Target, Task, Policy string
	Observed             time.Time // by the target's clock; zero if nothing was observed
	Good                 bool      // no error, critical finding or incomplete action
	Totals               record.Totals
}

// Filter selects runs. The zero value selects all.
type Filter struct {
	Target, Task string    // the run includes this target and task
	Outcome      string    // outcome of the whole run
	Since, Until time.Time // Since <= start time < Until
	Limit        int       // maximum number of runs; 0 means no limit
}

// where returns the filter as an SQL condition on the table alias r.
func (f Filter) where() (string, []any) {
	conditions := []string{"true"}
	var args []any
	add := func(wanted bool, condition string, values ...any) {
		if wanted {
			conditions, args = append(conditions, condition), append(args, values...)
		}
	}
	add(f.Target != "" || f.Task != "", `EXISTS (SELECT 1 FROM run_target t WHERE t.run = r.id
		AND (t.target = ? OR ? = '') AND (t.task = ? OR ? = ''))`, f.Target, f.Target, f.Task, f.Task)
	add(f.Outcome != "", "r.outcome = ?", f.Outcome)
	add(!f.Since.IsZero(), "r.started >= ?", toNanos(f.Since))
	add(!f.Until.IsZero(), "r.started < ?", toNanos(f.Until))
	return strings.Join(conditions, " AND "), args
}

// Runs returns the runs that match f, most recently started first.
func (l *Ledger) Runs(ctx context.Context, f Filter) ([]Summary, error) {
	where, args := f.where()
	query := "SELECT " + runColumns + " FROM run r WHERE " + where + " ORDER BY r.begun DESC"
	if f.Limit > 0 {
		query += fmt.Sprintf(" LIMIT %d", f.Limit)
	}
	list, err := l.summaries(ctx, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the runs: %w", err)
	}
	return list, nil
}

// LastGood returns the latest successful run of a task on a target, which may be a dry
// run, or ErrNoRun.
func (l *Ledger) LastGood(ctx context.Context, target, task string) (Summary, error) {
	list, err := l.summaries(ctx, "SELECT "+runColumns+` FROM run r JOIN run_target t ON t.run = r.id
		WHERE t.target = ? AND t.task = ? AND t.good AND r.ended <> 0 ORDER BY r.begun DESC LIMIT 1`, target, task)
	if err == nil && len(list) == 0 {
		err = ErrNoRun
	}
	if err != nil {
		return Summary{}, fmt.Errorf("reading the last good run of %s on %s: %w", task, target, err)
	}
	return list[0], nil
}

// HasObserved reports whether a finished run has observed the target. Until one has, runs
// on the target only plan.
func (l *Ledger) HasObserved(ctx context.Context, target string) (bool, error) {
	var known bool
	err := l.db.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM run_target t JOIN run r ON r.id = t.run
		WHERE t.target = ? AND t.observed <> 0 AND r.ended <> 0)`, target).Scan(&known)
	if err != nil {
		return false, fmt.Errorf("looking up target %s: %w", target, sqlite.Classify(err))
	}
	return known, nil
}

// HasRun reports whether the ledger contains a run with the given ID.
func (l *Ledger) HasRun(ctx context.Context, run string) (bool, error) {
	var begun bool
	if err := l.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM run WHERE id = ?)", run).Scan(&begun); err != nil {
		return false, fmt.Errorf("looking up run %s: %w", run, sqlite.Classify(err))
	}
	return begun, nil
}

// Run returns the record of a run, or ErrNoRun. For an unfinished run it returns the
// record passed to [Ledger.BeginRun].
func (l *Ledger) Run(ctx context.Context, id string) (record.Record, error) {
	var body []byte
	err := l.db.QueryRowContext(ctx, "SELECT t.body FROM run r JOIN trail t ON t.seq = max(r.begun, r.ended) WHERE r.id = ?", id).Scan(&body)
	if errors.Is(err, sql.ErrNoRows) {
		err = ErrNoRun
	}
	if err != nil {
		return record.Record{}, fmt.Errorf("reading run %s: %w", id, sqlite.Classify(err))
	}
	rec, err := decodeRecord(body)
	if err != nil {
		return record.Record{}, fmt.Errorf("reading run %s: %w", id, err)
	}
	return rec, nil
}

// summaries runs a query for runs and adds their targets.
func (l *Ledger) summaries(ctx context.Context, query string, args ...any) ([]Summary, error) {
	found, err := queryAll(ctx, l.db, scanRun, query, args...)
	if err != nil {
		return nil, err
	}
	list := make([]Summary, len(found))
	for i, r := range found {
		list[i] = Summary{
			ID: r.id, Mode: r.mode, DryRun: r.dryRun, Started: fromNanos(r.started), Finished: fromNanos(r.finished),
			Outcome: r.outcome, Host: r.host,
		}
		list[i].Targets, err = queryAll(ctx, l.db, scanTarget, "SELECT "+targetColumns+" FROM run_target t WHERE t.run = ? ORDER BY t.place", r.id)
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func scanTarget(rows *sql.Rows) (TargetSummary, error) {
	var t targetRow
	if err := t.scan(rows); err != nil {
		return TargetSummary{}, err
	}
	summary := TargetSummary{Target: t.target, Task: t.task, Policy: t.policy, Observed: fromNanos(t.observed), Good: t.good}
	if err := json.Unmarshal([]byte(t.totals), &summary.Totals); err != nil {
		return summary, fmt.Errorf("reading the totals of %s: %w", t.target, err)
	}
	return summary, nil
}
