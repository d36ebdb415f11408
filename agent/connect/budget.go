package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// sizeClasses says how many readers may hold how much memory at a time. A reader with little
// data never waits. One that waits does so for a larger class than its own, and the largest
// has nothing to wait for, so there is no deadlock.
var sizeClasses = [...]struct{ bytes, readers int }{
	{1 << 20, math.MaxInt},
	{4 << 20, 8},
	{16 << 20, 2},
	{math.MaxInt, 1},
}

const (
	// maxReaderBytes has room for the status, the settings and the dumps of 50,000 queues, beside an
	// error log of 32 MiB. All tasks of a target share one reader.
	maxReaderBytes = 288 << 20
	// memberBytes has room for the archive logs in a full BSDS, and their catalog entries.
	memberBytes = 20 << 20
	// maxTimeouts is the number of consecutive timeouts after which a reader sends no more
	// queries in that language to that queue manager.
	maxTimeouts = 2
)

var errNoRoom = errors.New("the responses of other targets are using the memory")

// Budget shares the memory for responses among readers. A response counts from its first byte
// until its reader is closed, because callers cache it. The zero value is ready for use.
type Budget struct {
	mu      sync.Mutex            // also guards all accounts and reservations
	readers [len(sizeClasses)]int // by class; not meaningful for the first
	freed   chan struct{}         // closed when a reader leaves a class; may be nil
}

// account is the memory of one reader.
type account struct {
	budget   *Budget
	limit    int
	bytes    int
	class    int
	isClosed bool
}

// resize moves the account to the smallest class that fits and has room. Shrinking cannot
// fail. The caller holds the budget's lock.
func (a *account) resize(size int) error {
	if a.isClosed {
		size = 0
	}
	if size > a.limit {
		return tooLong("the responses of this target need more than %d MiB", a.limit>>20)
	}
	b := a.budget
	for i, class := range sizeClasses {
		if size > class.bytes || i != a.class && b.readers[i] >= class.readers {
			continue
		}
		if i != a.class && b.freed != nil {
			close(b.freed)
			b.freed = nil
		}
		b.readers[a.class]--
		b.readers[i]++
		a.class = i
		a.bytes = size
		return nil
	}
	return errNoRoom
}

// reservation is the part of an account that one query uses. A query may read several
// outputs, one after another, so it reserves memory for the largest.
type reservation struct {
	account  *account
	bytes    int
	refused  int // the size for which there was no room, or 0
	retained int // see Retain
	isEnded  bool
}

type reservationKey struct{}

func reservationOf(ctx context.Context) *reservation {
	r, _ := ctx.Value(reservationKey{}).(*reservation)
	return r
}

// grow reserves at least size bytes. It does not wait, because that would use up the query's
// time, and keep a session on the host. r may be nil.
func (r *reservation) grow(size int) error {
	if r == nil {
		return nil
	}
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	if r.isEnded { // see RunCancelable
		return context.Canceled
	}
	if size <= r.bytes {
		return nil
	}
	err := r.account.resize(r.account.bytes - r.bytes + size)
	if err == nil {
		r.bytes = size
	} else if errors.Is(err, errNoRoom) {
		r.refused = size
	}
	return err
}

// end releases all but keep bytes, and those of [Retain].
func (r *reservation) end(keep int) {
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	r.isEnded = true
	_ = r.account.resize(r.account.bytes - r.bytes + min(keep+r.retained, r.bytes)) // it shrinks
}

// Retain tells the [Budget] that the reader keeps size bytes of what the query of ctx has read,
// besides its response. They count until the reader is closed.
func Retain(ctx context.Context, size int) {
	r := reservationOf(ctx)
	if r == nil {
		return
	}
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	r.retained += size
}

// IsPostponed reports whether the query of ctx found no room in the [Budget], and so will be
// sent again.
func IsPostponed(ctx context.Context) bool {
	r := reservationOf(ctx)
	if r == nil {
		return false
	}
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	return r.refused > 0
}

// reserve waits until there is room for size more bytes.
func (a *account) reserve(ctx context.Context, size int) (*reservation, error) {
	b := a.budget
	for {
		b.mu.Lock()
		err := a.resize(a.bytes + size)
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		freed := b.freed
		b.mu.Unlock()
		if !errors.Is(err, errNoRoom) {
			return &reservation{account: a, bytes: size}, err
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w; see docs/reference/size-limits.md", ctx.Err(), errNoRoom)
		}
	}
}

func (a *account) close() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.isClosed = true
	_ = a.resize(0) // it shrinks
}

// Claim keeps the responses of one reader in the [Budget] after the reader is closed. The zero
// value is ready for use. It is not safe for concurrent use.
type Claim struct{ account *account }

type claimKey struct{}

// Attach returns the context with which to open the reader.
func (c *Claim) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, claimKey{}, c)
}

// Release returns the memory, if any, to the budget.
func (c *Claim) Release() {
	if c.account != nil {
		c.account.close()
		c.account = nil
	}
}

// Limit returns a dialer whose readers use the budget.
func (b *Budget) Limit(dialer Dialer, target mq.Target) Dialer {
	return limitedDialer{dialer, target.Name, b, max(maxReaderBytes, len(target.Members)*memberBytes)}
}

