package manual

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

// checkGeneratedPluginOnEachPlatform runs the plugin "depths", which is built and locked in the
// runner's directory, on each simulated platform: first without a deep queue, and then with one.
func checkGeneratedPluginOnEachPlatform(r *pageRunner) {
	r.t.Helper()
	const policy = `policy "low" {
  task "depths" "all" {
    targets = ["*/*"]
    config { percent = 1 }
  }
}`
	if err := os.WriteFile(filepath.Join(r.dir, "low.hcl"), []byte(policy), 0o600); err != nil {
		r.t.Fatal(err)
	}
	const plan = "mqhk plan --policy low.hcl --estate everywhere --fail-on warning"
	sim := func(lines ...string) {
		for _, line := range lines {
			r.run("mqhk sim --estate everywhere " + line)
		}
	}
	sim("init LINUX --platform multiplatforms --pages 64 --no-sync", "mqsc LINUX 'DEFINE QLOCAL(REPORTS)'",
		"init IBMI --platform ibmi --system SYS2",
		"init MQ01 --platform zos --log-size 256KiB", "mqsc MQ01 'DEFINE QLOCAL(WORK) MAXDEPTH(5)'",
		"init QSG1 --platform zos --members QM01,QM02,QM03 --log-size 256KiB --smds-primary 2MiB",
		"mqsc QM01 'DEFINE QLOCAL(WORK)' 'DEFINE CFSTRUCT(WORK) CFLEVEL(4) RECOVER(YES)' 'DEFINE QLOCAL(BOTH) QSGDISP(SHARED) CFSTRUCT(WORK)'",
		"mqsc QM02 'DEFINE QLOCAL(WORK)' 'ALTER QLOCAL(WORK) MAXDEPTH(5)' 'ALTER QLOCAL(BOTH) QSGDISP(SHARED) MAXDEPTH(5)'",
		"mqsc QM03 'STOP QMGR'")
	r.run(plan)

	sim("put MQ01 WORK --count 5", "put QM01 WORK --count 5", "put QM02 WORK --count 5", "put QM01 BOTH --count 5",
		"workload LINUX office", "workload IBMI office", "advance 24h")
	r.run("! mqhk sim --estate everywhere put QM02 WORK")
	output := r.run(plan + " --format json   # exit 3")
	var report record.Record
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&report); err != nil {
		r.t.Fatal(err)
	}
	var reported []string
	for _, target := range report.Targets {
		for _, f := range target.Findings {
			reported = append(reported, f.Object)
		}
	}
	for queue, want := range map[string]bool{
		"LINUX/REPORTS": true, "IBMI/REPORTS": true, "MQ01/WORK": true, "QM02/WORK": true, "QSG1/BOTH": true,
		"QM01/WORK": false, "QM01/BOTH": false, "QM02/BOTH": false,
	} {
		if slices.Contains(reported, queue) != want {
			r.t.Errorf("%s: want a finding: %t; the findings are about %q", queue, want, reported)
		}
	}
}

// checkGoDoc runs the "go doc" of the page. It needs files that a build does not download, so on a
// machine without them it can only show that no checksum is missing.
func checkGoDoc(t *testing.T, dir string) {
	t.Helper()
	cmd := exec.Command("go", "doc", "github.com/mqhk/mqhk/plugins/sdk", "Display")
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	if err != nil && !strings.Contains(string(output), "GOPROXY=off") {
		t.Errorf("go doc: %v\n%s", err, output)
	}
}
