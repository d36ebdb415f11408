package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// These tests use testdata/script-group.json. Its Targets[0] has two structure backups
// followed by two ARCHIVE LOG commands, and its Targets[1] deletes two archive logs.

// inStreamData returns the lines of a JCL script that are neither JCL statements nor
// comments. These lines are the commands that the jobs would run; see script_jcl.go.
func inStreamData(text string) []string {
	var list []string
	for l := range strings.SplitSeq(text, "\n") {
		if l != "" && !strings.HasPrefix(l, "//") && !strings.HasPrefix(l, "*") && !strings.HasPrefix(l, " /*") && l != "/*" {
			list = append(list, l)
		}
	}
	return list
}

func countJobs(text string) int { return strings.Count(text, " JOB (") }

// Every line is non-empty and fits the JCL width. All in-stream data, which starts after
// "DD *", is terminated by "/*".
func TestJCLWellFormed(t *testing.T) {
	text := renderScript(load(t, "script-group"), testBanner)
	inData := false
	for l := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
		if len(l) > jclWidth || l == "" || l != plaintext.EscapeASCII(l) {
			t.Errorf("line is empty, too long or not ASCII (%d columns): %q", len(l), l)
		}
		switch {
		case strings.HasSuffix(l, "DD *"):
			if inData {
				t.Errorf("in-stream data starts before the previous data has ended: %q", l)
			}
			inData = true
		case l == "/*":
			if !inData {
				t.Error("delimiter outside in-stream data")
			}
			inData = false
		case inData && strings.HasPrefix(l, "//"):
			t.Errorf("JCL statement inside in-stream data: %q", l)
		case !inData && !strings.HasPrefix(l, "//"):
			t.Errorf("data outside of a step: %q", l)
		}
	}
	if inData {
		t.Error("the last in-stream data is not terminated")
	}
}

// Backups are asynchronous, so an action that depends on one starts a new job.
func TestJCLNewJobAfterBackup(t *testing.T) {
	r := load(t, "script-group")
	r.Targets = r.Targets[:1]
	text := renderScript(r, testBanner)
	if countJobs(text) != 3 { // one for each of the two backups, and one for the ARCHIVE LOG commands
		t.Errorf("got %d jobs, want 3:\n%s", countJobs(text), text)
	}
	want := []string{
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMA1) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMA1)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMBK)",
	}
	if got := inStreamData(text); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("in-stream data is\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if !strings.Contains(text, "NEVER AUTOMATIC: APPSTR1") {
		t.Error("the manual recovery note is missing")
	}
}

// Backups that do not depend on each other share one job, with a pause between them.
// Their steps have no COND parameter, so a rejected backup does not block the others.
func TestJCLStaggersBackups(t *testing.T) {
	r := load(t, "script-group")
	r.Targets = r.Targets[:1]
	actions := r.Targets[0].Actions[:2]
	for i := range actions {
		actions[i].DependsOn = nil
	}
	r.Targets[0].Actions = actions
	text := renderScript(r, testBanner)
	var steps []string
	for line := range strings.Lines(text) {
		if name, exec, ok := strings.Cut(line, " EXEC "); ok {
			steps = append(steps, strings.TrimSpace(name)+" "+strings.TrimSpace(exec))
		}
	}
	want := []string{"//S0001 PGM=CSQUTIL,PARM='QMBK'", "//S0002 PGM=BPXBATCH,PARM='SH sleep 120'", "//S0003 PGM=CSQUTIL,PARM='QMBK'"}
	if !slices.Equal(steps, want) || countJobs(text) != 1 {
		t.Errorf("got %d jobs with steps %q, want 1 job with steps %q", countJobs(text), steps, want)
	}
}

