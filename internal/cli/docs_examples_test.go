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
	// exitNote is what a line of a page says of its exit status.
	exitNote = regexp.MustCompile(`# exit (\d+): (\S+)`)
	// shownFile is a block of a page that is to be put into a file.
	shownFile = regexp.MustCompile("(?ms)^```hcl\n# (\\S+\\.hcl)\n(.*?)^```$")
	// shownBlock is a block of commands: for a shell, or for cron.
	shownBlock = regexp.MustCompile("(?ms)^```(sh|cron)\n((?:mqhk |[0-9*]).*?)^```$")
	// cronEntry is what stands before the command of a line for cron.
	cronEntry = regexp.MustCompile(`^(\S+ +){5}mqm +`)
)

// Every command of docs/simulator.md and docs/apply.md does what the page says
// when the page is followed word by word in an empty folder: it ends with 0, or
// with the status that stands behind it.
func TestSimulatorPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	newWalk(t, "simulator.md").follow(20)
}

func TestApplyPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	newWalk(t, "apply.md").follow(20)
}

// walk follows a page in an empty folder.
type walk struct {
	t        *testing.T
	page     string
	bin, dir string
	// here gives a line or a file of the page as it is on this machine; nil: as
	// it stands.
	here func(string) string
	// before is what happens before a command, by its line.
	before map[string]func()
}

