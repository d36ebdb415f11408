// Package dlq tests the Python dead-letter queue (DLQ) plugin in this directory, both
// alone and with mqhk.
package dlq

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// envNoSkip names an environment variable that CI sets. It makes a missing Python library
// fail the tests instead of skipping them.
const envNoSkip = "MQHK_NO_SKIP"

// python is the interpreter named in the plugin's #! line.
const python = "/usr/bin/python3"

// needPython skips the test unless the Python libraries that the plugin uses are
// installed.
func needPython(t *testing.T) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), python, "-I", "-c", "import grpc, cryptography").CombinedOutput()
	switch {
	case err == nil:
	case os.Getenv(envNoSkip) != "":
		t.Fatalf("%s lacks required modules (apt-get install python3-grpcio python3-cryptography): %v\n%s", python, err, out)
	default:
		t.Skipf("%s lacks required modules (apt-get install python3-grpcio python3-cryptography): %v", python, err)
	}
}

// TestPythonUnitTests runs the plugin's own unit tests in dlq_test.py.
func TestPythonUnitTests(t *testing.T) {
	needPython(t)
	command := exec.CommandContext(t.Context(), python, "-I", "-B", "dlq_test.py")
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestScripts builds mqhk and runs the scripts in testdata/script, which use mqhk to
// check the plugin, record it in the lock file and plan with it.
func TestScripts(t *testing.T) {
	needPython(t)
	if testing.Short() {
		t.Skip("builds mqhk and runs it many times")
	}
	binDir := t.TempDir()
	command := exec.CommandContext(t.Context(), "go", "-C", "../..", "build", "-o", filepath.Join(binDir, "mqhk"), "./cmd/mqhk")
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	dir, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir:  "testdata/script",
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", binDir+string(os.PathListSeparator)+env.Getenv("PATH"))
			env.Setenv("PLUGIN", filepath.Join(dir, "mqhk-plugin-dlq"))
			env.Setenv("XDG_CONFIG_HOME", filepath.Join(env.WorkDir, "config"))
			env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, "state"))
			return nil
		},
	})
}

// exits implements "exits STATUS COMMAND [ARG]...", which checks a command's exit status.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits STATUS COMMAND [ARG]...")
	}
	got := 0
	var exit *exec.ExitError
	switch err := ts.Exec(args[1], args[2:]...); {
	case errors.As(err, &exit):
		got = exit.ExitCode()
	case err != nil:
		ts.Fatalf("%v", err)
	}
	if strconv.Itoa(got) != args[0] {
		ts.Fatalf("exit status %d, want %s", got, args[0])
	}
}
