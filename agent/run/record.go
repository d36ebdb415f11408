package run

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file converts plans and results into a record.Record. A record.Target in it
// describes one job, that is, one task on one target.

func (r *runner) newRunRecord(mode connect.Mode) record.Record {
	modeName := "plan"
	if mode == connect.Apply {
		modeName = "apply"
	}
	return record.Record{Schema: record.Schema, DryRun: mode != connect.Apply, Targets: []record.Target{}, Run: record.Run{
		ID: r.ID, Mode: modeName, Host: r.Host, User: r.User, Started: r.Now().Format(time.RFC3339), Outcome: ledger.Unfinished,
		Simulated: r.Simulated, Transcripts: r.Transcripts, Key: r.Key, Late: r.Late, Trigger: r.Trigger, Plugins: []record.Plugin{},
	}}
}

// finishRunRecord completes a record with the plugins, the end time, the totals and the
// outcome. The outcome of a canceled run is Interrupted, unless the run did nothing
// because another agent had locked its tasks.
func (r *runner) finishRunRecord(ctx context.Context, rec *record.Record) {
	rec.Run.Plugins = r.pluginRecords()
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	bestFirst := []string{Skipped, Planned, Done, Partial, Failed}
	rec.Run.Outcome = Skipped
	for _, t := range rec.Targets {
		rec.Totals.Add(t.Totals)
		if outcome := taskOutcome(t, rec.IsDryRun(t)); slices.Index(bestFirst, outcome) > slices.Index(bestFirst, rec.Run.Outcome) {
			rec.Run.Outcome = outcome
		}
	}
	wasLocked := rec.Run.Outcome == Skipped && slices.ContainsFunc(rec.Run.Skipped, func(s record.Skipped) bool { return !s.AlreadyRun })
	if ctx.Err() != nil && !wasLocked {
		rec.Run.Outcome = Interrupted
	}
}

// completeRemedies covers the findings that were added after planning.
func completeRemedies(jobs []job, results []record.Target) {
	for i, j := range jobs {
		for n, f := range results[i].Findings {
			results[i].Findings[n] = f.CompleteRemedy(j.target)
		}
	}
}

// RecordedOutcome returns the outcome of t, which is one of the tasks in rec.
func RecordedOutcome(rec record.Record, t record.Target) string {
	outcome := taskOutcome(t, rec.IsDryRun(t))
	switch {
	case rec.Run.Outcome == ledger.Unfinished: // the record lists the tasks without results
		return ledger.Unfinished
	case t.Failure == FailedInterrupted, rec.Run.Outcome == Interrupted && outcome == Partial:
		return Interrupted
	}
	return outcome
}

// taskOutcome returns the outcome of one task on one target.
func taskOutcome(t record.Target, isDryRun bool) string {
	switch {
	case t.Error != "":
		return Failed
	case isDryRun:
		return Planned
	case t.Succeeded(isDryRun):
		return Done
	}
	return Partial
}

// newTargetRecord returns the record of a job that has not been planned yet.
func (r *runner) newTargetRecord(j job) record.Target {
	return record.Target{
		Name: j.target.Name, Platform: string(j.target.Platform),
		Policy: j.policy.Name, PolicyDigest: policies.Digest(j.policy), Task: j.task.Name, Mode: j.recordedMode(),
		Plugin: j.task.Plugin, Strategy: j.task.Strategy.String(), Allow: j.task.AllowOverride().Strings(), NoLog: j.task.IsForFiles(),
		Recovery: record.Recovery{Points: []record.Point{}, Guarantee: guaranteeRecord(effectiveStrategy(j)), Readiness: worstReadiness(nil)},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{},
	}
}

// failedRecord returns the record of a job that could not be planned.
func (r *runner) failedRecord(j job, err error) record.Target {
	rec := r.newTargetRecord(j)
	rec.Error, rec.Failure = err.Error(), failureKind(err)
	if held := new(ledger.LeaseHeldError); errors.As(err, &held) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lockedUntil[rec.Name] = held.Until.UTC().Format(time.RFC3339)
	}
	return rec
}

