package ledger

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func TestProvenanceNeedsEvidenceOnlyInOldRows(t *testing.T) {
	ctx := t.Context()
	l := mustOpen(t, stateDir(t), Options{})
	lease := mustClaim(t, l, ScheduledRun{Target: "QM1", Task: "log", Run: "run", Holder: "h", TTL: time.Hour})
	for _, result := range []sdk.Result{
		{Action: "a", State: sdk.Done, Store: "vault", Evidence: "in store vault, 7 bytes, SHA-256 old"},
		{Action: "b", State: sdk.Done, Store: "vault", Evidence: "any text", SHA256: "new"},
	} {
		action := sdk.Action{ID: result.Action, Kind: sdk.KindArchive, Segment: recovery.SegmentID{QueueManager: "QM1", Name: result.Action}}
		must(t, l.RecordIntent(ctx, lease, []sdk.Action{action}))
		must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{result}))
	}
	p, err := l.Provenance(ctx, "QM1", "QM1")
	must(t, err)
	if diff := cmp.Diff(map[string][]string{"old": {"QM1"}, "new": {"QM1"}}, p.Archivers); diff != "" {
		t.Error(diff)
	}
}
