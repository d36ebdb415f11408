package conformance

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// InMemory returns a [Subject] that serves p in the current process. Panic stacks, and
// records that the plugin logs outside a call, are written to stderr.
func InMemory(p sdk.Plugin, stderr io.Writer) Subject { return memorySubject{p, stderr} }

type memorySubject struct {
	plugin sdk.Plugin
	stderr io.Writer
}

// Start serves the plugin and reads its description.
func (s memorySubject) Start(ctx context.Context, options StartOptions) (Instance, error) {
	server, err := serve.NewInMemory(s.plugin, s.stderr)
	if err != nil {
		return nil, err
	}
	m := &memoryInstance{server: server, stopCapture: func() error { return nil }}
	if options.Stdout != nil {
		if m.stopCapture, err = captureStdout(options.Stdout); err != nil {
			_ = server.Stop(StopTimeout)
			return nil, err
		}
	}
	if err := m.describe(ctx); err != nil {
		_ = m.Stop()
		return nil, err
	}
	return m, nil
}

// memoryInstance is an [Instance] of an in-memory plugin. It plays the role of the host
// (mqhk): it sends calls over the plugin protocol and answers the plugin's queries.
type memoryInstance struct {
	server        *serve.InMemory
	stopCapture   func() error // restores os.Stdout
	description   sdk.Description
	describeReply *wire.DescribeReply
}

func (m *memoryInstance) describe(ctx context.Context) (err error) {
	if m.describeReply, err = m.server.Client.Describe(ctx, &wire.DescribeRequest{}); err != nil {
		return fmt.Errorf("requesting the description: %w", err)
	}
	if m.description, err = wire.DecodeDescription(m.describeReply); err != nil {
		return fmt.Errorf("decoding the description: %w", err)
	}
	return nil
}

func (m *memoryInstance) Describe() sdk.Description { return m.description }
func (m *memoryInstance) Confirms() bool            { return m.describeReply.GetHasConfirm() }
func (m *memoryInstance) Performs() bool            { return m.describeReply.GetHasPerform() }

// HasExited returns false: the plugin cannot exit without ending this process.
func (m *memoryInstance) HasExited() bool { return false }

// Stop cancels running calls and waits for them.
func (m *memoryInstance) Stop() error {
	err := m.server.Stop(StopTimeout)
	if captureErr := m.stopCapture(); err == nil {
		err = captureErr
	}
	return err
}

func (m *memoryInstance) Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error) {
	if !m.describeReply.GetHasCheck() {
		return nil, nil
	}
	message, err := wire.EncodeRequest(request)
	if err != nil {
		return nil, err
	}
	reply, err := m.server.Client.Check(ctx, &wire.CheckRequest{Request: message})
	if err != nil {
		return nil, streamError(ctx, err)
	}
	return wire.DecodeDiagnostics(reply), nil
}

// captureStdout passes each line written to os.Stdout to emit until stop is called.
func captureStdout(emit func(string)) (stop func() error, err error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("capturing standard output: %w", err)
	}
	stdout := os.Stdout
	os.Stdout = writer
	done := make(chan struct{})
	go func() {
		defer close(done)
		lines := bufio.NewScanner(reader)
		for lines.Scan() {
			emit(lines.Text())
		}
		_, _ = io.Copy(io.Discard, reader) // after an overlong line, keep the writer from blocking
	}()
	return func() error {
		os.Stdout = stdout
		err := writer.Close()
		<-done
		_ = reader.Close()
		return err
	}, nil
}

// stream is the host's end of one call.
type stream interface {
	Send(*wire.FromHost) error
	Recv() (*wire.FromPlugin, error)
}

// streamingCall is one Plan, Confirm or Perform call to an in-memory plugin. Like the
// real host, it refuses queries that are not display commands or use an undeclared
// language.
type streamingCall struct {
	description    sdk.Description
	querier        mq.Querier
	events         Events
	sendCommand    CommandFunc // Perform only: sends the command
	allowedCommand sdk.Command // Perform only: the one command that the plugin may send

	stream  stream
	sendMu  sync.Mutex
	workers sync.WaitGroup // one goroutine per pending query
	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // pending queries by ID

	// collects the parts of the plan, which may arrive in several messages
	plan   wire.PlanDecoder
	result *sdk.Result
}

