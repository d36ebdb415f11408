package ledger

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A deletion is listed as done only with evidence, and left out only if it did not happen.
func TestDeletionOutcomes(t *testing.T) {
	ctx := t.Context()
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	for _, isKilled := range []bool{false, true} {
		for _, state := range []sdk.State{"", sdk.Done, sdk.Failed, sdk.Skipped, sdk.Unknown} {
			clock.Advance(time.Hour)
			since := clock.Now()
			claim := scheduledRun(fmt.Sprint(isKilled, state))
			claim.Policy = "conservative/receivers"
			lease := mustClaim(t, l, claim)
			rec := testRecord(claim.Run, since)
			must(t, l.BeginRun(ctx, rec))
			files := sdk.Action{ID: "files", Kind: sdk.KindDeleteFile, Directory: "/errors", Files: []sdk.File{{Name: "a", Bytes: 1}, {Name: "b", Bytes: 2}}}
			must(t, l.RecordIntent(ctx, lease, []sdk.Action{deleteAction("A")}, SegmentDetails{Bytes: 7}))
			must(t, l.RecordIntent(ctx, lease, []sdk.Action{files}))
			if state != "" {
				must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "A", State: state}, {Action: "files", State: state}}))
			}
			var want []string
			switch state {
			case sdk.Done:
				want = append(want, "QMORDERS/A 7 done")
			case "", sdk.Unknown:
				want = append(want, "QMORDERS/A 7 unknown")
			default:
			}
			switch {
			case isKilled:
				want = append(want, "/errors/a 1 unknown", "/errors/b 2 unknown")
			case state == sdk.Done:
				want = append(want, "/errors/a 1 done")
			default:
				want = append(want, "/errors/a 1 unknown")
			}
			if !isKilled {
				rec.Targets[0].Actions = []record.Action{{ID: "files", Files: record.Files(files)}}
				rec.Targets[0].Actions[0].Files[1].Skipped = "it is in use"
				must(t, l.FinishRun(ctx, rec))
			}
			list, err := l.Deletions(ctx, Filter{Since: since})
			must(t, err)
			var got []string
			for _, d := range list.Deletions {
				got = append(got, fmt.Sprint(d.Object, " ", *d.Bytes, " ", d.Outcome))
			}
			if !slices.Equal(got, want) {
				t.Errorf("killed %t, state %q: got %q, want %q", isKilled, state, got, want)
			}
		}
	}
	_, err := l.QueueManagerOf(ctx, "ORDERS")
	must(t, err)
	p, err := l.Provenance(ctx, "ORDERS", "ORDERS")
	if err != nil || len(p.Runs) != 10 {
		t.Errorf("provenance: %+v, %v", p, err)
	}
}

func TestHiddenDeletion(t *testing.T) {
	l, _ := populatedLedger(t)
	_, err := l.db.ExecContext(t.Context(), "UPDATE audit_log SET target = 'OTHER' WHERE kind = 'intent'")
	must(t, err)
	if _, err := l.Deletions(t.Context(), Filter{Target: "ORDERS"}); !errors.As(err, new(*IntegrityError)) {
		t.Errorf("got %v, want an integrity error", err)
	}
}

func TestPrunedCopies(t *testing.T) {
	s, ctx := newScenario(t)
	rec := testRecord("1", firstNight)
	rec.Run.Mode = PruneMode
	rec.Targets[0].Actions = nil
	for _, state := range []sdk.State{sdk.Done, sdk.Failed, sdk.Unknown, sdk.Planned} {
		rec.Targets[0].Actions = append(rec.Targets[0].Actions, record.Action{Object: string(state), Store: "vault", Outcome: state})
	}
	must(t, s.BeginRun(ctx, rec))
	s.show("all but the failed one may be gone", func() (any, error) { return s.Deletions(ctx, Filter{}) })
}
