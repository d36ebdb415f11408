package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxQueries limits the queries of one call, because the host caches responses.
const maxQueries = 100_000

// Client calls a plugin, which it does not trust. It is safe for concurrent use.
//
// A querier gets only read-only queries in the languages that the plugin declared, one at a
// time, and must honour its context. Queriers and callbacks may be nil. An error that the
// plugin returned is an [*Error].
type Client struct {
	conn        *grpc.ClientConn
	description Description
}

// RefusalObserver is a querier that wants to know of the queries that were
// refused before they reached it. A plugin that sends them is faulty or malicious.
type RefusalObserver interface{ RecordRefusal(*mq.RefusedError) }

// NewClient asks the plugin on conn for its description.
func NewClient(ctx context.Context, conn *grpc.ClientConn) (*Client, error) {
	c := &Client{conn: conn}
	reply, err := c.call(ctx, &Message{Method: "Describe"}, callbacks{})
	if err != nil {
		return nil, fmt.Errorf("requesting the description: %w", err)
	}
	c.description = reply.Description
	return c, nil
}

// Describe returns the description that the plugin gave at startup.
func (c *Client) Describe() sdk.Description { return c.description.Description }

// Confirms reports whether the plugin implements Confirm.
func (c *Client) Confirms() bool { return c.description.Confirms }

// Check validates a configuration, if the plugin implements Check.
func (c *Client) Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error) {
	if !c.description.Checks {
		return nil, nil
	}
	reply, err := c.call(ctx, &Message{Method: "Check", Request: encodeRequest(request)}, callbacks{})
	if err != nil {
		return nil, err
	}
	return reply.Diagnostics, nil
}

// Plan asks the plugin to plan for one target.
func (c *Client) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := c.PlanRanges(ctx, request, querier, progress)
	plan.Actions = sdk.Expand(plan.Actions)
	return plan, err
}

// PlanRanges is like Plan, but its deletes may have a Range.
func (c *Client) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	start := &Message{Method: "Plan", Request: encodeRequest(request), AcceptsRanges: true}
	reply, err := c.call(ctx, start, callbacks{querier: querier, progress: progress})
	if err != nil {
		return sdk.Plan{}, err
	}
	if reply.Plan == nil {
		return sdk.Plan{}, errors.New("the plugin returned no plan")
	}
	if reply.Ranges != nil {
		if err := reply.Ranges.AddTo(reply.Plan); err != nil {
			return sdk.Plan{}, fmt.Errorf("the ranges of the plan are invalid: %w", err)
		}
	}
	if err := c.validate(reply.Plan); err != nil {
		return sdk.Plan{}, err
	}
	return *reply.Plan, nil
}

func (c *Client) validate(plan *sdk.Plan) error {
	for _, m := range plan.Decision.Managers {
		if len(m.Verdicts) != len(m.Inventory.Segments) {
			return fmt.Errorf("the plan for %.100q has %d verdicts for %d segments; each segment needs exactly one",
				m.Inventory.QueueManager, len(m.Verdicts), len(m.Inventory.Segments))
		}
	}
	for _, action := range plan.Actions {
		if !slices.Contains(c.description.Actions, action.Kind) {
			return fmt.Errorf("action %.100q has kind %.100q, which the plugin does not declare", action.ID, action.Kind)
		}
	}
	if err := sdk.ValidateGauges(plan.Gauges); err != nil {
		return err
	}
	return sdk.ValidateCharts(plan.Charts)
}

// Confirm asks the plugin whether an action has taken effect.
func (c *Client) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	reply, err := c.call(ctx, &Message{Method: "Confirm", Action: action}, callbacks{querier, progress})
	switch {
	case err != nil:
		return sdk.Result{}, err
	case reply.Result == nil:
		return sdk.Result{}, errNoResult
	case reply.Result.Action != "" && reply.Result.Action != action.ID:
		return sdk.Result{}, fmt.Errorf("the result is for action %.100q, not %q", reply.Result.Action, action.ID)
	}
	reply.Result.Action = action.ID
	return *reply.Result, nil
}

var errNoResult = errors.New("the plugin returned no result")

// call sends start, serves the plugin's messages and returns its last one.
func (c *Client) call(ctx context.Context, start *Message, host callbacks) (*Message, error) {
	// The plugin is not told the deadline. Its timer could fire before the host's, and the
	// host would then accept an incomplete plan.
	streamCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	stream, err := c.conn.NewStream(streamCtx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/"+Service+"/"+Stream,
		grpc.CallContentSubtype(codec{}.Name()), grpc.MaxCallRecvMsgSize(MaxMessageSize))
	target := cmp.Or(start.Request.Target.Name, start.Action.Command.QueueManager)
	out := start
	for range maxQueries {
		var in *Message
		if err == nil && ctx.Err() == nil {
			in, err = exchange(stream, out, host.progress)
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			return nil, err
		case in.Error != nil:
			return nil, in.Error
		case in.Query != nil && in.Query.Language == mq.CTL && in.Query.QueueManager != target:
			// dmpmqcfg would show the passwords of another queue manager.
			out = responseMessage(mq.Response{}, host.refuse(*in.Query, "it is not for the target"))
		case in.Query != nil:
			out = responseMessage(host.query(ctx, *in.Query, c.Describe()))
		default:
			return in, nil
		}
	}
	return nil, fmt.Errorf("the plugin reached the limit of %d queries", maxQueries)
}

// exchange sends a message and returns the next one that is not a progress report.
func exchange(stream grpc.ClientStream, out *Message, progress func(string)) (*Message, error) {
	if err := stream.SendMsg(out); err != nil && !errors.Is(err, io.EOF) { // after EOF, RecvMsg has the cause
		return nil, err
	}
	for {
		in := new(Message)
		switch err := stream.RecvMsg(in); {
		case errors.Is(err, io.EOF):
			return nil, errNoResult
		case err != nil || in.Progress == nil:
			return in, err
		case progress != nil:
			progress(*in.Progress)
		}
	}
}

func responseMessage(response mq.Response, err error) *Message {
	if err != nil {
		return &Message{Error: NewError(err)}
	}
	return &Message{At: response.At, Body: response.Body}
}

// callbacks serve the plugin during one call.
type callbacks struct {
	querier  mq.Querier
	progress func(string)
}

func (c callbacks) query(ctx context.Context, query mq.Query, plugin sdk.Description) (mq.Response, error) {
	if !slices.Contains(plugin.Languages, query.Language) {
		return mq.Response{}, c.refuse(query, fmt.Sprintf("the plugin does not declare the query language %.20q", query.Language))
	}
	if err := classify.CheckPluginQuery(query); err != nil {
		return mq.Response{}, c.refuse(query, err.Error())
	}
	if c.querier == nil {
		return mq.Response{}, &mq.NoResponseError{Query: query}
	}
	return c.querier.Query(ctx, query)
}

func (c callbacks) refuse(query mq.Query, reason string) error {
	refused := &mq.RefusedError{Query: query, Reason: reason}
	if observer, ok := c.querier.(RefusalObserver); ok {
		observer.RecordRefusal(refused)
	}
	return refused
}
