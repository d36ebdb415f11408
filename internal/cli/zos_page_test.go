package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/collector/jobtest"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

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
	return &jobtest.Site{Facts: g, Asker: script.Player(), Now: g.Observed}, plain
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
	site.Fails = map[string]jobtest.Failure{header: jobtest.Torn}
	var jcl, problems bytes.Buffer
	args := []string{"collector", "zos", "--group", "QSG1", "--zone", "Europe/Berlin", "--output", "/u/me/a", "--bsds", "MQ.*.BSDS01"}
	for _, m := range site.Facts.Members {
		args = append(args, "--member", m.Name)
	}
	for _, s := range site.Facts.Structures {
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
