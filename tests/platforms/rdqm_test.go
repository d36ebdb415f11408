package platforms

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// rdqmCommands go in front of the simulator's commands. Like the real dspmq, this one prints
// the role only on request. How runmqsc fails without the data is unknown.
var rdqmCommands = map[string]string{
	"dspmq": `case "$role $*" in
Secondary*"-o all"*) echo "QMNAME(QM1) STATUS(Ended immediately) DEFAULT(no) HA() DRROLE($role)"; exit;;
Secondary*) echo "QMNAME(QM1) STATUS(Ended immediately)"; exit;;
*"-o all"*) echo "$("$0.sim" "$@") HA() DRROLE($role)"; exit;;
esac`,
	"runmqsc": `test $role = Primary || { echo "AMQ8101S: IBM MQ error (893) has occurred."; exit 20; }`,
}

func TestDisasterRecoverySecondary(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, kind := range []string{"local", "ssh"} {
		t.Run(kind, func(t *testing.T) { testDisasterRecoverySecondary(t, kind) })
	}
}

func testDisasterRecoverySecondary(t *testing.T, kind string) {
	dir := t.TempDir()
	bin := dir + "/bin"
	data := dir + "/estate/systems/SYS1/var/mqm"
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	sim := func(args string) {
		harness.Run(t, append([]string{"sim", "--estate", dir + "/estate"}, strings.Fields(args)...)...)
	}
	expect := func(code int, pattern, args string) {
		t.Helper()
		var out strings.Builder
		got := harness.Execute(append([]string{"--config", dir + "/mqhk.d", "--state", dir + "/state"}, strings.Fields(args)...), &out, &out)
		if got != code || !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("mqhk %s: exit code %d, want %d and output that matches %s:\n%s", args, got, code, pattern, &out)
		}
	}
	setRole := func(role string) {
		must(os.WriteFile(bin+"/role", []byte(role+"\n"), 0o600))
		for _, name := range []string{"qmgrs", "log"} {
			from, to := filepath.Join(data, name, "QM1"), filepath.Join(dir, name)
			if role == "Primary" {
				from, to = to, from
			}
			must(os.Rename(from, to))
		}
	}
	checkStandby := func() {
		t.Helper()
		expect(0, `DRROLE\(Secondary\)`, "run --apply --fail-on warning")
		expect(0, `standby`, "target check QM1")
		expect(1, `disaster\s+recovery`, "archive restore QM1 --for media")
		expect(0, `QM1 .* ok`, "status")
		if _, err := os.Stat(data + "/log/QM1"); err == nil {
			t.Fatal("mqhk wrote below the mount point")
		}
	}

	sim("init QM1 --no-sync --platform multiplatforms --system SYS1 --pages 64 --primaries 10")
	sim("workload QM1 office --seed 7")
	sim("advance 75m")
	sim("control -- endmqm -i QM1")
	sim("commands " + bin + " --program " + harness.Program(t))
	for name, script := range rdqmCommands {
		path := filepath.Join(bin, name)
		script = "#!/bin/sh\nread role <" + bin + "/role\n" + script + "\nexec \"$0.sim\" \"$@\"\n"
		must(os.Rename(path, path+".sim"), os.WriteFile(path, []byte(script), 0o700))
	}
	setRole("Secondary")
	expect(0, `disaster\s+recovery`, "init --all --bin "+bin+" --data "+data)
	if kind == "ssh" {
		server := sshtest.Start(t, sshtest.Options{Path: bin})
		must(os.WriteFile(dir+"/mqhk.d/QM1.hcl", nil, 0o600))
		expect(0, `disaster\s+recovery`, fmt.Sprintf("target discover ssh://%s@%s --key-file %s --known-hosts %s --data %s",
			server.User, server.Addr(), server.KeyFile, server.KnownHosts, data))
		site := "queue_manager \"QM1\" {\nplatform = \"multiplatforms\"\n" + sshtest.Block(server.Endpoint, fmt.Sprintf("data = %q", data)) + "}\n"
		must(os.WriteFile(dir+"/mqhk.d/QM1.hcl", []byte(site), 0o600))
	}
	must(os.Mkdir(dir+"/vault", 0o700), os.WriteFile(dir+"/mqhk.d/policy.hcl", []byte(`
policy "nightly" {
  extends = "fast-startup"
  mode    = "apply"

  recovery_window = "0s"
}
store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}`), 0o600))
	expect(0, `standby`, "run --fail-on warning")
	checkStandby()
	if kind == "ssh" && !testrun.Nightly() { // the rest takes several hundred commands
		return
	}
	expect(0, ``, "target record --anonymise -o "+dir+"/QM1.mqt")
	expect(0, `standby`, "plan --fail-on warning --transcript "+dir+"/QM1.mqt")

	setRole("Primary")
	expect(3, `queue-manager-not-running`, "run --apply")
	expect(3, `CRITICAL queue-manager-not-running`, "status")
	sim("control -- strmqm QM1")
	expect(0, `deleted [1-9]`, "run --apply")

	sim("control -- endmqm -i QM1")
	expect(3, `queue-manager-not-running`, "run --apply")
	setRole("Secondary")
	checkStandby()
}
