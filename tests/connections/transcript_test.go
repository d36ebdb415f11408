package connections

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A plan on a recorded transcript equals a plan on the simulator, apart from the report's
// "run" section. This holds for a healthy IBM i queue manager and after each of several
// faults.
func TestPlanOnTranscriptEqualsDirectPlan(t *testing.T) {
	testrun.Integration(t)
	faults := map[string][]string{
		"healthy": nil, "crashed": {"crash"}, "receiver lost": {"lose-receiver", "AMQA000001"},
		"queue damaged": {"damage", "SYSTEM.DEFAULT.LOCAL.QUEUE"}, "clock set back": {"clock-back", "2h"}, "receiver locked": {"lock", "AMQA000001"},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			estate := filepath.Join(t.TempDir(), "estate")
			sim := func(args ...string) string {
				return harness.Run(t, append([]string{"sim", "--estate", estate}, args...)...)
			}
			testrun.Fixture(t, "ORDERS with traffic", estate, func() {
				sim("init", "ORDERS", "--zone", "Europe/Berlin", "--threshold", "512KiB", "--no-sync")
				sim("workload", "ORDERS", "office", "--seed", "5")
				sim("advance", testrun.Pick("10h", "30h"))
			})
			if fault != nil {
				sim(append([]string{"fault", "ORDERS"}, fault...)...)
			}
			file := filepath.Join(t.TempDir(), "recorded.mqt")
			harness.Run(t, "target", "record", "--estate", estate, "-o", file)
			policies := []string{"--policy", "conservative", "--policy", "fast-startup", "--policy", "aggressive"}
			direct := harness.PlanJSON(t, append(policies, "--estate", estate)...)
			replayed := harness.PlanJSON(t, append(policies, "--transcript", file)...)
			if diff := cmp.Diff(direct, replayed, harness.WithoutFileTasks); diff != "" {
				t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
			}
		})
	}
}

// A transcript (a file of recorded queries and responses) includes the agent's own data:
// holds, notes, the manifests of the stored copies, and history. A plan on the transcript
// therefore equals a plan made directly on the target.
func TestTranscriptIncludesAgentState(t *testing.T) {
	testrun.Integration(t)
	globalFlags, dirs := harness.NewSiteWithHistory(t)
	file := filepath.Join(t.TempDir(), "recorded.mqt")
	harness.Run(t, append(globalFlags, "target", "record", "-o", file)...)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		">>> STORE ORDERS: manifests", "vault,ORDERS,QMORDERS,AMQA000001,", ">>> HOLD ORDERS: holds", "case 4711",
		">>> NOTE ORDERS: notes", "BRMS", ">>> HISTORY ORDERS: segments", "restored",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the transcript does not contain %q", want)
		}
	}
	planArgs := []string{"--policy", "conservative", "--policy", "fast-startup", "--policy", "aggressive"}
	direct := harness.PlanJSONWith(t, globalFlags, planArgs...)
	noLedger := []string{"--config", dirs["config"], "--state", filepath.Join(t.TempDir(), "none")}
	planArgs = append(planArgs, "--transcript", file)
	// Remove the store too, as on another machine that has only the transcript.
	if err := os.RemoveAll(filepath.Join(dirs["config"], "..", "vault")); err != nil {
		t.Fatal(err)
	}
	replayed := harness.PlanJSONWith(t, noLedger, planArgs...)
	if diff := cmp.Diff(direct, replayed, harness.WithoutFileTasks); diff != "" {
		t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
	}
}
