package plugin

import (
	"context"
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
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/serve"
)

// TestMain serves a plugin if the test binary was started as one.
func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != "plugin-serve" {
		os.Exit(m.Run())
	}
	if defect, ok := strings.CutPrefix(os.Args[2], spoiltPrefix); ok {
		serveSpoilt(defect, func(p plugins.Plugin) { serve.Plugin(p) })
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

func openTranscript(t *testing.T, path string) *transcript.Transcript {
	t.Helper()
	script, err := transcript.Open(filepath.Join("..", "..", "..", filepath.FromSlash(path)))
	if err != nil {
		t.Fatal(err)
	}
	return script
}

// The plugins that ship do what every plugin must.
func TestBuiltinsConform(t *testing.T) {
	skipIfShort(t)
	images := map[string]any{"record_images": true}
	for name, entry := range newTestApp().Builtins {
		plugin := entry.Plugin
		tried := 0
		for _, sample := range []struct {
			script   string
			platform mq.Platform
			only     string         // the plugin that it is for; empty: all
			settings map[string]any // of its config block
		}{
			{script: "examples/orders.mqt", platform: mq.IBMi},
			{script: "examples/qm1.mqt", platform: mq.Multiplatforms},
			{script: "examples/qsg1.mqt", platform: mq.ZOS},
			{"plugins/journal/testdata/images.mqt", mq.IBMi, "journal", images},
			{"plugins/archive/testdata/images.mqt", mq.Multiplatforms, "archive", images},
		} {
			if !slices.Contains(plugin.Describe().Platforms, sample.platform) || sample.only != "" && sample.only != name {
				continue
			}
			tried++
			t.Run(name+"/"+filepath.Base(sample.script), func(t *testing.T) {
				options := conformance.Options{Transcript: openTranscript(t, sample.script), Settings: sample.settings, Tree: "template", Rounds: testrun.Pick(1, 5)}
				mayBeSkipped := []string{"perform", "actions", "findings"}
				if _, ok := plugin.(plugins.Confirmer); !ok {
					mayBeSkipped = append(mayBeSkipped, "confirm")
				}
				if len(plugin.Describe().Schema.Fields) == 0 {
					mayBeSkipped = append(mayBeSkipped, "schema")
				}
				var verdicts []conformance.Verdict
				if !testrun.Nightly() { // run all checks in memory, and only a few on processes
					synctest.Test(t, func(t *testing.T) {
						verdicts = conformance.Run(t.Context(), conformance.InMemory(plugin, io.Discard), options)
					})
					options.Only = []string{"plan", "standard-output"}
				}
				verdicts = append(verdicts, conformance.Run(t.Context(), newTestApp().subject(name), options)...)
				for _, v := range verdicts {
					if v.State == conformance.Failed || v.State == conformance.Skipped && !slices.Contains(mayBeSkipped, v.Check) {
						t.Errorf("%s %s: %q %s", v.Check, v.State, v.Problems, v.SkipReason)
					}
				}
			})
		}
		if tried == 0 {
			t.Errorf("there is no transcript for %s", name)
		}
	}
}

// spoilt is a plugin that is bad in one way.
type spoilt string

func (spoilt) Describe() plugins.Description {
	return plugins.Description{
		Name: "spoilt", Version: "1.0.0", Doc: "Asks one thing.",
		Platforms: []mq.Platform{mq.Multiplatforms}, Languages: []mq.Language{mq.MQSC},
	}
}

func (s spoilt) Plan(ctx context.Context, request plugins.Request, h plugins.Host) (plugins.Plan, error) {
	_, err := h.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: request.Target.Name, Text: "DISPLAY QMSTATUS ALL"})
	plan := plugins.Plan{Objects: []plugins.Object{{Kind: "queue", Name: "A"}, {Kind: "queue", Name: "B"}}}
	switch s {
	case "prints":
		fmt.Println("got here")
	case "prints past the library":
		_, _ = os.NewFile(1, "stdout").WriteString("got there\n")
	case "map":
		inOrder := map[string]plugins.Object{"A": plan.Objects[0], "B": plan.Objects[1]}
		plan.Objects = nil
		for _, object := range inOrder {
			plan.Objects = append(plan.Objects, object)
		}
	case "sees how often it was started":
		plan.Objects[0].Reason = fmt.Sprint(os.Getpid())
	case "dies without an answer":
		if err != nil {
			os.Exit(3)
		}
	case "does not heed its context":
		if err != nil {
			time.Sleep(time.Minute)
		}
	}
	return plan, err
}

// serveSpoilt serves such a plugin where this process was started as one.
func serveSpoilt(how string, serve func(plugins.Plugin)) {
	serve(spoilt(how))
	if how == "does not stop" {
		signal.Ignore()
		time.Sleep(time.Minute)
	}
}

// The checks find in a process what they find in memory.
func TestSpoiltProcessesFail(t *testing.T) {
	skipIfShort(t)
	script := openTranscript(t, "examples/qm1.mqt")
	for how, want := range map[string]struct{ check, says string }{
		"prints":                        {"standard-output", `"got here"`},
		"prints past the library":       {"standard-output", `"got there"`},
		"map":                           {"determinism", `"Name": "B"`},
		"sees how often it was started": {"determinism", `"Reason"`},
		"dies without an answer":        {"no-answers", "exit status 3"},
		"does not heed its context":     {"deadline", "the plugin was still running"},
		"does not stop":                 {"stop", "stopping the plugin while idle"},
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			subject := hostSubject{
				source:   pluginhost.Source{Args: []string{"plugin-serve", spoiltPrefix + how}},
				settings: pluginhost.Settings{StopTimeout: 2 * conformance.StopTimeout},
			}
			verdicts := conformance.Run(t.Context(), subject, conformance.Options{Transcript: script, Timeout: time.Minute, Only: []string{want.check}})
			if len(verdicts) != 2 || verdicts[0].State != conformance.Passed {
				t.Fatalf("%+v", verdicts)
			}
			if v := verdicts[1]; v.State != conformance.Failed || !strings.Contains(strings.Join(v.Problems, "\n"), want.says) {
				t.Errorf("%s %s: %q, want %q", v.Check, v.State, v.Problems, want.says)
			}
		})
	}
}

// spoiltPrefix begins the name under which a spoilt plugin is served.
const spoiltPrefix = "spoilt: "
