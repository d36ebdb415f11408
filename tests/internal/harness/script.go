package harness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// RunScripts runs the scripts in the package's directory testdata.
func RunScripts(t *testing.T) { RunScriptsWith(t, ScriptParams(t)) }

// RunScriptsWith runs scripts with a changed result of [ScriptParams].
func RunScriptsWith(t *testing.T, params testscript.Params) { testscript.RunT(sequentialT{t}, params) }

// ScriptParams returns the commands, conditions and variables of all scripts. "exec mqhk"
// starts a process, and "mqhk" alone is the faster [cmdMqhk].
func ScriptParams(t *testing.T) testscript.Params {
	params := testscript.Params{Dir: "testdata"}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	var paused pauser
	params.Cmds = map[string]func(*testscript.TestScript, bool, []string){
		"mqhk": cmdMqhk, "exits": cmdExits, "damage": cmdDamage, "machine": cmdMachine, "edit": cmdEdit,
		"capture": cmdCapture, "put": cmdPut, "noimages": cmdNoImages, "forge": cmdForge, "tmpfs": cmdTmpfs,
		"pause": paused.cmdPause, "resume": paused.cmdResume, "ledgerfaults": cmdLedgerFaults,
		"follow": cmdFollow, "followedit": cmdFollowEdit, "followoption": cmdFollowOption, "undoedit": cmdUndoEdit, "zerowindow": cmdZeroWindow,
	}
	params.Condition = func(name string) (bool, error) {
		switch name {
		case "integration":
			return testrun.RunsIntegration(), nil
		case "nightly":
			return testrun.Nightly(), nil
		case "root":
			return os.Geteuid() == 0, nil
		case "tmpfs":
			unmount, err := MountTmpfs(t.TempDir(), 4)
			if err == nil {
				unmount()
			}
			return err == nil, nil
		case "sandbox":
			return sandbox.Check() == nil, nil
		case "trimpath":
			return BuiltWithTrimpath(), nil
		}
		return false, errors.New("unknown condition")
	}
	params.UpdateScripts = os.Getenv("UPDATE_SCRIPTS") != ""
	thirdParty := ThirdPartyPluginFile(t, "tidy")
	bin := installMqhk(t)
	params.Setup = func(env *testscript.Env) error {
		for _, name := range []string{"GOGC", "MQHK_NIGHTLY", EnvSelfHash} {
			env.Setenv(name, os.Getenv(name))
		}
		env.Setenv("PATH", bin+string(filepath.ListSeparator)+env.Getenv("PATH"))
		env.Setenv("PROGRAM", Program(t)) // for mqhk sim commands
		env.Setenv("OTHER", thirdParty)   // a third-party plugin
		// EXAMPLES is the examples directory. CASES and EXTENTS hold the transcripts for
		// IBM i and for Multiplatforms.
		env.Setenv("EXAMPLES", filepath.Join(root, "examples"))
		env.Setenv("CASES", filepath.Join(root, "plugins", "journal", "testdata"))
		env.Setenv("EXTENTS", filepath.Join(root, "plugins", "archive", "testdata"))
		env.Setenv("XDG_CONFIG_HOME", filepath.Join(env.WorkDir, "config"))
		env.Setenv("AppData", filepath.Join(env.WorkDir, "config"))
		env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, "state"))
		if err := allowPluginsIn(env.WorkDir); err != nil {
			return err
		}
		if runtime.GOOS == "darwin" {
			return linkUserConfig(env, t.TempDir())
		}
		return nil
	}
	params.Deadline, _ = t.Deadline()
	return params
}

// linkUserConfig makes $WORK/config the user's configuration directory on macOS, which
// ignores XDG_CONFIG_HOME.
func linkUserConfig(env *testscript.Env, home string) error {
	env.Setenv("HOME", home)
	library := filepath.Join(home, "Library")
	if err := os.Mkdir(library, 0o700); err != nil {
		return err
	}
	return os.Symlink(env.Getenv("XDG_CONFIG_HOME"), filepath.Join(library, "Application Support"))
}

// BuiltWithTrimpath reports whether the test binary, like a release, does not know its checkout.
func BuiltWithTrimpath() bool {
	_, file, _, _ := runtime.Caller(0)
	return !filepath.IsAbs(file)
}

// sequentialT runs scripts one at a time, because cmdMqhk changes the working directory
// and the environment of the process.
type sequentialT struct{ *testing.T }

func (sequentialT) Parallel()     {}
func (sequentialT) Verbose() bool { return testing.Verbose() }

func (t sequentialT) Run(name string, f func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { f(sequentialT{t}) })
}

// installMqhk returns a directory with a copy of the test binary that is named mqhk.
func installMqhk(t *testing.T) (dir string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(self)
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "mqhk"+strings.TrimPrefix(filepath.Ext(self), ".test")), content, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// cmdMqhk implements the script command "mqhk ARG...". Except in the nightly run, it runs
// the command in the test's process, because starting a process costs more than most
// commands. Use "exec mqhk" for a command that reads standard input, needs a variable that
// is not in scriptVariables, or is meant to plan with a built-in plugin's process.
func cmdMqhk(ts *testscript.TestScript, neg bool, args []string) {
	if status := runMqhk(ts, args); (status != 0) != neg {
		ts.Fatalf("unexpected exit status %d", status)
	}
}

