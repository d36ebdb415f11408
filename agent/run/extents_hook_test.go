package run

import (
	"context"
	"io"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// The writer operations that a hookDialer reports.
const (
	opOpen    = "open"
	opRemove  = "remove"
	opMark    = "mark"
	opSave    = "save"
	opRestore = "restore"
	opForce   = "force"
)

// hookDialer calls the test before and after each change to the target.
type hookDialer struct {
	connect.Dialer
	before func(op string, id recovery.SegmentID)
	after  func(op string, id recovery.SegmentID, done bool)
	read   func(io.Reader) io.Reader // wraps the content of a restore
}

func (h *hookDialer) Writer(ctx context.Context) (connect.Writer, error) {
	h.begin(opOpen, recovery.SegmentID{})
	w, err := h.Dialer.Writer(ctx)
	return hookedWriter{w, h}, err
}

func (h *hookDialer) begin(op string, id recovery.SegmentID) {
	if h.before != nil {
		h.before(op, id)
	}
}

func (h *hookDialer) end(op string, id recovery.SegmentID, done bool) {
	if h.after != nil {
		h.after(op, id, done)
	}
}

type hookedWriter struct {
	connect.Writer
	hook *hookDialer
}

func (w hookedWriter) Remove(ctx context.Context, r connect.Removal) (mq.Answer, plugins.State, error) {
	w.hook.begin(opRemove, r.Segment)
	answer, state, err := w.Writer.Remove(ctx, r)
	w.hook.end(opRemove, r.Segment, state == plugins.Done)
	return answer, state, err
}

func (w hookedWriter) MarkArchived(ctx context.Context, id recovery.SegmentID) (mq.Answer, plugins.State, error) {
	w.hook.begin(opMark, id)
	answer, state, err := w.Writer.MarkArchived(ctx, id)
	w.hook.end(opMark, id, state == plugins.Done)
	return answer, state, err
}

func (w hookedWriter) Save(ctx context.Context, id recovery.SegmentID, s connect.Store) (connect.Content, error) {
	w.hook.begin(opSave, id)
	return w.Writer.Save(ctx, id, s)
}

func (w hookedWriter) Restore(ctx context.Context, c recovery.Copy, s connect.Store, content io.Reader) (mq.Answer, error) {
	w.hook.begin(opRestore, c.Segment)
	if w.hook.read != nil {
		content = w.hook.read(content)
	}
	answer, err := w.Writer.Restore(ctx, c, s, content)
	w.hook.end(opRestore, c.Segment, err == nil)
	return answer, err
}

func (w hookedWriter) Force(ctx context.Context) error {
	w.hook.begin(opForce, recovery.SegmentID{})
	err := w.Writer.Force(ctx)
	w.hook.end(opForce, recovery.SegmentID{}, err == nil)
	return err
}
