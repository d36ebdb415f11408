// Package script renders a plan as commands for an operator to review and submit: CL
// (control language) on IBM i, a shell or PowerShell script on Multiplatforms, and JCL
// (batch jobs) on z/OS.
//
// Many installations give mqhk no authority to make changes and rely on these scripts
// instead. Any command that mqhk itself would refuse to run is therefore commented out.
// Functions whose names end in "blocker" return the reason for commenting out a command,
// or "" if it may be submitted.
package script

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Render returns the script for all plans in rec, with the reason for each command as a
// comment. banner states whether the run changed anything; it is the first and last
// comment.
func Render(rec record.Record, banner string) string {
	rec.Targets = withFileCommands(rec.Targets)
	if rec.DryRun && len(rec.Targets) > 0 {
		banner += " Submitting this script will make changes."
	}
	wr := &writer{syntax: commentSyntaxFor("")}
	if len(rec.Targets) > 0 {
		wr.setDialect(rec.Targets[0])
	}
	if wr.isShell && !wr.isPowerShell {
		wr.writeLine("#!/bin/sh")
	}
	wr.writeComment(banner)
	wr.writeComment("mqhk: planned commands, for an operator to review and submit.")
	if len(rec.Targets) == 0 {
		wr.writeComment("No targets: no policy task matched a target, so there is nothing to submit.")
	}
	if len(rec.Targets) > 1 {
		wr.writeComment(fmt.Sprintf("This file has %d parts, one per plan. Each starts with a line of = signs, uses the "+
			"comment syntax of its own language, and must be submitted on its own system.", len(rec.Targets)))
	}
	for _, g := range summary.GroupTargets(rec.Targets) {
		for _, plan := range g.Plans {
			wr.writePlan(plan, planBlocker(g, plan))
		}
	}
	wr.writeBlankLine()
	wr.writeComment(banner)
	return wr.out.String()
}

// planBlocker returns the reason why none of the plan's commands may be submitted, or "".
func planBlocker(g summary.Group, plan record.Target) string {
	switch {
	case plan.Error != "":
		return "The task failed: " + plan.Error
	case plan.IsBlocked() && !isRemedial(plan):
		return "Findings block deletion on this target. All commands below are commented out."
	case g.HasAlternatives():
		return "Several policies were planned for this target. Their plans are mutually exclusive, so " +
			"all commands are commented out. Generate the script again for a single policy."
	default:
		return ""
	}
}

// isRemedial reports whether a plan only runs commands and deletes no log: its task does
// not manage a log, and all its actions are commands whose outcome is "planned". Critical
// findings do not block such a plan, because its commands resolve them, for example by
// taking the first backup of a structure. A plan with a command that the agent refused
// (outcome "skipped") is not remedial.
func isRemedial(plan record.Target) bool {
	return plan.HasNoLog() && !slices.ContainsFunc(plan.Actions, func(a record.Action) bool {
		return a.Kind != sdk.KindCommand || summary.Outcome(a) != sdk.Planned
	})
}

// planLanguage returns the language of the plan's first command, or the platform's
// default.
func planLanguage(plan record.Target) mq.Language {
	for _, action := range plan.Actions {
		if action.Command != "" && action.Language != "" {
			return mq.Language(action.Language)
		}
	}
	if mq.Platform(plan.Platform) == mq.IBMi {
		return mq.CL
	}
	return mq.MQSC
}

// setDialect selects the kind of script for the plan's platform: a shell script on
// Multiplatforms, JCL on z/OS, and otherwise the language of the commands.
func (wr *writer) setDialect(plan record.Target) {
	wr.syntax = commentSyntaxFor(planLanguage(plan))
	wr.isShell = false
	wr.isPowerShell = false
	wr.isJCL = false
	switch mq.Platform(plan.Platform) {
	case mq.Multiplatforms:
		wr.syntax = hashComment
		wr.isShell = true
		wr.isPowerShell = plan.Windows
	case mq.ZOS:
		wr.syntax = jclComment
		wr.isJCL = true
	}
}

