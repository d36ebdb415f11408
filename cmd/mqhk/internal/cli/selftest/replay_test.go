package selftest

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin/builtintest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/format/qmconfig"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

var (
	addFlag    = flag.String("add", "", "copy the bundle with this absolute `path` to testdata, and record its plans")
	updateFlag = flag.Bool("update", false, "record the plans of all bundles again")
)

var testBuild = cliutil.Build{Builtins: builtintest.Plugins(cliutil.Version(""))}

func TestMain(m *testing.M) {
	builtintest.ServeIfPlugin(testBuild.Builtins)
	m.Run()
}

// Every reply in a bundle must be understood, and the plans must be those in NAME.golden.
func TestBundles(t *testing.T) {
	added := filepath.Join("testdata", strings.TrimSuffix(filepath.Base(*addFlag), ".zip")+".zip")
	if *addFlag != "" {
		content, err := os.ReadFile(*addFlag)
		must(t, err)
		must(t, os.WriteFile(added, content, 0o600))
	}
	paths, err := filepath.Glob("testdata/*.zip")
	must(t, err)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			plans, failures := replay(t, readBundle(t, path))
			if failures != "" {
				t.Error(failures)
			}
			golden := strings.TrimSuffix(path, ".zip") + ".golden"
			if *updateFlag || path == added {
				must(t, os.WriteFile(golden, []byte(plans), 0o600))
			}
			want, err := os.ReadFile(golden)
			must(t, err)
			if diff := cmp.Diff(string(want), plans); diff != "" {
				t.Errorf("the plans have changed; if they are right, add -update:\n%s", diff)
			}
		})
	}
}

func TestBundleWithUnknownReply(t *testing.T) {
	files := readBundle(t, "testdata/simulator.zip")
	for _, test := range []struct{ file, old, new, want string }{
		{"conservative.mqt", "CURDEPTH(", "CURDEPTH((", "DISPLAY QSTATUS"},
		{"conservative.mqt", "RECLOG(", "OTHER(", "RECLOG"},
		{"commands.txt", "CURDEPTH(", "CURDEPTH((", "DISPLAY QSTATUS"},
		{"commands.txt", "commands completed", "commands done", "final counts"},
		{"commands.txt", "\nsetmqaut ", "\ngrant ", "only one of two"},
		{"circular-AMQERR01.LOG", "AMQ", "MSG", "AMQERR01.LOG"},
	} {
		_, failures := replay(t, map[string]string{test.file: strings.ReplaceAll(files[test.file], test.old, test.new)})
		if !strings.Contains(failures, test.want) {
			t.Errorf("%q in %s: got the failures %q, want %q", test.new, test.file, failures, test.want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readBundle(t *testing.T, path string) map[string]string {
	archive, err := zip.OpenReader(path)
	must(t, err)
	defer archive.Close()
	files := map[string]string{}
	for _, file := range archive.File {
		content, err := fs.ReadFile(archive, file.Name)
		must(t, err)
		files[file.Name] = string(content)
	}
	return files
}

func replay(t *testing.T, files map[string]string) (plans, failures string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		r := &reporter{app: cliutil.NewApp(testBuild, io.Discard, io.Discard)}
		switch filepath.Ext(name) {
		case ".mqt":
			plans += name + "\n" + replayTranscript(t, r, files[name])
		case ".txt":
			replayCommands(r, files[name])
		case ".LOG":
			for _, damage := range errlog.Scan(strings.NewReader(files[name])) {
				r.check("record", damage)
			}
		default:
			continue
		}
		if len(r.results.Checks) == 0 {
			r.check("replies", errors.New("none was found"))
		}
		for _, c := range r.results.Checks {
			if c.Outcome == failed {
				failures += fmt.Sprintf("%s: %s: %s\n", name, c.Name, c.Detail)
			}
		}
	}
	return plans, failures
}

// replayTranscript returns the actions and alarms of the policy "conservative".
func replayTranscript(t *testing.T, r *reporter, text string) string {
	dir := t.TempDir()
	path := filepath.Join(dir, "bundle.mqt")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	recorded, err := transcript.Open(path)
	must(t, err)
	site := r.app.Service()
	site.ConfigPath = dir
	site.StateDir = dir
	selection := service.Selection{Transcript: path, Policies: []string{"conservative"}}
	result, err := site.Plan(t.Context(), service.PlanRequest{Selection: selection})
	checkSurvey(r, service.Survey{Target: recorded.Targets()[0], Transcript: recorded, Plans: result.Targets, PlanErr: err})

	var plans bytes.Buffer
	for _, task := range result.Targets {
		if task.Error != "" {
			r.check("plan", errors.New(task.Error))
		}
		for _, a := range task.Actions {
			fmt.Fprintln(&plans, " ", a.Kind, a.Object[strings.LastIndexAny(a.Object, `/\`)+1:])
		}
		for _, f := range task.Findings {
			if f.Code == finding.RecoveryPointMissing || f.Code == finding.RecoveryPointUncertain {
				r.check("plan", errors.New(f.Message))
			}
			if f.Severity != finding.Info {
				fmt.Fprintln(&plans, " ", f.Severity, f.Code)
			}
		}
	}
	return plans.String()
}

// loggedCommand matches the command line, input and output of a command that has succeeded.
var loggedCommand = regexp.MustCompile(`(?s)\A([^\n]*)\n(.*?)\[stdout\]\n(.*?)\[stderr\]\n.*\[exit code 0,`)

// replayCommands parses the displays and dumps that [loggingExecutor] has logged.
func replayCommands(r *reporter, log string) {
	var configuration qmconfig.Configuration
	for step := range strings.SplitSeq(log, "\n=== ") {
		for entry := range strings.SplitSeq(step, "\n$ ") {
			match := loggedCommand.FindStringSubmatch(entry)
			if match == nil {
				continue
			}
			line, input, output := match[1], match[2], []byte(match[3])
			var err error
			switch words := strings.Fields(line); {
			case words[0] == "runmqsc" && strings.HasPrefix(input, "DISPLAY"):
				err = parseReply(mq.Multiplatforms, mq.Query{Language: mq.MQSC, Text: input}, output)
			case words[0] == "dspmq":
				err = parseReply(mq.Multiplatforms, mq.Query{Language: mq.CTL, Text: line}, output)
			case words[0] != "dmpmqcfg" || !strings.HasPrefix(step, "circular/"): // other dumps may be meant to fail
				continue
			case strings.HasSuffix(line, " -a"):
				configuration, err = qmconfig.Parse(words[2], map[string][]byte{qmconfig.DumpFile: output, qmconfig.QMIni: []byte("Log:\n")})
			default:
				err = configuration.CheckAuthorities(words[2], output)
			}
			r.check(line+" "+mq.FirstLine([]byte(input)), err)
		}
	}
}
