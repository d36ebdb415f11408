package connect

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
)

// AgentState answers the queries about data that the agent keeps itself and that a target
// does not know: the copies in stores, holds, notes and earlier runs. Plugins request it
// with the same kind of query as they send to a target.
type AgentState interface {
	// With returns a querier that also uses the sidecar file, which it reads from target.
	With(target mq.Querier) mq.Querier
}

// WithAgentState returns a dialer whose readers send queries about agent state to state,
// and all other queries to the target.
func WithAgentState(dialer Dialer, state AgentState) Dialer {
	return agentStateDialer{dialer, state}
}

// MergeAgentState returns a dialer for a target that reports agent state itself, as a
// transcript (a file of recorded responses) may. Its readers add the holds and notes from
// state to the target's, so that an old transcript cannot hide a new hold. This is safe
// because an additional hold or note can only cause more segments to be kept.
func MergeAgentState(dialer Dialer, state mq.Querier) Dialer {
	return mergingDialer{dialer, state}
}

// HasAgentState reports whether the target's dialer was wrapped by
// [WithAgentState] or [MergeAgentState].
func (g Gate) HasAgentState(target mq.Target) bool {
	switch g.dialers[target.Name].(type) {
	case agentStateDialer, mergingDialer:
		return true
	}
	return false
}

type agentStateDialer struct {
	Dialer
	state AgentState
}

func (d agentStateDialer) Reader(ctx context.Context) (Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return agentStateReader{reader, d.state.With(reader)}, nil
}

type agentStateReader struct {
	Reader
	state mq.Querier
}

func (r agentStateReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() || q.Language == mq.Sidecar {
		return r.state.Query(ctx, q)
	}
	return r.Reader.Query(ctx, q)
}

type mergingDialer struct {
	Dialer
	state mq.Querier
}

func (d mergingDialer) Reader(ctx context.Context) (Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return mergingReader{reader, d.state}, nil
}

type mergingReader struct {
	Reader
	state mq.Querier
}

func (r mergingReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	sources := []mq.Querier{r.Reader, r.state}
	switch q.Language {
	case mq.Hold:
		return merge(ctx, q, sources, agentstate.DecodeHolds, agentstate.EncodeHolds)
	case mq.Note:
		return merge(ctx, q, sources, agentstate.DecodeNotes, agentstate.EncodeNotes)
	case mq.History:
		return r.history(ctx, q)
	}
	return r.Reader.Query(ctx, q)
}

// history adds the agent's backup points to the target's history, unless that has its own. A
// collector cannot record them, and without them a recovery window would keep the log for ever.
// It adds the prefixes of the other targets in the same way.
func (r mergingReader) history(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := r.Reader.Query(ctx, q)
	switch {
	case err != nil:
		return response, err
	case q.Text == agentstate.SegmentsQuery:
		q.Text = agentstate.BackupPointsQuery
	case q.Text != agentstate.BackupPointsQuery && q.Text != agentstate.OtherPrefixesQuery:
		return response, nil
	}
	local, err := r.state.Query(ctx, q)
	if err != nil {
		return mq.Response{}, err
	}
	response.Body = agentstate.WithBackupPoints(response.Body, local.Body)
	return response, nil
}

// merge returns the holds or notes of all sources. It fails if one response is unreadable,
// because the others would be incomplete. It drops duplicates, which occur when the
// transcript was recorded from this agent's ledger.
func merge[T comparable](ctx context.Context, q mq.Query, sources []mq.Querier,
	decode func(on string, body []byte) ([]T, []error), encode func([]T) []byte,
) (mq.Response, error) {
	var merged []T
	for _, source := range sources {
		response, err := source.Query(ctx, q)
		if err != nil && !errors.As(err, new(*mq.NoResponseError)) {
			return response, err
		}
		entries, problems := decode(q.QueueManager, response.Body)
		if len(problems) > 0 {
			return mq.Response{}, problems[0]
		}
		for _, entry := range entries {
			if !slices.Contains(merged, entry) {
				merged = append(merged, entry)
			}
		}
	}
	return mq.Response{Body: encode(merged)}, nil
}
