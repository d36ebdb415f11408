package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// On z/OS a script is a file of batch jobs, written in Job Control Language (JCL). A job
// consists of steps, and each step runs one program: CSQUTIL for MQSC commands, IDCAMS to
// delete data sets, or TSO for commands to the storage manager DFSMShsm. A step's
// commands follow it as "in-stream data", which starts after a "DD *" line and ends at a
// "/*" line.

// jclWidth is the maximum line length. Of the 80 columns of a line, CSQUTIL and IDCAMS
// read 72 and JCL reads 71.
const jclWidth = 71

// maxJobSteps is the number of steps after which a new job is started. JCL allows 255.
const maxJobSteps = 200

// backupPauseSeconds is the wait between two structure backups. A backup continues after
// its command has been accepted (message CSQ9022I), and several backups should not write
// to the log at once.
const backupPauseSeconds = 120

var (
	jclComment    = commentSyntax{"//* ", ""}
	idcamsComment = commentSyntax{" /* ", " */"} // "/*" in column 1 would end the in-stream data
)

// zosQueueManagerPattern matches the name of a z/OS queue manager or queue-sharing group.
var zosQueueManagerPattern = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@]{0,3}$`)

// jobWriter writes the jobs of one plan.
type jobWriter struct {
	script           *scriptWriter
	plan             record.Target
	steps            int          // number of steps in the current job
	dataQueueManager string       // queue manager of the current step while its in-stream data is open; "" once the data has ended
	backups          map[int]bool // indexes of the BACKUP CFSTRUCT actions in the current job
}

// writeJCLInstructions explains how to submit the jobs. In its text, an "image" is one
// running z/OS system, not a media image.
func (wr *scriptWriter) writeJCLInstructions(plan record.Target) {
	wr.writeComment("Submit each job below separately, from its JOB statement on, in this order. Submit a job " +
		"only after the previous one has succeeded and any conditions above its JOB statement are " +
		"met. First adapt the JOB statements and the prefix of the MQ libraries (SET MQHLQ).")
	wr.writeComment("A CSQUTIL step must run on the same image as the queue manager in its PARM. On another image, " +
		"name a local queue manager instead: TGTQMGR and CMDSCOPE determine where the commands run.")
	usesLanguage := func(language mq.Language) bool {
		return slices.ContainsFunc(plan.Actions, func(a record.Action) bool { return a.Language == string(language) })
	}
	if slices.ContainsFunc(plan.Actions, isBackup) {
		wr.writeComment(fmt.Sprintf("Each BACKUP CFSTRUCT is a separate step, so a rejected backup does not block the others. "+
			"The job waits %d seconds between backups because a backup continues after its command ends. "+
			"Increase the wait if backups take longer (CSQE120I to CSQE121I on the console).", backupPauseSeconds))
	}
	if usesLanguage(mq.TSO) {
		wr.writeComment("HMIGRATE makes DFSMShsm migrate one copy of each log. A recovery that needs it recalls it. If a " +
			"data set is not migrated, the step ends with a nonzero code and later steps are skipped.")
	}
	if usesLanguage(mq.IDCAMS) {
		wr.writeComment("Only one copy of each log is deleted; the second copy is left for " +
			"another run. NOPURGE keeps a data set whose retention period has not " +
			"expired; that step ends with code 8 and later steps are skipped.")
	}
}

// jclBlocker returns the reason why an action cannot be written into a job, or "" if it
// can.
func jclBlocker(action record.Action) string {
	language := mq.Language(action.Language)
	if language != mq.MQSC && language != mq.IDCAMS && language != mq.TSO {
		return string(language) + " commands cannot be submitted in a job."
	}
	if !zosQueueManagerPattern.MatchString(action.QueueManager) {
		return fmt.Sprintf("%q is not a valid z/OS queue manager name.", action.QueueManager)
	}
	for _, text := range statements(action) {
		lines := strings.Split(jclStatement(language, text), "\n")
		switch {
		case strings.HasPrefix(text, "/") || strings.HasPrefix(text, "*"):
			return "the command would end the in-stream data or be read as a comment."
		case slices.ContainsFunc(lines, func(l string) bool { return len(l) > jclWidth }):
			return fmt.Sprintf("part of the command is longer than the line limit of %d columns.", jclWidth)
		case len(lines) > 1 && language != mq.MQSC:
			return "the command spans more than one line."
		}
	}
	return ""
}

// jclStatement formats a statement as in-stream data. A long MQSC command is split into
// lines that end in the continuation character +. IDCAMS and TSO statements start in
// column 2.
func jclStatement(language mq.Language, text string) string {
	if language == mq.MQSC {
		return foldAt(text, jclWidth-1)
	}
	return " " + text
}

// writeJobs writes the actions of a plan as job steps. An action that must not be
// submitted is written as comments. If planBlockedReason is not empty, that applies to
// every action.
func (wr *scriptWriter) writeJobs(plan record.Target, planBlockedReason string) {
	w := &jobWriter{script: wr, plan: plan, backups: map[int]bool{}}
	seq := newSequence(plan)
	for n, i := range seq.order() {
		action := plan.Actions[i]
		description := fmt.Sprintf("%d of %d: %s %s: %s", n+1, len(plan.Actions), action.Kind, action.Object, cmp.Or(action.Reason, "no reason given"))
		reason := seq.blocker(i)
		if reason == "" {
			reason = jclBlocker(action)
		}
		if planBlockedReason == "" && reason == "" {
			w.writeAction(seq, i, description)
			seq.setDone(i, true)
			continue
		}
		w.endInStreamData()
		wr.writeComment(description)
		if planBlockedReason == "" {
			wr.writeComment("DO NOT RUN: " + reason)
		}
		seq.setDone(i, outcomeOf(action) == sdk.Done)
		for _, text := range statements(action) {
			if text != "" {
				wr.writeComment(text)
			}
		}
	}
	w.endInStreamData()
}

// writeAction writes action i into a step. Consecutive MQSC commands for one queue
// manager share a step. A backup, a TSO command and an IDCAMS command each get their own.
func (w *jobWriter) writeAction(seq sequence, i int, description string) {
	action := w.plan.Actions[i]
	language := mq.Language(action.Language)
	if awaited := w.awaitedBackups(seq, i); w.steps == 0 || w.steps >= maxJobSteps || len(awaited) > 0 {
		w.beginJob(awaited)
	}
	switch language {
	case mq.MQSC:
		switch {
		case isBackup(action):
			w.endInStreamData()
			if len(w.backups) > 0 {
				w.beginStep(fmt.Sprintf("PGM=BPXBATCH,PARM='SH sleep %d'", backupPauseSeconds), runAlways)
			}
			w.beginCommandStep(action.QueueManager, runAlways)
		case w.dataQueueManager != action.QueueManager:
			w.endInStreamData()
			w.beginCommandStep(action.QueueManager, runAfterSuccess)
		}
	case mq.TSO:
		w.endInStreamData()
		w.beginStep("PGM=IKJEFT1A", runAfterSuccess) // IKJEFT1A ends with the code of a failing command
		w.script.writeLine("//SYSTSPRT DD SYSOUT=*")
		w.script.writeLine("//SYSTSIN  DD *")
		w.dataQueueManager = action.QueueManager
	default: // mq.IDCAMS
		w.endInStreamData()
		w.beginStep("PGM=IDCAMS", runAfterSuccess)
		w.script.writeLine("//SYSPRINT DD SYSOUT=*")
		w.script.writeLine("//SYSIN    DD *")
		w.dataQueueManager = action.QueueManager
	}
	// In-stream data is read by the step's program, so a comment in it needs that
	// program's syntax.
	outer := w.script.syntax
	w.script.syntax = starComment
	if language != mq.MQSC {
		w.script.syntax = idcamsComment
	}
	w.script.writeComment(description)
	w.script.syntax = outer
	for _, text := range statements(action) {
		w.script.writeLine(jclStatement(language, text))
	}
	if isBackup(action) {
		w.backups[i] = true
	}
	if language != mq.MQSC || isBackup(action) {
		w.endInStreamData()
	}
}

// isBackup reports whether an action is a BACKUP CFSTRUCT. The command is asynchronous:
// CSQ9022I means only that it was accepted.
func isBackup(action record.Action) bool {
	return action.Language == string(mq.MQSC) && strings.HasPrefix(strings.ToUpper(action.Command), "BACKUP ")
}

// awaitedBackups returns the backups in the current job that must complete before action
// i. A job cannot wait for a backup, so such an action has to start a new job.
func (w *jobWriter) awaitedBackups(seq sequence, i int) []record.Action {
	var list []record.Action
	dependencies, _ := seq.dependencies(i)
	for _, j := range dependencies {
		if w.backups[j] {
			list = append(list, w.plan.Actions[j])
		}
	}
	return list
}

// beginJob starts a job, preceded by comments on the backups it must wait for.
func (w *jobWriter) beginJob(awaited []record.Action) {
	w.endInStreamData()
	w.script.jobCount++
	w.steps = 0
	clear(w.backups)
	w.script.writeComment(strings.Repeat("=", commentWidth))
	for _, a := range awaited {
		w.script.writeComment(fmt.Sprintf("Submit this job only after the backup of %s on %s has completed: CSQE121I "+
			"appears on its console, or DISPLAY CFSTATUS(*) TYPE(BACKUP) shows a new "+
			"BKUPSRBA and BKUPERBA. CSQ9022I does not mean that the backup is complete.", a.Object, a.QueueManager))
	}
	w.script.writeLine(fmt.Sprintf("//MQHK%04d JOB (ACCOUNT),'MQHK',CLASS=A,MSGCLASS=X", w.script.jobCount%10000))
	w.script.writeLine("// SET MQHLQ=MQ.HLQ")
}

// stepCondition determines whether a step after the first one runs.
type stepCondition bool

const (
	runAlways       stepCondition = false // regardless of earlier return codes
	runAfterSuccess stepCondition = true  // only if all earlier steps ended with code 0
)

// beginStep writes the EXEC statement that starts a step.
func (w *jobWriter) beginStep(program string, when stepCondition) {
	w.steps++
	if w.steps > 1 && when == runAfterSuccess {
		program += ",COND=(0,NE)" // skip the step if an earlier return code is not 0
	}
	w.script.writeLine(fmt.Sprintf("//S%04d    EXEC %s", w.steps, program))
}

// beginCommandStep starts a CSQUTIL step. FAILURE(STOP) ends it with code 8 at the first
// failing command.
func (w *jobWriter) beginCommandStep(queueManager string, when stepCondition) {
	w.beginStep("PGM=CSQUTIL,PARM='"+queueManager+"'", when)
	w.script.writeLine("//STEPLIB  DD DISP=SHR,DSN=&MQHLQ..SCSQANLE")
	w.script.writeLine("//         DD DISP=SHR,DSN=&MQHLQ..SCSQAUTH")
	w.script.writeLine("//SYSPRINT DD SYSOUT=*")
	w.script.writeLine("//SYSIN    DD *")
	w.script.writeLine("COMMAND DDNAME(CMDS) TGTQMGR(" + queueManager + ") FAILURE(STOP)")
	w.script.writeLine("/*")
	w.script.writeLine("//CMDS     DD *")
	w.dataQueueManager = queueManager
}

// endInStreamData ends the in-stream data of the current step, if any is open.
func (w *jobWriter) endInStreamData() {
	if w.dataQueueManager != "" {
		w.script.writeLine("/*")
		w.dataQueueManager = ""
	}
}

// writeManualRecovery writes a comment for each RECOVER CFSTRUCT command that the plan
// recommends in [sdk.AttributeRecoverCommand], with its estimated cost. mqhk never
// runs this command itself.
func (wr *scriptWriter) writeManualRecovery(plan record.Target) {
	for _, o := range plan.Objects {
		text, ok := o.Attributes[sdk.AttributeRecoverCommand]
		if !ok {
			continue
		}
		cost := ""
		if minutes := o.Attributes[sdk.AttributeRecoveryMinutes]; minutes != "" {
			cost = fmt.Sprintf(" It would read %s of log, about %s minutes.", cmp.Or(o.Attributes[sdk.AttributeLogToRead], "an unknown amount"), minutes)
		}
		wr.writeComment(fmt.Sprintf("MANUAL ONLY, NEVER AUTOMATIC: %s: %s discards its nonpersistent messages.%s", o.Name, text, cost))
	}
}
