package restore

import (
	"bytes"
	"context"
	"io"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The SHA-256 of a copy takes longer than writing it and cannot use several cores, so the
// next copies are read and verified in memory meanwhile.
const (
	prefetchCopies = 3
	prefetchBytes  = 72 << 20
)

// prefetch starts to read the first of the remaining copies, if they are in a directory.
func (r *restorer) prefetch(ctx context.Context, remaining []Result) {
	var total int64
	for _, result := range remaining[:min(len(remaining), prefetchCopies)] {
		c := result.Copy
		backend, isLocal := r.Backends[c.Store].(store.Local)
		total += c.Bytes
		if !isLocal || total > prefetchBytes || result.State != sdk.Planned || r.prefetched[c] != nil {
			continue
		}
		verified := make(chan *bytes.Buffer, 1)
		r.prefetched[c] = verified
		go func() {
			defer close(verified)
			content, err := backend.Open(ctx, c)
			if err != nil {
				return
			}
			defer content.Close()
			buffer := bytes.NewBuffer(make([]byte, 0, c.Bytes+bytes.MinRead))
			if _, err := buffer.ReadFrom(content); err == nil {
				verified <- buffer
			}
		}()
	}
}

// open opens a copy. If a prefetch failed, it reads the store again, which reports the cause.
func (r *restorer) open(ctx context.Context, c recovery.Copy) (io.ReadCloser, error) {
	if verified, ok := r.prefetched[c]; ok {
		if buffer := <-verified; buffer != nil {
			return io.NopCloser(buffer), nil
		}
	}
	return r.Backends[c.Store].Open(ctx, c)
}
