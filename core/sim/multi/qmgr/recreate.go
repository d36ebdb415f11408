package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Recreate performs media recovery as the command rcrmqobj does: it recreates each
// damaged object from its media image (a full copy of the object in the log) and the
// later log records. It returns an outcome for each object.
//
// If an extent is missing, Recreate stops at that object and returns an [*Error] with ID
// AMQ6767 that wraps the [*engine.LogError]. A new call succeeds once that extent and all
// later ones are restored.
//
// A circular log has no media images, so Recreate returns [ErrLogType] for it. The
// exception is a selection of a file that needs no image; see isDerived.
func (m *Manager) Recreate(ctx context.Context, selection Selection) ([]RecreateResult, error) {
	var results []RecreateResult
	err := m.withLogSpace(ctx, "recreating objects", int64(m.costs.Define+m.costs.Delete), func(e *engine.Engine) error {
		found, err := selection.find(e)
		if errors.Is(err, ErrObjectType) || err != nil && m.isLinear() {
			return err
		}
		// On a circular log, "media recovery not allowed" takes precedence over "no such
		// object".
		if !m.isLinear() && (err != nil || !isDerived(found[0].Ref.Kind)) {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		for _, object := range found {
			if selection.isGeneric() && !object.Damaged {
				continue // a name with a wildcard selects only damaged objects
			}
			result := m.recreateAndReport(ctx, e, object)
			results = append(results, result)
			if result.Err != nil && result.Outcome == NoImage {
				return result.Err
			}
		}
		return nil
	})
	return results, err
}

// isDerived reports whether kind is one of the two files that are recreated from the
// queue manager's other data instead of from a media image: the channel synchronization
// file and the client channel table.
func isDerived(kind engine.Kind) bool {
	return kind == objects.SyncFile || kind == objects.ClientChannelTable
}

// recreateAndReport recreates one object, writes the message for the outcome to the error
// log, and returns the outcome.
func (m *Manager) recreateAndReport(ctx context.Context, e *engine.Engine, object engine.Object) RecreateResult {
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

// recreateObject recovers an object from its media image or, for a derived file, deletes
// the file and creates it again. It returns false without an error if there was nothing
// to do, because the object is not damaged.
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
