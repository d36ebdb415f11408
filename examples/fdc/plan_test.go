package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

// newMQDir creates an MQ data directory with queue manager QM1 and returns its path. The
// directory has failure reports (.FDC), traces (.TRC), error logs, a dated copy of an
// error log, and a log extent.
func newMQDir(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for dir, files := range map[string]map[string]int{ // directory, file name, age in days
		"errors":           {"AMQ100.0.FDC": 90, "AMQ101.0.FDC": 60, "AMQ102.0.FDC": 5, "AMQ103.0.FDC.for-ibm": 90, "AMQERR01.LOG": 90, "AMQERR02.LOG": 90, "AMQERR01.LOG.20260201": 90},
		"trace":            {"AMQ100.0.TRC": 45, "AMQ100.1.TRC": 45, "AMQ200.0.TRC": 1},
		"qmgrs/QM1/errors": {"AMQERR01.LOG": 90, "AMQERR01.json": 90, "AMQ7.0.FDC": 31},
		"log/QM1/active":   {"S0000000.LOG": 90},
	} {
		must(t, os.MkdirAll(filepath.Join(root, dir), 0o770))
		for name, days := range files {
			createFile(t, filepath.Join(root, dir), name, day*time.Duration(days))
		}
	}
	ini := fmt.Sprintf("AllQueueManagers:\n   DefaultPrefix=%s\nQueueManager:\n   Name=QM1\n   Prefix=%[1]s\n   Directory=QM1\n", root)
	must(t, os.WriteFile(filepath.Join(root, "mqs.ini"), []byte(ini), 0o660))
	return root
}

// transcriptOf returns a transcript with the responses that the plugin needs: the mqs.ini
// and the directory listings of the data directory root.
func transcriptOf(t *testing.T, root string) *transcript.Transcript {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, ">>> CLOCK %s\n>>> QMGR QM1 multiplatforms\n", planTime.Format("2006-01-02T15:04:05Z07:00"))
	ini, err := os.ReadFile(filepath.Join(root, "mqs.ini"))
	must(t, err)
	fmt.Fprintf(&b, ">>> FILE QM1: /var/mqm/mqs.ini\n%s", ini)
	for _, dir := range []string{"", "errors", "trace", "qmgrs/QM1", "qmgrs/QM1/errors"} {
		fmt.Fprintf(&b, ">>> LOGDIR QM1: %s\n", filepath.Join(root, dir))
		entries, err := os.ReadDir(filepath.Join(root, dir))
		must(t, err)
		for _, e := range entries {
			info, err := e.Info()
			must(t, err)
			mode := map[bool]string{true: "d", false: "-"}[e.IsDir()] + "rw-rw----"
			if info.Mode()&os.ModeSymlink != 0 {
				mode = "lrwxrwxrwx"
			}
			fmt.Fprintf(&b, "%s %d %s mqm:mqm %s\n", e.Name(), info.Size(), info.ModTime().UTC().Format("2006-01-02T15:04:05.999999999Z07:00"), mode)
		}
	}
	path := filepath.Join(t.TempDir(), "qm1.mqt")
	must(t, os.WriteFile(path, []byte(b.String()), 0o600))
	return plugintest.Open(t, path)
}

func readTree(t *testing.T, root string) fileTree {
	t.Helper()
	tree, err := newFileTree(root)
	must(t, err)
	return tree
}

// Planning changes nothing, and performing removes exactly the planned files.
func TestPlanAndPerform(t *testing.T) {
	skipOnWindows(t)
	for _, test := range []struct {
		name     string
		settings map[string]any
		removed  []string
	}{
		{"default settings remove nothing", nil, nil}, // by default the newest ten files of each kind are kept
		{"the newest file of each kind is kept", map[string]any{settingKeepNewest: int64(1)},
			[]string{"errors/AMQ100.0.FDC", "errors/AMQ101.0.FDC", "trace/AMQ100.0.TRC", "trace/AMQ100.1.TRC"}},
		{"all old failure reports are removed", map[string]any{settingKeepNewest: int64(0), settingKinds: []string{kindFDC}},
			[]string{"errors/AMQ100.0.FDC", "errors/AMQ101.0.FDC", "qmgrs/QM1/errors/AMQ7.0.FDC"}},
		{"error log copies and a higher min_age", map[string]any{settingKeepNewest: int64(0), settingMinAge: 80 * day, settingKinds: []string{kindErrorLogCopy, kindFDC}},
			[]string{"errors/AMQ100.0.FDC", "errors/AMQERR01.LOG.20260201"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			root := newMQDir(t)
			responses, before := transcriptOf(t, root), readTree(t, root)
			started := plugintest.Start(t, plugin{})
			outcome := started.Plan(t.Context(), plugintest.Request(t, plugin{}, responses, test.settings), responses.Player())
			if outcome.Err != nil || len(outcome.Plan.Findings) > 0 {
				t.Fatalf("Plan returned error %v and findings %v, want neither", outcome.Err, outcome.Plan.Findings)
			}
			if diff := before.Diff(readTree(t, root)); len(diff) > 0 {
				t.Fatalf("the plan changed %q", diff)
			}
			for _, action := range outcome.Plan.Actions {
				if performed := started.Perform(t.Context(), action, responses.Player(), nil); performed.Err != nil || performed.Result.State != sdk.Done {
					t.Errorf("%s: %+v, %v", action.ID, performed.Result, performed.Err)
				}
			}
			var want []string
			for _, path := range test.removed {
				want = append(want, path+": removed")
			}
			slices.Sort(want)
			if diff := before.Diff(readTree(t, root)); !slices.Equal(diff, want) {
				t.Errorf("Perform changed %q, want %q", diff, want)
			}
			if planned := plannedDeletions(outcome.Plan, root); !slices.Equal(planned, test.removed) {
				t.Errorf("planned deletions: %q, want %q", planned, test.removed)
			}
		})
	}
}

