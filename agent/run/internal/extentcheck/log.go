// Package extentcheck notices when a complete extent changes on the disk. It records the checksum of each
// extent that is older than the restart point, which MQ never writes again, and compares it later.
//
// An extent that differs becomes a [recovery.KnownSegment], from which each observation derives the rest.
package extentcheck

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Log is what the check needs of a snapshot.
type Log struct {
	extents     []extent // oldest first
	first       string   // the oldest extent that may return to the disk
	incarnation string
	lineage     string
	restoredAt  time.Time // see [recovery.Loss]
	comparer    platform.IncarnationComparer
}

// extent is complete, on the disk, and older than the restart point.
type extent struct {
	name, fingerprint string
	bytes             int64
	copySHA256        string // empty without a copy
	isChanged         bool   // an earlier check has found that
	isInOrder         bool   // it was not written after any later extent
}

// LogOf returns nil unless a snapshot shows the linear log of a running queue manager, without any doubt.
func LogOf(snap snapshot.Snapshot) *Log {
	if !snap.SegmentsAreFiles() || snap.NotLocal != "" || snap.Reverted {
		return nil
	}
	inv := snap.Inventories[0]
	restart := slices.IndexFunc(inv.Required, func(r recovery.RequiredRange) bool { return r.Kind == recovery.Restart })
	if restart < 0 || inv.IsReplicated || inv.MayHideSegments() || !inv.CanRecordPoints() {
		return nil
	}
	log := &Log{first: inv.Segments[0].ID.Name, incarnation: inv.Incarnation, lineage: snap.Lineage, comparer: snap.Incarnations}
	log.restoredAt = inv.Backups.Loss.RestoredAt
	for _, p := range inv.Backups.PromisedPoints() {
		if mq.ExtentPrecedes(p.Segment, log.first) {
			log.first = p.Segment
		}
	}
	copies := map[string]string{}
	for _, c := range inv.Copies {
		if c.Verified {
			copies[c.Segment.Name] = c.SHA256
		}
	}
	changed := map[string]bool{}
	for _, k := range inv.Known {
		changed[k.Segment] = changed[k.Segment] || k.IsChanged()
	}
	var earliest time.Time // of the later extents
	for _, s := range slices.Backward(inv.Segments) {
		if !s.State.Readable() {
			continue
		}
		modified := snap.Info(s.ID).Modified
		if s.To < inv.Required[restart].From {
			log.extents = append(log.extents, extent{
				name: s.ID.Name, fingerprint: s.Fingerprint, bytes: s.Bytes,
				copySHA256: copies[s.ID.Name], isChanged: changed[s.ID.Name], isInOrder: !modified.After(earliest),
			})
		}
		if earliest.IsZero() || modified.Before(earliest) {
			earliest = modified
		}
	}
	slices.Reverse(log.extents)
	return log
}

// owns reports whether a checksum is that of an extent of this log which may still be needed.
func (l *Log) owns(sum ledger.ExtentChecksum) bool {
	return !mq.ExtentPrecedes(sum.Extent, l.first) && l.comparer.SameLog(sum.Incarnation, l.incarnation, sum.Extent) != recovery.Different
}
