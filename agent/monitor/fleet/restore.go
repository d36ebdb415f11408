package fleet

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
)

// Restore says which recovery needs log that is only in a store.
type Restore struct {
	For      monitor.RestoreFor `json:"for"`
	Observed time.Time          `json:"observed"` // by a run; a later restore or checkpoint shows at the next run
}

// neededRestore returns what the newest run of any task has seen, or nil if no recovery needs a store.
func (f *Fleet) neededRestore(t *Target) *Restore {
	if t.Recoverability == monitor.NotAssessed || t.Recoverability == monitor.NotRecoverable {
		return nil
	}
	newest := &Run{}
	for _, runs := range f.runsByTask[t.Name] {
		for _, r := range runs.latest {
			if r.knowsRestoreFor && r.Compare(newest) > 0 {
				newest = r
			}
		}
	}
	if newest.restoreFor == "" {
		return nil
	}
	return &Restore{For: newest.restoreFor, Observed: newest.evidenceAt}
}

// RestoreSummary says in a few words which recovery needs a restore. It is empty if there is nothing to explain.
func (t *Target) RestoreSummary() string {
	switch {
	case t.Restore != nil && t.Restore.For == monitor.RestoreForRestart:
		return "a restart would fail without a restore"
	case t.Restore != nil:
		return "only a damaged object needs a restore"
	case t.Recoverability == monitor.RecoverableAfterRestore: // the answer of a dry run
		return "no recovery needs a restore until an apply has moved log to the store"
	}
	return ""
}

// RestoreText is like RestoreSummary, with the time of the evidence and the command.
func (t *Target) RestoreText() string {
	if t.Restore == nil {
		return t.RestoreSummary()
	}
	return fmt.Sprintf("%s (as of %s); before that recovery, run `mqhk archive restore %s --for %s`",
		t.RestoreSummary(), monitor.FormatTime(t.Restore.Observed), t.Name, t.Restore.For)
}
