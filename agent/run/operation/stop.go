package operation

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/record"
)

// CutShortBy returns why ctx has ended. It is empty if ctx has not ended, or a [StopRequest] has ended it.
// An operation that has work left stores the result in [record.Target].
func CutShortBy(ctx context.Context) record.Cause {
	switch {
	case ctx.Err() == nil, StopRequested(ctx) != nil:
		return ""
	case IsLeaseLost(ctx):
		return record.ByLedger
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return record.ByTimeout
	}
	return record.BySignal
}

// GracePeriod is how long the current action may go on after a signal. The run then stops waiting for the
// action, so that it can be recorded before the process must exit.
const GracePeriod = time.Minute

// ErrGraceOver is the cause with which the context from [Finishing] ends.
var ErrGraceOver = errors.New("mqhk stopped waiting a minute after the signal")

type graceKey struct{}

// WithGrace returns a context for operations that a signal can stop. Call endGrace when [GracePeriod] has
// passed since the signal.
func WithGrace(ctx context.Context) (_ context.Context, endGrace func()) {
	grace, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	return context.WithValue(ctx, graceKey{}, grace), func() { cancel(ErrGraceOver) }
}

// Finishing returns the context for a step that should not stop halfway when ctx ends. It has the values of
// ctx, but ends only with the grace period; see [WithGrace].
func Finishing(ctx context.Context) context.Context {
	values := context.WithoutCancel(ctx)
	grace, ok := ctx.Value(graceKey{}).(context.Context)
	if !ok {
		return values
	}
	return finishingContext{grace, values}
}

// FinishingUnlessStopped is like [Finishing], but a [StopRequest] ends the context at once, because a
// restore may be waiting. Call cancel when the step has ended.
func FinishingUnlessStopped(ctx context.Context) (_ context.Context, cancel func()) {
	finishing, end := context.WithCancel(Finishing(ctx))
	unregister := context.AfterFunc(ctx, func() {
		if StopRequested(ctx) != nil {
			end()
		}
	})
	return finishing, func() {
		unregister()
		end()
	}
}

type finishingContext struct {
	context.Context
	values context.Context
}

// Value asks the embedded context last, which then supplies the cause for [context.Cause].
func (c finishingContext) Value(key any) any {
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}
