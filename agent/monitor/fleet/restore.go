package fleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
)

// Restore says which recovery needs log that is only in a store.
type Restore struct {
	For monitor.RestoreFor `json:"for"`
	// StartRecreates is set if the next start must re-create a damaged object, which is a media recovery.
	StartRecreates bool      `json:"start_recreates,omitempty"`
	Observed       time.Time `json:"observed"` // by a run; a later restore or checkpoint shows at the next run
}

// neededRestore returns what the newest run of any task has seen, or nil if no recovery needs a store.
func (f *Fleet) neededRestore(t *Target, manager string) *Restore {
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
	isRecreatedAtStart := func(f Finding) bool {
		return f.Code == finding.ObjectDamaged && (f.Object == manager || f.Object == objectCatalog)
	}
	return &Restore{For: newest.restoreFor, StartRecreates: slices.ContainsFunc(t.Findings, isRecreatedAtStart), Observed: newest.evidenceAt}
}

// AffectsRestart reports whether the next start needs the restore, or may need it. r may be nil.
func (r *Restore) AffectsRestart() bool {
	return r != nil && (r.For == monitor.RestoreForRestart || r.StartRecreates)
}

// objectCatalog is the object that lists all others.
const objectCatalog = "QMQMOBJCAT"

// RestoreSummary says in a few words which recovery needs a restore. It is empty if there is nothing to explain.
func (t *Target) RestoreSummary() string {
	switch {
	case t.Restore != nil && t.Restore.For == monitor.RestoreForRestart:
		return "a restart would fail without a restore"
	case t.Restore.AffectsRestart():
		return "a restart must re-create a damaged object, and can fail without a restore"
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
	selection := "--for " + string(t.Restore.For)
	if t.Restore.For == monitor.RestoreForRestart && t.Restore.StartRecreates {
		selection = "--needed"
	}
	return fmt.Sprintf("%s (as of %s); before that recovery, run `mqhk archive restore %s %s`",
		t.RestoreSummary(), monitor.FormatTime(t.Restore.Observed), t.Name, selection)
}
