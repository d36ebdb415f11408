package run

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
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

// A hold that is added through another ledger stops an apply too.
func TestApplyStopsForHoldOfOtherLedger(t *testing.T) {
	t.Parallel()
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.run(connect.Plan, "fast-startup")
	opts := fixture.options(connect.Apply, "fast-startup")
	state := AgentState{Ledger: fixture.ledger, Stores: opts.Backends}
	opts.Gate = connect.NewGate(connect.Apply, map[string]connect.Dialer{"QM1": connect.WithAgentState(fixture.hook.Dialer, state)})
	otherHost := opts.Env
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
