package script

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
)

// inStreamData returns the lines of a JCL script that are neither JCL nor comments.
func inStreamData(text string) []string {
	var list []string
	for _, l := range strings.Split(text, "\n") {
		if l != "" && !strings.HasPrefix(l, "//") && !strings.HasPrefix(l, "*") && !strings.HasPrefix(l, " /*") && l != "/*" {
			list = append(list, l)
		}
	}
	return list
}

func countJobs(text string) int { return strings.Count(text, " JOB (") }

// Every record is non-empty and fits the JCL width, and all in-stream data is terminated.
func TestJCLWellFormed(t *testing.T) {
	text := Render(fixture.SharingGroup(), testBanner)
	inData := false
	for _, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if len(l) > jclWidth || l == "" || l != plaintext.ASCII(l) {
			t.Errorf("line is empty, too long or not ASCII (%d columns): %q", len(l), l)
		}
		switch {
		case strings.HasSuffix(l, "DD *"):
			if inData {
				t.Errorf("data within data: %q", l)
			}
			inData = true
		case l == "/*":
			if !inData {
				t.Error("delimiter outside in-stream data")
			}
			inData = false
		case inData && strings.HasPrefix(l, "//"):
			t.Errorf("JCL within data: %q", l)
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
	r := fixture.SharingGroup()
	r.Targets = r.Targets[:1]
	text := Render(r, testBanner)
	if countJobs(text) != 3 { // one for each of the two backups, and one for the ARCHIVE LOG commands
		t.Errorf("%d jobs:\n%s", countJobs(text), text)
	}
	want := []string{
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMA1) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMA1)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMBK)",
	}
	if got := inStreamData(text); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	if !strings.Contains(text, "NEVER AUTOMATIC: APPSTR1") {
		t.Error("the manual recovery note is missing")
	}
}

// Independent backups are started some time apart, and a rejected one does not block the
// others.
func TestJCLStaggersBackups(t *testing.T) {
	r := fixture.SharingGroup()
	r.Targets = r.Targets[:1]
	actions := r.Targets[0].Actions[:2]
	for i := range actions {
		actions[i].After = nil
	}
	r.Targets[0].Actions = actions
	text := Render(r, testBanner)
	var steps []string
	for line := range strings.Lines(text) {
		if name, exec, ok := strings.Cut(line, " EXEC "); ok {
			steps = append(steps, strings.TrimSpace(name)+" "+strings.TrimSpace(exec))
		}
	}
	want := []string{"//S0001 PGM=CSQUTIL,PARM='QMBK'", "//S0002 PGM=BPXBATCH,PARM='SH sleep 120'", "//S0003 PGM=CSQUTIL,PARM='QMBK'"}
	if !slices.Equal(steps, want) || countJobs(text) != 1 {
		t.Errorf("%d jobs, steps %q", countJobs(text), steps)
	}
}

func TestJCLBlocksUnsafeActions(t *testing.T) {
	for name, change := range map[string]func(*record.Action){
		"data delimiter":        func(a *record.Action) { a.Command = "/*" },
		"JCL":                   func(a *record.Action) { a.Command = "//X EXEC PGM=IEFBR14" },
		"two lines":             func(a *record.Action) { a.Command += "\n//X EXEC PGM=IEFBR14" },
		"a second command":      func(a *record.Action) { a.Command += ";RECOVER CFSTRUCT(A)" },
		"a long value":          func(a *record.Action) { a.Command = "ALTER CFSTRUCT(A) DESCR('" + strings.Repeat("x", 64) + "')" },
		"injection in the name": func(a *record.Action) { a.QueueManager = "Q',X" },
		"another language":      func(a *record.Action) { a.Language = "CL" },
		"done already":          func(a *record.Action) { a.Outcome = "done" },
	} {
		r := fixture.SharingGroup()
		r.Targets = r.Targets[:1]
		r.Targets[0].Actions = r.Targets[0].Actions[:1]
		change(&r.Targets[0].Actions[0])
		if got := inStreamData(Render(r, testBanner)); len(got) > 0 {
			t.Errorf("%s: the script contains commands %q", name, got)
		}
	}
}

func TestJCLFoldsLongCommands(t *testing.T) {
	r := fixture.SharingGroup()
	r.Targets = r.Targets[:1]
	a := &r.Targets[0].Actions[0]
	r.Targets[0].Actions = r.Targets[0].Actions[:1]
	a.Command = "ALTER CFSTRUCT(APPSTR1) OFFLD1SZ(32K) OFFLD1TH(60) OFFLD2SZ(4K) OFFLD2TH(70) OFFLD3SZ(0K) OFFLD3TH(80)"
	got := inStreamData(Render(r, testBanner))
	if len(got) != 3 || !strings.HasSuffix(got[1], " +") || len(got[1]) > jclWidth || strings.TrimSuffix(got[1], "+")+strings.TrimLeft(got[2], " ") != a.Command {
		t.Errorf("got %q", got)
	}
}

// A new job starts every maxJobSteps (200) steps, so 450 deletes need three jobs.
func TestJCLStepLimit(t *testing.T) {
	r := fixture.SharingGroup()
	archive := r.Targets[1]
	first := archive.Actions[0]
	archive.Actions = nil
	for i := range 450 {
		a := first
		a.ID = strings.Repeat("x", i+1)
		archive.Actions = append(archive.Actions, a)
	}
	r.Targets = []record.Target{archive}
	if text := Render(r, testBanner); countJobs(text) != 3 || strings.Count(text, "PGM=IDCAMS") != 450 {
		t.Errorf("%d jobs", countJobs(text))
	}
}

// Each HMIGRATE is a separate TSO step with its own return code.
func TestJCLMigrateSteps(t *testing.T) {
	r := fixture.SharingGroup()
	r.Targets = r.Targets[1:]
	for i := range r.Targets[0].Actions {
		a := &r.Targets[0].Actions[i]
		a.Kind, a.Language, a.Command = "archive", "TSO", "HMIGRATE '"+a.Object+"' WAIT"
	}
	text := Render(r, testBanner)
	if got := inStreamData(text); len(got) != 2 || got[0] != " HMIGRATE 'MQP.A1.ARC1.A0000001' WAIT" || strings.Count(text, "EXEC PGM=IKJEFT1A") != 2 ||
		strings.Count(text, "//SYSTSIN  DD *") != 2 || !strings.Contains(text, ",COND=(0,NE)") || strings.Contains(text, "IDCAMS") {
		t.Errorf("%q\n%s", got, text)
	}
	r.Targets[0].Actions[0].Command += "\nDELETE 'A'"
	if got := inStreamData(Render(r, testBanner)); len(got) != 1 {
		t.Errorf("with a two-line command, the in-stream data is %q; want only the other action", got)
	}
}
