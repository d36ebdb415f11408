package run

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins"
)

// noSuchJournal is a command that the system refuses.
const noSuchJournal = "CHGJRN JRN(QMORDERS/NOSUCH) JRNRCV(*GEN)"

// countDeletes returns a delete hook that counts the deletes and calls do at the nth.
func countDeletes(n int, count *int, do func()) func(context.Context, recovery.SegmentID, bool) {
	return func(context.Context, recovery.SegmentID, bool) {
		if *count++; *count == n {
			do()
		}
	}
}

func (s *testSite) countOpenActions() int {
	s.t.Helper()
	open, err := s.ledger.OpenIntents(s.t.Context(), "ORDERS")
	s.must(err)
	return len(open)
}

// Deletes are recorded only once they are durable, because a power failure could undo
// them.
func TestDeletesAreSyncedBeforeRecording(t *testing.T) {
	broken := errors.New("the disk is full")
	for _, syncErr := range []error{nil, broken} {
		s := newReadySite(t)
		h := s.spyOnWriter()
		forced, intended, removed := 0, 0, 0
		h.force = func(next func() error) error {
			forced++
			intended = s.countOpenActions()
			return errors.Join(next(), syncErr)
		}
		h.remove = countDeletes(1, &removed, func() {})
		rec := s.run(connect.Apply, "unsaved")
		target := rec.Targets[0]
		if removed == 0 || forced != 1 || intended != removed {
			t.Errorf("forced %d times, with %d of %d open", forced, intended, removed)
		}
		switch open := s.countOpenActions(); {
		case syncErr == nil && (open != 0 || rec.Run.Outcome != Applied):
			t.Errorf("%d open, %s", open, rec.Run.Outcome)
		case syncErr != nil && (open != removed || !strings.Contains(target.Error, broken.Error()) || rec.Run.Outcome != Failed):
			t.Errorf("%d of %d open, %s: %q", open, removed, rec.Run.Outcome, target.Error)
		}
		s.wrap = nil
		if next := s.run(connect.Apply, "unsaved"); next.Run.Outcome != Applied || s.countOpenActions() != 0 {
			t.Errorf("the next run: %s, %d open", next.Run.Outcome, s.countOpenActions())
		}
	}
}

// reorderingPlugin is a commandPlugin that rearranges its actions.
type reorderingPlugin struct {
	commandPlugin
	arrange func(do plugins.Action, deletes []plugins.Action) []plugins.Action
}

func (p reorderingPlugin) Plan(ctx context.Context, request plugins.Request, asker mq.Asker, progress func(string)) (plugins.Plan, error) {
	plan, err := p.commandPlugin.Plan(ctx, request, asker, progress)
	if err == nil {
		plan.Actions = p.arrange(plan.Actions[0], plan.Actions[2:])
	}
	return plan, err
}

// A delete waits for its dependencies, even while independent deletes run.
func TestDeleteWaitsForDependencies(t *testing.T) {
	for _, test := range []struct {
		text, want string
	}{
		{noSuchJournal, "done failed skipped"},
		{changeReceiver, "done done done"},
	} {
		s := newReadySite(t)
		s.plugin = reorderingPlugin{newCommandPlugin(test.text), func(do plugins.Action, deletes []plugins.Action) []plugins.Action {
			do.After = []string{deletes[0].ID}
			for i := range deletes[1:] {
				deletes[i+1].After = []string{do.ID}
			}
			return slices.Concat(deletes[:1], []plugins.Action{do}, deletes[1:])
		}}
		before := len(s.receivers())
		h := s.spyOnWriter()
		sent := -1
		removed := 0
		h.remove = func(context.Context, recovery.SegmentID, bool) {
			if removed++; removed == 2 {
				sent = len(h.sent)
			}
		}
		rec := s.run(connect.Apply, "unsaved")
		got := actionOutcomes(rec)
		deletes := len(rec.Targets[0].Actions) - 1
		last := test.want[strings.LastIndex(test.want, " ")+1:]
		if !strings.HasPrefix(got, test.want) || strings.Count(got, last) < deletes-1 {
			t.Errorf("%s, want %s and no other: %s", got, test.want, rec.Targets[0].Actions[1].Evidence)
		}
		switch left := len(s.receivers()); last {
		case "skipped":
			if left != before-1 {
				t.Errorf("%d of %d left", left, before)
			}
		default:
			if left != before-deletes+1 || sent != 1 {
				t.Errorf("%d of %d left, %d commands before the second delete", left, before, sent)
			}
		}
	}
}

// The timeout of a delete is at most the time left on the lease.
func TestDeleteTimeoutIsLimitedByLease(t *testing.T) {
	for lease, limit := range map[time.Duration]time.Duration{40 * time.Second: 40 * time.Second, time.Hour: deleteTimeout} {
		s := newReadySite(t)
		h := s.spyOnWriter()
		removed := 0
		h.remove = func(ctx context.Context, _ recovery.SegmentID, _ bool) {
			removed++
			if until, ok := ctx.Deadline(); !ok || time.Until(until) > limit {
				t.Errorf("a lease of %s, and %s for a delete, %v", lease, time.Until(until), ok)
			}
		}
		order := s.options(connect.Apply, "unsaved")
		order.Lease = lease
		if rec, err := Run(t.Context(), order); err != nil || rec.Run.Outcome != Applied || removed == 0 {
			t.Errorf("%s, %v", rec.Run.Outcome, err)
		}
	}
}

// Each batch has its own intent, and four batches are synced and recorded together.
func TestDeletesAreBatched(t *testing.T) {
	s := newJournalSite(t, 1)
	s.open(func(e *sim.Estate) {
		job := e.Job()
		for range deletesPerSync + 20 {
			_, err := e.CLLater(t.Context(), "ORDERS", job, changeReceiver)
			s.must(err)
		}
	})
	s.cl(recordImages)
	s.run(connect.Plan, "unsaved")
	h := s.spyOnWriter()
	removed := 0
	var intended, forced []int
	h.remove = func(context.Context, recovery.SegmentID, bool) {
		if removed++; removed%ledger.MaxBatch == 1 {
			intended = append(intended, s.countOpenActions())
		}
	}
	h.force = func(next func() error) error {
		forced = append(forced, removed)
		return next()
	}
	rec := s.run(connect.Apply, "unsaved")
	if removed <= deletesPerSync || removed >= deletesPerSync+ledger.MaxBatch || rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted != removed {
		t.Fatalf("%d deleted, %s: %+v", removed, rec.Run.Outcome, rec.Targets[0].ReadBack)
	}
	batch := ledger.MaxBatch
	if want := []int{batch, 2 * batch, 3 * batch, 4 * batch, removed - 4*batch}; !slices.Equal(intended, want) {
		t.Errorf("%v were intended, want %v", intended, want)
	}
	if want := []int{4 * batch, removed}; !slices.Equal(forced, want) {
		t.Errorf("deletes at each sync: %v, want %v", forced, want)
	}
}
