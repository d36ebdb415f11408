package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// server implements the gRPC service of the plugin protocol by calling a plugin. Plan,
// Confirm and Perform are streaming calls, during which the plugin sends queries to the
// host (the mqhk process that started it) through a [session].
type server struct {
	wire.UnimplementedPluginServer
	plugin        sdk.Plugin
	ownsProcess   bool         // false in an [InMemory], whose heap belongs to another program
	stderr        io.Writer    // the original standard error
	fallback      slog.Handler // handles records that are logged outside a streaming call
	restoreStderr func()       // restores os.Stderr; may be nil
	restoreOnce   sync.Once
	calls         sync.WaitGroup
	callsMu       sync.Mutex // prevents calls.Add during calls.Wait
}

// callStream is the plugin's end of one stream.
type callStream = grpc.BidiStreamingServer[wire.FromHost, wire.FromPlugin]

// Describe returns the plugin's description and the optional calls it implements.
func (s *server) Describe(context.Context, *wire.DescribeRequest) (reply *wire.DescribeReply, err error) {
	err = s.runCall("Describe", func() (err error) {
		reply, err = wire.EncodeDescription(s.plugin.Describe())
		return err
	})
	if err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	_, reply.HasCheck = s.plugin.(sdk.Checker)
	_, reply.HasConfirm = s.plugin.(sdk.Confirmer)
	_, reply.HasPerform = s.plugin.(sdk.Performer)
	return reply, nil
}

// Check calls the plugin's Checker, if it has one.
func (s *server) Check(ctx context.Context, message *wire.CheckRequest) (reply *wire.CheckReply, err error) {
	checker, ok := s.plugin.(sdk.Checker)
	if !ok {
		return &wire.CheckReply{}, nil
	}
	err = s.runCall("Check", func() error {
		request, err := wire.DecodeRequest(s.plugin.Describe().Schema, message.GetRequest())
		if err != nil {
			return err
		}
		reply = wire.EncodeDiagnostics(checker.Check(ctx, request))
		return nil
	})
	if err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	return reply, nil
}

// Plan calls the plugin's Plan and sends the result in parts.
func (s *server) Plan(stream callStream) error {
	return s.serve("Plan", stream, func(session *session, start *callStart) error {
		request, err := wire.DecodeRequest(s.plugin.Describe().Schema, start.message.GetRequest())
		if err != nil {
			return err
		}
		request.PreviousResults = start.previousResults
		plan, err := s.plugin.Plan(stream.Context(), request, session)
		if err != nil {
			return err
		}
		return wire.EncodePlan(plan, func(part *wire.PlanPart) error {
			return session.send(&wire.FromPlugin{Message: &wire.FromPlugin_Plan{Plan: part}})
		})
	})
}

// Confirm calls the plugin's Confirmer.
func (s *server) Confirm(stream callStream) error {
	confirmer, ok := s.plugin.(sdk.Confirmer)
	if !ok {
		return status.Error(codes.Unimplemented, "the plugin does not implement Confirm")
	}
	return s.serveAction("Confirm", stream, func(session *session, action sdk.Action) (sdk.Result, error) {
		return confirmer.Confirm(stream.Context(), action, session)
	})
}

// Perform calls the plugin's Performer.
func (s *server) Perform(stream callStream) error {
	performer, ok := s.plugin.(sdk.Performer)
	if !ok {
		return status.Error(codes.Unimplemented, "the plugin does not implement Perform")
	}
	return s.serveAction("Perform", stream, func(session *session, action sdk.Action) (sdk.Result, error) {
		return performer.Perform(stream.Context(), action, executor{session})
	})
}

// serveAction runs a Confirm or Perform call: it decodes the action, calls fn and sends
// the result.
func (s *server) serveAction(callName string, stream callStream, fn func(*session, sdk.Action) (sdk.Result, error)) error {
	return s.serve(callName, stream, func(session *session, start *callStart) error {
		action, err := wire.DecodeAction(start.message)
		if err != nil {
			return err
		}
		result, err := fn(session, action)
		if err != nil {
			return err
		}
		return session.send(&wire.FromPlugin{Message: &wire.FromPlugin_Result{Result: wire.EncodeResult(result)}})
	})
}

