package run

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
)

// starterFunc implements Plugins.
type starterFunc func() (Plugin, error)

func (f starterFunc) Start(context.Context, string) (Plugin, error) { return f() }

// The runs of a batch share one process. The first cannot be started and the second dies, so
// they are replaced.
func TestBatchSharesPlugin(t *testing.T) {
	fake := newFakeStarter()
	opts := transcriptOptions(t, policyWithPlugins("a"), fake)
	var starts int
	var running atomic.Int64
	opts.Batch, opts.Plugins = new(Batch), starterFunc(func() (Plugin, error) {
		switch starts++; starts {
		case 1:
			return nil, errors.New("no such file")
		case 2:
			return failingPlugin{fakePlugin: fake.fakePlugin, plan: func() error { return &pluginhost.CrashError{} }}, nil
		}
		running.Add(1)
		return countedPlugin{fake.fakePlugin, &running}, nil
	})
	if rec, err := Plan(t.Context(), opts); !Retryable(rec, err) {
		t.Errorf("the error %v is not retryable", err)
	}
	for range 3 {
		if rec, err := Plan(t.Context(), opts); err != nil || rec.Run.Outcome != record.Planned {
			t.Errorf("outcome %s, error %v", rec.Run.Outcome, err)
		}
	}
	if starts != 3 || running.Load() != 1 {
		t.Errorf("%d starts and %d processes, want 3 and 1", starts, running.Load())
	}
	if err := opts.Batch.Close(); err != nil || running.Load() != 0 {
		t.Errorf("%d processes after Close, error %v", running.Load(), err)
	}
}

// unreachableDialer fails to connect.
type unreachableDialer struct{ connect.Dialer }

func (unreachableDialer) Reader(context.Context) (connect.Reader, error) {
	return nil, errors.New("no route to host")
}

// A scheduled run that cannot reach its target is done only after its last attempt. An
// attempt after that is not recorded.
func TestUnreachableTargetCanBeRetried(t *testing.T) {
	fixture := newJournalFixture(t, 1)
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer { return unreachableDialer{d} }
	for i, want := range []struct {
		state    string
		executed bool
	}{{ledger.StateRunning, true}, {ledger.StateDone, true}, {ledger.StateDone, false}} {
		opts := fixture.options(connect.Apply, "unsaved")
		opts.Key, opts.WillRetry = "2026-06-02T02:00", i == 0
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		state, err := fixture.ledger.ScheduledRunState(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: newRunner(opts).jobs()[0].name(), Key: opts.Key})
		fixture.must(err)
		recorded, err := fixture.ledger.MayHaveRun(t.Context(), opts.ID, time.Now())
		fixture.must(err)
		if state != want.state || recorded != want.executed || Retryable(rec, nil) != want.executed {
			t.Errorf("attempt %d: state %s, recorded %t, retryable %t; want %+v", i, state, recorded, Retryable(rec, nil), want)
		}
	}
}

// A scheduled run that fails because the ledger is unavailable can be claimed again.
func TestLedgerFailureLeavesRunUnfinished(t *testing.T) {
	fixture := newJournalFixture(t, 1)
	opts := fixture.options(connect.Plan, "unsaved")
	opts.Key, opts.Plugins = "2026-06-02T02:00", starterFunc(func() (Plugin, error) {
		return failingPlugin{fakePlugin: newFakeStarter().fakePlugin, plan: func() error { return ledger.ErrUnavailable }}, nil
	})
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	state, err := fixture.ledger.ScheduledRunState(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: newRunner(opts).jobs()[0].name(), Key: opts.Key})
	if err != nil || state != ledger.StateRunning || !LedgerFailed(rec, nil) {
		t.Errorf("state %s, error %v, failure %q", state, err, rec.Targets[0].Failure)
	}
}

// A permanent error at the end of a run is not an outage. The agent would wait, find the run
// done, and never report the error.
func TestUnusableHeadFileFailsRun(t *testing.T) {
	fixture := newJournalFixture(t, 1)
	head := filepath.Join(fixture.ledger.Location(), "ledger.head")
	fixture.must(errors.Join(os.Remove(head), os.Mkdir(head, 0o700)))
	opts := fixture.options(connect.Plan, "unsaved")
	opts.Key = "2026-06-02T02:00"
	if rec, err := Run(t.Context(), opts); err == nil || LedgerFailed(rec, err) {
		t.Errorf("got error %v, want one that is not an outage", err)
	}
}
