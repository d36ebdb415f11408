package run

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file holds the observe stage: the queries about the agent's own state, the cache
// of responses, and the snapshots, which are the agent's own observations of a log.
//
// It also handles reverted logs. A log is reverted if it has gone back to an older state,
// for example because the queue manager was restored from a backup. The first apply that
// finds this stops, and records the new state so that the next run can proceed. A dry run
// only reports it, because it may have reached a replica by mistake.

// AgentState answers the queries that plugins make about the agent's own state rather
// than about a target. Queries for stored copies (mq.Store) are answered from the stores'
// manifests; those for holds, operator notes and earlier observations are answered from
// the ledger. Without a ledger or stores, the responses have no rows.
type AgentState struct {
	Ledger *ledger.Ledger // may be nil
	Stores map[string]store.Store
	// StateStore has the documents of tasks without a store. It may be nil.
	StateStore *store.Documents
	// Clock returns the time by which holds expire. The default is this machine's.
	Clock func(context.Context) (time.Time, error)
	// Label replaces the queue manager's name of a query as the key of the ledger. It is
	// set only for a target whose label differs from that name.
	Label string

	target mq.Querier // reads the sidecar file and the QMID; may be nil
}

// With implements [connect.AgentState]. It reads the sidecar file once, for all the
// queries of one observation.
func (s AgentState) With(target mq.Querier) mq.Querier {
	s.target = querycache.Once(target)
	return s
}

// Query answers a query about the agent's state. For any other query it returns
// [mq.NoResponseError].
func (s AgentState) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	target := mq.Target{Name: cmp.Or(s.Label, q.QueueManager), Manager: q.QueueManager}
	switch {
	case q.Language == mq.Store && strings.HasPrefix(q.Text, observe.DocumentQuery):
		return s.documentResponse(ctx, q, target)
	case q.Language == mq.Store:
		stores := make([]store.Store, 0, len(s.Stores))
		from, isRange := strings.CutPrefix(q.Text, observe.ManifestsFrom)
		var missingStoreErr error
		for _, name := range slices.Sorted(maps.Keys(s.Stores)) {
			backend := s.Stores[name]
			if catalog, ok := backend.(store.Catalog); ok && isRange {
				backend = catalog.From(strings.ToUpper(from))
			}
			stores = append(stores, backend)
			missingStoreErr = errors.Join(missingStoreErr, s.CheckStore(ctx, name, target))
		}
		body, err := store.ManifestsCSV(ctx, stores, q.QueueManager)
		if err := errors.Join(missingStoreErr, err); err != nil {
			return mq.Response{Body: body}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
		}
		return mq.Response{Body: body}, nil
	case q.Language == mq.Sidecar && s.target != nil:
		return s.target.Query(ctx, q)
	case !q.Language.ServedByAgent():
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}

	sidecar, err := operation.ReadSidecar(ctx, s, q.QueueManager)
	switch {
	case q.Language == mq.Hold: // this query alone reports an unreadable file, which blocks deletion
		if err == nil {
			sidecar, err = s.Ledger.Merge(ctx, target.Name, sidecar)
		}
		if err != nil {
			return mq.Response{}, err
		}
		return s.holdsResponse(ctx, sidecar.Holds)
	case q.Language == mq.Note && len(sidecar.Notes)+len(sidecar.Ended) > 0:
		if sidecar, err = s.Ledger.Merge(ctx, target.Name, sidecar); err != nil {
			return mq.Response{}, err
		}
		return ledger.NotesResponse(sidecar.Notes)
	}

	var response mq.Response
	var ledgerErr error
	if s.Ledger != nil {
		q.QueueManager = target.Name
		response, ledgerErr = s.Ledger.Query(ctx, q)
	}
	if q.Language == mq.History && sidecar.Lineage != "" { // a restore uses it even if the ledger fails
		response, err = sidecar.AddToHistory(response.Body)
		return response, errors.Join(ledgerErr, err)
	}
	return response, ledgerErr
}

