package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// On z/OS a script is a file of jobs: MQSC is the input of CSQUTIL COMMAND, the
// statements of IDCAMS are its own, and commands of DFSMShsm are given under TSO.
// Records have 80 columns, of which CSQUTIL and IDCAMS read 72 and JCL 71; no line here
// is longer than jclWidth.
const jclWidth = 71

// mostSteps is how many steps a job gets: JCL takes 255.
const mostSteps = 200

// pause is how many seconds a job waits between two backups: they run on behind
// CSQ9022I, and are not to be written all at once (trap 7).
const pause = 120

var (
	jclComment    = syntax{"//* ", ""}
	idcamsComment = syntax{" /* ", " */"} // in column 1 it would end the data
)

// zosManager is the name of a queue manager or a group on z/OS.
var zosManager = regexp.MustCompile(`^[A-Z$#@][A-Z0-9$#@]{0,3}$`)

// jobWriter writes the jobs of one plan.
type jobWriter struct {
	s      *scriptWriter
	plan   record.Target
	steps  int
	open   string       // the queue manager whose commands the open step holds
	backed map[int]bool // BACKUP CFSTRUCT that the open job holds
}

// jclNotes say how the jobs are to be submitted.
func (s *scriptWriter) jclNotes(plan record.Target) {
	s.comment("Each job below is submitted on its own, from its JOB statement on, in this order, and the next only when the one before has ended well and what it says before its JOB statement is so. Before the first: adapt the JOB statements and the prefix of the MQ libraries (SET MQHLQ).")
	s.comment("A step of CSQUTIL runs where the queue manager in its PARM runs. On another image name one that runs there: TGTQMGR and CMDSCOPE say who carries the commands out.")
	speaks := func(language mq.Language) bool {
		return slices.ContainsFunc(plan.Actions, func(a record.Action) bool { return a.Language == string(language) })
	}
	if slices.ContainsFunc(plan.Actions, isBackup) {
		s.comment(fmt.Sprintf("Each BACKUP CFSTRUCT is a step of its own, and one that is refused keeps no other back. Between two of them the job waits for %d seconds, since a backup goes on when its command has ended: have it wait longer where an image takes longer (CSQE120I to CSQE121I on the console).", pause))
	}
	if speaks(mq.TSO) {
		s.comment("HMIGRATE has DFSMShsm move one copy of each log to where it migrates data sets to. A recovery that wanted it would have it recalled. A data set that it does not move ends the step with its code, and those after it are left out.")
	}
	if speaks(mq.IDCAMS) {
		s.comment("The deletes are of one copy of each log and of no other: the second copy is for another run. NOPURGE leaves a data set whose retention has not ended; that step ends with 8, and those after it are left out.")
	}
}

// jclObjection says why an action can't stand in a job; empty when it can.
func jclObjection(action record.Action) string {
	language := mq.Language(action.Language)
	if language != mq.MQSC && language != mq.IDCAMS && language != mq.TSO {
		return "statements in " + string(language) + " are not submitted in a job."
	}
	if !zosManager.MatchString(action.QueueManager) {
		return fmt.Sprintf("%q is no name of a queue manager on z/OS.", action.QueueManager)
	}
	for _, text := range statements(action) {
		lines := strings.Split(jclStatement(language, text), "\n")
		switch {
		case strings.HasPrefix(text, "/") || strings.HasPrefix(text, "*"):
			return "its statement would end the data of the job, or be a comment."
		case slices.ContainsFunc(lines, func(l string) bool { return len(l) > jclWidth }):
			return fmt.Sprintf("its statement has a part that is longer than the %d columns of a line.", jclWidth)
		case len(lines) > 1 && language != mq.MQSC:
			return "its statement takes more than one line."
		}
	}
	return ""
}

// jclStatement gives a statement as a job holds it: MQSC goes on behind a + with
// the first character of the next line that is no blank; IDCAMS, and TSO that may be
// read alike, begin in column 2.
func jclStatement(language mq.Language, text string) string {
	if language == mq.MQSC {
		return foldAt(text, jclWidth-1)
	}
	return " " + text
}

// jobs writes the actions of a plan, as data of jobs or as comments.
func (s *scriptWriter) jobs(plan record.Target, forbidden string) {
	w := &jobWriter{s: s, plan: plan, backed: map[int]bool{}}
	all := newSequence(plan)
	for n, i := range all.order() {
		action := plan.Actions[i]
		says := fmt.Sprintf("%d of %d: %s %s: %s", n+1, len(plan.Actions), action.Kind, action.Object, cmp.Or(action.Reason, "no reason given"))
		objection := cmp.Or(all.objection(i), jclObjection(action))
		if forbidden == "" && objection == "" {
			w.submit(all, i, says)
			all.settle(i, true)
			continue
		}
		w.close()
		s.comment(says)
		if forbidden == "" {
			s.comment("NOT TO BE SUBMITTED: " + objection)
		}
		all.settle(i, outcome(action) == plugins.Done)
		for _, text := range statements(action) {
			if text != "" {
				s.comment(text)
			}
		}
	}
	w.close()
}

