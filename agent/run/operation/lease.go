package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// ApplyTask is the task name of a lease that covers a whole target. Every operation that
// changes a target holds this lease, in addition to any lease for its own task, so that
// only one operation changes the target at a time. For the exceptions, see [TargetLease].
const ApplyTask = "apply"

// CommandTask is like [ApplyTask], for the tasks that may run beside a clean-up of the log.
const CommandTask = "commands"

// TargetLease returns the lease that a task needs to change a target. Where removals are batch
// jobs, a clean-up can take hours, and structure backups must not wait for it. They need not,
// because a new backup requires no older log than the previous one.
//
// A custom task shares its lease only with the tasks that run the same code. It leaves the log
// alone: it neither removes segments, nor records their state, nor reconciles their intents. So a
// restore does not wait for it.
func TargetLease(target mq.Target, task policies.Task) string {
	if task.IsCustom() {
		return task.Program()
	}
	if drivers.TraitsOf(target.Platform).QueuesJobs && !task.UsesStrategy() {
		return CommandTask
	}
	return ApplyTask
}

// RestoreTask is the task name of the lease that a restore takes before that of
// [ApplyTask]. While it is held, a running apply or prune stops (see [Watch]) and none starts.
const RestoreTask = "restore"

// DefaultLeaseDuration is how long a lease lasts without renewal. A lease is renewed four
// times in that period.
const DefaultLeaseDuration = 2 * time.Minute

// Lease is a lock in the ledger that expires unless it is renewed. A goroutine renews it
// in the background.
type Lease struct {
	*ledger.Lease
	lost         chan struct{} // closed when the lease is lost
	StopRenewing func()        // ends the renewals without releasing the lease, which then expires

	ledgerFailures int64 // the temporary ones before the claim
	isReleased     bool
}

// AcquireLease takes the lease for the target and task in claim, and renews it until
// [Env.ReleaseLease] is called.
func (e Env) AcquireLease(ctx context.Context, claim ledger.ScheduledRun) (*Lease, error) {
	claim.Run = e.ID
	claim.Holder = e.Owner()
	claim.TTL = cmp.Or(e.LeaseDuration, DefaultLeaseDuration)
	failures := e.Ledger.TemporaryFailures()
	claimed, err := e.Ledger.Claim(ctx, claim)
	if err != nil {
		return nil, err
	}
	lease := &Lease{Lease: claimed, lost: make(chan struct{}), ledgerFailures: failures}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { e.renew(context.WithoutCancel(ctx), lease, claim.TTL, done) })
	lease.StopRenewing = sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
	return lease, nil
}

// LockTarget takes the lease of task, which is one of [TargetLease], unless a restore is waiting for it.
func (e Env) LockTarget(ctx context.Context, target, task, policy string) (*Lease, error) {
	if err := e.Ledger.CheckUnclaimed(ctx, target, RestoreTask); err != nil {
		return nil, err
	}
	return e.AcquireLease(ctx, ledger.ScheduledRun{Target: target, Task: task, Policy: policy})
}

// Lock is the right to change a target: the lease from [Env.LockTarget], and a [Watch].
type Lock struct {
	*Lease
	Watch *Watch

	env  Env
	stop func()
}

// Lock takes the lease on a target, as [Env.LockTarget] does, and starts a watch, as [Env.Watch]
// does. The context that it returns is canceled when the lease is lost or the watch requests a stop.
func (e Env) Lock(ctx context.Context, target mq.Target, task, policy string, deletes bool, neighbors ...mq.Target) (context.Context, *Lock, error) {
	lease, err := e.LockTarget(ctx, target.Name, task, policy)
	if err != nil {
		return ctx, nil, err
	}
	return e.LockWith(ctx, lease, target, deletes, neighbors...)
}

