//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// packageHost is a host with the package's directories, on which the user has no configuration.
type packageHost struct {
	*testing.T
	dirs      service.Package
	userState string
}

func newPackageHost(t *testing.T) packageHost {
	t.Helper()
	testrun.Integration(t)
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Setenv("XDG_STATE_HOME", "")
	t.Chdir(t.TempDir())
	return packageHost{t, service.Package{Config: t.TempDir(), State: t.TempDir()}, filepath.Join(home, ".local", "state", "mqhk")}
}

// addTarget adds the simulated queue manager QM1 to the package's configuration.
func (h packageHost) addTarget() {
	h.Helper()
	h.expect(0, "sim init QM1 --platform multiplatforms --pages 64 --no-sync --configure --config "+h.dirs.Config)
}

// expect runs a command line, and checks its exit code and that its output has each of the texts.
func (h packageHost) expect(code int, line string, texts ...string) string {
	h.Helper()
	build := testBuild
	build.Package = h.dirs
	var out strings.Builder
	if got := Execute(build, strings.Fields(line), nil, &out, &out); got != code {
		h.Fatalf("mqhk %s: exit code %d, want %d\n%s", line, got, code, &out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			h.Errorf("mqhk %s: the output lacks %q\n%s", line, text, &out)
		}
	}
	return out.String()
}

