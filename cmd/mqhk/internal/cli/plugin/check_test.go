package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// TestMain serves a plugin if the test binary was started as one.
func TestMain(m *testing.M) {
	testrun.IgnoreUserDirectories()
	if len(os.Args) < 3 || os.Args[1] != "plugin-serve" {
		os.Exit(m.Run())
	}
	if defect, ok := strings.CutPrefix(os.Args[2], faultyPrefix); ok {
		serveFaulty(defect, func(p sdk.Plugin) { serve.Plugin(p) })
		fastexit.Exit(0)
	}
	cmd := NewServeCommand(newTestApp().App)
	cmd.SetArgs(os.Args[2:])
	if err := cmd.Execute(); err != nil {
		os.Exit(1)
	}
	fastexit.Exit(0)
}

func newTestApp() *app {
	return &app{cliutil.NewApp(cliutil.Build{Builtins: builtin.Plugins("devel")}, io.Discard, io.Discard)}
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts many processes")
	}
}

// openTranscript opens a transcript by its path from the root of the repository.
func openTranscript(t *testing.T, path string) *transcript.Transcript {
	t.Helper()
	recorded, err := transcript.Open(filepath.Join("..", "..", "..", "..", "..", filepath.FromSlash(path)))
	if err != nil {
		t.Fatal(err)
	}
	return recorded
}

// Every built-in plugin passes the conformance checks (those of "mqhk plugin check") on a
// transcript, which is a file of recorded queries and responses, of each platform that it
// supports.
func TestBuiltinsConform(t *testing.T) {
	skipIfShort(t)
	recordImages := map[string]any{"record_images": true}
	for name, entry := range newTestApp().Builtins {
		plugin := entry.Plugin
		samples := 0
		for _, sample := range []struct {
			transcript string
			platform   mq.Platform
			onlyPlugin string         // if set, the sample is used only with this plugin
			settings   map[string]any // the plugin's config block
		}{
			{transcript: "examples/orders.mqt", platform: mq.IBMi},
			{transcript: "examples/qm1.mqt", platform: mq.Multiplatforms},
			{transcript: "examples/qsg1.mqt", platform: mq.ZOS},
			{transcript: "plugins/journal/testdata/images.mqt", platform: mq.IBMi, onlyPlugin: "journal", settings: recordImages},
			{transcript: "plugins/archive/testdata/images.mqt", platform: mq.Multiplatforms, onlyPlugin: "archive", settings: recordImages},
		} {
			if !slices.Contains(plugin.Describe().Platforms, sample.platform) || sample.onlyPlugin != "" && sample.onlyPlugin != name {
				continue
			}
			samples++
			t.Run(name+"/"+filepath.Base(sample.transcript), func(t *testing.T) {
				// Tree is a directory that planning must leave unchanged; any directory
				// will do.
				options := conformance.Options{Transcript: openTranscript(t, sample.transcript), Settings: sample.settings, Tree: "template", Rounds: testrun.Pick(1, 5)}
				// A check is skipped if the plugin or its plan has nothing for it to
				// examine.
				mayBeSkipped := []string{"perform", "actions", "findings"}
				if _, ok := plugin.(sdk.Confirmer); !ok {
					mayBeSkipped = append(mayBeSkipped, "confirm")
				}
				if len(plugin.Describe().Schema.Fields) == 0 {
					mayBeSkipped = append(mayBeSkipped, "schema")
				}
				var verdicts []conformance.Verdict
				if !testrun.Nightly() { // to save time, run all checks in memory and only two on a real process
					synctest.Test(t, func(t *testing.T) {
						verdicts = conformance.Run(t.Context(), conformance.InMemory(plugin, io.Discard), options)
					})
					options.Only = []string{"plan", "standard-output"}
				}
				verdicts = append(verdicts, conformance.Run(t.Context(), newTestApp().newProcessSubject(name), options)...)
				for _, v := range verdicts {
					if v.State == conformance.Failed || v.State == conformance.Skipped && !slices.Contains(mayBeSkipped, v.Check) {
						t.Errorf("check %s is %s: problems %q, skip reason %q", v.Check, v.State, v.Problems, v.SkipReason)
					}
				}
			})
		}
		if samples == 0 {
			t.Errorf("no transcript for %s", name)
		}
	}
}