// serve runs one streaming call. An error from the plugin is sent as a Failure message,
// because a gRPC status would lose the error's type.
func (s *server) serve(callName string, stream callStream, fn func(*session, *callStart) error) error {
	start, err := receiveStart(stream)
	if err != nil {
		return err
	}
	session := newSession(stream, start.level(), s.fallback)
	defer session.close()
	if s.ownsProcess {
		defer releaseMemory()
	}
	go session.receive()
	err = s.runCall(callName, func() error { return fn(session, start) })
	if err == nil {
		return nil
	}
	if ctxErr := stream.Context().Err(); ctxErr != nil {
		return status.FromContextError(ctxErr).Err()
	}
	failure := &wire.FromPlugin_Failure{Failure: wire.EncodeError(err)}
	return session.send(&wire.FromPlugin{Message: failure})
}

// maxIdleMemory is the heap size in bytes that a plugin may keep between calls.
const maxIdleMemory = 32 << 20

// releaseMemory returns unused memory to the operating system if the heap exceeds
// maxIdleMemory. A run starts several plugins, and most of them are idle at any time.
func releaseMemory() {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.HeapSys-m.HeapReleased > maxIdleMemory {
		go debug.FreeOSMemory() // in the background, so that the call can end at once
	}
}

// runCall runs plugin code. A panic becomes an error with its source location, and the
// stack goes to standard error, of which the host keeps the last lines.
//
// go-plugin replaces os.Stderr with a pipe, and output written to that pipe just before
// the process exits would be lost. The first runCall therefore restores os.Stderr.
func (s *server) runCall(callName string, fn func() error) (err error) {
	s.callsMu.Lock()
	s.calls.Add(1)
	s.callsMu.Unlock()
	defer s.calls.Done()
	if s.restoreStderr != nil {
		s.restoreOnce.Do(s.restoreStderr)
	}
	defer func() {
		if value := recover(); value != nil {
			err = &wire.Error{Text: fmt.Sprintf("panic in %s: %v%s", callName, value, panicLocation()), Panic: true}
			_, _ = fmt.Fprintf(s.stderr, "%v\n%s", err, currentStack())
		}
	}()
	return fn()
}

// wait blocks until all calls have returned. Closing the connection cancels their
// contexts; the host kills a plugin that ignores the cancellation.
func (s *server) wait() {
	s.callsMu.Lock()
	defer s.callsMu.Unlock()
	s.calls.Wait()
}

// callStart holds the messages that the host sends at the start of a call.
type callStart struct {
	message         *wire.Start
	previousResults []sdk.Result // results of the actions from earlier rounds of planning
}

func (s *callStart) level() slog.Level { return slog.Level(s.message.GetLogLevel()) }

// receiveStart reads the Start message and the previous results that follow it.
func receiveStart(stream callStream) (*callStart, error) {
	first, err := stream.Recv()
	if err != nil {
		return nil, fmt.Errorf("receiving the start of a call: %w", err)
	}
	message := first.GetStart()
	if message == nil {
		return nil, status.Errorf(codes.InvalidArgument, "expected Start, got %T", first.GetMessage())
	}
	start := &callStart{message: message}
	for range message.GetPreviousResultParts() {
		next, err := stream.Recv()
		if err != nil {
			return nil, fmt.Errorf("receiving the results of earlier rounds: %w", err)
		}
		part, ok := next.GetMessage().(*wire.FromHost_PreviousResults)
		if !ok {
			return nil, status.Errorf(codes.InvalidArgument, "expected PreviousResults, got %T", next.GetMessage())
		}
		for _, result := range part.PreviousResults.GetResults() {
			start.previousResults = append(start.previousResults, wire.DecodeResult(result))
		}
	}
	return start, nil
}
