package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// overview is a run, arranged by target.
type overview struct {
	record.Record
	targets []target // worst first
	// hasAlternatives is set if a dry run planned several policies for one target. The rows
	// cannot be added up then.
	hasAlternatives bool
	invocation      Invocation
}

// target is all that a run has about one target.
type target struct {
	result
	rows []result // the target itself, or one per policy if they are alternatives
}

// result summarizes one or more plans for a target.
type result struct {
	name, policy string          // policy is set only for an alternative
	plans        []record.Target // empty if all tasks were skipped
	health       monitor.Health
	changes      changes
	recoverable  monitor.Recoverability
}

func newOverview(rec record.Record, invocation Invocation) overview {
	o := overview{Record: rec, invocation: invocation}
	for _, plans := range repeat.Group(rec.Targets, func(p record.Target) string { return p.Name }) {
		t := target{result: newResult(rec, plans, "")}
		t.rows = []result{t.result}
		// The tasks of an apply run one after the other, so they are never alternatives.
		if groups := groupPlans(plans); rec.DryRun && slices.ContainsFunc(groups, planGroup.hasAlternatives) {
			o.hasAlternatives = true
			t.rows = nil
			label := func(p record.Target) string {
				return groups[slices.IndexFunc(groups, func(g planGroup) bool { return g.Plans[0].Checker() == p.Checker() })].label(p)
			}
			for _, alternative := range repeat.Group(plans, label) {
				t.rows = append(t.rows, newResult(rec, alternative, label(alternative[0])))
			}
		}
		o.targets = append(o.targets, t)
	}
	for _, s := range rec.Run.Skipped {
		if !slices.ContainsFunc(o.targets, func(t target) bool { return t.name == s.Target }) {
			r := result{name: s.Target, health: monitor.OfTasks(rec.DryRun)}
			o.targets = append(o.targets, target{r, []result{r}})
		}
	}
	slices.SortStableFunc(o.targets, func(a, b target) int {
		return cmp.Or(a.health.State.Compare(b.health.State), monitor.CompareFindings(a.worst(), b.worst()), cmp.Compare(a.name, b.name))
	})
	return o
}

func newResult(rec record.Record, plans []record.Target, policy string) result {
	r := result{name: plans[0].Name, policy: policy, plans: plans, health: healthOf(rec, plans...)}
	for _, plan := range plans {
		c := countChanges(plan, rec.DryRun)
		// An apply would skip these segments. With a transcript there is no apply: the
		// operator submits the commands.
		if rec.DryRun && finding.Has(plan.Findings, finding.OptInRequired) && !slices.Contains(rec.Run.Transcripts, plan.Name) {
			c = changes{waiting: c.waiting + c.deleted, other: c.other, images: c.images, backups: c.backups}
		}
		r.changes.add(c)
	}
	r.recoverable = monitor.RecoverabilityOf(plans...)
	return r
}

// healthOf returns the health according to some of the plans in rec. The tasks of an
// unfinished run have no results, so they say nothing about it. Nor does a task that a hold or
// a note has stopped before it had a plan.
func healthOf(rec record.Record, plans ...record.Target) monitor.Health {
	if isUnfinished(rec.Run) {
		plans = nil
	}
	health := monitor.OfTasks(rec.DryRun, plans...)
	isUnchecked := func(p record.Target) bool { return !rec.Coverage(p).Planned && !p.IsInPlannedStop() }
	if health.State == monitor.OK && slices.ContainsFunc(plans, isUnchecked) {
		health.State = monitor.Unknown
	}
	return health
}

// label names the result in a sentence.
func (r result) label() string {
	if r.policy == "" {
		return r.name
	}
	return r.name + " (" + r.policy + ")"
}

// worst returns the worst finding that needs action, or the zero finding.
func (r result) worst() finding.Finding {
	if len(r.health.Findings) == 0 || r.health.Findings[0].Severity == finding.Info {
		return finding.Finding{}
	}
	return r.health.Findings[0]
}

// mainProblem returns the code of the worst finding, with its percentage if it has one.
func (r result) mainProblem() string {
	f := r.worst()
	if f.Measurement.Unit == finding.Percent {
		return fmt.Sprintf("%s (%.0f%%)", f.Code, f.Measurement.Value)
	}
	return string(f.Code)
}

// stateStyles has the words for each state: in a table, after the name of a target, and
// after a number of targets.
var stateStyles = map[monitor.State]struct {
	cell
	sentence, counted string
}{
	monitor.OK:       {styled(toneGood, "ok"), "is ok", "ok"},
	monitor.Unknown:  {styled(toneWarning, "UNKNOWN"), "was not checked", "not checked"},
	monitor.Warning:  {styled(toneWarning, "WARNING"), "has warnings", "with warnings"},
	monitor.Critical: {styled(toneError, "CRITICAL"), "is CRITICAL", "critical"},
}

func (r result) stateCell() cell { return stateStyles[r.health.State].cell }

