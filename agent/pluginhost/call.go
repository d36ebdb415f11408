package pluginhost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// This file implements the calls from the host (mqhk) to a running plugin. Check is a
// single gRPC request. Plan, Confirm and Perform each open a bidirectional stream, on
// which the plugin sends queries, progress and log records, and finally its plan or
// result. Package wire defines the messages.

// Check validates a configuration. It returns no diagnostics if the plugin does not
// implement Check.
//
// Check, Plan, Confirm and Perform return a *CrashError, *DeadlineError, *LimitError or
// *PluginError, ErrStopped, or the context's error.
func (p *Process) Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error) {
	if !p.hasCheck {
		return nil, nil
	}
	message, err := wire.EncodeRequest(request)
	if err != nil {
		return nil, fmt.Errorf("encoding the Check request for plugin %s: %w", p.source.Name, err)
	}
	startTime := time.Now()
	ctx, cancel := p.callContext(ctx)
	defer cancel()
	reply, err := p.service.Check(ctx, &wire.CheckRequest{Request: message})
	if err = failIfLate(ctx, err); err != nil {
		return nil, p.callError(ctx, "Check", startTime, err)
	}
	return wire.DecodeDiagnostics(reply), nil
}

// Plan asks the plugin to plan for one target. The plugin's queries go to querier, which
// must honour its context and refuse anything but display commands. A query in a language
// that the plugin did not declare is refused without reaching querier. A failed query
// fails the plan only if the plugin returns the error. A plan with an undeclared kind of
// action is an error.
func (p *Process) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, events Events) (sdk.Plan, error) {
	message, err := wire.EncodeRequest(request)
	if err != nil {
		return sdk.Plan{}, fmt.Errorf("encoding the Plan request for plugin %s: %w", p.source.Name, err)
	}
	planCall := p.newCall("Plan", querier, events, request.Target.Name)
	err = planCall.run(ctx, p.service.Plan, &wire.Start{Request: message}, wire.EncodeResults(request.PreviousResults))
	if err != nil {
		return sdk.Plan{}, err
	}
	plan, err := planCall.plan.Plan()
	if err != nil {
		return sdk.Plan{}, planCall.pluginError(err)
	}
	for _, m := range plan.Decision.Managers {
		if len(m.Verdicts) != len(m.Inventory.Segments) {
			return sdk.Plan{}, planCall.pluginError(fmt.Errorf("the plan for %q has %d verdicts for %d segments; each segment needs exactly one",
				sanitize(m.Inventory.QueueManager, maxQuotedName), len(m.Verdicts), len(m.Inventory.Segments)))
		}
	}
	for _, action := range plan.Actions {
		if !slices.Contains(p.description.Actions, action.Kind) {
			return sdk.Plan{}, planCall.pluginError(fmt.Errorf("action %q has kind %q, which the plugin does not declare",
				sanitize(action.ID, maxQuotedName), sanitize(string(action.Kind), maxQuotedName)))
		}
	}
	return plan, nil
}

// Confirm asks the plugin whether an action has taken effect. See [Process.Confirms].
func (p *Process) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, events Events) (sdk.Result, error) {
	c := p.newCall("Confirm", querier, events, action.QueueManager)
	return c.runAction(ctx, p.service.Confirm, action)
}

// Perform asks the plugin to run a custom action. The plugin may send the action's exact
// command, which is passed to runCommand, and no other command. See [Process.Performs].
func (p *Process) Perform(ctx context.Context, action sdk.Action, querier mq.Querier, runCommand CommandFunc, events Events) (sdk.Result, error) {
	c := p.newCall("Perform", querier, events, action.QueueManager)
	c.dispatcher.runCommand, c.dispatcher.command = runCommand, action.Command
	return c.runAction(ctx, p.service.Perform, action)
}

func (p *Process) newCall(name string, querier mq.Querier, events Events, target string) *call {
	c := &call{process: p, name: name, events: newEventForwarder(events, p.source.Name, target, p.settings.LogRate)}
	c.dispatcher = &dispatcher{
		plugin:       p.source.Name,
		languages:    p.description.Languages,
		call:         name,
		maxQueries:   p.settings.MaxQueries,
		querier:      querier,
		send:         c.send,
		runningSlots: make(chan struct{}, p.settings.MaxConcurrentQueries),
		pendingSlots: make(chan struct{}, maxPendingQueries),
		cancels:      make(map[uint64]context.CancelFunc),
	}
	return c
}

