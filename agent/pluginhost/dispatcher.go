package pluginhost

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// CommandFunc sends the command of the action that a plugin is performing.
type CommandFunc func(context.Context, sdk.Command) (mq.Response, error)

// querierGracePeriod is how long a finished call waits for running queries that ignore
// the cancellation of their context.
const querierGracePeriod = time.Second

// maxPendingQueries limits the running and queued queries of one call.
const maxPendingQueries = 1024

// dispatcher serves, concurrently, the queries and commands that a plugin sends during
// one call (Plan, Confirm or Perform). Queries beyond the concurrency limit are queued
// and can be cancelled. When the queue is full, the host (this process) stops reading the
// plugin's stream. A command is queued and counted in the same way as a query.
type dispatcher struct {
	plugin       string        // the plugin's name, for errors
	call         string        // the call's name, for errors
	languages    []mq.Language // the query languages that the plugin declared
	queryCount   int           // queries so far; used only by the goroutine that reads the stream
	maxQueries   int
	querier      mq.Querier
	command      sdk.Command // the only command that the plugin may send
	runCommand   CommandFunc // nil if the plugin may send no command
	send         func(*wire.FromHost) error
	runningSlots chan struct{} // semaphore for running queries
	pendingSlots chan struct{} // semaphore for running and queued queries

	workers sync.WaitGroup
	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // by ID of a running or queued query
}

// query starts serving a query. Errors of the query itself are sent to the plugin. The
// returned error is a protocol violation or the context's error.
func (d *dispatcher) query(ctx context.Context, q *wire.Query) error {
	query := wire.DecodeQuery(q)
	return d.dispatch(ctx, q.GetId(), func(ctx context.Context) (mq.Response, error) {
		if reason := d.refusalReason(query); reason != "" {
			return mq.Response{}, d.refuse(query, reason)
		}
		if d.querier == nil {
			return mq.Response{}, &mq.NoResponseError{Query: query}
		}
		return d.querier.Query(ctx, query)
	})
}

// refuse returns the refusal error and reports it to the querier.
func (d *dispatcher) refuse(query mq.Query, reason string) error {
	refused := &mq.RefusedError{Query: query, Reason: reason}
	if observer, ok := d.querier.(RefusalObserver); ok {
		observer.RecordRefusal(refused)
	}
	return refused
}

// RefusalObserver is implemented by a querier that wants to know about queries and
// commands that the host refuses before they reach it. A plugin that sends them is faulty
// or malicious.
type RefusalObserver interface{ RecordRefusal(*mq.RefusedError) }

// refusalReason returns why a query must be refused, or "" if it is allowed. The querier
// checks again that the query is read-only, as it does for every caller.
func (d *dispatcher) refusalReason(query mq.Query) string {
	if !slices.Contains(d.languages, query.Language) {
		return fmt.Sprintf("plugin %s does not declare the query language %s", d.plugin, sanitize(string(query.Language), 20))
	}
	if err := classify.CheckPluginQuery(query); err != nil {
		return err.Error()
	}
	return ""
}

// execute starts sending a command, provided that it is the action's command.
func (d *dispatcher) execute(ctx context.Context, m *wire.Execute) error {
	command := wire.DecodeCommand(m.GetCommand())
	return d.dispatch(ctx, m.GetId(), func(ctx context.Context) (mq.Response, error) {
		if d.runCommand == nil || command == (sdk.Command{}) || command != d.command {
			query := mq.Query{Language: command.Language, QueueManager: command.QueueManager, Text: command.Text}
			return mq.Response{}, d.refuse(query, "not the command of the action being performed")
		}
		return d.runCommand(ctx, command)
	})
}

// dispatch calls respond in a new goroutine and sends the response to the plugin under
// the query's ID. It blocks while the queue is full.
func (d *dispatcher) dispatch(ctx context.Context, id uint64, respond func(context.Context) (mq.Response, error)) error {
	select {
	case d.pendingSlots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if d.queryCount++; d.queryCount > d.maxQueries {
		<-d.pendingSlots
		return &LimitError{Plugin: d.plugin, Call: d.call, Resource: "queries", Limit: int64(d.maxQueries), Got: int64(d.queryCount)}
	}
	ctx, cancel := context.WithCancel(ctx)
	if !d.register(id, cancel) {
		cancel()
		<-d.pendingSlots
		return fmt.Errorf("query ID %d is already in use", id)
	}
	d.workers.Go(func() {
		defer func() { <-d.pendingSlots }()
		response, err := d.withRunningSlot(ctx, respond)
		cancelled := ctx.Err() != nil
		d.cancel(id)
		if cancelled {
			return // the plugin is no longer waiting
		}
		for _, part := range wire.EncodeResponse(id, response, err) {
			if d.send(part) != nil {
				return // the stream's reader reports the error
			}
		}
	})
	return nil
}

// withRunningSlot calls respond when the concurrency limit allows another query, unless
// ctx ends first.
func (d *dispatcher) withRunningSlot(ctx context.Context, respond func(context.Context) (mq.Response, error)) (mq.Response, error) {
	select {
	case d.runningSlots <- struct{}{}:
		defer func() { <-d.runningSlots }()
		return respond(ctx)
	case <-ctx.Done():
		return mq.Response{}, ctx.Err()
	}
}

// register records how to cancel a query. It returns false if the ID is already in use.
func (d *dispatcher) register(id uint64, cancel context.CancelFunc) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, exists := d.cancels[id]; exists {
		return false
	}
	d.cancels[id] = cancel
	return true
}

// cancel cancels a pending query.
func (d *dispatcher) cancel(id uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if cancel, ok := d.cancels[id]; ok {
		cancel()
		delete(d.cancels, id)
	}
}

// close waits for running queries. The call's context must already be done.
func (d *dispatcher) close() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.workers.Wait()
	}()
	waitFor(querierGracePeriod, done)
}