// LockWith is like [Env.Lock] for a caller that already has the lease from [Env.LockTarget].
func (e Env) LockWith(ctx context.Context, lease *Lease, target mq.Target, deletes bool, neighbors ...mq.Target) (context.Context, *Lock, error) {
	leased, stop := lease.Context(ctx)
	watched, watch, err := e.Watch(leased, target, deletes, neighbors...)
	if err != nil {
		stop()
		e.ReleaseLease(ctx, lease, record.Failed)
		return ctx, nil, err
	}
	return watched, &Lock{Lease: lease, Watch: watch, env: e, stop: stop}, nil
}

// Unlock ends the watch, and releases the lease with the outcome of the operation.
func (l *Lock) Unlock(ctx context.Context, outcome record.Outcome) {
	l.Watch.Stop()
	l.stop()
	l.env.ReleaseLease(ctx, l.Lease, outcome)
}

// WaitForTurn takes the lease on the disk space of a machine, and waits for it while another
// run has it. That run's actions have timeouts, and its lease expires if it is killed.
func (e Env) WaitForTurn(ctx context.Context, machine, target string) (*Lease, error) {
	const firstDelay, maxDelay = 20 * time.Millisecond, time.Second
	claim := ledger.ScheduledRun{Target: "host:" + machine, Task: "disk space"} // no target has such a name
	defer e.ShowProgress.Wait(target, "another queue manager that needs disk space", 0).Finish()
	for delay := firstDelay; ; delay = min(2*delay, maxDelay) {
		lease, err := e.AcquireLease(ctx, claim)
		held, isHeld := errors.AsType[*ledger.LeaseHeldError](err)
		if !isHeld {
			return lease, err
		}
		if delay == firstDelay {
			e.Log.Info("waiting for another queue manager that needs disk space on this host", "target", target, "holder", held.By)
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(delay):
		}
	}
}

// Context returns a context that is also canceled when the lease is lost.
func (l *Lease) Context(ctx context.Context) (leaseCtx context.Context, stop func()) {
	leaseCtx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-l.lost:
			cancel(ledger.ErrLeaseLost)
		case <-leaseCtx.Done():
		}
	}()
	return leaseCtx, func() { cancel(nil) }
}

// renew renews the lease until done is closed. If the ledger is busy, it keeps trying for
// as long as the lease lasts.
func (e Env) renew(ctx context.Context, lease *Lease, duration time.Duration, done <-chan struct{}) {
	ticker := time.NewTicker(duration / 4)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		err := lease.Renew(ctx)
		if err == nil {
			continue
		}
		e.Log.Warn("cannot renew the lease", "err", err)
		if errors.Is(err, ledger.ErrLeaseLost) || lease.Remaining() <= 0 {
			close(lease.lost)
			return
		}
	}
}

// ReleaseLease releases a lease and records the operation's outcome. Its scheduled run is then
// complete. A lease that was lost is not changed, because another process may hold it now. It does
// nothing if lease is nil or released.
func (e Env) ReleaseLease(ctx context.Context, lease *Lease, outcome record.Outcome) {
	e.endLease(ctx, lease, outcome, (*ledger.Lease).Release)
}

// AbandonLease is like [Env.ReleaseLease], but the same scheduled run can be claimed again.
func (e Env) AbandonLease(ctx context.Context, lease *Lease) {
	e.endLease(ctx, lease, record.Interrupted, (*ledger.Lease).Abandon)
}

func (e Env) endLease(ctx context.Context, lease *Lease, outcome record.Outcome, end func(*ledger.Lease, context.Context, record.Outcome) error) {
	if lease == nil || lease.isReleased {
		return
	}
	lease.isReleased = true
	lease.StopRenewing()
	if err := end(lease.Lease, context.WithoutCancel(ctx), outcome); err != nil && !errors.Is(err, ledger.ErrLeaseLost) {
		e.Log.Warn("cannot release the lease; it will expire", "err", err)
	}
}