func (m *memoryInstance) newCall(querier mq.Querier, events Events) *streamingCall {
	return &streamingCall{description: m.description, querier: querier, events: events, cancels: make(map[uint64]context.CancelFunc)}
}

func (m *memoryInstance) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, events Events) (sdk.Plan, error) {
	message, err := wire.EncodeRequest(request)
	if err != nil {
		return sdk.Plan{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := m.server.Client.Plan(ctx)
	if err != nil {
		return sdk.Plan{}, streamError(ctx, err)
	}
	c := m.newCall(querier, events)
	if err := c.run(ctx, s, &wire.Start{Request: message}, wire.EncodeResults(request.PreviousResults)); err != nil {
		return sdk.Plan{}, err
	}
	plan, err := c.plan.Plan()
	if err != nil {
		return sdk.Plan{}, err
	}
	for _, action := range plan.Actions {
		if !slices.Contains(m.description.Actions, action.Kind) {
			return sdk.Plan{}, fmt.Errorf("action %q has kind %q, which the plugin does not declare", action.ID, action.Kind)
		}
	}
	return plan, nil
}

func (m *memoryInstance) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, events Events) (sdk.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := m.server.Client.Confirm(ctx)
	if err != nil {
		return sdk.Result{}, streamError(ctx, err)
	}
	return m.newCall(querier, events).runAction(ctx, s, action)
}

func (m *memoryInstance) Perform(ctx context.Context, action sdk.Action, querier mq.Querier, do CommandFunc, events Events) (sdk.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := m.server.Client.Perform(ctx)
	if err != nil {
		return sdk.Result{}, streamError(ctx, err)
	}
	c := m.newCall(querier, events)
	c.sendCommand, c.allowedCommand = do, action.Command
	return c.runAction(ctx, s, action)
}

// runAction runs a Confirm or Perform call and returns its result.
func (c *streamingCall) runAction(ctx context.Context, s stream, action sdk.Action) (sdk.Result, error) {
	start, err := wire.EncodeAction(action)
	if err != nil {
		return sdk.Result{}, err
	}
	if err := c.run(ctx, s, start, nil); err != nil {
		return sdk.Result{}, err
	}
	switch {
	case c.result == nil:
		return sdk.Result{}, errors.New("the plugin returned a plan instead of a result")
	case c.result.Action == "":
		c.result.Action = action.ID
	case c.result.Action != action.ID:
		return sdk.Result{}, fmt.Errorf("the result is for action %q, not %q", c.result.Action, action.ID)
	}
	return *c.result, nil
}

// run sends the start message, followed by the results of earlier actions (previous), if
// any. It then handles the plugin's messages until the plan, the result or a failure
// arrives.
func (c *streamingCall) run(ctx context.Context, s stream, start *wire.Start, previous []*wire.PreviousResults) error {
	c.stream = s
	start.LogLevel = c.minLevel(ctx)
	start.PreviousResultParts = uint32(len(previous))
	c.send(&wire.FromHost{Message: &wire.FromHost_Start{Start: start}})
	for _, part := range previous {
		c.send(&wire.FromHost{Message: &wire.FromHost_PreviousResults{PreviousResults: part}})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer c.workers.Wait()
	defer cancel()
	for {
		message, err := s.Recv()
		if err != nil {
			return streamError(ctx, err)
		}
		if done, err := c.handle(ctx, message); done || err != nil {
			return err
		}
	}
}

// send sends a message to the plugin. It ignores errors, because the next Recv reports
// them.
func (c *streamingCall) send(message *wire.FromHost) {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	_ = c.stream.Send(message)
}

// handle processes one message and reports whether it completed the call.
func (c *streamingCall) handle(ctx context.Context, message *wire.FromPlugin) (done bool, err error) {
	switch m := message.GetMessage().(type) {
	case *wire.FromPlugin_Query:
		c.query(ctx, m.Query.GetId(), wire.DecodeQuery(m.Query))
	case *wire.FromPlugin_Execute:
		c.execute(ctx, m.Execute.GetId(), wire.DecodeCommand(m.Execute.GetCommand()))
	case *wire.FromPlugin_Cancel:
		c.cancel(m.Cancel.GetId())
	case *wire.FromPlugin_Progress:
		if c.events.Progress != nil {
			c.events.Progress(m.Progress.GetDone(), m.Progress.GetTotal(), m.Progress.GetLabel())
		}
	case *wire.FromPlugin_LogRecord:
		if c.events.Log != nil {
			_ = c.events.Log.Handle(ctx, wire.DecodeLogRecord(m.LogRecord))
		}
	case *wire.FromPlugin_Plan:
		err := c.plan.Add(m.Plan)
		return err == nil && c.plan.Done(), err
	case *wire.FromPlugin_Result:
		result := wire.DecodeResult(m.Result)
		c.result = &result
		return true, nil
	case *wire.FromPlugin_Failure:
		return true, wire.DecodeError(m.Failure, nil)
	}
	return false, nil
}

// streamError translates the error that ended a stream. If ctx has ended, it returns
// ctx's error instead.
func streamError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case serve.IsDeadlineExceeded(err): // the stream's timer fired before the context's
		return context.DeadlineExceeded
	case errors.Is(err, io.EOF):
		return errors.New("the plugin returned no result")
	default:
		return err
	}
}

