// Package harness runs mqhk for the system tests: in the test's process, as a child
// process, or from a script. tests/README.md says when to use which.
package harness

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/relay"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// EnvRunAsMqhk is an environment variable that makes the test binary behave as mqhk.
const EnvRunAsMqhk = "MQHK_TEST_AS_MQHK"

// EnvTestBuild is an environment variable that makes the test binary behave as mqhk with
// the built-in plugins of [mqhktest.Builtins].
const EnvTestBuild = "MQHK_TEST_BUILD"

// EnvSelfHash is an environment variable that passes the SHA-256 of the test binary to
// its child processes. Computing it again would take a third of the time of each plan.
const EnvSelfHash = "MQHK_TEST_SELF_HASH"

// Relay lets other processes run mqhk's commands in the test's process.
var Relay = relay.Relay{Run: mqhktest.Execute}

// Update is the flag -update.
var Update = flag.Bool("update", false, "rewrite golden files and the generated parts of the manual")

// Main is the TestMain of the system tests. It lets the test binary also act as mqhk, as
// a plugin or as an IBM MQ command, depending on how it was started.
func Main(m *testing.M) {
	fakemq.Main() // does not return if started as an IBM MQ command
	if sum := os.Getenv(EnvSelfHash); sum != "" {
		pluginhost.SelfHash = func() (string, error) { return sum, nil }
	}
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	switch {
	case strings.HasPrefix(name, "mqhk-plugin-tidy"):
		serve.Plugin(tidyPlugin{})
	case name == "mqhk-plugin-backlog":
		serve.Plugin(backlogPlugin{})
	case len(os.Args) > 1 && os.Args[1] == "plugin-serve": // how mqhk starts a built-in plugin
		fastexit.Exit(mqhktest.Main())
	case os.Getenv(EnvTestBuild) != "":
		os.Exit(Execute(os.Args[1:], os.Stdout, os.Stderr))
	case os.Getenv(EnvRunAsMqhk) != "" || name == "mqhk":
		os.Exit(mqhktest.Main())
	default:
		runTests(m)
	}
}

func runTests(m *testing.M) {
	// The tests get a temporary state directory instead of the user's.
	dir, err := os.MkdirTemp("", "mqhk-test-state-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	os.Setenv("XDG_STATE_HOME", dir)
	testrun.IgnoreUserDirectories()
	if sum, err := pluginhost.SelfHash(); err == nil && !testrun.Nightly() {
		os.Setenv(EnvSelfHash, sum)
	}
	removeFakeCommands := fakemq.Prepare()
	defer removeFakeCommands()
	defer Relay.Remove()
	m.Run()
}

// ThirdPartyPluginFile returns the path of an executable that runs the test binary as the
// named third-party plugin. Where possible it is a small script, because mqhk copies and
// hashes the file at every start.
func ThirdPartyPluginFile(t *testing.T, name string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "windows" || testrun.Nightly() {
		return self
	}
	link := filepath.Join(t.TempDir(), "mqhk-plugin-"+name)
	script := fmt.Appendf(nil, "#!/bin/sh\nexec '%s' \"$@\"\n", link)
	if err := errors.Join(os.Symlink(self, link), os.WriteFile(link+".sh", script, 0o700)); err != nil {
		t.Fatal(err)
	}
	return link + ".sh"
}

// RequireShell marks an integration test that needs a POSIX shell, as the manual's pages and
// the simulator's IBM MQ commands do.
func RequireShell(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	program.Require(t, "sh")
}

// WriteMqhkWrapper writes a script that runs the test binary as mqhk in any environment,
// and returns its path.
func WriteMqhkWrapper(t *testing.T, dir string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	script := fmt.Sprintf("#!/bin/sh\n%s=1 exec '%s' \"$@\"\n", EnvRunAsMqhk, self)
	path := filepath.Join(dir, "mqhk")
	if runtime.GOOS == "windows" {
		script = "@set " + EnvRunAsMqhk + "=1\r\n@\"" + self + "\" %*\r\n"
		path += ".cmd"
	}
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// Program returns the fastest program that can run simulated commands.
func Program(t *testing.T) string {
	t.Helper()
	if program, ok := Relay.Program(t); ok {
		return program
	}
	return WriteMqhkWrapper(t, t.TempDir())
}

// ServeIBMi puts the IBM i system of an estate behind a real sshd, whose programs run as
// the given user profile. bin is the directory of those programs.
func ServeIBMi(t *testing.T, estate, profile string) (server *sshtest.Server, bin string) {
	t.Helper()
	bin = t.TempDir()
	server = sshtest.Start(t, sshtest.Options{Path: bin, SFTP: "sftp-server"})
	Run(t, "sim", "--estate", estate, "commands", bin, "--user", profile, "--program", Program(t))
	return server, bin
}