type limitedDialer struct {
	Dialer
	target string
	budget *Budget
	limit  int
}

func (d limitedDialer) Reader(ctx context.Context) (Reader, error) {
	var reader Reader
	err := stall.DoLong(ctx, Connecting, func(ctx context.Context) (err error) {
		reader, err = d.Dialer.Reader(ctx)
		return err
	})
	if err != nil {
		return nil, shortenError(err)
	}
	limited := &limitedReader{
		source: reader, target: d.target, account: &account{budget: d.budget, limit: d.limit},
		bodies: map[mq.Query][]byte{}, timeouts: map[responder][]error{},
	}
	if claim, ok := ctx.Value(claimKey{}).(*Claim); ok && claim.account == nil {
		claim.account = limited.account
		limited.isClaimed = true
	}
	return limited, nil
}

// responder is a part of a target that can hang while the others work.
type responder struct {
	language     mq.Language
	queueManager string
}

type limitedReader struct {
	source    Reader
	target    string
	isClaimed bool // a Claim closes the account
	account   *account

	mu       sync.Mutex
	bodies   map[mq.Query][]byte // of the latest responses
	timeouts map[responder][]error
}

func (r *limitedReader) Close() error {
	if !r.isClaimed {
		r.account.close()
	}
	r.mu.Lock()
	clear(r.bodies)
	r.mu.Unlock()
	return r.source.Close()
}

func (r *limitedReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	from := responder{q.Language, q.QueueManager}
	r.mu.Lock()
	timeouts := r.timeouts[from]
	r.mu.Unlock()
	if len(timeouts) >= maxTimeouts {
		return mq.Response{}, timeouts[0]
	}
	response, err := r.queryUnlessTimedOut(ctx, q)
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.As(err, new(*mq.TimeoutError)) {
		r.timeouts[from] = append(r.timeouts[from], err)
	} else {
		delete(r.timeouts, from)
	}
	return response, shortenError(err)
}

// queryUnlessTimedOut does not send a query that has timed out in an earlier reader of the run,
// or that is for a queue manager that hangs; see [Silence].
func (r *limitedReader) queryUnlessTimedOut(ctx context.Context, q mq.Query) (response mq.Response, err error) {
	silence := silenceOf(ctx)
	from := targetResponder{r.target, responder{q.Language, q.QueueManager}}
	state := silence.state(from)
	if timeout := state.refusal(); timeout != nil {
		return mq.Response{}, timeout
	}
	if state.isSuspect() { // a batch that fails is repeated query by query
		ctx = ExpectBatches(ctx, queries.Batches{})
	}
	timeoutErr := stall.DoLong(ctx, q.String(), func(ctx context.Context) error {
		response, err = r.queryWithRoom(ctx, q)
		silence.note(from, err)
		if errors.As(err, new(*mq.TimeoutError)) { // the end of ctx says nothing about this query
			return stall.Timeout(err)
		}
		return nil
	})
	if timeout, ok := errors.AsType[*mq.TimeoutError](timeoutErr); ok {
		return mq.Response{}, timeout
	}
	return response, err
}

// queryWithRoom repeats a query whose response found no room, once there is some.
func (r *limitedReader) queryWithRoom(ctx context.Context, q mq.Query) (mq.Response, error) {
	ctx = ExpectResponse(ctx, q)
	for size := 0; ; {
		reserved, err := r.account.reserve(ctx, size)
		if err != nil {
			return mq.Response{}, err
		}
		response, cost, err := r.measure(context.WithValue(ctx, reservationKey{}, reserved), q)
		reserved.end(cost)
		if reserved.refused == 0 {
			return response, err
		}
		size = reserved.refused
	}
}

// measure sends a query, and also returns the memory that its response adds.
func (r *limitedReader) measure(ctx context.Context, q mq.Query) (mq.Response, int, error) {
	response, err := r.source.Query(ctx, q)
	if IsPostponed(ctx) {
		return mq.Response{}, 0, errNoRoom
	}
	if err != nil {
		return mq.Response{}, limitFailure(ctx, err), err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Observers read some large responses twice, to see that nothing has changed.
	if len(response.Body) > 0 && bytes.Equal(response.Body, r.bodies[q]) {
		response.Body = r.bodies[q]
		return response, 0, nil
	}
	// The transport may have decoded or combined what it read.
	m := newMeter(ctx)
	if err := m.add(response.Body); err != nil {
		return mq.Response{}, 0, &mq.QueryError{Query: q, Body: []byte(err.Error())}
	}
	r.bodies[q] = response.Body
	return response, m.cost(), nil
}

// limitFailure shortens the output in the error of a query, which callers parse and cache like
// a response. It returns the memory that the output adds.
func limitFailure(ctx context.Context, err error) int {
	failed, ok := errors.AsType[*mq.QueryError](err)
	if !ok {
		return 0
	}
	failed.Body = bytes.Clone(failed.Body[:min(len(failed.Body), MaxStderr)])
	m := newMeter(ctx)
	if m.add(failed.Body) != nil {
		failed.Body = []byte(mq.FirstMessage(failed.Body))
		return 0
	}
	return m.cost()
}
