package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/agent/record"
)

// ErrLeaseLost reports that a lease has expired, been released or been taken over. The
// caller must not start any further action on the target.
var ErrLeaseLost = errors.New("the lease is lost")

// LeaseHeldError reports that another process holds the lease.
type LeaseHeldError struct {
	By    string
	Until time.Time // expiry by this host's clock, unless renewed
}

func (e *LeaseHeldError) Error() string {
	return fmt.Sprintf("locked by another run (%s); retry when it has finished or, if it was killed, after %s", e.By, e.Until.Format(time.RFC3339))
}

// Lease is the exclusive, time-limited right to run one task on one target.
// [Ledger.Claim] acquires it. It is safe for concurrent use.
//
// Each lease has a number, its epoch, that is higher than the epoch of every earlier
// lease on the same target and task. The epoch acts as a fencing token: the ledger
// refuses to record actions for an older epoch. A lease cannot stop a command that has
// already been sent, so the holder must call Check before each irreversible step and
// limit the duration of that step to Remaining.
type Lease struct {
	// TakenFrom is the previous holder if its lease expired without being released.
	TakenFrom string
	// Seq is the row of the audit log that records the claim.
	Seq int64

	ledger *Ledger
	run    ScheduledRun
	epoch  int64

	mu    sync.Mutex
	until time.Time // includes the monotonic reading, if any
}

// Epoch returns the sequence number of the lease on its target and task, starting at 1.
func (lease *Lease) Epoch() int64 { return lease.epoch }

// Remaining returns the time until the lease expires. The result is zero or negative for
// an expired lease. It uses the local clock and does not query the database.
func (lease *Lease) Remaining() time.Duration {
	now := lease.ledger.clock()
	lease.mu.Lock()
	defer lease.mu.Unlock()
	return timeUntil(now, lease.until)
}

// HasExpired reports whether no time remains.
func (lease *Lease) HasExpired() bool { return lease.Remaining() <= 0 }

// timeUntil returns the time from now to until, measured by both the monotonic clock and
// the wall clock, whichever is shorter. Both are needed: the monotonic clock cannot be
// set back but stops while the system sleeps, and other processes judge expiry by the
// wall clock.
func timeUntil(now, until time.Time) time.Duration {
	// Round(0) removes the monotonic reading, which leaves the wall clock.
	return min(until.Sub(now), until.Round(0).Sub(now.Round(0)))
}

// Check returns ErrLeaseLost if the lease is no longer valid. It reads the clock after
// querying the database, so it also notices a lease that expired while the process was
// suspended during the query.
func (lease *Lease) Check(ctx context.Context) error {
	ownershipErr := lease.checkOwnership(ctx, lease.ledger.db, rejectExpired)
	if err := lease.ledger.CheckFile(); err != nil { // on AIX, the query of a moved file fails without saying why
		return err
	}
	if ownershipErr != nil {
		return fmt.Errorf("checking the lease of %s: %w", lease.run, ownershipErr)
	}
	return nil
}

// CheckQuickly is like Check, for a step that is repeated thousands of times. It does not
// query an SQLite ledger: there all processes use this host's clock, so a lease cannot be
// taken over before it has expired for its holder. Only a migration ends it earlier, which the
// holder then notices at its next intent or renewal.
func (lease *Lease) CheckQuickly(ctx context.Context) error {
	if !lease.ledger.shared && lease.Remaining() > 0 {
		return lease.ledger.CheckFile()
	}
	return lease.Check(ctx)
}

// Values for the checkExpiry parameter of [Lease.checkOwnership].
const (
	rejectExpired = true
	allowExpired  = false
)

// checkOwnership returns ErrLeaseLost if the lease was released or taken over
// or, if checkExpiry is set, has expired. A lost lease has no time remaining, even if this host's
// clock has stood still, as in a paused virtual machine.
func (lease *Lease) checkOwnership(ctx context.Context, q querier, checkExpiry bool) error {
	err := lease.queryOwnership(ctx, q, checkExpiry)
	if errors.Is(err, ErrLeaseLost) && !lease.HasExpired() {
		lease.mu.Lock()
		defer lease.mu.Unlock()
		lease.until = lease.ledger.clock().Add(-lease.run.TTL)
	}
	return err
}

func (lease *Lease) queryOwnership(ctx context.Context, q querier, checkExpiry bool) error {
	var epoch int64
	var holder string
	err := q.QueryRowContext(ctx, "SELECT epoch, holder FROM lease WHERE target = ? AND task = ?", lease.run.Target, lease.run.Task).Scan(&epoch, &holder)
	remaining := lease.Remaining()
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return sqlite.Classify(err)
	case err != nil:
		return fmt.Errorf("%w: it is not in the ledger", ErrLeaseLost)
	case epoch != lease.epoch:
		return fmt.Errorf("%w: it was taken over (the epoch is %d, not %d)", ErrLeaseLost, epoch, lease.epoch)
	case holder == "":
		return fmt.Errorf("%w: it was released", ErrLeaseLost)
	case checkExpiry && remaining <= 0:
		return fmt.Errorf("%w: it has expired", ErrLeaseLost)
	}
	return nil
}

