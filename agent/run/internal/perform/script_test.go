package perform

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Nothing can confirm a script's command, so without a limit its alarm would never end.
func TestUnknownOutcomeOfScriptEnds(t *testing.T) {
	file := filepath.Join(t.TempDir(), "own.hcl")
	text := "policy \"own\" {\n task \"script\" \"check\" {\n targets = [\"*/*\"]\n }\n}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config, err := policies.Load(policies.Checks{Traits: map[string]policies.PluginTraits{"script": {RunsScript: true}}}, file)
	if err != nil {
		t.Fatal(err)
	}
	policy, _ := config.Policy("own")
	c := newCommands(&target{})
	c.Task.Task = policy.Tasks[0]
	c.Env.Now = time.Now
	for age, want := range map[time.Duration]sdk.State{23 * time.Hour: sdk.Unknown, 25 * time.Hour: sdk.Failed} {
		if got := c.reconcile(t.Context(), sdk.Action{}, time.Now().Add(-age)); got.State != want {
			t.Errorf("after %s: got %s, want %s", age, got.State, want)
		}
	}
}
