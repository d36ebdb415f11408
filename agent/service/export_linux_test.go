package service

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
)

// ApplyThrough is like [Service.Run] in apply mode, except that it wraps every dialer and
// polls for the outcome of a command without the delay that the plugin asks for.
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
	options.After = func(time.Duration) <-chan time.Time { return time.After(20 * time.Millisecond) }
	return run.Run(ctx, options)
}
