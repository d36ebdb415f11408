// Package simconn is the transport to the systems of an estate, which is a directory of
// simulated systems.
package simconn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Transport reaches one queue manager or queue-sharing group in an estate.
type Transport struct {
	shared *sharedEstate
	target string
	user   string // IBM i user profile; empty for QMQM, which has all authorities
}

var (
	_ connect.CLTransport     = Transport{}
	_ connect.SubmitTransport = Transport{}
	_ connect.HostTransport   = Transport{}
)

// Transport returns the transport to the named target of the estate in dir. It
// opens nothing.
func (e *Estates) Transport(dir, target string) Transport {
	return Transport{shared: e.shared(dir), target: target}
}

// WithUser returns a transport that acts with the authorities of a user profile.
func (t Transport) WithUser(profile string) connect.CLTransport {
	t.user = profile
	return t
}

// Now returns the estate's time. A fault that sets a system's clock does not change it.
func (t Transport) Now(ctx context.Context) (time.Time, error) {
	if t.shared.writableSessions.Load() == 0 {
		return sim.ReadTime(t.shared.dir) // a hold must not wait for an apply that has the estate open
	}
	s, err := t.shared.openRead(ctx)
	if err != nil {
		return time.Time{}, err
	}
	return submitter{session: s}.Now(), s.Close() //nolint:contextcheck // Close must release the estate after cancellation too
}

// ReadTime returns the time of the estate in dir as last saved, without opening the estate.
func ReadTime(dir string) (time.Time, error) { return sim.ReadTime(dir) }

// Neighbors returns the names of the queue managers on the target's system.
func (t Transport) Neighbors(ctx context.Context) ([]string, error) {
	s, err := t.shared.openRead(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	err = s.lock(ctx)
	if err == nil {
		names = s.estate.Neighbors(t.target)
		s.unlock()
	}
	return names, errors.Join(err, s.Close()) //nolint:contextcheck // Close must release the estate after cancellation too
}

// Reader opens the estate for queries.
func (t Transport) Reader(ctx context.Context) (connect.Reader, error) {
	s, err := t.shared.openRead(ctx)
	if err != nil {
		return nil, err
	}
	return reader{s, t.user}, nil
}

type reader struct {
	*session
	user string
}

// Query queries the simulated system. Queries about the agent's own state, such as holds
// and notes, get an empty response; see [connect.WithAgentState].
func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if err := intercept(ctx, q.Text); err != nil {
		return mq.Response{}, err
	}
	if err := r.commandLock.Acquire(ctx, 1); err != nil {
		return mq.Response{}, err
	}
	defer r.unlock()
	if m, err := r.estate.IBMiManager(q.QueueManager); err == nil && connect.IsDirectoryQuery(q) {
		body, err := connect.QueryDirectory(ctx, opener(m.System()), q)
		if err != nil {
			return mq.Response{}, &mq.QueryError{Query: q, Body: fmt.Appendln(nil, err)}
		}
		return mq.Response{Body: body, At: m.Now()}, nil
	}
	if !q.Language.ServedByAgent() {
		return r.estate.QueryAs(ctx, r.user, q)
	}
	return mq.Response{At: r.estate.Now()}, nil
}

// OpenSubmitter opens the estate for writing. The result is also a [connect.Clock].
func (t Transport) OpenSubmitter(ctx context.Context) (connect.Submitter, error) {
	s, err := t.shared.openWrite(ctx)
	if err != nil {
		return nil, err
	}
	return submitter{s}, nil
}

type submitter struct{ *session }

func (s submitter) Submit(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if err := intercept(ctx, c.Text); err != nil {
		return mq.Response{}, err
	}
	if err := s.lock(ctx); err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer s.unlock()
	response, err := s.estate.Submit(ctx, mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text})
	switch {
	// These errors mean that no queue manager received the command.
	case errors.Is(err, sim.ErrNoManager), errors.As(err, new(*mq.NoResponseError)), errors.Is(err, engine.ErrStopped):
		return response, fmt.Errorf("%s: %w: %w", c.Text, connect.ErrNotSent, err)
	case err != nil:
		return response, fmt.Errorf("%s: %w", c.Text, err)
	}
	return response, nil
}

// Now returns the simulated time.
func (s *session) Now() time.Time {
	s.lockAlways()
	defer s.unlock()
	return s.estate.Now()
}

// Advance lets simulated time pass on every system of the estate.
func (s *session) Advance(ctx context.Context, d time.Duration) error {
	if err := s.lock(ctx); err != nil {
		return err
	}
	defer s.unlock()
	_, err := s.estate.Advance(context.WithoutCancel(ctx), d, nil)
	return err
}