// Each case makes the plan's only action unsafe to submit, so the script must have no
// commands.
func TestJCLBlocksUnsafeActions(t *testing.T) {
	for name, change := range map[string]func(*record.Action){
		"command is the end-of-data delimiter": func(a *record.Action) { a.Command = "/*" },
		"command is a JCL statement":           func(a *record.Action) { a.Command = "//X EXEC PGM=IEFBR14" },
		"command has two lines":                func(a *record.Action) { a.Command += "\n//X EXEC PGM=IEFBR14" },
		"second command appended":              func(a *record.Action) { a.Command += ";RECOVER CFSTRUCT(A)" },
		"parameter is too long for a line":     func(a *record.Action) { a.Command = "ALTER CFSTRUCT(A) DESCR('" + strings.Repeat("x", 64) + "')" },
		"quote in the queue manager name":      func(a *record.Action) { a.QueueManager = "Q',X" },
		"command is not for z/OS":              func(a *record.Action) { a.Language = "CL" },
		"action is already done":               func(a *record.Action) { a.Outcome = "done" },
	} {
		r := load(t, "script-group")
		r.Targets = r.Targets[:1]
		r.Targets[0].Actions = r.Targets[0].Actions[:1]
		change(&r.Targets[0].Actions[0])
		if got := inStreamData(renderScript(r, testBanner)); len(got) > 0 {
			t.Errorf("%s: the script contains commands %q", name, got)
		}
	}
}

// A long MQSC command is continued on a second line with +. The first line of in-stream
// data is the COMMAND statement for CSQUTIL.
func TestJCLFoldsLongCommands(t *testing.T) {
	r := load(t, "script-group")
	r.Targets = r.Targets[:1]
	a := &r.Targets[0].Actions[0]
	r.Targets[0].Actions = r.Targets[0].Actions[:1]
	a.Command = "ALTER CFSTRUCT(APPSTR1) OFFLD1SZ(32K) OFFLD1TH(60) OFFLD2SZ(4K) OFFLD2TH(70) OFFLD3SZ(0K) OFFLD3TH(80)"
	got := inStreamData(renderScript(r, testBanner))
	if len(got) != 3 || !strings.HasSuffix(got[1], " +") || len(got[1]) > jclWidth || strings.TrimSuffix(got[1], "+")+strings.TrimLeft(got[2], " ") != a.Command {
		t.Errorf("in-stream data is %q, want the COMMAND statement and the command on two lines", got)
	}
}

// A new job starts every maxJobSteps (200) steps, so 450 deletes need three jobs.
func TestJCLStepLimit(t *testing.T) {
	r := load(t, "script-group")
	archive := r.Targets[1]
	first := archive.Actions[0]
	archive.Actions = nil
	for i := range 450 {
		a := first
		a.ID = strings.Repeat("x", i+1)
		archive.Actions = append(archive.Actions, a)
	}
	r.Targets = []record.Target{archive}
	if text := renderScript(r, testBanner); countJobs(text) != 3 || strings.Count(text, "PGM=IDCAMS") != 450 {
		t.Errorf("got %d jobs and %d IDCAMS steps, want 3 and 450", countJobs(text), strings.Count(text, "PGM=IDCAMS"))
	}
}

// Each HMIGRATE command, which moves an archive log to cheaper storage, is a separate TSO
// step (program IKJEFT1A) with its own return code.
func TestJCLMigrateSteps(t *testing.T) {
	r := load(t, "script-group")
	r.Targets = r.Targets[1:]
	for i := range r.Targets[0].Actions {
		a := &r.Targets[0].Actions[i]
		a.Kind, a.Language, a.Command = "archive", "TSO", "HMIGRATE '"+a.Object+"' WAIT"
	}
	text := renderScript(r, testBanner)
	if got := inStreamData(text); len(got) != 2 || got[0] != " HMIGRATE 'MQP.A1.ARC1.A0000001' WAIT" || strings.Count(text, "EXEC PGM=IKJEFT1A") != 2 ||
		strings.Count(text, "//SYSTSIN  DD *") != 2 || !strings.Contains(text, ",COND=(0,NE)") || strings.Contains(text, "IDCAMS") {
		t.Errorf("want two TSO steps, the second conditional on the first; in-stream data is %q in\n%s", got, text)
	}
	r.Targets[0].Actions[0].Command += "\nDELETE 'A'"
	if got := inStreamData(renderScript(r, testBanner)); len(got) != 1 {
		t.Errorf("with a two-line command, the in-stream data is %q; want only the other action", got)
	}
}
