package storeadmin

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Checksums implements [store.Ledger].
type Checksums struct {
	Ledger     func() *ledger.Ledger // which is opened after the stores are made; nil if there is none
	IsOptional bool                  // a ledger that fails counts as none
	Log        *slog.Logger

	hasFailed atomic.Bool
}

// Record implements [store.Ledger].
func (s *Checksums) Record(ctx context.Context, storeName string, m store.Manifest) error {
	l := s.Ledger()
	if l == nil {
		return nil
	}
	return l.RecordChecksum(ctx, m.QueueManager, checksumOf(storeName, m))
}

func checksumOf(storeName string, m store.Manifest) ledger.Checksum {
	return ledger.Checksum{
		Store: storeName, Library: m.Library, Segment: m.Segment, Opened: m.Opened, Closed: m.Closed,
		Incarnation: m.Incarnation, IsDocument: m.Document != nil, Bytes: m.Bytes, SHA256: m.SHA256,
	}
}

// Compare implements [store.Ledger].
func (s *Checksums) Compare(ctx context.Context, storeName string, manifests []store.Manifest) ([]store.Comparison, error) {
	results := make([]store.Comparison, len(manifests))
	l := s.Ledger()
	if l == nil || s.hasFailed.Load() {
		return results, nil
	}
	names := make([]string, len(manifests))
	for i, m := range manifests {
		names[i] = m.Segment
	}
	recorded, err := l.Checksums(ctx, manifests[0].QueueManager, names)
	if err != nil {
		// A slow store must not be able to switch the comparison off.
		if !s.IsOptional || ctx.Err() != nil {
			return nil, err
		}
		s.hasFailed.Store(true)
		s.Log.Warn("copies are not compared with the ledger's checksums", "err", err)
	}
	for i, m := range manifests {
		results[i] = compareChecksum(checksumOf(storeName, m), recorded[m.Segment])
	}
	return results, nil
}

// compareChecksum compares what a manifest claims with the records of that name, oldest first.
// Only a record of this very copy confirms it. The record of any copy that it could pass for
// contradicts it, because a forger chooses the fields of a manifest too.
func compareChecksum(claim ledger.Checksum, recorded []ledger.Checksum) store.Comparison {
	if slices.Contains(recorded, claim) {
		return store.Confirmed
	}
	for _, r := range slices.Backward(recorded) {
		same, known := couldPassFor(claim, r)
		switch {
		case !same:
		case r.SHA256 != claim.SHA256 || r.Bytes != claim.Bytes:
			return store.Contradicted
		case r.IsMigrated && known:
			return store.Confirmed
		}
	}
	return store.NotRecorded
}

// couldPassFor reports whether a restore could use the claimed copy in place of the recorded one,
// and whether they are known to be of the same segment. Names alone do not tell: they are
// reused, and other queue managers of the same name may share the store.
func couldPassFor(claim, r ledger.Checksum) (same, known bool) {
	switch {
	case r.IsDocument || claim.IsDocument:
		return r.Store == claim.Store && r.Incarnation == claim.Incarnation, true
	case r.Library == "":
		match := drivers.SameLog(mq.Multiplatforms, r.Incarnation, claim.Incarnation, r.Segment)
		return match != recovery.Different, match == recovery.Same || r.Incarnation == ""
	}
	match := drivers.SameLog(mq.IBMi, r.Incarnation, claim.Incarnation, r.Segment)           // if it is unknown, the times decide
	if match == recovery.Different || r.Library != claim.Library || r.Store != claim.Store { // each store has its own save file
		return false, true
	}
	seconds := func(text string) int64 { return mq.TimestampOrZero(text).Unix() }
	sameStart := seconds(r.Opened) == seconds(claim.Opened)
	sameEnd := seconds(r.Closed) == seconds(claim.Closed)
	overlaps := seconds(r.Opened) < seconds(claim.Closed) && seconds(claim.Opened) < seconds(r.Closed)
	// A migrated record has no QMID, and the receivers of another system overlap too.
	return sameStart || sameEnd || overlaps && !r.IsMigrated, sameStart && sameEnd
}
