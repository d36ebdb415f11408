package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Recreate performs media recovery as the command rcrmqobj does: it recreates damaged
// objects from their media images and the later log records, and returns an outcome for
// each object.
//
// If an extent is missing, Recreate stops at that object and returns an [*Error] with ID
// AMQ6767 that wraps the [*engine.LogError]. A new call succeeds once that extent and all
// later ones are restored. For a circular log Recreate returns [ErrLogType], unless the
// selection is a derived file (see isDerived), which needs no image.
func (m *Manager) Recreate(ctx context.Context, selection Selection) ([]RecreateResult, error) {
	var results []RecreateResult
	err := m.withLogSpace(ctx, "recreating objects", int64(m.costs.Define+m.costs.Delete), func(e *engine.Engine) error {
		found, err := selection.find(e)
		if errors.Is(err, ErrObjectType) || err != nil && m.isLinear() {
			return err
		}
		if !m.isLinear() && (err != nil || !isDerived(found[0].Ref.Kind)) {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		for _, object := range found {
			if selection.isGeneric() && !object.Damaged {
				continue // a generic name selects only damaged objects
			}
			result := m.recreateOne(ctx, e, object)
			results = append(results, result)
			if result.Err != nil && result.Outcome == NoImage {
				return result.Err
			}
		}
		return nil
	})
	return results, err
}

// isDerived reports whether a file is recreated from the queue manager's other data
// instead of from an image.
func isDerived(kind engine.Kind) bool {
	return kind == objects.SyncFile || kind == objects.ClientChannelTable
}

func (m *Manager) recreateOne(ctx context.Context, e *engine.Engine, object engine.Object) RecreateResult {
	result := RecreateResult{Ref: object.Ref}
	recreated, err := m.recreateObject(ctx, e, object.Ref)
	var logErr *engine.LogError
	switch {
	case err == nil && recreated:
		m.clearDamageReported(object.Ref)
		result.Outcome, result.Err = Recreated, m.logMessage("AMQ7081", objectInserts(object.Ref))
	case err == nil:
		result.Outcome = NotDamaged
	case errors.Is(err, engine.ErrNotRecoverable):
		result.Outcome, result.Err = NotRecoverable, err
	case errors.As(err, &logErr):
		mqErr := m.missingExtentError(logErr, fmt.Errorf("%w: %w", ErrNoImage, err))
		result.Outcome, result.Err = NoImage, errors.Join(mqErr, m.logMessage(mqErr.ID, mqErr.Inserts))
	default:
		result.Outcome, result.Err = Damaged, err
	}
	return result
}

func (m *Manager) recreateObject(ctx context.Context, e *engine.Engine, ref engine.Ref) (bool, error) {
	if !isDerived(ref.Kind) {
		return e.RecoverObject(ctx, ref)
	}
	const purge = false
	if err := e.Delete(ctx, ref, purge); err != nil {
		return false, err
	}
	if ref == channelTable {
		return true, m.updateChannelTable(ctx, e)
	}
	if err := e.Define(ctx, ref, nil); err != nil {
		return true, err
	}
	return true, e.Harden(ctx, ref)
}

// RecreateResult is the result of rcrmqobj for one object.
type RecreateResult struct {
	Ref     engine.Ref
	Outcome Outcome
	Err     error
}
