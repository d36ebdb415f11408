package sim

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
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
// sorted by name. It fails if a queue is damaged.
func (e *Estate) Messages(queueManager string) ([]QueueContent, error) {
	_, m, err := e.find(queueManager)
	if err != nil {
		return nil, err
	}
	eng := m.Engine()
	if eng == nil {
		return nil, fmt.Errorf("%s is not a running queue manager on IBM i or Multiplatforms", queueManager)
	}
	all := []QueueContent{}
	for _, o := range eng.Objects() {
		if o.Ref.Kind != engine.Queue {
			continue
		}
		messages, err := eng.Committed(o.Ref.Name)
		if err != nil {
			return nil, err
		}
		sum := sha256.New()
		for _, msg := range messages {
			fmt.Fprintf(sum, "%d %d %s", msg.Sequence, len(msg.Body), msg.Body)
		}
		if len(messages) > 0 {
			all = append(all, QueueContent{o.Ref.Name, len(messages), hex.EncodeToString(sum.Sum(nil))})
		}
	}
	slices.SortFunc(all, func(a, b QueueContent) int { return cmp.Compare(a.Queue, b.Queue) })
	return all, nil
}

// messagingAPI is the application interface that IBM i and Multiplatforms queue managers
// share.
type messagingAPI[U unitOfWork] interface {
	Engine() *engine.Engine
	Put(ctx context.Context, queue string, m engine.Message) (uint64, error)
	Get(ctx context.Context, queue string) (engine.Message, error)
	Begin(application string) (U, error)
	Unit(number uint64) (U, error)
	Force(ctx context.Context) error
}

// unitOfWork is the unit of work returned by a [messagingAPI].
type unitOfWork interface {
	Number() uint64
	Put(ctx context.Context, queue string, m engine.Message) (uint64, error)
	Get(ctx context.Context, queue string) (engine.Message, error)
	Commit(ctx context.Context) error
	CommitAsync(ctx context.Context) error
	Backout(ctx context.Context) error
	Prepare(ctx context.Context, xid []byte) error
}

// workloadAdapter adapts a [messagingAPI] to [workload.QueueManager].
type workloadAdapter[U unitOfWork] struct {
	messagingAPI[U]
	now func() time.Time
	// define creates a local queue with the platform's defaults.
	define func(ctx context.Context, queue string) error
}

func (a workloadAdapter[U]) Now() time.Time { return a.now() }

// Define creates a local queue unless it already exists, even if it is damaged.
func (a workloadAdapter[U]) Define(ctx context.Context, queue string) error {
	if _, err := a.Depth(queue); err == nil || errors.Is(err, engine.ErrDamaged) {
		return nil
	}
	return a.define(ctx, queue)
}

func (a workloadAdapter[U]) Depth(queue string) (int, error) {
	eng := a.Engine()
	if eng == nil {
		return 0, engine.ErrStopped
	}
	o, err := eng.Object(engine.Ref{Kind: engine.Queue, Name: queue})
	return o.Depth, err
}

func (a workloadAdapter[U]) Put(ctx context.Context, queue string, m engine.Message) error {
	_, err := a.messagingAPI.Put(ctx, queue, m)
	return err
}

func (a workloadAdapter[U]) Begin(application string) (workload.Unit, error) {
	u, err := a.messagingAPI.Begin(application)
	if err != nil {
		return nil, err
	}
	return unitAdapter{u}, nil
}

func (a workloadAdapter[U]) Unit(number uint64) (workload.Unit, error) {
	u, err := a.messagingAPI.Unit(number)
	if err != nil {
		return nil, err
	}
	return unitAdapter{u}, nil
}

// unitAdapter adapts a [unitOfWork] to [workload.Unit].
type unitAdapter struct{ unitOfWork }

func (a unitAdapter) Put(ctx context.Context, queue string, m engine.Message) error {
	_, err := a.unitOfWork.Put(ctx, queue, m)
	return err
}