// submit writes one action into a step: commands of one queue manager share it.
func (w *jobWriter) submit(all sequence, i int, says string) {
	action := w.plan.Actions[i]
	language := mq.Language(action.Language)
	if before := w.awaited(all, i); w.steps == 0 || w.steps >= mostSteps || len(before) > 0 {
		w.job(before)
	}
	switch language {
	case mq.MQSC:
		switch {
		case isBackup(action):
			w.close()
			if len(w.backed) > 0 {
				w.step(fmt.Sprintf("PGM=BPXBATCH,PARM='SH sleep %d'", pause), inAnyCase)
			}
			w.command(action.QueueManager, inAnyCase)
		case w.open != action.QueueManager:
			w.close()
			w.command(action.QueueManager, afterSuccess)
		}
	case mq.TSO:
		w.close()
		w.step("PGM=IKJEFT1A", afterSuccess) // which ends with the code of a command that fails
		w.s.line("//SYSTSPRT DD SYSOUT=*")
		w.s.line("//SYSTSIN  DD *")
		w.open = action.QueueManager
	default:
		w.close()
		w.step("PGM=IDCAMS", afterSuccess)
		w.s.line("//SYSPRINT DD SYSOUT=*")
		w.s.line("//SYSIN    DD *")
		w.open = action.QueueManager
	}
	outer := w.s.syntax
	w.s.syntax = starComment
	if language != mq.MQSC {
		w.s.syntax = idcamsComment
	}
	w.s.comment(says)
	w.s.syntax = outer
	for _, text := range statements(action) {
		w.s.line(jclStatement(language, text))
	}
	if isBackup(action) {
		w.backed[i] = true
	}
	if language != mq.MQSC || isBackup(action) {
		w.close()
	}
}

// isBackup tells whether an action only begins something: CSQ9022I for a BACKUP
// CFSTRUCT says that it was accepted.
func isBackup(action record.Action) bool {
	return action.Language == string(mq.MQSC) && strings.HasPrefix(strings.ToUpper(action.Command), "BACKUP ")
}

// awaited gives the backups of the open job that have to be over before action i.
func (w *jobWriter) awaited(all sequence, i int) []record.Action {
	var list []record.Action
	before, _ := all.requires(i)
	for _, j := range before {
		if w.backed[j] {
			list = append(list, w.plan.Actions[j])
		}
	}
	return list
}

// job begins a job, and says what has to be so before it is submitted.
func (w *jobWriter) job(awaited []record.Action) {
	w.close()
	w.s.jobCount++
	w.steps = 0
	clear(w.backed)
	w.s.comment(strings.Repeat("=", commentWidth))
	for _, a := range awaited {
		w.s.comment(fmt.Sprintf("Submit this job only when the backup of %s on %s is over: CSQE121I on its console, or DISPLAY CFSTATUS(*) TYPE(BACKUP) with another BKUPSRBA and BKUPERBA than before. That the command ended (CSQ9022I) says nothing of it.", a.Object, a.QueueManager))
	}
	w.s.line(fmt.Sprintf("//MQHK%04d JOB (ACCOUNT),'MQHK',CLASS=A,MSGCLASS=X", w.s.jobCount%10000))
	w.s.line("// SET MQHLQ=MQ.HLQ")
}

// condition says when a step is run that is not the first.
type condition bool

const (
	inAnyCase    condition = false // whatever code those before it ended with
	afterSuccess condition = true  // none of them ended with another code than 0
)

// step begins a step.
func (w *jobWriter) step(program string, when condition) {
	w.steps++
	if w.steps > 1 && when == afterSuccess {
		program += ",COND=(0,NE)"
	}
	w.s.line(fmt.Sprintf("//S%04d    EXEC %s", w.steps, program))
}

// command begins a step of CSQUTIL. FAILURE(STOP) ends it at the first command
// that fails, with code 8.
func (w *jobWriter) command(queueManager string, when condition) {
	w.step("PGM=CSQUTIL,PARM='"+queueManager+"'", when)
	w.s.line("//STEPLIB  DD DISP=SHR,DSN=&MQHLQ..SCSQANLE")
	w.s.line("//         DD DISP=SHR,DSN=&MQHLQ..SCSQAUTH")
	w.s.line("//SYSPRINT DD SYSOUT=*")
	w.s.line("//SYSIN    DD *")
	w.s.line("COMMAND DDNAME(CMDS) TGTQMGR(" + queueManager + ") FAILURE(STOP)")
	w.s.line("/*")
	w.s.line("//CMDS     DD *")
	w.open = queueManager
}

// close ends the data of the open step.
func (w *jobWriter) close() {
	if w.open != "" {
		w.s.line("/*")
		w.open = ""
	}
}

// byHand prints what is never automatic, with what it would cost.
func (s *scriptWriter) byHand(plan record.Target) {
	for _, o := range plan.Objects {
		text, ok := o.Facts["recover_now"]
		if !ok || !strings.Contains(text, "RECOVER CFSTRUCT(") {
			continue
		}
		cost := ""
		if minutes := o.Facts["minutes"]; minutes != "" {
			cost = fmt.Sprintf(" It would read %s of log, about %s minutes.", cmp.Or(o.Facts["log_to_read"], "an unknown amount"), minutes)
		}
		s.comment(fmt.Sprintf("FOR A PERSON, NEVER AUTOMATIC: %s: %s.%s", o.Name, strings.TrimSuffix(text, "."), cost))
	}
}
