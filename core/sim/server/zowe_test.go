package server_test

import (
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
)

// newZowe returns a function that runs Zowe CLI against the server and returns its output.
func newZowe(t *testing.T, s *servetest.Server) func(args ...string) string {
	if runtime.GOOS == "windows" {
		t.Skip("npm uses another directory layout")
	}
	zowe, err := filepath.EvalSymlinks(program.Require(t, "zowe")) // @zowe/cli/lib/main.js
	if err != nil {
		t.Fatal(err)
	}
	// Register the plugin as "zowe plugins install" does, which would run npm.
	const name = "@zowe/mq-for-zowe-cli"
	plugin, home := filepath.Join(zowe, "../../../..", name), t.TempDir()
	if _, err := os.Stat(plugin); err != nil {
		t.Fatalf("install %s beside @zowe/cli: %v", name, err)
	}
	link := filepath.Join(home, "plugins/installed/lib/node_modules", name)
	registry, _ := json.Marshal(map[string]any{name: map[string]string{"package": plugin, "location": plugin, "version": "4"}})
	for _, err := range []error{
		os.MkdirAll(filepath.Dir(link), 0o700),
		os.Symlink(plugin, link),
		os.WriteFile(filepath.Join(home, "plugins/plugins.json"), registry, 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	address, _ := url.Parse(s.URL)
	return func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), zowe, append(args, "--host", address.Hostname(), "--port", address.Port(),
			"--user", s.User, "--password", s.Password, "--reject-unauthorized", "true")...)
		cmd.Dir = home
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "ZOWE_CLI_HOME=" + home, "NODE_EXTRA_CA_CERTS=" + s.CAFile}
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("zowe %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
		}
		return string(out)
	}
}

func TestZoweRunsMQSC(t *testing.T) {
	t.Parallel()
	zowe := newZowe(t, servetest.Start(t, allPlatforms(t)))
	for _, c := range []struct{ manager, command, want string }{
		{"QM01", "BACKUP CFSTRUCT(APP1)", "BACKUP task initiated for structure APP1"},
		{"QM1", "DISPLAY QMSTATUS", "STATUS(RUNNING)"},
	} {
		if out := zowe("mq", "run", "mqsc", c.manager, c.command); !strings.Contains(out, c.want) {
			t.Errorf("%s: output does not contain %q:\n%s", c.command, c.want, out)
		}
	}
}
