package ledger

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// An intent is the audit log row that is written before actions are performed. It stays open
// until they have final outcomes (see intent.go and outcome.go). Recording either requires the
// lease on the target and task, which mustClaim acquires.

var update = flag.Bool("update", false, "write the golden files")

func assertGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		must(t, os.MkdirAll("testdata", 0o755))
		must(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

// deleteBatch returns n delete actions for journal receivers, numbered consecutively
// starting at from.
func deleteBatch(from, n int) []sdk.Action {
	actions := make([]sdk.Action, n)
	for i := range actions {
		actions[i] = deleteAction(fmt.Sprintf("AMQA%06d", from+i))
	}
	return actions
}

// fullAction returns an action that has a value in every field.
func fullAction() sdk.Action {
	return sdk.Action{
		ID: "1", QueueManager: "ORDERS", Kind: sdk.KindDeleteFile,
		Command: sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"},
		Object:  "QMORDERS/AMQA000001", Items: []string{"a", "b"},
		Segment:     recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000001"},
		Fingerprint: "2026-05-27", Store: "vault", DependsOn: []string{"0"}, Timeout: time.Minute, Reason: "because",
	}
}

// One intent may cover either a single action or up to MaxBatch distinct deletes on one
// queue manager.
func TestIntentValidation(t *testing.T) {
	ctx := context.Background()
	single := func(kind sdk.Kind) []sdk.Action { return []sdk.Action{{ID: "1", Kind: kind}} }
	pair := func(kind sdk.Kind) []sdk.Action {
		return []sdk.Action{{ID: "1", Kind: sdk.KindDelete}, {ID: "2", Kind: kind}}
	}
	mixed := deleteBatch(0, 2)
	mixed[1].QueueManager = "PAYROLL"
	l := mustOpen(t, stateDir(t), Options{})
	lease := mustClaim(t, l, scheduledRun(""))
	for name, test := range map[string]struct {
		actions  []sdk.Action
		wantText string // empty if valid
	}{
		"no actions":                  {nil, "no action"},
		"largest batch":               {deleteBatch(0, MaxBatch), ""},
		"batch too large":             {deleteBatch(1000, MaxBatch+1), "at most 256"},
		"single command":              {single(sdk.KindCommand), ""},
		"delete and command":          {pair(sdk.KindCommand), "an intent of its own"},
		"delete and archive":          {pair(sdk.KindArchive), "an intent of its own"},
		"delete and mark as archived": {pair(sdk.KindMarkArchived), "an intent of its own"},
		"delete and delete-file":      {pair(sdk.KindDeleteFile), "an intent of its own"},
		"two queue managers":          {mixed, "two queue managers"},
		"same action twice":           {[]sdk.Action{deleteAction("x"), deleteAction("x")}, "duplicate action"},
		"without an ID":               {[]sdk.Action{{Kind: sdk.KindDelete}}, "no ID"},
	} {
		err := l.RecordIntent(ctx, lease, test.actions)
		if test.wantText == "" && err != nil || test.wantText != "" && (err == nil || !strings.Contains(err.Error(), test.wantText)) {
			t.Errorf("%s: got error %v, want %q", name, err, test.wantText)
		}
	}
	// Action AMQA000007 is part of the largest batch above, whose intent is still open.
	if err := l.RecordIntent(ctx, lease, deleteBatch(7, 1)); err == nil || !strings.Contains(err.Error(), "already has an open intent") {
		t.Errorf("second intent for an open action: %v", err)
	}
}

// A final outcome closes an intent. With any other outcome the intent stays open, and its
// action is read back unchanged.
func TestOutcomes(t *testing.T) {
	ctx := context.Background()
	for state, staysOpen := range map[sdk.State]bool{
		sdk.Done: false, sdk.Failed: false, sdk.Skipped: false, sdk.Retry: false,
		sdk.Pending: true, sdk.Unknown: true,
	} {
		t.Run(string(state), func(t *testing.T) {
			clock := newClock()
			l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
			lease := mustClaim(t, l, scheduledRun("02:00"))
			action := fullAction()
			must(t, l.RecordIntent(ctx, lease, []sdk.Action{action}))
			must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "1", State: state, Evidence: "seen"}}))
			open, err := l.OpenIntents(ctx, "ORDERS")
			must(t, err)
			if !staysOpen {
				if len(open) != 0 {
					t.Errorf("open intents: %+v, want none", open)
				}
				must(t, l.RecordIntent(ctx, lease, []sdk.Action{action})) // the ID can be reused
				return
			}
			want := []OpenIntent{{
				ID: open[0].ID, Target: "ORDERS", Task: "receivers", Run: "run-02:00", Epoch: 1, At: clock.Now(), State: state, Live: true, Action: action,
			}}
			if diff := cmp.Diff(want, open); diff != "" {
				t.Errorf("open (-want +got):\n%s", diff)
			}
		})
	}
}

