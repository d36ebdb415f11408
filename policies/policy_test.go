package policies

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// loadPolicy returns the first policy in a configuration file with this text.
func loadPolicy(t *testing.T, text string) Policy {
	t.Helper()
	path := filepath.Join(t.TempDir(), "policy.hcl")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(bundledChecks(), path)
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

func TestExclude(t *testing.T) {
	const text = `policy "p" {
  extends = "conservative"
  exclude = ["TEST*"]
  task "archive" "extents" { exclude = ["multiplatforms/QM2"] }
  store_task "prune" {}
}`
	p := loadPolicy(t, text)
	for name, want := range map[string][]string{
		"QM1":   {"extents", "diagnostics", "configuration", "store-prune"},
		"QM2":   {"diagnostics", "configuration"},
		"TEST1": nil,
	} {
		var got []string
		for _, task := range p.AllTasks() {
			if task.Matches(mq.Target{Name: name, Platform: mq.Multiplatforms}) {
				got = append(got, task.Name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("tasks on %s = %q, want %q", name, got, want)
		}
	}
	if Digest(p) == Digest(loadPolicy(t, strings.Replace(text, "TEST*", "DEV*", 1))) {
		t.Error("the digest does not depend on exclude")
	}
}

func TestPatternsThatCannotMatch(t *testing.T) {
	for pattern, want := range map[string]string{
		"QM1": "", "QM.*": "", "*": "", "*1": "", "ORDERS-2": "", "zos/Q$1": "", "*/Q#1": "",
		"!TEST1":         `write exclude = ["TEST1"]`,
		"ibmi/!TEST1":    `write exclude = ["ibmi/TEST1"]`,
		"QM1, QM2":       `["QM1", "QM2"]`,
		"QM1|QM2":        `["QM1", "QM2"]`,
		"QM1 QM2":        "no spaces",
		"^QM1$":          "only wildcard",
		"QM(1|2)":        "only wildcard",
		"{QM1,QM2}":      "only wildcard",
		".*":             "only wildcard",
		"-TEST1":         "cannot match",
		"~TEST1":         "cannot match",
		"ibmi/QM1$":      "cannot match",
		"zos/qsg1":       "cannot match",
		"zos/PRODUCTION": "cannot match",
	} {
		if got := checkOverridePattern(pattern); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("pattern %q: problem %q, want %q", pattern, got, want)
		}
	}
}