// plannedDeletions returns the sorted paths of the objects with verdict "delete".
func plannedDeletions(plan sdk.Plan, root string) []string {
	var names []string
	for _, o := range plan.Objects {
		if o.Verdict == "delete" {
			name, _ := filepath.Rel(root, o.Name)
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// A saved plan can be a day old, and files modified since then are skipped.
func TestFileModifiedAfterPlan(t *testing.T) {
	skipOnWindows(t)
	root := newMQDir(t)
	responses := transcriptOf(t, root)
	started := plugintest.Start(t, plugin{})
	outcome := started.Plan(t.Context(), plugintest.Request(t, plugin{}, responses, map[string]any{settingKeepNewest: int64(1)}), responses.Player())
	path := filepath.Join(root, "errors", "AMQ100.0.FDC")
	must(t, os.WriteFile(path, []byte("the process has failed once more\n"), 0o660))
	before := readTree(t, root)
	performed := started.Perform(t.Context(), outcome.Plan.Actions[0], responses.Player(), nil)
	if performed.Result.State != sdk.Failed || !strings.HasPrefix(performed.Result.Evidence, "1 skipped: AMQ100.0.FDC (") {
		t.Errorf("Perform: %+v, %v", performed.Result, performed.Err)
	}
	if diff := before.Diff(readTree(t, root)); !slices.Equal(diff, []string{"errors/AMQ101.0.FDC: removed"}) {
		t.Errorf("changes on disk: %q", diff)
	}
}

// If a report directory is a symbolic link, or mqs.ini is ambiguous, Plan reports a
// finding or fails. It plans no action in that directory.
func TestUncertainDirectories(t *testing.T) {
	skipOnWindows(t)
	for _, test := range []struct {
		name   string
		change func(t *testing.T, root string)
		code   string // the expected finding; empty if Plan must fail
	}{
		{"the errors directory is a symbolic link", func(t *testing.T, root string) {
			must(t, os.Rename(filepath.Join(root, "errors"), filepath.Join(root, "moved")))
			must(t, os.Symlink("moved", filepath.Join(root, "errors")))
		}, string(codeDirIsLink)},
		{"duplicate queue manager", func(t *testing.T, root string) {
			path := filepath.Join(root, "mqs.ini")
			ini, err := os.ReadFile(path)
			must(t, err)
			must(t, os.WriteFile(path, append(ini, ini...), 0o660))
		}, ""},
	} {
		root := newMQDir(t)
		test.change(t, root)
		outcome := plugintest.Plan(t, plugin{}, transcriptOf(t, root), map[string]any{settingKeepNewest: int64(0)})
		if test.code == "" {
			if outcome.Err == nil {
				t.Errorf("%s: Plan returned actions %+v, want an error", test.name, outcome.Plan.Actions)
			}
			continue
		}
		if len(outcome.Plan.Findings) != 1 || string(outcome.Plan.Findings[0].Code) != test.code {
			t.Errorf("%s: got error %v and findings %v, want one finding %s", test.name, outcome.Err, outcome.Plan.Findings, test.code)
		}
		for _, action := range outcome.Plan.Actions {
			if action.Object == filepath.Join(root, "errors") {
				t.Errorf("%s: planned %+v", test.name, action)
			}
		}
	}
}

func TestManyFilesAreBatched(t *testing.T) {
	root := newMQDir(t)
	for i := range 2*filesPerAction + 1 {
		createFile(t, filepath.Join(root, "trace"), fmt.Sprintf("AMQ1%05d.0.TRC", i), 50*day)
	}
	outcome := plugintest.Plan(t, plugin{}, transcriptOf(t, root), map[string]any{settingKinds: []string{kindTrace}, settingKeepNewest: int64(3)})
	count := 0
	for _, action := range outcome.Plan.Actions {
		if len(action.Items) > filesPerAction {
			t.Errorf("%s names %d files", action.ID, len(action.Items))
		}
		count += len(action.Items)
	}
	if want := 2*filesPerAction + 1; len(outcome.Plan.Actions) != 3 || count != want {
		t.Errorf("%d files in %d actions, want %d in 3: %v", count, len(outcome.Plan.Actions), want, outcome.Err)
	}
}

func TestCheckRejectsEmptyKinds(t *testing.T) {
	request := plugintest.Request(t, plugin{}, transcriptOf(t, newMQDir(t)), map[string]any{settingKinds: []string{}})
	diagnostics, err := plugintest.Start(t, plugin{}).Check(t.Context(), request)
	if err != nil || len(diagnostics) != 1 || diagnostics[0].Path != settingKinds {
		t.Errorf("Check returned %v, %v; want one diagnostic for the kinds setting", diagnostics, err)
	}
}

// The plugin passes the conformance checks of the plugin SDK.
func TestConforms(t *testing.T) {
	root := newMQDir(t)
	plugintest.Conform(t, plugin{}, plugintest.Options{
		Transcript: transcriptOf(t, root), Settings: map[string]any{settingKeepNewest: int64(1)},
	})
}