// documentResponse answers the query of [observe.ReadDocument].
func (s AgentState) documentResponse(ctx context.Context, q mq.Query, target mq.Target) (mq.Response, error) {
	if s.target == nil {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	name, storeName, _ := strings.Cut(strings.TrimPrefix(q.Text, observe.DocumentQuery), " ")
	env := operation.Env{Ledger: s.Ledger, Backends: s.Stores, StateStore: s.StateStore}
	body, err := env.ReadDocument(ctx, s.target, operation.Document{Target: target, Store: storeName, Name: name})
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
	}
	return mq.Response{Body: body}, nil
}

// holdsResponse answers a HOLD query with those of the holds that have not expired.
func (s AgentState) holdsResponse(ctx context.Context, holds []ledger.Hold) (mq.Response, error) {
	now := time.Now()
	if s.Clock != nil && len(holds) > 0 {
		var err error
		if now, err = s.Clock(ctx); err != nil {
			return mq.Response{}, err
		}
	}
	return ledger.HoldsResponse(ledger.Unexpired(holds, now))
}

// CheckStore returns an error if the ledger shows that segments or documents of the target
// were saved in the named store, but their directory is gone.
func (s AgentState) CheckStore(ctx context.Context, name string, target mq.Target) error {
	return operation.CheckStore(ctx, s.Ledger, s.Stores, name, target)
}

// targetState is the state that the tasks of one apply share on one target. It needs no
// lock, because those tasks run sequentially.
type targetState struct {
	responses *querycache.Cache // nil if none are cached
	started   time.Time         // the agent's time; see [operation.Env.AgentTime]
	copies    []store.Entry     // in the stores when the apply began
	needed    []store.Entry     // those of copies that the log needed at the latest plan
	extents   extentsOnDisk     // at the latest plan or read-back
	removals  removals
}

// queryCache returns a new cache for one task. Behind it is t.responses, which all tasks
// share, so a query that an earlier task has sent is answered from there. Other queries
// go to reader.
func (t *targetState) queryCache(reader mq.Querier) *querycache.Cache {
	if t.responses == nil {
		t.responses = querycache.New(reader)
	}
	t.responses.SetSource(reader) // each task opens its own reader, because an idle reader would keep a simulated estate locked
	return querycache.New(cachedQuerier{t.responses.View(), reader})
}

// invalidate drops the cached responses because the target may change.
func (t *targetState) invalidate() { t.responses = nil }

// cachedQuerier sends queries about the target through the cache. Queries about the
// agent's own state bypass the cache, because that state changes between tasks without
// any action on the target.
type cachedQuerier struct{ cached, direct mq.Querier }

func (c cachedQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() || q.Language == mq.Sidecar {
		return c.direct.Query(ctx, q)
	}
	return c.cached.Query(ctx, q)
}

const observeTimeout = 10 * time.Minute

// takeSnapshot observes the target again, independently of the plugin.
func (a *applier) takeSnapshot(ctx context.Context) (snapshot.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	if a.watch != nil { // if the snapshot shows a new hold, the run stops for that and not for a refusal by the guard
		defer a.watch.Check(ctx)
	}
	return a.Env().Snapshot(ctx, a.job.target, a.job.constraint().retention())
}

// recordSnapshot stores a snapshot in the ledger for later runs, unless this run records
// nothing or the platform keeps no history of its log (z/OS).
// A dry run does not record a reverted log, so the next apply detects it too.
func (r *runner) recordSnapshot(ctx context.Context, j job, snap snapshot.Snapshot) error {
	if !r.isRecorded || j.onZOS() || snap.Reverted && r.Gate.Mode() != connect.Apply {
		return nil
	}
	for _, inv := range snap.Inventories {
		if inv.Observed.IsZero() {
			continue
		}
		observation := ledger.NewObservation(inv)
		observation.Target, observation.Lineage, observation.Reverted = j.target.Name, snap.Lineage, snap.Reverted
		if err := r.Ledger.RecordObservation(context.WithoutCancel(ctx), observation); err != nil {
			return err
		}
	}
	return nil
}