// problem holds the findings that have the same severity, code, effect and remedy.
type problem struct {
	finding.Finding                      // without what differs between the occurrences
	Occurrences     []occurrence         // worst first
	Instructions    finding.Instructions // for the edit of the first remedy
	remedies        []remedy             // they differ only in their commands and instructions

	blocksOnlyMember bool // the other members of the group have deletes
	namesUnit        bool // it is about a unit of work that media images could have rolled back
	isRoutine        bool // see [finding.Finding.IsRoutine]
	finishesRun      bool // its remedy says how to finish the run; set only in a summary
	isUnverified     bool // see [finding.Finding.LeavesRecoveryUnverified]
}

// remedy is what to do about a finding.
type remedy struct {
	sentences    string
	instructions finding.Instructions
}

func (r remedy) String() string { return r.instructions.After(r.sentences) }

// remediesOf returns the remedy of f, once for each of the tasks that advises its edit.
func remediesOf(f finding.Finding, plans []record.Target) (remedies []remedy) {
	isSame := func(other finding.Finding) bool { return other.Subject() == f.Subject() && other.Edit == f.Edit }
	for _, p := range plans {
		if f.Edit != (finding.Edit{}) && slices.ContainsFunc(p.Findings, isSame) {
			shown, instructions := p.WithInstructions(f)
			remedies = append(remedies, remedy{shown.Remedy, instructions})
		}
	}
	if len(remedies) == 0 {
		return []remedy{{sentences: f.Remedy}}
	}
	return remedies
}

// occurrence is one message of a [problem], with the targets that have it.
type occurrence struct {
	Targets []string
	Text    string
}

// Blocked is like [finding.Finding.Blocked], and knows what the rest of the plan does.
func (p problem) Blocked() string {
	if p.blocksOnlyMember {
		return "deletion on that member"
	}
	return p.Finding.Blocked()
}

// Title returns the severity as shown in a list of problems.
func (p problem) Title() cell {
	tones := map[finding.Severity]tone{finding.Info: toneDim, finding.Warning: toneWarning}
	return styled(cmp.Or(tones[p.Severity], toneError), strings.ToUpper(p.Severity.String()))
}

// summaryProblems returns the problems that a summary shows. A routine notice would be in every
// night's mail. So it is only in the report of one target, and only if the operator has named that
// target or its file, or if the notice explains the column RECOVERABLE or why nothing was planned.
func (o overview) summaryProblems() []problem {
	isAskedFor := len(o.invocation.Targets) > 0 || o.invocation.Transcript != "" || o.invocation.SavedPlan != ""
	problems := groupProblems(o.targets...)
	for i, p := range problems { // an apply that the mode has made a mere dry run is not finished either
		problems[i].finishesRun = p.Code == finding.RunStopped || p.Code == finding.ModePlan && o.DryRun
	}
	return slices.DeleteFunc(problems, func(p problem) bool {
		if p.isRoutine && (len(o.targets) > 1 || !isAskedFor && !p.BlocksDeletion && !p.isUnverified) {
			return true
		}
		explains := p.Code.Has(finding.ShownInSummary) || p.namesUnit
		return p.Severity == finding.Info && p.Code != finding.ModePlan && !p.BlocksDeletion && (o.hasAlternatives || !explains)
	})
}

// isOnlyOfOtherTasks reports whether f comes only from tasks that do not delete log, such as a
// script or a backup. It stops those tasks, and the log is cleaned as usual.
func isOnlyOfOtherTasks(f finding.Finding, plans []record.Target) bool {
	isReported := false
	for _, p := range plans {
		if !slices.ContainsFunc(p.Findings, func(other finding.Finding) bool { return other.Subject() == f.Subject() }) {
			continue
		}
		if p.ManagesLog() {
			return false
		}
		isReported = true
	}
	return isReported
}

