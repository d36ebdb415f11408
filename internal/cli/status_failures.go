package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// statusFailure is an operation that failed and has not succeeded since.
type statusFailure struct {
	Target    string    `json:"target,omitempty"` // empty: not limited to one target
	Operation string    `json:"operation"`        // a command, or "POLICY/TASK apply"
	At        time.Time `json:"at"`
	Error     string    `json:"error"`
}

func (f statusFailure) String() string {
	return fmt.Sprintf("FAILED: %s at %s: %s", strings.TrimSpace(f.Target+" "+f.Operation),
		f.At.UTC().Format(time.RFC3339), strings.ReplaceAll(f.Error, "\n", "; "))
}

// unresolvedFailures returns the failures of the ledger itself, of applies and
// of archive commands on the targets. The ledger, which is in dir, may be nil.
func unresolvedFailures(ctx context.Context, l *ledger.Ledger, dir string, targets []statusTarget, maxAge time.Duration) ([]statusFailure, error) {
	failures := []statusFailure{}
	if l == nil {
		return failures, nil
	}
	if err := checkLedgerSpace(l, dir); err != nil {
		failures = append(failures, statusFailure{Operation: "ledger space check", At: time.Now(), Error: err.Error()})
	}
	if _, err := l.VerifyChain(ctx); err != nil {
		return append(failures, statusFailure{Operation: "history verify", At: time.Now(), Error: err.Error()}), ctx.Err()
	}
	for _, t := range targets {
		applies, err := failedApplies(ctx, l, t, maxAge)
		if err != nil {
			return nil, err
		}
		failures = append(failures, applies...)
	}
	alarms, err := l.Alarms(ctx)
	for _, a := range alarms {
		if a.Target == "" || slices.ContainsFunc(targets, func(t statusTarget) bool { return t.Name == a.Target }) {
			failures = append(failures, statusFailure{a.Target, a.Command, a.At, a.Error})
		}
	}
	return failures, err
}

// minLedgerSpace is the free space, in bytes, that an apply may need: SQLite's
// WAL grows to about 4 MiB, and a checkpoint then copies it into the database.
const minLedgerSpace = 8 << 20

// checkLedgerSpace returns an error if the ledger in dir has too little space.
// A run that fails for that reason cannot record its failure, even when there
// is still enough space to open the ledger.
func checkLedgerSpace(l *ledger.Ledger, dir string) error {
	size, free, err := fsys.DiskSpace(dir)
	if err == nil && size > 0 && free < minLedgerSpace { // some file systems report no size
		return fmt.Errorf("%s: the file system is full or nearly full (%d KiB free), so runs may fail without a record; free at least %d MiB",
			dir, free>>10, minLedgerSpace>>20)
	}
	if l.DiskFull() { // for example, a quota
		return ledger.ErrFull
	}
	return nil
}

// failedApplies returns the tasks whose latest finished apply on the target
// failed; a later dry run does not hide that. A task that is not scheduled in
// apply mode may never run again, so its failure expires after maxAge, if set.
func failedApplies(ctx context.Context, l *ledger.Ledger, target statusTarget, maxAge time.Duration) ([]statusFailure, error) {
	var failures []statusFailure
	seen := make(map[string]bool)
	for _, r := range target.runs {
		if r.Mode != string(policies.Apply) || r.Finished.IsZero() {
			continue
		}
		expired := maxAge > 0 && target.Moment.Sub(r.Started) > maxAge
		for i, t := range r.Targets {
			task := schedule.Name(t.Policy, t.Task)
			if t.Target != target.Name || seen[task] {
				continue
			}
			seen[task] = true
			scheduled := slices.ContainsFunc(target.Tasks, func(s statusTask) bool { return s.Task == task && s.Mode == string(policies.Apply) })
			if t.Good || expired && !scheduled {
				continue
			}
			record, err := l.Run(ctx, r.ID)
			if err != nil {
				return nil, err
			}
			if why := applyFailure(record.Targets[i]); why != "" {
				failures = append(failures, statusFailure{target.Name, task + " apply", r.Started, why + "; see mqhk history " + r.ID})
			}
		}
	}
	return failures, nil
}

// applyFailure describes why an apply failed, or returns "" if it did not.
func applyFailure(t record.Target) string {
	failed := slices.DeleteFunc(slices.Clone(t.Actions), func(a record.Action) bool {
		return a.Outcome != string(plugins.Failed) && a.Outcome != string(plugins.Unknown)
	})
	if t.Error != "" || len(failed) == 0 {
		return t.Error
	}
	return fmt.Sprintf("%d of %d actions failed, first %s %s: %s", len(failed), len(t.Actions), failed[0].Kind, failed[0].Object, failed[0].Evidence)
}