// rememberReverted notes, for the rest of this apply, whether a task's snapshot shows the
// target's log as reverted. It returns true if this snapshot does not, but an earlier
// task's did.
//
// That happens because the earlier task has recorded the new state in the ledger, so
// later snapshots no longer look reverted. Nothing more may be done on the target in this
// run all the same.
func (r *runner) rememberReverted(target string, isReverted bool) bool {
	if r.Gate.Mode() != connect.Apply {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	revertedEarlier := r.reverted[target]
	r.reverted[target] = revertedEarlier || isReverted
	return revertedEarlier && !isReverted
}

// writeSidecar brings the file beside the log up to date. A failure does not block the
// plan, because deleting may free the space that the file needs.
func (a *applier) writeSidecar(ctx context.Context, snap snapshot.Snapshot, actions []sdk.Action) {
	if snap.NotLocal != "" || len(snap.Present) == 0 {
		return
	}
	update := func(s *ledger.Sidecar) {
		observation := ledger.NewObservation(snap.Inventories[0])
		observation.Lineage = snap.Lineage
		s.Observe(observation)
		if s.Lineage != "" && !slices.Contains(s.Runs, a.ID) && slices.ContainsFunc(actions, func(a sdk.Action) bool { return a.Kind == sdk.KindArchive }) {
			s.Runs = append(s.Runs, a.ID)
		}
	}
	if err := a.Env().WriteSidecar(ctx, a.job.target, update); err != nil && ctx.Err() == nil {
		a.record.Findings = append(slices.DeleteFunc(a.record.Findings, func(f finding.Finding) bool { return f.Code == finding.SidecarNotWritten }),
			finding.ForTarget(a.job.target.Name, finding.SidecarNotWritten, "%s", operation.NotShared(err)))
	}
}

// damageFinding reports extents that differ from their intact copies. Extents that were written
// again after a backup was restored can look the same, and their copies would break the log.
func (a *applier) damageFinding(extents ...string) finding.Finding {
	f := finding.ForTarget(a.job.target.Name, finding.SegmentDamaged, "the content of %s differs from the archived copy, so it is probably damaged", strings.Join(extents, " and "))
	return f.About(extents[0]).WithRemedy("If the log was restored from a backup or cold-started after the copy was made, the copy is outdated: "+
		"leave the log as it is, and record media images (rcdmqimg). Otherwise move each such extent out of the log directory, keep it, "+
		"and run `mqhk archive restore %s --needed`. See docs/will-not-start.md.", a.job.target.Name)
}

// checkLogContent compares extents on disk with their archived copies. It reports damaged
// extents. If the log has diverged from the copies, it starts a new timeline and stops the
// run; the next run archives the extents again.
func (a *applier) checkLogContent(ctx context.Context) error {
	snap := a.guard.snapshot
	difference := a.Env().CompareLog(ctx, a.writer, a.job.target, snap)
	differing := difference.Extents
	if len(differing) == 0 {
		return nil
	}
	if !difference.Diverged && len(differing) > 1 {
		return &StopError{a.damageFinding(differing...)}
	}
	if !difference.Diverged { // older extents can still be deleted
		a.record.Findings = slices.Insert(a.record.Findings, 0, a.damageFinding(differing...))
		return nil
	}
	snap.Reverted, snap.Lineage = true, snap.Forked
	a.rememberReverted(a.job.target.Name, true)
	if err := a.recordSnapshot(ctx, a.job, snap); err != nil {
		return err
	}
	a.writeSidecar(ctx, snap, nil)
	return stopErrorf(finding.RecoveryPointWentBack, "%s: the archived content of %s differs from the log: the queue manager was cold-started or restored from a backup, or a clone of it uses the store; the next run archives the extents again",
		a.job.target.Name, strings.Join(differing, " and "))
}
