package ibmi

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file implements the commands of CL, the control language of IBM i, for jobs
// (processes) and for exit programs (hooks). Words such as *SAME are predefined parameter
// values. A command reports success with c.complete, and fails with an error built by
// newCommandError or os400.Escape. Package msgtable has the texts for their message IDs.

// jobCommands returns the commands that change and end jobs, and that register exit
// programs. The system calls the exit programs before it deletes a journal receiver (a
// log file), and each of them can veto the deletion; see [ExitPrograms].
func jobCommands() []command {
	exitPointParam := parameter{keyword: "EXITPNT", kind: kindText, maxLength: 20, required: true}
	formatParam := parameter{keyword: "FORMAT", kind: kindText, maxLength: 8, required: true}
	return []command{
		{name: "CHGJOB", maxPositional: 1, run: changeJob, params: []parameter{
			choiceParam("JOB", "*"), {keyword: "INQMSGRPY", kind: kindSpecial, specials: []string{"*SAME", "*RQD", "*DFT", "*SYSRPYL"}, defaultValue: "*SAME"},
		}},
		{name: "ENDJOB", maxPositional: 2, run: endJob, params: append([]parameter{
			{keyword: "JOB", kind: kindText, maxLength: 28, required: true}, choiceParam("OPTION", "*CNTRLD", "*IMMED"),
		}, ignoredParams("DELAY", "SPLFILE", "LOGLMT", "ADLINTJOBS")...)},
		{name: "ADDEXITPGM", maxPositional: 4, run: addExit, params: append([]parameter{
			exitPointParam, formatParam, exitNumberParam("*LOW", "*HIGH"), {keyword: "PGM", kind: kindObject, required: true},
		}, ignoredParams("TEXT", "PGMDTA", "THDSAFE", "MLTTHDACN", "REPLACE")...)},
		{
			name: "RMVEXITPGM", maxPositional: 3, run: removeExit,
			params: []parameter{exitPointParam, formatParam, exitNumberParam()},
		},
	}
}

// exitNumberParam returns the parameter PGMNBR, the number of an exit program. It accepts
// a positive number or one of specials.
func exitNumberParam(specials ...string) parameter {
	return parameter{keyword: "PGMNBR", kind: kindNumber, minNumber: 1, maxNumber: 1<<31 - 1, specials: specials, required: true}
}

// changeJob implements CHGJOB. Its parameter INQMSGRPY sets how the job handles
// inquiries, which are messages that need a reply.
func changeJob(_ context.Context, c *call) error {
	if reply := c.args.text("INQMSGRPY"); reply != "*SAME" {
		c.job.Inquiries = os400.InquiryReply(reply)
	}
	c.complete("CPC1126", c.job.Name)
	return nil
}

// endJob implements ENDJOB. Between commands, the only jobs that exist are those that
// wait for a reply or hold a lock. A job is named NUMBER/USER/NAME; the JOB parameter may
// omit the number and the user.
func endJob(_ context.Context, c *call) error {
	name := c.args.text("JOB")
	for _, job := range c.activeJobs() {
		if job != name && !strings.HasSuffix(job, "/"+name) {
			continue
		}
		if err := c.sys.EndJob(job); err != nil {
			return err
		}
		c.complete("CPC1125", job)
		return nil
	}
	return newCommandError("CPF1321", os400.ID{Name: name}, name) // job not found
}

// activeJobs returns the names of the jobs that wait for a reply or lock a receiver.
func (c *call) activeJobs() []string {
	var names []string
	for _, w := range c.sys.WaitingJobs() {
		names = append(names, w.Job.Name)
	}
	for _, r := range c.machine.allReceivers() {
		names = append(names, r.LockedBy...)
	}
	return names
}

// An exit point is an event for which exit programs can be registered. Only "delete
// journal receiver" is supported. exitFormat names the layout of the data that the
// programs receive.
const (
	exitPoint  = "QIBM_QJO_DLT_JRNRCV"
	exitFormat = "DRCV0100"
)

// checkExitPoint rejects unsupported exit points.
func (c *call) checkExitPoint() error {
	if c.args.has("EXITPNT", exitPoint) && c.args.has("FORMAT", exitFormat) {
		return nil
	}
	name := c.args.text("EXITPNT") + " " + c.args.text("FORMAT")
	return os400.Escape("CPF9801", os400.ID{Library: systemLib, Name: name}, "EXITPNT") // not found
}

// addExit implements ADDEXITPGM. It ignores the program number PGMNBR: programs are
// numbered and called in the order in which they were added.
func addExit(_ context.Context, c *call) error {
	if err := c.checkExitPoint(); err != nil {
		return err
	}
	program := c.args.object("PGM", defaultLib).String()
	if err := c.sys.AddExit(program); err != nil {
		return err
	}
	c.complete("CPC3CD1", program)
	return nil
}

// removeExit implements RMVEXITPGM. PGMNBR counts from 1.
func removeExit(_ context.Context, c *call) error {
	if err := c.checkExitPoint(); err != nil {
		return err
	}
	programs := slices.Clone(c.sys.Exits())
	n := c.args.number("PGMNBR")
	if n > int64(len(programs)) {
		return newCommandError("CPF3CDB", os400.ID{Name: exitPoint}, strconv.FormatInt(n, 10)) // no such exit program
	}
	if err := c.sys.RemoveExit(programs[n-1]); err != nil {
		return err
	}
	c.complete("CPC3CD2", programs[n-1])
	return nil
}
