package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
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

// Findings returns the reasons why the ledger may lack holds, operator notes or history
// for a target: either the ledger is damaged, or a store has copies made by runs that the
// ledger does not know, which suggests that the ledger was lost or replaced. It skips a
// target whose holds and notes do not come from the ledger, such as a transcript.
func (c *LedgerCheck) Findings(ctx context.Context, e Env, target mq.Target) ([]finding.Finding, error) {
	if !e.Gate.HasAgentState(target) {
		return nil, nil
	}
	if e.Ledger != nil {
		err := c.verify(ctx, e)
		if errors.As(err, new(*ledger.IntegrityError)) {
			return []finding.Finding{finding.New(finding.LedgerBroken, "%s: %v", target.Name, err)}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	unknown, err := UnknownRuns(ctx, e.Ledger, e.Backends, target.ManagerName())
	if err != nil || len(unknown) == 0 {
		return nil, err
	}
	return []finding.Finding{finding.New(finding.LedgerEmpty,
		"%s: a store has %ss of this target that were archived by %s", target.Name, target.Platform.SegmentNoun(), describeUnknownRuns(unknown))}, nil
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

func describeUnknownRuns(runs []string) string {
	if len(runs) == 1 {
		return "a run that is not in the ledger, " + runs[0]
	}
	return fmt.Sprintf("%d runs that are not in the ledger, including %s", len(runs), runs[0])
}

// UnknownRuns returns the IDs of the runs that made copies in the stores but are not in
// the ledger. It ignores runs whose last copy was made before an operator accepted the
// ledger as complete (see [ledger.Ledger.LastAccepted]). An empty queueManager selects
// all queue managers. With a nil ledger, all runs are unknown. An unreadable store is
// skipped, because the query for its copies fails and that already blocks deletion.
func UnknownRuns(ctx context.Context, l *ledger.Ledger, backends map[string]store.Store, queueManager string) ([]string, error) {
	lastCopyByRun, err := archivingRuns(ctx, backends, queueManager)
	if err != nil || len(lastCopyByRun) == 0 {
		return nil, err
	}
	var acceptedAt time.Time
	if l != nil {
		if acceptedAt, err = l.LastAccepted(ctx); err != nil {
			return nil, err
		}
	}
	var unknown []string
	for _, run := range slices.Sorted(maps.Keys(lastCopyByRun)) {
		known := lastCopyByRun[run].Before(acceptedAt)
		if l != nil && !known {
			if known, err = l.HasRun(ctx, run); err != nil {
				return nil, err
			}
		}
		if !known {
			unknown = append(unknown, run)
		}
	}
	return unknown, nil
}

// archivingRuns returns the runs that archived segments of a queue manager, with the time
// of each run's last copy.
func archivingRuns(ctx context.Context, backends map[string]store.Store, queueManager string) (map[string]time.Time, error) {
	lastCopyByRun := make(map[string]time.Time)
	for name, backend := range backends {
		catalog, ok := backend.(store.Catalog)
		if !ok {
			continue
		}
		for entry, err := range catalog.Entries(ctx, queueManager) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				continue
			}
			run := entry.Manifest.Run
			if run == "" {
				run = fmt.Sprintf("(unnamed, in store %s)", name)
			}
			if entry.Manifest.Created.After(lastCopyByRun[run]) {
				lastCopyByRun[run] = entry.Manifest.Created
			}
		}
	}
	return lastCopyByRun, nil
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
