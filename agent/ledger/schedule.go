package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// ErrAlreadyRun reports that a scheduled run with the same key has completed.
var ErrAlreadyRun = errors.New("this scheduled run has already completed")

// ScheduledRun identifies one execution of a task on a target. It also describes a manual
// run, which has no Key.
type ScheduledRun struct {
	Target string
	Task   string        // unique name of the task
	Policy string        // for display; in the lease under which an apply records intents, POLICY/TASK
	Key    string        // identifies the occurrence in the schedule, such as by its due time; empty for a manual run
	Run    string        // run ID
	Holder string        // host and process that claims the lease, for display
	TTL    time.Duration // lease duration; should be several times the renewal interval
}

// TriggeredName returns the name under which the triggered runs of a task are claimed. It
// differs from the task name so that a triggered run does not hide a missed scheduled run.
func TriggeredName(task string) string { return task + " (triggered)" }

// String returns "TASK on TARGET".
func (run ScheduledRun) String() string { return run.Task + " on " + run.Target }

func (run ScheduledRun) validate() error {
	for name, value := range map[string]string{"target": run.Target, "task": run.Task, "by": run.Holder} {
		if err := validateField(name, value, requiredField); err != nil {
			return err
		}
	}
	for name, value := range map[string]string{"policy": run.Policy, "key": run.Key, "run": run.Run} {
		if err := validateField(name, value, optionalField); err != nil {
			return err
		}
	}
	if run.TTL <= 0 {
		return fmt.Errorf("the lease duration for %s must be positive, not %s", run, run.TTL)
	}
	return nil
}

// Claim acquires the [Lease] for a scheduled run, which is the exclusive right to run the
// task on the target for the duration run.TTL. It returns a *LeaseHeldError if the lease
// is held, and ErrAlreadyRun if any process has completed a run with the same key.
//
// An unfinished run can be claimed again once its lease expires. The caller must then
// first determine the outcome of the actions that the earlier attempt may have started
// ([Ledger.OpenIntents]), so that no action is repeated blindly.
func (l *Ledger) Claim(ctx context.Context, run ScheduledRun) (*Lease, error) {
	if err := run.validate(); err != nil {
		return nil, fmt.Errorf("claiming: %w", err)
	}
	lease := &Lease{ledger: l, run: run}
	err := l.update(ctx, "claiming "+run.String(), func(w *writeTx) error {
		if err := w.startAttempt(run); err != nil {
			return err
		}
		if err := w.acquireLease(lease); err != nil {
			return err
		}
		seq, err := w.appendJSON(row{Kind: kindClaim, Target: run.Target, Task: run.Task, Run: run.Run}, claimBody{
			Policy: run.Policy, Key: run.Key, Holder: run.Holder, Epoch: lease.epoch, Until: lease.until.UTC().Format(time.RFC3339Nano),
		})
		lease.Seq = seq
		return err
	})
	if err != nil {
		return nil, err
	}
	return lease, nil
}

// claimBody is the body of the audit log row that records a claim.
type claimBody struct {
	Policy string `json:"policy,omitempty"`
	Key    string `json:"key,omitempty"`
	Holder string `json:"holder"`
	Epoch  int64  `json:"epoch"`
	Until  string `json:"until"`
}

// startAttempt marks the scheduled run as running and counts the attempt. It returns
// ErrAlreadyRun if the run has completed. Manual runs, which have no key, are not
// tracked.
func (w *writeTx) startAttempt(run ScheduledRun) error {
	if run.Key == "" {
		return nil
	}
	var state, outcome string
	var attempts int
	err := w.tx.QueryRowContext(w.ctx, "SELECT state, outcome, attempts FROM scheduled_run WHERE target = ? AND task = ? AND key = ?",
		run.Target, run.Task, run.Key).Scan(&state, &outcome, &attempts)
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return err
	case state == StateDone:
		return fmt.Errorf("%w: %s: %s", ErrAlreadyRun, run.Key, outcome)
	}
	_, err = w.exec(`INSERT INTO scheduled_run (target, task, key, policy, at, attempts, state, outcome) VALUES (?, ?, ?, ?, ?, ?, ?, '')
		ON CONFLICT (target, task, key) DO UPDATE SET policy = excluded.policy, at = excluded.at, attempts = excluded.attempts, state = excluded.state, outcome = ''`,
		run.Target, run.Task, run.Key, run.Policy, toNanos(w.now), attempts+1, StateRunning)
	return err
}

// acquireLease takes the lease and increments its epoch, the number that distinguishes it
// from earlier leases. It returns a *LeaseHeldError if the lease is still held.
func (w *writeTx) acquireLease(lease *Lease) error {
	run := lease.run
	epoch, holder, err := readFreeLease(w.ctx, w.tx, run.Target, run.Task, w.now, w.leaseNow)
	if err != nil {
		return err
	}
	lease.epoch = epoch + 1
	lease.until = w.now.Add(run.TTL)
	lease.TakenFrom = holder
	_, err = w.exec(`INSERT INTO lease (target, task, epoch, holder, until, checks_version) VALUES (?, ?, ?, ?, ?, 1)
		ON CONFLICT (target, task) DO UPDATE SET epoch = excluded.epoch, holder = excluded.holder, until = excluded.until`,
		run.Target, run.Task, lease.epoch, run.Holder, toNanos(w.leaseNow.Add(run.TTL)))
	return err
}