// FinishRun stores the final record of a run, even if ctx is canceled. leases has the lease of each
// of its tasks, or nil for a task that has none; it may be shorter.
//
// If a lease has expired, as while the process was suspended, another run may have repeated the task.
// The result then counts as of the claim, so that it does not replace the newer one. FinishRun adds
// that to rec. It also adds that the ledger has cut a scheduled task short, because some ledger errors
// reach a task only as findings or as failed actions.
func (e Env) FinishRun(ctx context.Context, rec *record.Record, leases ...*Lease) error {
	leases = slices.Clone(leases)
	for {
		var held []*ledger.Lease
		for i, lease := range leases {
			if lease == nil || lease.isReleased {
				continue
			}
			t := &rec.Targets[i]
			hasExpired := lease.HasExpired()
			// An expired lease also replaces a timeout, because the time may have passed while the process was suspended.
			hasLedgerFailed := e.Ledger.TemporaryFailures() != lease.ledgerFailures && t.CutShortBy == ""
			if rec.Run.Key != "" && (hasExpired || hasLedgerFailed) && !rec.IsSuccess(*t) {
				t.CutShortBy = record.ByLedger
				rec.Conclude()
			}
			if !hasExpired {
				held = append(held, lease.Lease)
				continue
			}
			leases[i] = nil
			rec.Run.Released = append(rec.Run.Released, record.Released{
				Target: t.Name, Task: t.Policy + "/" + t.Task, Seq: lease.Seq, Time: rec.Run.Started, SimulatedTime: rec.Run.SimulatedTimes[t.Name],
			})
		}
		err := e.Ledger.FinishRun(context.WithoutCancel(ctx), *rec, held...)
		if errors.Is(err, ledger.ErrLeaseLost) { // one more has just expired
			continue
		}
		if err != nil && !errors.As(err, new(*ledger.IntegrityError)) { // the run is recorded despite that error
			MarkUnrecorded(rec, err)
		}
		return err
	}
}

// MarkUnrecorded adds to the record of a run that the ledger could not store it. The ledger shows such
// a run as unfinished, so none of its tasks is a success.
func MarkUnrecorded(rec *record.Record, err error) {
	for i := range rec.Targets {
		t := &rec.Targets[i]
		if t.Error == "" {
			t.Error = err.Error()
			t.Failure = record.FailedOther
		}
		if ledger.IsTemporary(err) && t.CutShortBy == "" {
			t.CutShortBy = record.ByLedger
			t.Failure = record.FailedLedger
		}
	}
	rec.Conclude()
}

// IsLeaseLost reports whether ctx was canceled because its lease was lost.
func IsLeaseLost(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ledger.ErrLeaseLost) }

// watchInterval leaves time for one batch of deletes, which takes about a second, within
// the two seconds in which a hold must take effect.
const watchInterval = 400 * time.Millisecond

// pauseAfterRead returns the time until the sidecar file is read again. Through kubectl, each read
// is a process, a login and an audit record, so a slow read is repeated less often.
func pauseAfterRead(took time.Duration) time.Duration {
	const factor, longest = 10, 5 * time.Second
	return min(max(factor*took, watchInterval), longest)
}

// StopRequest is the cause with which a [Watch] cancels its context.
type StopRequest struct{ Reason string }

func (r *StopRequest) Error() string { return "stopped because " + r.Reason }

// StopRequested returns the request for which ctx was canceled, or nil.
func StopRequested(ctx context.Context) *StopRequest {
	request, _ := errors.AsType[*StopRequest](context.Cause(ctx))
	return request
}

// Watch stops a running apply or prune when, in any process, a restore starts on its
// target or an operator adds a hold or note.
type Watch struct {
	Stop func() // ends the watch and cancels its context

	env     Env
	target  mq.Target
	names   []string // whose holds and notes count
	deletes bool
	holds   []ledger.Hold // that existed at the start
	notes   []ledger.Note
	cancel  context.CancelCauseFunc
}

