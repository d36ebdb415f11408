package sim

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	legacy "github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/wal"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// Inspector is the part of an engine that shows its messages and units of work.
type Inspector interface {
	Objects() []*engine.Object
	Units() []*engine.Unit
	Browse(queue string) ([]engine.Message, error)
	Committed(queue string) ([]engine.Message, error)
	Status() engine.Status
	Crash()
}

// engineOf returns the engine of a running queue manager, or nil.
func engineOf(m manager) Inspector {
	switch m := m.(type) {
	case interface{ Engine() *engine.Engine }:
		if e := m.Engine(); e != nil {
			return e
		}
	case interface{ Engine() *legacy.Engine }:
		if e := m.Engine(); e != nil {
			return legacyInspector{e}
		}
	}
	return nil
}

type legacyInspector struct{ e *legacy.Engine }

func (l legacyInspector) Crash() { _ = l.e.Crash() }

func (l legacyInspector) Objects() (all []*engine.Object) {
	for _, o := range l.e.Objects() {
		all = append(all, &engine.Object{Ref: engine.Ref{Kind: engine.Kind(o.Ref.Kind), Name: o.Ref.Name}})
	}
	return all
}

func (l legacyInspector) Units() (all []*engine.Unit) {
	for _, u := range l.e.Units() {
		all = append(all, &engine.Unit{UnitInfo: engine.UnitInfo{ID: u.ID, Prepared: u.Prepared, Changes: u.Changes}})
	}
	return all
}

func (l legacyInspector) Browse(queue string) (all []engine.Message, err error) {
	err = l.e.Browse(queue, func(m legacy.Message) bool { all = append(all, fromLegacy(m)); return true })
	return all, err
}

func (l legacyInspector) Committed(queue string) (all []engine.Message, err error) {
	found, err := l.e.Committed(queue)
	for _, m := range found {
		all = append(all, fromLegacy(m))
	}
	return all, err
}

func (l legacyInspector) Status() engine.Status {
	s := l.e.Status()
	return engine.Status{RecoveryBytes: s.RecoveryBytes, End: wal.Position{LSN: wal.LSN(s.End)}}
}

func fromLegacy(m legacy.Message) engine.Message {
	return engine.Message{Sequence: m.Sequence, Persistent: m.Persistent, PutTime: m.PutTime, Body: m.Body}
}

// messagingAPI is the application interface that IBM i and Multiplatforms queue managers
// share.
type messagingAPI[U unitOfWork] interface {
	Engine() *legacy.Engine
	Put(ctx context.Context, queue string, m legacy.Message) (uint64, error)
	Get(ctx context.Context, queue string) (legacy.Message, error)
	Begin(application string) (U, error)
	Unit(number uint64) (U, error)
	Force(ctx context.Context) error
}

// unitOfWork is the unit of work returned by a [messagingAPI].
type unitOfWork interface {
	Number() uint64
	Put(ctx context.Context, queue string, m legacy.Message) (uint64, error)
	Get(ctx context.Context, queue string) (legacy.Message, error)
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
	if _, err := a.Depth(queue); err == nil || errors.Is(err, legacy.ErrDamaged) {
		return nil
	}
	return a.define(ctx, queue)
}

func (a workloadAdapter[U]) Depth(queue string) (int, error) {
	eng := a.Engine()
	if eng == nil {
		return 0, legacy.ErrStopped
	}
	o, err := eng.Object(legacy.Ref{Kind: legacy.Queue, Name: queue})
	return o.Depth, err
}

func (a workloadAdapter[U]) Put(ctx context.Context, queue string, m engine.Message) error {
	_, err := a.messagingAPI.Put(ctx, queue, legacy.Message{Persistent: m.Persistent, Body: m.Body})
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
	_, err := a.unitOfWork.Put(ctx, queue, legacy.Message{Persistent: m.Persistent, Body: m.Body})
	return err
}

func (a unitAdapter) Get(ctx context.Context, queue string) (engine.Message, error) {
	m, err := a.unitOfWork.Get(ctx, queue)
	return fromLegacy(m), err
}

func (a workloadAdapter[U]) Get(ctx context.Context, queue string) (engine.Message, error) {
	m, err := a.messagingAPI.Get(ctx, queue)
	return fromLegacy(m), err
}