// runAction runs a Confirm or Perform call and checks that the result is for the given
// action.
func (c *call) runAction(ctx context.Context, open streamOpener, action sdk.Action) (sdk.Result, error) {
	start, err := wire.EncodeAction(action)
	if err != nil {
		return sdk.Result{}, err
	}
	if err := c.run(ctx, open, start, nil); err != nil {
		return sdk.Result{}, err
	}
	switch {
	case c.result == nil:
		return sdk.Result{}, c.pluginError(errors.New("the plugin returned a plan instead of a result"))
	case c.result.Action == "":
		c.result.Action = action.ID
	case c.result.Action != action.ID:
		return sdk.Result{}, c.pluginError(fmt.Errorf("the result is for action %q, not %q", sanitize(c.result.Action, maxQuotedName), action.ID))
	}
	return *c.result, nil
}

// maxQuotedName is the maximum number of bytes that an error message shows of a name or
// ID that a plugin sent.
const maxQuotedName = 100

// objectCost is the number of bytes counted against Settings.MaxPlanSize for each JSON
// object of a plan. An empty object is encoded in only two bytes, but takes more memory.
const objectCost = 128

// callStream is the host's end of one stream.
type callStream = grpc.BidiStreamingClient[wire.FromHost, wire.FromPlugin]

// call is one streaming call to a plugin.
type call struct {
	process *Process
	// "Plan", "Confirm" or "Perform"
	name   string
	stream callStream
	sendMu sync.Mutex
	// handles the plugin's queries and commands
	dispatcher *dispatcher
	events     *eventForwarder
	// assembles the plan from its parts
	plan     wire.PlanDecoder
	planSize int64 // bytes counted against Settings.MaxPlanSize so far
	// set by Confirm and Perform
	result *sdk.Result
}

