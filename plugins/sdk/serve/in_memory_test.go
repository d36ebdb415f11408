package serve

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// beginPlan starts a Plan call and waits until the plugin has entered it.
func beginPlan(t *testing.T, plan func(context.Context) error, stderr io.Writer) *InMemory {
	t.Helper()
	entered := make(chan struct{})
	m, err := NewInMemory(planFunc(func(ctx context.Context, _ sdk.Request, _ sdk.Host) (sdk.Plan, error) {
		close(entered)
		return sdk.Plan{}, plan(ctx)
	}), stderr)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := m.Client.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(startMessage(&wire.Start{})); err != nil {
		t.Fatal(err)
	}
	<-entered
	return m
}

// Stop cancels running calls and waits for them. It reports a call that ignores its
// context.
func TestStopWaitsForCalls(t *testing.T) {
	returned := make(chan struct{})
	m := beginPlan(t, func(ctx context.Context) error {
		<-ctx.Done()
		time.Sleep(50 * time.Millisecond) // simulate cleanup
		close(returned)
		return ctx.Err()
	}, io.Discard)
	if err := m.Stop(time.Minute); err != nil {
		t.Error(err)
	}
	select {
	case <-returned:
	default:
		t.Error("Stop did not wait for the call")
	}

	release := make(chan struct{})
	stuck := beginPlan(t, func(context.Context) error {
		<-release
		return nil
	}, io.Discard)
	if err := stuck.Stop(20 * time.Millisecond); err == nil || !strings.Contains(err.Error(), "did not return within 20ms") {
		t.Errorf("Stop returned %v for a stuck call, want a timeout error", err)
	}
	close(release)
	stuck.handler.wait()
}

// A panic in an in-memory plugin fails the call and writes the stack to the given writer.
func TestInMemoryPanicWritesStack(t *testing.T) {
	var stderr strings.Builder
	m, err := NewInMemory(planFunc(func(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) { panic("lost") }), &stderr)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := m.Client.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(startMessage(&wire.Start{})); err != nil {
		t.Fatal(err)
	}
	message, err := stream.Recv()
	if err != nil || message.GetFailure().GetKind() != wire.Failure_KIND_PANIC {
		t.Errorf("received %v, %v; want a panic failure", message, err)
	}
	if err := m.Stop(10 * time.Second); err != nil {
		t.Error(err)
	}
	if !strings.Contains(stderr.String(), "panic in Plan: lost") || !strings.Contains(stderr.String(), "goroutine") {
		t.Errorf("standard error has %q", stderr.String())
	}
}
