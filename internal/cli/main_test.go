package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/cli/demo"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/serve"
)

// asMqhk in the environment makes the test binary behave as mqhk.
const asMqhk = "MQHK_TEST_AS_MQHK"

// envSelfHash passes the hash of the test binary to its child processes, which
// would otherwise spend a third of a plan computing it.
const envSelfHash = "MQHK_TEST_SELF_HASH"

var testBuild = cliutil.Build{Builtins: builtin.Plugins(cliutil.Version(""))}

// execute runs a command line as cmd/mqhk does.
func execute(args []string, stdout, stderr io.Writer) int {
	return Execute(testBuild, args, stdout, stderr)
}

// newTestApp returns an app that discards its output.
func newTestApp() *app { return newApp(testBuild, io.Discard, io.Discard) }

// TestMain lets the test binary be mqhk: in scripts by name, and as the host
// starts it to serve a built-in plugin.
func TestMain(m *testing.M) {
	fakemq.Main()           // the commands of IBM MQ, where it was started as one
	if !testrun.Nightly() { // the nightly run has the full-size walkthrough
		demo.UseSmallWorkload()
	}
	if sum := os.Getenv(envSelfHash); sum != "" {
		pluginhost.SelfHash = func() (string, error) { return sum, nil }
	}
	if isTidy() {
		serveTidy()
		return
	}
	if isGrabby() {
		serveGrabby()
		return
	}
	if log := os.Getenv(asArchiver); log != "" {
		fmt.Fprintln(os.Stderr, archiveFor(log))
		os.Exit(1)
	}
	if how := lie(); how != "" && len(os.Args) > 2 && os.Args[1] == "plugin-serve" {
		serve.Plugin(lying{journal.Plugin{Version: cliutil.Version("")}, how})
		fastexit.Exit(0)
	}
	if len(os.Args) > 1 && os.Args[1] == "plugin-serve" {
		fastexit.Exit(execute(os.Args[1:], os.Stdout, os.Stderr))
	}
	if os.Getenv(asMqhk) != "" {
		os.Exit(execute(os.Args[1:], os.Stdout, os.Stderr))
	}
	testscript.Main(isolated{m}, map[string]func(){
		"mqhk": func() { os.Exit(execute(os.Args[1:], os.Stdout, os.Stderr)) },
	})
}

// isolated runs the tests with a state folder of their own, which is not that
// of whoever runs them.
type isolated struct{ m *testing.M }

// Run runs the tests.
func (i isolated) Run() int {
	dir, err := os.MkdirTemp("", "mqhk-test-state-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	os.Setenv("XDG_STATE_HOME", dir)
	if sum, err := pluginhost.SelfHash(); err == nil && !testrun.Nightly() {
		os.Setenv(envSelfHash, sum)
	}
	defer fakemq.Prepare()()
	return i.m.Run()
}

// The end-to-end scripts read like the manual: each begins with what it
// shows.
func TestScripts(t *testing.T) {
	params := testscript.Params{Dir: "testdata/script"}
	if testing.Short() { // see endToEnd; these start agents and plugins, and are quick
		params.Dir = ""
		for _, name := range []string{"agent", "eligible", "plan_exit", "plugin", "plugin_lock"} {
			params.Files = append(params.Files, filepath.Join("testdata", "script", name+".txtar"))
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	params.Cmds = map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "damage": damage, "machine": machine, "edit": edit}
	params.UpdateScripts = os.Getenv("UPDATE_SCRIPTS") != ""
	other := pluginFile(t, "tidy")
	params.Setup = func(env *testscript.Env) error {
		for _, name := range []string{"GOGC", "MQHK_NIGHTLY", envSelfHash} {
			env.Setenv(name, os.Getenv(name))
		}
		env.Setenv("OTHER", other) // a plugin of others, under the name of one
		env.Setenv("EXAMPLES", filepath.Join(root, "examples"))
		env.Setenv("CASES", filepath.Join(root, "plugins", "journal", "testdata"))
		env.Setenv("EXTENTS", filepath.Join(root, "plugins", "archive", "testdata"))
		env.Setenv("XDG_CONFIG_HOME", filepath.Join(env.WorkDir, "config"))
		env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, "state"))
		return nil
	}
	testscript.Run(t, params)
}

// pluginFile returns an executable that runs the test binary as the named
// third-party plugin. Where possible it is a small script, because mqhk copies
// and hashes the file at every start.
func pluginFile(t *testing.T, name string) string {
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

// endToEnd is a test of many processes one after the other. With -short, as the
// race detector is run, it is left out: the detector makes it slow and finds no
// more than in the tests of the rooms that these processes go through.
func endToEnd(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("an end-to-end test of many processes")
	}
}

// exits runs a command and checks its exit status: exits 4 mqhk plan.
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
	if want := args[0]; strconv.Itoa(got) != want {
		ts.Fatalf("exit status %d, want %s", got, want)
	}
}

// edit writes a file with what fits patterns in it replaced, each of which has to
// fit: edit FROM TO PATTERN REPLACEMENT. In a replacement ${nl} is a new line.
func edit(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: edit FROM TO PATTERN REPLACEMENT")
	}
	text, err := os.ReadFile(ts.MkAbs(args[0]))
	ts.Check(err)
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	pattern, err := regexp.Compile(args[2])
	ts.Check(err)
	if !pattern.Match(text) {
		ts.Fatalf("%s has nothing that fits %s", args[0], args[2])
	}
	replacement := strings.ReplaceAll(args[3], "${nl}", "\n")
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), pattern.ReplaceAll(text, []byte(replacement)), 0o600))
}

// damage changes a byte in the middle of the copy of a segment in a folder of
// a store: damage FOLDER SEGMENT.
func damage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: damage FOLDER SEGMENT")
	}
	files, err := os.ReadDir(ts.MkAbs(args[0]))
	ts.Check(err)
	for _, f := range files {
		if !strings.Contains(f.Name(), args[1]) || strings.HasSuffix(f.Name(), ".json") {
			continue
		}
		name := filepath.Join(ts.MkAbs(args[0]), f.Name())
		content, err := os.ReadFile(name)
		ts.Check(err)
		content[len(content)/2] ^= 1
		ts.Check(os.WriteFile(name, content, 0o600))
		return
	}
	ts.Fatalf("%s has no copy of %s", args[0], args[1])
}
