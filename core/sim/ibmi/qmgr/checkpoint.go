package qmgr

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// This file decides when the queue manager takes a checkpoint and when it publishes its
// recovery points, that is, reports the oldest journal entries that restart and media
// recovery need (see [Manager.publish]). Two IBM i commands matter here: RCDMQMIMG
// records media images, and CHGJRN attaches a new journal receiver.

// eventRule says whether an event causes a checkpoint and whether it publishes the
// recovery points.
type eventRule struct {
	name event
	// takesCheckpoint is set if the event causes a checkpoint. takenByEngine is set if
	// package engine takes that checkpoint itself, so that handleEvent must not.
	takesCheckpoint, takenByEngine bool
	// publishes is set if the event sends AMQ7460 and AMQ7462 and updates AMQJRNINF.
	publishes bool
	// source says where IBM documents the rule.
	source string
}

// event is something that may cause a checkpoint.
type event string

const (
	onStart event = "start"
	onEnd   event = "end"
	// onInterval means that enough time has passed since the last checkpoint.
	onInterval event = "interval"
	// onRecords means that enough records have been written since the last checkpoint.
	onRecords              event = "records"
	onAutoReceiverChange   event = "automatic change of receivers"
	onAllImages            event = "RCDMQMIMG *ALL *ALL DSPJRNDTA(*YES)"
	onSomeImages           event = "any other RCDMQMIMG"
	onManualReceiverChange event = "manual CHGJRN"
)

// IBM MQ documentation topics that eventRules cites.
const (
	checkpointsTopic = `"Checkpoints on IBM MQ for IBM i"`
	journalTopic     = `"Journal management on IBM i"`
)

// eventRules has one rule for every event.
var eventRules = []eventRule{
	{name: onStart, takesCheckpoint: true, takenByEngine: true, publishes: true, source: checkpointsTopic + ", " + journalTopic},
	{name: onEnd, takesCheckpoint: true, takenByEngine: true, source: checkpointsTopic + "; not listed in " + journalTopic},
	{name: onInterval, takesCheckpoint: true, source: checkpointsTopic + "; not every checkpoint publishes"},
	{name: onRecords, takesCheckpoint: true, source: checkpointsTopic + "; not every checkpoint publishes"},
	{name: onAutoReceiverChange, takesCheckpoint: true, publishes: true, source: checkpointsTopic + ", " + journalTopic},
	{name: onAllImages, takesCheckpoint: true, publishes: true, source: "RCDMQMIMG, " + checkpointsTopic + ", " + journalTopic},
	{name: onSomeImages, source: "RCDMQMIMG: images without a checkpoint"},
	{name: onManualReceiverChange, source: "inferred: not listed in " + checkpointsTopic},
}

// handleEvent applies the rule for an event.
func (m *Manager) handleEvent(ctx context.Context, name event, e *engine.Engine) error {
	for _, rule := range eventRules {
		if rule.name != name {
			continue
		}
		if rule.takesCheckpoint && !rule.takenByEngine {
			if _, err := e.Checkpoint(ctx); err != nil {
				return fmt.Errorf("checkpoint on %s: %w", name, err)
			}
		}
		if rule.publishes {
			if err := m.publish(e); err != nil {
				return fmt.Errorf("publishing the recovery points on %s: %w", name, err)
			}
		}
		return nil
	}
	panic("unknown event: " + string(name))
}

// Tick takes a checkpoint if one is due, and publishes the recovery points after an
// automatic receiver change. Operations that write to the journal do the same work when
// they finish, so only an idle queue manager depends on Tick. Tick does nothing if the
// queue manager is not running.
func (m *Manager) Tick(ctx context.Context) error {
	m.runMu.RLock()
	defer m.runMu.RUnlock()
	if m.engine == nil {
		return nil
	}
	m.checkpointMu.Lock()
	defer m.checkpointMu.Unlock()
	if err := m.toEscape(m.checkpointIfDue(ctx)); err != nil {
		return fmt.Errorf("housekeeping of queue manager %s: %w", m.Name(), err)
	}
	return nil
}

// checkpointIfDue handles the event that is due, if any. After a failure the event stays
// due. The caller must hold checkpointMu, and runMu for reading.
func (m *Manager) checkpointIfDue(ctx context.Context) error {
	name := m.dueEvent()
	if name == "" {
		return nil
	}
	if err := m.writer.log.CheckSequence(); err != nil {
		return err
	}
	if name == onAutoReceiverChange {
		m.writer.checkpointDue.Store(false) // clear it first, so that a concurrent change is not missed
	}
	err := m.handleEvent(ctx, name, m.engine)
	if err != nil && name == onAutoReceiverChange {
		m.writer.checkpointDue.Store(true)
	}
	return err
}

// dueEvent returns the event that is due, or "". Checkpoint thresholds count journal
// records (IBM MQ, "Checkpoints on IBM MQ for IBM i").
func (m *Manager) dueEvent() event {
	records, _ := m.engine.RecordCounts()
	if m.writer.checkpointDue.Load() {
		return onAutoReceiverChange
	}
	if records < engine.MinIntervalOperations {
		return "" // no checkpoint can be due yet; skip engine.Status, which visits every object
	}
	switch engine.CheckpointDue(records, m.engine.Status().RecoveryPoints.Checkpoint.Time, m.sys.Now()) {
	case engine.TriggerOperations:
		return onRecords
	case engine.TriggerInterval:
		return onInterval
	}
	return ""
}

// write runs fn, an operation that may write to the journal, then takes any checkpoint
// that has become due. A failed checkpoint does not fail the operation; the checkpoint
// stays due and the next call retries it. The text op describes the operation in error
// messages.
func (m *Manager) write(ctx context.Context, op string, fn func(*engine.Engine) error) error {
	return m.withEngine(op, func(e *engine.Engine) error {
		if err := m.toEscape(m.writer.log.CheckSequence()); err != nil {
			return err
		}
		recordsBefore := uint64(0)
		wasFull := m.journalFullReported.Load()
		if wasFull {
			_, recordsBefore = e.RecordCounts()
		}
		if err := m.toEscape(fn(e)); err != nil {
			return err
		}
		if _, recordsAfter := e.RecordCounts(); wasFull && recordsAfter > recordsBefore {
			m.journalFullReported.Store(false) // the journal accepts entries again
		}
		if m.checkpointMu.TryLock() {
			defer m.checkpointMu.Unlock()
			_ = m.toEscape(m.checkpointIfDue(ctx))
		}
		return nil
	})
}
