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
		ID: r.ID, Mode: modeName, Host: r.Host, Started: r.Now().Format(time.RFC3339), Outcome: ledger.Unfinished,
		Simulated: r.Simulated, Transcripts: r.Transcripts, Key: r.Key, Late: r.Late, Trigger: r.Trigger, Plugins: []record.Plugin{},
	}}
}

// finishRunRecord completes a record with the plugins, the end time, the totals and the
// outcome. The outcome of a canceled run is Interrupted, unless the run did nothing
// because another agent had locked its tasks.
func (r *runner) finishRunRecord(ctx context.Context, rec *record.Record) {
	rec.Run.Plugins = r.pluginRecords()
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	summarize(rec)
	if rec.Run.Outcome == Skipped {
		// A run that did nothing because a task was locked stays Skipped if canceled.
		for _, s := range rec.Run.Skipped {
			if !s.AlreadyRun {
				return
			}
		}
	}
	if ctx.Err() != nil {
		rec.Run.Outcome = Interrupted
	}
}

// RecordedOutcome returns the outcome of t, which is one of the tasks in rec.
func RecordedOutcome(rec record.Record, t record.Target) string {
	outcome := taskOutcome(t, rec.DryRun)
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
	if t.Error != "" {
		return Failed
	}
	if isDryRun {
		return Planned
	}
	for _, a := range t.Actions {
		if a.Outcome != sdk.Done && !t.Withheld(a) {
			return Partial
		}
	}
	if hasCriticalFinding(t) {
		return Partial
	}
	return Done
}

