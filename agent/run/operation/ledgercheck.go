package operation

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// verifiedFor is how long a [LedgerCheck] relies on a successful verification. It is short,
// because a run may wait for hours while the database is restored from a backup.
const verifiedFor = 5 * time.Second

// LedgerCheck checks whether the ledger can be trusted. Once it has found the ledger
// damaged, it does not verify it again, so use a new LedgerCheck for each operation. The
// zero value is ready to use.
type LedgerCheck struct {
	mu         sync.Mutex
	damage     error     // wraps a *ledger.IntegrityError
	verifiedAt time.Time // end of the last successful verification
}

// Findings returns a finding if the ledger is damaged, because it may then lack holds and
// notes. It skips a target whose holds and notes do not come from the ledger, such as a
// transcript.
func (c *LedgerCheck) Findings(ctx context.Context, e Env, target mq.Target) ([]finding.Finding, error) {
	if !e.Gate.HasAgentState(target) || e.Ledger == nil {
		return nil, nil
	}
	err := c.verify(ctx, e)
	if errors.As(err, new(*ledger.IntegrityError)) {
		return []finding.Finding{finding.New(finding.LedgerBroken, "%s: %v", target.Name, err)}, nil
	}
	return nil, err
}

// verify verifies the ledger. A dry run verifies only the hash chain, which covers the
// holds and notes that its report depends on.
func (c *LedgerCheck) verify(ctx context.Context, e Env) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damage != nil || time.Since(c.verifiedAt) < verifiedFor {
		return c.damage
	}
	err := e.Ledger.VerifyIncrementally(ctx, e.Gate.Mode() == connect.Apply)
	if err == nil {
		c.verifiedAt = time.Now()
	} else if errors.As(err, new(*ledger.IntegrityError)) {
		c.damage = err
	}
	return err
}

// CheckStore returns an error wrapping store.ErrMissing if the ledger shows that segments
// were archived to the named store and their directory is gone. The zero target
// selects all targets. A store that was never used need not exist.
func CheckStore(ctx context.Context, l *ledger.Ledger, backends map[string]store.Store, name string, target mq.Target) error {
	catalog, ok := backends[name].(store.Catalog)
	// There is nothing to check if the store cannot be inspected, there is no ledger, or
	// the queue manager's directory exists.
	if !ok || l == nil || target.Name != "" && catalog.CheckExists(ctx, target.ManagerName()) == nil {
		return nil
	}
	targets, err := l.ArchivedTargets(ctx, name, target.Name)
	for _, archived := range targets {
		err = cmp.Or(err, catalog.CheckExists(ctx, archived.ManagerName()))
	}
	return err
}
