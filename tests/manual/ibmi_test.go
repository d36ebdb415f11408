package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// writeOrders writes the example transcript of ORDERS to name in the runner's directory,
// and returns its text.
func (r *pageRunner) writeOrders(name string) string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "orders.mqt"))
	if err != nil {
		r.t.Fatal(err)
	}
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// The example transcript stands in for the output of the collector script.
func TestIBMiReferencePage(t *testing.T) {
	testrun.Integration(t)
	runner := newPageRunner(t, "reference/ibmi.md")
	runner.writeOrders("orders.mqt")
	runner.runAll(4 /* minCommands */)
	script, err := os.ReadFile(filepath.Join(runner.dir, "delete.cl"))
	if err != nil || strings.Count(string(script), "\nDLTJRNRCV ") != 6 {
		t.Errorf("delete.cl does not delete the 6 unneeded receivers: %s, %v", script, err)
	}
	// The page's last command placed a hold.
	runner.run("mqhk eligible ORDERS AMQA000031 --policy conservative --transcript orders.mqt # exit 1: held")
}

func TestEligiblePage(t *testing.T) {
	testrun.Integration(t)
	runner := newPageRunner(t, "guides/eligible.md")
	runner.writeOrders(filepath.Join("examples", "orders.mqt"))
	runner.runAll(3 /* minCommands */)
}

// The SSH forced command of the example exit program approves only a valid request for an
// eligible receiver with a current transcript.
func TestExitProgramForcedCommand(t *testing.T) {
	testrun.Integration(t)
	if runtime.GOOS != "linux" {
		t.Skip("the script needs bash and GNU coreutils")
	}
	runner := newPageRunner(t, "guides/eligible.md")
	harness.WriteFile(t, filepath.Join(runner.dir, "mqhk.d", "policy.hcl"), harness.ZeroWindow)
	old := runner.writeOrders("old.mqt")
	clock := regexp.MustCompile(`(?m)^>>> CLOCK .*$`)
	current := clock.ReplaceAllString(old, ">>> CLOCK "+time.Now().UTC().Format(time.RFC3339))
	if err := os.WriteFile(filepath.Join(runner.dir, "current.mqt"), []byte(current), 0o600); err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs(filepath.Join("..", "..", "examples", "ibmi-exit", "mqhk-eligible"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ receiver, transcript, want string }{
		{"QMORDERS/AMQA000031", "current.mqt", "exit 0: ELIGIBLE"},
		{"QMORDERS/AMQA000042", "current.mqt", "exit 1: needed"},
		{"QMORDERS/AMQA000031", "old.mqt", "exit 1: no:"},
		{"QMORDERS/AMQA000031 --policy aggressive", "current.mqt", "exit 1: invalid"},
	} {
		runner.run("SSH_ORIGINAL_COMMAND='eligible ORDERS " + tc.receiver + "' bash '" + script + "' < " + tc.transcript + " # " + tc.want)
	}
}