// query serves a query as the real host does.
func (c *streamingCall) query(ctx context.Context, id uint64, query mq.Query) {
	c.dispatch(ctx, id, func(ctx context.Context) (mq.Response, error) {
		if reason := refusalReason(c.description, query); reason != "" {
			refused := &mq.RefusedError{Query: query, Reason: reason}
			if observer, ok := c.querier.(RefusalObserver); ok {
				observer.RecordRefusal(refused)
			}
			return mq.Response{}, refused
		}
		if c.querier == nil {
			return mq.Response{}, &mq.NoResponseError{Query: query}
		}
		return c.querier.Query(ctx, query)
	})
}

// refusalReason returns why a query must be refused, or "".
func refusalReason(description sdk.Description, query mq.Query) string {
	if !slices.Contains(description.Languages, query.Language) {
		return fmt.Sprintf("plugin %s does not declare the query language %s", description.Name, query.Language)
	}
	if err := classify.CheckPluginQuery(query); err != nil {
		return err.Error()
	}
	return ""
}

// execute handles the plugin's request to send a command. It refuses any command other
// than that of the action being performed.
func (c *streamingCall) execute(ctx context.Context, id uint64, command sdk.Command) {
	c.dispatch(ctx, id, func(ctx context.Context) (mq.Response, error) {
		if c.sendCommand == nil || command == (sdk.Command{}) || command != c.allowedCommand {
			query := mq.Query{Language: command.Language, QueueManager: command.QueueManager, Text: command.Text}
			return mq.Response{}, &mq.RefusedError{Query: query, Reason: "not the command of the action being performed"}
		}
		return c.sendCommand(ctx, command)
	})
}

// dispatch calls respond in a new goroutine and sends the response to the plugin, unless
// the plugin cancels the query with this ID first.
func (c *streamingCall) dispatch(ctx context.Context, id uint64, respond func(context.Context) (mq.Response, error)) {
	ctx, cancel := context.WithCancel(ctx)
	c.mu.Lock()
	c.cancels[id] = cancel
	c.mu.Unlock()
	c.workers.Go(func() {
		response, err := respond(ctx)
		cancelled := ctx.Err() != nil
		c.cancel(id)
		if cancelled {
			return // the plugin is no longer waiting
		}
		for _, part := range wire.EncodeResponse(id, response, err) {
			c.send(part)
		}
	})
}

// cancel cancels a pending query.
func (c *streamingCall) cancel(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cancel, ok := c.cancels[id]; ok {
		cancel()
		delete(c.cancels, id)
	}
}

// minLevel returns the lowest standard level that the log handler accepts, or a level
// above Error if it accepts none.
func (c *streamingCall) minLevel(ctx context.Context) int32 {
	const step = slog.LevelInfo - slog.LevelDebug // distance between two standard levels
	for level := slog.LevelDebug; level <= slog.LevelError; level += step {
		if c.events.Log != nil && c.events.Log.Enabled(ctx, level) {
			return int32(level)
		}
	}
	return int32(slog.LevelError + step)
}
