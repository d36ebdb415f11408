package run

import (
	"context"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// spyDialer records and intercepts the changes made through its writers.
type spyDialer struct {
	connect.Dialer
	opened func()                                                         // called before a writer is returned
	remove func(ctx context.Context, id recovery.SegmentID, unsaved bool) // called before each delete
	force  func(next func() error) error

	sent  []string             // commands, in order
	saved []recovery.SegmentID // segments that were read
}

func (s *testSite) spyOnWriter() *spyDialer {
	h := &spyDialer{}
	inner := s.wrap
	s.wrap = func(d connect.Dialer) connect.Dialer {
		if inner != nil {
			d = inner(d)
		}
		h.Dialer = d
		return h
	}
	return h
}

func (h *spyDialer) Writer(ctx context.Context) (connect.Writer, error) {
	if h.opened != nil {
		h.opened()
	}
	writer, err := h.Dialer.Writer(ctx)
	if err != nil {
		return nil, err
	}
	return spyWriter{writer, h}, nil
}

type spyWriter struct {
	connect.Writer
	spy *spyDialer
}

func (w spyWriter) Do(ctx context.Context, c plugins.Command) (mq.Answer, plugins.State, error) {
	w.spy.sent = append(w.spy.sent, c.Text)
	return w.Writer.Do(ctx, c)
}

func (w spyWriter) Remove(ctx context.Context, r connect.Removal) (mq.Answer, plugins.State, error) {
	if w.spy.remove != nil {
		w.spy.remove(ctx, r.Segment, r.Unsaved)
	}
	return w.Writer.Remove(ctx, r)
}

func (w spyWriter) Force(ctx context.Context) error {
	next := func() error { return w.Writer.Force(ctx) }
	if w.spy.force == nil {
		return next()
	}
	return w.spy.force(next)
}

func (w spyWriter) Save(ctx context.Context, id recovery.SegmentID, store connect.Store) (connect.Content, error) {
	w.spy.saved = append(w.spy.saved, id)
	return w.Writer.Save(ctx, id, store)
}
