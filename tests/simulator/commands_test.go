package simulator

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A plan on a transcript (recorded queries and responses) of a simulated Multiplatforms
// queue manager equals a plan made directly on that queue manager, apart from the
// report's "run" section. This is tested after each of several faults, and for two
// connection types: "sim", and "local", which runs the simulator's imitations of the IBM
// MQ commands. Connection "local" uses the real clock, so observation times are ignored.
func TestMultiplatformsPlanOnTranscriptEqualsDirectPlan(t *testing.T) {
	harness.RequireShell(t)
	faults := map[string][]string{
		"healthy": nil, "crashed": {"fault", "QM1", "crash"}, "extent lost": {"fault", "QM1", "lose-extent", "S0000001.LOG"},
		"queue damaged": {"fault", "QM1", "damage", "ORDERS.IN"}, "unit of work in doubt": {"fault", "QM1", "open-unit", "ORDERS.IN", "prepared"},
		"ended": {"control", "--", "endmqm", "-i", "QM1"},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			estate, config := filepath.Join(dir, "estate"), filepath.Join(dir, "local.d")
			sim := func(args ...string) string {
				return harness.Run(t, append([]string{"sim", "--estate", estate}, args...)...)
			}
			testrun.Fixture(t, "QM1 with traffic", estate, func() {
				sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--zone", "Europe/Berlin", "--no-sync")
				sim("workload", "QM1", "office", "--seed", "5")
				sim("advance", testrun.Pick("3h", "5h"))
			})
			if fault != nil {
				sim(fault...)
			}
			// testrun.Fixture may have copied the estate from another test. This command also
			// corrects the paths in the copy's mqs.ini and qm.ini.
			sim("advance", "1h")
			sources := map[string][]string{"sim": {"--estate", estate}, "local": {"--config", config}}
			writeLocalConnection(t, estate, dir, config)
			for connection, sourceFlags := range sources {
				file := filepath.Join(dir, connection+".mqt")
				harness.Run(t, slices.Concat([]string{"target", "record"}, sourceFlags, []string{"-o", file})...)
				policies := []string{"--policy", "conservative", "--policy", "fast-startup", "--policy", "aggressive"}
				direct := harness.PlanJSON(t, append(policies, sourceFlags...)...)
				if strings.Contains(fmt.Sprint(direct), string(finding.LogNotIdentified)) {
					t.Fatalf("connection %s: qm.ini names the log of another estate", connection)
				}
				replayed := harness.PlanJSON(t, append(policies, "--transcript", file)...)
				if diff := cmp.Diff(direct, replayed, harness.WithoutFileTasks, cmp.FilterPath(harness.IsObservedTime, cmp.Ignore())); diff != "" {
					t.Errorf("over connection %s (-), on the transcript (+):\n%s", connection, diff)
				}
			}
		})
	}
}

// writeLocalConnection writes the estate's simulated IBM MQ commands to dir/bin. In the
// directory config, it writes a connection "local" for QM1 that uses them.
func writeLocalConnection(t *testing.T, estate, dir, config string) {
	t.Helper()
	bin := filepath.Join(dir, "bin")
	harness.Run(t, "sim", "--estate", estate, "commands", bin, "--program", harness.Program(t))
	e, err := sim.OpenReadOnly(t.Context(), estate)
	if err != nil {
		t.Fatal(err)
	}
	host, err := e.HostOf("QM1")
	if err == nil {
		err = errors.Join(e.Close(t.Context()), os.MkdirAll(config, 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	block := fmt.Sprintf("queue_manager \"QM1\" {\n  platform = \"multiplatforms\"\n  zone = \"Europe/Berlin\"\n  connection \"local\" {\n    bin = %q\n    data = %q\n  }\n}\n", bin, host.DataRoot())
	if err := os.WriteFile(filepath.Join(config, "QM1.hcl"), []byte(block), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Concurrent simulated commands wait for each other, and each has its own standard input,
// output and exit code.
func TestConcurrentSimulatedCommands(t *testing.T) {
	harness.RequireShell(t)
	dir := t.TempDir()
	estate := filepath.Join(dir, "estate")
	harness.Run(t, "sim", "--estate", estate, "init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--no-sync")
	writeLocalConnection(t, estate, dir, filepath.Join(dir, "local.d"))
	run := func(stdin string, wantCode int, name string, args ...string) string {
		cmd := exec.Command(filepath.Join(dir, "bin", name), args...)
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != wantCode {
			t.Errorf("%s %q: exit code %d (%v), want %d: %s", name, args, got, err, wantCode, out)
		}
		return string(out)
	}
	var wg sync.WaitGroup
	for n := range 4 {
		queue := fmt.Sprintf("QUEUE.%d", n)
		wg.Go(func() {
			if out := run("DEFINE QLOCAL("+queue+")\n", 0, "runmqsc", "QM1"); !strings.Contains(out, "AMQ8006I") {
				t.Errorf("the output lacks AMQ8006I (queue created): %s", out)
			}
		})
		wg.Go(func() { run("", 0, "dspmq", "-m", "QM1") })
	}
	// These two commands fail, each with its own exit code: an unknown queue and an
	// unknown queue manager.
	wg.Go(func() { run("DISPLAY QLOCAL(NOT.THERE)\n", 10, "runmqsc", "QM1") })
	wg.Go(func() { run("", 72, "rcdmqimg", "-m", "QM9", "-t", "all", "*") })
	testrun.Wait(t, &wg)
	out := run("DISPLAY QLOCAL(QUEUE.*)\n", 0, "runmqsc", "QM1")
	if got := strings.Count(out, "QUEUE(QUEUE."); got != 4 {
		t.Errorf("%d queues were created, want 4: %s", got, out)
	}
	// Existing commands that mqhk did not write are not overwritten.
	script := filepath.Join(dir, "bin", "dspmq")
	if err := os.WriteFile(script, []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	if code := harness.Execute([]string{"sim", "--estate", estate, "commands", filepath.Join(dir, "bin")}, &stderr, &stderr); code != harness.ExitUsage {
		t.Errorf("overwriting another command: exit %d, want a usage error: %s", code, stderr.String())
	}
}
