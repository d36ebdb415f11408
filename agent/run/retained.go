package run

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
)

// documentMemory limits the bytes that all applies of the process hold for documents that they
// have yet to save. Those responses outlive their reader, and so leave the [connect.Budget].
var documentMemory = semaphore.NewWeighted(connect.MaxOutput)

// retainResponses waits for room in documentMemory. Call it while the reader is still open, so
// that the responses always count somewhere.
func (a *applier) retainResponses(ctx context.Context, responses map[mq.Query]mq.Response) error {
	const small = 4 << 20 // an ordinary configuration backup never waits
	var size int64
	for _, response := range responses {
		size += int64(len(response.Body))
	}
	if size <= small {
		return nil
	}
	size = min(size, connect.MaxOutput)
	if err := documentMemory.Acquire(ctx, size); err != nil {
		return err
	}
	a.retainedBytes = size
	return nil
}

func (a *applier) releaseResponses() {
	documentMemory.Release(a.retainedBytes)
	a.retainedBytes = 0
	a.responses = nil
}
