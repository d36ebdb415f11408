package pluginhost

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A plugin counts the time of a call on a timer of its own, and may answer that
// it is over a moment before the host's own timer says so. Whose time it was, of
// the call or of the whole run, the host tells from its own contexts alone.
func TestPluginSeesTheEndFirst(t *testing.T) {
	p := &Process{life: t.Context(), source: Source{Name: "early"}, settings: Settings{CallLimit: time.Hour}}
	over := status.Error(codes.DeadlineExceeded, "context deadline exceeded")

	run, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	call, end := p.deadline(run)
	defer end()
	err := p.failed(call, "plan", time.Now(), over)
	if !errors.As(err, new(*DeadlineError)) || run.Err() == nil {
		t.Errorf("the time of the run: %v, and the run's own end %v", err, run.Err())
	}

	// Far from every end it is a saying of the plugin, and nothing is waited for.
	call, end = p.deadline(t.Context())
	defer end()
	if err := p.failed(call, "plan", time.Now(), over); !errors.As(err, new(*DeadlineError)) || call.Err() != nil {
		t.Errorf("far from the end: %v, %v", err, call.Err())
	}
}