// planRecord returns the record of a job's plan. unanswered lists the queries to which
// the target gave no response.
func (r *runner) planRecord(j job, plan sdk.Plan, unanswered []string) record.Target {
	rec := r.newTargetRecord(j)
	rec.Unanswered = append(rec.Unanswered, unanswered...)
	rec.NoLog = len(plan.Decision.Managers) == 0
	for _, manager := range plan.Decision.Managers {
		addManagerToRecord(&rec, manager)
	}
	rec.Recovery.Readiness = worstReadiness(recoverabilityOf(plan.Decision))
	for _, o := range plan.Objects {
		rec.Objects = append(rec.Objects, record.Object(o))
	}
	rec.Charts = plan.Charts
	rec.Findings = r.planFindings(j, plan)
	rec.Actions = r.actionRecords(j, plan)
	// Without a usable store nothing can be archived. Report how many segments, and how
	// many bytes, cannot be deleted for that reason.
	if r.lacksStore(j, plan) {
		rec.Totals.Waiting, rec.Totals.BytesWaiting = deletesAwaitingArchive(plan)
	}
	return rec
}

// addManagerToRecord adds the segments and recovery points of one queue manager to
// a record.
func addManagerToRecord(rec *record.Target, manager recovery.ManagerDecision) {
	inv := manager.Inventory
	rec.Observed = cmp.Or(observedTime(inv), rec.Observed)
	rec.Segments = slices.Grow(rec.Segments, len(inv.Segments))
	for i, s := range inv.Segments {
		v := manager.Verdicts[i]
		rec.Segments = append(rec.Segments, record.Segment{
			Name: s.ID.Name, Library: s.ID.Library, QueueManager: s.ID.QueueManager,
			Verdict: v.Kind.String(), Reason: v.Reason, Explanation: v.Explanation,
			Bytes: s.Bytes, State: s.State.String(), Opened: s.Opened,
		})
		countSegment(&rec.Totals, s, v)
	}
	oldest, from := map[recovery.RangeKind]*record.Point{}, map[recovery.RangeKind]recovery.Position{}
	for _, r := range inv.Required {
		point := record.Point{Kind: r.Kind.String(), QueueManager: inv.QueueManager, Segment: r.Name, Position: r.Entry, Source: r.Source}
		rec.Recovery.Points = append(rec.Recovery.Points, point)
		if oldest[r.Kind] == nil || r.From < from[r.Kind] {
			oldest[r.Kind], from[r.Kind] = &point, r.From
		}
	}
	rec.Recovery.Restart = cmp.Or(rec.Recovery.Restart, oldest[recovery.Restart])
	rec.Recovery.Media = cmp.Or(rec.Recovery.Media, oldest[recovery.Media])
}

// observedTime returns the time of one observation, or "" if it is unknown.
func observedTime(inventories ...recovery.Inventory) string {
	if len(inventories) == 0 || inventories[0].Observed.IsZero() {
		return ""
	}
	return inventories[0].Observed.Format(time.RFC3339)
}

// effectiveStrategy returns the strategy whose guarantee applies to a job. On z/OS, the
// system's storage manager moves ("migrates") old logs to other storage, and mqhk has no
// stores. There, every strategy keeps the required segments on the system, as the
// conservative strategy does.
func effectiveStrategy(j job) recovery.Strategy {
	if j.onZOS() && j.task.Strategy != recovery.NoStrategy { // NoStrategy is the zero value, which keeps everything
		return recovery.Conservative
	}
	return j.task.Strategy
}

func guaranteeRecord(s recovery.Strategy) record.Guarantee {
	guarantee := s.Guarantee()
	return record.Guarantee{
		Restart:       guarantee.Restart.Readiness.String(),
		MediaRecovery: guarantee.Media.Readiness.String(),
		StartupDamage: guarantee.StartupDamage.Readiness.String(),
	}
}

// recoverabilityOf returns the recoverability of each queue manager of a decision.
func recoverabilityOf(decision recovery.Decision) []recovery.Recoverability {
	perManager := make([]recovery.Recoverability, len(decision.Managers))
	for i, manager := range decision.Managers {
		perManager[i] = manager.Recoverability
	}
	return perManager
}

// currentRecoverability returns the recoverability of each queue manager if nothing is deleted. The
// zero retention rule keeps all segments.
func currentRecoverability(inventories []recovery.Inventory) []recovery.Recoverability {
	return recoverabilityOf(recovery.Decide(inventories, recovery.RetentionRule{}))
}

