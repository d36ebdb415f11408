package run

import (
	"context"
	"errors"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/plugins"
)

// A run that is interrupted during a command records its result and skips the remaining
// actions.
func TestInterruptedDuringCommand(t *testing.T) {
	s := newReadySite(t)
	ctx, cancel := context.WithCancel(t.Context())
	plugin := newCommandPlugin(changeReceiver)
	plugin.blocksDeletes = true
	plugin.confirm = func(int) (plugins.Result, error) {
		cancel()
		return plugins.Result{State: plugins.Done, Evidence: "attached"}, nil
	}
	s.plugin = plugin
	before := len(s.receivers())
	rec, err := Run(ctx, s.options(connect.Apply, "unsaved"))
	if !errors.Is(err, context.Canceled) || rec.Run.Outcome != Interrupted {
		t.Errorf("%v, %s", err, rec.Run.Outcome)
	}
	for i, a := range rec.Targets[0].Actions {
		if want := map[bool]string{true: "done", false: "skipped"}[i == 0]; a.Outcome != want {
			t.Errorf("%s %s is %s, want %s", a.Kind, a.ID, a.Outcome, want)
		}
	}
	if left := len(s.receivers()); left != before+1 {
		t.Errorf("%d of %d left, want one more", left, before)
	}
}

// The plugin is not asked about a command that the system rejected, so it cannot claim
// success.
func TestRejectedCommandIsNotConfirmed(t *testing.T) {
	s := newReadySite(t)
	plugin := newCommandPlugin(noSuchJournal)
	plugin.confirm = func(int) (plugins.Result, error) { return plugins.Result{State: plugins.Done, Evidence: "surely"}, nil }
	s.plugin = plugin
	rec := s.run(connect.Apply, "unsaved")
	if got := rec.Targets[0].Actions[0]; got.Outcome != "failed" || *plugin.confirmCalls != 0 {
		t.Errorf("%s, asked %d times: %s", got.Outcome, *plugin.confirmCalls, got.Evidence)
	}
}
