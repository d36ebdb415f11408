package multidriver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// batchState is what a reader remembers between the queries of [queries.Batches].
type batchState struct {
	mu        sync.Mutex
	responses map[mq.Query]mq.Response // of the latest batch, until they are asked for
	isListed  bool                     // a directory was listed after the latest status
	hasFailed bool                     // the reader sends no more batches
}

// queryInBatch responds to q from a batch, if ctx announces one. If it returns false, the caller
// must send q alone. That is also the remedy for any failure of a batch, so every error that an
// observer sees belongs to its own query.
//
// The status always starts a new runmqsc, so it is never older than its query. Each other
// response is used once, and only until the next status.
func (s *session) queryInBatch(ctx context.Context, q mq.Query) (mq.Response, bool) {
	batches, ok := connect.ExpectedBatches(ctx)
	if !ok {
		return mq.Response{}, false
	}
	state := &s.batch
	state.mu.Lock()
	defer state.mu.Unlock()
	if q.Language == mq.LogDir {
		state.isListed = true
	}
	if q.Language != mq.MQSC || q.Text != queries.Status {
		response, ok := state.responses[q]
		delete(state.responses, q)
		return response, ok
	}

	state.responses = nil
	if state.hasFailed {
		return mq.Response{}, false
	}
	following := batches.BeforeListing
	if state.isListed {
		following = batches.AfterListing
	}
	if len(following) == 0 {
		state.isListed = false
		return mq.Response{}, false
	}
	responses, err := s.runBatch(ctx, q.QueueManager, slices.Concat([]string{q.Text}, following))
	if connect.IsPostponed(ctx) { // the batch is sent again when the budget has room
		return mq.Response{}, true
	}
	state.isListed = false
	if err != nil {
		state.hasFailed = true
		return mq.Response{}, false
	}
	status := responses[q]
	delete(responses, q)
	state.responses = responses
	for _, response := range responses {
		connect.Retain(ctx, len(response.Body))
	}
	return status, true
}

// runBatch runs display commands in one runmqsc. It fails unless all of them succeed.
func (s *session) runBatch(ctx context.Context, queueManager string, commands []string) (map[mq.Query]mq.Response, error) {
	for _, text := range commands {
		class, _, err := classify.Classify(mq.MQSC, text)
		if err != nil || class != classify.Display {
			return nil, errors.New("a batch may contain only display commands")
		}
	}
	// If the queue manager hangs, the status that is then sent alone takes the whole timeout too.
	ctx, cancel := context.WithTimeout(connect.ExpectBatchOutput(ctx), s.host.Timeout/2)
	defer cancel()
	result, err := s.runWithLogin(ctx, queueManager, []string{"runmqsc", queueManager}, strings.Join(commands, "\n")+"\nend\n")
	if err != nil {
		return nil, err
	}
	if result.ExitCode != exitSuccess {
		return nil, connect.NewExitError(result)
	}
	outputs, err := mqsc.SplitOutput(result.Stdout, commands)
	if err != nil {
		return nil, err
	}

	now := s.host.Now()
	responses := make(map[mq.Query]mq.Response, len(commands))
	for i, output := range outputs {
		q := mq.Query{Language: mq.MQSC, QueueManager: queueManager, Text: commands[i]}
		if err := connect.CheckResponse(q, output); err != nil {
			return nil, err
		}
		parsed, err := parseDisplay(queueManager, connect.ExecResult{Stdout: output})
		if err != nil {
			return nil, err
		}
		s.cacheStatus(queueManager, parsed)
		responses[q] = mq.Response{Body: output, At: now}
	}
	return responses, nil
}
