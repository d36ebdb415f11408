package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Check calls the client's Check with a timeout. Like Plan and Confirm, it returns
// a *CrashError, *DeadlineError or *PluginError, ErrStopped, or the context's error.
func (p *Process) Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error) {
	return call(ctx, p, "Check", func(ctx context.Context) ([]sdk.Diagnostic, error) {
		return p.Client.Check(ctx, request)
	})
}

// Plan calls the client's Plan with a timeout.
func (p *Process) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	return call(ctx, p, "Plan", func(ctx context.Context) (sdk.Plan, error) {
		return p.Client.Plan(ctx, request, querier, sanitizing(progress))
	})
}

// PlanRanges calls the client's PlanRanges with a timeout.
func (p *Process) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	return call(ctx, p, "Plan", func(ctx context.Context) (sdk.Plan, error) {
		return p.Client.PlanRanges(ctx, request, querier, sanitizing(progress))
	})
}

// Confirm calls the client's Confirm with a timeout.
func (p *Process) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	return call(ctx, p, "Confirm", func(ctx context.Context) (sdk.Result, error) {
		return p.Client.Confirm(ctx, action, querier, sanitizing(progress))
	})
}

func sanitizing(progress func(string)) func(string) {
	if progress == nil {
		return nil
	}
	return func(step string) { progress(sanitize(step)) }
}

// call runs one call until its timeout or Stop, and classifies its error.
func call[T any](ctx context.Context, p *Process, method string, run func(context.Context) (T, error)) (T, error) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, p.callTimeout)
	defer cancel()
	defer context.AfterFunc(p.running, cancel)() //nolint:contextcheck // the call also ends with the process
	result, err := run(ctx)
	switch cause := context.Cause(ctx); {
	case err == nil:
	case p.running.Err() != nil:
		err = fmt.Errorf("plugin %s: %s: %w", p.name, method, ErrStopped)
	case errors.Is(cause, context.DeadlineExceeded):
		err = &DeadlineError{Plugin: p.name, Call: method, Elapsed: time.Since(start)}
	case cause != nil:
		err = fmt.Errorf("plugin %s: %s: %w", p.name, method, cause)
	case status.Code(err) == codes.Unavailable:
		err = &CrashError{Plugin: p.name, Call: method, Exit: p.child.exitStatus(), Stderr: p.log.tail(), Err: err}
	case p.child != nil && p.child.box != nil && sandbox.SuggestsDenial(err.Error()):
		err = &PluginError{Plugin: p.name, Call: method, Err: fmt.Errorf("%w; %s", err, sandbox.Hint)}
	default:
		err = &PluginError{Plugin: p.name, Call: method, Err: err}
	}
	return result, err
}
