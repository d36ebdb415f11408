package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// ErrOpenUnits means that a controlled (not immediate) end would have to wait for open
// units of work.
var ErrOpenUnits = errors.New("units of work are open")

// Start starts the queue manager as STRMQM does. It replays the journal from the startup
// recovery point, recovers the damaged objects that the restart needs, backs out open
// units of work and takes a checkpoint. It then publishes the recovery points, that is,
// reports them in the messages AMQ7460 and AMQ7462 (see [Manager.publish]). It sends
// AMQ7472 for each object that remains damaged.
//
// If a needed receiver is unavailable, the error is an *os400.Error AMQ7432 that wraps
// the *engine.LogError and is also sent to the message queue QMQMMSG; Start can be
// retried after restoring the receivers. Any other missing file causes an
// *engine.FileError. If the queue manager is running or suspended, Start returns
// [ErrRunning].
func (m *Manager) Start(ctx context.Context) (engine.RestartReport, error) {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	if m.engine != nil || m.state().Suspended {
		return engine.RestartReport{}, fmt.Errorf("starting queue manager %s: %w", m.Name(), ErrRunning)
	}
	restart, err := m.start(ctx)
	if err != nil {
		// toEscape converts the error to an escape message, the IBM i form of an error.
		return restart, fmt.Errorf("starting queue manager %s: %w", m.Name(), m.toEscape(err))
	}
	return restart, nil
}

func (m *Manager) start(ctx context.Context) (engine.RestartReport, error) {
	writer, err := m.openJournal()
	if err != nil {
		return engine.RestartReport{}, err
	}
	if err := writer.checkWritable(); err != nil {
		return engine.RestartReport{}, errors.Join(err, writer.log.Close(writer.Entries()))
	}
	e, restart, err := engine.Start(ctx, writer, m.engineOptions(writer))
	if err != nil {
		return restart, errors.Join(err, writer.closeAfterCrash())
	}
	writer.engine.Store(e)
	if err := m.finishStart(ctx, writer, e, restart); err != nil {
		return restart, errors.Join(err, e.Crash(), writer.closeAfterCrash(), m.recordStop(Crashed))
	}
	m.engine, m.writer = e, writer
	return restart, nil
}

// finishStart completes a start once the engine is running.
func (m *Manager) finishStart(ctx context.Context, writer *journalWriter, e *engine.Engine, restart engine.RestartReport) error {
	if err := m.sendForObjects("AMQ7461", restart.Recovered); err != nil { // "object re-created"
		return err
	}
	if err := m.sendForObjects("AMQ7472", restart.Damaged); err != nil { // "object damaged"
		return err
	}
	if err := e.RecordImages(ctx, managerObjects(e)...); err != nil {
		return err
	}
	// A receiver change makes a checkpoint due, which the saved state records as ChangeDue.
	// The start takes one and publishes the recovery points anyway.
	writer.checkpointDue.Store(false)
	m.applications.Retain(restart.InDoubt) // only in-doubt units of work survive a restart
	if err := m.updateState(func(saved *savedState) {
		saved.State, saved.Started, saved.ChangeDue = Running, m.sys.Now(), false
	}); err != nil {
		return err
	}
	return m.handleEvent(ctx, onStart, e)
}

// sendForObjects sends message id once for each object.
func (m *Manager) sendForObjects(id string, refs []engine.Ref) error {
	for _, ref := range refs {
		if err := m.send(id, objectFields(ref)); err != nil {
			return err
		}
	}
	return nil
}

// EndOptions holds the parameters of ENDMQM, the command that ends a queue manager.
type EndOptions struct {
	// Images makes End record media images of all objects. It corresponds to the
	// parameter RCDMQMIMG(*YES), which is the default if ENDMQM also ends the connected
	// jobs. Without it, non-empty queues get no new image, so the media recovery point
	// may not move.
	Images bool
	// Immediate corresponds to OPTION(*IMMED): open units of work are backed out. Without
	// it, End returns [ErrOpenUnits] where ENDMQM would wait.
	Immediate bool
}

// End ends the queue manager as ENDMQM does. It takes a checkpoint but does not publish
// the recovery points. If the final step, the engine's shutdown, fails, the queue manager
// counts as crashed. If an earlier step fails, the queue manager keeps running.
func (m *Manager) End(ctx context.Context, opts EndOptions) error {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	if m.engine == nil {
		return fmt.Errorf("ending queue manager %s: %w", m.Name(), ErrNotRunning)
	}
	if err := m.end(ctx, opts); err != nil {
		return fmt.Errorf("ending queue manager %s: %w", m.Name(), m.toEscape(err))
	}
	return nil
}

