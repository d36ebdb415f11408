package connect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/plugins"
)

// ZOS returns a dialer for the queue-sharing groups and z/OS queue managers of the
// estate in dir. It opens nothing.
func (e *Estates) ZOS(dir string) Dialer { return zosDialer{dialer{held: e.held(dir)}} }

type zosDialer struct{ dialer }

// Writer opens the estate for changes. The writer is also a [Clock].
func (d zosDialer) Writer(ctx context.Context) (Writer, error) {
	if err := d.join(ctx); err != nil {
		return nil, err
	}
	session := &zosSession{held: d.held, estate: d.estate}
	return struct {
		zosWriter
		Clock
	}{zosWriter{session}, session}, nil
}

// zosSession submits commands to a simulated z/OS system.
type zosSession struct {
	held   *held
	estate *sim.Estate
	closed bool // guarded by held.turn
}

// lock waits for exclusive use of the estate, which other targets may share.
func (s *zosSession) lock(ctx context.Context) error {
	if err := s.held.turn.take(ctx); err != nil {
		return err
	}
	if s.closed {
		s.held.turn.give()
		return fs.ErrClosed
	}
	return nil
}

func (s *zosSession) submit(ctx context.Context, c plugins.Command) (mq.Answer, error) {
	if err := s.lock(ctx); err != nil {
		return mq.Answer{}, fmt.Errorf("%s: %w: %w", c.Text, ErrNotSent, err)
	}
	defer s.held.turn.give()
	answer, err := s.estate.Submit(ctx, mq.Question{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text})
	switch {
	case errors.Is(err, sim.ErrNoManager), errors.As(err, new(*mq.NotAnswered)), errors.Is(err, engine.ErrStopped):
		return answer, fmt.Errorf("%s: %w: %w", c.Text, ErrNotSent, err)
	case err != nil:
		return answer, fmt.Errorf("%s: %w", c.Text, err)
	}
	return answer, nil
}

// Now returns the simulated time.
func (s *zosSession) Now() time.Time {
	s.held.turn <- struct{}{}
	defer s.held.turn.give()
	return s.estate.Now()
}

// Advance lets simulated time pass on every system of the estate. It advances by at
// least a minute, the interval at which the simulator completes background work.
func (s *zosSession) Advance(ctx context.Context, d time.Duration) error {
	if err := s.lock(ctx); err != nil {
		return err
	}
	defer s.held.turn.give()
	_, err := s.estate.Advance(context.WithoutCancel(ctx), max(d, time.Minute), nil)
	return err
}

// Close releases the estate once no command is running. Later calls do nothing.
func (s *zosSession) Close() error {
	s.held.turn <- struct{}{}
	again := s.closed
	s.closed = true
	s.held.turn.give()
	if again {
		return nil
	}
	return s.held.leave()
}
