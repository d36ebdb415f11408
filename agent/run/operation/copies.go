package operation

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// StoreFilter reports whether a target reads the named store. Nil selects all stores.
type StoreFilter func(ctx context.Context, target mq.Target, name string) bool

// Selects calls the filter, if there is one.
func (f StoreFilter) Selects(ctx context.Context, target mq.Target, name string) bool {
	return f == nil || f(ctx, target, name)
}

// RememberCopies returns the context for one operation; see [store.Remember]. Only an apply writes the cache.
func (e Env) RememberCopies(ctx context.Context) context.Context {
	return store.Remember(ctx, e.cacheConfig())
}

// RememberCopiesForRestore is like [Env.RememberCopies], but a copy that cannot be read hides no other.
func (e Env) RememberCopiesForRestore(ctx context.Context) context.Context {
	config := e.cacheConfig()
	config.ReadsCopies = true
	return store.Remember(ctx, config)
}

func (e Env) cacheConfig() store.CacheConfig {
	return store.CacheConfig{StateDir: e.StateDir, IsWritable: e.Gate.Mode() == connect.Apply}
}

// StoresOf returns the sorted names of the stores that a target reads.
func (e Env) StoresOf(ctx context.Context, target mq.Target) []string {
	names := slices.Sorted(maps.Keys(e.Backends))
	return slices.DeleteFunc(names, func(name string) bool { return !e.ReadsStore.Selects(ctx, target, name) })
}

// StoredCopies returns the target's trusted copies in its stores. It skips what cannot be read,
// because every observation of the target reports that.
func (e Env) StoredCopies(ctx context.Context, target mq.Target) []store.Entry {
	return e.CopiesFrom(ctx, target, "")
}

// CopiesFrom is like StoredCopies, but leaves out the extents before the named one.
func (e Env) CopiesFrom(ctx context.Context, target mq.Target, extent string) []store.Entry {
	entries, _ := e.ListCopies(ctx, target, extent)
	return entries
}

// ListCopies is like CopiesFrom, and also returns any [store.ErrTooManyFiles]. A plan reports the
// other errors, but may list too few copies to meet that one.
func (e Env) ListCopies(ctx context.Context, target mq.Target, extent string) (entries []store.Entry, limitErr error) {
	for entry, err := range e.EntriesFrom(ctx, target, extent) {
		if errors.Is(err, store.ErrTooManyFiles) {
			limitErr = err
		}
		if entry.IsTrusted {
			entries = append(entries, entry)
		}
	}
	return entries, limitErr
}

// EntriesFrom is like CopiesFrom, but also yields the untrusted copies and the errors.
func (e Env) EntriesFrom(ctx context.Context, target mq.Target, extent string) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		for _, name := range e.StoresOf(ctx, target) {
			catalog, ok := e.Backends[name].(store.Catalog)
			if !ok {
				continue
			}
			for entry, err := range catalog.From(extent).Entries(ctx, target.ManagerName()) {
				if !yield(entry, err) {
					return
				}
			}
		}
	}
}

// MarkedButNeeded returns the copies that a prune has marked although snap requires them.
func (e Env) MarkedButNeeded(ctx context.Context, target mq.Target, snap snapshot.Snapshot) []store.Entry {
	var marked []store.Entry
	for entry, err := range e.EntriesFrom(ctx, target, snap.FirstCopy) {
		if err == nil && IsMarkedButNeeded(entry, snap) { // every observation reports an error
			marked = append(marked, entry)
		}
	}
	return marked
}

// IsMarkedButNeeded is the condition of [Env.MarkedButNeeded].
func IsMarkedButNeeded(entry store.Entry, snap snapshot.Snapshot) bool {
	return entry.IsTrusted && !entry.DeleteAfter.IsZero() && snap.NeedOf(entry.Copy).Required
}

// Unmark removes the mark of a prune from a copy, if it has one.
func (e Env) Unmark(ctx context.Context, c recovery.Copy) error {
	if pruner, ok := e.Backends[c.Store].Pruner(); ok {
		return pruner.Unmark(ctx, c)
	}
	return nil
}

// UnmarkAll unmarks as many of the copies as it can, and returns the first error.
func (e Env) UnmarkAll(ctx context.Context, entries []store.Entry) (err error) {
	for _, entry := range entries {
		if unmarkErr := e.Unmark(ctx, entry.Copy); err == nil {
			err = unmarkErr
		}
	}
	return err
}

// ErrContentDiffers means that a segment's content differs from the stored copy that has
// the same name.
var ErrContentDiffers = errors.New("the stored copy is not of this segment: their contents differ")

// DamageFinding reports extents that differ from their intact copies. Extents that were written
// again after a backup was restored can look the same, and their copies would break the log.
func DamageFinding(target mq.Target, extents ...string) finding.Finding {
	f := finding.ForTarget(target.Name, finding.SegmentDamaged,
		"the content of %s differs from the archived copy: it is damaged, or was written again", strings.Join(extents, " and "))
	return f.About(extents[0]).WithRemedy("If the log was restored from a backup or cold-started after the copy was made, the copy is outdated: "+
		"leave the log as it is, and record media images (rcdmqimg). Do the same if `mqhk selftest` reports extent-changes. "+
		"If you have replaced a corrupt extent with a good one, give up its copy instead. Otherwise move each such extent out of the log directory, keep it, "+
		"and run `mqhk archive restore %s --needed`. See docs/will-not-start.md.", target.Name)
}

// CompareWithCopy reads an extent file and returns [ErrContentDiffers] if its SHA-256
// differs from that of the stored copy c. Extent numbers repeat after a log is reverted
// to an older state, and only the content tells such extents apart.
func (e Env) CompareWithCopy(ctx context.Context, writer connect.Writer, c recovery.Copy) error {
	return e.compare(ctx, writer, c, func(dst io.Writer, content connect.Content) error {
		_, err := io.Copy(dst, content)
		return err
	})
}

