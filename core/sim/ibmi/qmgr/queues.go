package qmgr

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Queue is the status of a local queue.
type Queue struct {
	Name        string
	Depth       int // committed messages
	Uncommitted int // puts and gets in open units of work
	// MediaReceiver names the journal receiver in which the queue's last media image
	// starts, or is [MissingReceiver]. MediaTime is the time of the image's first journal
	// entry.
	MediaReceiver string
	MediaTime     time.Time
	Damaged       bool
	Attributes    map[string]string // nil if damaged
}

// Queues returns the local queues, sorted by name. A suspended queue manager (see
// [Manager.Suspend]) returns their status at the time of the suspension. An ended queue
// manager returns no queues.
func (m *Manager) Queues() []Queue {
	m.runMu.RLock()
	defer m.runMu.RUnlock()
	if m.engine == nil {
		return m.state().Queues
	}
	return m.currentQueues()
}

// currentQueues reads the queues from the engine. The caller must hold runMu.
func (m *Manager) currentQueues() []Queue {
	var all []Queue
	for _, o := range m.engine.Objects() {
		if o.Ref.Kind != engine.Queue {
			continue
		}
		media := m.pointAt(o.Media)
		all = append(all, Queue{
			Name: o.Ref.Name, Depth: o.Depth, Uncommitted: o.Uncommitted, Damaged: o.Damaged,
			MediaReceiver: media.Receiver, MediaTime: media.Time, Attributes: o.Attributes,
		})
	}
	slices.SortFunc(all, func(a, b Queue) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// DefineQueue defines a local queue. The attributes are stored verbatim.
func (m *Manager) DefineQueue(ctx context.Context, name string, attributes map[string]string) error {
	return m.write(ctx, "defining queue "+name, func(e *engine.Engine) error {
		return e.Define(ctx, engine.Ref{Kind: engine.Queue, Name: name}, attributes)
	})
}

// AlterQueue replaces the attributes of a local queue.
func (m *Manager) AlterQueue(ctx context.Context, name string, attributes map[string]string) error {
	return m.write(ctx, "altering queue "+name, func(e *engine.Engine) error {
		return e.Alter(ctx, engine.Ref{Kind: engine.Queue, Name: name}, attributes)
	})
}

// DeleteQueue deletes a local queue. It returns engine.ErrNotEmpty if the queue has
// messages and purge is false, and engine.ErrInUse if it has uncommitted changes.
func (m *Manager) DeleteQueue(ctx context.Context, name string, purge bool) error {
	return m.write(ctx, "deleting queue "+name, func(e *engine.Engine) error {
		return e.Delete(ctx, engine.Ref{Kind: engine.Queue, Name: name}, purge)
	})
}

// Put puts a message on a queue outside a unit of work and returns its sequence number. A
// persistent message is durable when Put returns. Put fails with an error of package
// engine, or with the *os400.Error CPA7090 if the journal is full.
func (m *Manager) Put(ctx context.Context, queue string, msg engine.Message) (uint64, error) {
	var sequence uint64
	err := m.write(ctx, "putting", func(e *engine.Engine) (err error) {
		sequence, err = e.Put(ctx, queue, msg)
		return err
	})
	return sequence, err
}

// Get takes the first message of a queue, outside a unit of work.
func (m *Manager) Get(ctx context.Context, queue string) (engine.Message, error) {
	var msg engine.Message
	err := m.write(ctx, "getting", func(e *engine.Engine) (err error) {
		msg, err = e.Get(ctx, queue)
		return err
	})
	return msg, err
}

// Browse calls yield for each available message on a queue until yield returns false.
// yield must not call the Manager.
func (m *Manager) Browse(queue string, yield func(engine.Message) bool) error {
	return m.withEngine("browsing", func(e *engine.Engine) error { return e.Browse(queue, yield) })
}
