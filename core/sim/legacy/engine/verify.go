package engine

import (
	"context"
	"errors"
	"fmt"
)

// Verify reads and checks an object's file. If the file is missing or was modified
// externally, the object is marked as damaged. Verify returns [ErrDamaged] for any
// damaged object, and nil for an object that has no file yet.
func (e *Engine) Verify(ctx context.Context, ref Ref) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return fmt.Errorf("verifying: %w", err)
	}
	// hardened is the log position up to which the file is current; 0 means no file yet.
	if o.file.hardened == 0 {
		return nil
	}
	_, fileErr := e.store.readVerified(o)
	if fileErr == nil || !isFileDamage(fileErr) {
		return fileErr
	}
	err = e.logDamage(ctx, o)
	if err == nil {
		err = e.force(ctx, e.lastLSN)
	}
	return errors.Join(fmt.Errorf("%s: %w: %w", ref, ErrDamaged, fileErr), err)
}

// logDamage marks o as damaged and logs the damage, so that the next start does not trust
// the object's file.
func (e *Engine) logDamage(ctx context.Context, o *object) error {
	if _, err := e.write(ctx, &record{kind: recDamage, object: o.id}); err != nil {
		return fmt.Errorf("logging damage to %s: %w", o.ref, err)
	}
	o.markDamaged()
	return nil
}