// callContext returns a context that also ends at the call timeout or when the process is
// stopped.
func (p *Process) callContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, p.settings.CallTimeout)
	stop := context.AfterFunc(p.lifetime, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// streamOpener is a streaming method of the generated client.
type streamOpener func(context.Context, ...grpc.CallOption) (callStream, error)

// run opens a stream, sends the request and handles messages until the result arrives. It
// returns the errors documented at [Process.Check].
func (c *call) run(ctx context.Context, open streamOpener, start *wire.Start, previous []*wire.PreviousResults) error {
	startTime := time.Now()
	callCtx, cancel := c.process.callContext(ctx)
	err := failIfLate(callCtx, c.exchange(callCtx, open, start, previous))
	if err != nil {
		err = c.process.callError(callCtx, c.name, startTime, err)
	}
	cancel()
	c.dispatcher.close()
	c.events.logDropped(ctx)
	return err
}

// exchange sends start, followed by the parts of the results of earlier actions
// (previous), and handles the plugin's messages until the call is complete.
func (c *call) exchange(ctx context.Context, open streamOpener, start *wire.Start, previous []*wire.PreviousResults) (err error) {
	if c.stream, err = open(ctx); err != nil {
		return err
	}
	start.LogLevel = int32(c.events.minLevel(ctx))
	start.PreviousResultParts = uint32(len(previous))
	if err := c.send(&wire.FromHost{Message: &wire.FromHost_Start{Start: start}}); err != nil {
		return err
	}
	for _, part := range previous {
		if err := c.send(&wire.FromHost{Message: &wire.FromHost_PreviousResults{PreviousResults: part}}); err != nil {
			return err
		}
	}
	for {
		message, err := c.stream.Recv()
		if err != nil {
			return err
		}
		if done, err := c.handle(ctx, message); done || err != nil {
			return err
		}
	}
}

// send sends one message. It ignores io.EOF, because Recv then returns the actual error.
func (c *call) send(message *wire.FromHost) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	if err := c.stream.Send(message); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// handle processes one message and reports whether it completed the call.
func (c *call) handle(ctx context.Context, message *wire.FromPlugin) (done bool, err error) {
	switch m := message.GetMessage().(type) {
	case *wire.FromPlugin_Query:
		return false, c.pluginError(c.dispatcher.query(ctx, m.Query))
	case *wire.FromPlugin_Execute:
		return false, c.pluginError(c.dispatcher.execute(ctx, m.Execute))
	case *wire.FromPlugin_Cancel:
		c.dispatcher.cancel(m.Cancel.GetId())
	case *wire.FromPlugin_Progress:
		c.events.forwardProgress(m.Progress)
	case *wire.FromPlugin_LogRecord:
		c.events.forwardLogRecord(ctx, m.LogRecord)
	case *wire.FromPlugin_Plan:
		return c.addPlanPart(m.Plan)
	case *wire.FromPlugin_Result:
		result := wire.DecodeResult(m.Result)
		c.result = &result
		return true, nil
	case *wire.FromPlugin_Failure:
		return true, c.pluginError(wire.DecodeError(m.Failure, nil))
	}
	return false, nil // ignore messages from newer plugins; essential ones need a new protocol version
}

// addPlanPart adds one part to the plan, enforcing the size limit.
func (c *call) addPlanPart(part *wire.PlanPart) (done bool, err error) {
	c.planSize += int64(len(part.GetJson()) + bytes.Count(part.GetJson(), []byte("{"))*objectCost)
	if limit := c.process.settings.MaxPlanSize; c.planSize > limit {
		return true, c.pluginError(&LimitError{Plugin: c.process.source.Name, Call: c.name, Resource: "bytes of a plan", Limit: limit, Got: c.planSize})
	}
	if err := c.plan.Add(part); err != nil {
		return true, c.pluginError(fmt.Errorf("decoding the plan: %w", err))
	}
	return c.plan.Done(), nil
}

// pluginError wraps a non-nil err in a PluginError.
func (c *call) pluginError(err error) error {
	if err == nil {
		return nil
	}
	return &PluginError{Plugin: c.process.source.Name, Call: c.name, Err: err}
}

// failIfLate turns a success that arrived after the deadline into an error, because the
// result may be incomplete.
func failIfLate(ctx context.Context, err error) error {
	if err == nil && pastDeadline(ctx) {
		return context.DeadlineExceeded
	}
	return err
}

// pastDeadline reports whether the deadline of ctx has passed, even if ctx is not done
// yet. On a busy machine, the context's timer may fire later than the plugin's.
func pastDeadline(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ok && !time.Now().Before(deadline)
}

// maxTimerSkew is how much earlier than the host a plugin may see a deadline expire,
// since it uses its own timer.
const maxTimerSkew = time.Second

// awaitDeadline waits for ctx to expire if its deadline is less than maxTimerSkew away.
// The caller then sees its own context as done and does not blame the plugin for the
// run's timeout.
func awaitDeadline(ctx context.Context) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < maxTimerSkew {
		<-ctx.Done()
	}
}

// callError classifies the error of a failed call as a stop, a
// timeout, a crash or an error from the plugin.
func (p *Process) callError(ctx context.Context, name string, startTime time.Time, err error) error {
	if pastDeadline(ctx) || status.Code(err) == codes.DeadlineExceeded {
		awaitDeadline(ctx)
	}
	switch cause := context.Cause(ctx); {
	case p.lifetime.Err() != nil:
		return fmt.Errorf("plugin %s: %s: %w", p.source.Name, name, ErrStopped)
	case errors.Is(cause, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded:
		return &DeadlineError{Plugin: p.source.Name, Call: name, Elapsed: time.Since(startTime)}
	case cause != nil:
		return fmt.Errorf("plugin %s: %s: %w", p.source.Name, name, cause)
	}
	var pluginErr *PluginError
	if errors.As(err, &pluginErr) {
		return err
	}
	if c := p.child.Load(); c != nil && (status.Code(err) == codes.Unavailable || errors.Is(err, io.ErrUnexpectedEOF)) {
		exit, _ := c.waitExit(crashExitWait)
		return &CrashError{Plugin: p.source.Name, Call: name, Exit: exit, Stderr: p.log.tail(), Err: err}
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("the plugin returned no result")
	}
	if s, ok := status.FromError(err); ok {
		err = errors.New(sanitize(s.Message(), maxLine))
	}
	return &PluginError{Plugin: p.source.Name, Call: name, Err: err}
}