func (h packageHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func TestPackageDefaults(t *testing.T) {
	h := newPackageHost(t)
	h.expect(4, "status", "run mqhk init")
	h.addTarget()
	h.expect(0, "hold QM1 --reason audit", h.dirs.State)
	h.expect(0, "hold list --config "+h.dirs.Config+" --state "+h.dirs.State, "audit")

	h.must(os.Symlink(h.dirs.Config, "link"))
	for _, config := range []string{h.dirs.Config + "/", "link", "../" + filepath.Base(h.dirs.Config), "link/QM1.hcl"} {
		h.expect(0, "hold list --config "+config, "audit")
	}
	t.Setenv("MQHK_CONFIG", "link")
	h.expect(0, "hold list", "audit")
	t.Setenv("MQHK_CONFIG", "")

	h.expect(0, "history --state flag", "no ledger in flag")
	t.Setenv("MQHK_STATE", "variable")
	h.expect(0, "history", "no ledger in variable")
	t.Setenv("MQHK_STATE", "")

	h.must(os.Mkdir("mqhk.d", 0o700))
	h.expect(0, "history", "no ledger in "+h.userState)
	h.must(os.Remove("mqhk.d"))
	h.must(os.RemoveAll(h.dirs.State))
	h.expect(0, "history", "no ledger in "+h.userState)
}

func TestEstateStaysOutOfPackageLedger(t *testing.T) {
	h := newPackageHost(t)
	h.addTarget()
	t.Setenv("MQHK_CONFIG", h.dirs.Config)
	h.expect(4, "run --estate estate", "--state")
	h.expect(4, "hold QM1 --reason trial --estate estate", "--state")
	h.expect(0, "plan --estate estate")
	h.expect(0, "run --estate estate --state own")
	h.expect(0, "history", "no ledger in "+h.dirs.State)
}

func TestInitWritesToPackage(t *testing.T) {
	h := newPackageHost(t)
	h.must(os.Mkdir("mq", 0o700))
	h.must(os.WriteFile("mq/mqs.ini", []byte("QueueManager:\n  Name=QM1\n  Prefix=/nowhere\n  Directory=QM1\n"), 0o600))
	for _, name := range []string{"dspmq", "dspmqver", "runmqsc"} {
		h.must(os.WriteFile("mq/"+name, []byte("#!/bin/sh\necho 'QMNAME(QM1) STATUS(Ended normally)'\n"), 0o700))
	}
	const line = "init --all --bin mq --data mq"
	for _, flags := range []string{"", " --config " + h.dirs.Config + "/ --state " + h.dirs.State} {
		h.must(os.RemoveAll(h.dirs.Config))
		h.must(os.Mkdir(h.dirs.Config, 0o700))
		h.expect(0, line+flags, filepath.Join(h.dirs.Config, "QM1.hcl"), "mqhk plan    ")
	}
	h.expect(0, line, "already configured at "+h.dirs.Config)
	if os.Geteuid() == 0 {
		h.must(os.Chown(h.dirs.Config, 54321, -1))
		h.expect(4, line, "sudo -u '#54321' mqhk")
		h.must(os.Remove(filepath.Join(h.dirs.Config, "QM1.hcl")))
		h.must(os.Remove(filepath.Join(h.dirs.Config, "policy.hcl")))
		h.expect(0, line, "mqhk.d/QM1.hcl", "the service does not read")
	}
}

func TestHiddenPackageIsNamed(t *testing.T) {
	const warning = "not the agent's configuration"
	h := newPackageHost(t)
	h.expect(0, "sim init QM2 --platform multiplatforms --pages 64 --no-sync --configure --estate other")
	before := h.expect(3, "status") // nothing has run
	h.addTarget()
	h.expect(3, "status", "QM2", warning, h.dirs.Config)
	if others := before + h.expect(3, "status --config mqhk.d"); strings.Contains(others, warning) {
		t.Errorf("there is a warning although nothing is hidden:\n%s", others)
	}
}

func TestTrialsIgnorePackage(t *testing.T) {
	h := newPackageHost(t)
	h.addTarget()
	h.must(os.WriteFile(filepath.Join(h.dirs.Config, "broken.hcl"), []byte("policy {"), 0o600))
	h.expect(4, "run", "broken.hcl")
	h.expect(0, "run --estate estate")
	for _, line := range []string{"selftest QM1", "rehearse --like QM1", "sim advance 1h --agent --state state"} {
		h.expect(4, line, "only with --config "+h.dirs.Config)
	}
	h.expect(0, "init --simulator --estate other", "mqhk.d/site.hcl")
	if entries, _ := os.ReadDir(h.dirs.State); len(entries) > 0 {
		t.Errorf("the package's state directory has %v", entries)
	}
}

func TestLedgerIsNotSwitched(t *testing.T) {
	h := newPackageHost(t)
	h.addTarget()
	h.expect(0, "hold QM1 --reason audit --state "+h.userState)
	for _, line := range []string{"status", "plan", "run", "history", "hold list", "hold QM1 --reason other", "agent"} {
		h.expect(4, line, h.dirs.State, "--state "+h.userState)
	}
	h.expect(0, "archive restore QM1 --needed", "--state "+h.userState)
	if ledger.Exists(filepath.Join(h.dirs.State, service.LedgerDirName)) {
		t.Fatal("a second ledger was created")
	}
	h.expect(0, "run --state "+h.dirs.State)
	h.expect(0, "status")
}

func TestPackageOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a directory to another user")
	}
	orders, err := filepath.Abs("../../../../examples/orders.mqt")
	h := newPackageHost(t)
	h.must(err)
	h.addTarget()
	const owner, advice = 54321, "sudo -u '#54321' mqhk"
	h.must(os.Chown(h.dirs.State, owner, -1))
	h.expect(4, "hold QM1 --reason audit", advice)
	h.expect(0, "policy validate", "1 target")
	h.expect(0, "plan --policy conservative --transcript "+orders, advice)

	h.must(os.Chown(h.dirs.Config, owner, -1))
	for _, line := range []string{"status", "history", "history QM1", "hold QM1 --reason audit", "hold lift 1", "archive list", "policy show", "policy validate",
		"plugin lock fdc", "hold ORDERS --reason audit --transcript " + orders, "plugin list --config " + h.dirs.Config} {
		h.expect(4, line, advice)
	}
	for _, line := range []string{"version", "plugin list", "policy show conservative", "policy diff conservative aggressive",
		"plan --policy conservative --transcript " + orders, "history --state state", "plan --estate estate"} {
		h.expect(0, line)
	}
}
