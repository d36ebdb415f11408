package run

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// stalledStore is a store whose copies end only when they are abandoned.
type stalledStore struct {
	store.Store
	t       *testing.T
	copying func()
}

func (s stalledStore) Put(ctx context.Context, _ recovery.Segment, _ store.Metadata, _ io.Reader) (recovery.Copy, error) {
	s.copying()
	if !s.t.Failed() { // one timeout is enough
		testrun.Receive(s.t, ctx.Done())
	}
	return recovery.Copy{}, context.Canceled
}

// A hold or a restore stops an apply in the middle of a copy, which is not a failure. The
// restore waits for the apply, and then proceeds.
func TestApplyStopsOnRequest(t *testing.T) {
	for _, request := range []string{"hold", "restore"} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			fixture := newExtentFixture(t, managerWithOlderMediaPoint())
			fixture.run(connect.Plan, "fast-startup")
			restoreOptions := restore.Options{Env: fixture.options(connect.Apply, "fast-startup").Env(), Target: fixture.target, Needed: true}
			requested := make(chan error, 1)
			send := func() {
				var err error
				if request == "hold" {
					_, err = fixture.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration"})
				} else {
					_, err = restore.Run(t.Context(), restoreOptions)
				}
				requested <- err
			}
			opts := fixture.options(connect.Apply, "fast-startup")
			opts.Backends = map[string]store.Store{"vault": stalledStore{fixture.store, t, sync.OnceFunc(func() { go send() })}}
			rec, err := Run(t.Context(), opts)
			fixture.must(err)
			fixture.must(testrun.Receive(t, requested))
			if messages := allMessages(rec.Targets[0]); rec.Run.Outcome != Done || !strings.Contains(messages, "stopped-on-request") || !strings.Contains(messages, request) {
				t.Errorf("outcome %s with messages %s; want a stop for the %s", rec.Run.Outcome, messages, request)
			}
			fixture.checkExtents(100, 120)
		})
	}
}

// A hold that is added through another ledger stops an apply too.
func TestApplyStopsForHoldOfOtherLedger(t *testing.T) {
	t.Parallel()
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.run(connect.Plan, "fast-startup")
	opts := fixture.options(connect.Apply, "fast-startup")
	state := AgentState{Ledger: fixture.ledger, Stores: opts.Backends}
	opts.Gate = connect.NewGate(connect.Apply, map[string]connect.Dialer{"QM1": connect.WithAgentState(fixture.hook.Dialer, state)})
	otherHost := opts.Env()
	var err error
	otherHost.Ledger, err = ledger.Open(t.Context(), t.TempDir()+"/other", ledger.Options{})
	fixture.must(err)
	defer func() { fixture.must(otherHost.Ledger.Close()) }()
	_, err = otherHost.Ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration"})
	fixture.must(err)
	shared := make(chan error, 1)
	share := sync.OnceFunc(func() { shared <- otherHost.WriteSidecar(t.Context(), fixture.target, nil) })
	opts.Backends = map[string]store.Store{"vault": stalledStore{fixture.store, t, share}}
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	fixture.must(testrun.Receive(t, shared))
	if messages := allMessages(rec.Targets[0]); !strings.Contains(messages, "stopped-on-request") || !strings.Contains(messages, "a migration") {
		t.Errorf("messages %s; want a stop for the hold", messages)
	}
	fixture.checkExtents(100, 120)
}
