package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ErrNoScript means that no target of a dry run has a script.
var ErrNoScript = errors.New("--format script is only for IBM i and z/OS")

// insteadOfScript tells an operator how to make changes on Multiplatforms.
const insteadOfScript = "use mqhk run --apply, or save a plan for review with mqhk plan -o FILE and apply it with mqhk run --plan FILE --apply"

// hasScript reports whether a plan can be written as a script. On Multiplatforms, mqhk itself
// can run on the host, where it checks each extent again before it deletes it.
func hasScript(plan record.Target) bool { return mq.Platform(plan.Platform) != mq.Multiplatforms }

// splitByScript returns the plans that have a script, and the names of the other targets.
func splitByScript(plans []record.Target) (included []record.Target, omitted []string) {
	for _, plan := range plans {
		if hasScript(plan) {
			included = append(included, plan)
		} else if !slices.Contains(omitted, plan.Name) {
			omitted = append(omitted, plan.Name)
		}
	}
	return included, omitted
}

// checkHasScript returns [ErrNoScript] if the script of a dry run would omit all targets. An
// apply is not refused, because its changes are made and the script's banner must report them.
func checkHasScript(rec record.Record) error {
	included, omitted := splitByScript(rec.Targets)
	if !rec.DryRun || len(included) > 0 || len(omitted) == 0 {
		return nil
	}
	return fmt.Errorf("%w; for %s (multiplatforms), %s", ErrNoScript, plaintext.Escape(abbreviateList(omitted)), insteadOfScript)
}

// renderScript returns the plans in rec as commands for an operator to review and submit: CL
// (control language) on IBM i, and JCL (batch jobs) on z/OS. The reason for each command is a
// comment. banner states whether the run changed anything; it is the first and last comment.
//
// Many installations give mqhk no authority to make changes and rely on these scripts
// instead. Any command that mqhk itself would refuse to run is therefore commented out.
// Functions whose names end in "blocker" return the reason for commenting out a command,
// or "" if it may be submitted.
func renderScript(rec record.Record, banner string) string {
	plans, omitted := splitByScript(rec.Targets)
	wr := &scriptWriter{syntax: hashComment}
	if len(plans) > 0 {
		wr.syntax = planSyntax(plans[0])
		if rec.DryRun {
			banner += " Submitting this script will make changes."
		}
	}
	wr.writeComment(banner)
	wr.writeComment("mqhk: planned commands, for an operator to review and submit.")
	if len(rec.Targets) == 0 {
		wr.writeComment("No targets: no policy task matched a target, so there is nothing to submit.")
	}
	for _, text := range newOverview(rec, Invocation{}).announcements() {
		wr.writeComment(text)
	}
	if len(omitted) > 0 {
		wr.writeComment(fmt.Sprintf("NOT INCLUDED: %s. There is no script for Multiplatforms; %s.", strings.Join(omitted, ", "), insteadOfScript))
	}
	if len(plans) > 1 {
		wr.writeComment(fmt.Sprintf("This file has %d parts, one per plan. Each starts with a line of = signs, uses the "+
			"comment syntax of its own language, and must be submitted on its own system.", len(plans)))
	}
	for _, g := range groupPlans(plans) {
		for _, plan := range g.Plans {
			wr.writePlan(plan, planBlocker(g, plan))
		}
	}
	wr.writeBlankLine()
	wr.writeComment(banner)
	return wr.out.String()
}

// planBlocker returns the reason why none of the plan's commands may be submitted, or "".
func planBlocker(g planGroup, plan record.Target) string {
	switch {
	case plan.Error != "":
		return "The task failed: " + plan.Error
	case finding.Has(plan.Findings, finding.WindowMissing):
		return "No policy sets recovery_window for this target, so backups may need its log. All commands below are commented out."
	case plan.IsBlocked() && slices.ContainsFunc(plan.Findings, finding.Finding.BlocksAllLog) && !isRemedial(plan):
		return "Findings block deletion on this target. All commands below are commented out."
	case g.hasAlternatives():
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
		return a.Kind != sdk.KindCommand || outcomeOf(a) != sdk.Planned
	})
}

// planLanguage returns the language of the first command of a plan for IBM i, or else CL.
func planLanguage(plan record.Target) mq.Language {
	for _, action := range plan.Actions {
		if action.Command != "" && action.Language != "" {
			return mq.Language(action.Language)
		}
	}
	return mq.CL
}

// planSyntax returns the comment syntax with which the script of a plan starts.
func planSyntax(plan record.Target) commentSyntax {
	if mq.Platform(plan.Platform) == mq.ZOS {
		return jclComment
	}
	return commentSyntaxFor(planLanguage(plan))
}

