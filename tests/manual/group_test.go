package manual

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/jobtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// newFakeZOS returns a fake z/OS system that runs the queue-sharing group QSG1 and can
// execute collector jobs. It also returns a reference transcript, generated directly from
// the same group without a job.
func newFakeZOS(t *testing.T) (*jobtest.System, []byte) {
	t.Helper()
	g := zostest.Group(zostest.Size{Members: 3, Structures: 3, Archives: 8})
	g.Repository, g.Events = nil, nil // a collector job does not query these
	g.Observed = g.Observed.UTC()     // a collector job writes the time in UTC
	reference := zostest.Transcript(g, zostest.CommandServer)
	reference = append([]byte(">>> ZONE "+g.Name+" Europe/Berlin\n"), reference...)
	parsed, err := transcript.Parse("plain.mqt", bytes.NewReader(reference), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobtest.System{Group: g, Querier: parsed.Player(), Now: g.Observed}, reference
}

// The commands of docs/platforms/zos-transcripts.md run with a fake z/OS system that executes the jobs. The
// plan on the jobs' output must equal the plan on the reference transcript.
func TestZOSTranscriptsPage(t *testing.T) {
	testrun.Integration(t)
	runner := newPageRunner(t, "platforms/zos-transcripts.md")
	system, reference := newFakeZOS(t)
	// submit returns a hook that runs the job in jobFile on the fake system and copies
	// its output from remotePath to localFile.
	submit := func(jobFile, remotePath, localFile string) func() {
		return func() {
			t.Helper()
			jcl, err := os.ReadFile(filepath.Join(runner.dir, jobFile))
			if err != nil {
				t.Fatal(err)
			}
			if err := system.Submit(t.Context(), string(jcl)); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(runner.dir, localFile), system.Files[remotePath], 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	runner.beforeCommand = map[string]func(){
		"mqhk collector zos --transcript first.mqt --bsds 'MQ.*.BSDS01' --hlq MQ940.HLQ --output /u/mqadm/qsg1.mqt > qsg1.jcl": submit("first.jcl", "/u/mqadm/first.mqt", "first.mqt"),
		"mqhk target check --transcript qsg1.mqt": submit("qsg1.jcl", "/u/mqadm/qsg1.mqt", "qsg1.mqt"),
	}
	// The fake group has a fixed date, so its transcript is older than any max_age.
	runner.rewrite = strings.NewReplacer(`max_age = "26h"`, "").Replace
	runner.runAll(8 /* minCommands */)
	// The fake group's archive logs have not expired, so the jobs only back up its three
	// structures. plan_archives.txtar tests jobs that delete.
	backupCommand := regexp.MustCompile(`(?m)^ *BACKUP CFSTRUCT\(`)
	jobs, err := os.ReadFile(filepath.Join(runner.dir, "jobs.jcl"))
	if err != nil || len(backupCommand.FindAll(jobs, -1)) != 3 || bytes.Contains(jobs, []byte("\n DELETE ")) {
		t.Errorf("jobs.jcl must have 3 backups and no deletion: %s, %v", jobs, err)
	}
	if err := os.WriteFile(filepath.Join(runner.dir, "plain.mqt"), reference, 0o600); err != nil {
		t.Fatal(err)
	}
	policy := filepath.Join(runner.dir, "mqhk.d", "group.hcl")
	collected := planOnTranscript(t, policy, filepath.Join(runner.dir, "qsg1.mqt"))
	if diff := cmp.Diff(planOnTranscript(t, policy, filepath.Join(runner.dir, "plain.mqt")), collected); diff != "" {
		t.Errorf("plan on the reference transcript (-), on the output of the jobs (+):\n%s", diff)
	}
}

// planOnTranscript returns the JSON report of a plan without its run section.
func planOnTranscript(t *testing.T, policy, transcriptPath string) any {
	t.Helper()
	var out, stderr bytes.Buffer
	if code := harness.Execute([]string{"plan", "--policy", policy, "--transcript", transcriptPath, "--format", "json"}, &out, &stderr); code != 0 && code != harness.ExitCritical {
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
	testrun.Integration(t)
	system, _ := newFakeZOS(t)
	dir := t.TempDir()
	const failingStep = "JOB QMA2: CSQJU004" // the step that prints the log inventory of member QMA2
	system.Failures = map[string]jobtest.Failure{failingStep: jobtest.Truncated}
	var jcl, stderr bytes.Buffer
	args := []string{"collector", "zos", "--group", "QSG1", "--zone", "Europe/Berlin", "--output", "/u/me/a", "--bsds", "MQ.*.BSDS01"}
	for _, m := range system.Group.Members {
		args = append(args, "--member", m.Name)
	}
	for _, s := range system.Group.Structures {
		args = append(args, "--structure", s.Name+"="+s.Defined.DSGroup)
	}
	if code := harness.Execute(args, &jcl, &stderr); code != 0 {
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
	if code := harness.Execute([]string{"plan", "--policy", "conservative", "--transcript", transcriptPath, "--verbose"}, &out, &stderr); code != harness.ExitCritical {
		t.Errorf("exit status %d: %s", code, &stderr)
	}
	for _, want := range []string{failingStep, zos.BackupTable, "RECOVER would succeed now: unknown"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q not found in\n%s", want, &out)
		}
	}
}
