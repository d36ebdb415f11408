package benchmarks

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// unlimitedReceiverPolicy deletes every receiver that recovery does not need, saved or
// not, without limits.
const unlimitedReceiverPolicy = `
policy "unlimited" {
  mode = "apply"

  recovery_window = "0s"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "delete"
    limits {
      max_deletes = 1000000
      max_percent = 100
    }
  }
}
`

// createBacklog creates an estate (a directory of simulated systems) whose queue manager
// ORDERS has count receivers that no recovery needs. For speed, syncing to
// disk is off while the estate is created; it is on afterwards.
func createBacklog(b *testing.B, dir string, count int) {
	b.Helper()
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	start := time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(b.Context(), dir, sim.Settings{Zone: "Europe/Berlin", Start: start, NoSync: true})
	must(err)
	must(e.Add(b.Context(), sim.IBMi{Name: "ORDERS"}))
	job := e.NewJob()
	// Each CHGJRN starts a new receiver.
	for range count {
		_, err := e.CL(b.Context(), "ORDERS", job, "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
		must(err)
	}
	// Once all objects have new media images, recovery no longer needs the older
	// receivers.
	_, err = e.CL(b.Context(), "ORDERS", job, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)")
	must(err)
	must(e.Close(b.Context()))
	state, err := os.ReadFile(filepath.Join(dir, "estate.json"))
	must(err)
	withSync := strings.Replace(string(state), `"no_sync": true,`, "", 1)
	if withSync == string(state) {
		b.Fatal("estate.json has no no_sync setting to remove")
	}
	must(os.WriteFile(filepath.Join(dir, "estate.json"), []byte(withSync), 0o600))
}

// BenchmarkDeleteTenThousand measures how long mqhk takes to delete 10,000 receivers in
// batches, from the first to the last ledger write for these deletions. The baseline is
// "find -delete" on a copy of the files on the same file system, plus one "mqhk plan" of
// the target.
//
// The metrics are medians of five rounds, each of which times both methods. "ratio" is
// mqhk's deletion time divided by the baseline; the goal is at most 1.5. "whole-ratio"
// uses the time of the entire "mqhk run --apply" instead, including planning, the
// deletion guard and verification.
//
//	go test ./tests/benchmarks -run '^$' -bench DeleteTenThousand -benchtime 1x
func BenchmarkDeleteTenThousand(b *testing.B) {
	dir := b.TempDir()
	binary := buildMqhk(b)
	count := testrun.Size(20, 10_000)
	template := filepath.Join(dir, "template")
	runCommand := func(name string, args ...string) string {
		b.Helper()
		c := exec.Command(name, args...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		if err != nil {
			b.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	createBacklog(b, template, count)
	policy := filepath.Join(dir, "unlimited.hcl")
	if err := os.WriteFile(policy, []byte(unlimitedReceiverPolicy), 0o600); err != nil {
		b.Fatal(err)
	}
	rounds := testrun.Size(1, 5)
	for b.Loop() {
		var findTimes, planTimes, deleteTimes, applyTimes []time.Duration
		for range rounds {
			round := filepath.Join(dir, "round")
			estate, baselineDir := filepath.Join(round, "estate"), filepath.Join(round, "files")
			runCommand("mkdir", round)
			runCommand("cp", "-a", template, estate)
			runCommand("cp", "-a", filepath.Join(template, "systems/SYS1/QSYS.LIB/QMORDERS.LIB"), baselineDir)
			flags := []string{"--policy", policy, "--estate", estate, "--state", filepath.Join(round, "state")}
			runCommand(binary, append([]string{"run"}, flags...)...) // the first run on a target is a dry run
			runCommand("sync", "-f", round)
			findTimes = append(findTimes, harness.Timed(func() { runCommand("find", baselineDir, "-type", "f", "-delete") }))
			runCommand("sync", "-f", round)
			planTimes = append(planTimes, harness.Timed(func() { runCommand(binary, append([]string{"plan"}, flags...)...) }))
			var output string
			applyTimes = append(applyTimes, harness.Timed(func() {
				output = runCommand(binary, append([]string{"run", "--apply", "--log-level", "info", "--log-format", "json"}, flags...)...)
			}))
			deleteTimes = append(deleteTimes, actionsDuration(b, output, count))
			left, err := filepath.Glob(filepath.Join(estate, "systems/SYS1/QSYS.LIB/QMORDERS.LIB/AMQA*"))
			if err != nil || len(left) > 5 {
				b.Fatalf("%d receivers are left (error: %v), want at most 5", len(left), err)
			}
			if err := os.RemoveAll(round); err != nil {
				b.Fatal(err)
			}
		}
		reportMedian := func(all []time.Duration, unit string) time.Duration {
			median := slices.Sorted(slices.Values(all))[len(all)/2]
			b.ReportMetric(float64(median.Milliseconds()), unit)
			return median
		}
		baseline := reportMedian(findTimes, "find-ms") + reportMedian(planTimes, "plan-ms")
		b.ReportMetric(float64(reportMedian(deleteTimes, "delete-ms"))/float64(baseline), "ratio")
		b.ReportMetric(float64(reportMedian(applyTimes, "whole-ms"))/float64(baseline), "whole-ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// actionsDuration searches the JSON log in output for the execution of a plan with count
// actions and returns its duration. The duration includes querying the target before the
// first action.
func actionsDuration(b *testing.B, output string, count int) time.Duration {
	b.Helper()
	for line := range strings.Lines(output) {
		var record struct {
			Msg     string
			Actions int
			Dur     time.Duration
		}
		if json.Unmarshal([]byte(line), &record) == nil && record.Msg == "plan executed" && record.Actions == count {
			return record.Dur
		}
	}
	b.Fatalf("the log has no duration for the plan:\n%.2000s", output)
	return 0
}
