package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// mqhk runs a command line and returns its output. It fails the test if the command
// fails.
func mqhk(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := execute(args, &stdout, &stderr); status != 0 {
		t.Fatalf("mqhk %s: exit %d: %s", strings.Join(args, " "), status, stderr.String())
	}
	return stdout.String()
}

// planJSON returns the JSON report of a plan without its run section.
func planJSON(t *testing.T, args ...string) map[string]any {
	t.Helper()
	return runJSONReport(t, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...))
}

// runJSONReport runs a command line that prints a JSON report, and returns the report
// without its run section.
func runJSONReport(t *testing.T, args []string) map[string]any {
	t.Helper()
	out := mqhk(t, args...)
	var record map[string]any
	if err := json.Unmarshal([]byte(out), &record); err != nil {
		t.Fatal(err)
	}
	delete(record, "run")
	return record
}

// A plan on a recorded transcript equals a plan on the simulator, apart from the run
// section, for a healthy queue manager and after each of several faults.
func TestPlanOnTranscriptEqualsDirectPlan(t *testing.T) {
	skipIfShort(t)
	faults := map[string][]string{
		"healthy": nil, "crashed": {"crash"}, "receiver lost": {"lose-receiver", "AMQA000001"},
		"queue damaged": {"damage", "APP.ORDERS"}, "clock back": {"clock-back", "2h"}, "locked": {"lock", "AMQA000001"},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			estate := filepath.Join(t.TempDir(), "estate")
			sim := func(args ...string) string { return mqhk(t, append([]string{"sim", "--estate", estate}, args...)...) }
			testrun.Fixture(t, "ORDERS with traffic", estate, func() {
				sim("init", "ORDERS", "--zone", "Europe/Berlin", "--threshold", "512KiB", "--no-sync")
				sim("workload", "ORDERS", "office", "--seed", "5")
				sim("cl", "ORDERS", "CRTMQMQ QNAME(APP.ORDERS) QTYPE(*LCL) MQMNAME(ORDERS)")
				sim("advance", testrun.Pick("10h", "30h"))
			})
			if fault != nil {
				sim(append([]string{"fault", "ORDERS"}, fault...)...)
			}
			file := filepath.Join(t.TempDir(), "recorded.mqt")
			mqhk(t, "target", "record", "--estate", estate, "-o", file)
			policies := []string{"--policy", "conservative", "--policy", "fast-startup", "--policy", "aggressive"}
			direct := planJSON(t, append(policies, "--estate", estate)...)
			replayed := planJSON(t, append(policies, "--transcript", file)...)
			if diff := cmp.Diff(direct, replayed); diff != "" {
				t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
			}
		})
	}
}

// A plan does not change the content or modification time of any file in the estate.
func TestPlanDoesNotChangeEstate(t *testing.T) {
	estate := filepath.Join(t.TempDir(), "estate")
	mqhk(t, "sim", "--estate", estate, "init", "ORDERS", "--threshold", "512KiB", "--no-sync")
	mqhk(t, "sim", "--estate", estate, "init", "QM1", "--platform", "multiplatforms", "--pages", "64")
	mqhk(t, "sim", "--estate", estate, "workload", "ORDERS", "office")
	mqhk(t, "sim", "--estate", estate, "advance", "20h")
	before := snapshotDir(t, estate)
	planJSON(t, "--estate", estate)
	mqhk(t, "sim", "--estate", estate, "status")
	mqhk(t, "sim", "--estate", estate, "mqsc", "QM1", "DISPLAY QMSTATUS ALL", "DISPLAY QLOCAL(*)")
	if diff := cmp.Diff(before, snapshotDir(t, estate)); diff != "" {
		t.Errorf("changed:\n%s", diff)
	}
}