// writePlan writes one plan. If planBlockedReason is not empty, all commands are
// commented out.
func (wr *writer) writePlan(plan record.Target, planBlockedReason string) {
	wr.setDialect(plan)
	wr.writeBlankLine()
	wr.writeComment(strings.Repeat("=", commentWidth))
	wr.writeComment(fmt.Sprintf("Target %s (%s), policy %s, task %s, strategy %s.", plan.Name, plan.Platform, plan.Policy, plan.Task, cmp.Or(plan.Strategy, "(none)")))
	wr.writeComment("Observed " + summary.ObservedAt(plan) + ".")
	if !plan.HasNoLog() {
		for _, point := range summary.RecoveryPoints(plan) {
			wr.writeComment(describePoint(point))
		}
	}
	if planBlockedReason != "" {
		wr.writeComment("DO NOT SUBMIT. " + planBlockedReason)
	}
	for _, f := range plan.Findings {
		if f.Severity >= finding.Warning {
			wr.writeComment(fmt.Sprintf("%s %s: %s", strings.ToUpper(f.Severity.String()), f.Code, f.Message))
		}
	}
	for _, query := range plan.Unanswered {
		wr.writeComment("MISSING DATA: " + query)
	}
	if wr.isJCL {
		wr.writeManualRecovery(plan)
	}
	if len(plan.Actions) == 0 {
		wr.writeComment("Nothing to do: the plan has no actions.")
		return
	}
	wr.writeInstructions(plan)
	if wr.isJCL {
		wr.writeJobs(plan, planBlockedReason)
		return
	}
	if wr.isShell && planBlockedReason == "" {
		wr.writePrologue(plan)
	}
	wr.writeActions(plan, planBlockedReason)
}

func describePoint(p summary.NamedPoint) string {
	if p.Point == nil {
		return fmt.Sprintf("Recovery point, %s: unknown.", p.Name)
	}
	return fmt.Sprintf("Recovery point, %s: %s, entry %s, source %s.", p.Name,
		cmp.Or(p.Point.Segment, "segment unspecified"), cmp.Or(p.Point.Position, "unspecified"), cmp.Or(p.Point.Source, "unspecified"))
}

// writeInstructions explains how to submit the commands.
func (wr *writer) writeInstructions(plan record.Target) {
	wr.writeComment("Submit the commands one at a time, in this order (oldest first). Stop " +
		"at the first failure: later commands depend on earlier ones.")
	switch {
	case wr.isShell:
		wr.writeShellInstructions(plan)
	case wr.isJCL:
		wr.writeJCLInstructions(plan)
	}
	if mq.Platform(plan.Platform) != mq.IBMi {
		return
	}
	// DLTJRNRCV deletes a journal receiver. AMQJRNINF is the object in which MQ names the
	// oldest receiver that it needs.
	for _, action := range plan.Actions {
		if strings.HasPrefix(action.Command, "DLTJRNRCV") {
			wr.writeComment("First check that AMQJRNINF has not moved back since it was observed. In a CL " +
				"program, do not use MONMSG, so that it ends at the first failure. If a delete " +
				"sends inquiry CPA7025 (never fully saved; a batch job sends it to QSYSOPR), " +
				"reply C, save the receiver, and resume from that command.")
			break
		}
	}
	for _, action := range plan.Actions {
		if action.Kind == sdk.KindArchive {
			wr.writeComment("mqhk knows about manual copies only if a STORE response lists them. " +
				"Otherwise the next plan reports those receivers as lost.")
			return
		}
	}
}

