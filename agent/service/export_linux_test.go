package service

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
)

// ApplyThrough is like [Service.Run] in apply mode, except that it wraps every dialer, and
// advances the run's clock instead of waiting between polls for the outcome of a command.
func (s *Service) ApplyThrough(ctx context.Context, selection Selection, wrap func(connect.Dialer) connect.Dialer) (record.Record, error) {
	sess, err := s.newSession(ctx, selection)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	if err := sess.attachLedgerWritable(ctx); err != nil {
		return record.Record{}, err
	}
	for name, conn := range sess.targets.connections {
		conn.dialer = wrap(conn.dialer)
		sess.targets.connections[name] = conn
	}
	options, err := sess.runOptions(connect.Apply)
	if err != nil {
		return record.Record{}, err
	}
	var skipped atomic.Int64
	options.Now = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
	options.After = func(d time.Duration) <-chan time.Time {
		skipped.Add(int64(d))
		return time.After(50 * time.Millisecond)
	}
	return run.Run(ctx, options)
}
