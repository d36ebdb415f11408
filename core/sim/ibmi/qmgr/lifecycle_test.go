package qmgr

import (
	"context"
	"errors"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// A controlled (not immediate) end fails while units of work are open.
//
// A media image is a copy of a queue in the log; recording one moves the queue's media
// recovery point. An end records images of the empty queues only, unless
// EndOptions.Images is set. Queue A holds a message throughout. Queue B is empty once
// the immediate end has backed out its uncommitted message.
func TestEndOptions(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("deep"))
	u := fx.begin("LONG")
	fx.putInUnitOfWork(u, "B", "x")
	if err := fx.manager.End(t.Context(), EndOptions{}); !errors.Is(err, ErrOpenUnits) || fx.manager.Status().State != string(Running) {
		t.Errorf("controlled end: got %v and state %s; want ErrOpenUnits and a running queue manager", err, fx.manager.Status().State)
	}
	mediaPoint := func(queue string) engine.LogPoint {
		o, err := fx.manager.Engine().Object(engine.Ref{Kind: engine.Queue, Name: queue})
		fx.must(err)
		return o.Media
	}
	initialPointA, initialPointB := mediaPoint("A"), mediaPoint("B")
	fx.must(fx.manager.End(t.Context(), EndOptions{Immediate: true}))
	if state := fx.manager.Status().State; state != string(Ended) || fx.manager.Queues() != nil {
		t.Errorf("state after the immediate end: %s", state)
	}
	fx.start()
	if mediaPoint("A") != initialPointA || len(fx.bodies("B")) != 0 {
		t.Errorf("immediate end recorded an image of A, or B has messages")
	}
	fx.must(fx.manager.End(t.Context(), EndOptions{}))
	fx.start()
	if mediaPoint("A") != initialPointA || mediaPoint("B") == initialPointB {
		t.Errorf("end without images must record images of empty queues only")
	}
	fx.must(fx.manager.End(t.Context(), EndOptions{Images: true}))
	fx.start()
	if mediaPoint("A") == initialPointA {
		t.Errorf("end with images did not record an image of A")
	}
	fx.checkEntryCounts()
}

// Operations that do not fit the queue manager's state fail with the matching error.
func TestWrongState(t *testing.T) {
	fx := newDefaultFixture(t)
	ctx := t.Context()
	if _, err := fx.manager.Start(ctx); !errors.Is(err, ErrRunning) {
		t.Errorf("second Start: got %v, want ErrRunning", err)
	}
	if err := fx.manager.Resume(ctx); !errors.Is(err, ErrNotSuspended) {
		t.Errorf("Resume while running: got %v, want ErrNotSuspended", err)
	}
	if _, err := Create(ctx, fx.sys, Spec{Name: "TEST"}); !errors.Is(err, ErrExists) {
		t.Errorf("Create with an existing name: got %v, want ErrExists", err)
	}
	if _, err := Open(fx.sys, "OTHER"); !errors.Is(err, ErrUnknown) {
		t.Errorf("Open with an unknown name: got %v, want ErrUnknown", err)
	}
	fx.must(fx.manager.End(ctx, EndOptions{}))
	for op, fn := range map[string]func(context.Context) error{
		"put":     func(ctx context.Context) error { _, err := fx.manager.Put(ctx, "A", textMessage("")); return err },
		"end":     func(ctx context.Context) error { return fx.manager.End(ctx, EndOptions{}) },
		"crash":   fx.manager.Crash,
		"suspend": fx.manager.Suspend,
		"images": func(ctx context.Context) error {
			_, err := fx.manager.RecordImages(ctx, Selection{Name: "*ALL", Type: "*ALL"})
			return err
		},
	} {
		if err := fn(ctx); !errors.Is(err, ErrNotRunning) || !errors.Is(err, engine.ErrStopped) {
			t.Errorf("%s on an ended queue manager: got %v, want ErrNotRunning", op, err)
		}
	}
	fx.must(fx.manager.Tick(ctx))
}
