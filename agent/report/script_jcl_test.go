package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

// data gives the records of a file of jobs that are neither JCL nor comments.
func data(text string) []string {
	var list []string
	for _, l := range strings.Split(text, "\n") {
		if l != "" && !strings.HasPrefix(l, "//") && !strings.HasPrefix(l, "*") && !strings.HasPrefix(l, " /*") && l != "/*" {
			list = append(list, l)
		}
	}
	return list
}

func jobsOf(text string) int { return strings.Count(text, " JOB (") }

// No record is wider than JCL reads, none is empty, and every step's data ends.
func TestJobsAreWhole(t *testing.T) {
	text := render(t, qsg1(), Options{Format: Script})
	open := false
	for _, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if len(l) > jclWidth || l == "" || l != ascii(l) {
			t.Errorf("%d columns: %q", len(l), l)
		}
		switch {
		case strings.HasSuffix(l, "DD *"):
			if open {
				t.Errorf("data within data: %q", l)
			}
			open = true
		case l == "/*":
			if !open {
				t.Error("an end without data")
			}
			open = false
		case open && strings.HasPrefix(l, "//"):
			t.Errorf("JCL within data: %q", l)
		case !open && !strings.HasPrefix(l, "//"):
			t.Errorf("data outside of a step: %q", l)
		}
	}
	if open {
		t.Error("the last data does not end")
	}
}

// A backup that was accepted is none yet: what relies on it is a job of its own.
func TestWhatWaitsForABackupIsAnotherJob(t *testing.T) {
	r := qsg1()
	r.Targets = r.Targets[:1]
	text := render(t, r, Options{Format: Script})
	if jobsOf(text) != 3 { // APPSTR1; CSQSYSAPPL; the archives of both members
		t.Errorf("%d jobs:\n%s", jobsOf(text), text)
	}
	want := []string{
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "BACKUP CFSTRUCT(CSQSYSAPPL) CMDSCOPE(QMBK) EXCLINT(30)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMA1) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMA1)",
		"COMMAND DDNAME(CMDS) TGTQMGR(QMBK) FAILURE(STOP)", "ARCHIVE LOG CMDSCOPE(QMBK)",
	}
	if got := data(text); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
	if !strings.Contains(text, "NEVER AUTOMATIC: APPSTR1") {
		t.Error("what a person would do is not printed")
	}
}

// Backups of which none waits for another are begun some time apart (trap 7), and one
// that is refused keeps no other back (case 38).
func TestBackupsAreStaggered(t *testing.T) {
	r := qsg1()
	r.Targets = r.Targets[:1]
	actions := r.Targets[0].Actions[:2]
	for i := range actions {
		actions[i].After = nil
	}
	r.Targets[0].Actions = actions
	text := render(t, r, Options{Format: Script})
	var steps []string
	for line := range strings.Lines(text) {
		if name, exec, ok := strings.Cut(line, " EXEC "); ok {
			steps = append(steps, strings.TrimSpace(name)+" "+strings.TrimSpace(exec))
		}
	}
	want := []string{"//S0001 PGM=CSQUTIL,PARM='QMBK'", "//S0002 PGM=BPXBATCH,PARM='SH sleep 120'", "//S0003 PGM=CSQUTIL,PARM='QMBK'"}
	if !slices.Equal(steps, want) || jobsOf(text) != 1 {
		t.Errorf("%d jobs, steps %q", jobsOf(text), steps)
	}
}

func TestJobsOfWhatMustNotBeDone(t *testing.T) {
	for name, change := range map[string]func(*record.Action){
		"an end of data":         func(a *record.Action) { a.Command = "/*" },
		"JCL":                    func(a *record.Action) { a.Command = "//X EXEC PGM=IEFBR14" },
		"two lines":              func(a *record.Action) { a.Command += "\n//X EXEC PGM=IEFBR14" },
		"a second command":       func(a *record.Action) { a.Command += ";RECOVER CFSTRUCT(A)" },
		"a long value":           func(a *record.Action) { a.Command = "ALTER CFSTRUCT(A) DESCR('" + strings.Repeat("x", 64) + "')" },
		"a name that breaks out": func(a *record.Action) { a.QueueManager = "Q',X" },
		"another language":       func(a *record.Action) { a.Language = "CL" },
		"done already":           func(a *record.Action) { a.Outcome = "done" },
	} {
		r := qsg1()
		r.Targets = r.Targets[:1]
		r.Targets[0].Actions = r.Targets[0].Actions[:1]
		change(&r.Targets[0].Actions[0])
		if got := data(render(t, r, Options{Format: Script})); len(got) > 0 {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// A long command goes on in the next line, as MQSC reads it.
func TestLongCommandsAreFolded(t *testing.T) {
	r := qsg1()
	r.Targets = r.Targets[:1]
	a := &r.Targets[0].Actions[0]
	r.Targets[0].Actions = r.Targets[0].Actions[:1]
	a.Command = "ALTER CFSTRUCT(APPSTR1) OFFLD1SZ(32K) OFFLD1TH(60) OFFLD2SZ(4K) OFFLD2TH(70) OFFLD3SZ(0K) OFFLD3TH(80)"
	got := data(render(t, r, Options{Format: Script}))
	if len(got) != 3 || !strings.HasSuffix(got[1], " +") || len(got[1]) > jclWidth || strings.TrimSuffix(got[1], "+")+strings.TrimLeft(got[2], " ") != a.Command {
		t.Errorf("got %q", got)
	}
}

// A job has no more steps than JCL takes.
func TestManyDeletesAreSeveralJobs(t *testing.T) {
	r := qsg1()
	archive := r.Targets[1]
	first := archive.Actions[0]
	archive.Actions = nil
	for i := range 450 {
		a := first
		a.ID = strings.Repeat("x", i+1)
		archive.Actions = append(archive.Actions, a)
	}
	r.Targets = []record.Target{archive}
	if text := render(t, r, Options{Format: Script}); jobsOf(text) != 3 || strings.Count(text, "PGM=IDCAMS") != 450 {
		t.Errorf("%d jobs", jobsOf(text))
	}
}

// What is moved stands in steps of TSO, each with one command and its own code.
func TestMovesAreStepsOfTSO(t *testing.T) {
	r := qsg1()
	r.Targets = r.Targets[1:]
	for i := range r.Targets[0].Actions {
		a := &r.Targets[0].Actions[i]
		a.Kind, a.Language, a.Command = "archive", "TSO", "HMIGRATE '"+a.Object+"' WAIT"
	}
	text := render(t, r, Options{Format: Script})
	if got := data(text); len(got) != 2 || got[0] != " HMIGRATE 'MQP.A1.ARC1.A0000001' WAIT" || strings.Count(text, "EXEC PGM=IKJEFT1A") != 2 ||
		strings.Count(text, "//SYSTSIN  DD *") != 2 || !strings.Contains(text, ",COND=(0,NE)") || strings.Contains(text, "IDCAMS") {
		t.Errorf("%q\n%s", got, text)
	}
	r.Targets[0].Actions[0].Command += "\nDELETE 'A'"
	if got := data(render(t, r, Options{Format: Script})); len(got) != 1 {
		t.Errorf("%q", got)
	}
}
