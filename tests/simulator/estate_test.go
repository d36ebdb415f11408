package simulator

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Killing the simulator during "sim advance" leaves a crashed queue manager, which then
// restarts and works normally.
func TestKilledSimulatorRecovers(t *testing.T) {
	estate := filepath.Join(t.TempDir(), "estate")
	harness.Run(t, "sim", "--estate", estate, "init", "ORDERS", "--threshold", "512KiB")
	harness.Run(t, "sim", "--estate", estate, "workload", "ORDERS", "office")
	for n := range testrun.Pick(1, 100) {
		cmd := exec.Command(os.Args[0], "sim", "--estate", estate, "advance", "2000h")
		cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
		testrun.Start(t, cmd)
		waitForChange(t, filepath.Join(estate, "estate.json"), 1+n%3)
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was killed
		if out := harness.Run(t, "sim", "--estate", estate, "status"); !strings.Contains(out, "ENDED UNEXPECTEDLY") {
			t.Fatalf("kill %d: the queue manager is not shown as crashed: %s", n, out)
		}
		harness.Run(t, "sim", "--estate", estate, "cl", "ORDERS", "STRMQM MQMNAME(ORDERS)")
		if out := harness.Run(t, "sim", "--estate", estate, "advance", "1h"); strings.Contains(out, "workload paused") {
			t.Fatalf("kill %d: the workload does not run after the restart: %s", n, out)
		}
	}
}

// waitForChange waits until the named file has been replaced by a new file the given
// number of times.
func waitForChange(t *testing.T, name string, times int) {
	t.Helper()
	last, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	testrun.Until(t, name+" is replaced", func() bool {
		current, err := os.Stat(name)
		if err == nil && !os.SameFile(current, last) {
			last, times = current, times-1
		}
		return times == 0
	})
}

// Queue manager A1 has an empty configuration file qm.ini. "sim status" reports it as
// unreadable, and so does a plan, which exits with status 3. The estate still opens after
// being moved, and "sim control" still works for the other queue manager, B1.
func TestUnreadableQueueManagerIsReported(t *testing.T) {
	testrun.Integration(t)
	estate := filepath.Join(t.TempDir(), "estate")
	expectExit := func(want int, args ...string) string {
		t.Helper()
		var out, stderr bytes.Buffer
		if got := harness.Execute(args, &out, &stderr); got != want {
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
		t.Errorf("sim status does not show A1 as unreadable and list B1:\n%s", out)
	}
	if out := expectExit(3, "plan", "--estate", moved, "--policy", "conservative", "--target", "A1"); !strings.Contains(out, "A1") || !strings.Contains(out, "qm.ini") {
		t.Errorf("the plan does not name A1 and its qm.ini:\n%s", out)
	}
	// 20 is the exit code of runmqsc for a queue manager that is not available.
	if out := expectExit(20, "sim", "mqsc", "--estate", moved, "A1", "DISPLAY QMGR"); strings.Contains(out, "no such queue manager") {
		t.Errorf("A1 is reported as unknown instead of unavailable:\n%s", out)
	}
	if out := expectExit(0, "sim", "control", "--estate", moved, "--", "strmqm", "B1"); !strings.Contains(out, "A1") {
		t.Errorf("starting B1 gives no warning about A1:\n%s", out)
	}
}

// newSimulatedGroup creates the z/OS queue-sharing group QSG1 with a workload, 30 large
// messages on the queue KEEP and a backup of its structures (the coupling facility
// storage that holds shared queues). It returns the estate's directory and a function
// that runs "mqhk sim" on it.
func newSimulatedGroup(t *testing.T) (string, func(...string) string) {
	estate := filepath.Join(t.TempDir(), "estate")
	sim := func(args ...string) string {
		return harness.Run(t, append([]string{"sim", "--estate", estate}, args...)...)
	}
	sim("init", "QSG1", "--platform", "zos", "--members", "QM01,QM02", "--backup-member", "QMBK", "--log-size", "1MiB", "--zone", "Asia/Tokyo")
	sim("mqsc", "QM01", "DEFINE QLOCAL(KEEP) QSGDISP(SHARED) CFSTRUCT(APP1)")
	sim("fault", "QM01", "spike", "KEEP", "30", "80") // puts the 30 messages
	sim("workload", "QSG1", "office")
	sim("advance", "1m")
	sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
	sim("advance", "2m")
	return estate, sim
}

// Planning and recording a transcript do not change a simulated queue-sharing group, and
// a plan on the transcript equals a plan on the simulator.
func TestGroupPlanIsReadOnlyAndEqualsTranscriptPlan(t *testing.T) {
	testrun.Integration(t)
	estate, _ := newSimulatedGroup(t)
	before := harness.SnapshotDir(t, estate)
	file := filepath.Join(t.TempDir(), "recorded.mqt")
	harness.Run(t, "target", "record", "--estate", estate, "-o", file)
	// A transcript does not say which member takes the structure backups, so the policy
	// must name it.
	policy := filepath.Join(t.TempDir(), "group.hcl")
	source := strings.NewReplacer(`policy "conservative"`, `policy "group"`, `interval = "1h"`, "interval = \"1h\"\nbackup_queue_manager = \"QMBK\"").
		Replace(harness.Run(t, "policy", "show", "conservative", "--source"))
	if err := os.WriteFile(policy, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(harness.PlanJSON(t, "--policy", policy, "--estate", estate), harness.PlanJSON(t, "--policy", policy, "--transcript", file)); diff != "" {
		t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
	}
	if !cmp.Equal(before, harness.SnapshotDir(t, estate)) {
		t.Error("the estate changed")
	}
}

// Killing the simulator process of a queue-sharing group loses no persistent message.
// Package core/sim/zossim/zostest covers this in more detail with simulated kills at every
// kind of disk operation; this test kills a real process.
func TestKilledGroupLosesNoMessage(t *testing.T) {
	testrun.Integration(t)
	estate, sim := newSimulatedGroup(t)
	random := testrun.Rand(0)
	// The process is killed alternately during the workload and during repeated structure
	// failures and recoveries.
	commands := [][]string{
		{"advance", "2000h"},
		append([]string{"mqsc", "QMBK"}, strings.Split(strings.Repeat("RESET CFSTRUCT(APP1) ACTION(FAIL);RECOVER CFSTRUCT(APP1);ARCHIVE LOG;", 300), ";")...),
	}
	for n := range testrun.Pick(2, 40) {
		cmd := exec.Command(os.Args[0], append([]string{"sim", "--estate", estate}, commands[n%2]...)...)
		cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
		testrun.Start(t, cmd)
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
			t.Fatalf("kill %d: queue KEEP does not have its 30 messages: %s", n, out)
		}
		sim("advance", "1m") // gives the system structure CSQSYSAPPL time to recover automatically
		sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
		sim("advance", "2m")
	}
}