// writeActions writes the reason and the commands of each action, in dependency order.
// The commands of a blocked action are commented out, with an explanation. So are those
// of the actions that depend on it; see [sequence].
func (wr *writer) writeActions(plan record.Target, planBlockedReason string) {
	seq := newSequence(plan)
	for written, actionIndex := range seq.order() {
		action := plan.Actions[actionIndex]
		language := cmp.Or(mq.Language(action.Language), planLanguage(plan))
		if action.Command != "" && !wr.isShell && wr.syntax != commentSyntaxFor(language) {
			wr.syntax = commentSyntaxFor(language)
			wr.writeBlankLine()
			wr.writeComment(fmt.Sprintf("The following commands are %s, for %s.", language, action.QueueManager))
		}
		wr.writeBlankLine()
		wr.writeComment(fmt.Sprintf("%d of %d: %s %s: %s", written+1, len(plan.Actions), action.Kind, action.Object, cmp.Or(action.Reason, "no reason given")))
		blockedReason := seq.blocker(actionIndex)
		if blockedReason == "" && wr.isShell {
			blockedReason = shellBlocker(action)
		}
		if blockedReason == "" && wr.isPowerShell {
			blockedReason = powerShellBlocker(action)
		}
		switch {
		case planBlockedReason == "" && blockedReason == "":
			wr.writeStatements(language, action)
			seq.setDone(actionIndex, true)
			continue
		case planBlockedReason == "":
			wr.writeComment("DO NOT RUN: " + blockedReason)
		}
		// The commands are commented out, so the action is done only if mqhk has already
		// run it.
		seq.setDone(actionIndex, summary.Outcome(action) == sdk.Done)
		for _, text := range statements(action) {
			if text != "" {
				wr.writeComment(text)
			}
		}
	}
}

// commentSyntax holds the delimiters of a one-line comment.
type commentSyntax struct{ open, close string }

var (
	blockComment = commentSyntax{"/* ", " */"} // CL and IDCAMS
	starComment  = commentSyntax{"* ", ""}     // MQSC
	hashComment  = commentSyntax{"# ", ""}     // shells
)

func commentSyntaxFor(language mq.Language) commentSyntax {
	switch language {
	case mq.CL, mq.IDCAMS:
		return blockComment
	case mq.MQSC:
		return starComment
	default:
		return hashComment
	}
}

// commentWidth is the maximum length of a comment line without its delimiters. It makes
// the line fit an IBM i source file member or a line of JCL.
const commentWidth = 66

// writer builds a script from comments and commands.
type writer struct {
	jobCount     int // jobs in the whole file, for unique job names
	out          strings.Builder
	syntax       commentSyntax
	isShell      bool
	isPowerShell bool // only with isShell
	isJCL        bool
}

func (wr *writer) writeLine(text string) { wr.out.WriteString(text + "\n") }

// writeBlankLine writes an empty line. In JCL it writes an empty comment instead, because
// an empty line would be read as data for the previous job.
func (wr *writer) writeBlankLine() {
	if wr.isJCL {
		wr.writeLine("//*")
		return
	}
	wr.out.WriteByte('\n')
}

// writeComment writes text as wrapped comment lines. The text cannot escape from the
// comment: line breaks, comment delimiters and continuation characters are neutralized.
func (wr *writer) writeComment(text string) {
	for _, l := range strings.Split(plaintext.Wrap(plaintext.ASCII(text), commentWidth), "\n") {
		wr.out.WriteString(wr.syntax.open + sanitizeComment(l) + wr.syntax.close + "\n")
	}
}

// sanitizeComment breaks up comment delimiters and keeps the line from ending in a
// continuation character. MQSC joins the next line to one that ends in + or -.
func sanitizeComment(l string) string {
	l = strings.ReplaceAll(l, "*/", "* /")
	l = strings.ReplaceAll(l, "/*", "/ *")
	if strings.HasSuffix(l, "+") || strings.HasSuffix(l, "-") || strings.HasSuffix(l, `\`) {
		l += " ."
	}
	return l
}

// writeStatements writes the statements of an action in the syntax of the current script.
func (wr *writer) writeStatements(language mq.Language, action record.Action) {
	if wr.isPowerShell {
		wr.writePowerShellStatements(language, action)
		return
	}
	if wr.isShell {
		wr.writeShellStatements(language, action)
		return
	}
	for _, text := range statements(action) {
		wr.writeStatement(language, text)
	}
}

// writeStatement writes a statement that has passed [statementBlocker].
func (wr *writer) writeStatement(language mq.Language, text string) {
	if language == mq.CL {
		text = foldCL(text)
	}
	wr.out.WriteString(text + "\n")
}
