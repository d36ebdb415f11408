package connections

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestConfigBackupOverSSH(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	estate, bin, config := filepath.Join(dir, "estate"), filepath.Join(dir, "bin"), filepath.Join(dir, "mqhk.d")
	server := sshtest.Start(t, hosttools.SSH(hosttools.Dir(t, hosttools.AIX), bin))
	sim := func(args ...string) string {
		return harness.Run(t, append([]string{"sim", "--estate", estate}, args...)...)
	}
	sim("init", "QM1", "--no-sync", "--platform", "multiplatforms", "--pages", "64")
	sim("commands", bin, "--program", harness.Program(t))
	data := filepath.Join(estate, "systems", "SYS1", "var", "mqm")
	found := harness.Run(t, "target", "discover", "ssh://"+server.User+"@"+server.Addr(), "--key-file", server.KeyFile, "--known-hosts", server.KnownHosts, "--data", data)
	if !strings.Contains(found, "\nqueue_manager \"QM1\"") {
		t.Errorf("discovered:\n%s", found)
	}
	site := "queue_manager \"QM1\" {\nplatform = \"multiplatforms\"\n" + sshtest.Block(server.Endpoint, fmt.Sprintf("data = %q", data)) + "}\n" +
		"policy \"backup\" {\nmode = \"apply\"\ntask \"configbackup\" \"configuration\" {\ntargets = [\"multiplatforms/*\"]\n}\n}\n"
	if err := errors.Join(os.Mkdir(config, 0o700), os.WriteFile(filepath.Join(config, "site.hcl"), []byte(site), 0o600)); err != nil {
		t.Fatal(err)
	}
	remote := func(args ...string) {
		t.Log(harness.Run(t, append([]string{"--config", config, "--state", filepath.Join(dir, "state")}, args...)...))
	}
	remote("run", "--policy", "backup")
	remote("run", "--policy", "backup", "--apply")
	restored := filepath.Join(dir, "restored")
	remote("archive", "restore", "QM1", "--document", "configuration", "--to", restored)

	ini, _ := os.ReadFile(filepath.Join(data, "mqs.ini"))
	for name, want := range map[string]string{"objects.mqsc": sim("control", "--", "dmpmqcfg", "-m", "QM1", "-a"), "mqs.ini": string(ini)} {
		if got, err := os.ReadFile(filepath.Join(restored, name)); string(got) != want || !strings.Contains(want, "QM1") {
			t.Errorf("%s: %v\n%s\nwant:\n%s", name, err, got, want)
		}
	}
}
