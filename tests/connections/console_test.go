package connections

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A run saves the position in the console log, and a plan only reads it. The gap after a long
// stop shows which position was used.
func TestConsolePosition(t *testing.T) {
	testrun.Integration(t)
	estate := servetest.NewEstate(t)
	dir := t.TempDir()
	server := servetest.Start(t, estate)
	login := fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q\n", server.URL, server.User, server.PasswordFile, server.CAFile)
	config := filepath.Join(dir, "site.hcl")
	settings := fmt.Sprintf(`sharing_group "QSG1" {
  members = ["QM01", "QM02", "QMBK"]
  zone = "Europe/Berlin"
  connection "mqweb" {
    %s
  }
  connection "zosmf" {
    %[1]s
    console_lookback = "1h"
  }
}
policy "p" {
  task "smdsexpand" "smds" { targets = ["zos/*"] }
}`, login)
	harness.WriteFile(t, config, settings)
	site := []string{"--config", config, "--state", filepath.Join(dir, "state")}
	gapWarning := regexp.MustCompile(`gap in the console log: messages between 2026-[^]]* severity:warning`)
	wantGap := func(want bool, args ...string) {
		t.Helper()
		report := fmt.Sprint(harness.RunJSONReport(t, slices.Concat(args, site, []string{"--format", "json", "--fail-on", "never"})))
		if gapWarning.MatchString(report) != want {
			t.Errorf("%s: want a gap: %t, got %s", args, want, report)
		}
	}
	wantGap(false, "run")
	harness.Run(t, "sim", "advance", "1h", "--estate", estate)
	wantGap(false, "plan")
	harness.Run(t, "sim", "advance", "1h", "--estate", estate)
	wantGap(true, "plan")

	recorded := filepath.Join(dir, "group.mqt")
	harness.Run(t, append([]string{"target", "record", "--policy", "p", "--anonymise", "--output", recorded}, site...)...)
	wantGap(true, "plan", "--transcript", recorded)

	for _, want := range []bool{true, true, false} {
		wantGap(want, "run")
		harness.Run(t, "sim", "advance", "1h", "--estate", estate)
	}

	// This gap is over a day old when it is found.
	harness.WriteFile(t, config, strings.Replace(settings, `"1h"`, `"24h"`, 1))
	wantGap(false, "run")
	harness.Run(t, "sim", "advance", "28h", "--estate", estate)
	wantGap(true, "run")
}
