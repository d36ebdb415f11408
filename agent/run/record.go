package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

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

// finishRunRecord completes a record with the results, the plugins, the end time, the totals and the
// outcome. The outcome of a canceled run is Interrupted, unless the run did nothing
// because another agent had locked its tasks.
func (r *runner) finishRunRecord(ctx context.Context, rec *record.Record, results []result) {
	rec.Targets = make([]record.Target, len(results))
	for i, res := range results {
		for n, f := range res.record.Findings { // some were added after planning
			res.record.Findings[n] = f.CompleteRemedy(res.job.target)
		}
		res.record.UnknownStores = r.unknownStores(ctx, res.record.Name)
		rec.Targets[i] = res.record
	}
	rec.Run.Plugins = r.pluginRecords(results)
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

// unknownStores returns the value of record.Target.UnknownStores.
func (r *runner) unknownStores(ctx context.Context, target string) []string {
	if !r.isRecorded || !r.Ledger.IsShared() {
		return nil
	}
	used, _ := r.Ledger.UsedStores(context.WithoutCancel(ctx), target) // without them, the run counts on all hosts
	return slices.DeleteFunc(used, func(name string) bool {
		_, isConfigured := r.Stores[name]
		return isConfigured
	})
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
	rec := record.Target{
		Name: j.target.Name, Platform: string(j.target.Platform),
		Policy: j.policy.Name, PolicyDigest: policies.Digest(j.policy), Task: j.task.Name, Mode: j.recordedMode(),
		Plugin: j.task.Plugin, Strategy: j.task.Strategy.String(), Allow: j.task.AllowOverride().Strings(),
		NoLog: !j.task.UsesStrategy(), ReportsRecovery: j.task.ReportsRecovery(),
		Recovery: record.Recovery{Points: []record.Point{}, Guarantee: guaranteeRecord(effectiveStrategy(j)), Readiness: worstReadiness(nil)},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{},
	}
	rec.Script, _ = j.task.Script()
	rec.Prunes = (!r.isApply() || j.saved != nil) && r.prunes(j)
	rec.ScriptSHA256 = j.request.Program.SHA256
	rec.DirectorySHA256 = j.request.Program.DirectorySHA256
	if r.isRecorded {
		rec.SettingsDigest = policies.SettingsDigest(j.task)
	}
	if r.isRecorded && j.policy.External {
		rec.PolicyFile = j.policy.At.File
	}
	return rec
}

// withPlan returns res with the plan of one more round.
func (r *runner) withPlan(ctx context.Context, res result, j job, p proposal, checked guard.Result) result {
	rec := r.roundRecord(ctx, j, p, checked)
	if res.isPlanned {
		rec = mergeRounds(res.record, rec)
	} else {
		rec.Findings = append(res.record.Findings, rec.Findings...)
	}
	res.job = j
	res.record = rec
	res.isPlanned = true
	res.isBlocked = checked.IsBlocked()
	res.lacksRoom = lackingRoom(j, checked)
	if p.copies != nil {
		res.copies = p.copies
	}
	if space := p.Plan.Space; space != nil && j.hasLogDisk() {
		res.images = &space.Images
	}
	if !r.isApply() && !checked.IsBlocked() {
		res.dryPlan = r.newDryPlan(j, p, checked)
	}
	if r.isSaving {
		res.saved = savedTask(j, pluginRecord(j.task.Plugin, p.plugin), checked, rec)
	}
	return res
}

// roundRecord returns the record of one plan, without its actions; see withActions.
func (r *runner) roundRecord(ctx context.Context, j job, p proposal, checked guard.Result) record.Target {
	rec := r.planRecord(ctx, j, checked.Plan, p.unanswered)
	if rec.Observed == "" {
		rec.Observed = p.observed
	}
	rec.Windows = p.isWindows
	rec.Recovery.Window = windowRecord(j, p.Snapshot)
	rec.Findings = slices.Insert(rec.Findings, 0, p.snapshotFindings...)
	rec.Findings = append(rec.Findings, j.withWindowRemedy(checked.Deferred, rec.Segments)...)
	if checked.IsBlocked() {
		reportBlocked(&rec, checked.Refusals, p.inventories)
	}
	if !j.guarded().IsOnlyForFiles() {
		spaceAdviser{r.Options}.reportFreeSpace(ctx, j, &rec, checkedPlan{checked.Plan, p.Snapshot, checked.IsBlocked()})
	}
	if r.isRecorded {
		rec.Stores = r.storesOf(j, p.Snapshot, checked)
	}
	if !rec.NoLog {
		actions := checked.Approved.Actions()
		if rec.Totals.Waiting > 0 {
			actions = nil
		}
		reportRoom(&rec, &rec.Recovery.Readiness, p.Snapshot, actions, func() (disk.Space, error) { return p.space, p.spaceErr })
	}
	r.reportWithheld(j, &rec, checked)
	return rec
}

// reportBlocked changes the verdicts and findings of a plan to show that nothing is done.
func reportBlocked(rec *record.Target, reasons []finding.Finding, inventories []recovery.Inventory) {
	rec.Findings = slices.Concat(reasons, rec.Findings)
	first := reasons[0]
	explanation := recovery.BlockedPrefix + first.Message
	rec.Totals = record.Totals{}
	for i := range rec.Segments {
		s := &rec.Segments[i]
		kind := recovery.ParseVerdictKind(s.Verdict)
		if kind.Deletes() || kind == recovery.Archive {
			kind = recovery.Defer
			s.Verdict = kind.String()
			s.Reason = string(first.Code)
			s.Explanation = explanation
		}
		countSegment(&rec.Totals, recovery.Segment{State: recovery.ParseState(s.State), Bytes: s.Bytes}, recovery.Verdict{Kind: kind})
	}
	if len(inventories) > 0 {
		rec.Recovery.Readiness = worstReadiness(currentRecoverability(inventories))
	}
}

// reportWithheld reports the actions for which the task lacks an opt-in. They stay planned.
func (r *runner) reportWithheld(j job, rec *record.Target, checked guard.Result) {
	if len(checked.Withheld) == 0 {
		return
	}
	task := j.guarded()
	count := j.target.Platform.CountSegments(sdk.CountSingles(checked.Withheld))
	line := task.AllowLine(checked.Missing)
	if !r.isApply() {
		rec.Findings = append(rec.Findings, finding.ForTarget(j.target.Name, finding.OptInRequired,
			"an apply skips the statements for %s unless task %s has this line: %s", count, j.name(), line))
		return
	}
	rec.Findings = append(rec.Findings, finding.ForTarget(j.target.Name, finding.OptInRequired,
		"the statements for %s were not run; to run them, add this line to task %s: %s", count, j.name(), line))
}

// mergeRounds returns the record of two rounds. The verdicts and findings are those of the later
// one, with the findings that it could not check. The actions accumulate.
func mergeRounds(earlier, later record.Target) record.Target {
	later.Actions = append(slices.Clip(earlier.Actions), later.Actions...)
	for _, f := range uncheckedFindings(earlier, later) {
		if !slices.Contains(later.Findings, f) {
			later.Findings = append(later.Findings, f)
		}
	}
	// Media images may have ended the need for a damaged segment. The report must still name it.
	for _, f := range earlier.Findings {
		isDamage := f.Code == finding.SegmentDamaged || f.Code == finding.SegmentUnreadable
		if isDamage && !finding.Has(later.Findings, f.Code) {
			f.BlocksDeletion = false
			later.Findings = append(later.Findings, resolved(f).WithRemedy("Check the disk, and take a new backup: older ones may no longer roll forward."))
		}
	}
	later.LogBefore = earlier.LogBefore
	if later.LogBefore == 0 {
		later.LogBefore = earlier.Totals.BytesKept + earlier.Totals.BytesFreed
	}
	return later
}

// resolved returns f as a finding that the actions of its run have ended.
func resolved(f finding.Finding) finding.Finding {
	if f.Severity > finding.Info {
		f.Message += " (resolved by this run)"
	}
	f.Severity = finding.Info
	f.Remedy = "No action needed."
	return f
}

// uncheckedFindings returns the findings of an apply so far that a later plan cannot rule out.
func uncheckedFindings(earlier, later record.Target) []finding.Finding {
	oldGaps := earlier.Gaps()
	newGaps := later.Gaps()
	var unchecked []finding.Finding
	for _, f := range earlier.Findings {
		// The marks are gone, but the host that has set them may do so again.
		isPast := f.IsEvent() || f.Code == finding.CopyMarked
		if isPast || f.NeedsApply() || f.Severity > finding.Info && newGaps.Hide(f, oldGaps) {
			unchecked = append(unchecked, f)
		}
	}
	return unchecked
}

// planRecord returns the record of a job's plan. unanswered lists the queries to which
// the target gave no response.
func (r *runner) planRecord(ctx context.Context, j job, plan sdk.Plan, unanswered []string) record.Target {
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
	rec.Gauges = plan.Gauges
	rec.Findings = r.planFindings(ctx, j, plan)
	// Without a usable store nothing can be archived. Report how many segments, and how
	// many bytes, cannot be deleted for that reason.
	if slices.ContainsFunc(plan.Actions, isArchive) && r.storeChecker().lacksStore(ctx, j, plan) {
		rec.Totals.Waiting, rec.Totals.BytesWaiting = deletesAwaitingArchive(plan)
	}
	return rec
}

// addManagerToRecord adds the segments and recovery points of one queue manager to
// a record.
func addManagerToRecord(rec *record.Target, manager recovery.ManagerDecision) {
	inv := manager.Inventory
	if observed := observedTime(inv); observed != "" {
		rec.Observed = observed
	}
	rec.Segments = slices.Grow(rec.Segments, len(inv.Segments))
	for i, s := range inv.Segments {
		v := manager.Verdicts[i]
		if v.Reason == recovery.ReasonKeptWithLog && v.Kind == recovery.Keep {
			continue
		}
		rec.Segments = append(rec.Segments, segmentRecord(s, v))
		countSegment(&rec.Totals, s, v)
	}
	oldest := map[recovery.RangeKind]*record.Point{}
	from := map[recovery.RangeKind]recovery.Position{}
	for _, r := range inv.Required {
		point := record.Point{Kind: r.Kind.String(), QueueManager: inv.QueueManager, Segment: r.Name, Position: r.Entry, Source: r.Source}
		rec.Recovery.Points = append(rec.Recovery.Points, point)
		if oldest[r.Kind] == nil || r.From < from[r.Kind] {
			oldest[r.Kind] = &point
			from[r.Kind] = r.From
		}
	}
	if rec.Recovery.Restart == nil {
		rec.Recovery.Restart = oldest[recovery.Restart]
	}
	if rec.Recovery.Media == nil {
		rec.Recovery.Media = oldest[recovery.Media]
	}
}

func segmentRecord(s recovery.Segment, v recovery.Verdict) record.Segment {
	return record.Segment{
		Name: s.ID.Name, Library: s.ID.Library, QueueManager: s.ID.QueueManager,
		Verdict: v.Kind.String(), Reason: v.Reason, Explanation: v.Explanation,
		Bytes: s.Bytes, State: s.State.String(), Opened: s.Opened,
	}
}

// observedTime returns the time of one observation, or "" if it is unknown.
func observedTime(inventories ...recovery.Inventory) string {
	if len(inventories) == 0 || inventories[0].Observed.IsZero() {
		return ""
	}
	return inventories[0].Observed.Format(time.RFC3339)
}

// effectiveStrategy returns the strategy whose guarantee applies to a job. Without stores, every
// strategy keeps the required segments on the system, as the conservative one does.
func effectiveStrategy(j job) recovery.Strategy {
	if j.traits().Migrates && j.task.Strategy != recovery.NoStrategy { // NoStrategy is the zero value, which keeps everything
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
func (r *runner) planFindings(ctx context.Context, j job, plan sdk.Plan) []finding.Finding {
	findings := append(slices.Clone(plan.Findings), plan.Decision.Findings...)
	if slices.ContainsFunc(plan.Actions, isArchive) {
		findings = append(findings, r.storeChecker().storeFindings(ctx, j, r.storeChecker().localLogPath(j, plan))...)
	}
	slices.SortStableFunc(findings, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	unique := []finding.Finding{}
	for _, f := range findings {
		f = f.Relabel(j.target).CompleteRemedy(j.target)
		if !slices.Contains(unique, f) {
			unique = append(unique, f)
		}
	}
	return unique
}
