package qmgr

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Objects returns all objects (queues, channels and so on) in the order in which they
// were defined. If the queue manager is suspended (saved to disk between simulator
// commands), it returns the objects as they were saved. If the queue manager has ended,
// it returns nil.
func (m *Manager) Objects() []engine.Object {
	if snap := m.snapshot(); snap != nil {
		return snap.Objects
	}
	return nil
}

// Object returns an object, even if it is damaged, or [engine.ErrNoObject].
func (m *Manager) Object(ref engine.Ref) (engine.Object, error) {
	snap := m.snapshot()
	if snap == nil {
		return engine.Object{}, fmt.Errorf("%s: %w", ref, ErrNotRunning)
	}
	for _, object := range snap.Objects {
		if object.Ref == ref {
			return object, nil
		}
	}
	return engine.Object{}, fmt.Errorf("%s: %w", ref, engine.ErrNoObject)
}

// DefineObject creates an object. The attributes are stored verbatim.
func (m *Manager) DefineObject(ctx context.Context, ref engine.Ref, attributes map[string]string) error {
	size := attributesCost(m.costs.Define, attributes) + m.channelTableCost(ref, attributes)
	return m.withLogSpace(ctx, "defining "+ref.String(), size, func(e *engine.Engine) error {
		if err := e.Define(ctx, ref, attributes); err != nil {
			return err
		}
		return m.updateChannelTableFor(ctx, e, ref)
	})
}

// DeleteObject deletes an object, which may be damaged. It returns [engine.ErrNotEmpty]
// for a queue with messages unless purge is set, and [engine.ErrInUse] for a queue with
// uncommitted changes.
func (m *Manager) DeleteObject(ctx context.Context, ref engine.Ref, purge bool) error {
	size := int64(m.costs.Delete) + m.channelTableCost(ref, nil)
	return m.withLogSpace(ctx, "deleting "+ref.String(), size, func(e *engine.Engine) error {
		if err := e.Delete(ctx, ref, purge); err != nil {
			return err
		}
		m.clearDamageReported(ref)
		return m.updateChannelTableFor(ctx, e, ref)
	})
}

// ClearQueue removes every message from a local queue: CLEAR QLOCAL.
func (m *Manager) ClearQueue(ctx context.Context, name string) error {
	return m.withLogSpace(ctx, "clearing queue "+name, int64(m.costs.Delete), func(e *engine.Engine) error {
		return e.Clear(ctx, name)
	})
}

// Attributes returns the attributes of the queue manager object, or nil if the queue
// manager has ended or the object is damaged.
func (m *Manager) Attributes() map[string]string {
	object, err := m.Object(m.managerRef())
	if err != nil {
		return nil
	}
	return maps.Clone(object.Attributes)
}

// Define creates a local queue for a simulated workload, with the highest allowed depth
// (MAXDEPTH) and message length (MAXMSGL). It is not an error if the queue exists.
func (m *Manager) Define(ctx context.Context, queue string) error {
	err := m.DefineObject(ctx, engine.Ref{Kind: engine.Queue, Name: queue}, map[string]string{"MAXDEPTH": "999999999", "MAXMSGL": "104857600"})
	if errors.Is(err, engine.ErrExists) {
		return nil
	}
	return err
}

// Depth returns the number of messages on a queue whose put is committed.
func (m *Manager) Depth(queue string) (int, error) {
	depth := 0
	err := m.withEngine("querying the depth of "+queue, func(e *engine.Engine) error {
		object, err := e.Object(engine.Ref{Kind: engine.Queue, Name: queue})
		if err == nil && object.Damaged {
			err = fmt.Errorf("%s: %w", object.Ref, engine.ErrDamaged)
		}
		depth = object.Depth
		return m.translateError(e, err)
	})
	return depth, err
}

// Put puts a message outside a unit of work and returns its sequence number on the queue.
// A persistent message is durable when Put returns. See [Reason] for errors.
func (m *Manager) Put(ctx context.Context, queue string, msg engine.Message) (uint64, error) {
	var sequence uint64
	err := m.withLogSpace(ctx, "putting", m.putCost(msg), func(e *engine.Engine) (err error) {
		persistent := e.IsPersistent(queue, msg)
		sequence, err = e.Put(ctx, queue, msg)
		m.countOperation(err, persistent)
		return err
	})
	return sequence, err
}

// Get removes and returns the first message of a queue, outside a unit of work.
func (m *Manager) Get(ctx context.Context, queue string) (engine.Message, error) {
	var msg engine.Message
	err := m.withLogSpace(ctx, "getting", int64(m.costs.Get), func(e *engine.Engine) (err error) {
		msg, err = e.Get(ctx, queue)
		m.countOperation(err, msg.Persistent)
		return err
	})
	return msg, err
}

// Browse calls yield for each available message on a queue until yield returns false. The
// yield function must not call the queue manager.
func (m *Manager) Browse(queue string, yield func(engine.Message) bool) error {
	return m.withEngine("browsing", func(e *engine.Engine) error { return m.translateError(e, e.Browse(queue, yield)) })
}

