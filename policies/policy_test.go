package policies

import (
	"os"
	"path/filepath"
	"testing"
)

// loadPolicy returns the first policy in a configuration file with this text.
func loadPolicy(t *testing.T, text string) Policy {
	t.Helper()
	path := filepath.Join(t.TempDir(), "policy.hcl")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(testChecks(), path)
	if err != nil {
		t.Fatal(err)
	}
	return c.Policies[0]
}

func TestModeOfUnscheduledTasks(t *testing.T) {
	load := func(policyMode, taskMode string) Policy {
		return loadPolicy(t, "policy \"p\" {\n"+policyMode+"\ntask \"diagnostics\" \"t\" {\ntargets = [\"ibmi/*\"]\n"+taskMode+"\n}\n}\n")
	}
	const plan, apply = `mode = "plan"`, `mode = "apply"`
	for _, test := range []struct {
		policy, task string
		want         Mode
	}{
		{"", "", Plan},
		{apply, "", Apply},
		{apply, plan, Plan},
		{plan, apply, Apply},
	} {
		p := load(test.policy, test.task)
		if got := p.ModeOf(p.Tasks[0]); got != test.want {
			t.Errorf("policy with %q, task with %q: mode %s, want %s", test.policy, test.task, got, test.want)
		}
		if isDefault := Digest(p) == Digest(load("", "")); isDefault != (test.want == Plan) {
			t.Errorf("policy with %q, task with %q: the digest does not reflect the mode", test.policy, test.task)
		}
	}
}
