package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/collector/jobtest"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

var (
	// exitComment matches the expected exit status and output word after a documented
	// command.
	exitComment = regexp.MustCompile(`# exit (\d+): (\S+)`)
	// fileBlock matches an HCL code block whose first line names its file.
	fileBlock = regexp.MustCompile("(?ms)^```hcl\n# (\\S+\\.hcl)\n(.*?)^```$")
	// commandBlock matches a code block of shell commands or crontab entries.
	commandBlock = regexp.MustCompile("(?ms)^```(sh|cron)\n((?:mqhk |[0-9*]).*?)^```$")
	// cronPrefix matches the schedule and user of a crontab entry.
	cronPrefix = regexp.MustCompile(`^(\S+ +){5}mqm +`)
)

// The tests in this file run every command of a documentation page, in order, in an empty
// directory. Each must exit with 0, or with the status given in its comment.
func TestSimulatorPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	newPageRunner(t, "simulator.md").runAll(20)
}

func TestApplyPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	newPageRunner(t, "apply.md").runAll(20)
}

// pageRunner runs the commands of a documentation page in an empty directory.
type pageRunner struct {
	t        *testing.T
	page     string
	bin, dir string
	// rewrite adapts a command or file from the page to this machine.
	rewrite func(string) string
	// before maps a command line to a function that is called before it runs.
	before map[string]func()
}

func newPageRunner(t *testing.T, name string) *pageRunner {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the page needs a POSIX shell")
	}
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	runner := &pageRunner{t: t, page: string(page), bin: t.TempDir(), dir: t.TempDir(), rewrite: func(line string) string { return line }}
	self, err := filepath.Abs(os.Args[0])
	if err == nil {
		err = os.Symlink(self, filepath.Join(runner.bin, "mqhk"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return runner
}

// runAll writes the page's files and runs its commands. The page must have at least
// minCommands.
func (r *pageRunner) runAll(minCommands int) {
	r.t.Helper()
	for _, file := range fileBlock.FindAllStringSubmatch(r.page, -1) {
		path := filepath.Join(r.dir, filepath.FromSlash(file[1]))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			r.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(r.rewrite(file[2])), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
	count := 0
	for _, block := range commandBlock.FindAllStringSubmatch(r.page, -1) {
		for line := range strings.Lines(block[2]) {
			if block[1] == "cron" {
				line = cronPrefix.ReplaceAllString(line, "")
			}
			count++
			r.run(line)
		}
	}
	if count < minCommands {
		r.t.Errorf("only %d commands were found", count)
	}
}

// run runs one command line.
func (r *pageRunner) run(line string) {
	r.t.Helper()
	if hook := r.before[strings.TrimSpace(line)]; hook != nil {
		hook()
	}
	want, word := 0, ""
	if match := exitComment.FindStringSubmatch(line); match != nil {
		want, _ = strconv.Atoi(match[1]) // the pattern matches only digits
		word = strings.Trim(match[2], ",")
	}
	cmd := exec.Command("sh", "-c", r.rewrite(line))
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), envRunAsMqhk+"=1", "PATH="+r.bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+r.dir, "XDG_STATE_HOME="+r.dir)
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != want || !strings.Contains(string(out), word) {
		r.t.Fatalf("%sexit %d (%v), the page says %d:\n%s", line, got, err, want, out)
	}
}

// The commands of docs/multiplatforms.md, from configuration to restore, run on a host
// with fake IBM MQ commands.
func TestMultiplatformsPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	runner := newPageRunner(t, "multiplatforms.md")
	host, err := fakemq.New(filepath.Join(runner.dir, "machine"))
	if err != nil {
		t.Fatal(err)
	}
	runner.bin = runner.useFakeHost(host)
	for _, m := range []fakemq.Manager{
		{Name: "QM1", First: 100, Current: 120, Restart: 112, Media: 108, Bytes: 16384},
		{Name: "QM2", Management: "Archive", First: 100, Current: 105, Restart: 104, Media: 103, Bytes: 16384},
	} {
		if _, err := host.Create(m); err != nil {
			t.Fatal(err)
		}
	}
	checkExtents := func(name string, wantExists bool, numbers ...string) {
		t.Helper()
		for _, number := range numbers {
			_, err := os.Stat(filepath.Join(host.Root, "log", name, "active", "S0000"+number+".LOG"))
			if (err == nil) != wantExists {
				t.Errorf("%s: S0000%s.LOG exists: %v, want %v", name, number, err == nil, wantExists)
			}
		}
	}
	runner.before = map[string]func(){
		"mqhk run --policy extents --apply":      func() { checkExtents("QM1", true, "100", "107") },
		"mqhk history --target QM1":              func() { checkExtents("QM1", false, "100", "105"); checkExtents("QM1", true, "106", "108") },
		"mqhk archive list QM1":                  func() { checkExtents("QM1", false, "111"); checkExtents("QM1", true, "112") },
		"mqhk archive list QM2":                  func() { checkExtents("QM2", false, "100", "102"); checkExtents("QM2", true, "103") },
		"mqhk archive restore QM1 --for restart": func() { checkExtents("QM1", true, "108", "111") },
		"mqhk archive restore QM1 --for media":   func() { checkExtents("QM1", false, "108", "111") },
		"sh qm1.sh":                              func() { checkExtents("QM1", true, "108") },
	}
	runner.runAll(25)
	if _, err := os.Stat(filepath.Join(runner.dir, "mqhk-QM1.mqt")); err != nil {
		t.Error(err)
	}
}

