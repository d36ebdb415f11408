package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestScripts builds mqhk and the plugin, and runs the scripts in testdata/script. They
// record the plugin in the lock file, then plan and apply on a simulated queue manager.
func TestScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("builds mqhk and runs it many times")
	}
	skipOnWindows(t)
	binDir := t.TempDir()
	build(t, binDir, "mqhk", "../..", "./cmd/mqhk")
	build(t, binDir, "mqhk-plugin-"+name, ".", ".")
	testscript.Run(t, testscript.Params{
		Dir:  "testdata/script",
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": cmdExits, "aged": cmdAged, "snapshot": cmdSnapshot, "removed": cmdRemoved},
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", binDir+string(os.PathListSeparator)+env.Getenv("PATH"))
			env.Setenv("PROGRAMS", binDir)
			env.Setenv("MQM", "estate/systems/SYS1/var/mqm")
			env.Values[snapshotsKey{}] = make(map[string]fileTree)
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

// cmdExits implements "exits STATUS COMMAND [ARG]...", which checks a command's exit
// status.
func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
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

// cmdAged implements "aged DAYS FILE...", which creates files last modified DAYS before
// planTime.
func cmdAged(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: aged DAYS FILE...")
	}
	days, err := strconv.Atoi(args[0])
	ts.Check(err)
	modified := planTime.Add(-time.Duration(days) * day)
	for _, file := range args[1:] {
		ts.Check(os.WriteFile(ts.MkAbs(file), []byte("+---+\n"), 0o660))
		ts.Check(os.Chtimes(ts.MkAbs(file), modified, modified))
	}
}

// snapshotsKey is the key in testscript.Env.Values under which cmdSnapshot stores its
// snapshots, by directory.
type snapshotsKey struct{}

// cmdSnapshot implements "snapshot DIR", which records the contents of DIR.
func cmdSnapshot(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: snapshot DIR")
	}
	tree, err := newFileTree(ts.MkAbs(args[0]))
	ts.Check(err)
	ts.Value(snapshotsKey{}).(map[string]fileTree)[args[0]] = tree
}

// cmdRemoved implements "removed DIR [FILE]...", which checks that the only change since
// the snapshot is the removal of the files.
func cmdRemoved(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: removed DIR [FILE]...")
	}
	tree, err := newFileTree(ts.MkAbs(args[0]))
	ts.Check(err)
	var want []string
	for _, file := range args[1:] {
		want = append(want, file+": removed")
	}
	slices.Sort(want)
	if got := ts.Value(snapshotsKey{}).(map[string]fileTree)[args[0]].Diff(tree); !slices.Equal(got, want) {
		ts.Fatalf("%s changed by %q, want %q", args[0], got, want)
	}
}
