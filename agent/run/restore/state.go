package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ErrPointsUnknown means that a restore cannot select the needed segments, because the
// recovery points are unknown.
var ErrPointsUnknown = errors.New("the recovery points are not available from the queue manager, the ledger or the stores; " +
	"find them in the queue manager's messages and name the segments to restore as FIRST..LAST")

// observe takes a snapshot of the target for a restore. A stopped queue manager may not
// report its recovery points. If the ledger does not have them either, observe uses the
// points recorded in the newest manifest (the metadata file of a stored copy). These
// points may be out of date, but points only move forward, so they still cover every
// segment that a recovery reads.
func (r *restorer) observe(ctx context.Context) (snap snapshot.Snapshot, err error) {
	err = r.Observe(ctx, r.Target, func(cache *querycache.Cache) (err error) {
		snap, err = snapshot.Take(ctx, restoreQuerier{Querier: cache.View()}, r.Target, platform.Retention{})
		if err == nil && !r.hasRecoveryPoints(snap) && !wentBack(snap) {
			snap, err = snapshot.Take(ctx, restoreQuerier{cache.View(), r.manifestHistory(ctx, snap)}, r.Target, platform.Retention{})
		}
		snap.ReadStartTime(ctx, cache.View(), r.Target)
		return err
	})
	return snap, err
}

// wentBack reports whether the log is older than the recovery points that the ledger has.
// Those in the manifests do not apply to it either.
func wentBack(snap snapshot.Snapshot) bool {
	return slices.ContainsFunc(snap.Inventories[0].Findings, func(f finding.Finding) bool { return f.Code == finding.RecoveryPointWentBack })
}

// hasRecoveryPoints reports whether it is known where the requested recoveries start.
func (r *restorer) hasRecoveryPoints(snap snapshot.Snapshot) bool {
	return snap.Inventories[0].HasRecoveryPoints() || snap.Inventories[0].Requires(r.For)
}

// checkLogListed returns an error if the segments on the system could not be listed. No segment
// is then known to be missing, which must not be reported as "nothing to restore". If the list
// is merely empty, the inventory has the required segments as absent ones.
func (r *restorer) checkLogListed(snap snapshot.Snapshot) error {
	inv := snap.Inventories[0]
	if len(inv.Segments) > 0 {
		return nil
	}
	var reasons []string
	for _, f := range inv.Findings {
		if f.Code == finding.NoResponse || f.Code == finding.ResponseInvalid || f.Code == finding.ListIncomplete {
			reasons = append(reasons, f.Message)
		}
	}
	return fmt.Errorf("nothing is restored on %s: its log could not be listed, so the missing segments are unknown: %s; correct this and restore again",
		r.Target, cmp.Or(strings.Join(reasons, "; "), snap.IncompleteReason()))
}

// manifestHistory returns the recovery points in the newest manifest of this log, formatted
// as the response to a HISTORY query (see docs/reference/transcript.md). The ledger normally
// answers that query.
func (r *restorer) manifestHistory(ctx context.Context, snap snapshot.Snapshot) []byte {
	var newest store.Manifest
	for _, e := range r.StoredCopies(ctx, r.Target) {
		if snap.MayBeOfLog(e.Copy) && e.Manifest.Created.After(newest.Created) {
			newest = e.Manifest
		}
	}
	history := []agentstate.Observation{{Kind: agentstate.LineageKind, Lineage: snap.Lineage}}
	for _, point := range newest.RecoveryPoints {
		history = append(history, agentstate.Observation{At: newest.Created, Kind: point.Kind, Segment: point.Segment, Lineage: snap.Lineage})
	}
	return agentstate.EncodeHistory(slices.Values(history))
}

// restoreQuerier wraps a querier so that it tolerates a damaged store or ledger. If some
// manifests are unreadable, it returns the readable ones without an error. A plan must
// not rely on such a store, but a restore uses whatever copies remain.
type restoreQuerier struct {
	mq.Querier
	history []byte // if set, it replaces the ledger's history
}

func (r restoreQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := r.Querier.Query(ctx, q)
	switch {
	case q.Language == mq.Store && errors.As(err, new(*mq.QueryError)):
		return response, nil
	case q.Language == mq.History && r.history != nil:
		return mq.Response{Body: r.history}, nil
	case q.Language == mq.History: // a restore does not depend on the ledger
		return response, nil
	}
	return response, err
}

// checkStoresExist returns an error if a store that may have the target's copies is
// missing, for example because it is not mounted. The ledger shows which stores were
// used; without a ledger, every store is expected to exist.
func (r *restorer) checkStoresExist(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(r.Backends)) {
		catalog, ok := r.Backends[name].(store.Catalog)
		if !ok || r.Store != "" && r.Store != name {
			continue
		}
		err := operation.CheckStore(ctx, r.Ledger, r.Backends, name, r.Target)
		if r.Ledger == nil {
			err = catalog.CheckExists(ctx, "") // for any queue manager
		}
		if errors.Is(err, store.ErrMissing) {
			return err
		}
	}
	return nil
}

