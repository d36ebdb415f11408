package report

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// overview is the content of the first screen of a report, in every format: one row per
// target and the problems that need action, both worst first.
type overview struct {
	rows     []overviewRow
	problems []problemGroup
	// alternatives is set if a dry run planned several policies for one target. Such a
	// target has one row per policy, and the rows cannot be added up.
	alternatives bool
}

// overviewRow summarizes the plans for one target.
type overviewRow struct {
	name, platform string
	policy         string          // set only if the target has one row per policy
	plans          []record.Target // one per task; empty if all tasks were skipped
	problems       []problem       // worst first
	changes        changes
	recoverable    recoverability
}

// status returns the status of the row's worst problem.
func (r overviewRow) status() status { return r.worstProblem().status }

// worstProblem returns the row's worst problem, or the zero problem if it has none.
func (r overviewRow) worstProblem() problem {
	if len(r.problems) == 0 {
		return problem{}
	}
	return r.problems[0]
}

// label names the row in a sentence.
func (r overviewRow) label() string {
	if r.policy == "" {
		return r.name
	}
	return r.name + " (" + r.policy + ")"
}

func newOverview(rec record.Record) overview {
	var o overview
	o.rows, o.alternatives = groupPlans(rec)
	for i := range o.rows {
		r := &o.rows[i]
		if isUnfinished(rec.Run) {
			r.problems = append(r.problems, problem{status: statusFailed, code: "unfinished", text: "the run has no recorded result"})
		}
		for _, plan := range r.plans {
			r.problems = append(r.problems, planProblems(plan, rec.DryRun)...)
			c := countChanges(plan, rec.DryRun)
			// An apply would skip these segments. With a transcript there is no apply: the
			// operator submits the commands.
			if rec.DryRun && hasFinding(plan, finding.OptInRequired) && !slices.Contains(rec.Run.Transcripts, plan.Name) {
				c = changes{waiting: c.waiting + c.deleted, other: c.other}
			}
			r.changes.add(c)
			r.recoverable = max(r.recoverable, planRecoverability(plan))
		}
	}
	o.addSkipped(rec.Run.Skipped)
	for _, r := range o.rows {
		slices.SortStableFunc(r.problems, compareProblems)
	}
	o.sortRows()
	o.problems = groupProblems(o.rows)
	if o.alternatives { // notes matter only once a policy has been chosen
		o.problems = slices.DeleteFunc(o.problems, func(g problemGroup) bool { return g.status == statusOK })
	}
	return o
}

// groupPlans distributes the plans over rows, and reports whether any are alternatives.
// The tasks of an apply run one after the other, so they are never alternatives.
func groupPlans(rec record.Record) (rows []overviewRow, alternatives bool) {
	type key struct{ name, platform, policy string }
	groups := summary.GroupTargets(rec.Targets)
	hasAlternatives := map[key]bool{}
	for _, g := range groups {
		if rec.DryRun && g.HasAlternatives() {
			hasAlternatives[key{name: g.Plans[0].Name, platform: g.Plans[0].Platform}] = true
		}
	}
	index := map[key]int{}
	for _, g := range groups {
		for _, plan := range g.Plans {
			k := key{name: plan.Name, platform: plan.Platform}
			if hasAlternatives[k] {
				k.policy = g.Label(plan)
			}
			if _, seen := index[k]; !seen {
				index[k] = len(rows)
				rows = append(rows, overviewRow{name: k.name, platform: k.platform, policy: k.policy})
			}
			rows[index[k]].plans = append(rows[index[k]].plans, plan)
		}
	}
	return rows, len(hasAlternatives) > 0
}

// addSkipped adds a problem for each task that another agent had locked or already run.
func (o *overview) addSkipped(skipped []record.Skipped) {
	for _, s := range skipped {
		i := slices.IndexFunc(o.rows, func(r overviewRow) bool { return r.name == s.Target })
		if i < 0 {
			i = len(o.rows)
			o.rows = append(o.rows, overviewRow{name: s.Target})
		}
		o.rows[i].problems = append(o.rows[i].problems, problem{status: statusWarning, code: "skipped", text: "task " + s.Task + ": " + s.Reason})
	}
}

// sortRows puts the target with the worst problem first. The rows of one target stay
// together, in the order of the policies.
func (o *overview) sortRows() {
	worst := map[string]problem{}
	for _, r := range o.rows {
		if p := r.worstProblem(); compareProblems(p, worst[r.name]) < 0 {
			worst[r.name] = p
		}
	}
	slices.SortStableFunc(o.rows, func(a, b overviewRow) int {
		return cmp.Or(compareProblems(worst[a.name], worst[b.name]), cmp.Compare(a.name, b.name))
	})
}

func (o overview) isSingleTarget() bool {
	return len(o.rows) > 0 && o.rows[0].name == o.rows[len(o.rows)-1].name
}