// groupProblems groups the findings of targets, worst first. A finding that a target has
// under every policy is listed once, without the policies.
func groupProblems(targets ...target) (problems []problem) {
	type located struct {
		finding.Finding
		remedy    remedy
		target    string
		isBlocked bool // all deletion on the target
	}
	var all []located
	for _, t := range targets {
		for _, r := range t.rows {
			isBlocked := slices.ContainsFunc(r.plans, record.Target.IsBlocked)
			for _, f := range r.health.Findings {
				name := t.name
				if len(t.rows) > 1 && slices.ContainsFunc(t.rows, func(other result) bool { return !slices.Contains(other.health.Findings, f) }) {
					name = r.label()
				}
				if f.Severity > finding.Info && isOnlyOfOtherTasks(f, r.plans) { // a notice that blocks explains an idle run
					f.BlocksDeletion = false
				}
				f.Message = f.Text(t.name)
				for _, remedy := range remediesOf(f, r.plans) {
					all = append(all, located{f, remedy, name, isBlocked})
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b located) int { return monitor.CompareFindings(a.Finding, b.Finding) })
	common := func(f located) finding.Finding {
		sentences := finding.ReplaceCommands(f.remedy.sentences, func(string) string { return "" }) // they name the target
		return finding.Finding{Code: f.Code, Severity: f.Severity, BlocksDeletion: f.BlocksDeletion, Remedy: sentences}
	}
	for _, alike := range repeat.Group(all, common) {
		p := problem{Finding: common(alike[0]), isRoutine: alike[0].IsRoutine()}
		p.blocksOnlyMember = p.BlocksDeletion && !slices.ContainsFunc(alike, func(f located) bool { return f.isBlocked || f.Object == "" })
		p.isUnverified = slices.ContainsFunc(alike, located.LeavesRecoveryUnverified)
		p.namesUnit = slices.ContainsFunc(alike, func(f located) bool { return f.Object == finding.ActiveLog })
		for _, same := range repeat.Group(alike, func(f located) string { return f.remedy.String() }) {
			p.remedies = append(p.remedies, same[0].remedy)
		}
		p.Remedy = p.remedies[0].sentences
		p.Instructions = p.remedies[0].instructions
		switch {
		case len(p.remedies) == 1:
		case len(p.Instructions) > 0: // a block may have further settings of its target
			p.Remedy += " Do not copy this edit to another target: a report with --target has the edit for each."
		default:
			p.Remedy += " Do likewise for the others."
		}
		for _, same := range repeat.Group(alike, func(f located) string { return f.Message }) {
			p.Occurrences = append(p.Occurrences, occurrence{repeat.Distinct(same, func(f located) string { return f.target }), same[0].Message})
		}
		problems = append(problems, p)
	}
	return problems
}

// changes counts what a dry run would do, or what an apply did.
type changes struct {
	deleted, archived int // segments
	waiting           int // segments that cannot be deleted until the task has a store, or an opt-in
	freed             int64
	other             int // commands, such as media images and backups
	images, backups   int // those of other that are for media images, and for structure backups
	files             int // deleted files other than segments
	documents         int
	released          int // extents that MQ was told are archived
	fileBytes         int64

	// These are what an apply may do after the actions of a dry run.
	marked      record.MarkedTotals
	laterImages int // the tasks that may record media images
}

func (c *changes) add(other changes) {
	c.deleted += other.deleted
	c.archived += other.archived
	c.waiting += other.waiting
	c.freed += other.freed
	c.other += other.other
	c.images += other.images
	c.backups += other.backups
	c.released += other.released
	c.files += other.files
	c.documents += other.documents
	c.fileBytes += other.fileBytes
	c.marked.Add(other.marked)
	c.laterImages += other.laterImages
}

// countChanges counts the changes of one task. For a dry run, it counts the planned changes, except
// those of segments that wait for a store. For an apply, it counts the actions that succeeded.
// A task in mode plan performs no actions, so it has no changes in an apply.
func countChanges(plan record.Target, isDryRun bool) changes {
	if !isDryRun && plan.IsInModePlan() {
		return changes{}
	}
	counted := sdk.Done
	if isDryRun {
		counted = sdk.Planned
	}
	byKind := map[sdk.Kind]int{}
	byVerb := map[classify.Verb]int{}
	for _, action := range plan.Actions {
		if outcomeOf(action) != counted {
			continue
		}
		byKind[action.Kind]++
		if action.Kind == sdk.KindCommand {
			_, verb, _ := classify.Classify(mq.Language(action.Language), action.Command) // an unknown one is only counted
			byVerb[verb]++
		}
	}
	c := changes{other: byKind[sdk.KindCommand], documents: byKind[sdk.KindSaveDocument]}
	c.released = byKind[sdk.KindMarkArchived]
	c.backups = byVerb["BACKUP CFSTRUCT"]
	c.images = byVerb["RCDMQIMG"] + byVerb["RCDMQMIMG"]
	if c.images > 0 {
		c.images += byVerb["CHGJRN"] // it attaches the receiver for them
	}
	c.files, c.fileBytes = plan.CountFiles(sdk.KindDeleteFile, counted)
	t := plan.Totals
	c.deleted = t.Delete
	c.archived = t.Archive
	c.freed = t.BytesFreed
	if !isDryRun {
		return c
	}
	c.deleted -= t.Waiting
	c.freed -= t.BytesWaiting
	c.waiting = t.Waiting
	c.marked = t.Afterwards
	if plan.Afterwards.MediaImages {
		c.laterImages = 1
	}
	if lacksStore(plan) {
		c.archived = 0
	}
	return c
}

func recoverabilityCell(r monitor.Recoverability) cell {
	return [...]cell{
		monitor.NotAssessed:              plain("-"),
		monitor.Recoverable:              styled(toneGood, "yes"),
		monitor.RecoverableAfterRestore:  styled(toneWarning, "after restore"),
		monitor.RecoverabilityUnverified: plain("unverified"),
		monitor.RecoverabilityUnknown:    styled(toneWarning, "unknown"),
		monitor.NotRecoverable:           styled(toneError, "NO"),
	}[r]
}

// lacksStore reports whether the task has no usable store to archive to.
func lacksStore(plan record.Target) bool { return finding.Has(plan.Findings, finding.StoreUnusable) }

// isUnfinished reports whether the run was killed or is still running. The ledger then has
// only its targets and tasks, and the actions that it has announced.
func isUnfinished(run record.Run) bool { return run.Outcome == record.Unfinished }
