package operation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ErrContentDiffers means that a segment's content differs from the stored copy that has
// the same name.
var ErrContentDiffers = errors.New("the stored copy is not of this segment: their contents differ")

// CompareWithCopy reads an extent file and returns [ErrContentDiffers] if its SHA-256
// differs from that of the stored copy c. Extent numbers repeat after a log is reverted
// to an older state, and only the content tells such extents apart.
func (e Env) CompareWithCopy(ctx context.Context, writer connect.Writer, c recovery.Copy) error {
	content, err := writer.Save(ctx, c.Segment, e.Stores[c.Store]) // despite its name, Save only opens an extent for reading
	if err != nil {
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, content)
	if err := errors.Join(err, content.Close()); err != nil {
		return fmt.Errorf("reading %s: %w", c.Segment, err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != c.SHA256 {
		return ErrContentDiffers
	}
	return nil
}

// CopyTimeout is the default timeout for reading or writing one stored copy.
const CopyTimeout = time.Hour

// MinDifferingExtents is the number of extents that must differ from their copies before
// the log is considered to have been reset. A single difference may be a damaged extent.
const MinDifferingExtents = 2

// RewrittenExtents detects a log that was replaced by a new one with the same extent
// names. It compares the extents that are both on disk and in a store with their copies,
// newest first. It returns the names of up to MinDifferingExtents extents that differ, and
// stops at the first extent that matches its copy.
//
// A cold start (restarting the queue manager with a new, empty log) has this effect. Once
// the new log has passed the old extent numbers and the queue manager has been restarted
// again, only the content reveals the cold start.
func (e Env) RewrittenExtents(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot) []string {
	if snap.Directory == "" { // segments are not files
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, CopyTimeout)
	defer cancel()
	var names []string
	for _, c := range slices.Backward(snap.Inventories[0].Copies) {
		s, exists := snap.Segment(c.Segment)
		if !exists || s.State != recovery.Online && s.State != recovery.Saved || slices.Contains(names, s.ID.Name) {
			continue
		}
		switch err := e.CompareWithCopy(ctx, writer, c); {
		case err == nil:
			return names
		case errors.Is(err, ErrContentDiffers):
			names = append(names, s.ID.Name)
		default: // the queue manager may have removed the extent meanwhile
			e.Log.Debug("cannot compare extent with its copy", "segment", s.ID.Name, "err", err)
		}
		if len(names) == MinDifferingExtents || ctx.Err() != nil {
			break
		}
	}
	return names
}

// MadeElsewhere reports whether neither the ledger nor the sidecar file knows the run that
// made a copy, as when it ran on a cloned host.
func (e Env) MadeElsewhere(ctx context.Context, target mq.Target, c recovery.Copy) bool {
	entries := e.StoredCopies(ctx, target)
	i := slices.IndexFunc(entries, func(entry store.Entry) bool { return entry.Copy.SHA256 == c.SHA256 })
	if i < 0 || e.Ledger == nil {
		return false
	}
	run := entries[i].Manifest.Run
	known, err := e.Ledger.HasRun(ctx, run)
	var sidecar ledger.Sidecar
	var readErr error
	connectErr := e.Observe(ctx, target, func(cache *querycache.Cache) {
		sidecar, readErr = ReadSidecar(ctx, cache.Source(), target.ManagerName())
	})
	return errors.Join(err, readErr, connectErr) == nil && !known && !slices.Contains(sidecar.Runs, run)
}
