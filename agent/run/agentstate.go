package run

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// AgentState answers the queries that plugins make about the agent's own state rather
// than about a target. Queries for stored copies (mq.Store) are answered from the stores'
// manifests; those for holds, operator notes and earlier observations are answered from
// the ledger. Without a ledger or stores, the responses have no rows.
type AgentState struct {
	Ledger *ledger.Ledger // may be nil
	Stores map[string]store.Store
	// ReadsStore selects the stores whose copies are listed. Nil selects all.
	ReadsStore func(ctx context.Context, name string) bool
	// StateStore has the documents of tasks without a store. It may be nil.
	StateStore *store.Documents
	// Clock returns the time by which holds expire. The default is this machine's.
	Clock func(context.Context) (time.Time, error)
	// Label replaces the queue manager's name of a query as the key of the ledger. It is
	// set only for a target whose label differs from that name.
	Label string
	// ReportsClock adds the time of Clock to the history, so that a recovery window does not depend on
	// the target's clock.
	ReportsClock bool
	// SameLog returns the other targets with the same log, whose holds, notes and history count too.
	// Its argument reads the target. It may be nil.
	SameLog func(context.Context, mq.Querier) []string

	target mq.Querier // reads the sidecar file and the QMID; may be nil
	live   mq.Querier // likewise, without remembering a response
}

// With implements [connect.AgentState]. It reads the sidecar file once, for all the
// queries of one observation.
func (s AgentState) With(target mq.Querier) mq.Querier {
	s.target = querycache.Once(target)
	s.live = target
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
		from, isRange := strings.CutPrefix(q.Text, agentstate.ManifestsFrom)
		var missingStoreErr error
		for _, name := range slices.Sorted(maps.Keys(s.Stores)) {
			if s.ReadsStore != nil && !s.ReadsStore(ctx, name) {
				continue
			}
			backend := s.Stores[name]
			if catalog, ok := backend.(store.Catalog); ok && isRange {
				backend = catalog.From(strings.ToUpper(from))
			}
			stores = append(stores, backend)
			missingStoreErr = errors.Join(missingStoreErr, s.CheckStore(ctx, name, target))
		}
		body, err := store.ManifestsResponse(ctx, stores, q.QueueManager)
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
	isAboutLog := agentstate.IsAboutLog(q)
	var sameLog []string
	if isAboutLog && s.SameLog != nil && s.target != nil {
		sameLog = s.SameLog(ctx, s.target)
	}
	switch {
	case q.Language == mq.Hold: // this query alone reports an unreadable file, which blocks deletion
		if err == nil {
			sidecar, err = s.Ledger.Merge(ctx, target.Name, sidecar, sameLog...)
		}
		if err != nil {
			return mq.Response{}, err
		}
		return s.holdsResponse(ctx, sidecar.Holds)
	case q.Language == mq.Note && len(sidecar.Notes)+len(sidecar.Ended)+len(sameLog) > 0:
		merged, err := s.Ledger.Merge(ctx, target.Name, sidecar, sameLog...)
		if err != nil {
			return mq.Response{}, err
		}
		return ledger.NotesResponse(merged.Notes), nil
	}

	q.QueueManager = target.Name
	if q.Language == mq.History && (s.Ledger != nil || sidecar.Lineage != "" || s.ReportsClock) { // a restore uses it even if the ledger fails
		now, err := s.reportedTime(ctx, isAboutLog)
		if err != nil {
			return mq.Response{}, err
		}
		if isAboutLog {
			sidecar.Stamp = s.confirmStamp(ctx, target, sidecar.Stamp, sameLog)
		}
		return s.Ledger.HistoryResponse(ctx, q, sidecar, now, sameLog...)
	}
	if s.Ledger == nil {
		return mq.Response{}, nil
	}
	return s.Ledger.Query(ctx, q)
}

// confirmStamp returns the stamp of the sidecar file only if that file is older than the last one which the
// ledger has written. It reads such a file again, because a command may have replaced it during this observation.
func (s AgentState) confirmStamp(ctx context.Context, target mq.Target, stamp ledger.Stamp, sameLog []string) ledger.Stamp {
	written, err := s.Ledger.WrittenAfter(ctx, stamp, append([]string{target.Name}, sameLog...)...)
	if err != nil || written.IsZero() {
		return ledger.Stamp{}
	}
	again, err := operation.ReadSidecar(ctx, s.live, target.Manager)
	if err != nil || !again.Stamp.IsOlderThan(written) {
		return ledger.Stamp{}
	}
	return again.Stamp
}

// sharedResponsesKey is the context key of a querier with the responses that a plan already has.
type sharedResponsesKey struct{}

// documentResponse answers the query of [observe.ReadDocument].
func (s AgentState) documentResponse(ctx context.Context, q mq.Query, target mq.Target) (mq.Response, error) {
	if s.target == nil {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	name, storeName, _ := strings.Cut(strings.TrimPrefix(q.Text, observe.DocumentQuery), " ")
	env := operation.Env{Ledger: s.Ledger, Backends: s.Stores, StateStore: s.StateStore}
	querier := s.target
	if shared, ok := ctx.Value(sharedResponsesKey{}).(mq.Querier); ok {
		querier = shared
	}
	body, err := env.ReadDocument(ctx, querier, operation.Document{Target: target, Store: storeName, Name: name})
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
	}
	return mq.Response{Body: body}, nil
}

// holdsResponse answers a HOLD query with those of the holds that have not expired.
func (s AgentState) holdsResponse(ctx context.Context, holds []ledger.Hold) (mq.Response, error) {
	if len(holds) == 0 {
		return ledger.HoldsResponse(nil), nil
	}
	now, err := s.now(ctx)
	if err != nil {
		return mq.Response{}, err
	}
	return ledger.HoldsResponse(ledger.Unexpired(holds, now)), nil
}

// reportedTime returns the time to add to a history, or the zero time.
func (s AgentState) reportedTime(ctx context.Context, isAboutLog bool) (time.Time, error) {
	if !isAboutLog || !s.ReportsClock {
		return time.Time{}, nil
	}
	return s.now(ctx)
}

func (s AgentState) now(ctx context.Context) (time.Time, error) {
	if s.Clock == nil {
		return time.Now(), nil
	}
	return s.Clock(ctx)
}

// CheckStore returns an error if the ledger shows that segments or documents of the target
// were saved in the named store, but their directory is gone.
func (s AgentState) CheckStore(ctx context.Context, name string, target mq.Target) error {
	return operation.CheckStore(ctx, s.Ledger, s.Stores, name, target)
}