// The text output has the result of a check before the next check runs, so a run that is
// interrupted at the first result prints that result and no other.
func TestCheckPrintsEachResultAtOnce(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stdout := &cancellingWriter{trigger: "passed", cancel: cancel}
	a := newTestApp()
	a.Stdout, a.Format = stdout, "text"
	if err := a.pluginCheck(ctx, "journal", checkOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got error %v, want context.Canceled", err)
	}
	if _, got, _ := strings.Cut(stdout.written, "\n\n"); got != "start                passed\n" {
		t.Errorf("want the heading and the result of the first check, got:\n%s", stdout.written)
	}
}

// cancellingWriter calls cancel when its output contains trigger.
type cancellingWriter struct {
	trigger, written string
	cancel           func()
}

func (w *cancellingWriter) Write(p []byte) (int, error) {
	w.written += string(p)
	if strings.Contains(w.written, w.trigger) {
		w.cancel()
	}
	return len(p), nil
}

// faultyPlugin is a plugin with one defect. Its value names the defect.
type faultyPlugin string

func (faultyPlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "faulty", Version: "1.0.0", Doc: "Sends one query.",
		Platforms: []mq.Platform{mq.Multiplatforms}, Languages: []mq.Language{mq.MQSC},
	}
}

func (p faultyPlugin) Plan(ctx context.Context, request sdk.Request, h sdk.Host) (sdk.Plan, error) {
	_, err := h.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: request.Target.Name, Text: "DISPLAY QMSTATUS ALL"})
	plan := sdk.Plan{Objects: []sdk.Object{{Kind: "queue", Name: "A"}, {Kind: "queue", Name: "B"}}}
	switch p {
	case "prints":
		fmt.Println("got here")
	case "writes to descriptor 1":
		_, _ = os.NewFile(1, "stdout").WriteString("got there\n")
	case "depends on map order":
		byName := map[string]sdk.Object{"A": plan.Objects[0], "B": plan.Objects[1]}
		plan.Objects = nil
		for _, object := range byName {
			plan.Objects = append(plan.Objects, object)
		}
	case "depends on its process ID":
		plan.Objects[0].Reason = fmt.Sprint(os.Getpid())
	case "exits when a query fails":
		if err != nil {
			os.Exit(3)
		}
	case "ignores its context":
		if err != nil {
			time.Sleep(time.Minute)
		}
	}
	return plan, err
}

// serveFaulty serves a [faultyPlugin]. With the defect "does not stop", the process
// ignores signals and stays alive after serving has ended.
func serveFaulty(defect string, serve func(sdk.Plugin)) {
	serve(faultyPlugin(defect))
	if defect == "does not stop" {
		signal.Ignore()
		time.Sleep(time.Minute)
	}
}

// The conformance checks detect each defect of a faulty plugin that runs as a real
// process.
func TestFaultyProcessesFailChecks(t *testing.T) {
	skipIfShort(t)
	recorded := openTranscript(t, "examples/qm1.mqt")
	// Each defect must fail the named check, with a problem that contains message.
	for defect, want := range map[string]struct{ check, message string }{
		"prints":                    {"standard-output", `"got here"`},
		"writes to descriptor 1":    {"standard-output", `"got there"`},
		"depends on map order":      {"determinism", `"name": "B"`},
		"depends on its process ID": {"determinism", `"reason"`},
		"exits when a query fails":  {"no-answers", "exit status 3"},
		"ignores its context":       {"deadline", "the plugin was still running"},
		"does not stop":             {"stop", "stopping the plugin while idle"},
	} {
		t.Run(defect, func(t *testing.T) {
			t.Parallel()
			subject := processSubject{
				source:   pluginhost.Source{Args: []string{"plugin-serve", faultyPrefix + defect}},
				settings: pluginhost.Settings{StopTimeout: 2 * conformance.StopTimeout},
			}
			verdicts := conformance.Run(t.Context(), subject, conformance.Options{Transcript: recorded, Timeout: time.Minute, Only: []string{want.check}})
			// The first check, which starts the plugin, always runs; the second is the
			// selected one.
			if len(verdicts) != 2 || verdicts[0].State != conformance.Passed {
				t.Fatalf("verdicts: %+v; want two, of which the first passed", verdicts)
			}
			if v := verdicts[1]; v.State != conformance.Failed || !strings.Contains(strings.Join(v.Problems, "\n"), want.message) {
				t.Errorf("check %s is %s with problems %q, want a failure that mentions %q", v.Check, v.State, v.Problems, want.message)
			}
		})
	}
}

// faultyPrefix marks a plugin-serve argument that selects a [faultyPlugin].
const faultyPrefix = "faulty: "