// writePlan writes one plan. If planBlockedReason is not empty, all commands are
// commented out.
func (wr *scriptWriter) writePlan(plan record.Target, planBlockedReason string) {
	isZOS := mq.Platform(plan.Platform) == mq.ZOS
	if !isZOS {
		plan.Actions = withFileCommands(plan.Actions)
	}
	wr.syntax = planSyntax(plan)
	wr.writeBlankLine()
	wr.writeComment(strings.Repeat("=", commentWidth))
	wr.writeComment(fmt.Sprintf("Target %s (%s), policy %s, task %s, strategy %s.",
		plan.Name, plan.Platform, plan.Policy, plan.Task, cmp.Or(plan.Strategy, "(none)")))
	wr.writeComment("Observed " + observedAt(plan) + ".")
	if !plan.HasNoLog() {
		for _, point := range recoveryPoints(plan) {
			wr.writeComment(describePoint(point))
		}
	}
	if planBlockedReason != "" {
		wr.writeComment("DO NOT SUBMIT. " + planBlockedReason)
	}
	for _, f := range plan.Findings {
		if f.Severity >= finding.Warning || f.Code == finding.OtherPolicyKeeps { // that explains a short script
			wr.writeComment(fmt.Sprintf("%s %s: %s", strings.ToUpper(f.Severity.String()), f.Code, f.Message))
		}
	}
	for _, query := range plan.Unanswered {
		wr.writeComment("MISSING DATA: " + query)
	}
	wr.writeMarks(plan)
	if isZOS {
		wr.writeManualRecovery(plan)
	}
	if len(plan.Actions) == 0 {
		wr.writeComment("Nothing to do: the plan has no actions.")
		return
	}
	wr.writeComment("Submit the commands one at a time, in this order (oldest first). Stop " +
		"at the first failure: later commands depend on earlier ones.")
	if isZOS {
		wr.writeJCLInstructions(plan)
		wr.writeJobs(plan, planBlockedReason)
		return
	}
	wr.writeCLInstructions(plan)
	wr.writeActions(plan, planBlockedReason)
}

// writeMarks names the segments that an apply may remove after the commands of the script.
func (wr *scriptWriter) writeMarks(plan record.Target) {
	marked := slices.DeleteFunc(slices.Clone(plan.Segments), func(s record.Segment) bool { return s.Afterwards == "" })
	if len(marked) == 0 {
		return
	}
	wr.writeComment(fmt.Sprintf("Afterwards, an apply may remove up to %s, which are NOT in this script. "+
		"To get their commands, make a new plan when you have submitted this one.", mq.Platform(plan.Platform).CountSegments(len(marked))))
	for _, alike := range repeat.Group(marked, func(s record.Segment) [2]string { return [2]string{s.QueueManager, string(s.Afterwards)} }) {
		wr.writeComment(removalTexts[alike[0].Afterwards] + ": " + segmentRange(alike).name())
	}
}

// withFileCommands returns the actions with a CL statement for each file to delete. The record
// has none, because they would triple its size.
func withFileCommands(actions []record.Action) []record.Action {
	actions = slices.Clone(actions)
	for i := range actions {
		a := &actions[i]
		if a.Kind != sdk.KindDeleteFile || len(a.Files) == 0 {
			continue
		}
		var texts []string
		for _, f := range a.Files {
			path := mq.JoinPath(a.Directory, f.Name)
			texts = append(texts, "RMVLNK OBJLNK('"+strings.ReplaceAll(path, "'", "''")+"')")
		}
		a.Language = string(mq.CL)
		a.Prepare = texts[:len(texts)-1]
		a.Command = texts[len(texts)-1]
	}
	return actions
}

func describePoint(p namedPoint) string {
	if p.Point == nil {
		return fmt.Sprintf("Recovery point, %s: unknown.", p.Name)
	}
	return fmt.Sprintf("Recovery point, %s: %s, entry %s, source %s.", p.Name,
		cmp.Or(p.Point.Segment, "segment unspecified"), cmp.Or(p.Point.Position, "unspecified"), cmp.Or(p.Point.Source, "unspecified"))
}

// writeCLInstructions explains what to check before and after the commands for IBM i.
func (wr *scriptWriter) writeCLInstructions(plan record.Target) {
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
func (wr *scriptWriter) writeActions(plan record.Target, planBlockedReason string) {
	seq := newSequence(plan)
	for written, actionIndex := range seq.order() {
		action := plan.Actions[actionIndex]
		language := cmp.Or(mq.Language(action.Language), planLanguage(plan))
		if action.Command != "" && wr.syntax != commentSyntaxFor(language) {
			wr.syntax = commentSyntaxFor(language)
			wr.writeBlankLine()
			wr.writeComment(fmt.Sprintf("The following commands are %s, for %s.", language, action.QueueManager))
		}
		wr.writeBlankLine()
		wr.writeComment(fmt.Sprintf("%d of %d: %s %s: %s", written+1, len(plan.Actions), action.Kind, action.Object, cmp.Or(action.Reason, "no reason given")))
		blockedReason := seq.blocker(actionIndex)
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
		seq.setDone(actionIndex, outcomeOf(action) == sdk.Done)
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
	hashComment  = commentSyntax{"# ", ""}     // other languages, whose commands are all commented out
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

// scriptWriter builds a script from comments and commands.
type scriptWriter struct {
	jobCount int // jobs in the whole file, for unique job names
	out      strings.Builder
	syntax   commentSyntax
}

func (wr *scriptWriter) writeLine(text string) { wr.out.WriteString(text + "\n") }

// writeBlankLine writes an empty line. In JCL it writes an empty comment instead, because
// an empty line would be read as data for the previous job.
func (wr *scriptWriter) writeBlankLine() {
	if wr.syntax == jclComment {
		wr.writeLine("//*")
		return
	}
	wr.out.WriteByte('\n')
}

// writeComment writes text as wrapped comment lines. The text cannot escape from the
// comment: line breaks, comment delimiters and continuation characters are neutralized.
func (wr *scriptWriter) writeComment(text string) {
	width := commentWidth
	if wr.syntax == idcamsComment { // if IDCAMS does not see its end, the step fails
		width = jclWidth - len(idcamsComment.open+" ."+idcamsComment.close)
	}
	for _, l := range wrap(plaintext.EscapeASCII(text), width) {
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

// writeStatements writes the statements of an action, which have passed [statementBlocker].
func (wr *scriptWriter) writeStatements(language mq.Language, action record.Action) {
	for _, text := range statements(action) {
		if language == mq.CL {
			text = foldCL(text)
		}
		wr.writeLine(text)
	}
}
