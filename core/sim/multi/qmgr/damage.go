package qmgr

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// reportNewDamage writes AMQ7472 (object damaged) to the error log for each damaged
// object that has not been reported yet. If the queue manager object is damaged, it also
// sets mustEnd, so that endIfDamaged stops the queue manager after the current operation.
func (m *Manager) reportNewDamage(e *engine.Engine) {
	for _, object := range e.Objects() {
		if !object.Damaged {
			continue
		}
		if alreadyReported := m.markDamageReported(object.Ref); alreadyReported {
			continue
		}
		m.logOwner.deferError(m.logDamage(object.Ref))
		if object.Ref.Kind == objects.QueueManager {
			m.mustEnd.Store(true)
		}
	}
}

// markDamageReported records that the damage to an object has been reported.
func (m *Manager) markDamageReported(ref engine.Ref) (alreadyReported bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	alreadyReported = m.damageReported[ref]
	m.damageReported[ref] = true
	return alreadyReported
}

func (m *Manager) clearDamageReported(ref engine.Ref) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.damageReported, ref)
}

func (m *Manager) logDamage(ref engine.Ref) error { return m.logMessage("AMQ7472", objectInserts(ref)) }

// objectInserts returns the inserts (the variable parts) of a message about an object.
func objectInserts(ref engine.Ref) Inserts {
	return Inserts{C1: ref.Name, C2: objects.TypeName(ref.Kind)}
}

// reportStartupDamage writes AMQ7472 for each object that was found damaged during the
// start, and AMQ7081 (object recreated) for each object that the start recreated.
func (m *Manager) reportStartupDamage(e *engine.Engine, restarted engine.RestartReport) error {
	m.mu.Lock()
	clear(m.damageReported)
	m.mu.Unlock()
	var err error
	for _, ref := range restarted.Recovered {
		err = errors.Join(err, m.logDamage(ref), m.logMessage("AMQ7081", objectInserts(ref)))
	}
	m.reportNewDamage(e)
	return err
}

// Damage injects a fault: it damages an object as a failing disk would, and writes
// AMQ7472. Damaging the queue manager object ends the queue manager.
func (m *Manager) Damage(ctx context.Context, ref engine.Ref) error {
	// The damage is logged. Reserve as much log space for that record as for a delete.
	return m.withLogSpace(ctx, "damaging "+ref.String(), int64(m.costs.Delete), func(e *engine.Engine) error {
		if err := e.Damage(ctx, ref); err != nil {
			return err
		}
		m.reportNewDamage(e)
		return nil
	})
}

// Verify reads the file of an object, as MQ does when the object is first used after a
// start. If the file is invalid, Verify marks the object as damaged.
func (m *Manager) Verify(ctx context.Context, ref engine.Ref) error {
	// Reserve log space for a damage record, as Damage does.
	return m.withLogSpace(ctx, "opening "+ref.String(), int64(m.costs.Delete), func(e *engine.Engine) error {
		return e.Verify(ctx, ref)
	})
}
