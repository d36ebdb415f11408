package operation

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// ApplyTask is the task name of a lease that covers a whole target. Every operation that
// changes a target holds this lease, in addition to any lease for its own task, so that
// only one operation changes the target at a time.
const ApplyTask = "apply"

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
}

// AcquireLease takes the lease for the target and task in claim, and renews it until
// [Env.ReleaseLease] is called.
func (e Env) AcquireLease(ctx context.Context, claim ledger.ScheduledRun) (*Lease, error) {
	claim.Run, claim.Holder, claim.TTL = e.ID, e.Owner(), cmp.Or(e.LeaseDuration, DefaultLeaseDuration)
	claimed, err := e.Ledger.Claim(ctx, claim)
	if err != nil {
		return nil, err
	}
	lease := &Lease{Lease: claimed, lost: make(chan struct{})}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { e.renew(context.WithoutCancel(ctx), lease, claim.TTL, done) })
	lease.StopRenewing = sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
	return lease, nil
}

// LockTarget takes the lease of [ApplyTask], unless a restore is waiting for it.
func (e Env) LockTarget(ctx context.Context, target, policy string) (*Lease, error) {
	if err := e.Ledger.CheckUnclaimed(ctx, target, RestoreTask); err != nil {
		return nil, err
	}
	return e.AcquireLease(ctx, ledger.ScheduledRun{Target: target, Task: ApplyTask, Policy: policy})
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

// ReleaseLease releases a lease and records the operation's outcome. If the outcome is
// Interrupted, the same scheduled run can be claimed again. A lease that was lost is not
// changed, because another process may hold it now.
func (e Env) ReleaseLease(ctx context.Context, lease *Lease, outcome string) {
	lease.StopRenewing()
	release := lease.Release
	if outcome == Interrupted {
		release = lease.Abandon
	}
	if err := release(context.WithoutCancel(ctx), outcome); err != nil && !errors.Is(err, ledger.ErrLeaseLost) {
		e.Log.Warn("cannot release the lease; it will expire", "err", err)
	}
}

// IsLeaseLost reports whether ctx was canceled because its lease was lost.
func IsLeaseLost(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ledger.ErrLeaseLost) }
