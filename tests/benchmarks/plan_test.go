package benchmarks

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// BenchmarkPlanAgainstBareStart compares "mqhk plan" on one target with a bare start:
// starting the same binary as a plugin that does nothing, including mutual TLS and the
// SHA-256 check. The metrics are medians of 21 alternating runs of each. "ratio" is the
// time of the plan divided by that of the bare start; the goal is at most 3.
func BenchmarkPlanAgainstBareStart(b *testing.B) {
	binary := buildMqhk(b)
	orders := filepath.Join("..", "..", "examples", "orders.mqt")
	plan := func() {
		if out, err := exec.Command(binary, "plan", "--policy", "conservative", "--transcript", orders).CombinedOutput(); err != nil {
			b.Fatalf("planning: %v\n%s", err, out)
		}
	}
	bareStart := func() {
		process, err := pluginhost.Start(b.Context(), pluginhost.Source{Name: "nothing", Path: binary, Args: []string{"plugin-serve", "nothing"}}, pluginhost.Settings{})
		if err != nil {
			b.Fatal(err)
		}
		if err := process.Stop(); err != nil {
			b.Fatal(err)
		}
	}
	// Run both once to warm up the caches.
	plan()
	bareStart()
	for b.Loop() {
		pairs := testrun.Size(1, 21)
		var plans, starts []time.Duration
		for range pairs {
			plans = append(plans, harness.Timed(plan))
			starts = append(starts, harness.Timed(bareStart))
		}
		slices.Sort(plans)
		slices.Sort(starts)
		b.ReportMetric(float64(plans[pairs/2].Microseconds())/1000, "plan-ms")
		b.ReportMetric(float64(starts[pairs/2].Microseconds())/1000, "bare-ms")
		b.ReportMetric(float64(plans[pairs/2])/float64(starts[pairs/2]), "ratio")
	}
}