// scriptVariables are the environment variables that cmdMqhk takes from the script.
var scriptVariables = []string{"HOME", "USERPROFILE", "PATH", "TMPDIR", "TMP", "SYSTEMROOT", "AppData", "XDG_CONFIG_HOME", "XDG_STATE_HOME", "MQHK_CONFIG", "MQHK_STATE", "GOGC", EnvSelfHash,
	"HOOK", "LEDGER", "IDENTITY", "ACCESS_KEY", "SECRET_KEY", "ENDPOINT"}

// runMqhk runs the script command "mqhk" and returns its exit status.
func runMqhk(ts *testscript.TestScript, args []string) int {
	if testrun.Shortcuts() {
		defer enterScript(ts)()
		return Execute(args, ts.Stdout(), ts.Stderr())
	}
	status := runProgram(ts, append([]string{"mqhk"}, args...))
	if isStatus(args) { // as in Execute
		stdout := ts.ReadFile("stdout")
		stderr := ts.ReadFile("stderr")
		fmt.Fprint(ts.Stdout(), unwrapStatus(stdout))
		fmt.Fprint(ts.Stderr(), stderr)
	}
	return status
}

// enterScript calls [Enter] with the directory and the variables of a script.
func enterScript(ts *testscript.TestScript) (leave func()) {
	// The lines of the script that run during a pause still need the level of the tests.
	environment := []string{"MQHK_INTEGRATION=" + os.Getenv("MQHK_INTEGRATION"), "MQHK_NIGHTLY=" + os.Getenv("MQHK_NIGHTLY")}
	for _, name := range scriptVariables {
		environment = append(environment, name+"="+ts.Getenv(name))
	}
	return Enter(ts, ts.MkAbs("."), environment)
}

// Enter replaces the working directory and the environment of the process until leave is called.
func Enter(t interface{ Fatalf(string, ...any) }, dir string, environment []string) (leave func()) {
	oldDir, err := os.Getwd()
	if err != nil {
		t.Fatalf("%v", err)
	}
	if err := os.Chdir(dir); err != nil {
		t.Fatalf("%v", err)
	}
	oldEnvironment := os.Environ()
	os.Clearenv()
	for _, variable := range environment {
		if name, value, _ := strings.Cut(variable, "="); name != "" && value != "" {
			os.Setenv(name, value)
		}
	}
	return func() { Enter(t, oldDir, oldEnvironment) }
}

// runProgram is like the script command "exec", but returns the exit status.
func runProgram(ts *testscript.TestScript, argv []string) int {
	err := ts.Exec(argv[0], argv[1:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}

// cmdExits implements the script commands "exits STATUS mqhk [ARG]..." and "exits STATUS
// exec PROGRAM [ARG]...", which run a command and check its exit status.
func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
	commands := map[string]func(*testscript.TestScript, []string) int{"mqhk": runMqhk, "exec": runProgram}
	if neg || len(args) < 2 || commands[args[1]] == nil {
		ts.Fatalf("usage: exits STATUS mqhk|exec [ARG]...")
	}
	if got := commands[args[1]](ts, args[2:]); strconv.Itoa(got) != args[0] {
		ts.Fatalf("exit status %d, want %s", got, args[0])
	}
}

// cmdNoImages implements the script command "noimages POLICY", which replaces a bundled
// policy with one in mode apply that records no media images, in mqhk.d/noimages.hcl.
func cmdNoImages(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: noimages POLICY")
	}
	ts.Check(os.WriteFile(ts.MkAbs("mqhk.d/noimages.hcl"), []byte(WithoutImages(args[0])), 0o600))
}

// cmdZeroWindow implements the script command "zerowindow", which writes [ZeroWindow] to
// mqhk.d/zerowindow.hcl.
func cmdZeroWindow(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 0 {
		ts.Fatalf("usage: zerowindow")
	}
	ts.Check(os.MkdirAll(ts.MkAbs("mqhk.d"), 0o700))
	ts.Check(os.WriteFile(ts.MkAbs("mqhk.d/zerowindow.hcl"), []byte(ZeroWindow), 0o600))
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

// cmdCapture implements the script command "capture VARIABLE PATTERN", which sets a
// variable to the first group of PATTERN in the latest output.
func cmdCapture(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: capture VARIABLE PATTERN")
	}
	pattern, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	match := pattern.FindStringSubmatch(ts.ReadFile("stdout") + ts.ReadFile("stderr"))
	if len(match) < 2 {
		ts.Fatalf("stdout has no match with a group for %s", args[1])
	}
	ts.Setenv(args[0], match[1])
}

// cmdPut implements the script command "put QUEUE-MANAGER QUEUE", which puts and commits
// one persistent message.
func cmdPut(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: put QUEUE-MANAGER QUEUE")
	}
	var out strings.Builder
	if Execute([]string{"sim", "--estate", ts.MkAbs("estate"), "fault", args[0], "open-unit", args[1]}, &out, &out) != 0 {
		ts.Fatalf("%s", out.String())
	}
	cmdMqhk(ts, false, []string{"sim", "fault", args[0], "end-unit", UnitNumber(out.String()), "commit"})
}

// UnitNumber returns the number in the output of the fault open-unit.
func UnitNumber(output string) string { return regexp.MustCompile(`\d+`).FindString(output) }

// cmdTmpfs implements "tmpfs DIR KIBIBYTES"; see [MountTmpfs]. It needs the condition [tmpfs].
func cmdTmpfs(ts *testscript.TestScript, _ bool, args []string) {
	size, err := strconv.ParseInt(args[1], 10, 64)
	ts.Check(err)
	unmount, err := MountTmpfs(ts.MkAbs(args[0]), size)
	ts.Check(err)
	ts.Defer(unmount)
}