// CompareAtStoreRate is like [Env.CompareWithCopy], but reads the extent at the rate and
// priority of archiving. It is for routine checks, for which no deletion or restore waits.
func (e Env) CompareAtStoreRate(ctx context.Context, writer connect.Writer, c recovery.Copy) error {
	catalog, ok := e.Backends[c.Store].(store.Catalog)
	if !ok {
		return e.CompareWithCopy(ctx, writer, c)
	}
	return e.compare(ctx, writer, c, func(dst io.Writer, content connect.Content) error {
		return catalog.ReadLog(ctx, dst, content, content.LocalPath)
	})
}

func (e Env) compare(ctx context.Context, writer connect.Writer, c recovery.Copy, read func(io.Writer, connect.Content) error) error {
	content, err := writer.Save(ctx, c.Segment, e.Stores[c.Store]) // despite its name, Save only opens an extent for reading
	if err != nil {
		return err
	}
	sum := sha256.New()
	err = read(sum, content)
	if err := errors.Join(err, content.Close()); err != nil {
		return fmt.Errorf("reading %s: %w", c.Segment, err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != c.SHA256 {
		return ErrContentDiffers
	}
	return nil
}

// IsComparable reports whether a segment is a complete file on disk, which
// [Env.CompareWithCopy] can read.
func IsComparable(snap snapshot.Snapshot, id recovery.SegmentID) bool {
	s, exists := snap.Segment(id)
	return snap.SegmentsAreFiles() && exists && (s.State == recovery.Online || s.State == recovery.Saved)
}

// CopyTimeout is the default timeout for reading or writing one stored copy.
const CopyTimeout = time.Hour

// Difference is the result of comparing the extents on disk with their copies.
type Difference struct {
	Extents []string // those that differ, newest first; at most two
	// Diverged is set if the copies are of another timeline: they are a clone's, or from
	// before a cold start or a restored backup. Otherwise the extents are damaged.
	Diverged bool
}

// CompareLog compares the extents that are both on disk and in a store with their copies.
// Once a reverted log has passed its old recovery points, only this reveals the revert.
//
// A wrong diagnosis of divergence would replace good copies with damaged extents, so it
// takes all of these: two extents differ, the newer differs from its start, as everything
// after a divergence does, and the queue manager has restarted since the copy was made.
func (e Env) CompareLog(ctx context.Context, writer connect.Writer, target mq.Target, snap snapshot.Snapshot) Difference {
	ctx, cancel := context.WithTimeout(ctx, CopyTimeout)
	defer cancel()
	d := Difference{Extents: e.differingExtents(ctx, writer, snap)}
	if len(d.Extents) == 0 {
		return d
	}
	newest, _ := snap.VerifiedCopy(recovery.SegmentID{QueueManager: target.ManagerName(), Name: d.Extents[0]})
	d.Diverged = e.madeElsewhere(ctx, target, newest) ||
		len(d.Extents) > 1 && !snap.Incarnations.SameStart(newest.Incarnation, snap.Inventories[0].Incarnation) && e.startDiffers(ctx, writer, newest)
	return d
}

// startBytes covers the header of an extent and its first two pages of log records.
const startBytes = 16 << 10

// startDiffers reports whether an extent is known to begin differently from its copy.
func (e Env) startDiffers(ctx context.Context, writer connect.Writer, c recovery.Copy) bool {
	readStart := func(content io.ReadCloser, err error) []byte {
		if err != nil {
			return nil
		}
		defer content.Close()
		start, _ := io.ReadAll(io.LimitReader(content, startBytes))
		return start
	}
	onDisk := readStart(writer.Save(ctx, c.Segment, e.Stores[c.Store]))
	stored := readStart(e.Backends[c.Store].Open(ctx, c))
	return len(onDisk) == len(stored) && !bytes.Equal(onDisk, stored)
}

// differingExtents compares newest first, and stops at the first extent that matches.
func (e Env) differingExtents(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot) []string {
	if !snap.SegmentsAreFiles() {
		return nil
	}
	var names []string
	for _, c := range slices.Backward(snap.Inventories[0].Copies) {
		if !IsComparable(snap, c.Segment) || slices.Contains(names, c.Segment.Name) {
			continue
		}
		switch err := e.CompareWithCopy(ctx, writer, c); {
		case err == nil:
			return names
		case errors.Is(err, ErrContentDiffers):
			names = append(names, c.Segment.Name)
		default: // the queue manager may have removed the extent meanwhile
			e.Log.Debug("cannot compare extent with its copy", "segment", c.Segment.Name, "err", err)
		}
		if len(names) == 2 || ctx.Err() != nil {
			break
		}
	}
	return names
}

// madeElsewhere reports whether neither the ledger nor the sidecar file knows the run that
// made a copy, as when it ran on a cloned host.
func (e Env) madeElsewhere(ctx context.Context, target mq.Target, c recovery.Copy) bool {
	entries := e.StoredCopies(ctx, target)
	i := slices.IndexFunc(entries, func(entry store.Entry) bool { return entry.Copy.SHA256 == c.SHA256 })
	if i < 0 || e.Ledger == nil {
		return false
	}
	run := entries[i].Manifest.Run
	known, err := e.Ledger.MayHaveRun(ctx, run, entries[i].Manifest.Created)
	sidecar, _, readErr := e.fetchSidecar(ctx, target)
	return err == nil && (readErr == nil || errors.Is(readErr, errNoSidecar)) && !known && !slices.Contains(sidecar.Runs, run)
}
