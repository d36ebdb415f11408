package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
)

// LedgerFindings returns why the ledger cannot be trusted for a target: it may lack the
// site's holds, notes and history. It checks only targets whose state the agent itself
// keeps.
func (r *runner) LedgerFindings(ctx context.Context, j job) ([]finding.Finding, error) {
	if !r.Gate.Hosted(j.target) {
		return nil, nil
	}
	if r.Ledger != nil {
		err := r.verifyLedger(ctx)
		if errors.As(err, new(*ledger.Broken)) {
			return []finding.Finding{finding.New(finding.LedgerBroken, "%s: %v", j.target.Name, err)}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	unknown, err := Strangers(ctx, r.Ledger, r.Keepers, j.target.Name)
	if err != nil || len(unknown) == 0 {
		return nil, err
	}
	return []finding.Finding{finding.New(finding.LedgerEmpty,
		"%s: a store has %ss of this target that were archived by %s", j.target.Name, j.target.Platform.Piece(), describeUnknownRuns(unknown))}, nil
}

// verifyLedger verifies the ledger once per run. A dry run verifies only the hash
// chain, which covers the holds and notes that its report depends on.
func (r *runner) verifyLedger(ctx context.Context) error {
	v := &r.verification
	v.Lock()
	defer v.Unlock()
	if !v.done {
		verify := r.Ledger.VerifyChain
		if r.Gate.Mode() == connect.Apply {
			verify = r.Ledger.Verify
		}
		_, v.err = verify(ctx)
		v.done = ctx.Err() == nil // another task may still have time
	}
	return v.err
}

// checkConfig returns a *StopError if the configuration on disk differs from the one that
// this run uses.
func (a *applier) checkConfig() error {
	if a.ConfigChanged != nil && a.ConfigChanged() {
		return stopErrorf(finding.ConfigChanged, "%s: the configuration files have changed since mqhk started; all actions are blocked until it is restarted", a.job.target.Name)
	}
	return nil
}

func describeUnknownRuns(runs []string) string {
	if len(runs) == 1 {
		return "a run that is not in the ledger, " + runs[0]
	}
	return fmt.Sprintf("%d runs that are not in the ledger, including %s", len(runs), runs[0])
}

// UnknownRuns returns the runs that archived segments of a queue manager (of any, if
// empty) and are not in the ledger, except those from before an operator accepted the
// ledger. With a nil ledger, all runs are unknown. An unreadable store is skipped: the
// STORE query fails for it, which blocks deletion.
func Strangers(ctx context.Context, l *ledger.Ledger, backends map[string]store.Store, queueManager string) ([]string, error) {
	saved, err := archivingRuns(ctx, backends, queueManager)
	if err != nil || len(saved) == 0 {
		return nil, err
	}
	var accepted time.Time
	if l != nil {
		if accepted, err = l.Accepted(ctx); err != nil {
			return nil, err
		}
	}
	var unknown []string
	for _, run := range slices.Sorted(maps.Keys(saved)) {
		known := saved[run].Before(accepted)
		if l != nil && !known {
			if known, err = l.Begun(ctx, run); err != nil {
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
	saved := make(map[string]time.Time)
	for name, backend := range backends {
		catalogue, ok := backend.(store.Catalogue)
		if !ok {
			continue
		}
		for entry, err := range catalogue.Entries(ctx, queueManager) {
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
			if entry.Manifest.Made.After(saved[run]) {
				saved[run] = entry.Manifest.Made
			}
		}
	}
	return saved, nil
}
