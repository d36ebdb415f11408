package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

type server struct {
	plugin sdk.Plugin
	log    *slog.Logger
}

func newServer(p sdk.Plugin, stderr io.Writer) server {
	// The host drops the levels that it does not want.
	return server{p, slog.New(slog.NewJSONHandler(stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))}
}

// handle serves one call.
func (s server) handle(_ any, stream grpc.ServerStream) error {
	var start wire.Message
	if err := stream.RecvMsg(&start); err != nil {
		return err
	}
	target := cmp.Or(start.Request.Target.Name, start.Action.QueueManager)
	h := &host{stream: stream, log: s.log.With("target", target)}
	reply, err := s.call(stream.Context(), &start, h)
	if err != nil {
		reply = &wire.Message{Error: wire.NewError(err)}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stream = nil
	return stream.SendMsg(reply)
}

func (s server) call(ctx context.Context, start *wire.Message, h *host) (reply *wire.Message, err error) {
	defer func() {
		if value := recover(); value != nil {
			h.log.Error("plugin panicked", "stack", string(debug.Stack()))
			reply = &wire.Message{Error: &wire.Error{Kind: wire.Panic, Message: fmt.Sprint("panic: ", value)}}
		}
	}()
	var request sdk.Request
	if start.Method == "Check" || start.Method == "Plan" {
		request, err = start.Request.Decode(s.plugin.Describe().Schema)
		if err != nil {
			return nil, fmt.Errorf("the configuration does not match the plugin's schema: %w", err)
		}
	}
	checker, checks := s.plugin.(sdk.Checker)
	confirmer, confirms := s.plugin.(sdk.Confirmer)
	switch {
	case start.Method == "Describe":
		description := wire.Description{Description: s.plugin.Describe(), Checks: checks, Confirms: confirms}
		return &wire.Message{Description: description}, nil
	case start.Method == "Check" && checks:
		return &wire.Message{Diagnostics: checker.Check(ctx, request)}, nil
	case start.Method == "Plan":
		plan, err := s.plugin.Plan(ctx, request, h)
		if err != nil || !start.AcceptsRanges {
			plan.Actions = sdk.Expand(plan.Actions)
			return &wire.Message{Plan: &plan}, err
		}
		rest, ranges := wire.ToRanges(plan)
		return &wire.Message{Plan: rest, Ranges: ranges}, nil
	case start.Method == "Confirm" && confirms:
		result, err := confirmer.Confirm(ctx, start.Action, h)
		return &wire.Message{Result: &result}, err
	}
	return nil, fmt.Errorf("the plugin does not implement %s", start.Method)
}

// host implements [sdk.Host] on the stream of one call.
type host struct {
	log *slog.Logger

	mu     sync.Mutex        // held from a query until its response
	stream grpc.ServerStream // nil after the call
}

func (h *host) Log() *slog.Logger { return h.log }

func (h *host) Progress(step string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stream != nil {
		_ = h.stream.SendMsg(&wire.Message{Progress: &step}) // the next query or the result fails too
	}
}

func (h *host) Query(ctx context.Context, query mq.Query) (mq.Response, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stream == nil {
		return mq.Response{}, errors.New("the host was used after its call had returned")
	}
	if err := ctx.Err(); err != nil {
		return mq.Response{}, err
	}
	var in wire.Message
	err := h.stream.SendMsg(&wire.Message{Query: &query})
	if err == nil {
		err = h.stream.RecvMsg(&in)
	}
	if err != nil {
		if ctxErr := h.stream.Context().Err(); ctxErr != nil {
			return mq.Response{}, ctxErr
		}
		return mq.Response{}, err
	}
	if in.Error != nil {
		return mq.Response{}, in.Error
	}
	// Decoding picks this machine's time zone if the offset matches, but the target's
	// daylight saving rules may differ.
	if _, offset := in.At.Zone(); offset != 0 {
		in.At = in.At.In(time.FixedZone("", offset))
	}
	return mq.Response{Body: in.Body, At: in.At}, nil
}
