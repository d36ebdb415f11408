package extentcheck

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Checker checks the extents of one target. It needs a writable ledger, but no lease.
type Checker struct {
	operation.Env
	Target mq.Target
	Store  string // of the task, for its rate; may be empty
}

// targets returns the name of the target, and those of the others with its log.
func (c Checker) targets() []string {
	return append([]string{c.Target.Name}, c.SameLogs.Found(c.Target.Name)...)
}

func (c Checker) pace() store.Pace {
	if catalog, ok := c.Backends[c.Store].(store.Catalog); ok {
		return catalog.Pace()
	}
	return store.DefaultPace()
}

func (c Checker) read(ctx context.Context, reader connect.ExtentReader, name string) (connect.Checksum, error) {
	ctx, cancel := context.WithTimeout(ctx, operation.CopyTimeout)
	defer cancel()
	return connect.RunCancelable(ctx, func() (connect.Checksum, error) { return reader.Checksum(ctx, name, c.pace()) })
}

func (c Checker) record(ctx context.Context, k recovery.KnownSegment) error {
	for _, name := range c.targets() {
		if err := c.Ledger.RecordChangedExtent(context.WithoutCancel(ctx), name, c.Target.ManagerName(), k); err != nil {
			return err
		}
	}
	return nil
}

// recordChange records that an extent no longer has its checksum. readErr is set if it could not be read at all.
func (c Checker) recordChange(ctx context.Context, log *Log, sum ledger.ExtentChecksum, readErr error) error {
	now, err := c.AgentTime(ctx, c.Target)
	if err != nil {
		return err
	}
	k := recovery.KnownSegment{At: now.UTC(), Segment: sum.Extent, Position: log.lineage, SHA256: sum.SHA256}
	if errors.Is(readErr, connect.ErrUnreadable) {
		k.ReadError = plaintext.Truncate(plaintext.EscapeUTF8(readErr.Error()), 200)
	}
	return c.record(ctx, k)
}

// mayBeRewritten reports whether MQ itself may have written an extent since its checksum was taken. That
// takes a restore of the log and a new start, after which MQ writes the extents in their order again.
//
// Most restores begin a new timeline, which has no checksums. Two kinds do not: a restore that only a dry
// run has seen, and a restore that removed mqhk.json.
func (c Checker) mayBeRewritten(ctx context.Context, log *Log, e extent, sum ledger.ExtentChecksum) bool {
	if e.fingerprint == sum.Fingerprint || !e.isInOrder || log.comparer.SameStart(sum.Incarnation, log.incarnation) {
		return false
	}
	if log.restoredAt.After(sum.Verified) {
		return true
	}
	var sidecar ledger.Sidecar
	err := c.Observe(ctx, c.Target, func(cache *querycache.Cache) (err error) {
		sidecar, err = operation.ReadSidecar(ctx, cache.Source(), c.Target.ManagerName())
		return err
	})
	return err == nil && sidecar.Stamp.File != sum.SidecarFile
}

// maxRecheckTime keeps a failing disk from delaying the plan.
const maxRecheckTime = time.Minute

// Recheck reads the changed extents again, so that the plan counts those that an operator has replaced. shared
// is the loss in the file beside the log. It stops at the newest extent that is still bad, because no older one
// decides what is usable.
func (c Checker) Recheck(ctx context.Context, shared recovery.Loss) error {
	known, err := c.Ledger.KnownSegments(ctx, c.Target.Name, c.Target.ManagerName())
	if err != nil {
		return err
	}
	changed := slices.DeleteFunc(shared.AddUnreadableTo(known), func(k recovery.KnownSegment) bool { return !k.IsChanged() })
	if len(changed) == 0 {
		return nil
	}
	slices.SortFunc(changed, func(a, b recovery.KnownSegment) int {
		_, first, _ := mq.ParseExtent(a.Segment)
		_, second, _ := mq.ParseExtent(b.Segment)
		return mq.ExtentDistance(first, second)
	})
	ctx, cancel := context.WithTimeout(ctx, maxRecheckTime)
	defer cancel()
	reader, err := c.Gate.ExtentReader(ctx, c.Target)
	if err != nil {
		return err
	}
	defer reader.Close()
	for _, k := range changed {
		found, err := c.read(ctx, reader, k.Segment)
		if errors.Is(err, connect.ErrFileChanged) { // it is not on the disk
			continue
		}
		if err != nil || found.SHA256 != k.SHA256 {
			return err
		}
		k.IsOver = true
		if err := c.record(ctx, k); err != nil {
			return err
		}
	}
	return nil
}
