package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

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
	endToEnd(t)
	t.Parallel()
	newWalk(t, "simulator-zos.md").follow(25)
}

func TestGroupPlanIsReadOnlyAndEqualsThePlanOnItsTranscript(t *testing.T) {
	endToEnd(t)
	estate, _ := simulatedGroup(t)
	before := contents(t, estate)
	file := filepath.Join(t.TempDir(), "recorded.mqt")
	mqhk(t, "target", "record", "--estate", estate, "-o", file)
	// A transcript does not name the backup member, so the policy must.
	policy := filepath.Join(t.TempDir(), "group.hcl")
	source := strings.NewReplacer(`policy "conservative"`, `policy "group"`, `interval = "1h"`, "interval = \"1h\"\nbackup_queue_manager = \"QMBK\"").
		Replace(mqhk(t, "policy", "show", "conservative", "--source"))
	if err := os.WriteFile(policy, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(planOf(t, "--policy", policy, "--estate", estate), planOf(t, "--policy", policy, "--transcript", file)); diff != "" {
		t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
	}
	if !cmp.Equal(before, contents(t, estate)) {
		t.Error("the estate changed")
	}
}

// Package core/sim/zos/zostest injects kills at every kind of disk operation and
// compares all messages. This test kills the real process.
func TestKilledGroupLosesNoMessage(t *testing.T) {
	endToEnd(t)
	estate, sim := simulatedGroup(t)
	r := testrun.Rand(0)
	commands := [][]string{
		{"advance", "2000h"},
		append([]string{"mqsc", "QMBK"}, strings.Split(strings.Repeat("RESET CFSTRUCT(APP1) ACTION(FAIL);RECOVER CFSTRUCT(APP1);ARCHIVE LOG;", 300), ";")...),
	}
	for n := range testrun.Pick(2, 40) {
		cmd := exec.Command(os.Args[0], append([]string{"sim", "--estate", estate}, commands[n%2]...)...)
		cmd.Env = append(os.Environ(), asMqhk+"=1")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		waitForChange(t, filepath.Join(estate, "estate.json"), 1+r.IntN(2))
		time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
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