func (m *Manager) end(ctx context.Context, opts EndOptions) error {
	if !opts.Immediate {
		for _, u := range m.engine.Units() {
			if !u.Prepared {
				return fmt.Errorf("unit of work %d: %w", u.ID, ErrOpenUnits)
			}
		}
	}
	if err := m.writer.log.CheckSequence(); err != nil {
		return err
	}
	objectsToImage := objectsWithoutMessages(m.engine)
	if opts.Images {
		objectsToImage = undamagedObjects(m.engine)
	}
	if err := m.engine.RecordImages(ctx, objectsToImage...); err != nil {
		return err
	}
	if err := m.handleEvent(ctx, onEnd, m.engine); err != nil {
		return err
	}
	e, writer := m.engine, m.writer
	m.engine, m.writer = nil, nil
	state, err := Ended, e.End(ctx)
	if err != nil {
		state = Crashed
	}
	return errors.Join(err, writer.close(), m.recordStop(state))
}

// Crash injects a fault: the queue manager ends as if its processes were killed, and log
// data that was not yet forced to disk is lost. A suspended queue manager is marked as
// crashed.
func (m *Manager) Crash(context.Context) error {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	var err error
	switch {
	case m.engine != nil:
		err = errors.Join(m.engine.Crash(), m.writer.closeAfterCrash())
		m.engine, m.writer = nil, nil
	case !m.state().Suspended:
		return fmt.Errorf("crashing queue manager %s: %w", m.Name(), ErrNotRunning)
	}
	// A full ASP cannot prevent a crash.
	recordErr := m.sys.WithoutStorageLimit(func() error { return m.recordStop(Crashed) })
	if err := errors.Join(err, recordErr); err != nil {
		return fmt.Errorf("crashing queue manager %s: %w", m.Name(), err)
	}
	return nil
}

// recordStop saves the state in which the queue manager stopped.
func (m *Manager) recordStop(state State) error {
	return m.updateState(func(saved *savedState) {
		saved.State, saved.Suspended, saved.Queues, saved.Transactions = state, false, nil, nil
	})
}

// Suspend saves the running queue manager to disk and unloads it, so that a later
// simulator process can continue it. It takes no checkpoint and writes no journal entry,
// so [Manager.Resume] continues as if the queue manager had kept running. A suspended
// queue manager serves only queries. Resume or crash it before changing the system, for
// example by a reboot (IPL) or a receiver change (CHGJRN).
func (m *Manager) Suspend(ctx context.Context) error {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	if m.engine == nil {
		return fmt.Errorf("suspending queue manager %s: %w", m.Name(), ErrNotRunning)
	}
	// The files written here belong to the simulator, so a full simulated disk must not
	// prevent them.
	if err := m.sys.WithoutStorageLimit(func() error { return m.suspend(ctx) }); err != nil {
		return fmt.Errorf("suspending queue manager %s: %w", m.Name(), m.toEscape(err))
	}
	return nil
}

func (m *Manager) suspend(ctx context.Context) error {
	queues, transactions := m.currentQueues(), m.currentTransactions()
	e, writer := m.engine, m.writer
	if err := e.Suspend(ctx); err != nil {
		if !errors.Is(err, engine.ErrStopped) {
			return err // the queue manager is still running
		}
		m.engine, m.writer = nil, nil
		return errors.Join(err, writer.closeAfterCrash(), m.recordStop(Crashed))
	}
	m.engine, m.writer = nil, nil
	checkpointDue := writer.checkpointDue.Load()
	return errors.Join(writer.close(), m.updateState(func(saved *savedState) {
		saved.Suspended, saved.ChangeDue, saved.Queues, saved.Transactions = true, checkpointDue, queues, transactions
	}))
}

// Resume continues after [Manager.Suspend]. It first saves the state as no longer
// suspended, so that it counts as a crash if the process dies later. If the engine's
// suspend data is incomplete (engine.ErrNotSuspended), the queue manager is marked as
// crashed; after any other error Resume can be retried.
func (m *Manager) Resume(ctx context.Context) error {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	if !m.state().Suspended {
		return fmt.Errorf("resuming queue manager %s: %w", m.Name(), ErrNotSuspended)
	}
	if err := m.sys.WithoutStorageLimit(func() error { return m.resume(ctx) }); err != nil {
		return fmt.Errorf("resuming queue manager %s: %w", m.Name(), m.toEscape(err))
	}
	return nil
}

func (m *Manager) resume(ctx context.Context) error {
	writer, err := m.openJournal()
	if err != nil {
		return err
	}
	before := m.state()
	if err := m.updateState(func(saved *savedState) { saved.Suspended, saved.Queues, saved.Transactions = false, nil, nil }); err != nil {
		return errors.Join(err, writer.close())
	}
	e, err := engine.Resume(ctx, writer, m.engineOptions(writer))
	if err != nil {
		recordFailure := func(saved *savedState) {
			saved.Suspended, saved.Queues, saved.Transactions = true, before.Queues, before.Transactions
		}
		if errors.Is(err, engine.ErrNotSuspended) {
			recordFailure = func(saved *savedState) { saved.State = Crashed }
		}
		return errors.Join(err, writer.close(), m.updateState(recordFailure))
	}
	writer.engine.Store(e)
	if before.ChangeDue {
		writer.checkpointDue.Store(true)
	}
	m.engine, m.writer = e, writer
	return nil
}
