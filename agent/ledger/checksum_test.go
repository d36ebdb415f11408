package ledger

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A ledger of 0.1.0 has its checksums in the audit log, and keeps them when it gets the table.
func TestChecksumsInOlderLedger(t *testing.T) {
	ctx := t.Context()
	l := mustOpen(t, stateDir(t), Options{})
	_, err := l.db.ExecContext(ctx, "DROP TABLE checksum")
	must(t, err)
	lease := mustClaim(t, l, scheduledRun("1"))
	segment := recovery.SegmentID{QueueManager: "QM1", Library: "LIB", Name: "AMQA000001"}
	must(t, l.RecordIntent(ctx, lease, []sdk.Action{{ID: "a", Kind: sdk.KindArchive, Segment: segment, Fingerprint: "attached A detached B"}}))
	must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "a", State: sdk.Done, Store: "vault", Evidence: "in store vault, 7 bytes, SHA-256 aa"}}))
	expect := func(want ...Checksum) {
		t.Helper()
		got, err := l.Checksums(ctx, "QM1", []string{segment.Name, "other", segment.Name})
		if err != nil || !slices.Equal(got[segment.Name], want) {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	}
	old := Checksum{Store: "vault", Library: "LIB", Segment: segment.Name, Opened: "A", Closed: "B", Bytes: 7, SHA256: "aa", IsMigrated: true}
	added := Checksum{Store: "vault", Segment: segment.Name, SHA256: "bb"}
	expect(old)
	must(t, l.RecordChecksum(ctx, "QM2", added))
	expect(old)
	must(t, l.RecordChecksum(ctx, "QM1", added))
	expect(old, added)
	must(t, l.update(ctx, "expiring", func(w *writeTx) error { return w.deleteExpired(expiry{Through: w.tip.Seq}, []int64{}) }))
	expect(added)
}
