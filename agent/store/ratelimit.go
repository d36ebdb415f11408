package store

import (
	"context"
	"io"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/mqhk/mqhk/agent/internal/stall"
)

// defaultLogRate is the default limit, in bytes per second, for reading a log that is on
// the same machine as mqhk. It is higher than the sustained rate at which a log is
// written, but leaves disk bandwidth for the queue manager.
const defaultLogRate = 100 << 20

// One Read of a throttledReader returns at most as many bytes as the rate allows in 1/16
// s. That size is kept within these bounds.
const (
	minReadSize = 512
	maxReadSize = 256 << 10
)

// newLimiter returns a limiter for the given rate, or nil if there is no limit.
//
// Nothing reads the log while a copy is synced and read back. The limiter saves up to half a
// second of that time, and the next copy can be read that much faster. Otherwise every such
// pause would be added to the time that the rate allows.
func newLimiter(bytesPerSecond int64) *rate.Limiter {
	if bytesPerSecond <= 0 {
		return nil
	}
	limiter := rate.NewLimiter(rate.Limit(bytesPerSecond), int(max(bytesPerSecond/2, minReadSize)))
	limiter.ReserveN(time.Now(), limiter.Burst()) // it has saved nothing yet
	return limiter
}

// Pace is the rate and the priority at which a log is read on its own machine.
type Pace struct {
	limiter       *rate.Limiter // nil means no limit
	isLowPriority bool
}

// DefaultPace returns the pace of a target without a store. All such targets share its rate.
var DefaultPace = sync.OnceValue(func() Pace { return Pace{newLimiter(defaultLogRate), true} })

// IsLowPriority reports whether the reader must yield the processor and the disk.
func (p Pace) IsLowPriority() bool { return p.isLowPriority }

// Copy reads src at this pace, and writes it to dst.
func (p Pace) Copy(ctx context.Context, dst io.Writer, src io.Reader) error {
	return runWithPriority(p.isLowPriority, func() error {
		_, err := io.Copy(dst, &throttledReader{ctx: ctx, src: src, limiter: p.limiter})
		return err
	})
}

// Wait keeps the rate on average, after another process has read some bytes.
func (p Pace) Wait(ctx context.Context, bytes int64) error {
	var delay time.Duration
	for ; p.limiter != nil && bytes > 0; bytes -= int64(p.limiter.Burst()) {
		delay = p.limiter.ReserveN(time.Now(), int(min(bytes, int64(p.limiter.Burst())))).Delay()
	}
	return sleep(ctx, delay)
}

// throttledReader limits the read rate and fails once its context is done.
type throttledReader struct {
	ctx     context.Context
	src     io.Reader
	limiter *rate.Limiter // nil means no limit
}

func (r *throttledReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	defer stall.Progress(r.ctx)
	if r.limiter == nil {
		return r.src.Read(b)
	}
	readSize := min(max(int(r.limiter.Limit()/16), minReadSize), maxReadSize)
	n, err := r.src.Read(b[:min(len(b), readSize)])
	// Limiter.WaitN is not used here, because it fails early if the wait would pass the
	// context's deadline, and its error is then not the context's error.
	if delay := r.limiter.ReserveN(time.Now(), n).Delay(); delay > 0 && err == nil {
		err = sleep(r.ctx, delay)
	}
	return n, err
}

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
