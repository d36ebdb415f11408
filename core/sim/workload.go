package sim

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// SetWorkload starts a workload, that is, simulated application traffic, on a queue
// manager. The workload runs whenever time advances. The same profile and seed always
// produce the same work.
func (e *Estate) SetWorkload(queueManager string, p workload.Profile, seed uint64) error {
	if _, _, err := e.find(queueManager); err != nil {
		return err
	}
	if err := p.Validate(); err != nil {
		return fmt.Errorf("workload for %s: %w", queueManager, err)
	}
	e.workloads[queueManager] = workload.New(p, seed, e.state.Now)
	return e.saveWorkloads()
}

// Workload returns the workload of a queue manager, or nil. The caller must not run it.
func (e *Estate) Workload(queueManager string) *workload.State { return e.workloads[queueManager] }

// StopWorkload removes a queue manager's workload. Its open units of work stay open.
func (e *Estate) StopWorkload(queueManager string) error {
	if _, _, err := e.find(queueManager); err != nil {
		return err
	}
	delete(e.workloads, queueManager)
	return e.saveWorkloads()
}

// QueueContent summarizes the committed persistent messages on a queue.
type QueueContent struct {
	Queue    string `json:"queue"`
	Messages int    `json:"messages"`
	SHA256   string `json:"sha256"` // of their sequence numbers and bodies, in delivery order
}

// Messages returns the content of each local queue that has committed persistent messages,
// sorted by name. It fails if a queue is damaged. On z/OS, it leaves out shared queues.
func (e *Estate) Messages(queueManager string) ([]QueueContent, error) {
	queues, err := e.committedMessages(queueManager)
	if err != nil {
		return nil, err
	}
	all := []QueueContent{}
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		messages := queues[name]
		sum := sha256.New()
		for _, msg := range messages {
			fmt.Fprintf(sum, "%d %d %s", msg.Sequence, len(msg.Body), msg.Body)
		}
		if len(messages) > 0 {
			all = append(all, QueueContent{name, len(messages), hex.EncodeToString(sum.Sum(nil))})
		}
	}
	return all, nil
}

func (e *Estate) committedMessages(queueManager string) (map[string][]engine.Message, error) {
	if group := e.Group(queueManager); group != nil {
		return group.PrivateMessages(queueManager)
	}
	_, m, err := e.find(queueManager)
	if err != nil {
		return nil, err
	}
	eng := m.Engine()
	if eng == nil {
		return nil, fmt.Errorf("%s is not a running queue manager", queueManager)
	}
	queues := map[string][]engine.Message{}
	for _, o := range eng.Objects() {
		if o.Ref.Kind != engine.Queue {
			continue
		}
		messages, err := eng.Committed(o.Ref.Name)
		if err != nil {
			return nil, err
		}
		queues[o.Ref.Name] = messages
	}
	return queues, nil
}

// connection connects applications to the engine of a queue manager on IBM i or
// Multiplatforms. It implements [workload.QueueManager].
type connection struct {
	engine *engine.Engine // nil if the queue manager is not running
	now    func() time.Time
	// define creates a local queue with the platform's defaults.
	define func(queue string) error
}

var _ workload.QueueManager = connection{}

func (c connection) Now() time.Time { return c.now() }

// Define creates a local queue unless it already exists, even if it is damaged.
func (c connection) Define(_ context.Context, queue string) error {
	if _, err := c.Depth(queue); !errors.Is(err, engine.ErrNoObject) {
		return err
	}
	return c.define(queue)
}

func (c connection) Depth(queue string) (int, error) {
	if c.engine == nil {
		return 0, engine.ErrStopped
	}
	o, err := c.engine.Object(engine.Ref{Kind: engine.Queue, Name: queue})
	if err != nil {
		return 0, err
	}
	return o.Count().Depth, nil
}

func (c connection) Put(_ context.Context, queue string, m engine.Message) error {
	if c.engine == nil {
		return engine.ErrStopped
	}
	return c.engine.Put(nil, queue, m)
}

func (c connection) Get(_ context.Context, queue string) (engine.Message, error) {
	if c.engine == nil {
		return engine.Message{}, engine.ErrStopped
	}
	return c.engine.Get(nil, queue)
}

func (c connection) Begin(application string) (workload.Unit, error) {
	if c.engine == nil {
		return nil, engine.ErrStopped
	}
	return unit{c.engine, c.engine.Begin(application)}, nil
}

func (c connection) Unit(number uint64) (workload.Unit, error) {
	if c.engine == nil {
		return nil, engine.ErrStopped
	}
	u, err := c.engine.Unit(number)
	return unit{c.engine, u}, err
}

func (c connection) Force(context.Context) error {
	if c.engine == nil {
		return engine.ErrStopped
	}
	return c.engine.Force()
}

// unit implements [workload.Unit].
type unit struct {
	engine *engine.Engine
	unit   *engine.Unit
}

func (u unit) Number() uint64                    { return u.unit.ID }
func (u unit) CommitAsync(context.Context) error { return u.unit.Commit() }
func (u unit) Commit(context.Context) error {
	commitErr := u.unit.Commit()
	forceErr := u.engine.Force()
	if commitErr != nil {
		return commitErr
	}
	return forceErr
}

func (u unit) Backout(context.Context) error               { return u.unit.Backout() }
func (u unit) Prepare(_ context.Context, xid []byte) error { return u.unit.Prepare(string(xid)) }

func (u unit) Put(_ context.Context, queue string, m engine.Message) error {
	return u.engine.Put(u.unit, queue, m)
}

func (u unit) Get(_ context.Context, queue string) (engine.Message, error) {
	return u.engine.Get(u.unit, queue)
}