// Renew extends the lease to its full duration from now. An expired lease cannot be
// renewed even if no other process took it, because the target may have changed
// meanwhile.
func (lease *Lease) Renew(ctx context.Context) error {
	var until time.Time
	err := lease.ledger.update(ctx, "renewing the lease of "+lease.run.String(), func(w *writeTx) error {
		if err := lease.checkOwnership(w.ctx, w.tx, rejectExpired); err != nil {
			return err
		}
		until = w.now.Add(lease.run.TTL)
		_, err := w.exec("UPDATE lease SET until = ? WHERE target = ? AND task = ?", toNanos(w.leaseNow.Add(lease.run.TTL)), lease.run.Target, lease.run.Task)
		return err
	})
	if err != nil {
		return err
	}
	lease.mu.Lock()
	defer lease.mu.Unlock()
	if until.After(lease.until) { // with concurrent renewals, the latest expiry wins
		lease.until = until
	}
	return nil
}

// Release releases the lease and records the scheduled run as completed with the given
// outcome, so that the same run (see ScheduledRun.Key) cannot be claimed again. An
// expired lease can still be released. If another process has taken the lease over,
// Release returns ErrLeaseLost.
func (lease *Lease) Release(ctx context.Context, outcome record.Outcome) error {
	return lease.end(ctx, outcome, true /* completed */)
}

// Abandon releases the lease without completing the scheduled run, which can be claimed
// again immediately. outcome is the reason.
func (lease *Lease) Abandon(ctx context.Context, outcome record.Outcome) error {
	return lease.end(ctx, outcome, false /* completed */)
}

// end implements Release (completed is true) and Abandon (completed is false).
func (lease *Lease) end(ctx context.Context, outcome record.Outcome, completed bool) error {
	if err := validateField("outcome", string(outcome), requiredField); err != nil {
		return err
	}
	run := lease.run
	return lease.ledger.update(ctx, "releasing the lease of "+run.String(), func(w *writeTx) error {
		if err := lease.checkOwnership(w.ctx, w.tx, allowExpired); err != nil {
			return err
		}
		if _, err := w.exec("UPDATE lease SET holder = '', until = 0 WHERE target = ? AND task = ?", run.Target, run.Task); err != nil {
			return err
		}
		if completed {
			if _, err := w.exec("UPDATE scheduled_run SET state = ?, outcome = ? WHERE target = ? AND task = ? AND key = ?",
				StateDone, outcome, run.Target, run.Task, run.Key); err != nil {
				return err
			}
		}
		_, err := w.appendJSON(row{Kind: kindRelease, Target: run.Target, Task: run.Task, Run: run.Run},
			releaseBody{Key: run.Key, Epoch: lease.epoch, Outcome: outcome, Abandoned: !completed})
		return err
	})
}

// releaseBody is the body of the audit log row that records the release of a lease.
type releaseBody struct {
	Key       string         `json:"key,omitempty"`
	Epoch     int64          `json:"epoch"`
	Outcome   record.Outcome `json:"outcome"`
	Abandoned bool           `json:"abandoned,omitempty"`
}

// ExpiredLease is a lease that was neither released nor taken over, usually because its
// holder was killed.
type ExpiredLease struct {
	Target, Task, Holder string
	Until                time.Time
	IsScheduled          bool // the last scheduled run of the task is unfinished, so an agent may repeat it
}

// ExpiredLeases returns the expired leases, oldest first.
func (l *Ledger) ExpiredLeases(ctx context.Context) (leases []ExpiredLease, err error) {
	scan := func(rows *sql.Rows) (lease ExpiredLease, err error) {
		var until int64
		err = rows.Scan(&lease.Target, &lease.Task, &lease.Holder, &until, &lease.IsScheduled)
		lease.Until = fromNanos(until)
		return lease, err
	}
	now, err := l.leaseTime(ctx, l.db, l.clock())
	if err == nil {
		leases, err = queryAll(ctx, l.db, scan, `SELECT target, task, holder, until,
			coalesce((SELECT state FROM scheduled_run WHERE target = s.target AND task = s.task ORDER BY at DESC LIMIT 1), '') = ?
			FROM lease s WHERE holder <> '' AND until <= ? ORDER BY until`, StateRunning, now.UnixNano())
	}
	if err != nil {
		return nil, fmt.Errorf("reading the expired leases: %w", err)
	}
	return leases, nil
}
