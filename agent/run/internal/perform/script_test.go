package perform

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

func scriptTask(t *testing.T) policies.Task {
	t.Helper()
	file := filepath.Join(t.TempDir(), "own.hcl")
	text := `policy "own" {
  task "script" "check" {
    targets = ["*/*"]
    allow   = ["command:CLEAR QLOCAL"]
    config { command = ["check"] }
  }
}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config, err := policies.Load(policies.Checks{Traits: map[string]policies.PluginTraits{"script": {RunsScript: true}}}, file)
	if err != nil {
		t.Fatal(err)
	}
	policy, _ := config.Policy("own")
	return policy.Tasks[0]
}

// Nothing can confirm a script's command, so without a limit its alarm would never end.
func TestUnknownOutcomeOfScriptEnds(t *testing.T) {
	c := newCommands(&target{})
	c.Task.Task = scriptTask(t)
	c.Env.Now = time.Now
	for age, want := range map[time.Duration]sdk.State{23 * time.Hour: sdk.Unknown, 25 * time.Hour: sdk.Failed} {
		if got := c.reconcile(t.Context(), ledger.OpenIntent{At: time.Now().Add(-age)}); got.State != want {
			t.Errorf("after %s: got %s, want %s", age, got.State, want)
		}
	}
}

// A script runs beside the clean-up, which would fail if the script had settled one of its intents.
func TestScriptReconcilesOnlyItsOwnIntents(t *testing.T) {
	p := &Performer{target: &target{}}
	p.target.Task.Task = scriptTask(t)
	command := sdk.Action{Kind: sdk.KindCommand, Command: sdk.Command{Language: mq.MQSC, Text: "CLEAR QLOCAL(A)"}}
	for _, action := range []sdk.Action{command, {Kind: sdk.KindDeleteFile}, {Kind: sdk.KindDelete}} {
		for lease, want := range map[string]bool{"script check": true, "script other": false, "plugin check": false, operation.ApplyTask: false} {
			if got := p.canReconcile(t.Context(), ledger.OpenIntent{Task: lease, Action: action}); got != want {
				t.Errorf("%s under the lease %q: got %v, want %v", action.Kind, lease, got, want)
			}
		}
	}
}
