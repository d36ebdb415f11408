package script

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// shellEnv is a temporary directory in which tests run the generated shell scripts. It
// has a directory of log extents, and one with a fake runmqsc.
type shellEnv struct {
	t                   *testing.T
	dir, logDir, binDir string
}

// newShellEnv creates the five extents S0000100.LOG to S0000104.LOG in a directory whose
// path contains a space.
func newShellEnv(t *testing.T) shellEnv {
	t.Helper()
	testrun.Unix(t) // the scripts run in sh
	root := filepath.Join(t.TempDir(), "with blanks")
	e := shellEnv{t: t, dir: root, logDir: filepath.Join(root, "log", "active"), binDir: filepath.Join(root, "bin")}
	for _, dir := range []string{e.logDir, e.binDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for number := 100; number < 105; number++ {
		if err := os.WriteFile(e.path(number), fmt.Appendf(nil, "log %d", number), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// The fake records its input and fails for unexpected queue managers and commands.
	fake := "#!/bin/sh\ncat > '" + e.binDir + "/input'\ntest \"$1\" = QM1 || exit 20\ngrep -q 'ALTER QMGR DESCR(x)' '" + e.binDir + "/input' || exit 10\n"
	if err := os.WriteFile(filepath.Join(e.binDir, "runmqsc"), []byte(fake), 0o700); err != nil {
		t.Fatal(err)
	}
	return e
}

// path returns the path of the extent with the given number.
func (e shellEnv) path(number int) string {
	return filepath.Join(e.logDir, fmt.Sprintf("S%07d.LOG", number))
}

// addAction adds to a plan an action on the extent with the given number. A delete
// depends on all earlier deletes, and every action depends on any earlier archive action
// for the same extent.
func (e shellEnv) addAction(target *record.Target, kind, language string, number int, command string) {
	action := record.Action{ID: fmt.Sprintf("%s-%d", kind, number), Kind: sdk.Kind(kind), QueueManager: "QM1", Language: language, Object: e.path(number), Command: command}
	for _, earlier := range target.Actions {
		if kind == string(earlier.Kind) && kind == "delete" || earlier.Kind == "archive" && earlier.Object == action.Object {
			action.DependsOn = append(action.DependsOn, earlier.ID)
		}
	}
	target.Actions = append(target.Actions, action)
}

func (e shellEnv) addDelete(target *record.Target, number int) {
	e.addAction(target, "delete", "CTL", number, "rm -- '"+e.path(number)+"'")
}

// plan returns a plan that deletes the extents 100 to 102 without archiving them, and
// then runs one MQSC command.
func (e shellEnv) plan() record.Target {
	target := record.Target{Name: "QM1", Platform: "multiplatforms", Policy: "p"}
	for number := 100; number < 103; number++ {
		e.addDelete(&target, number)
	}
	e.addAction(&target, "command", "MQSC", 0, "ALTER QMGR DESCR(x)")
	return target
}

// run renders the script of a plan, checks its syntax, runs it and returns its output.
func (e shellEnv) run(target record.Target) (string, error) {
	e.t.Helper()
	file := filepath.Join(e.dir, "script")
	if err := os.WriteFile(file, []byte(Render(record.Record{DryRun: true, Targets: []record.Target{target}}, testBanner)), 0o600); err != nil {
		e.t.Fatal(err)
	}
	if output, err := exec.CommandContext(e.t.Context(), "sh", "-n", file).CombinedOutput(); err != nil {
		e.t.Fatalf("sh -n: %v: %s", err, output)
	}
	cmd := exec.CommandContext(e.t.Context(), "sh", file)
	cmd.Env = []string{"PATH=" + e.binDir + ":" + os.Getenv("PATH")}
	output, err := cmd.CombinedOutput()
	return string(output), err
}

func (e shellEnv) listDir(dir string) []string {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		e.t.Fatal(err)
	}
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// The script deletes the planned extents and passes the MQSC command to runmqsc. A second
// run fails, because the first extent no longer exists.
func TestShellScriptRuns(t *testing.T) {
	e := newShellEnv(t)
	if output, err := e.run(e.plan()); err != nil {
		t.Fatalf("the script failed: %v: %s", err, output)
	}
	if names := e.listDir(e.logDir); !slices.Equal(names, []string{"S0000103.LOG", "S0000104.LOG"}) {
		t.Errorf("remaining extents are %q, want 103 and 104", names)
	}
	if input, err := os.ReadFile(filepath.Join(e.binDir, "input")); err != nil || string(input) != "ALTER QMGR DESCR(x)\n" {
		t.Errorf("reading the runmqsc input: error %v, content %q; want the ALTER QMGR command", err, input)
	}
	if output, err := e.run(e.plan()); err == nil || !strings.Contains(output, "S0000100.LOG is missing") {
		t.Errorf("second run: error %v, output %s; want a failure on the missing extent", err, output)
	}
}

// mqhk can restore only copies that it made itself, so the script must not archive.
// Whatever the order of the plan, it must comment out:
//   - archive actions, the actions that depend on them, and all later deletes;
//   - SET LOG ARCHIVED;
//   - deletes that rely on a copy in the store.
func TestShellScriptDoesNotArchive(t *testing.T) {
	for name, test := range map[string]struct {
		plan func(shellEnv, *record.Target)
		// the extents left after the script has run; nil means all five
		remaining []string
	}{
		"only the delete before the archive action runs": {func(e shellEnv, t *record.Target) {
			e.addDelete(t, 100)
			e.addAction(t, "archive", "", 101, "")
			e.addDelete(t, 101)
			e.addDelete(t, 102)
		}, []string{"S0000101.LOG", "S0000102.LOG", "S0000103.LOG", "S0000104.LOG"}},
		"deletes declare no dependencies": {func(e shellEnv, t *record.Target) {
			e.addAction(t, "archive", "", 101, "")
			e.addDelete(t, 101)
			e.addDelete(t, 102)
			for i := range t.Actions {
				t.Actions[i].DependsOn = nil
			}
		}, nil},
		"delete is listed before its archive action": {func(e shellEnv, t *record.Target) {
			e.addAction(t, "archive", "", 101, "")
			e.addDelete(t, 101)
			slices.Reverse(t.Actions)
		}, nil},
		"delete relies on a copy in the store": {func(e shellEnv, t *record.Target) {
			t.Segments = []record.Segment{{Name: "S0000101.LOG", QueueManager: "QM1", Verdict: "delete", Reason: "in-store"}}
			e.addDelete(t, 101)
			e.addDelete(t, 102)
		}, nil},
		"extents are marked as archived": {func(e shellEnv, t *record.Target) {
			e.addAction(t, "archive", "", 100, "")
			e.addAction(t, "mark-archived", "MQSC", 100, "SET LOG ARCHIVED(S0000100.LOG)")
			e.addAction(t, "mark-archived", "MQSC", 101, "SET LOG ARCHIVED(S0000101.LOG)")
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			e := newShellEnv(t)
			target := record.Target{Name: "QM1", Platform: "multiplatforms", Policy: "p"}
			test.plan(e, &target)
			output, err := e.run(target)
			want := test.remaining
			if want == nil {
				want = []string{"S0000100.LOG", "S0000101.LOG", "S0000102.LOG", "S0000103.LOG", "S0000104.LOG"}
			}
			if names := e.listDir(e.logDir); err != nil || !slices.Equal(names, want) {
				t.Errorf("error %v, output %s; remaining extents %q, want %q", err, output, names, want)
			}
			if input, err := os.ReadFile(filepath.Join(e.binDir, "input")); err == nil {
				t.Errorf("unexpected runmqsc input %s", input)
			}
			if text := Render(record.Record{DryRun: true, Targets: []record.Target{target}}, testBanner); !strings.Contains(strings.ReplaceAll(text, "\n# ", " "), "mqhk run --apply") {
				t.Errorf("the script does not recommend mqhk run --apply:\n%s", text)
			}
		})
	}
}

func TestShellScriptStopsAtFirstFailure(t *testing.T) {
	for name, test := range map[string]struct {
		setup     func(shellEnv) error
		remaining int // number of extents left after the script has run
	}{
		"second extent missing": {func(e shellEnv) error { return os.Remove(e.path(101)) }, 3},
		"extent is a symlink": {func(e shellEnv) error {
			return errors.Join(os.Remove(e.path(100)), os.Symlink(e.path(104), e.path(100)))
		}, 5},
		"third extent missing": {func(e shellEnv) error { return os.Remove(e.path(102)) }, 2},
		"runmqsc fails": {func(e shellEnv) error {
			return os.WriteFile(filepath.Join(e.binDir, "runmqsc"), []byte("#!/bin/sh\nexit 10\n"), 0o600)
		}, 2},
		"runmqsc missing": {func(e shellEnv) error { return os.Remove(filepath.Join(e.binDir, "runmqsc")) }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			e := newShellEnv(t)
			if err := test.setup(e); err != nil {
				t.Fatal(err)
			}
			output, err := e.run(e.plan())
			if names := e.listDir(e.logDir); err == nil || len(names) != test.remaining {
				t.Errorf("error %v, output %s; remaining extents %q; want a failure that leaves %d", err, output, names, test.remaining)
			}
		})
	}
}

// Each case makes the plan unsafe to submit. The script must still run without an error,
// and must delete none of the five extents.
func TestShellScriptBlocksUnsafeActions(t *testing.T) {
	e := newShellEnv(t)
	for name, modify := range map[string]func(*record.Target){
		"a critical finding":  func(t *record.Target) { t.Findings = []finding.Finding{finding.New(finding.RecoveryPointMissing, "x")} },
		"a quote in the path": func(t *record.Target) { injectIntoPaths(t, "it's") },
		"invalid queue manager name": func(t *record.Target) {
			for i := range t.Actions {
				t.Actions[i].QueueManager, t.Actions[i].Language = "QM1;x", "MQSC"
			}
		},
		"a second command": func(t *record.Target) {
			for i := range t.Actions {
				t.Actions[i].Command += "; rm -r x"
			}
		},
		"another language": func(t *record.Target) {
			for i := range t.Actions {
				t.Actions[i].Language = "CL"
			}
		},
	} {
		target := e.plan()
		modify(&target)
		output, err := e.run(target)
		if names := e.listDir(e.logDir); err != nil || len(names) != 5 {
			t.Errorf("%s: error %v, output %s; remaining extents %q, want all five", name, err, output, names)
		}
	}
}

// injectIntoPaths puts word into the path of every action. It replaces the "with" in the
// name of newShellEnv's directory, "with blanks".
func injectIntoPaths(target *record.Target, word string) {
	for i := range target.Actions {
		a := &target.Actions[i]
		a.Object = strings.ReplaceAll(a.Object, "with", word)
	}
}
