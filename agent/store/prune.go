package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
)

// DefaultGracePeriod lets a host that runs weekly miss one run and still save its copies.
const DefaultGracePeriod = 14 * 24 * time.Hour

// PruneCommand returns the command that prunes the copies of a target in the named store, or in all
// if the name is empty. Advice should name the store, because a policy may keep the copies in another.
func PruneCommand(target, storeName string) string {
	command := "mqhk archive prune " + target + " --apply"
	if storeName != "" {
		command += " --store " + storeName
	}
	return command
}

// GracePeriod implements [Pruner].
func (r *Repository) GracePeriod() time.Duration { return r.gracePeriod }

// Versioning implements [Pruner].
func (r *Repository) Versioning(ctx context.Context) Versioning {
	if storage, ok := r.storage.(*bucketStorage); ok {
		return storage.bucket.Versioning(ctx)
	}
	return Unversioned
}

func (r *Repository) deleteAfter(m Manifest) time.Time {
	if m.Marked.IsZero() {
		return time.Time{}
	}
	return m.Marked.Add(r.gracePeriod)
}

// IsDue reports whether the copy's grace period has ended. A grace period of zero needs no
// mark, so that a store can be pruned when it is too full to write one.
func (m Manifest) IsDue(gracePeriod time.Duration, now time.Time) bool {
	return gracePeriod == 0 || !m.Marked.IsZero() && !now.Before(m.Marked.Add(gracePeriod))
}

// MarkTime returns the time of a mark that is set now. It is not before the last
// verification, so that a clock that is far behind cannot shorten the grace period.
func (m Manifest) MarkTime(now time.Time) time.Time {
	if m.Verified.After(now) {
		return m.Verified
	}
	return now.UTC()
}

// Mark implements [Pruner].
func (r *Repository) Mark(ctx context.Context, cp recovery.Copy, now time.Time) error {
	m, err := r.manifestOf(ctx, cp)
	if err == nil && m.Marked.IsZero() {
		err = r.updateManifest(ctx, m, func(m *Manifest) { m.Marked = m.MarkTime(now) })
	}
	if errors.Is(err, fsys.ErrDiskFull) || errors.Is(err, fsys.ErrQuotaFull) {
		err = fmt.Errorf("%w; a mark needs a little free space, see docs/disk-full.md#a-store-is-full", err)
	}
	if err != nil {
		return fmt.Errorf("store %s: marking %s for deletion: %w", r.name, cp.Segment, err)
	}
	return nil
}

// Unmark implements [Pruner].
func (r *Repository) Unmark(ctx context.Context, cp recovery.Copy) error {
	m, err := r.manifestOf(ctx, cp)
	if err == nil && !m.Marked.IsZero() {
		err = r.updateManifest(ctx, m, func(m *Manifest) { m.Marked = time.Time{} })
	}
	if err != nil {
		return fmt.Errorf("store %s: removing the mark from %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

// Prune removes a copy that has been marked for the whole grace period, and otherwise
// returns ErrNotDue. The caller must also have found that no recovery needs the copy. That
// alone is not enough, because another host that shares the store, such as the original of
// a clone, may need it; the grace period gives that host time to remove the mark.
//
// The manifest is removed first. If the removal is then interrupted, the copy is no longer
// listed, and the next process that writes to the directory completes the removal. Prune
// returns ErrNotFound if the copy is gone or has different content. If the manifest is
// unreadable, nothing is removed.
func (r *Repository) Prune(ctx context.Context, cp recovery.Copy, now time.Time) error {
	if err := r.prune(ctx, cp, r.gracePeriod, now); err != nil {
		return fmt.Errorf("store %s: removing %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

func (r *Repository) prune(ctx context.Context, cp recovery.Copy, gracePeriod time.Duration, now time.Time) error {
	if _, ok := r.Pruner(); !ok {
		return ErrRemoveUnsupported
	}
	m, err := r.manifestOf(ctx, cp) // check first, because locking creates the directory
	if err != nil {
		return err
	}
	return r.withLock(ctx, m.copyID(), func(segment lockedSegment) error {
		m, err := r.manifestOf(ctx, cp) // the copy may have been replaced or unmarked meanwhile
		if err == nil {
			err = r.trust(m)
		}
		if err == nil && r.needsAdoption(m) { // its mark may be forged
			err = ErrUnauthenticated
		}
		if err == nil && !m.IsDue(gracePeriod, now) {
			err = ErrNotDue
		}
		if err == nil {
			err = segment.remove(ctx, m.Manifest)
		}
		return err
	})
}