// useFakeHost rewrites the page's commands and files for the fake host h and returns h's
// command directory. The store gets same_filesystem, because the test has only one file
// system.
func (r *pageRunner) useFakeHost(h *fakemq.Host) string {
	r.t.Helper()
	for name, text := range map[string]string{"mqhk": "", "setmqenv": "#!/bin/sh\n"} {
		path := filepath.Join(h.Bin, name)
		var err error
		if text == "" {
			err = os.Symlink(filepath.Join(r.bin, name), path)
		} else {
			err = os.WriteFile(path, []byte(text), 0o700)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	replacer := strings.NewReplacer(
		"/etc/mqhk", filepath.Join(r.dir, "etc", "mqhk"),
		"/var/lib/mqhk", filepath.Join(r.dir, "var", "lib", "mqhk"),
		". /opt/mqm/bin", ". '"+h.Bin+"'",
		"--queue-manager", "--data-root '"+h.Root+"' --queue-manager",
		"connection \"local\" {\n", "connection \"local\" {\n    data = \""+h.Root+"\"\n",
		"kind     = \"directory\"\n", "kind     = \"directory\"\n  same_filesystem = true\n",
	)
	r.rewrite = func(text string) string {
		if command, ok := strings.CutPrefix(text, "mqhk "); ok && !strings.Contains(command, "--config") {
			text = "mqhk --config /etc/mqhk --state /var/lib/mqhk " + command // the page defines a shell alias that adds these flags
		}
		return replacer.Replace(text)
	}
	return h.Bin
}

// newFakeZOS returns a fake z/OS system that runs the queue-sharing group QSG1, and a
// reference transcript of the group.
func newFakeZOS(t *testing.T) (*jobtest.Site, []byte) {
	t.Helper()
	g := zostest.Group(zostest.Size{Members: 3, Structures: 3, Archives: 8})
	g.Repository, g.Log = nil, nil // the job does not query them
	g.Observed = g.Observed.UTC()  // as the job writes it
	reference := zostest.Transcript(g, zostest.CommandServer)
	reference = append([]byte(">>> ZONE "+g.Name+" Europe/Berlin\n"), reference...)
	parsed, err := transcript.Parse("plain.mqt", bytes.NewReader(reference), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobtest.Site{Group: g, Querier: parsed.Player(), Now: g.Observed}, reference
}

// The commands of docs/zos.md run with a fake z/OS system that executes the jobs. The
// plan on the jobs' output must equal the plan on the reference transcript.
func TestZOSPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	runner := newPageRunner(t, "zos.md")
	system, reference := newFakeZOS(t)
	submit := func(job, path, file string) func() {
		return func() {
			t.Helper()
			jcl, err := os.ReadFile(filepath.Join(runner.dir, job))
			if err != nil {
				t.Fatal(err)
			}
			if err := system.Submit(t.Context(), string(jcl)); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(runner.dir, file), system.Files[path], 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	runner.before = map[string]func(){
		"mqhk collector zos --transcript first.mqt --bsds 'MQ.*.BSDS01' --hlq MQ940.HLQ --output /u/mqadm/qsg1.mqt > qsg1.jcl": submit("first.jcl", "/u/mqadm/first.mqt", "first.mqt"),
		"mqhk target list --transcript qsg1.mqt": submit("qsg1.jcl", "/u/mqadm/qsg1.mqt", "qsg1.mqt"),
	}
	runner.runAll(16)
	if err := os.WriteFile(filepath.Join(runner.dir, "plain.mqt"), reference, 0o600); err != nil {
		t.Fatal(err)
	}
	collected := planOnTranscript(t, filepath.Join(runner.dir, "group.hcl"), filepath.Join(runner.dir, "qsg1.mqt"))
	if diff := cmp.Diff(planOnTranscript(t, filepath.Join(runner.dir, "group.hcl"), filepath.Join(runner.dir, "plain.mqt")), collected); diff != "" {
		t.Error(diff)
	}
}

// planOnTranscript returns the JSON report of a plan without its run section.
func planOnTranscript(t *testing.T, policy, transcriptPath string) any {
	t.Helper()
	var out, stderr bytes.Buffer
	if code := execute([]string{"plan", "--policy", policy, "--transcript", transcriptPath, "--format", "json"}, &out, &stderr); code != 0 && code != cliutil.ExitCritical {
		t.Fatalf("exit status %d: %s", code, &stderr)
	}
	var report map[string]any
	if err := json.Unmarshal(out.Bytes(), &report); err != nil {
		t.Fatal(err)
	}
	delete(report, "run")
	if len(report["targets"].([]any)) != 3 { //nolint:forcetypeassert // every report has a list of targets
		t.Errorf("the report does not have 3 targets: %.300s", out.String())
	}
	return report
}

// The output of one step of the collector job is truncated, and the job has no table of
// structure backups to read. The plan must name the failed step and report that it is not
// known whether RECOVER CFSTRUCT would succeed.
func TestZOSFailedStep(t *testing.T) {
	skipIfShort(t)
	system, _ := newFakeZOS(t)
	dir := t.TempDir()
	const header = "JOB QMA2: CSQJU004"
	system.Fails = map[string]jobtest.Failure{header: jobtest.Truncated}
	var jcl, stderr bytes.Buffer
	args := []string{"collector", "zos", "--group", "QSG1", "--zone", "Europe/Berlin", "--output", "/u/me/a", "--bsds", "MQ.*.BSDS01"}
	for _, m := range system.Group.Members {
		args = append(args, "--member", m.Name)
	}
	for _, s := range system.Group.Structures {
		args = append(args, "--structure", s.Name+"="+s.Defined.DSGroup)
	}
	if code := execute(args, &jcl, &stderr); code != 0 {
		t.Fatal(stderr.String())
	}
	if err := system.Submit(t.Context(), jcl.String()); err != nil {
		t.Fatal(err)
	}
	transcriptPath := filepath.Join(dir, "a.mqt")
	if err := os.WriteFile(transcriptPath, system.Files["/u/me/a"], 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_CONFIG_HOME", dir)
	var out bytes.Buffer
	if code := execute([]string{"plan", "--policy", "conservative", "--transcript", transcriptPath, "--verbose"}, &out, &stderr); code != cliutil.ExitCritical {
		t.Errorf("exit status %d: %s", code, &stderr)
	}
	for _, want := range []string{header, zos.BackupTable, "RECOVER would succeed now: not known"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q not found in\n%s", want, &out)
		}
	}
}

// clearExpiration removes the expiration dates from the archive logs of the example.
var clearExpiration = strings.NewReplacer(
	"EXPIRATION------2026.148", "EXPIRATION------0000.000", "EXPIRATION------2026.149", "EXPIRATION------0000.000",
	"EXPIRATION------2026.161", "EXPIRATION------0000.000", "EXPIRATION------2026.162", "EXPIRATION------0000.000",
)

// exampleWithoutExpiration returns the example transcript of a queue-sharing group, with
// archive logs that have no expiration date.
func exampleWithoutExpiration(tb testing.TB) string {
	tb.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "qsg1.mqt"))
	if err != nil {
		tb.Fatal(err)
	}
	return clearExpiration.Replace(string(text))
}

// The commands of docs/archive-zos.md run on the example transcript of a group.
func TestArchiveZOSPage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	runner := newPageRunner(t, "archive-zos.md")
	for name, text := range map[string]string{"qsg1.mqt": exampleWithoutExpiration(t), "mqhk.d/group.hcl": configuredGroup} {
		path := filepath.Join(runner.dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runner.runAll(8)
	jobs, err := os.ReadFile(filepath.Join(runner.dir, "jobs.jcl"))
	if err != nil || strings.Count(string(jobs), "\n DELETE 'MQP.QM") != 3 || strings.Count(string(jobs), ".ARC2.A0000001' NONVSAM NOPURGE") != 3 {
		t.Errorf("jobs.jcl does not have the 3 expected deletions: %s, %v", jobs, err)
	}
}

// configuredGroup configures the group QSG1 with the example transcript as its
// connection.
const configuredGroup = `sharing_group "QSG1" {
  members              = ["QMA1", "QMA2", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  connection "transcript" {
    path = "../qsg1.mqt"
  }
}
`
