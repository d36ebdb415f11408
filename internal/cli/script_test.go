package cli

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestScripts runs the end-to-end scripts in testdata/script. Each script starts with a
// comment that says what it tests.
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
	params.Cmds = map[string]func(*testscript.TestScript, bool, []string){
		"exits": cmdExits, "damage": cmdDamage, "machine": cmdMachine, "edit": cmdEdit,
		"sim": cmdSim, "capture": cmdCapture, "put": cmdPut,
	}
	params.UpdateScripts = os.Getenv("UPDATE_SCRIPTS") != ""
	thirdParty := thirdPartyPluginFile(t, "tidy")
	params.Setup = func(env *testscript.Env) error {
		for _, name := range []string{"GOGC", "MQHK_NIGHTLY", envSelfHash} {
			env.Setenv(name, os.Getenv(name))
		}
		env.Setenv("OTHER", thirdParty) // a third-party plugin
		// EXAMPLES is the examples directory. CASES and EXTENTS hold the transcripts for
		// IBM i and for Multiplatforms.
		env.Setenv("EXAMPLES", filepath.Join(root, "examples"))
		env.Setenv("CASES", filepath.Join(root, "plugins", "journal", "testdata"))
		env.Setenv("EXTENTS", filepath.Join(root, "plugins", "archive", "testdata"))
		env.Setenv("XDG_CONFIG_HOME", filepath.Join(env.WorkDir, "config"))
		env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, "state"))
		return nil
	}
	testscript.Run(t, params)
}

// cmdExits implements the script command "exits STATUS COMMAND [ARG]...", which runs a
// command and checks its exit status. COMMAND is a program or the script command "sim".
func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits STATUS COMMAND [ARG]...")
	}
	got := 0
	var exit *exec.ExitError
	if args[1] == "sim" {
		got = runSim(ts, args[2:])
	} else if err := ts.Exec(args[1], args[2:]...); errors.As(err, &exit) {
		got = exit.ExitCode()
	} else if err != nil {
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
