package engine

import (
	"context"
	"errors"
	"fmt"
)

// Verify reads and checks an object's file. If it is missing or modified, the object is
// marked as damaged. Verify returns [ErrDamaged] for any damaged object, and nil for an
// object that has no file yet.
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

// logDamage marks o as damaged and logs it, so that the next start does not trust the
// file.
func (e *Engine) logDamage(ctx context.Context, o *object) error {
	if _, err := e.write(ctx, &record{kind: recDamage, object: o.id}); err != nil {
		return fmt.Errorf("logging damage to %s: %w", o.ref, err)
	}
	o.markDamaged()
	return nil
}

// Harden updates one object's file as the next checkpoint would, for files that are read
// while the queue manager runs. If the file is missing or modified, the object is marked
// as damaged and Harden returns [ErrDamaged].
func (e *Engine) Harden(ctx context.Context, ref Ref) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return fmt.Errorf("hardening: %w", err)
	}
	if !o.dirty {
		return nil
	}
	// Force the log first: after a crash no file may be newer than the log.
	if err := e.force(ctx, e.lastLSN); err != nil {
		return err
	}
	err = e.store.write(o, e.log.Durable())
	if errors.Is(err, errFileChanged) {
		logErr := e.logDamage(ctx, o)
		if logErr == nil {
			logErr = e.force(ctx, e.lastLSN)
		}
		return errors.Join(fmt.Errorf("%s: %w: %w", ref, ErrDamaged, err), logErr)
	}
	if err != nil {
		return err
	}
	return e.store.syncDirs()
}