// newTargetRecord returns the record of a job that has not been planned yet.
func (r *runner) newTargetRecord(j job) record.Target {
	return record.Target{
		Name: j.target.Name, Platform: string(j.target.Platform),
		Policy: j.policy.Name, PolicyDigest: policies.Digest(j.policy), Task: j.task.Name,
		Plugin: j.task.Plugin, Strategy: j.task.Strategy.String(), Allow: j.task.AllowOverride().Strings(),
		Recovery: record.Recovery{Points: []record.Point{}, Guarantee: guaranteeRecord(effectiveStrategy(j)), Readiness: outlookRecord(recovery.Outlook{})},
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
	segments := 0
	for _, manager := range plan.Decision.Managers {
		segments += len(manager.Inventory.Segments)
	}
	rec.Segments = slices.Grow(rec.Segments, segments)
	for _, manager := range plan.Decision.Managers {
		addManagerToRecord(&rec, manager)
	}
	rec.Recovery.Readiness = outlookRecord(worstOutlook(outlooksOf(plan.Decision)))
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
	if !inv.Observed.IsZero() {
		rec.Observed = inv.Observed.Format(time.RFC3339)
	}
	for i, s := range inv.Segments {
		v := manager.Verdicts[i]
		rec.Segments = append(rec.Segments, record.Segment{
			Name: s.ID.Name, Library: s.ID.Library, QueueManager: s.ID.QueueManager,
			Verdict: v.Kind.String(), Reason: v.Reason, Explanation: v.Why,
			Bytes: s.Bytes, State: s.State.String(), Opened: s.Opened,
		})
		countSegment(&rec.Totals, s, v)
	}
	for _, required := range inv.Required {
		point := record.Point{Kind: required.Kind.String(), QueueManager: inv.QueueManager, Segment: required.Name, Position: required.Entry, Source: required.Source}
		rec.Recovery.Points = append(rec.Recovery.Points, point)
	}
	rec.Recovery.Restart = cmp.Or(rec.Recovery.Restart, oldestPoint(inv, recovery.Restart))
	rec.Recovery.Media = cmp.Or(rec.Recovery.Media, oldestPoint(inv, recovery.Media))
}

// oldestPoint returns the oldest recovery point of a kind, or nil if none is known. A
// recovery point is the start of a range of the log that a recovery requires.
func oldestPoint(inv recovery.Inventory, kind recovery.RangeKind) *record.Point {
	var oldest *recovery.RequiredRange
	for i := range inv.Required {
		if required := &inv.Required[i]; required.Kind == kind && (oldest == nil || required.From < oldest.From) {
			oldest = required
		}
	}
	if oldest == nil {
		return nil
	}
	return &record.Point{Kind: kind.String(), QueueManager: inv.QueueManager, Segment: oldest.Name, Position: oldest.Entry, Source: oldest.Source}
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

// outlooksOf returns the outlook of each queue manager of a decision.
func outlooksOf(decision recovery.Decision) []recovery.Outlook {
	outlooks := make([]recovery.Outlook, len(decision.Managers))
	for i, manager := range decision.Managers {
		outlooks[i] = manager.Outlook
	}
	return outlooks
}

// currentOutlooks returns the outlook of each queue manager if nothing is deleted. The
// zero retention rule keeps all segments.
func currentOutlooks(inventories []recovery.Inventory) []recovery.Outlook {
	return outlooksOf(recovery.Decide(inventories, recovery.RetentionRule{}))
}

// worstOutlook returns the worst outlook (predicted readiness for recovery) of several
// queue managers, separately for each kind of recovery. Only a recovery that is known to
// be impossible is worse than an unknown one. If there is no outlook, all are unknown.
func worstOutlook(all []recovery.Outlook) recovery.Outlook {
	if len(all) == 0 {
		return recovery.Outlook{}
	}
	bestFirst := []recovery.Readiness{recovery.Immediate, recovery.RestoreFirst, recovery.ReadinessUnknown, recovery.Impossible}
	worse := func(a, b recovery.Recovery) recovery.Recovery {
		if slices.Index(bestFirst, b.Readiness) > slices.Index(bestFirst, a.Readiness) {
			return b
		}
		return a
	}
	worst := all[0]
	for _, o := range all[1:] {
		worst = recovery.Outlook{
			Restart:       worse(worst.Restart, o.Restart),
			Media:         worse(worst.Media, o.Media),
			StartupDamage: worse(worst.StartupDamage, o.StartupDamage),
		}
	}
	return worst
}

func outlookRecord(o recovery.Outlook) record.Readiness {
	return record.Readiness{Restart: readinessRecord(o.Restart), MediaRecovery: readinessRecord(o.Media), StartupDamage: readinessRecord(o.StartupDamage)}
}

func readinessRecord(r recovery.Recovery) record.Scenario {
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
		if f = f.ForPlatform(string(j.target.Platform)); !slices.Contains(unique, f) {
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
		}
		commands, err := r.actionCommands(j, a, unsaved[a.Segment])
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

// actionCommands returns the commands that perform an action, as a generated script shows
// them. The last command is the action itself; any earlier ones prepare for it. unsaved
// is set if the action's segment was never saved; see unsavedSegments.
func (r *runner) actionCommands(j job, a sdk.Action, unsaved bool) ([]sdk.Command, error) {
	switch a.Kind {
	case sdk.KindCommand:
		return []sdk.Command{a.Command}, nil
	case sdk.KindAlert, sdk.KindCustom:
		return nil, nil
	}
	return j.driver().Commands(a, unsaved, r.Stores[a.Store])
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

// summarize adds up the totals and sets the run's outcome to the worst outcome of its
// tasks.
func summarize(rec *record.Record) {
	severity := map[string]int{Skipped: 0, Planned: 1, Done: 1, Partial: 2, Failed: 3}
	rec.Run.Outcome = Skipped
	for _, t := range rec.Targets {
		rec.Totals.Add(t.Totals)
		if outcome := taskOutcome(t, rec.DryRun); severity[outcome] > severity[rec.Run.Outcome] {
			rec.Run.Outcome = outcome
		}
	}
}

func hasCriticalFinding(t record.Target) bool {
	worst, ok := finding.MaxSeverity(t.Findings)
	return ok && worst == finding.Critical
}