// AlterManager replaces the attributes of the queue manager object: ALTER QMGR.
func (m *Manager) AlterManager(ctx context.Context, attributes map[string]string) error {
	return m.AlterObject(ctx, m.managerRef(), attributes)
}

// AlterObject replaces the attributes of an object.
//
// The attributes IMGRCOVQ (for queues) and IMGRCOVO (for other objects) turn media
// recovery on or off. If the change turns it on for some objects, AlterObject first
// records durable media images of them, because the extents with their earlier records
// may have been deleted. If the log has no space for the images, nothing is altered.
func (m *Manager) AlterObject(ctx context.Context, ref engine.Ref, attributes map[string]string) error {
	m.alterMu.Lock()
	defer m.alterMu.Unlock()
	err := m.withEngine("altering "+ref.String(), func(e *engine.Engine) error {
		err := m.imageNewlyRecoverable(ctx, e, ref, attributes)
		if err != nil {
			e.DiscardEarlyImages() // the images recorded so far are no longer needed
		}
		return err
	})
	if err != nil {
		m.endIfDamaged(ctx)
		return err
	}
	size := attributesCost(m.costs.Alter, attributes) + m.channelTableCost(ref, attributes)
	return m.withLogSpace(ctx, "altering "+ref.String(), size, func(e *engine.Engine) error {
		if err := e.Alter(ctx, ref, attributes); err != nil {
			e.DiscardEarlyImages()
			return err
		}
		eventsWereEnabled := m.loggerEventsEnabled()
		m.cacheAttributes(e)
		if !eventsWereEnabled {
			// The change may have enabled logger events, which itself causes an event. If
			// they are still disabled, none is put.
			m.logOwner.eventPending.Store(true)
		}
		return m.updateChannelTableFor(ctx, e, ref)
	})
}

// imageNewlyRecoverable records an image of each object that the new attributes make
// recoverable. It skips objects that were damaged or deleted in the meantime.
func (m *Manager) imageNewlyRecoverable(ctx context.Context, e *engine.Engine, ref engine.Ref, attributes map[string]string) error {
	for _, object := range e.NewlyRecoverable(ref, attributes) {
		err := m.recordImage(ctx, e, object, e.ImageBeforeAlter)
		if err != nil && !errors.Is(err, engine.ErrDamaged) && !errors.Is(err, engine.ErrNoObject) {
			return m.translateError(e, err)
		}
	}
	return nil
}

// recordImage reserves log space for an image of object and calls writeImage, which is
// the engine method that writes it.
func (m *Manager) recordImage(ctx context.Context, e *engine.Engine, object engine.Object, writeImage func(context.Context, ...engine.Ref) error) error {
	size, err := m.imageCost(e, object)
	if err != nil {
		return err
	}
	if err := m.reserveSpace(ctx, e, size); err != nil {
		return err
	}
	defer m.releaseSpace(size)
	return writeImage(ctx, object.Ref)
}

// rules returns the limits that the attributes of a local queue or of the queue manager
// impose on applications. Other attributes have no effect (see docs/limits.md).
func (m *Manager) rules(ref engine.Ref, attributes map[string]string) engine.Rules {
	const unlimited = -1
	value := func(name string) string {
		if explicit, ok := attributes[name]; ok {
			return explicit
		}
		return objects.DefaultValue(ref.Kind, m.level, name)
	}
	number := func(name string) int {
		if n, err := strconv.Atoi(value(name)); err == nil {
			return n
		}
		return unlimited
	}
	switch ref.Kind {
	case objects.Queue:
		return engine.Rules{
			NoPut: value("PUT") == "DISABLED", NoGet: value("GET") == "DISABLED",
			MaxDepth: number("MAXDEPTH"), MaxLength: number("MAXMSGL"), MaxChanges: unlimited,
			Priority: max(0, number("DEFPRTY")), Persistent: value("DEFPSIST") == "YES", FIFO: value("MSGDLVSQ") == "FIFO",
		}
	case objects.QueueManager:
		return engine.Rules{MaxDepth: unlimited, MaxLength: number("MAXMSGL"), MaxChanges: number("MAXUMSGS")}
	}
	return engine.Rules{MaxDepth: unlimited, MaxLength: unlimited, MaxChanges: unlimited}
}

// cacheAttributes caches the attributes of the queue manager object.
func (m *Manager) cacheAttributes(e *engine.Engine) {
	if object, err := e.Object(m.managerRef()); err == nil && !object.Damaged {
		m.attributes.Store(&object.Attributes)
	}
}

// attribute returns a cached queue manager attribute, or its default.
func (m *Manager) attribute(name string) string {
	if cached := m.attributes.Load(); cached != nil {
		if value, ok := (*cached)[name]; ok {
			return value
		}
	}
	return objects.DefaultValue(objects.QueueManager, m.level, name)
}