// RecordOutcomes records nothing if one of the outcomes has no intent or an invalid
// state.
func TestInvalidOutcomes(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	lease := mustClaim(t, l, scheduledRun(""))
	must(t, l.RecordIntent(ctx, lease, deleteBatch(1, 2)))
	done := func(id string) sdk.Result { return sdk.Result{Action: id, State: sdk.Done} }
	if err := l.RecordOutcomes(ctx, lease, []sdk.Result{done("AMQA000001"), done("AMQA000009")}); !errors.Is(err, ErrNoIntent) {
		t.Errorf("outcome without an intent: got %v, want ErrNoIntent", err)
	}
	if err := l.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "AMQA000001", State: sdk.Planned}}); err == nil || !strings.Contains(err.Error(), "not a valid outcome") {
		t.Errorf("outcome \"planned\": got %v", err)
	}
	open, err := l.OpenIntents(ctx, "ORDERS")
	must(t, err)
	if len(open) != 2 {
		t.Errorf("%d open intents after rejected outcomes, want 2", len(open))
	}
	if open, err := l.OpenIntents(ctx, "PAYROLL"); err != nil || len(open) != 0 {
		t.Errorf("open intents of another target: got %v, %v; want none", open, err)
	}
}

// Reconciling records the outcome of an intent that another run left open. It requires
// that the lease of that run has expired and that the caller holds a lease on the same
// target.
func TestReconcile(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	first := mustClaim(t, l, scheduledRun("1"))
	must(t, l.RecordIntent(ctx, first, deleteBatch(1, 1)))
	open, err := l.OpenIntents(ctx, "ORDERS")
	must(t, err)
	results := []Reconciliation{{Intent: open[0].ID, State: sdk.Done, Evidence: "gone"}}
	run := scheduledRun("1")
	run.Task, run.TTL = "structures", time.Hour
	other := mustClaim(t, l, run)
	if err := l.Reconcile(ctx, other, results); err == nil || !strings.Contains(err.Error(), "still valid") {
		t.Errorf("reconciling while the first lease is valid: got %v, want an error", err)
	}
	run.Target = "PAYROLL"
	if err := l.Reconcile(ctx, mustClaim(t, l, run), results); !errors.Is(err, ErrNoIntent) {
		t.Errorf("reconciling with a lease on another target: got %v, want ErrNoIntent", err)
	}
	clock.Advance(time.Minute) // the first lease expires
	must(t, l.Reconcile(ctx, other, results))
	if err := l.Reconcile(ctx, other, results); !errors.Is(err, ErrNoIntent) {
		t.Errorf("reconciling twice: got %v, want ErrNoIntent", err)
	}
}

// The format of audit log rows must not change, or existing ledgers become unreadable.
func TestStoredFormat(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	lease := mustClaim(t, l, scheduledRun("02:00"))
	must(t, l.RecordIntent(ctx, lease, []sdk.Action{fullAction()}))
	must(t, l.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "1", State: sdk.Failed, Evidence: "CPF7022"}}))
	must(t, lease.Release(ctx, "failed"))
	hold, err := l.AddHold(ctx, Hold{Target: "ORDERS", Segment: "QMORDERS/AMQA000007", Reason: "case 4711", By: "operator", Until: clock.Now().Add(time.Hour)})
	must(t, err)
	must(t, l.LiftHold(ctx, hold.ID, "operator"))
	note, err := l.AddNote(ctx, Note{Target: "ORDERS", Kind: Saved, Library: "QMORDERS", Segment: "AMQA000007", Text: "BRMS nightly", By: "job"})
	must(t, err)
	must(t, l.Accept(ctx, "operator", "moved"))
	found, err := queryAll(ctx, l.db, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE seq > 1 ORDER BY seq")
	must(t, err)
	var text strings.Builder
	for _, r := range found {
		// The row that Accept writes ends in "replaced_head", the old content of the ledger's head
		// file. Cut it off, because it differs in each ledger.
		body, _, _ := strings.Cut(string(r.Body), `,"replaced_head"`)
		fmt.Fprintf(&text, "%d %s %s target=%s task=%s run=%s ref_seq=%d %s\n", r.Seq, r.At, r.Kind, r.Target, r.Task, r.Run, r.RefSeq, body)
	}
	assertGolden(t, "stored.txt", strings.NewReplacer(hold.Key, "RANDOM", note.Key, "RANDOM").Replace(text.String()))
}
