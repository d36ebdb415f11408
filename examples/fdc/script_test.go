package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestScripts builds mqhk and the plugin, and runs the scripts in testdata/script. They
// record the plugin in the lock file, then plan and apply on a simulated queue manager.
func TestScripts(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("runs the plugin in the sandbox")
	}
	binDir := t.TempDir()
	build(t, binDir, "mqhk", "../..", "./cmd/mqhk")
	build(t, binDir, "mqhk-plugin-fdc", ".", ".")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", binDir+string(os.PathListSeparator)+env.Getenv("PATH"))
			env.Setenv("PROGRAMS", binDir)
			env.Setenv("MQM", "estate/systems/SYS1/var/mqm")
			env.Setenv("XDG_CONFIG_HOME", filepath.Join(env.WorkDir, "config"))
			env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, "state"))
			return nil
		},
	})
}

// build builds a package of the module in moduleDir as binDir/program.
func build(t *testing.T, binDir, program, moduleDir, pattern string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "go", "-C", moduleDir, "build", "-o", filepath.Join(binDir, program), pattern)
	command.Env = append(os.Environ(), "GOOS="+runtime.GOOS)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}