// snapshotDir returns the modification time and content of every file under dir, except
// the lock file.
func snapshotDir(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "lock" {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := entry.Info()
		all[path] = info.ModTime().String() + string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Killing the simulator during "sim advance" leaves a crashed queue manager, which then
// restarts and works normally.
func TestKilledSimulatorRecovers(t *testing.T) {
	estate := filepath.Join(t.TempDir(), "estate")
	mqhk(t, "sim", "--estate", estate, "init", "ORDERS", "--threshold", "512KiB")
	mqhk(t, "sim", "--estate", estate, "workload", "ORDERS", "office")
	for n := range testrun.Pick(1, 100) {
		cmd := exec.Command(os.Args[0], "sim", "--estate", estate, "advance", "2000h")
		cmd.Env = append(os.Environ(), envRunAsMqhk+"=1")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		waitForChange(t, filepath.Join(estate, "estate.json"), 1+n%3)
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was killed
		if out := mqhk(t, "sim", "--estate", estate, "status"); !strings.Contains(out, "ENDED UNEXPECTEDLY") {
			t.Fatalf("kill %d: %s", n, out)
		}
		mqhk(t, "sim", "--estate", estate, "cl", "ORDERS", "STRMQM MQMNAME(ORDERS)")
		if out := mqhk(t, "sim", "--estate", estate, "advance", "1h"); strings.Contains(out, "workload paused") {
			t.Fatalf("kill %d: %s", n, out)
		}
	}
}

// waitForChange waits until the file has been replaced the given number of times.
func waitForChange(t *testing.T, name string, times int) {
	t.Helper()
	last, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); times > 0; time.Sleep(time.Millisecond) {
		now, err := os.Stat(name)
		if err == nil && !os.SameFile(now, last) {
			last, times = now, times-1
		}
		if time.Now().After(end) {
			t.Fatal("timed out waiting for the estate to change")
		}
	}
}

// A queue manager with an empty qm.ini is reported as unreadable by "sim status" and by a
// plan, which exits with status 3. Its estate still opens after being moved, and "sim
// control" still works for another queue manager.
func TestUnreadableQueueManagerIsReported(t *testing.T) {
	skipIfShort(t)
	estate := filepath.Join(t.TempDir(), "estate")
	expectExit := func(want int, args ...string) string {
		t.Helper()
		var out, stderr bytes.Buffer
		if got := execute(args, &out, &stderr); got != want {
			t.Fatalf("mqhk %s: exit %d, want %d: %s%s", strings.Join(args, " "), got, want, &out, &stderr)
		}
		return out.String() + stderr.String()
	}
	expectExit(0, "sim", "init", "A1", "--estate", estate, "--platform", "multiplatforms", "--pages", "64", "--no-sync")
	expectExit(0, "sim", "init", "B1", "--estate", estate, "--platform", "multiplatforms", "--pages", "64")
	expectExit(0, "sim", "control", "--estate", estate, "--", "endmqm", "-i", "B1")
	if err := os.Truncate(filepath.Join(estate, "systems/SYS1/var/mqm/qmgrs/A1/qm.ini"), 0); err != nil {
		t.Fatal(err)
	}
	moved := filepath.Join(t.TempDir(), "elsewhere")
	if err := os.Rename(estate, moved); err != nil {
		t.Fatal(err)
	}
	if out := expectExit(0, "sim", "status", "--estate", moved); !strings.Contains(out, "A1        not readable on system SYS1") || !strings.Contains(out, "qm.ini") || !strings.Contains(out, "B1") {
		t.Error(out)
	}
	if out := expectExit(3, "plan", "--estate", moved, "--policy", "conservative", "--target", "A1"); !strings.Contains(out, "A1") || !strings.Contains(out, "qm.ini") {
		t.Error(out)
	}
	if out := expectExit(20, "sim", "mqsc", "--estate", moved, "A1", "DISPLAY QMGR"); strings.Contains(out, "no such queue manager") {
		t.Error(out)
	}
	if out := expectExit(0, "sim", "control", "--estate", moved, "--", "strmqm", "B1"); !strings.Contains(out, "A1") {
		t.Error(out)
	}
}

// simulatedGroup creates QSG1 with a workload and 30 large messages on queue KEEP.
// It returns the estate and a function that runs mqhk sim on it.
func simulatedGroup(t *testing.T) (string, func(...string) string) {
	estate := filepath.Join(t.TempDir(), "estate")
	sim := func(args ...string) string { return mqhk(t, append([]string{"sim", "--estate", estate}, args...)...) }
	sim("init", "QSG1", "--platform", "zos", "--members", "QM01,QM02", "--backup-member", "QMBK", "--log-size", "1MiB", "--zone", "Asia/Tokyo")
	sim("mqsc", "QM01", "DEFINE QLOCAL(KEEP) QSGDISP(SHARED) CFSTRUCT(APP1)")
	sim("fault", "QM01", "spike", "KEEP", "30", "80")
	sim("workload", "QSG1", "office")
	sim("advance", "1m")
	sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
	sim("advance", "2m")
	return estate, sim
}

func TestSimulatorZOSPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	newPageRunner(t, "simulator-zos.md").runAll(25)
}

func TestGroupPlanIsReadOnlyAndEqualsTranscriptPlan(t *testing.T) {
	skipIfShort(t)
	estate, _ := simulatedGroup(t)
	before := snapshotDir(t, estate)
	file := filepath.Join(t.TempDir(), "recorded.mqt")
	mqhk(t, "target", "record", "--estate", estate, "-o", file)
	// A transcript does not name the backup member, so the policy must.
	policy := filepath.Join(t.TempDir(), "group.hcl")
	source := strings.NewReplacer(`policy "conservative"`, `policy "group"`, `interval = "1h"`, "interval = \"1h\"\nbackup_queue_manager = \"QMBK\"").
		Replace(mqhk(t, "policy", "show", "conservative", "--source"))
	if err := os.WriteFile(policy, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(planJSON(t, "--policy", policy, "--estate", estate), planJSON(t, "--policy", policy, "--transcript", file)); diff != "" {
		t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
	}
	if !cmp.Equal(before, snapshotDir(t, estate)) {
		t.Error("the estate changed")
	}
}

// Killing the simulator process of a queue-sharing group loses no persistent message.
// Package core/sim/zos/zostest covers this in more detail with simulated kills at every
// kind of disk operation; this test kills a real process.
func TestKilledGroupLosesNoMessage(t *testing.T) {
	skipIfShort(t)
	estate, sim := simulatedGroup(t)
	random := testrun.Rand(0)
	commands := [][]string{
		{"advance", "2000h"},
		append([]string{"mqsc", "QMBK"}, strings.Split(strings.Repeat("RESET CFSTRUCT(APP1) ACTION(FAIL);RECOVER CFSTRUCT(APP1);ARCHIVE LOG;", 300), ";")...),
	}
	for n := range testrun.Pick(2, 40) {
		cmd := exec.Command(os.Args[0], append([]string{"sim", "--estate", estate}, commands[n%2]...)...)
		cmd.Env = append(os.Environ(), envRunAsMqhk+"=1")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		waitForChange(t, filepath.Join(estate, "estate.json"), 1+random.IntN(2))
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was killed
		for _, member := range []string{"QM01", "QM02", "QMBK"} {
			sim("mqsc", member, "START QMGR")
		}
		sim("mqsc", "QM02", "RECOVER CFSTRUCT(APP1)")
		if out := sim("mqsc", "QM02", "DISPLAY QUEUE(KEEP) CURDEPTH"); !strings.Contains(out, "CURDEPTH(30)") {
			t.Fatalf("kill %d: %s", n, out)
		}
		sim("advance", "1m") // CSQSYSAPPL recovers automatically
		sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
		sim("advance", "2m")
	}
}
