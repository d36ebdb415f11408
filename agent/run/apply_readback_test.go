package run

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// If a receiver that a restart requires is missing after the run, for any reason, the run
// reports that the guarantee is violated.
func TestReadBackReportsViolation(t *testing.T) {
	fixture := newDeletableFixture(t)
	required := fixture.receivers()[len(fixture.receivers())-1]
	fixture.runCommands(changeReceiver) // the restart point is now in the newest detached receiver
	// The dry run shows how many deletes to expect. After the last of them, the dialer
	// hides the required receiver from the list of receivers.
	plan := fixture.run(connect.Plan, "unsaved")
	deletes, removed := len(plan.Targets[0].Actions), 0
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.editResponse = func(q mq.Query, response mq.Response) mq.Response {
			if removed == deletes && q.Language == mq.SQL && strings.HasPrefix(q.Text, "QSYS2.JOURNAL_RECEIVER_INFO") {
				response.Body = dropLines(response.Body, "QMORDERS,"+required+",")
			}
			return response
		}
		return faulty
	}
	writerSpy := fixture.spyOnWriter()
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := fixture.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if removed == 0 || removed != deletes {
		t.Fatalf("%d of %d planned deletes were performed: %v", removed, deletes, target.Findings)
	}
	if f := target.Findings[0]; f.Code != finding.GuaranteeViolated ||
		!strings.Contains(f.Message, `restart: the policy guarantees "immediate", but it is now "impossible"`) || rec.Run.Outcome != record.Partial {
		t.Errorf("outcome %s, first finding %v, read-back %+v", rec.Run.Outcome, f, *target.ReadBack)
	}
}

// dropLines removes the lines that have a prefix.
func dropLines(body []byte, prefix string) []byte {
	var lines []string
	for line := range strings.Lines(string(body)) {
		if !strings.HasPrefix(line, prefix) {
			lines = append(lines, line)
		}
	}
	return []byte(strings.Join(lines, ""))
}

// A delete that the system confirmed does not count if the segment is still listed.
func TestReadBackFindsUndeletedSegment(t *testing.T) {
	fixture := newDeletableFixture(t)
	// The last delete is only pretended: it reports success but does nothing. No later
	// delete can reveal that, so only the read-back can. lastDelete is its number.
	lastDelete := len(fixture.receivers()) - 1
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.remove = func(n int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			if n == lastDelete {
				return mq.Response{}, sdk.Done, nil
			}
			return next()
		}
		return faulty
	}
	rec := fixture.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	left := fixture.receivers()
	if len(left) != 2 {
		t.Fatalf("receivers %v remain, want 2", left)
	}
	if f := target.Findings[0]; !strings.Contains(f.Message, left[0]+" was deleted but is still listed") || rec.Run.Outcome != record.Partial {
		t.Errorf("first finding %v, outcome %s", f, rec.Run.Outcome)
	}
	if target.ReadBack.Deleted != len(target.Actions)-1 || target.ReadBack.Segments != 2 {
		t.Errorf("%d actions: %+v", len(target.Actions), *target.ReadBack)
	}
}

// If the log cannot be listed after the deletes, nothing shows that the run has left it intact.
func TestIncompleteReadBackIsNoSuccess(t *testing.T) {
	fixture := newDeletableFixture(t)
	var isSynced atomic.Bool
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.beforeQuery = func(_ int, q mq.Query) error {
			if isSynced.Load() && q.Language == mq.SQL && strings.Contains(q.Text, "RECEIVER") {
				return &mq.TimeoutError{Query: q, After: time.Minute}
			}
			return nil
		}
		return faulty
	}
	fixture.spyOnWriter().sync = func(next func() error) error {
		isSynced.Store(true)
		return next()
	}
	rec := fixture.run(connect.Apply, "unsaved")
	if !isSynced.Load() || rec.Run.Outcome == record.Done {
		t.Errorf("outcome %s: %s", rec.Run.Outcome, allMessages(rec.Targets[0]))
	}
}

// A stop must not hide that the deletes before it are not durable.
func TestFailedSyncIsReportedBesideStop(t *testing.T) {
	fixture := newDeletableFixture(t)
	spy := fixture.spyOnWriter()
	var hasChanged atomic.Bool
	spy.remove = func(context.Context, recovery.SegmentID, bool) { hasChanged.Store(true) }
	spy.sync = func(func() error) error { return errors.New("the disk failed") }
	opts := fixture.options(connect.Apply, "unsaved")
	opts.CheckConfig = func() error {
		if hasChanged.Load() {
			return errors.New("the configuration has changed")
		}
		return nil
	}
	before := len(fixture.receivers())
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	if deleted := before - len(fixture.receivers()); deleted != 1 {
		t.Errorf("%d receivers were deleted, want the one before the configuration changed", deleted)
	}
	if got := rec.Targets[0].Error; !strings.Contains(got, "the disk failed") || fixture.countOpenIntents() == 0 {
		t.Errorf("error %q with %d open intents", got, fixture.countOpenIntents())
	}
}
