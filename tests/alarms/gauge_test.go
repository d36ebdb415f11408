//go:build unix

package alarms

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const backlogPolicy = `
plugins {
  directory = "../plugins"
}
policy "site" {
  recovery_window = "0s"
  schedule {
    cron     = "0 4 1 %d *"
    timezone = "UTC"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
  task "backlog" "queues" {
    targets = ["multiplatforms/*"]
    config {
      recoverable = %q
    }
  }
}
`

// A third-party plugin gets what the built-in ones have: a chart, metrics, a history, a say in
// whether the target is recoverable, and a part in the promise backed-up.
func TestThirdPartyPluginIsMonitored(t *testing.T) {
	testrun.Integration(t)
	inst := newInstallation(t)
	write := func(name string, content []byte) {
		path := filepath.Join(inst.dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(text string, patterns ...string) {
		t.Helper()
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(text) {
				t.Errorf("no match for %s in:\n%s", pattern, text)
			}
		}
	}
	farMonth := (time.Now().Month()+5)%12 + 1 // so that the agent starts no run
	self, err := os.ReadFile(inst.command().Path)
	if err != nil {
		t.Fatal(err)
	}
	write("plugins/mqhk-plugin-backlog", self)
	write("mqhk.d/policy.hcl", fmt.Appendf(nil, harness.AllowPlugins(backlogPolicy), farMonth, "yes"))
	inst.run(0, "plugin", "lock", "backlog")

	status := func() string {
		return inst.run(0, "status", "--target", "PAYMENTS", "--format", "json", "--fail-on", "never")
	}
	run := func(limit int) string {
		inst.run(0, "sim", "mqsc", "PAYMENTS", fmt.Sprintf("DEFINE QLOCAL(BACKLOG) MAXDEPTH(%d) REPLACE", limit))
		inst.run(0, "sim", "advance", "10m")
		return inst.run(0, "run", "--policy", "site", "--target", "PAYMENTS", "--fail-on", "never")
	}
	expect(status(), `"backed-up",\s+"state": "unproved"`)
	run(300)
	run(700)
	expect(status(), `"recoverable": "yes"`, `"backed-up",\s+"state": "kept"`, `"queue_limit": {\s+"BACKLOG": 700\s+}`)

	write("mqhk.d/policy.hcl", fmt.Appendf(nil, harness.AllowPlugins(backlogPolicy), farMonth, "no"))
	expect(run(450), `earlier limits: 300 700`)
	expect(status(), `"recoverable": "no"`, `task site/queues reports that a recovery would fail`)

	base := inst.startAgent()
	get := func(path string) string {
		response, err := http.Get(base + path)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
	expect(get("/targets/PAYMENTS"), `Limit of BACKLOG<`, `Last measured: 450 at`, `full at 1000`)
	metrics := get("/metrics")
	expect(metrics, `(?m)^# HELP mqhk_queue_limit Largest depth`, `(?m)^mqhk_queue_limit{queue="BACKLOG",target="PAYMENTS",task="site/queues"} 450$`)

	// The plugin has also tried to use names of the agent.
	expect(metrics, `(?m)^mqhk_targets{state="ok"}`)
	if strings.Contains(metrics, "mqhk_targets{queue=") || strings.Contains(get("/targets/PAYMENTS"), "Peak disk use of") {
		t.Error("the plugin has added values to a metric or chart of the agent")
	}
}
