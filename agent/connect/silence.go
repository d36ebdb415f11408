package connect

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/mq"
)

// Silence finds the queue managers that hang for a whole run. If one has let [maxTimeouts] queries
// time out and has answered none, the run's readers send it no more for [stall.Limit]. Otherwise
// each task would wait for it again. One that has answered anything is only slow, and is asked as usual.
type Silence struct {
	mu         sync.Mutex
	responders map[targetResponder]responderState
}

type targetResponder struct {
	target string
	responder
}

type responderState struct {
	hasAnswered bool
	timeouts    int
	last        *mq.TimeoutError // nil if only a caller's deadline has passed
	lastAt      time.Time
}

type silenceKey struct{}

// Attach returns a context whose queries s follows.
func (s *Silence) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, silenceKey{}, s)
}

func silenceOf(ctx context.Context) *Silence {
	s, _ := ctx.Value(silenceKey{}).(*Silence)
	return s
}

// Timeout returns the reason why the target is sent no more MQSC commands, or nil.
func (s *Silence) Timeout(target mq.Target) *mq.TimeoutError {
	return s.state(targetResponder{target.Name, responder{mq.MQSC, target.ManagerName()}}).refusal()
}

func (s *Silence) state(from targetResponder) responderState {
	if s == nil {
		return responderState{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.responders[from]
}

// isSuspect reports whether every query so far has timed out.
func (r responderState) isSuspect() bool { return !r.hasAnswered && r.timeouts > 0 }

func (r responderState) refusal() *mq.TimeoutError {
	if r.hasAnswered || r.timeouts < maxTimeouts || time.Since(r.lastAt) > stall.Limit {
		return nil
	}
	return r.last
}

// note records the result of an MQSC command that was sent. Other queries are too unlike each
// other: a file that hangs says nothing about the next one.
func (s *Silence) note(from targetResponder, err error) {
	if s == nil || from.language != mq.MQSC || errors.Is(err, context.Canceled) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.responders[from]
	timeout, isTimeout := errors.AsType[*mq.TimeoutError](err)
	switch {
	case isTimeout:
		state.timeouts++
		state.last = timeout
		state.lastAt = time.Now()
	case errors.Is(err, context.DeadlineExceeded): // the query may have had little time, so this counts only once
		state.timeouts = max(state.timeouts, 1)
	default:
		state.hasAnswered = true
	}
	if s.responders == nil {
		s.responders = map[targetResponder]responderState{}
	}
	s.responders[from] = state
}