// readFreeLease returns the last epoch of a lease and, if it expired, its holder. It returns
// a *LeaseHeldError if the lease is still held. For the two times, see [writeTx].
func readFreeLease(ctx context.Context, q querier, target, task string, now, leaseNow time.Time) (epoch int64, holder string, err error) {
	var until int64
	err = q.QueryRowContext(ctx, "SELECT epoch, holder, until FROM lease WHERE target = ? AND task = ?", target, task).Scan(&epoch, &holder, &until)
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return 0, "", err
	case holder != "" && until > leaseNow.UnixNano():
		return 0, "", &LeaseHeldError{By: holder, Until: normalizeTime(now.Add(fromNanos(until).Sub(leaseNow)))}
	}
	return epoch, holder, nil
}

// CheckUnclaimed returns a *LeaseHeldError if a process holds the lease of a task on a target.
func (l *Ledger) CheckUnclaimed(ctx context.Context, target, task string) error {
	now := l.clock()
	leaseNow, err := l.leaseTime(ctx, l.db, now)
	if err == nil {
		_, _, err = readFreeLease(ctx, l.db, target, task, now, leaseNow)
	}
	if err != nil {
		return fmt.Errorf("%s on %s: %w", task, target, sqlite.Classify(err))
	}
	return nil
}

// States of a scheduled run.
const (
	StateRunning = "running" // claimed and not released, possibly by a process that died
	StateDone    = "done"    // completed, with any outcome
)

// ScheduledRunStatus is the recorded state of a scheduled run.
type ScheduledRunStatus struct {
	Target, Task, Policy, Key string
	At                        time.Time // when it was claimed, by the ledger's clock
	Attempts                  int       // number of times it was started
	State                     string    // StateRunning or StateDone
	Outcome                   string    // the outcome passed to Release
}

// lastDoneSQL is the time of the last completed scheduled run of the target and task in row s.
const lastDoneSQL = "(SELECT at FROM scheduled_run WHERE target = s.target AND task = s.task AND state = '" + StateDone + "' ORDER BY at DESC LIMIT 1)"

// LastScheduledRuns returns Target, Task and At of the last completed scheduled run of each
// task on each target.
func (l *Ledger) LastScheduledRuns(ctx context.Context) ([]ScheduledRunStatus, error) {
	scan := func(rows *sql.Rows) (status ScheduledRunStatus, err error) {
		var at int64
		err = rows.Scan(&status.Target, &status.Task, &at)
		status.At = fromNanos(at)
		return status, err
	}
	list, err := queryAll(ctx, l.db, scan, "SELECT target, task, at FROM (SELECT target, task, "+lastDoneSQL+" AS at FROM lease s) AS tasks WHERE at IS NOT NULL")
	if err != nil {
		return nil, fmt.Errorf("reading the last scheduled runs: %w", err)
	}
	return list, nil
}

// ScheduledRunState returns the state of a scheduled run, or "" if it has none yet.
func (l *Ledger) ScheduledRunState(ctx context.Context, run ScheduledRun) (string, error) {
	scan := func(rows *sql.Rows) (state string, err error) {
		err = rows.Scan(&state)
		return state, err
	}
	states, err := queryAll(ctx, l.db, scan, "SELECT state FROM scheduled_run WHERE target = ? AND task = ? AND key = ?", run.Target, run.Task, run.Key)
	if err != nil {
		return "", fmt.Errorf("reading the state of %s: %w", run, err)
	}
	if len(states) == 0 {
		return "", nil
	}
	return states[0], nil
}

// ScheduledRuns returns up to limit scheduled runs of a task on a target, newest first. A
// limit of 0 returns all. An agent compares them with its schedule at startup.
func (l *Ledger) ScheduledRuns(ctx context.Context, target, task string, limit int) ([]ScheduledRunStatus, error) {
	if limit == 0 {
		limit = math.MaxInt
	}
	scan := func(rows *sql.Rows) (ScheduledRunStatus, error) {
		var status ScheduledRunStatus
		var at int64
		err := rows.Scan(&status.Target, &status.Task, &status.Policy, &status.Key, &at, &status.Attempts, &status.State, &status.Outcome)
		status.At = fromNanos(at)
		return status, err
	}
	list, err := queryAll(ctx, l.db, scan, `SELECT target, task, policy, key, at, attempts, state, outcome FROM scheduled_run
		WHERE target = ? AND task = ? ORDER BY at DESC, key DESC LIMIT ?`, target, task, limit)
	if err != nil {
		return nil, fmt.Errorf("reading the scheduled runs of %s on %s: %w", task, target, err)
	}
	return list, nil
}