// total adds up the changes of all rows. It is meaningless if they are alternatives.
func (o overview) total() (total changes) {
	for _, r := range o.rows {
		total.add(r.changes)
	}
	return total
}

// statusCounts holds a number of targets for each status.
type statusCounts [statusFailed + 1]int

// targetsByStatus counts the targets by the status of their worst row.
func (o overview) targetsByStatus() (worst status, counts statusCounts, total int) {
	byTarget := map[string]status{}
	for _, r := range o.rows {
		byTarget[r.name] = max(byTarget[r.name], r.status())
	}
	for _, s := range byTarget {
		counts[s]++
		worst = max(worst, s)
	}
	return worst, counts, len(byTarget)
}

// changes counts what a dry run would do, or what an apply did.
type changes struct {
	deleted, archived int // segments
	waiting           int // segments that cannot be deleted until the task has a store, or an opt-in
	freed             int64
	other             int // commands and custom actions, such as media images and backups
}

func (c *changes) add(other changes) {
	c.deleted += other.deleted
	c.archived += other.archived
	c.waiting += other.waiting
	c.freed += other.freed
	c.other += other.other
}

// countChanges counts a plan's changes. In a dry run, segments that wait for a store are
// left out. In an apply, only actions that succeeded count.
func countChanges(plan record.Target, isDryRun bool) (c changes) {
	counted := sdk.Done
	if isDryRun {
		counted = sdk.Planned
	}
	for _, action := range plan.Actions {
		if summary.Outcome(action) != counted {
			continue
		}
		switch action.Kind {
		case sdk.KindDelete:
			c.deleted++
		case sdk.KindArchive:
			c.archived++
		case sdk.KindCommand, sdk.KindCustom:
			c.other++
		default:
		}
	}
	switch t := plan.Totals; {
	case isDryRun && plan.Error == "":
		c.deleted, c.archived, c.freed = t.Delete-t.Waiting, t.Archive, t.BytesFreed-t.BytesWaiting
		c.waiting = t.Waiting
		if lacksStore(plan) {
			c.archived = 0
		}
	case plan.ReadBack != nil:
		c.deleted, c.freed = plan.ReadBack.Deleted, plan.ReadBack.BytesFreed
	}
	return c
}

// recoverability says whether a target can be recovered. A greater value is worse.
type recoverability uint8

const (
	notAssessed recoverability = iota // no task checks recovery
	recoverable
	recoverableAfterRestore
	recoverabilityUnknown
	notRecoverable
)

func (r recoverability) cell() cell {
	return [...]cell{
		notAssessed:             plain("-"),
		recoverable:             styled(toneGood, "yes"),
		recoverableAfterRestore: styled(toneWarning, "after restore"),
		recoverabilityUnknown:   styled(toneWarning, "unknown"),
		notRecoverable:          styled(toneError, "NO"),
	}[r]
}

// planRecoverability returns the worst outlook of all kinds of recovery: as observed
// after an apply, or else as expected after the plan. Plugin cfbackup, which manages no
// log, states it as the verdict of an object of kind "recovery".
func planRecoverability(plan record.Target) (worst recoverability) {
	if plan.Error != "" && plan.ReadBack == nil {
		return recoverabilityUnknown
	}
	if summary.HasNoLog(plan) {
		verdicts := map[string]recoverability{"yes": recoverable, "no": notRecoverable}
		for _, object := range plan.Objects {
			if object.Kind == "recovery" && plan.Plugin == "cfbackup" {
				worst = max(worst, cmp.Or(verdicts[object.Verdict], recoverabilityUnknown))
			}
		}
		return worst
	}
	if hasFinding(plan, finding.CircularLog) {
		return notAssessed // a circular log has no media recovery
	}
	if hasFinding(plan, finding.NoRoomToRestore) || hasFinding(plan, finding.SegmentDamaged) {
		return notRecoverable // also if only a noted backup is affected, which has no outlook
	}
	if plan.ReadBack != nil {
		plan.Recovery.Readiness = plan.ReadBack.Readiness
	}
	byReadiness := map[recovery.Readiness]recoverability{
		recovery.Immediate: recoverable, recovery.RestoreFirst: recoverableAfterRestore, recovery.Impossible: notRecoverable,
	}
	for _, o := range outlooks(plan) {
		worst = max(worst, cmp.Or(byReadiness[recovery.ParseReadiness(o.expected.Ready)], recoverabilityUnknown))
	}
	// The planned outlook assumes that a store is available. Without one, the segments stay
	// on the system.
	if worst == recoverableAfterRestore && plan.ReadBack == nil && lacksStore(plan) && plan.Totals.Archived == 0 {
		worst = recoverable
	}
	// A critical finding usually means that data is missing or contradictory. For example,
	// the loss of a stopped queue manager's newest extent cannot be seen.
	if worst == recoverable && summary.CountCritical(plan) > 0 {
		return recoverabilityUnknown
	}
	return worst
}