// worstReadiness returns the worst recoverability of several queue managers, separately for each
// kind of recovery. Only an impossible recovery is worse than an unknown one.
func worstReadiness(all []recovery.Recoverability) record.Readiness {
	bestFirst := []recovery.Readiness{recovery.Immediate, recovery.RestoreFirst, recovery.ReadinessUnknown, recovery.Impossible}
	var worst [3]recovery.Recovery
	for i, o := range all {
		for kind, r := range []recovery.Recovery{o.Restart, o.Media, o.StartupDamage} {
			if i == 0 || slices.Index(bestFirst, r.Readiness) > slices.Index(bestFirst, worst[kind].Readiness) {
				worst[kind] = r
			}
		}
	}
	return record.Readiness{Restart: scenarioRecord(worst[0]), MediaRecovery: scenarioRecord(worst[1]), StartupDamage: scenarioRecord(worst[2])}
}

func scenarioRecord(r recovery.Recovery) record.Scenario {
	return record.Scenario{
		State: r.Readiness.String(), Required: r.Total, OnSystem: r.OnSystem, InStore: r.InStore,
		Missing: r.Missing, First: r.First, Last: r.Last,
	}
}

// countSegment adds one segment to the totals, according to its verdict.
func countSegment(totals *record.Totals, s recovery.Segment, v recovery.Verdict) {
	if s.State != recovery.Absent {
		totals.Segments++
	}
	switch v.Kind {
	case recovery.Delete:
		totals.Delete++
	case recovery.ArchiveDelete:
		totals.Delete++
		totals.Archive++
	case recovery.Archive:
		totals.Archive++
	case recovery.Defer:
		totals.Defer++
	case recovery.Archived:
		totals.Archived++
	case recovery.Lost:
		totals.Lost++
	default:
		totals.Keep++
	}
	if v.Kind.Deletes() {
		totals.BytesFreed += s.Bytes
	} else {
		totals.BytesKept += s.Bytes
	}
}

// planFindings returns the distinct findings of a plan, most severe first. Within a
// severity, findings about the observed data precede those derived from it.
func (r *runner) planFindings(j job, plan sdk.Plan) []finding.Finding {
	findings := append(slices.Clone(plan.Findings), plan.Decision.Findings...)
	if slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindArchive }) {
		findings = append(findings, r.storeFindings(j, r.localLogPath(j, plan))...)
	}
	slices.SortStableFunc(findings, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	unique := []finding.Finding{}
	for _, f := range findings {
		// Observers and plugins do not know the label; see [finding.ForTarget].
		if text, ok := strings.CutPrefix(f.Message, j.target.ManagerName()+": "); ok {
			f.Message = j.target.Name + ": " + text
		}
		if f = f.CompleteRemedy(j.target); !slices.Contains(unique, f) {
			unique = append(unique, f)
		}
	}
	return unique
}

// actionRecords returns the records of a plan's actions, with their commands.
func (r *runner) actionRecords(j job, plan sdk.Plan) []record.Action {
	unsaved := unsavedSegments(plan)
	list := make([]record.Action, 0, len(plan.Actions))
	for _, a := range plan.Actions {
		action := record.Action{
			ID: a.ID, Kind: a.Kind, Object: a.Object, QueueManager: a.QueueManager,
			DependsOn: append([]string{}, a.DependsOn...), Reason: a.Reason, Outcome: sdk.Planned,
			Directory: a.Directory, Files: record.Files(a),
		}
		var commands []sdk.Command // all but the last prepare for the action
		var err error
		if a.Kind == sdk.KindCommand {
			commands = []sdk.Command{a.Command}
		} else if isSegmentAction(a.Kind) {
			commands, err = j.driver().Commands(a, unsaved[a.Segment], r.Stores[a.Store])
		}
		if err != nil {
			action.Evidence = err.Error() // validatePlan also reports it
		}
		for i, c := range commands {
			action.Language = string(c.Language)
			if i < len(commands)-1 {
				action.Prepare = append(action.Prepare, c.Text)
				continue
			}
			action.Command = c.Text
		}
		list = append(list, action)
	}
	return list
}

// unsavedSegments returns the segments to be deleted that the system itself considers
// unsaved (see isUnsaved). A copy in one of mqhk's stores does not change that status.
func unsavedSegments(plan sdk.Plan) map[recovery.SegmentID]bool {
	unsaved := make(map[recovery.SegmentID]bool)
	for _, manager := range plan.Decision.Managers {
		for i, s := range manager.Inventory.Segments {
			if manager.Verdicts[i].Kind.Deletes() && isUnsaved(s) {
				unsaved[s.ID] = true
			}
		}
	}
	return unsaved
}

func hasCriticalFinding(t record.Target) bool {
	worst, ok := finding.MaxSeverity(t.Findings)
	return ok && worst == finding.Critical
}
