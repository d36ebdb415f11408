package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

func loadPolicies(t *testing.T, text string) []policies.Policy {
	t.Helper()
	file := filepath.Join(t.TempDir(), "site.hcl")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	configuration, err := policies.Load(logPlugins, file)
	if err != nil {
		t.Fatal(err)
	}
	found, err := configuration.Find(file)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// sitePolicies defines the policy "site", which has two scheduled tasks, and the policy
// "hand", which has no schedule and can only be run manually.
const sitePolicies = `policy "site" {
  schedule {
    cron     = "0 2 * * *"
    timezone = "Europe/Berlin"
  }
  mode = "apply"
  task "journal" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  task "journal" "watch" {
    targets  = ["ibmi/OR*"]
    strategy = "aggressive"
    mode     = "plan"
    schedule {
      cron     = "*/15 * * * *"
      timezone = "UTC"
    }
  }
}
policy "hand" {
  task "journal" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}
`

// Tasks returns only the scheduled tasks, each with its matching targets.
func TestTasks(t *testing.T) {
	tasks, err := Tasks(loadPolicies(t, sitePolicies), []mq.Target{orders, {Name: "STOCK", Platform: mq.IBMi}})
	if err != nil || len(tasks) != 2 {
		t.Fatalf("Tasks returned %d tasks and error %v, want 2 tasks", len(tasks), err)
	}
	for i, want := range []struct {
		name, targets, schedule string
		mode                    connect.Mode
	}{
		{"site/all", "[ibmi/ORDERS ibmi/STOCK]", "0 2 * * * Europe/Berlin", connect.Apply},
		{"site/watch", "[ibmi/ORDERS]", "*/15 * * * * UTC", connect.Plan},
	} {
		got := tasks[i]
		if got.Name != want.name || fmt.Sprint(got.Targets) != want.targets || got.Schedule.String() != want.schedule || got.Mode() != want.mode || len(got.Policy.Tasks) != 1 {
			t.Errorf("got %s on %s at %s in mode %d with %d tasks in its policy, want %+v with 1", got.Name, fmt.Sprint(got.Targets), got.Schedule, got.Mode(), len(got.Policy.Tasks), want)
		}
	}
}

func TestTasksErrors(t *testing.T) {
	found := loadPolicies(t, sitePolicies) // sorted by name: "hand", then "site"
	for name, test := range map[string]struct {
		policies []policies.Policy
		targets  []mq.Target
		want     error
		text     string
	}{
		"no task has a schedule":     {found[:1], []mq.Target{orders}, ErrNoSchedule, "docs/guides/policies.md"},
		"no policy":                  {nil, []mq.Target{orders}, ErrNoSchedule, ""},
		"no target":                  {found, nil, ErrNoTarget, ""},
		"no task matches the target": {found, []mq.Target{{Name: "QM1", Platform: mq.Multiplatforms}}, ErrNoTarget, ""},
		"duplicate task":             {append(found[1:], found[1:]...), []mq.Target{orders}, nil, "duplicate task site/all, also defined at "},
	} {
		_, err := Tasks(test.policies, test.targets)
		if err == nil || test.want != nil && !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.text) {
			t.Errorf("%s: got error %v, want %v containing %q", name, err, test.want, test.text)
		}
	}
}

// An invalid cron expression that was not validated when the policy was loaded is
// reported with its location.
func TestTasksInvalidCron(t *testing.T) {
	_, err := Tasks(loadPolicies(t, strings.Replace(sitePolicies, "*/15", "*/90", 1)), []mq.Target{orders})
	if err == nil || !strings.Contains(err.Error(), "site.hcl:") || !strings.Contains(err.Error(), "*/90") {
		t.Errorf("got error %v, want the file position and the invalid expression", err)
	}
}
