package store

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"weak"

	"github.com/klauspost/compress/zstd"
)

// MaxConcurrentPuts is how many segments one store writes at a time. Further Put calls wait.
const MaxConcurrentPuts = 4

// These limits keep the pool's memory below 100 MB on any machine. Each further store that
// is busy at the same time adds 32 MiB.
const (
	frameBytes = 4 << 20 // uncompressed size of a frame
	maxWorkers = 4
)

// sharedPool compresses and decompresses for all stores in the process.
var sharedPool = newPool(min(runtime.GOMAXPROCS(0), maxWorkers))

// pool processes frames with a bounded number of workers and buffers. For each pipeline,
// one goroutine reads frames, the workers process them in parallel, and the caller
// consumes them in order. One large segment or several small ones can keep all workers
// busy.
//
// A pool does not need to be closed. While idle it has no goroutines, and its buffers can
// be garbage collected.
type pool struct {
	workers chan struct{} // semaphore: frames being processed
	frames  frameSlots    // shared by all stores

	mu    sync.Mutex
	users int                    // running pipelines
	free  *freeList              // set while users > 0
	idle  weak.Pointer[freeList] // weak reference to the free list while users == 0
}

// frameSlots is a semaphore for frames in memory. A store that hangs may hold all those of the
// pool, so each store has a reserve of one for each concurrent Put.
type frameSlots chan struct{}

// newPool returns a pool with the given number of workers. It has one buffer for each worker,
// and one more for a frame that is being read or consumed.
func newPool(workers int) *pool {
	return &pool{workers: make(chan struct{}, workers), frames: make(frameSlots, workers+1)}
}

// frame is a unit of work in a pipeline.
type frame struct {
	slots      frameSlots // where it is counted
	index      int        // position in the content; set only when decompressing
	buffer     []byte     // backing array of plain
	plain      []byte     // uncompressed data
	compressed []byte
	err        error         // result of processing
	done       chan struct{} // closed when processing has finished
}

// pipeline defines the stages that each frame passes through.
type pipeline struct {
	lowPriority bool
	reserve     frameSlots                 // of the store; may be nil
	read        func(*frame) error         // fills a frame; returns io.EOF after the last
	process     func(*codec, *frame) error // compresses or decompresses, in parallel
	consume     func(*frame) error         // receives the frames in order
}

// run executes a pipeline. It returns once all its frames have been released.
func (p *pool) run(ctx context.Context, job pipeline) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p.enter()
	defer p.leave()
	queue := make(chan *frame, cap(p.frames)+cap(job.reserve)) // has room for every frame, so sends never block
	var readErr error
	goWithPriority(job.lowPriority, func() {
		defer close(queue)
		readErr = p.feed(ctx, job, queue)
	})
	var err error
	for f := range queue {
		<-f.done
		if err == nil {
			err = f.err
		}
		if err == nil {
			err = job.consume(f)
		}
		if err != nil {
			cancel() // keep draining the frames in flight
		}
		p.release(f)
	}
	if err != nil {
		return err
	}
	return readErr
}

// feed reads the frames of job, sends each to queue and starts a goroutine that processes
// it.
func (p *pool) feed(ctx context.Context, job pipeline, queue chan<- *frame) error {
	for {
		f, err := p.acquire(ctx, job.reserve)
		if err != nil {
			return err
		}
		if err := job.read(f); err != nil {
			p.release(f)
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		queue <- f
		goWithPriority(job.lowPriority, func() { p.work(job, f) })
	}
}

// work processes one frame as soon as a worker slot is free.
func (p *pool) work(job pipeline, f *frame) {
	p.workers <- struct{}{}
	c := pop(&p.mu, &p.free.codecs)
	if c == nil {
		c = &codec{}
	}
	f.err = job.process(c, f)
	push(&p.mu, &p.free.codecs, c)
	<-p.workers
	close(f.done)
}

// acquire waits until the pool allows another frame in memory, and returns an empty
// frame.
func (p *pool) acquire(ctx context.Context, reserve frameSlots) (*frame, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	slots := p.frames
	select {
	case p.frames <- struct{}{}:
	case reserve <- struct{}{}:
		slots = reserve
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	f := pop(&p.mu, &p.free.frames)
	if f == nil {
		f = &frame{buffer: make([]byte, 0, frameBytes), compressed: make([]byte, 0, maxCompressedFrame)}
	}
	f.slots = slots
	f.plain = f.buffer[:0]
	f.compressed = f.compressed[:0]
	f.err = nil
	f.done = make(chan struct{})
	return f, nil
}

func (p *pool) release(f *frame) {
	slots := f.slots
	push(&p.mu, &p.free.frames, f)
	<-slots
}

// codec is a worker's encoder and decoder. Both are created on first use and keep no
// state between frames.
type codec struct {
	encoder *zstd.Encoder
	decoder *zstd.Decoder
}

// newEncoder returns an encoder of zstd's fastest level. On a log, the default level takes twice as
// long, and saves less than a tenth. The option for literals keeps base64 messages compressible.
func newEncoder(dst io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(dst, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithAllLitEntropyCompression(true),
		zstd.WithWindowSize(frameBytes), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
}

// encode compresses at most frameBytes into an independent frame.
func (c *codec) encode(plain, compressed []byte) (_ []byte, err error) {
	if c.encoder == nil {
		c.encoder, err = newEncoder(nil)
		if err != nil {
			return nil, err
		}
	}
	return c.encoder.EncodeAll(plain, compressed), nil
}

// decode decompresses a frame. It fails if the result would exceed cap(plain).
func (c *codec) decode(compressed, plain []byte) (_ []byte, err error) {
	if c.decoder == nil {
		c.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true),
			zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderLowmem(true))
		if err != nil {
			return nil, err
		}
	}
	return c.decoder.DecodeAll(compressed, plain)
}

// acquireSlot acquires a counting semaphore, which is a buffered channel, and returns the
// function that releases it.
func acquireSlot(ctx context.Context, semaphore chan struct{}) (release func(), err error) {
	select {
	case semaphore <- struct{}{}:
		return func() { <-semaphore }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// freeList holds frames and codecs for reuse. A sync.Pool would cache some for every CPU
// and exceed the memory limit.
type freeList struct {
	frames []*frame
	codecs []*codec
}

// enter registers a running pipeline. If the pool was idle, enter reuses the previous
// free list unless that has been garbage collected.
func (p *pool) enter() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users == 0 {
		p.free = p.idle.Value()
		if p.free == nil {
			p.free = &freeList{}
		}
	}
	p.users++
}

// leave unregisters a pipeline. When the last pipeline leaves, the pool keeps only a weak
// reference to the free list, so that the list can be garbage collected.
func (p *pool) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.users--
	if p.users == 0 {
		p.idle = weak.Make(p.free)
		p.free = nil
	}
}

// pop removes and returns the last element of list, or nil if it is empty.
func pop[T any](mu *sync.Mutex, list *[]*T) *T {
	mu.Lock()
	defer mu.Unlock()
	last := len(*list) - 1
	if last < 0 {
		return nil
	}
	item := (*list)[last]
	*list = (*list)[:last]
	return item
}

func push[T any](mu *sync.Mutex, list *[]*T, item *T) {
	mu.Lock()
	defer mu.Unlock()
	*list = append(*list, item)
}
