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

// envRunAsMqhk makes the test binary behave as mqhk.
const envRunAsMqhk = "MQHK_TEST_AS_MQHK"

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

// TestMain lets the test binary also act as mqhk, as a plugin or as an IBM MQ command,
// depending on how it was started.
func TestMain(m *testing.M) {
	fakemq.Main()           // does not return if started as an IBM MQ command
	if !testrun.Nightly() { // only the nightly test run uses the demo's full-size workload
		demo.UseSmallWorkload()
	}
	if sum := os.Getenv(envSelfHash); sum != "" {
		pluginhost.SelfHash = func() (string, error) { return sum, nil }
	}
	if isTidyPlugin() {
		serveTidyPlugin()
		return
	}
	if isHostilePlugin() {
		serveHostilePlugin()
		return
	}
	if log := os.Getenv(envArchiver); log != "" {
		fmt.Fprintln(os.Stderr, archiveForever(log))
		os.Exit(1)
	}
	if mode := attackMode(); mode != "" && len(os.Args) > 2 && os.Args[1] == "plugin-serve" {
		serve.Plugin(compromisedJournal{journal.Plugin{Version: cliutil.Version("")}, mode})
		fastexit.Exit(0)
	}
	if len(os.Args) > 1 && os.Args[1] == "plugin-serve" {
		fastexit.Exit(execute(os.Args[1:], os.Stdout, os.Stderr))
	}
	if os.Getenv(envRunAsMqhk) != "" {
		os.Exit(execute(os.Args[1:], os.Stdout, os.Stderr))
	}
	testscript.Main(isolatedRunner{m}, map[string]func(){
		"mqhk": func() { os.Exit(execute(os.Args[1:], os.Stdout, os.Stderr)) },
	})
}

// isolatedRunner runs the tests with a temporary state directory instead of the user's.
type isolatedRunner struct{ m *testing.M }

// Run runs the tests.
func (i isolatedRunner) Run() int {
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

// TestScripts runs the end-to-end scripts. Each starts with a comment that says what it
// tests.
func TestScripts(t *testing.T) {
	params := testscript.Params{Dir: "testdata/script"}
	if testing.Short() { // only the fast scripts that start agents and plugins; see skipIfShort
		params.Dir = ""
		for _, name := range []string{"agent", "eligible", "plan_exit", "plugin", "plugin_lock"} {
			params.Files = append(params.Files, filepath.Join("testdata", "script", name+".txtar"))
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	params.Cmds = map[string]func(*testscript.TestScript, bool, []string){"exits": cmdExits, "damage": cmdDamage, "machine": cmdMachine, "edit": cmdEdit}
	params.UpdateScripts = os.Getenv("UPDATE_SCRIPTS") != ""
	thirdParty := pluginFile(t, "tidy")
	params.Setup = func(env *testscript.Env) error {
		for _, name := range []string{"GOGC", "MQHK_NIGHTLY", envSelfHash} {
			env.Setenv(name, os.Getenv(name))
		}
		env.Setenv("OTHER", thirdParty) // a third-party plugin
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

// skipIfShort skips an end-to-end test under -short, which is how the race detector is
// run. The detector slows these tests down and finds no more in them than in the unit
// tests.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipping end-to-end test in short mode")
	}
}

// cmdExits implements the script command "exits STATUS COMMAND [ARG]...", which runs a
// command and checks its exit status.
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
	if want := args[0]; strconv.Itoa(got) != want {
		ts.Fatalf("exit status %d, want %s", got, want)
	}
}

// cmdEdit implements the script command "edit FROM TO PATTERN REPLACEMENT", which copies
// a file and replaces all matches of PATTERN. There must be at least one. In REPLACEMENT,
// ${nl} is a newline.
func cmdEdit(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: edit FROM TO PATTERN REPLACEMENT")
	}
	text, err := os.ReadFile(ts.MkAbs(args[0]))
	ts.Check(err)
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	pattern, err := regexp.Compile(args[2])
	ts.Check(err)
	if !pattern.Match(text) {
		ts.Fatalf("%s has no match for %s", args[0], args[2])
	}
	replacement := strings.ReplaceAll(args[3], "${nl}", "\n")
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), pattern.ReplaceAll(text, []byte(replacement)), 0o600))
}

// cmdDamage implements the script command "damage DIR SEGMENT", which flips a bit in the
// middle of a segment's copy in a store directory.
func cmdDamage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: damage DIR SEGMENT")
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