// Watch returns a context that is canceled with a [*StopRequest]. Call it before observing
// the target, so that each hold and note is either observed or counts as new. Holds and
// notes stop only an operation for which deletes is set; a backup goes ahead. Those on
// neighbors stop it too.
func (e Env) Watch(ctx context.Context, target mq.Target, deletes bool, neighbors ...mq.Target) (context.Context, *Watch, error) {
	w := &Watch{env: e, target: target, deletes: deletes, names: append([]string{target.Name}, target.Members...)}
	for _, neighbor := range neighbors {
		if neighbor.Name != target.Name {
			w.names = append(w.names, neighbor.Name)
		}
	}
	w.adopt(ctx)
	holds, notes, err := w.readEntries(ctx)
	if err != nil {
		return ctx, nil, err
	}
	w.holds = holds
	w.notes = notes
	watched, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	w.cancel = cancel
	w.Stop = func() {
		cancel(nil)
		wg.Wait()
	}
	repeat := func(do func(context.Context), pauseAfter func(took time.Duration) time.Duration) {
		pause := watchInterval
		for {
			select {
			case <-watched.Done():
				return
			case <-time.After(pause):
				start := time.Now()
				do(watched)
				pause = pauseAfter(time.Since(start))
			}
		}
	}
	wg.Go(func() { repeat(w.Check, func(time.Duration) time.Duration { return watchInterval }) })
	wg.Go(func() { repeat(w.adopt, pauseAfterRead) }) // separately, because the target may be slow
	return watched, w, nil
}

// adopt copies entries that were added through another ledger into this one.
func (w *Watch) adopt(ctx context.Context) {
	if w.deletes {
		w.env.FetchAndAdoptSidecar(ctx, w.target)
	}
}

// Check cancels the watched context now if there is a reason. An error does not cancel it:
// without the ledger, the next check of the lease stops the operation.
func (w *Watch) Check(ctx context.Context) {
	// A query that is canceled can cost a connection to the ledger.
	queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	switch reason, err := w.stopReason(queryCtx); {
	case err != nil:
		w.env.Log.Debug("cannot check for new holds and notes", "target", w.target.Name, "err", err)
	case reason != "":
		w.cancel(&StopRequest{reason})
	}
}

// stopReason describes what has arrived since the watch started, or returns "".
func (w *Watch) stopReason(ctx context.Context) (string, error) {
	err := w.env.Ledger.CheckUnclaimed(ctx, w.target.Name, RestoreTask)
	if restore, ok := errors.AsType[*ledger.LeaseHeldError](err); ok {
		return fmt.Sprintf("a restore was started (%s)", restore.By), nil
	} else if err != nil {
		return "", err
	}
	holds, notes, err := w.readEntries(ctx)
	for _, h := range holds {
		if !slices.ContainsFunc(w.holds, h.IsSame) {
			return fmt.Sprintf("hold %d was added (%s)", h.ID, h.Reason), nil
		}
	}
	for _, n := range notes {
		if !slices.ContainsFunc(w.notes, n.IsSame) && !w.advancesReplay(n) {
			return fmt.Sprintf("note %d was added (%s)", n.ID, n.Kind), nil
		}
	}
	return "", err
}

// readEntries returns the holds and the notes that can keep some of the target's log.
func (w *Watch) readEntries(ctx context.Context) (holds []ledger.Hold, notes []ledger.Note, err error) {
	if !w.deletes {
		return nil, nil, nil
	}
	for _, name := range w.names {
		ownHolds, err := w.env.Holds(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		ownNotes, err := w.env.Notes(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		holds = append(holds, ownHolds...)
		notes = append(notes, ownNotes...)
	}
	return holds, slices.DeleteFunc(notes, func(n ledger.Note) bool {
		isKeptAnyway := n.Kind == ledger.BackupDone && !n.Backup.KeepsMoreLog
		return n.IsGiveUp() || isKeptAnyway || n.Kind == ledger.Saved || n.Kind == ledger.Shipped && !drivers.TraitsOf(w.target.Platform).ShippedLogsAreKept
	}), nil
}

// advancesReplay reports whether n records a replay that keeps no more than the site's last
// known one. Scripts add such notes too often to stop for each.
func (w *Watch) advancesReplay(n ledger.Note) bool {
	for _, known := range slices.Backward(w.notes) {
		if known.Kind == ledger.Replayed && known.Text == n.Text {
			return n.Kind == ledger.Replayed && known.Segment != "" && known.Segment <= n.Segment
		}
	}
	return false
}