// newWalk prepares to follow a page.
func newWalk(t *testing.T, name string) *walk {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the page is written for a shell")
	}
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	w := &walk{t: t, page: string(page), bin: t.TempDir(), dir: t.TempDir(), here: func(line string) string { return line }}
	self, err := filepath.Abs(os.Args[0])
	if err == nil {
		err = os.Symlink(self, filepath.Join(w.bin, "mqhk"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// follow carries out the commands of the page, of which there are at least so
// many.
func (w *walk) follow(least int) {
	w.t.Helper()
	for _, file := range shownFile.FindAllStringSubmatch(w.page, -1) {
		path := filepath.Join(w.dir, filepath.FromSlash(file[1]))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			w.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(w.here(file[2])), 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
	count := 0
	for _, block := range shownBlock.FindAllStringSubmatch(w.page, -1) {
		for line := range strings.Lines(block[2]) {
			if block[1] == "cron" {
				line = cronEntry.ReplaceAllString(line, "")
			}
			count++
			w.run(line)
		}
	}
	if count < least {
		w.t.Errorf("only %d commands were found", count)
	}
}

// run carries out one line.
func (w *walk) run(line string) {
	w.t.Helper()
	if happens := w.before[strings.TrimSpace(line)]; happens != nil {
		happens()
	}
	want, word := 0, ""
	if note := exitNote.FindStringSubmatch(line); note != nil {
		want, _ = strconv.Atoi(note[1]) // digits
		word = strings.Trim(note[2], ",")
	}
	cmd := exec.Command("sh", "-c", w.here(line))
	cmd.Dir = w.dir
	cmd.Env = append(os.Environ(), asMqhk+"=1", "PATH="+w.bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+w.dir, "XDG_STATE_HOME="+w.dir)
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != want || !strings.Contains(string(out), word) {
		w.t.Fatalf("%sexit %d (%v), the page says %d:\n%s", line, got, err, want, out)
	}
}

// Every command of docs/multiplatforms.md does what the page says when it is
// followed word by word on a host whose commands of IBM MQ are stand-ins, from
// the configuration that it shows to the restore.
func TestMultiplatformsPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	w := newWalk(t, "multiplatforms.md")
	h, err := fakemq.New(filepath.Join(w.dir, "machine"))
	if err != nil {
		t.Fatal(err)
	}
	w.bin = w.onHost(h)
	for _, m := range []fakemq.Manager{
		{Name: "QM1", First: 100, Current: 120, Restart: 112, Media: 108, Bytes: 16384},
		{Name: "QM2", Management: "Archive", First: 100, Current: 105, Restart: 104, Media: 103, Bytes: 16384},
	} {
		if _, err := h.Create(m); err != nil {
			t.Fatal(err)
		}
	}
	extents := func(name string, there bool, numbers ...string) {
		t.Helper()
		for _, number := range numbers {
			_, err := os.Stat(filepath.Join(h.Root, "log", name, "active", "S0000"+number+".LOG"))
			if (err == nil) != there {
				t.Errorf("%s: S0000%s.LOG is there: %v, want %v", name, number, err == nil, there)
			}
		}
	}
	w.before = map[string]func(){
		"mqhk run --policy extents --apply":      func() { extents("QM1", true, "100", "107") },
		"mqhk history --target QM1":              func() { extents("QM1", false, "100", "105"); extents("QM1", true, "106", "108") },
		"mqhk archive list QM1":                  func() { extents("QM1", false, "111"); extents("QM1", true, "112") },
		"mqhk archive list QM2":                  func() { extents("QM2", false, "100", "102"); extents("QM2", true, "103") },
		"mqhk archive restore QM1 --for restart": func() { extents("QM1", true, "108", "111") },
		"mqhk archive restore QM1 --for media":   func() { extents("QM1", false, "108", "111") },
		"sh qm1.sh":                              func() { extents("QM1", true, "108") },
	}
	w.follow(25)
	if _, err := os.Stat(filepath.Join(w.dir, "mqhk-QM1.mqt")); err != nil {
		t.Error(err)
	}
}

// onHost has the page's lines and files speak of a machine of stand-ins, and
// gives the folder of its commands. There is one file system, so the store says
// that it may be that of the log.
func (w *walk) onHost(h *fakemq.Host) string {
	w.t.Helper()
	for name, text := range map[string]string{"mqhk": "", "setmqenv": "#!/bin/sh\n"} {
		path := filepath.Join(h.Bin, name)
		var err error
		if text == "" {
			err = os.Symlink(filepath.Join(w.bin, name), path)
		} else {
			err = os.WriteFile(path, []byte(text), 0o700)
		}
		if err != nil {
			w.t.Fatal(err)
		}
	}
	places := strings.NewReplacer(
		"/etc/mqhk", filepath.Join(w.dir, "etc", "mqhk"),
		"/var/lib/mqhk", filepath.Join(w.dir, "var", "lib", "mqhk"),
		". /opt/mqm/bin", ". '"+h.Bin+"'",
		"--queue-manager", "--data-root '"+h.Root+"' --queue-manager",
		"connection \"local\" {\n", "connection \"local\" {\n    data = \""+h.Root+"\"\n",
		"kind     = \"directory\"\n", "kind     = \"directory\"\n  same_filesystem = true\n",
	)
	w.here = func(text string) string {
		if command, ok := strings.CutPrefix(text, "mqhk "); ok && !strings.Contains(command, "--config") {
			text = "mqhk --config /etc/mqhk --state /var/lib/mqhk " + command // the page's alias
		}
		return places.Replace(text)
	}
	return h.Bin
}

// sharingSite gives a system on which the group QSG1 runs, and the transcript of
// its plain answers.
func sharingSite(t *testing.T) (*jobtest.Site, []byte) {
	t.Helper()
	g := zostest.Group(zostest.Size{Members: 3, Structures: 3, Archives: 8})
	g.Repository, g.Log = nil, nil // the job does not ask for them
	g.Observed = g.Observed.UTC()  // as the job writes it
	plain := zostest.Transcript(g, zostest.CommandServer)
	plain = append([]byte(">>> ZONE "+g.Name+" Europe/Berlin\n"), plain...)
	script, err := transcript.Parse("plain.mqt", bytes.NewReader(plain), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobtest.Site{Group: g, Querier: script.Player(), Now: g.Observed}, plain
}

// Every command of docs/zos.md does what the page says when it is followed word by
// word, where a stand-in for z/OS carries out the jobs. The plan on what they wrote
// is the one on the plain answers.
func TestZOSPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	w := newWalk(t, "zos.md")
	site, plain := sharingSite(t)
	submit := func(job, path, file string) func() {
		return func() {
			t.Helper()
			jcl, err := os.ReadFile(filepath.Join(w.dir, job))
			if err != nil {
				t.Fatal(err)
			}
			if err := site.Submit(t.Context(), string(jcl)); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(w.dir, file), site.Files[path], 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	w.before = map[string]func(){
		"mqhk collector zos --transcript first.mqt --bsds 'MQ.*.BSDS01' --hlq MQ940.HLQ --output /u/mqadm/qsg1.mqt > qsg1.jcl": submit("first.jcl", "/u/mqadm/first.mqt", "first.mqt"),
		"mqhk target list --transcript qsg1.mqt": submit("qsg1.jcl", "/u/mqadm/qsg1.mqt", "qsg1.mqt"),
	}
	w.follow(16)
	if err := os.WriteFile(filepath.Join(w.dir, "plain.mqt"), plain, 0o600); err != nil {
		t.Fatal(err)
	}
	collected := plannedJSON(t, filepath.Join(w.dir, "group.hcl"), filepath.Join(w.dir, "qsg1.mqt"))
	if diff := cmp.Diff(plannedJSON(t, filepath.Join(w.dir, "group.hcl"), filepath.Join(w.dir, "plain.mqt")), collected); diff != "" {
		t.Error(diff)
	}
}

// plannedJSON gives a plan without what is of the run.
func plannedJSON(t *testing.T, policy, script string) any {
	t.Helper()
	var out, problems bytes.Buffer
	if code := execute([]string{"plan", "--policy", policy, "--transcript", script, "--format", "json"}, &out, &problems); code != 0 && code != cliutil.ExitCritical {
		t.Fatalf("exit status %d: %s", code, &problems)
	}
	var report map[string]any
	if err := json.Unmarshal(out.Bytes(), &report); err != nil {
		t.Fatal(err)
	}
	delete(report, "run")
	if len(report["targets"].([]any)) != 3 { //nolint:forcetypeassert // it would not be a report
		t.Errorf("%.300s", out.String())
	}
	return report
}

// Where the job was told no rows of backups, the plan says that it does not know
// whether RECOVER would work; where a step failed, it names the step.
func TestZOSFailedStep(t *testing.T) {
	endToEnd(t)
	site, _ := sharingSite(t)
	dir := t.TempDir()
	const header = "JOB QMA2: CSQJU004"
	site.Fails = map[string]jobtest.Failure{header: jobtest.Truncated}
	var jcl, problems bytes.Buffer
	args := []string{"collector", "zos", "--group", "QSG1", "--zone", "Europe/Berlin", "--output", "/u/me/a", "--bsds", "MQ.*.BSDS01"}
	for _, m := range site.Group.Members {
		args = append(args, "--member", m.Name)
	}
	for _, s := range site.Group.Structures {
		args = append(args, "--structure", s.Name+"="+s.Defined.DSGroup)
	}
	if code := execute(args, &jcl, &problems); code != 0 {
		t.Fatal(problems.String())
	}
	if err := site.Submit(t.Context(), jcl.String()); err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(dir, "a.mqt")
	if err := os.WriteFile(script, site.Files["/u/me/a"], 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_CONFIG_HOME", dir)
	var out bytes.Buffer
	if code := execute([]string{"plan", "--policy", "conservative", "--transcript", script, "--verbose"}, &out, &problems); code != cliutil.ExitCritical {
		t.Errorf("exit status %d: %s", code, &problems)
	}
	for _, says := range []string{header, zos.BackupTable, "would RECOVER work right now: not known"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), says) {
			t.Errorf("%q is not said in\n%s", says, &out)
		}
	}
}

// retained are the expiration dates of the example, which its archives would have
// to be kept for, and none.
var retained = strings.NewReplacer(
	"EXPIRATION------2026.148", "EXPIRATION------0000.000", "EXPIRATION------2026.149", "EXPIRATION------0000.000",
	"EXPIRATION------2026.161", "EXPIRATION------0000.000", "EXPIRATION------2026.162", "EXPIRATION------0000.000",
)

// unretained is the example of a sharing group whose archives may be deleted at any
// time.
func unretained(tb testing.TB) string {
	tb.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "qsg1.mqt"))
	if err != nil {
		tb.Fatal(err)
	}
	return retained.Replace(string(text))
}

// Every command of docs/archive-zos.md does what the page says when it is followed
// word by word, on the example of a group.
func TestArchiveZOSPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	w := newWalk(t, "archive-zos.md")
	for name, text := range map[string]string{"qsg1.mqt": unretained(t), "mqhk.d/group.hcl": configuredGroup} {
		path := filepath.Join(w.dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w.follow(8)
	jobs, err := os.ReadFile(filepath.Join(w.dir, "jobs.jcl"))
	if err != nil || strings.Count(string(jobs), "\n DELETE 'MQP.QM") != 3 || strings.Count(string(jobs), ".ARC2.A0000001' NONVSAM NOPURGE") != 3 {
		t.Errorf("%s, %v", jobs, err)
	}
}

const configuredGroup = `sharing_group "QSG1" {
  members              = ["QMA1", "QMA2", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  connection "transcript" {
    path = "../qsg1.mqt"
  }
}
`
