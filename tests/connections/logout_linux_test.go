package connections

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// fakeBusctl answers for the properties of org.freedesktop.login1(5), from files of the same name.
const fakeBusctl = `#!/bin/sh
for property; do :; done
cat "$0.$property"
`

// fakeID makes the login user mqm, which is no system user.
const fakeID = `#!/bin/sh
case "$*" in
"-u mqm" | "-u -- "*) echo 1001 ;;
"") echo "$(/usr/bin/id),999(mqm)" ;;
*) exec /usr/bin/id "$@" ;;
esac
`

func TestLogoutRemovesIPC(t *testing.T) {
	s := newRemoteSite(t)
	server := sshtest.Start(t, sshtest.Options{Path: s.path("bin")})
	s.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync")
	s.sim("workload", "QM1", "office")
	s.sim("advance", "3h")
	s.sim("commands", s.path("bin"), "--program", harness.Program(t))
	data := s.path("estate/systems/SYS1/var/mqm")
	s.configure(fmt.Sprintf("%squeue_manager \"QM1\" {\nplatform = \"multiplatforms\"\n%s}\n",
		"policy \"nightly\" {\nextends = \"conservative\"\nmode = \"apply\"\nrecovery_window = \"0s\"\n}\n",
		sshtest.Block(server.Endpoint, fmt.Sprintf("data = %q", data))))
	write := func(files map[string]string) {
		for name, content := range files {
			if err := os.WriteFile(s.path("bin/"+name), []byte(content), 0o700); err != nil {
				t.Fatal(err)
			}
		}
	}
	harmful := map[string]string{
		"busctl": fakeBusctl, "busctl.RemoveIPC": "v b true", "busctl.Linger": "v b false", "busctl.UserStopDelayUSec": "v t 10000000",
		"id": fakeID,
	}
	const code, remedy = "logout-removes-ipc", `loginctl\s+enable-linger\s+mqm`

	write(harmful)
	s.match(s.run(1, "target", "check"), `no +required +plan +logging out is safe`, remedy)
	var stdout, stderr strings.Builder
	harness.Execute(append(s.flags(), "target", "discover", "ssh://"+server.User+"@"+server.Addr(),
		"--key-file", server.KeyFile, "--known-hosts", server.KnownHosts, "--data", data), &stdout, &stderr)
	s.match(stderr.String(), remedy)
	s.match(s.run(0, "plan"), code, remedy)
	s.match(s.run(0, "run"), code, remedy)
	applied := s.run(0, "run", "--apply")
	s.match(applied, `deleted [1-9]`, remedy)
	status := s.run(3, "status")
	if strings.Count(applied, code) != 1 || strings.Count(status, "WARNING "+code) != 1 {
		t.Error("the apply and the status must each have the warning once")
	}

	// The watch at the end of any run ends the warning of all tasks.
	write(map[string]string{"busctl.Linger": "v b true"})
	harness.WriteFile(t, s.path("other.hcl"), "policy \"other\" {\ntask \"diagnostics\" \"files\" {\ntargets = [\"multiplatforms/QM1\"]\n}\n}\n")
	if output := s.run(0, "run", "--policy", s.path("other.hcl")) + s.run(0, "status"); strings.Contains(output, code) {
		t.Error("the warning has not ended")
	}
	s.run(0, "target", "check")
}