// notSearched returns why a store that may have the target's copies is not searched, or
// nil. An operator who is told that no copy exists may give up the data.
func (r *restorer) notSearched(ctx context.Context) error {
	if r.OmittedStore != nil {
		return fmt.Errorf("not all stores were searched: %w", r.OmittedStore)
	}
	if len(r.Backends) == 0 {
		return errors.New("no store is configured; if there should be one, check --config")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Backends)) {
		catalog, ok := r.Backends[name].(store.Catalog)
		if !ok {
			return fmt.Errorf("store %q was not searched, because it is external; look in your own backups", name)
		}
		if r.Store != "" && r.Store != name {
			return fmt.Errorf("store %q was not searched; omit --store", name)
		}
		if err := catalog.CheckExists(ctx, ""); errors.Is(err, store.ErrEmpty) { // the copies may be under another prefix
			return err
		}
	}
	return nil
}

// withCause appends cause to err, unless it is nil.
func withCause(err, cause error) error {
	if cause == nil {
		return err
	}
	return fmt.Errorf("%w; %s", err, cause.Error())
}

// Task is stored in the ledger as both the task name and the mode of a restore.
const Task = operation.RestoreTask

// copyObjectKind is the Kind of the objects in a restore's record. Each object is a
// stored copy that may be restored, and its Owner is the name of the store.
const copyObjectKind = "copy"

// newRecord returns the ledger record of a restore that is about to start. It has an
// object for each stored copy of the wanted segments, and an action for each element of
// results.
func (r *restorer) newRecord(wanted []storedSegment, results []Result) record.Record {
	rec := r.NewRecord(r.Target, Task)
	t := &rec.Targets[0]
	for _, seg := range wanted {
		for _, c := range seg.copies {
			t.Objects = append(t.Objects, record.Object{
				Kind: copyObjectKind, Name: seg.id().String(), Owner: c.Store, Verdict: "restore", Reason: "requested by " + r.Owner(),
				Attributes: map[string]string{"opened": c.Opened, "closed": c.Closed, "sha256": c.SHA256},
			})
		}
	}
	for i, result := range results {
		action := record.Action{
			ID: fmt.Sprintf("restore-%d", i+1), Kind: sdk.KindCommand, Object: result.Name(), QueueManager: result.Segment.QueueManager,
			DependsOn: []string{}, Reason: "requested by " + r.Owner(), Outcome: result.State, Evidence: result.Evidence,
		}
		// On IBM i the statements create a save file, restore from it, and delete it.
		if len(result.Statements) > 1 {
			action.Language = "CL"
			action.Prepare = result.Statements[:1]
			action.Command = result.Statements[1]
		}
		t.Actions = append(t.Actions, action)
	}
	return rec
}

func actionResults(results []Result) []sdk.Result {
	list := make([]sdk.Result, len(results))
	for i, result := range results {
		list[i] = sdk.Result{State: result.State, Evidence: result.Evidence}
	}
	return list
}

// cleanUpInterrupted closes the records of earlier restores that crashed, and deletes
// their temporary files, which would block this restore. The caller must hold the
// target's lease, which guarantees that none of those restores is still running.
func (r *restorer) cleanUpInterrupted(ctx context.Context, writer connect.Writer) error {
	runs, err := r.Ledger.Runs(ctx, ledger.Filter{Target: r.Target.Name, Task: Task, Outcome: record.Unfinished})
	if err != nil {
		return err
	}
	for _, run := range runs {
		rec, err := r.Ledger.Run(ctx, run.ID)
		if err != nil {
			return err
		}
		if err := r.cleanUpRun(ctx, writer, rec); err != nil {
			return err
		}
	}
	return nil
}

// cleanUpRun deletes the temporary files of one interrupted restore and closes its
// record. It deletes only files whose names mqhk derives from the segments in the record.
func (r *restorer) cleanUpRun(ctx context.Context, writer connect.Writer, rec record.Record) error {
	for i := range rec.Targets {
		t := &rec.Targets[i]
		for _, o := range t.Objects {
			library, name, qualified := strings.Cut(o.Name, "/")
			if !qualified {
				library = ""
				name = o.Name
			}
			settings, configured := r.Stores[o.Owner]
			if o.Kind != copyObjectKind || !configured {
				continue
			}
			id := recovery.SegmentID{QueueManager: r.Target.ManagerName(), Library: library, Name: name}
			if err := writer.Discard(ctx, id, settings); err != nil {
				r.warnings.Add("cannot delete a temporary file of an interrupted restore", rec.Run.ID, err, "run", rec.Run.ID, "segment", o.Name)
			}
		}
		for k := range t.Actions {
			if a := &t.Actions[k]; a.Outcome == sdk.Planned {
				a.Outcome = sdk.Unknown
				a.Evidence = "the restore was interrupted; check the list of segments to see whether it exists"
			}
		}
	}
	rec.Run.Outcome = record.Interrupted
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	return r.Ledger.FinishRun(context.WithoutCancel(ctx), rec)
}
