package run

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// ApplyTask names the lease that every writer holds on a target in addition to its task's
// lease, so that only one task changes a target at a time.
const ApplyTask = "apply"

// DefaultLeaseDuration is how long a lease lasts without renewal. A lease is renewed four
// times in that period.
const DefaultLeaseDuration = 2 * time.Minute

// Lease is a ledger lease that is renewed in the background.
type Lease struct {
	*ledger.Lease
	lost         chan struct{} // closed when the lease is lost
	StopRenewing func()        // lets the lease expire
}

// AcquireLease takes a lease and renews it until it is released.
func (r *runner) AcquireLease(ctx context.Context, f ledger.Firing) (*Lease, error) {
	f.Run, f.By, f.For = r.ID, r.By, r.Lease
	lease, err := r.Ledger.Claim(ctx, f)
	if err != nil {
		return nil, err
	}
	c := &Lease{Lease: lease, lost: make(chan struct{})}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { r.renew(context.WithoutCancel(ctx), c, done) })
	c.StopRenewing = sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
	return c, nil
}

// Context returns a context that is also canceled when the lease is lost.
func (c *Lease) Context(ctx context.Context) (leaseCtx context.Context, stop func()) {
	leaseCtx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-c.lost:
			cancel(ledger.ErrLeaseLost)
		case <-leaseCtx.Done():
		}
	}()
	return leaseCtx, func() { cancel(nil) }
}

// renew renews the lease until done is closed. If the ledger is busy, it keeps trying for
// as long as the lease lasts.
func (r *runner) renew(ctx context.Context, c *Lease, done <-chan struct{}) {
	ticker := time.NewTicker(r.Lease / 4)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		err := c.Renew(ctx)
		if err == nil {
			continue
		}
		r.Log.Warn("cannot renew the lease", "err", err)
		if errors.Is(err, ledger.ErrLeaseLost) || c.Left() <= 0 {
			close(c.lost)
			return
		}
	}
}

// ReleaseLease releases a lease and records the outcome. After an interruption, the same
// scheduled run can be claimed again. A lost lease is left alone, because another process
// may hold it.
func (r *runner) ReleaseLease(ctx context.Context, c *Lease, outcome string) {
	c.StopRenewing()
	release := c.Release
	if outcome == Interrupted {
		release = c.Abandon
	}
	if err := release(context.WithoutCancel(ctx), outcome); err != nil && !errors.Is(err, ledger.ErrLeaseLost) {
		r.Log.Warn("cannot release the lease; it will expire", "err", err)
	}
}

// IsLeaseLost reports whether ctx was canceled because its lease was lost.
func IsLeaseLost(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ledger.ErrLeaseLost) }
