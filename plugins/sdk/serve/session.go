package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// progressInterval is the minimum time between progress messages.
const progressInterval = 50 * time.Millisecond

var errSessionClosed = errors.New("the host was used after its call had returned")

// session implements sdk.Host over the gRPC stream of one call. It gives each query
// an ID, so that several queries can be pending at once. The host sends each response in
// one or more parts that carry this ID.
type session struct {
	stream    callStream
	logger    *slog.Logger
	level     slog.Level
	sendMu    sync.Mutex // a gRPC stream allows one sender at a time
	closed    chan struct{}
	closeOnce sync.Once

	mu           sync.Mutex
	lastID       uint64
	pending      map[uint64]*pendingQuery
	lastProgress time.Time
}

// pendingQuery collects the parts of a response.
type pendingQuery struct {
	parts [][]byte
	last  chan *wire.Response // buffered; receives the last part
}

func newSession(stream callStream, level slog.Level, fallback slog.Handler) *session {
	s := &session{stream: stream, level: level, closed: make(chan struct{}), pending: make(map[uint64]*pendingQuery)}
	s.logger = slog.New(&logHandler{session: s, fallback: fallback})
	return s
}

// close ends the session. Pending and future queries fail.
func (s *session) close() { s.closeOnce.Do(func() { close(s.closed) }) }

func (s *session) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

func (s *session) send(message *wire.FromPlugin) error {
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	if s.isClosed() {
		return errSessionClosed
	}
	if err := s.stream.Send(message); err != nil {
		return fmt.Errorf("sending to the host: %w", err)
	}
	return nil
}

// receive dispatches responses until the stream ends.
func (s *session) receive() {
	defer s.close()
	for {
		message, err := s.stream.Recv()
		if err != nil {
			return
		}
		if part := message.GetResponse(); part != nil {
			s.addPart(part)
		}
	}
}

// addPart adds a part to its response. Parts for an abandoned query are dropped.
func (s *session) addPart(part *wire.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	query, ok := s.pending[part.GetId()]
	if !ok {
		return
	}
	query.parts = append(query.parts, part.GetBody())
	if part.GetLast() {
		delete(s.pending, part.GetId())
		query.last <- part
	}
}

// Query sends a query and waits for the response. It is safe for concurrent use.
func (s *session) Query(ctx context.Context, query mq.Query) (mq.Response, error) {
	return s.roundTrip(ctx, func(id uint64) *wire.FromPlugin {
		return &wire.FromPlugin{Message: &wire.FromPlugin_Query{Query: wire.EncodeQuery(id, query)}}
	})
}

// roundTrip sends the message built for a new ID and waits for its response.
func (s *session) roundTrip(ctx context.Context, message func(id uint64) *wire.FromPlugin) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, err
	}
	id, query := s.register()
	defer s.unregister(id)
	if err := s.send(message(id)); err != nil {
		return mq.Response{}, err
	}
	select {
	case last := <-query.last:
		return wire.DecodeResponse(last, joinParts(query.parts))
	case <-ctx.Done():
		_ = s.send(&wire.FromPlugin{Message: &wire.FromPlugin_Cancel{Cancel: &wire.Cancel{Id: id}}})
		return mq.Response{}, ctx.Err()
	case <-s.closed:
		if err := s.stream.Context().Err(); err != nil {
			return mq.Response{}, err
		}
		return mq.Response{}, errSessionClosed
	}
}

// joinParts concatenates the parts of a response. It returns a single part without
// copying it.
func joinParts(parts [][]byte) []byte {
	if len(parts) == 1 {
		return parts[0]
	}
	return bytes.Join(parts, nil)
}

// register allocates an ID for a new query and marks the query as pending.
func (s *session) register() (uint64, *pendingQuery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	query := &pendingQuery{last: make(chan *wire.Response, 1)}
	s.pending[s.lastID] = query
	return s.lastID, query
}

func (s *session) unregister(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pending, id)
}

// Progress sends a progress message, at most once per progressInterval. The final
// message, in which done equals total, is always sent.
func (s *session) Progress(done, total int64, label string) {
	now := time.Now()
	s.mu.Lock()
	tooSoon := now.Sub(s.lastProgress) < progressInterval && done != total
	if !tooSoon {
		s.lastProgress = now
	}
	s.mu.Unlock()
	if tooSoon {
		return
	}
	progress := &wire.Progress{Done: done, Total: total, Label: label}
	_ = s.send(&wire.FromPlugin{Message: &wire.FromPlugin_Progress{Progress: progress}})
}

// Log returns a logger that writes to this stream.
func (s *session) Log() *slog.Logger { return s.logger }

// executor implements sdk.Executor.
type executor struct{ *session }

// Do asks the host to send the action's command. The host refuses any other command.
func (e executor) Do(ctx context.Context, command sdk.Command) (mq.Response, error) {
	return e.roundTrip(ctx, func(id uint64) *wire.FromPlugin {
		execute := &wire.Execute{Id: id, Command: wire.EncodeCommand(command)}
		return &wire.FromPlugin{Message: &wire.FromPlugin_Execute{Execute: execute}}
	})
}
